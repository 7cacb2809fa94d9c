// SPDX-License-Identifier: BSD-3-Clause
// What a replica does about states that differ.
#include "runtime/replica/replica.hpp"

#include "actors/bytes.hpp"
#include "actors/fatal_storage_error.hpp"
#include "actors/limits.hpp"
#include "actors/members.hpp"
#include "actors/rare.hpp"
#include "runtime/replica/state_restore.hpp"

#include <algorithm>

namespace quorate {

namespace {

// Where the state differs, and up to where it had agreed; empty once it has had a sound one.
constexpr std::string_view quarantine_key = "q";
constexpr duration dispute_told_after = 2s;  // until then a majority may still say whose state is right
constexpr duration repair_again = 1s;
constexpr int sums_told = 4;

}  // namespace

std::string replica::why_quarantined() const {
  if (restore_from_)
    return "this node's state was damaged and is being restored from a peer: until then it neither votes nor "
           "serves clients";
  return "this node's state diverged from the majority at index " + std::to_string(differs_->value) +
         ": it still votes but no longer serves clients";
}

void replica::recover_quarantine(const journal_view& saved) {
  if (const auto row = saved.get(quarantine_key); row && !row->empty()) {
    byte_reader in{*row};
    differs_ = log_index{in.little<std::uint64_t>()};
    agreed_ = log_index{in.little<std::uint64_t>()};
    if (!in.ok())
      fatal_storage_error("the quarantine record cannot be read");
  }
}

/// The journal belongs to a later state than the placeholder, so it is neither read nor written, and no epoch has roles.
bool replica::recover_placeholder() {
  restore_from_ = state_restore::awaited_index(*setup_.state);
  if (!restore_from_)
    return false;
  differs_ = next();
  begun_ = epoch();
  count_members();
  return true;
}

void replica::tell_state(wire::Applied& msg) const {
  msg.set_durable(differs_ ? std::min(agreed_, next()).value : next().value);
  msg.set_quarantined(differs_.has_value());
  const auto checked = next().value - next().value % state_agreement::every;
  msg.set_checked(checked);
  for (std::size_t i = 0; i < state_agreement::told_at_once && i * state_agreement::every < checked; ++i) {
    const auto known = agreement_.own_at(log_index{checked - i * state_agreement::every});
    if (!known)
      break;
    msg.add_hashes(*known);
  }
  for (const auto& [at, sum] : sums_.newest(sums_told)) {
    msg.add_summed(at.value);
    msg.add_sums(sum);
  }
}

void replica::hear_state(node_id from, const wire::Applied& msg) {
  agreement_.heard(from, log_index{msg.next()}, msg.state_hash());
  auto at = msg.checked();
  for (std::size_t i = 0;
       i < state_agreement::told_at_once && i < static_cast<std::size_t>(msg.hashes_size()); ++i) {
    agreement_.heard(from, log_index{at}, msg.hashes(static_cast<int>(i)));
    if (at < state_agreement::every)
      break;
    at -= state_agreement::every;
  }
  for (int i = 0; i < std::min({msg.summed_size(), msg.sums_size(), sums_told}); ++i)
    sums_.heard(from, log_index{msg.summed(i)}, msg.sums(i));
}

void replica::compare_states(out& o) {
  auto found = agreement_.judge();
  auto by_content = sums_.judge();
  found.strayed.merge(by_content.strayed);
  if (!found.differs)
    found.differs = by_content.differs;
  if (!found.nobody_can_know)
    found.nobody_can_know = by_content.nobody_can_know;
  for (const auto& [node, at] : found.strayed)
    o.note(severity::error, name_of(node, members_) + "'s state diverged from the majority at index " +
                                std::to_string(at.value) + ": it must stop serving clients");
  if (found.differs && !differs_)
    enter_quarantine(*found.differs, o);
  mind_dispute(found.nobody_can_know, o);
}

std::set<node_id> replica::differing() const {
  auto all = agreement_.differing();
  all.insert(sums_.differing().begin(), sums_.differing().end());
  return all;
}

void replica::mind_dispute(std::optional<log_index> at, out& o) {
  if (!at) {
    disputed_since_.reset();
    dispute_told_ = false;
    return;
  }
  if (!disputed_since_)
    disputed_since_ = o.now();
  if (dispute_told_ || o.now() - *disputed_since_ < dispute_told_after)
    return;
  dispute_told_ = true;
  std::string who;
  for (const auto node : differing())
    who += (who.empty() ? "" : ", ") + name_of(node, members_);
  o.note(severity::error,
         "the members' states differ at index " + std::to_string(at->value) +
             (who.empty() ? "" : " (this node differs from " + who + ")") +
             ", and no majority agrees: the correct state is unknown, so all members keep serving");
}

void replica::enter_quarantine(log_index differs, out& o) {
  differs_ = differs;
  o.count("quarantines");
  // What a flipped byte has led to since stands in no chain.
  agreed_ = std::min(agreement_.agreed(), differs);
  std::string row;
  put_little(row, differs.value);
  put_little(row, agreed_.value);
  // Before anybody hears of it: from now on it holds for as long as this disk lives.
  o.save(std::string{quarantine_key}, row);
  o.note(severity::error,
         why_quarantined() + " (check for a non-deterministic state machine or a failed disk)");
  // They have been submitted, and what this node would answer is not to be believed.
  auto left = waiting_.take_all(errc::unknown_outcome, payload{why_quarantined()});
  if (!left.clients.list.empty())
    o.send(setup_.self, std::move(left.clients));
  for (auto& [edge, list] : left.edges)
    o.send(edge, std::move(list));
  begin_quarantine(o);
  told_ = {};  // others hear of it with the next tick
  publish_stats(o);
}

void replica::begin_quarantine(out& o) {
  ask_for_barrier(reads_.clear(), o);
  // send_now: it only takes away.
  o.send_now(setup_.self, quarantined{payload{why_quarantined()}});
  o.send_now(setup_.self, stop_serving{});
  tell_news(o);
}

// --- the way out ---------------------------------------------------------------------------------

void replica::ask_for_repair(out& o) {
  if (repair_) {
    go_on_repairing(o);
    return;
  }
  if (repairs_ >= repairs_max || o.now() - repair_asked_at_ < repair_again)
    return;
  repair_asked_at_ = o.now();
  auto sound = peers_.ahead_of(log_index{restore_from_ ? restore_from_->value - 1 : 0});
  if (sound.empty())
    return;
  const auto until = peers_.applied(sound.front());
  auto burdens = peers_.burdens(sound, o.now());
  o.send_now(setup_.self, catch_up{next(), std::move(sound), until, std::move(burdens), true});
}

/// A sound state of some index is there. The log is the same on all nodes, so this replica's own leads it to where it stands.
void replica::go_on_repairing(out& o) {
  if (!repair_ || repair_->reading)
    return;
  if (restore_from_) {
    replace_placeholder(o);
    return;
  }
  auto& runs = *repair_->runs;
  while (runs.point().next < next()) {
    const auto entries = log_server_.recent(runs.point().next, limits::chunk_bytes_max);
    if (entries.empty())
      break;
    for (const auto& e : entries)
      static_cast<void>(runs.apply(e.value.body.view(), e.epoch, e.at));
  }
  const auto at = runs.point().next;
  if (at < next()) {
    const auto answer = log_server_.asked({setup_.self, {}, at}, log_, next());
    if (const auto* rows = std::get_if<log_server::read>(&answer)) {
      repair_->reading = at;
      o.read(rows->id, rows->from, rows->to, rows->bytes_max);
    } else {
      stop_repairing(o);  // the log has been cut since: another one
    }
    return;
  }
  const auto transfer = repair_->transfer;
  repair_.reset();
  take_other(at, o);
  o.send_now(setup_.self, came_to{transfer, next()});
}

/// This replica stays as it is. The node restarts, and recovers from the new state and its journal as after a crash.
void replica::replace_placeholder(out& o) {
  const auto at = repair_->runs->point().next;
  if (at < *restore_from_) {
    stop_repairing(o);
    return;
  }
  // The state's own rules must guard it from its first moment here.
  if (setup_.rules_changed)
    setup_.rules_changed(repair_->runs->access());
  repair_.reset();
  repairs_ = repairs_max;
  o.note(severity::warning, "restored the state at index " + std::to_string(at.value) + " from a peer");
  if (const auto failed = setup_.state->take_other(at))
    fatal_storage_error(failed->message);
}

void replica::stop_repairing(out& o) {
  o.note(severity::info, "the log needed for the repair snapshot was truncated: requesting a newer snapshot");
  const auto transfer = repair_->transfer;
  repair_.reset();
  o.send_now(setup_.self, came_to{transfer, next()});
}

void replica::end_quarantine(out& o) {
  // It has gone astray too often to be believed: somebody has to look at it.
  if (repairs_ >= repairs_max)
    return;
  ++repairs_;
  // This node's machine has led it to here: it may have gone astray once more.
  if (const auto again = agreement_.judge().differs) {
    differs_ = again;
    o.note(severity::error, why_quarantined());
    publish_stats(o);
    return;
  }
  o.note(severity::warning, "state repaired at index " + std::to_string(next().value) +
                                ", serving clients again (diverged at index " +
                                std::to_string(differs_->value) + ")");
  differs_.reset();
  o.save(std::string{quarantine_key}, {});
  o.send_now(setup_.self, quarantined{});
  o.send_now(setup_.self, serve_again{});
  if (open_)
    o.send_now(setup_.self, ready{});
  told_ = {};  // others hear of it with the next tick
  publish_stats(o);
}

}  // namespace quorate
