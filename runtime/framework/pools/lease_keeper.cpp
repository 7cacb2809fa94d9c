// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/framework/pools/lease_keeper.hpp"

#include "actors/ensure.hpp"
#include "runtime/framework/pools/partition_plan.hpp"
#include "runtime/shards/pool_views.hpp"

#include <algorithm>

namespace quorate {

namespace {

constexpr int renewals_per_lease = 10;
constexpr duration lease_read_timeout = std::chrono::seconds{1};
constexpr duration lease_release_timeout = std::chrono::seconds{1};
/// After a release, so that another node takes over.
constexpr duration pause_after_release = std::chrono::seconds{1};
/// The pause doubles up to this, while the node keeps releasing a lease sooner than that after it has acquired it.
constexpr duration release_pause_max = std::chrono::seconds{10};

/// The rest is the margin for the clocks' rates.
duration valid_part_of(duration lease) {
  return lease * 4 / 5;
}

class leases_by_name {
public:
  explicit leases_by_name(const google::protobuf::RepeatedPtrField<lease_wire::Lease>& rows) {
    for (const auto& row : rows)
      rows_.emplace(row.name(), &row);
  }

  [[nodiscard]] const lease_wire::Lease* find(std::string_view name) const {
    const auto found = rows_.find(name);
    return found == rows_.end() ? nullptr : found->second;
  }

private:
  std::map<std::string_view, const lease_wire::Lease*> rows_;
};

}  // namespace

void lease_keeper::known_lease::see(const lease_wire::Lease& row, time_point now) {
  if (seen_since && row.version() == seen.version() && row.wanted_by() != 0)
    seen.set_wanted_by(row.wanted_by());
  if (seen_since && row.version() <= seen.version())
    return;
  seen = row;
  last_holder = row.node() != 0 ? node_id{row.node()} : last_holder;
  seen_since = now;
}

time_point lease_keeper::known_lease::free_since() const {
  return seen_since.value_or(long_ago) + std::chrono::milliseconds{seen.node() != 0 ? seen.duration_ms() : 0};
}

void lease_keeper::add(std::size_t unit, const known_pool& pool, std::size_t partition) {
  leases_.emplace(unit,
                  known_lease{&pool, pool.is_virtual ? partition_name(pool.name, partition) : pool.name});
  if (pool.is_virtual && partition == 0)
    first_partitions_.push_back(unit);
}

void lease_keeper::seek(bool is_seeking, std::uint32_t level, std::uint64_t token_floor) {
  is_seeking_ = is_seeking;
  level_ = level;
  token_floor_ = token_floor;
}

bool lease_keeper::is_idle() const {
  return !awaits(lease_wire::Request::ACQUIRE) && !awaits(lease_wire::Request::RELEASE) &&
         std::ranges::none_of(leases_, [](const auto& one) { return one.second.held.has_value(); });
}

bool lease_keeper::awaits(std::optional<lease_wire::Request::Action> action) const {
  return std::ranges::any_of(sent_, [&](const auto& one) {
    const auto& command = one.second.command;
    return command ? command->action() == action : !action;
  });
}

void lease_keeper::send(std::optional<lease_wire::Request> command, duration timeout, time_point now) {
  auto& request = output_.requests.emplace_back();
  request.id = lease_token(++requests_);
  request.kind = command ? request_kind::write : request_kind::read_local;
  request.body = command ? encode_lease_request(*command) : lease_query();
  request.timeout = timeout;
  request.who.name = std::string{node_prefix} + setup_.name;
  request.from_node = request.frees_space = command.has_value();
  sent_.emplace(request.id, sent_request{std::move(command), now, now + timeout});
}

void lease_keeper::step(time_point now) {
  expire(now);
  renew(now);
  const auto lacks_one = std::ranges::any_of(leases_, [](const auto& one) { return !one.second.held; });
  if (is_seeking_ && lacks_one && !awaits(std::nullopt))
    send(std::nullopt, lease_read_timeout, now);
}

void lease_keeper::expire(time_point now) {
  std::erase_if(sent_, [&](const auto& one) { return one.second.deadline <= now; });
  for (auto& [unit, one] : leases_)
    if (one.held && now >= one.held->valid_until)
      lose(unit, now);
}

void lease_keeper::lose(std::size_t unit, time_point now) {
  if (const auto held = std::exchange(leases_.at(unit).held, std::nullopt))
    output_.changes.push_back({unit, held->token, std::min(now, held->valid_until), false, true});
}

void lease_keeper::renew(time_point now) {
  if (now < renew_at_)
    return;
  lease_wire::Request command;
  auto shortest = duration::max();
  for (const auto& [unit, one] : leases_)
    if (one.held && now < one.held->renewed_until) {
      auto& lease = *command.add_leases();
      lease.set_name(one.name);
      lease.set_token(one.held->token);
      shortest = std::min<duration>(shortest, one.pool->options.lease);
    }
  if (command.leases().empty())
    return;
  renew_at_ = now + shortest / renewals_per_lease - interval / 2;
  send(std::move(command), shortest, now);
}

void lease_keeper::close(std::size_t unit, time_point now) {
  if (auto& one = leases_.at(unit); one.held)
    one.held->renewed_until = std::min(one.held->renewed_until, now + one.pool->options.drain);
}

void lease_keeper::release(std::size_t unit, time_point now) {
  auto& one = leases_.at(unit);
  const auto held = std::exchange(one.held, std::nullopt);
  if (!held)
    return;
  send_release(one, held->token, now);
  const auto was_short = !one.pool->is_virtual && now < one.acquired_at + release_pause_max;
  one.pause = std::clamp(was_short ? 2 * one.pause : duration{}, pause_after_release, release_pause_max);
  one.not_before = now + one.pause;
}

void lease_keeper::send_release(known_lease& one, std::uint64_t token, time_point now) {
  ENSURE(!one.held, "a lease is released while its instance may run");
  lease_wire::Request command;
  command.set_action(lease_wire::Request::RELEASE);
  auto& lease = *command.add_leases();
  lease.set_name(one.name);
  lease.set_token(token);
  one.not_before = now + pause_after_release;
  send(std::move(command), lease_release_timeout, now);
}

duration lease_keeper::courtesy(const known_lease& free) const {
  constexpr std::ptrdiff_t turns_max = 3;
  std::map<node_id, std::size_t> held;
  for (const auto& [unit, one] : leases_)
    held[node_id{one.seen.node()}] += one.pool->is_virtual ? 0 : 1;
  // The last holder has just failed or given it up.
  const auto with_fewer = std::ranges::count_if(
      free.nodes, [&](node_id node) { return node != free.last_holder && held[node] < held[setup_.self]; });
  return std::min(with_fewer, turns_max) * interval * 3 / 2;
}

void lease_keeper::add_acquisition(known_lease& one, lease_wire::Request& command, time_point now) const {
  command.set_action(lease_wire::Request::ACQUIRE);
  command.set_token_floor(token_floor_);
  auto& lease = *command.add_leases();
  lease.set_name(one.name);
  lease.set_version(one.seen.version());
  lease.set_node(setup_.self.value);
  lease.set_boot(setup_.boot.value);
  lease.set_duration_ms(static_cast<std::uint64_t>(one.pool->options.lease.count()));
  lease.set_tokens(one.pool->is_virtual ? limits::partition_tokens : 0);
  one.not_before = now + interval;
}

void lease_keeper::acquire(time_point now) {
  if (!is_seeking_ || awaits(lease_wire::Request::ACQUIRE))
    return;
  for (auto& [unit, one] : leases_) {
    if (one.held || !one.seen_since || now < one.not_before)
      continue;
    // The response to its acquisition was lost, or its release, or the lease has run out here.
    if (one.seen.node() == setup_.self.value && one.seen.boot() == setup_.boot.value) {
      send_release(one, one.seen.token(), now);
      continue;
    }
    const auto free_since = one.free_since();
    if (one.pool->is_virtual || one.is_stuck || one.waits || now < free_since ||
        now < std::max(free_since, acquired_at_) + courtesy(one))
      continue;
    lease_wire::Request command;
    add_acquisition(one, command, now);
    return send(std::move(command), valid_part_of(one.pool->options.lease), now);
  }
  for (const auto first : first_partitions_)
    if (level_ >= virtual_actors_level && leases_.at(first).seen_since &&
        !awaits(lease_wire::Request::ACQUIRE))
      take_partitions(first, now);
}

void lease_keeper::take_partitions(std::size_t first, time_point now) {
  std::vector<seen_partition> partitions;
  partitions.reserve(key_partitions);
  for (auto unit = first; unit < first + key_partitions; ++unit) {
    const auto& one = leases_.at(unit);
    const auto is_free = !one.held && now >= one.free_since();
    partitions.push_back({one.held  ? setup_.self
                          : is_free ? node_id{}
                                    : node_id{one.seen.node()},
                          node_id{one.seen.wanted_by()}, one.last_holder, now - one.free_since(),
                          now >= one.not_before});
  }
  const auto plan = plan_partitions(partitions, setup_.self, leases_.at(first).nodes);
  lease_wire::Request command;
  for (const auto partition : plan.acquired)
    add_acquisition(leases_.at(first + partition), command, now);
  if (!plan.acquired.empty())
    return send(std::move(command), valid_part_of(leases_.at(first).pool->options.lease), now);
  if (!plan.wanted || awaits(lease_wire::Request::WANT))
    return;
  auto& wanted = leases_.at(first + *plan.wanted);
  wanted.not_before = now + interval;
  command.set_action(lease_wire::Request::WANT);
  auto& lease = *command.add_leases();
  lease.set_name(wanted.name);
  lease.set_token(wanted.seen.token());
  lease.set_wanted_by(setup_.self.value);
  send(std::move(command), lease_release_timeout, now);
}

void lease_keeper::on(const client_reply& reply, time_point now) {
  // First, so that no late response revives a lease.
  expire(now);
  const auto sent = sent_.extract(reply.id);
  lease_wire::Leases rows;
  if (!sent || reply.code != errc::ok || !rows.ParseFromString(std::string{reply.body.view()}))
    return;
  if (const auto& [command, sent_at, deadline] = sent.mapped(); command)
    take_result(*command, rows, sent_at, now);
  else
    observe(rows, now);
  acquire(now);
}

void lease_keeper::observe(const lease_wire::Leases& rows, time_point now) {
  const leases_by_name all{rows.leases()};
  for (auto& [unit, one] : leases_) {
    const auto* row = all.find(one.name);
    one.see(row != nullptr ? *row : lease_wire::Lease::default_instance(), now);
  }
}

void lease_keeper::take_result(const lease_wire::Request& command, const lease_wire::Leases& changed,
                               time_point sent_at, time_point now) {
  const leases_by_name all_asked{command.leases()};
  const leases_by_name rows{changed.leases()};
  for (auto& [unit, one] : leases_) {
    const auto* asked = all_asked.find(one.name);
    const auto* row = rows.find(one.name);
    if (row != nullptr)
      one.see(*row, now);
    const auto valid_until = sent_at + valid_part_of(one.pool->options.lease);
    if (command.action() == lease_wire::Request::ACQUIRE && row != nullptr) {
      ENSURE(!one.held, "a lease is acquired twice");
      if (!is_seeking_) {
        send_release(one, row->token(), now);
        continue;
      }
      one.held = {row->token(), valid_until};
      one.acquired_at = now;
      acquired_at_ = one.pool->is_virtual ? acquired_at_ : now;
      output_.changes.push_back({unit, row->token(), valid_until, true});
      renew_at_ = now;
    } else if (command.action() == lease_wire::Request::RENEW && asked != nullptr && one.held &&
               one.held->token == asked->token()) {
      if (row == nullptr) {
        lose(unit, now);
      } else if (valid_until > one.held->valid_until) {
        one.held->valid_until = valid_until;
        output_.changes.push_back({unit, row->token(), valid_until, false, false, row->wanted_by() != 0});
      }
    }
  }
}

}  // namespace quorate
