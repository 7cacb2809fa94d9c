// SPDX-License-Identifier: BSD-3-Clause
#include "quorate/builtin.hpp"

#include "runtime/framework/handles/subscription_actor.hpp"
#include "runtime/machines/append_log_format.hpp"
#include "runtime/machines/kv/reading.hpp"
#include "runtime/machines/kv/watching.hpp"

#include <caf/response_promise.hpp>
#include <caf/send.hpp>

#include <algorithm>
#include <stdexcept>

namespace quorate {

void subscription::cancel() const {
  if (source)
    caf::anon_send_exit(source, caf::exit_reason::user_shutdown);
}

namespace {

/// Pairs a message type's encoder with a decoder of `Result`, which `parse` reads from the result's bytes.
template <class Request, class Result, actor_request (*Encode)(const Request&),
          message_or_failure (*Decode)(const Request&, const Result&, const completed_request&)>
handle_operation builtin_operation() {
  return {
      caf::type_id_v<Request>, [](const caf::message& m) { return Encode(m.get_as<Request>(0)); },
      [](const completed_request& done) -> message_or_failure {
        std::optional<Result> result;
        if constexpr (std::is_same_v<Result, log_page>)
          result = decode_log_page(done.result);
        else if constexpr (std::is_same_v<Result, std::uint64_t>)
          result = decode_index(done.result);
        else if (!result.emplace().ParseFromArray(done.result.data(), static_cast<int>(done.result.size())))
          result.reset();
        if (!result)
          return unreadable_result();
        return Decode(done.request.get_as<Request>(0), *result, done);
      }};
}

message_or_failure start_subscription(const completed_request& done, subscription_setup setup) {
  if (!setup.subscriber)
    setup.subscriber = caf::actor_cast<caf::actor>(done.promise.source());
  if (!setup.subscriber)
    return failure{errc::invalid_command,
                   "the subscription has no subscriber; name one, or send it from an actor"};
  setup.connection = done.connection;
  setup.make_end = [](caf::actor_id id, const failure& why) {
    return caf::make_message(subscription_ended{id, detail::to_error(why)});
  };
  const auto from = setup.from;
  const auto source = spawn_subscription(done.system, std::move(setup));
  return caf::make_message(subscription{source.id(), from, source});
}

namespace kv_codec {

using kvs::msg::Answer;
using kvs::msg::RangeAnswer;

actor_request command_for(const std::string& key, const kvs::msg::Command& command) {
  return {false, key, to_service(key_value_service, command.SerializeAsString())};
}

actor_request query_for(const std::string& key, const kvs::msg::Query& query) {
  return {true, key, to_service(key_value_service, query.SerializeAsString())};
}

template <class Message>
void select_keys(Message& message, const std::string& key, bool prefix) {
  if (prefix)
    kvs::key_range::under(key).name(message);
  else
    message.set_key(key);
}

kv_item item_of(const kvs::msg::KeyValue& pair) {
  return {pair.key(), pair.value(), pair.mod_revision(), pair.version()};
}

actor_request encode_put(const kv_put& request) {
  kvs::msg::Command command;
  if (request.if_revision) {
    auto& compare = *command.mutable_txn()->add_compare();
    compare.set_key(request.key);
    compare.set_target(kvs::msg::Compare::MOD);
    compare.set_mod_revision(*request.if_revision);
  }
  auto& put =
      request.if_revision ? *command.mutable_txn()->add_success()->mutable_put() : *command.mutable_put();
  put.set_key(request.key);
  put.set_value(request.value);
  put.set_ttl_ms(request.ttl.count());
  return command_for(request.key, command);
}

message_or_failure decode_put(const kv_put& request, const Answer& result, const completed_request&) {
  if (request.if_revision && !result.txn().succeeded())
    return failure{errc::precondition_failed,
                   *request.if_revision == 0 ? "the key already exists"
                                             : "the key is not at revision " +
                                                   std::to_string(*request.if_revision) + "; read it again"};
  return caf::make_message(kv_written{result.revision()});
}

actor_request encode_get(const kv_get& request) {
  kvs::msg::Query query;
  query.mutable_range()->set_key(request.key);
  return query_for(request.key, query);
}

message_or_failure decode_get(const kv_get&, const RangeAnswer& result, const completed_request&) {
  return caf::make_message(
      kv_found{result.entries().empty() ? std::nullopt : std::optional{item_of(result.entries(0))},
               result.revision()});
}

actor_request encode_list(const kv_list& request) {
  auto keys = kvs::key_range::under(request.prefix);
  if (request.after)
    keys.from = std::max(keys.from, *request.after + '\0');
  kvs::msg::Query query;
  auto& range = *query.mutable_range();
  keys.name(range);
  range.set_limit(request.limit);
  range.set_revision(request.revision);
  range.set_bytes_max(std::uint64_t{8} << 20);
  range.set_no_count(true);
  return query_for(request.prefix, query);
}

message_or_failure decode_list(const kv_list&, const RangeAnswer& result, const completed_request&) {
  kv_items page{{}, result.more(), result.moment()};
  for (const auto& pair : result.entries())
    page.items.push_back(item_of(pair));
  return caf::make_message(std::move(page));
}

actor_request encode_erase(const kv_erase& request) {
  if (request.all != request.key.empty())
    throw std::invalid_argument{"kv_erase needs either a key or prefix that is not empty, or `all`"};
  kvs::msg::Command command;
  select_keys(*command.mutable_delete_range(), request.key, request.prefix || request.all);
  return command_for(request.key, command);
}

message_or_failure decode_erase(const kv_erase&, const Answer& result, const completed_request&) {
  return caf::make_message(kv_erased{result.delete_range().deleted(), result.revision()});
}

actor_request encode_increment(const kv_increment& request) {
  kvs::msg::Command command;
  command.mutable_increment()->set_key(request.key);
  command.mutable_increment()->set_by(request.by);
  return command_for(request.key, command);
}

message_or_failure decode_increment(const kv_increment&, const Answer& result, const completed_request&) {
  return caf::make_message(kv_number{result.number(), result.revision()});
}

/// Converts rows of history to the changes in a range.
struct change_reader {
  kvs::key_range range;
  std::optional<kvs::place> next;
  std::vector<kv_change> unfinished = {};  ///< of a revision that continues in the next row

  message_or_failure operator()(caf::actor_id id, const std::vector<feed_row>& rows) {
    kv_changes message{id};
    for (const auto& row : rows)
      if (auto failed =
              kvs::read_changes(row.bytes.view(), next, [&](const kvs::change& c) { add(c, message); }))
        return std::move(*failed);
    return message.changes.empty() ? caf::message{} : caf::make_message(std::move(message));
  }

  void add(const kvs::change& c, kv_changes& message) {
    if (const auto now = kvs::decode_entry(c.now); now && range.contains(c.key)) {
      unfinished.push_back({item_of(kvs::past_pair_of(c.key, *now)), now->deleted});
      if (const auto before = kvs::decode_entry(c.before); before && !before->deleted)
        unfinished.back().previous = item_of(kvs::past_pair_of(c.key, *before));
    }
    if (!c.last)
      return;
    std::ranges::move(unfinished, std::back_inserter(message.changes));
    unfinished.clear();
  }
};

/// The query finds the current revision and checks the permission for the range.
actor_request encode_subscribe(const kv_subscribe& request) {
  kvs::msg::Query query;
  auto& range = *query.mutable_range();
  select_keys(range, request.key, request.prefix);
  range.set_limit(1);
  range.set_keys_only(true);
  range.set_no_count(true);
  return query_for(request.key, query);
}

message_or_failure decode_subscribe(const kv_subscribe& request, const RangeAnswer& result,
                                    const completed_request& done) {
  // Revision 1 is the empty store.
  const auto from = static_cast<std::uint64_t>(
      std::max<std::int64_t>(request.from > 0 ? request.from : result.revision() + 1, 2));
  const auto range =
      request.prefix ? kvs::key_range::under(request.key) : kvs::key_range::of(request.key, {});
  return start_subscription(
      done, {{}, key_value_service, from, request.subscriber, change_reader{range, kvs::place{from, 0}}});
}

}  // namespace kv_codec

namespace log_codec {

log_record record_of(const log_entry& entry) {
  return {entry.index, std::string{entry.key}, std::string{entry.value}};
}

actor_request query_for(const log_query& query) {
  return {true, query.key.value_or(""), to_service(append_log_service, encode(query))};
}

actor_request encode_append(const log_append& request) {
  // A command without a value could be taken for a trim.
  if (request.value.empty())
    throw std::invalid_argument{"a log entry needs a value"};
  return {false, request.key, to_service(append_log_service, request.value)};
}

actor_request encode_trim(const log_trim& request) {
  return {false, trim_key(request.before), to_service(append_log_service, {})};
}

template <class Request>
message_or_failure decode_position(const Request&, const std::uint64_t& index, const completed_request&) {
  return caf::make_message(log_position{index});
}

actor_request encode_read(const log_read& request) {
  if (request.limit == 0 || request.limit > limits::log_page_entries_max)
    throw std::invalid_argument{"log_read::limit must be from 1 to " +
                                std::to_string(limits::log_page_entries_max)};
  return query_for({request.from.value_or(0), request.limit, request.key, !request.from});
}

message_or_failure decode_read(const log_read&, const log_page& page, const completed_request&) {
  log_records response{{}, page.next, page.end};
  std::ranges::transform(page.entries, std::back_inserter(response.records), record_of);
  return caf::make_message(std::move(response));
}

/// Converts rows of the log to its entries.
struct entry_reader {
  std::uint64_t next = 0;
  std::optional<std::string> key;

  message_or_failure operator()(caf::actor_id id, const std::vector<feed_row>& rows) {
    log_changes message{id};
    for (const auto& row : rows) {
      if (auto lost = check_log_position(row.position(), row.bytes.view(), next))
        return std::move(*lost);
      for (const auto& entry : entries_in(row.position(), row.bytes.view())) {
        if (entry.index >= next && !entry.value.empty() && (!key || entry.key == *key))
          message.records.push_back(record_of(entry));
        next = std::max(next, entry.index + 1);
      }
    }
    return message.records.empty() ? caf::message{} : caf::make_message(std::move(message));
  }
};

/// The query finds the end of the log, and fails if `from` has been trimmed.
actor_request encode_subscribe(const log_subscribe& request) {
  return query_for({request.from.value_or(UINT64_MAX), 1, request.key});
}

message_or_failure decode_subscribe(const log_subscribe& request, const log_page& page,
                                    const completed_request& done) {
  const auto from = request.from.value_or(page.end);
  return start_subscription(
      done, {{}, append_log_service, from, request.subscriber, entry_reader{from, request.key}});
}

}  // namespace log_codec

}  // namespace

std::vector<handle_operation> detail::kv_operations() {
  using namespace kv_codec;
  return {builtin_operation<kv_put, Answer, encode_put, decode_put>(),
          builtin_operation<kv_get, RangeAnswer, encode_get, decode_get>(),
          builtin_operation<kv_list, RangeAnswer, encode_list, decode_list>(),
          builtin_operation<kv_erase, Answer, encode_erase, decode_erase>(),
          builtin_operation<kv_increment, Answer, encode_increment, decode_increment>(),
          builtin_operation<kv_subscribe, RangeAnswer, encode_subscribe, decode_subscribe>()};
}

std::vector<handle_operation> detail::log_operations() {
  using namespace log_codec;
  return {builtin_operation<log_append, std::uint64_t, encode_append, decode_position<log_append>>(),
          builtin_operation<log_trim, std::uint64_t, encode_trim, decode_position<log_trim>>(),
          builtin_operation<log_read, log_page, encode_read, decode_read>(),
          builtin_operation<log_subscribe, log_page, encode_subscribe, decode_subscribe>()};
}

}  // namespace quorate
