// SPDX-License-Identifier: BSD-3-Clause
// The processes of pools.py. All have the same scheduler settings, and send the same message to the same actor.
//
// Usage: pools_load node CONFIG NAME DIR [JOIN] | client | caf-server PORT | caf-client PORT
//
// A process writes a line once it has started, and then one line of JSON for each line of its input:
//   ready                                                   waits for a node's majority
//   cpu                                                     its CPU seconds
//   where                                                   the singleton's node, or "" after an error
//   places KEYS                                             the node of each of so many virtual actors
//   start POOL CALLS IN_FLIGHT RATE BYTES SLEEP_MS TIMEOUT_S KEYS  starts a load; a RATE replaces the closed loop
//   wait, stop                                              the load's result, after all calls or the open ones
// It stops cleanly at the end of the input. SLOWDOWN multiplies the sleep of its instances. With FAILING, they return an error
// instead of sleeping for more than 1 ms.
#include "quorate/quorate.hpp"

#include <caf/io/middleman.hpp>
#include <nlohmann/json.hpp>

#include <atomic>
#include <cstdlib>
#include <ctime>
#include <future>
#include <iostream>
#include <sstream>
#include <thread>

struct Ping {
  std::string body;
  std::uint32_t sleep_ms = 0;
  std::string key;
  QUORATE_FIELDS(Ping, body, sleep_ms, key)
};
struct Where {
  std::string key;
  QUORATE_FIELDS(Where, key)
};
QUORATE_MESSAGES(Ping, Where)

namespace {

using namespace std::chrono_literals;
using steady = std::chrono::steady_clock;
using seconds = std::chrono::duration<double>;
using nlohmann::json;

struct echo {
  using handle = caf::typed_actor<caf::result<std::string>(Ping), caf::result<std::string>(Where)>;
};

struct keyed_echo : echo {
  static std::string key(const auto& message) { return message.key; }
};

echo::handle::behavior_type respond(const std::string& node) {
  const auto* given = std::getenv("SLOWDOWN");
  const auto slowdown = given != nullptr ? std::stoi(given) : 1;
  return {[slowdown,
           is_failing = std::getenv("FAILING") != nullptr](const Ping& ping) -> caf::result<std::string> {
            if (is_failing && ping.sleep_ms > 1)
              return caf::sec::runtime_error;
            if (ping.sleep_ms > 0)
              std::this_thread::sleep_for(std::chrono::milliseconds{ping.sleep_ms} * slowdown);
            return ping.body;
          },
          [node](const Where&) { return node; }};
}

quorate::cluster_program program() {
  const auto start = [](const quorate::instance_context& context) { return respond(context.node()); };
  const quorate::pool_options sleeping{.instances = 4, .detached = true};
  return quorate::make_program(
      quorate::make_pool<echo>("lone", start), quorate::make_pool<echo>("wide", start, {.concurrency = 64}),
      quorate::make_pool<echo>("sleepers", start, sleeping),
      quorate::make_pool<echo>("reference", start, sleeping), quorate::make_singleton<echo>("only", start),
      quorate::make_pool<echo>("narrow", start, {.detached = true}),
      quorate::make_singleton<echo>("blocking", start, {.detached = true}),
      quorate::make_virtual_actors<keyed_echo>("keyed", start, {.idle = 1h}));
}

/// One actor sends all calls. Other threads use only `is_stopped` and `result`.
struct load {
  echo::handle target;
  Ping ping;
  std::uint64_t calls = 0;
  std::uint64_t in_flight = 0;
  double rate = 0;
  std::uint64_t keys = 0;
  std::atomic<bool> is_stopped = false;
  std::promise<json> result;

  caf::event_based_actor* self = nullptr;
  steady::time_point begin = steady::now();
  steady::time_point last_success = begin;
  steady::duration pause_max = {};
  std::uint64_t sent = 0;
  std::uint64_t open = 0;
  std::uint64_t succeeded = 0;
  std::map<std::string, std::uint64_t> errors;  ///< by cause

  [[nodiscard]] bool has_more() const { return !is_stopped && sent < calls; }

  void send_due() {
    const auto due = static_cast<std::uint64_t>(rate * seconds{steady::now() - begin}.count());
    while (has_more() && (rate > 0 ? sent < due : open < in_flight))
      send();
    if (open > 0 || has_more()) {
      if (rate > 0)
        self->run_delayed(5ms, [this] { send_due(); });
      return;
    }
    self->quit();
    result.set_value({{"succeeded", succeeded},
                      {"failed", sent - succeeded},
                      {"errors", errors},
                      {"seconds", seconds{steady::now() - begin}.count()},
                      {"pause_seconds", seconds{pause_max}.count()}});
  }

  void send() {
    // A prime stride, so that successive calls have unrelated keys.
    if (keys > 0)
      ping.key = "key" + std::to_string(sent * 7'919 % keys);
    ++sent;
    ++open;
    self->request(target, caf::infinite, ping)
        .then(
            [this](const std::string&) {
              const auto now = steady::now();
              pause_max = std::max(pause_max, now - std::exchange(last_success, now));
              ++succeeded;
              complete();
            },
            [this](const caf::error& error) {
              ++errors[quorate::error_cause(error)];
              complete();
            });
  }

  void complete() {
    --open;
    if (rate == 0)
      send_due();
  }
};

using handle_source = std::function<echo::handle(const std::string& pool, std::chrono::seconds timeout)>;

std::shared_ptr<load> read_load(const handle_source& find, std::istream& words) {
  auto run = std::make_shared<load>();
  std::string pool;
  std::size_t bytes = 0;
  int timeout = 0;
  if (!(words >> pool >> run->calls >> run->in_flight >> run->rate >> bytes >> run->ping.sleep_ms >>
        timeout >> run->keys))
    throw std::invalid_argument{"start takes a pool and seven numbers"};
  run->ping.body.assign(bytes, 'x');
  run->target = find(pool, std::chrono::seconds{timeout});
  return run;
}

void spawn_sender(caf::actor_system& system, const std::shared_ptr<load>& run) {
  system.spawn([run](caf::event_based_actor* self) -> caf::behavior {
    run->self = self;
    run->send_due();
    return {[run](caf::unit_t) {}};
  });
}

std::string place_of(caf::actor_system& system, const echo::handle& target, const Where& where) {
  std::string place;
  const caf::scoped_actor self{system};
  self->request(target, caf::infinite, where)
      .receive([&](const std::string& node) { place = node; }, [](const caf::error&) {});
  return place;
}

void serve(caf::actor_system& system, const handle_source& find, const std::function<bool()>& ready = {}) {
  std::shared_ptr<load> run;
  std::future<json> result;
  std::cout << "null" << std::endl;
  for (std::string line; std::getline(std::cin, line);) {
    std::istringstream words{line};
    std::string verb;
    words >> verb;
    json response;
    if (verb == "ready") {
      response = !ready || ready();
    } else if (verb == "cpu") {
      response = static_cast<double>(std::clock()) / CLOCKS_PER_SEC;
    } else if (verb == "where") {
      response = place_of(system, find("only", 2s), {});
    } else if (std::size_t keys = 0; verb == "places" && words >> keys) {
      for (std::size_t key = 0; key < keys; ++key)
        response.push_back(place_of(system, find("keyed", 30s), {"key" + std::to_string(key)}));
    } else if (verb == "start") {
      run = read_load(find, words);
      result = run->result.get_future();
      spawn_sender(system, run);
    } else if ((verb == "wait" || verb == "stop") && result.valid()) {
      run->is_stopped = verb == "stop";
      response = result.get();
    } else {
      throw std::invalid_argument{"unexpected command: " + line};
    }
    std::cout << response << std::endl;
  }
}

handle_source pools_of(quorate::cluster_access& cluster) {
  return [&](const std::string& pool, std::chrono::seconds timeout) {
    return pool == "keyed" ? cluster.pool<keyed_echo>(pool, timeout) : cluster.pool<echo>(pool, timeout);
  };
}

void run_middleman(caf::actor_system_config& config, bool is_server, std::uint16_t port) {
  caf::io::middleman::init_global_meta_objects();
  caf::actor_system system{config.load<caf::io::middleman>().set("caf.middleman.workers", 0)};
  system.await_actors_before_shutdown(false);
  echo::handle target;
  if (is_server) {
    target = system.spawn([] { return respond("caf"); });
    if (const auto published = system.middleman().publish(target, port, "127.0.0.1", true); !published)
      throw std::runtime_error{to_string(published.error())};
  } else {
    const auto found = system.middleman().remote_actor<echo::handle>("127.0.0.1", port);
    if (!found)
      throw std::runtime_error{to_string(found.error())};
    target = *found;
  }
  serve(system, [&](const std::string&, std::chrono::seconds) { return target; });
}

}  // namespace

int main(int argc, char** argv) try {
  const std::string_view mode = argc > 1 ? argv[1] : "";
  caf::actor_system_config config;
  config.set("caf.scheduler.policy", "sharing").set("caf.scheduler.max-threads", 1);
  if ((mode == "caf-server" || mode == "caf-client") && argc == 3) {
    run_middleman(config, mode == "caf-server", static_cast<std::uint16_t>(std::stoi(argv[2])));
    return 0;
  }
  caf::actor_system system{config};
  if (mode == "client" && argc == 2) {
    // In an overload, the node's limits are to refuse calls, and not the handle's.
    quorate::remote_cluster cluster{system, {.handles = {.requests_max = 65'536, .bytes_max = 1U << 30}}};
    serve(system, pools_of(cluster));
  } else if (mode == "node" && (argc == 5 || argc == 6)) {
    const auto log = [](quorate::log_level, std::string_view line) { std::cerr << line << "\n"; };
    const quorate::node_options options{
        .name = argv[3], .data_dir = argv[4], .join = argc == 6 ? argv[5] : "", .on_log = log};
    quorate::embedded_node node{system, std::filesystem::path{argv[2]}, options, program()};
    serve(system, pools_of(node), [&] { return node.wait_until_ready(60s); });
  } else {
    throw std::invalid_argument{
        "usage: pools_load node CONFIG NAME DIR [JOIN] | client | caf-server PORT | caf-client PORT"};
  }
  return 0;
} catch (const std::exception& error) {
  std::cerr << "pools_load: " << error.what() << "\n";
  return 1;
}
