// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/replica/idempotency.hpp"

#include "actors/bytes.hpp"
#include "actors/hash.hpp"
#include "runtime/state/store_keys.hpp"

namespace quorate {

namespace {

std::string row_key(std::string_view key) {
  return std::string{store_keys::idempotent}.append(key);
}

std::string encode(std::uint64_t number, const idempotency_table::record& r) {
  std::string out;
  put_little(out, number);
  put_little(out, r.command);
  put_little(out, static_cast<std::uint8_t>(r.first.code));
  put_little(out, static_cast<std::uint8_t>(r.first.shown));
  return out += r.first.body;
}

}  // namespace

std::uint64_t idempotency_table::hash_of(const command_view& c) {
  return hash_bytes(hash_bytes(1, c.key), c.body);
}

outcome idempotency_table::record::again(const command_view& c, std::uint64_t hash) const {
  if (command == hash)
    return first.again(c.id);
  return {c.id, errc::idempotency_mismatch,
          payload{"This idempotency key has come with another command; this one was not executed."}};
}

status idempotency_table::load(const store_view& view) {
  fresh_.clear();
  next_ = 0;
  const auto last =
      view.last(store_keys::idempotent_order, store_keys::of(store_keys::idempotent_order, UINT64_MAX));
  if (last && last->first.starts_with(store_keys::idempotent_order))
    next_ = byte_reader{std::string_view{last->first}.substr(1)}.big<std::uint64_t>() + 1;
  return std::nullopt;
}

std::optional<idempotency_table::record> idempotency_table::find(const store_view& view,
                                                                 std::string_view key) const {
  if (const auto known = fresh_.find(key); known != fresh_.end())
    return known->second;
  const auto row = view.get(row_key(key));
  if (!row)
    return std::nullopt;
  byte_reader in{*row};
  record r;
  static_cast<void>(in.little<std::uint64_t>());
  r.command = in.little<std::uint64_t>();
  r.first.code = static_cast<errc>(in.little<std::uint8_t>());
  r.first.shown = in.little<std::uint8_t>() != 0;
  r.first.body = in.take(in.left());
  return in.ok() ? std::optional{std::move(r)} : std::nullopt;
}

void idempotency_table::forget(std::uint64_t number, const store_view& view, store_batch& writes) {
  const auto order = store_keys::of(store_keys::idempotent_order, number);
  if (const auto key = view.get(order)) {
    writes.erase(row_key(*key));
    writes.erase(order);
  }
}

void idempotency_table::add(std::string_view key, record what, const store_view& view, store_batch& writes) {
  const auto number = next_++;
  if (number >= kept_)
    forget(number - kept_, view, writes);
  writes.put(row_key(key), encode(number, what));
  writes.put(store_keys::of(store_keys::idempotent_order, number), std::string{key});
  fresh_.insert_or_assign(std::string{key}, std::move(what));
}

}  // namespace quorate
