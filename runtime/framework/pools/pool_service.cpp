// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/framework/pools/pool_service.hpp"

#include "actors/wording.hpp"
#include "runtime/framework/pools/pool_survey.hpp"
#include "runtime/framework/replicated/actor_request.hpp"

#include <algorithm>
#include <utility>

namespace quorate {

namespace {

constexpr timer_tag pool_service_tick{1};
/// Longer than a router waits for a silent node.
constexpr duration router_forgotten_after = std::chrono::seconds{30};
/// A node takes this many times the calls that one router holds.
constexpr std::size_t routers_served_in_full = 4;
/// A pool whose calls have fewer bytes gets one more, even if others have filled the node.
constexpr std::size_t pool_reserved_bytes = std::size_t{1} << 20;

std::size_t unit_count(const known_pool& pool) {
  return pool.is_virtual ? key_partitions : 1;
}

std::string describe_unit(const hosted_pool& pool) {
  return (pool.known->is_virtual ? "partition " + std::to_string(pool.partition) + " of "
                                 : "the singleton ") +
         quoted(pool.known->name);
}

}  // namespace

pool_service::pool_service(pool_role_setup setup) : setup_(std::move(setup)) {
  const auto& known = setup_.shared->pools;
  for (std::size_t i = 0; i < known.size(); ++i)
    for (std::size_t part = 0; known[i].is_hosted && part < unit_count(known[i]); ++part)
      units_.push_back({i, &known[i], units_.size(), part});
  for (auto& pool : units_) {
    if (pool.partition == 0)
      pools_.emplace(pool.known->name, std::span{units_}.subspan(pool.unit, unit_count(*pool.known)));
    if (pool.has_lease())
      leases_.add(pool.unit, *pool.known, pool.partition);
  }
}

// send_now, everywhere in this role: it saves nothing, and a lease is durable before group 0 responds.

// --- calls ---------------------------------------------------------------------------------------

void pool_service::on(node_id from, const channel_calls& msg, out& o) {
  auto& session = sessions_.try_emplace(from, from, msg.router_boot, setup_).first->second;
  if (msg.router_boot < session.boot())
    return;
  if (msg.router_boot > session.boot()) {
    cancel_abandoned(from);
    session = router_session{from, msg.router_boot, setup_};
  }
  const auto lease_now = setup_.shared->lease_clock(o.now());
  session.receive(
      msg, o.now(), [&](const channel_call& call) { return accept(from, session, call, lease_now); },
      [this](std::uint64_t id) { cancel(id); });
  finish_turn(o);
}

bool pool_service::has_room(const hosted_pool& pool) const {
  return (passed_.size() < routers_served_in_full * setup_.limits.requests_max &&
          bytes_ + held_bytes_ < setup_.limits.bytes_max) ||
         (pool.load < pool_reserved_calls && pool.bytes < pool_reserved_bytes);
}

hosted_pool* pool_service::find_unit(const channel_call& call) {
  const auto envelope = call.body.empty() ? std::nullopt : parse_envelope(call.body.view().substr(1));
  const auto found = envelope ? pools_.find(envelope->actor) : pools_.end();
  if (!envelope || found == pools_.end())
    return nullptr;
  if (!found->second.front().known->is_virtual)
    return &found->second.front();
  return envelope->key ? &found->second[partition_of_key(*envelope->key)] : nullptr;
}

std::uint64_t pool_service::accept(node_id router, router_session& session, const channel_call& call,
                                   time_point lease_now) {
  auto* const found = find_unit(call);
  if (found == nullptr) {
    session.finish({call.number, call_fate::refused});
    return 0;
  }
  auto& pool = *found;
  auto& own = session.pools[pool.unit];
  const auto is_in_turn = !pool.has_lease() || (call.lease == pool.term && call.round > own.refused_round);
  if (!pool.is_open || !is_in_turn || !has_room(pool)) {
    own.refused_round = std::max(own.refused_round, call.round);
    session.finish({call.number, call_fate::refused, errc::ok, {}, pool.load - own.load});
    return 0;
  }
  ++pool.load;
  ++own.load;
  pool.bytes += call.body.size();
  bytes_ += call.body.size();
  passed_.emplace(++calls_, passed_call{router, session.boot(), call.number, &pool, call.body.size()});
  orders_.calls.push_back({calls_, pool.index, pool.term,
                           lease_now + std::chrono::milliseconds{call.timeout_ms}, call.user, call.body});
  return calls_;
}

void pool_service::cancel(std::uint64_t id) {
  if (const auto call = passed_.find(id);
      call != passed_.end() && !std::exchange(call->second.is_cancelled, true))
    orders_.cancellations.push_back({id, call->second.pool->index});
}

void pool_service::cancel_abandoned(node_id router) {
  std::vector<std::uint64_t> ids;
  for (const auto& [id, call] : passed_)
    if (call.router == router && call.pool->known->options.cancel_abandoned)
      ids.push_back(id);
  std::ranges::sort(ids);
  for (const auto id : ids)
    cancel(id);
}

void pool_service::take_result(channel_result result) {
  const auto entry = passed_.extract(result.number);
  ENSURE(entry, "the supervisor reports a call that it does not have");
  const auto& call = entry.mapped();
  auto& pool = *call.pool;
  --pool.load;
  pool.load_at_stop -= result.number <= calls_at_stop_ ? 1 : 0;
  pool.bytes -= call.bytes;
  bytes_ -= call.bytes;
  if (result.fate == call_fate::finished) {
    ++pool.completed;
    auto& failed_calls = units_[pool.unit - pool.partition].failed_calls_in_a_row;
    if (result.code == errc::unknown_outcome)
      ++failed_calls;
    else if (result.code == errc::ok || result.code == errc::precondition_failed)
      failed_calls = 0;
  }
  auto& session = sessions_.at(call.router);
  if (session.boot() != call.router_boot)
    return;
  result.number = call.number;
  result.other_load = pool.load - --session.pools[pool.unit].load;
  session.finish(std::move(result));
}

void pool_service::take_change(const instance_reports::change& change, out& o) {
  const auto& [index, term, counts] = change;
  auto* const found = find_unit(index, term);
  if (found == nullptr)
    return;
  auto& pool = *found;
  // Routers need not know of each key's instance.
  has_news_ = has_news_ || !pool.known->is_virtual || counts.is_closed;
  if (counts.killed > 0 && !pool.known->is_virtual)
    pool.killed[term] = counts.killed;
  else
    pool.killed.erase(term);
  if (pool.is_singleton())
    leases_.set_stuck(pool.unit, pool.is_stuck());
  if (term != pool.term)
    return;
  if (counts.running > 0)
    pool.starting_since.reset();
  if (pool.starting_since && !pool.is_singleton() && counts.failures > pool.counts.failures)
    o.send_now(setup_.self, pool_start_failed{pool.known->name});
  if (counts.failures > pool.counts.failures)
    pool.failed_at = o.now();
  pool.counts = counts;
  pool.is_open = pool.is_open && !counts.is_closed;
  const auto lease_now = setup_.shared->lease_clock(o.now());
  const auto is_over = counts.has_ended || counts.has_given_up;
  if (pool.has_lease() && counts.is_closed)
    leases_.close(pool.unit, lease_now);
  if (pool.has_lease() && is_over)
    leases_.release(pool.unit, lease_now);
  if (is_over)
    end_term(pool);
}

void pool_service::on(node_id, const instance_reports& msg, out& o) {
  for (const auto& result : msg.results)
    take_result(result);
  for (const auto& change : msg.changes)
    take_change(change, o);
  if (has_news_ || is_stopping_)
    steer(setup_.shared->lease_clock(o.now()));
  finish_turn(o);
}

// --- terms ---------------------------------------------------------------------------------------

hosted_pool* pool_service::find_unit(std::size_t index, std::uint64_t term) {
  const auto units = pools_.at(setup_.shared->pools.at(index).name);
  const auto found = units.size() == 1 ? units.begin() : std::ranges::find(units, term, &hosted_pool::term);
  return found == units.end() ? nullptr : &*found;
}

void pool_service::begin_term(hosted_pool& pool, std::uint64_t term, time_point valid_until,
                              time_point lease_now) {
  ENSURE(pool.term == 0 && term != 0, "the pool " + pool.known->name + " is started twice");
  pool.term = term;
  pool.is_open = has_news_ = true;
  ++pool.terms;
  if (pool.is_singleton() || (pool.terms == 1 && !pool.has_lease()))
    pool.starting_since = lease_now;
  pool.earlier_failures += std::exchange(pool.counts.failures, 0);
  orders_.changes.push_back({instance_orders::action::start, pool.index, term, valid_until});
}

void pool_service::close_term(hosted_pool& pool, time_point lease_now) {
  pool.is_open = false;
  has_news_ = true;
  orders_.changes.push_back({instance_orders::action::stop, pool.index, pool.term});
  if (pool.has_lease())
    leases_.close(pool.unit, lease_now);
}

void pool_service::end_term(hosted_pool& pool) {
  pool.term = 0;
  pool.is_open = false;
  pool.counts.running = 0;
  pool.starting_since.reset();
  has_news_ = true;
}

bool pool_service::is_still_needed(const hosted_pool& pool, time_point lease_now) const {
  return is_stopping_ && !pool.has_other_node &&
         lease_now < stopping_since_ + pool.known->options.drain / 2 &&
         std::ranges::any_of(units_, [&](const hosted_pool& other) {
           return other.index != pool.index && other.load_at_stop > 0;
         });
}

void pool_service::steer(time_point lease_now) {
  const auto is_leaving =
      is_stopping_ || (view_ && (!view_->moved.empty() || view_->map->is_draining(setup_.self)));
  has_news_ = std::exchange(is_leaving_, is_leaving) != is_leaving || has_news_;
  const auto is_serving = view_ && view_->record->level() >= pools_level && !is_leaving;
  leases_.seek(is_serving, view_ ? view_->record->level() : 0, view_ ? view_->record->numbers_from() : 0);
  for (auto& pool : units_) {
    if (is_serving && pool.term == 0 && !pool.has_lease())
      begin_term(pool, pool.terms + 1, time_point::max(), lease_now);
    else if (!is_serving && pool.is_open && !is_still_needed(pool, lease_now))
      close_term(pool, lease_now);
  }
}

void pool_service::on(node_id, const lease_reply& msg, out& o) {
  if (msg.reply.code == errc::precondition_failed)
    o.note(severity::warning,
           "a singleton or virtual actor cannot start: " + std::string{msg.reply.body.view()});
  leases_.on(msg.reply, setup_.shared->lease_clock(o.now()));
  finish_turn(o);
}

void pool_service::follow_leases(out& o) {
  auto [requests, changes] = leases_.take();
  if (!requests.empty())
    o.send_now(setup_.self, client_requests{std::move(requests)});
  for (const auto& change : changes) {
    auto& pool = units_.at(change.unit);
    if (change.is_new) {
      o.note(pool.is_singleton() ? severity::info : severity::debug,
             "starting " + describe_unit(pool) + " with token " + std::to_string(change.token));
      begin_term(pool, change.token, change.valid_until, setup_.shared->lease_clock(o.now()));
      continue;
    }
    ENSURE(change.token == pool.term, "a lease has outlived its term");
    orders_.changes.push_back({instance_orders::action::extend, pool.index, pool.term, change.valid_until});
    if (change.has_ended) {
      o.note(severity::warning, "the lease of " + describe_unit(pool) +
                                    " could not be renewed in time; stopping its instance" +
                                    (pool.is_singleton() ? "" : "s"));
      end_term(pool);
    } else if (change.is_wanted && pool.is_open) {
      close_term(pool, setup_.shared->lease_clock(o.now()));
    }
  }
}

void pool_service::on(node_id, const pool_service_view& msg, out& o) {
  has_news_ = std::exchange(view_, msg.view) == nullptr;
  std::map<std::string, std::vector<node_id>> advertised;
  std::map<std::string, std::vector<node_id>> unleased;
  if (!pools_.empty()) {
    advertised = advertised_pools(*view_->record);
    unleased = advertised_pools(*view_->record, unleased_entry_prefix);
  }
  const auto is_away = [this](node_id node) {
    const auto known = view_->health.find(node);
    return node == setup_.self || (known != view_->health.end() && !known->second.reachable) ||
           view_->map->is_draining(node);
  };
  for (auto& pool : units_) {
    auto nodes = advertised[pool.known->listed_name()];
    std::erase(nodes, setup_.self);
    pool.has_other_node = !nodes.empty();
    std::erase_if(nodes, is_away);
    if (pool.is_singleton())
      leases_.set_waits(pool.unit, !std::ranges::all_of(unleased[pool.known->name], is_away));
    if (pool.has_lease())
      leases_.set_nodes(pool.unit, std::move(nodes));
  }
  steer(setup_.shared->lease_clock(o.now()));
  finish_turn(o);
}

void pool_service::on(node_id, const drain_pools&, out& o) {
  if (!std::exchange(is_stopping_, true)) {
    stopping_since_ = setup_.shared->lease_clock(o.now());
    calls_at_stop_ = calls_;
    for (auto& pool : units_)
      pool.load_at_stop = pool.load;
  }
  o.send_now(setup_.self, service_drains{});
  steer(setup_.shared->lease_clock(o.now()));
  finish_turn(o);
}

bool pool_service::is_drained(time_point now) const {
  // A router that does not know yet would send a call, whose outcome it could never learn.
  const auto may_call = [&](const auto& one) {
    return !one.second.has_left() && now - one.second.heard_at() < setup_.suspect_after;
  };
  return passed_.empty() && leases_.is_idle() && std::ranges::none_of(sessions_, may_call) &&
         std::ranges::all_of(units_, [](const hosted_pool& one) { return one.term == 0; });
}

// --- output --------------------------------------------------------------------------------------

std::string pool_service::status_for(const router_session& session) {
  pool_wire::Status status;
  status.set_number(++statuses_);
  status.set_draining(is_leaving_);
  for (const auto& pool : units_) {
    if (pool.known->is_virtual && pool.partition == 0)
      *status.add_pools() = summary_of(pools_.at(pool.known->name));
    if (pool.known->is_virtual && pool.term == 0)
      continue;
    auto& one = *status.add_pools() = pool.describe();
    if (const auto own = session.pools.find(pool.unit); own != session.pools.end())
      one.set_own_load(own->second.load);
  }
  return status.SerializeAsString();
}

void pool_service::show_figures() const {
  std::map<std::string, hosted_pool_figures> all;
  for (const auto& [name, units] : pools_) {
    auto& figures = all[name] = figures_of(units);
    figures.is_starting = figures.is_starting || (!view_ && !units.front().has_lease());
  }
  setup_.shared->show_hosted(std::move(all));
}

void pool_service::on(timer_tag, out& o) {
  has_timer_ = false;
  const auto lease_now = setup_.shared->lease_clock(o.now());
  leases_.step(lease_now);
  for (auto& pool : units_)
    pool.is_start_overdue =
        pool.starting_since && lease_now - *pool.starting_since >= pool.known->options.handler_timeout;
  if (is_stopping_)
    steer(lease_now);
  for (auto& [router, session] : sessions_) {
    if (o.now() - session.heard_at() > channel_given_up_after && session.has_calls())
      cancel_abandoned(router);
    if (o.now() - session.heard_at() > router_forgotten_after)
      session.forget_calls();
  }
  show_figures();
  finish_turn(o);
}

void pool_service::finish_turn(out& o) {
  follow_leases(o);
  if (!orders_.empty())
    setup_.shared->order(std::exchange(orders_, {}));
  auto has_calls = !passed_.empty();
  held_bytes_ = 0;
  for (auto& [router, session] : sessions_) {
    const auto is_listening = o.now() - session.heard_at() < setup_.suspect_after;
    const auto tells_status = session.wants_status() || (has_news_ && is_listening);
    if (auto results = session.take(tells_status ? status_for(session) : std::string{}))
      o.send_now(router, std::move(*results));
    held_bytes_ += session.held_bytes();
    has_calls = has_calls || session.has_calls();
  }
  if (std::exchange(has_news_, false))
    show_figures();
  if (is_stopping_ && !has_drained_ && is_drained(o.now())) {
    has_drained_ = true;
    o.send_now(setup_.self, service_drains{true});
  }
  const auto is_starting = [](const hosted_pool& one) { return one.starting_since && !one.is_start_overdue; };
  const auto has_work = has_calls || leases_.has_leases() || std::ranges::any_of(units_, is_starting) ||
                        is_stopping_ != has_drained_;
  if (has_work && !std::exchange(has_timer_, true))
    o.set_timer(pool_service_tick, lease_keeper::interval);
}

void pool_service::verify() const {
  std::size_t load = 0;
  for (const auto& pool : units_) {
    load += pool.load;
    ENSURE(pool.term != 0 || !pool.is_open,
           "pool_service: " + pool.known->name + " takes calls without a term");
  }
  ENSURE(load == passed_.size() && (load > 0 || bytes_ == 0), "pool_service: its calls are miscounted");
  for (const auto& [router, session] : sessions_)
    session.verify();
}

}  // namespace quorate
