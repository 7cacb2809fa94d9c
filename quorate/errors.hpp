// SPDX-License-Identifier: BSD-3-Clause
// The errors of a handle.
//
//   self->request(visits, 10s, Add{"home", 1}).then(on_total, [](const caf::error& error) {
//     if (quorate::classify(error) == quorate::request_error::not_executed) { /* safe to send again */ }
//   });
#pragma once

#include "quorate/messages.hpp"

#include <caf/default_enum_inspect.hpp>
#include <caf/error.hpp>
#include <caf/is_error_code_enum.hpp>

#include <cstdint>
#include <string>

namespace quorate {

/// The code of a caf::error from a handle. Compare it with `error == request_error::rejected`.
enum class request_error : std::uint8_t {
  /// The request changed nothing, and sending it again is not expected to help: the handler threw, or the
  /// message is unknown, too large or not permitted.
  rejected = 1,
  /// The request was not executed and never will be: there was no quorum, a limit was reached, or the cluster
  /// object was destroyed. It is safe to send again.
  not_executed,
  /// The command may or may not have been executed. It may still be, but never after a later command of the
  /// same sender (in a keyspace: with the same routing key). quorate/node.hpp has the one exception.
  unknown_outcome,
};

/// Returns the code of a handle's error. Any other error is `unknown_outcome`. In particular, CAF's
/// request_timeout does not cancel a request, so pass `caf::infinite` to learn what the handle knows.
[[nodiscard]] request_error classify(const caf::error& error);

/// Returns the message for a person. For a `rejection` thrown by a handler, this is its text.
[[nodiscard]] std::string error_message(const caf::error& error);

/// Returns the stable name of the cause, as the HTTP API reports it: "no_quorum", "overloaded", "forbidden",
/// "precondition_failed" (a `rejection`), "compacted" and so on. It is empty if the error is not a handle's.
[[nodiscard]] std::string error_cause(const caf::error& error);

[[nodiscard]] std::string to_string(request_error code);
[[nodiscard]] bool from_string(caf::string_view name, request_error& code);
[[nodiscard]] bool from_integer(std::uint8_t number, request_error& code);

template <class Inspector>
bool inspect(Inspector& f, request_error& code) {
  return caf::default_enum_inspect(f, code);
}

struct failure;

namespace detail {
[[nodiscard]] caf::error to_error(const failure& failed);
}

}  // namespace quorate

CAF_BEGIN_TYPE_ID_BLOCK(quorate_errors, first_custom_type_id + 900)
CAF_ADD_TYPE_ID(quorate_errors, (quorate::request_error))
CAF_END_TYPE_ID_BLOCK(quorate_errors)

CAF_ERROR_CODE_ENUM(quorate::request_error)
