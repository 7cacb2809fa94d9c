// SPDX-License-Identifier: BSD-3-Clause
// The cursors, leases and retention of a group's events.
#include "actors/probe_view.hpp"
#include "runtime/framework/effects/event_retention.hpp"
#include "runtime/state/machine_view.hpp"

#include <doctest/doctest.h>

namespace event_table_test {

using namespace quorate;
using effect_wire::Repair;

/// Has the events 1 to 10.
struct stream {
  explicit stream(std::uint32_t level = 7) : rows{&nothing, level} {
    for (auto i = 0; i < 10; ++i)
      events.append({});
  }

  /// Sends `next` as this worker. A refusal is an empty grant.
  effect_wire::Grant claim(std::uint64_t worker, const std::vector<std::string>& types,
                           std::uint64_t epoch = 0, std::uint64_t done = 0) {
    auto request = std::exchange(next, {});
    request.set_name("mailer");
    request.set_holder(worker);
    request.mutable_types()->Assign(types.begin(), types.end());
    request.set_epoch(epoch);
    request.set_done(done);
    const auto result = events.consume(request);
    return result.index() == 0 ? std::get<0>(result) : effect_wire::Grant{};
  }
  std::uint64_t repair(Repair::Action action, std::uint64_t events_max = 0, std::uint64_t age_ms = 0) {
    Repair request;
    request.set_action(action);
    request.mutable_retention()->set_events_max(events_max);
    request.mutable_retention()->set_age_max_ms(age_ms);
    return repair_events(rows, head, request).count();
  }

  probe_view nothing;
  batch_state rows;
  effect_wire::Head head;
  event_table events{rows, head, {.events_max = 10}};
  effect_wire::Request::Consume next;
};

TEST_CASE("a cursor gains types and never loses one, and other types get a cursor of their own") {
  stream s;
  const auto epoch = s.claim(1, {}).epoch();
  CHECK(s.claim(1, {}, epoch, 3).cursor() == 3);
  CHECK(s.claim(1, {"B"}, epoch).cursor() == 3);
  CHECK(s.claim(1, {"B", "A", "B"}, epoch).cursor() == 3);
  CHECK(s.claim(1, {"B"}, epoch, 9).epoch() == 0);
  CHECK(s.claim(2, {"C"}, s.claim(2, {"C"}).epoch(), 7).cursor() == 7);
  CHECK(s.claim(1, {"A", "B", "C"}, epoch, 9).epoch() == 0);
  CHECK(handled_position(s.rows, s.head) == 3);
  CHECK(s.events.erase_consumer("", "mailer"));
  CHECK(s.claim(2, {"C"}).cursor() == 7);
  s.next.set_remove(true);
  s.claim(0, {});
  CHECK(handled_position(s.rows, s.head) == 10);
}

TEST_CASE("a type that the program has retired is accepted only if a cursor has recorded it") {
  stream s{8};
  const auto epoch = s.claim(1, {"mail::Queued", "mail::Sent"}).epoch();
  for (const auto* name : {"mail::Queued", "Queued"}) {
    s.next.add_recorded_types(name);
    const auto grant = s.claim(1, {"mail::Sent"}, epoch, 3);
    CHECK((grant.epoch() == epoch && grant.cursor() == 3));
    CHECK(std::vector(grant.types().begin(), grant.types().end()) ==
          std::vector<std::string>{"mail::Queued", "mail::Sent"});
  }
  s.next.add_recorded_types("Queued");
  s.next.add_recorded_types("Bonced");
  const auto refusal = s.claim(1, {"mail::Sent"}, epoch, 5);
  CHECK((refusal.unknown_type() == "Bonced" && refusal.epoch() == 0));
  CHECK(handled_position(s.rows, s.head) == 3);
}

TEST_CASE("a released lease is reserved for the first worker that asked, but not for long") {
  stream s;
  const auto epoch = s.claim(1, {"A"}).epoch();
  for (const auto worker : {2U, 3U}) {
    s.next.set_take_over(true);
    CHECK(s.claim(worker, {"A"}).epoch() == 0);
  }
  CHECK(s.claim(1, {"A"}, epoch).owner() == 2);
  s.next.set_release(true);
  CHECK(s.claim(1, {"A"}, epoch, 4).cursor() == 4);
  CHECK(s.claim(1, {"A"}, epoch, 5).cursor() == 4);
  CHECK(s.claim(3, {"A"}).epoch() == 0);
  SUBCASE("the successor takes it") {
    CHECK(s.claim(2, {"A"}).epoch() > epoch);
  }
  SUBCASE("the successor has died") {
    s.head.set_now_ms(2'000);
    CHECK(s.claim(3, {"A"}).epoch() > epoch);
  }
}

TEST_CASE("trimming follows the retention, and spares unhandled events and the newest") {
  stream s;
  const auto epoch = s.claim(1, {"A"}).epoch();
  s.repair(Repair::SET_RETENTION, 6, 1'000);
  CHECK(s.repair(Repair::TRIM_EVENTS, 1) == 0);
  s.claim(1, {"A"}, epoch, 7);
  CHECK(s.repair(Repair::TRIM_EVENTS) == 4);
  CHECK(s.events.make_room());
  s.head.set_now_ms(1'001);
  CHECK(s.repair(Repair::TRIM_EVENTS) == 3);
  s.claim(1, {"A"}, epoch, 10);
  CHECK(s.repair(Repair::TRIM_EVENTS) == 2);
  CHECK(s.head.events() == 1);
}

TEST_CASE("a higher retention lets a consumer fall further behind") {
  stream s;
  s.claim(1, {"A"});
  CHECK(!s.events.make_room());
  s.repair(Repair::SET_RETENTION, 11);
  CHECK(s.events.make_room());
}

TEST_CASE("level 6 ignores the types, start, successor and retention of consumers") {
  stream plain{6};
  stream s{6};
  for (const auto worker : {1U, 2U}) {
    s.next.set_start_after(5);
    s.next.set_take_over(true);
    const auto grant = s.claim(worker, {std::to_string(worker)});
    CHECK(grant.SerializeAsString() == plain.claim(worker, {}).SerializeAsString());
    CHECK(grant.owner() == 0);
  }
  const auto key = std::string{effect_rows::consumer} + "/mailer";
  CHECK(s.rows.get(key) == plain.rows.get(key));
  CHECK(s.repair(Repair::SET_RETENTION, 1) == 0);
  CHECK(stream{6}.repair(Repair::TRIM_EVENTS, 1) == 0);
}

}  // namespace event_table_test
