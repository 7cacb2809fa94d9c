// SPDX-License-Identifier: BSD-3-Clause
// Where external clients submit their commands.
#pragma once

#include "actors/shell/links.hpp"
#include "runtime/access/rules.hpp"
#include "runtime/messages/command_classifier.hpp"
#include "runtime/messages/shell/client_messages.hpp"
#include "runtime/messages/traffic_counts.hpp"
#include "runtime/ports/auth/request_guard.hpp"
#include "runtime/ports/gateway/fair_share.hpp"
#include "runtime/shards/shard_view.hpp"

#include <caf/typed_event_based_actor.hpp>

#include <map>
#include <set>

namespace quorate {

/// What external clients ask is the node's edge's to answer, as what comes over HTTP is.
inline constexpr edge_id external_clients{255};

struct client_service_setup {
  std::string cluster;  ///< its name
  origin own;           ///< stamped on what goes to the replica
  std::shared_ptr<quorate::links> links;
  std::function<void(severity, const std::string& line)> log;
  std::function<shared_rules()> rules =
      {};  ///< who may do what; may be null, and give null: nobody is judged
  std::shared_ptr<outcome_counts> counts = std::make_shared<outcome_counts>();
  std::string machine = {};  ///< the name of the state machine
  machine_factory make_machine = {};
  /// The access control that the node's client ports share. If null, the service builds its own from `rules`.
  std::shared_ptr<access_control> access = {};
  std::function<shared_view()> shards = {};  ///< names keyspaces in the audit log; may be null, and give null
  bool has_pool_roles = false;               ///< once the node has a cluster
  std::function<std::string()> identity = {};  ///< see client_welcome; may be null
};

/// Passes commands of clients on to the replica, and outcomes back to the client whose session they belong
/// to. A client gets this actor's handle and no other: no role of the node ever hears of it, since roles
/// count messages of members only, and the commands that it passes on carry the node's own origin.
/// Invariants: a command is passed on at most once per time that it was submitted, and only where it could
/// have come from an edge: of a session, within the limits. It says who its client is, whatever the client says.
class client_service {
public:
  static inline const char* name = "client_service";

  client_service(client_service_actor::pointer self, client_service_setup setup);
  client_service_actor::behavior_type make_behavior();

private:
  struct client {
    caf::strong_actor_ptr answerer;
    std::set<session_id> sessions;
    std::set<std::uint64_t> openings;  ///< nonces of sessions that it is opening
    std::function<std::uint64_t()> unfetched = {};
    std::map<token, token> streams = {};  ///< by its own ids
    std::string principal = {};           ///< as byte_stream says it, without the token's number
    std::uint64_t shown_token = 0;        ///< see principal::token
    std::uint64_t certificate_issued_ms = UINT64_MAX;
    std::string address = {};
    std::map<command_id, std::shared_ptr<audit_entry>> audited =
        {};  ///< commands whose outcome is still to be recorded
    /// The same for commands and queries in shards.
    std::map<std::pair<group_id, command_id>, std::shared_ptr<audit_entry>> shard_audits = {};
    fair_share::ticket share = {};              ///< of the connections
    std::optional<std::string> pool_user = {};  ///< set once it has called a pool
    std::uint64_t returned_round = 0;           ///< see pool_requests::round
    std::map<std::uint64_t, std::shared_ptr<audit_entry>> pool_audits = {};
    bool is_backlogged = false;  ///< the pool router has been told so
  };
  struct stream {
    std::uint64_t client;
    client_follow request;
    std::vector<access_need> ranges = {};  ///< the keys that it shows; empty until it is authorized
    partial_access::event_redactor redact = nullptr;
    bool delivering = false;  ///< the feed has accepted it
  };

  void on(client_hello& msg);
  void on(client_commands& msg);
  void on(const client_outcomes& msg);
  void on(client_queries& msg);
  void on(client_replies& msg);
  void on(client_members& msg);
  void on(client_withdraw& msg);
  void on(client_follow& msg);
  void on(feed_parts& msg);
  void on(routes_request& msg);
  void on(const routes_reply& msg);
  void on(shard_calls& msg);
  void on(external_replies& msg);
  void on(pool_requests& msg);
  void on(pool_results& msg);
  /// Returns why a rate limit, the audit log or the client's connection denies the call.
  [[nodiscard]] status admit(client& c, const pool_request& call, request_guard& guard);
  /// Tells the pool router whether the client has too much to read, and repeats that while it has.
  void watch_backlog(std::uint64_t number);
  void end_pool_calls(std::uint64_t number, client& of);
  /// Removes the calls that a rate limit or the audit log denies, and returns their refusals. `row` may be
  /// null.
  [[nodiscard]] group_replies admit(client& c, group_calls& calls, const shard_row& row);
  /// The client's connection has ended.
  void end_shard_calls(std::uint64_t number, client& of);
  /// Bytes of long answers that are on their way to it.
  [[nodiscard]] static std::uint64_t unfetched(const client& of);
  /// Authenticates the client anew, since its user or token may have been revoked.
  [[nodiscard]] request_guard guard_for(const client& c, std::string_view operation,
                                        std::string_view object = {}) const;
  /// Records the outcomes of audited commands, and every denial by a replica.
  void audit(client& of, const std::vector<outcome>& outcomes) const;
  /// Records the outcome of the session's audited commands below `number` as unknown: the client no longer
  /// waits for them.
  void abandon_audits(client& of, session_id session, std::uint64_t number) const;
  /// Authorizes a stream and subscribes it to the feed, or ends it.
  void open_stream(token id, request_guard& guard);
  void end_stream(token id, errc code, std::string why);
  /// Counts open streams as a use of their clients' tokens, and repeats that for as long as there are any.
  void keep_tokens_in_use();
  /// Applies the client's permissions to a part that the feed has sent.
  void restrict_part(stream& to, const client& of, feed_part& part);
  void lost(const caf::actor_addr& source);
  void forget(std::uint64_t number);
  void stop_streams(client& of);
  void answer(const client& to, std::vector<outcome> list);

  client_service_actor::pointer self_;
  client_service_setup setup_;
  std::map<std::uint64_t, client> clients_;
  /// Somebody else may name the same session: what becomes of its commands is told to its owner alone.
  std::map<std::pair<session_id, std::string>, std::uint64_t> by_session_;
  std::map<std::uint64_t, std::uint64_t> by_opening_;
  struct asked {
    std::uint64_t client;
    token id;  ///< the client's own
    std::shared_ptr<audit_entry> audited = {};
    fair_share::ticket share = {};
  };
  static constexpr std::size_t queries_max = 4'096;  ///< under way, of all clients
  fair_share client_shares_{limits::clients_max};
  fair_share query_shares_{queries_max};
  std::map<token, asked> queries_;   ///< with the edge, which answers each by its deadline
  std::map<token, stream> streams_;  ///< with the feed, until one of the two ends them
  std::uint64_t query_count_ = 0;    ///< streams, too
  bool keeps_tokens_in_use_ = false;
  bool is_leaving_ = false;  ///< see pool_results
  admission may_;
  command_classifier classifier_{setup_.make_machine};
  client_members members_;
  std::set<std::string> refusals_;  ///< said once each
};

/// Spawns it, on this event loop or, where that is null, on CAF's scheduler.
[[nodiscard]] client_service_actor spawn_client_service(caf::actor_system& system, caf::execution_unit* loop,
                                                        client_service_setup setup);

}  // namespace quorate
