// SPDX-License-Identifier: BSD-3-Clause
// The one ahead: what a node sends to those that ask it, and to those that follow.
#include "actors/crc32c.hpp"
#include "actors/ensure.hpp"
#include "actors/members.hpp"
#include "actors/rare.hpp"
#include "sync/exchange.hpp"

#include <algorithm>
#include <utility>

namespace quorate::sync {

namespace {

constexpr std::uint64_t serving_idle_max_ms = 10'000;
/// A view that is being copied is kept this many times as long, since losing it costs a pass over the state. That does
/// not apply on a nearly full disk, because a view keeps deleted rows from being reclaimed.
constexpr int copied_view_idle_factor = 12;
constexpr duration views_checked_every = std::chrono::seconds{5};
constexpr duration hold_renewed_every = std::chrono::seconds{1};
constexpr std::uint64_t reports_per_list_max = 8;
constexpr token news{UINT64_MAX};  // the transfer of those that have all there is

with_payload<wire::Entries> chunk_of(const log_part& msg, std::size_t skip) {
  with_payload<wire::Entries> chunk;
  chunk.head.set_from(msg.from.value + skip);
  chunk.head.set_end(msg.end.value);
  std::string bodies;
  for (std::size_t i = skip; i < msg.entries.size(); ++i) {
    const auto& e = msg.entries[i];
    auto* head = chunk.head.add_heads();
    head->set_epoch(e.epoch.value);
    head->set_cursor(e.at.value);
    head->mutable_batch()->set_node(e.value.id.node.value);
    head->mutable_batch()->set_boot(e.value.id.boot.value);
    head->mutable_batch()->set_number(e.value.id.number);
    head->set_bytes(static_cast<std::uint32_t>(e.value.body.size()));
    bodies += e.value.body.view();
  }
  chunk.body = payload{std::move(bodies)};
  chunk.head.set_checksum(checksum_of_entries(chunk.body));
  return chunk;
}

}  // namespace

void exchange::on(node_id, const stop_serving&, out&) {
  // Silence makes those who ask turn to another.
  serves_ = false;
  serving_.clear();
  beside_.clear();
  news_asked_ = false;
}

void exchange::on(node_id, const serve_again&, out&) {
  serves_ = true;
}

void exchange::on(node_id from, const wire::Pull& msg, out& o) {
  if (!serves_)
    return;
  auto& s = (msg.beside() ? beside_ : serving_)[from];
  // A delayed request of an earlier transfer must not cost the view. The upper bits of a token are the boot.
  if (s.answers && msg.token() < s.id.value && msg.token() >> 24 == s.id.value >> 24)
    return;
  const auto about_state = s.id.value == msg.token() && s.answers;
  if (about_state && msg.question() < s.question)
    return;  // it is further by now
  if (!about_state) {
    s = {};
    s.id = token{msg.token()};
    s.next = log_index{msg.from()};
    s.beside = msg.beside();
    s.follow = msg.follow() && !s.beside;
    // Who asks about a view that this node does not have any more is told of another one.
    s.state = msg.state() || msg.question() > 0;
  } else if (msg.question() == 0) {
    o.send(from, part_of_view(s));
  } else if (msg.question() > s.question) {
    s.question = msg.question();
    s.part = s.made = 0;
    s.kept.clear();
    s.reported_at = o.now();
    s.ended = !s.answers->ask({static_cast<state_question::kind>(msg.what()), msg.key(), msg.prints()});
  } else if (msg.part() + s.kept.size() >= s.made && msg.part() <= s.made) {
    rare(o, "sync: sends a part of an answer again");
    s.part = msg.part();
  } else if (msg.part() < s.made && s.part == s.made) {
    --s.part;  // the newest part shows the receiver that it has to repeat its question
  }
  s.credits = std::min(msg.credits(), credits_max);
  s.chunk_bytes = wanted(msg.bytes());
  s.heard = o.node_now();
  hold_log(from, s, o);
  // What it asked for before would go twice. The link does not tell a snapshot's parts from the spool's entries.
  const auto may_repeat = s.answers ? s.part < s.made && !beside_.contains(from) : !s.beside;
  s.waits = may_repeat && setup_.account->background_on_its_way(from);
  if (s.waits)
    return;
  if (s.answers)
    send_parts(from, s, true, o);
  else
    pump(from, s, o);
}

std::map<node_id, exchange::serving>& exchange::servings_with(node_id peer, token id) {
  const auto found = beside_.find(peer);
  return found != beside_.end() && found->second.id == id ? beside_ : serving_;
}

void exchange::on(node_id from, const wire::Credit& msg, out& o) {
  auto& all = servings_with(from, token{msg.token()});
  const auto found = all.find(from);
  if (found == all.end() || found->second.id.value != msg.token())
    return;
  if (msg.done()) {
    all.erase(found);
    return;
  }
  auto& s = found->second;
  if (s.credits == 0)
    s.reported_at = o.now();  // it was not this node that kept the other waiting
  s.credits = std::min(s.credits + msg.chunks(), credits_max);
  s.chunk_bytes = wanted(msg.bytes());
  s.heard = o.node_now();
  hold_log(from, s, o);
  if (!s.waits)
    pump(from, s, o);
}

/// This also keeps a shard awake, whose timers would otherwise stop.
void exchange::hold_log(node_id peer, serving& s, out& o) const {
  if (!s.answers || o.now() - s.held_at < hold_renewed_every)
    return;
  s.held_at = o.now();
  fetch_log renewal{peer, s.id, s.at};
  renewal.hold = true;
  o.send(setup_.self, renewal);
}

void exchange::offer(node_id to, log_index next, out& o) {
  if (!serves_ || serving_.contains(to))
    return;
  auto& s = serving_[to];
  s.next = next;
  s.unasked = true;
  s.credits = 1;
  s.chunk_bytes = chunk_bytes_min_;
  s.heard = o.node_now();
  pump(to, s, o);
}

std::size_t exchange::wanted(std::uint64_t bytes) const {
  return bytes == 0 ? chunk_bytes_max_ : std::min<std::size_t>(bytes, chunk_bytes_max_);
}

void exchange::pump(node_id peer, serving& s, out& o) {
  if (s.answers) {
    // On a slow disk, a slice for each waiting credit would keep all other messages waiting.
    send_parts(peer, s, !reading_ || slices_.is_fastest(), o);
  } else if (s.credits > 0 && !s.fetching && !s.awaits) {
    s.fetching = s.next;
    // No snapshot follows an unasked offer either, so it must not move the peer's hold on the log.
    o.send(setup_.self, fetch_log{peer, s.id, s.next, s.chunk_bytes, false, s.state, s.beside || s.unasked});
  }
}

// --- log entries ---------------------------------------------------------------------------------

void exchange::on(node_id, const log_part& msg, out& o) {
  if (msg.transfer == news) {
    tell_news(msg, o);
    return;
  }
  auto& all = servings_with(msg.peer, msg.transfer);
  const auto found = all.find(msg.peer);
  if (found == all.end() || found->second.id != msg.transfer || !found->second.fetching)
    return;
  auto& s = found->second;
  // Asked again meanwhile: that has made a read of its own, and two at a time would never become one again.
  if (*s.fetching != msg.from) {
    rare(o, "sync: is asked from another place while it reads");
    return;
  }
  s.fetching.reset();
  // Where the log was cut while it was read, there is something newer: the next read says so.
  if (msg.entries.empty() && s.next >= msg.end) {
    rare(o, "sync: has nothing newer");
    // Who follows is told once: then it has all that there is.
    if (!s.unasked && !std::exchange(s.told, s.follow)) {
      wire::NothingNewer nothing;
      nothing.set_token(s.id.value);
      o.send(msg.peer, std::move(nothing));
    }
  } else if (!msg.entries.empty()) {
    send_entries(msg.peer, s, msg, o);
  }
  // The log has come on where others wait for news already.
  const auto late = s.follow && news_asked_ && s.next < news_from_;
  if ((s.next < msg.end || late) && !s.unasked) {
    pump(msg.peer, s, o);
  } else if (s.follow) {
    s.awaits = s.credits > 0;
    ask_for_news(o);
  } else {
    all.erase(found);
  }
}

void exchange::send_entries(node_id peer, serving& s, const log_part& msg, out& o) {
  auto chunk = chunk_of(msg, 0);
  chunk.head.set_token(s.id.value);
  s.next = log_index{msg.from.value + msg.entries.size()};
  s.told = true;
  --s.credits;
  figures_.sent_bytes += chunk.body.size();
  figures_changed_ = true;
  o.send(peer, std::move(chunk));
}

/// One question for all that have everything: what is executed next goes to each of them.
void exchange::ask_for_news(out& o) {
  if (news_asked_ || gathering_)
    return;
  std::optional<log_index> from;
  for (const auto& [peer, s] : serving_)
    if (s.awaits)
      from = std::min(from.value_or(s.next), s.next);
  if (!from)
    return;
  news_asked_ = true;
  news_from_ = *from;
  o.send(setup_.self, fetch_log{setup_.self, news, *from, chunk_bytes_max_, true});
}

void exchange::tell_news(const log_part& msg, out& o) {
  news_asked_ = false;
  const auto end = log_index{msg.from.value + msg.entries.size()};
  std::map<std::size_t, with_payload<wire::Entries>> chunks;  // by what is left out of them
  for (auto& [peer, s] : serving_) {
    if (!s.awaits || s.next < msg.from || s.next >= end)
      continue;
    const auto skip = static_cast<std::size_t>(s.next.value - msg.from.value);
    auto known = chunks.find(skip);
    if (known == chunks.end())
      known = chunks.emplace(skip, chunk_of(msg, skip)).first;
    // Over a slow line it would be too much at once: it is read for this one in pieces of its size.
    if (known->second.body.size() > s.chunk_bytes && msg.entries.size() - skip > 1) {
      s.awaits = false;
      pump(peer, s, o);
      continue;
    }
    auto chunk = known->second;
    chunk.head.set_token(s.id.value);
    s.next = end;
    figures_.sent_bytes += chunk.body.size();
    figures_changed_ = true;
    o.send(peer, std::move(chunk));
    // Who takes no more is served from the log once it does.
    s.awaits = --s.credits > 0;
  }
  gathering_ = gather_ > duration{0};
  if (gathering_)
    o.set_timer(timer_tag{2}, gather_);
  else
    ask_for_news(o);
}

// --- a frozen state ------------------------------------------------------------------------------

void exchange::on(node_id, const log_gone& msg, out& o) {
  if (msg.transfer == news) {
    // A snapshot has taken the log's place: each of them asks for itself where it stands.
    news_asked_ = false;
    for (auto& [peer, s] : serving_)
      if (std::exchange(s.awaits, false))
        pump(peer, s, o);
    return;
  }
  auto& all = servings_with(msg.peer, msg.transfer);
  const auto found = all.find(msg.peer);
  if (found == all.end() || found->second.id != msg.transfer || !found->second.fetching)
    return;
  auto& s = found->second;
  s.fetching.reset();
  s.at = msg.at;
  s.view = (setup_.boot.value << 24) | ++views_;
  if (s.unasked || s.beside) {
    o.send(msg.peer, part_of_view(s));
    all.erase(found);
    return;
  }
  s.answers = std::make_shared<state_answers>(msg.view, leaves_, msg.files);
  s.history = msg.history;
  s.size = msg.size ? msg.size() : state_size{};
  s.held_at = o.now();
  s.is_disk_nearly_full = msg.is_disk_nearly_full;
  o.set_alarm(views_due, views_checked_every);
  o.note(severity::info, "created a snapshot at index " + std::to_string(msg.at.value) + " for " +
                             name_of(msg.peer, setup_.members, observers_));
  o.send(msg.peer, part_of_view(s));
}

with_payload<wire::SnapshotPart> exchange::part_of_view(const serving& s) {
  with_payload<wire::SnapshotPart> part;
  part.head.set_token(s.id.value);
  part.head.set_at(s.at.value);
  part.head.set_view(s.view);
  part.head.set_disk_bytes(s.size.disk_bytes);
  part.head.set_row_bytes(s.size.row_bytes);
  part.head.set_history(s.history);
  part.head.set_serves_beside(true);
  if (s.answers)
    part.head.set_files(s.answers->files());
  return part;
}

void exchange::send_parts(node_id peer, serving& s, bool may_read, out& o) {
  if (s.question == 0 || s.credits == 0)
    return;
  const auto has_part = [&] { return s.answers->has_part(part_bytes(s.chunk_bytes)); };
  if (s.part == s.made && !s.ended && !has_part()) {
    // A short or empty part reports progress. Messages leave when the step ends, so that step does not read.
    if (s.has_read && o.now() - s.reported_at >= setup_.again / 4) {
      send_part(peer, s, o);
      // The receiver advances, and can resume, only by whole lists of leaves.
      if (s.made >= reports_per_list_max)
        s.answers->shorten();
    } else if (may_read && s.answers->read(slices_.bytes())) {
      s.has_read = true;
      slices_.slice_began(o.now());
      read_soon(o);
    }
  }
  while (s.credits > 0 && (s.part < s.made || (!s.ended && has_part())))
    send_part(peer, s, o);
  if (s.credits > 0 && !s.ended)
    read_soon(o);
}

void exchange::read_soon(out& o) {
  if (!std::exchange(reading_, true))
    o.set_timer(read_on, duration{0});
}

void exchange::send_part(node_id peer, serving& s, out& o) {
  if (s.part == s.made) {
    auto made = s.answers->take(part_bytes(s.chunk_bytes));
    s.reported_at = o.now();
    s.has_read = false;
    auto part = part_of_view(s);
    part.head.set_question(s.question);
    part.head.set_part(s.made);
    part.head.set_last(made.last);
    part.head.set_digest(made.digest);
    part.head.set_checksum(crc32c(made.bytes));
    part.body = payload{std::move(made.bytes)};
    if (s.made == 1)
      rare(o, "sync: sends an answer of several parts");
    ++s.made;
    s.ended = made.last;
    // No more can be missing than were on their way at once.
    s.kept.push_back(std::move(part));
    if (s.kept.size() > credits_max)
      s.kept.pop_front();
  }
  const auto& part = s.kept[s.kept.size() - static_cast<std::size_t>(s.made - s.part)];
  ++s.part;
  --s.credits;
  figures_.sent_bytes += part.body.size();
  figures_changed_ = true;
  o.send(peer, part);
}

void exchange::forget_the_silent(out& o) {
  const std::chrono::milliseconds idle_max{setup_.memory.of("sync.serving_idle_max_ms", serving_idle_max_ms)};
  // Who has all there is has nothing to say.
  const auto silent = [&](const auto& one) {
    const auto& [peer, s] = one;
    const auto idle = o.node_now() - s.heard;
    if (s.awaits || idle <= idle_max || setup_.account->background_on_its_way(peer))
      return false;
    return s.question == 0 || idle > idle_max * copied_view_idle_factor ||
           (s.is_disk_nearly_full && s.is_disk_nearly_full());
  };
  std::erase_if(beside_, silent);
  if (std::erase_if(serving_, silent) > 0)
    rare(o, "sync: gives up one that asks no more");
  for (auto& [peer, s] : serving_)
    if (s.waits && !setup_.account->background_on_its_way(peer)) {
      s.waits = false;
      pump(peer, s, o);
    }
}

void exchange::check_views(out& o) {
  forget_the_silent(o);
  if (holds_a_view())
    o.set_alarm(views_due, views_checked_every);
}

bool exchange::holds_a_view() const {
  return std::ranges::any_of(serving_, [](const auto& one) { return one.second.answers != nullptr; });
}

void exchange::verify_serving(node_id peer, const serving& s) const {
  const auto who = [&] { return "sync " + text(setup_.self) + ": what it sends to " + text(peer) + " "; };
  ENSURE(serves_, who() + "goes on in quarantine");
  ENSURE(s.credits <= credits_max, who() + "is more at once than anybody may ask for");
  ENSURE(s.chunk_bytes > 0 && s.chunk_bytes <= chunk_bytes_max_,
         who() + "comes in chunks of another size than is allowed");
  if (s.answers) {
    ENSURE(!s.fetching && !s.awaits, who() + "is a state, and the log is read for it");
    ENSURE(s.part <= s.made && s.made - s.part <= s.kept.size(),
           who() + "has no part " + std::to_string(s.part));
    ENSURE(s.waits || s.credits == 0 || s.question == 0 || (s.part == s.made && (s.ended || reading_)),
           who() + "is wanted, and is not sent");
  } else {
    ENSURE(s.made == 0 && s.kept.empty() && s.question == 0,
           who() + "has parts of an answer, and nothing was asked");
    ENSURE(s.waits || s.credits == 0 || s.fetching || s.awaits,
           who() + "is wanted, and the log is not read for it");
    ENSURE(!s.awaits || (s.follow && s.credits > 0), who() + "is news, and it takes none");
    ENSURE(!s.awaits || news_asked_ || gathering_, who() + "is news, and nobody asks for any");
  }
}

}  // namespace quorate::sync
