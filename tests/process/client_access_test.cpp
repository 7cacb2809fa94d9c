// SPDX-License-Identifier: BSD-3-Clause
// Access control on the port of the C++ client. tests/scenarios/access_test.py covers HTTP.
#include "runtime/client/kv.hpp"
#include "runtime/machines/append_log_format.hpp"
#include "tests/built_files.hpp"
#include "tests/harness/process/certificates.hpp"
#include "tests/process/waiting.hpp"

#include <doctest/doctest.h>
#include <nlohmann/json.hpp>

#include <sys/stat.h>

#include <condition_variable>
#include <fstream>
#include <future>
#include <mutex>
#include <set>

namespace client_access_test {

namespace {

using namespace quorate;
using namespace std::chrono_literals;
namespace msg = kvs::msg;
using names = std::set<std::string>;

struct secured_node {
  secured_node() {
    REQUIRE(certs.start(cluster));
    set("roles/shop", R"({"grants":[{"verbs":["read","write"],"prefix":"shop/"}]})");
    set("roles/hr", R"({"grants":[{"verbs":["read","write"],"prefix":"hr/"}]})");
  }
  void set(const std::string& path, const std::string& body) const {
    REQUIRE(certs.curl(cluster, 1, "/access/" + path, {"-X", "PUT", "-d", body}) ==
            R"({"status":"success"})");
  }
  void add_user(const std::string& name, const std::string& settings) const {
    set("users/" + name, settings);
    REQUIRE(certs.change({"user", "processes", name}));
  }
  [[nodiscard]] client_options options(const std::string& identity) const {
    auto out = client_options::to("processes", "127.0.0.1:" + std::to_string(cluster.peer_port(1)),
                                  certs.file(identity));
    out.limits.deadline = 60s;
    return out;
  }
  [[nodiscard]] std::vector<nlohmann::json> audit(const std::string& principal,
                                                  const std::string& outcome) const {
    std::vector<nlohmann::json> lines;
    std::ifstream file{cluster.data(1) / "audit.log"};
    for (std::string text; std::getline(file, text) && !file.eof();)
      if (auto line = nlohmann::json::parse(text);
          line["principal"] == principal && line["outcome"] == outcome)
        lines.push_back(std::move(line));
    return lines;
  }
  /// Waits for such a line.
  [[nodiscard]] bool audits(const std::string& principal, const std::string& outcome) const {
    return testing::soon([&] { return !audit(principal, outcome).empty(); });
  }

  testing::certificates certs{testing::cli_program()};
  testing::process_cluster cluster{
      {.nodes = 1, .more_spec = certs.spec(true, "  audit { writes = true }\n")}};
};

errc submit(client& through, std::string key, payload body) {
  std::promise<errc> result;
  through.submit(std::move(key), std::move(body), [&](const client::answer& a) { result.set_value(a.code); });
  return result.get_future().get();
}

/// A request and the users who may send it.
template <class Message>
struct row {
  names allowed;
  std::function<void(Message&)> fill;
  errc refusal = errc::forbidden;  ///< for the others
};

const names write_all{"admin", "writer"};
const names read_all{"admin", "writer", "reader"};
const names write_shop{"admin", "writer", "shop", "laptop"};
const names read_shop{"admin", "writer", "reader", "shop", "laptop"};
const names all_users{"admin", "observer", "reader", "writer", "shop", "laptop", "hr", "idle"};

std::map<std::string, row<msg::Command>> command_rows() {
  return {
      {"put", {write_shop, [](auto& c) { c.mutable_put()->set_key("shop/a"); }}},
      {"delete_range", {write_shop, [](auto& c) { c.mutable_delete_range()->set_key("shop/a"); }}},
      {"txn",
       {write_shop, [](auto& c) { c.mutable_txn()->add_failure()->mutable_put()->set_key("shop/a"); }}},
      {"increment", {write_shop, [](auto& c) { c.mutable_increment()->set_key("shop/count"); }}},
      {"compact", {write_all, [](auto& c) { c.mutable_compact()->set_revision(1); }}},
      {"keep_history", {write_all, [](auto& c) { c.mutable_keep_history(); }}},
      {"advance", {{}, [](auto& c) { c.mutable_advance(); }, errc::invalid_command}},
      {"grant",
       {all_users,
        [](auto& c) {
          c.mutable_grant()->set_id(1);
          c.mutable_grant()->set_ttl(60);
        }}},
      {"revoke", {all_users, [](auto& c) { c.mutable_revoke()->set_id(1); }}},
      {"keep_alive", {all_users, [](auto& c) { c.mutable_keep_alive()->add_ids(1); }}},
      {"import_step", {{"admin"}, [](auto& c) { c.mutable_import_step(); }}},
  };
}

std::map<std::string, row<msg::Query>> query_rows() {
  msg::Command put;
  put.mutable_put()->set_key("shop/a");
  put.mutable_put()->set_prev_kv(true);
  return {
      {"range", {read_shop, [](auto& q) { q.mutable_range()->set_key("shop/a"); }}},
      {"txn",
       {read_shop, [](auto& q) { q.mutable_txn()->add_failure()->mutable_range()->set_key("shop/a"); }}},
      {"again", {read_shop, [put](auto& q) { q.mutable_again()->set_command(put.SerializeAsString()); }}},
      {"lease", {read_all, [](auto& q) { q.mutable_lease(); }}},
      {"hash", {read_all, [](auto& q) { q.mutable_hash(); }}},
      {"import_query", {{"admin"}, [](auto& q) { q.mutable_import_query(); }}},
      {"status",
       {{"admin", "writer", "reader", "shop", "laptop", "hr", "observer", "n1"},
        [](auto& q) { q.set_status(true); }}},
  };
}

/// Sends each kind of `Message` that the schema has, so a new kind needs a row.
template <class Message, class Send>
void check_rows(const std::map<std::string, row<Message>>& rows, const std::string& user, Send send) {
  const auto* kinds = Message::descriptor()->FindOneofByName("what");
  for (int i = 0; i < kinds->field_count(); ++i) {
    const std::string kind{kinds->field(i)->name()};
    CAPTURE(kind);
    REQUIRE(rows.contains(kind));
    Message message;
    rows.at(kind).fill(message);
    const auto& expected = rows.at(kind);
    CHECK((send(message.SerializeAsString()) != expected.refusal) == expected.allowed.contains(user));
  }
}

void check_table(const secured_node& node) {
  for (const std::string role : {"observer", "reader", "writer", "shop", "hr"})
    node.add_user(role, R"({"roles":[")" + role + R"("]})");
  node.add_user("idle", "{}");
  const auto token =
      nlohmann::json::parse(node.certs.curl(node.cluster, 1, "/access/tokens", {"-d", R"({"user":"shop"})"}));
  std::ofstream{node.certs.file("laptop.token")} << token.at("token").get<std::string>() << '\n';
  REQUIRE(::chmod(node.certs.file("laptop.token").c_str(), 0600) == 0);

  for (const std::string user :
       {"admin", "observer", "reader", "writer", "shop", "laptop", "hr", "idle", "n1"}) {
    CAPTURE(user);
    client through{node.options(user)};
    check_rows(command_rows(), user, [&](const std::string& bytes) {
      return submit(through, "", to_service(key_value_service, bytes));
    });
    check_rows(query_rows(), user,
               [&](const std::string& bytes) { return through.ask(key_value_service, bytes).code; });
    CHECK((submit(through, "shop/a", to_service(append_log_service, "1")) == errc::ok) ==
          write_shop.contains(user));
    CHECK((submit(through, trim_key(0), to_service(append_log_service, "")) != errc::forbidden) ==
          write_all.contains(user));
    CHECK((through.ask(append_log_service, encode(log_query{})).code == errc::ok) == read_all.contains(user));
  }

  node.add_user("disabled", R"({"roles":["admin"],"disabled":true})");
  REQUIRE(node.certs.change({"user", "processes", "unknown"}));
  for (const std::string user : {"disabled", "unknown"}) {
    client through{node.options(user)};
    CHECK_THROWS(through.check());
    CHECK(node.audits("user/" + user, "forbidden"));
  }
}

void check_audit(const secured_node& node) {
  const auto written = node.audit("user/shop", "ok");
  REQUIRE(!written.empty());
  CHECK(written.front()["address"] == "127.0.0.1");
  CHECK(written.front()["via"] == "certificate");
  CHECK(written.front()["keys"][0]["key"] == "shop/a");
  CHECK(written.back()["via"] == "token");
  // The two requests of an import.
  CHECK(node.audit("user/writer", "forbidden").size() == 2);
  // Reads are not audited here, but their denial is.
  node.add_user("spy", "{}");
  client spy{node.options("spy")};
  CHECK(kv{spy}.get("secret").code == errc::forbidden);
  REQUIRE(node.audits("user/spy", "forbidden"));
  CHECK(node.audit("user/spy", "forbidden").front()["reason"].get<std::string>().find("secret") !=
        std::string::npos);
}

void check_rate_limit(const secured_node& node) {
  node.add_user("hasty", R"({"roles":["writer"],"bytes_per_second":1})");
  client through{node.options("hasty")};
  REQUIRE(kv{through}.put("large", std::string(10'000, 'x')).ok());
  // The debt lasts for hours, and HTTP shares it.
  CHECK(node.certs.curl(node.cluster, 1, "/kv/large", {}, "hasty").find("rate_limited") != std::string::npos);
  const auto before = node.audit("user/hasty", "rate_limited").size();
  through.submit("a", to_service(append_log_service, "1"), [](const client::answer&) {});
  REQUIRE(testing::soon([&] { return node.audit("user/hasty", "rate_limited").size() > before; }));
  CHECK(node.audit("user/hasty", "rate_limited").back()["action"] == "command");
  CHECK(node.audit("user/hasty", "ok").size() == 1);
}

void check_streams(const secured_node& node) {
  node.add_user("watcher", R"({"roles":["shop","hr"]})");
  client admin{node.options("admin")};
  kv store{admin};
  const auto first = store.put("shop/first", "visible").value().revision();

  std::mutex mutex;
  std::condition_variable changed;
  std::string raw;
  std::vector<std::string> keys;
  auto end = errc::ok;
  const auto reached = [&](auto condition) {
    std::unique_lock lock{mutex};
    return changed.wait_for(lock, 60s, condition);
  };
  client through{node.options("watcher")};
  through.follow(key_value_service, static_cast<std::uint64_t>(first), [&](const feed_part& part) {
    const std::lock_guard lock{mutex};
    for (const auto& one : part.rows)
      raw += one.bytes.view();
    changed.notify_all();
  });
  auto range = kv::under("shop/");
  range.set_revision(first);
  const auto note_in = [&](errc& code) {
    return [&](const failure& why) {
      const std::lock_guard lock{mutex};
      code = why.code;
      changed.notify_all();
    };
  };
  const auto watch = kv{through}.watch(
      range,
      [&](const kv_watch::events& told) {
        const std::lock_guard lock{mutex};
        for (const auto& event : told.list)
          keys.push_back(event.kv().key());
        changed.notify_all();
      },
      note_in(end));
  // More than a stream's credit, which the node has to return for what it removes.
  for (int i = 0; i < 3; ++i)
    REQUIRE(store.put("hidden-key", "hidden-value" + std::string(200'000, 'x')).ok());
  REQUIRE(store.put("shop/last", "visible").ok());
  REQUIRE(reached([&] { return keys.size() == 2 && raw.find("shop/last") != std::string::npos; }));
  CHECK(reached([&] { return keys.back() == "shop/last" && raw.find("hidden") == std::string::npos; }));

  // The user keeps some keys, so a new subscription would succeed and show nothing.
  node.set("users/watcher", R"({"roles":["hr"]})");
  CHECK(reached([&] { return end != errc::ok; }));
  auto resumed_end = errc::ok;
  const auto resumed = kv{through}.watch(
      range, [](const auto&) {}, note_in(resumed_end));
  CHECK(reached([&] { return resumed_end == errc::forbidden; }));

  // The log's rows cannot be redacted.
  client limited{node.options("watcher")};
  limited.follow(append_log_service, 0, [](const feed_part& part) { CHECK(part.rows.empty()); });
  const auto log_denied = [&] {
    return std::ranges::any_of(node.audit("user/watcher", "forbidden"), [](const auto& line) {
      return line.contains("keys") && line.at("keys").at(0).at("service") == append_log_service;
    });
  };
  CHECK(testing::soon(log_denied));
}

}  // namespace

TEST_CASE("the port of the C++ client authorizes, audits and limits every kind of request") {
  secured_node node;
  INFO(node.cluster.report());
  check_table(node);
  check_audit(node);
  check_rate_limit(node);
  check_streams(node);
}

}  // namespace client_access_test
