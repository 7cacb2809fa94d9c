// SPDX-License-Identifier: BSD-3-Clause
// The workflows that main.cpp runs if WORKFLOWS is set, for workflows_test.py. With WORKFLOWS=changed, it is a release
// that cannot replay the runs of the first. With `renumbered` its tasks differ, and with `noexcept` it waits in such a function.
#pragma once

#include "quorate/messages.hpp"
#include "quorate/workflow.hpp"

struct Book {
  std::string trip;
  std::int64_t quotes = 0;
  QUORATE_FIELDS(Book, trip, quotes)
};
struct Confirm {
  std::string trip;
  QUORATE_FIELDS(Confirm, trip)
};
struct GetQuote {
  std::string trip;
  std::int64_t number = 0;
  QUORATE_FIELDS(GetQuote, trip, number)
};
struct Quote {
  std::int64_t price = 0;
  QUORATE_FIELDS(Quote, price)
};
QUORATE_MESSAGE_BLOCK(2, Book, Confirm, GetQuote, Quote)

namespace trips {

/// Waits for a confirmation, and returns the sum of the quotes that workers supply. It runs in any group.
struct anywhere {
  using signals = quorate::messages<Confirm>;
  static std::string key(const Book& book) { return book.trip; }
  static std::string key(const Confirm& confirm) { return confirm.trip; }

  std::string release;

  // NOLINTNEXTLINE(bugprone-exception-escape): the mistake under test
  static void sleep_without_exceptions(quorate::flow& flow) noexcept {
    flow.sleep(std::chrono::milliseconds{1});
  }

  [[nodiscard]] std::int64_t run(const Book& book, quorate::flow& flow) const {
    if (book.quotes < 0)
      throw quorate::rejection{"The number of quotes is negative."};
    if (release == "changed")
      flow.sleep(std::chrono::milliseconds{1});
    flow.set_status("unconfirmed");
    flow.receive<Confirm>();
    flow.set_status("confirmed");
    if (release == "noexcept" && book.quotes > 0)
      sleep_without_exceptions(flow);
    std::vector<GetQuote> tasks;
    for (std::int64_t number = 1; number <= book.quotes; ++number)
      tasks.push_back({book.trip, release == "renumbered" ? -number : number});
    const quorate::task_options options{.attempts_max = 3, .pause = std::chrono::milliseconds{10}};
    std::int64_t sum = 0;
    for (const auto& quote : flow.perform_all<Quote>(tasks, options))
      sum += quote->price;
    return sum;
  }
};

struct in_keyspace : anywhere {
  static constexpr std::string_view keyspace = "trips";
};

inline std::vector<quorate::replicated_actor> workflows(std::string_view release) {
  const anywhere instance{std::string{release}};
  return {quorate::make_workflow("trip", in_keyspace{instance}), quorate::make_workflow("errand", instance)};
}

}  // namespace trips
