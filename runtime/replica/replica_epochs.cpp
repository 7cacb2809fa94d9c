// SPDX-License-Identifier: BSD-3-Clause
// What a replica does where one epoch ends and the next begins (docs/membership.md).
#include "runtime/replica/replica.hpp"

#include "actors/bytes.hpp"
#include "actors/fatal_storage_error.hpp"
#include "actors/members.hpp"
#include "actors/rare.hpp"
#include "runtime/replica/log_rows.hpp"

#include <algorithm>
#include <iterator>
#include <set>

namespace quorate {

namespace {

constexpr std::string_view own_prefix = replica_rows::own_epoch;
constexpr std::string_view own_end = "f";  // behind these rows

std::string row_of(const replica::own_epoch& own) {
  std::string out;
  put_little(out, own.at.value);
  return out + own.record.SerializeAsString();
}

std::string retired_row(epoch_id below) {
  std::string out;
  put_little(out, below.value);
  return out;
}

std::string key_of(epoch_id epoch) {
  std::string out{own_prefix};
  put_big(out, epoch.value);
  return out;
}

}  // namespace

std::map<std::string, std::string> replica::forced_rows(const wire::Epoch& record) {
  return {{std::string{replica_rows::forced}, record.SerializeAsString()},
          {std::string{replica_rows::retired}, retired_row(epoch_id{record.number()})}};
}

bool replica::follows() const {
  return std::ranges::any_of(executor_.record().observers(),
                             [&](const auto& other) { return other.node().id() == setup_.self.value; });
}

bool replica::only_follows() const {
  return std::ranges::any_of(executor_.record().observers(), [&](const auto& other) {
    return other.node().id() == setup_.self.value && other.purpose() != wire::Observer::JOINING;
  });
}

cursor replica::here() const {
  const auto& point = executor_.point();
  // Cursors of two protocols, or of two epochs, have nothing to do with one another.
  return point.epoch == epoch() ? point.at : cursor{0};
}

void replica::recover_epochs(const journal_view& saved) {
  if (const auto row = saved.get(replica_rows::retired)) {
    byte_reader in{*row};
    retired_below_ = epoch_id{in.little<std::uint64_t>()};
    if (!in.ok())
      fatal_storage_error("the record of retired epochs cannot be read");
  }
  saved.scan(own_prefix, own_end, [&](journal_row&& row) {
    byte_reader key{std::string_view{row.key}.substr(own_prefix.size())};
    byte_reader in{row.value};
    own_epoch own;
    own.at = cursor{in.little<std::uint64_t>()};
    const auto number = epoch_id{key.big<std::uint64_t>()};
    const auto record = in.take(in.left());
    if (!in.ok() || !own.record.ParseFromArray(record.data(), static_cast<int>(record.size())))
      fatal_storage_error("the record of epoch " + std::to_string(number.value) + " cannot be read");
    if (number >= retired_below_)
      own_epochs_.emplace(number, std::move(own));
    return true;
  });
  // The first epoch is founding's: nothing had to be saved for it.
  const auto first = founding_epoch(setup_.members, setup_.protocol, setup_.options);
  if (retired_below_ <= setup_.epoch && !own_epochs_.contains(setup_.epoch) &&
      quorate::is_member(first, setup_.self)) {
    auto& own = own_epochs_[setup_.epoch];
    own.record = first;
    own.record.set_level(setup_.level);
    own.record.set_number(setup_.epoch.value);
  }
  for (auto& [number, own] : own_epochs_)
    own.at = number == epoch() ? here() : last_in(number).value_or(own.at);
  begun_ = own_epochs_.contains(epoch()) || epoch() == setup_.epoch ? epoch() : epoch_id{UINT64_MAX};
  open_ = own_epochs_.contains(epoch());
  closed_below_ = std::max(closed_below_, retired_below_);
  count_members();
}

std::vector<replica::own_epoch> replica::epochs_to_run() const {
  std::vector<own_epoch> out;
  for (const auto& [number, own] : own_epochs_)
    out.push_back(own);
  return out;
}

std::optional<cursor> replica::last_in(epoch_id epoch) const {
  for (auto index = log_.next(); index > log_.first();) {
    index = log_index{index.value - 1};
    const auto& entry = log_.at(index);
    if (entry.epoch == epoch)
      return entry.at;
    if (entry.epoch < epoch)
      break;
  }
  return std::nullopt;
}

void replica::count_members() {
  counted_version_ = executor_.record_version();
  members_ = members_of(executor_.record());
  peers_.count(ids_of(members_));
  agreement_.count(ids_of(members_));
  sums_.count(ids_of(members_));
  shown_epoch_ = std::make_shared<const wire::Epoch>(executor_.record());
  desk_.look(*shown_epoch_);
  std::set<node_id> all;
  for (const auto& m : members_)
    all.insert(m.id);
  // Who votes tells those who follow, and who was a member until now and may need its old neighbours.
  if (is_member()) {
    for (const auto& o : executor_.record().observers())
      all.insert(node_id{o.node().id()});
    for (const auto& [number, own] : own_epochs_)
      for (const auto& m : own.record.members())
        all.insert(node_id{m.id()});
  }
  for (const auto& m : setup_.known)
    all.insert(m.id);
  all.erase(setup_.self);
  others_.assign(all.begin(), all.end());
  const auto follows = [&](node_id n) {
    return std::ranges::any_of(executor_.record().observers(),
                               [&](const auto& other) { return other.node().id() == n.value; });
  };
  closest_.clear();
  std::ranges::copy_if(others_, std::back_inserter(closest_), [&](node_id n) { return !follows(n); });
}

void replica::mind_seal(out& o) {
  if (begun_ != epoch()) {
    begin_epoch(o);
  } else if (counted_version_ != executor_.record_version()) {
    const auto before = shown_epoch_;
    count_members();
    if (before->SerializeAsString() != shown_epoch_->SerializeAsString()) {
      o.send(setup_.self, record_changed{executor_.record()});
      if (!is_member())
        turn_away(o);
    }
  }
  release_reads(o);
  tell_news(o);
}

void replica::begin_epoch(out& o) {
  const auto& record = executor_.record();
  const auto before = *shown_epoch_;
  begun_ = epoch();
  began_at_ = o.now();
  open_ = false;
  generation_ = 0;
  if (const auto last = own_epochs_.find(epoch_id{before.number()});
      last != own_epochs_.end() && last->first != epoch()) {
    last->second.at = last_in(last->first).value_or(last->second.at);
    o.save(key_of(last->first), row_of(last->second));
  }
  // All before it becomes durable with this, and nothing of the new epoch leaves this node earlier.
  if (is_member()) {
    auto& own = own_epochs_[epoch()];
    own = {record, here()};
    o.save(key_of(epoch()), row_of(own));
  }
  count_members();
  if (before.number() != record.number()) {
    desk_.changed(before, record);
    o.count("epochs_begun");
    o.note(severity::info, "epoch " + std::to_string(before.number()) + " ends before index " +
                               std::to_string(record.start()) + "; epoch " + std::to_string(record.number()) +
                               " has " + names_of(record) + " and protocol " + record.protocol());
  }
  told_ = next();
  told_at_ = o.now();
  auto everyone = others();
  everyone.push_back(setup_.self);
  tell_progress(std::move(everyone), progress(), o);
  o.send(setup_.self, epoch_began{record, here()});
  publish_stats(o);
  if (!is_member())
    turn_away(o);
}

void replica::adopt(const epoch_view& newest, out& o) {
  if (newest.number != epoch() || open_ || !is_member())
    return;
  open_ = true;
  o.send_now(setup_.self, ready{});
  if (generation_ > 0)
    o.send_now(to_epoch(), setup_.self, fast_forward{here(), generation_});
  // Under their old ids: whatever the last epoch has ordered behind its end is void.
  propose_now(propose{waiting_.commands()}, o);
  const auto questions = std::exchange(withdrawing_, {});
  for (const auto& [id, asked] : questions) {
    const token again{++questions_};
    withdrawing_[again] = asked;
    o.send_now(to_epoch(), setup_.self, withdraw_proposal{asked.ids, again});
  }
  auto wanted = reads_.reopen(o.now());
  ask_for_barrier(wanted ? wanted : reads_.open(o.now()), o);
}

payload replica::why_moved() const {
  return payload{"this node is not a member; members are " + names_of(executor_.record())};
}

void replica::turn_away(out& o) {
  const auto why = why_moved();
  // Nothing of this node is ever proposed again: they never will be executed.
  auto left = waiting_.take_all(errc::moved, why);
  answer(std::move(left), o);
  for (const auto& [id, asked] : std::exchange(withdrawing_, {}))
    tell_taken(asked, {}, o);
  // The edge asks those again that can be answered here.
  static_cast<void>(reads_.clear());
  points_.clear();
  point_.reset();
  o.send_now(setup_.self, not_a_member{why, follows()});
  tell_news(o);
}

// --- what others say -----------------------------------------------------------------------------

void replica::hear_of_epochs(node_id from, const wire::Applied& msg, out& o) {
  // An epoch is ordered in the one before it, whose roles run only where a majority has all that lies below.
  const epoch_id told{std::max(msg.closed(), msg.epoch() > 0 ? msg.epoch() - 1 : 0)};
  closed_below_ = std::max(closed_below_, told);
  retire_epochs(o);
  if (from == setup_.self)
    return;
  if (msg.answer() != 0) {
    desk_.answered(from, msg);
    serve_desk(o);
  }
  const auto known = std::find(others_.begin(), others_.end(), from) != others_.end();
  if (msg.question() != 0 || (!known && msg.epoch() < epoch().value)) {
    auto answer = progress();
    answer.set_answer(msg.question());
    if (msg.question() != 0 && setup_.cannot_run) {
      std::map<std::string, std::string> options;
      for (const auto& option : msg.options())
        options[option.name()] = option.value();
      answer.set_cannot(setup_.cannot_run(msg.protocol(), options));
    }
    tell_progress({from}, std::move(answer), o);
  }
  // Members hear batches from their protocol; all others, and who has missed an epoch's end, from sync.
  if (!msg.quarantined() && msg.next() > next().value && (msg.epoch() > epoch().value || !is_member()))
    ask_for_sync(o);
}

void replica::retire_epochs(out& o) {
  const log_index start{executor_.record().start()};
  std::size_t passed = 0;
  for (const auto& [node, durable] : peers_.durable())
    passed += durable >= start ? 1 : 0;
  if (majority{peers_.durable().size()}.reached(passed))
    closed_below_ = std::max(closed_below_, epoch());
  // Told of it is not enough: after a restart this node would stand in the old epoch again, with blank votes.
  const auto below = std::min(closed_below_, epoch());
  if (below <= retired_below_ || peers_.durable_of(setup_.self) < start)
    return;
  retired_below_ = below;
  o.save(std::string{replica_rows::retired}, retired_row(below));
  o.erase(key_of(epoch_id{0}), key_of(below));
  own_epochs_.erase(own_epochs_.begin(), own_epochs_.lower_bound(below));
  count_members();
  o.note(severity::info,
         "the epochs before " + std::to_string(below.value) + " are closed" +
             (is_member() || follows() ? "" : ": this node is no longer a member and can be shut down"));
  o.send(setup_.self, epochs_retired{below});
}

// --- changes -------------------------------------------------------------------------------------

void replica::on(node_id, const newcomer& msg, out& o) {
  desk_.met(msg.node, o.now());
}

void replica::on(node_id, const node_stops& msg, out& o) {
  if (open_ && is_member())
    o.send_now(to_epoch(), setup_.self, step_aside{msg.id});
  else
    on(setup_.self, stepped_aside{msg.id}, o);  // nobody waits for this one
}

void replica::on(node_id, const stepped_aside& msg, out& o) {
  o.send_now(setup_.self, client_replies{{{msg.id, errc::ok, {}}}});
}

void replica::on(node_id, const change_requests& msg, out& o) {
  client_replies refused;
  for (const auto& one : msg.list) {
    if (one.what.what == cluster_wish::kind::look_up) {
      const auto found = desk_.look_up(one.what.node.name);
      refused.list.push_back({one.id, errc::ok, payload{found ? found->encode() : ""}});
      continue;
    }
    // Whoever begins an epoch with options that do not go ends with it, at every start: also where nobody else is asked.
    const auto& known = setup_.seat.protocols;
    const auto is_known = known.empty() || std::ranges::find(known, one.what.protocol) != known.end();
    const auto why = one.what.what == cluster_wish::kind::protocol && is_known && setup_.cannot_run
                         ? setup_.cannot_run(one.what.protocol, one.what.options)
                         : std::string{};
    if (why.empty())
      desk_.ask(one, o.now());
    else if (one.id != token{})
      refused.list.push_back({one.id, errc::unknown_protocol, payload{"this node " + why}});
  }
  if (!refused.list.empty())
    o.send_now(setup_.self, std::move(refused));
  serve_desk(o);
}

void replica::serve_desk(out& o) {
  if (desk_.idle())
    return;
  auto steps = desk_.turn({executor_.record(), closed_below_, next(), peers_, o.now()});
  for (const auto& line : steps.notes)
    o.note(severity::info, line);
  for (const auto& line : steps.warnings)
    o.note(severity::warning, line);
  propose fresh;
  for (auto& planned : steps.commands) {
    auto c = as_ordered(std::move(planned));
    static_cast<void>(waiting_.add(c.id, {setup_.self, false, 0, true, c}));
    fresh.commands.push_back(std::move(c));
  }
  propose_now(std::move(fresh), o);
  for (const auto& q : steps.questions) {
    auto msg = progress();
    msg.set_question(q.id.value);
    msg.set_protocol(q.protocol);
    for (const auto& [name, value] : q.options) {
      auto* option = msg.add_options();
      option->set_name(name);
      option->set_value(value);
    }
    tell_progress(q.to, std::move(msg), o);
  }
  if (!steps.replies.list.empty())
    o.send_now(setup_.self, std::move(steps.replies));
}

}  // namespace quorate
