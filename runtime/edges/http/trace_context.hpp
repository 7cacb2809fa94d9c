// SPDX-License-Identifier: BSD-3-Clause
// The earlier path of runtime/gateway/trace_context.hpp.
#pragma once

#include "runtime/gateway/trace_context.hpp"
