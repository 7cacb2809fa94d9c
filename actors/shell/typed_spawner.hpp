// SPDX-License-Identifier: BSD-3-Clause
// The spawner for one class of roles. Expensive to instantiate: see spawn_role.hpp.
#pragma once

#include "actors/role_host.hpp"
#include "actors/shell/io_bound.hpp"
#include "actors/shell/role_spawner.hpp"
#include "actors/shell/shell.hpp"
#include "actors/shell/wire_sizes.hpp"

#include <caf/actor_system.hpp>
#include <caf/detail/meta_object.hpp>

#include <utility>

namespace quorate {

template <role_class R>
class typed_spawner final : public role_spawner {
public:
  [[nodiscard, gnu::cold]] caf::strong_actor_ptr spawn(std::unique_ptr<any_role> role,
                                                       caf::actor_system& system,
                                                       std::shared_ptr<shell_environment> environment,
                                                       const role_identity& identity) const override {
    using actor = typename actor_of<R>::template stateful_impl<shell<R, role_host<R>>>;
    ensure_registered(static_cast<typename R::handles*>(nullptr));
    QUORATE_ENSURE(sizes_registered, "a role is spawned before main");
    const auto may_block = environment->detached.contains(kinds_of<R>().front());
    if (may_block && identity.at.group == group_id{0})
      return caf::actor_cast<caf::strong_actor_ptr>(
          system.spawn<actor, caf::detached>(std::move(role), std::move(environment), identity));
    if (auto* unit = may_block ? environment->pools.at(kinds_of<R>().front()) : environment->loop)
      return caf::actor_cast<caf::strong_actor_ptr>(
          system.spawn<io_bound<actor>>(unit, std::move(role), std::move(environment), identity));
    return caf::actor_cast<caf::strong_actor_ptr>(
        system.spawn<actor>(std::move(role), std::move(environment), identity));
  }

  [[nodiscard]] box copy_message(const box& message, const message_copier& fill) const override {
    auto copy = message;
    // Only a protocol's roles need the code.
    if constexpr (lives_in_epoch(kinds_of<R>().front()))
      [&]<class... Ms>(messages<Ms...>) { (replace_with_copy<Ms>(copy, fill), ...); }(typename R::handles{});
    return copy;
  }

private:
  template <class M>
  static void replace_with_copy(box& message, const message_copier& fill) {
    if (const auto* original = message.get<M>()) {
      M copy{};
      fill(caf::type_id_v<M>, original, &copy);
      message = box::of(std::move(copy));
    }
  }

  /// Before `main`, because messages can arrive for a class of roles that has never run here.
  static inline const bool sizes_registered = register_wire_sizes(typename R::handles{});

  /// CAF would end with signal 11 at the first message.
  template <class... Ms>
  static void ensure_registered(messages<Ms...>*) {
    (ensure_registered_one<Ms>(), ...);
  }
  template <class M>
  static void ensure_registered_one() {
    QUORATE_ENSURE(
        caf::detail::global_meta_object(caf::type_id_v<M>) != nullptr,
        "CAF does not know " + name_of<typename head_of<M>::type>() +
            ": call caf::init_global_meta_objects for the block of its number before the actor system is "
            "made (a "
            "protocol's `register_messages` does)");
  }
};

}  // namespace quorate
