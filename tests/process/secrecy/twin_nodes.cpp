// SPDX-License-Identifier: BSD-3-Clause
#include "tests/process/secrecy/twin_nodes.hpp"

#include "runtime/encoding/hex.hpp"

#include <cctype>
#include <thread>

namespace quorate::testing::secrecy {

namespace {

cluster_plan plan_with_actors(const certificates& certs) {
  const auto build = std::filesystem::path{node_runtime_path()}.parent_path().parent_path();
  node_place place;
  place.context.environment = {"BANK_PAYOUTS=1"};
  return {.nodes = 1,
          .more_spec = certs.spec(false, "  access = \"open\"\n  timeouts { request = 60s }\n"),
          .program = build / "tests/scenarios/actor_node/actor_node",
          .places = {place},
          .etcd = true};
}

std::string alice_role_json() {
  std::string grants;
  for (const auto* keyspace : {"", R"(,"keyspace":"open")"})
    for (const auto& grant : alice_grants) {
      const auto* verbs = !grant.write ? R"("read")" : !grant.read ? R"("write")" : R"("read","write")";
      grants.append(grants.empty() ? "" : ",").append(R"({"verbs":[)").append(verbs);
      grants.append(R"(],"service":")").append(std::to_string(grant.service));
      grants.append(R"(","prefix":")").append(grant.prefix).append("\"").append(keyspace).append("}");
    }
  return R"({"grants":[)" + grants + "]}";
}

}  // namespace

std::string url_encoded(std::string_view text) {
  std::string out;
  for (const auto& c : text)
    out += std::isalnum(static_cast<unsigned char>(c)) != 0 ? std::string(1, c)
                                                            : "%" + encoding::to_hex({&c, 1});
  return out;
}

twin_node::twin_node(const certificates& certs)
    : cluster_(plan_with_actors(certs)), http_(cluster_.client(1, response_timeout)) {
  if (!cluster_.start(response_timeout))
    throw std::logic_error{cluster_.report()};
}

http_reply twin_node::request(const std::string& user, std::string_view method, const std::string& target,
                              const std::string& body, const std::string& fields) {
  const auto credentials = tokens_.contains(user) ? "Authorization: Bearer " + token(user) + "\r\n" : "";
  auto reply =
      http_.raw(std::string{method} + " " + target + " HTTP/1.1\r\nHost: localhost\r\n" + credentials +
                fields + "Content-Length: " + std::to_string(body.size()) + "\r\n\r\n" + body);
  if (!reply)
    throw std::logic_error{"no response to " + target + "\n" + cluster_.report()};
  return std::move(*reply);
}

std::string twin_node::administer(std::string_view method, const std::string& target,
                                  const std::string& body) {
  auto reply = request("admin", method, target, body);
  if (reply.status != 200)
    throw std::logic_error{target + ": " + reply.body};
  return std::move(reply.body);
}

void twin_node::add_users() {
  administer("PUT", "/access/roles/limited", alice_role_json());
  administer("PUT", "/access/users/alice", R"({"roles":["limited"]})");
  administer("PUT", "/access/users/bob", R"({"roles":["writer"]})");
  for (const std::string user : {"alice", "bob", "admin"}) {
    const auto created = administer("POST", "/access/tokens", R"({"user":")" + user + "\"}");
    const auto begin = created.find("qt_");
    tokens_[user] = created.substr(begin, created.find('"', begin) - begin);
  }
  administer("PUT", "/access/mode", R"({"mode":"users"})");
  for (const std::string path : {"/keyspaces/open", "/keyspaces/closed"})
    administer("PUT", path,
               R"({"machine":"services","replicas":1,"shards":)" + std::to_string(keyspace_shards) + "}");
  // A list of all keys needs every shard.
  const auto deadline = std::chrono::steady_clock::now() + response_timeout;
  for (const auto* target : {"/keyspaces/open/kv", "/keyspaces/closed/kv"})
    while (request("admin", "GET", target, "").status != 200) {
      if (std::chrono::steady_clock::now() > deadline)
        throw std::logic_error{"the keyspaces have not started\n" + cluster_.report()};
      std::this_thread::sleep_for(std::chrono::milliseconds{20});
    }
}

raw_response twin_node::send(const std::string& user, const raw_request& r) {
  auto target = (r.keyspace.empty() ? "" : "/keyspaces/" + r.keyspace) + (r.is_query ? "/query" : "/command");
  if (!r.is_query || (!r.keyspace.empty() && !r.shard))
    target += "?key=" + url_encoded(r.key);
  if (r.shard)
    target += (r.is_query ? "?shard=" : "&shard=") + std::to_string(*r.shard);
  auto reply = request(user, "POST", target, r.body,
                       r.idempotency.empty() ? "" : "Idempotency-Key: " + r.idempotency + "\r\n");
  return {reply.status == 200, std::move(reply.body)};
}

}  // namespace quorate::testing::secrecy
