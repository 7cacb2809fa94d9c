// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/messages/pool_messages.hpp"

#include "actors/bytes.hpp"
#include "actors/message_text.hpp"

#include <algorithm>

namespace quorate {

QUORATE_TEXT_OF(pool_results, std::to_string(m.list.size()) + (m.is_leaving ? " leaving" : ""))
QUORATE_TEXT_OF(pool_submission, m.who.name + " " + std::to_string(m.calls.list.size()))
QUORATE_TEXT_OF(admitted_calls, std::to_string(m.calls.list.size() - m.refusals.size()))
QUORATE_TEXT_OF(survey_pools, "")
QUORATE_TEXT_OF(drain_pools, "")
QUORATE_TEXT_OF(pool_start_failed, m.pool)
QUORATE_TEXT_OF(client_backlog, m.is_full ? "full" : "")
QUORATE_TEXT_OF(service_drains, m.is_done ? "done" : "")

payload with_verb(const payload& body, pool_verb verb) {
  std::string bytes{body.view()};
  bytes.at(0) = static_cast<char>(verb);
  return payload{std::move(bytes)};
}

payload pool_cancellation::encode() const {
  std::string bytes;
  put_little(bytes, static_cast<std::uint8_t>(pool_verb::cancel), static_cast<std::uint8_t>(is_explicit));
  for (const auto id : ids)
    put_little(bytes, id);
  return payload{std::move(bytes)};
}

pool_cancellation pool_cancellation::parse(const payload& body) {
  byte_reader in{body.view().substr(1)};
  pool_cancellation found{in.little<std::uint8_t>() != 0};
  while (in.ok() && in.left() >= sizeof(std::uint64_t))
    found.ids.push_back(in.little<std::uint64_t>());
  std::ranges::sort(found.ids);
  return found;
}

std::uint32_t onward_timeout_ms(duration left) {
  constexpr duration margin_max = std::chrono::milliseconds{200};
  const auto ms = (left - std::min(margin_max, left / 20)) / std::chrono::milliseconds{1};
  return static_cast<std::uint32_t>(std::clamp<std::int64_t>(ms, 1, UINT32_MAX));
}

}  // namespace quorate
