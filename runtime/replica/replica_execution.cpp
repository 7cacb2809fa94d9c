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

// What the event loop executes itself: batches of this size, and this many of them in one step.
constexpr std::size_t quick_commands_max = 16;
constexpr std::size_t quick_bytes_max = 32 * 1024;
constexpr std::size_t quick_batches_max = 16;

constexpr std::size_t deferred_deliveries_bytes_max = std::size_t{64} << 20;
constexpr std::size_t deferred_bytes_max = std::size_t{512} << 20;
constexpr std::size_t deferred_step_overhead = 256;

constexpr std::uint32_t read_probe_level = 6;
/// Reads begin to overtake a batch after this time.
constexpr duration probe_after = std::chrono::milliseconds{10};
constexpr duration probe_timeout = std::chrono::milliseconds{100};
/// The results of a batch that took this long wait for members that have readers, at most as long again.
constexpr duration held_batch_time_min = std::chrono::milliseconds{50};
constexpr duration hold_max = std::chrono::seconds{2};
constexpr duration stalled_after = std::chrono::seconds{5};

/// The part of a running batch that the other thread uses. Its results belong to that thread until `finished` is set.
struct execution_job {
  std::shared_ptr<state_machine> machine;  ///< the executor refers to it
  std::shared_ptr<executor> runner;
  placed_batch entry;
  bool awaited = false;
  std::vector<outcome> results;
  std::exception_ptr thrown;
  std::atomic<bool> finished = false;

  void run() {
    try {
      results = runner->apply(entry.value.body.view(), entry.epoch, entry.at, awaited);
    } catch (...) {
      thrown = std::current_exception();
    }
    finished.store(true, std::memory_order_release);
  }
};

}  // namespace

/// Invariant: nothing of the batch is visible outside the executor while this exists.
struct replica::running_batch {
  std::shared_ptr<execution_job> job;
  step then;
  // The state before the batch.
  applied_point point;
  shared_rules rules;
  std::shared_ptr<const store_view> view;
  std::shared_ptr<const wire::Epoch> record;
  bool takes_reads = false;

  time_point began;
  read_probe probe;
  std::optional<time_point> held_until = {};  ///< set once the job has finished
  duration warn_after = stalled_after;
};

const wire::Epoch& replica::newest() const {
  return running_ ? *running_->record : executor_->record();
}

const applied_point& replica::point() const {
  return running_ ? running_->point : executor_->point();
}

shared_rules replica::rules() const {
  return running_ ? running_->rules : executor_->access();
}

std::shared_ptr<const store_view> replica::state_view() const {
  return running_ ? running_->view : setup_.state->view();
}

executor& replica::idle_executor() const {
  ENSURE(!running_, "the replica uses its executor while a batch is running");
  return *executor_;
}

bool replica::takes_reads() const {
  return !running_ || running_->takes_reads;
}

std::vector<node_id> replica::other_members() const {
  auto members = ids_of(roster_.members);
  std::erase(members, setup_.self);
  return members;
}

// --- batches -------------------------------------------------------------------------------------

bool replica::execute(const placed_batch& entry, step then, out& o) {
  keep_awake(shard_sleep::work::shared, o);
  std::vector<outcome> results;
  const auto work = [&] {
    results = idle_executor().apply(entry.value.body.view(), entry.epoch, entry.at, waiting_.size() > 0);
  };
  if (!setup_.threads) {
    work();
  } else if (++executed_in_step_ > quick_batches_max || !is_quick(entry.value) ||
             !setup_.threads->try_here(std::ref(work))) {
    start_batch(entry, std::move(then), o);
    return false;
  }
  take_in(entry, std::move(results), o.now(), o);
  return true;
}

bool replica::is_quick(const batch& value) const {
  if (value.body.size() > quick_bytes_max)
    return false;
  const auto commands = decode_commands(value.body.view());
  if (!commands || commands->size() > quick_commands_max)
    return false;
  const auto* disk = disk_backed::of(*setup_.state);
  const auto& machine = machine_extensions::of(*setup_.machine);
  return (disk == nullptr || !disk->may_stall()) &&
         std::ranges::all_of(*commands, [&](const command_view& c) {
           return (c.kind != command_kind::machine && c.kind != command_kind::node) || machine.is_quick(c);
         });
}

void replica::start_batch(const placed_batch& entry, step then, out& o) {
  // A read consults the clocks, and must not find a reason to read the changing store.
  if (shard_)
    observe_clocks(o);
  const auto job = std::make_shared<execution_job>();
  job->machine = setup_.machine;
  job->runner = executor_;
  job->entry = entry;
  job->awaited = waiting_.size() > 0;
  const auto is_settled = epochs_.has_begun(epoch()) && roster_.version == idle_executor().record_version();
  running_ = std::make_shared<running_batch>(
      running_batch{.job = job,
                    .then = std::move(then),
                    .point = point(),
                    .rules = rules(),
                    .view = state_view(),
                    .record = is_settled ? roster_.record : std::make_shared<const wire::Epoch>(newest()),
                    .takes_reads = is_settled,
                    .began = o.now(),
                    .probe = {next(), setup_.boot}});
  if (auto* disk = disk_backed::of(*setup_.state))
    disk->pin_view(running_->view);
  setup_.threads->run_elsewhere(next(), [job] { job->run(); });
  for (const auto& [id, asked] : withdrawing_)
    if (asked.id != token{})
      tell_taken(asked, {}, o);  // as for a withdrawal that arrives during the batch
  probe_for_reads(o);
}

void replica::on(node_id, const batch_executed& msg, out& o) {
  if (!running_ || msg.index != next() || running_->held_until ||
      !running_->job->finished.load(std::memory_order_acquire))
    return;
  if (running_->job->thrown)
    std::rethrow_exception(running_->job->thrown);
  const auto took = o.now() - running_->began;
  running_->held_until = o.now() + (took >= held_batch_time_min ? std::min(took, hold_max) : duration{0});
  if (auto notice = running_->probe.executed())
    o.send_now(other_members(), std::move(*notice));  // it only ends a wait
  finish_batch(o);
}

void replica::finish_batch(out& o) {
  if (!running_ || !running_->held_until)
    return;
  if (o.now() < *running_->held_until && running_->probe.would_stop_readers())
    return o.set_timer(hold_timer,
                       std::chrono::ceil<std::chrono::milliseconds>(*running_->held_until - o.now()));
  const auto done = std::exchange(running_, nullptr);
  ENSURE(next() == done->point.next.next(), "the executor has not advanced by exactly one batch");
  if (auto* disk = disk_backed::of(*setup_.state))
    disk->pin_view(nullptr);
  done->view.reset();
  executed_in_step_ = 0;
  take_in(done->job->entry, std::move(done->job->results), done->began, o);
  done->then(*this, o);
  while (!running_ && !deferred_.empty()) {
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
  ENSURE(running_, "a step is deferred, and no batch is running");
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
  if (!running_) {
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
  if (!running_)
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
  if (takes_reads() && o.now() - told_at_ >= 2 * setup_.timings.applied_every)
    broadcast_progress(o);
  if (takes_reads())
    check_currency(o);
  const auto took = std::chrono::floor<std::chrono::seconds>(o.now() - running_->began);
  if (took >= stalled_after)
    publish_stats(o, took);
  if (took >= running_->warn_after) {
    running_->warn_after *= 2;
    o.note(severity::warning,
           "batch " + std::to_string(next().value) + " has been executing for " +
               std::to_string(took.count()) +
               " s, and the group's writes wait for it; look for a slow handler or a stalled disk");
  }
  return true;
}

// --- reads during a slow batch -------------------------------------------------------------------

void replica::probe_for_reads(out& o) {
  if (!running_ || reads_.empty() || !takes_reads() || !passed_barrier_ || !is_member() ||
      newest().level() < read_probe_level)
    return;
  if (const auto wait = running_->began + probe_after - o.now(); wait > duration{0})
    return o.set_timer(probe_timer, std::chrono::ceil<std::chrono::milliseconds>(wait));
  auto& probe = running_->probe;
  const auto release = [&] {
    if (auto ids = probe.take_released(); !ids.empty()) {
      run_queries(reads_.find(ids), o);
      on(setup_.self, drop_queries{std::move(ids)}, o);
    }
  };
  release();
  const auto peers = other_members();
  const auto timeout = setup_.account->suspect_after(probe_timeout, peers);
  if (reads_.empty() || !probe.may_begin(o.now(), timeout))
    return;
  // send_now: a question reveals nothing.
  o.send_now(peers, probe.begin(token{++probes_}, reads_.ids(), peers, o.now()));
  o.set_timer(probe_timer, timeout + probe_after);
  release();
}

void replica::hear_probe(node_id from, const wire::ReadPoint& msg, out& o) {
  if (!msg.answer() && msg.token() != 0 && passed_barrier_) {
    auto answer = msg;
    answer.set_answer(true);
    answer.set_next(next().value);
    o.send_now(from, std::move(answer));  // it promises nothing about the future
  }
  if (!running_)
    return;
  running_->probe.heard(from, msg);
  probe_for_reads(o);
  finish_batch(o);
}

}  // namespace quorate
