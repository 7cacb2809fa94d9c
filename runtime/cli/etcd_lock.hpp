// SPDX-License-Identifier: BSD-3-Clause
// The keys of etcd's locks, for `quorate lock --etcd`: each contender has one, and the oldest holds the lock.
#pragma once

#include "runtime/cli/asking.hpp"

namespace quorate::cli {

/// Returns "<name>/<lease in hexadecimal>". `lease` is in decimal.
[[nodiscard]] std::string etcd_lock_key(const std::string& name, const std::string& lease);

struct etcd_lock_holder {
  std::string key;  ///< empty if the lock is free
  std::string lease;
  std::string create_revision;
};

/// Reads the oldest contender linearizably. Throws `unreachable` if that may succeed later, or `refused`.
[[nodiscard]] etcd_lock_holder read_etcd_lock_holder(endpoints& from, const std::string& name);

}  // namespace quorate::cli
