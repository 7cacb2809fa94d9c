// SPDX-License-Identifier: BSD-3-Clause
// Handles: typed actors that stand for the replicated actors, the key-value store and the log of a cluster.
//
//   auto visits = cluster.actor<counter>("visits");
//   self->request(visits, 10s, Add{"home", 1}).then([](const Total& total) {}, [](const caf::error& error) {});
//
// A handle is a caf::typed_actor in your actor system, so a message that it does not accept does not compile.
// - A command is executed at most once. If a node fails or is slow, the handle retries at another under the same
//   command ID. A query is linearizable.
// - The messages of one sender to one handle take effect in the order in which they were sent, also across
//   retries, and the sender need not wait in between. A failed request does not stop later ones. Consecutive
//   commands share batches, as do consecutive queries; switching between the two kinds costs a round trip.
//   In a keyspace, this order holds among the messages with the same key or tag; the others proceed
//   independently.
// - Every request gets one response, or an error of quorate/errors.hpp. After a plain `send`, CAF delivers either
//   as an ordinary message, and by default an error terminates the sender.
#pragma once

#include "quorate/builtin.hpp"
#include "quorate/pool_handle.hpp"
#include "quorate/replicate.hpp"
#include "quorate/workflow_handle.hpp"
#include "runtime/framework/handles/handle_operation.hpp"
#include "runtime/framework/handles/handle_types.hpp"

#include <caf/actor_system.hpp>
#include <caf/expected.hpp>
#include <caf/scoped_actor.hpp>

#include <chrono>
#include <functional>
#include <memory>
#include <set>
#include <stop_token>
#include <string>
#include <utility>
#include <vector>

namespace quorate {

struct event_reader_setup;

/// The settings of each handle. The limits must be positive.
struct handle_options {
  /// How long a request is retried, at most 365 days. It may wait as long again behind earlier requests of
  /// its sender.
  std::chrono::milliseconds timeout = std::chrono::seconds{5};
  /// Open requests, and their encoded size. Beyond either, a request fails at once with not_executed.
  std::size_t requests_max = 4'096;
  std::size_t bytes_max = std::size_t{64} << 20;
  /// Runs the replicated actors in this keyspace, whose machine must be "services", instead of in group 0.
  /// Each message goes to the shard of its key; one without a key is rejected. The key-value store and the
  /// log stay in group 0.
  std::string keyspace = {};
};

/// A timer or a message between actors whose handler threw, and that no sender took back; or an event that a worker
/// has set aside.
struct dead_letter {
  std::string actor;
  std::optional<std::string> key;
  std::string message_name;
  std::string message;  ///< for `decode_value`
  std::string reason;
  std::optional<std::string> timer;          ///< the name, if it was one
  std::optional<std::string> consumer = {};  ///< of an event; `actor` and `key` are then its publisher
};

/// Selects keys for `cluster_access::list_entities`.
struct entity_filter {
  std::string prefix = {};    ///< the user needs `read` for all keys with it
  std::string from = {};      ///< entity_page::next
  std::uint32_t limit = 100;  ///< from 1 to 1,000
};

struct entity_page {
  std::vector<std::string> keys;  ///< ascending
  std::optional<std::string> next = {};
};

/// The timers and messages of one group.
struct actor_backlog {
  std::uint64_t timers = 0;
  std::optional<std::chrono::sys_time<std::chrono::milliseconds>> next_timer = {};
  std::uint64_t messages = 0;      ///< sent by its actors and not yet known to be executed
  std::uint64_t dead_letters = 0;  ///< since the group began, including dropped ones
  std::uint64_t progress = 0;      ///< grows whenever it runs a timer, or sends or finishes a message

  bool operator==(const actor_backlog&) const = default;
};

namespace detail {

template <class Event>
event_type event_type_of() {
  static_assert(caf::has_type_id_v<Event>, "quorate: add the event type to QUORATE_MESSAGES");
  return {message_name<Event>(), [](std::string_view bytes, event_info info) {
            auto event = decode_compatible<Event>(bytes);
            return event ? caf::make_message(std::move(*event), std::move(info)) : caf::message{};
          }};
}

/// See handle_setup::spawn_wait.
[[nodiscard]] caf::actor spawn_wait(const completed_request& done, const actor_envelope& command,
                                    const std::string& keyspace);

/// Adds the message's request_options or event_wait, if it has any. Throws std::invalid_argument if they do not fit the request.
[[nodiscard]] actor_request apply_options(actor_request request, const caf::message& message);

template <class Class, class List>
struct typed_handle;

template <class Class, class... Messages>
struct typed_handle<Class, message_list<Messages...>> {
  static_assert(sizeof...(Messages) > 0,
                "quorate: QUORATE_MESSAGES lists no message that this class handles");
  using type = caf::typed_actor<caf::result<response_t<Class, Messages>>(Messages)...>;

  template <class Message>
  static message_or_failure decode(const completed_request& done) {
    using response = response_t<Class, Message>;
    if constexpr (std::is_void_v<response>) {
      return caf::message{};
    } else {
      static_assert(caf::has_type_id_v<caf::detail::squash_if_int_t<response>>,
                    "quorate: add the response type to QUORATE_MESSAGES");
      auto value = decode_compatible<response>(done.result);
      return value ? message_or_failure{caf::make_message(std::move(*value))} : unreadable_result();
    }
  }

  template <class Message>
  static handle_operation operation(const std::string& name) {
    handle_operation plain{caf::type_id_v<Message>,
                           [name](const caf::message& m) {
                             return apply_options(encode_request<Class>(name, m.get_as<Message>(0)), m);
                           },
                           &decode<Message>};
    if constexpr (responds_later<Class, Message>)
      return with_later_response(std::move(plain), name, &decode_result<response_t<Class, Message>>);
    else
      return plain;
  }

  static std::vector<handle_operation> operations(const std::string& name) {
    return {operation<Messages>(name)...};
  }
};

template <class Class, class... Messages>
struct handle_of : typed_handle<Class, message_list<Messages...>> {};

template <class Class>
struct handle_of<Class> : typed_handle<Class, decltype(declared_messages<Class>())> {};

/// Returns a CAF response handler that stores the response in `result`.
template <class Response, class Result>
auto store_response(const Result& result) {
  if constexpr (std::is_void_v<Response>)
    return [result] { *result = caf::expected<void>{}; };
  else
    return [result](Response& response) { *result = caf::expected<Response>{std::move(response)}; };
}

}  // namespace detail

/// The caf::typed_actor for these messages of Class. Without a list, it accepts all types in QUORATE_MESSAGES
/// that Class handles, except its internal ones.
template <class Class, class... Messages>
using actor_handle = typename detail::handle_of<Class, Messages...>::type;

/// The caf::typed_actor for a workflow's input, its signals and the messages of quorate/workflow_messages.hpp.
template <class Flow>
using workflow_handle =
    typename detail::workflow_handle_type<actor_handle<workflow<Flow>>, detail::result_t<Flow>>::type;

/// Returns the same handle with a type that takes request_options after each message:
///   self->request(quorate::with_options(book), caf::infinite, Place{...}, quorate::request_options{id});
template <class... Responses, class... Messages>
[[nodiscard]] auto with_options(const caf::typed_actor<caf::result<Responses>(Messages)...>& handle) {
  return caf::actor_cast<caf::typed_actor<caf::result<Responses>(Messages, request_options)...>>(handle);
}

/// Describes a wait for the first of these Events that the command causes in its entity, directly or through messages and timers.
/// `timeout` counts from the command's response. A repetition with the same idempotency key gets the same event, while that is retained.
template <class... Events>
[[nodiscard]] event_wait wait_for(std::chrono::milliseconds timeout, std::string idempotency_key = {}) {
  static_assert(sizeof...(Events) > 0, "quorate: name the event types to wait for");
  return {{detail::event_type_of<Events>()...}, timeout, std::move(idempotency_key)};
}
/// The same for the entity's next such event, whatever causes it, such as a worker's later command.
template <class... Events>
[[nodiscard]] event_wait wait_for_any(std::chrono::milliseconds timeout, std::string idempotency_key = {}) {
  auto wait = wait_for<Events...>(timeout, std::move(idempotency_key));
  wait.accepts_any_cause = true;
  return wait;
}

/// Returns the same handle with a type that responds to a command with an event, as `call_and_wait` does:
///   self->request(quorate::with_wait(book), caf::infinite, Pay{id}, quorate::wait_for<Paid, Failed>(30s));
template <class... Responses, class... Messages>
[[nodiscard]] auto with_wait(const caf::typed_actor<caf::result<Responses>(Messages)...>& handle) {
  return caf::actor_cast<caf::typed_actor<caf::result<awaited_event>(Messages, event_wait)...>>(handle);
}

/// The source of handles, and the base of `cluster`, `remote_cluster`, `test_cluster` and the embedded node.
/// Its functions may be called from any thread. The actor system must outlive it and all handles. When it is
/// destroyed, open requests get an error, subscriptions end, and later requests fail with not_executed.
class cluster_access {
public:
  cluster_access(const cluster_access&) = delete;
  cluster_access& operator=(const cluster_access&) = delete;

  /// Returns the handle of the replicated actor `name`; equal calls return the same handle. It does not contact
  /// the cluster: if there is no such actor, requests are rejected. It is for `Class::keyspace` if there is one.
  template <class Class, class... Messages>
  [[nodiscard]] actor_handle<Class, Messages...> actor(const std::string& name) {
    return actor<Class, Messages...>(name, keyspace_for<Class>());
  }
  /// The same in this keyspace, or in group 0 if it is empty, whatever handle_options::keyspace says.
  template <class Class, class... Messages>
  [[nodiscard]] actor_handle<Class, Messages...> actor(const std::string& name, const std::string& keyspace) {
    return typed<actor_handle<Class, Messages...>>(
        name, detail::handle_of<Class, Messages...>::operations(name), keyspace);
  }

  /// Returns the handle of the pool, singleton or virtual actors `name` (quorate/pool.hpp), without contacting the cluster. Each call
  /// gets its response or an error within `timeout`. Throws std::invalid_argument unless that is 1 ms to 24 hours.
  template <class Pool>
  [[nodiscard]] typename Pool::handle pool(const std::string& name,
                                           std::chrono::milliseconds timeout = std::chrono::seconds{30}) {
    return pool<Pool>(name, timeout, std::stop_token{});
  }
  /// The same with a new handle, whose calls are cancelled once a stop is requested. Those that have not started get
  /// `not_executed` with the cause "cancelled". A running handler can see the request, and its response is still returned.
  template <class Pool>
  [[nodiscard]] typename Pool::handle pool(const std::string& name, std::chrono::milliseconds timeout,
                                           const std::stop_token& stop) {
    using handle = typename Pool::handle;
    return caf::actor_cast<handle>(find_or_spawn_pool(name, system_.message_types<handle>(),
                                                      detail::pool_handle<Pool, handle>::operations(name),
                                                      timeout, stop));
  }

  /// Returns a handle that takes the pool's messages, calls one instance on each of its nodes, and responds with a
  /// `broadcast_result`. It needs the grant `write` for all keys of the pool. Otherwise it is like `pool`.
  template <class Pool>
  [[nodiscard]] auto broadcast(const std::string& name,
                               std::chrono::milliseconds timeout = std::chrono::seconds{30},
                               const std::stop_token& stop = {}) {
    using calls = detail::pool_handle<Pool, typename Pool::handle>;
    using handle = typename calls::broadcast_handle;
    return caf::actor_cast<handle>(find_or_spawn_pool(name, system_.message_types<handle>(),
                                                      calls::broadcast_operations(name), timeout, stop));
  }

  /// Returns the handle of the workflow `name` (quorate/workflow.hpp), like `actor`.
  template <class Flow>
  [[nodiscard]] workflow_handle<Flow> workflow(const std::string& name) {
    return workflow<Flow>(name, keyspace_for<Flow>());
  }
  template <class Flow>
  [[nodiscard]] workflow_handle<Flow> workflow(const std::string& name, const std::string& keyspace) {
    return typed<workflow_handle<Flow>>(
        name,
        detail::with_run_operations(detail::handle_of<quorate::workflow<Flow>>::operations(name), name,
                                    &detail::decode_result<detail::result_t<Flow>>),
        keyspace);
  }

  /// Returns up to `filter.limit` runs of all shards. It blocks like `call`.
  template <class Flow>
  [[nodiscard]] caf::expected<run_page> list_runs(const std::string& name, const run_filter& filter = {}) {
    return list_runs(name, keyspace_for<Flow>(), filter);
  }
  [[nodiscard]] caf::expected<run_page> list_runs(const std::string& name, const std::string& keyspace,
                                                  const run_filter& filter);
  /// Counts the runs of all shards, whatever the filter's `order`, `from` and `limit` are. It blocks like `call`.
  template <class Flow>
  [[nodiscard]] caf::expected<run_counts> count_runs(const std::string& name, const run_filter& filter = {}) {
    return count_runs(name, keyspace_for<Flow>(), filter);
  }
  [[nodiscard]] caf::expected<run_counts> count_runs(const std::string& name, const std::string& keyspace,
                                                     const run_filter& filter);

  /// Sends `control`, such as a cancel_run or a retry_run, to each run that `filter` selects, with that run's key. Returns how
  /// many have accepted it. It skips a run that rejects it, and ends at any other error. It blocks like `call`.
  template <class Flow, class Control>
  [[nodiscard]] caf::expected<std::size_t> control_runs(const std::string& name, const run_filter& filter,
                                                        Control control) {
    const auto runs = workflow<Flow>(name);
    return for_each_run(name, keyspace_for<Flow>(), filter, [&](const std::string& key) {
      control.key = key;
      const auto run = call(runs, control);
      return run ? caf::error{} : run.error();
    });
  }

  /// Makes `worker` handle the workflow's tasks of one type, as requests `(Task, event_info)` that return Result. Any number of
  /// processes may call it, and `consumer` names them in lists. An error other than `not_executed` counts as one failure of the
  /// task; see also `reject_task`. It returns and ends like `consume_async`. The last argument is for `make_pool_worker`.
  template <class Flow, class Task, class Result = void, class Receiver>
  subscription serve_tasks(const std::string& name, const std::string& consumer, const Receiver& worker,
                           const consumer_options& options = {}, const detail::task_pool& pool = {}) {
    return start_task_worker(keyspace_for<Flow>(), name, consumer, detail::event_type_of<Task>(),
                             {caf::actor_cast<caf::actor>(worker), detail::result_name<Result>(),
                              &detail::request_task<Result>, pool},
                             options);
  }

  /// The handles of the key-value store and the log. See quorate/builtin.hpp.
  [[nodiscard]] kv_actor kv();
  [[nodiscard]] log_actor log();

  /// Sends a request and blocks until its response or error. For `main` and other threads; not for actors.
  template <class Handle, class Message, class Response = detail::handle_response_t<Handle, Message>>
  caf::expected<Response> call(const Handle& handle, Message message) {
    return await<Response>(handle, std::move(message));
  }
  /// The same with options, for a replicated actor.
  template <class Handle, class Message, class Response = detail::handle_response_t<Handle, Message>>
  caf::expected<Response> call(const Handle& handle, Message message, request_options options) {
    return await<Response>(with_options(handle), std::move(message), std::move(options));
  }

  /// Sends a command and blocks until the event that `wait_for` describes. It needs `read` and `write` for the key. An error
  /// after the command was executed is an unknown_outcome; its cause is "wait_timeout" if no event came in time.
  template <class Handle, class Message, class = detail::handle_response_t<Handle, Message>>
  caf::expected<awaited_event> call_and_wait(const Handle& handle, Message message, event_wait wait) {
    return await<awaited_event>(with_wait(handle), std::move(message), std::move(wait));
  }

  /// Returns a page of the keys for which the actor has anything in `state.entity()`, from all shards. It blocks like `call`, and
  /// needs nodes that support feature level 9.
  template <class Class>
  [[nodiscard]] caf::expected<entity_page> list_entities(const std::string& name,
                                                         const entity_filter& filter = {}) {
    return list_entities(name, keyspace_for<Class>(), filter);
  }
  [[nodiscard]] caf::expected<entity_page> list_entities(const std::string& name, const std::string& keyspace,
                                                         const entity_filter& filter);

  /// Erases an entity or an ended run with its timers, events, dead letters and remembered responses, and returns whether it had
  /// any rows. It needs `admin` and feature level 10, and blocks like `call`. `quorate purge` then removes them from the files.
  template <class Class>
  [[nodiscard]] caf::expected<bool> erase_key(const std::string& name, const std::string& key) {
    const auto count = erase_keys(keyspace_for<Class>(), name, key, false);
    return count ? caf::expected<bool>{*count != 0} : count.error();
  }
  /// The same for all keys with this prefix, and returns their number. Repeat it after an error.
  template <class Class>
  [[nodiscard]] caf::expected<std::uint64_t> erase_prefix(const std::string& name,
                                                          const std::string& prefix) {
    return erase_keys(keyspace_for<Class>(), name, prefix, true);
  }

  /// Sends a query without a key to each shard of the actor, and returns the responses in the order of the shards. Each
  /// is linearizable on its own. It blocks like `call`.
  template <class Class, class Query>
  [[nodiscard]] caf::expected<std::vector<response_t<Class, Query>>> ask_every_shard(const std::string& name,
                                                                                     const Query& query) {
    static_assert(handles_query<Class, Query>, "quorate: only a query can go to every shard");
    const auto responses =
        ask_groups(keyspace_for<Class>(), encode_request<Class>(name, query).body.view().substr(1));
    if (!responses)
      return responses.error();
    std::vector<response_t<Class, Query>> values;
    for (const auto& bytes : *responses) {
      auto value = detail::decode_compatible<response_t<Class, Query>>(bytes);
      if (!value)
        return detail::to_error(unreadable_result());
      values.push_back(std::move(*value));
    }
    return values;
  }

  /// Passes each event of these types that the actor `name` publishes from now on to `subscriber`, once and in order per shard, as a
  /// request `(Event, event_info)` that returns void. Events of keys that the user may not read are left out. Flow control
  /// and the end are as for the subscriptions of quorate/builtin.hpp. It blocks like `call` until it has begun.
  template <class Class, class Event, class... More, class Receiver>
  caf::expected<subscription> subscribe(const std::string& name, const Receiver& subscriber) {
    return read_events(keyspace_for<Class>(), name, std::nullopt,
                       {detail::event_type_of<Event>(), detail::event_type_of<More>()...},
                       caf::actor_cast<caf::actor>(subscriber));
  }

  /// Like `subscribe`, but only for the events of one key, and from any position. It needs `read` for that key, and only the
  /// key's shard. It ends with `compacted` if events after its start were erased before it had them.
  template <class Class, class Event, class... More, class Receiver>
  caf::expected<subscription> follow(const std::string& name, const std::string& key,
                                     const Receiver& receiver, follow_options options = {}) {
    return follow_entity(keyspace_for<Class>(), name, key,
                         {detail::event_type_of<Event>(), detail::event_type_of<More>()...},
                         caf::actor_cast<caf::actor>(receiver), options);
  }

  /// Like `subscribe`, but from the durable cursor of `consumer`; a new one starts at the oldest retained event. Any
  /// number of processes may call it, and share the shards. One at a time gets a shard's events, and another takes over about 10 s
  /// after that one has died. The worker's response moves the cursor, and an error repeats the event with a back-off.
  /// Delivery is at least once. It needs `read` and `write` for all keys of the actor. A consumer may gain types,
  /// but a worker with only some of them is refused. One reachable shard is enough to begin.
  template <class Class, class Event, class... More, class Receiver>
  caf::expected<subscription> consume(const std::string& name, const std::string& consumer,
                                      const Receiver& worker, const consumer_options& options = {}) {
    return read_events(keyspace_for<Class>(), name, consumer,
                       {detail::event_type_of<Event>(), detail::event_type_of<More>()...},
                       caf::actor_cast<caf::actor>(worker), options);
  }
  /// Like `consume`, but returns at once, so an actor may call it. It waits out an outage, and sends every other error to
  /// `worker` as `subscription_ended`. Throws std::invalid_argument if `worker` is null.
  template <class Class, class Event, class... More, class Receiver>
  subscription consume_async(const std::string& name, const std::string& consumer, const Receiver& worker,
                             const consumer_options& options = {}) {
    return start_worker(keyspace_for<Class>(), name, consumer,
                        {detail::event_type_of<Event>(), detail::event_type_of<More>()...},
                        caf::actor_cast<caf::actor>(worker), options);
  }
  /// Erases a consumer's cursors, which otherwise keep its events for ever. Stop its workers first. It blocks like `call`.
  template <class Class>
  [[nodiscard]] caf::expected<void> remove_consumer(const std::string& name, const std::string& consumer) {
    return erase_cursors(keyspace_for<Class>(), name, consumer);
  }

  /// These two inspect each shard of a keyspace, or group 0 if its name is empty. They block like `call`, and need an
  /// administrator's rights. `dead_letters` returns the newest of each group, up to 1 MiB per group.
  [[nodiscard]] caf::expected<std::vector<actor_backlog>> backlog(const std::string& keyspace);
  [[nodiscard]] caf::expected<std::vector<dead_letter>> dead_letters(const std::string& keyspace);

  /// The actor system of the handles.
  [[nodiscard]] caf::actor_system& system() const { return system_; }

protected:
  explicit cluster_access(caf::actor_system& system);
  ~cluster_access();

  /// Throws std::invalid_argument for an option that is out of range.
  static void check(const handle_options& options);
  /// A subclass calls this once, in its constructor, with options that it has checked.
  /// A `seed` other than 0 makes the handles deterministic.
  void connect(std::shared_ptr<backend> connection, const handle_options& options = {},
               std::uint64_t seed = 0);
  /// Instead of `connect`: uses the connection and the options of `owner`, and never closes it. The handles pass the body of each
  /// command through `wrap`.
  void share_connection(cluster_access& owner, std::function<payload(const payload&)> wrap);
  /// Closes the backend. A subclass calls it before it stops its nodes.
  void disconnect();
  /// Drops the references to its handles, and keeps none to later ones. From then on it may be destroyed after the actor system.
  void release_handle_actors();
  /// Throws std::logic_error in a callback that the response would have to wait for.
  void check_may_block() const;
  [[nodiscard]] const std::string& default_keyspace() const;

  /// Set if the actor system runs only when it is driven. It runs the system until `done` returns true, and
  /// returns false if it gives up.
  std::function<bool(const std::function<bool()>& done)> drive_;

private:
  struct registry;

  template <class Class>
  [[nodiscard]] std::string keyspace_for() const {
    return keyspace_of_actor<Class>().value_or(default_keyspace());
  }

  template <class Response, class Handle, class... Parts>
  caf::expected<Response> await(const Handle& handle, Parts... parts) {
    check_may_block();
    caf::expected<Response> result{caf::error{caf::sec::request_timeout}};
    const caf::scoped_actor self{system_};
    auto pending = self->request(handle, caf::infinite, std::move(parts)...);
    const auto has_arrived = [&] { return !drive_ || drive_([&] { return self->has_next_message(); }); };
    // A wait ends by its own timeout, which may be longer than one run.
    while (std::is_same_v<Response, awaited_event> && !has_arrived()) {
    }
    if (has_arrived())
      pending.receive(detail::store_response<Response>(&result),
                      [&](caf::error& error) { result = std::move(error); });
    return result;
  }

  caf::expected<subscription> read_events(const std::string& keyspace, const std::string& actor,
                                          const std::optional<std::string>& consumer,
                                          const std::vector<detail::event_type>& types, caf::actor receiver,
                                          const consumer_options& options = {});
  caf::expected<subscription> follow_entity(const std::string& keyspace, const std::string& actor,
                                            const std::string& key,
                                            const std::vector<detail::event_type>& types, caf::actor receiver,
                                            follow_options options);
  /// Group 0 counts as one shard.
  caf::expected<std::uint32_t> count_shards(const std::string& keyspace);
  subscription start_worker(const std::string& keyspace, const std::string& actor,
                            const std::string& consumer, const std::vector<detail::event_type>& types,
                            caf::actor receiver, const consumer_options& options);
  subscription start_task_worker(const std::string& keyspace, const std::string& actor,
                                 const std::string& consumer, const detail::event_type& type,
                                 detail::task_worker worker, const consumer_options& options);
  /// Returns the settings of a reader that looks up its shards itself.
  [[nodiscard]] event_reader_setup worker_setup(const std::string& keyspace, const std::string& actor,
                                                const std::string& consumer,
                                                const std::vector<detail::event_type>& types,
                                                caf::actor receiver, const consumer_options& options);
  /// Returns the position of each group's last event, if it has responded. It waits for the first success, or for `all`.
  caf::expected<std::vector<std::optional<std::uint64_t>>>
  reachable_streams(const std::string& keyspace, const std::string& actor, bool all);
  /// These two check that the reader may begin, and return its start in each group.
  caf::expected<std::vector<std::uint64_t>> start_of_subscriber(const std::string& keyspace,
                                                                const std::string& actor);
  caf::expected<std::vector<std::uint64_t>> start_of_consumer(const std::string& keyspace,
                                                              const event_reader_setup& setup,
                                                              const consumer_options& options);
  caf::expected<std::uint64_t> erase_keys(const std::string& keyspace, const std::string& actor,
                                          const std::string& text, bool is_prefix);
  caf::expected<void> erase_cursors(const std::string& keyspace, const std::string& actor,
                                    const std::string& consumer);
  /// Sends a request with the backend and waits for the body of its response. `shard` is ignored in group 0, and every
  /// shard is asked without one. `shards` is the count that it refers to.
  [[nodiscard]] caf::expected<std::string> exchange(payload body, bool is_query, const std::string& keyspace,
                                                    std::optional<std::uint32_t> shard,
                                                    std::size_t shards = 0);

  template <class Handle>
  // NOLINTNEXTLINE(performance-unnecessary-value-param): it is moved, which the check misses in a template
  Handle typed(const std::string& name, std::vector<handle_operation> operations,
               const std::string& keyspace = {}) {
    return caf::actor_cast<Handle>(
        find_or_spawn(name, system_.message_types<Handle>(), std::move(operations), keyspace));
  }
  caf::actor find_or_spawn(const std::string& name, std::set<std::string> signatures,
                           std::vector<handle_operation> operations, const std::string& keyspace);
  [[nodiscard]] caf::expected<std::size_t>
  for_each_run(const std::string& name, const std::string& keyspace, run_filter filter,
               const std::function<caf::error(const std::string& key)>& send);
  caf::actor find_or_spawn_pool(const std::string& name, std::set<std::string> signatures,
                                std::vector<handle_operation> operations, std::chrono::milliseconds timeout,
                                const std::stop_token& stop = {});
  [[nodiscard]] const std::shared_ptr<backend>& connection() const;
  /// `spawn` defaults to spawn_event_reader.
  [[nodiscard]] subscription start_reader(event_reader_setup setup,
                                          const std::function<caf::actor(event_reader_setup)>& spawn = {});
  /// Returns each group's response to a query for the actors' service.
  [[nodiscard]] caf::expected<std::vector<std::string>> ask_groups(const std::string& keyspace,
                                                                   std::string_view query);

  caf::actor_system& system_;
  std::unique_ptr<registry> registry_;
};

}  // namespace quorate
