// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/messages/shell/command_lists.hpp"

#include "actors/bytes.hpp"
#include "actors/limits.hpp"

#include <caf/binary_deserializer.hpp>
#include <caf/binary_serializer.hpp>
#include <caf/sec.hpp>

namespace quorate {

namespace {

// CAF's binary format: numbers are big-endian; a length has seven bits a byte, the lowest first, and 32 bits at most.
constexpr std::size_t length_bytes_max = 5;
constexpr unsigned length_goes_on = 0x80;

template <class Element, class F>
void with_fields(Element& x, F f) {
  if constexpr (std::same_as<std::remove_const_t<Element>, command>)
    f(x.id.session.value, x.id.number.value, x.done_below, x.kind, x.key, x.body, x.idempotency, x.who.name,
      x.who.generation, x.who.token, x.who.direct);
  else
    f(x.id.session.value, x.id.number.value, x.code, x.body, x.shown, x.shown_before);
}

template <class Field>
std::size_t room_for(const Field& field) {
  if constexpr (std::is_scalar_v<Field>)
    return sizeof field;
  else
    return length_bytes_max + field.size();
}

char* put_length(char* at, std::size_t length) {
  for (; length >= length_goes_on; length >>= 7)
    *at++ = static_cast<char>(length | length_goes_on);
  *at++ = static_cast<char>(length);
  return at;
}

/// \returns where the next one goes
template <class Field>
char* put_field(char* at, const Field& field) {
  if constexpr (std::is_scalar_v<Field>) {
    const auto raw = detail::in_order<std::endian::big>(field);
    std::memcpy(at, &raw, sizeof raw);
    return at + sizeof raw;
  } else if constexpr (std::same_as<Field, payload>) {
    return put_field(at, field.view());
  } else {
    return std::copy(field.begin(), field.end(), put_length(at, field.size()));
  }
}

/// Of one that never ends: more than any bytes have.
std::size_t take_length(byte_reader& in) {
  std::size_t length = 0;
  for (std::size_t i = 0; i < length_bytes_max; ++i) {
    const std::size_t part = in.big<std::uint8_t>();
    length |= (part % length_goes_on) << (7 * i);
    if (part < length_goes_on)
      return length;
  }
  return SIZE_MAX;
}

/// \pre the field is empty
template <class Field>
void take_field(byte_reader& in, Field& field) {
  if constexpr (sizeof field == 1) {
    field = static_cast<Field>(in.big<std::uint8_t>());
  } else if constexpr (std::is_scalar_v<Field>) {
    field = in.big<Field>();
  } else if (const auto bytes = in.take(take_length(in)); !bytes.empty()) {
    if constexpr (std::same_as<Field, payload>)
      field = payload{std::make_shared<const std::string>(bytes)};
    else
      field.append(bytes);
  }
}

template <class Element>
bool save_list(caf::binary_serializer& sink, const std::vector<Element>& list) {
  auto room = length_bytes_max;
  for (const auto& one : list)
    with_fields(one, [&](const auto&... fields) { room += (room_for(fields) + ...); });
  const auto bytes = std::make_unique_for_overwrite<char[]>(room);
  auto* at = put_length(bytes.get(), list.size());
  for (const auto& one : list)
    with_fields(one, [&](const auto&... fields) { ((at = put_field(at, fields)), ...); });
  return sink.value(caf::as_bytes(caf::make_span(bytes.get(), at)));
}

template <class Element>
bool load_list(caf::binary_deserializer& source, std::vector<Element>& list) {
  byte_reader in{{reinterpret_cast<const char*>(source.current()), source.remaining()}};
  const auto count = take_length(in);
  list.clear();
  // The count may be a lie.
  list.reserve(std::min({count, in.left(), limits::batch_commands_max}));
  while (in.ok() && list.size() < count)
    with_fields(list.emplace_back(), [&](auto&... fields) { (take_field(in, fields), ...); });
  if (in.ok())
    source.skip(source.remaining() - in.left());
  else
    source.emplace_error(caf::sec::end_of_stream);
  return in.ok();
}

}  // namespace

bool apply_list(caf::binary_serializer& sink, const std::vector<command>& list) {
  return save_list(sink, list);
}

bool apply_list(caf::binary_serializer& sink, const std::vector<outcome>& list) {
  return save_list(sink, list);
}

bool apply_list(caf::binary_deserializer& source, std::vector<command>& list) {
  return load_list(source, list);
}

bool apply_list(caf::binary_deserializer& source, std::vector<outcome>& list) {
  return load_list(source, list);
}

}  // namespace quorate
