// SPDX-License-Identifier: BSD-3-Clause
#include "tests/process/secrecy/raw_requests.hpp"

#include "actors/wording.hpp"
#include "runtime/framework/effects/workflow_requests.hpp"
#include "runtime/framework/replicated/actor_request.hpp"
#include "runtime/machines/append_log_format.hpp"
#include "runtime/machines/kv/kv.pb.h"
#include "runtime/machines/sequenced_services.hpp"

namespace quorate::testing::secrecy {

namespace {

std::string for_service(service_id service, std::string_view bytes) {
  return std::string{to_service(service, bytes).view()};
}

const google::protobuf::Message* response_type_of(const kvs::msg::Query& query) {
  using namespace kvs::msg;
  switch (query.what_case()) {
  case Query::kRange:
    return &RangeAnswer::default_instance();
  case Query::kTxn:
    return &TxnAnswer::default_instance();
  case Query::kLease:
    return &LeaseAnswers::default_instance();
  case Query::kAgain:
    return &Answer::default_instance();
  case Query::kStatus:
    return &Status::default_instance();
  default:
    return nullptr;
  }
}

raw_request actor_message(const std::string& name, bool is_query, const std::optional<std::string>& key,
                          const std::string& account, std::int64_t amount, std::string_view actor = "bank") {
  kvs::msg::Increment fields;
  fields.set_key(account);
  fields.set_by(amount);
  const auto request = make_actor_request({actor, name, key, fields.SerializeAsString()}, is_query);
  return {is_query, std::string{request.body.view()}, request.key};
}

raw_request built_in_request(std::string_view name, std::optional<std::string_view> key,
                             const google::protobuf::Message& body) {
  const auto encoded = workflow_request("payout", name, key, body);
  raw_request request{encoded.is_query, std::string{encoded.body.view()}, encoded.key};
  request.response_type = &workflow_wire::Report::default_instance();
  if (name == workflow_messages::list)
    request.response_type = &workflow_wire::Listing::default_instance();
  return request;
}

/// Its ranges may be empty, overlap or descend.
workflow_wire::List random_run_list(random_fields& random) {
  workflow_wire::List list;
  for (auto count = random.one_of(std::array{0, 1, 1, 1, 2, 2}); count > 0; --count) {
    auto& range = *list.add_ranges();
    range.set_from(random.key());
    range.set_to(random.chance(10) ? "" : random.range_end());
  }
  if (random.chance(30))
    list.set_from(random.key(50));
  if (random.chance(30))
    list.add_statuses(static_cast<workflow_wire::Status>(random.below(workflow_wire::Status_ARRAYSIZE)));
  list.set_limit(random.one_of(std::array{0U, 1U, 2U, 100U}));
  list.set_check(random.chance(10));
  return list;
}

template <class Message>
raw_request random_kv_request(random_fields& random) {
  Message message;
  random.fill(message);
  auto bytes = message.SerializeAsString();
  // A parser merges two concatenated messages, which code that scans the bytes may not expect.
  if (random.chance(10)) {
    Message second;
    random.fill(second);
    bytes += second.SerializeAsString();
    message.ParseFromString(bytes);
  }
  auto request = kv_request(message, "shop/" + random.tag());
  request.body = for_service(key_value_service, bytes);
  return request;
}

raw_request random_log_request(random_fields& random) {
  if (random.chance(10))
    return append_request(trim_key(random.below(3)), "");
  const auto key = random.key(30);
  if (random.chance(40))
    return append_request(key, random.value());
  log_query query;
  query.from = random.below(6);
  query.limit = static_cast<std::uint32_t>(1 + random.below(20));
  query.from_first = random.chance(30);
  if (random.chance(85))
    query.key = key;
  return {true, for_service(append_log_service, encode(query)), key};
}

raw_request random_actor_request(random_fields& random, const bank_messages& bank) {
  const auto name = random.one_of(
      std::array{bank.deposit, bank.deposit, bank.balance, bank.balance, bank.count, bank.wipe});
  const auto is_query = (name == bank.balance || name == bank.count) != random.chance(5);
  const auto account = random.key(40);
  // Permission is checked for the envelope's key, which need not be the message's.
  std::optional key{random.chance(70) ? account : random.key(0)};
  if (random.chance(10))
    key.reset();
  const auto has_account = name == bank.deposit || name == bank.balance;
  return actor_message(name, is_query, key, has_account ? account : "", name == bank.deposit ? 1 : 0);
}

}  // namespace

std::string raw_request::text() const {
  return (is_query ? "query " : "command ") + (message ? message->ShortDebugString() : printable(body)) +
         ", key " + quoted(key) + (keyspace.empty() ? "" : ", keyspace " + keyspace) +
         (shard ? ", shard " + std::to_string(*shard) : "");
}

raw_request kv_request(const google::protobuf::Message& message, std::string key) {
  const auto* query = dynamic_cast<const kvs::msg::Query*>(&message);
  raw_request request{query != nullptr, for_service(key_value_service, message.SerializeAsString()),
                      std::move(key)};
  const std::shared_ptr<google::protobuf::Message> copy{message.New()};
  copy->CopyFrom(message);
  request.message = copy;
  request.response_type = query != nullptr ? response_type_of(*query) : &kvs::msg::Answer::default_instance();
  return request;
}

raw_request put_request(const std::string& key, const std::string& value) {
  kvs::msg::Command command;
  command.mutable_put()->set_key(key);
  command.mutable_put()->set_value(value);
  return kv_request(command, key);
}

raw_request append_request(std::string key, std::string_view value) {
  return {false, for_service(append_log_service, value), std::move(key)};
}

raw_request bank_request(const bank_messages& bank, const std::string& account, std::int64_t amount) {
  return actor_message(amount == 0 ? bank.balance : bank.deposit, amount == 0, account, account, amount);
}

raw_request start_request(const std::string& key, std::int64_t amount) {
  auto start = actor_message("bank.Deposit", false, key, key, amount, "payout");
  start.body = joining_any_run({false, {}, payload{start.body}}).body.view();
  return start;
}

raw_request cancel_request(const std::string& key) {
  return built_in_request(workflow_messages::cancel, key, workflow_wire::Control{});
}

raw_request list_request(const google::protobuf::Message& list) {
  return built_in_request(workflow_messages::list, std::nullopt, list);
}

raw_request random_workflow_request(random_fields& random) {
  namespace names = workflow_messages;
  random.begin_request();
  const auto account = random.key(40);
  const auto key = random.chance(70) ? account : random.key(0);
  const auto kind = random.below(100);
  if (kind < 15)
    return actor_message("bank.Deposit", false, key, account, 1, "payout");
  if (kind < 25)
    return actor_message("bank.GetBalance", false, key, account, 0, "payout");
  if (kind < 60)
    return built_in_request(names::list,
                            random.chance(10) ? std::optional<std::string_view>{key} : std::nullopt,
                            random_run_list(random));
  workflow_wire::Show show;
  show.set_with_steps(true);
  if (kind < 80)
    return built_in_request(names::show, key, show);
  const auto name = random.one_of(std::array{names::cancel, names::cancel, names::retry, names::terminate,
                                             names::task_done, names::answer, names::wake});
  return built_in_request(name, key, workflow_wire::Control{});
}

raw_request random_raw_request(random_fields& random, const bank_messages& bank) {
  random.begin_request();
  const auto kind = random.below(100);
  auto request = kind < 55   ? random_kv_request<kvs::msg::Query>(random)
                 : kind < 85 ? random_kv_request<kvs::msg::Command>(random)
                 : kind < 92 ? random_log_request(random)
                             : random_actor_request(random, bank);
  if (!request.is_query && random.chance(10))
    request.body = sequenced({1 + random.below(2), random.below(2), random.chance(80)}, request.body).view();
  return request;
}

}  // namespace quorate::testing::secrecy
