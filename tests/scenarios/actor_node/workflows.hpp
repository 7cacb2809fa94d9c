// SPDX-License-Identifier: BSD-3-Clause
// The workflows that main.cpp runs if WORKFLOWS is set, for workflows_test.py. With WORKFLOWS=changed, it is a release
// that cannot replay the runs of the first. With `renumbered` its tasks differ, and with `noexcept` it waits in such a function.
#pragma once

#include "quorate/messages.hpp"
#include "quorate/schedule.hpp"
#include "quorate/workflow.hpp"

struct Book {
  std::string trip;
  std::int64_t quotes = 0;
  QUORATE_FIELDS(Book, trip, quotes)
  QUORATE_DEFAULTS(quotes)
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
struct Offer {
  std::string trip;
  std::int64_t price = 0;
  QUORATE_FIELDS(Offer, trip, price)
};
struct Batch {
  std::string name;
  std::int64_t parts = 1;
  std::int32_t priority = 0;
  std::string group;
  std::string queue;
  std::uint32_t padding_bytes = 0;
  QUORATE_FIELDS(Batch, name, parts, priority, group, queue, padding_bytes)
  QUORATE_DEFAULTS(parts, priority, group, queue, padding_bytes)
};
struct Part {
  std::int64_t number = 0;
  std::string padding;
  QUORATE_FIELDS(Part, number, padding)
};
QUORATE_MESSAGE_BLOCK(2, Book, Confirm, GetQuote, Quote, Offer, Batch, Part)

namespace trips {

/// Waits for a confirmation, and returns the sum of the quotes that workers supply. It names no keyspace.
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

/// Has a worker get one quote, and returns its price, or -1 if a Confirm has cancelled that. Meanwhile it rejects an Offer below 1,
/// responds to an even one with the same price, and to an odd one at its end with its result. The input's `quotes` is the task's
/// heartbeat timeout in milliseconds, or 0.
struct haggle {
  using offer = quorate::awaited_signal<Offer, Quote>;
  static constexpr std::string_view keyspace = "trips";
  using signals = quorate::messages<offer, Confirm>;
  static std::string key(const Book& book) { return book.trip; }
  static std::string key(const Confirm& confirm) { return confirm.trip; }
  static std::string key(const Offer& made) { return made.trip; }

  [[nodiscard]] std::int64_t run(const Book& book, quorate::flow& flow) const {
    quorate::task_options options{.attempts_max = 3, .pause = std::chrono::milliseconds{10}};
    if (book.quotes > 0)
      options.heartbeat_timeout = std::chrono::milliseconds{book.quotes};
    const auto task = flow.start_perform<Quote>(GetQuote{book.trip, 1}, options);
    flow.log("haggling with a timeout of ", book.quotes, " ms");
    std::vector<offer> held;
    while (flow.wait_first({task, quorate::flow::signal<offer>(), quorate::flow::signal<Confirm>()}) != 0) {
      const auto signal = flow.receive<offer, Confirm>();
      const auto* made = std::get_if<offer>(&signal);
      if (made == nullptr)
        flow.cancel(task);
      else if ((*made)->price < 1)
        flow.reject(*made, "The price is too low.");
      else if ((*made)->price % 2 == 0)
        flow.respond(*made, Quote{(*made)->price});
      else
        held.push_back(*made);
      flow.set_status_value(Quote{made != nullptr ? (*made)->price : 0});
    }
    const auto quote = flow.wait(task);
    const auto price = quote.cancelled() ? -1 : quote->price;
    for (const auto& made : held)
      flow.respond(made, Quote{price});
    return price;
  }
};

/// Has workers do the parts from 1 on, with the input's options, and returns the sum of their results. It exists with WORKFLOWS=queues.
struct batch {
  static constexpr std::string_view keyspace = "trips";
  static std::string key(const Batch& input) { return input.name; }

  [[nodiscard]] std::int64_t run(const Batch& input, quorate::flow& flow) const {
    flow.set_attribute("tenant_id", input.group.substr(0, 64));
    std::vector<Part> parts;
    for (std::int64_t number = 1; number <= input.parts; ++number)
      parts.push_back({number, std::string(input.padding_bytes, 'x')});
    const quorate::task_options options{.attempts_max = 3,
                                        .pause = std::chrono::milliseconds{10},
                                        .priority = input.priority,
                                        .group = input.group,
                                        .queue = input.queue};
    std::int64_t sum = 0;
    for (const auto& result : flow.perform_all<std::int64_t>(parts, options))
      sum += *result;
    return sum;
  }
};

/// With WORKFLOWS=haggling, the program also has these.
inline std::vector<quorate::replicated_actor> haggling() {
  return {quorate::make_workflow<haggle>("haggle"),
          quorate::make_schedule<in_keyspace>("timetable", "trip", [](const quorate::scheduled_run& due) {
            return Book{due.key, 0};
          })};
}

inline std::vector<quorate::replicated_actor> workflows(std::string_view release) {
  const anywhere instance{std::string{release}};
  std::vector all{quorate::make_workflow("trip", in_keyspace{instance}),
                  quorate::make_workflow("errand", instance)};
  if (release == "haggling")
    std::ranges::move(haggling(), std::back_inserter(all));
  if (release == "queues")
    all.push_back(quorate::make_workflow<batch>("batch"));
  return all;
}

}  // namespace trips
