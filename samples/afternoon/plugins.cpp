// SPDX-License-Identifier: BSD-3-Clause
// A balancing policy, a sync strategy, and their registration.
#include "plugins.hpp"

#include <quorate/plugins.hpp>

#include <algorithm>
#include <stdexcept>

namespace afternoon {

using namespace quorate;

struct spill_options {
  std::uint64_t busy = 64;

  status read(const balancers::policy_options& given) {
    return read_number_options("spill", {{"busy", 0, 1'000'000, number_into(busy)}}, given);
  }
};

class spill final : public balancers::policy {
public:
  explicit spill(const balancers::policy_options& given) { options_.read(given); }

  std::size_t pick(std::string_view, const balancers::choice& from, prng&) override {
    const auto best = std::ranges::min_element(from.nodes, {}, [this](const balancers::candidate& node) {
      const auto own_rank = node.outstanding < options_.busy ? 0 : 2;
      return std::pair{node.self ? own_rank : 1, node.outstanding};
    });
    return static_cast<std::size_t>(best - from.nodes.begin());
  }

private:
  spill_options options_;
};

balancer_policy spill_policy() {
  return {
      "spill", "the own node, until it is busy",
      [](const auto& given) { return spill_options{}.read(given); },
      [](const auto& given) -> std::unique_ptr<balancers::policy> { return std::make_unique<spill>(given); }};
}

struct paced_options {
  std::uint64_t kib_per_second = 10'240;

  status read(const sync::strategy_options& given) {
    return read_number_options("paced", {{"kib_per_second", 1, 10'000'000, number_into(kib_per_second)}},
                               given);
  }
};

class paced : public sync::exchange {
public:
  explicit paced(const sync::sync_setup& setup) : exchange(setup) {
    options_.read(setup.options);
    subscribe({});
  }

  using exchange::on;
  void start(out& o) {
    o.note(severity::info, "paced at " + std::to_string(options_.kib_per_second) + " KiB/s");
    exchange::start(o);
  }
  void on(node_id from, const catch_up& request, out& o) {
    auto limited = request;
    limited.bytes_per_second = options_.kib_per_second * 1'024;
    exchange::on(from, limited, o);
  }

private:
  paced_options options_;
};

sync::strategy paced_strategy() {
  return {"paced",
          [](const auto& setup) -> std::unique_ptr<any_role> {
            return std::make_unique<role_host<paced>>(setup);
          },
          [](const auto& given) { return paced_options{}.read(given); }};
}

void add_plugins() {
  for (const auto& failed :
       {add_protocol(plug()), add_balancer(spill_policy()), add_strategy(paced_strategy())})
    if (failed)
      throw std::runtime_error{failed->message};
}

}  // namespace afternoon

QUORATE_ACTOR_OF(afternoon::paced)
