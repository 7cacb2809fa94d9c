// SPDX-License-Identifier: BSD-3-Clause
// Runs ordinary CAF actors on the nodes of a cluster, behind one typed handle.
//
//   struct renderer {  // all that a caller needs
//     using handle = caf::typed_actor<caf::result<Pdf>(Render)>;
//     using idempotent = quorate::messages<Render>;                // optional: these may run twice
//     static std::string key(const Render& m) { return m.order; }  // optional: for grants and hashing
//   };
//   renderer::handle::behavior_type render(renderer::handle::pointer self, quorate::instance_context context);
//
//   quorate::cluster cluster{system, {}, quorate::make_pool<renderer>("renderer", render, {.instances = 4})};
//   auto pdf = cluster.call(cluster.pool<renderer>("renderer"), Render{"o1"});
//
// Each signature of the handle has one message and at most one response, of the types in quorate/codec.hpp and listed
// in QUORATE_MESSAGES. Calls bypass the log, and instances are not replicated: they may do I/O, and lose their memory
// when they end. docs/guides/pools.md has the guarantees.
#pragma once

#include "quorate/cluster_access.hpp"
#include "quorate/errors.hpp"
#include "runtime/framework/pools/instances/pool_definition.hpp"
#include "runtime/framework/replicated/query_guard.hpp"

#include <caf/actor_system.hpp>
#include <caf/detail/type_traits.hpp>
#include <caf/typed_event_based_actor.hpp>

#include <concepts>
#include <memory>
#include <string>
#include <vector>

namespace quorate {

/// Whether anybody still waits for a call. It can be kept beyond its handler, and used from any thread.
class pool_call_status {
public:
  pool_call_status(std::shared_ptr<instance_state> state, std::uint64_t call)
      : state_(std::move(state)), call_(call) {}

  /// True once the caller has cancelled it, and after it has got a result.
  [[nodiscard]] bool is_cancelled() const;
  /// Until the deadline. 0 after that, and after the call has got a result.
  [[nodiscard]] std::chrono::nanoseconds time_left() const;
  /// Whether it is cancelled, or has no time left.
  [[nodiscard]] bool should_stop() const { return is_cancelled() || time_left().count() == 0; }

private:
  std::shared_ptr<instance_state> state_;
  std::uint64_t call_;
};

/// What an instance knows of its place in the cluster. Copies refer to the same instance.
class instance_context {
public:
  explicit instance_context(std::shared_ptr<instance_state> state) : state_(std::move(state)) {}

  /// The source of handles for this instance, which send through its own node. Do not use its blocking
  /// functions unless the pool is `detached`. It is valid as long as this object. The commands of a singleton or a virtual
  /// actor carry its token, so a group refuses them once it has had one from a later instance.
  [[nodiscard]] cluster_access& cluster() const;

  /// Higher than the token of every earlier instance of this singleton or key, for outside systems. 0 in a pool.
  [[nodiscard]] std::uint64_t token() const { return state_->token; }
  /// False once this instance is being replaced, or its lease may have ended. The process can freeze right after
  /// the call, so only the token protects a write. From any thread.
  [[nodiscard]] bool lease_valid() const { return state_->is_valid(); }

  /// The sender of the call that is being handled, such as "user/alice" or "pool/billing". Empty if it is
  /// anonymous, and in handlers of other messages. Only the instance may call it.
  [[nodiscard]] std::string user() const { return state_->current_user(); }
  /// The call that is being handled. In handlers of other messages it never stops. Only the instance may call it.
  [[nodiscard]] pool_call_status call() const { return {state_, state_->current_call()}; }

  /// The W3C headers of that call's span, for the handler's own spans and requests. Empty unless the call is traced.
  [[nodiscard]] std::string traceparent() const { return state_->current_traceparent(); }
  [[nodiscard]] std::string tracestate() const { return state_->current_tracestate(); }

  /// The key of a virtual actor's instance. Empty in a pool or singleton.
  [[nodiscard]] const std::string& key() const { return state_->key; }

  [[nodiscard]] const std::string& pool() const { return state_->shared->pool; }
  [[nodiscard]] const std::string& node() const { return state_->shared->node; }
  /// Numbers a node's instances from 0. A replacement has the same index.
  [[nodiscard]] std::uint32_t index() const { return state_->index; }

private:
  std::shared_ptr<instance_state> state_;
};

/// Returns an error with which a handler refuses a call. The caller gets `rejected` and this text; any other error
/// reaches it as `unknown_outcome`.
[[nodiscard]] caf::error reject_call(std::string why);

namespace detail {

[[nodiscard]] failure read_handler_error(const caf::error& error);
/// Called by an instance before its function runs. Returns false if the instance is no longer wanted.
[[nodiscard]] bool prepare_instance(caf::scheduled_actor& self, instance_state& state);
/// Makes an instance's first behavior skip the calls that are cancelled or late when it gets to them.
void guard_calls(caf::behavior& behavior, std::shared_ptr<instance_state> state);

template <class Pool, class Message>
inline constexpr bool has_pool_key = requires(const Message& message) {
  Pool::key(message);
};

template <class Pool, class Response, class Message>
void add_pool_message(pool_definition& pool, std::type_identity<caf::result<Response>(Message)>) {
  auto& handler = pool.messages.handlers.emplace_back();
  handler.name = message_name<Message>();
  handler.response_name = response_name<Response>();
  handler.message_type = describe<Message>();
  handler.response_type = describe<Response>();
  if constexpr (protobuf_message<Message>)
    handler.prototype = &Message::default_instance();
  if constexpr (has_pool_key<Pool, Message>) {
    handler.key_of = [](std::string_view bytes) {
      const auto message = decode_compatible<Message>(bytes);
      return message ? message_key<Pool>(*message) : std::nullopt;
    };
    handler.key_of_object = [](const void* message) {
      return message_key<Pool>(*static_cast<const Message*>(message));
    };
    handler.message_shape = type_of<Message>;
  }
  if (is_idempotent<Pool, Message>)
    pool.idempotent.push_back(handler.name);

  const auto decode = [](const actor_envelope& call) {
    auto message = decode_compatible<Message>(call.message, known_fields_only);
    // The grants were checked against the call's key. A call without one needed them for all keys.
    const auto is_valid = message && (!call.key || message_key<Pool>(*message) == call.key);
    return is_valid ? caf::make_message(std::move(*message)) : caf::message{};
  };
  const auto encode = []([[maybe_unused]] const caf::message& response) -> std::optional<std::string> {
    if constexpr (std::is_void_v<Response>)
      return std::string{};
    else if (response.match_elements<Response>())
      return encode_value(response.get_as<Response>(0));
    else
      return std::nullopt;
  };
  pool.codecs.push_back({decode, encode});
}

template <class Pool, class... Signatures>
void add_pool_messages(pool_definition& pool, std::type_identity<caf::typed_actor<Signatures...>>) {
  (add_pool_message<Pool>(pool, std::type_identity<Signatures>{}), ...);
}

template <class Pool, class Handle>
inline constexpr bool has_all_keys = false;
template <class Pool, class... Responses, class... Messages>
inline constexpr bool has_all_keys<Pool, caf::typed_actor<caf::result<Responses>(Messages)...>> =
    (has_pool_key<Pool, Messages> && ...);

template <class Function>
struct instance_types {
  using signature = caf::detail::get_callable_trait_t<Function>;
  using behavior = typename signature::result_type;
  using handle = typename caf::infer_handle_from_behavior<behavior>::type;
  static_assert(!std::is_same_v<handle, caf::actor>,
                "quorate: an instance's function must return the behavior_type of the pool's handle");
  using first = caf::detail::tl_head_t<typename signature::arg_types>;
  using pointer = std::conditional_t<std::is_pointer_v<first>, first, typename handle::pointer>;
};

template <class Function, class Self>
auto call_instance_function(const Function& function, [[maybe_unused]] Self self,
                            [[maybe_unused]] instance_context context) {  // NOLINT(*-value-param): moved
  if constexpr (std::invocable<const Function&, Self, instance_context>) {
    return function(self, std::move(context));
  } else if constexpr (std::invocable<const Function&, Self>) {
    return function(self);
  } else if constexpr (std::invocable<const Function&, instance_context>) {
    return function(std::move(context));
  } else {
    static_assert(std::invocable<const Function&>,
                  "quorate: an instance's function takes its actor's pointer, an instance_context, both or "
                  "nothing, and is not `mutable`; bind other arguments in a lambda");
    return function();
  }
}

template <class Pool, class Function>
pool_definition define_pool(std::string name, Function function, pool_options options, bool is_singleton) {
  using handle = typename Pool::handle;
  using types = instance_types<Function>;
  pool_definition pool;
  pool.messages.name = std::move(name);
  pool.is_singleton = is_singleton;
  pool.options = std::move(options);
  pool.read_error = &read_handler_error;
  add_pool_messages<Pool>(pool, std::type_identity<handle>{});
  pool.spawn = [shared = std::make_shared<const Function>(std::move(function))](
                   caf::actor_system& system, const std::shared_ptr<instance_state>& state, bool detached) {
    const auto start = [shared, state](typename types::pointer self) {
      if (!prepare_instance(*self, *state))
        return types::behavior::make_empty_behavior();
      query_guard guard{state->shared->crashes.get(), 0, crash_notes::slot_use::untimed};
      static_cast<void>(guard.enter(state->activation(), {}));  // the supervisor has checked it
      auto behavior = call_instance_function(*shared, self, instance_context{state});
      guard_calls(behavior.unbox(), state);
      state->on_started();
      return behavior;
    };
    // This does not compile unless the instance handles all of the pool's messages.
    const handle instance = detached ? system.spawn<caf::detached>(start) : system.spawn(start);
    return caf::actor_cast<caf::actor>(instance);
  };
  return pool;
}

}  // namespace detail

/// Defines the pool `name`, whose instances are interchangeable. Pools follow the rules for the names of replicated
/// actors, and cannot share a name with one.
///
/// `function` returns the behavior of a `Pool::handle`, or of an extension of it with private messages such as events. It
/// may take the actor's `pointer` or `stateful_pointer`, and then
/// an `instance_context`. It runs for each instance, on any thread, and again after one has failed. An instance gets
/// calls once the function has returned.
template <class Pool, class Function>
[[nodiscard]] pool_definition make_pool(std::string name, Function function, pool_options options = {}) {
  return detail::define_pool<Pool>(std::move(name), std::move(function), std::move(options), false);
}

/// The same with one instance in the whole cluster, which runs on one of `options.nodes` and has a fencing token.
template <class Pool, class Function>
[[nodiscard]] pool_definition make_singleton(std::string name, Function function, pool_options options = {}) {
  return detail::define_pool<Pool>(std::move(name), std::move(function), std::move(options), true);
}

/// The same with one instance for each key in the whole cluster. It starts with the key's first call, has a fencing token, and
/// ends after `options.idle` without a call. It needs feature level 9.
template <class Pool, class Function>
[[nodiscard]] pool_definition make_virtual_actors(std::string name, Function function,
                                                  pool_options options = {}) {
  static_assert(detail::has_all_keys<Pool, typename Pool::handle>,
                "quorate: virtual actors need a `static std::string key(const Message&)` for each message");
  auto pool = detail::define_pool<Pool>(std::move(name), std::move(function), std::move(options), false);
  pool.is_virtual = true;
  return pool;
}

/// The replicated actors, pools and singletons of a node. Constructors take it in place of a list of its parts.
struct cluster_program {
  std::vector<replicated_actor> actors = {};
  std::vector<pool_definition> pools = {};

  void add(replicated_actor actor) { actors.push_back(std::move(actor)); }
  void add(pool_definition pool) { pools.push_back(std::move(pool)); }
  void add(const cluster_program& more) {
    actors.insert(actors.end(), more.actors.begin(), more.actors.end());
    pools.insert(pools.end(), more.pools.begin(), more.pools.end());
  }
};

/// A result of `replicate`, `make_pool`, `make_singleton`, `make_virtual_actors` or `make_program`.
template <class Part>
concept cluster_program_part = std::derived_from<Part, replicated_actor> ||
    std::same_as<Part, pool_definition> || std::same_as<Part, cluster_program>;

template <cluster_program_part... Parts>
[[nodiscard]] cluster_program make_program(Parts... parts) {  // NOLINT(*-value-param): moved
  cluster_program program;
  (program.add(std::move(parts)), ...);
  return program;
}

}  // namespace quorate
