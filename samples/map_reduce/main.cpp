// SPDX-License-Identifier: BSD-3-Clause
// Map-reduce without a coordinator: what workers know of one another stands in the key-value store. Start some workers, then a job.
//
//   mr-jobs/JOB           function, parts, ms to wait, and the files, a line each
//   mr/JOB/owner/TASK     who works on it; ends with the worker's lease
//   mr/JOB/tries/TASK     how often it has failed
//   mr/JOB/done/TASK      the attempt that counts; mr/JOB/data/ATTEMPT/P/OFFSET: its output for part P, in chunks
//   mr/JOB/failed         why the job will not be finished

#include <quorate/client.hpp>

#include <CLI/CLI.hpp>
#include <unistd.h>

#include <array>
#include <fstream>
#include <iostream>
#include <sstream>
#include <unordered_map>
#include <utility>

using namespace std::chrono_literals;
using quorate::kv;
using quorate::kv_txn;
using pairs = std::map<std::string, std::string>;

// What can be computed: a map function makes pairs of a file, and a reduce function one value of two.

struct function {
  std::function<pairs(const std::string& name, const std::string& text)> map;
  std::function<std::string(const std::string& a, const std::string& b)> reduce;
};

/// Words are separated by ASCII white space. A byte order mark, which concatenated files also have inside, is no part of one.
std::unordered_map<std::string_view, long> counted(std::string_view text) {
  constexpr std::string_view byte_order_mark = "\xEF\xBB\xBF";
  const auto is_space = [](char c) { return c == ' ' || (c >= '\t' && c <= '\r'); };
  std::unordered_map<std::string_view, long> out;
  for (auto at = text.begin(); at != text.end();) {
    const auto end = std::find_if(at, text.end(), is_space);
    std::string_view word{at, end};
    if (word.starts_with(byte_order_mark))
      word.remove_prefix(byte_order_mark.size());
    if (!word.empty())
      ++out[word];
    at = std::find_if_not(end, text.end(), is_space);
  }
  return out;
}

std::string sum(const std::string& a, const std::string& b) {
  return std::to_string(std::stol(a) + std::stol(b));
}

const std::map<std::string, function> functions{
    {"word_count",
     {[](const std::string&, const std::string& text) {
        pairs out;
        for (const auto& [word, count] : counted(text))
          out[std::string{word}] = std::to_string(count);
        return out;
      },
      sum}},
    // Each word with each file that has it, and how often.
    {"inverted_index",
     {[](const std::string& name, const std::string& text) {
        pairs out;
        for (const auto& [word, count] : counted(text))
          out[std::string{word} + " " + name] = std::to_string(count);
        return out;
      },
      sum}},
    {"fails",
     {[](const auto&, const auto&) -> pairs { throw std::runtime_error{"deliberate failure"}; }, sum}}};

pairs map_file(const function& f, const std::string& file) {
  std::ifstream in{file, std::ios::binary};
  std::string text;
  for (std::array<char, 65'536> block{}; in.read(block.data(), block.size()) || in.gcount() > 0;)
    text.append(block.data(), static_cast<std::size_t>(in.gcount()));
  if (!in.eof())
    throw std::runtime_error{"the file cannot be read"};
  if (text.starts_with("\xFF\xFE") || text.starts_with("\xFE\xFF"))
    throw std::runtime_error{"the file is in UTF-16; save it as UTF-8"};
  return f.map(file, text);
}

void merge(const function& f, pairs& into, const pairs& more) {
  for (const auto& [key, value] : more)
    if (const auto [known, fresh] = into.try_emplace(key, value); !fresh)
      known->second = f.reduce(known->second, value);
}

std::string text_of(const pairs& list) {
  std::string out;
  for (const auto& [key, value] : list)
    out += key + "\t" + value + "\n";
  return out;
}

pairs pairs_of(const std::string& text) {
  pairs out;
  std::istringstream in{text};
  for (std::string key, value; std::getline(in, key, '\t') && std::getline(in, value);)
    out[key] = value;
  return out;
}

/// A value has at most 1.5 MiB, so the text is stored in chunks whose keys sort by offset.
void write_pairs(kv& store, const kv_txn& guard, const std::string& prefix, const pairs& list) {
  constexpr std::size_t chunk_bytes = std::size_t{512} * 1024;
  const auto text = text_of(list);
  for (std::size_t at = 0; at < text.size(); at += chunk_bytes) {
    const auto offset = std::to_string(at);
    store.commit(kv_txn{guard}.put(prefix + std::string(20 - offset.size(), '0').append(offset),
                                   text.substr(at, chunk_bytes)));
  }
}

pairs read_pairs(kv& store, const std::string& prefix) {
  std::string text;
  for (const auto& [offset, chunk] : store.values(prefix))
    text += chunk;
  return pairs_of(text);
}

/// One command deletes at most 32 MiB. Returns false as soon as the guard's comparisons fail.
bool erase_in_steps(kv& store, const kv_txn& guard, const std::string& prefix) {
  auto range = kv::under(prefix);
  range.set_keys_only(true);
  range.set_limit(16);
  for (;;) {
    const auto page = store.read(range);
    auto step = guard;
    for (const auto& entry : page.value().entries())
      step.erase(entry.key());
    if (!store.commit(step).succeeded())
      return false;
    if (!page.value().more())
      return true;
  }
}

// --- jobs ---

struct job {
  std::string function = "word_count";
  unsigned parts = 4;              ///< of the result, each made by a task of its own
  unsigned wait_ms = 0;            ///< that a map step takes longer
  std::vector<std::string> files;  ///< each is a map step
};

job job_of(const std::string& text) {
  std::istringstream in{text};
  job j;
  in >> j.function >> j.parts >> j.wait_ms >> std::ws;
  for (std::string file; std::getline(in, file);)
    j.files.push_back(file);
  return j;
}

/// Does one task, and writes its pairs under the attempt's own name.
void run(kv& store, const std::string& place, const job& j, bool maps, std::size_t number,
         const std::string& attempt, const kv_txn& guard) {
  const auto& f = functions.at(j.function);
  std::vector<pairs> parts(j.parts);
  if (maps) {
    std::this_thread::sleep_for(std::chrono::milliseconds{j.wait_ms});
    for (auto& [key, value] : map_file(f, j.files[number]))
      parts[quorate::jump_hash(quorate::hash_bytes(0, key), j.parts)][key] = value;
  } else {
    for (const auto& [task, by] : store.values(place + "done/map-"))
      merge(f, parts[number], read_pairs(store, place + "data/" + by + "/" + std::to_string(number) + "/"));
  }
  for (std::size_t p = 0; p < j.parts; ++p)
    write_pairs(store, guard, place + "data/" + attempt + "/" + std::to_string(p) + "/", parts[p]);
}

/// Takes one task that is free. \returns whether there was any
bool take_one(kv& store, const std::string& name, const std::string& text, std::int64_t lease) {
  const auto me = std::to_string(lease);
  const auto place = "mr/" + name + "/";
  const auto j = job_of(text);
  // Once a job has ended nothing is written for it: another one may have its name.
  const auto open = [&] { return kv_txn{}.equals("mr-jobs/" + name, text); };
  const auto done = store.values(place + "done/");
  const auto owned = store.values(place + "owner/");
  const auto maps = store.values(place + "done/map-").size() < j.files.size();
  const auto tasks = store.value(place + "failed") ? 0 : maps ? j.files.size() : j.parts;
  for (std::size_t i = 0; i < tasks; ++i) {
    const auto task = (maps ? "map-" : "reduce-") + std::to_string(i);
    const auto owner = place + "owner/" + task, end = place + "done/" + task, tries = place + "tries/" + task;
    if (done.contains(task) || owned.contains(task) ||
        !store.commit(open().absent(owner).absent(end).put(owner, me, lease)).succeeded())
      continue;
    const auto attempt =
        task + "." + me + "." + std::to_string(std::chrono::steady_clock::now().time_since_epoch().count());
    try {
      run(store, place, j, maps, i, attempt, open().equals(owner, me));
      // Who has lost the task since has worked in vain.
      store.commit(open().equals(owner, me).absent(end).put(end, attempt).erase(owner));
    } catch (const std::exception& e) {
      const auto failures = std::stoi(store.value(tries).value_or("0")) + 1;
      auto note = open().equals(owner, me).put(tries, std::to_string(failures)).erase(owner);
      if (failures == 3)
        note.put(place + "failed", (maps ? j.files[i] : task) + ": " + e.what());
      store.commit(note);
    }
    return true;
  }
  return false;
}

int work(quorate::client& cluster) {
  kv store{cluster};
  for (;;) {
    const quorate::kv_lease lease{cluster, 2s};
    while (lease.held()) {
      auto any = false;
      for (const auto& [name, text] : store.values("mr-jobs/"))
        any = take_one(store, name, text, lease.id()) || any;
      if (!any)
        std::this_thread::sleep_for(50ms);
    }
  }
}

/// Enters a job, and waits for its result.
int submit(quorate::client& cluster, const std::string& name, const job& j, bool json) {
  kv store{cluster};
  auto text = j.function + " " + std::to_string(j.parts) + " " + std::to_string(j.wait_ms) + "\n";
  for (const auto& file : j.files)
    text += file + "\n";
  const auto place = "mr/" + name + "/";
  const auto entry = "mr-jobs/" + name;
  // Workers write nothing for a job without an entry.
  const auto erase_data = [&] { return erase_in_steps(store, kv_txn{}.absent(entry), place); };
  if (!erase_data() || !store.commit(kv_txn{}.absent(entry).put(entry, text)).succeeded())
    throw std::runtime_error{"job \"" + name + "\" already exists; quorate del mr-jobs/" + name +
                             " cancels it"};
  const auto begun = std::chrono::steady_clock::now();
  const auto all = j.files.size() + j.parts;
  auto busy_at = begun;
  auto warned = false;
  for (std::size_t done = 0; done < all; std::this_thread::sleep_for(100ms)) {
    done = store.values(place + "done/").size();
    if (store.value(entry) != text)
      throw std::runtime_error{"the job was cancelled"};
    if (!store.values(place + "owner/").empty())
      busy_at = std::chrono::steady_clock::now();
    else if (done == 0 && std::chrono::steady_clock::now() - busy_at > 5s && !std::exchange(warned, true))
      std::cerr << "map_reduce: waiting for a worker; start one with \"map_reduce work\"\n";
    if (::isatty(2))
      std::cerr << "\r[" << std::string(40 * done / all, '#') << std::string(40 - 40 * done / all, '.')
                << "] " << done << " of " << all << (done == all ? "\n" : "") << std::flush;
    if (const auto why = store.value(place + "failed")) {
      store.commit(kv_txn{}.erase(entry));
      erase_data();
      throw std::runtime_error{"the job failed at " + *why};
    }
  }
  pairs result;
  for (const auto& [task, by] : store.values(place + "done/reduce-"))
    result.merge(read_pairs(store, place + "data/" + by + "/" + task + "/"));
  const std::chrono::duration<double> took = std::chrono::steady_clock::now() - begun;
  std::cout << (json ? "{\"keys\":" + std::to_string(result.size()) +
                           ",\"seconds\":" + std::to_string(took.count()) + "}\n"
                     : text_of(result));
  store.commit(kv_txn{}.erase(entry));
  erase_data();
  if (!std::cout.flush())
    throw std::runtime_error{"the result cannot be written to standard output"};
  return 0;
}

int main(int argc, char** argv) try {
  CLI::App app{"Count words or build an inverted index with any number of workers."};
  std::string name;
  quorate::connection_settings connection;
  quorate::add_connection_flags(app, connection);
  app.require_subcommand(1)->fallthrough();
  auto json = false;
  job j;
  const auto* worker = app.add_subcommand("work", "Process tasks until stopped");
  auto* run = app.add_subcommand("run", "Submit a job and print its result");
  run->add_option("name", name)->required()->check([](const std::string& n) {
    return n.find('/') == n.npos ? "" : "must not contain a slash";
  });
  auto* alone = app.add_subcommand("alone", "Run a job in this process, without a cluster");
  for (auto* one : {run, alone}) {
    one->add_option("files", j.files)->required();
    one->add_option("--function", j.function)->check(CLI::IsMember(functions))->capture_default_str();
  }
  run->add_option("--parts", j.parts)->check(CLI::Range(1, 100))->capture_default_str();
  run->add_option("--wait-ms", j.wait_ms, "Delay each map step by this many milliseconds");
  run->add_flag("--json", json, "Print the elapsed time instead of the result");
  CLI11_PARSE(app, argc, argv);
  for (auto& file : j.files) {
    file = std::filesystem::absolute(file);
    if (file.find_first_of("\t\n") != std::string::npos)
      throw std::invalid_argument{"a file name contains a tab or a line break; rename the file"};
  }
  if (alone->parsed()) {
    pairs all;
    for (const auto& file : j.files)
      merge(functions.at(j.function), all, map_file(functions.at(j.function), file));
    std::cout << text_of(all);
    return 0;
  }
  quorate::client through{quorate::client_options::from(connection)};
  return worker->parsed() ? work(through) : submit(through, name, j, json);
} catch (const std::exception& e) {
  std::cerr << "map_reduce: " << e.what() << "\n";
  return 1;
}
