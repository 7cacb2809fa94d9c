// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/replica/reader.hpp"

#include "actors/bytes.hpp"
#include "actors/cached_view.hpp"
#include "actors/limits.hpp"
#include "actors/machine_extensions.hpp"
#include "runtime/replica/command_runner.hpp"
#include "runtime/replica/reader_meter.hpp"
#include "runtime/shards/shard_map.hpp"
#include "runtime/shards/shard_position.hpp"
#include "runtime/shards/shard_scope.hpp"

#include <algorithm>
#include <atomic>
#include <exception>
#include <utility>

namespace quorate {

namespace {

constexpr std::size_t spare_caches_max = 4;

const payload no_memory{
    "the node has reached answer_bytes_max: too many read responses are waiting to be sent"};
const payload too_late{"the read's deadline has passed"};
const payload unreadable{"the users in this node's store cannot be read"};
const payload read_after_drop{"the keyspace has been dropped"};

bool asks_for_position(const query& q) {
  const auto parts = split_scope(q.request.view());
  return parts && !parts->scope.key && parts->body == position_query;
}

payload position_of(log_index at) {
  std::string bytes;
  put_little(bytes, at.value);
  return payload{std::move(bytes)};
}

bool has_end_mark(const store_view& state) {
  wire::Epoch record;
  return record.ParseFromString(state.get(store_keys::epoch).value_or("")) && record.ended();
}

/// The versions of the shard map and of the access rules, 8 bytes each, little-endian. They need no
/// permission.
query_result versions_in(const store_view& state, const access_rules& rules, token id) {
  const auto version = shard_map::version_in(state);
  if (!version)
    return {id, errc::corrupt, payload{"the shard map in this node's store cannot be read"}};
  std::string body;
  put_little(body, *version, rules.version());
  return {id, errc::ok, payload{std::move(body)}};
}

query_result run_within_budget(const state_machine& machine, const query& q, const store_view& view,
                               const std::shared_ptr<answer_budget>& memory) {
  // The size of the answer is not known yet, so there must be room for a large one.
  auto lease = answer_lease::take(memory, limits::answer_bytes_expected);
  if (!lease)
    return {q.id, errc::overloaded, no_memory};
  auto made = run_query(machine, q.request.view(), view);
  lease->resize(made.body.capacity());
  return {q.id, made.code, leased_payload(std::move(made.body), std::move(*lease))};
}

}  // namespace

/// Belongs to the thread that runs it until `finished` is set.
struct reader::long_query {
  node_id from;
  query asked;
  std::shared_ptr<const store_view> view;
  std::any cache;
  std::uint64_t state_number = 0;
  query_result result;
  std::exception_ptr thrown;
  std::atomic<bool> finished = false;
};

void reader::on(node_id from, const read_job& msg, out& o) {
  if (!msg.view) {
    cache_.reset();
    spare_caches_.clear();
    ++state_number_;
    return;
  }
  if (msg.list.empty())
    return finish_long_query(o);
  const auto rules = rules_.of(*msg.view);
  const auto ended = is_shard_ && has_end_mark(*msg.view);
  query_results results;
  for (const auto& q : msg.list) {
    // The edge has answered it, or is about to.
    if (q.deadline <= o.now())
      results.list.push_back({q.id, errc::no_quorum, too_late});
    else if (ended)
      results.list.push_back({q.id, errc::no_such_keyspace, read_after_drop});
    else if (is_shard_ && asks_for_position(q))
      results.list.push_back({q.id, errc::ok, position_of(msg.at)});
    else if (!rules)
      results.list.push_back({q.id, errc::corrupt, unreadable});
    else if (auto result = answer(from, q, msg, *rules, o.now()))
      results.list.push_back(std::move(*result));
  }
  if (!results.list.empty())
    o.send_now(from, std::move(results));  // it saves nothing
}

std::optional<query_result> reader::answer(node_id from, const query& q, const read_job& job,
                                           const access_rules& rules, time_point now) {
  if (q.about_keyspaces)
    return versions_in(*job.view, rules, q.id);
  if (q.about_users) {
    auto made = rules.answer(q.who, q.request.view(), *job.view);
    return query_result{q.id, made.code, payload{std::move(made.body)}};
  }
  const machine_view rows{*job.view};
  if (auto why = refuse_query(rules, *machine_, q.request.view(), q.who, rows))
    return query_result{q.id, errc::forbidden, payload{std::move(*why)}};
  if (!offload_ || !machine_extensions::of(*machine_).may_interrupt_query(q.request.view()))
    return run_within_budget(*machine_, q, cached_view{rows, &cache_}, memory_);
  const metered_view metered{rows};
  auto result = run_within_budget(*machine_, q, cached_view{metered, &cache_}, memory_);
  if (!metered.interrupted())
    return result;
  offload(from, q, job, now);
  return std::nullopt;
}

void reader::offload(node_id from, const query& q, const read_job& job, time_point now) {
  const auto& added = long_queries_.emplace_back(std::make_shared<long_query>());
  added->from = from;
  added->asked = q;
  added->view = job.view;
  added->cache = std::exchange(cache_, std::any{});
  added->state_number = state_number_;
  if (!spare_caches_.empty()) {
    cache_ = std::move(spare_caches_.back());
    spare_caches_.pop_back();
  }
  offload_([waiting = std::weak_ptr{added}, machine = machine_, memory = memory_, at = job.at,
            time_left = q.deadline - now](duration waited) -> std::optional<read_job> {
    const auto own = waiting.lock();
    if (!own)
      return std::nullopt;
    read_job notice{std::move(own->view), at, {}};
    try {
      const machine_view rows{*notice.view};
      own->result = waited >= time_left
                        ? query_result{own->asked.id, errc::no_quorum, too_late}
                        : run_within_budget(*machine, own->asked, cached_view{rows, &own->cache}, memory);
    } catch (...) {
      own->thrown = std::current_exception();
    }
    own->finished.store(true, std::memory_order_release);
    return notice;
  });
}

void reader::finish_long_query(out& o) {
  // They start in order, so the one that has finished is near the front.
  const auto found = std::ranges::find_if(
      long_queries_, [](const auto& one) { return one->finished.load(std::memory_order_acquire); });
  if (found == long_queries_.end())
    return;
  const auto done = std::move(*found);
  long_queries_.erase(found);
  // What `run_query` does not catch ends the node, on whichever thread it was thrown.
  if (done->thrown)
    std::rethrow_exception(done->thrown);
  if (done->state_number == state_number_ && done->cache.has_value()) {
    spare_caches_.push_back(std::exchange(cache_, std::move(done->cache)));
    if (spare_caches_.size() > spare_caches_max)
      spare_caches_.pop_front();
  }
  o.send_now(done->from, query_results{{std::move(done->result)}});  // it saves nothing
}

}  // namespace quorate
