// SPDX-License-Identifier: BSD-3-Clause
// Lets a client pipeline commands without losing their order.
#pragma once

#include "runtime/machines/services.hpp"

#include <cstdint>
#include <string_view>

namespace quorate {

/// Below this feature level, `sequence_service` is rejected like any unknown one.
inline constexpr std::uint32_t sequence_level = 4;

/// A command's place in its sender's stream.
struct sequence_header {
  std::uint64_t stream = 0;  ///< random
  std::uint64_t number = 0;
  bool first = false;  ///< no earlier command of the stream is in flight
};

/// Returns the body of a command that executes `body` only if it is `first`, or if the stream's last executed
/// command has the previous number. Otherwise the result is precondition_failed with `out_of_sequence`.
[[nodiscard]] payload sequenced(const sequence_header& header, std::string_view body);

inline constexpr std::string_view out_of_sequence = "The previous command of this sender was not executed.";
/// The invalid_command result of a cluster that cannot sequence commands.
inline constexpr std::string_view sequencing_unsupported = "This cluster has no service 3.";

/// Services that also execute sequenced and fenced commands. The positions of streams are kept in a table of fixed size. A
/// stream that loses its slot to another only has some commands rejected, which the client sends again.
/// Invariant: of the commands from one `first` to the next, those executed are a prefix, in order.
class sequenced_services : public services {
public:
  using services::services;

  void apply(log_index index, std::span<const command_view> commands, machine_state& state,
             std::vector<machine_answer>& answers) override;
  void skip_past(machine_state& state, std::uint64_t floor) const override;
  [[nodiscard]] std::optional<std::vector<access_need>> revised_needs(const command_view& command,
                                                                      std::uint32_t level) const override;
  [[nodiscard]] bool frees_space(const command_view& command) const override;
  [[nodiscard]] std::vector<access_need> needs(const command_view& command) const override;
  [[nodiscard]] std::vector<access_need> needs_in_state(const command_view& command,
                                                        const store_view& state) const override;

protected:
  [[nodiscard]] command_view unwrapped(const command_view& command) const override;
};

}  // namespace quorate
