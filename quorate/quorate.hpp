// SPDX-License-Identifier: BSD-3-Clause
// Includes the whole public API. Link the CMake target quorate::quorate.
#pragma once

#include "quorate/codec.hpp"
#include "quorate/replicate.hpp"
#include "quorate/state.hpp"
