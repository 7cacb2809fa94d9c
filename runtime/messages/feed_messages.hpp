// SPDX-License-Identifier: BSD-3-Clause
// Event streams: what happens to a machine's state, for subscribers on this node.
#pragma once

#include "actors/bytes.hpp"
#include "actors/event_window.hpp"
#include "actors/machine_extensions.hpp"
#include "actors/store.hpp"
#include "actors/traffic.hpp"
#include "runtime/state/row_outline.hpp"

namespace quorate {

/// A row that tells what has happened: the machine's own, see state_machine::events.
struct feed_row {
  std::string key;  ///< by which these rows are ordered: eight bytes of position, and perhaps more
  payload bytes;
  /// Rows before it may have been left out because of a key_filter, which is no gap. Never sent to another process.
  bool follows_skipped = false;

  [[nodiscard]] std::uint64_t position() const { return byte_reader{key}.big<std::uint64_t>(); }
};

/// gateway -> feed: from the row that holds `from` on, everything in order, each once. `id` names the subscription: see
/// request_token. Answered by a part at once, which may be empty.
struct feed_subscribe {
  static constexpr std::string_view name = "feed_subscribe";
  token id;
  std::uint64_t from = 0;    ///< may lie in the future
  std::size_t credits = 0;   ///< bytes that may be sent and not yet taken; a single row may be larger
  std::uint8_t service = 0;  ///< whose rows, see event_rows
  bool only_new = false;     ///< rows that are written from now on, whatever `from` says
  principal who = {};
  std::vector<access_need> needs = {};  ///< what he has to be allowed, as long as he follows
  /// The subscriber has received the position before `from`. If the cluster has not reached it, the stream ends as compacted.
  bool resumed = false;
  /// Subscriptions with the same non-zero value share a connection that copies each row, and so share a limit on unacknowledged bytes.
  std::uint64_t connection = 0;
  shard_selector shards = {};  ///< of a stream in a keyspace
  std::string key = {};        ///< there: a key with the stream's routing key
  /// The stream begins with a state that has every write acknowledged so far; without a majority, with the
  /// local state after a second. Implied by `only_new`.
  bool fresh = false;
  /// The subscriber is a part of this node that checks its clients' permissions itself. `who` is ignored.
  bool trusted = false;
  /// Lets the machine leave out values that are not needed. The feed calls it on its own thread, at any time
  /// after the row was written. Such a subscriber shares no rows with others, so a node should have few.
  event_filter filter = {};
  key_filter only_key = {};  ///< for shared_streams; the feed ignores it
};

/// gateway -> feed: so much has been taken; or, with `stop`, nothing more is wanted.
struct feed_credit {
  static constexpr std::string_view name = "feed_credit";
  token id;
  std::size_t bytes = 0;
  bool stop = false;
};

struct feed_part {
  token id;
  std::vector<feed_row> rows;
  errc code = errc::ok;        ///< else this is the last part
  payload why;                 ///< one sentence where code is not ok
  bool begins_before = false;  ///< to `only_new`: the first row is the one behind which it begins
  std::optional<event_window> window =
      {};  ///< of the state that the rows were read from; not sent to other processes
};

/// feed -> gateway.
struct feed_parts {
  static constexpr std::string_view name = "feed_parts";
  std::vector<feed_part> list;
};

/// feed -> replica: tell me of the state as soon as it stands beyond this.
struct watch_state {
  static constexpr std::string_view name = "watch_state";
  std::optional<log_index> beyond;  ///< nothing: at once
  /// If not 0, this is an additional request for a linearizable view, which is returned with the same number.
  std::uint64_t barrier = 0;
  bool wants_backlog = false;  ///< see state_moved::backlog
};

/// replica -> feed: here it is. Without a view: this node serves nobody now, and why.
struct state_moved {
  static constexpr std::string_view name = "state_moved";
  std::shared_ptr<const store_view> view;
  log_index at;
  errc code = errc::ok;
  payload why;
  std::uint64_t barrier = 0;  ///< see watch_state
  /// The states between the last message's and `view`, oldest first, if the feed wants them.
  std::vector<std::shared_ptr<const store_view>> backlog = {};
  bool may_hide_events = true;  ///< false if `view` is known to have no event_rows::expansion_version
};

QUORATE_LOCAL_MESSAGE(feed_subscribe, feed)
QUORATE_LOCAL_MESSAGE(feed_credit, feed)
QUORATE_LOCAL_MESSAGE(feed_parts, gateway)
QUORATE_LOCAL_MESSAGE(watch_state, replica)
QUORATE_LOCAL_MESSAGE(state_moved, feed)

}  // namespace quorate
