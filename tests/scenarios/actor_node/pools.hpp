// SPDX-License-Identifier: BSD-3-Clause
// The program that main.cpp runs if POOLS is set: pools, a singleton and their callers, for pools_test.py.
//
//   POOLS=process   a node, through run_process
//   POOLS=embedded  an embedded_node that also calls; takes --config-file, --node, --data-dir and --join in this order
//   POOLS=client    a remote_cluster that calls
//
// Callers send the kinds of calls in POOLS_CALLS until the file "stop" exists. All processes append to two files:
//   executions      KIND ID NODE TOKEN    when a handler begins
//   outcomes        KIND ID OUTCOME       when a call has ended
//
// POOLS_KEYS adds virtual actors, whose instances append to a third:
//   validity        KEY TOKEN INSTANCE BEFORE AFTER    it was valid at some time between these two of the monotonic clock
#pragma once

#include <quorate/process.hpp>
#include <quorate/quorate.hpp>

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cstdio>
#include <cstdlib>
#include <fstream>
#include <thread>

struct Work {
  std::string id;
  std::string key;
  std::string
      how;  ///< "reject", "throw", "inspect" for the inheritable sockets, "hold" until the file "release" exists,
            ///< or "cancellable" until it should stop
  QUORATE_FIELDS(Work, id, key, how)
  QUORATE_DEFAULTS(id, key, how)
};
struct Again {
  std::string id;
  QUORATE_FIELDS(Again, id)
};
struct Done {
  std::string node;
  std::string user;
  std::uint64_t token = 0;
  QUORATE_FIELDS(Done, node, user, token)
};
struct Write {
  std::string id;
  QUORATE_FIELDS(Write, id)
};
struct Entry {
  std::string id;
  std::uint64_t token = 0;
  QUORATE_FIELDS(Entry, id, token)
};
struct Read {
  std::uint64_t from = 0;
  QUORATE_FIELDS(Read, from)
  QUORATE_DEFAULTS(from)
};
struct Entries {
  std::vector<Entry> entries;
  QUORATE_FIELDS(Entries, entries)
};
QUORATE_MESSAGE_BLOCK(1, Work, Again, Done, Write, Entry, Read, Entries)

namespace pools {

using namespace std::chrono_literals;
using quorate::instance_context;

struct worker {
  using handle = caf::typed_actor<caf::result<Done>(Work), caf::result<Done>(Again)>;
  using idempotent = quorate::messages<Again>;
  static std::string key(const Work& work) { return work.key; }
};

struct writer {
  using handle = caf::typed_actor<caf::result<Done>(Work), caf::result<void>(Write)>;
};

/// Keeps the fenced writes in the order in which they took effect.
struct ledger {
  void on(const Entry& entry, quorate::state& state) const {
    state.fence("writer", entry.token);
    auto size = state.value<std::uint64_t>("size");
    state.map<std::uint64_t, Entry>("entries").put(size.get_or(), entry);
    size.put(size.get_or() + 1);
  }
  [[nodiscard]] Entries on(const Read& read, const quorate::state& state) const {
    Entries page;
    for (auto& [index, entry] :
         state.map<std::uint64_t, Entry>("entries").scan({.from = read.from, .limit = 500}))
      page.entries.push_back(std::move(entry));
    return page;
  }
};

/// A line is a single write, so it survives a kill and does not mix with those of other processes.
inline void append_line(const char* file, const std::string& line) {
  std::ofstream{file, std::ios::app} << line + "\n";
}

inline Done log_execution(const std::string& kind, const std::string& id, const instance_context& context) {
  append_line("executions", kind + " " + id + " " + context.node() + " " + std::to_string(context.token()));
  return {context.node(), context.user(), context.token()};
}

inline std::uint64_t inheritable_sockets() {
  std::uint64_t count = 0;
  for (auto descriptor = STDERR_FILENO + 1; descriptor < 1'024; ++descriptor)
    if (struct stat about{}; ::fstat(descriptor, &about) == 0 && S_ISSOCK(about.st_mode))
      count += (::fcntl(descriptor, F_GETFD) & FD_CLOEXEC) == 0 ? 1 : 0;
  return count;
}

inline caf::result<Done> run_work(const Work& work, const instance_context& context) {
  auto done = log_execution("work", work.id, context);
  if (work.how == "reject")
    return quorate::reject_call("This work is refused.");
  if (work.how == "throw")
    throw std::runtime_error{"a bug"};
  if (work.how == "inspect")
    done.token = inheritable_sockets();
  if (work.how == "cancellable") {
    for (const auto call = context.call(); !call.should_stop();)
      std::this_thread::sleep_for(10ms);
    append_line("outcomes", "work " + work.id + (context.call().is_cancelled() ? " cancelled" : " late"));
    return quorate::reject_call("This work has stopped.");
  }
  // Keeps calls open for long enough that faults hit some.
  do
    std::this_thread::sleep_for(10ms);
  while (work.how == "hold" && !std::filesystem::exists("release"));
  return done;
}

inline worker::handle::behavior_type work(const instance_context& context) {
  while (std::filesystem::exists("slow-" + context.node()))
    std::this_thread::sleep_for(10ms);
  if (std::filesystem::exists("broken-" + context.node()))
    throw std::runtime_error{"no device"};
  return {[=](const Work& work) { return run_work(work, context); },
          [=](const Again& again) { return log_execution("again", again.id, context); }};
}

/// Writes with an instance's token until the fence refuses it, whether or not that instance has ended.
inline void straggle(caf::event_based_actor* self, const instance_context& context) {
  const auto repeat = [=] { self->run_delayed(100ms, [=] { straggle(self, context); }); };
  self->request(context.cluster().actor<ledger>("ledger"), caf::infinite, Entry{"straggler", context.token()})
      .then(repeat, [=](const caf::error& error) {
        if (quorate::error_cause(error) != "precondition_failed")
          return repeat();
        append_line("outcomes", "straggler " + std::to_string(context.token()) + " rejected");
        self->quit();
      });
}

inline writer::handle::behavior_type write(writer::handle::pointer self, const instance_context& context) {
  // A node with a straggler can only be killed: its actor system would wait for that actor.
  if (std::getenv("POOLS_STRAGGLERS") != nullptr)
    self->system().spawn([context](caf::event_based_actor* straggler) -> caf::behavior {
      straggle(straggler, context);
      return {[](caf::unit_t) {}};
    });
  return {
      [=](const Work& work) { return run_work(work, context); },
      [=](const Write& write) {
        log_execution("write", write.id, context);
        return self->delegate(context.cluster().actor<ledger>("ledger"), Entry{write.id, context.token()});
      }};
}

struct keyed {
  using handle = caf::typed_actor<caf::result<Done>(Work)>;
  static std::string key(const Work& work) { return work.key; }
};

inline void log_validity(keyed::handle::pointer self, const instance_context& context) {
  const auto now = [] { return std::to_string(std::chrono::steady_clock::now().time_since_epoch().count()); };
  if (const auto before = now(); context.lease_valid())
    append_line("validity", context.key() + " " + std::to_string(context.token()) + " " +
                                std::to_string(::getpid()) + "-" + std::to_string(self->id()) + " " + before +
                                " " + now());
  self->run_delayed(25ms, [self, context] { log_validity(self, context); });
}

inline keyed::handle::behavior_type serve_key(keyed::handle::pointer self, const instance_context& context) {
  log_validity(self, context);
  return {[=](const Work& work) { return run_work(work, context); }};
}

inline quorate::cluster_program program() {
  auto parts =
      quorate::make_program(quorate::make_pool<worker>("worker", work, {.instances = 2, .detached = true}),
                            quorate::make_singleton<writer>("writer", write, {.detached = true}),
                            quorate::replicate<ledger, Entry, Read>("ledger"));
  if (std::getenv("POOLS_KEYS") != nullptr)
    parts.add(quorate::make_virtual_actors<keyed>("keyed", serve_key, {.detached = true}));
  return parts;
}

template <class Response>
std::string outcome_of(const caf::expected<Response>& response) {
  if (response)
    return "ok";
  std::fprintf(stderr, "%s\n", quorate::error_message(response.error()).c_str());
  return to_string(quorate::classify(response.error()));
}

inline void keep_calling(quorate::cluster_access& cluster, const std::string& caller,
                         const std::string& kind) {
  const std::chrono::seconds timeout{std::getenv("POOLS_IMPATIENT") != nullptr ? 2 : 60};
  const auto workers = cluster.pool<worker>("worker", timeout);
  const auto singleton = cluster.pool<writer>("writer", timeout);
  for (int number = 0; !std::filesystem::exists("stop"); ++number) {
    const auto id = caller + "-" + kind + "-" + std::to_string(number);
    const auto outcome = kind == "work"    ? outcome_of(cluster.call(workers, Work{id, "", ""}))
                         : kind == "again" ? outcome_of(cluster.call(workers, Again{id}))
                                           : outcome_of(cluster.call(singleton, Write{id}));
    append_line("outcomes", kind + " " + id + " " + outcome);
    std::this_thread::sleep_for(20ms);
  }
}

inline void send_calls(quorate::cluster_access& cluster, const std::string& caller) {
  const auto* wanted = std::getenv("POOLS_CALLS");
  if (wanted != nullptr && std::string_view{wanted} == "abandon")
    static_cast<void>(cluster.call(cluster.pool<writer>("writer"), Work{"abandoned", "", "cancellable"}));
  std::vector<std::jthread> threads;
  for (const std::string kind : {"work", "again", "write"})
    if (wanted == nullptr || std::string_view{wanted}.find(kind) != std::string_view::npos)
      threads.emplace_back([&, kind] { keep_calling(cluster, caller, kind); });
}

inline int run(std::string_view mode, int argc, char** argv) {
  if (mode == "process") {
    quorate::begin_process();
    auto [actors, pools] = program();
    return quorate::run_process(argc, argv, {.actors = std::move(actors), .pools = std::move(pools)});
  }
  caf::actor_system_config config;
  caf::actor_system system{config.set("caf.scheduler.policy", "sharing")};
  if (mode == "client") {
    quorate::remote_cluster cluster{system};
    send_calls(cluster, "client");
    return 0;
  }
  const auto value = [&](int index) {
    const std::string option = index < argc ? argv[index] : "";
    return option.substr(option.find('=') + 1);
  };
  const auto log = [](quorate::log_level, std::string_view line) {
    std::fprintf(stderr, "%s\n", std::string{line}.c_str());
  };
  quorate::embedded_node node{system,
                              std::filesystem::path{value(1)},
                              {.name = value(2), .data_dir = value(3), .join = value(4), .on_log = log},
                              program()};
  if (!node.wait_until_ready(90s))
    return 1;
  send_calls(node, "embedded");
  return 0;
}

}  // namespace pools
