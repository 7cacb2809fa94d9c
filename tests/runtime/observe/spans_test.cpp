// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/encoding/trace_context.hpp"
#include "runtime/observe/span_export.hpp"
#include "runtime/observe/spans.hpp"

#include "actors/prng.hpp"

#include <doctest/doctest.h>
#include <nlohmann/json.hpp>

#include <arpa/inet.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

namespace quorate::spans_test {

namespace {

using namespace std::chrono_literals;

const std::string trace = "4bf92f3577b34da6a3ce929d0e0e4736";

/// A port of loopback that takes connections, and says what it is told to.
class listener {
public:
  listener() : fd_(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0)) {
    sockaddr_in at{};
    at.sin_family = AF_INET;
    at.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    REQUIRE(::bind(fd_, reinterpret_cast<const sockaddr*>(&at), sizeof at) == 0);
    REQUIRE(::listen(fd_, 8) == 0);
    socklen_t size = sizeof at;
    REQUIRE(::getsockname(fd_, reinterpret_cast<sockaddr*>(&at), &size) == 0);
    port_ = ntohs(at.sin_port);
  }
  ~listener() { ::close(fd_); }
  listener(const listener&) = delete;
  listener& operator=(const listener&) = delete;

  [[nodiscard]] collector_place place() const { return {"127.0.0.1", std::to_string(port_), "/v1/traces"}; }
  /// One request, whole; answered.
  [[nodiscard]] std::string take(std::string_view answer) const {
    const auto one = ::accept(fd_, nullptr, nullptr);
    REQUIRE(one >= 0);
    std::string all;
    char some[4096];
    for (;;) {
      const auto got = ::recv(one, some, sizeof some, 0);
      if (got <= 0)
        break;
      all.append(some, static_cast<std::size_t>(got));
      const auto head = all.find("\r\n\r\n");
      const auto length = all.find("Content-Length: ");
      if (head != std::string::npos && all.size() - head - 4 >= std::stoul(all.substr(length + 16)))
        break;
    }
    CHECK(::send(one, answer.data(), answer.size(), MSG_NOSIGNAL) == static_cast<::ssize_t>(answer.size()));
    ::close(one);
    return all;
  }

private:
  int fd_;
  std::uint16_t port_ = 0;
};

}  // namespace

TEST_CASE("the stages of a request add up to its time, whatever was reached in which order") {
  prng random{3};
  for (int run = 0; run < 10'000; ++run) {
    const auto some = [&] { return time_point{static_cast<time_point::rep>(random.between(0, 1'000))}; };
    request_report r;
    r.began = some();
    r.ended = std::max(r.began, some());
    r.node = {some(), some(), some(), {}};
    std::optional<reached_stages> batch;
    if (random.chance(70))
      batch = reached_stages{some(), some(), some(), some(), some()};
    duration sum{};
    for (const auto& [name, took] : stages_of(r, batch)) {
      CHECK(took >= duration{0});
      sum += took;
    }
    CHECK(sum == r.ended - r.began);
  }
}

TEST_CASE("a slow disk and a slow member are told apart, and the latter by name") {
  stage_board board;
  const batch_id id{node_id{1}, boot_id{1}, 7};
  const auto mark = [&](batch_stage at, time_point when) { board.mark({id, at, {}}, when); };
  mark(batch_stage::proposed, 10ms);
  mark(batch_stage::saving, 11ms);
  mark(batch_stage::saved, 300ms);
  mark(batch_stage::saved, 999ms);  // again: the first one counts
  mark(batch_stage::delivered, 500ms);
  mark(batch_stage::executed, 501ms);
  board.waited(node_id{3}, 190ms, 500ms);
  request_report r;
  r.began = 9ms;
  r.node = {9ms, 10ms, 502ms, id};
  r.ended = 503ms;
  const auto stages = stages_of(r, board.find(id));
  const auto of = [&](std::string_view name) {
    for (const auto& [known, took] : stages)
      if (known == name)
        return took;
    return duration{-1};
  };
  CHECK(of("own disk") == 290ms);
  CHECK(of("majority") == 200ms);
  CHECK(of("executed") == 1ms);
  CHECK(board.awaited(300ms, 500ms) == node_id{3});
  CHECK(!board.awaited(10ms, 500ms));
  for (std::uint64_t i = 8; i < stage_board::batches_max; ++i)
    board.mark({{node_id{1}, boot_id{1}, i}, batch_stage::saved, {}}, 1ms);
  CHECK(!board.find(id));
  CHECK(!board.find({}));
}

TEST_CASE("the round trip to a leader does not count as disk time") {
  request_report r;
  r.began = 9ms;
  r.node = {9ms, 10ms, 313ms, {node_id{1}, boot_id{1}, 7}};
  r.ended = 314ms;
  const auto stages = stages_of(r, reached_stages{10ms, 310ms, 311ms, 312ms, 312ms});
  const auto longest = std::ranges::max(stages, {}, [](const auto& stage) { return stage.second; });
  CHECK(longest.first == "majority");
  CHECK(longest.second == 302ms);
}

TEST_CASE("a traceparent counts where it is well-formed") {
  const auto good = "00-" + trace + "-00f067aa0ba902b7-01";
  const auto read = read_traceparent(good);
  REQUIRE(read);
  CHECK(read->trace == trace);
  CHECK(read->parent == "00f067aa0ba902b7");
  CHECK(read->sampled);
  CHECK(!read_traceparent("00-" + trace + "-00f067aa0ba902b7-00")->sampled);
  CHECK(read_traceparent("01-" + trace + "-00f067aa0ba902b7-01-more"));
  for (const auto& bad :
       {std::string{}, good + "-x", "ff" + good.substr(2),
        "00-" + std::string(32, '0') + "-00f067aa0ba902b7-01",
        "00-" + trace + "-" + std::string(16, '0') + "-01",
        std::string{"00-4BF92F3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01"}, good.substr(1)})
    CHECK_MESSAGE(!read_traceparent(bad), bad);
  prng random{5};
  for (int i = 0; i < 20'000; ++i) {
    auto text = good;
    text[random.below(text.size())] = static_cast<char>(random.below(256));
    static_cast<void>(read_traceparent(text));
  }
}

TEST_CASE(
    "a collector gets spans in the form of OTLP, and one that hangs or refuses costs no more than spans") {
  const listener collector;
  request_report r;
  r.page = "POST /append_log";
  r.status = 200;
  r.who = "user/\"a\"";
  r.began = 5ms;
  r.ended = 9ms;
  r.trace = trace;
  r.parent = "00f067aa0ba902b7";
  const auto spans = spans_of(r, stages_of(r, std::nullopt), "n1", 1s);
  span_export out{collector.place(),
                  [](const std::vector<span>& list) { return otlp_text(list, "demo", "n1"); }};
  out.add(spans);
  const auto request = collector.take("HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\n{}");
  CHECK(request.starts_with("POST /v1/traces HTTP/1.1\r\n"));
  const auto body = nlohmann::json::parse(request.substr(request.find("\r\n\r\n") + 4));
  const auto& scope = body["resourceSpans"][0]["scopeSpans"][0];
  REQUIRE(scope["spans"].size() == spans.size());
  const auto& first = scope["spans"][0];
  CHECK(first["traceId"] == trace);
  CHECK(first["spanId"].get<std::string>().size() == 16);
  CHECK(first["parentSpanId"] == "00f067aa0ba902b7");
  CHECK(first["startTimeUnixNano"] == "1005000000");
  CHECK(first["endTimeUnixNano"] == "1009000000");
  CHECK(scope["spans"][1]["parentSpanId"] == first["spanId"]);
  CHECK(first["attributes"].back()["value"]["stringValue"] == r.who);
  CHECK(nlohmann::json::accept(otlp_text(spans, "\xff\n\\", "é")));

  // Nobody answers this one: what comes meanwhile waits, up to a limit.
  out.add(spans);
  for (int i = 0; i < 3'000; ++i)
    out.add(spans);
  CHECK(out.dropped() >= 3'000 * spans.size() - span_export::waiting_max - span_export::batch_max);
}

TEST_CASE("a collector's address has a port and a path") {
  const auto good = read_collector("http://[::1]:4318/v1/traces");
  REQUIRE(good);
  CHECK(good->host == "::1");
  CHECK(good->path == "/v1/traces");
  for (const auto* bad : {"", "127.0.0.1:4318/v1", "https://x:1/", "http://x/v1", "http://x:1", "http://:1/",
                          "http://x:a/", "http://x:1/a b", "http://x:123456/"})
    CHECK_MESSAGE(!read_collector(bad), bad);
}

TEST_CASE("requests of one trace and one batch have distinct spans, and votes appear under one of them") {
  request_report r;
  r.trace = trace;
  r.began = 5ms;
  r.ended = 9ms;
  r.node.batch = {node_id{1}, boot_id{1}, 7};
  kept_traces kept;
  std::vector<span> all;
  for (int i = 0; i < 3; ++i)
    for (auto& one : spans_of(r, stages_of(r, std::nullopt), "n1", 0s, kept.claim_votes(r)))
      all.push_back(std::move(one));
  for (const auto* voter : {"n2", "n3"}) {
    const auto vote =
        vote_span({trace, r.node.batch}, "n1", reached_stages{1ms, 2ms, 3ms, 4ms, 5ms}, voter, 0s);
    REQUIRE(vote);
    CHECK(vote->parent == all.front().id);
    all.push_back(*vote);
  }
  for (const auto& one : all)
    CHECK(std::ranges::count(all, one.id, &span::id) == 1);

  auto later = r;
  for (int i = 0; i < 5'000; ++i) {
    ++later.node.batch.number;
    later.began = later.ended + 1ms;
    later.ended = later.began + 1ms;
    CHECK(kept.claim_votes(later));
  }
  CHECK(!kept.claim_votes(r));
}

TEST_CASE("a server span has an integer status code, and a 5xx marks it as failed") {
  request_report r;
  r.page = "PUT /kv/{name}";
  r.trace = trace;
  for (const auto status : {404U, 503U}) {
    r.status = status;
    const auto body = nlohmann::json::parse(otlp_text(spans_of(r, {}, "n1", 0s), "demo", "n1"));
    const auto& first = body["resourceSpans"][0]["scopeSpans"][0]["spans"][0];
    std::map<std::string, nlohmann::json> attributes;
    for (const auto& one : first["attributes"])
      attributes[one["key"].get<std::string>()] = one["value"];
    CHECK(attributes["http.response.status_code"]["intValue"] == std::to_string(status));
    CHECK(attributes["http.request.method"]["stringValue"] == "PUT");
    CHECK(attributes["http.route"]["stringValue"] == "/kv/{name}");
    CHECK(!attributes.contains("enduser.id"));
    CHECK(first.value("/status/code"_json_pointer, 0) == (status == 503 ? 2 : 0));
  }
}

TEST_CASE("the last thousand traces are kept") {
  kept_traces all;
  for (int i = 0; i < 1'100; ++i)
    all.add({{std::to_string(i), "1", "", "x"}});
  CHECK(all.find("0").empty());
  CHECK(all.find("1099").size() == 1);
}

}  // namespace quorate::spans_test
