// SPDX-License-Identifier: BSD-3-Clause
// Optional hooks of a state machine for users who may see only a part of its state.
#pragma once

#include "actors/access.hpp"
#include "actors/store.hpp"

#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace quorate {

/// A second base class for a `state_machine`. Without it, a query needs what `needs_to_ask` returns, and a
/// raw event stream needs read permission for all keys. Both functions are called from any thread, and never
/// while a command is applied, so they do not depend on the feature level.
class partial_access {
public:
  /// Returns an event row without the keys and values outside `readable`, which is sorted and free of
  /// overlaps. The result is no longer than `row`.
  using event_redactor = std::string (*)(std::string_view row, std::span<const access_need> readable);

  virtual ~partial_access() = default;

  /// Permissions that also allow `who` this query, for example because it concerns an object that `who` owns
  /// in `state`. Consulted only if `who` lacks those of `needs_to_ask`. Returns nothing if there is no
  /// alternative.
  [[nodiscard]] virtual std::optional<std::vector<access_need>>
  alternative_needs_to_ask(std::string_view request, const principal_view& who,
                           const store_view& state) const = 0;

  /// Returns null if the event rows of this service cannot be redacted.
  [[nodiscard]] virtual event_redactor redactor_of(service_id service) const = 0;
};

}  // namespace quorate
