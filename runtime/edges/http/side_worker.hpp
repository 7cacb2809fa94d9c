// SPDX-License-Identifier: BSD-3-Clause
// The earlier path of runtime/gateway/side_worker.hpp.
#pragma once

#include "runtime/gateway/side_worker.hpp"
