// SPDX-License-Identifier: BSD-3-Clause
// A replicated actor that counts the visits of each page.
#pragma once
#include <quorate/quorate.hpp>

struct Add {
  std::string page;
  std::int64_t amount = 0;
  QUORATE_FIELDS(Add, page, amount)
};
struct Get {
  std::string page;
  QUORATE_FIELDS(Get, page)
};
QUORATE_MESSAGES(Add, Get)

struct counter {
  std::int64_t on(const Add& add, quorate::state& state) const {  // a command: ordered, durable, applied once
    const auto total = on(Get{add.page}, state) + add.amount;
    state.map<std::string, std::int64_t>("counts").put(add.page, total);
    return total;
  }
  std::int64_t on(const Get& get, const quorate::state& state) const {  // a query: linearizable, not logged
    return state.map<std::string, std::int64_t>("counts").get_or(get.page, 0);
  }
};
