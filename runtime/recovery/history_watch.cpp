// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/recovery/history_watch.hpp"

#include "runtime/members/fence_remedy.hpp"
#include "runtime/members/founding.hpp"
#include "runtime/ports/auth/authenticator.hpp"

#include <utility>

namespace quorate {

history_watch::history_watch(std::shared_ptr<segment_journal> journal, const wire::DirectoryPoint& start,
                             hooks on, history_arbiter arbiter)
    : journal_(std::move(journal)), guard_(*journal_->view(lasting_role(founding::kind)), start),
      arbiter_(std::move(arbiter)), on_(std::move(on)),
      fence_(founding::fence_in(*journal_->view(lasting_role(founding::kind)))), fenced_(!fence_.empty()) {}

status history_watch::begin() {
  return journal_->commit({guard_.boot_row()}, true);
}

void history_watch::detach() {
  const std::lock_guard lock{mutex_};
  on_ = {};
}

status history_watch::finish() {
  const std::lock_guard lock{mutex_};
  std::vector<journal_op> rows;
  for (auto& [key, row] : std::exchange(queued_, {}))
    rows.push_back(std::move(row));
  return rows.empty() ? std::nullopt : journal_->commit(std::move(rows), true);
}

void history_watch::find_cluster() {
  if (guard_.has_cluster())
    return;
  const auto saved = founding::saved_in(*journal_->view(lasting_role(founding::kind)));
  if (saved && saved->phase() == wire::Hello::FOUNDED)
    guard_.belong_to(saved->founding());
}

std::string history_watch::describe(disk_id peer) {
  const std::lock_guard lock{mutex_};
  find_cluster();
  auto ours = guard_.describe(peer, journal_->durable_commits());
  *ours.mutable_standing() = arbiter_.standing(fenced_, running_time());
  ours.mutable_standing()->set_calendar_ms(wall_clock_ms());
  // Older releases ignore the standing, and would give way to a recovery that has itself been stopped.
  if (fenced_) {
    ours.mutable_lineage()->clear_recoveries();
    ours.clear_has_peers();
  }
  return ours.SerializeAsString();
}

wire::Lineage history_watch::lineage() {
  const std::lock_guard lock{mutex_};
  find_cluster();
  return guard_.describe({}, 0).lineage();
}

void history_watch::set_record(const wire::Epoch& record) {
  const std::lock_guard lock{mutex_};
  arbiter_.set_record(record);
}

void history_watch::count_round() {
  const std::lock_guard lock{mutex_};
  arbiter_.count_round(running_time());
}

std::map<node_id, std::size_t> history_watch::node_counts() const {
  const std::lock_guard lock{mutex_};
  return arbiter_.node_counts(running_time());
}

std::map<std::string, std::uint64_t> history_watch::rivals() const {
  const std::lock_guard lock{mutex_};
  return arbiter_.rivals(running_time());
}

std::size_t history_watch::unfenced_rivals() const {
  const std::lock_guard lock{mutex_};
  return fenced_ ? 0 : arbiter_.unfenced_rivals(running_time());
}

void history_watch::note_rival(const std::string& name, const std::string& history) {
  const std::lock_guard lock{mutex_};
  if (wire::History theirs; theirs.ParseFromString(history))
    arbiter_.note_rival(name, theirs, running_time());
}

bool history_watch::hears_majority() const {
  const std::lock_guard lock{mutex_};
  return arbiter_.hears_majority(running_time());
}

std::optional<wire::NodeStanding> history_watch::standing_if_ahead(const std::string& history) const {
  wire::History theirs;
  const std::lock_guard lock{mutex_};
  if (!theirs.ParseFromString(history) || !arbiter_.is_ahead(guard_.describe({}, 0), theirs))
    return std::nullopt;
  return theirs.standing();
}

std::string history_watch::check(const std::string& name, disk_id peer, const std::string& history) {
  wire::History theirs;
  if (!theirs.ParseFromString(history))
    return "its history cannot be read";
  const std::lock_guard lock{mutex_};
  find_cluster();
  auto verdict = guard_.check(name, peer, theirs);
  if (verdict.refusal.empty()) {
    arbiter_.heard(name, peer, theirs, running_time());
    if (on_.heard_clock)
      on_.heard_clock(peer, theirs.standing().calendar_ms());
  } else if (const auto ours = guard_.describe(peer, 0);
             guard_.has_cluster() && theirs.lineage().bootstrap() != 0 &&
             history_key(theirs.lineage()) != history_key(ours.lineage())) {
    verdict.fence = arbiter_.meet(ours, name, theirs, running_time());
  }
  const auto stops = !verdict.fence.empty() && !fenced_;
  if (stops) {
    fence_ = std::string{fence_opening} + verdict.fence;
    fenced_ = true;
    if (on_.log_error)
      on_.log_error(fence_);
    verdict.rows.push_back(founding::fence_row(fence_));
  }
  const auto resumes = fenced_ && arbiter_.has_yielded(theirs) &&
                       fence_.ends_with(superseded_by(name, theirs.lineage().index()));
  if (resumes)
    verdict.rows.push_back(founding::fence_row({}));
  for (const auto& row : verdict.rows)
    queued_.insert_or_assign(row.key, row);
  if (on_.save && !verdict.rows.empty())
    on_.save(std::move(verdict.rows), verdict.sync || stops);
  if (on_.restart && (stops || resumes))
    on_.restart();
  return verdict.refusal;
}

std::string history_watch::fence() const {
  return fenced_ ? fence_ : std::string{};
}

}  // namespace quorate
