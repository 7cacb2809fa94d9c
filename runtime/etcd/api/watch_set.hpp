// SPDX-License-Identifier: BSD-3-Clause
// All watchers of a node: which of them gets which event, and when.
#pragma once

#include "runtime/etcd/api/watch_backlog.hpp"
#include "runtime/etcd/api/watch_batcher.hpp"
#include "runtime/etcd/api/watch_cursor.hpp"
#include "runtime/etcd/api/watch_index.hpp"

#include <map>
#include <mutex>
#include <optional>
#include <set>
#include <unordered_map>

namespace quorate::etcd {

/// The node, as a watch_set needs it. No function calls back into the set.
class watch_source {
public:
  virtual ~watch_source() = default;

  /// The history of the local state as of now; nothing if there is no state.
  [[nodiscard]] virtual std::optional<event_window> window() = 0;
  /// Opens a subscription, whose parts go to watch_set::receive.
  [[nodiscard]] virtual token subscribe(feed_subscribe request) = 0;
  virtual void credit(token subscription, std::size_t bytes) = 0;
  virtual void unsubscribe(token subscription) = 0;
};

/// The receiver of one stream's responses. No function calls back into the set.
class watch_sink {
public:
  virtual ~watch_sink() = default;

  virtual void send(watch_response response) = 0;
  /// While this is true, the stream gets no events. Call watch_set::resume afterwards.
  [[nodiscard]] virtual bool congested() = 0;
  /// Why the stream may no longer read this range, if so.
  [[nodiscard]] virtual std::optional<std::string> refusal(const watched_range& /*range*/) {
    return std::nullopt;
  }
};

struct watch_spec {
  watched_range range;
  std::int64_t id = 0;               ///< 0: the stream's next free one
  std::uint64_t start_revision = 0;  ///< 0: the next one
  bool no_put = false;
  bool no_delete = false;
  bool with_previous = false;
  bool progress_notify = false;
  bool fragment = false;
};

/// Watchers that are current share one subscription, and an index finds those that a change concerns. A watcher
/// that starts in the past, or has an event while its stream is congested, is *behind*: it keeps only its
/// position. A stream's watchers that are behind read the history through a subscription of the stream's own,
/// as fast as the client does, and then rejoin the others. It knows no clock, socket or thread.
/// Invariant: a watcher has been sent exactly its events before `next`, and has none from there up to the
/// revision of the cursor that serves it.
/// Invariant: there are subscriptions only while there are watchers.
class watch_set {
public:
  static constexpr std::size_t catching_up_max_default = 64;

  /// `source` must outlive the object. At most `catching_up_max` streams read the history at a time, which
  /// bounds the rows in memory; others take turns with them.
  explicit watch_set(watch_source& source, std::size_t catching_up_max = catching_up_max_default)
      : source_(source), catching_up_max_(catching_up_max) {}
  /// Leaves the subscriptions to the source.
  ~watch_set();
  watch_set(const watch_set&) = delete;
  watch_set& operator=(const watch_set&) = delete;

  /// Sends `created`, with a revision of at least `revision_min`. Call `resume` after the last of several.
  /// Returns false, and sends nothing, if the node has no state. The sink must live until `close`.
  /// `reservation` is kept for as long as the watcher exists.
  [[nodiscard]] bool add(watch_sink& sink, watch_spec spec, std::uint64_t revision_min,
                         std::shared_ptr<void> reservation = {});
  /// Ignores an unknown ID.
  void cancel(watch_sink& sink, std::int64_t id);
  /// Sends a progress notification once all watchers of the stream have reached `revision`.
  void request_progress(watch_sink& sink, std::uint64_t revision);
  /// Continues with the stream's watchers that are behind.
  void resume(watch_sink& sink);
  /// Removes the stream's watchers without a response.
  void close(watch_sink& sink);

  /// Returns the error if the subscription has failed. It is opened again by `retry`.
  [[nodiscard]] status receive(feed_part part);
  /// Call periodically. It also ends the turns of streams that are stalled or that others wait for.
  void retry();
  /// Notifies the watchers with `progress_notify` that have had no event since the last call.
  void notify_idle_watchers();

  /// When the version of the access rules changes, each watcher is checked again before its next event.
  void set_rules_version(std::uint64_t version) { rules_version_ = version; }
  /// Checks the watchers that have had no event since then.
  void check_permissions();

  [[nodiscard]] std::size_t size() const { return size_; }

private:
  struct stream;
  struct watcher : watch_position {
    stream* owner = nullptr;
    watch_spec spec;  ///< without the range
    std::shared_ptr<void> reservation;
    std::uint64_t previous_from = 0;  ///< as in etcd, the compacted revision has no previous values
    std::uint64_t rules_version = 0;
    bool idle = true;
    bool matched = false;  ///< during `dispatch`, with the first and last change that it may want
    std::uint32_t first_match = 0;
    std::uint32_t last_match = 0;
  };
  struct subscription {
    std::optional<token> id;
    watch_cursor cursor;
    std::uint64_t began_at = 0;
    std::uint64_t compacted = 0;  ///< as of its last part
    bool stalled = false;         ///< its stream was congested at the last `retry`, and has not moved since
  };
  struct stream {
    watch_sink* sink = nullptr;
    std::map<std::int64_t, watcher> watchers;
    std::int64_t next_id = 0;
    std::multiset<std::uint64_t> starts;  ///< the start revisions that its watchers have asked for
    std::uint64_t announced = 0;  ///< no watcher has begun after, or got an event of, a later revision
    watch_backlog behind;
    std::unique_ptr<subscription> own;  ///< only while `behind` is served
    bool queued = false;                ///< in `waiting_`
    /// The revisions of the oldest and the newest progress request that are not answered yet. The oldest is
    /// answered first, so that frequent requests cannot postpone each other.
    std::uint64_t progress_wanted = 0;
    std::uint64_t progress_wanted_last = 0;
  };
  /// The feed's thread reads it, to leave out values that no watcher wants. Changes take the lock.
  struct shared_index {
    std::mutex mutex;
    watch_index index;
  };

  void remove(watcher& gone);
  void end(watcher& gone, watch_response last);
  /// Ends the watchers that `owner`'s subscription serves, or the shared one if that is null, and that still
  /// need a revision before `first`. All of them have been served up to `served`.
  void end_compacted(stream* owner, std::uint64_t served, std::uint64_t first, std::uint64_t reported);
  [[nodiscard]] bool is_permitted(watcher& checked);
  void fall_behind(watcher& late);
  void rejoin(stream& caught_up);

  void subscribe(subscription& to, stream* owner);
  void unsubscribe(subscription& from);
  void drop_own_subscription(stream& of);
  /// Gives waiting streams their subscriptions, as far as the limit allows.
  void start_waiting();
  /// Dispatches the subscription's revisions until its rows end or its stream is congested.
  [[nodiscard]] status read(subscription& from, stream* owner);
  [[nodiscard]] status read_own(stream& owner);
  /// Returns false if the owner is congested before all its watchers have the revision.
  [[nodiscard]] bool dispatch(const watch_cursor& cursor, stream* owner);
  void send_events(watcher& to, const watch_cursor& cursor);
  /// Sends the progress notifications that are due, and closes subscriptions that serve no watcher.
  void settle(stream* changed);
  void send_progress(stream& to);

  watch_source& source_;
  std::size_t catching_up_max_;
  std::unordered_map<watch_sink*, stream> streams_;
  std::shared_ptr<shared_index> all_ = std::make_shared<shared_index>();
  subscription shared_;
  std::unordered_map<token, stream*> owners_;  ///< of subscriptions; null for the shared one
  std::deque<watch_sink*> waiting_;            ///< for a subscription; some may have been closed
  std::set<stream*> awaiting_progress_;
  std::vector<watcher*> matched_;
  watch_batcher* batcher_ = nullptr;  ///< while a stream's own subscription is read
  std::size_t size_ = 0;
  std::uint64_t last_number_ = 0;
  std::uint64_t rules_version_ = 0;
  std::uint64_t checked_version_ = 0;
};

}  // namespace quorate::etcd
