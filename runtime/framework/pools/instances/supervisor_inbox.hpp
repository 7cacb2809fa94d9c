// SPDX-License-Identifier: BSD-3-Clause
// How a node and its instances reach their supervisor, from any thread.
#pragma once

#include "runtime/framework/handles/actor_inbox.hpp"
#include "runtime/framework/pools/instance_set.hpp"

#include <variant>

namespace quorate {

/// Names an instance_set.
struct term_key {
  std::size_t pool = 0;
  std::uint64_t term = 0;
  friend auto operator<=>(const term_key&, const term_key&) = default;
};

struct instance_started {
  term_key term;
  instance_set::instance_id instance;
};
struct instance_exited {
  term_key term;
  instance_set::instance_id instance;
  caf::error reason;
};
struct instance_probed {
  term_key term;
  instance_set::probe sent;
};
struct instance_responded {
  std::uint64_t call = 0;
  caf::message response;
};
/// An instance has started a worker, or that has ended. See worker_tracker.
struct worker_changed {
  std::size_t pool = 0;
  caf::actor_id id = 0;
  caf::actor reader;  ///< null once it has exited
};
/// For tests: ends a singleton's term as if its instance had exited, and passes that instance on. It is null if there is none.
struct abandon_instance {
  std::size_t pool = 0;
  std::function<void(caf::actor)> done;
};
/// Causes a turn, such as after supervisor_setup::is_closed was set.
struct wake_supervisor {};

using supervisor_event = std::variant<instance_orders, instance_started, instance_exited, instance_probed,
                                      instance_responded, worker_changed, abandon_instance, wake_supervisor>;

/// One queue keeps an instance's responses ahead of its exit.
struct supervisor_inbox {
  caf::actor supervisor;
  std::shared_ptr<actor_inbox<supervisor_event>> events;

  void push(supervisor_event event) const { events->push(supervisor, std::move(event)); }
};

}  // namespace quorate
