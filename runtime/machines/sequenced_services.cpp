// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/machines/sequenced_services.hpp"

#include "actors/bytes.hpp"
#include "runtime/machines/fence_table.hpp"

#include <algorithm>
#include <map>

namespace quorate {

namespace {

bool has_headers(const command_view& command) {
  return split_headers(command.body).command.size() != command.body.size();
}

command_view without_headers(command_view command) {
  command.body = split_headers(command.body).command;
  return command;
}

/// The slots of the stream table that one call of `apply` uses. A slot is chosen by the low 16 bits of a stream's
/// ID, and holds that ID and the next number.
class stream_table {
public:
  explicit stream_table(machine_state& state) : state_(state) {}

  /// Advances the command's stream if the command is in sequence. \pre it has a sequence header
  [[nodiscard]] bool admit(const command_view& command) {
    byte_reader in{command.body.substr(1)};
    const auto stream = in.little<std::uint64_t>();
    const auto number = in.little<std::uint64_t>();
    const auto first = in.little<std::uint8_t>() != 0;
    const auto [found, is_new] = slots_.try_emplace(static_cast<std::uint16_t>(stream));
    auto& current = found->second;
    if (is_new && !first)
      current = load(found->first);
    if (!first && (current.stream != stream || current.next != number))
      return false;
    current = {stream, number + 1, true};
    return true;
  }

  void save() {
    for (const auto& [index, current] : slots_) {
      if (!current.changed)
        continue;
      std::string row;
      put_little(row, current.stream);
      put_little(row, current.next);
      state_.put(key_of(index), std::move(row));
    }
  }

private:
  struct slot {
    std::uint64_t stream = 0;
    std::uint64_t next = 0;
    bool changed = false;
  };

  [[nodiscard]] static std::string key_of(std::uint16_t index) {
    std::string key(1, static_cast<char>(sequence_service));
    put_little(key, index);
    return key;
  }

  [[nodiscard]] slot load(std::uint16_t index) const {
    const auto row = state_.get(key_of(index));
    if (!row)
      return {};
    byte_reader in{*row};
    return {in.little<std::uint64_t>(), in.little<std::uint64_t>()};
  }

  machine_state& state_;
  std::map<std::uint16_t, slot> slots_;
};

}  // namespace

payload sequenced(const sequence_header& header, std::string_view body) {
  std::string bytes;
  bytes.reserve(sequence_header_bytes + body.size());
  bytes.push_back(static_cast<char>(sequence_service));
  put_little(bytes, header.stream);
  put_little(bytes, header.number);
  bytes.push_back(header.first ? '\1' : '\0');
  bytes += body;
  return payload{std::move(bytes)};
}

void sequenced_services::apply(log_index index, std::span<const command_view> commands, machine_state& state,
                               std::vector<machine_answer>& answers) {
  if (state.level() < sequence_level || std::ranges::none_of(commands, has_headers)) {
    services::apply(index, commands, state, answers);
    return;
  }
  stream_table streams{state};
  std::vector<command_view> admitted;
  admitted.reserve(commands.size());
  std::vector<std::pair<std::size_t, machine_answer>> refused;  // with their positions
  for (std::size_t i = 0; i < commands.size(); ++i) {
    auto command = commands[i];
    const auto parts = split_headers(command.body);
    const auto is_fenced = !parts.fence.empty() && state.level() >= fences_level;
    auto refusal = !parts.sequence.empty() && !streams.admit(command)
                       ? machine_answer{errc::precondition_failed, std::string{out_of_sequence}}
                   : is_fenced ? pass_fence(parts.read_fence(), command.who, state)
                               : std::nullopt;
    command.body.remove_prefix(parts.sequence.size() + (is_fenced ? parts.fence.size() : 0));
    if (refusal)
      refused.emplace_back(i, std::move(*refusal));
    else
      admitted.push_back(command);
  }
  streams.save();
  if (refused.empty()) {
    services::apply(index, admitted, state, answers);
    return;
  }
  std::vector<machine_answer> results;
  services::apply(index, admitted, state, results);
  auto next_result = results.begin();
  auto next_refused = refused.begin();
  for (std::size_t i = 0; i < commands.size(); ++i)
    answers.push_back(next_refused != refused.end() && next_refused->first == i
                          ? std::move((next_refused++)->second)
                          : std::move(*next_result++));
}

void sequenced_services::skip_past(machine_state& state, std::uint64_t floor) const {
  forget_fences(state);
  services::skip_past(state, floor);
}

std::optional<std::vector<access_need>> sequenced_services::revised_needs(const command_view& command,
                                                                          std::uint32_t level) const {
  // Earlier releases do not look behind a fence.
  if (level < fences_level && !split_headers(command.body).fence.empty())
    return std::vector<access_need>{};
  return services::revised_needs(command, level);
}

command_view sequenced_services::unwrapped(const command_view& command) const {
  return without_headers(command);
}

bool sequenced_services::frees_space(const command_view& command) const {
  return services::frees_space(without_headers(command));
}

std::vector<access_need> sequenced_services::needs(const command_view& command) const {
  return services::needs(without_headers(command));
}

std::vector<access_need> sequenced_services::needs_in_state(const command_view& command,
                                                            const store_view& state) const {
  return services::needs_in_state(without_headers(command), state);
}

}  // namespace quorate
