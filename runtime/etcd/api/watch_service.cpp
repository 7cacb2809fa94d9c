// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/etcd/api/watch_service.hpp"

#include "runtime/etcd/api/watch_stream.hpp"

#include <algorithm>
#include <unordered_set>
#include <utility>

namespace quorate::etcd {

namespace {

/// Failed subscriptions are opened again, and lost leaders and credentials are noticed, this often.
constexpr duration watch_tick = std::chrono::milliseconds{250};
/// Every login changes the access rules, so idle watchers are checked less often.
constexpr std::uint64_t ticks_per_permission_check = 4;

std::vector<key_change> key_changes_in(const watch_response& response) {
  std::vector<key_change> changes;
  for (std::size_t at = 0; at < response.events.size(); ++at) {
    const auto& change = response.event(at);
    if (change.at.main != response.event(0).at.main)
      break;
    const auto entry = kvs::decode_entry(change.now).value_or(kvs::entry{});
    changes.push_back(
        {entry.deleted, std::string{change.key}, static_cast<std::int64_t>(change.at.main), {}});
    append_entry_fields(changes.back().key_value, change.key, entry);
  }
  return changes;
}

}  // namespace

/// Connects the watch_set to the node, the calls and the timers.
class watch_service::state final : public watch_source, public std::enable_shared_from_this<state> {
public:
  explicit state(context& node)
      : node_(node), budget_(std::make_shared<watch_budget>(node.options().watchers_max)), watchers_(*this) {}

  void open(const grpc_call_ptr& call);
  [[nodiscard]] change_wait wait_for_change(const key_wait_request& request, change_handler done);

  [[nodiscard]] std::optional<event_window> window() override { return node_.local_window(); }
  [[nodiscard]] token subscribe(feed_subscribe request) override {
    request.service = node_.service();
    return node_.subscribe(std::move(request), [this](feed_part part) { receive(std::move(part)); });
  }
  void credit(token subscription, std::size_t bytes) override { node_.credit(subscription, bytes); }
  void unsubscribe(token subscription) override { node_.unsubscribe(subscription); }

private:
  class waiter;

  void receive(feed_part part);
  /// See watch_stream::refresher.
  std::size_t refresh();
  void close(watch_stream& stream);
  void start_timers();
  void tick();

  context& node_;
  std::shared_ptr<watch_budget> budget_;
  watch_set watchers_;
  std::unordered_map<watch_stream*, std::shared_ptr<watch_stream>> streams_;
  std::unordered_set<waiter*> waiters_;  ///< each has one watcher
  std::size_t reported_watchers_ = 0;
  std::uint64_t ticks_ = 0;
  grpc_timer tick_timer_;
  grpc_timer progress_timer_;
};

/// A stream with one watcher, which ends with its first response.
class watch_service::state::waiter final : public watch_sink {
public:
  waiter(const std::shared_ptr<state>& service, change_handler done)
      : service_(service), server_(service->node_.server()), done_(std::move(done)) {}
  ~waiter() override { leave(); }
  waiter(const waiter&) = delete;
  waiter& operator=(const waiter&) = delete;

  void send(watch_response response) override {
    if (!response.created || response.canceled)
      finish(key_changes_in(response), duration{0});
  }
  [[nodiscard]] bool congested() override { return finished_; }

  void finish(std::vector<key_change> changes, duration delay) {
    if (std::exchange(finished_, true))
      return;
    timer_ = server_.after(delay, [this, changes = std::move(changes)]() mutable {
      leave();
      // The handler may destroy this object.
      std::exchange(done_, nullptr)(std::move(changes));
    });
  }

private:
  void leave() {
    if (const auto service = std::exchange(service_, {}).lock()) {
      service->waiters_.erase(this);
      service->watchers_.close(*this);
    }
  }

  std::weak_ptr<state> service_;
  grpc_server& server_;
  change_handler done_;
  bool finished_ = false;
  grpc_timer timer_;
};

void watch_service::state::open(const grpc_call_ptr& call) {
  const auto stream = std::make_shared<watch_stream>(
      node_, watchers_, call, [this] { return refresh(); }, budget_);
  auto* const opened = stream.get();
  streams_.emplace(opened, stream);
  // The stream is removed only after its call has ended: at once if it is cancelled, else by the next tick.
  call->set_handlers({.on_message = [opened](std::string_view message) { opened->on_message(message); },
                      .on_writable = [opened] { opened->on_writable(); },
                      .on_cancel =
                          [this, weak = std::weak_ptr{stream}] {
                            if (const auto cancelled = weak.lock())
                              close(*cancelled);
                          }});
  start_timers();
}

void watch_service::state::close(watch_stream& stream) {
  watchers_.close(stream);
  streams_.erase(&stream);
  refresh();
}

change_wait watch_service::state::wait_for_change(const key_wait_request& request, change_handler done) {
  auto added = std::make_shared<waiter>(shared_from_this(), std::move(done));
  waiters_.insert(added.get());
  watch_spec spec{.range = watched_range::of(request.key, request.range_end),
                  .start_revision =
                      static_cast<std::uint64_t>(std::max<std::int64_t>(request.start_revision, 0)),
                  .no_put = request.deletes_only};
  if (watchers_.add(*added, std::move(spec), static_cast<std::uint64_t>(node_.answered_revision())))
    watchers_.resume(*added);
  else
    added->finish({}, watch_tick);
  start_timers();
  return added;
}

std::size_t watch_service::state::refresh() {
  if (const auto rules = node_.access().rules())
    watchers_.set_rules_version(rules->version());
  const auto count = watchers_.size() - std::min(watchers_.size(), waiters_.size());
  if (std::exchange(reported_watchers_, count) != count)
    node_.traffic().set_watchers(count);
  return count;
}

void watch_service::state::receive(feed_part part) {
  refresh();
  const auto failed = watchers_.receive(std::move(part));
  if (!failed)
    return;
  // As in etcd, a stream outlasts a partition unless its client requires a leader.
  const auto partitioned = failed->code == errc::no_quorum;
  for (const auto& [key, stream] : streams_) {
    if (stream->call().ended())
      continue;
    if (!partitioned)
      fail(stream->call(), error_of(failed->code, failed->message));
    else if (context::requires_leader(stream->call()))
      fail(stream->call(), errors::no_leader);
  }
  if (!partitioned)
    for (auto* waiting : waiters_)
      waiting->finish({}, watch_tick);
}

void watch_service::state::start_timers() {
  if (streams_.empty() && waiters_.empty())
    return;
  if (!tick_timer_.pending())
    tick_timer_ = node_.server().after(watch_tick, [this] { tick(); });
  if (!progress_timer_.pending())
    progress_timer_ = node_.server().after(node_.options().progress_interval, [this] {
      watchers_.notify_idle_watchers();
      start_timers();
    });
}

void watch_service::state::tick() {
  const auto has_leader = node_.has_leader();
  const auto rules = ++ticks_ % ticks_per_permission_check == 0 ? node_.access().rules() : nullptr;
  for (auto at = streams_.begin(); at != streams_.end();) {
    auto& stream = *(at++)->second;
    if (!has_leader && !stream.call().ended() && context::requires_leader(stream.call()))
      fail(stream.call(), errors::no_leader);
    if (rules)
      stream.check_identity(*rules);
    if (stream.call().ended())
      close(stream);
  }
  refresh();
  if (rules)
    watchers_.check_permissions();
  watchers_.retry();
  start_timers();
}

watch_service::watch_service(context& node) : state_(std::make_shared<state>(node)) {}

watch_service::~watch_service() = default;

void watch_service::open(const grpc_call_ptr& call) {
  state_->open(call);
}

change_wait watch_service::wait_for_change(const key_wait_request& request, change_handler done) {
  return state_->wait_for_change(request, std::move(done));
}

}  // namespace quorate::etcd
