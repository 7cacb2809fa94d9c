// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/members/membership.hpp"

#include "actors/ensure.hpp"
#include "actors/members.hpp"
#include "balancers/accounts.hpp"
#include "protocols/quorum.hpp"
#include "protocols/wire.hpp"

#include <algorithm>
#include <utility>

namespace quorate {

namespace {

constexpr timer_tag heartbeat{1};
constexpr double phi_max = 8.0;
constexpr std::chrono::milliseconds figures_every{900};  // the heartbeat after that
constexpr std::size_t traced_max = 64;  // between two heartbeats; beyond, traces lack what others did
constexpr auto disk_level_max = static_cast<std::uint32_t>(disk_level::spent);

void add_traced(const std::vector<traced_batch>& batches, wire::Heartbeat& msg) {
  for (const auto& one : batches) {
    auto& out = *msg.add_traced();
    out.set_trace(one.trace);
    out.set_tracestate(one.tracestate);
    to_wire(one.batch, out.mutable_batch());
  }
}

}  // namespace

membership::membership(membership_setup setup)
    : setup_(std::move(setup)), round_trips_(setup_.self, setup_.account), slow_(setup_.heartbeat_every),
      reports_(setup_.self) {
  for (const auto& m : setup_.members)
    if (m.id != setup_.self)
      meters_.emplace(m.id, silence_meter{setup_.heartbeat_every});
  // Who votes also speaks to those who follow, from its start on.
  if (is_member(setup_.self))
    for (const auto& m : setup_.newest.observers)
      meters_.emplace(m.id, silence_meter{setup_.heartbeat_every});
}

bool membership::is_member(node_id node) const {
  return std::ranges::any_of(setup_.members, [&](const member& m) { return m.id == node; });
}

bool membership::belongs() const {
  return is_member(setup_.self) || std::ranges::any_of(setup_.newest.observers, [&](const member& other) {
           return other.id == setup_.self;
         });
}

bool membership::is_slow(node_id node) const {
  return setup_.newest.large && !(is_member(node) && is_member(setup_.self));
}

duration membership::silence_max(node_id node) const {
  const auto suspect_after = std::max(setup_.suspect_after, round_trips_.silence_min(node));
  if (const auto said = claims_.find(node); said != claims_.end() && said->second.boot != 0)
    return suspect_after + 2 * said->second.slow_interval;
  return suspect_after + (is_slow(node) ? 2 * slow_.interval() : duration{0});
}

bool membership::is_new(node_id node, time_point now) const {
  const auto meter = meters_.find(node);
  return meter != meters_.end() && !meter->second.ever_heard() &&
         meter->second.silence(now) < silence_max(node);
}

void membership::adopt(const epoch_view& newest, out& o) {
  setup_.members = newest.members;
  if (newest.number != setup_.newest.number)
    absent_since_.clear();  // one at a time
  setup_.newest = newest;
  choose_peers(o);
}

void membership::on(node_id, const shard_peers& msg, out& o) {
  shard_peers_ = msg.nodes;
  choose_peers(o);
}

void membership::on(node_id, const own_replicas& msg, out& o) {
  reports_.set_own(msg, o.now());
}

void membership::choose_peers(out& o) {
  std::map<node_id, silence_meter> meters;
  const auto keep = [&](node_id id) {
    if (id == setup_.self || meters.contains(id))
      return;
    auto known = meters_.extract(id);
    if (!known) {
      meters.emplace(id, silence_meter{setup_.heartbeat_every}).first->second.begin(o.now());
      return;
    }
    meters.insert(std::move(known));
  };
  std::ranges::for_each(setup_.members, keep, &member::id);
  // Who follows is heard by those who vote, and hears them.
  if (is_member(setup_.self))
    std::ranges::for_each(setup_.newest.observers, keep, &member::id);
  std::ranges::for_each(shard_peers_, keep);
  meters_ = std::move(meters);
  std::erase_if(reachable_, [&](const auto& one) { return !meters_.contains(one.first); });
  slow_.forget_if([&](node_id node) { return !meters_.contains(node) || !is_slow(node); });
  round_trips_.forget_if([&](node_id node) { return !meters_.contains(node); });
  reports_.forget_if([&](node_id node) { return !meters_.contains(node); });
  std::erase_if(claims_,
                [&](const auto& one) { return one.first != setup_.self && !meters_.contains(one.first); });
  tell(o);
}

void membership::start(out& o) {
  for (auto& [node, meter] : meters_)
    meter.begin(o.now());
  on(setup_.self, setup_.room, o);
  on(heartbeat, o);
}

void membership::on(node_id from, const wire::Heartbeat& msg, out& o) {
  const auto meter = meters_.find(from);
  if (meter == meters_.end())
    return;
  auto& before = claims_[from];
  // A new process refutes whatever was believed of the old one, and what was an absence says nothing about intervals.
  const auto returns = msg.boot() != before.boot || meter->second.silence(o.now()) >= silence_max(from);
  const auto slow_interval = slow_heartbeats::interval_of(msg);
  if (returns || slow_interval != before.slow_interval) {
    meter->second = slow_interval > duration{0} ? silence_meter{slow_interval, false}
                                                : silence_meter{setup_.heartbeat_every};
    meter->second.begin(o.now());
  }
  if (returns)
    slow_.returned(from);
  meter->second.heard(o.now());
  if (setup_.reports_health)
    reports_.heard(from, msg);
  // There may be a thousand of these: they get no histogram each, and their changes wait for the next turn.
  const auto one_of_many = setup_.newest.large && !is_member(from);
  if (const auto took = round_trips_.heard(from, msg, o.now());
      took && !one_of_many && *took < setup_.suspect_after)
    o.count_time("peer_rtt", *took, from);
  if (before.boot != 0 && msg.boot() != before.boot)
    o.count("peer_restarts", from);
  claims now{msg.fill_percent(),
             msg.hears_majority(),
             static_cast<disk_level>(std::min<std::uint32_t>(msg.disk(), disk_level_max)),
             msg.boot(),
             {},
             {},
             before.figures,
             before.figures_at,
             slow_interval};
  now.queue_delay = std::chrono::milliseconds{msg.queue_delay_ms()};
  if (msg.partial()) {
    auto& unheard = now.unheard.emplace();
    for (const auto id : msg.unheard())
      unheard.emplace(id);
  }
  if (msg.has_figures()) {
    now.figures = std::make_shared<const wire::Figures>(msg.figures());
    now.figures_at = o.now();
  }
  for (int i = 0; i < msg.hears_size(); ++i)
    now.hears[node_id{msg.hears(i)}] =
        std::chrono::milliseconds{i < msg.heard_ms_size() ? msg.heard_ms(i) : 0};
  if (msg.boot() != 0 && !now.hears.contains(setup_.self))
    now.deaf_since = msg.boot() == before.boot && before.deaf_since ? before.deaf_since : o.now();
  for (const auto& one : msg.traced())
    if (heard_.size() < traced_max)
      heard_.push_back({one.trace(), from_wire(one.batch()), from, one.tracestate()});
  const auto news = now.hears_majority != before.hears_majority || now.disk != before.disk ||
                    now.queue_delay != before.queue_delay;
  before = std::move(now);
  if (one_of_many)
    return;
  if (!reachable_[from])
    tell(o);
  else if (news)
    admit(o);
}

void membership::on(node_id, const replica_load& msg, out& o) {
  const auto percent = msg.quarantined ? std::uint64_t{1'000} : msg.waiting * 100 / setup_.waiting_max;
  claims_[setup_.self].fill_percent = static_cast<std::uint32_t>(std::min<std::uint64_t>(percent, 1'000));
  if (msg.lag.pace != member_pace::current && !msg.quarantined)
    claims_[setup_.self].fill_percent = balancers::slow_member_fill;
  const auto before = std::exchange(lag_, msg.lag);
  if (lag_.pace != before.pace)
    tell(o);
  else if (lag_ != before)
    admit(o);
}

void membership::on(node_id, const disk_room& msg, out& o) {
  reports_.set_room({msg.free_bytes, msg.replicas_max.value_or(limits::replicas_of_node_max),
                     msg.excess_bytes, msg.cores, msg.lacks_hard_links});
  if (std::exchange(claims_[setup_.self].disk, msg.level) != msg.level)
    tell(o);
}

void membership::on(node_id, const own_figures& msg, out& o) {
  auto figures = msg.now;
  for (const auto& m : setup_.members)
    if (in_sight(m.id))
      round_trips_.add_to(figures, m.id);
  auto& own = claims_[setup_.self];
  own.figures = std::make_shared<const wire::Figures>(std::move(figures));
  own.figures_at = o.now();
}

void membership::on(node_id, const traced_batches& msg, out&) {
  for (const auto& one : msg.list)
    if (to_tell_.size() < traced_max)
      to_tell_.push_back(one);
}

void membership::on(timer_tag, out& o) {
  o.set_timer(heartbeat, setup_.heartbeat_every);
  look(o);
  ++none_ticks_;
  ++number_;
  if (setup_.reports_health)
    reports_.prepare(is_member(setup_.self) ? std::span<const member>{setup_.newest.observers}
                                            : std::span<const member>{},
                     setup_.newest.large, o.now());
  if (setup_.newest.large)
    send_slow_heartbeats(o);
  send_heartbeats(o);
  to_tell_.clear();
  tell(o);
  mind_absent(o);
  offer_replacements(o);
}

wire::Heartbeat membership::own_heartbeat(time_point now) {
  const auto& own = claims_[setup_.self];
  wire::Heartbeat msg;
  msg.set_number(number_);
  msg.set_fill_percent(own.fill_percent);
  msg.set_queue_delay_ms(static_cast<std::uint32_t>(lag_.queue_delay / std::chrono::milliseconds{1}));
  msg.set_hears_majority(majority_);
  msg.set_disk(static_cast<std::uint32_t>(own.disk));
  msg.set_boot(setup_.boot.value);
  msg.set_clock_ns(static_cast<std::uint64_t>(now.count()));
  msg.set_partial(setup_.newest.large);
  return msg;
}

void membership::add_heard(node_id node, wire::Heartbeat& msg, time_point now) {
  msg.add_hears(node.value);
  msg.add_heard_ms(static_cast<std::uint32_t>(meters_.at(node).silence(now) / std::chrono::milliseconds{1}));
  round_trips_.add_echo(node, msg, now);
}

void membership::send_heartbeats(out& o) {
  auto msg = own_heartbeat(o.now());
  if (const auto& own = claims_[setup_.self]; own.figures && o.now() - figures_told_ >= figures_every) {
    figures_told_ = o.now();
    *msg.mutable_figures() = *own.figures;
  }
  add_traced(to_tell_, msg);
  std::vector<node_id> others;
  for (const auto& [node, meter] : meters_) {
    const auto heard = is_heard(node, o.now());
    const auto slow = is_slow(node);
    if (!slow)
      others.push_back(node);
    if (heard && !slow)
      add_heard(node, msg, o.now());
    // A member that has just started would otherwise report all observers.
    if (!heard && msg.partial() && !(slow && is_new(node, o.now())))
      msg.add_unheard(node.value);
  }
  reports_.add_to(msg, others);
  if (!others.empty())
    o.send_now(others, std::move(msg));  // reveals nothing but how this node is
}

void membership::send_slow_heartbeats(out& o) {
  const auto figures = claims_[setup_.self].figures;
  // There may be a thousand non-voting nodes, so they send figures only to members, in every fourth heartbeat.
  const auto round = number_ / static_cast<std::uint64_t>(slow_.interval() / setup_.heartbeat_every);
  const auto figures_due = (round + setup_.self.value) % 4 == 0;
  for (const auto& [node, meter] : meters_) {
    if (!is_slow(node))
      continue;
    const auto traces = !to_tell_.empty() && is_member(node);
    if (!slow_.take_turn(node, number_) && !traces)
      continue;
    auto msg = own_heartbeat(o.now());
    slow_.mark(msg);
    reports_.add_to(msg, std::span{&node, 1});
    if (figures && (is_member(setup_.self) || (figures_due && is_member(node))))
      *msg.mutable_figures() = *figures;
    if (traces)
      add_traced(to_tell_, msg);
    if (is_heard(node, o.now()))
      add_heard(node, msg, o.now());
    o.send_now(node, std::move(msg));  // as above
  }
}

/// Who can be reached now.
void membership::look(out& o) {
  std::size_t up = is_member(setup_.self) ? 1 : 0;
  for (const auto& [node, meter] : meters_) {
    // Whoever others hear is not dead: it gets all the time that there is.
    const auto vouched_for =
        meter.ever_heard() && meter.silence(o.now()) < setup_.suspect_after && !heard_by(node).empty();
    const auto now = (is_heard(node, o.now()) || vouched_for) && hears_us(node, o.now());
    up += now && is_member(node) ? 1 : 0;
    auto& before = reachable_[node];
    if (before != now && belongs())
      o.count(now ? "peer_returns" : "peer_losses", node);
    if (before != now && belongs())
      o.note(now ? severity::info : severity::warning,
             name_of(node, setup_.members, setup_.newest.observers) +
                 (now ? " is reachable" : why_unreachable(node, o.now())));
    before = now;
  }
  majority_ = majority{setup_.members.size()}.reached(up);
}

bool membership::is_heard(node_id node, time_point now) const {
  const auto meter = meters_.find(node);
  if (meter == meters_.end() || !meter->second.ever_heard())
    return false;
  const auto silence = meter->second.silence(now);
  return silence < silence_max(node) &&
         (meter->second.phi(now) < phi_max || silence < round_trips_.silence_min(node));
}

bool membership::hears_us(node_id node, time_point now) const {
  const auto said = claims_.find(node);
  return said == claims_.end() || !said->second.deaf_since ||
         now - *said->second.deaf_since < silence_max(node);
}

std::vector<node_id> membership::heard_by(node_id node) const {
  std::vector<node_id> out;
  if (is_slow(node))
    return out;
  for (const auto& [other, said] : claims_) {
    // Of a node that has just died the others notice it at about the same time.
    const auto heard = said.hears.find(node);
    if (other != setup_.self && other != node && in_sight(other) && heard != said.hears.end() &&
        heard->second <= 2 * setup_.heartbeat_every)
      out.push_back(other);
  }
  return out;
}

std::string membership::why_unreachable(node_id node, time_point now) const {
  if (is_heard(node, now))
    return " does not receive this node's messages: outbound one-way partition";
  auto others = heard_by(node);
  // A report proves a broken link only if it is much newer than the silence: its sender may have died too.
  std::erase_if(others, [&](node_id other) {
    return !is_heard(other, now) || 2 * (meters_.at(other).silence(now) + claims_.at(other).hears.at(node)) >
                                        meters_.at(node).silence(now);
  });
  return others.empty()
             ? " is unreachable"
             : " is unreachable, but " + name_of(others.front(), setup_.members, setup_.newest.observers) +
                   " receives its messages: the link from it to this node is broken";
}

/// Whether a majority of the members says that it does not hear this one.
bool membership::is_absent(node_id node, time_point now) const {
  std::size_t without = is_heard(node, now) ? 0 : 1;
  for (const auto& m : setup_.members)
    if (m.id != setup_.self && m.id != node && in_sight(m.id)) {
      const auto said = claims_.find(m.id);
      without += said != claims_.end() && said->second.boot != 0 && said->second.misses(node) ? 1 : 0;
    }
  return majority{setup_.members.size()}.reached(without);
}

bool membership::acts_for_all() const {
  return std::ranges::none_of(
      setup_.members, [&](const member& other) { return other.id < setup_.self && in_sight(other.id); });
}

/// Tells the replica which members a majority has not heard for long. It knows whether a new disk is waiting.
void membership::offer_replacements(out& o) {
  constexpr duration offered_every = std::chrono::milliseconds{500};
  const auto before = std::exchange(replaceable_at_, {});
  if (setup_.replace_empty_after <= duration{0} || !majority_ || !is_member(setup_.self))
    return;
  for (const auto& m : setup_.members) {
    if (m.id == setup_.self || !is_absent(m.id, o.now()))
      continue;
    auto& due = replaceable_at_[m.id] =
        before.contains(m.id) ? before.at(m.id) : o.now() + setup_.replace_empty_after;
    if (o.now() < due || !acts_for_all())
      continue;
    due = o.now() + offered_every;
    change_request request;
    request.what.what = cluster_wish::kind::replace;
    request.what.node.name = m.name;
    request.what.expect = setup_.newest.number;
    request.what.automatic = true;
    o.send_now(setup_.self, change_requests{{std::move(request)}});  // it saves nothing
  }
}

/// Has a standby take the place of a member that was away for too long. Any change that begins meanwhile makes it void.
void membership::mind_absent(out& o) {
  if (setup_.replace_after <= duration{0} || !majority_ || !is_member(setup_.self))
    return;
  for (const auto& m : setup_.members) {
    if (m.id == setup_.self)
      continue;
    if (!is_absent(m.id, o.now())) {
      absent_since_.erase(m.id);
      continue;
    }
    auto& since = absent_since_.try_emplace(m.id, o.now()).first->second;
    if (o.now() - since < setup_.replace_after)
      continue;
    const auto standby = std::ranges::find_if(setup_.newest.observers, [&](const member& other) {
      return other.purpose == observer_purpose::standby && in_sight(other.id);
    });
    since = o.now();
    if (!acts_for_all())
      continue;
    if (standby == setup_.newest.observers.end()) {
      o.note(severity::warning,
             m.name + " has been unreachable for too long, and no standby is available to replace it");
      continue;
    }
    o.note(severity::warning,
           m.name + " has been unreachable for too long: " + standby->name + " will replace it");
    change_request wish;
    wish.what.what = cluster_wish::kind::relieve;
    wish.what.node.name = m.name;
    wish.what.names = {standby->name};
    wish.what.expect = setup_.newest.number;
    o.send_now(setup_.self, change_requests{{std::move(wish)}});
    return;
  }
}

void membership::tell(out& o) {
  look(o);
  admit(o);
  connectivity msg;
  nodes_seen seen;
  const auto& own = claims_[setup_.self];
  seen.of[setup_.self] = {true, own.fill_percent};
  for (const auto& [node, meter] : meters_) {
    const auto& said = claims_[node];
    msg.peers[node] = {in_sight(node), heard_by(node), meter.phi(o.now()),        meter.silence(o.now()),
                       said.disk,      said.figures,   o.now() - said.figures_at, round_trips_.to(node)};
    seen.of[node] = {in_sight(node), said.fill_percent};
  }
  msg.majority = majority_;
  msg.awaits_members =
      std::ranges::any_of(setup_.members, [&](const member& m) { return is_new(m.id, o.now()); });
  msg.takes_writes = told_.room_to_grow;
  msg.disk = own.disk;
  msg.traced = std::exchange(heard_, {});
  o.send_now(setup_.self, std::move(msg));
  o.send_now(setup_.self, std::move(seen));
  if (setup_.reports_health)
    report_health(o);
}

void membership::report_health(out& o) {
  health_changed now{{{setup_.self, {true, false, claims_[setup_.self].disk}}}, !told_.majority_lost};
  const auto votes = is_member(setup_.self);
  for (const auto& [node, meter] : meters_) {
    // A new peer counts as reachable until its first heartbeat is overdue.
    const auto awaited = is_new(node, o.now());
    now.nodes[node] = {in_sight(node) || awaited, votes && !awaited && is_absent(node, o.now()),
                       claims_[node].disk};
  }
  auto reports = reports_.take_news(
      now.nodes, now.nodes != reported_.nodes || now.majority != reported_.majority, o.now());
  if (!reports)
    return;
  reported_ = now;
  now.reports = std::move(*reports);
  o.send_now(setup_.self, std::move(now));
}

void membership::verify() const {
  const auto who = [&] { return "membership " + text(setup_.self) + ": "; };
  std::size_t up = is_member(setup_.self) ? 1 : 0;
  for (const auto& [node, reachable] : reachable_) {
    ENSURE(meters_.contains(node), who() + text(node) + " counts, and is no other member");
    up += reachable && is_member(node) ? 1 : 0;
  }
  ENSURE(majority_ == majority{setup_.members.size()}.reached(up),
         who() + "reaches " + std::to_string(up) + " members, itself included, and says that this is " +
             (majority_ ? "a" : "no") + " majority");
  for (const auto& [node, said] : claims_)
    ENSURE((node == setup_.self || meters_.contains(node)) && said.disk <= disk_level::spent,
           who() + text(node) + " says what it cannot, or is no member");
  ENSURE(!none_since_ || !majority_, who() + "waits for a majority that it has");
  ENSURE(!told_.majority_lost || none_since_,
         who() + "has told the edge that there is no majority, and knows of one");
  ENSURE(told_.room_to_free || !told_.room_to_grow,
         who() + "has told the edge that only what grows has room");
  ENSURE(majority_ || told_.room_to_grow || !names_of_full().empty(),
         who() + "has told the edge of full disks, and hears no majority");
}

// --- what the edge may let in --------------------------------------------------------------------

bool membership::in_sight(node_id peer) const {
  const auto found = reachable_.find(peer);
  return found != reachable_.end() && found->second;
}

/// Whether a majority could take what is refused from this level on. Who is silent could not; who has just not been
/// heard yet gets the benefit of the doubt. Without a majority, commands wait until there is one, and are not judged
/// again. Silent members then count with their last report, and a member that is full itself expects the same of them.
bool membership::room_for(disk_level refused_from, time_point now) const {
  std::size_t able = 0;
  for (const auto& m : setup_.members) {
    const auto said = claims_.find(m.id);
    const auto roomy = said == claims_.end() || said->second.disk < refused_from;
    if (!majority_ && !roomy && m.id == setup_.self)
      return false;
    const auto counts = !majority_ || m.id == setup_.self || in_sight(m.id) || is_new(m.id, now);
    able += roomy && counts ? 1 : 0;
  }
  return majority{setup_.members.size()}.reached(able);
}

/// Counts our own heartbeats beside the time: where this node itself has stood still, that says nothing about others.
bool membership::majority_is_lost(time_point now) {
  const auto somebody = majority_ || std::ranges::any_of(claims_, [&](const auto& entry) {
                          return entry.second.hears_majority && in_sight(entry.first);
                        });
  if (somebody) {
    none_since_.reset();
    return false;
  }
  if (!none_since_) {
    none_since_ = now;
    none_ticks_ = 0;
  }
  const auto beats = static_cast<std::uint64_t>(setup_.suspect_after / setup_.heartbeat_every);
  return now - *none_since_ >= setup_.suspect_after && none_ticks_ >= beats;
}

std::string membership::names_of_full() const {
  std::string out;
  for (const auto& m : setup_.members)
    if (const auto said = claims_.find(m.id); said != claims_.end() && said->second.disk >= disk_level::full)
      out += (out.empty() ? "" : ", ") + m.name;
  return out;
}

lag_status membership::lag_for_edge() const {
  if (is_member(setup_.self) && lag_.pace == member_pace::current)
    return lag_;
  std::optional<duration> shortest;
  for (const auto& m : setup_.members)
    if (const auto said = claims_.find(m.id);
        said != claims_.end() && in_sight(m.id) && said->second.fill_percent < 100)
      shortest = std::min(shortest.value_or(duration::max()), said->second.queue_delay);
  return {lag_.lag, lag_.pace, shortest.value_or(lag_.queue_delay)};
}

void membership::admit(out& o) {
  const admission now{majority_is_lost(o.now()), room_for(disk_level::full, o.now()),
                      room_for(disk_level::spent, o.now()), lag_for_edge()};
  if (now == told_)
    return;
  if (now.room_to_grow != told_.room_to_grow)
    o.note(now.room_to_grow ? severity::info : severity::warning,
           now.room_to_grow ? "accepting writes again: a majority has free disk space"
                            : "rejecting writes: fewer than a majority have free disk space above the "
                              "reserve; below the reserve: " +
                                  names_of_full());
  if (now.majority_lost != told_.majority_lost && belongs())
    o.note(now.majority_lost ? severity::warning : severity::info,
           now.majority_lost ? "rejecting writes and linearizable reads: no majority is reachable"
                             : "a majority is reachable again");
  told_ = now;
  o.send_now(setup_.self, admission{now});
  o.send_now(setup_.self, client_admission{now});
}

}  // namespace quorate
