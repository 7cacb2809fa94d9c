// SPDX-License-Identifier: BSD-3-Clause
// What orders_load and checkout_load share. The two samples cannot be in one program, because their type IDs collide.
#pragma once

#include "quorate/quorate.hpp"
#include "runtime/process.hpp"
#include "runtime/process_start.hpp"
#include "tests/bench/parts/figures.hpp"
#include "tests/bench/parts/subject.hpp"

#include <caf/detail/scope_guard.hpp>

#include <algorithm>
#include <iostream>
#include <map>
#include <set>
#include <thread>

namespace quorate::bench {

inline constexpr std::int64_t actor_requests_open = 256;

template <class Value>
Value value_or_throw(caf::expected<Value> result) {
  if (!result)
    throw std::runtime_error{error_message(result.error())};
  return std::move(*result);
}

/// One request of `in_closed_loop`, whose response handler calls `done` or `fail`.
struct load_slot {
  caf::event_based_actor* self;
  std::int64_t number;
  std::function<void()> done;
  std::function<void(const caf::error&)> fail;
};

/// Calls `send` for `count` requests, of which `actor_requests_open` are in flight. It throws the first error.
inline void in_closed_loop(caf::actor_system& system, std::int64_t count,
                           const std::function<void(const load_slot&)>& send) {
  std::int64_t sent = 0;
  caf::error failure;
  std::function<void(caf::event_based_actor*)> send_next = [&](caf::event_based_actor* self) {
    if (sent < count && !failure)
      send({self, sent++, [&send_next, self] { send_next(self); },
            [&failure](const caf::error& error) { failure = error; }});
  };
  const caf::scoped_actor waiter{system};
  waiter->wait_for(system.spawn([&](caf::event_based_actor* self) {
    for (std::int64_t i = 0; i < actor_requests_open; ++i)
      send_next(self);
  }));
  if (failure)
    throw std::runtime_error{error_message(failure)};
}

/// Prints a JSON object.
inline void print_medians(const std::map<std::string, std::vector<double>>& samples) {
  for (auto separator = '{'; const auto& [kind, values] : samples)
    std::cout << std::exchange(separator, ',') << '"' << kind << "\":" << median(values);
  std::cout << "}\n";
}

/// Three durable nodes that are copies of this program, and a client. Each keyspace has two shards.
class actor_cluster {
public:
  actor_cluster(caf::actor_system& system, const std::string& protocol,
                const std::vector<std::string>& keyspaces, const std::string& more_spec = {})
      : nodes_({.more_spec = spec_of(keyspaces) + "\n" + more_spec,
                .protocol = protocol,
                .program = std::filesystem::read_symlink("/proc/self/exe")}),
        remote_(system, {.nodes = start(nodes_),
                         .cluster = "processes",
                         .handles = {.timeout = std::chrono::minutes{1}}}) {
    const auto deadline = steady::now() + std::chrono::minutes{1};
    for (const auto& keyspace : keyspaces)
      for (; !remote_.backlog(keyspace); std::this_thread::sleep_for(std::chrono::milliseconds{20}))
        if (steady::now() > deadline)
          throw std::runtime_error{"timed out waiting for the keyspace " + keyspace};
  }

  [[nodiscard]] remote_cluster& remote() { return remote_; }
  [[nodiscard]] std::uint16_t http_port() const { return nodes_.http_port(1); }

  /// Runs `work`, and returns the CPU time of all nodes for each of its `count` items, in microseconds.
  [[nodiscard]] double cpu_us_each(std::int64_t count, const std::function<void()>& work) const {
    const auto before = cpu_seconds();
    work();
    std::this_thread::sleep_for(std::chrono::milliseconds{200});  // for the last reports and acknowledgements
    return (cpu_seconds() - before) * 1e6 / static_cast<double>(count);
  }

private:
  static std::string spec_of(const std::vector<std::string>& keyspaces) {
    std::string list;
    for (const auto& name : keyspaces)
      list.append(list.empty() ? "" : ", ")
          .append(R"({ name = ")")
          .append(name)
          .append(R"(", machine = "services", shards = 2 })");
    return list.empty() ? list : "keyspaces = [" + list + "]";
  }

  static std::string start(testing::process_cluster& nodes) {
    if (!nodes.start())
      throw std::runtime_error{nodes.report()};
    return "127.0.0.1:" + std::to_string(nodes.peer_port(1));
  }

  [[nodiscard]] double cpu_seconds() const {
    double sum = 0;
    for (std::size_t node = 1; node <= nodes_.size(); ++node)
      sum += usage_of(nodes_.id(node)).cpu_seconds;
    return sum;
  }

  testing::process_cluster nodes_;
  remote_cluster remote_;
};

/// Places orders, pays each when it is reserved, and is the worker for their mails. A request with a number begins a round of
/// so many orders, and gets its response after the last mail. `Shop` names one sample's types.
template <class Shop>
class order_driver : public caf::event_based_actor {
public:
  static constexpr std::int64_t names = 100;  ///< of items, and of customers

  order_driver(caf::actor_config& config, caf::actor book)
      : caf::event_based_actor(config), book_(std::move(book)) {}

  caf::behavior make_behavior() override {
    // The responses to the commands are of no interest, and an error among them ends this actor.
    set_default_handler(caf::drop);
    return {[this](caf::ok_atom, std::int64_t count) {
              round_ = make_response_promise();
              end_ = placed_ + count;
              for (std::int64_t i = 0; i < actor_requests_open; ++i)
                place_next();
              return round_;
            },
            [this](const typename Shop::reserved& event, const event_info&) {
              send(book_, typename Shop::pay{event.order});
            },
            [this](const typename Shop::mail& mail, const event_info&) {
              if (open_.erase(mail.order) == 0)
                return;
              place_next();
              if (open_.empty())
                round_.deliver(true);
            },
            [this](const subscription_ended& end) { quit(end.reason); }};
  }

  void on_exit() override { book_ = nullptr; }

private:
  void place_next() {
    if (placed_ == end_)
      return;
    const auto name = std::to_string(placed_ % names);
    const auto& order = *open_.insert("order " + std::to_string(placed_++)).first;
    send(book_, typename Shop::place{order, name, name, 1, 900});
  }

  caf::actor book_;
  caf::response_promise round_;
  std::set<std::string> open_;
  std::int64_t placed_ = 0;
  std::int64_t end_ = 0;
};

/// For each number on the standard input, completes so many orders and prints the CPU time of one.
template <class Shop>
void measure_orders(caf::actor_system& system, const std::string& protocol) {
  using amounts = typename Shop::amounts;
  actor_cluster cluster{
      system, protocol, {std::string{Shop::book::keyspace}, std::string{amounts::keyspace}}};
  auto& remote = cluster.remote();
  for (const std::string actor : {"stock", "payments"}) {
    const auto handle = remote.actor<amounts>(actor);
    for (std::int64_t name = 0; name < order_driver<Shop>::names; ++name)
      value_or_throw(remote.call(handle, typename Shop::add{std::to_string(name), 1'000'000'000}));
  }
  const caf::scoped_actor self{system};
  const caf::actor driver = system.spawn<order_driver<Shop>>(Shop::handle(remote));
  const auto stop =
      caf::detail::make_scope_guard([&] { caf::anon_send_exit(driver, caf::exit_reason::kill); });
  value_or_throw(remote.subscribe<typename Shop::book, typename Shop::reserved>(Shop::name, driver));
  Shop::serve_mail(remote, driver, consumer_options{.concurrency = actor_requests_open});
  for (std::int64_t count = 0; std::cin >> count;) {
    const auto round = [&] {
      self->request(driver, std::chrono::minutes{2}, caf::ok_atom_v, count)
          .receive([](bool) {},
                   [](const caf::error& error) { throw std::runtime_error{error_message(error)}; });
    };
    std::cout << cluster.cpu_us_each(count, round) << '\n' << std::flush;
  }
}

/// Runs a node with `actors` if the arguments name a configuration, and otherwise `measure` with the arguments.
inline int run_actor_load(int argc, char** argv, std::vector<replicated_actor> (*actors)(),
                          void (*measure)(caf::actor_system&, const std::vector<std::string>&)) try {
  const std::vector<std::string> arguments(argv + 1, argv + argc);
  if (std::ranges::any_of(arguments, [](const auto& word) { return word.starts_with("--config-file"); })) {
    begin_process();
    return run_process(argc, argv, {.actors = actors()});
  }
  caf::actor_system_config config;
  config.set("caf.scheduler.policy", "sharing");
  config.set("caf.scheduler.max-threads", 1);
  caf::actor_system system{config};
  measure(system, arguments);
  return 0;
} catch (const std::exception& e) {
  std::cerr << argv[0] << ": " << e.what() << "\n";
  return 1;
}

}  // namespace quorate::bench
