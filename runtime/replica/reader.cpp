// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/replica/reader.hpp"

#include "actors/bytes.hpp"
#include "actors/cached_view.hpp"
#include "actors/execution_scope.hpp"
#include "actors/limits.hpp"
#include "actors/machine_extensions.hpp"
#include "runtime/framework/effects/service_rows.hpp"
#include "runtime/framework/replicated/query_guard.hpp"
#include "runtime/messages/query_notice.hpp"
#include "runtime/replica/command_runner.hpp"
#include "runtime/replica/cut_query.hpp"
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
/// Fewer cached reads take less time than waking a thread for them.
constexpr std::size_t queries_per_lane_min = 32;
constexpr timer_tag notices_due{1};
/// The queries of a shard have no deadline.
constexpr duration thread_wait_max = std::chrono::seconds{60};

const payload no_memory{
    "the node has reached answer_bytes_max: too many read responses are waiting to be sent"};
const payload too_late{"the read's deadline has passed"};
const payload no_thread{"too many slow queries are running on this node; try again later"};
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

/// In a shard, the node that admitted the query has marked whether access control was on.
bool is_authenticated(const query& q, const access_rules& rules, bool is_shard) {
  return !q.who.name.empty() && (is_shard ? q.who.generation != unchecked_generation : rules.judged());
}

std::shared_ptr<const store_view> with_caller(std::shared_ptr<const store_view> state, const query& q,
                                              const access_rules& rules, bool is_shard) {
  return with_query_caller(std::move(state), q.who.name,
                           is_shard ? q.who.generation == admin_generation : rules.is_admin(q.who));
}

query_result run_within_budget(const state_machine& machine, const query& q, const store_view& view,
                               const std::shared_ptr<answer_budget>& memory, bool may_block = false) {
  // The size of the answer is not known yet, so there must be room for a large one.
  auto lease = answer_lease::take(memory, limits::answer_bytes_expected);
  if (!lease)
    return {q.id, errc::overloaded, no_memory};
  // Otherwise the queries that block would use up the budget of all other reads.
  if (may_block)
    lease->resize(0);
  auto made = run_query(machine, q.request.view(), view);
  lease->resize(made.body.capacity());
  return {q.id, made.code, leased_payload(std::move(made.body), std::move(*lease))};
}

query_result read_cut_page(const cuts::page_query& page, token id, const store_view& view,
                           const std::shared_ptr<answer_budget>& memory) {
  auto lease = answer_lease::take(memory, limits::answer_bytes_expected);
  if (!lease)
    return {id, errc::overloaded, no_memory};
  auto bytes = page.run(view);
  lease->resize(bytes.capacity());
  return {id, errc::ok, leased_payload(std::move(bytes), std::move(*lease))};
}

std::any take_cache(std::deque<std::any>& spares) {
  if (spares.empty())
    return {};
  auto cache = std::move(spares.back());
  spares.pop_back();
  return cache;
}

void keep_cache(std::deque<std::any>& spares, std::any cache) {
  spares.push_back(std::move(cache));
  if (spares.size() > spare_caches_max)
    spares.pop_front();
}

}  // namespace

struct reader::long_query {
  node_id from;
  query asked;
  std::optional<cuts::page_query> cut_page;
  execution_scope::position at;
  bool runs_user_code = false;
  std::shared_ptr<const program_settings> program;
  std::uint64_t state_number = 0;
  time_point notice_at{};  ///< only the reader uses it

  // These belong to the thread that runs it until `finished` is set.
  std::shared_ptr<const store_view> view;
  std::any cache;
  query_result result;
  std::exception_ptr thrown;
  std::atomic<bool> finished = false;

  void run(const state_machine& machine, const std::shared_ptr<answer_budget>& memory) {
    std::optional<execution_scope> scope;
    if (runs_user_code)
      scope.emplace(execution_scope::kind::query, machine.name(), at);
    try {
      const machine_view rows{*view};
      const auto request = asked.request.view();
      const std::array alone{command_view{.id = {}, .key = {}, .body = request}};
      const probe_request again{probe_request::kind::query, &program->machine, alone, &rows};
      query_guard guard{runs_user_code ? program->crashes.get() : nullptr, query_guard::id_of(request)};
      guard.probe_with(program->probes.get(), again);
      if (auto refusal = guard.enter_request()) {
        result = {asked.id, errc::invalid_command, payload{std::move(*refusal)}};
        return;
      }
      result = cut_page
                   ? read_cut_page(*cut_page, asked.id, *view, memory)
                   : run_within_budget(machine, asked, cached_view{rows, &cache}, memory, runs_user_code);
    } catch (...) {
      thrown = std::current_exception();
    }
  }
};

void reader::drop_caches() {
  cache_.reset();
  spare_caches_.clear();
  lane_caches_.clear();
  user_caches_.clear();
  ++state_number_;
}

void reader::on(node_id from, const read_job& msg, out& o) {
  if (!msg.view && !msg.list.empty())
    return finish_long_query(msg.list.front().id, o);
  if (!msg.view)
    return drop_caches();
  const auto rules = rules_.of(*msg.view);
  const auto ended = is_shard_ && has_end_mark(*msg.view);
  query_results results;
  results.list.reserve(msg.list.size());
  std::vector<const query*> asked;
  for (const auto& q : msg.list) {
    // The edge repeats its open queries when an epoch begins.
    if (long_queries_.contains(q.id))
      continue;
    // The edge has answered it, or is about to.
    if (q.deadline <= o.now())
      results.list.push_back({q.id, errc::no_quorum, too_late});
    else if (ended)
      results.list.push_back({q.id, errc::no_such_keyspace, read_after_drop});
    else if (is_shard_ && asks_for_position(q))
      results.list.push_back({q.id, errc::ok, position_of(msg.at)});
    else if (const auto page = cuts::page_query::of(q, is_shard_); page && offload_)
      offload(from, q, msg, std::nullopt, o);
    else if (page)
      results.list.push_back(read_cut_page(*page, q.id, *msg.view, memory_));
    else if (!rules)
      results.list.push_back({q.id, errc::corrupt, unreadable});
    else
      asked.push_back(&q);
  }
  if (!asked.empty())
    answer_all(from, asked, msg, *rules, results, o);
  if (!results.list.empty())
    o.send_now(from, std::move(results));  // it saves nothing
}

void reader::answer_all(node_id from, const std::vector<const query*>& asked, const read_job& job,
                        const access_rules& rules, query_results& results, out& o) {
  // Local reads have overtaken these while they waited for a confirmation.
  if (job.at < std::exchange(newest_, job.at))
    drop_caches();
  const auto lanes = std::clamp<std::size_t>(asked.size() / queries_per_lane_min, 1, threads_.lanes);
  lane_caches_.resize(std::max(lane_caches_.size(), lanes - 1));
  std::vector<std::optional<query_result>> answers(asked.size());
  std::vector<std::exception_ptr> thrown(lanes);
  std::atomic<std::size_t> taken = 0;
  const auto run_lane = [&](std::size_t lane) {
    try {
      for (auto i = taken++; i < asked.size(); i = taken++)
        answers[i] = answer(*asked[i], job, rules, lane == 0 ? cache_ : lane_caches_[lane - 1]);
    } catch (...) {
      thrown[lane] = std::current_exception();
    }
  };
  if (lanes == 1)
    run_lane(0);
  else
    threads_.run(lanes, run_lane);
  for (const auto& failed : thrown)
    if (failed)
      std::rethrow_exception(failed);
  for (std::size_t i = 0; i < asked.size(); ++i)
    if (answers[i])
      results.list.push_back(std::move(*answers[i]));
    else if (!long_queries_.contains(asked[i]->id))
      offload(from, *asked[i], job, extensions_->user_query_type(asked[i]->request.view()), o);
}

std::optional<query_result> reader::answer(const query& q, const read_job& job, const access_rules& rules,
                                           std::any& cache) const {
  if (q.about_keyspaces)
    return versions_in(*job.view, rules, q.id);
  if (q.about_users) {
    auto made = rules.answer(q.who, q.request.view(), *job.view);
    return query_result{q.id, made.code, payload{std::move(made.body)}};
  }
  const machine_view rows{*job.view};
  if (auto why = refuse_query(rules, *machine_, q.request.view(), q.who, rows)) {
    auto instead = answer_instead_of_denial(rules, *machine_, q.request.view(), q.who, rows)
                       .value_or(machine_answer{errc::forbidden, std::move(*why)});
    return query_result{q.id, instead.code, payload{std::move(instead.body)}};
  }
  if (!offload_ && is_authenticated(q, rules, is_shard_)) {
    const machine_view named{with_caller(job.view, q, rules, is_shard_)};
    return run_within_budget(*machine_, q, cached_view{named, &cache}, memory_);
  }
  if (!offload_)
    return run_within_budget(*machine_, q, cached_view{rows, &cache}, memory_);
  if (extensions_->user_query_type(q.request.view()))
    return std::nullopt;
  if (!extensions_->may_interrupt_query(q.request.view()))
    return run_within_budget(*machine_, q, cached_view{rows, &cache}, memory_);
  const metered_view metered{rows};
  auto result = run_within_budget(*machine_, q, cached_view{metered, &cache}, memory_);
  return metered.interrupted() ? std::nullopt : std::optional{std::move(result)};
}

void reader::offload(node_id from, const query& q, const read_job& job, std::optional<std::string> user_type,
                     out& o) {
  const auto& added = long_queries_[q.id] = std::make_shared<long_query>();
  added->from = from;
  added->asked = q;
  added->cut_page = cuts::page_query::of(q, is_shard_);
  added->at = {o.sender().group, job.at};
  added->runs_user_code = user_type.has_value();
  added->program = program_;
  added->state_number = state_number_;
  added->notice_at = o.now() + query_notice::first_after;
  added->view = job.view;
  if (const auto rules = user_type ? rules_.of(*job.view) : nullptr;
      rules && is_authenticated(q, *rules, is_shard_))
    added->view = with_caller(job.view, q, *rules, is_shard_);
  if (!added->cut_page)
    added->cache = user_type ? take_cache(user_caches_) : std::exchange(cache_, take_cache(spare_caches_));
  send_notices_at(added->notice_at, o);

  const auto wait_max = std::min<duration>(q.deadline - o.now(), thread_wait_max);
  long_query_task task{[waiting = std::weak_ptr{added}, machine = machine_, memory = memory_,
                        wait_max](duration waited) -> std::optional<read_job> {
    const auto own = waiting.lock();
    if (!own)
      return std::nullopt;
    if (waited < wait_max)
      own->run(*machine, memory);
    else
      own->result = {own->asked.id, errc::overloaded, no_thread};
    own->view.reset();
    own->finished.store(true, std::memory_order_release);
    return read_job{nullptr, own->at.index, {query{own->asked.id, false, {}}}};
  }};
  task.user_type = std::move(user_type);
  offload_(std::move(task));
}

void reader::finish_long_query(token id, out& o) {
  const auto found = long_queries_.find(id);
  if (found == long_queries_.end() || !found->second->finished.load(std::memory_order_acquire))
    return;
  const auto done = std::move(found->second);
  long_queries_.erase(found);
  // A failed read ends the node, on whichever thread it happened.
  if (done->thrown)
    std::rethrow_exception(done->thrown);
  if (done->state_number == state_number_ && done->cache.has_value()) {
    if (done->runs_user_code)
      keep_cache(user_caches_, std::move(done->cache));
    else
      keep_cache(spare_caches_, std::exchange(cache_, std::move(done->cache)));
  }
  o.send_now(done->from, query_results{{std::move(done->result)}});  // it saves nothing
}

void reader::send_notices_at(time_point when, out& o) {
  if (when >= notices_at_)
    return;
  notices_at_ = when;
  o.set_timer(notices_due, when - o.now());
}

void reader::on(timer_tag, out& o) {
  notices_at_ = time_point::max();
  auto next = time_point::max();
  std::map<node_id, query_results> notices;
  for (const auto& [id, one] : long_queries_) {
    if (one->asked.deadline <= o.now())
      continue;
    if (one->notice_at <= o.now()) {
      notices[one->from].list.push_back({query_notice::id_for(id), query_notice::code, {}});
      one->notice_at = o.now() + query_notice::repeated_every;
    }
    next = std::min(next, one->notice_at);
  }
  for (auto& [to, list] : notices)
    o.send_now(to, std::move(list));  // it saves nothing
  // The lower bound limits how often all queries are examined.
  send_notices_at(std::max(next, o.now() + query_notice::first_after), o);
}

}  // namespace quorate
