// SPDX-License-Identifier: BSD-3-Clause
// A program can define its own ENSURE after Quorate's headers.
#define QUORATE_NO_ENSURE
#include <quorate/state.hpp>

#ifdef ENSURE
#error Quorate has defined ENSURE
#endif
