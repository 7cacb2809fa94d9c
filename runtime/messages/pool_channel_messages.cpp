// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/messages/pool_channel_messages.hpp"

#include "actors/message_text.hpp"

namespace quorate {

namespace {

template <class Entry>
std::string numbers_of_entries(const std::vector<Entry>& list) {
  std::string numbers;
  for (const auto& entry : list)
    numbers += " " + std::to_string(entry.number);
  return numbers;
}

}  // namespace

std::string text(const channel_calls& m) {
  return "channel_calls{poll " + std::to_string(m.poll) + ":" + numbers_of_entries(m.list) + "}";
}

std::size_t wire_size(const channel_calls& m) {
  auto bytes = channel_entry_bytes + sizeof(std::uint64_t) * (m.settled.size() + m.open.size());
  for (const auto& call : m.list)
    bytes += channel_entry_bytes + call.user.size() + call.body.size();
  return bytes;
}

std::string text(const channel_results& m) {
  return "channel_results{next " + std::to_string(m.next) + ":" + numbers_of_entries(m.list) + "}";
}

std::size_t wire_size(const channel_results& m) {
  auto bytes = channel_entry_bytes + m.status.size();
  for (const auto& result : m.list)
    bytes += channel_entry_bytes + result.body.size();
  return bytes;
}

QUORATE_TEXT_OF(instance_reports, std::to_string(m.changes.size()) + ":" + numbers_of_entries(m.results))

}  // namespace quorate
