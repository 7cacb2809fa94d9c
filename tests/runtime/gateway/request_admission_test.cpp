// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/ports/gateway/request_admission.hpp"

#include "actors/prng.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <string>

using namespace quorate;

namespace request_admission_test {

namespace {

constexpr edge_id own{3};

client_request of(request_kind kind, std::size_t bytes = 0) {
  client_request r;
  r.kind = kind;
  r.body = payload{std::string(bytes, 'b')};
  return r;
}

struct fixture {
  explicit fixture(request_limits limits = {2, 100}) : edge(own, limits, budget) {}

  std::shared_ptr<answer_budget> budget = std::make_shared<answer_budget>(50);
  request_admission<std::string> edge;

  admission_verdict admit(request_kind kind, std::size_t bytes = 0, std::string from = "a") {
    return edge.admit(of(kind, bytes), std::move(from));
  }
};

}  // namespace

TEST_CASE("what is admitted has a name of its edge, waits for one answer, and is in one batch") {
  fixture f{{10, 100}};
  CHECK(f.edge.batch_empty());
  auto request = of(request_kind::write, 5);
  request.who.name = "carol";
  CHECK(f.edge.admit(std::move(request), "a") == admission_verdict::admitted);
  CHECK_FALSE(f.edge.batch_empty());
  CHECK(f.admit(request_kind::read, 1, "b") == admission_verdict::admitted);
  const auto batch = f.edge.take_batch();
  REQUIRE(batch.size() == 2);
  CHECK(f.edge.batch_empty());
  CHECK(f.edge.take_batch().empty());
  CHECK(batch[0].id != batch[1].id);
  CHECK(edge_of(batch[0].id) == own);
  CHECK(batch[0].who.name == "carol");
  CHECK(f.edge.in_flight() == 2);
  CHECK(f.edge.bytes() == 6);

  CHECK(f.edge.answered(batch[1].id) == "b");
  CHECK_FALSE(f.edge.answered(batch[1].id));
  CHECK_FALSE(f.edge.answered(token{batch[0].id.value + 100}));
  // The same number of another edge.
  CHECK_FALSE(f.edge.answered(request_token(edge_id{0}, batch[0].id.value & 0xff)));
  CHECK(f.edge.bytes() == 5);
  CHECK(f.edge.answered(batch[0].id) == "a");
  CHECK(f.edge.in_flight() == 0);
  CHECK(f.edge.bytes() == 0);
}

TEST_CASE("writes and reads have as much room each, and what is answered makes room") {
  fixture f;
  for (int i = 0; i < 2; ++i)
    CHECK(f.admit(request_kind::write) == admission_verdict::admitted);
  CHECK(f.admit(request_kind::write) == admission_verdict::too_many_requests);
  CHECK(f.admit(request_kind::read) == admission_verdict::admitted);
  CHECK(f.admit(request_kind::read_local) == admission_verdict::admitted);
  CHECK(f.admit(request_kind::read) == admission_verdict::too_many_requests);
  CHECK(f.admit(request_kind::read_local) == admission_verdict::too_many_requests);
  CHECK(f.edge.refused() == 3);
  const auto batch = f.edge.take_batch();
  REQUIRE(batch.size() == 4);
  // Room of the one kind is none for the other.
  CHECK(f.edge.answered(batch[3].id));
  CHECK(f.admit(request_kind::write) == admission_verdict::too_many_requests);
  CHECK(f.admit(request_kind::read) == admission_verdict::admitted);
  CHECK(f.edge.answered(batch[0].id));
  CHECK(f.admit(request_kind::write) == admission_verdict::admitted);
}

TEST_CASE("bodies count from their first byte until they are answered") {
  fixture f;
  f.edge.body_grew(0, 60);
  f.edge.body_grew(0, 40);
  CHECK_FALSE(f.edge.bytes_full());
  CHECK(f.admit(request_kind::write, 1) == admission_verdict::too_many_bytes);
  f.edge.body_grew(40, 41);
  CHECK(f.edge.bytes_full());
  // The one is given up, the other becomes a request.
  f.edge.body_grew(41, 0);
  f.edge.body_grew(60, 0);
  CHECK(f.edge.bytes() == 0);
  CHECK(f.admit(request_kind::write, 60) == admission_verdict::admitted);
  CHECK(f.admit(request_kind::write, 41) == admission_verdict::too_many_bytes);
  CHECK(f.admit(request_kind::write, 40) == admission_verdict::admitted);
  CHECK(f.edge.bytes() == 100);
  CHECK(f.edge.refused() == 2);
}

TEST_CASE("what was not admitted is neither named nor waited for") {
  fixture f;
  CHECK(f.admit(request_kind::write, 101) == admission_verdict::too_many_bytes);
  CHECK(f.edge.batch_empty());
  CHECK(f.edge.in_flight() == 0);
  CHECK(f.edge.bytes() == 0);
  f.edge.stop();
  CHECK(f.admit(request_kind::write) == admission_verdict::stopping);
  // That is no limit's doing.
  CHECK(f.edge.refused() == 1);
}

TEST_CASE("after a stop, what is in flight is still answered") {
  fixture f;
  CHECK(f.admit(request_kind::write, 7) == admission_verdict::admitted);
  f.edge.stop();
  CHECK(f.edge.stopping());
  const auto batch = f.edge.take_batch();
  REQUIRE(batch.size() == 1);
  CHECK(f.edge.answered(batch[0].id) == "a");
  CHECK(f.edge.bytes() == 0);
}

TEST_CASE("answers to reads have room as long as somebody has their lease") {
  fixture f;
  auto first = f.edge.lease(30);
  REQUIRE(first);
  CHECK_FALSE(f.edge.lease(21));
  CHECK(f.edge.refused() == 1);
  const auto second = f.edge.lease(20);
  CHECK(second);
  CHECK(f.budget->used() == 50);
  first.reset();
  CHECK(f.edge.lease(30));
  CHECK(f.edge.refused() == 1);
}

namespace {

/// Counts everything anew at each question.
struct dumb_twin {
  struct one {
    request_kind kind;
    std::size_t bytes;
    std::string from;
    bool answered = false;
  };
  request_limits limits;
  std::vector<one> admitted;
  std::vector<std::size_t> bodies;  ///< coming in
  bool stopped = false;

  [[nodiscard]] std::size_t waiting(bool reads) const {
    std::size_t n = 0;
    for (const auto& a : admitted)
      n += !a.answered && (a.kind != request_kind::write) == reads ? 1 : 0;
    return n;
  }
  [[nodiscard]] std::size_t bytes() const {
    std::size_t n = 0;
    for (const auto& a : admitted)
      n += a.answered ? 0 : a.bytes;
    for (const auto b : bodies)
      n += b;
    return n;
  }
  [[nodiscard]] admission_verdict verdict(request_kind kind, std::size_t size) const {
    if (stopped)
      return admission_verdict::stopping;
    if (waiting(kind != request_kind::write) >= limits.in_flight_max)
      return admission_verdict::too_many_requests;
    return bytes() + size > limits.bytes_max ? admission_verdict::too_many_bytes
                                             : admission_verdict::admitted;
  }
};

/// One edge beside its twin; a request's principal is its number, so that a mix-up shows.
void compare(std::uint64_t seed) {
  CAPTURE(seed);
  prng random{seed};
  const request_limits limits{random.between(1, 6), random.between(20, 200)};
  request_admission<std::string> edge{own, limits, std::make_shared<answer_budget>(1)};
  dumb_twin twin{limits, {}, {}, false};
  std::vector<token> names;  // by number
  std::uint64_t refused = 0;
  for (int step = 0; step < 300; ++step) {
    const auto what = random.below(100);
    if (what < 45) {
      const auto kind = static_cast<request_kind>(random.below(3));
      const auto bytes = random.below(40);
      auto request = of(kind, bytes);
      request.who.name = std::to_string(twin.admitted.size());
      const auto wanted = twin.verdict(kind, bytes);
      REQUIRE(edge.admit(std::move(request), std::to_string(twin.admitted.size())) == wanted);
      if (wanted == admission_verdict::admitted)
        twin.admitted.push_back({kind, bytes, std::to_string(twin.admitted.size())});
      else if (wanted != admission_verdict::stopping)
        ++refused;
    } else if (what < 55) {
      for (const auto& r : edge.take_batch()) {
        REQUIRE(r.who.name == std::to_string(names.size()));
        REQUIRE(std::ranges::find(names, r.id) == names.end());
        names.push_back(r.id);
      }
      REQUIRE(names.size() == twin.admitted.size());
    } else if (what < 80 && !names.empty()) {
      const auto number = random.below(names.size());
      auto& one = twin.admitted[number];
      const auto from = edge.answered(names[number]);
      REQUIRE(from.has_value() == !one.answered);
      if (from)
        REQUIRE(*from == one.from);
      one.answered = true;
    } else if (what < 90) {
      twin.bodies.push_back(random.below(30));
      edge.body_grew(0, twin.bodies.back());
    } else if (what < 99 && !twin.bodies.empty()) {
      auto& body = twin.bodies[random.below(twin.bodies.size())];
      const auto now = random.chance(50) ? 0 : body + random.below(10);
      edge.body_grew(body, now);
      body = now;
    } else if (random.chance(10)) {
      edge.stop();
      twin.stopped = true;
    }
    REQUIRE(edge.in_flight() == twin.waiting(true) + twin.waiting(false));
    REQUIRE(edge.bytes() == twin.bytes());
    REQUIRE(edge.bytes_full() == (twin.bytes() > limits.bytes_max));
    REQUIRE(edge.refused() == refused);
  }
}

}  // namespace

TEST_CASE("an admission that counts as it goes along agrees with one that counts everything anew") {
  for (std::uint64_t seed = 1; seed <= 300; ++seed)
    compare(seed);
}

}  // namespace request_admission_test
