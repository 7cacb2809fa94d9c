// SPDX-License-Identifier: BSD-3-Clause
#include "tests/process/secrecy/http_calls.hpp"

#include "runtime/encoding/hex.hpp"
#include "runtime/machines/kv/kv.pb.h"
#include "runtime/ports/http/pages/pages.hpp"
#include "runtime/shards/shard_scope.hpp"
#include "tests/harness/process/plain_socket.hpp"
#include "tests/process/secrecy/exceptions.hpp"

#include <nlohmann/json.hpp>

#include <sstream>

namespace quorate::testing::secrecy {

namespace {

using nlohmann::json;

constexpr std::string_view keyspace_part = "/keyspaces/{keyspace}";

template <class Message>
json range_json(const Message& message) {
  if (message.range_end().empty())
    return {{"key", message.key()}};
  return {{"from", message.key()}, {"to", message.range_end()}};
}

json comparison_json(const kvs::msg::Compare& compare) {
  auto out = range_json(compare);
  out["is"] = std::array{"=", ">", "<", "!="}[static_cast<std::size_t>(compare.result()) % 4];
  if (compare.has_value())
    out["value"] = compare.value();
  else if (compare.has_lease())
    out["lease"] = compare.lease();
  else if (compare.has_version())
    out["version"] = compare.version();
  else if (compare.has_mod_revision())
    out["mod_revision"] = compare.mod_revision();
  else
    out["create_revision"] = compare.create_revision();
  return out;
}

json txn_json(const kvs::msg::Txn& txn);

json operation_json(const kvs::msg::Op& op) {
  if (op.has_txn())
    return {{"txn", txn_json(op.txn())}};
  if (const auto& put = op.put(); op.has_put())
    return {{"put",
             {{"key", put.key()},
              {"value", put.value()},
              {"lease", put.lease()},
              {"ttl_ms", put.ttl_ms()},
              {"previous", put.prev_kv()}}}};
  if (op.has_delete_range()) {
    auto fields = range_json(op.delete_range());
    fields["previous"] = op.delete_range().prev_kv();
    return {{"delete", fields}};
  }
  auto fields = range_json(op.range());
  fields.update({{"limit", op.range().limit()},
                 {"revision", op.range().revision()},
                 {"keys_only", op.range().keys_only()},
                 {"count_only", op.range().count_only()}});
  return {{"get", fields}};
}

json txn_json(const kvs::msg::Txn& txn) {
  auto out = json::object();
  for (const auto& compare : txn.compare())
    out["compare"].push_back(comparison_json(compare));
  for (const auto& op : txn.success())
    out["success"].push_back(operation_json(op));
  for (const auto& op : txn.failure())
    out["failure"].push_back(operation_json(op));
  return out;
}

/// A route's path without the keyspace.
std::string_view plain_path(const http_page& page) {
  const auto in_keyspace = page.right == page_right::content && page.path.starts_with(keyspace_part);
  return page.path.substr(in_keyspace ? keyspace_part.size() : 0);
}

class http_caller {
public:
  http_caller(twin_stores& twins, twin_nodes& nodes)
      : twins_(twins), nodes_(nodes), random_(twins.random()) {}

  /// Returns whether the request has succeeded.
  bool compare(const http_page& page, http_method method) {
    random_.begin_request();
    const auto path = plain_path(page);
    keyspace_ = !page.path.starts_with(keyspace_part) ? "" : random_.chance(85) ? "open" : "closed";
    auto target = random_path(page);
    run_key_ = path.starts_with("/workflows/") ? prepare_run(path) : std::optional<std::string>{};
    std::map<std::string_view, std::string> parameters;
    for (const auto name : page.parameters)
      if (const auto value = random_parameter(page, name)) {
        target.append(parameters.empty() ? "?" : "&").append(name).append("=").append(url_encoded(*value));
        parameters[name] = *value;
      }
    const auto body = method == http_method::put || method == http_method::post ? random_body(path) : "";
    const auto fields = random_header(path, method);
    const auto marker = "marker" + std::to_string(++requests_) + ".";
    const auto watched = parameters.contains("key") ? parameters["key"] : parameters["prefix"] + "m";
    const auto text = std::string{to_string(method)} + " " + target + " " + fields + body;
    const auto result = twins_.compare(text, [&](std::size_t twin) {
      if (page.kind == page_class::stream)
        return read_stream(twin, target, marker,
                           path == "/watch" ? put_request(watched, marker) : append_request(watched, marker));
      const auto reply = nodes_[twin].request("alice", to_string(method), target, body, fields);
      return comparable_http(path, reply.header + "\r\n" + reply.body);
    });
    // Equal responses are not enough here: the twins would also agree that the cut does not exist.
    if (page.right == page_right::backup && result.find(" 403 ") > result.find('\r'))
      throw std::logic_error{text + " has admitted a limited user: " + result};
    return result.find(" 200 ") < result.find('\r');
  }

private:
  /// Returns the key of a run. Half of them are new, since a run that has ended takes no signal.
  std::string prepare_run(std::string_view path) {
    auto key = random_.key(50);
    const auto post = [&](const std::string& rest) {
      const auto target = (keyspace_.empty() ? "" : "/keyspaces/" + keyspace_) + "/workflows/payout" + rest;
      const auto body = json{{"account", key}}.dump();
      twins_.compare(target + " " + body, [&](std::size_t twin) {
        return nodes_[twin].request("alice", "POST", target, body).body;
      });
    };
    if (random_.chance(50)) {
      key = "shop/" + random_.tag() + std::to_string(requests_);
      post("");
    }
    // The request would wait for its end.
    if (path.ends_with("/result"))
      post("/signals/GetBalance");
    return key;
  }

  std::string random_path(const http_page& page) {
    const auto path = plain_path(page);
    std::string target{page.path};
    const auto replace = [&](std::string_view part, const std::string& value) {
      if (const auto at = target.find(part); at != std::string::npos)
        target.replace(at, part.size(), url_encoded(value));
    };
    replace("{keyspace}", keyspace_);
    replace("{message}", random_.one_of(std::array{"Deposit", "GetBalance", "GetBalance", "Count"}));
    replace("{name}", path.starts_with("/leases")   ? std::to_string(random_.lease())
                      : path.starts_with("/actors") ? "bank"
                      : page.path.find("/workflows/") != std::string_view::npos ? "payout"
                      : path.starts_with("/cuts")                               ? "1"
                                                                                : random_.key(25));
    return target;
  }

  /// An unfamiliar parameter gets keys and revisions.
  std::optional<std::string> random_parameter(const http_page& page, std::string_view name) {
    const auto is_stream = page.kind == page_class::stream;
    const auto is_log = plain_path(page).starts_with("/log");
    const auto sometimes = [&](double percent, const std::string& value) {
      return random_.chance(percent) ? std::optional{value} : std::nullopt;
    };
    // These would make the result depend on time or on the cluster's identity.
    if (name == "timeout_ms" || name == "wait" || name == "keyspace_id")
      return std::nullopt;
    if (run_key_ && name == "key")
      return run_key_;
    if (run_key_ && name == "from")
      return sometimes(30, encoding::to_hex(random_.key(50)));
    if (run_key_ && name == "status")
      return sometimes(30, random_.one_of(std::array{"running", "stopped", "cancelled,completed"}));
    // A stream must reach its marker.
    if (name == "from" && (is_stream || is_log))
      return sometimes(85, is_log ? "0" : "2");
    if (name == "shard")
      return sometimes(is_stream ? 0 : 50, std::to_string(shard_of(random_.tag(), keyspace_shards)));
    if (name == "key" || name == "prefix")
      return sometimes(plain_path(page) == "/watch" ? 55 : 85, random_.key(25));
    if (name == "to")
      return sometimes(20, random_.range_end());
    if (name == "after") {
      const auto revision = std::to_string(random_.revision());
      return sometimes(25, revision + "." + encoding::to_hex(random_.key(50)));
    }
    if (name == "lease")
      return sometimes(40, std::to_string(random_.lease()));
    if (name == "ttl_ms")
      return sometimes(20, std::to_string(long_ttl));
    if (name == "revision" || name == "limit")
      return sometimes(25, std::to_string(random_.revision()));
    if (name == "consistency")
      return sometimes(10, "local");
    if (name == "previous" || name == "ordered" || name == "check" || name.ends_with("_only"))
      return sometimes(25, "true");
    return sometimes(20, random_.chance(70) ? random_.key(50) : std::to_string(random_.revision()));
  }

  std::string random_body(std::string_view path) {
    if (path == "/kv/{name}")
      return random_.value();
    auto body = json::object();
    if (path == "/txn") {
      kvs::msg::Txn txn;
      random_.fill(txn);
      body = txn_json(txn);
    } else if (path == "/append_log") {
      body = {{"key", random_.key(25)}, {"value", 1}};
    } else if (path == "/leases") {
      body = {{"id", random_.lease_to_grant()}, {"ttl_ms", long_ttl}};
    } else if (path.starts_with("/actors/")) {
      body["account"] = random_.key(25);
      if (random_.chance(30))
        body["amount"] = 1;
    } else if (run_key_) {
      body["account"] = *run_key_;
    } else if (path == "/compact") {
      body["revision"] = 2;
    } else if (path == "/log/trim") {
      body["before"] = 1;
    } else if (path == "/history") {
      body["revisions_max"] = 1'000;
    } else if (path.ends_with("/increment")) {
      body["by"] = 1;
    }
    return body.dump();
  }

  std::string random_header(std::string_view path, http_method method) {
    std::string fields;
    if (path == "/kv/{name}" && random_.chance(30)) {
      fields = random_.chance(50) ? "If-Match: " : "If-None-Match: ";
      fields += random_.chance(50) ? "*\r\n" : "\"" + std::to_string(random_.revision()) + "\"\r\n";
    }
    if (method != http_method::get && random_.chance(10))
      fields += "Idempotency-Key: " + twins_.idempotency_key() + "\r\n";
    return fields;
  }

  /// Returns the status line, and the events up to that of `last_write`, which contains `marker`.
  std::string read_stream(std::size_t twin, const std::string& target, const std::string& marker,
                          raw_request last_write) {
    plain_socket socket{nodes_[twin].cluster().http_port(1)};
    // HTTP/1.0 has no chunks, whose boundaries depend on timing.
    socket.send("GET " + target + " HTTP/1.0\r\nAuthorization: Bearer " + nodes_[twin].token("alice") +
                "\r\n\r\n");
    std::string received;
    const auto deadline = std::chrono::steady_clock::now() + response_timeout;
    const auto read_through = [&](const std::string& part, std::size_t from) {
      while (received.find(part, from) == std::string::npos) {
        if (std::chrono::steady_clock::now() > deadline)
          throw std::logic_error{"the stream " + target + " has stopped after: " + received};
        received += socket.receive(std::chrono::milliseconds{2});
      }
      return received.find(part, from);
    };
    const auto status_bytes = read_through("\r\n", 0);
    auto text = received.substr(0, status_bytes + 2);
    if (text.find(" 200 ") == std::string::npos)
      return text;
    last_write.keyspace = keyspace_;
    twins_.send_as_admin(twin, last_write);
    const auto end = read_through("\n", read_through(marker, 0));
    std::istringstream lines{received.substr(0, end)};
    for (std::string line; std::getline(lines, line);)
      if (line.starts_with("data:"))
        text += line + "\n";
    return text;
  }

  twin_stores& twins_;
  twin_nodes& nodes_;
  random_fields& random_;
  std::string keyspace_;                ///< of the current request
  std::optional<std::string> run_key_;  ///< of the current request, if that is for the workflow
  int requests_ = 0;
};

bool is_for_limited_users(const http_page& page, http_method method) {
  const auto path = plain_path(page);
  const auto is_lease = path.starts_with("/leases");
  // A worker needs all keys of an actor.
  if (path == "/actors/{name}/lease" || path == "/actors/{name}/consumer" ||
      path == "/workflows/{name}/tasks" || path == "/workflows/{name}/claim" ||
      path == "/workflows/{name}/wait")
    return false;
  // So does a reader of its queues.
  if (path.starts_with("/workflows/{name}/queue"))
    return false;
  // The twins have no pools, and a call reads no data.
  if (path == "/pools/{name}/{message}")
    return false;
  return page.right == page_right::content && path != "/compact" && path != "/log/trim" &&
         !(path == "/history" && method == http_method::put) &&
         !(path == "/leases" && method == http_method::get) && !(is_lease && path != page.path);
}

}  // namespace

std::string compare_http_calls(twin_stores& twins, twin_nodes& nodes) {
  http_caller caller{twins, nodes};
  std::map<std::string, bool> has_succeeded;
  const auto call_routes = [&](const std::function<bool(const http_page&, http_method)>& wanted) {
    for (const auto& page : http_pages())
      for (const auto method : {http_method::get, http_method::put, http_method::post, http_method::del}) {
        // Raw requests have a test of their own.
        const auto is_raw = plain_path(page) == "/command" || plain_path(page) == "/query";
        // Events carry the time, which differs between the twins. tests/scenarios/actor_admin_test.py checks their grants.
        const auto is_events = page.path.ends_with("/actors/{name}/events");
        if (!page.methods.has(method) || is_raw || is_events || !wanted(page, method))
          continue;
        const auto succeeded = caller.compare(page, method);
        if (is_for_limited_users(page, method))
          has_succeeded[std::string{to_string(method)}.append(" ").append(page.path)] |= succeeded;
      }
  };
  twins.run_round(1, [&] { call_routes(std::not_fn(is_for_limited_users)); });
  return repeat_until_covered(2, [&] {
    twins.run_round(10, [&] {
      call_routes([](const http_page& page, http_method method) {
        return is_for_limited_users(page, method) && page.kind != page_class::stream;
      });
    });
    // Outside the round, because the markers are also written to keys that alice may only read.
    for (int i = 0; i < 8; ++i)
      call_routes([](const http_page& page, http_method) { return page.kind == page_class::stream; });
    std::string missing;
    for (const auto& [route, succeeded] : has_succeeded)
      missing += succeeded ? "" : route + "; ";
    return missing;
  });
}

}  // namespace quorate::testing::secrecy
