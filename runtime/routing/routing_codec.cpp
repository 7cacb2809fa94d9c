// SPDX-License-Identifier: BSD-3-Clause
// Numbers are base-128 varints, strings and lists begin with their length, and optional values with a flag.
#include "runtime/routing/routing_codec.hpp"

#include "actors/bytes.hpp"
#include "runtime/encoding/varint.hpp"
#include "runtime/messages/error_detail.hpp"
#include "runtime/shards/shard_ancestry.hpp"

#include <algorithm>
#include <limits>
#include <type_traits>

namespace quorate {

namespace {

/// List elements in one message. An element takes far more memory than bytes on the wire.
constexpr std::size_t routing_elements_max = std::size_t{1} << 18;

/// Passes the serialized fields of `x`, which may be const, to `f`.
template <class T, class F>
void routing_fields(T& x, F& f) {
  using type = std::remove_const_t<T>;
  if constexpr (std::same_as<type, command_id>)
    f(x.session, x.number);
  else if constexpr (std::same_as<type, principal>)
    f(x.name, x.generation, x.token, x.direct);
  else if constexpr (std::same_as<type, command_call>)
    f(x.what.id, x.what.done_below, x.what.kind, x.what.key, x.what.body, x.what.idempotency, x.what.who,
      x.frees_space);
  else if constexpr (std::same_as<type, query_call>)
    f(x.id, x.linearizable, x.request, x.who);
  else if constexpr (std::same_as<type, stream_call>)
    f(x.id, x.what, x.credits, x.service, x.from, x.only_new, x.resumed);
  else if constexpr (std::same_as<type, group_calls>)
    f(x.group, x.timeout, x.commands, x.queries, x.streams);
  else if constexpr (one_of<type, shard_calls, shard_replies>)
    f(x.caller, x.list, x.external);
  else if constexpr (std::same_as<type, shard_status>)
    f(x.serving, x.may.majority_lost, x.may.room_to_grow, x.may.room_to_free, x.version);
  else if constexpr (std::same_as<type, lag_status>)
    f(x.lag, x.pace, x.queue_delay);
  else if constexpr (std::same_as<type, error_detail>)
    f(x.reason, x.shards);
  else if constexpr (std::same_as<type, outcome>)
    f(x.id, x.code, x.body, x.shown, x.shown_before);
  else if constexpr (std::same_as<type, query_result>)
    f(x.id, x.code, x.body);
  else if constexpr (std::same_as<type, feed_row>)
    f(x.key, x.bytes);
  else if constexpr (std::same_as<type, event_window>)
    f(x.first, x.next, x.skipped);
  else if constexpr (std::same_as<type, stream_part>)
    f(x.subscription, x.number, x.part.id, x.part.rows, x.part.code, x.part.why, x.part.begins_before,
      x.part.window);
  else if constexpr (std::same_as<type, group_replies>)
    f(x.group, x.status, x.outcomes, x.refusals, x.answers, x.parts);
  else if constexpr (std::same_as<type, shard_route>)
    f(x.group, x.version, x.nodes, x.members);
  else if constexpr (std::same_as<type, parent_route>)
    f(x.route, x.shard, x.shards, x.sealed);
  else if constexpr (std::same_as<type, keyspace_routes>)
    f(x.name, x.machine, x.history, x.version, x.dropping, x.shards);
  else if constexpr (std::same_as<type, node_address>)
    f(x.id, x.name, x.address);
  else if constexpr (std::same_as<type, routes_reply>)
    f(x.client, x.id, x.code, x.why, x.routes, x.nodes);
  else
    f(x.value);  // a strong ID
}

class routing_writer {
public:
  explicit routing_writer(std::size_t expected) { bytes_.reserve(expected); }

  template <class... Ts>
  void operator()(const Ts&... fields) {
    (put(fields), ...);
  }
  [[nodiscard]] std::string take() { return std::move(bytes_); }

private:
  void put_number(std::uint64_t n) { encoding::append_varint(bytes_, n); }
  void put_text(std::string_view x) {
    put_number(x.size());
    bytes_.append(x);
  }
  void put(const std::string& x) { put_text(x); }
  void put(const payload& x) { put_text(x.view()); }
  void put(duration x) { put_number(static_cast<std::uint64_t>(std::max(x, duration{0}).count())); }
  template <class T>
  void put(const std::vector<T>& list) {
    put_number(list.size());
    for (const auto& x : list)
      put(x);
  }
  template <class T>
  void put(const std::optional<T>& x) {
    put(x.has_value());
    if (x)
      put(*x);
  }
  template <class T>
  void put(const T& x) {
    if constexpr (std::is_scalar_v<T>)
      put_number(static_cast<std::uint64_t>(x));
    else
      routing_fields(x, *this);
  }

  std::string bytes_;
};

class routing_reader {
public:
  explicit routing_reader(const payload& bytes) : bytes_(bytes), in_(bytes.view()) {}

  template <class... Ts>
  void operator()(Ts&... fields) {
    (get(fields), ...);
  }
  [[nodiscard]] bool at_end() const { return in_.left() == 0; }
  [[nodiscard]] bool ok() const { return valid_ && in_.ok(); }

private:
  /// Returns 0 if it is malformed or above `most`.
  std::uint64_t get_number(std::uint64_t most) {
    std::uint64_t n = 0;
    auto rest = bytes_.view().substr(bytes_.size() - in_.left());
    const auto is_number = encoding::take_varint(rest, n);
    static_cast<void>(in_.take(in_.left() - rest.size()));
    if (is_number && n <= most)
      return n;
    valid_ = false;
    return 0;
  }
  std::string_view get_text() { return in_.take(get_number(in_.left())); }
  void get(std::string& x) { x = get_text(); }
  void get(payload& x) {
    const auto part = get_text();
    x = part.empty() ? payload{} : bytes_.slice(part);
  }
  void get(duration& x) { x = duration{static_cast<duration::rep>(get_number(INT64_MAX))}; }
  void get(stream_call::step& x) {
    x = static_cast<stream_call::step>(get_number(static_cast<std::uint64_t>(stream_call::step::stop)));
  }
  template <class T>
  void get(std::vector<T>& list) {
    const auto count = get_number(std::min(in_.left(), elements_left_));
    elements_left_ -= count;
    list.clear();
    list.reserve(count);
    while (ok() && list.size() < count)
      get(list.emplace_back());
  }
  template <class T>
  void get(std::optional<T>& x) {
    x.reset();
    if (get_number(1) == 1)
      get(x.emplace());
  }
  template <class T>
  void get(T& x) {
    if constexpr (std::is_enum_v<T>)
      x = static_cast<T>(get_number(std::numeric_limits<std::underlying_type_t<T>>::max()));
    else if constexpr (std::is_scalar_v<T>)
      x = static_cast<T>(get_number(std::numeric_limits<T>::max()));
    else
      routing_fields(x, *this);
  }

  const payload& bytes_;
  byte_reader in_;
  std::size_t elements_left_ = routing_elements_max;
  bool valid_ = true;
};

template <class Message>
std::string encode_fields(const Message& message) {
  routing_writer write{wire_size(message)};
  write(message);
  return write.take();
}

template <class Message>
bool decode_fields(const payload& bytes, Message& message) {
  routing_reader read{bytes};
  read(message);
  return read.ok();
}

/// Passes the code and text of each error that may have a detail to `f`. The outcomes from the log have none.
template <class Replies, class F>
void each_routing_error(Replies& message, const F& f) {
  const auto visit = [&](errc code, auto& text) {
    if (code != errc::ok)
      f(code, text);
  };
  for (auto& replies : message.list) {
    for (auto& one : replies.refusals)
      visit(one.code, one.body);
    for (auto& one : replies.answers)
      visit(one.code, one.body);
    for (auto& one : replies.parts)
      visit(one.part.code, one.part.why);
  }
}

}  // namespace

std::string encode_routing(const shard_calls& message) {
  return encode_fields(message);
}
std::string encode_routing(const shard_replies& message) {
  routing_writer write{wire_size(message)};
  write(message);
  // The lags and then the errors' details follow the message. Usually there are none.
  auto has_errors = false;
  each_routing_error(message, [&](errc, const payload&) { has_errors = true; });
  const auto lag_of = [](const group_replies& r) { return r.status ? r.status->may.lag : lag_status{}; };
  if (has_errors ||
      std::ranges::any_of(message.list, [&](const group_replies& r) { return lag_of(r) != lag_status{}; }))
    for (const auto& replies : message.list)
      write(lag_of(replies));
  each_routing_error(message, [&](errc, const payload& text) { write(detail_of(text)); });
  return write.take();
}
std::string encode_routing(const routes_reply& message) {
  routing_writer write{wire_size(message)};
  write(message);
  const auto& routes = message.routes;
  if (routes.split_from != 0 || routes.id != 0 || !routes.parents.empty())
    write(routes.split_from, routes.id);
  if (!routes.parents.empty())
    write(routes.parents);
  return write.take();
}

bool decode_routing(const payload& bytes, shard_calls& message) {
  return decode_fields(bytes, message);
}
bool decode_routing(const payload& bytes, shard_replies& message) {
  routing_reader read{bytes};
  read(message);
  if (!read.ok())
    return false;
  for (auto& replies : message.list) {
    if (read.at_end())
      break;
    lag_status lag;
    read(lag);
    if (read.ok() && replies.status && lag.pace <= member_pace::lagging)
      replies.status->may.lag = lag;
  }
  each_routing_error(message, [&](errc, payload& text) {
    error_detail detail;
    read(detail);
    attach_detail(text, detail);
  });
  return read.ok();
}
bool decode_routing(const payload& bytes, routes_reply& message) {
  routing_reader read{bytes};
  read(message);
  if (!read.ok() || read.at_end())
    return read.ok();
  std::uint32_t split_from = 0;
  std::uint64_t id = 0;
  read(split_from, id);
  if (read.ok() && split_from < message.routes.shards.size()) {
    message.routes.split_from = split_from;
    message.routes.id = id;
  }
  std::vector<parent_route> parents;
  if (!read.at_end())
    read(parents);
  const auto fits = [&](const parent_route& p) {
    return descends_from(message.routes.shards.size(), p.shards);
  };
  if (read.ok() && std::ranges::all_of(parents, fits))
    message.routes.parents = std::move(parents);
  return true;
}

}  // namespace quorate
