// SPDX-License-Identifier: BSD-3-Clause
// What the services of the etcd gateway share: the path to the node, access control and response headers.
#pragma once

#include "actors/event_window.hpp"
#include "runtime/etcd/api/errors.hpp"
#include "runtime/etcd/api/options.hpp"
#include "runtime/etcd/api/traffic.hpp"
#include "runtime/etcd/grpc/grpc_server.hpp"
#include "runtime/machines/kv/rows.hpp"
#include "runtime/ports/auth/request_guard.hpp"
#include "runtime/ports/gateway/admin_backend.hpp"
#include "runtime/ports/gateway/data_backend.hpp"
#include "runtime/ports/gateway/monitor_backend.hpp"
#include "runtime/ports/gateway/request_channel.hpp"

#include <unordered_map>

namespace quorate::etcd {

class context;

/// What a call must be allowed.
struct access_check {
  required_right right = required_right::data;
  audit_class audited = audit_class::never;
  std::size_t bytes = 0;                ///< charged to the user's rate limits
  std::vector<access_need> needs = {};  ///< their `service` is context::service()
  /// Further checks; may be empty. It may run more than once.
  std::function<bool(request_guard&)> more = {};
  std::string subject = {};  ///< follows the method's name in the audit log
  bool is_current = false;   ///< the node has caught up since the call arrived
};

/// The result of an access check.
struct caller {
  std::optional<error> denied = {};  ///< if set, the audit log already has the denial
  principal who = {};
};

/// Turns the store's answer to `request` into the call's response, and finishes the call.
using responder = void (*)(context& node, const grpc_call_ptr& call, const payload& request,
                           const principal& who, std::string_view answer);
using reply_handler = std::function<void(const client_reply& reply)>;

/// All functions are for the server's thread. The context outlives the services, and no handler that it
/// holds runs after the server has stopped.
class context {
public:
  /// The references must outlive the object.
  context(grpc_server& server, etcd::options settings, data_backend& data, admin_backend& admin,
          monitor_backend& monitor);

  [[nodiscard]] grpc_server& server() const { return server_; }
  [[nodiscard]] const etcd::options& options() const { return options_; }
  [[nodiscard]] data_backend& data() const { return data_; }
  [[nodiscard]] admin_backend& admin() const { return admin_; }
  [[nodiscard]] monitor_backend& monitor() const { return monitor_; }
  [[nodiscard]] access_control& access() const { return *access_; }
  [[nodiscard]] request_channel& channel() { return channel_; }
  [[nodiscard]] traffic_counter& traffic() { return traffic_; }
  /// The ID of the key-value store in subscriptions and access needs.
  [[nodiscard]] service_id service() const { return has_services_ ? key_value_service : 0; }

  // --- the cluster ---

  /// At most 100 ms old. The reference is valid until the next call.
  [[nodiscard]] const cluster_status& cluster();
  /// The same, as of now.
  [[nodiscard]] const cluster_status& refresh_cluster();
  /// The quota and the limits of requests, as of the last refresh.
  [[nodiscard]] const wire::EtcdMember& store_limits() const { return store_limits_; }
  /// Whether those limits need the store's `large` requests.
  [[nodiscard]] bool has_large_limits() const;
  [[nodiscard]] bool is_over_quota() const { return local_head().value_or(kvs::head{}).is_over_quota(); }
  /// Who may list members and alarms. Installers check health with a certificate that names no user, as etcd allows.
  [[nodiscard]] required_right right_to_list(const grpc_call& call) const {
    return options_.is_etcd_mode && !call.peer_identity().empty() ? required_right::none
                                                                  : required_right::user;
  }
  /// False after `suspect_timeout` without a majority.
  [[nodiscard]] bool has_leader();
  /// Whether the client wants the call to fail while there is no leader.
  [[nodiscard]] static bool requires_leader(const grpc_call& call);
  /// Fails the call and returns false if the cluster cannot serve the etcd API, or if the call
  /// `requires_leader` and there is none.
  [[nodiscard]] bool check_available(grpc_call& call);
  /// Whether only the Cluster and Maintenance services are available yet, because the keys may be old.
  [[nodiscard]] bool is_starting() const { return options_.is_etcd_mode && !monitor_.has_been_ready(); }
  /// Returns why the cluster cannot serve the etcd API.
  [[nodiscard]] std::optional<error> unsupported();
  /// If the call `requires_leader`, fails it as soon as there is none.
  void end_without_leader(const grpc_call_ptr& call);
  /// Calls `handler` when the server begins to stop, unless the result has been destroyed by then.
  [[nodiscard]] std::shared_ptr<void> on_drain(std::function<void()> handler);
  /// The head of the local store. Empty if there is no cluster or readable state.
  [[nodiscard]] std::optional<kvs::head> local_head() const;
  /// Its compacted and its next revision.
  [[nodiscard]] std::optional<event_window> local_window() const;

  // --- responses ---

  /// Appends the response header as field 1. Raises `answered_revision`.
  void append_header(std::string& out, std::int64_t revision);
  /// The highest revision in any header so far.
  [[nodiscard]] std::int64_t answered_revision() const { return answered_revision_; }
  /// The revision of the local state, and at least `answered_revision`.
  [[nodiscard]] std::int64_t local_revision();
  /// Finishes the call with a header followed by `fields`, the serialized rest of the response.
  void reply(grpc_call& call, std::int64_t revision, std::string_view fields = {});
  /// The same with the fields that `write(std::string&)` appends.
  template <class Write>
  void reply_with(grpc_call& call, std::int64_t revision, Write write) {
    const auto write_all = [&](std::string& out) {
      append_header(out, revision);
      write(out);
    };
    call.send_written(std::ref(write_all));
    call.finish();
  }

  // --- access control ---

  /// Authenticates the call by its token or certificate, applies `check`, and calls `done` once: at once, or
  /// after the node has caught up or verified a password. It does not end the call. The outcome of an
  /// audited check is recorded when the call ends.
  void authorize(const grpc_call_ptr& call, access_check check, std::function<void(caller)> done);
  /// Like `authorize`, but a denial fails the call instead of reaching `done`.
  void admit(const grpc_call_ptr& call, access_check check, std::function<void(principal)> done);
  /// Runs `work` on another thread and then `done` on this one. Returns false if too much is waiting.
  [[nodiscard]] bool run_aside(std::function<void()> work, std::function<void()> done);

  // --- requests to the node ---

  /// Returns a request whose body is a serialized kvs::msg::Command, or a Query if it reads.
  [[nodiscard]] client_request store_request(request_kind kind, std::string_view message) const;
  /// The same for a command or query that consists of one message field.
  [[nodiscard]] client_request store_request(request_kind kind, std::uint32_t field,
                                             std::string_view content) const;
  /// Returns the bytes that precede the message in a request's body, with room for `size` more.
  [[nodiscard]] std::string begin_body(std::size_t size) const;
  /// The message in the body of a `store_request`.
  [[nodiscard]] std::string_view message_in(const payload& body) const;
  /// The time until the call's deadline, or `request_timeout` if it has none.
  [[nodiscard]] duration timeout_of(const grpc_call& call) const;

  /// Serves a unary call with one store request: checks access, submits the request, and either fails the
  /// call or passes the complete answer to `respond`.
  void execute(const grpc_call_ptr& call, client_request request, responder respond);
  /// Adds a request to this turn's batch, with `request_timeout` if it has no timeout. The caller sets
  /// `who`, which the replicas authorize. `done` runs once, in a later turn; the reply's `body` is the
  /// complete answer.
  void submit(client_request request, reply_handler done);
  /// The same for the request that decides a unary call, which is then traced and reported if it is slow.
  void submit(const grpc_call_ptr& call, client_request request, reply_handler done);
  /// Calls `done` once the local state has every write that was acknowledged before.
  void catch_up(duration timeout, reply_handler done);

  // --- event streams ---

  /// Sets `request.id`, opens the stream and returns that ID. `sink` may call `unsubscribe`.
  token subscribe(feed_subscribe request, std::function<void(feed_part)> sink);
  void credit(token stream, std::size_t bytes);
  /// No further part reaches the sink. Call it after a part with an error too.
  void unsubscribe(token stream);

  // --- for the gateway ---

  void deliver(std::vector<client_reply> replies);
  void deliver(std::vector<feed_part> parts);
  void end_turn();
  void begin_drain();
  void end_call(const grpc_call& call, grpc_code code);

private:
  class call_origin;

  [[nodiscard]] port_thread thread_of_channel();
  void tick();
  void report(const grpc_call& call, const request_result& result);
  [[nodiscard]] time_point now() const { return server_.now().time_since_epoch(); }

  grpc_server& server_;
  const etcd::options options_;
  data_backend& data_;
  admin_backend& admin_;
  monitor_backend& monitor_;
  const std::shared_ptr<access_control> access_;
  const bool has_services_;
  const bool has_store_;

  cluster_status cluster_;
  wire::EtcdMember own_flags_;
  wire::EtcdMember store_limits_;
  time_point cluster_read_at_{};
  std::optional<time_point> no_majority_since_;
  std::vector<std::weak_ptr<grpc_call>> need_leader_;
  std::vector<std::weak_ptr<std::function<void()>>> drain_handlers_;
  grpc_timer ticker_;
  std::string header_ids_;  ///< the serialized fields before the revision
  std::int64_t answered_revision_ = 0;

  grpc_timer channel_timer_;
  /// The audit entries that await the end of their calls.
  std::unordered_multimap<const grpc_call*, std::shared_ptr<audit_entry>> audited_;
  request_channel channel_;
  traffic_counter traffic_{channel_.writes()};
};

}  // namespace quorate::etcd
