// SPDX-License-Identifier: BSD-3-Clause
// The program that main.cpp runs if INSPECTION is set, for inspection_test.py.
#pragma once

#include "quorate/pool_worker.hpp"
#include "quorate/process.hpp"
#include "tests/scenarios/actor_node/bank.pb.h"

struct Shelve {
  std::string shelf, title;
  std::int16_t place = 0;
  QUORATE_FIELDS(Shelve, shelf, title, place)
  QUORATE_DEFAULTS(shelf, title, place)
};
struct Dust {
  std::string shelf;
  QUORATE_FIELDS(Dust, shelf)
};
struct Browse {
  std::string shelf;
  QUORATE_FIELDS(Browse, shelf)
};
QUORATE_MESSAGE_BLOCK(4, Shelve, Dust, Browse)

namespace library {

struct shelves {
  using place = std::tuple<std::string, std::int16_t>;
  using stored = quorate::stored_types<quorate::stored_map<"books", place, Shelve>,
                                       quorate::stored_value<"fees", bank::Balance>,
                                       quorate::stored_value<"dusted", std::int32_t>>;
  static constexpr std::string_view keyspace = "shelves";
  template <class Message>
  static auto key(const Message& message) -> decltype(message.shelf) {
    return message.shelf;
  }

  void on(const Shelve& book, quorate::state& state) const {
    state.log("shelves ", book.title);
    if (book.title == "bug")
      throw std::logic_error{"a secret bug"};
    state.entity().map<place, Shelve>("books").put({book.title, book.place}, book);
    state.entity().value<bank::Balance>("fees").put({});
    state.entity().value<std::string>("undeclared").put("text");
    state.schedule("dust", std::chrono::hours{book.title == "old" ? 0 : 1}, Dust{book.shelf});
  }
  void on(const Dust&, quorate::state& state) const {
    auto dusted = state.entity().value<std::int32_t>("dusted");
    dusted.put(dusted.get_or() + 1);
  }
  [[nodiscard]] std::size_t on(const Browse&, const quorate::state& state) const {
    state.log("is browsed");
    return state.entity().map<place, Shelve>("books").scan().size();
  }
};

/// Returns the traceparent that the pool's instance has seen.
struct delivery {
  static constexpr std::string_view keyspace{};
  static std::string key(const Shelve& book) {
    return book.shelf.empty() ? throw quorate::rejection{"it names no shelf"} : book.shelf;
  }

  [[nodiscard]] std::string run(const Shelve& book, quorate::flow& flow) const {
    flow.ask<shelves>("shelves", book).value();
    return *flow.perform<std::string>(Dust{book.shelf});
  }
};

struct cleaner {
  using handle = caf::typed_actor<caf::result<std::string>(Dust)>;
};

inline void add_to(quorate::program_parts& parts) {
  const auto clean = [](cleaner::handle::pointer,
                        const quorate::instance_context& context) -> cleaner::handle::behavior_type {
    return {[context](const Dust&) { return context.traceparent(); }};
  };
  parts.actors = {quorate::replicate<shelves, Shelve, Dust, Browse>("shelves"),
                  quorate::make_workflow<delivery>("delivery")};
  parts.pools = {quorate::make_pool<cleaner>("cleaner", clean),
                 quorate::make_pool_worker<delivery, Dust, cleaner>("cleaning", "delivery", "cleaner")};
}

}  // namespace library
