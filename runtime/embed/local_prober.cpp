// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/embed/local_prober.hpp"

#include "runtime/node/probe_execution.hpp"

namespace quorate {

namespace {

class local_prober final : public call_prober {
public:
  explicit local_prober(const node_setup& node) : machines_(node.shards.machines) {
    machines_.insert_or_assign(node.machine, node.make_machine);
  }

  [[nodiscard]] bool is_available() override { return true; }
  [[nodiscard]] std::uint64_t crashes() const override { return crashes_; }

  [[nodiscard]] probe_result probe(const probe_request& request) override {
    probe_result result{probe_result::kind::crashed};
    const auto entered = [&result](const guarded_call& call) {
      result = {result.what, std::string{call.actor}, std::string{call.message}, std::string{call.key}};
    };
    if (execute_probe(request, *make_probed_machine(machines_.at(request.machine->name), *request.machine),
                      entered))
      return {probe_result::kind::passed};
    ++crashes_;
    return result;
  }

private:
  decltype(shard_settings::machines) machines_;
  std::atomic<std::uint64_t> crashes_ = 0;
};

}  // namespace

std::shared_ptr<call_prober> make_local_prober(const node_setup& node) {
  return std::make_shared<local_prober>(node);
}

}  // namespace quorate
