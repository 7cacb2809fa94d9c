// SPDX-License-Identifier: BSD-3-Clause
// Lists of commands and outcomes on the wire between clients and nodes.
#pragma once

#include "actors/command.hpp"

#include <caf/fwd.hpp>

namespace quorate {

/// The very bytes that CAF makes of such a list by the elements' `inspect`, in one pass. Field by field it takes an eighth of
/// all that a busy cluster and its client do. \returns false, with an error in the source, where the bytes are no such list
[[nodiscard]] bool apply_list(caf::binary_serializer& sink, const std::vector<command>& list);
[[nodiscard]] bool apply_list(caf::binary_serializer& sink, const std::vector<outcome>& list);
[[nodiscard]] bool apply_list(caf::binary_deserializer& source, std::vector<command>& list);
[[nodiscard]] bool apply_list(caf::binary_deserializer& source, std::vector<outcome>& list);

template <class Inspector>
concept binary_inspector =
    std::same_as<Inspector, caf::binary_serializer> || std::same_as<Inspector, caf::binary_deserializer>;

}  // namespace quorate
