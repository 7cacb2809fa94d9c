// SPDX-License-Identifier: BSD-3-Clause
#include "sync/push.hpp"

#include "actors/rare.hpp"
#include "sync/options.hpp"

namespace quorate::sync {

push::push(const sync_setup& setup) : exchange(setup) {
  subscribe(read_options("push", push_options, setup.options));
}

void push::on(node_id from, const catch_up& msg, out& o) {
  if (!waited_ || o.now() - last_call_ > 2 * wait_max)
    behind_since_ = o.now();
  last_call_ = o.now();
  // A member that advances a little between calls is not sent anything, and might never catch up.
  const auto stuck = (waited_ && waited_at_ == msg.next) || o.now() - behind_since_ >= wait_max;
  // The others hear where this member stands as soon as it does.
  if (!has_no_vote() && !is_getting() && !msg.whole && !stuck) {
    waited_ = true;
    waited_at_ = msg.next;
    return;
  }
  exchange::on(from, msg, o);
}

void push::on(node_id, const peer_lags& msg, out& o) {
  rare(o, "sync: sends a member what it lacks before it asks");
  offer(msg.peer, msg.next, o);
}

}  // namespace quorate::sync
