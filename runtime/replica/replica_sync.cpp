// SPDX-License-Identifier: BSD-3-Clause
// What a replica gives to nodes that are behind, and takes from those that are ahead.
#include "runtime/replica/replica.hpp"

#include "actors/ensure.hpp"
#include "actors/fatal_storage_error.hpp"
#include "actors/members.hpp"
#include "actors/rare.hpp"
#include "runtime/replica/log_rows.hpp"

#include <algorithm>

namespace quorate {

namespace {

constexpr std::size_t copies_max = 4;  // of states that have differed at the same index

/// The top two bits of a read's token if the feed waits for it. The other bits are watch_state::barrier.
constexpr std::uint64_t feed_read = std::uint64_t{1} << 62;

}  // namespace

void replica::on(node_id, const fell_behind&, out& o) {
  if (counts(o))
    ask_for_sync(o);
}

void replica::ask_for_sync(out& o) {
  if (restore_from_)
    return;  // only a whole state helps
  auto ahead = peers_.ahead_of(next());
  const auto until = ahead.empty() ? log_index{} : peers_.applied(ahead.front());
  auto burdens = peers_.burdens(ahead, o.now());
  o.send_now(setup_.self, catch_up{next(), std::move(ahead), until, std::move(burdens)});
}

void replica::on(node_id, const fetch_log& msg, out& o) {
  if (differs_)
    return;  // sync has been told
  auto answer = log_server_.asked(msg, log_, next());
  if (auto* part = std::get_if<log_part>(&answer)) {
    o.send_now(setup_.self, std::move(*part));
  } else if (const auto* rows = std::get_if<log_server::read>(&answer)) {
    o.read(rows->id, rows->from, rows->to, rows->bytes_max);
  } else if (std::holds_alternative<log_server::cut>(answer)) {
    rare(o, "replica: is asked for what its log has lost");
    o.send_now(setup_.self, log_gone{msg.peer, msg.transfer, setup_.state->view(), next()});
  }
}

/// Sync may wait for what has been applied since.
void replica::tell_news(out& o) {
  if (const auto question = log_server_.news(next()))
    on(setup_.self, *question, o);
  const auto serves = !differs_ && is_member();
  if (clock_asked_ && (!serves || !clock_asked_->beyond || next() > *clock_asked_->beyond)) {
    clock_asked_.reset();
    o.send_now(setup_.self, clock_moved{serves ? setup_.state->view() : nullptr, next()});
  }
  if (!watched_)
    return;
  state_moved news;
  news.at = next();
  if (differs_)
    news = {nullptr, next(), errc::state_differs, payload{why_quarantined()}};
  else if (!is_member() && !follows())
    news = {nullptr, next(), errc::moved, why_moved()};
  else if (currency_.stale() && (watched_->beyond || !currency_.may_wait(o.now())))
    news = {nullptr, next(), errc::no_quorum, payload{currency_.reason()}};
  else if (currency_.stale() || (watched_->beyond && next() <= *watched_->beyond))
    return;
  else
    news.view = setup_.state->view();
  watched_.reset();
  o.send_now(setup_.self, std::move(news));
}

void replica::on(node_id, const watch_state& msg, out& o) {
  if (msg.barrier == 0) {
    watched_ = msg;
    if (!msg.beyond)
      currency_.watch_opened(o.now());
    tell_news(o);
  } else if (!differs_ && (is_member() || follows())) {
    query read;
    read.id = token{feed_read | msg.barrier};
    reads_.add(std::move(read));
    ask_for_barrier(reads_.open(o.now()), o);
  }
}

bool replica::answer_feed_read(token id, out& o) {
  if (id.value / feed_read != 1)
    return false;
  o.send_now(setup_.self, state_moved{setup_.state->view(), next(), errc::ok, {}, id.value % feed_read});
  return true;
}

void replica::check_currency(out& o) {
  currency_.update(o.now(), next(), setup_.self, ids_of(members_), peers_);
  if (watched_)
    tell_news(o);
}

void replica::on(node_id, const watch_clock& msg, out& o) {
  clock_asked_ = msg;
  tell_news(o);
}

void replica::on(node_id, const node_command& msg, out& o) {
  // What older programs run does not know such commands.
  if (differs_ || !is_member() || executor_.record().level() < 2)
    return;
  command c;
  c.kind = command_kind::node;
  c.id = {no_session, msg.number};
  c.body = msg.body;
  propose fresh;
  fresh.commands.push_back(std::move(c));
  propose_now(std::move(fresh), o);
}

void replica::hash_own_state(out& o) {
  o.send_now(setup_.self, hash_state{hashes_.id(), setup_.state->view(), next()});
}

void replica::on(node_id, const state_hashed& msg, out& o) {
  if (!hashes_.done(msg.id, o.now(), msg.rested))
    return;
  sums_.own(msg.at, msg.hash);
  compare_states(o);
}

void replica::on(journal_rows rows, out& o) {
  const auto complete = rows.complete;
  auto found = log_server_.rows(std::move(rows), next());
  if (!found)
    return;
  if (!complete)
    rare(o, "replica: reads a part of its log");
  if (found->cut_since)
    rare(o, "replica: finds its log cut since a read was asked for");
  if (found->part.peer == setup_.self && found->part.transfer == token{}) {
    if (!repair_ || repair_->reading != found->part.from)
      return;
    repair_->reading.reset();
    for (const auto& e : found->part.entries)
      if (repair_->runs->point().next < next())
        static_cast<void>(repair_->runs->apply(e.value.body.view(), e.epoch, e.at));
    // Where nothing is written yet, the next tick looks again.
    if (!found->part.entries.empty())
      go_on_repairing(o);
    return;
  }
  o.send_now(setup_.self, std::move(found->part));
}

void replica::on(node_id, const apply_entries& msg, out& o) {
  const auto before = next();
  auto index = msg.from;
  for (const auto& e : msg.entries) {
    if (index > next() || restore_from_)
      break;
    if (index == next()) {
      if (e.epoch != epoch())
        break;  // of another history than this one
      take_in(e.value, e.epoch, e.at, o);
    }
    index = index.next();
  }
  const auto sealed = begun_ != epoch();
  if (next() > before && !sealed)
    pass_on(o);
  mind_seal(o);
  o.send_now(setup_.self, came_to{msg.transfer, next()});
}

void replica::pass_on(out& o) {
  ++generation_;
  // Where the epoch's roles do not run yet, their learner is told when they do.
  if (!open_)
    return;
  o.send_now(to_epoch(), setup_.self, fast_forward{here(), generation_});
  ask_for_barrier(reads_.reopen(o.now()), o);  // a fast-forward voids it
}

void replica::on(node_id, const begin_other& msg, out& o) {
  repair_.reset();
  auto begun = setup_.state->begin_other();
  if (const auto* failed = std::get_if<failure>(&begun))
    fatal_storage_error(failed->message);
  other_begun answer{msg.transfer, std::get<std::shared_ptr<other_state>>(std::move(begun)),
                     setup_.state->view()};
  if (differs_ && !restore_from_)
    answer.keep = [state = setup_.state, name = "diverged-" + std::to_string(differs_->value)] {
      // There may be one of the same index already: of a start that was cut off, or of another fault.
      status failed;
      for (std::size_t i = 1; i <= copies_max; ++i) {
        const auto own = i == 1 ? name : name + "-" + std::to_string(i);
        failed = state->keep_copy(own);
        if (!failed)
          return "the diverged state was saved as " + own;
      }
      return "the diverged state could not be saved: " + failed->message;
    };
  o.send_now(setup_.self, std::move(answer));
}

void replica::on(node_id, const other_whole& msg, out& o) {
  auto runs = std::make_unique<executor>(*setup_.machine, *msg.other, setup_.sessions);
  if (const auto failed = runs->load())
    fatal_storage_error(failed->message);
  if (differs_) {
    repair_ = repair{msg.transfer, msg.other, std::move(runs), {}};
    go_on_repairing(o);
    return;
  }
  // Its own word, which was compared by its hash, and not that of the message that offered it.
  const auto at = runs->point().next;
  runs.reset();
  // Meanwhile the protocol may have brought us past it.
  if (at > next()) {
    take_other(at, o);
    sums_.own(at, msg.hash);
  } else {
    rare(o, "replica: has got past a snapshot that came");
  }
  o.send_now(setup_.self, came_to{msg.transfer, next()});
}

void replica::take_other(log_index at, out& o) {
  const auto before = next();
  auto failed = setup_.state->take_other(at);
  if (!failed)
    failed = executor_.load();
  if (failed)
    fatal_storage_error(failed->message);
  tell_rules();
  ENSURE(next() == at, text(setup_.self) + " replica: a state of another index than it says");
  agreement_.own_replaced();
  sums_.own_replaced();
  hashes_.replaced();
  agreement_.own(next(), executor_.point().state_hash);
  flushes_.replaced();
  if (at != before) {
    rare(o, "replica: takes over a snapshot");
    o.count("snapshots_taken");
    log_.restart(next());
    o.erase(std::string{log_rows::prefix}, std::string{log_rows::end});
    o.note(severity::info, "advanced from index " + std::to_string(before.value) + " to " +
                               std::to_string(at.value) + " by installing a snapshot");
  }
  if (differs_) {
    // The new state is no successor of the old one, so the reader must drop its cache.
    o.send_now(setup_.self, read_job{nullptr, next(), {}});
    end_quarantine(o);
  }
  answer_from_sessions(o);
  if (begun_ == epoch() && at != before)
    pass_on(o);
  mind_seal(o);
  compare_states(o);
}

}  // namespace quorate
