// SPDX-License-Identifier: BSD-3-Clause
// Invariants, checked in release too.
#pragma once

#include <stdexcept>
#include <string>
#include <string_view>

namespace quorate {

/// Called when an invariant is broken. Default: print and abort, since crash is the only recovery there is.
/// The simulator installs one that throws, so that a broken invariant becomes a report with a seed.
using ensure_handler = void (*)(std::string_view condition, std::string_view place,
                                const std::string& message);
void set_ensure_handler(ensure_handler handler);

/// What a handler may throw instead of ending the process: no code but a test's catches it.
class invariant_broken : public std::runtime_error {
public:
  using std::runtime_error::runtime_error;
};

[[noreturn, gnu::cold]] void ensure_failed(std::string_view condition, std::string_view place,
                                           const std::string& message);

namespace testing {
/// Tests define it for classes that check themselves in `verify`: it damages a private member, to show that this is
/// seen.
template <class T>
struct spoil;
}  // namespace testing

}  // namespace quorate

#define QUORATE_STRINGIFY_2(x) #x
#define QUORATE_STRINGIFY(x) QUORATE_STRINGIFY_2(x)

/// Stops the process with `message` (a std::string expression, only evaluated on failure) unless `condition`
/// holds.
#define QUORATE_ENSURE(condition, message)                                                                   \
  do {                                                                                                       \
    if (!(condition)) [[unlikely]]                                                                           \
      ::quorate::ensure_failed(#condition, __FILE__ ":" QUORATE_STRINGIFY(__LINE__), (message));             \
  } while (false)

// A program may have its own ENSURE, so the headers that it can reach use only the long name.
#if !defined(ENSURE) && !defined(QUORATE_NO_ENSURE)
#define ENSURE(condition, message) QUORATE_ENSURE(condition, message)
#endif
