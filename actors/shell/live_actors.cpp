// SPDX-License-Identifier: BSD-3-Clause
#include "actors/shell/live_actors.hpp"

#include <caf/actor.hpp>
#include <caf/send.hpp>

namespace quorate {

bool live_actors::add(const caf::strong_actor_ptr& actor) {
  {
    const std::lock_guard lock{mutex_};
    if (closed_) {
      caf::anon_send_exit(caf::actor_cast<caf::actor>(actor), caf::exit_reason::user_shutdown);
      return false;
    }
    actors_.emplace(actor->id(), actor);
  }
  actor->get()->attach_functor([weak = weak_from_this(), id = actor->id()] {
    if (const auto self = weak.lock()) {
      const std::lock_guard lock{self->mutex_};
      self->actors_.erase(id);
    }
  });
  return true;
}

std::vector<caf::strong_actor_ptr> live_actors::close() {
  const std::lock_guard lock{mutex_};
  closed_ = true;
  std::vector<caf::strong_actor_ptr> all;
  all.reserve(actors_.size());
  for (auto& [id, actor] : actors_)
    all.push_back(std::move(actor));
  actors_.clear();
  return all;
}

}  // namespace quorate
