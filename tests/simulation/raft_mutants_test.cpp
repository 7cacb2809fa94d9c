// SPDX-License-Identifier: BSD-3-Clause
// Planted bugs in a member of raft, and damage to its state.
#include "actors/sanitized.hpp"
#include "protocols/raft/server.hpp"
#include "protocols/raft/shell/type_ids.hpp"
#include "protocols/registry.hpp"
#include "tests/simulation/cuts.hpp"
#include "tests/simulation/damaged.hpp"
#include "tests/simulation/replay_mutants.hpp"
#include "tests/tier.hpp"

#include <map>

using namespace quorate;
using namespace quorate::testing;

namespace quorate::testing {

/// Opens a member's state to the bugs below.
template <>
struct spoil<raft::server> {
  using role = raft::server;
  using out = role::out;

  // --- rules broken ------------------------------------------------------------------------------

  static bool leads(const role& s) { return s.now_ == role::standing::leader; }
  static raft::term term_of(const role& s) { return s.term_; }
  static raft::position end_of(const role& s) { return s.log_.end(); }

  static void commit_without_own_term(role& s, out& o) {
    if (!leads(s))
      return;
    std::vector<raft::place> durable{s.durable_};
    for (const auto& f : s.followers_)
      durable.push_back(f.match);
    s.commit_to(reached_by(s.quorum_.size(), durable), o);
  }
  static void count_one_for_two(role& s, out& o) {
    if (!leads(s))
      return;
    raft::place most = 0;
    for (const auto& f : s.followers_)
      most = std::max(most, f.match);
    if (s.log_.term_at(most) == s.term_)
      s.commit_to(most, o);
  }
  static void take_office_at_once(role& s, out& o) {
    if (leads(s) && !s.ready_)
      s.take_office(o);
  }
  static void confirm_by_itself(role& s, out& o) {
    if (leads(s) && s.ready_)
      for (const auto n : s.members_)
        s.answer(s.rounds_.heard(n, s.rounds_.round(), s.quorum_), o);
  }
  static void hear_one_follower(role& s, out& o) {
    if (leads(s) && !s.followers_.empty())
      s.followers_.front().heard = o.now();
  }
  static void cut_behind(role& s, raft::place last, out& o) {
    if (!leads(s) && last >= s.commit_ && s.log_.has(last + 1))
      s.cut(last + 1, o);
  }
  static void vote_again(role& s, out&) { s.voted_ = {}; }

  // --- damage ------------------------------------------------------------------------------------

  static bool lose_committed(role& s) {
    if (!s.log_.has(s.commit_))
      return false;
    s.log_.cut(s.commit_);
    return true;
  }
  static bool deliver_early(role& s) {
    s.delivered_ = s.commit_ + 1;
    return true;
  }
  static bool claim_more(role& s) {
    s.matched_ = s.log_.last() + 1;
    return true;
  }
  static bool lead_unelected(role& s) {
    if (s.now_ != role::standing::follower)
      return false;
    s.leader_ = s.self_;
    return true;
  }
  static bool go_back_in_time(role& s) {
    if (s.log_.end().of == 0)
      return false;
    s.term_ = s.log_.end().of - 1;
    return true;
  }
  static bool sleep(role& s) {
    if (!s.busy())
      return false;
    s.armed_ = false;
    return true;
  }
  static bool send_ahead(role& s) {
    if (s.followers_.empty())
      return false;
    s.followers_.front().next = s.log_.last() + 2;
    return true;
  }
  static bool miscount(role& s) {
    if (s.followers_.empty())
      return false;
    ++s.followers_.front().bytes;
    return true;
  }
};

}  // namespace quorate::testing

namespace raft_mutants_test {

namespace {

using door = spoil<raft::server>;

template <void (*F)(raft::server&, raft::server::out&)>
defect broken() {
  return {.state = [](any_role& whole) {
    auto& host = dynamic_cast<role_host<raft::server>&>(whole);
    F(host.role(), host.typed_out());
  }};
}

template <class M>
void at_once(std::vector<effect>& list) {
  for (auto& one : list)
    if (auto* s = std::get_if<send_effect>(&one); s != nullptr && s->message.get<M>() != nullptr)
      s->now = true;
}

template <char Key>
void unsaved(std::vector<effect>& list) {
  std::erase_if(list, [](const effect& e) {
    const auto* s = std::get_if<save_effect>(&e);
    return s != nullptr && s->key.front() == Key;
  });
}

template <class M>
void unsent(std::vector<effect>& list) {
  std::erase_if(list, [](const effect& e) {
    const auto* s = std::get_if<send_effect>(&e);
    return s != nullptr && s->message.get<M>() != nullptr;
  });
}

/// What a member was at its last step: for bugs in what it sees.
struct known {
  raft::term in = 0;
  raft::position end;
};

/// Lets `change` see each message with what the member is.
template <void (*change_message)(box&, const known&)>
defect sees_wrongly() {
  auto what = std::make_shared<known>();
  return {.in =
              [what](node_id&, box& message) {
                change_message(message, *what);
                return true;
              },
          .state =
              [what](any_role& whole) {
                const auto& role = dynamic_cast<role_host<raft::server>&>(whole).role();
                *what = {door::term_of(role), door::end_of(role)};
              }};
}

void longer_log_wins(box& message, const known& own) {
  change<raft::RequestVote>(message, [&](auto& m) {
    const auto longer = m.last().place() >= own.end.at;
    m.mutable_last()->set_term(longer ? own.end.of + 1 : 0);
  });
}

/// What a follower has ever acknowledged counts for ever.
defect answers_of_any_term() {
  auto most = std::make_shared<std::map<node_id, raft::place>>();
  return {.in = [most](node_id& from, box& message) {
    change<raft::Appended>(message, [&](auto& m) {
      auto& known = (*most)[from];
      known = std::max<raft::place>(known, m.match());
      m.set_match(known);
    });
    return true;
  }};
}

/// Takes each Append for the whole log.
defect cut_by_short_ones() {
  auto last = std::make_shared<raft::place>(0);
  return {.in =
              [last](node_id&, box& message) {
                const auto* m = message.get<with_payload<raft::Append>>();
                *last = m == nullptr || m->head.entry_term() == 0 ? 0 : m->head.before().place() + 1;
                return true;
              },
          .state =
              [last](any_role& whole) {
                auto& host = dynamic_cast<role_host<raft::server>&>(whole);
                if (*last > 0)
                  door::cut_behind(host.role(), *last, host.typed_out());
              }};
}

void ask_in_earnest(std::vector<effect>& list) {
  change<raft::RequestVote>(list, [](auto& m) { m.set_trial(false); });
}

void without_term(std::vector<effect>& list) {
  change<delivered>(list, [](delivered& m) { m.at.value &= raft::places_end - 1; });
}

/// The leader is asked for the same under new names.
void renamed(std::vector<effect>& list) {
  change<with_payload<raft::Forward>>(list, [](auto& m) {
    std::vector<command> commands;
    const auto old = decode_commands(m.body.view());
    REQUIRE(old);
    for (const auto& c : *old)
      commands.push_back({{c.id.session, sequence{c.id.number.value + 1'000}},
                          c.done_below,
                          c.kind,
                          std::string{c.key},
                          payload{std::string{c.body}}});
    m.body = encode_commands(commands);
  });
}

void leaders_change(scenario& s) {
  using namespace std::chrono_literals;
  s.clients.operations_max = std::max<std::uint64_t>(s.clients.operations_max, 60);
  s.clients.think_max = std::min<duration>(s.clients.think_max, 10ms);
  s.options["election_timeout_ms"] = "20";
  s.options["election_timeout_max_ms"] = "60";
  s.options["heartbeat_ms"] = "5";
}

/// Logs are cut all the time, too.
void much_happens(scenario& s) {
  using namespace std::chrono_literals;
  leaders_change(s);
  s.log.entries_max = 1;
  s.timings.flush_every = s.timings.applied_every = 20ms;
}

constexpr mutant planted[] = {
    {.name = "an entry of an earlier term committed by counting",
     .expected = "raft",
     .role = role_kind::acceptor,
     .defects = broken<door::commit_without_own_term>,
     .shape = much_happens},
    {.name = "a second vote in a term",
     .expected = "raft",
     .role = role_kind::acceptor,
     .defects = broken<door::vote_again>},
    {.name = "a vote forgotten by a restart",
     .role = role_kind::acceptor,
     .defects = defect_of_output<unsaved<'t'>>},
    {.name = "a vote before the save",
     .role = role_kind::acceptor,
     .defects = defect_of_output<at_once<raft::Vote>>,
     .shape = much_happens},
    {.name = "an acknowledgement before the save",
     .role = role_kind::acceptor,
     .defects = defect_of_output<at_once<raft::Appended>>},
    {.name = "a log cut by a short, late message", .role = role_kind::acceptor, .defects = cut_by_short_ones},
    {.name = "the longer log wins, whatever its term",
     .role = role_kind::acceptor,
     .defects = sees_wrongly<longer_log_wins>,
     .shape = much_happens,
     .first = 1'500},
    {.name = "a leader that orders and answers without an entry of its own",
     .role = role_kind::acceptor,
     .defects = broken<door::take_office_at_once>,
     .shape = much_happens},
    {.name = "a read that no round confirms",
     .expected = "barrier",
     .role = role_kind::acceptor,
     .defects = broken<door::confirm_by_itself>,
     .first = 600},
    {.name = "one follower counted twice",
     .expected = "raft",
     .role = role_kind::acceptor,
     .defects = broken<door::count_one_for_two>},
    {.name = "an acknowledgement of an earlier term counted",
     .expected = "raft",
     .role = role_kind::acceptor,
     .defects = answers_of_any_term,
     .shape = leaders_change,
     .members = 5,
     .first = 1'200},
    {.name = "a trial that raises the term",
     .expected = "raft",
     .role = role_kind::acceptor,
     .defects = defect_of_output<ask_in_earnest>},
    {.name = "a cursor without its term",
     .role = role_kind::acceptor,
     .defects = defect_of_output<without_term>,
     .shape = much_happens},
    {.name = "a floor that is not saved before its entries go",
     .role = role_kind::acceptor,
     .defects = defect_of_output<unsaved<'f'>>,
     .shape = much_happens},
    {.name = "forwarded commands under new names",
     .role = role_kind::acceptor,
     .defects = defect_of_output<renamed>},
};

/// Raft whose members all have this bug.
template <defect (*defects)()>
protocol raft_with() {
  auto p = *find_protocol("raft");
  p.make_roles = [](const protocol_context& context) {
    std::vector<std::unique_ptr<any_role>> out;
    out.push_back(
        std::make_unique<faulty_role>(std::make_unique<role_host<raft::server>>(context), defects()));
    return out;
  };
  return p;
}

}  // namespace

TEST_CASE("each bug planted in raft is caught by its check" * doctest::skip(sanitized)) {
  for (const auto& c : replay_mutants(planted, *find_protocol("raft"), 3'000)) {
    std::printf("%s\n", text(c).c_str());
    CHECK_MESSAGE(c.as_expected(), text(c));
  }
}

TEST_CASE("a leader that counts itself twice leads on without a majority" * doctest::skip(sanitized)) {
  const auto twice = raft_with<broken<door::hear_one_follower>>();
  const auto s = with_cut(3, deaf_leader(3), 1);
  CHECK(longest_silence(s, *find_protocol("raft")) < std::chrono::milliseconds{1'500});
  CHECK(longest_silence(s, twice) > cut_lasts - std::chrono::milliseconds{500});
}

TEST_CASE("a leader that is told to stop has nobody wait for an election timeout" *
          doctest::skip(sanitized)) {
  using namespace std::chrono_literals;
  const auto silent = raft_with<defect_of_output<unsent<raft::TimeoutNow>>>();
  for (std::uint64_t seed = 1; seed <= seeds_for_tier(5); ++seed) {
    auto s = with_cut(3, {}, seed);
    s.clients.think_max = 5ms;
    s.faults.push_back({cut_at, 1500ms, fault_kind::stop, {node_id{1}}, 500});
    CHECK(longest_silence(s, *find_protocol("raft")) < 50ms);
    CHECK(longest_silence(s, silent) > 150ms);
  }
}

TEST_CASE("in the scenarios of planted raft bugs nothing fails where none is planted") {
  for (const auto& m : planted)
    if (m.shape == much_happens) {
      for (const auto& f : false_alarms(m, *find_protocol("raft"), seeds_for_tier(300)))
        FAIL_CHECK("seed " << f.seed << ": " << f.failure);
      break;
    }
}

TEST_CASE("a member of raft sees that its own state is damaged") {
  see_all(
      role_kind::acceptor,
      {harm_to<door::role, door::lose_committed>("loses what is committed", "is not in its log"),
       harm_to<door::role, door::deliver_early>("delivers early", "has delivered what is not committed"),
       harm_to<door::role, door::claim_more>("claims more than it has",
                                             "has less than what it has acknowledged"),
       harm_to<door::role, door::lead_unelected>("takes itself for the leader", "thinks otherwise"),
       harm_to<door::role, door::go_back_in_time>("goes back to an earlier term", "ends in a later term"),
       harm_to<door::role, door::sleep>("believes that its timer runs", "no timer will wake it"),
       harm_to<door::role, door::send_ahead>("has sent what it does not have", "was sent more than there is"),
       harm_to<door::role, door::miscount>("counts a byte too many", "other bytes on their way")},
      *find_protocol("raft"));
}

}  // namespace raft_mutants_test
