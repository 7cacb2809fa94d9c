// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/framework/handles/event_reader.hpp"

#include "actors/wording.hpp"
#include "runtime/framework/effects/effect_rows.hpp"
#include "runtime/framework/effects/event_table.hpp"
#include "runtime/framework/handles/actor_inbox.hpp"
#include "runtime/framework/handles/job_attempts.hpp"
#include "runtime/framework/handles/worker_leases.hpp"
#include "runtime/framework/handles/worker_tracker.hpp"
#include "runtime/machines/actor_machine.hpp"
#include "runtime/shards/shard_ancestry.hpp"
#include "runtime/shards/shard_count.hpp"
#include "runtime/shards/shard_scope.hpp"

#include <caf/actor_system.hpp>
#include <caf/event_based_actor.hpp>

#include <algorithm>
#include <deque>
#include <list>

namespace quorate {

namespace {

class event_reader : public caf::event_based_actor {
public:
  event_reader(caf::actor_config& config, event_reader_setup setup)
      : caf::event_based_actor(config), setup_(std::move(setup)) {}

  [[nodiscard]] const char* name() const override { return "quorate.events"; }

  caf::behavior make_behavior() override {
    monitor(setup_.receiver);
    set_down_handler([this](caf::down_msg&) { quit(); });
    if (is_consumer())
      warn_from_ = clock().now() + start_warning_after;
    if (setup_.refusal)
      end(*setup_.refusal);
    else if (setup_.keyspace_to_find)
      find_groups(0);
    else if (lacks_shard_of_entity())
      find_shard_of_entity();
    else
      open_lanes();
    return {[this](caf::tick_atom) {
              for (const auto& task : tasks_.take())
                if (!ended_)
                  task();
            },
            [this](caf::close_atom, caf::timespan within) { drain(within); }};
  }

  void on_exit() override {
    ended_ = true;
    search_alarm_.dispose();
    drain_alarm_.dispose();
    for (auto& one : lanes_) {
      setup_.connection->unfollow(one.stream);
      one.alarm.dispose();
      if (one.epoch != 0)
        submit(one, intent::release, [](const backend::response&) {});
    }
    setup_.receiver = nullptr;
  }

private:
  using instant = caf::actor_clock::time_point;
  using lane = event_lane;
  using intent = worker_leases::intent;

  static constexpr duration failure_pause = std::chrono::milliseconds{500};
  /// A worker that starts together with its cluster should not warn.
  static constexpr duration start_warning_after = std::chrono::seconds{10};
  /// How long a drained worker waits for a shard to confirm its release.
  static constexpr duration release_time_max = std::chrono::milliseconds{300};

  enum class drain_stage : std::uint8_t { none, finishing, releasing };

  [[nodiscard]] bool is_consumer() const { return !setup_.consumer.empty(); }
  [[nodiscard]] std::string entity_key() const { return setup_.actor + '/' + setup_.entity->key(); }

  /// Returns a callback for the connection's threads, which runs `task` in this actor.
  template <class Task>
  auto in_actor(Task task) {
    return [this, task, self = caf::actor{this}](const auto& value) {
      tasks_.push(self, [task, value] { task(value); });
    };
  }

  // --- the start ---------------------------------------------------------------------------------

  void find_groups(std::uint32_t attempt) {
    const auto ask = [this, attempt](const keyspace_description& found) {
      if (found.code != errc::ok || found.shards == 0)
        return search_failed({found.code, found.why}, attempt);
      const auto begin = [this, attempt, shards = found.shards](const backend::response& response) {
        if (shard_count_in(response.code, response.body) != 0)
          return search_again(attempt);
        if (response.code != errc::ok)
          return search_failed({response.code, std::string{response.body.view()}}, attempt);
        for (std::uint32_t shard = 0; shard < shards; ++shard)
          setup_.groups.push_back({actor_shard(*setup_.keyspace_to_find, shard, shards),
                                   setup_.start_at_newest ? UINT64_MAX : 0});
        open_lanes();
      };
      // It fails unless the actor runs in this keyspace.
      setup_.connection->submit(
          {{true,
            {},
            to_service(actor_service, std::string{last_event_query} + setup_.actor),
            in_actor(begin),
            {},
            true,
            actor_shard(*setup_.keyspace_to_find, attempt % found.shards, found.shards)}});
    };
    if (setup_.keyspace_to_find->empty())
      ask({.shards = 1});
    else
      setup_.connection->describe(*setup_.keyspace_to_find, in_actor(ask));
  }

  [[nodiscard]] bool lacks_shard_of_entity() const {
    return setup_.entity && setup_.entity->has_key() && !setup_.groups.empty() &&
           !setup_.groups.front().shard.keyspace.empty() && setup_.groups.front().shard.shards == 0;
  }

  /// The shard that a command has reported may have been stored with its idempotency key before a split.
  void find_shard_of_entity() {
    const auto begin = [this](const keyspace_description& found) {
      if (found.code != errc::ok)
        return end({found.code, found.why});
      auto& own = setup_.groups.front().shard;
      shard_of_command_ = own.shard;
      own.shard = shard_of(entity_key(), found.shards);
      own.shards = found.shards;
      open_lanes();
    };
    setup_.connection->describe(setup_.groups.front().shard.keyspace, in_actor(begin));
  }

  [[nodiscard]] static bool is_lasting(errc code) {
    return code == errc::forbidden || code == errc::precondition_failed || code == errc::invalid_command ||
           code == errc::shutting_down;
  }

  void search_failed(const failure& why, std::uint32_t attempt) {
    if (is_lasting(why.code) || why.code == errc::no_such_keyspace || why.code == errc::not_spoken)
      return end(why);
    warn_if_start_is_late(why.message);
    search_again(attempt);
  }

  /// Warns once. After the start, the streams report an outage.
  void warn_if_start_is_late(std::string_view why) {
    if (clock().now() < warn_from_)
      return;
    warn_from_ = instant::max();
    setup_.connection->post_warning("the worker " + quorate::quoted(setup_.consumer) +
                                    " cannot start yet and keeps trying: " + std::string{why});
  }

  void search_again(std::uint32_t attempt) {
    search_alarm_ = run_delayed(failure_pause, [this, attempt] { find_groups(attempt + 1); });
  }

  void open_lanes() {
    for (const auto& group : setup_.groups)
      lanes_.emplace_back(setup_.concurrency, setup_.attempts_max).shard = group.shard;
    for (std::size_t i = 0; i < lanes_.size(); ++i) {
      if (!is_consumer()) {
        lanes_[i].window.advance(setup_.groups[i].after);
        follow(lanes_[i]);
      }
      serve(lanes_[i]);
    }
  }

  // --- events ------------------------------------------------------------------------------------

  [[nodiscard]] bool wants(const effect_wire::Event& event) const {
    const auto& from = event.from();
    const auto is_retry = event.has_retried() && event.retried().job().consumer() == setup_.consumer;
    const auto hidden = setup_.entity ? effect_wire::Event::CLEARED : effect_wire::Event::ERASED;
    return from.actor() == setup_.actor && (is_consumer() || event.visibility() < hidden) &&
           ends_wait(event, setup_.wait) &&
           std::ranges::count(setup_.types, is_retry ? event.retried().type() : event.type()) > 0 &&
           (!setup_.entity ||
            (from.has_key() == setup_.entity->has_key() && from.key() == setup_.entity->key()));
  }

  void follow(lane& one) {
    setup_.connection->unfollow(one.stream);
    one.rows.clear();
    one.needs_stream = false;
    one.stale_calls = one.calls;
    const auto only = setup_.entity ? key_filter{entity_key(), outline_of_actor_event} : key_filter{};
    one.stream =
        setup_.connection->follow_key(one.shard, actor_service, one.window.done() + 1, only,
                                      in_actor([this, &one, round = ++one.round](const feed_part& part) {
                                        if (round == one.round && !one.is_divided)
                                          take(one, part);
                                      }));
  }

  void take(lane& one, const feed_part& part) {
    const auto shards = shard_count_in(part.code, part.why);
    // A wait without a key does not know the count that its shard refers to.
    if (is_consumer() ? shards > lanes_.size() : shards != 0 && (!setup_.entity || setup_.entity->has_key()))
      return divide_lanes(shards);
    const auto may_recover =
        is_consumer() && (part.code == errc::compacted || part.code == errc::no_such_keyspace || shards != 0);
    if (part.code != errc::ok && !may_recover)
      return end({part.code, std::string{part.why.view()}});
    if (part.code != errc::ok) {
      one.needs_stream = true;
      one.claim_at = std::max(one.claim_at, clock().now() + failure_pause);
    }
    if (!part.rows.empty() && part.rows.back().position() > one.window.done())
      one.active_until = clock().now() + consumer_lease;
    one.rows.insert(one.rows.end(), part.rows.begin(), part.rows.end());
    serve(one);
  }

  feed_row pop_row(lane& one) {
    auto row = std::move(one.rows.front());
    one.rows.pop_front();
    setup_.connection->acknowledge(one.stream, row.bytes.size());
    return row;
  }

  void admit_next(lane& one) {
    const auto row = pop_row(one);
    const auto taken = one.window.taken();
    effect_wire::Event event;
    if (!event.ParseFromArray(row.bytes.view().data(), static_cast<int>(row.bytes.size())))
      return end({errc::corrupt, "an event cannot be read"});
    const auto may_have_gap = !is_consumer() && !row.follows_skipped;
    const auto is_first = taken == setup_.groups.front().after;
    if (event.previous() > taken && may_have_gap && !(is_first && setup_.starts_at_oldest))
      return end({errc::compacted, "events were erased before this subscriber received them"});
    if (event.previous() < taken && row.position() > taken && may_have_gap &&
        !(is_first && setup_.starts_anywhere))
      return end({errc::compacted, "the group was restored or created again, and has lost earlier events"});
    if (row.position() > taken && wants(event))
      one.window.add(std::move(event), row.position(), row.bytes.size());
    else
      one.window.skip(row.position());
  }

  void serve(lane& one) {
    if (one.is_divided)
      return serve_all();
    const auto now = clock().now();
    auto again_at = is_consumer()
                        ? attempts_.check_deadlines(one.predecessor != nullptr ? *one.predecessor : one, now)
                        : instant::max();
    if (one.predecessor != nullptr && one.predecessor->calls == 0)
      inherit_progress(one);
    const auto is_stuck = again_at <= now;
    if (is_stuck)
      again_at = instant::max();
    const auto is_wanted = one.epoch != 0 && one.owner != setup_.holder;
    const auto long_call_at = is_wanted ? attempts_.long_call_at(one) : instant::max();
    one.has_long_call = long_call_at <= now;
    if (!one.has_long_call)
      again_at = std::min(again_at, long_call_at);
    while (!one.rows.empty() && one.rows.front().position() <= one.window.taken())
      pop_row(one);
    if (!is_consumer() ||
        (now < one.holds_until && !leases_.must_release(one) && !is_stuck && one.stale_calls == 0)) {
      while (!ended_ && !one.rows.empty() && one.window.has_room())
        admit_next(one);
      for (const auto& [position, next] : one.window.running())
        if (!ended_)
          again_at = std::min(again_at, begin_attempt(one, *next, now));
    }
    if (ended_ || !is_consumer())
      return;
    if (const auto due = leases_.claim_due(one, is_stuck, now); due <= now)
      claim(one);
    else
      again_at = std::min(again_at, due);
    if (drain_ != drain_stage::none)
      quit_if_drained();
    if (ended_ || again_at >= one.alarm_at)
      return;
    one.alarm.dispose();
    one.alarm_at = again_at;
    one.alarm = run_delayed(again_at - now, [this, &one] {
      one.alarm_at = instant::max();
      serve(one);
    });
  }

  /// Returns when to call it again.
  instant begin_attempt(lane& one, job_window::job& next, instant now) {
    if (const auto again_at = attempts_.prepare(next, now))
      return *again_at;
    // An event without an origin is from a shard that was never split, which may be the parent of the lane's.
    const auto shard =
        next.event.has_origin() ? one.shard.shard : shard_of_command_.value_or(one.shard.shard);
    auto message = setup_.make_request(next.event, shard, one.epoch);
    if (message.empty()) {
      const auto& type = next.event.has_retried() ? next.event.retried().type() : next.event.type();
      end({errc::invalid_command,
           "an event of the type " + quorate::quoted(type) +
               " cannot be decoded; check that this program and the nodes use compatible types"});
      return instant::max();
    }
    const auto number = attempts_.open(one, next, now);
    request(setup_.receiver, caf::infinite, std::move(message))
        .then([this, number] { handled(number, {}); },
              [this, number](const caf::error& error) { handled(number, error); });
    return now + setup_.handler_timeout;
  }

  void handled(std::uint64_t number, const caf::error& error) {
    if (ended_)
      return;
    // These two mean that the handler has the wrong signature, which no retry can change.
    if (error &&
        (!is_consumer() || error == caf::sec::unexpected_message || error == caf::sec::unexpected_response))
      return end({errc::invalid_command, "the receiver failed to handle an event: " + caf::to_string(error)});
    if (auto* one = attempts_.finish(number, error, !setup_.is_not_executed(error), clock().now()))
      serve(*one);
  }

  // --- leases ------------------------------------------------------------------------------------

  void submit(lane& one, intent wanted, std::function<void(const backend::response&)> done) {
    auto request = consumer_request(setup_.actor, setup_.consumer, setup_.types);
    auto& consume = *request.mutable_consume();
    consume.set_holder(setup_.holder);
    consume.set_knows_queues(setup_.knows_queues);
    consume.set_epoch(one.epoch);
    const auto& first_group = setup_.groups[one.shard.shard * setup_.groups.size() / lanes_.size()];
    consume.set_start_after(std::min(first_group.after, start_after_max_));
    if (!one.shard.keyspace.empty())
      consume.set_shards(static_cast<std::uint32_t>(lanes_.size()));
    consume.set_take_over(wanted == intent::take_over);
    consume.set_release(wanted == intent::release);
    one.window.report(consume);
    one.claimed_done = consume.done();
    setup_.connection->submit(
        {{false, {}, encode_effects_request(request), std::move(done), {}, true, one.shard}});
  }

  /// Takes, renews or hands over the lease, and stores the progress.
  void claim(lane& one) {
    const auto now = clock().now();
    one.claiming = true;
    const auto wanted = leases_.choose_intent(one, now);
    submit(one, wanted, in_actor([this, &one, wanted, now](const backend::response& response) {
             claimed(one, wanted, now, response);
           }));
  }

  void claimed(lane& one, intent wanted, instant sent_at, const backend::response& response) {
    if (one.is_divided)
      return;
    if (const auto shards = shard_count_in(response.code, response.body); shards != 0)
      return divide_lanes(shards);
    if (response.code == errc::forbidden)
      return end(worker_forbidden(setup_.actor));
    if (is_lasting(response.code))
      return end({response.code, std::string{response.body.view()}});
    one.claiming = false;
    effect_wire::Grant grant;
    if (response.code != errc::ok || !grant.ParseFromString(std::string{response.body.view()})) {
      if (one.round == 0 && divided_.empty())
        warn_if_start_is_late(response.body.view());
      one.claim_at = one.retry_claim_at = clock().now() + failure_pause;
      return serve(one);
    }
    if (grant.shards() != lanes_.size())
      return divide_lanes(grant.shards());
    if (const auto lacking = check_worker_level(setup_, grant))
      return end(*lacking);
    // A shard that is reached later must not skip the events that it publishes until then.
    if (setup_.keyspace_to_find && start_after_max_ == UINT64_MAX)
      start_after_max_ = grant.time_ms() * 1'000 - 1;
    if (wanted == intent::release)
      grant.clear_epoch();
    accept(one, grant, sent_at);
    serve(one);
  }

  void accept(lane& one, const effect_wire::Grant& grant, instant sent_at) {
    // The cursor stays behind if the group was recovered from an earlier state.
    const auto continues =
        grant.epoch() != 0 && grant.epoch() == one.epoch && grant.cursor() >= one.claimed_done;
    const auto stands_by = grant.epoch() == 0 && grant.cursor() >= one.window.done();
    if (one.needs_stream || (!continues && !stands_by)) {
      one.window.reset(grant.cursor(), grant.jobs());
      follow(one);
    }
    one.window.advance(grant.cursor());
    if (continues)
      one.window.confirm();
    leases_.record(one, grant, sent_at, clock().now());
  }

  // --- more shards -------------------------------------------------------------------------------

  /// Replaces each lane by those of the shards that have its keys now. A reader of an entity keeps a single lane.
  void divide_lanes(std::uint32_t shards) {
    const auto earlier =
        setup_.entity ? lanes_.front().shard.shards : static_cast<std::uint32_t>(lanes_.size());
    if (!descends_from(shards, earlier))
      return end({errc::no_such_keyspace, "the keyspace was created again with " + std::to_string(shards) +
                                              " shards; " +
                                              (is_consumer() ? "call consume again" : "subscribe again")});
    // Calls and callbacks refer to the old lanes, which a swap leaves in place.
    auto& parents = divided_.emplace_back();
    parents.swap(lanes_);
    for (auto& parent : parents) {
      parent.is_divided = true;
      parent.alarm.dispose();
      parent.rows.clear();
      setup_.connection->unfollow(parent.stream);
    }
    for (std::uint32_t shard = 0; shard < shards; ++shard) {
      if (setup_.entity && shard != shard_of(entity_key(), shards))
        continue;
      auto& parent = parents[setup_.entity ? 0 : ancestor_shard(shard, shards, earlier)];
      auto& child = lanes_.emplace_back(setup_.concurrency, setup_.attempts_max);
      child.shard = actor_shard(parent.shard.keyspace, shard, shards);
      child.epoch = parent.epoch;
      child.window.advance(parent.window.done());
      child.predecessor = parent.predecessor != nullptr ? parent.predecessor : &parent;
      child.calls = child.stale_calls = 1;
      if (child.epoch != 0)
        follow(child);
    }
    serve_all();
  }

  /// Continues after the predecessor's last call. Its progress counts only while the lease is the same.
  void inherit_progress(lane& one) {
    auto& earlier = *std::exchange(one.predecessor, nullptr);
    ENSURE(one.calls == 1 && one.window.empty(), "a lane has begun before its predecessor has ended");
    one.calls = one.stale_calls = 0;
    if (!is_consumer()) {
      one.window.advance(earlier.window.done());
      return follow(one);
    }
    if (one.epoch == 0 || one.epoch != earlier.epoch)
      return;
    effect_wire::Request::Consume progress;
    progress.set_release(true);
    earlier.window.report(progress);
    one.window.reset(std::max(one.window.done(), earlier.window.done()), progress.jobs());
    one.gives_way = earlier.gives_way;
  }

  // --- the end -----------------------------------------------------------------------------------

  void drain(caf::timespan within) {
    if (ended_ || drain_ != drain_stage::none)
      return;
    drain_ = drain_stage::finishing;
    leases_.drain();
    drain_alarm_ = run_delayed(within, [this] {
      attempts_.withdraw_all();
      serve_all();
    });
    serve_all();
    quit_if_drained();
  }

  void serve_all() {
    for (auto& one : lanes_)
      serve(one);
  }

  void quit_if_drained() {
    if (ended_ || attempts_.has_open_calls())
      return;
    if (std::ranges::none_of(lanes_, [](const lane& one) { return one.epoch != 0 || one.claiming; })) {
      ended_ = true;
      quit();
    } else if (std::exchange(drain_, drain_stage::releasing) == drain_stage::finishing) {
      drain_alarm_.dispose();
      drain_alarm_ = run_delayed(release_time_max, [this] { quit(); });
    }
  }

  void end(const failure& why) {
    ended_ = true;
    // Anonymous, so that a receiver without a handler for it has no one to return an error to.
    caf::anon_send(setup_.receiver, setup_.make_end(id(), why));
    quit();
  }

  event_reader_setup setup_;
  std::deque<lane> lanes_;
  std::list<std::deque<lane>> divided_;  ///< the lanes of each earlier number of shards
  worker_leases leases_{lanes_, setup_.holder};
  job_attempts attempts_{lanes_, setup_.handler_timeout, setup_.attempts_max};
  std::uint64_t start_after_max_ = UINT64_MAX;
  std::optional<std::uint32_t> shard_of_command_;  ///< of a wait, as its command has reported it
  caf::disposable search_alarm_;
  instant warn_from_ = instant::max();
  drain_stage drain_ = drain_stage::none;
  caf::disposable drain_alarm_;
  actor_inbox<std::function<void()>> tasks_;  ///< from the connection's threads
  bool ended_ = false;
};

}  // namespace

shard_selector actor_shard(const std::string& keyspace, std::optional<std::uint32_t> shard,
                           std::size_t shards) {
  if (keyspace.empty())
    return {};
  return {keyspace, shard ? shard_selector::scope::shard : shard_selector::scope::every, shard.value_or(0),
          std::string{actor_machine_name}, static_cast<std::uint32_t>(shards)};
}

effect_wire::Request consumer_request(const std::string& actor, const std::string& consumer,
                                      const std::vector<std::string>& types) {
  effect_wire::Request request;
  request.mutable_consume()->set_actor(actor);
  request.mutable_consume()->set_name(consumer);
  request.mutable_consume()->mutable_types()->Assign(types.begin(), types.end());
  return request;
}

failure worker_forbidden(const std::string& actor) {
  return {errc::forbidden, "a worker needs the grants read and write for the prefix " +
                               quorate::quoted(actor + '/') + " of the service actors"};
}

status check_worker_level(const event_reader_setup& setup, const effect_wire::Grant& grant) {
  const std::string remedy = "; upgrade all nodes and raise the level";
  if (setup.attempts_max != 0 && !grant.keeps_jobs())
    return failure{errc::not_spoken, "attempts_max needs feature level 8" + remedy};
  if (setup.start_at_newest && grant.time_ms() == 0)
    return failure{errc::not_spoken, "start_at_newest needs feature level 7" + remedy};
  return {};
}

caf::actor spawn_event_reader(caf::actor_system& system, event_reader_setup setup) {
  const auto tracker =
      setup.consumer.empty() ? nullptr : std::dynamic_pointer_cast<worker_tracker>(setup.connection);
  auto reader = system.spawn<event_reader>(std::move(setup));
  if (tracker)
    tracker->track(reader);
  return reader;
}

}  // namespace quorate
