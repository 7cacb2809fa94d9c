// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/cli/verbs.hpp"

#include "runtime/cli/asking.hpp"
#include "runtime/cli/certified.hpp"
#include "runtime/cli/keys.hpp"
#include "runtime/cli/locks.hpp"
#include "runtime/version/version.hpp"

#include <CLI/CLI.hpp>
#include <nlohmann/json.hpp>

#include <algorithm>
#include <charconv>
#include <cstdio>
#include <filesystem>
#include <fstream>
#include <mutex>
#include <thread>

namespace quorate::cli {

namespace {

std::string version_text() {
  return "quorate " + std::string{version} + "\ncommit: " + std::string{build_commit()};
}

using nlohmann::json;
using std::chrono::milliseconds;

void show_members(const common& c) {
  auto to = c.cluster();
  const auto answer = ask(to, {"GET", "/cluster"});
  if (c.raw)
    return print_value(answer.body);
  const auto page = json::parse(answer.body);
  std::vector<std::vector<std::string>> rows{{"NAME", "STATE", "APPLIED"}};
  const auto add = [&](const json& n) {
    std::string state = n.value("purpose", std::string{"member"});
    if (n.contains("reachable") && !n["reachable"].get<bool>())
      state += ", unreachable";
    rows.push_back({text_of(n, "name"), state, n.contains("applied") ? n["applied"].dump() : ""});
  };
  for (const auto* list : {"nodes", "members", "observers"})
    if (page.contains(list) && page[list].is_array())
      for (const auto& n : page[list])
        if (n.is_object())
          add(n);
  print_table(rows);
}

void show_status(const common& c) {
  auto to = c.cluster();
  const auto answer = ask(to, {"GET", "/cluster"});
  if (c.raw)
    return print_value(answer.body);
  const auto page = json::parse(answer.body);
  std::vector<std::vector<std::string>> rows{{"FIELD", "VALUE"}};
  for (const auto& [name, value] : page.items())
    if (!value.is_structured())
      rows.push_back({name, value.is_string() ? value.get<std::string>() : value.dump()});
  print_table(rows);
}

struct bench_options {
  std::uint64_t clients = 16;
  std::uint64_t seconds = 5;
  std::uint64_t bytes = 100;
  std::string what = "put";
};

void bench(const common& c, const bench_options& o) {
  std::mutex mutex;
  std::vector<double> all;
  std::uint64_t wrong = 0;
  std::vector<std::thread> threads;
  const auto until = std::chrono::steady_clock::now() + std::chrono::seconds{o.seconds};
  for (std::uint64_t n = 0; n < o.clients; ++n)
    threads.emplace_back([&, n] {
      std::vector<double> own;
      std::uint64_t bad = 0;
      const std::string value(o.bytes, 'x');
      auto to = c.cluster();
      for (std::uint64_t i = 0; std::chrono::steady_clock::now() < until; ++i) {
        const auto key = "bench/" + std::to_string(n) + "/" + std::to_string(i % 1'000);
        const auto begun = std::chrono::steady_clock::now();
        try {
          const auto answer =
              to.ask(o.what == "put" ? request{"PUT", kv(key), value}
                     : o.what == "append"
                         ? request{"POST", "/append_log", json{{"key", key}, {"value", value}}.dump()}
                         : request{"GET", kv(key)});
          bad += answer.status != 200 && answer.status != 404 ? 1 : 0;
        } catch (const std::exception&) {
          ++bad;
        }
        own.push_back(
            std::chrono::duration<double, std::milli>(std::chrono::steady_clock::now() - begun).count());
      }
      const std::lock_guard lock{mutex};
      all.insert(all.end(), own.begin(), own.end());
      wrong += bad;
    });
  for (auto& t : threads)
    t.join();
  std::ranges::sort(all);
  const auto at = [&](double share) {
    return all.empty() ? 0.0 : all[static_cast<std::size_t>(share * static_cast<double>(all.size() - 1))];
  };
  const json result{
      {"operation", o.what},
      {"clients", o.clients},
      {"seconds", o.seconds},
      {"operations_per_second", static_cast<double>(all.size()) / static_cast<double>(o.seconds)},
      {"p50_ms", at(0.5)},
      {"p99_ms", at(0.99)},
      {"longest_ms", at(1)},
      {"failed", wrong}};
  if (c.raw)
    return print(result.dump() + "\n");
  std::printf("%s, %llu clients: %.0f requests/s; p50 %.2f ms, p99 %.2f ms, max %.2f ms; %llu failed\n",
              o.what.c_str(), static_cast<unsigned long long>(o.clients),
              result["operations_per_second"].get<double>(), at(0.5), at(0.99), at(1),
              static_cast<unsigned long long>(wrong));
}

void save_snapshot(const common& c, const std::string& file) {
  auto to = c.cluster();
  request what{"GET", "/snapshot"};
  what.long_answer = true;
  const auto answer = ask(to, what);
  if (file == "-")
    return print(answer.body);
  // A device or a pipe is written to, and not replaced.
  std::error_code ignored;
  const auto whole =
      std::filesystem::exists(file, ignored) && !std::filesystem::is_regular_file(file, ignored);
  const auto beside = whole ? file : file + ".part";
  std::ofstream out{beside, std::ios::binary};
  out << answer.body;
  out.close();
  if (!out || (!whole && std::rename(beside.c_str(), file.c_str()) != 0))
    throw std::runtime_error{file + " cannot be written"};
  std::fprintf(stderr, "%zu bytes\n", answer.body.size());
}

/// For bash: the words that may come next.
void print_completion(const CLI::App& app) {
  std::string verbs;
  std::string nested;
  for (const auto* verb : app.get_subcommands({})) {
    verbs += (verbs.empty() ? "" : " ") + verb->get_name();
    std::string below;
    for (const auto* one : verb->get_subcommands({}))
      below += (below.empty() ? "" : " ") + one->get_name();
    if (!below.empty())
      nested += "    " + verb->get_name() + ") words=\"" + below + "\" ;;\n";
  }
  print("_quorate() {\n  local words=\"" + verbs +
        "\" i\n  for ((i = 1; i < COMP_CWORD; ++i)); do\n    case ${COMP_WORDS[i]} in\n" + nested +
        "    --*) ;;\n    *) words= ;;\n    esac\n  done\n"
        "  COMPREPLY=($(compgen -W \"$words --endpoints --timeout --json --help\" -- "
        "\"${COMP_WORDS[COMP_CWORD]}\"))\n}\n"
        "complete -o default -F _quorate quorate\n");
}

/// What is wrong with a number of the command line. Else 010 would be 8, and one that is too large the largest there is.
std::string fault_in(const std::string& text) {
  const auto digits = std::string_view{text}.substr(text.starts_with('-') ? 1 : 0);
  const auto decimal =
      !digits.empty() && std::ranges::all_of(digits, [](char c) { return c >= '0' && c <= '9'; });
  if (!decimal || (digits.size() > 1 && digits.front() == '0'))
    return text + " is not a valid decimal integer";
  const auto* end = text.data() + text.size();
  std::int64_t low = 0;
  std::uint64_t high = 0;
  return std::from_chars(text.data(), end, low).ec == std::errc{} ||
                 std::from_chars(text.data(), end, high).ec == std::errc{}
             ? std::string{}
             : text + " does not fit into 64 bits";
}

void check_numbers(CLI::App& of) {
  for (auto* option : of.get_options())
    if (const auto type = option->get_type_name(); type.starts_with("INT") || type.starts_with("UINT"))
      option->check(CLI::Validator{fault_in, ""});
  for (auto* below : of.get_subcommands({}))
    check_numbers(*below);
}

/// Where nothing and 0 mean different things.
const CLI::Validator from_one{
    [](std::string& text) { return text == "0" ? std::string{"must be at least 1"} : std::string{}; }, ""};

/// Prints what the cluster uses, or has it use something else.
void choose(const common& c, const std::string& field, const std::string& name, const request& change) {
  auto to = c.cluster();
  if (name.empty())
    return print_value(text_of(json::parse(ask(to, {"GET", "/cluster"}).body), field));
  const auto answer = ask(to, change);
  print_value(c.raw ? answer.body : name);
}

std::string number(std::uint64_t n) {
  return n == 0 ? std::string{} : std::to_string(n);
}

}  // namespace

namespace {

/// Of a file that has a secret: the command line is for everybody to see.
std::string first_line_of(const std::string& file) {
  std::ifstream in{file};
  std::string line;
  if (!std::getline(in, line) || line.empty())
    throw std::invalid_argument{file + " has no token in its first line"};
  return line;
}

}  // namespace

int run(int argc, char** argv) {
  CLI::App app{"Command-line client for a Quorate cluster. Exit codes: 0 success, 1 rejected or failed, 2 "
               "usage error, 3 not found, 4 outcome unknown (the request may have been executed)."};
  app.require_subcommand(1);
  app.fallthrough();
  common c;
  app.add_option("--endpoints", c.nodes, "Connect to these HTTP addresses (host:port,...)")
      ->envname("QUORATE_ENDPOINTS")
      ->capture_default_str();
  app.add_option("--timeout", c.timeout_ms, "Set the request timeout in milliseconds")
      ->capture_default_str()
      ->check(CLI::Range(1, 600'000));
  app.add_flag("--json", c.raw, "Print the node's JSON responses");
  app.add_option_function<std::string>(
         "-K,--config", [&c](const std::string& file) { c.who.read(file); },
         "Read credentials from a curl config file, such as certs/curl.conf")
      ->envname("QUORATE_CURL_CONF");
  app.add_option_function<std::string>(
         "--token-file",
         [&c](const std::string& file) { c.who.authorization = "Bearer " + first_line_of(file); },
         "Read a bearer token from this file")
      ->envname("QUORATE_TOKEN_FILE");

  auto code = 0;
  std::string key, value, file;
  std::uint64_t ttl = 0, lease = 0, revision = 0;
  std::int64_t by = 1;
  const auto verb = [&app](const std::string& name, const std::string& what) {
    return app.add_subcommand(name, what);
  };
  const auto show = [&](const reply& r, const std::string& field) {
    print_value(c.raw ? r.body : text_of(json::parse(r.body), field));
  };

  verb("status", "Show the cluster status as seen by one node")->callback([&] { show_status(c); });
  verb("members", "List the nodes of the cluster")->callback([&] { show_members(c); });

  auto* v = verb("protocol", "Show the consensus protocol, or switch the whole cluster to another");
  v->add_option("name", value);
  v->callback([&] {
    choose(c, "protocol", value, {"PUT", "/cluster/protocol", json{{"name", value}}.dump()});
  });
  v = verb("balancer", "Show a node's load balancing policy, or change it until the node restarts");
  v->add_option("policy", value);
  v->callback([&] { choose(c, "balancer", value, {"PUT", "/balancer", json{{"policy", value}}.dump()}); });

  std::vector<std::string> words;
  v = verb("append", "Append a JSON value to the log and print its index");
  v->add_option("key", key)->required();
  v->add_option("value", value, "JSON, or - for standard input")->required();
  v->callback([&] {
    auto to = c.cluster();
    const auto text = read_value(value);
    const auto read = json::parse(text, nullptr, false);
    show(ask(to, {"POST", "/append_log",
                  R"({"key":)" + json(key).dump() + R"(,"value":)" +
                      (read.is_discarded() ? json(text).dump() : text) + "}"}),
         "index");
  });
  v = verb("log", "Print the log entries, one per line");
  v->add_option("--from", revision, "Start at this index (default: the oldest retained entry)");
  v->callback([&] {
    auto to = c.cluster();
    for (auto from = revision;;) {
      const auto answer = ask(to, {"GET", "/log" + parameters({{"from", number(from)}, {"limit", "1000"}})});
      const auto page = json::parse(answer.body);
      for (const auto& e : page["entries"])
        print(c.raw ? e.dump() + "\n"
                    : e["index"].dump() + "\t" + text_of(e, "key") + "\t" + e["value"].dump() + "\n");
      from = page["next"].get<std::uint64_t>();
      if (from >= page["end"].get<std::uint64_t>())
        break;
    }
  });

  v = verb("trim", "Delete log entries before an index and print the first retained index");
  v->add_option("before", revision)->required();
  v->callback([&] {
    auto to = c.cluster();
    show(ask(to, {"POST", "/log/trim", json{{"before", revision}}.dump()}), "first");
  });

  v = verb("get", "Print the value of a key, byte for byte");
  v->add_option("key", key)->required();
  v->add_option("--revision", revision, "Read at this revision")->check(from_one);
  v->callback([&] {
    auto to = c.cluster();
    print_value(ask(to, {"GET", kv(key) + parameters({{"revision", number(revision)}})}).body);
  });
  v = verb("put", "Set a key and print the revision");
  v->add_option("key", key)->required();
  v->add_option("value", value, "Value, or - for standard input")->required();
  v->add_option("--ttl", ttl, "Expire the key after this many milliseconds")->check(from_one);
  v->add_option("--lease", lease, "Attach the key to this lease")->check(from_one);
  v->callback([&] {
    auto to = c.cluster();
    request r{"PUT", kv(key) + parameters({{"ttl_ms", number(ttl)}, {"lease", number(lease)}}),
              read_value(value)};
    show(ask(to, r), "revision");
  });
  auto all = false;
  v = verb("del", "Delete a key and print the number of keys deleted");
  v->add_option("key", key)->required();
  v->add_flag("--prefix", all, "Delete all keys with this prefix");
  v->callback([&] {
    if (all) {
      const auto deleted = delete_prefix(c, key);
      print_value(c.raw ? json{{"deleted", deleted}}.dump() : std::to_string(deleted));
      code = deleted == 0 ? not_found : done;
      return;
    }
    auto to = c.cluster();
    const auto answer = ask(to, {"DELETE", kv(key)});
    show(answer, "deleted");
    code = json::parse(answer.body)["deleted"] == 0 ? not_found : done;
  });
  v = verb("incr", "Add to an integer value and print the result");
  v->add_option("key", key)->required();
  v->add_option("by", by)->capture_default_str();
  v->callback([&] {
    auto to = c.cluster();
    show(ask(to, {"POST", kv(key) + "/increment", json{{"by", by}}.dump()}), "value");
  });
  scan_options scanning;
  v = verb("scan", "List keys and values in key order");
  v->add_option("prefix", scanning.prefix);
  v->add_option("--from", scanning.from, "Start at this key (inclusive)");
  v->add_option("--to", scanning.to, "Stop at this key (exclusive)");
  v->add_option("--limit", scanning.limit, "List at most this many keys")->check(from_one);
  v->add_flag("--keys-only", scanning.keys_only, "Omit the values");
  v->callback([&] { scan(c, scanning); });
  v = verb("txn", "Run a transaction, given as the JSON body of POST /txn");
  v->add_option("transaction", value, "JSON, or - for standard input")->required();
  v->callback([&] {
    auto to = c.cluster();
    const auto answer = ask(to, {"POST", "/txn", read_value(value)});
    print_value(answer.body);
    code = json::parse(answer.body)["succeeded"].get<bool>() ? done : failed;
  });
  watch_options watching;
  v = verb("watch", "Stream changes to keys, one per line");
  v->add_option("prefix", watching.prefix);
  v->add_option("--key", watching.key, "Watch only this key");
  v->add_option("--from", watching.from, "Start at this revision (default: new changes only)")
      ->check(from_one);
  v->add_flag("--previous", watching.previous, "Include previous values (with --json)");
  v->callback([&] { watch(c, watching); });
  v = verb("compact", "Discard the key history before a revision");
  v->add_option("revision", revision)->required();
  v->callback([&] {
    auto to = c.cluster();
    show(ask(to, {"POST", "/compact", json{{"revision", revision}}.dump()}), "revision");
  });

  std::uint64_t bytes = 0;
  v = verb("history", "Show the size of the key history, or set its retention limits");
  v->add_option("--revisions", revision, "Retain this many revisions")->check(from_one);
  v->add_option("--bytes", bytes, "Retain this many bytes of changes")->check(from_one);
  v->callback([&] { show_history(c, revision, bytes); });

  auto* leases = verb("lease", "Grant, renew, revoke and list leases");
  leases->require_subcommand(1);
  v = leases->add_subcommand("grant", "Create a lease and print its ID");
  v->add_option("ttl", ttl, "Time to live in milliseconds")->required();
  v->callback([&] {
    auto to = c.cluster();
    show(ask(to, {"POST", "/leases", json{{"ttl_ms", ttl}}.dump()}), "id");
  });
  const auto of_lease = [&](const std::string& name, const std::string& what, const std::string& method,
                            const std::string& field) {
    auto* one = leases->add_subcommand(name, what);
    one->add_option("id", lease)->required();
    one->callback([&, method, field] {
      auto to = c.cluster();
      show(ask(to, {method, "/leases/" + std::to_string(lease)}), field);
    });
  };
  of_lease("keep-alive", "Renew a lease once and print its TTL in milliseconds", "PUT", "ttl_ms");
  of_lease("revoke", "Revoke a lease and print the number of keys deleted", "DELETE", "deleted");
  of_lease("ttl", "Print the remaining TTL of a lease in milliseconds", "GET", "ttl_ms");
  leases->add_subcommand("list", "List all leases")->callback([&] {
    auto to = c.cluster();
    const auto answer = ask(to, {"GET", "/leases"});
    if (c.raw)
      return print_value(answer.body);
    std::vector<std::vector<std::string>> rows{{"LEASE", "LEFT MS", "GRANTED MS"}};
    const auto response = json::parse(answer.body);
    for (const auto& l : response.at("leases"))
      rows.push_back(
          {l["id"].dump(), l["ttl_ms"].dump(), l.contains("granted_ms") ? l["granted_ms"].dump() : ""});
    print_table(rows);
  });

  std::uint64_t hold = 10'000;
  v = verb("lock", "Run a program while holding a lock: lock NAME -- PROGRAM...");
  v->add_option("name", key)->required();
  v->add_option("program", words)->required();
  v->add_option("--ttl", hold, "Release the lock of a failed holder after this many milliseconds")
      ->capture_default_str()
      ->check(CLI::Range(2'000, 86'400'000));
  v->callback([&] {
    // Else its options would be taken for ours.
    if (std::none_of(argv, argv + argc, [](const char* word) { return std::string_view{word} == "--"; }))
      throw std::invalid_argument{"lock needs -- before the program"};
    code = run_locked(c, key, hold, words);
  });
  v = verb("elect", "Campaign in an election and remain leader until this process exits");
  v->add_option("name", key)->required();
  v->add_option("value", value, "Value to publish while elected")->required();
  v->add_option("--ttl", hold, "Replace a failed leader after this many milliseconds")
      ->capture_default_str()
      ->check(CLI::Range(2'000, 86'400'000));
  v->callback([&] { code = stand_for(c, key, value, hold); });

  certificate_options certified;
  auto* certificates = verb("cert", "Manage a certificate authority (CA) and TLS certificates");
  certificates->require_subcommand(1);
  certificates->add_option("--dir", certified.directory, "Use this certificate directory")
      ->capture_default_str();
  v = certificates->add_subcommand("init", "Create a CA and certificates for each node and the user admin");
  v->add_option("cluster", certified.cluster, "Cluster name, as in the config file")->required();
  v->add_option("nodes", certified.names, "NAME or NAME@HOST,HOST, with the hosts that clients connect to")
      ->required();
  v->callback([&] { make_certificates(certified, true); });
  for (const std::string kind : {"node", "user"}) {
    v = certificates->add_subcommand(kind, "Issue a " + kind + " certificate from the existing CA");
    v->add_option("cluster", certified.cluster, "Cluster name, as in the config file")->required();
    v->add_option("names", certified.names)->required();
    v->callback([&, kind] {
      certified.kind = kind;
      make_certificates(certified, false);
    });
  }

  const auto of_names = [&](const std::string& name, const std::string& what, const std::string& names,
                            void (*run)(const certificate_options&)) {
    auto* one = certificates->add_subcommand(name, what);
    one->add_option(names, certified.names)->required();
    one->callback([&certified, run] { run(certified); });
  };
  of_names("renew", "Issue new keys and certificates with the same identities and hosts", "names",
           renew_certificates);
  of_names("revoke", "Add certificates to the revocation list, crl.pem", "names", revoke_certificates);
  of_names("show", "Show the identity and expiry date of certificates", "files", show_certificates);
  auto forget = false;
  v = certificates->add_subcommand("authority", "Rotate the CA; the old CA stays trusted until --forget-old");
  v->add_flag("--forget-old", forget, "Stop trusting certificates signed by the old CA");
  v->callback([&] { change_authority(certified, forget); });

  auto* snapshot = verb("snapshot", "Back up the cluster state");
  snapshot->require_subcommand(1);
  v = snapshot->add_subcommand("save", "Write a snapshot to a file");
  v->add_option("file", file)->required();
  v->callback([&] { save_snapshot(c, file); });

  bench_options benching;
  v = verb("bench", "Measure throughput and latency");
  v->add_option("what", benching.what, "put, get or append")
      ->capture_default_str()
      ->check(CLI::IsMember({"put", "get", "append"}));
  v->add_option("--clients", benching.clients, "Run this many concurrent clients")
      ->capture_default_str()
      ->check(CLI::Range(1, 1'024));
  v->add_option("--seconds", benching.seconds, "Run for this many seconds")
      ->capture_default_str()
      ->check(CLI::Range(1, 3'600));
  v->add_option("--bytes", benching.bytes, "Set the value size in bytes")
      ->capture_default_str()
      ->check(CLI::Range(0, 1'000'000));
  v->callback([&] { bench(c, benching); });

  verb("completion", "Print a bash completion script: source <(quorate completion)")->callback([&] {
    print_completion(app);
  });
  app.set_version_flag("--version", version_text(), "Print the version and commit");
  verb("version", "Print the version")->callback([] { print(version_text() + "\n"); });

  check_numbers(app);
  try {
    app.parse(argc, argv);
  } catch (const CLI::ParseError& e) {
    const auto asked = e.get_exit_code() == 0;
    if (const auto rest = app.remaining(); !asked && app.get_subcommands().empty() && !rest.empty()) {
      std::fprintf(stderr, "quorate: unknown subcommand \"%s\" (see --help)\n", rest.front().c_str());
      return misused;
    }
    static_cast<void>(asked ? app.exit(e) : 0);
    if (!asked)
      std::fprintf(stderr, "quorate: %s (see --help)\n", e.what());
    return asked ? done : misused;
  } catch (const std::invalid_argument& e) {
    std::fprintf(stderr, "quorate: %s\n", e.what());
    return misused;
  } catch (const refused& e) {
    std::fprintf(stderr, "quorate: %s\n", e.what());
    return e.code;
  } catch (const unanswered& e) {
    std::fprintf(stderr, "quorate: %s\n", e.what());
    return unknown;
  } catch (const refused_stream& e) {
    const refused r{reply{e.status, e.what(), {}}};
    std::fprintf(stderr, "quorate: %s\n", r.what());
    return r.code;
  } catch (const std::exception& e) {
    std::fprintf(stderr, "quorate: %s\n", e.what());
    return failed;
  }
  if (std::fflush(stdout) != 0 || std::ferror(stdout) != 0) {
    std::fprintf(stderr, "quorate: the output cannot be written\n");
    return failed;
  }
  return code;
}

}  // namespace quorate::cli
