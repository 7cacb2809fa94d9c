// SPDX-License-Identifier: BSD-3-Clause
// What a page of the HTTP interface is.
#pragma once

#include "actors/traffic.hpp"
#include "runtime/base/secrets/secret_text.hpp"
#include "runtime/messages/feed_messages.hpp"
#include "runtime/ports/gateway/reconfiguration.hpp"
#include "runtime/ports/http/http_answer.hpp"
#include "runtime/ports/http/http_query.hpp"
#include "runtime/ports/http/stream_progress.hpp"
#include "runtime/shards/keyspace_messages.hpp"

#include <functional>
#include <optional>
#include <span>
#include <variant>

namespace quorate {

struct edge_backend;

/// Which limits count for a page's requests.
enum class page_class : std::uint8_t {
  at_once,  ///< answered by its handler: nothing waits, nothing is counted
  write,    ///< handed to the node, counted with the writes in flight
  read,     ///< handed to the node, counted with the reads; its answers are counted until they are sent
  stream,   ///< an event stream, as long as the client wants it: counted with the connections, and by itself
};

/// Who may have a page, where users are judged.
enum class page_right : std::uint8_t {
  content,  ///< whoever may do what the request wants of the state machine
  anybody,  ///< also who is not known
  known,    ///< every user
  observe,  ///< who may see how the cluster is
  admin,    ///< who may change it
  joining,  ///< the same, and nodes, which join or pass a request on
  backup,   ///< administrators, and users who may take backups
};

/// A request for a page, its query read.
struct page_request {
  http_method method = http_method::get;  ///< GET where it was HEAD
  const http_query& query;
  std::string_view body;
  principal who = {};          ///< as the edge has recognized him
  std::string_view name = {};  ///< what stands in the path where the page's has {name}
  request_fields fields = {};
  std::string_view keyspace = {};  ///< the text for {keyspace} in the path
  /// The result of the `look_up_keyspaces` that the handler returned for this request; unset on its first call.
  std::optional<errc> keyspace_lookup = std::nullopt;
};

/// What a client wants of an event stream.
struct stream_wish {
  std::uint64_t from = 0;
  std::optional<std::string> key = {};  ///< events with this key only
  std::string prefix = {};              ///< events with keys that begin so
  bool only_new = false;                ///< what comes from now on, whatever `from` says
  bool from_first = false;              ///< what is kept, from its beginning on
  bool passing = false;                 ///< the row was there before that: nothing of it is told
  std::string seen = {};  ///< the id behind which nothing was left out, for who has to come back
  bool previous = false;  ///< with what was there before
  /// Where the next row begins, once there was one: revision, and the change in it. Rows have no gaps but where they are forgotten.
  std::optional<std::pair<std::uint64_t, std::uint32_t>> next = {};
  std::uint8_t service = 0;             ///< whose events, see event_rows
  std::vector<access_need> needs = {};  ///< what one has to be allowed for it
  bool resumed = false;                 ///< `from` follows a Last-Event-ID
  stream_progress progress = {};
  shard_selector shards = {};    ///< of a stream in a keyspace; `shard` is set for both scopes
  std::string routing_key = {};  ///< see feed_subscribe::key
  key_filter only_key = {};      ///< if set, the page must heed feed_row::follows_skipped
  std::uint64_t wait = 0;        ///< see effect_wire::StreamPosition
  bool shows_tasks = false;      ///< also if it selects one key of a workflow
};

/// Gets a successful response to a query. Returns the body of a further query, or nothing if it was the last.
using next_query = std::function<std::optional<payload>(std::string_view body)>;

/// A stream that is opened after a successful command, in its group, and gives the response.
struct stream_wait {
  stream_wish stream;
  /// Sets the stream's start from the command's result. Returns false if that is unreadable.
  std::function<bool(std::string_view result, stream_wish& stream)> begin;
  /// Returns the response if this row ends the wait.
  std::function<std::optional<http_answer>(const feed_row& row, stream_wish& stream)> answer;
  http_answer (*timed_out)(const stream_wish& stream) = nullptr;
  /// If it is set and returns false, own_request::answer responds without a wait.
  bool (*is_needed)(std::string_view result) = nullptr;
  bool follows_query = false;
};

/// A request for the node, and what is made of its answer: for pages whose answer has more in it than the node says.
struct own_request {
  client_request request;
  std::function<http_answer(std::string_view body)> answer;
  next_query follow_up = {};  ///< for a read of several rounds, which share one timeout and one authorization
  std::shared_ptr<stream_wait> then = {};  ///< replaces `answer`
  /// Its body has the idempotency key, so the group must not answer a retry with the first result.
  bool has_idempotency_key = false;
  bool calls_handler = false;  ///< of an actor or a pool, so the request can carry a trace
  /// If set, it is called in place of sending `request`. It calls `done` once, on any thread.
  std::function<void(std::function<void(const client_reply&)> done)> run = {};
};

/// Makes the gateway update the node's view of the keyspaces behind a barrier, and call the handler again.
struct look_up_keyspaces {
  bool briefly = false;  ///< the handler can do without the barrier, so wait for at most a second
};

/// An operator's request about a keyspace. The gateway sets its ID, user and timeout.
struct keyspace_change {
  keyspace_admin request;
  /// Makes the response, also to an error. After a success, the node's view of the keyspaces includes the change.
  std::function<http_answer(const client_reply& reply)> answer;
  /// If set, it is called in place of sending `request`. It calls `done` once, on any thread.
  std::function<void(duration timeout, std::function<void(const client_reply&)> done)> run = {};
};

/// Work that takes so long that it is done beside the event loop.
struct slow_page {
  std::function<std::variant<own_request, http_answer>()> work;
  std::string guesses_for = {};  ///< it looks at a password of this user: only so many may be tried
  /// If set, the gateway verifies that this is the password of `guesses_for`, and the request is made as that
  /// user.
  std::optional<secret_text> password = {};
  /// The request as far as it is known. It is authorized before `work` runs, and sent unchanged if there is
  /// no `work`.
  std::optional<own_request> draft = {};
};

/// A request for the node, or the answer where that can be given at once; or what a stream is to have;
/// or a reconfiguration, or a step that concerns keyspaces.
using page_result = std::variant<client_request, http_answer, stream_wish, own_request, slow_page,
                                 cluster_wish, look_up_keyspaces, keyspace_change>;

/// One page, or some of the methods of one: a row of the table of all pages.
struct http_page {
  method_set methods;  ///< that this row is for; HEAD and OPTIONS follow from them
  std::string_view
      path;  ///< "/log"; further segments behind further slashes; "{name}" and "{keyspace}" stand for any one
  page_class kind = page_class::at_once;
  std::span<const std::string_view> parameters;  ///< that its query may have
  /// Reads the request. Where it is one for the node, it is complete but for id, timeout, wait and principal.
  page_result (*handle)(const page_request&, const edge_backend&);
  /// To an answer of the node that is no failure; `node` is this node's name. Null where kind is at_once or stream.
  http_answer (*answer)(std::string_view body, std::string_view node) = nullptr;
  /// Appends the events that a row tells, as text (append_event); or says why the stream ends. Null where kind is no stream.
  std::optional<failure> (*events)(std::string& out, const feed_row& row, stream_wish& wish) = nullptr;
  /// The query that makes again what a write has shown, where only the rest of its answer was remembered (machine_answer); empty
  /// where it is not known how. Null where nothing is shown.
  payload (*again)(const payload& command, const payload& answer, const edge_backend& node) = nullptr;
  page_right right = page_right::content;
  /// Makes the response to a successful reconfiguration. Needed if `handle` returns a `cluster_wish`.
  http_answer (*reconfigured)(const reconfiguration_reply& reply) = nullptr;
  std::chrono::milliseconds timeout_max = std::chrono::seconds{60};  ///< of the parameter "timeout_ms"
  std::optional<std::chrono::milliseconds> timeout_default = {};     ///< unset: that of the cluster
  bool is_custom = false;                                            ///< set by `add_page`
};

/// The response header that names the shard of a keyspace request.
inline constexpr std::string_view shard_header = "X-Quorate-Shard";

/// Returns the backend that handlers of data routes get in a keyspace that runs this machine. Only `services` is set.
[[nodiscard]] const edge_backend& backend_of_keyspace(std::string_view machine);

/// The answer to a request for a page that is not answered at once.
[[nodiscard]] http_answer answer_of(const http_page& page, const client_reply& reply, std::string_view node);

}  // namespace quorate
