// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/machines/sequenced_services.hpp"

#include "actors/bytes.hpp"

#include <algorithm>
#include <map>

namespace quorate {

namespace {

bool is_sequenced(const command_view& command) {
  return command.body.size() >= sequence_header_bytes &&
         static_cast<service_id>(command.body.front()) == sequence_service;
}

command_view without_sequence_header(command_view command) {
  if (is_sequenced(command))
    command.body.remove_prefix(sequence_header_bytes);
  return command;
}

/// The slots of the stream table that one call of `apply` uses. A slot is chosen by the low 16 bits of a stream's
/// ID, and holds that ID and the next number.
class stream_table {
public:
  explicit stream_table(machine_state& state) : state_(state) {}

  /// Advances the command's stream if the command is in sequence. \pre is_sequenced(command)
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
  if (state.level() < sequence_level || std::ranges::none_of(commands, is_sequenced)) {
    services::apply(index, commands, state, answers);
    return;
  }
  stream_table streams{state};
  std::vector<command_view> admitted;
  admitted.reserve(commands.size());
  std::vector<bool> rejected(commands.size());
  for (std::size_t i = 0; i < commands.size(); ++i) {
    rejected[i] = is_sequenced(commands[i]) && !streams.admit(commands[i]);
    if (!rejected[i])
      admitted.push_back(without_sequence_header(commands[i]));
  }
  streams.save();
  if (admitted.size() == commands.size()) {
    services::apply(index, admitted, state, answers);
    return;
  }
  std::vector<machine_answer> results;
  services::apply(index, admitted, state, results);
  auto next = results.begin();
  for (const auto is_rejected : rejected)
    answers.push_back(is_rejected ? machine_answer{errc::precondition_failed, std::string{out_of_sequence}}
                                  : std::move(*next++));
}

command_view sequenced_services::unwrapped(const command_view& command) const {
  return without_sequence_header(command);
}

bool sequenced_services::frees_space(const command_view& command) const {
  return services::frees_space(without_sequence_header(command));
}

std::vector<access_need> sequenced_services::needs(const command_view& command) const {
  return services::needs(without_sequence_header(command));
}

std::vector<access_need> sequenced_services::needs_in_state(const command_view& command,
                                                            const store_view& state) const {
  return services::needs_in_state(without_sequence_header(command), state);
}

}  // namespace quorate
