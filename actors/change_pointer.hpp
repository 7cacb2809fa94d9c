// SPDX-License-Identifier: BSD-3-Clause
// The type of client_request::change.
#pragma once

#include <concepts>
#include <memory>

namespace quorate {

/// The runtime defines this template. Its member `type` is the type of a reconfiguration.
template <class Deferred>
struct reconfiguration_of;

/// A shared pointer to a reconfiguration, whose type this folder does not know. It can be dereferenced where
/// `reconfiguration_of` is defined.
class change_pointer : public std::shared_ptr<const void> {
public:
  using shared_ptr::shared_ptr;

  template <class Deferred = void>
  [[nodiscard]] auto* get() const {
    return static_cast<const typename reconfiguration_of<Deferred>::type*>(shared_ptr::get());
  }
  template <class Deferred = void>
  auto* operator->() const {
    return get<Deferred>();
  }
  template <class Deferred = void>
  auto& operator*() const {
    return *get<Deferred>();
  }
  template <class Change>
  requires std::same_as<Change, typename reconfiguration_of<Change>::type>
  operator std::shared_ptr<const Change>() const { return {*this, get<Change>()}; }
};

}  // namespace quorate
