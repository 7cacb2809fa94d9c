// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/node/guarded_admission.hpp"

#include "actors/machine_wrapper.hpp"
#include "runtime/framework/replicated/query_guard.hpp"

namespace quorate {

namespace {

class admitting_machine final : public machine_wrapper {
public:
  admitting_machine(std::unique_ptr<state_machine> inner, program_settings program)
      : machine_wrapper(std::move(inner)), program_(std::move(program)) {}

  [[nodiscard]] bool frees_space(const command_view& command) const override {
    const probe_request again{probe_request::kind::frees_space, &program_.machine, {&command, 1}};
    query_guard guard{calls_user_code(command) ? program_.crashes.get() : nullptr,
                      query_guard::id_of(command.body)};
    guard.probe_with(program_.probes.get(), again);
    return !guard.enter_request() && machine_wrapper::frees_space(command);
  }

private:
  program_settings program_;
};

}  // namespace

machine_factory with_guarded_admission(machine_factory make, std::string name,
                                       const program_settings& program) {
  if (!make || !program.crashes)
    return make;
  auto own = program;
  own.machine = {std::move(name)};
  return [make = std::move(make), own = std::move(own)] {
    return std::make_unique<admitting_machine>(make(), own);
  };
}

}  // namespace quorate
