// SPDX-License-Identifier: BSD-3-Clause
// The messages of the built-in key-value store and log, and subscriptions to their changes.
//
//   self->request(cluster.kv(), 10s, quorate::kv_put{"jobs/1", "new"}).then([](quorate::kv_written) {});
//   self->request(cluster.kv(), 10s, quorate::kv_subscribe{.key = "jobs/", .prefix = true})
//       .then([](const quorate::subscription&) {});
//   return {[](const quorate::kv_changes& changes) {}, [](const quorate::subscription_ended& end) {}};
//
// Both handles have the guarantees of quorate/cluster_access.hpp, and their data is that of /kv and /log over HTTP.
// Keys have at most 4 KiB and values 1.5 MiB. These messages cannot be sent to another process.
//
// A subscription delivers each change once and in order, also when nodes fail; during an outage it waits. Changes
// arrive as requests, and the next one is sent after the response: when the subscriber's handler returns, or when
// it fulfils its response promise. A slow subscriber therefore pauses the stream, with about 1 MiB buffered. A
// subscription ends when it is cancelled, when the subscriber exits, or with `subscription_ended`.
#pragma once

#include "quorate/broadcast.hpp"
#include "quorate/errors.hpp"

#include <caf/actor.hpp>
#include <caf/allowed_unsafe_message_type.hpp>
#include <caf/message.hpp>
#include <caf/result.hpp>
#include <caf/typed_actor.hpp>

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace quorate {

/// The response to `kv_subscribe` and `log_subscribe`. Destroying it does not end the subscription.
struct subscription {
  std::uint64_t id = 0;    ///< repeated in the subscription's messages
  std::uint64_t from = 0;  ///< the first revision or index that it covers
  caf::actor source = {};

  /// Ends it without `subscription_ended`. A message that is under way may still arrive.
  void cancel() const;
};

/// The last message of a subscription. The cause is "compacted" if undelivered changes were discarded,
/// "forbidden" if the permission was revoked ("invalid_command" if the user may still read other keys), and
/// "shutting_down" if the cluster object was destroyed.
struct subscription_ended {
  std::uint64_t subscription = 0;
  caf::error reason = {};
};

/// An encoded input of a workflow. See `start_with`.
struct run_start {
  std::string type;
  std::string body;
};

/// Settings of one request to a replicated actor. See `with_options`.
struct request_options {
  /// Of a command: another one with the same key, sent by the same user to the same shard, gets the first one's result
  /// and is not executed. This is the only safe way to retry after unknown_outcome. At most 255 bytes. A group remembers
  /// a key for 24 hours.
  std::string idempotency_key = {};
  /// Of a query: any one replica responds, also without a majority. Its state may be stale.
  bool local = false;
  /// Of a workflow's signal: starts the run in the same command if the key has none. It needs feature level 9.
  std::optional<run_start> start = {};
  /// Of an awaited_signal: how long to wait once the run has the signal. From 1 ms to 365 days.
  std::chrono::milliseconds response_timeout = std::chrono::seconds{30};
  /// Of a command or a pool's call: the W3C headers. The handlers that follow pass them on, and get spans if the trace is sampled.
  std::string traceparent = {};
  std::string tracestate = {};
  /// Of a workflow's input: succeeds, and does nothing, if the key has a run with another input.
  bool join_existing = false;
};

/// The second argument of a handler for the events of a replicated actor.
struct event_info {
  std::optional<std::string> key = {};  ///< of the message whose handler published it
  std::chrono::sys_time<std::chrono::milliseconds> time = {};
  /// Unique in the cluster, and the same in every delivery: use it as an outside system's idempotency key.
  std::string id = {};
  std::uint32_t shard = 0;
  /// For a worker: grows whenever another process takes over the shard, also after a restore, so it can serve as a fencing token.
  /// For a task, it grows each time that a worker gets it.
  std::uint64_t epoch = 0;
  std::uint32_t attempt = 0;  ///< of a workflow's task, from 1 on; 0 for any other event
  std::string task = {};      ///< names that attempt for `serve_tasks`
  /// In its shard's stream; positions ascend with gaps. To resume after this event, follow from `position + 1`.
  std::uint64_t position = 0;
  /// Of a task: names its attempt for `task_heartbeat`, `complete_task` and `fail_task`, in any process and language.
  std::string token = {};
  std::string progress =
      {};  ///< of a task from `serve_tasks`: what the last heartbeat of an earlier attempt has reported
  /// The W3C headers for the worker's own spans, if the publishing handler was traced.
  std::string traceparent = {};
  std::string tracestate = {};
};

/// Settings of `cluster_access::follow`.
struct follow_options {
  /// The first position, or 0 for the oldest retained event. By default it begins with the next event.
  std::optional<std::uint64_t> from = {};
};

/// Settings of `cluster_access::consume`. docs/guides/workflow-tasks.md says what they mean for `serve_tasks`.
struct consumer_options {
  /// A new consumer skips the events from before the call. An existing one continues at its cursor.
  bool start_at_newest = false;
  /// The events of one shard that may be open at the worker, from 1 to 1,024. Above 1, only those with the same key stay
  /// in order. It helps a worker that responds later, through a response promise or `delegate`.
  std::size_t concurrency = 1;
  /// After this time with one event, the worker lets another take the shard. It counts from the worker's last response to
  /// an earlier event, so waiting in the mailbox is free. From 1 ms to 365 days.
  std::chrono::milliseconds handler_timeout = std::chrono::minutes{5};
  /// An event becomes a dead letter after this many attempts that failed, timed out or ended with their worker. Each is
  /// stored before it begins, which costs a write. 0: it is repeated for ever. Needs feature level 8.
  /// A worker that passes on a handle's `not_executed` uses no attempt.
  std::uint32_t attempts_max = 0;
  /// Only for `serve_tasks`: see task_options::queue.
  std::string queue = {};
};

namespace detail {
struct event_type {
  std::string name;
  caf::message (*decode)(std::string_view bytes, event_info info) = nullptr;  ///< empty if it fails
};
}  // namespace detail

/// What a command's sender waits for. See `wait_for`.
struct event_wait {
  std::vector<detail::event_type> types;
  std::chrono::milliseconds timeout = {};
  std::string idempotency_key = {};
  bool accepts_any_cause = false;
};

/// The event that has ended a wait.
struct awaited_event {
  caf::message content;  ///< the event and its event_info

  /// Returns null if the event has another type. The pointer is valid as long as this object.
  template <class Event>
  [[nodiscard]] const Event* get_if() const {
    return content.match_elements<Event, event_info>() ? &content.get_as<Event>(0) : nullptr;
  }
  [[nodiscard]] const event_info& info() const;
};

// The key-value store. Each write has a revision, one higher than the previous write's.

struct kv_item {
  std::string key;
  std::string value;
  std::int64_t revision = 0;  ///< of its last change
  std::int64_t version = 0;   ///< 1 when created, and one more with each change
};

struct kv_put {
  std::string key;
  std::string value;
  std::chrono::milliseconds ttl = {};  ///< the key is erased after this time; 0: never
  /// Rejected with "precondition_failed" unless the key has this revision. 0: unless it is absent.
  std::optional<std::int64_t> if_revision = {};
};
struct kv_written {
  std::int64_t revision = 0;
};

struct kv_get {
  std::string key;
};
struct kv_found {
  std::optional<kv_item> item;
  std::int64_t revision = 0;  ///< of the store
};

/// Lists keys in ascending order. For the next page, set `after` and `revision` from the response.
struct kv_list {
  std::string prefix;
  std::optional<std::string> after = {};
  std::uint32_t limit = 1000;  ///< 0: none; a page also ends at about 8 MiB
  std::int64_t revision = 0;   ///< reads the store as it was then; 0: now
};
struct kv_items {
  std::vector<kv_item> items;
  bool more = false;
  std::int64_t revision = 0;  ///< at which they were read
};

struct kv_erase {
  std::string key;
  bool prefix = false;  ///< erases all keys that start with `key`, which must not be empty
  bool all = false;     ///< erases all keys
};
struct kv_erased {
  std::int64_t count = 0;
  std::int64_t revision = 0;
};

/// Adds to a value in decimal digits. A missing key counts as 0.
struct kv_increment {
  std::string key;
  std::int64_t by = 1;
};
struct kv_number {
  std::int64_t value = 0;
  std::int64_t revision = 0;
};

/// It is ordered like a query, so the subscription covers the sender's later writes.
struct kv_subscribe {
  std::string key;
  bool prefix = false;         ///< covers all keys that start with `key`
  std::int64_t from = 0;       ///< the first revision; 0: the next one
  caf::actor subscriber = {};  ///< by default the sender
};
struct kv_change {
  kv_item item;  ///< if `erased`, only the key and the revision are set
  bool erased = false;
  std::optional<kv_item> previous = {};
};
/// The changes of one or more whole revisions.
struct kv_changes {
  std::uint64_t subscription = 0;
  std::vector<kv_change> changes = {};
};

using kv_actor =
    caf::typed_actor<caf::result<kv_written>(kv_put), caf::result<kv_found>(kv_get),
                     caf::result<kv_items>(kv_list), caf::result<kv_erased>(kv_erase),
                     caf::result<kv_number>(kv_increment), caf::result<subscription>(kv_subscribe)>;

// The log. Entries are numbered from 0.

struct log_record {
  std::uint64_t index = 0;
  std::string key;
  std::string value;
};

struct log_append {
  std::string key;
  std::string value;  ///< not empty
};
/// Discards the entries below an index. The response is the first index that is kept.
struct log_trim {
  std::uint64_t before = 0;
};
struct log_position {
  std::uint64_t index = 0;
};

struct log_read {
  std::optional<std::uint64_t> from = {};  ///< by default the first entry that is kept
  std::uint32_t limit = 100;               ///< 1 to 1,000; a page also ends at 1 MiB
  std::optional<std::string> key = {};     ///< only entries with this key
};
struct log_records {
  std::vector<log_record> records;
  std::uint64_t next = 0;  ///< the `from` of the next page
  std::uint64_t end = 0;   ///< the index of the next entry to be appended
};

struct log_subscribe {
  std::optional<std::uint64_t> from = {};  ///< by default the next entry
  std::optional<std::string> key = {};     ///< only entries with this key
  caf::actor subscriber = {};              ///< by default the sender
};
struct log_changes {
  std::uint64_t subscription = 0;
  std::vector<log_record> records = {};
};

using log_actor =
    caf::typed_actor<caf::result<log_position>(log_append), caf::result<log_position>(log_trim),
                     caf::result<log_records>(log_read), caf::result<subscription>(log_subscribe)>;

struct handle_operation;

namespace detail {
[[nodiscard]] std::vector<handle_operation> kv_operations();
[[nodiscard]] std::vector<handle_operation> log_operations();
}  // namespace detail

}  // namespace quorate

CAF_BEGIN_TYPE_ID_BLOCK(quorate_builtin, first_custom_type_id + 910)
CAF_ADD_TYPE_ID(quorate_builtin, (quorate::kv_put))
CAF_ADD_TYPE_ID(quorate_builtin, (quorate::kv_written))
CAF_ADD_TYPE_ID(quorate_builtin, (quorate::kv_get))
CAF_ADD_TYPE_ID(quorate_builtin, (quorate::kv_found))
CAF_ADD_TYPE_ID(quorate_builtin, (quorate::kv_list))
CAF_ADD_TYPE_ID(quorate_builtin, (quorate::kv_items))
CAF_ADD_TYPE_ID(quorate_builtin, (quorate::kv_erase))
CAF_ADD_TYPE_ID(quorate_builtin, (quorate::kv_erased))
CAF_ADD_TYPE_ID(quorate_builtin, (quorate::kv_increment))
CAF_ADD_TYPE_ID(quorate_builtin, (quorate::kv_number))
CAF_ADD_TYPE_ID(quorate_builtin, (quorate::kv_subscribe))
CAF_ADD_TYPE_ID(quorate_builtin, (quorate::kv_changes))
CAF_ADD_TYPE_ID(quorate_builtin, (quorate::log_append))
CAF_ADD_TYPE_ID(quorate_builtin, (quorate::log_position))
CAF_ADD_TYPE_ID(quorate_builtin, (quorate::log_read))
CAF_ADD_TYPE_ID(quorate_builtin, (quorate::log_records))
CAF_ADD_TYPE_ID(quorate_builtin, (quorate::log_trim))
CAF_ADD_TYPE_ID(quorate_builtin, (quorate::log_subscribe))
CAF_ADD_TYPE_ID(quorate_builtin, (quorate::log_changes))
CAF_ADD_TYPE_ID(quorate_builtin, (quorate::subscription))
CAF_ADD_TYPE_ID(quorate_builtin, (quorate::subscription_ended))
CAF_ADD_TYPE_ID(quorate_builtin, (quorate::request_options))
CAF_ADD_TYPE_ID(quorate_builtin, (quorate::event_info))
CAF_ADD_TYPE_ID(quorate_builtin, (quorate::event_wait))
CAF_ADD_TYPE_ID(quorate_builtin, (quorate::awaited_event))
CAF_ADD_TYPE_ID(quorate_builtin, (quorate::broadcast_result))
CAF_END_TYPE_ID_BLOCK(quorate_builtin)

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(quorate::kv_put)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(quorate::kv_written)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(quorate::kv_get)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(quorate::kv_found)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(quorate::kv_list)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(quorate::kv_items)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(quorate::kv_erase)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(quorate::kv_erased)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(quorate::kv_increment)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(quorate::kv_number)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(quorate::kv_subscribe)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(quorate::kv_changes)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(quorate::log_append)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(quorate::log_position)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(quorate::log_read)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(quorate::log_records)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(quorate::log_trim)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(quorate::log_subscribe)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(quorate::log_changes)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(quorate::subscription)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(quorate::subscription_ended)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(quorate::request_options)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(quorate::event_info)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(quorate::event_wait)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(quorate::awaited_event)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(quorate::broadcast_result)
