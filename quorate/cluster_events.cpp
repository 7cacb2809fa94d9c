// SPDX-License-Identifier: BSD-3-Clause
// Starts the readers of an actor's events: subscribers, workers and waits.
#include "quorate/cluster_access.hpp"
#include "runtime/framework/effects/effect_rows.hpp"
#include "runtime/framework/effects/event_table.hpp"
#include "runtime/framework/effects/workflow_requests.hpp"
#include "runtime/framework/handles/event_reader.hpp"
#include "runtime/framework/replicated/trace_link.hpp"
#include "runtime/shards/shard_scope.hpp"

#include <caf/event_based_actor.hpp>

#include <future>
#include <mutex>
#include <stdexcept>

namespace quorate {

namespace {

/// Leaves the groups and the receiver to the caller.
event_reader_setup reader_of(std::shared_ptr<backend> connection, const std::string& keyspace,
                             std::string_view actor, const std::vector<detail::event_type>& types) {
  event_reader_setup setup;
  setup.connection = std::move(connection);
  setup.actor = actor;
  for (const auto& type : types)
    setup.types.push_back(type.name);
  setup.make_request = [types, keyspace](const effect_wire::Event& event, std::uint32_t shard,
                                         std::uint64_t epoch) {
    const auto& retried = event.retried();
    const auto is_retry = event.has_retried();
    event_info info{event.from().has_key() ? std::optional{event.from().key()} : std::nullopt,
                    {},
                    event_id(keyspace, shard, event),
                    shard,
                    epoch};
    info.time += std::chrono::milliseconds{is_retry ? retried.time_ms() : event.time_ms()};
    info.position = event.position();
    info.traceparent = trace_link::traceparent(event.trace());
    info.tracestate = trace_link::tracestate(event.trace());
    if (event.has_task()) {
      info.id = task_id(event.task().ticket());
      info.attempt = event.task().ticket().attempt() + 1;
      info.task = event.task().ticket().SerializeAsString();
      info.token = task_token(event);
    }
    // The user's `inspect` may throw.
    try {
      return std::ranges::find(types, is_retry ? retried.type() : event.type(), &detail::event_type::name)
          ->decode(is_retry ? retried.body() : event.body(), std::move(info));
    } catch (const std::exception&) {
      return caf::message{};
    }
  };
  setup.make_end = [](caf::actor_id id, const failure& why) {
    return caf::make_message(subscription_ended{id, detail::to_error(why)});
  };
  setup.is_not_executed = [](const caf::error& error) { return error == request_error::not_executed; };
  return setup;
}

/// Checks the arguments, and copies them to `setup`.
status configure_worker(event_reader_setup& setup, const std::string& consumer,
                        const consumer_options& options) {
  if (consumer.empty() || consumer.size() > consumer_name_bytes_max)
    return failure{errc::invalid_command, "a consumer's name must have 1 to 255 bytes"};
  if (setup.actor.empty())
    return failure{errc::invalid_command, "the actor's name is empty"};
  if (options.concurrency == 0 || options.concurrency > consumer_jobs_max)
    return failure{errc::invalid_command, "consumer_options::concurrency is " +
                                              std::to_string(options.concurrency) +
                                              "; it must be from 1 to 1024"};
  if (options.handler_timeout.count() <= 0 || options.handler_timeout > std::chrono::days{365})
    return failure{errc::invalid_command, "consumer_options::handler_timeout is " +
                                              std::to_string(options.handler_timeout.count()) +
                                              " ms; it must be from 1 ms to 365 days"};
  if (!options.queue.empty())
    return failure{errc::invalid_command, "consumer_options::queue is only for serve_tasks"};
  setup.consumer = consumer;
  setup.start_at_newest = options.start_at_newest;
  setup.concurrency = options.concurrency;
  setup.handler_timeout = options.handler_timeout;
  setup.attempts_max = options.attempts_max;
  return {};
}

/// Responds to the current request with the first event of `setup`.
void respond_with_event(caf::event_based_actor* self, event_reader_setup setup,
                        std::chrono::milliseconds timeout) {
  const auto promise = std::make_shared<caf::response_promise>(self->make_response_promise());
  const auto finish = [self, promise](auto result) {
    promise->deliver(std::move(result));
    self->quit();
  };
  const auto fail = [finish](const std::string& why, std::string cause) {
    finish(caf::make_error(request_error::unknown_outcome, "the command was executed, but " + why,
                           std::move(cause)));
  };
  setup.receiver = self;
  setup.make_request = [decode = setup.make_request](const auto&... event) {
    auto content = decode(event...);
    return content.empty() ? content : caf::make_message(awaited_event{content});
  };  // NOLINT(clang-analyzer-unix.Malloc): a message counts the references to its data
  static_cast<void>(spawn_event_reader(self->system(), std::move(setup)));
  self->become([finish](const awaited_event& event) { finish(event); },
               [fail](const subscription_ended& end) {
                 fail("the wait failed: " + error_message(end.reason), error_cause(end.reason));
               },
               caf::after(timeout) >>
                   [fail] {
                     fail("no event came in time; repeat it with its idempotency key to wait longer",
                          "wait_timeout");
                   });
}

/// Calls `attempt` once more if it may have used an outdated number of shards, which the refusal has corrected.
template <class Attempt>
auto with_current_shards(Attempt attempt) {
  auto result = attempt();
  if (!result && error_cause(result.error()) == to_string(errc::precondition_failed))
    return attempt();
  return result;
}

template <class Value>
bool is_ready(const std::future<Value>& result) {
  return result.wait_for(std::chrono::seconds{0}) == std::future_status::ready;
}

}  // namespace

const event_info& awaited_event::info() const {
  return content.get_as<event_info>(1);
}

caf::actor detail::spawn_wait(const completed_request& done, const actor_envelope& command,
                              const std::string& keyspace) {
  const auto& wait = done.request.get_as<event_wait>(1);
  auto setup = reader_of(done.connection, keyspace, command.actor, wait.types);
  if (effect_wire::StreamPosition start; start.ParseFromString(std::string{done.result})) {
    setup.groups.push_back({actor_shard(keyspace, start.shard()), start.after()});
    setup.wait = wait.accepts_any_cause ? 0 : start.wait();
  }
  if (auto& entity = setup.entity.emplace(); command.key)
    entity.set_key(std::string{*command.key});
  return done.system.spawn([setup, timeout = wait.timeout](caf::event_based_actor* self) -> caf::behavior {
    return {[=](caf::tick_atom) { respond_with_event(self, setup, timeout); }};
  });
}

caf::expected<std::vector<std::uint64_t>> cluster_access::start_of_subscriber(const std::string& keyspace,
                                                                              const std::string& actor) {
  const auto ends = ask_groups(keyspace, std::string{last_event_query} + actor);
  if (!ends)
    return ends.error();
  std::vector<std::uint64_t> positions;
  for (effect_wire::Head head; const auto& end : *ends) {
    if (!head.ParseFromString(end))
      return detail::to_error(unreadable_result());
    positions.push_back(head.event_last());
  }
  return positions;
}

caf::expected<std::uint32_t> cluster_access::count_shards(const std::string& keyspace) {
  check_may_block();
  if (keyspace.empty())
    return std::uint32_t{1};
  const auto promise = std::make_shared<std::promise<keyspace_description>>();
  auto described = promise->get_future();
  connection()->describe(keyspace, [promise](const auto& found) { promise->set_value(found); });
  if (drive_ && !drive_([&] { return is_ready(described); }))
    return caf::error{caf::sec::request_timeout};
  const auto found = described.get();
  if (found.code != errc::ok || found.shards == 0)
    return detail::to_error({found.code, found.why});
  return found.shards;
}

caf::expected<std::vector<std::optional<std::uint64_t>>>
cluster_access::reachable_streams(const std::string& keyspace, const std::string& actor, bool all) {
  const auto shards = count_shards(keyspace);
  if (!shards)
    return shards.error();
  struct survey {
    std::promise<backend::response> decided;  ///< by this response
    std::mutex mutex;                         ///< guards the fields below
    std::vector<std::optional<std::uint64_t>> ends;
    std::size_t missing = 0;
  };
  const auto state = std::make_shared<survey>();
  auto decided = state->decided.get_future();
  state->ends.resize(state->missing = *shards);
  for (std::uint32_t shard = 0; shard < *shards; ++shard) {
    const auto done = [state, shard, all](const backend::response& response) {
      const std::lock_guard lock{state->mutex};
      if (state->missing == 0)
        return;
      if (effect_wire::Head head;
          response.code == errc::ok && head.ParseFromString(std::string{response.body.view()}))
        state->ends[shard] = head.event_last();
      state->missing = state->ends[shard] && !all ? 0 : state->missing - 1;
      if (state->missing == 0)
        state->decided.set_value(response);
    };
    connection()->submit({{true,
                           {},
                           to_service(actor_service, std::string{last_event_query} + actor),
                           done,
                           {},
                           true,
                           actor_shard(keyspace, shard, *shards)}});
  }
  if (drive_ && !drive_([&] { return is_ready(decided); }))
    return caf::error{caf::sec::request_timeout};
  const auto last = decided.get();
  if (std::ranges::none_of(state->ends, [](const auto& end) { return end.has_value(); }))
    return detail::to_error({last.code, std::string{last.body.view()}});
  return state->ends;
}

caf::expected<std::vector<std::uint64_t>> cluster_access::start_of_consumer(const std::string& keyspace,
                                                                            const event_reader_setup& setup,
                                                                            const consumer_options& options) {
  auto ends = reachable_streams(keyspace, setup.actor, options.start_at_newest);
  if (!ends)
    return ends.error();
  const auto reachable = std::ranges::find_if(*ends, [](const auto& end) { return end.has_value(); });
  // Releasing a lease that it does not hold changes nothing, but has the same checks as taking one.
  auto request = consumer_request(setup.actor, setup.consumer, setup.types);
  request.mutable_consume()->set_release(true);
  if (!keyspace.empty())
    request.mutable_consume()->set_shards(static_cast<std::uint32_t>(ends->size()));
  const auto allowed = exchange(encode_effects_request(request), false, keyspace,
                                static_cast<std::uint32_t>(reachable - ends->begin()), ends->size());
  if (!allowed)
    return error_cause(allowed.error()) == "forbidden" ? detail::to_error(worker_forbidden(setup.actor))
                                                       : allowed.error();
  effect_wire::Grant grant;
  if (!grant.ParseFromString(*allowed))
    return detail::to_error(unreadable_result());
  if (const auto lacking = check_worker_level(setup, grant))
    return detail::to_error(*lacking);
  ends->resize(grant.shards());
  std::vector<std::uint64_t> positions;
  // A position is at least its event's time in microseconds, so a shard that is down skips no later event.
  for (const auto& end : *ends)
    positions.push_back(options.start_at_newest ? end.value_or(grant.time_ms() * 1'000 - 1) : 0);
  return positions;
}

caf::expected<subscription> cluster_access::read_events(const std::string& keyspace, const std::string& actor,
                                                        const std::optional<std::string>& consumer,
                                                        const std::vector<detail::event_type>& types,
                                                        caf::actor receiver,
                                                        const consumer_options& options) {
  if (!receiver)
    return detail::to_error({errc::invalid_command, "the receiver of the events is a null handle"});
  if (actor.empty())
    return detail::to_error({errc::invalid_command, "the actor's name is empty"});
  auto setup = reader_of(connection(), keyspace, actor, types);
  setup.receiver = std::move(receiver);
  if (const auto wrong = consumer ? configure_worker(setup, *consumer, options) : status{})
    return detail::to_error(*wrong);
  const auto starts = with_current_shards([&] {
    return consumer ? start_of_consumer(keyspace, setup, options) : start_of_subscriber(keyspace, actor);
  });
  if (!starts)
    return starts.error();
  for (std::uint32_t shard = 0; const auto after : *starts)
    setup.groups.push_back({actor_shard(keyspace, shard++, starts->size()), after});
  return start_reader(std::move(setup));
}

caf::expected<subscription> cluster_access::follow_entity(const std::string& keyspace,
                                                          const std::string& actor, const std::string& key,
                                                          const std::vector<detail::event_type>& types,
                                                          caf::actor receiver, follow_options options) {
  if (!receiver)
    return detail::to_error({errc::invalid_command, "the receiver of the events is a null handle"});
  if (actor.empty() || actor.contains('/'))
    return detail::to_error({errc::invalid_command, "the actor's name is empty or contains a slash"});
  const auto entity = actor + '/' + key;
  shard_selector own;
  // With the key, the query checks the permission; the stream would only be silent.
  const auto end = with_current_shards([&]() -> caf::expected<std::string> {
    const auto shards = count_shards(keyspace);
    if (!shards)
      return shards.error();
    own = actor_shard(keyspace, shard_of(entity, *shards), *shards);
    return exchange(to_service(actor_service, std::string{last_event_query} + entity), true, keyspace,
                    own.shard, *shards);
  });
  if (!end)
    return end.error();
  effect_wire::Head head;
  if (!head.ParseFromString(*end))
    return detail::to_error(unreadable_result());
  auto setup = reader_of(connection(), keyspace, actor, types);
  setup.receiver = std::move(receiver);
  setup.entity.emplace().set_key(key);
  setup.starts_anywhere = options.from.has_value();
  setup.starts_at_oldest = options.from == std::uint64_t{0};
  const auto after = options.from ? std::max<std::uint64_t>(*options.from, 1) - 1 : head.event_last();
  setup.groups.push_back({own, after});
  return start_reader(std::move(setup));
}

event_reader_setup cluster_access::worker_setup(const std::string& keyspace, const std::string& actor,
                                                const std::string& consumer,
                                                const std::vector<detail::event_type>& types,
                                                caf::actor receiver, const consumer_options& options) {
  if (!receiver)
    throw std::invalid_argument{"the receiver of the events is a null handle"};
  auto setup = reader_of(connection(), keyspace, actor, types);
  setup.receiver = std::move(receiver);
  setup.keyspace_to_find = keyspace;
  setup.refusal = configure_worker(setup, consumer, options);
  return setup;
}

subscription cluster_access::start_worker(const std::string& keyspace, const std::string& actor,
                                          const std::string& consumer,
                                          const std::vector<detail::event_type>& types, caf::actor receiver,
                                          const consumer_options& options) {
  return start_reader(worker_setup(keyspace, actor, consumer, types, std::move(receiver), options));
}

caf::expected<void> cluster_access::erase_cursors(const std::string& keyspace, const std::string& actor,
                                                  const std::string& consumer) {
  const auto groups = ask_groups(keyspace, last_event_query);
  if (!groups)
    return groups.error();
  auto request = consumer_request(actor, consumer);
  request.mutable_consume()->set_remove(true);
  if (!keyspace.empty())
    request.mutable_consume()->set_shards(static_cast<std::uint32_t>(groups->size()));
  for (std::uint32_t shard = 0; shard < groups->size(); ++shard)
    if (const auto done = exchange(encode_effects_request(request), false, keyspace, shard, groups->size());
        !done)
      return done.error();
  return {};
}

}  // namespace quorate
