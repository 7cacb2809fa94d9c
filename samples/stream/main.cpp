// SPDX-License-Identifier: BSD-3-Clause
// A stream in partitions, counted in windows of event time. Producers append to the log; consumers of a group share the partitions,
// and commit what they have counted together with how far they have read. With --keyspace the partitions are
// spread over the shards of that keyspace, so more nodes take more events. The rest stays in group 0, which
// has the leases.
//
//   stream/GROUP/members/ID     a consumer; ends with its lease
//   stream/GROUP/owner/P        the one that has partition P; the same
//   stream/GROUP/state/P        how far it was read, the newest event's time, and the windows that are open
//   stream/GROUP/window/START/P what was counted in a window that is closed

#include <quorate/client.hpp>

#include <CLI/CLI.hpp>

#include <condition_variable>
#include <iostream>
#include <regex>
#include <sstream>

using namespace std::chrono_literals;
using quorate::kv;
using quorate::kv_txn;

struct settings {
  std::string group = "words";
  std::string keyspace;
  std::uint32_t partitions = 4;
  std::uint64_t window_ms = 1'000, late_ms = 500;
};

/// The log of the events: the cluster's own, or that of a keyspace, in which a partition's name is the
/// routing key.
class event_log {
public:
  event_log(quorate::client& cluster, const std::string& keyspace) : cluster_(cluster) {
    if (keyspace.empty())
      return;
    about_ = keyspace_.emplace(cluster.keyspace(keyspace)).describe();
    if (about_.code != quorate::errc::ok)
      throw std::runtime_error{about_.why};
    if (about_.machine != "append_log" && !about_.has_services())
      throw std::runtime_error{"the keyspace " + keyspace +
                               " has no log; create it with --machine=append_log"};
  }

  [[nodiscard]] quorate::client::answer append(const std::string& partition, const std::string& value,
                                               const std::string& name) const {
    return keyspace_ ? keyspace_->settle(partition, about_.body_for(service, value), name)
                     : cluster_.settle(partition, quorate::to_service(service, value), name);
  }
  [[nodiscard]] quorate::client::answer read(const std::string& partition, std::uint64_t from) const {
    const auto query = encode(quorate::log_query{from, 1'000, partition, from == 0});
    return keyspace_ ? keyspace_->ask(partition, std::string{about_.body_for(service, query).view()})
                     : cluster_.ask(service, query);
  }
  void on_new_entries(const quorate::client::follower& told) const {
    if (!keyspace_)
      cluster_.follow(service, {}, told);
    for (std::uint32_t shard = 0; keyspace_ && shard < about_.shards; ++shard)
      keyspace_->shard(shard, about_.shards).follow(about_.events_of(service), {}, told);
  }

private:
  static constexpr auto service = quorate::append_log_service;

  quorate::client& cluster_;
  std::optional<quorate::keyspace_client> keyspace_;
  quorate::keyspace_description about_;
};

struct event {
  std::uint64_t at = 0;  ///< ms
  std::string word;
};

/// The events of a producer follow from its name: one that is started again says the same again.
event event_of(const std::string& producer, std::uint64_t number) {
  const auto random = quorate::hash_bytes(number, producer);
  return {number * 10 + random % 100, "word" + std::to_string(random / 100 % 20)};
}

/// Appends them in order, each once: the log knows an event that it has had by producer and number.
void produce(quorate::client& cluster, const settings& s, const std::string& name, std::uint64_t count) {
  kv store{cluster};
  const event_log log{cluster, s.keyspace};
  const auto place = "stream/producers/" + name;
  // The log knows so many names of events; what lies further back is not sent again.
  for (auto i = std::stoull(store.value(place).value_or("0")); i < count; ++i) {
    if (i % 1'000 == 999)
      store.commit(kv_txn{}.put(place, std::to_string(i)));
    const auto e = event_of(name, i);
    const auto partition =
        "p" + std::to_string(quorate::jump_hash(quorate::hash_bytes(0, e.word), s.partitions));
    const auto told =
        log.append(partition, "{\"at\":" + std::to_string(e.at) + ",\"word\":\"" + e.word + "\"}",
                   name + "-" + std::to_string(i));
    if (told.code != quorate::errc::ok)
      throw std::runtime_error{std::string{told.body.view()}};
  }
}

/// What a consumer knows of a partition.
struct counted {
  std::uint64_t next = 0;    ///< entry of the log
  std::uint64_t newest = 0;  ///< event time
  std::uint64_t late = 0;    ///< events that came when their window was closed
  std::map<std::uint64_t, std::map<std::string, long>> windows;

  void add(const event& e, const settings& s) {
    newest = std::max(newest, e.at);
    const auto start = e.at / s.window_ms * s.window_ms;
    if (start + s.window_ms + s.late_ms <= newest)
      ++late;
    else
      ++windows[start][e.word];
  }
};

std::string text_of(const std::map<std::string, long>& counts) {
  std::string out;
  for (const auto& [word, count] : counts)
    out += word + " " + std::to_string(count) + "\n";
  return out;
}

std::string text_of(const counted& c) {
  auto out = std::to_string(c.next) + " " + std::to_string(c.newest) + " " + std::to_string(c.late) + "\n";
  for (const auto& [start, counts] : c.windows)
    for (const auto& [word, count] : counts)
      out += std::to_string(start) + " " + word + " " + std::to_string(count) + "\n";
  return out;
}

counted counted_of(const std::string& text) {
  std::istringstream in{text};
  counted c;
  in >> c.next >> c.newest >> c.late;
  std::uint64_t start = 0;
  std::string word;
  for (long count = 0; in >> start >> word >> count;)
    c.windows[start][word] = count;
  return c;
}

/// Reads on in one partition, and commits. \returns whether there was anything
bool read_on(const event_log& log, kv& store, const settings& s, const std::string& partition,
             const std::string& me) {
  const auto place = "stream/" + s.group + "/";
  auto c = counted_of(store.value(place + "state/" + partition).value_or("0 0 0"));
  const auto before = c.next;
  const auto answer = log.read("p" + partition, c.next);
  if (answer.code != quorate::errc::ok && !quorate::never_ordered(answer.code))
    throw std::runtime_error{std::string{answer.body.view()}};
  const auto page = quorate::decode_log_page(answer.body.view());
  if (answer.code != quorate::errc::ok || !page || page->next == before)
    return false;
  for (const auto& entry : page->entries) {
    const std::string text{entry.value};
    if (std::smatch e; std::regex_match(text, e, std::regex{R"x(\{"at":(\d+),"word":"(\w+)"\})x"}))
      c.add({std::stoull(e[1]), e[2]}, s);
  }
  c.next = page->next;
  // Only who still has the partition, and has seen all that was committed before: so each event counts once.
  kv_txn all;
  all.equals(place + "owner/" + partition, me);
  if (before == 0)
    all.absent(place + "state/" + partition);
  while (!c.windows.empty() && c.windows.begin()->first + s.window_ms + s.late_ms <= c.newest) {
    const auto& [start, counts] = *c.windows.begin();
    all.put(place + "window/" + std::to_string(start) + "/" + partition, text_of(counts));
    c.windows.erase(c.windows.begin());
  }
  store.commit(all.put(place + "state/" + partition, text_of(c)));
  return true;
}

[[noreturn]] void consume(quorate::client& cluster, const settings& s) {
  kv store{cluster};
  const auto place = "stream/" + s.group + "/";
  std::mutex mutex;
  // The stream lasts as long as the client, which outlives this function if it throws.
  const auto news = std::make_shared<std::condition_variable>();
  const event_log log{cluster, s.keyspace};
  log.on_new_entries([news](const quorate::feed_part&) { news->notify_all(); });
  for (;;) {
    const quorate::kv_lease lease{cluster, 2s};
    const auto me = std::to_string(lease.id());
    store.commit(kv_txn{}.put(place + "members/" + me, {}, lease.id()));
    while (lease.held()) {
      const auto members = store.values(place + "members/").size();
      const auto owners = store.values(place + "owner/");
      const auto share = (s.partitions + members - 1) / std::max<std::size_t>(members, 1);
      std::size_t mine = 0;
      auto any = false;
      for (std::uint32_t i = 0; i < s.partitions; ++i) {
        const auto p = std::to_string(i);
        const auto owner = owners.find(p);
        if (owner != owners.end() && owner->second != me)
          continue;
        if (++mine > share)  // somebody else has come
          store.commit(kv_txn{}.equals(place + "owner/" + p, me).erase(place + "owner/" + p));
        else if (owner != owners.end() ||
                 store.commit(kv_txn{}.absent(place + "owner/" + p).put(place + "owner/" + p, me, lease.id()))
                     .succeeded())
          any = read_on(log, store, s, p, me) || any;
      }
      std::unique_lock lock{mutex};
      if (!any)
        news->wait_for(lock, 200ms);
    }
  }
}

/// All that was counted, of closed windows and of those that are open.
std::map<std::uint64_t, std::map<std::string, long>> result_of(kv& store, const settings& s) {
  std::map<std::uint64_t, std::map<std::string, long>> all;
  const auto place = "stream/" + s.group + "/";
  for (const auto& [key, text] : store.values(place + "window/")) {
    std::istringstream in{text};
    std::string word;
    for (long count = 0; in >> word >> count;)
      all[std::stoull(key)][word] += count;
  }
  for (const auto& [partition, text] : store.values(place + "state/")) {
    const auto c = counted_of(text);
    std::cerr << (c.late > 0 ? std::to_string(c.late) + " events of a partition arrived too late\n" : "");
    for (const auto& [start, counts] : c.windows)
      for (const auto& [word, count] : counts)
        all[start][word] += count;
  }
  return all;
}

void print(const std::map<std::uint64_t, std::map<std::string, long>>& all) {
  for (const auto& [start, counts] : all)
    for (const auto& [word, count] : counts)
      std::cout << start << " " << word << " " << count << "\n";
}

int main(int argc, char** argv) try {
  CLI::App app{"Count words by event time, with any number of producers and consumers."};
  settings s;
  quorate::connection_settings connection;
  quorate::add_connection_flags(app, connection);
  app.add_option("--group", s.group, "Join this consumer group, whose members share the work")
      ->capture_default_str();
  app.add_option("--keyspace", s.keyspace, "Keep the events in this keyspace, whose machine is append_log");
  app.add_option("--partitions", s.partitions)->check(CLI::Range(1, 64))->capture_default_str();
  app.add_option("--late-ms", s.late_ms, "Wait this many milliseconds for late events")
      ->capture_default_str();
  app.require_subcommand(1)->fallthrough();
  std::vector<std::string> names;
  std::uint64_t count = 1'000;
  auto* producer = app.add_subcommand("produce", "Append events as a named producer");
  auto* alone =
      app.add_subcommand("alone", "Compute the expected counts for these producers, without a cluster");
  for (auto* one : {producer, alone}) {
    one->add_option("names", names)->required();
    one->add_option("--count", count)->capture_default_str()->check(CLI::NonNegativeNumber);
  }
  const auto* consumer = app.add_subcommand("consume", "Count events until stopped");
  const auto* result = app.add_subcommand("result", "Print the counts so far");
  const auto* top = app.add_subcommand("top", "Show the latest windows as they are counted");
  CLI11_PARSE(app, argc, argv);
  if (alone->parsed()) {
    counted c;
    s.late_ms = UINT32_MAX;
    for (const auto& name : names)
      for (std::uint64_t i = 0; i < count; ++i)
        c.add(event_of(name, i), s);
    print(c.windows);
    return 0;
  }
  quorate::client cluster{quorate::client_options::from(connection)};
  kv store{cluster};
  if (producer->parsed())
    for (const auto& name : names)
      produce(cluster, s, name, count);
  if (consumer->parsed())
    consume(cluster, s);
  if (result->parsed())
    print(result_of(store, s));
  for (; top->parsed(); std::this_thread::sleep_for(500ms)) {
    auto all = result_of(store, s);
    while (all.size() > 3)
      all.erase(all.begin());
    std::cout << "\033[H\033[2J";
    print(all);
    std::cout << std::flush;
  }
  return 0;
} catch (const std::exception& e) {
  std::cerr << "stream: " << e.what() << "\n";
  return 1;
}
