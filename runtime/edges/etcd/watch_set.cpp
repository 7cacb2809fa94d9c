// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/edges/etcd/watch_set.hpp"

#include <algorithm>
#include <utility>

namespace quorate::etcd {

namespace {

constexpr std::uint64_t first_event_revision = 2;  // revision 1 is the empty store
constexpr std::size_t shared_credit_bytes = 8u << 20;
constexpr std::size_t own_credit_bytes = 512 * 1024;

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

// --- catching up ---------------------------------------------------------------------------------

void watch_set::fall_behind(watcher& late) {
  auto& owner = *late.owner;
  if (owner.own && late.next <= owner.own->cursor.revision())
    drop_own_subscription(owner);
  owner.behind.insert(late);
}

void watch_set::rejoin(stream& caught_up) {
  const auto revision = caught_up.own->cursor.revision();
  if (revision >= shared_.cursor.revision())
    caught_up.behind.release(revision);
}

void watch_set::drop_own_subscription(stream& of) {
  if (!of.own)
    return;
  of.behind.pass(of.own->cursor.revision());
  unsubscribe(*of.own);
  of.own.reset();
}

void watch_set::resume(watch_sink& sink) {
  const auto found = streams_.find(&sink);
  if (found == streams_.end())
    return;
  auto& resumed = found->second;
  if (resumed.own) {
    // A damaged row is reported when it is received again.
    if (read_own(resumed))
      drop_own_subscription(resumed);
  } else if (!resumed.behind.empty() && !std::exchange(resumed.queued, true)) {
    waiting_.push_back(&sink);
  }
  settle(&resumed);
}

void watch_set::start_waiting() {
  for (; !waiting_.empty() && owners_.size() - (shared_.id ? 1 : 0) < catching_up_max_;
       waiting_.pop_front()) {
    const auto found = streams_.find(waiting_.front());
    if (found == streams_.end())
      continue;
    auto& started = found->second;
    if (!std::exchange(started.queued, false) || started.behind.empty() || started.sink->congested())
      continue;
    const auto next = started.behind.first_needed();
    started.own = std::make_unique<subscription>();
    started.own->began_at = next - 1;
    started.own->cursor.reset(next - 1);
    subscribe(*started.own, &started);
  }
}

void watch_set::retry() {
  if (size_ > 0)
    subscribe(shared_, nullptr);
  const auto contended = !waiting_.empty();
  for (auto& [sink, each] : streams_) {
    if (each.own && ((sink->congested() && std::exchange(each.own->stalled, true)) ||
                     (contended && each.own->cursor.revision() > each.own->began_at)))
      drop_own_subscription(each);
    if (!each.own && !each.behind.empty() && !sink->congested() && !std::exchange(each.queued, true))
      waiting_.push_back(sink);
  }
  start_waiting();
}

// --- subscriptions -------------------------------------------------------------------------------

void watch_set::subscribe(subscription& to, stream* owner) {
  if (to.id)
    return;
  feed_subscribe request;
  request.from = to.cursor.revision() + 1;
  request.credits = owner != nullptr ? own_credit_bytes : shared_credit_bytes;
  request.trusted = true;
  if (owner == nullptr)
    request.filter = [all = all_](std::string_view key) {
      const std::lock_guard lock{all->mutex};
      return all->index.has_match(key) ? event_detail::value_and_previous : event_detail::metadata;
    };
  const auto id = source_.subscribe(std::move(request));
  to.id = id;
  owners_.emplace(id, owner);
}

void watch_set::unsubscribe(subscription& from) {
  if (const auto id = std::exchange(from.id, std::nullopt)) {
    owners_.erase(*id);
    source_.unsubscribe(*id);
    from.cursor.reset(from.cursor.revision());
  }
}

status watch_set::receive(feed_part part) {
  const auto found = owners_.find(part.id);
  if (found == owners_.end())
    return std::nullopt;
  auto* const owner = found->second;
  auto& from = owner != nullptr ? *owner->own : shared_;
  const auto window = part.code == errc::compacted ? source_.window() : part.window;
  if (window) {
    from.compacted = window->first;
    // The shared subscription keeps up, and so it ends its watchers only if it really misses a row.
    if (owner != nullptr || window->skipped || part.code == errc::compacted)
      end_compacted(owner, from.cursor.revision(), window->first, window->first);
    if (window->skipped && from.cursor.revision() + 1 < window->next)
      from.cursor.skip_to(window->next - 1);
    else if (part.code == errc::compacted && from.cursor.revision() + 1 < window->first)
      from.cursor.skip_to(window->first - 1);
  }
  from.cursor.add(std::move(part.rows));
  auto failed = owner != nullptr ? read_own(*owner) : read(shared_, nullptr);
  if (!failed && part.code != errc::ok && part.code != errc::compacted)
    failed = failure{part.code, std::string{part.why.view()}};
  if (failed || part.code != errc::ok) {
    if (owner != nullptr)
      drop_own_subscription(*owner);
    else
      unsubscribe(shared_);
  }
  settle(owner);
  return failed;
}

status watch_set::read(subscription& from, stream* owner) {
  auto& cursor = from.cursor;
  for (auto more = true; more;) {
    const auto served = cursor.revision();
    switch (cursor.next()) {
    case watch_cursor::step::needs_rows:
      more = false;
      break;
    case watch_cursor::step::damaged:
      return failure{errc::corrupt, "A row of changes is damaged."};
    case watch_cursor::step::gap: {
      // The compacted revision is never erased. If it is missing, a restore or import has skipped to it.
      const auto first = cursor.revision() == from.compacted ? from.compacted : cursor.revision() + 1;
      end_compacted(owner, served, first, std::max(first, from.compacted));
      break;
    }
    case watch_cursor::step::revision:
      more = dispatch(cursor, owner);
      if (more) {
        cursor.advance();
        from.stalled = false;
      }
    }
  }
  const auto credit = cursor.take_credit((owner != nullptr ? own_credit_bytes : shared_credit_bytes) / 4);
  if (credit > 0 && from.id)
    source_.credit(*from.id, credit);
  return std::nullopt;
}

status watch_set::read_own(stream& owner) {
  watch_batcher batcher{[&](watch_response response) { owner.sink->send(std::move(response)); }};
  batcher_ = &batcher;
  auto failed = read(*owner.own, &owner);
  batcher_ = nullptr;
  batcher.flush();
  rejoin(owner);
  return failed;
}

bool watch_set::dispatch(const watch_cursor& cursor, stream* owner) {
  const auto revision = cursor.revision() + 1;
  const auto& changes = cursor.changes()->changes;
  const auto& index = owner != nullptr ? owner->behind.index() : all_->index;
  matched_.clear();
  for (std::uint32_t at = 0; at < changes.size(); ++at)
    index.for_each_match(changes[at].key, [&](index_entry& entry) {
      auto& one = static_cast<watcher&>(entry);
      if (one.next > revision || (one.behind && owner == nullptr))
        return;
      if (!std::exchange(one.matched, true)) {
        matched_.push_back(&one);
        one.first_match = at;
      }
      one.last_match = at;
    });
  auto complete = true;
  for (auto* one : matched_) {
    one->matched = false;
    if (!is_permitted(*one))
      continue;
    if (!one->owner->sink->congested()) {
      send_events(*one, cursor);
    } else if (owner != nullptr) {
      complete = false;
    } else {
      one->next = revision;
      fall_behind(*one);
    }
  }
  return complete;
}

void watch_set::send_events(watcher& to, const watch_cursor& cursor) {
  const auto revision = cursor.revision() + 1;
  watch_response response{.id = to.spec.id,
                          .revision = revision,
                          .source = cursor.changes(),
                          .with_previous = to.spec.with_previous && revision >= to.previous_from,
                          .may_fragment = to.spec.fragment};
  for (auto at = to.first_match; at <= to.last_match; ++at) {
    const auto& change = response.source->changes[at];
    if (!to.range.contains(change.key))
      continue;
    const auto entry = kvs::decode_entry(change.now);
    if (!entry)
      return end(to, {.revision = cursor.revision(), .cancel_reason = "etcdserver: corrupt cluster"});
    if (!(entry->deleted ? to.spec.no_delete : to.spec.no_put))
      response.events.push_back(at);
  }
  to.next = revision + 1;
  to.owner->announced = std::max(to.owner->announced, revision);
  if (response.events.empty())
    return;
  to.idle = false;
  if (batcher_ != nullptr)
    batcher_->add(std::move(response));
  else
    to.owner->sink->send(std::move(response));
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
