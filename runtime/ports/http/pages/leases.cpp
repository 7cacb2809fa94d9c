// SPDX-License-Identifier: BSD-3-Clause
// /leases: keys that end together, unless somebody says in time that they go on.
#include "actors/hash.hpp"
#include "runtime/access/keyspace_needs.hpp"
#include "runtime/encoding/number.hpp"
#include "runtime/machines/kv/limits.hpp"
#include "runtime/machines/kv/tagged_leases.hpp"
#include "runtime/ports/http/http_options.hpp"
#include "runtime/ports/http/pages/json_body.hpp"
#include "runtime/ports/http/pages/keyspace_lookup.hpp"
#include "runtime/ports/http/pages/kv_json.hpp"
#include "runtime/ports/http/pages/pages.hpp"
#include "runtime/shards/shard_scope.hpp"

#include <array>
#include <random>

namespace quorate::pages {

namespace {

using namespace kvs;

/// The store whose leases a request means.
struct lease_store {
  const edge_backend* machine = nullptr;
  std::string key = {};    ///< in a keyspace: selects the routing key; empty in a list of whole shards
  std::string owner = {};  ///< in a keyspace: set if the user may see only their own leases
};

/// Fills in `out`, or returns the response.
std::optional<page_result> find_lease_store(const page_request& asked, const edge_backend& node, bool is_list,
                                            lease_store& out) {
  out.machine = &node;
  if (asked.keyspace.empty())
    return std::nullopt;
  auto found = find_keyspace(asked, node);
  const auto* known = std::get_if<found_keyspace>(&found);
  if (known == nullptr)
    return std::get<page_result>(std::move(found));
  // The level may have just been raised.
  if (known->view->record->level() < tagged_leases_level)
    return asked.keyspace_lookup ? page_result{error_answer(http_error::cross_shard, no_leases_in_keyspaces)}
                                 : page_result{look_up_keyspaces{true}};
  const auto* key = asked.query.find("key");
  if (key == nullptr && !is_list)
    return error_answer(http_error::cross_shard, lease_needs_key);
  if (key != nullptr && (key->empty() || key->size() > key_bytes_max))
    return error_answer(http_error::bad_parameter,
                        "The parameter \"key\" must have 1 to " + std::to_string(key_bytes_max) + " bytes.");
  const auto& machine = known->entry->settings.machine();
  out.machine = &backend_of_keyspace(machine);
  out.key = key != nullptr ? *key : "";
  std::array all_keys{
      access_need{access_verb::read, out.machine->services ? key_value_service : service_id{0}}};
  place_in_keyspace(all_keys, asked.keyspace, machine);
  if (known->view->rules->refuse(asked.who, all_keys))
    out.owner = owner_name(asked.who);
  return std::nullopt;
}

page_result lease_request_of(msg::Command command, const page_request& asked, const edge_backend& node) {
  lease_store store;
  if (auto response = find_lease_store(asked, node, false, store))
    return std::move(*response);
  command.set_lease_key(store.key);
  client_request r;
  r.kind = request_kind::write;
  r.key = std::move(store.key);
  r.body = bytes_for(key_value_service, command.SerializeAsString(), *store.machine);
  return r;
}

http_answer leases_of_all_shards(std::string_view body) {
  const auto responses = split_responses(body);
  if (!responses)
    return unreadable_answer();
  // Protobuf joins the lists of concatenated messages.
  std::string joined;
  for (const auto response : *responses)
    joined += response;
  return leases_answer(joined, {});
}

/// The lease in the path. \returns what is wrong
std::optional<http_answer> read_id(const page_request& asked, std::int64_t& id) {
  if (encoding::parse_number(asked.name, id) && id > 0)
    return std::nullopt;
  return error_answer(http_error::bad_parameter, "The lease ID must be a positive integer.");
}

/// An id that nobody has drawn. Here and not in the state machine, which must come to the same on all nodes. Who asks again under an
/// idempotency key means the same lease.
std::int64_t draw_id(const page_request& asked) {
  static thread_local std::mt19937_64 drawn{std::random_device{}()};
  const auto key = asked.fields.idempotency_key;
  const auto random = [&] { return key.empty() ? drawn() : hash_bytes(hash_bytes(1, asked.who.name), key); };
  // Below 2^53: many readers of JSON know no larger whole numbers.
  return static_cast<std::int64_t>(random() >> 11 | std::uint64_t{1} << 32);
}

void append_lease(std::string& out, const msg::LeaseAnswer& lease) {
  out += R"({"id":)" + std::to_string(lease.id()) + R"(,"ttl_ms":)" + std::to_string(lease.ttl_ms());
  if (lease.granted_ms() > 0)
    out += R"(,"granted_ms":)" + std::to_string(lease.granted_ms());
  if (lease.keys_size() > 0) {
    out += R"(,"keys":[)";
    auto first = true;
    for (const auto& key : lease.keys()) {
      out += std::exchange(first, false) ? "{" : ",{";
      append_bytes_field(out, "key", key);
      out += '}';
    }
    out += ']';
  }
  if (!lease.routing_key().empty())
    append_bytes_field(out += ',', "routing_key", lease.routing_key());
  out += '}';
}

}  // namespace

page_result post_lease(const page_request& asked, const edge_backend& node) {
  const auto given = parse_json_body(asked.body);
  if (given.is_discarded())
    return body_error_answer(json_fault_of(asked.body));
  if (!given.is_object() || !given.contains("ttl_ms") || !given["ttl_ms"].is_number_integer() ||
      given.size() != 1 + (given.contains("id") ? 1u : 0u) ||
      (given.contains("id") &&
       (!given["id"].is_number_unsigned() || given["id"].get<std::uint64_t>() > INT64_MAX)))
    return error_answer(http_error::wrong_field,
                        R"(The body must be {"ttl_ms":<milliseconds>}, with an optional "id".)");
  const auto& ttl = given["ttl_ms"];
  if (!ttl.is_number_unsigned() || ttl.get<std::uint64_t>() == 0 || ttl.get<std::uint64_t>() > ttl_ms_max)
    return error_answer(http_error::wrong_field,
                        "The field \"ttl_ms\" must be from 1 to " + std::to_string(ttl_ms_max) + ".");
  msg::Command command;
  command.mutable_grant()->set_ttl_ms(ttl.get<std::int64_t>());
  command.mutable_grant()->set_id(given.contains("id") ? given["id"].get<std::int64_t>() : draw_id(asked));
  return lease_request_of(std::move(command), asked, node);
}

page_result renew_lease(const page_request& asked, const edge_backend& node) {
  std::int64_t id = 0;
  if (auto wrong = read_id(asked, id))
    return std::move(*wrong);
  msg::Command command;
  command.mutable_keep_alive()->add_ids(id);
  return lease_request_of(std::move(command), asked, node);
}

http_answer lease_answer(std::string_view body, std::string_view) {
  msg::Answer answer;
  if (!answer.ParseFromArray(body.data(), static_cast<int>(body.size())))
    return unreadable_answer();
  http_answer out;
  if (answer.has_leases() && (answer.leases().list_size() != 1 || answer.leases().list(0).ttl_ms() == 0))
    return error_answer(http_error::no_such_lease, "The lease has expired or does not exist.");
  append_lease(out.body, answer.has_leases() ? answer.leases().list(0) : answer.lease());
  return out;
}

page_result delete_lease(const page_request& asked, const edge_backend& node) {
  std::int64_t id = 0;
  if (auto wrong = read_id(asked, id))
    return std::move(*wrong);
  msg::Command command;
  command.mutable_revoke()->set_id(id);
  return lease_request_of(std::move(command), asked, node);
}

http_answer revoked_answer(std::string_view body, std::string_view) {
  msg::Answer answer;
  if (!answer.ParseFromArray(body.data(), static_cast<int>(body.size())))
    return unreadable_answer();
  http_answer out;
  out.body = R"({"deleted":)" + std::to_string(answer.delete_range().deleted()) + R"(,"revision":)" +
             std::to_string(answer.revision()) + "}";
  return out;
}

page_result get_leases(const page_request& asked, const edge_backend& node) {
  std::int64_t id = 0;
  if (!asked.name.empty())
    if (auto wrong = read_id(asked, id))
      return std::move(*wrong);
  lease_store store;
  if (auto response = find_lease_store(asked, node, id == 0, store))
    return std::move(*response);
  msg::Query q;
  if (!asked.keyspace.empty())
    q.mutable_lease()->set_lease_key(store.key);
  q.mutable_lease()->set_owner(store.owner);
  q.mutable_lease()->set_id(id);
  q.mutable_lease()->set_keys(id != 0);
  client_request r;
  if (auto wrong = read_consistency(asked.query, r.kind))
    return std::move(*wrong);
  r.body = bytes_for(key_value_service, q.SerializeAsString(), *store.machine);
  r.key = store.key;
  if (!asked.keyspace.empty() && store.key.empty() && asked.query.find("shard") == nullptr)
    return own_request{std::move(r), leases_of_all_shards};
  return r;
}

http_answer leases_answer(std::string_view body, std::string_view) {
  msg::LeaseAnswers answer;
  if (!answer.ParseFromArray(body.data(), static_cast<int>(body.size())))
    return unreadable_answer();
  http_answer out;
  out.body = R"({"leases":[)";
  auto first = true;
  for (const auto& one : answer.list()) {
    out.body += std::exchange(first, false) ? "" : ",";
    append_lease(out.body, one);
  }
  out.body += "]}";
  return out;
}

http_answer one_lease_answer(std::string_view body, std::string_view) {
  msg::LeaseAnswers answer;
  if (!answer.ParseFromArray(body.data(), static_cast<int>(body.size())) || answer.list_size() != 1)
    return unreadable_answer();
  if (answer.list(0).ttl_ms() < 0)
    return error_answer(http_error::no_such_lease, "The lease has expired or does not exist.");
  http_answer out;
  append_lease(out.body, answer.list(0));
  return out;
}

}  // namespace quorate::pages
