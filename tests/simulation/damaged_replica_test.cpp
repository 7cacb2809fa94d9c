// SPDX-License-Identifier: BSD-3-Clause
// Damage to the states of replica and edge.
#include "actors/limits.hpp"
#include "actors/members.hpp"
#include "protocols/registry.hpp"
#include "runtime/edges/edge.hpp"
#include "runtime/replica/replica.hpp"
#include "tests/simulation/damaged.hpp"

using namespace quorate;
using namespace quorate::testing;

namespace {

void others_are_asked(scenario& s) {
  s.balancer = "round_robin";
}

}  // namespace

namespace quorate::testing {

// --- replica
// -----------------------------------------------------------------------------------------------------

template <>
struct spoil<replica_log> {
  static bool miscount(replica_log& l) {
    ++l.bytes_;
    return true;
  }
  static bool lose_entry(replica_log& l) {
    if (l.entries_.empty())
      return false;
    l.bytes_ -= l.entries_.back().bytes;
    l.entries_.pop_back();
    return true;
  }
};

template <>
struct spoil<pending_reads> {
  static bool close(pending_reads& r) {
    if (r.empty())
      return false;
    r.open_ = token{};
    return true;
  }
};

template <>
struct spoil<waiters> {
  static bool miscount(waiters& w) {
    ++w.external_;
    return true;
  }
};

template <>
struct spoil<executed_log> {
  static replica_log& entries(executed_log& l) { return l.log_; }
  static log_index& forgotten(executed_log& l) { return l.forgotten_; }
};

template <>
struct spoil<replica> {
  using role = replica;
  using log = spoil<executed_log>;

  static bool miscount_log(role& r) { return spoil<replica_log>::miscount(log::entries(r.log_)); }
  static bool lose_entry(role& r) { return spoil<replica_log>::lose_entry(log::entries(r.log_)); }
  static bool forget_barrier(role& r) { return spoil<pending_reads>::close(r.reads_.pending()); }
  static bool miscount_clients(role& r) { return spoil<waiters>::miscount(r.intake_.waiting()); }
  static bool wait_in_quarantine(role& r) {
    if (r.intake_.waiting().size() == 0)
      return false;
    replica::out ignored;
    r.quarantine_.enter(r.next(), r.next(), ignored);
    return true;
  }
  static bool tell_more(role& r) {
    r.peers_.heard(r.setup_.self, r.next(), r.next().next(), false);
    return true;
  }
  static bool forget_more(role& r) {
    log::forgotten(r.log_) = r.next().next();
    return true;
  }
  static bool count_stranger(role& r) {
    auto more = ids_of(r.roster_.members);
    more.push_back(node_id{99});
    r.peers_.count(more);
    return true;
  }
  static bool drop_unflushed(role& r) {
    if (log::entries(r.log_).next() <= r.setup_.state->flushed().value_or(log_index{0}))
      return false;
    log::entries(r.log_).drop_below(log::entries(r.log_).next());
    return true;
  }
  static bool wait_for_executed(role& r) {
    // Sessions are numbered by the place in the log that opened them.
    for (std::uint64_t index = 0; index < r.next().value; ++index)
      for (std::uint64_t number = 0; number < 3; ++number) {
        const command_id id{session_id{index * limits::batch_commands_max}, sequence{number}};
        if (r.state_.idle().open_sessions().find(id) != nullptr)
          return r.intake_.waiting().add(id, waiters::waiter{node_id{1}});
      }
    return false;
  }
};

// --- edge
// --------------------------------------------------------------------------------------------------------

/// For one that is friends with the window and with what it holds.
template <class Entry>
struct spoil<session_window<Entry>> {
  using window = session_window<Entry>;
  static auto* first_open(window& w) {
    return first(w.slots_, [](auto& one) { return one.open; });
  }
  static void lose_session(window& w) { w.session_ = session_id{}; }
  static void repeat_number(window& w) { --w.first_; }
};

template <>
struct spoil<pending_writes> {
  static bool lose(pending_writes& all) {
    if (all.queue_.empty())
      return false;
    all.queue_.pop_front();
    return true;
  }
  static void miscount(pending_writes& all) { ++all.bytes_; }
};

template <>
struct spoil<edge> {
  using role = edge;
  using window = spoil<session_window<pending_write>>;

  static bool lose_request(role& e) { return spoil<pending_writes>::lose(e.writes_); }
  static bool answer_twice(role& e) {
    if (e.writes_.numbered().empty())
      return false;
    ++e.unanswered_;
    return true;
  }
  static bool miscount(role& e) {
    spoil<pending_writes>::miscount(e.writes_);
    return true;
  }
  static bool renumber(role& e) {
    auto* one = window::first_open(e.writes_.numbered());
    return one != nullptr && (++one->entry.what.id.number.value, true);
  }
  static bool repeat_number(role& e) {
    if (e.writes_.numbered().empty() || e.writes_.numbered().done_below() == 0)
      return false;
    window::repeat_number(e.writes_.numbered());
    return true;
  }
  static bool take_back_elsewhere(role& e) {
    auto done = false;
    e.writes_.numbered().each([&](pending_write& w) {
      if (!done && !w.others.empty())
        done = w.withdrawing = true;
    });
    return done;
  }
  static bool hand_over_unnoted(role& e) {
    auto done = false;
    e.writes_.numbered().each([&](pending_write& w) {
      if (!done && w.now == pending_write::state::handed && w.others.empty()) {
        w.at = node_id{99};
        done = true;
      }
    });
    return done;
  }
  static bool lose_session(role& e) {
    if (e.writes_.numbered().empty())
      return false;
    window::lose_session(e.writes_.numbered());
    return true;
  }
  static bool sleep(role& e) {
    if (e.unanswered_ == 0)
      return false;
    e.armed_ = false;
    return true;
  }
  static bool read_in_quarantine(role& e) {
    if (e.reads_.empty())
      return false;
    e.quarantine_ = payload{"why"};
    return true;
  }
  static bool exceed(role& e) {
    if (e.writes_.numbered().empty())
      return false;
    e.limits_.requests_max = 0;
    return true;
  }
};

}  // namespace quorate::testing

TEST_CASE("a replica sees that its own state is damaged") {
  using r = spoil<replica>;
  see_all(role_kind::replica,
          {harm_to<r::role, r::miscount_log>("counts a byte of its log too many", "the log counts"),
           harm_to<r::role, r::lose_entry>("loses the last entry of its log", "its log ends at"),
           harm_to<r::role, r::forget_barrier>("forgets the barrier that reads wait for",
                                               "no barrier is open for it"),
           harm_to<r::role, r::miscount_clients>("counts a client too many", "external clients' commands"),
           harm_to<r::role, r::wait_in_quarantine>("lets clients wait in quarantine", "is in quarantine"),
           harm_to<r::role, r::tell_more>("has told more than it has saved", "saved up to"),
           harm_to<r::role, r::forget_more>("forgets what it has not applied",
                                            "let go of what it has not applied"),
           harm_to<r::role, r::count_stranger>("counts a stranger", "nodes that are no members"),
           harm_to<r::role, r::drop_unflushed>("drops what is only in memory",
                                               "behind what its store has flushed"),
           harm_to<r::role, r::wait_for_executed>("waits for what was executed",
                                                  "was executed, and somebody waits")},
          *find_protocol("mencius"));
}

TEST_CASE("an edge sees that its own state is damaged") {
  using e = spoil<edge>;
  see_all(role_kind::edge,
          {harm_to<e::role, e::lose_request>("loses a request", "owes answers to"),
           harm_to<e::role, e::answer_twice>("would answer twice", "owes answers to"),
           harm_to<e::role, e::miscount>("counts a byte too many", "bytes of commands"),
           harm_to<e::role, e::renumber>("renumbers a command", "has another id"),
           harm_to<e::role, e::repeat_number>("would use a number twice", "has another id"),
           harm_to<e::role, e::take_back_elsewhere>("takes back what another node has",
                                                    "although a copy may be elsewhere", others_are_asked),
           harm_to<e::role, e::hand_over_unnoted>("does not note who has a command", "which is not noted"),
           harm_to<e::role, e::lose_session>("loses its session", "has another id"),
           harm_to<e::role, e::sleep>("believes that its timer runs", "no timer will wake it"),
           harm_to<e::role, e::read_in_quarantine>("reads in quarantine", "wait for a read"),
           harm_to<e::role, e::exceed>("lets in more than it may", "more than its limits allow")},
          *find_protocol("mencius"));
}
