// SPDX-License-Identifier: BSD-3-Clause
// The part of watch_set that reads the feed and delivers its events.
#include "runtime/etcd/api/watch_set.hpp"

#include <algorithm>
#include <utility>

namespace quorate::etcd {

namespace {

constexpr std::size_t shared_credit_bytes = 8u << 20;
constexpr std::size_t own_credit_bytes = 512 * 1024;

}  // namespace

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

}  // namespace quorate::etcd
