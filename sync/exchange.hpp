// SPDX-License-Identifier: BSD-3-Clause
// What every strategy does: gets what its replica misses, and serves others.
#pragma once

#include "sync/contract.hpp"
#include "sync/copy_meter.hpp"
#include "sync/log_spool.hpp"
#include "sync/options.hpp"
#include "sync/rate_limit.hpp"
#include "sync/read_pace.hpp"
#include "sync/state_copy.hpp"

#include <deque>
#include <map>
#include <optional>

namespace quorate::sync {

[[nodiscard]] inline std::uint64_t checksum_of_entries(const payload& body) {
  return hash_bytes(0x5175, body.view());
}

/// Gets log entries where a peer's log still has them, else what differs from a peer's frozen state; and gives the same to
/// whoever asks. A few chunks are on their way at once (credits), smaller ones and one at a time over a slow link. Whatever is
/// lost is asked for again from where this replica stands, or from the part of an answer that is missing.
/// Invariant: the replica alone decides what fits: it takes entries from its own next index only, and another state only
/// whole. So parts that come late, twice or from another transfer do no harm.
/// Source: docs/internals/sync.md.
class exchange {
public:
  using out = strategy_out;
  using handles = strategy_handles;
  static constexpr role_kind kind = role_kind::sync;

  explicit exchange(sync_setup setup);

  void recover(const journal_view& saved) { spool_.recover(saved); }
  void start(out& o);
  void adopt(const epoch_view& newest, out& o);
  void on(timer_tag tag, out& o);

  // As the one behind:
  void on(node_id from, const catch_up& msg, out& o);
  void on(node_id from, const with_payload<wire::Entries>& msg, out& o);
  void on(node_id from, const with_payload<wire::SnapshotPart>& msg, out& o);
  void on(node_id from, const wire::NothingNewer& msg, out& o);
  void on(node_id from, const came_to& msg, out& o);
  void on(node_id from, const other_begun& msg, out& o);
  void on(const journal_rows& rows, out& o);

  // As the one ahead:
  void on(node_id from, const wire::Pull& msg, out& o);
  void on(node_id from, const wire::Credit& msg, out& o);
  void on(node_id from, const log_part& msg, out& o);
  void on(node_id from, const log_gone& msg, out& o);
  void on(node_id from, const stop_serving& msg, out& o);
  void on(node_id from, const serve_again& msg, out& o);
  void on(node_id, const peer_lags&, out&) {}

  void on(node_id from, const hash_state& msg, out& o);

  void verify() const;

protected:
  friend struct testing::spoil<exchange>;

  /// A snapshot, from its first offer until it is installed. It outlasts views, peers and a lack of space.
  struct snapshot_transfer {
    explicit snapshot_transfer(time_point now) : meter(now), offered_at(now), saved_at(now) {}

    copy_meter meter;
    wire::SnapshotPart offer;  ///< of the current view
    time_point offered_at;
    std::shared_ptr<other_state> staged;  ///< the store keeps its rows while this exists
    time_point saved_at;                  ///< when the staged rows were last settled
    std::uint64_t saved_bytes = 0;        ///< done by then
    bool ran_out = false;                 ///< of space, at any time
    bool in_doubt = false;                ///< it follows an installed one, and may be unnecessary
    std::optional<time_point> retry_at;   ///< set while it waits for space
    std::optional<time_point> warned_at;  ///< of the lack of space
    snapshot_progress progress;
  };
  /// What this node is getting.
  struct transfer {
    token id;
    std::vector<node_id> peers;  ///< whom to ask, in turn
    std::size_t peer = 0;
    bool follow = false;         ///< goes on when all is there
    log_index next;              ///< wanted next; everything below is applied or on its way to the replica
    log_index applied;           ///< where the replica stands
    log_index end;               ///< where the peer stands, as far as it said
    bool told = false;           ///< people are told of its begin and end
    bool whole = false;          ///< a whole state is wanted, whatever the logs have
    std::uint32_t question = 0;  ///< about the peer's frozen state; 0: there is none
    std::uint64_t part = 0;      ///< of the answer: wanted next
    log_index at;                ///< where that state stands
    std::uint64_t view = 0;      ///< the peer's name for it
    std::shared_ptr<state_copy> copy;  ///< what has become of it here; stays over a change of peers
    bool begun = false;                ///< the replica has been asked for a place to write it to
    bool finished = false;             ///< the replica has all of it
    std::size_t chunk_bytes = 0;       ///< wanted of a chunk
    std::uint32_t window = 1;          ///< chunks that may be under way or with the replica at once
    std::uint32_t under_way = 0;       ///< asked for, as far as is known
    std::map<std::uint64_t, with_payload<wire::Entries>> early_entries;     ///< by the index they begin at
    std::map<std::uint64_t, with_payload<wire::SnapshotPart>> early_parts;  ///< by their number
    std::uint32_t with_replica = 0;  ///< chunks that the replica has not answered for yet
    time_point heard{};
    std::uint32_t silences = 0;
    std::size_t given_up = 0;   ///< peers so far
    std::uint32_t late = 0;     ///< how often they responded after all; each time doubles the timeout
    bool question_due = false;  ///< the next question waits for the rate limit
    time_point silent_since{};
    token given_up_id;            ///< the last token that was given up
    token late_id;                ///< responses up to this token do not add to `late`
    std::uint32_t questions = 0;  ///< under this token
    std::optional<snapshot_transfer> snapshot;
    spool_check may_spool;
    std::uint32_t restarts = 0;          ///< since the replica was last up to date
    bool installed = false;              ///< a snapshot, since then
    std::optional<log_index> replaying;  ///< from where the spool was last read for the replica
    bool rereads = false;                ///< that read came before the journal had written the rows
  };
  /// What another node is getting from this one.
  struct serving {
    token id;
    log_index next;
    std::uint32_t credits = 0;
    std::size_t chunk_bytes = 0;
    std::optional<log_index> fetching = {};  ///< from where the log is being read
    bool follow = false;
    bool awaits = false;  ///< follows, and has all that there is
    bool unasked = false;
    bool told = false;   ///< entries, or that there is nothing
    bool waits = false;  ///< was asked again while what it asked for before is still on its way
    bool state = false;  ///< a frozen state is wanted
    std::shared_ptr<state_answers> answers;  ///< about it
    log_index at;
    std::uint64_t view = 0;
    std::uint32_t question = 0;
    std::uint64_t part = 0;  ///< to be sent next
    std::uint64_t made = 0;  ///< parts of this answer so far; the last ones are kept
    std::deque<with_payload<wire::SnapshotPart>> kept;
    bool ended = false;   ///< the last part is made
    time_point heard{};   ///< in the node's time
    bool beside = false;  ///< for the peer's spool
    std::uint64_t history = 0;
    state_size size = {};
    time_point reported_at{};  ///< when the question came, or the last part was made
    bool has_read = false;     ///< since then
    time_point held_at{};      ///< when the replica was last told to keep the log
    std::function<bool()> is_disk_nearly_full = {};
  };

  /// Whether this node follows the log without a vote.
  [[nodiscard]] bool has_no_vote() const;
  /// Starts a transfer. During another one, the request waits for its end; only a repair interrupts it.
  void begin(const catch_up& msg, out& o);
  /// Sends a node what it lacks, one chunk, without being asked.
  void offer(node_id to, log_index next, out& o);
  [[nodiscard]] bool is_getting() const { return getting_.has_value(); }
  [[nodiscard]] log_index stands_at() const { return stands_; }
  [[nodiscard]] const sync_setup& setup() const { return setup_; }
  /// Without a vote it asks once, and others then send what they execute, the batches of some time together.
  void subscribe(chosen_options options) {
    follows_ = true;
    gather_ = options.batch;
    prefer(std::move(options.sources));
  }
  /// These are asked before all others.
  void prefer(std::vector<std::string> names) { preferred_ = std::move(names); }

private:
  // --- getting.cpp and getting_silence.cpp
  [[nodiscard]] std::vector<node_id> sources(const catch_up& msg) const;
  [[nodiscard]] bool is_from_source(node_id from, std::uint64_t id) const;
  void mind_silence(out& o);
  /// How long the current peer may be silent before the transfer turns to another one.
  [[nodiscard]] duration silence_max(const transfer& t, time_point now) const;
  void count_if_late(std::uint64_t id, out& o);
  void give_up_peer(transfer& t) const;
  /// Under a new token, so that parts of what was before do not count.
  void begin_anew(transfer& t);
  void ask(out& o);
  void ask_about_state(out& o);
  void finish(out& o);
  /// A chunk has come: larger ones and more at once from now on where it came quickly, smaller ones where it
  /// took long.
  void pace(transfer& t, node_id from) const;
  [[nodiscard]] bool is_quick(duration transfer) const;
  /// Silence that means something, as this peer's chunks come in.
  [[nodiscard]] duration patience(node_id peer) const;
  void give_credit(out& o);
  /// Whether the rate limit forbids requesting more now. If so, a timer resumes the transfer.
  [[nodiscard]] bool throttled(out& o) const;
  void resume(out& o);
  void limit_window(transfer& t) const;
  [[nodiscard]] static std::uint32_t window_max(const transfer& t) {
    return t.question > 0 ? credits_max : entries_max;
  }
  void take_entries(node_id from, const with_payload<wire::Entries>& msg, out& o);
  /// Counts and logs a chunk that is damaged.
  [[nodiscard]] bool is_intact(node_id from, const with_payload<wire::Entries>& msg, out& o);
  void end_transfer(out& o);
  /// Ends a transfer for which the disk is too full. While it stays so, the next one begins after a few seconds.
  void postpone(out& o);
  /// After a snapshot: replays the spool, and requests the rest of the log once that is used up.
  void continue_with_log(out& o);
  void verify_getting(const transfer& t) const;

  // --- getting_snapshot.cpp
  void state_offered(const wire::SnapshotPart& msg, out& o);
  void request_staging(out& o);
  void begin_view(bool same_rows, out& o);
  void take_part(node_id from, const with_payload<wire::SnapshotPart>& msg, out& o);
  void refuse_part(node_id from, const std::string& why, out& o);
  /// After an answer: compares a slice of this node's rows, asks the next question, or completes the snapshot.
  void advance_copy(out& o);
  /// Returns whether `result` is a success. A lack of space interrupts the copy, and any other failure stops the node.
  [[nodiscard]] bool staging_succeeded(const status& result, out& o);
  void wait_for_space(const other_begun& msg, out& o);
  void count_restart(const std::string& what, out& o);
  /// At each tick: retries, keeps the peer's view alive, saves the staged rows and logs the progress.
  void tend_snapshot(out& o);
  /// Tells the peer that its view is still needed, or with `done` that it no longer is.
  void tell_peer_of_view(bool done, out& o) const;
  void poll_spool(out& o);
  [[nodiscard]] bool spool_may_grow() const;
  void forget_snapshot(out& o);

  // --- serving.cpp
  /// The map that has this transfer, if either does.
  [[nodiscard]] std::map<node_id, serving>& servings_with(node_id peer, token id);
  void pump(node_id peer, serving& s, out& o);
  /// Reads at most one slice, and sends the parts that are ready.
  void send_parts(node_id peer, serving& s, bool may_read, out& o);
  void send_part(node_id peer, serving& s, out& o);
  /// The head that all parts of this view share. By itself, it is the offer.
  [[nodiscard]] static with_payload<wire::SnapshotPart> part_of_view(const serving& s);
  void hold_log(node_id peer, serving& s, out& o) const;
  /// Continues reading after the messages that are waiting.
  void read_soon(out& o);
  void send_entries(node_id peer, serving& s, const log_part& msg, out& o);
  void tell_news(const log_part& msg, out& o);
  void ask_for_news(out& o);
  void forget_the_silent(out& o);
  /// Also runs while the shard sleeps, which it soon does when the receiver of a snapshot has gone.
  void check_views(out& o);
  [[nodiscard]] bool holds_a_view() const;
  /// Of a chunk, as the one behind wants it.
  [[nodiscard]] std::size_t wanted(std::uint64_t bytes) const;
  void verify_serving(node_id peer, const serving& s) const;
  void tell_figures(out& o);
  /// Of a part of an answer, where log entries are to come in chunks of this size.
  [[nodiscard]] std::size_t part_bytes(std::size_t chunk_bytes) const {
    return chunk_bytes == chunk_bytes_max_ ? part_bytes_max_ : std::min(chunk_bytes, part_bytes_max_);
  }

  static constexpr timer_tag throttle_ends{4};
  static constexpr timer_tag read_on{5};
  static constexpr timer_tag spool_due{6};
  static constexpr timer_tag views_due{7};
  static constexpr std::uint32_t credits_max = 16;  ///< chunks on their way at once
  static constexpr std::uint32_t entries_max = 4;   ///< of them chunks of log entries, which are larger

  sync_setup setup_;
  std::vector<member> observers_;
  std::vector<std::string> preferred_;
  bool follows_ = false;
  std::size_t chunk_bytes_max_;  ///< of log entries
  std::size_t part_bytes_max_;   ///< of an answer about a state
  std::size_t chunk_bytes_min_;
  leaf_sizes leaves_;
  std::optional<transfer> getting_;
  std::optional<catch_up>
      again_;  ///< was asked for while there was a transfer, which may have begun too early for it
  std::map<node_id, std::uint32_t> burdens_;  ///< as the replica has told last
  std::optional<node_id> silent_;             ///< was given up last
  std::uint64_t transfers_ = 0;
  rate_limit rate_;  ///< see catch_up
  time_point ticked_{};
  log_index stands_;                           ///< the replica, as it last said
  std::optional<catch_up> offered_;            ///< by one who was not asked
  std::optional<std::vector<node_id>> alive_;  ///< see catch_up
  time_point alive_at_{};
  time_point postponed_until_{};
  log_spool spool_;
  read_pace slices_;
  bool reading_ = false;  ///< `read_on` is set

  std::map<node_id, serving> serving_;
  std::map<node_id, serving> beside_;  ///< entries for the spools of nodes that copy a snapshot
  std::uint64_t views_ = 0;
  bool serves_ = true;
  bool news_asked_ = false;  ///< the replica is to say when there is more for those that have all
  log_index news_from_;
  bool gathering_ = false;
  duration gather_{};

  std::optional<state_hash> hashing_;
  token hashing_id_;
  log_index hashing_at_;
  duration hashing_rested_{};

  sync_stats figures_;
  bool figures_changed_ = false;
};

}  // namespace quorate::sync
