// SPDX-License-Identifier: BSD-3-Clause
#include "tests/harness/sim/service_checks.hpp"

#include <algorithm>

namespace quorate::testing {

namespace {

std::string in_milliseconds(duration time) {
  return std::to_string(std::chrono::floor<std::chrono::milliseconds>(time).count()) + " ms";
}

/// Calls `judge` ten times a second until the faults end. It returns the reason for a failure, or an empty string.
template <class Judge>
void poll_service(std::string_view name, cluster& nodes, sim_context& around, Judge judge) {
  around.events.after(std::chrono::milliseconds{100},
                      [name, &nodes, &around, judge = std::move(judge)]() mutable {
                        if (nodes.healed())
                          return;
                        if (const auto why = judge(); !why.empty() && !around.without.contains(name))
                          around.result.fail(name, why);
                        poll_service(name, nodes, around, std::move(judge));
                      });
}

/// Sends one kind of request through one node, and compares the results with the node's readiness.
class readiness_probe {
public:
  using call_source = std::function<std::optional<client_call>(prng&, std::uint64_t number)>;

  readiness_probe(cluster& nodes, sim_context& around, std::size_t node, std::string what, call_source draw)
      : nodes_(nodes), around_(around), node_(node), what_(std::move(what)), draw_(std::move(draw)),
        random_(around.plan.seed * 31 + node) {}

  std::string operator()() {
    const auto now = around_.events.now();
    collect_responses();
    if (now >= next_probe_)
      send_probe();
    if (!nodes_.node(node_).readiness_fault().empty())
      excused_until_ = now;
    if (now - excused_until_ <= unserved_max)
      return {};
    return quorate::text(nodes_.node(node_).id()) + " is ready from " + in_milliseconds(excused_until_) +
           " to " + in_milliseconds(now) + " and completes no " + what_ + "; the last response was " +
           std::string{to_string(last_code_)};
  }

private:
  static constexpr duration unserved_max = std::chrono::seconds{5};
  static constexpr duration probe_every = std::chrono::milliseconds{500};

  void send_probe() {
    next_probe_ = around_.events.now() + probe_every;
    auto& sender = nodes_.client_of(node_);
    auto call = draw_(random_, nodes_.operations().list().size());
    if (call && sender.probe(std::move(*call), unserved_max))
      open_.push_back(sender.last_probe());
    else
      excused_until_ = around_.events.now();
  }

  void collect_responses() {
    std::erase_if(open_, [this](std::uint64_t number) {
      const auto& op = nodes_.operations()[number];
      if (!op.returned)
        return false;
      last_code_ = op.code;
      if (op.code == errc::ok || (op.code == errc::overloaded && is_overloaded_at(op.invoked)))
        excused_until_ = std::max(excused_until_, *op.returned);
      return true;
    });
  }

  [[nodiscard]] bool is_overloaded_at(time_point time) const {
    return std::ranges::any_of(around_.plan.faults, [time](const fault& f) {
      return f.kind == fault_kind::overload && f.at <= time && time < f.at + f.lasts + overload_recovery_max;
    });
  }

  cluster& nodes_;
  sim_context& around_;
  std::size_t node_;
  std::string what_;
  call_source draw_;
  prng random_;
  std::vector<std::uint64_t> open_;
  time_point next_probe_{};
  time_point excused_until_{};  ///< when the node last served, or was not ready
  errc last_code_ = errc::ok;
};

/// Judges the history during and after one overload. A write's latency shows the length of all queues on its way.
class overload_judge {
public:
  overload_judge(cluster& nodes, sim_context& around, const fault& overload)
      : nodes_(nodes), around_(around), overload_(overload), end_(overload.at + overload.lasts) {}

  std::string operator()() {
    const auto now = around_.events.now();
    if (now < overload_.at || is_disturbed())
      return {};
    for (std::size_t i = 0; i < nodes_.size(); ++i)
      if (const auto why = nodes_.node(i).readiness_fault(); nodes_.serves(i) && !why.empty())
        return "a shared overload makes " + quorate::text(nodes_.node(i).id()) + " unready at " +
               in_milliseconds(now) + ": " + why;
    const auto& all = nodes_.operations().list();
    for (; judged_ < all.size() && (all[judged_].returned || now - all[judged_].invoked > wait_max);
         ++judged_)
      if (auto why = fault_of(all[judged_]); !why.empty())
        return why;
    return now >= end_ && !std::exchange(has_counted_, true) ? throughput_fault() : std::string{};
  }

private:
  static constexpr duration wait_max = std::chrono::seconds{4};
  /// For how long after its end another fault may still have effects.
  static constexpr duration aftermath = std::chrono::seconds{10};

  [[nodiscard]] bool is_disturbed() const {
    return std::ranges::any_of(around_.plan.faults, [this](const fault& f) {
      return &f != &overload_ && f.at <= around_.events.now() && f.at + f.lasts + aftermath > overload_.at;
    });
  }

  [[nodiscard]] std::string fault_of(const operation& op) const {
    const auto is_over = op.invoked >= end_ + overload_recovery_max;
    if (op.invoked < overload_.at || !nodes_.serves(op.at.value - 1) ||
        (!is_over && (op.kind != request_kind::write || op.code == errc::overloaded)))
      return {};
    const auto took = op.returned.value_or(around_.events.now()) - op.invoked;
    const auto usual_max = std::chrono::milliseconds{200} + 15 * around_.plan.command_cost;
    if (op.code == errc::ok && took <= (is_over ? usual_max : wait_max))
      return {};
    return "operation " + std::to_string(op.number) + " on " + quorate::text(op.at) + ", sent " +
           (is_over ? in_milliseconds(op.invoked - end_) + " after"
                    : in_milliseconds(op.invoked - overload_.at) + " into") +
           " the overload, is " + std::string{op.returned ? to_string(op.code) : "still waiting"} +
           " after " + in_milliseconds(took);
  }

  [[nodiscard]] std::string throughput_fault() const {
    const auto offered = overload_.lasts *
                         static_cast<std::int64_t>(overload_.amount * overload_.nodes.size()) /
                         std::chrono::seconds{1};
    const auto possible =
        std::min(offered, overload_.lasts / std::max(around_.plan.command_cost, duration{1}));
    const auto done = std::ranges::count_if(nodes_.operations().list(), [this](const operation& op) {
      return op.kind == request_kind::write && op.code == errc::ok && op.returned >= overload_.at;
    });
    if (done * 10 >= possible * 8)
      return {};
    return "only " + std::to_string(done) + " of " + std::to_string(possible) +
           " possible writes succeed during the overload";
  }

  cluster& nodes_;
  sim_context& around_;
  const fault& overload_;
  time_point end_;
  std::size_t judged_ = 0;  ///< operations of the history
  bool has_counted_ = false;
};

}  // namespace

void check_readiness(cluster& nodes, sim_context& around, workload& work, keyspace_load* load) {
  const auto probe_all = [&](const std::string& what, const readiness_probe::call_source& draw) {
    for (std::size_t i = 0; i < nodes.size(); ++i)
      poll_service("readiness", nodes, around, readiness_probe{nodes, around, i, what, draw});
  };
  probe_all("write", [&work](prng& random, std::uint64_t number) { return work.write(random, number, 0); });
  probe_all("read", [&work](prng& random, std::uint64_t) { return work.read(random); });
  for (const auto& keyspace : around.plan.keyspaces)
    for (std::uint32_t shard = 0; shard < keyspace.shards; ++shard)
      for (const auto reads : {false, true})
        probe_all((reads ? "read in " : "write in ") + keyspace.name + "/" + std::to_string(shard),
                  [load, &keyspace, shard, reads](prng& random, std::uint64_t number) {
                    return load->probe(keyspace, shard, reads, random, number);
                  });
}

void check_queues(cluster& nodes, sim_context& around) {
  for (const auto& f : around.plan.faults)
    if (f.kind == fault_kind::overload)
      poll_service("queues", nodes, around, overload_judge{nodes, around, f});
}

}  // namespace quorate::testing
