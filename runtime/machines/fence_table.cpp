// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/machines/fence_table.hpp"

namespace quorate {

namespace {

std::string fence_row(char table) {
  return {static_cast<char>(fence_service), table};
}

}  // namespace

std::optional<machine_answer> pass_fence(const fence_header& fence, const principal_view& who,
                                         machine_state& state) {
  // A forged token would lock the instances out.
  if (who.is_checked && !is_instance_of(who, fence.pool))
    return machine_answer{errc::forbidden, "Only the instances of a pool may send its fencing token."};
  machine_answer stale{errc::precondition_failed, std::string{stale_instance_text}};
  auto lease_row = fence_row('l').append(1, static_cast<char>(fence.partition)).append(fence.pool);
  const auto term = byte_reader{state.get(lease_row).value_or("")}.big<std::uint64_t>();
  if (fence.term < term)
    return stale;
  if (fence.term > term)
    state.put(std::move(lease_row), ordered_key(fence.term));
  auto slot_row = fence_row('s');
  put_little(slot_row, static_cast<std::uint16_t>(fence.instance));
  const auto own = ordered_key(fence.instance) + ordered_key(fence.token);
  const auto slot = state.get(slot_row).value_or("");
  if (slot.starts_with(ordered_key(fence.instance)) && own < slot)
    return stale;
  // No instance of this lease has a token below its first.
  if (own != slot && fence.token > fence.term)
    state.put(std::move(slot_row), own);
  return std::nullopt;
}

void forget_fences(machine_state& state) {
  const std::string first(1, static_cast<char>(fence_service));
  const std::string end(1, static_cast<char>(fence_service + 1));
  if (state.level() >= fences_level)
    state.erase_range(first, end);
}

}  // namespace quorate
