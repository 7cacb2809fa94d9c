// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/machines/kv/lock_keys.hpp"

#include "runtime/machines/kv/batch.hpp"
#include "runtime/machines/kv/values.hpp"

#include <array>
#include <charconv>

namespace quorate::kvs {

std::string lock_keys::contender(std::string_view name, std::uint64_t lease) {
  std::array<char, 20> digits{};
  const auto* end = std::to_chars(digits.begin(), digits.end(), static_cast<std::int64_t>(lease), 16).ptr;
  return std::string{name}.append("/").append(digits.cbegin(), end);
}

std::optional<std::string_view> lock_keys::name_in(std::string_view key, std::uint64_t lease) {
  const auto slash = key.rfind('/');
  if (lease == 0 || slash == std::string_view::npos || key.substr(slash) != contender({}, lease))
    return std::nullopt;
  return key.substr(0, slash);
}

batch::refusal batch::check_contenders(const msg::Put& put) const {
  if (rows_.level() < lock_keys::level || put.content_type() != lock_keys::content_type ||
      find(put.key()).live ||
      !find_row(static_cast<std::uint64_t>(put.lease())).value_or(lease_row{}).routing_key.empty())
    return std::nullopt;
  auto is_held = false;
  std::size_t searched = 0;
  row_budget budget;
  moment_at(now, &budget)
      .scan_stored(key_range::under(put.key() + '/'), [&](std::string_view key, std::string_view row) {
        const auto lease = stored_entry(row).lease;
        is_held =
            lease != static_cast<std::uint64_t>(put.lease()) && lock_keys::name_in(key, lease) == put.key();
        return !is_held && ++searched < lock_keys::searched_max;
      });
  return is_held ? refusal{{errc::precondition_failed, "A client of the etcd API holds this lock."}}
                 : std::nullopt;
}

void batch::show_holder_to_contender(const msg::Put& put) {
  const auto name = lock_keys::name_in(put.key(), static_cast<std::uint64_t>(put.lease()));
  if (rows_.level() < lock_keys::level || !name)
    return;
  const auto holder = find(*name);
  if (!holder.live || holder.live->content_type != lock_keys::content_type)
    return;
  const auto lease = find_row(holder.live->lease);
  const auto key = lock_keys::contender(*name, holder.live->lease);
  const auto before = find(key);
  if (!lease || !lease->routing_key.empty() || before.live || key == put.key() || key.size() > key_bytes_max)
    return;
  std::string buffer;
  write(key,
        {.mod = {},
         .create = holder.live->create,
         .version = 1,
         .lease = holder.live->lease,
         .content_type = {},
         .value = with_value(rows_, *holder.live, buffer).value},
        before);
}

}  // namespace quorate::kvs
