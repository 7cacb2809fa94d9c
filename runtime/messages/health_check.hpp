// SPDX-License-Identifier: BSD-3-Clause
// The result of one liveness or readiness check.
#pragma once

#include "actors/errors.hpp"

#include <string>

namespace quorate {

struct health_check {
  std::string name;
  std::string fault = {};      ///< one sentence; empty if the check passed
  errc why = errc::no_quorum;  ///< the error code of a failed check
};

}  // namespace quorate
