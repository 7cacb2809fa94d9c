// SPDX-License-Identifier: BSD-3-Clause
// Rewrites a parsed config file into the one spelling that the reader knows.
#pragma once

#include "runtime/spec/cluster_spec.hpp"
#include "runtime/spec/spec_keys.hpp"
#include "runtime/spec/spec_text.hpp"

namespace quorate {

/// Gives known keys and plug-in sections their documented spelling, and converts values such as `"5s"`,
/// `"256MiB"` and `1` to the type that their key expects. Anything else is left for the reader to reject.
void respell(spec_text& text, const known_names& known);

/// Converts one value in that way.
void convert_value(caf::config_value& value, value_kind kind);

}  // namespace quorate
