// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/replica/change_desk.hpp"

#include "actors/ensure.hpp"
#include "actors/wording.hpp"
#include "protocols/quorum.hpp"
#include "runtime/members/epoch_lookup.hpp"
#include "runtime/members/epoch_record.hpp"
#include "runtime/members/listings.hpp"
#include "runtime/messages/opening_nonce.hpp"
#include "runtime/replica/question_numbers.hpp"
#include "runtime/shards/shard_map.hpp"

#include <algorithm>
#include <utility>

namespace quorate {

namespace {

using namespace std::chrono_literals;

constexpr duration answer_within = 1s;
constexpr duration ask_again = 200ms;
constexpr duration executed_within = 5s;    // then it may have been lost, and is proposed again
constexpr duration kept_for = 600s;         // a wish whose node never catches up
constexpr duration left_behind_after = 2s;  // longer than a change takes once its node has caught up
constexpr unsigned left_behind_doublings = 5;
constexpr std::size_t wishes_max = 64;
constexpr std::size_t results_max = 256;

/// The time for a request and its response, which waits for the disk.
duration question_timeout(const change_desk::surroundings& around) {
  return std::max(ask_again, 2 * around.round_trip);
}

std::string request_text(const cluster_wish& what) {
  constexpr std::string_view verbs[] = {
      "add ",   "remove ",  "replace ", "members ", "protocol ",
      "level ", "relieve ", "follow ",  "look up ", "update the member list"};
  return std::string{verbs[static_cast<std::size_t>(what.what)]} +
         (what.what == cluster_wish::kind::members    ? listed(what.names)
          : what.what == cluster_wish::kind::protocol ? what.protocol
          : what.what == cluster_wish::kind::level    ? std::to_string(what.level)
                                                      : what.node.name);
}

/// Returns a record with only the earlier disk of this member, if a shard still lists one.
std::optional<wire::Epoch> predecessor_in(const shard_map& map, const wire::Epoch& record,
                                          const std::string& name) {
  const auto* current = member_named(record, name);
  for (const auto& row : map.rows())
    for (const auto& holder : row->holders())
      if (current != nullptr && holder.name() == name && holder.id() < current->id()) {
        wire::Epoch before;
        *before.add_members() = holder;
        return before;
      }
  return std::nullopt;
}

failure referral_to_members(const wire::Epoch& record) {
  return {errc::moved, "this node is not a member; members are " + names_of(record)};
}

}  // namespace

std::string_view to_string(change_desk::stage stage) {
  constexpr std::string_view names[] = {"admitting", "catching_up", "asking",  "proposed",
                                        "sealed",    "closed",      "waiting", "copying"};
  return names[static_cast<std::size_t>(stage)];
}

void change_desk::look(const wire::Epoch& record) {
  // An invitation admits a node once.
  std::erase_if(invited_until_, [&](const auto& one) {
    return member_named(record, one.first) != nullptr || observer_named(record, one.first) != nullptr;
  });
  const auto* seat = seat_.disk == disk_id{} ? nullptr : find_disk(record, seat_.disk);
  const auto earlier_flags = std::exchange(described_, seat_).etcd_member;
  if (record.level() < shards_level) {
    described_.zone.clear();
    described_.machines.clear();
    described_.holds_shards = false;
    described_.etcd.clear();
  }
  // An added member publishes its flags as a voter, so they prove that its epoch has a working majority.
  if (const auto* own = observer_with_id(record, self_);
      record.level() < listings_level || (own != nullptr && own->purpose() == wire::Observer::JOINING))
    described_.etcd_member.clear();
  // The planner needs to know observers too.
  outdated_ = seat != nullptr && (is_member(record, self_) || !described_.zone.empty()) &&
              (seat->address() != seat_.address || seat->http() != seat_.http ||
               seat->level() != seat_.level || !std::ranges::equal(seat->protocols(), seat_.protocols) ||
               seat->zone() != described_.zone || seat->holds_shards() != described_.holds_shards ||
               seat->etcd() != described_.etcd || seat->etcd_member() != described_.etcd_member ||
               !std::ranges::equal(seat->machines(), described_.machines));
  if (!outdated_ || earlier_flags != described_.etcd_member)
    renewed_at_.reset();
  std::map<std::uint32_t, joiner> joining;
  if (is_member(record, self_))
    for (const auto& o : record.observers())
      if (o.purpose() == wire::Observer::JOINING) {
        const auto known = joining_.find(o.node().id());
        joining.emplace(o.node().id(), known == joining_.end() ? joiner{o.node().name()} : known->second);
      }
  joining_ = std::move(joining);
}

void change_desk::ask(const change_request& request, time_point now) {
  // A node that waits to be taken in says so itself, in place of a hello.
  if (request.what.what == cluster_wish::kind::add && request.what.node.disk != disk_id{})
    met(request.what.node, now);
  // Asked again: it goes on where it stands.
  for (auto& w : wishes_)
    if (w.replied && w.asked.what == request.what && !request.what.automatic) {
      w.asked = request;
      w.deadline = now + request.timeout;
      w.replied = false;
      w.repeated = true;
      return;
    }
  wish w;
  w.asked = request;
  w.deadline = now + request.timeout;
  w.began = w.since = now;
  w.replied = request.id == token{};  // nobody waits for it
  wishes_.push_back(std::move(w));
}

void change_desk::met(const member& blank, time_point now) {
  planner_.met(blank, now);
  // A node that is to have no vote needs nobody's leave.
  const auto is_same = [&](const wish& w) {
    return w.asked.what.what == cluster_wish::kind::follow && w.asked.what.node.name == blank.name;
  };
  if (blank.purpose != observer_purpose::joining && std::ranges::none_of(wishes_, is_same)) {
    change_request follows;
    follows.what.what = cluster_wish::kind::follow;
    follows.what.node = blank;
    ask(follows, now);
  }
}

void change_desk::changed(const wire::Epoch& before, const wire::Epoch& after) {
  planner_.epoch_changed(before, after);
  refusals_.clear();
}

void change_desk::answered(node_id from, const wire::Applied& msg) {
  for (auto& w : wishes_)
    if (w.question != token{} && w.question.value == msg.answer())
      w.answers[from.value] = msg;
}

void change_desk::executed(const outcome& result) {
  for (auto& w : wishes_)
    if (w.proposal == result.id.number)
      w.result = result;
}

void change_desk::enter(wish& w, stage next, time_point now, std::string detail) {
  // A node that comes nearer may take as long as it takes.
  if (w.at != next || (next == stage::catching_up && w.detail != detail))
    w.since = now;
  w.at = next;
  w.detail = std::move(detail);
}

void change_desk::reply(wish& w, errc code, const std::string& text, steps& out) const {
  if (code != errc::ok)
    w.failed = failure{code, text};
  if (!std::exchange(w.replied, true))
    out.replies.list.push_back({w.asked.id, code, payload{text}});
}

void change_desk::reply_stage(wish& w, const wire::Epoch& record, steps& out) {
  const auto continues = w.at != stage::closed && !w.replied;
  if (continues && w.id.empty())
    w.id =
        std::to_string(self_.value) + "-" + std::to_string(boot_.value) + "-" + std::to_string(++accepted_);
  reply(w, errc::ok,
        std::string{to_string(w.at)} + (w.detail.empty() ? "" : " " + w.detail) +
            (continues ? "\t" + w.id : "") + "\n" + record.SerializeAsString(),
        out);
}

void change_desk::keep_result(const wish& w, steps& out) {
  if (const auto& name = w.asked.what.node.name;
      w.asked.what.automatic && w.failed &&
      std::exchange(refusals_[name], w.failed->message) != w.failed->message)
    out.warnings.push_back("the new disk of " + name +
                           " is not accepted automatically: " + w.failed->message);
  if (w.id.empty())
    return;
  const auto result = w.failed.value_or(failure{});
  results_.push_back(
      {w.id, request_text(w.asked.what), std::string{to_string(w.at)}, result.code, result.message});
  if (w.failed)
    out.warnings.push_back("change " + w.id + " (" + results_.back().request + ") failed: " + result.message);
  if (results_.size() > results_max)
    results_.pop_front();
}

std::optional<change_status> change_desk::look_up(std::string_view id) const {
  if (const auto w = std::ranges::find(wishes_, id, &wish::id); !id.empty() && w != wishes_.end())
    return change_status{w->id, request_text(w->asked.what), std::string{to_string(w->at)}, std::nullopt,
                         w->detail};
  const auto result = std::ranges::find(results_, id, &change_status::id);
  return result == results_.end() ? std::nullopt : std::optional{*result};
}

void change_desk::invite(const std::string& name, time_point now) {
  std::erase_if(invited_until_, [&](const auto& one) { return one.second <= now; });
  if (invited_until_.size() < limits::observers_max || invited_until_.contains(name))
    invited_until_[name] = now + std::chrono::minutes{1};
}

std::vector<std::string> change_desk::invited(time_point now) const {
  std::vector<std::string> names;
  for (const auto& [name, until] : invited_until_)
    if (now < until)
      names.push_back(name);
  return names;
}

void change_desk::report_under_way(replica_stats& out) const {
  // An automatic replacement is offered again and again, and counts only once it has passed its checks.
  for (const auto& w : wishes_)
    if (!w.asked.what.automatic || w.proposal || w.at != stage::admitting) {
      const std::string step{to_string(w.at)};
      out.changes.push_back(request_text(w.asked.what) + ": " + step +
                            (w.detail.empty() ? "" : ", " + w.detail));
      out.change_steps.push_back({w.asked.what.node.name, step});
    }
}

// --- on its way ----------------------------------------------------------------------------------

command change_desk::order(sequence number, const wire::Change& change, principal who) const {
  command c;
  c.who = std::move(who);
  c.kind = command_kind::change_cluster;
  c.id = {session_id{0}, number};
  c.body = payload{change.SerializeAsString()};
  return c;
}

/// Where this node can be reached and what its program can do may be another matter since its last start.
void change_desk::renew_seat(bool votes, time_point now, steps& out) {
  if (!outdated_ || (renewed_at_ && now - *renewed_at_ < (votes ? executed_within : answer_within)))
    return;
  renewed_at_ = now;
  wire::Change change;
  change.set_kind(wire::Change::RENEW);
  *change.mutable_node()->mutable_node() = to_wire(described_);
  out.commands.push_back(order(sequence{change_nonce(self_, boot_, ++proposals_)}, change, {}));
}

void change_desk::propose(wish& w, wire::Change change, const surroundings& around, steps& out) {
  if (w.proposal && around.now - w.since < (w.result ? answer_within : executed_within))
    return;
  w.proposal = sequence{change_nonce(self_, boot_, ++proposals_)};
  change.set_drained(w.asked.what.drained);
  w.result.reset();
  w.since = around.now;
  out.commands.push_back(order(*w.proposal, change, w.begun ? principal{} : w.asked.who));
}

/// Where the node that saw to a newcomer has died, or is no member any more, the newcomer would follow for ever: then the others
/// go on, one after the other.
void change_desk::adopt_left_behind(const surroundings& around) {
  const auto is_here = [&](std::uint32_t id) {
    const auto heard = around.peers.heard_at(node_id{id});
    return heard && around.now - *heard <= reconfiguration_planner::present_for;
  };
  const auto is_behind = [&](std::uint32_t id) { return around.peers.is_lagging(node_id{id}); };
  // Several may be meant to come at once.
  const auto waits = std::ranges::any_of(
      joining_, [&](const auto& one) { return is_here(one.first) && is_behind(one.first); });
  const auto& members = around.record.members();
  const auto place = std::ranges::count_if(members, [&](const auto& m) { return m.id() < self_.value; });
  for (auto& one : joining_) {
    const auto id = one.first;
    auto& node = one.second;
    node.admitted_at = node.admitted_at.value_or(around.now);
    const auto is_meant = [&](const wish& w) {
      return w.asked.what.node.name == node.name ||
             std::ranges::find(w.asked.what.names, node.name) != w.asked.what.names.end();
    };
    if (waits || !is_here(id) || std::ranges::any_of(wishes_, is_meant)) {
      node.ready_at.reset();
      continue;
    }
    if (!node.ready_at)
      node.ready_at = around.now;
    // No request follows an accepted invitation, so the first member goes on once the node has described itself.
    const auto* seat = observer_named(around.record, node.name);
    const auto is_due = node.tries == 0 && seat != nullptr && !seat->address().empty() &&
                        listing_of(around.record, disk_id{seat->disk()}) != nullptr;
    const auto patience = std::max(left_behind_after, 8 * around.round_trip) *
                          (std::int64_t{1} << std::min(node.tries, left_behind_doublings)) *
                          (place + (is_due ? 0 : 1));
    if (around.now - *node.ready_at < patience)
      continue;
    ++node.tries;
    node.ready_at.reset();
    change_request again;
    again.what.what = member_named(around.record, node.name) == nullptr ? cluster_wish::kind::add
                                                                        : cluster_wish::kind::replace;
    again.what.node.name = node.name;
    ask(again, around.now);
  }
}

/// \returns whether all who have to have answered
bool change_desk::ask_members(wish& w, const plan& p, const surroundings& around, steps& out) {
  const auto is_new = [&](std::uint32_t id) { return !is_member(around.record, node_id{id}); };
  if (w.at != stage::asking) {
    enter(w, stage::asking, around.now);
    w.began = around.now;
    w.round = 0;
  }
  // Whoever answered a while ago may have lost its disk since: a new round asks everybody, and has twice as long.
  // Where messages get lost three of them have to, before a member counts as one that does not answer.
  const auto first_round = question_timeout(around);
  const auto all_rounds = answer_within * (first_round / 1ms) / (ask_again / 1ms);
  const auto lasts = std::min<duration>(
      first_round * (std::int64_t{1} << std::min(std::max(w.round, 1U) - 1, 4U)), 2 * all_rounds);
  const auto begins = w.round == 0 || around.now - w.since >= lasts;
  std::size_t there = 0;
  std::vector<std::string> names;
  bool complete = true;
  for (const auto id : p.members) {
    if (id == self_.value || w.answers.contains(id)) {
      ++there;
      names.push_back(name_in_epoch(around.record, id));
    } else {
      complete = complete && !is_new(id);
    }
  }
  if (complete && majority{p.members.size()}.reached(there))
    return true;
  if (begins && around.now - w.began >= all_rounds) {
    if (!majority{p.members.size()}.reached(there)) {
      reply(w, errc::no_majority,
            "of the " + std::to_string(p.members.size()) + " new members, " + std::to_string(there) +
                " responded (" + listed(names) + "), but " +
                std::to_string(majority{p.members.size()}.size()) + " are needed: the cluster would stall",
            out);
      return false;
    }
    w.began = around.now;  // who is new may be restarting
  }
  if (begins) {
    ++w.round;
    w.answers.clear();
    w.since = around.now;
    w.question = token{question_numbers::for_change(boot_, ++questions_)};
    std::vector<node_id> all;
    for (const auto id : p.members)
      if (id != self_.value)
        all.emplace_back(id);
    if (!all.empty())
      out.questions.push_back({w.question, std::move(all), p.protocol, p.options});
  }
  return false;
}

/// Whether the member of the name that is meant is there; nothing while it still has time to say so.
std::optional<bool> change_desk::holder_answers(wish& w, const plan& p, const surroundings& around,
                                                steps& out) {
  const auto* holder = member_named(around.record, w.asked.what.node.name);
  if (holder == nullptr)
    return false;
  if (holder->id() == self_.value || w.answers.contains(holder->id()))
    return true;
  if (!w.doubted) {
    w.doubted = around.now;
    w.question = token{question_numbers::for_change(boot_, ++questions_)};
    out.questions.push_back({w.question, {node_id{holder->id()}}, p.protocol, p.options});
  }
  return around.now - *w.doubted >= 2 * question_timeout(around) ? std::optional{false} : std::nullopt;
}

/// Two nodes may go by one name by mistake: whoever still votes under it is asked first, and replaced only where it is silent.
bool change_desk::holder_is_gone(wish& w, const plan& p, const surroundings& around, steps& out) {
  const auto answers = holder_answers(w, p, around, out);
  if (answers.value_or(false))
    reply(w, errc::name_in_use,
          w.asked.what.node.name +
              " is already a member and still responds: stop it first, or replace it with force=true",
          out);
  return answers && !*answers;
}

bool change_desk::may_begin_unasked(const wish& w, const surroundings& around) const {
  const auto& name = w.asked.what.node.name;
  // One that waits for shards must not hold up the replacement of another member, which those shards may need.
  const auto competes = [&](const wish& other) {
    return &other != &w && other.known && other.asked.what.what == cluster_wish::kind::replace &&
           (other.at == stage::waiting ? other.asked.what.node.name == name
                                       : other.at == stage::admitting || other.at == stage::proposed);
  };
  const auto is_live_successor = [&](const auto& node) {
    const auto heard = around.peers.heard_at(node_id{node.first});
    return member_named(around.record, node.second.name) != nullptr &&
           around.now - heard.value_or(node.second.admitted_at.value_or(around.now)) <=
               reconfiguration_planner::present_for;
  };
  return std::ranges::count(new_disks(around.record, around.now), name) > 0 &&
         around.closed >= epoch_id{around.record.number()} && std::ranges::none_of(wishes_, competes) &&
         std::ranges::none_of(joining_, is_live_successor);
}

bool change_desk::complete(wish& w, const surroundings& around, steps& out) {
  if (around.closed < epoch_id{around.record.number()}) {
    enter(w, stage::sealed, around.now);
    return false;
  }
  if (auto left = shard_conditions{around.map, around.record, around.beliefs}.unfinished(w.asked.what);
      !left.empty()) {
    enter(w, stage::copying, around.now, std::move(left));
    w.since = around.now;  // a large shard may take hours
    return false;
  }
  enter(w, stage::closed, around.now);
  reply_stage(w, around.record, out);
  return true;
}

bool change_desk::move_listing(wish& w, const surroundings& around, steps& out) {
  if (w.result && w.result->code == errc::ok) {
    enter(w, stage::closed, around.now);
    reply_stage(w, around.record, out);
  } else if (w.result) {
    reply(w, w.result->code, std::string{w.result->body.view()}, out);
  } else if (!is_member(around.record, self_)) {
    reply(w, errc::moved, referral_to_members(around.record).message, out);
  } else if (around.now >= w.deadline) {
    reply(w, errc::unknown_outcome, "the change was not executed in time; check the member list", out);
  } else {
    wire::Change change;
    const auto parsed = change.ParseFromString(w.asked.what.listing_change);
    ENSURE(parsed && is_listing_change(change), "a gateway has built an invalid change of the listings");
    propose(w, std::move(change), around, out);
    return false;
  }
  return true;
}

bool change_desk::have_caught_up(wish& w, const plan& p, const surroundings& around, steps& out) {
  const auto& record = around.record;
  std::vector<node_id> members;
  for (const auto id : p.members) {
    members.emplace_back(id);
    const auto durable = around.peers.durable_of(node_id{id});
    if (is_member(record, node_id{id}))
      continue;
    if (!around.peers.heard_at(node_id{id})) {
      if (w.at != stage::catching_up || around.now - w.began >= question_timeout(around)) {
        w.began = around.now;
        out.questions.push_back(
            {token{question_numbers::for_change(boot_, ++questions_)}, {node_id{id}}, p.protocol, p.options});
      }
      enter(w, stage::catching_up, around.now, name_in_epoch(record, id) + " has not responded yet");
      return false;
    }
    if (w.joiners[id].caught_up(durable, around.next, around.now) && !around.peers.is_lagging(node_id{id}))
      continue;
    enter(w, stage::catching_up, around.now,
          name_in_epoch(record, id) + " is " +
              std::to_string(around.next.value - std::min(around.next, durable).value) + " batches behind");
    return false;
  }
  const auto late = w.asked.what.force ? std::nullopt : around.peers.vote_at_risk(members, around.now);
  if (late)
    enter(w, stage::catching_up, around.now,
          name_in_epoch(record, late->value) + " lags, and could not vote after the change");
  return !late;
}

bool change_desk::take_result(wish& w, time_point now, steps& out) {
  w.begun = w.begun || (w.result && w.result->code == errc::ok);
  if (!w.result || w.result->code == errc::ok)
    return false;
  const auto refused = *std::exchange(w.result, std::nullopt);
  w.proposal.reset();
  // Whoever is to be a member next time is asked anew.
  enter(w, stage::admitting, now);
  // Somebody else was first, it lay in a queue for too long, or nobody knows: it is planned anew, unless it was meant for
  // one epoch.
  constexpr errc again[] = {errc::epoch_changed, errc::not_caught_up, errc::unknown_outcome, errc::moved};
  if (std::ranges::find(again, refused.code) != std::end(again))
    return false;
  reply(w, refused.code, std::string{refused.body.view()}, out);
  return true;
}

bool change_desk::move_copying(wish& w, const plan* repeated, const surroundings& around, steps& out) {
  // While the replicas are copied, that disk may be lost too. Only a further request accepts the next one.
  if (repeated == nullptr || !repeated->newcomer)
    return complete(w, around, out);
  wish fresh;
  fresh.asked = w.asked;
  fresh.deadline = w.deadline;
  fresh.began = fresh.since = around.now;
  fresh.id = w.id;
  w = std::move(fresh);
  return false;
}

bool change_desk::move_reached(wish& w, const plan& p, const surroundings& around, steps& out) {
  // A disk that took the place of another may be lost in its turn: then the next one is meant, and has not come yet.
  if (p.presumed && !w.seated) {
    const auto answers = holder_answers(w, p, around, out);
    if (!answers.value_or(false)) {
      if (answers)
        reply(w, errc::not_following, reconfiguration_planner::no_new_disk(w.asked.what.node.name).message,
              out);
      return w.failed.has_value();
    }
  }
  return complete(w, around, out);
}

status change_desk::check_applicable(const wish& w, const plan& p, const wire::Epoch& record) const {
  if (!is_member(record, self_))
    return referral_to_members(record);
  const auto expected = w.asked.what.expect.value_or(w.from);
  if (expected != epoch_id{record.number()} &&
      (w.asked.what.expect || w.asked.what.what == cluster_wish::kind::members))
    return failure{errc::epoch_changed, "the cluster is in epoch " + std::to_string(record.number()) +
                                            ", but this change expects epoch " +
                                            std::to_string(expected.value) +
                                            "; check GET /cluster and retry"};
  // Somebody has removed it since: that was later, and counts.
  if (p.newcomer && w.seated)
    return failure{errc::no_such_node, p.newcomer->name + " was removed before it became a member"};
  return std::nullopt;
}

bool change_desk::move_waiting(wish& w, shard_obstacle obstacle, time_point now, steps& out) {
  // Nodes repeat their own requests, and must not queue them.
  if (obstacle.lasting || w.asked.what.what != cluster_wish::kind::replace) {
    reply(w, errc::no_majority, obstacle.why, out);
    if (w.asked.what.what == cluster_wish::kind::relieve)
      out.warnings.push_back("the standby does not replace " + w.asked.what.node.name + ": " + obstacle.why);
    return true;
  }
  enter(w, stage::waiting, now, std::move(obstacle.why));
  // The old disk may return meanwhile, so it is asked again.
  w.doubted.reset();
  return false;
}

void change_desk::admit(wish& w, const plan& p, const surroundings& around, steps& out) {
  if (w.asked.what.automatic && p.newcomer && !w.proposal)
    out.warnings.push_back("replacing the silent disk of " + p.newcomer->name +
                           " with its new one (cluster.replace_empty)");
  if (p.dismissed)
    planner_.dismissing(w.asked.what.node.name);
  enter(w, stage::admitting, around.now, p.newcomer ? p.newcomer->name : "");
  propose(w, p.next_change(epoch_id{around.record.number()}, around.peers), around, out);
}

bool change_desk::move_to_proposed(wish& w, const plan& p, const surroundings& around, steps& out) {
  if (w.at != stage::proposed) {
    if (!have_caught_up(w, p, around, out))
      return false;
    if (!w.asked.what.force && !ask_members(w, p, around, out))
      return w.failed.has_value();
    for (const auto& [id, answer] : w.answers)
      if (!answer.cannot().empty()) {
        reply(w, errc::not_spoken, name_in_epoch(around.record, id) + " " + answer.cannot(), out);
        return true;
      }
    w.proposal.reset();
  }
  enter(w, stage::proposed, around.now);
  propose(w, p.next_change(epoch_id{around.record.number()}, around.peers), around, out);
  return false;
}

bool change_desk::move_planned(wish& w, const plan& p, bool is_new, const surroundings& around, steps& out) {
  const shard_conditions shards{around.map, around.record, around.beliefs};
  if (const auto draining = is_new ? shards.check_not_draining(w.asked.what, p) : status{}) {
    reply(w, draining->code, draining->message, out);
    return true;
  }
  if (p.is_reached(around.record))
    return move_reached(w, p, around, out);
  if (const auto why = check_applicable(w, p, around.record)) {
    reply(w, why->code, why->message, out);
    return true;
  }
  if (p.newcomer && w.asked.what.what == cluster_wish::kind::replace && !w.asked.what.force &&
      !holder_is_gone(w, p, around, out))
    return w.failed.has_value();
  // A command that is on its way can no longer be held back.
  if (auto obstacle = w.proposal && !w.result ? std::nullopt : shards.obstacle_to(w.asked.what, p))
    return move_waiting(w, std::move(*obstacle), around.now, out);
  w.seated = w.seated || !p.newcomer;
  if (!p.newcomer && !p.dismissed)
    return move_to_proposed(w, p, around, out);
  admit(w, p, around, out);
  return false;
}

bool change_desk::move(wish& w, const surroundings& around, steps& out) {
  if (w.asked.what.what == cluster_wish::kind::listing)
    return move_listing(w, around, out);
  const auto& record = around.record;
  const auto is_new = !std::exchange(w.known, true);
  if (is_new && w.asked.what.automatic && !may_begin_unasked(w, around))
    return true;
  if (is_new)
    w.from = epoch_id{record.number()};
  if (take_result(w, around.now, out))
    return true;
  // A copy may outlast this process. After a restart, only the map shows that the request resumes a replacement.
  if (is_new && around.map && w.asked.what.what == cluster_wish::kind::replace)
    if (const auto before = predecessor_in(*around.map, record, w.asked.what.node.name))
      planner_.epoch_changed(*before, record);
  auto decided = planner_.plan(w.asked.what, record, around.now);
  if (const auto repeated = std::exchange(w.repeated, false); w.at == stage::copying)
    return move_copying(w, repeated ? std::get_if<plan>(&decided) : nullptr, around, out);
  if (const auto* why = std::get_if<failure>(&decided)) {
    // Its record may be stale, and nodes ask only members to join.
    if (is_new && !is_member(record, self_)) {
      reply(w, errc::moved, referral_to_members(record).message, out);
      return true;
    }
    if (why->code == errc::not_following && w.asked.what.what == cluster_wish::kind::add &&
        !w.asked.what.automatic)
      invite(w.asked.what.node.name, around.now);
    const auto refusal =
        why->code == errc::name_in_use ? refusals_.find(w.asked.what.node.name) : refusals_.end();
    reply(w, why->code,
          refusal == refusals_.end() ? why->message : "it is not replaced automatically: " + refusal->second,
          out);
    return true;
  }
  return move_planned(w, std::get<plan>(decided), is_new, around, out);
}

change_desk::steps change_desk::turn(const surroundings& around) {
  steps out;
  renew_seat(is_member(around.record, self_), around.now, out);
  adopt_left_behind(around);
  // Whoever has heard how far his wish is can ask again.
  while (wishes_.size() > wishes_max) {
    const auto answered = std::ranges::find(wishes_, true, &wish::replied);
    if (answered == wishes_.end())
      break;
    reply(*answered, errc::unknown_outcome, "dropped for newer reconfigurations; check GET /cluster", out);
    keep_result(*answered, out);
    wishes_.erase(answered);
  }
  if (wishes_.size() > wishes_max) {
    reply(wishes_.back(), errc::overloaded, "too many reconfigurations in progress; retry later", out);
    wishes_.pop_back();
  }
  for (auto w = wishes_.begin(); w != wishes_.end();) {
    const auto before = w->at;
    auto ended = move(*w, around, out);
    if (!ended && around.now >= w->deadline)
      reply_stage(*w, around.record, out);
    if (!ended && around.now - w->since > kept_for) {
      reply(*w, w->at == stage::catching_up ? errc::not_caught_up : errc::unknown_outcome,
            "no progress for 10 minutes; check GET /cluster and retry", out);
      ended = true;
    }
    if (ended)
      keep_result(*w, out);
    if (w->at != before && w->at != stage::asking)
      out.notes.push_back("reconfiguration is " + std::string{to_string(w->at)} +
                          (w->detail.empty() ? "" : ": " + w->detail));
    w = ended ? wishes_.erase(w) : std::next(w);
  }
  return out;
}

}  // namespace quorate
