// SPDX-License-Identifier: BSD-3-Clause
// Events that a worker sets aside, and their retries.
#include "actors/probe_view.hpp"
#include "runtime/framework/effects/effect_admin.hpp"
#include "runtime/framework/effects/event_table.hpp"
#include "runtime/state/machine_view.hpp"

#include <doctest/doctest.h>

namespace quorate::testing::set_aside_test {

/// Has the events 1 to 3, and a consumer whose lease has the epoch 1.
struct job_queue {
  explicit job_queue(std::uint32_t level = consumer_jobs_level) : rows{&nothing, level} {
    effect_wire::Event event;
    event.mutable_from()->set_actor("orders");
    event.set_type("Paid");
    for (auto i = 0; i < 3; ++i)
      event_table{rows, tables.head()}.append(event);
    REQUIRE(claim(0, 0, false).epoch() == 1);
  }

  effect_wire::Grant claim(std::uint64_t epoch, std::uint64_t done, bool sets_aside, bool is_current = true) {
    effect_wire::Request::Consume request;
    request.set_actor("orders");
    request.set_name("mailer");
    request.add_types("Paid");
    request.set_epoch(epoch);
    request.set_done(done);
    request.set_reports_jobs(is_current);
    if (sets_aside)
      request.set_set_aside("no address");
    event_table events{rows, tables.head()};
    auto grant = std::get<effect_wire::Grant>(events.consume(request));
    for (const auto& letter : events.set_aside())
      tables.add_dead_letter(letter);
    return grant;
  }

  std::uint64_t retry() {
    effect_wire::Repair repair;
    repair.set_action(effect_wire::Repair::RETRY);
    repair.mutable_of()->set_table(effect_wire::Selection::DEAD_LETTERS);
    return repair_effects(rows, tables, repair, 0).count();
  }

  std::uint64_t dead() { return dead_letters_in(tables.head()); }

  probe_view nothing;
  batch_state rows;
  effect_tables tables{rows};
};

TEST_CASE("an event is set aside once, only with the current epoch, and only from feature level 8 on") {
  job_queue queue;
  CHECK(queue.claim(1, 1, true).cursor() == 1);
  CHECK(queue.claim(1, 1, true).cursor() == 1);
  CHECK(queue.claim(7, 2, true).cursor() == 1);
  CHECK(queue.dead() == 1);
  job_queue earlier{consumer_jobs_level - 1};
  CHECK(!earlier.claim(1, 1, true).keeps_jobs());
  CHECK(earlier.dead() == 0);
}

TEST_CASE("a retried event has no type for other readers, keeps its identity, and is not lost") {
  job_queue queue;
  queue.claim(1, 2, true);
  REQUIRE(queue.retry() == 1);
  CHECK(queue.dead() == 0);
  const auto event = effect_rows::parse<effect_wire::Event>(
      queue.rows.get(effect_rows::key(effect_rows::event, 4)).value_or(""));
  CHECK((event.type().empty() && event.retried().type() == "Paid" && event.retried().job().position() == 2));
  SUBCASE("it fails again") {
    queue.claim(1, 4, true);
  }
  SUBCASE("a worker of an earlier release skips it") {
    queue.claim(1, 4, false, false);
  }
  queue.tables.save();
  const auto dead = read_dead_letters(queue.rows);
  REQUIRE(dead.letters_size() == 1);
  CHECK(dead.letters(0).job().position() == 2);
  REQUIRE(event_table{queue.rows, queue.tables.head()}.erase_consumer("orders", "mailer"));
  CHECK(queue.retry() == 0);
  CHECK(queue.dead() == 1);
}

}  // namespace quorate::testing::set_aside_test
