// SPDX-License-Identifier: BSD-3-Clause
#include "actors/shell/vital_parts.hpp"

#include <caf/abstract_actor.hpp>
#include <caf/error.hpp>

#include <atomic>
#include <mutex>
#include <set>

namespace quorate {

struct vital_parts::shared {
  fatal_function fatal;
  std::atomic<bool> stopping{false};
  std::mutex mutex;
  std::set<caf::actor_id> released;  ///< guarded by mutex

  bool expects_end_of(caf::actor_id part) {
    const std::lock_guard lock{mutex};
    return stopping || released.erase(part) > 0;
  }
};

vital_parts::vital_parts(fatal_function fatal) : shared_(std::make_shared<shared>()) {
  shared_->fatal = std::move(fatal);
}

void vital_parts::watch(const caf::strong_actor_ptr& part, const std::string& name) const {
  part->get()->attach_functor([shared = shared_, name, id = part->id()](const caf::error& reason) {
    if (!shared->expects_end_of(id) && shared->fatal)
      shared->fatal(name + " exited unexpectedly: " + to_string(reason));
  });
}

void vital_parts::release(const caf::strong_actor_ptr& part) const {
  const std::lock_guard lock{shared_->mutex};
  shared_->released.insert(part->id());
}

void vital_parts::stop() const {
  shared_->stopping = true;
}

}  // namespace quorate
