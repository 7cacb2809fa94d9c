// SPDX-License-Identifier: BSD-3-Clause
#include "quorate/errors.hpp"

#include "runtime/client/client_core.hpp"
#include "runtime/framework/replicated/handler_effects.hpp"

#include <caf/message.hpp>

namespace quorate {

namespace {

/// The context of a handle's error is its message and its cause.
bool has_handle_context(const caf::error& error) {
  return error && error.category() == caf::type_id_v<request_error> &&
         error.context().match_elements<std::string, std::string>();
}

}  // namespace

caf::error detail::to_error(const failure& failed) {
  auto code = request_error::rejected;
  // A command whose response has been erased was executed.
  if (failed.code == errc::unknown_outcome || failed.message == failure_texts::erased_response)
    code = request_error::unknown_outcome;
  else if (never_ordered(failed.code) || failed.code == errc::no_such_keyspace ||
           failed.code == errc::no_instance || failed.code == errc::cancelled)
    code = request_error::not_executed;
  return caf::make_error(code, failed.message, std::string{to_string(failed.code)});
}

request_error classify(const caf::error& error) {
  return error && error.category() == caf::type_id_v<request_error> ? static_cast<request_error>(error.code())
                                                                    : request_error::unknown_outcome;
}

std::string error_message(const caf::error& error) {
  return has_handle_context(error) ? error.context().get_as<std::string>(0) : caf::to_string(error);
}

std::string error_cause(const caf::error& error) {
  return has_handle_context(error) ? error.context().get_as<std::string>(1) : std::string{};
}

std::string to_string(request_error code) {
  switch (code) {
  case request_error::rejected:
    return "rejected";
  case request_error::not_executed:
    return "not_executed";
  default:
    return "unknown_outcome";
  }
}

bool from_string(caf::string_view name, request_error& code) {
  for (std::uint8_t number = 1; from_integer(number, code); ++number)
    if (name == to_string(code))
      return true;
  return false;
}

bool from_integer(std::uint8_t number, request_error& code) {
  if (number == 0 || number > static_cast<std::uint8_t>(request_error::unknown_outcome))
    return false;
  code = static_cast<request_error>(number);
  return true;
}

}  // namespace quorate
