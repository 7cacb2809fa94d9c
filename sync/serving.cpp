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
  news_asked_ = false;
}

void exchange::on(node_id, const serve_again&, out&) {
  serves_ = true;
}

void exchange::on(node_id from, const wire::Pull& msg, out& o) {
  if (!serves_)
    return;
  auto& s = serving_[from];
  const auto about_state = s.id.value == msg.token() && s.answers && msg.question() > 0;
  if (about_state && msg.question() < s.question)
    return;  // it is further by now
  if (!about_state) {
    s = {};
    s.id = token{msg.token()};
    s.next = log_index{msg.from()};
    s.follow = msg.follow();
    // Who asks about a view that this node does not have any more is told of another one.
    s.state = msg.state() || msg.question() > 0;
  } else if (msg.question() > s.question) {
    s.question = msg.question();
    s.part = s.made = 0;
    s.kept.clear();
    s.ended = !s.answers->ask({static_cast<state_question::kind>(msg.what()), msg.key(), msg.prints()});
  } else if (msg.part() + s.kept.size() >= s.made && msg.part() <= s.made) {
    rare(o, "sync: sends a part of an answer again");
    s.part = msg.part();
  }
  s.credits = std::min(msg.credits(), credits_max);
  s.chunk_bytes = wanted(msg.bytes());
  s.heard = o.now();
  // What it asked for before would go twice.
  s.waits = setup_.account->background_on_its_way(from);
  if (!s.waits)
    pump(from, s, o);
}

void exchange::on(node_id from, const wire::Credit& msg, out& o) {
  const auto found = serving_.find(from);
  if (found == serving_.end() || found->second.id.value != msg.token())
    return;
  auto& s = found->second;
  s.credits = std::min(s.credits + msg.chunks(), credits_max);
  s.chunk_bytes = wanted(msg.bytes());
  s.heard = o.now();
  if (!s.waits)
    pump(from, s, o);
}

void exchange::offer(node_id to, log_index next, out& o) {
  if (!serves_ || serving_.contains(to))
    return;
  auto& s = serving_[to];
  s.next = next;
  s.unasked = true;
  s.credits = 1;
  s.chunk_bytes = chunk_bytes_min_;
  s.heard = o.now();
  pump(to, s, o);
}

std::size_t exchange::wanted(std::uint64_t bytes) const {
  return bytes == 0 ? chunk_bytes_max_ : std::min<std::size_t>(bytes, chunk_bytes_max_);
}

void exchange::pump(node_id peer, serving& s, out& o) {
  if (s.answers) {
    while (s.question > 0 && s.credits > 0 && (s.part < s.made || !s.ended))
      send_part(peer, s, o);
  } else if (s.credits > 0 && !s.fetching && !s.awaits) {
    s.fetching = s.next;
    o.send(setup_.self, fetch_log{peer, s.id, s.next, s.chunk_bytes, false, s.state});
  }
}

// --- log entries ---------------------------------------------------------------------------------

void exchange::on(node_id, const log_part& msg, out& o) {
  if (msg.transfer == news) {
    tell_news(msg, o);
    return;
  }
  const auto found = serving_.find(msg.peer);
  if (found == serving_.end() || found->second.id != msg.transfer || !found->second.fetching)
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
    serving_.erase(found);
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
  const auto found = serving_.find(msg.peer);
  if (found == serving_.end() || found->second.id != msg.transfer || !found->second.fetching)
    return;
  auto& s = found->second;
  s.fetching.reset();
  with_payload<wire::SnapshotPart> offered;
  offered.head.set_token(s.id.value);
  offered.head.set_at(msg.at.value);
  offered.head.set_view((setup_.boot.value << 24) | ++views_);
  if (s.unasked) {
    serving_.erase(found);
  } else {
    s.answers = std::make_shared<state_answers>(msg.view, leaves_);
    s.at = msg.at;
    s.view = offered.head.view();
    o.note(severity::info, "created a snapshot at index " + std::to_string(msg.at.value) + " for " +
                               name_of(msg.peer, setup_.members, observers_));
  }
  o.send(msg.peer, std::move(offered));
}

void exchange::send_part(node_id peer, serving& s, out& o) {
  if (s.part == s.made) {
    auto made = s.answers->next(part_bytes(s.chunk_bytes));
    with_payload<wire::SnapshotPart> part;
    part.head.set_token(s.id.value);
    part.head.set_question(s.question);
    part.head.set_part(s.made);
    part.head.set_at(s.at.value);
    part.head.set_view(s.view);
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
    return !s.awaits && o.now() - s.heard > idle_max && !setup_.account->background_on_its_way(peer);
  };
  if (std::erase_if(serving_, silent) > 0)
    rare(o, "sync: gives up one that asks no more");
  for (auto& [peer, s] : serving_)
    if (s.waits && !setup_.account->background_on_its_way(peer)) {
      s.waits = false;
      pump(peer, s, o);
    }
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
    ENSURE(s.waits || s.credits == 0 || s.question == 0 || (s.ended && s.part == s.made),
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
