// SPDX-License-Identifier: BSD-3-Clause
// Former names of the functions for fatal storage errors.
#pragma once

#include "actors/fatal_storage_error.hpp"

namespace quorate {

using last_words_handler = fatal_storage_error_handler;

inline void set_last_words_handler(last_words_handler handler) {
  set_fatal_storage_error_handler(handler);
}

[[noreturn]] inline void end_for(const std::string& why) {
  fatal_storage_error(why);
}

}  // namespace quorate
