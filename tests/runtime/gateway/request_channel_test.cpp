// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/ports/gateway/request_channel.hpp"

#include "runtime/access/access.pb.h"
#include "runtime/messages/query_notice.hpp"
#include "runtime/messages/traffic_counts.hpp"

#include <doctest/doctest.h>

#include <future>
#include <set>
#include <thread>

namespace quorate::testing::request_channel_test {

namespace {

using namespace std::chrono_literals;

/// What the client of one request does and sees.
struct caller {
  std::string certificate = {};
  bool is_gone = false;
  std::size_t missing_room = 0;  ///< for the next response
  std::vector<client_reply> replies = {};
  std::vector<denial_reason> denials = {};

  [[nodiscard]] std::optional<errc> code() const {
    return replies.size() == 1 ? std::optional{replies[0].code} : std::nullopt;
  }
};

class origin final : public request_origin {
public:
  explicit origin(caller& client) : client_(client) {}

  void respond(request_result& result) override {
    if (result.may_wait && client_.missing_room > 0)
      result.missing_room = std::exchange(client_.missing_room, 0);
    else
      client_.replies.push_back(result.reply);
  }
  [[nodiscard]] bool is_gone() const override { return client_.is_gone; }
  [[nodiscard]] request_source source() const override { return {"10.0.0.1", "TEST", "/x"}; }
  [[nodiscard]] bool authenticate(request_guard& guard) const override {
    // Like a token, it is ignored without access control.
    return guard.authenticate({.certificate = guard.enforced() ? std::string_view{client_.certificate} : ""});
  }
  void deny(const denial& why) override { client_.denials.push_back(why.reason); }
  [[nodiscard]] payload result_query(const client_request&, const payload& answer) const override {
    return payload{"again " + std::string{answer.view()}};
  }

private:
  caller& client_;
};

/// A channel whose node, thread and clock the test plays.
struct port {
  explicit port(channel_settings settings = {})
      : channel(std::move(settings),
                {[this](std::vector<client_request> list) {
                   ++batches;
                   std::ranges::move(list, std::back_inserter(sent));
                 },
                 access, [](const feed_subscribe&) {},
                 [this](feed_credit credit) { credits.push_back(credit); }},
                {[this](std::function<void()> action) { posted.push_back(std::move(action)); },
                 [this](duration, std::function<void()> action) { timer = std::move(action); },
                 [this] { return now; }}) {}

  caller& submit(request_kind kind, const std::string& user = {}, std::string body = "x") {
    client_request request;
    request.kind = kind;
    request.body = payload{std::move(body)};
    request.who.name = user;
    request.timeout = 5s;
    auto& client = callers.emplace_back();
    submit_options how{std::make_shared<audit_entry>(), kind == request_kind::write};
    channel.submit(std::move(request), std::make_unique<origin>(client), std::move(how));
    return client;
  }

  caller& execute(const std::string& certificate) {
    client_request request;
    request.idempotency = "\nonce";
    request.timeout = 5s;
    auto& client = callers.emplace_back(caller{certificate});
    channel.execute(std::move(request), std::make_unique<origin>(client));
    return client;
  }

  /// Ends a turn after `delay`, and returns what has reached the node.
  std::vector<client_request> turn(duration delay = {}) {
    now += delay;
    if (delay > duration{} && timer)
      std::exchange(timer, nullptr)();
    for (const auto& action : std::exchange(posted, {}))
      action();
    channel.flush();
    return std::exchange(sent, {});
  }

  client_request only_request(duration delay = {}) {
    auto list = turn(delay);
    REQUIRE(list.size() == 1);
    return std::move(list[0]);
  }

  void answer(const client_request& request, errc code = errc::ok, std::string body = {}) {
    channel.deliver({{request.id, code, payload{std::move(body)}}});
  }

  time_point now = 1h;
  shared_rules rules = std::make_shared<access_rules>(false);
  std::vector<std::string> outcomes;
  std::shared_ptr<access_control> access =
      std::make_shared<access_control>(access_control_setup{.rules = [this] { return rules; },
                                                            .audit =
                                                                [this](const audit_entry& entry) {
                                                                  outcomes.push_back(entry.outcome);
                                                                  return true;
                                                                }});
  std::deque<caller> callers;
  std::vector<client_request> sent;
  std::size_t batches = 0;
  std::vector<feed_credit> credits;
  std::vector<std::function<void()>> posted;
  std::function<void()> timer;
  request_channel channel;
};

channel_settings queueing(std::size_t in_flight_max, std::size_t bytes_max = 1 << 20) {
  return {.limits = {in_flight_max, bytes_max}, .queues_requests = true, .repeats_reads = true};
}

}  // namespace

TEST_CASE("the requests of a turn form one batch, and each reply reaches its client once") {
  port p;
  const auto& writer = p.submit(request_kind::write);
  const auto& reader = p.submit(request_kind::read);
  const auto sent = p.turn();
  REQUIRE(sent.size() == 2);
  CHECK(p.batches == 1);
  p.answer(sent[1], errc::ok, "value");
  p.answer(sent[0], errc::disk_full);
  p.answer(sent[0], errc::ok);
  CHECK(writer.code() == errc::disk_full);
  CHECK(reader.replies.at(0).body.view() == "value");
  CHECK(p.outcomes == std::vector<std::string>{"ok", "disk_full"});
  CHECK(p.channel.bytes() == 0);
  http_traffic counts;
  p.channel.writes()->copy_to(counts, p.now, false);
  CHECK(counts.commands == std::map<errc, std::uint64_t>{{errc::disk_full, 1}});
}

TEST_CASE("a port without a queue refuses beyond its slots, and one user cannot take them all") {
  port p{{.limits = {16, 1000}}};
  for (auto i = 0; i < 16; ++i)
    p.submit(request_kind::write, "user/a");
  const auto& other = p.submit(request_kind::write, "user/b");
  const auto& reader = p.submit(request_kind::read, "user/a");
  const auto& large = p.submit(request_kind::read, "user/a", std::string(900, 'x'));
  CHECK(p.turn().size() == 16);
  CHECK(p.callers[14].code() == errc::overloaded);
  CHECK(large.code() == errc::overloaded);
  CHECK(other.replies.empty());
  CHECK(reader.replies.empty());
  CHECK(p.channel.refused() == 3);
}

TEST_CASE("calls of pools take no slots of writes, are not metered as writes, and are never sent again") {
  port p{queueing(1)};
  client_request call;
  call.for_pool = true;
  auto& client = p.callers.emplace_back();
  p.channel.execute(std::move(call), std::make_unique<origin>(client));
  p.submit(request_kind::write);
  const auto sent = p.turn();
  REQUIRE(sent.size() == 2);
  p.answer(sent[0], errc::overloaded);
  CHECK(client.code() == errc::overloaded);
  CHECK(p.turn(1s).empty());
  http_traffic counts;
  p.channel.writes()->copy_to(counts, p.now, false);
  CHECK(counts.commands.empty());
}

TEST_CASE("a queued request is sent in its turn, unless it has expired or its client is gone") {
  port p{queueing(1)};
  p.submit(request_kind::write, {}, "first");
  const auto& expires = p.submit(request_kind::write);
  const auto first = p.only_request(3s);
  p.submit(request_kind::write).is_gone = true;
  const auto& waits = p.submit(request_kind::write, {}, "last");
  CHECK(p.turn(3s).empty());
  p.answer(first);
  const auto last = p.only_request();
  CHECK(last.body.view() == "last");
  CHECK(last.timeout == 2s);
  CHECK(expires.code() == errc::overloaded);
  p.answer(last);
  CHECK(waits.code() == errc::ok);
  CHECK(p.outcomes.size() == 4);
}

TEST_CASE("queued requests count against the budget, even without a body") {
  port p{queueing(1, 10 * request_channel::waiting_bytes)};
  for (auto i = 0; i < 20; ++i)
    p.submit(request_kind::read, {}, "");
  CHECK(p.turn().size() == 1);
  CHECK(p.channel.waiting() == 10);
  CHECK(p.channel.refused() == 9);
}

TEST_CASE("a read that finds no memory is repeated until its deadline") {
  auto settings = queueing(8);
  settings.answers = std::make_shared<answer_budget>(8 << 20);
  port p{settings};
  auto& reader = p.submit(request_kind::read);
  p.answer(p.only_request(), errc::overloaded, "no memory");
  auto full = answer_lease::take(settings.answers, 7 << 20);
  CHECK(p.turn(1s).empty());
  SUBCASE("the memory comes back, but the first response is too large") {
    full = answer_lease::take(settings.answers, 1 << 20);
    reader.missing_room = 8 << 20;
    p.answer(p.only_request(1s), errc::ok, "dropped");
    CHECK(p.turn(1s).empty());
    full.reset();
    p.answer(p.only_request(1s), errc::ok, "value");
    CHECK(reader.replies.at(0).body.view() == "value");
  }
  SUBCASE("it does not") {
    CHECK(p.turn(4s).empty());
    CHECK(reader.code() == errc::overloaded);
    CHECK(reader.replies.at(0).body.view() == "no memory");
  }
  CHECK(p.outcomes.size() == 1);
  CHECK(p.channel.bytes() == 0);
}

TEST_CASE("a command is sent again only if the node has refused it on arrival") {
  port p{queueing(8)};
  const auto& writer = p.submit(request_kind::write);
  p.answer(p.only_request(), errc::overloaded, "full");
  p.channel.deliver({{.id = p.only_request(1s).id, .code = errc::overloaded, .body = {}, .routed = p.now}});
  CHECK(writer.code() == errc::overloaded);
  const auto& reader = p.submit(request_kind::read);
  p.channel.deliver({{p.only_request().id, errc::overloaded, query_notice::deadline_error()}});
  CHECK(reader.code() == errc::overloaded);
  CHECK(p.turn(1s).empty());
}

TEST_CASE("an executed command whose answer has to be rebuilt is never reported as refused") {
  port p{{.limits = {1, 1000}}};
  p.submit(request_kind::read);
  const auto occupied = p.only_request();
  const auto& writer = p.submit(request_kind::write, "user/a");
  p.channel.deliver({{p.only_request().id, errc::ok, payload{"7"}, {}, true}});
  p.channel.stop();
  CHECK(p.turn().empty());
  p.answer(occupied);
  const auto query = p.only_request();
  CHECK(query.kind == request_kind::read);
  CHECK(query.body.view() == "again 7");
  CHECK(query.who.name == "user/a");
  for (const auto code : {errc::ok, errc::overloaded, errc::forbidden, errc::no_quorum, errc::compacted}) {
    const std::string name{to_string(code)};
    SUBCASE(name.c_str()) {
      p.answer(query, code, "whole");
      CHECK(writer.code() == (code == errc::ok ? errc::ok : errc::unknown_outcome));
      CHECK(p.outcomes == std::vector<std::string>{"ok", "ok"});
    }
  }
}

TEST_CASE("a request that arrives while access control is being switched on is checked again") {
  port p;
  const auto& admin = p.execute("user/admin");
  const auto& anonymous = p.execute("");
  for (const auto& request : p.turn())
    p.answer(request, errc::forbidden);
  const auto barrier = p.only_request();
  CHECK(barrier.about_users);
  SUBCASE("it is on") {
    p.rules = std::make_shared<access_rules>(true);
    p.answer(barrier);
    const auto again = p.only_request();
    CHECK(again.who.name == "user/admin");
    CHECK(again.idempotency == "user/admin\nonce");
    CHECK(anonymous.denials == std::vector{denial_reason::no_credentials});
    p.answer(again, errc::forbidden);
    p.answer(p.only_request());
  }
  SUBCASE("the replicas had another reason") {
    p.answer(barrier);
  }
  CHECK(admin.code() == errc::forbidden);
  CHECK(p.turn().empty());
}

TEST_CASE("a request whose user changes on its way is checked again") {
  port p;
  p.rules = std::make_shared<access_rules>(true);
  const auto& admin = p.execute("user/admin");
  const auto first = p.only_request();
  p.answer(first, errc::forbidden);
  const auto barrier = p.only_request();

  access::Change change;
  change.mutable_set_user()->set_name("admin");
  change.mutable_set_user()->set_password("a new hash");
  auto changed = std::make_shared<access_rules>(*p.rules);
  store_batch writes;
  REQUIRE(changed->change(first.who, change.SerializeAsString(), log_index{1}, 7, writes).code == errc::ok);
  p.rules = changed;
  p.answer(barrier);

  const auto again = p.only_request();
  CHECK(again.who.generation != first.who.generation);
  p.answer(again);
  CHECK(admin.code() == errc::ok);
}

TEST_CASE("checks that wait for current rules share few queries, each sent after its waiters arrived") {
  port p{{.limits = {1, 1000}}};
  std::size_t resumed = 0;
  std::vector<client_request> queries;
  for (auto turn = 0; turn < 20; ++turn) {
    for (auto i = 0; i < 100; ++i)
      p.channel.checks().catch_up([&] { ++resumed; });
    std::ranges::move(p.turn(), std::back_inserter(queries));
  }
  REQUIRE(queries.size() == access_checker::catch_ups_max);
  p.answer(queries[0]);
  CHECK(resumed == 100);
  p.answer(p.only_request());
  CHECK(resumed == 100 + 100 * (20 - access_checker::catch_ups_max));
}

TEST_CASE("one user cannot take all streams, and a closed stream is stopped once") {
  port p{{.streams_max = 8}};
  std::size_t parts = 0;
  const auto open = [&](const std::string& user) {
    return p.channel.streams().open({.id = {}, .who = {user}}, [&](const feed_part&) { ++parts; });
  };
  const auto first = open("user/a").value_or(token{});
  while (open("user/a")) {
  }
  CHECK(p.channel.streams().size() == 7);
  CHECK(open("user/b"));
  for (auto i = 0; i < 2; ++i) {
    p.channel.streams().deliver({first, {}, errc::ok, {}});
    p.channel.streams().close(first);
  }
  CHECK(parts == 1);
  CHECK(p.credits.size() == 1);
}

TEST_CASE("under random load every request ends once, and no command that may have run is sent again") {
  for (std::uint64_t seed = 1; seed <= 50; ++seed) {
    CAPTURE(seed);
    prng random{seed};
    port p{queueing(8, 64 * request_channel::waiting_bytes)};
    std::vector<client_request> at_node;
    std::set<std::string> executed;
    for (auto step = 0; step < 400 || p.channel.waiting() + p.channel.in_flight() > 0; ++step) {
      REQUIRE(step < 10'000);
      for (auto count = step < 400 ? random.next() % 4 : 0; count > 0; --count)
        p.submit(random.chance(50) ? request_kind::write : request_kind::read,
                 random.chance(80) ? "user/a" : "user/b", std::to_string(p.callers.size()));
      if (random.chance(5) && !p.callers.empty())
        p.callers.back().is_gone = p.callers.back().replies.empty();
      std::ranges::move(p.turn(std::chrono::milliseconds{random.next() % 200}), std::back_inserter(at_node));
      std::erase_if(at_node, [&](const client_request& request) {
        if (random.chance(85))
          return false;
        const auto refuses = random.chance(30);
        const auto runs = !refuses && request.kind == request_kind::write;
        if (runs)
          REQUIRE(executed.emplace(request.body.view()).second);
        p.channel.deliver(
            {{request.id, refuses ? errc::overloaded : errc::ok, {}, {}, runs && random.chance(30)}});
        return true;
      });
    }
    p.turn();
    CHECK(p.channel.bytes() == 0);
    CHECK(p.outcomes.size() == p.callers.size());
    for (std::size_t i = 0; i < p.callers.size(); ++i) {
      const auto& client = p.callers[i];
      REQUIRE(client.replies.size() == (client.is_gone ? 0 : 1));
      if (client.code() == errc::overloaded)
        REQUIRE_FALSE(executed.contains(std::to_string(i)));
    }
  }
}

TEST_CASE("a password that outdated rules reject is not called wrong, however long its check takes") {
  const port p;
  auto& access = *p.access;
  std::promise<std::function<void()>> posted;
  auto next_turn = posted.get_future();
  const port_thread thread{[&](std::function<void()> action) { posted.set_value(std::move(action)); },
                           nullptr, nullptr};
  access_checker checker{access, thread};

  const auto password = std::make_shared<password_check>();
  password->user = "unknown here";
  std::optional<denial> result;
  access.catch_up_ended(errc::overloaded, access_control::now());
  checker.verify(password, {}, [&](std::optional<denial> why) { result = std::move(why); });
  const denial wrong{denial_reason::wrong_credentials, ""};
  while (access.confirm(wrong, access_control::now()).reason == denial_reason::rules_outdated)
    std::this_thread::sleep_for(50ms);
  next_turn.get()();
  CHECK(result.value_or(wrong).reason == denial_reason::rules_outdated);
}

}  // namespace quorate::testing::request_channel_test
