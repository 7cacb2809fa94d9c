// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/node/probe_execution.hpp"

#include "actors/execution_scope.hpp"
#include "actors/handler_guard.hpp"
#include "actors/shard_aware.hpp"
#include "runtime/messages/command_classifier.hpp"
#include "runtime/replica/command_runner.hpp"
#include "runtime/shards/scoped_machine.hpp"

namespace quorate {

namespace {

class probe_guard final : public handler_guard {
public:
  probe_guard(bool stops_runs, const std::function<void(const guarded_call&)>& entered)
      : handler_guard(nullptr, {}, {}, crash_notes::slot_use::batch), stops_runs_(stops_runs),
        entered_(entered) {}

  [[nodiscard]] std::optional<std::string> enter(const guarded_call& call, const lone_command&) override {
    entered_(call);
    return std::nullopt;
  }
  [[nodiscard]] bool is_probe() const override { return true; }
  [[nodiscard]] const std::string* replay_refusal() const override {
    return stops_runs_ ? &reason_ : nullptr;
  }

private:
  bool stops_runs_;
  std::string reason_;
  const std::function<void(const guarded_call&)>& entered_;
};

}  // namespace

std::unique_ptr<state_machine> make_probed_machine(const machine_factory& make,
                                                   const probed_machine& of_group) {
  auto machine = make();
  if (of_group.shards == 0)
    return machine;
  if (auto* aware = dynamic_cast<shard_aware*>(machine.get()))
    aware->set_shard(of_group.keyspace, of_group.shard);
  return make_scoped_machine(std::move(machine), of_group.shard, of_group.shards);
}

bool execute_probe(const probe_request& request, state_machine& machine,
                   const std::function<void(const guarded_call&)>& entered) try {
  using enum probe_request::kind;
  const execution_scope scope{request.what == apply ? execution_scope::kind::command
                                                    : execution_scope::kind::query,
                              machine.name(),
                              {{}, request.index}};
  const probe_guard guard{request.stops_runs, entered};
  if (request.what == apply) {
    batch_state state{request.state, request.level};
    static_cast<void>(run_commands(machine, request.index, request.commands, state));
  } else if (request.what == query) {
    static_cast<void>(run_query(machine, request.commands.front().body, *request.state));
  } else {
    static_cast<void>(is_freeing(&machine, request.commands.front()));
  }
  return true;
} catch (...) {
  return false;
}

}  // namespace quorate
