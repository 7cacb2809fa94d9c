// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/routing/shared_streams.hpp"

#include "actors/ensure.hpp"
#include "runtime/shards/shard_count.hpp"
#include "runtime/shards/shard_scope.hpp"

#include <algorithm>

namespace quorate {

namespace {

constexpr std::size_t shared_stream_credits = std::size_t{1} << 20;
constexpr std::size_t shared_stream_ticks_to_confirm = 10;

std::uint64_t position_of_row_key(const std::string& key) {
  return feed_row{key, {}}.position();
}

}  // namespace

// --- the streams of owners -----------------------------------------------------------------------

void shared_streams::open(feed_subscribe request) {
  const auto id = request.id;
  ENSURE(request.only_key.outline != nullptr && !streams_.contains(id), "shared streams: an invalid request");
  join(streams_.emplace(id, stream{std::move(request)}).first->second);
}

void shared_streams::join(stream& s) {
  const auto& request = s.request;
  const auto id = request.id;
  const group_name name{request.shards.keyspace, request.shards.machine, request.shards.shard,
                        request.shards.shards, request.service};
  auto& g = groups_.try_emplace(name, group{name}).first->second;
  g.members.insert(id);
  g.by_key[request.only_key.key].insert(id);
  if (!setup_.may_read)
    g.newcomers.insert(id);
  s.in = &g;
  if (g.last)
    s.must_reach = g.last->key;
  place(s);
  if (!g.shared && g.members.size() >= sharing_min)
    share(g);
}

bool shared_streams::credit(const feed_credit& credit) {
  const auto found = streams_.find(credit.id);
  if (found == streams_.end())
    return false;
  auto& s = found->second;
  if (credit.stop) {
    erase(s);
    return true;
  }
  s.unacknowledged -= std::min(credit.bytes, s.unacknowledged);
  // Rows are acknowledged in order, and those of its current subscription are the newest.
  if (s.own && s.owed > s.unacknowledged)
    effects_.orders.emplace_back(feed_credit{*s.own, s.owed - s.unacknowledged});
  s.owed = std::min(s.owed, s.unacknowledged);
  place(s);
  return true;
}

void shared_streams::place(stream& s) {
  if (s.is_parked || !has_credits(s))
    return;
  auto& g = *s.in;
  if (g.last && s.is_whole && s.last >= s.must_reach && !g.newcomers.contains(s.request.id) && may_read(s)) {
    unsubscribe(s.own);
    s.is_parked = true;
    g.parked.emplace(s.last, s.request.id);
  } else if (!s.own) {
    auto request = s.request;
    request.id = s.own.emplace(setup_.new_id());
    request.only_key = {};
    if (!s.last.empty()) {
      // The last row comes again and is dropped. If later ones were erased, the owner sees the gap.
      request.from = std::max(request.from, position_of_row_key(s.last));
      request.only_new = request.fresh = request.resumed = false;
    }
    s.owed = 0;
    subscriptions_[request.id] = &s;
    effects_.orders.emplace_back(std::move(request));
  }
}

void shared_streams::unpark(stream& s) {
  if (std::exchange(s.is_parked, false))
    s.in->parked.erase({s.last, s.request.id});
}

void shared_streams::unsubscribe(std::optional<token>& id) {
  if (!id)
    return;
  subscriptions_.erase(*id);
  effects_.orders.emplace_back(feed_credit{*id, 0, true});
  id.reset();
}

void shared_streams::erase(stream& s) {
  const auto id = s.request.id;
  unsubscribe(s.own);
  leave(s);
  streams_.erase(id);
}

void shared_streams::leave(stream& s) {
  auto& g = *s.in;
  const auto id = s.request.id;
  unpark(s);
  const auto same_key = g.by_key.find(s.request.only_key.key);
  same_key->second.erase(id);
  if (same_key->second.empty())
    g.by_key.erase(same_key);
  g.members.erase(id);
  g.newcomers.erase(id);
  if (g.members.empty()) {
    unsubscribe(g.shared);
    groups_.erase(groups_.find(g.name));
  }
}

void shared_streams::give(stream& s, const feed_row& row) {
  auto& parts = effects_.parts;
  if (s.part_at >= parts.size() || parts[s.part_at].id != s.request.id) {
    s.part_at = parts.size();
    parts.push_back({s.request.id, {}, errc::ok, {}, false, s.in->window});
  }
  parts[s.part_at].rows.push_back({row.key, row.bytes, true});
  unpark(s);
  s.last = row.key;
  s.unacknowledged += cost(row);
  s.is_parked = has_credits(s);
  if (s.is_parked)
    s.in->parked.emplace(s.last, s.request.id);
}

void shared_streams::refresh(stream& s) {
  if (const auto& row = s.in->last; s.is_parked && row && s.last < row->key)
    give(s, *row);
}

void shared_streams::take_own(stream& s, feed_part part) {
  auto& request = s.request;
  if (part.code == errc::ok && std::exchange(request.only_new, false))
    request.from = part.window ? part.window->next : 0;
  std::size_t repeated = 0;
  for (const auto& row : part.rows)
    (row.key <= s.last ? repeated : s.owed) += cost(row);
  std::erase_if(part.rows, [&](const feed_row& row) { return row.key <= s.last; });
  for (const auto& row : part.rows)
    s.unacknowledged += cost(row);
  if (repeated > 0 && request.credits > 0)
    effects_.orders.emplace_back(feed_credit{part.id, repeated});
  if (!part.rows.empty()) {
    s.last = part.rows.back().key;
    // The source has yet to decide whether such a stream comes from a history that was lost.
    const auto is_ahead = request.resumed && part.window && request.from > part.window->next;
    const auto outline = request.only_key.outline(part.rows.back().bytes.view());
    s.is_whole = outline && !outline->continues && !is_ahead;
  }
  const auto has_ended = part.code != errc::ok;
  part.id = request.id;
  s.part_at = effects_.parts.size();
  effects_.parts.push_back(std::move(part));
  if (has_ended)
    erase(s);
  else
    place(s);
}

bool shared_streams::take(feed_part& part) {
  const auto found = subscriptions_.find(part.id);
  if (found == subscriptions_.end())
    return false;
  if (const auto to = found->second; std::holds_alternative<stream*>(to))
    take_own(*std::get<stream*>(to), std::move(part));
  else if (part.code == errc::ok)
    take_shared(*std::get<group*>(to), part);
  else
    end_shared(*std::get<group*>(to), part);
  return true;
}

// --- the shared subscription ---------------------------------------------------------------------

void shared_streams::share(group& g) {
  unsubscribe(g.shared);
  const auto& model = streams_.at(*g.members.begin()).request;
  // It needs no permission, because `may_read` is asked for each stream.
  feed_subscribe request{.id = g.shared.emplace(setup_.new_id()),
                         .from = g.last ? g.last->position() : 0,
                         .credits = shared_stream_credits,
                         .service = model.service,
                         .only_new = !g.last,
                         .who = model.who,
                         .shards = model.shards};
  if (!request.shards.keyspace.empty())
    request.shards.part = shard_selector::scope::shard;
  g.ticks_to_confirm = shared_stream_ticks_to_confirm;
  subscriptions_[request.id] = &g;
  effects_.orders.emplace_back(std::move(request));
  for (const auto id : std::exchange(g.newcomers, {})) {
    auto& s = streams_.at(id);
    if (g.last)
      s.must_reach = g.last->key;
    place(s);
  }
}

void shared_streams::take_shared(group& g, const feed_part& part) {
  g.ticks_to_confirm = 0;
  g.window = part.window;
  std::size_t taken = 0;
  for (const auto& row : part.rows) {
    taken += cost(row);
    if (!g.last || row.key > g.last->key)
      take_shared_row(g, row);
  }
  if (taken > 0)
    effects_.orders.emplace_back(feed_credit{part.id, taken});
}

void shared_streams::take_shared_row(group& g, const feed_row& row) {
  auto outline = streams_.at(*g.members.begin()).request.only_key.outline(row.bytes.view());
  const auto has_gap = !outline || g.end != outline->begin;
  auto keys = std::exchange(g.continued, {});
  if (outline)
    for (auto& key : outline->keys)
      if (g.by_key.contains(key))
        keys.insert(std::move(key));
  std::vector<token> concerned;
  if (has_gap)
    concerned.assign(g.members.begin(), g.members.end());
  else
    for (const auto& key : keys)
      if (const auto found = g.by_key.find(key); found != g.by_key.end())
        concerned.insert(concerned.end(), found->second.begin(), found->second.end());
  for (const auto id : concerned) {
    auto& s = streams_.at(id);
    s.must_reach = row.key;
    if (!s.is_parked || s.last >= row.key)
      continue;
    if (has_gap || !may_read(s)) {
      refresh(s);
      unpark(s);
    } else {
      give(s, row);
    }
  }
  g.last = row;
  g.end = outline ? std::optional{outline->end} : std::nullopt;
  if (outline && outline->continues)
    g.continued = std::move(keys);
  for (const auto id : concerned)
    place(streams_.at(id));
}

void shared_streams::end_shared(group& g, const feed_part& error) {
  unsubscribe(g.shared);
  const std::vector members(g.members.begin(), g.members.end());
  for (const auto id : members) {
    refresh(streams_.at(id));
    unpark(streams_.at(id));
  }
  g.last.reset();
  g.end.reset();
  g.continued.clear();
  // In a node, the refusal concerns only the user in whose name the subscription was made.
  const auto ends_all = !setup_.may_read || error.code != errc::forbidden;
  const auto shards = shard_count_in(error.code, error.why);
  for (const auto id : members) {
    auto& s = streams_.at(id);
    if (auto& where = s.request.shards; shards != 0 && where.part == shard_selector::scope::key) {
      leave(s);
      where.shard = shard_of(s.request.key, shards);
      where.shards = shards;
      join(s);
    } else if (s.own || !ends_all) {
      place(s);
    } else {
      effects_.parts.push_back({id, {}, error.code, error.why});
      erase(s);
    }
  }
}

void shared_streams::refresh(group& g, std::size_t streams_max) {
  for (std::size_t count = 0; g.last && !g.parked.empty() && g.parked.begin()->first < g.last->key; ++count) {
    const auto [last, id] = *g.parked.begin();
    // A stream that compaction has passed could not resume at all, so it does not wait for its turn.
    if (count >= streams_max && (!g.window || position_of_row_key(last) + 1 >= g.window->first))
      return;
    refresh(streams_.at(id));
  }
}

void shared_streams::refresh_all() {
  for (auto& [name, g] : groups_)
    refresh(g, SIZE_MAX);
}

void shared_streams::tick(time_point now) {
  const auto elapsed = std::min<duration>(now - last_tick_, std::chrono::seconds{1});
  if (elapsed < tick_interval)
    return;
  last_tick_ = now;
  for (auto& [name, g] : groups_) {
    if (g.ticks_to_confirm > 0)
      --g.ticks_to_confirm;
    if (g.members.size() >= sharing_min && (!g.shared || (g.ticks_to_confirm == 0 && !g.newcomers.empty())))
      share(g);
    refresh(g, static_cast<std::size_t>(elapsed / refresh_interval));
  }
}

void shared_streams::check_permissions() {
  for (auto& [id, s] : streams_)
    if (s.is_parked && !may_read(s)) {
      refresh(s);
      unpark(s);
      place(s);
    }
}

}  // namespace quorate
