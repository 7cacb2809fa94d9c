// SPDX-License-Identifier: BSD-3-Clause
// Measures workflows for typed.py: the CPU time of an order in samples/checkout, as orders_load does, or of one step; or the
// latency of lone requests.
//
// Usage: checkout_load PROTOCOL
//        checkout_load [--smoke] PROTOCOL steps|latency
#include "samples/checkout/checkout.hpp"
#include "tests/bench/parts/order_load.hpp"

struct Watch {
  std::string device;
  QUORATE_FIELDS(Watch, device)
};
struct Heartbeat {
  std::string device;
  QUORATE_FIELDS(Heartbeat, device)
};
struct Errand {
  std::string name;
  QUORATE_FIELDS(Errand, name)
};
struct Inquiry {
  std::string name;
  bool takes_step = false;
  QUORATE_FIELDS(Inquiry, name, takes_step)
};
QUORATE_MESSAGE_BLOCK(1, Watch, Heartbeat, Errand, Inquiry)

namespace {

using quorate::bench::actor_cluster;
using quorate::bench::median;

struct shop_of_workflows {
  using book = quorate::workflow<store::checkout>;
  using amounts = store::amounts;
  using add = store::Add;
  using place = store::Place;
  using pay = store::Pay;
  using reserved = store::Reserved;
  using mail = store::SendMail;
  static constexpr const char* name = "checkout";

  static caf::actor handle(quorate::cluster_access& cluster) {
    return caf::actor_cast<caf::actor>(cluster.workflow<store::checkout>(name));
  }
  static void serve_mail(quorate::cluster_access& cluster, const caf::actor& worker,
                         const quorate::consumer_options& options) {
    cluster.serve_tasks<store::checkout, mail>(name, "mailer", worker, options);
  }
};

/// It restarts after each signal, so that a run's journal has the same length however often the run was chosen.
struct watchdog {
  using signals = quorate::messages<Heartbeat>;
  static std::string key(const Watch& watch) { return watch.device; }
  static std::string key(const Heartbeat& beat) { return beat.device; }

  void run(const Watch& watch, quorate::flow& flow) const {
    if (flow.receive<Heartbeat>(std::chrono::days{1}))
      flow.restart_with(watch);
  }
};

/// Makes three deposits, one after the other.
struct errand {
  static constexpr std::string_view keyspace = "checkouts";
  static std::string key(const Errand& input) { return input.name; }

  void run(const Errand& input, quorate::flow& flow) const {
    for (const auto* account : {"a", "b", "c"})
      flow.ask<store::amounts>("payments", store::Add{input.name + account, 1}).value();
  }
};

/// Responds to one inquiry, at once or after a deposit.
struct helpdesk {
  using inquiry = quorate::awaited_signal<Inquiry, std::int64_t>;
  static constexpr std::string_view keyspace = "checkouts";
  using signals = quorate::messages<inquiry>;
  static std::string key(const Errand& input) { return input.name; }
  static std::string key(const Inquiry& signal) { return signal.name; }

  void run(const Errand& input, quorate::flow& flow) const {
    for (;;) {
      const auto request = flow.receive<inquiry>();
      flow.respond(request, request->takes_step
                                ? *flow.ask<store::amounts>("payments", store::Add{input.name, 1})
                                : 0);
    }
  }
};

/// Sends a Message to the runs with the numbers `choose(0)` to `choose(count - 1)`, in a closed loop.
template <class Message>
void send_to_runs(quorate::cluster_access& cluster, std::int64_t count,
                  const std::function<std::uint64_t(std::int64_t)>& choose) {
  const auto handle = cluster.workflow<watchdog>("watchdog");
  quorate::bench::in_closed_loop(cluster.system(), count, [&](const quorate::bench::load_slot& slot) {
    auto request = slot.self->request(handle, caf::infinite, Message{std::to_string(choose(slot.number))});
    if constexpr (std::is_same_v<Message, Watch>)
      request.then([slot](bool) { slot.done(); }, slot.fail);
    else
      request.then([slot] { slot.done(); }, slot.fail);
  });
}

void measure_steps(caf::actor_system& system, const std::string& protocol, bool smoke) {
  const std::array<std::int64_t, 2> waiting{smoke ? 1'000 : 1'000'000, smoke ? 10 : 1'000};
  const std::int64_t steps = smoke ? 500 : 10'000;
  std::array clusters{actor_cluster{system, protocol, {}}, actor_cluster{system, protocol, {}}};
  for (std::size_t side = 0; side < 2; ++side)
    send_to_runs<Watch>(clusters.at(side).remote(), waiting.at(side),
                        [](std::int64_t number) { return static_cast<std::uint64_t>(number); });
  quorate::prng random{1};
  std::array<std::vector<double>, 2> cpu_us;
  for (int round = 0; round < (smoke ? 1 : 11); ++round)
    for (std::size_t side = 0; side < 2; ++side) {
      auto& cluster = clusters.at(side);
      const auto any_run = [&](std::int64_t) {
        return random.below(static_cast<std::uint64_t>(waiting.at(side)));
      };
      cpu_us.at(side).push_back(
          cluster.cpu_us_each(steps, [&] { send_to_runs<Heartbeat>(cluster.remote(), steps, any_run); }));
    }
  std::cout << R"({"measured":)" << median(cpu_us[0]) << R"(,"baseline":)" << median(cpu_us[1]) << "}\n";
}

/// The kinds of request take turns, with one in flight. Prints the median of each in milliseconds.
void measure_latency(caf::actor_system& system, const std::string& protocol, bool smoke) {
  using quorate::bench::value_or_throw;
  actor_cluster nodes{system, protocol, {"checkouts", "amounts"}};
  auto& cluster = nodes.remote();
  const auto payments = cluster.actor<store::amounts>("payments");
  const auto errands = cluster.workflow<errand>("errand");
  const auto desks = cluster.workflow<helpdesk>("helpdesk");
  std::map<std::string, std::vector<double>> took_ms;
  const auto time = [&](const std::string& kind, const auto& request) {
    const auto began = std::chrono::steady_clock::now();
    request();
    took_ms[kind].push_back(
        std::chrono::duration<double, std::milli>{std::chrono::steady_clock::now() - began}.count());
  };
  for (int round = 0; round < (smoke ? 5 : 400); ++round) {
    const auto name = std::to_string(round);
    value_or_throw(cluster.call(desks, Errand{name}));
    time("command", [&] { value_or_throw(cluster.call(payments, store::Add{name, 1})); });
    time("workflow", [&] {
      value_or_throw(cluster.call(errands, Errand{name}));
      if (const auto ended = cluster.call(errands, quorate::await_run{name}); !ended)
        throw std::runtime_error{quorate::error_message(ended.error())};
    });
    time("signal", [&] { value_or_throw(cluster.call(desks, Inquiry{name}, {name})); });
    time("later", [&] { value_or_throw(cluster.call(desks, Inquiry{name, true}, {name + "+"})); });
  }
  quorate::bench::print_medians(took_ms);
}

void measure(caf::actor_system& system, const std::vector<std::string>& arguments) {
  auto words = arguments;
  const auto smoke = std::erase(words, "--smoke") > 0;
  if (words.size() == 2 && words[1] == "steps")
    return measure_steps(system, words[0], smoke);
  if (words.size() == 2 && words[1] == "latency")
    return measure_latency(system, words[0], smoke);
  if (arguments.size() != 1 || smoke)
    throw std::invalid_argument{
        "usage: checkout_load PROTOCOL | checkout_load [--smoke] PROTOCOL steps|latency"};
  quorate::bench::measure_orders<shop_of_workflows>(system, words[0]);
}

std::vector<quorate::replicated_actor> actors() {
  auto all = store::actors();
  all.push_back(quorate::make_workflow<watchdog>("watchdog"));
  all.push_back(quorate::make_workflow<errand>("errand"));
  all.push_back(quorate::make_workflow<helpdesk>("helpdesk"));
  return all;
}

}  // namespace

int main(int argc, char** argv) {
  return quorate::bench::run_actor_load(argc, argv, actors, measure);
}
