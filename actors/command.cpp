// SPDX-License-Identifier: BSD-3-Clause
#include "actors/command.hpp"

#include "actors/bytes.hpp"
#include "actors/ensure.hpp"
#include "actors/limits.hpp"

namespace quorate {

namespace {

constexpr std::uint8_t format_version = 1;
constexpr std::size_t head_bytes = 1 + 4;
// Beside a kind; from level 2 on:
constexpr std::uint8_t idempotent_flag = 0x80;
constexpr std::uint8_t known_flag = 0x40;  // somebody stands behind it
constexpr std::uint8_t timed_flag = 0x20;  // from level 6 on
// A principal's flags. A name of more than 255 bytes exists only from feature level 6 on.
constexpr std::uint8_t direct_flag = 0x01;
constexpr std::uint8_t long_name_flag = 0x02;  // adds 256 to the size
constexpr std::size_t principal_bytes_max = 511;
constexpr std::size_t known_head_bytes = 1 + 1 + 8 + 8;
constexpr std::size_t command_head_bytes = 8 + 8 + 8 + 1 + 4 + 4;

}  // namespace

namespace {

bool is_known(const principal& who) {
  return !who.name.empty() || who.direct;
}

void put_principal(std::string& out, const principal& who) {
  const auto flags = (who.direct ? direct_flag : 0) | (who.name.size() > UINT8_MAX ? long_name_flag : 0);
  put_little(out, static_cast<std::uint8_t>(who.name.size()), static_cast<std::uint8_t>(flags),
             who.generation, who.token);
  out += who.name;
}

/// Nothing where it is written in another way than `put_principal` does it: a batch has one form.
std::optional<principal_view> take_principal(byte_reader& in) {
  principal_view who;
  std::size_t size = in.little<std::uint8_t>();
  const auto flags = in.little<std::uint8_t>();
  if (flags > (direct_flag | long_name_flag) || (flags == 0 && size == 0))
    return std::nullopt;
  size += (flags & long_name_flag) != 0 ? 256 : 0;
  who.direct = (flags & direct_flag) != 0;
  who.generation = in.little<std::uint64_t>();
  who.token = in.little<std::uint64_t>();
  who.name = in.take(size);
  return who;
}

}  // namespace

payload encode_commands(std::span<const command* const> commands) {
  ENSURE(!commands.empty() && commands.size() <= limits::batch_commands_max,
         "a batch of " + std::to_string(commands.size()) + " commands");
  std::size_t size = head_bytes;
  // Here and not where it is read: every node would end at it.
  for (const auto* one : commands) {
    const auto& c = *one;
    ENSURE(c.idempotency.size() <= limits::idempotency_bytes_max,
           "an idempotency key of " + std::to_string(c.idempotency.size()) + " bytes");
    ENSURE(c.who.name.size() <= principal_bytes_max,
           "a principal's name of " + std::to_string(c.who.name.size()) + " bytes");
    size += command_head_bytes + 2 + c.idempotency.size() + c.key.size() + c.body.size() +
            (is_known(c.who) ? known_head_bytes + c.who.name.size() : 0) + (c.time_ms != 0 ? 8 : 0);
  }
  std::string out;
  out.reserve(size);
  out.push_back(static_cast<char>(format_version));
  put_little(out, static_cast<std::uint32_t>(commands.size()));
  for (const auto* one : commands) {
    const auto& c = *one;
    put_little(out, c.id.session.value, c.id.number.value, c.done_below,
               static_cast<std::uint8_t>(
                   static_cast<std::uint8_t>(c.kind) | (c.idempotency.empty() ? 0 : idempotent_flag) |
                   (is_known(c.who) ? known_flag : 0) | (c.time_ms != 0 ? timed_flag : 0)),
               static_cast<std::uint32_t>(c.key.size()), static_cast<std::uint32_t>(c.body.size()));
    if (!c.idempotency.empty()) {
      put_little(out, static_cast<std::uint16_t>(c.idempotency.size()));
      out += c.idempotency;
    }
    if (is_known(c.who))
      put_principal(out, c.who);
    if (c.time_ms != 0)
      put_little(out, c.time_ms);
    out += c.key;
    out += c.body.view();
  }
  return payload{std::move(out)};
}

payload encode_commands(const std::vector<command>& commands) {
  std::vector<const command*> list;
  list.reserve(commands.size());
  for (const auto& c : commands)
    list.push_back(&c);
  return encode_commands(list);
}

std::size_t count_commands(std::string_view bytes) {
  byte_reader in{bytes};
  return in.little<std::uint8_t>() == format_version ? in.little<std::uint32_t>() : 0;
}

namespace {

bool take_command(byte_reader& in, command_view& c) {
  c.id.session = session_id{in.little<std::uint64_t>()};
  c.id.number = sequence{in.little<std::uint64_t>()};
  c.done_below = in.little<std::uint64_t>();
  const auto how = in.little<std::uint8_t>();
  const auto kind = how & ~(idempotent_flag | known_flag | timed_flag);
  if (kind > static_cast<std::uint8_t>(command_kind::key_expiry))
    return false;
  c.kind = static_cast<command_kind>(kind);
  const auto key_size = in.little<std::uint32_t>();
  const auto body_size = in.little<std::uint32_t>();
  if ((how & idempotent_flag) != 0) {
    c.idempotency = in.take(in.little<std::uint16_t>());
    if (c.idempotency.empty() || c.idempotency.size() > limits::idempotency_bytes_max)
      return false;
  }
  if ((how & known_flag) != 0) {
    const auto who = take_principal(in);
    if (!who)
      return false;
    c.who = *who;
  }
  if ((how & timed_flag) != 0) {
    c.time_ms = in.little<std::uint64_t>();
    if (c.time_ms == 0)
      return false;
  }
  c.key = in.take(key_size);
  c.body = in.take(body_size);
  return in.ok();
}

}  // namespace

bool has_command_of_kind(std::string_view bytes, command_kind kind) {
  byte_reader in{bytes.substr(std::min(head_bytes, bytes.size()))};
  for (command_view c; !in.at_end() && take_command(in, c);)
    if (c.kind == kind)
      return true;
  return false;
}

std::optional<std::vector<command_view>> decode_commands(std::string_view bytes) {
  byte_reader in{bytes};
  if (in.little<std::uint8_t>() != format_version)
    return std::nullopt;
  const auto count = in.little<std::uint32_t>();
  // A count that the bytes cannot hold must not make us reserve memory for it.
  if (!in.ok() || count == 0 || count > limits::batch_commands_max || in.left() / command_head_bytes < count)
    return std::nullopt;
  std::vector<command_view> result(count);
  for (auto& c : result)
    if (!take_command(in, c))
      return std::nullopt;
  if (!in.ok() || !in.at_end())
    return std::nullopt;
  return result;
}

}  // namespace quorate
