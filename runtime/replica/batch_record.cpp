// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/replica/batch_record.hpp"

#include "actors/bytes.hpp"

#include <algorithm>

namespace quorate {

namespace {

constexpr std::uint8_t record_version = 1;

/// The letter of each kind of entry, with its fields. A text is a 32-bit size and the bytes.
enum class record_entry : std::uint8_t {
  denial = 'd',       ///< position (32 bits), is_in_state (8), why
  split = 's',        ///< a serialized wire::Split
  hook_writes = 'h',  ///< nothing
  result = 'r',       ///< code (8 bits), thrown (8), more (8), body, shown
  write = 'w',        ///< kind (8 bits), key, value
  crash = 'x',        ///< a serialized wire::HandlerCall
  call = 'c',         ///< digest (64 bits), actor, message, key
};

template <class Value>
constexpr std::uint8_t as_byte(Value value) {
  return static_cast<std::uint8_t>(value);
}

std::string_view take_record_text(byte_reader& in) {
  return in.take(in.little<std::uint32_t>());
}

void read_record_result(byte_reader& in, commands_run& run) {
  auto& [answer, thrown] = run.results.emplace_back();
  answer.code = static_cast<errc>(in.little<std::uint8_t>());
  thrown = in.little<std::uint8_t>() != 0;
  answer.more = in.little<std::uint8_t>() != 0;
  answer.body = take_record_text(in);
  answer.shown = take_record_text(in);
  run.thrown += thrown ? 1 : 0;
}

bool read_record_write(byte_reader& in, store_batch& writes) {
  using enum store_batch::op::kind;
  const auto kind = in.little<std::uint8_t>();
  std::string key{take_record_text(in)};
  std::string value{take_record_text(in)};
  if (!key.starts_with(store_keys::machine))
    return false;
  if (kind == as_byte(put))
    writes.put(std::move(key), std::move(value));
  else if (kind == as_byte(erase))
    writes.erase(std::move(key));
  else
    writes.erase_range(std::move(key), std::move(value));
  return kind <= as_byte(erase_range);
}

bool read_record_entry(byte_reader& in, batch_record& record, bool with_calls) {
  switch (static_cast<record_entry>(in.little<std::uint8_t>())) {
  case record_entry::denial:
    record.denials.push_back(
        {in.little<std::uint32_t>(), in.little<std::uint8_t>() != 0, std::string{take_record_text(in)}});
    return true;
  case record_entry::split:
    record.splits.emplace_back(take_record_text(in));
    return true;
  case record_entry::hook_writes:
    record.has_hook_writes = true;
    return true;
  case record_entry::result:
    read_record_result(in, record.run);
    return true;
  case record_entry::write:
    return read_record_write(in, record.writes);
  case record_entry::crash:
    return record.crashes.emplace_back().ParseFromString(std::string{take_record_text(in)});
  case record_entry::call: {
    const auto digest = in.little<std::uint64_t>();
    const auto actor = take_record_text(in);
    const auto message = take_record_text(in);
    const auto key = take_record_text(in);
    if (with_calls)
      record.calls.push_back({digest, std::string{actor}, std::string{message}, std::string{key}});
    return true;
  }
  }
  return false;
}

}  // namespace

std::optional<batch_record> batch_record::parse(std::string_view bytes, bool with_calls) {
  byte_reader in{bytes};
  if (in.little<std::uint8_t>() != record_version)
    return std::nullopt;
  batch_record record;
  while (!in.at_end())
    if (!read_record_entry(in, record, with_calls) || !in.ok())
      return std::nullopt;
  return record;
}

std::optional<std::string> batch_record::denial_of(std::size_t position, bool is_in_state) const {
  const auto found = std::ranges::lower_bound(denials, position, {}, &denial::position);
  if (found == denials.end() || found->position != position || found->is_in_state != is_in_state)
    return std::nullopt;
  return found->why;
}

record_writer::record_writer(std::size_t bytes_max, std::size_t expected_bytes) : bytes_max_(bytes_max) {
  bytes_.reserve(expected_bytes);
  put_little(bytes_, record_version);
}

void record_writer::add_text(std::string_view text) {
  is_too_large_ = is_too_large_ || text.size() > bytes_max_ - std::min(bytes_max_, bytes_.size());
  if (is_too_large_)
    return bytes_.clear();
  put_little(bytes_, static_cast<std::uint32_t>(text.size()));
  bytes_ += text;
}

void record_writer::add_denial(std::size_t position, bool is_in_state, std::string_view why) {
  put_little(bytes_, as_byte(record_entry::denial), static_cast<std::uint32_t>(position),
             as_byte(is_in_state));
  add_text(why);
}

void record_writer::add_split(std::string_view split) {
  put_little(bytes_, as_byte(record_entry::split));
  add_text(split);
}

void record_writer::add_hook_writes() {
  put_little(bytes_, as_byte(record_entry::hook_writes));
}

void record_writer::add_results(const commands_run& run) {
  for (const auto& [answer, thrown] : run.results) {
    put_little(bytes_, as_byte(record_entry::result), as_byte(answer.code), as_byte(thrown),
               as_byte(answer.more));
    add_text(answer.body);
    add_text(answer.shown);
  }
}

void record_writer::add_writes(std::span<const store_batch::op> writes) {
  for (const auto& op : writes) {
    put_little(bytes_, as_byte(record_entry::write), as_byte(op.what));
    add_text(op.key);
    add_text(op.value);
  }
}

void record_writer::add_crash(const wire::HandlerCall& call) {
  put_little(bytes_, as_byte(record_entry::crash));
  add_text(call.SerializeAsString());
}

void record_writer::add_call(const guarded_call& call, std::uint64_t digest) {
  put_little(bytes_, as_byte(record_entry::call), digest);
  add_text(call.actor);
  add_text(call.message);
  add_text(call.key.substr(0, crash_notes::key_bytes_max));
}

payload record_writer::finish() {
  return is_too_large_ ? payload{} : payload{std::move(bytes_)};
}

wire::HandlerCall first_differing_call(std::string_view a, std::string_view b) {
  wire::HandlerCall named;
  const auto first = batch_record::parse(a, true);
  const auto second = batch_record::parse(b, true);
  if (!first || !second)
    return named;
  const auto [own, other] = std::ranges::mismatch(first->calls, second->calls);
  if (own == first->calls.end() && other == second->calls.end())
    return named;
  const auto& call = own != first->calls.end() ? *own : *other;
  named.set_actor(call.actor);
  named.set_message(call.message);
  named.set_key(call.key);
  return named;
}

}  // namespace quorate
