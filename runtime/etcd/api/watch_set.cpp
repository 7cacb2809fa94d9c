// SPDX-License-Identifier: BSD-3-Clause
// Creating and ending watchers, and their progress notifications.
#include "runtime/etcd/api/watch_set.hpp"

#include <algorithm>
#include <utility>

namespace quorate::etcd {

namespace {

constexpr std::uint64_t first_event_revision = 2;  // revision 1 is the empty store

}  // namespace

watch_set::~watch_set() {
  // The feed may still call the filter.
  const std::lock_guard lock{all_->mutex};
  all_->index = {};
}

// --- watchers ------------------------------------------------------------------------------------

bool watch_set::add(watch_sink& sink, watch_spec spec, std::uint64_t revision_min,
                    std::shared_ptr<void> reservation) {
  auto& owner = streams_[&sink];
  owner.sink = &sink;
  if (spec.range.empty() || (spec.id != 0 && owner.watchers.contains(spec.id))) {
    const auto window = source_.window();
    sink.send({.revision = std::max(window ? window->next - 1 : 0, revision_min),
               .created = true,
               .canceled = true,
               .cancel_reason = spec.range.empty() ? "mvcc: watcher range is empty"
                                                   : "mvcc: duplicate watch ID provided on the WatchStream"});
    return true;
  }
  if (spec.id == 0) {
    while (owner.watchers.contains(owner.next_id))
      ++owner.next_id;
    spec.id = owner.next_id++;
  }
  auto& added = owner.watchers[spec.id];
  added.range = std::exchange(spec.range, {});
  added.number = ++last_number_;
  added.owner = &owner;
  added.spec = std::move(spec);
  added.reservation = std::move(reservation);
  if (added.spec.start_revision != 0)
    owner.starts.insert(added.spec.start_revision);
  ++size_;
  {
    const std::lock_guard lock{all_->mutex};
    all_->index.insert(added);
  }

  // Read after the insertion, so that the filter knows the watcher for all later revisions.
  const auto window = source_.window();
  if (!window) {
    remove(added);
    return false;
  }
  const auto revision = std::max(window->next - 1, revision_min);
  const auto start = added.spec.start_revision == 0 ? revision + 1 : added.spec.start_revision;
  sink.send({.id = added.spec.id, .revision = revision, .created = true});
  if (start < window->first) {
    end(added, {.revision = revision, .compact_revision = window->first});
    return true;
  }
  added.next = std::max(start, first_event_revision);
  if (added.spec.start_revision == 0)
    owner.announced = std::max(owner.announced, revision);
  added.shared_from = window->next;
  added.previous_from = window->first + 1;
  if (size_ == 1) {
    unsubscribe(shared_);
    shared_.cursor.reset(window->next - 1);
  }
  subscribe(shared_, nullptr);
  if (added.next < added.shared_from || added.next <= shared_.cursor.revision())
    fall_behind(added);
  return true;
}

void watch_set::cancel(watch_sink& sink, std::int64_t id) {
  const auto owner = streams_.find(&sink);
  if (owner == streams_.end())
    return;
  if (const auto found = owner->second.watchers.find(id); found != owner->second.watchers.end()) {
    const auto window = source_.window();
    end(found->second, {.revision = window ? window->next - 1 : shared_.cursor.revision()});
    settle(&owner->second);
  }
}

void watch_set::close(watch_sink& sink) {
  const auto found = streams_.find(&sink);
  if (found == streams_.end())
    return;
  auto& closed = found->second;
  while (!closed.watchers.empty())
    remove(closed.watchers.begin()->second);
  settle(&closed);
  streams_.erase(found);
}

void watch_set::remove(watcher& gone) {
  {
    const std::lock_guard lock{all_->mutex};
    all_->index.erase(gone);
  }
  auto& owner = *gone.owner;
  if (gone.behind)
    owner.behind.erase(gone);
  if (gone.spec.start_revision != 0)
    owner.starts.erase(owner.starts.find(gone.spec.start_revision));
  const auto id = gone.spec.id;
  owner.watchers.erase(id);
  --size_;
}

void watch_set::end(watcher& gone, watch_response last) {
  last.id = gone.spec.id;
  last.canceled = true;
  if (batcher_ != nullptr)
    batcher_->flush();
  gone.owner->sink->send(std::move(last));
  remove(gone);
}

void watch_set::end_compacted(stream* owner, std::uint64_t served, std::uint64_t first,
                              std::uint64_t reported) {
  if (served + 1 >= first)
    return;
  const watch_response last{.revision = std::max(reported, shared_.cursor.revision()),
                            .compact_revision = reported};
  if (owner != nullptr) {
    for (auto* one : owner->behind.needing_before(first))
      end(static_cast<watcher&>(*one), last);
    return;
  }
  for (auto& [sink, each] : streams_)
    for (auto at = each.watchers.begin(); at != each.watchers.end();)
      if (auto& one = (at++)->second; !one.behind && one.next < first)
        end(one, last);
}

bool watch_set::is_permitted(watcher& checked) {
  if (std::exchange(checked.rules_version, rules_version_) == rules_version_)
    return true;
  auto reason = checked.owner->sink->refusal(checked.range);
  if (!reason)
    return true;
  end(checked, {.revision = shared_.cursor.revision(), .cancel_reason = std::move(*reason)});
  return false;
}

void watch_set::check_permissions() {
  if (std::exchange(checked_version_, rules_version_) == rules_version_)
    return;
  for (auto& [sink, each] : streams_) {
    for (auto at = each.watchers.begin(); at != each.watchers.end();)
      static_cast<void>(is_permitted((at++)->second));
    settle(&each);
  }
}

// --- progress ------------------------------------------------------------------------------------

void watch_set::request_progress(watch_sink& sink, std::uint64_t revision) {
  if (const auto found = streams_.find(&sink); found != streams_.end()) {
    if (awaiting_progress_.insert(&found->second).second)
      found->second.progress_wanted = revision;
    found->second.progress_wanted_last = revision;
    settle(&found->second);
  }
}

void watch_set::settle(stream* changed) {
  if (changed == nullptr) {
    for (auto at = awaiting_progress_.begin(); at != awaiting_progress_.end();)
      send_progress(**at++);
  } else {
    if (changed->behind.empty())
      drop_own_subscription(*changed);
    if (awaiting_progress_.contains(changed))
      send_progress(*changed);
  }
  if (size_ == 0)
    unsubscribe(shared_);
  start_waiting();
}

void watch_set::send_progress(stream& to) {
  if (to.watchers.empty()) {
    awaiting_progress_.erase(&to);
    return;
  }
  auto revision = shared_.cursor.revision();
  if (!to.behind.empty())
    revision = to.own ? std::min(revision, to.own->cursor.revision()) : 0;
  if (revision == 0 || revision < to.progress_wanted || to.sink->congested())
    return;
  // A client resumes at revision + 1, which must not lie before a watcher's start or one of its events.
  if (!to.starts.empty() && *to.starts.rbegin() > revision + 1) {
    awaiting_progress_.erase(&to);
    return;
  }
  if (to.announced > revision)
    return;
  to.progress_wanted = to.progress_wanted_last;
  if (revision >= to.progress_wanted)
    awaiting_progress_.erase(&to);
  to.sink->send({.revision = revision});
}

void watch_set::notify_idle_watchers() {
  const auto revision = shared_.cursor.revision();
  for (auto& [sink, each] : streams_)
    for (auto& [id, one] : each.watchers)
      if (std::exchange(one.idle, true) && one.spec.progress_notify && !one.behind &&
          one.next <= revision + 1 && !sink->congested())
        sink->send({.id = id, .revision = revision});
}

}  // namespace quorate::etcd
