// SPDX-License-Identifier: BSD-3-Clause
// Commands and queries as bytes, for the key-value store, the log, an actor and a workflow.
#pragma once

#include "tests/process/secrecy/random_fields.hpp"

#include <memory>
#include <optional>

namespace quorate::testing::secrecy {

struct raw_request {
  bool is_query = false;
  std::string body = {};  ///< begins with the service
  std::string key = {};   ///< the routing key, and the key of a log entry
  std::string keyspace = {};
  std::optional<std::uint32_t> shard = {};  ///< if set, it replaces the routing key
  std::string idempotency = {};
  /// Set for the key-value store.
  std::shared_ptr<const google::protobuf::Message> message = {};
  /// Null if the response is to be compared as bytes.
  const google::protobuf::Message* response_type = nullptr;

  [[nodiscard]] std::string text() const;
};

struct raw_response {
  bool ok = false;
  std::string body;  ///< or the error
};

/// The message names of the actor "bank", whose keys are accounts. A message has the account in field 1 and the
/// amount in field 2. The last two have no key.
struct bank_messages {
  std::string deposit;
  std::string balance;
  std::string count;
  std::string wipe;
};

/// `message` is a kvs::msg::Command or a kvs::msg::Query.
[[nodiscard]] raw_request kv_request(const google::protobuf::Message& message, std::string key = {});
[[nodiscard]] raw_request put_request(const std::string& key, const std::string& value);
[[nodiscard]] raw_request append_request(std::string key, std::string_view value);
/// An `amount` of 0 asks for the balance.
[[nodiscard]] raw_request bank_request(const bank_messages& bank, const std::string& account,
                                       std::int64_t amount);

// These are for the workflow "payout", whose input is a deposit, and whose signal asks for a balance.
[[nodiscard]] raw_request start_request(const std::string& key, std::int64_t amount);
[[nodiscard]] raw_request cancel_request(const std::string& key);
/// `list` is a workflow_wire::List.
[[nodiscard]] raw_request list_request(const google::protobuf::Message& list);
[[nodiscard]] raw_request random_workflow_request(random_fields& random);

/// A request for any service, outside keyspaces.
[[nodiscard]] raw_request random_raw_request(random_fields& random, const bank_messages& bank);

}  // namespace quorate::testing::secrecy
