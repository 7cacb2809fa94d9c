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
#include "quorate/replicate.hpp"
#include "runtime/handle/handle_operation.hpp"
#include "runtime/handle/handle_types.hpp"

#include <caf/actor_system.hpp>
#include <caf/expected.hpp>
#include <caf/scoped_actor.hpp>

#include <chrono>
#include <functional>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace quorate {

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

namespace detail {

template <class... Left, class... Right>
message_list<Left..., Right...> operator+(message_list<Left...>, message_list<Right...>);

template <class Class, class... Messages>
auto handled_of(message_list<Messages...>)
    -> decltype((message_list<>{} + ... +
                 std::conditional_t<handles<Class, Messages>, message_list<Messages>, message_list<>>{}));

template <class Class, int Block = 0>
auto declared_messages() {
  if constexpr (Block == message_blocks_max)
    return message_list<>{};
  else if constexpr (requires { typename message_block<Block>::types; })
    return decltype(handled_of<Class>(typename message_block<Block>::types{}) +
                    declared_messages<Class, Block + 1>()){};
  else
    return declared_messages<Class, Block + 1>();
}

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
      auto value = decode_value<response>(done.result);
      return value ? message_or_failure{caf::make_message(std::move(*value))} : unreadable_result();
    }
  }

  static std::vector<handle_operation> operations(const std::string& name) {
    return {{caf::type_id_v<Messages>,
             [name](const caf::message& m) { return encode_request<Class>(name, m.get_as<Messages>(0)); },
             &decode<Messages>}...};
  }
};

template <class Class, class... Messages>
struct handle_of : typed_handle<Class, message_list<Messages...>> {};

template <class Class>
struct handle_of<Class> : typed_handle<Class, decltype(declared_messages<Class>())> {};

/// Returns a CAF response handler that stores the response in `result`.
template <class Response, class Result>
auto store_response(Result result) {
  if constexpr (std::is_void_v<Response>)
    return [result] { *result = caf::expected<void>{}; };
  else
    return [result](Response& response) { *result = caf::expected<Response>{std::move(response)}; };
}

}  // namespace detail

/// The caf::typed_actor for these messages of Class. Without a list, it accepts all types in QUORATE_MESSAGES
/// that Class handles.
template <class Class, class... Messages>
using actor_handle = typename detail::handle_of<Class, Messages...>::type;

/// The source of handles, and the base of `cluster`, `remote_cluster`, `test_cluster` and the embedded node.
/// Its functions may be called from any thread. The actor system must outlive it and all handles. When it is
/// destroyed, open requests get an error, subscriptions end, and later requests fail with not_executed.
class cluster_access {
public:
  cluster_access(const cluster_access&) = delete;
  cluster_access& operator=(const cluster_access&) = delete;

  /// Returns the handle of the replicated actor `name`; equal calls return the same handle. It does not contact
  /// the cluster: if there is no such actor, requests are rejected.
  template <class Class, class... Messages>
  [[nodiscard]] actor_handle<Class, Messages...> actor(const std::string& name) {
    return actor<Class, Messages...>(name, default_keyspace());
  }
  /// The same in this keyspace, or in group 0 if it is empty, whatever handle_options::keyspace says.
  template <class Class, class... Messages>
  [[nodiscard]] actor_handle<Class, Messages...> actor(const std::string& name, const std::string& keyspace) {
    return typed<actor_handle<Class, Messages...>>(
        name, detail::handle_of<Class, Messages...>::operations(name), keyspace);
  }

  /// The handles of the key-value store and the log. See quorate/builtin.hpp.
  [[nodiscard]] kv_actor kv();
  [[nodiscard]] log_actor log();

  /// Sends a request and blocks until its response or error. For `main` and other threads; not for actors.
  template <class Handle, class Message, class Response = detail::handle_response_t<Handle, Message>>
  caf::expected<Response> call(const Handle& handle, Message message) {
    caf::expected<Response> result{caf::error{caf::sec::request_timeout}};
    const caf::scoped_actor self{system_};
    auto pending = self->request(handle, caf::infinite, std::move(message));
    if (!drive_ || drive_([&] { return self->has_next_message(); }))
      pending.receive(detail::store_response<Response>(&result),
                      [&](caf::error& error) { result = std::move(error); });
    return result;
  }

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
  /// Closes the backend. A subclass calls it before it stops its nodes.
  void disconnect();

  /// Set if the actor system runs only when it is driven. It runs the system until `done` returns true, and
  /// returns false if it gives up.
  std::function<bool(const std::function<bool()>& done)> drive_;

private:
  struct registry;

  template <class Handle>
  // NOLINTNEXTLINE(performance-unnecessary-value-param): it is moved, which the check misses in a template
  Handle typed(const std::string& name, std::vector<handle_operation> operations,
               const std::string& keyspace = {}) {
    return caf::actor_cast<Handle>(
        find_or_spawn(name, system_.message_types<Handle>(), std::move(operations), keyspace));
  }
  caf::actor find_or_spawn(const std::string& name, std::set<std::string> signatures,
                           std::vector<handle_operation> operations, const std::string& keyspace);
  [[nodiscard]] const std::string& default_keyspace() const;

  caf::actor_system& system_;
  std::unique_ptr<registry> registry_;
};

}  // namespace quorate
