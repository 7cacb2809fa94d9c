// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/replica/idempotency.hpp"

#include "actors/bytes.hpp"
#include "actors/hash.hpp"
#include "actors/idempotency_key.hpp"
#include "runtime/state/store_keys.hpp"

namespace quorate {

namespace {

std::string row_key(std::string_view key) {
  return std::string{store_keys::idempotent}.append(key);
}

/// In place of a key's number, it says that the rest is the batch's index, and that a subject precedes the response.
constexpr std::uint64_t has_subject_bit = std::uint64_t{1} << 63;

std::string encode(std::uint64_t number, const idempotency_table::record& r) {
  std::string out;
  put_little(out, r.subject.empty() ? number : has_subject_bit | r.index.value);
  put_little(out, r.command);
  put_little(out, static_cast<std::uint8_t>(r.first.code));
  put_little(out, static_cast<std::uint8_t>(r.first.shown));
  if (!r.subject.empty())
    put_little(out, static_cast<std::uint16_t>(r.subject.size()));
  return out.append(r.subject).append(r.first.body);
}

std::optional<idempotency_table::record> decode_idempotency_row(std::string_view row) {
  byte_reader in{row};
  idempotency_table::record r;
  const auto number = in.little<std::uint64_t>();
  r.command = in.little<std::uint64_t>();
  r.first.code = static_cast<errc>(in.little<std::uint8_t>());
  r.first.shown = in.little<std::uint8_t>() != 0;
  if ((number & has_subject_bit) != 0) {
    r.index = log_index{number ^ has_subject_bit};
    r.subject = in.take(in.little<std::uint16_t>());
  }
  r.first.body = in.take(in.left());
  return in.ok() ? std::optional{std::move(r)} : std::nullopt;
}

/// What a key takes in the store beside its text, which it has twice, and its response.
constexpr std::size_t bytes_per_key = 48;

/// See idempotency_key::time_of_automatic.
std::optional<std::uint64_t> time_if_automatic(std::string_view key) {
  const auto made_ms = idempotency_key::time_of_automatic(key.substr(key.find('\n') + 1));
  return key.starts_with(idempotency_key::automatic_mark) ? made_ms.value_or(0) : made_ms;
}

}  // namespace

std::string_view idempotency_table::without_mark(std::string_view key) {
  return key.substr(key.starts_with(idempotency_key::automatic_mark) ? 1 : 0);
}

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
  return expiry_.load(view);
}

std::optional<idempotency_table::record> idempotency_table::find(const store_view& view,
                                                                 std::string_view key) const {
  key = without_mark(key);
  if (const auto known = fresh_.find(key); known != fresh_.end())
    return known->second;
  return view.get(row_key(key)).and_then(decode_idempotency_row);
}

std::optional<std::string> idempotency_table::change_page(const store_view& view, std::string_view from,
                                                          std::size_t count,
                                                          const std::function<bool(record&)>& change,
                                                          store_batch& writes) {
  constexpr std::size_t bytes_max = std::size_t{4} << 20;
  std::optional<std::string> next;
  std::size_t bytes = 0;
  view.scan(row_key(from), store_keys::end_of(store_keys::idempotent),
            [&](std::string_view key, std::string_view row) {
              bytes += row.size();
              if (count-- == 0 || bytes > bytes_max)
                next = key.substr(store_keys::idempotent.size());
              else if (auto known = decode_idempotency_row(row); known && change(*known))
                writes.put(std::string{key}, encode(0, *known));
              return !next;
            });
  return next;
}

std::optional<outcome> idempotency_table::refuse_new(const store_view& view, const command_view& c) const {
  const auto made_ms = time_if_automatic(c.idempotency);
  if (made_ms && expiry_.may_have_forgotten(*made_ms))
    return outcome{
        c.id, errc::idempotency_expired,
        payload{"This automatic idempotency key is older than the keys that the cluster remembers, so "
                "this copy of the request was not executed."}};
  if (made_ms || expiry_.has_room_for(c.idempotency.substr(0, c.idempotency.find('\n')), view))
    return std::nullopt;
  return outcome{
      c.id, errc::overloaded,
      payload{"The idempotency keys of the last 24 hours have reached their limit, so the command was "
              "not executed. Retry when older keys have expired, or use more shards."}};
}

void idempotency_table::take_step(std::string_view bytes) {
  if (const auto step = key_expiry::step::decode(bytes))
    expiry_.take(*step);
}

void idempotency_table::add(std::string_view key, record what, std::uint32_t level, const store_view& view,
                            store_batch& writes) {
  const auto is_automatic = time_if_automatic(key).has_value();
  key = without_mark(key);
  if (level >= timed_keys_level) {
    const auto bytes = bytes_per_key + 2 * key.size() + what.subject.size() + what.first.body.size();
    expiry_.add({std::string{key}, static_cast<std::uint32_t>(bytes), is_automatic});
    writes.put(row_key(key), encode(0, what));
  } else {
    add_counted(key, what, view, writes);
  }
  fresh_.insert_or_assign(std::string{key}, std::move(what));
}

void idempotency_table::add_counted(std::string_view key, const record& what, const store_view& view,
                                    store_batch& writes) {
  const auto number = next_++;
  if (number >= kept_) {
    const auto order = store_keys::of(store_keys::idempotent_order, number - kept_);
    if (const auto oldest = view.get(order)) {
      writes.erase(row_key(*oldest));
      writes.erase(order);
    }
  }
  writes.put(row_key(key), encode(number, what));
  writes.put(store_keys::of(store_keys::idempotent_order, number), std::string{key});
}

}  // namespace quorate
