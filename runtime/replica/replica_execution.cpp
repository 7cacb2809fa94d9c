// SPDX-License-Identifier: BSD-3-Clause
// How a replica has a batch executed on another thread. Meanwhile it serves reads from the state before the batch, and
// keeps all other messages in their order, as a mailbox would. Only those about clients' commands go first.
#include "actors/machine_extensions.hpp"
#include "actors/members.hpp"
#include "runtime/replica/read_probe.hpp"
#include "runtime/replica/replica.hpp"

#include <algorithm>
#include <atomic>
#include <exception>

namespace quorate {

namespace {

constexpr std::size_t deferred_deliveries_bytes_max = std::size_t{64} << 20;
constexpr std::size_t deferred_bytes_max = std::size_t{512} << 20;
constexpr std::size_t deferred_step_overhead = 256;

}  // namespace

const wire::Epoch& replica::newest() const {
  return state_.record();
}

bool replica::takes_reads() const {
  return !state_.running() || settled_;
}

bool replica::execute(const placed_batch& entry, step then, out& o) {
  keep_awake(shard_sleep::work::shared, o);
  if (auto results = state_.try_here(entry, intake_.size() > 0, executed_in_step_++)) {
    take_in(entry, std::move(*results), o.now(), o);
    return true;
  }
  // A read consults the clocks, and must not find a reason to read the changing store.
  if (shard_)
    observe_clocks(o);
  settled_ = epochs_.has_begun(epoch()) && roster_.version == state_.idle().record_version();
  started_ = {entry, std::move(then)};
  state_.start(entry, intake_.size() > 0,
               settled_ ? roster_.record : std::make_shared<const wire::Epoch>(newest()), o.now());
  intake_.answer_edges_early(o);  // as for a withdrawal that arrives during the batch
  probe_for_reads(o);
  return false;
}

void replica::on(node_id, const batch_executed& msg, out& o) {
  if (!state_.ended(msg.index, o.now()))
    return;
  if (auto notice = state_.probe().executed())
    o.send_now(group().other_members(), std::move(*notice));  // it only ends a wait
  finish_batch(o);
}

void replica::finish_batch(out& o) {
  const auto hidden = state_.hidden_for(o.now());
  if (!hidden)
    return;
  if (*hidden > duration{})
    return o.set_timer(replica_timers::show_batch, std::chrono::ceil<std::chrono::milliseconds>(*hidden));
  const auto began = o.now() - state_.running_for(o.now());
  const auto [entry, then] = std::exchange(started_, {});
  executed_in_step_ = 0;
  take_in(entry, state_.finish(), began, o);
  then(*this, o);
  while (!state_.running() && !deferred_.empty()) {
    const auto first = std::move(deferred_.front());
    deferred_.pop_front();
    deferred_bytes_ -= first.bytes;
    deferred_delivery_bytes_ -= first.what == step_kind::delivery ? first.bytes : 0;
    o.set_sender(first.sender);
    first.run(*this, o);
  }
}

// --- deferred messages ---------------------------------------------------------------------------

void replica::defer_step(step run, const out& o, std::size_t bytes, step_kind what) {
  ENSURE(state_.running(), "a step is deferred, and no batch is running");
  bytes += deferred_step_overhead;
  deferred_bytes_ += bytes;
  deferred_delivery_bytes_ += what == step_kind::delivery ? bytes : 0;
  const auto is_command = [](const deferred_step& one) { return one.what == step_kind::command; };
  const auto position =
      what == step_kind::command ? std::ranges::partition_point(deferred_, is_command) : deferred_.end();
  deferred_.insert(position, {std::move(run), o.sender(), bytes, what});
}

bool replica::is_backlog_full() const {
  return deferred_bytes_ > deferred_bytes_max;
}

bool replica::defer_delivery(node_id from, const delivered& msg, out& o) {
  if (!state_.running()) {
    if (deferred_.empty())
      executed_in_step_ = 0;
    return false;
  }
  if (drops_deliveries_)
    return true;
  const auto& limits = setup_.memory;
  const auto whole = limits.of("replica.deferred_bytes_max", deferred_deliveries_bytes_max);
  if (deferred_delivery_bytes_ <= std::max(limits.share().of(whole), whole / 8))
    return defer(from, msg, o, msg.value.body.size());
  // The fast-forward takes the place of the first dropped batch, so it also voids the barriers reached after that.
  drops_deliveries_ = true;
  defer_step(
      [](replica& self, out& later) {
        self.drops_deliveries_ = false;
        self.pass_on(later);
      },
      o);
  return true;
}

bool replica::defer_timer(timer_tag tag, bool is_tick, out& o) {
  if (!state_.running())
    return false;
  if (!is_tick || !std::exchange(tick_deferred_, true))
    defer_step(
        [tag, is_tick](replica& self, out& later) {
          self.tick_deferred_ = self.tick_deferred_ && !is_tick;
          self.on(tag, later);
        },
        o);
  if (!is_tick)
    return true;
  o.set_timer(tag, setup_.timings.applied_every);
  // Otherwise the other members would take this one for unreachable, and end their watches.
  if (takes_reads() && o.now() - reports_.told_at() >= 2 * setup_.timings.applied_every)
    broadcast_progress(o);
  if (takes_reads())
    check_currency(o);
  if (state_.stalled_for(o.now()).count() > 0)
    publish_stats(o);
  state_.warn_if_stalled(o);
  return true;
}

}  // namespace quorate
