// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/shards/error_detail_codec.hpp"

#include "runtime/messages/lag_errors.hpp"
#include "runtime/messages/query_notice.hpp"
#include "runtime/shards/shard_count.hpp"

#include <charconv>

namespace quorate {

error_detail detail_in_released_text(errc code, std::string_view text) {
  if (text.starts_with(lag_errors::lagging_prefix))
    return {error_reason::lagging};
  if (text.starts_with(lag_errors::overload_prefix))
    return {error_reason::overload};
  if (code == query_notice::code && text == query_notice::deadline_text)
    return {error_reason::query_deadline};
  if (code == errc::moved && text == shard_was_split)
    return {error_reason::shard_was_split};
  const auto at = code == errc::precondition_failed ? text.rfind(shard_count_mark) : std::string_view::npos;
  std::uint32_t shards = 0;
  if (at != std::string_view::npos)
    std::from_chars(text.data() + at + shard_count_mark.size(), text.data() + text.size(), shards);
  return {shards != 0 ? error_reason::other_shard_count : error_reason::none, shards};
}

void attach_received_detail(errc code, payload& error, std::optional<error_detail> received) {
  if (const auto detail = received ? *received : detail_in_released_text(code, error.view());
      detail != error_detail{})
    error = with_detail(std::string{error.view()}, detail);
}

}  // namespace quorate
