// SPDX-License-Identifier: BSD-3-Clause
// What is written down of who did what.
#pragma once

#include "actors/access.hpp"

#include <cstdint>
#include <string>
#include <vector>

namespace quorate {

/// One line of a node's audit log. Never a secret, nor a value.
struct audit_entry {
  std::string principal = {};          ///< "user/alice"; empty: nobody knows
  std::string via = {};                ///< how he was recognized: certificate, password, token
  std::string address = {};            ///< where he came from
  std::string action = {};             ///< "PUT /access/users/alice"
  std::string outcome = {};            ///< "begun", "ok", or the code of an error
  std::uint64_t count = 1;             ///< so many alike, of which the others were not written
  std::vector<access_need> keys = {};  ///< the keys and ranges that the request reads or writes
  std::string reason = {};             ///< why a permission was denied
};

}  // namespace quorate
