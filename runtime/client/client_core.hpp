// SPDX-License-Identifier: BSD-3-Clause
// What an external client knows and decides, without actors, threads and clocks.
#pragma once

#include "actors/command.hpp"
#include "actors/prng.hpp"
#include "runtime/client/node_distances.hpp"
#include "runtime/messages/session_window.hpp"

#include <deque>
#include <map>
#include <optional>
#include <vector>

namespace quorate {

struct client_limits {
  std::size_t window = 8'192;        ///< commands on their way at once, at most limits::session_window / 2
  std::size_t waiting_max = 65'536;  ///< behind the window; beyond: overloaded
  duration deadline = std::chrono::seconds{5};  ///< of each command, from its submission on
  duration retry_after =
      std::chrono::milliseconds{150};  ///< unanswered: asked of another node; doubles, to 2 s
};

/// Whether a node says by this code that it will never order what it was handed, or cannot answer; another one may.
[[nodiscard]] bool never_ordered(errc code);

/// Opens a session through the log, gives each command an id in it, hands the commands to nodes and asks
/// another node, under the same id, where no outcome comes.
/// Invariant: every command gets exactly one result, by its deadline, and the result never lies. ok, and
/// every code of the state machine: executed once. no_quorum, overloaded, not_founded, …: it was not, and
/// never will be. unknown_outcome: it may have been, and may still be. Shortly before its deadline a command is taken back by all who
/// hold it, where they still can.
/// Source: D. Ongaro, "Consensus: Bridging Theory and Practice" (2014), section 6.3.
class client_core {
public:
  struct handed {
    std::size_t node;
    std::vector<command> list;
  };
  struct result {
    token id;
    errc code = errc::ok;
    payload body;               ///< the state machine's answer; empty where it was not asked
    payload shown = {};         ///< see machine_answer
    bool shown_before = false;  ///< there was more, which is not kept
  };
  /// Is to take back what it can of what it was handed, see client_withdraw.
  struct withdrawal {
    std::size_t node;
    std::vector<command_id> ids;
  };
  /// To be carried out in any order, but a withdrawal behind the commands.
  struct effects {
    std::vector<handed> commands;
    std::vector<withdrawal> withdrawals;
    std::vector<result> results;
  };

  /// Nodes are numbered from 0. `seed` must be another one for every client there ever is.
  client_core(std::size_t nodes, client_limits limits, std::uint64_t seed);

  /// There is one more node; it has the next number.
  void add_node() { nodes_.emplace_back(); }
  void submit(token id, std::string key, payload body, time_point now, std::string idempotency = {});
  /// The round trip of a new connection; call it before `connected`.
  void set_round_trip(std::size_t node, duration round_trip) { distances_.set(node, round_trip); }
  void connected(std::size_t node, time_point now);
  void lost(std::size_t node, time_point now);
  void on(std::size_t node, const std::vector<outcome>& list, time_point now);
  /// Every 10 ms or so.
  void tick(time_point now);
  /// There is no hope for what has never left: it gets this result.
  void refuse_waiting(errc code);
  /// No more nodes are asked: whatever has no result gets one.
  void close();

  /// What is to be done, once. What was submitted since leaves together.
  [[nodiscard]] effects take();
  [[nodiscard]] std::size_t unanswered() const { return queue_.size() + window_.size(); }

private:
  static constexpr std::size_t nobody = SIZE_MAX;

  struct entry {
    token id;
    command what;
    time_point deadline{};
    std::size_t node = nobody;       ///< that was asked last
    std::uint32_t attempts = 0;      ///< how often it was submitted
    std::uint32_t possible = 0;      ///< attempts of which no node has said that they will never be ordered
    errc refusal = errc::no_quorum;  ///< the last such word
    std::uint64_t held_by = 0;       ///< nodes that may hold copies, a bit each
    std::uint64_t held_twice = 0;    ///< of them, those that were handed several
    std::uint64_t denied_by = 0;     ///< nodes that have denied a copy without consulting the log
    bool in_doubt = false;           ///< a copy may be anywhere: it cannot be taken back
    bool withdrawing = false;        ///< nobody is handed it any more
    payload doubt = {};              ///< why a node has last answered unknown_outcome
  };
  struct peer {
    bool connected = false;
    bool silent = false;  ///< has let commands wait too long, and said nothing since
    time_point heard{};
    /// When commands last moved on from it. For a while, it is then not preferred for being near.
    std::optional<time_point> left_at = std::nullopt;
  };
  /// Commands that were submitted together.
  struct attempt {
    time_point sent{};
    std::size_t node = nobody;
    std::vector<std::pair<sequence, std::uint32_t>> commands;  ///< with their attempts then
  };

  void open_session(time_point now);
  void renew_session(time_point now);
  void fill(time_point now);
  [[nodiscard]] std::size_t commands_per_message() const;
  /// One message of them. \returns whether there was anything to hand in, and room
  bool fill_some(time_point now);
  void hand_in(std::size_t node, const std::vector<entry*>& entries, time_point now);
  void retry(const std::vector<sequence>& numbers, std::size_t but, time_point now);
  void retry_overdue(time_point now);
  void expire(time_point now);
  /// Whether a copy was lost with its connection, and every connected node has denied the command since.
  [[nodiscard]] bool is_undecidable(const entry& e) const;
  /// Asks those who hold what is about to miss its deadline to take it back.
  void withdraw_late(time_point now);
  void complete(entry& e, errc code, payload body);
  /// Prefers a responsive and near node other than `but`. Returns `nobody` if no node is connected.
  [[nodiscard]] std::size_t choose(std::size_t but = nobody);
  [[nodiscard]] duration patience(std::size_t node, std::uint32_t attempts) const;

  client_limits limits_;
  prng prng_;
  std::vector<peer> nodes_;
  node_distances distances_;
  std::size_t current_ = 0;

  std::uint64_t opening_;  ///< nonce
  time_point opening_at_{};
  std::size_t opening_node_ = nobody;

  std::deque<entry> queue_;  ///< not handed in yet
  std::optional<time_point>
      submitted_;                 ///< when the last of them came, where nobody has looked at them since
  session_window<entry> window_;  ///< submitted
  std::multimap<time_point, attempt> overdue_at_;
  effects effects_;
};

}  // namespace quorate
