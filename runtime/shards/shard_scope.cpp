// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/shards/shard_scope.hpp"

#include "actors/bytes.hpp"
#include "actors/hash.hpp"
#include "actors/wording.hpp"
#include "runtime/encoding/varint.hpp"

namespace quorate {

namespace {

failure crosses_shards(std::string why) {
  return {errc::cross_shard, std::move(why)};
}

bool is_single_key(const access_need& need) {
  return need.to.size() == need.from.size() + 1 && need.to.back() == '\0' && need.to.starts_with(need.from);
}

bool touches_keys(const access_need& need) {
  return (need.what == access_verb::read || need.what == access_verb::write) &&
         (need.to.empty() || need.from < need.to);
}

/// The tag that all keys of the range share, if there is one.
std::optional<std::string_view> tag_of_range(const access_need& range) {
  const auto tag = tag_of_prefix(range.from);
  if (!tag || range.to.empty())
    return std::nullopt;
  auto end = range.from.substr(0, range.from.find('{') + 1 + tag->size());
  end.push_back('}' + 1);
  return range.to <= end ? tag : std::nullopt;
}

status check_own_key(std::string_view key, std::uint32_t shard, std::uint32_t shards) {
  const auto owner = shard_of(key, shards);
  if (owner == shard)
    return {};
  return crosses_shards("the key " + quoted(key) + " belongs to shard " + std::to_string(owner) +
                        ", not to shard " + std::to_string(shard) + "; omit shard=, or use that shard");
}

status check_routing_key(const access_need& need, std::string_view routing) {
  if (need.from.empty() && need.to.empty())
    return crosses_shards(
        "the request may touch any key, but a shard has only some; address one whole shard with shard=N. A "
        "custom state machine must override needs and needs_to_ask to return an access_need::key for each "
        "key "
        "that a request touches");
  const auto own = is_single_key(need) ? routing_key(need.from) : tag_of_range(need);
  if (!own)
    return crosses_shards(
        "the range that starts at " + quoted(need.from) +
        " spans several shards; use a prefix with a whole tag, such as {alice}/, or address "
        "one whole shard with shard=N");
  if (*own != routing)
    return crosses_shards("the request has the routing keys " + quoted(routing) + " and " + quoted(*own) +
                          ", but may have only one; give its keys the same tag, as in {alice}/cart and "
                          "{alice}/orders, or send separate requests");
  return {};
}

}  // namespace

std::optional<std::string_view> tag_of_prefix(std::string_view prefix) {
  const auto open = prefix.find('{');
  const auto close = open == std::string_view::npos ? open : prefix.find('}', open);
  if (close == std::string_view::npos || close == open + 1)
    return std::nullopt;
  return prefix.substr(open + 1, close - open - 1);
}

std::string_view routing_key(std::string_view key) {
  return tag_of_prefix(key).value_or(key);
}

std::uint32_t shard_of(std::string_view key, std::uint32_t shards) {
  return static_cast<std::uint32_t>(
      (static_cast<unsigned __int128>(hash_bytes(0, routing_key(key))) * shards) >> 64);
}

status check_scope(const shard_scope& scope, std::span<const access_need> needs, std::uint32_t shard,
                   std::uint32_t shards) {
  if (scope.key)
    if (auto wrong = check_own_key(*scope.key, shard, shards))
      return wrong;
  for (const auto& need : needs) {
    if (!touches_keys(need) || (!scope.key && !is_single_key(need)))
      continue;
    if (auto wrong = scope.key ? check_routing_key(need, routing_key(*scope.key))
                               : check_own_key(need.from, shard, shards))
      return wrong;
  }
  return {};
}

// The stored form starts with a base-128 number: 0 for a whole shard, or else one more than the length of the
// routing key that follows it. A routing key is its own routing key, so the rest of the key is not needed.
payload with_scope(const shard_scope& scope, std::string_view body) {
  const auto key = routing_key(scope.key.value_or(""));
  std::string bytes;
  bytes.reserve(2 + key.size() + body.size());
  encoding::append_varint(bytes, scope.key ? key.size() + 1 : 0);
  bytes.append(key).append(body);
  return payload{std::move(bytes)};
}

std::optional<scoped_body> split_scope(std::string_view bytes) {
  constexpr unsigned length_bytes_max = 5;
  std::uint64_t number = 0;
  if (!encoding::take_varint(bytes, number, length_bytes_max))
    return std::nullopt;
  byte_reader in{bytes};
  scoped_body parts;
  if (number > 0)
    parts.scope.key = in.take(number - 1);
  parts.body = in.take(in.left());
  return in.ok() ? std::optional{parts} : std::nullopt;
}

payload join_responses(std::span<const payload> responses) {
  std::size_t size = 0;
  for (const auto& one : responses)
    size += sizeof(std::uint32_t) + one.size();
  std::string bytes;
  bytes.reserve(size);
  for (const auto& one : responses) {
    put_little(bytes, static_cast<std::uint32_t>(one.size()));
    bytes += one.view();
  }
  return payload{std::move(bytes)};
}

std::optional<std::vector<std::string_view>> split_responses(std::string_view bytes) {
  byte_reader in{bytes};
  std::vector<std::string_view> responses;
  while (in.ok() && !in.at_end())
    responses.push_back(in.take(in.little<std::uint32_t>()));
  return in.ok() ? std::optional{std::move(responses)} : std::nullopt;
}

}  // namespace quorate
