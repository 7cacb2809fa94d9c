// SPDX-License-Identifier: BSD-3-Clause
// Serves many streams of single keys from one subscription per group.
#pragma once

#include "runtime/messages/feed_messages.hpp"

#include <functional>
#include <map>
#include <set>
#include <tuple>
#include <unordered_map>
#include <variant>

namespace quorate {

/// Stands between the owners of streams with a key_filter and their source, which is a feed, a router or a client's
/// connections. A stream begins with a subscription of its own, so the source checks its start and its permission.
/// Once it has caught up, it is *parked*: that subscription ends, and the group's shared one supplies only the rows with its
/// key, so it costs nothing per row. It subscribes again if it falls behind, if the shared rows have a gap, or if it may
/// have lost its permission. Owners therefore see gaps and refusals as they would without this class. After a split, streams
/// that are routed by their keys form new groups.
///
/// Invariants: an owner gets rows in order and each once, and still has to filter them. Rows are left out only before one with
/// `follows_skipped`, and only if they lack the key and have no gap. A parked stream has credits.
class shared_streams {
public:
  /// With fewer streams in a group, a shared subscription costs more than it saves.
  static constexpr std::size_t sharing_min = 4;
  /// At this pace, a group's parked streams get the newest row in turn, so that they can resume from a recent position.
  static constexpr duration refresh_interval = std::chrono::milliseconds{2};
  static constexpr duration tick_interval = std::chrono::milliseconds{100};

  struct setup {
    std::function<token()> new_id;  ///< for a subscription at the source
    std::size_t row_overhead = 0;   ///< the credits that a row costs beyond its bytes
    /// In a node, which reads the shared rows for all users: whether the current rules allow the stream. Empty in a client.
    std::function<bool(const feed_subscribe&)> may_read = {};
  };
  struct effects {
    std::vector<std::variant<feed_subscribe, feed_credit>> orders;  ///< for the source, in this order
    std::vector<feed_part> parts;                                   ///< for the owners
  };

  explicit shared_streams(setup settings) : setup_(std::move(settings)) {}

  /// With 0 credits, the stream has no flow control. \pre the request has an outliner and an unused ID
  void open(feed_subscribe request);
  /// Returns false if the ID is not that of an open stream.
  bool credit(const feed_credit& credit);
  /// Takes a part from the source. Returns false, and leaves it alone, if it is for no current subscription.
  bool take(feed_part& part);
  /// Call it at least once a second.
  void tick(time_point now);
  /// Gives all parked streams the newest row.
  void refresh_all();
  /// Call it when the result of `may_read` may have changed.
  void check_permissions();

  [[nodiscard]] effects take_effects() { return std::exchange(effects_, {}); }

private:
  using group_name = std::tuple<std::string, std::string, std::uint32_t, std::uint32_t, std::uint8_t>;
  struct group;

  struct stream {
    feed_subscribe request;
    group* in = nullptr;
    std::optional<token> own = {};  ///< its subscription; none while it is parked or waits for credits
    bool is_parked = false;
    bool is_whole = false;  ///< it has had a row, which does not continue, and its start has been checked
    std::string last = {};  ///< the key of the last row that the owner got
    std::string must_reach = {};  ///< it needs no shared row after this one so far
    std::size_t unacknowledged = 0;
    std::size_t owed = 0;            ///< those of these credits that `own` has spent
    std::size_t part_at = SIZE_MAX;  ///< its newest part in `effects_`, if that is still there
  };
  struct group {
    group_name name;
    std::set<token> members = {};
    std::unordered_map<std::string, std::set<token>> by_key = {};
    /// In a client, members that are younger than `shared`. The node hides the keys that the user could not read when a
    /// subscription began, so they cannot rely on it.
    std::set<token> newcomers = {};
    std::set<std::pair<std::string, token>> parked = {};  ///< by `last`
    std::optional<token> shared = {};
    /// Until `shared` is replaced for newcomers, unless it delivers a part first.
    std::size_t ticks_to_confirm = 0;
    std::optional<feed_row> last = {};
    std::optional<row_outline::mark> end = {};  ///< of `last`
    std::set<std::string> continued = {};       ///< keys whose streams need the next row too
    std::optional<event_window> window = {};
  };

  [[nodiscard]] static bool has_credits(const stream& s) {
    return s.request.credits == 0 || s.unacknowledged < s.request.credits;
  }
  [[nodiscard]] bool may_read(const stream& s) const {
    return !setup_.may_read || setup_.may_read(s.request);
  }
  [[nodiscard]] std::size_t cost(const feed_row& row) const { return row.bytes.size() + setup_.row_overhead; }

  /// Parks the stream if it can, and otherwise gives it a subscription if it has credits.
  void place(stream& s);
  void unpark(stream& s);
  void unsubscribe(std::optional<token>& id);
  /// Adds the stream to the group that its request names.
  void join(stream& s);
  /// Removes the stream from its group, and the group if it is empty then.
  void leave(stream& s);
  void erase(stream& s);
  void give(stream& s, const feed_row& row);
  /// Gives a parked stream the last shared row, if it is behind.
  void refresh(stream& s);
  void refresh(group& g, std::size_t streams_max);
  void take_own(stream& s, feed_part part);

  /// Begins the shared subscription, or replaces it by one that continues at the same row.
  void share(group& g);
  void take_shared(group& g, const feed_part& part);
  void take_shared_row(group& g, const feed_row& row);
  void end_shared(group& g, const feed_part& error);

  setup setup_;
  std::map<token, stream> streams_;  ///< by the owner's ID
  std::map<group_name, group> groups_;
  std::map<token, std::variant<stream*, group*>> subscriptions_;
  time_point last_tick_{};
  effects effects_;
};

}  // namespace quorate
