// SPDX-License-Identifier: BSD-3-Clause
// Operators' wishes for the cluster, on their way to a change.
#pragma once

#include "actors/command.hpp"
#include "actors/messages.pb.h"
#include "actors/traffic.hpp"
#include "runtime/messages/change_status.hpp"
#include "runtime/messages/local_messages.hpp"
#include "runtime/replica/catch_up_rounds.hpp"
#include "runtime/replica/peer_progress.hpp"
#include "runtime/replica/reconfiguration_planner.hpp"
#include "runtime/replica/shard_conditions.hpp"

#include <deque>
#include <list>
#include <map>
#include <set>
#include <string>
#include <variant>
#include <vector>

namespace quorate {

/// Takes each wish from the operator's request to the end of the epoch before: admits who is new, waits until it has caught
/// up, asks all who are to be members whether they are there, proposes, and follows what becomes of it. A crash loses
/// the wish and nothing else: asked again, it goes on where the cluster stands.
/// `reconfiguration_planner` decides what each request means.
/// Invariant: what it asks first protects availability only. Whether a change counts is judged where it is executed
/// (execute_change).
class change_desk {
public:
  /// How far a change is; an answer begins with this word.
  enum class stage : std::uint8_t {
    admitting,    ///< a new node gets its number
    catching_up,  ///< it follows the log
    asking,       ///< do those who are to be members answer?
    proposed,     ///< the command is on its way through the log
    sealed,       ///< executed: the new epoch goes on, the old one is not closed yet
    closed,       ///< whoever was removed may be switched off
    waiting,      ///< before `proposed`: a shard still needs the disk that the change gives up
    copying,      ///< after `sealed`: the replicas of a replaced member are being rebuilt
  };

  /// `seat`: what the record is to say of this node; without a disk: nothing.
  change_desk(node_id self, boot_id boot, member seat)
      : self_(self), boot_(boot), seat_(std::move(seat)), planner_(seat_) {}

  /// What a replica knows.
  struct surroundings {
    const wire::Epoch& record;
    epoch_id closed;  ///< all epochs below
    log_index next;
    const peer_progress& peers;
    time_point now;
    duration round_trip{};                ///< the longest to a member or observer
    shared_map map = {};                  ///< as executed; null in a group that has none
    const shard_view* beliefs = nullptr;  ///< about nodes and replicas; null until the first ones arrive
  };
  struct question {
    token id;
    std::vector<node_id> to;
    std::string protocol;
    std::map<std::string, std::string> options;
  };
  struct steps {
    std::vector<command> commands;  ///< to be ordered
    std::vector<question> questions;
    client_replies replies;
    std::vector<std::string> notes;
    std::vector<std::string> warnings = {};
  };

  void ask(const change_request& request, time_point now);
  void met(const member& blank, time_point now);
  /// This is the record now.
  void look(const wire::Epoch& record);
  /// An epoch has taken the place of another.
  void changed(const wire::Epoch& before, const wire::Epoch& after);
  void answered(node_id from, const wire::Applied& msg);
  void executed(const outcome& result);
  /// Takes each wish as far as it gets now.
  [[nodiscard]] steps turn(const surroundings& around);

  [[nodiscard]] bool idle() const { return wishes_.empty() && !outdated_ && joining_.empty(); }
  /// In etcd mode: whether the record still lacks the flags that this node has started with.
  [[nodiscard]] bool is_publishing() const { return outdated_ && !described_.etcd_member.empty(); }
  [[nodiscard]] std::vector<std::string> new_disks(const wire::Epoch& record, time_point now) const {
    return planner_.new_disks(record, now);
  }
  /// The unknown nodes that an administrator has just tried to add. A removed node joins again only if it is among them.
  [[nodiscard]] std::vector<std::string> invited(time_point now) const;
  /// Adds a sentence and the step of each change under way.
  void report_under_way(replica_stats& out) const;
  /// The change that was accepted under this ID, if it is running or among the latest results.
  [[nodiscard]] std::optional<change_status> look_up(std::string_view id) const;

private:
  void invite(const std::string& name, time_point now);
  struct wish {
    change_request asked;
    epoch_id from;  ///< the epoch in which it was asked
    time_point deadline{};
    time_point since{};  ///< when its stage began
    time_point began{};
    bool known = false;  ///< `from` is set
    bool replied = false;
    bool repeated = false;  ///< it has been requested again since the last turn
    bool seated = false;    ///< all that it needs had numbers once
    bool begun =
        false;  ///< a part of it has been executed: whoever has asked was allowed the whole of it then
    stage at = stage::admitting;
    std::string detail;  ///< of its stage, for people
    std::optional<sequence> proposal;
    std::optional<outcome> result;
    token question;
    std::optional<time_point> doubted;  ///< when whoever is to be replaced was asked whether it is there
    unsigned round = 0;                 ///< of questions: only answers to one and the same count together
    std::map<std::uint32_t, wire::Applied> answers;
    std::map<std::uint32_t, catch_up_rounds> joiners;
    std::string id;  ///< given when the change is accepted before it has finished
    status failed;
  };
  using plan = reconfiguration_plan;

  /// \returns whether the wish has come to its end
  [[nodiscard]] bool move(wish& w, const surroundings& around, steps& out);
  /// The same for a change of the listings, which takes one command and ends at its deadline.
  [[nodiscard]] bool move_listing(wish& w, const surroundings& around, steps& out);
  // The stages of `move`. A result of true means that the request has ended.
  [[nodiscard]] bool take_result(wish& w, time_point now, steps& out);
  [[nodiscard]] bool move_planned(wish& w, const plan& p, bool is_new, const surroundings& around,
                                  steps& out);
  [[nodiscard]] bool move_waiting(wish& w, shard_obstacle obstacle, time_point now, steps& out);
  void admit(wish& w, const plan& p, const surroundings& around, steps& out);
  [[nodiscard]] bool move_to_proposed(wish& w, const plan& p, const surroundings& around, steps& out);
  [[nodiscard]] bool move_reached(wish& w, const plan& p, const surroundings& around, steps& out);
  /// `repeated`: the plan of a request that has been made again, or null.
  [[nodiscard]] bool move_copying(wish& w, const plan* repeated, const surroundings& around, steps& out);
  /// Fails if the cluster has changed so that this node cannot carry out the request.
  [[nodiscard]] status check_applicable(const wish& w, const plan& p, const wire::Epoch& record) const;
  /// Follows a change that has been executed. Returns whether it is complete.
  [[nodiscard]] bool complete(wish& w, const surroundings& around, steps& out);
  /// Whether the next epoch's members are current enough to vote in it.
  [[nodiscard]] bool have_caught_up(wish& w, const plan& p, const surroundings& around, steps& out);
  [[nodiscard]] bool ask_members(wish& w, const plan& p, const surroundings& around, steps& out);
  [[nodiscard]] std::optional<bool> holder_answers(wish& w, const plan& p, const surroundings& around,
                                                   steps& out);
  [[nodiscard]] bool holder_is_gone(wish& w, const plan& p, const surroundings& around, steps& out);
  void propose(wish& w, wire::Change change, const surroundings& around, steps& out);
  [[nodiscard]] command order(sequence number, const wire::Change& change, principal who) const;
  void renew_seat(bool votes, time_point now, steps& out);
  /// Whether an automatic replacement may begin: its disk is waiting, and no other member is being replaced.
  [[nodiscard]] bool may_begin_unasked(const wish& w, const surroundings& around) const;
  void adopt_left_behind(const surroundings& around);
  void enter(wish& w, stage next, time_point now, std::string detail = {});
  void reply(wish& w, errc code, const std::string& text, steps& out) const;
  void reply_stage(wish& w, const wire::Epoch& record, steps& out);
  /// Keeps the result of a change that has ended, for clients that were told it had been accepted.
  void keep_result(const wish& w, steps& out);

  node_id self_;
  boot_id boot_;
  member seat_;
  member described_;  ///< the parts of `seat_` that the record's feature level has
  reconfiguration_planner planner_;
  bool outdated_ = false;  ///< the record says something else of this node
  std::optional<time_point> renewed_at_;
  std::list<wish> wishes_;
  /// Observers that were admitted in order to become members, by number: whoever saw to it may be gone.
  struct joiner {
    std::string name;
    std::optional<time_point> ready_at{};  ///< since when it could be one
    unsigned tries = 0;
    std::optional<time_point> admitted_at{};  ///< when this node first saw it in the record
  };
  std::map<std::uint32_t, joiner> joining_;
  std::uint64_t proposals_ = 0;
  std::uint64_t questions_ = 0;
  std::uint64_t accepted_ = 0;
  std::deque<change_status> results_;            ///< oldest first
  std::map<std::string, std::string> refusals_;  ///< by member: why its automatic replacement has last failed
  std::map<std::string, time_point> invited_until_;
};

[[nodiscard]] std::string_view to_string(change_desk::stage stage);

}  // namespace quorate
