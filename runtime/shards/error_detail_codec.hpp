// SPDX-License-Identifier: BSD-3-Clause
// Carries the details of errors between processes.
//
// A message with errors ends with one detail for each of them, where earlier releases ignore it. So a message that has
// errors but no details is from such a release, and only then are the details taken from the texts.
#pragma once

#include "actors/errors.hpp"
#include "runtime/messages/error_detail.hpp"

namespace quorate {

/// Returns what the text of a release up to 0.5 means.
[[nodiscard]] error_detail detail_in_released_text(errc code, std::string_view text);

/// Attaches the detail that has come with an error, or else the one that its text implies.
void attach_received_detail(errc code, payload& error, std::optional<error_detail> received);

}  // namespace quorate
