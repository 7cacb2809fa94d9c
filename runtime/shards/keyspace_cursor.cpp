// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/shards/keyspace_cursor.hpp"

#include "actors/ensure.hpp"
#include "runtime/shards/shard_ancestry.hpp"
#include "runtime/shards/shard_limits.hpp"

#include <algorithm>
#include <charconv>
#include <cinttypes>
#include <cstdio>
#include <stdexcept>
#include <utility>

namespace quorate {

keyspace_cursor::keyspace_cursor(std::uint64_t keyspace_id, std::vector<std::int64_t> revisions)
    : keyspace_id_(keyspace_id), revisions_(std::move(revisions)) {}

keyspace_cursor keyspace_cursor::parse(std::string_view text) {
  constexpr std::string_view space = " \t\r\n";
  text.remove_prefix(std::min(text.find_first_not_of(space), text.size()));
  text = text.substr(0, text.find_last_not_of(space) + 1);
  keyspace_cursor cursor;
  const auto* const end = text.data() + text.size();
  const auto* at = std::from_chars(text.data(), end, cursor.keyspace_id_, 16).ptr;
  while (at != end && (cursor.empty() || *at == '.') && cursor.shards() < limits::shards_max)
    at = std::from_chars(at + 1, end, cursor.revisions_.emplace_back()).ptr;
  const auto is_revision = [](std::int64_t revision) { return revision > 0 && revision < INT64_MAX; };
  // Writing it again checks the separators and the checksum.
  if (cursor.empty() || !std::ranges::all_of(cursor.revisions_, is_revision) || cursor.text() != text)
    throw std::invalid_argument{
        "the cursor is damaged or incomplete; pass the whole text that a watch has returned"};
  return cursor;
}

std::string keyspace_cursor::text() const {
  if (empty())
    return {};
  char digits[18];
  std::snprintf(digits, sizeof digits, "%016" PRIx64, keyspace_id_);
  std::string out = digits;
  for (auto separator = '-'; const auto revision : revisions_)
    out += std::exchange(separator, '.') + std::to_string(revision);
  std::uint32_t checksum = 2'166'136'261U;
  for (const auto byte : out)
    checksum = (checksum ^ static_cast<unsigned char>(byte)) * 16'777'619U;
  std::snprintf(digits, sizeof digits, "-%08" PRIx32, checksum);
  return out + digits;
}

bool keyspace_cursor::advance(std::uint32_t shard, std::int64_t revision) {
  auto& position = revisions_.at(shard);
  return std::exchange(position, std::max(position, revision)) < revision;
}

status keyspace_cursor::fit(std::uint64_t keyspace_id, std::uint32_t shards) {
  ENSURE(!empty(), "an empty cursor has no keyspace");
  if (keyspace_id != keyspace_id_)
    return failure{errc::no_such_keyspace,
                   "The cursor belongs to another keyspace, or to an earlier one of this name. "
                   "Take a new cursor, and read the keys again."};
  if (!descends_from(shards, this->shards()))
    return failure{errc::compacted, "The cursor has " + std::to_string(this->shards()) +
                                        " shards, but the keyspace has " + std::to_string(shards) +
                                        ". Take a new cursor, and read the keys again."};
  std::vector<std::int64_t> expanded;
  for (const auto revision : revisions_)
    expanded.insert(expanded.end(), shards / this->shards(), revision);
  revisions_ = std::move(expanded);
  return {};
}

}  // namespace quorate
