// SPDX-License-Identifier: BSD-3-Clause
// A client of a cluster that runs in other processes.
#pragma once

#include "actors/service.hpp"
#include "runtime/base/http_client/settings.hpp"
#include "runtime/base/tls/tls_context.hpp"
#include "runtime/client/client_core.hpp"
#include "runtime/messages/feed_messages.hpp"

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace quorate {

class keyspace_client;

struct client_node {
  std::string host;        ///< an IP address or a name, which is looked up again at each attempt
  std::uint16_t port = 0;  ///< where the node listens for other nodes
};

/// The settings that all clients share, and those for connecting to peer ports directly.
struct connection_settings : http_client::choices {
  std::string nodes = {};    ///< peer addresses as host:port, or HTTP endpoints as URLs; replaces `endpoints`
  std::string cluster = {};  ///< by default the name that the endpoints report, or else "demo"
};

struct client_options {
  /// Fills empty settings from the environment, loads the credentials, and asks the HTTP endpoints for the peer addresses.
  /// Without nodes or endpoints, uses the peer address 127.0.0.1:7101. Throws std::invalid_argument for an unusable setting
  /// or file, and std::runtime_error if no endpoint responds within about 5 s.
  static client_options from(const connection_settings& settings = {});
  /// The same with these three settings. The identity "certs/alice" means alice.pem and alice.key, or alice.token, with
  /// ca.pem in the same folder.
  static client_options to(std::string cluster, std::string_view nodes, std::string identity = {});

  std::string cluster;  ///< its name; nodes of another one refuse
  /// One is enough: the members tell of one another, also of those that come later. With more, one of them may be down at the
  /// start.
  std::vector<client_node> nodes;
  client_limits limits;
  tls_files tls = {};  ///< where the nodes want it; a user's certificate or his token
  /// Receives a message when a watch, lease or lock starts to wait out an outage; by default it goes to stderr. Called on any
  /// thread; must not block or throw.
  std::function<void(const std::string&)> on_warning = {};
};

/// Commands for the state machine, from outside and without HTTP: asynchronous, many at once, each executed
/// at most once, whichever nodes fail meanwhile. As long as none of the nodes has ever been reached, and each of them has said
/// why (nobody answers there, it is no port for nodes, it belongs to another cluster), commands are answered at once, with
/// `no_quorum` and these sentences.
///
///   quorate::client c{{.cluster = "demo", .nodes = {{"127.0.0.1", 7101}, {"127.0.0.1", 7102}}}};
///   c.submit("key", quorate::payload{"value"}, [](const quorate::client::answer& a) { … });
///   c.query("request", [](const quorate::client::answer& a) { … });
///
/// The order in which commands are executed is not the order of their submission: wait for the answer of one
/// before you submit another that must come behind it. It owns threads and an actor system; one per process
/// is enough.
class client {
public:
  struct answer {
    errc code = errc::ok;
    /// The state machine's answer; where code is not ok, a sentence that says what is wrong.
    payload body;
    payload shown = {};         ///< to a command: what only its first answer has, see machine_answer
    bool shown_before = false;  ///< it was not the first: a query can make it again
    std::size_t responder = 0;  ///< of a query: the client's number for the node that responded
  };
  /// What a query sees.
  enum class consistency : std::uint8_t {
    linearizable,  ///< everything that was acknowledged before it
    local,         ///< whatever the node that is asked has applied; may be old, costs no round to others
  };
  using callback = std::function<void(const answer&)>;

  /// Begins to connect, and returns at once. Throws std::invalid_argument where its certificate cannot be used. \pre at least one node.
  explicit client(client_options options);
  /// Closes.
  ~client();
  client(const client&) = delete;
  client& operator=(const client&) = delete;

  /// From any thread. `done` is called exactly once, by the command's deadline, on a thread of this client,
  /// or, where the client is closed or too much waits, before this returns. It may submit, must not block and
  /// must not throw. See client_core for what the codes promise.
  void submit(std::string key, payload body, callback done) {
    submit(std::move(key), std::move(body), {}, std::move(done));
  }
  /// Under an idempotency key of at most limits::idempotency_bytes_max bytes, if it is not empty: the same command under the same key is
  /// executed once, however often it is submitted, and by whomever, and always has the first answer. So what has ended with
  /// unknown_outcome can be submitted again. The cluster remembers the last 100,000 keys.
  void submit(std::string key, payload body, std::string idempotency, callback done);
  /// Waits until it is known what has become of a command: meanwhile it is submitted again, under one idempotency key (a random one where none
  /// is given), so that it is executed once. unknown_outcome: nobody has known for a minute; shutting_down: the client was closed. no_quorum:
  /// no node was ever reached; the answer says why. Not from a callback.
  /// Limit: the cluster remembers the last 100,000 such keys of everybody. Where more come while a try is still under way, that try may be executed
  /// beside a later one.
  [[nodiscard]] answer settle(const std::string& key, const payload& body, std::string idempotency = {});
  /// The same for a question to the state machine, which changes nothing. no_quorum, overloaded, …: there is no answer.
  void query(std::string request, callback done, consistency wanted = consistency::linearizable);
  /// Some of a stream's rows, in order; or, with a code that is not ok, its end, and why.
  using follower = std::function<void(const feed_part&)>;
  /// Has `told` called with the rows in which a service tells what has happened (state_machine::events), from the one on that holds
  /// `from`; without it from now on: then the first call may have the row behind which that is (begins_before). Each row comes
  /// once, in order, from whichever node is there; only what the service has forgotten is left out. `told` runs on a thread of this
  /// client, and holds up everything that comes while it does not return. \returns the stream's number
  std::uint64_t follow(service_id service, std::optional<std::uint64_t> from, follower told);
  /// Ends it. Afterwards `told` is not called and does not run any more, unless this is called from it.
  void unfollow(std::uint64_t stream);
  /// Asks one of the services, and waits for the answer. Not from a callback.
  [[nodiscard]] answer ask(service_id service, std::string_view request,
                           consistency wanted = consistency::linearizable);
  /// Requests to a keyspace; include runtime/client/keyspace_client.hpp. It does not contact the cluster.
  /// Throws std::invalid_argument if the name is empty.
  [[nodiscard]] keyspace_client keyspace(std::string name);
  /// Waits until a node serves this client; throws std::runtime_error with what each has said where none ever will.
  void check();
  /// Whether the caller runs on this client's thread, where every blocking call throws std::logic_error.
  [[nodiscard]] bool on_own_thread() const;
  /// Throws that exception if it does.
  void check_may_block() const;
  /// Passes a message to client_options::on_warning.
  void warn(const std::string& message) const;
  /// Whatever has no answer gets one now: unknown_outcome, or shutting_down where it was certainly not
  /// executed. Waits until all callbacks have returned. Afterwards every submission is answered with
  /// shutting_down. Not from a callback.
  void close();

  struct shared;  ///< what it consists of

private:
  friend class keyspace_client;

  void submit_to(shard_selector part, std::string key, payload body, std::string idempotency, callback done);
  [[nodiscard]] answer settle_in(const shard_selector& part, const std::string& key, const payload& body,
                                 std::string idempotency);

  std::shared_ptr<shared> shared_;
};

}  // namespace quorate
