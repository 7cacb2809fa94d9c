// SPDX-License-Identifier: BSD-3-Clause
// The actor and the pool of host_program and global_client. Their message is numbered from CAF's first custom ID.
#pragma once

#include "quorate/cluster_access.hpp"
#include "quorate/replicate.hpp"

#include <caf/typed_actor.hpp>

#include <iostream>

namespace host {

struct Add {
  /// Too long to be stored inside a std::string.
  static constexpr std::string_view message_name = "host.AddToTheTotalOfTheCounter";
  std::int64_t amount = 0;
  QUORATE_FIELDS(Add, amount)
};

}  // namespace host

CAF_BEGIN_TYPE_ID_BLOCK(host, first_custom_type_id)
CAF_ADD_TYPE_ID(host, (host::Add))
CAF_END_TYPE_ID_BLOCK(host)

namespace host {

struct counter {
  [[nodiscard]] std::int64_t on(const Add& add, quorate::state& state) const {
    auto total = state.value<std::int64_t>("total");
    total.put(total.get_or() + add.amount);
    return total.get_or();
  }
};

struct adder {
  using handle = caf::typed_actor<caf::result<std::int64_t>(Add)>;
};

/// Adds one, and prints the total or the error.
inline void add(quorate::cluster_access& cluster) {
  const auto total = cluster.call(cluster.actor<counter, Add>("counter"), Add{1});
  std::cout << (total ? std::to_string(*total) : quorate::error_message(total.error())) << ' ' << std::flush;
}

}  // namespace host
