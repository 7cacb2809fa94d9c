// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/ports/http/http_output.hpp"

#include "actors/prng.hpp"

#include <doctest/doctest.h>

using namespace quorate;
using namespace std::chrono_literals;

namespace http_output_test {

namespace {

constexpr std::string_view today = "Thu, 01 Jan 1970 00:00:00 GMT";
constexpr http_output::clock::time_point soon{1s};

http_answer ok(std::string body) {
  return {.body = std::move(body)};
}

/// Takes what comes next, up to so many bytes.
std::string take(http_output& from, std::size_t bytes) {
  std::string out;
  for (const auto& piece : from.next())
    out.append(static_cast<const char*>(piece.iov_base), piece.iov_len);
  out.resize(std::min(bytes, out.size()));
  from.taken(out.size());
  return out;
}

std::string take_all(http_output& from) {
  std::string out;
  while (from.unsent() > 0)
    out += take(from, from.unsent());
  return out;
}

}  // namespace

TEST_CASE("an answer's head says what the answer and the connection say") {
  http_output out;
  out.put(ok("{}"), {.date = today}, {}, soon);
  CHECK(take_all(out) ==
        "HTTP/1.1 200 OK\r\nDate: Thu, 01 Jan 1970 00:00:00 GMT\r\nContent-Type: application/json\r\n"
        "Content-Length: 2\r\n\r\n{}");
  http_answer refused;
  refused.status = 405;
  refused.retry = true;
  refused.allow = {http_method::get, http_method::options};
  out.put(refused, {.close = true, .say_keep_alive = true, .date = today}, {}, soon);
  CHECK(take_all(out) ==
        "HTTP/1.1 405 Method Not Allowed\r\nDate: Thu, 01 Jan 1970 00:00:00 GMT\r\n"
        "Content-Length: 0\r\nRetry-After: 1\r\nAllow: GET, OPTIONS\r\nConnection: close\r\n\r\n");
  out.put(ok("{}"), {.head_only = true, .say_keep_alive = true, .date = today}, {}, soon);
  CHECK(take_all(out).ends_with("Content-Length: 2\r\nConnection: keep-alive\r\n\r\n"));
  out.put_word_to_continue(soon);
  CHECK(take_all(out) == "HTTP/1.1 100 Continue\r\n\r\n");
}

TEST_CASE("bytes come out in their order, however much is taken at once, and are counted") {
  for (std::uint64_t seed = 1; seed <= 200; ++seed) {
    CAPTURE(seed);
    prng random{seed};
    http_output out;
    std::string wanted;
    std::string got;
    for (int step = 0; step < 60; ++step) {
      if (random.chance(50)) {
        const auto body = std::string(random.chance(20) ? random.below(50'000) : random.below(40),
                                      static_cast<char>('a' + step % 26));
        http_output alone;
        alone.put(ok(body), {.date = today}, {}, soon);
        wanted += take_all(alone);
        out.put(ok(body), {.date = today}, {}, soon);
      } else if (out.unsent() > 0) {
        got += take(out, 1 + random.below(30'000));
      }
      REQUIRE(got.size() + out.unsent() == wanted.size());
    }
    got += take_all(out);
    CHECK(got == wanted);
    CHECK(out.next().size() <= 1);
  }
}

TEST_CASE("a large answer has its lease until all of it is taken, and a small one gives it back at once") {
  const auto budget = std::make_shared<answer_budget>(100'000);
  const auto put = [&](http_output& out, std::size_t bytes) {
    auto lease = answer_lease::take(budget, bytes);
    REQUIRE(lease);
    out.put(ok(std::string(bytes, 'x')), {.date = today}, std::move(*lease), soon);
  };
  http_output out;
  put(out, 50);
  CHECK(budget->used() == 0);
  put(out, 40'000);
  put(out, 50'000);
  CHECK(budget->used() == 90'000);
  while (out.unsent() > 50'200)
    take(out, 1'000);
  while (out.unsent() > 1) {
    CHECK(budget->used() == 50'000);
    take(out, std::min<std::size_t>(out.unsent() - 1, 7'000));
  }
  take(out, 1);
  CHECK(budget->used() == 0);
  put(out, 60'000);
  out.clear();
  CHECK(out.unsent() == 0);
  CHECK(budget->used() == 0);
}

TEST_CASE("what comes next is due when the oldest of it is") {
  http_output out;
  out.put(ok("{}"), {.date = today}, {}, soon + 3s);
  CHECK(out.due() == soon + 3s);
  out.put(ok(std::string(20'000, 'x')), {.date = today}, {}, soon);
  CHECK(out.due() == soon + 3s);
  // What went before it lies with its head, and is gone with that.
  while (out.unsent() > 20'000)
    take(out, out.unsent() - 20'000);
  CHECK(out.due() == soon);
  take_all(out);
  out.put(ok("{}"), {.date = today}, {}, soon + 9s);
  CHECK(out.due() == soon + 9s);
}

}  // namespace http_output_test
