// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/replica/batch_execution.hpp"

#include "actors/disk_backed.hpp"
#include "actors/ensure.hpp"
#include "actors/machine_extensions.hpp"

#include <algorithm>
#include <atomic>
#include <exception>

namespace quorate {

namespace {

// What the event loop executes itself: batches of this size, and this many of them in one step.
constexpr std::size_t quick_commands_max = 32;
constexpr std::size_t quick_bytes_max = std::size_t{32} << 10;
constexpr std::size_t quick_batches_max = 16;
/// Without a spare core, handing a batch over only adds work. Fewer of these larger batches fit into one step.
constexpr std::size_t crowded_commands_max = 128;

/// The results of a batch that took this long wait for members that have readers, at most as long again.
constexpr duration hidden_batch_time_min = std::chrono::milliseconds{50};
constexpr duration hidden_for_max = std::chrono::seconds{2};
constexpr duration stalled_after = std::chrono::seconds{5};

}  // namespace

/// Its results belong to the other thread until `ended` is set.
struct batch_execution::job {
  std::vector<outcome> results;
  std::exception_ptr thrown;
  std::atomic<bool> ended = false;
};

batch_execution::batch_execution(const replica_setup& setup, wire::Epoch founding)
    : machine_(setup.machine), store_(setup.state), threads_(setup.threads), boot_(setup.boot),
      executor_(std::make_shared<executor>(*machine_, *store_, setup.sessions, std::move(founding))),
      extensions_(&machine_extensions::of(*machine_)), disk_(disk_backed::of(*store_)) {}

executor& batch_execution::idle() const {
  ENSURE(!running_, "the replica uses its executor while a batch is running");
  return *executor_;
}

bool batch_execution::is_quick(const batch& value, std::size_t earlier, std::size_t followed_bytes) const {
  const auto commands_max = threads_->has_spare_cores() ? quick_commands_max : crowded_commands_max;
  const auto count = count_commands(value.body.view());
  if (value.body.size() + followed_bytes > quick_bytes_max || count > commands_max ||
      (earlier + 1) * std::max(count, quick_commands_max) > quick_batches_max * quick_commands_max)
    return false;
  if (followed_bytes > 0)
    return disk_ == nullptr || !disk_->may_stall();
  const auto commands = decode_commands(value.body.view());
  return commands && (disk_ == nullptr || !disk_->may_stall()) &&
         std::ranges::all_of(*commands, [&](const command_view& c) {
           return (c.kind != command_kind::machine && c.kind != command_kind::node) ||
                  extensions_->is_quick(c);
         });
}

std::optional<std::vector<outcome>> batch_execution::try_here(const placed_batch& entry, bool awaited,
                                                              std::size_t earlier,
                                                              std::size_t followed_bytes) {
  std::vector<outcome> results;
  const auto work = [&] { results = idle().apply(entry.value.body.view(), entry.epoch, entry.at, awaited); };
  if (!threads_)
    work();
  else if (!is_quick(entry.value, earlier, followed_bytes) || !threads_->try_here(std::ref(work)))
    return std::nullopt;
  return results;
}

void batch_execution::start(const placed_batch& entry, bool awaited,
                            std::shared_ptr<const wire::Epoch> record, time_point now) {
  hand_over([runner = executor_, entry,
             awaited] { return runner->apply(entry.value.body.view(), entry.epoch, entry.at, awaited); },
            std::move(record), now);
}

void batch_execution::start_trial(std::function<void()> trial, std::shared_ptr<const wire::Epoch> record,
                                  time_point now) {
  const auto task = [trial = std::move(trial)] {
    trial();
    return std::vector<outcome>{};
  };
  hand_over(task, std::move(record), now);
  running_->is_trial = true;
}

void batch_execution::hand_over(std::function<std::vector<outcome>()> task,
                                std::shared_ptr<const wire::Epoch> record, time_point now) {
  const auto index = idle().point().next;
  const auto work = std::make_shared<job>();
  running_ = running_batch{work,   point(),           rules(), shards(),      sessions(),
                           view(), std::move(record), now,     {index, boot_}};
  if (disk_ != nullptr)
    disk_->pin_view(running_->view);
  // The executor refers to the machine.
  threads_->run_elsewhere(index, [work, machine = machine_, task = std::move(task)] {
    try {
      work->results = task();
    } catch (...) {
      work->thrown = std::current_exception();
    }
    work->ended.store(true, std::memory_order_release);
  });
}

bool batch_execution::ended(log_index index, time_point now) {
  if (!running_ || index != point().next || running_->hidden_until ||
      !running_->work->ended.load(std::memory_order_acquire))
    return false;
  if (running_->work->thrown)
    std::rethrow_exception(running_->work->thrown);
  const auto took = running_for(now);
  running_->hidden_until =
      now +
      (took >= hidden_batch_time_min && !running_->is_trial ? std::min(took, hidden_for_max) : duration{});
  return true;
}

std::optional<duration> batch_execution::hidden_for(time_point now) const {
  if (!running_ || !running_->hidden_until)
    return std::nullopt;
  return running_->probe.would_stop_readers() ? std::max(*running_->hidden_until - now, duration{})
                                              : duration{};
}

std::vector<outcome> batch_execution::finish() {
  ENSURE(running_ && running_->hidden_until, "a batch is shown before it has ended");
  ENSURE(executor_->point().next == (running_->is_trial ? point().next : point().next.next()),
         "the executor has not advanced by exactly one batch");
  if (disk_ != nullptr)
    disk_->pin_view(nullptr);
  auto results = std::move(running_->work->results);
  running_.reset();
  return results;
}

std::chrono::seconds batch_execution::stalled_for(time_point now) const {
  const auto took = running_for(now);
  return std::chrono::floor<std::chrono::seconds>(took >= stalled_after ? took : duration{});
}

void batch_execution::warn_if_stalled(effects& o) {
  const auto took = stalled_for(o.now());
  if (took.count() == 0 || took < 2 * running_->warned_at)
    return;
  running_->warned_at = took;
  o.note(severity::warning,
         "batch " + std::to_string(point().next.value) + " has been executing for " +
             std::to_string(took.count()) +
             " s, and the group's writes wait for it; look for a slow handler or a stalled disk");
}

}  // namespace quorate
