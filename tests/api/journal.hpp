// SPDX-License-Identifier: BSD-3-Clause
// A replicated actor whose responses reveal the order of its commands.
#pragma once

#include "quorate/quorate.hpp"
#include "quorate/test_cluster.hpp"
#include "runtime/machines/kv/kv.pb.h"

#include <stdexcept>
#include <vector>

namespace api_test {

/// The response is the previous number of the same writer. A negative number throws.
struct Write {
  std::int64_t writer = 0;
  std::int64_t number = 0;
  QUORATE_FIELDS(Write, writer, number)
};
struct Last {
  std::int64_t writer = 0;
  QUORATE_FIELDS(Last, writer)
};
struct Clear {
  QUORATE_FIELDS(Clear)
};
struct Unhandled {
  QUORATE_FIELDS(Unhandled)
};
/// Any Protobuf message will do.
using Echo = quorate::kvs::msg::KeyValue;

struct journal {
  std::int64_t on(const Write& write, quorate::state& state) const {
    if (write.number == -1)
      throw quorate::rejection{"minus one"};
    if (write.number < 0)
      throw std::logic_error{"negative"};
    auto last = state.map<std::int64_t, std::int64_t>("last");
    const auto previous = last.get_or(write.writer, 0);
    last.put(write.writer, write.number);
    return previous;
  }
  std::int64_t on(const Last& last, const quorate::state& state) const {
    return state.map<std::int64_t, std::int64_t>("last").get_or(last.writer, 0);
  }
  void on(const Clear&, quorate::state& state) const {
    state.map<std::int64_t, std::int64_t>("last").clear();
  }
  Echo on(const Echo& echo, quorate::state&) const { return echo; }
};

}  // namespace api_test

QUORATE_MESSAGES(api_test::Write, api_test::Last, api_test::Unhandled)
QUORATE_MESSAGE_BLOCK(3, api_test::Clear, api_test::Echo)

namespace api_test {

template <class T>
T value_of(const caf::expected<T>& result) {
  if (!result)
    throw std::runtime_error{caf::to_string(result.error())};
  return *result;
}

template <class T>
caf::error error_of(const caf::expected<T>& result) {
  return result ? caf::error{} : result.error();
}

inline auto journal_named(std::string name) {
  return quorate::replicate<journal, Write, Last, Clear, Echo>(std::move(name));
}

}  // namespace api_test
