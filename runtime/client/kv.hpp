// SPDX-License-Identifier: BSD-3-Clause
// The key-value store of a cluster that runs in other processes.
#pragma once

#include "runtime/client/client.hpp"
#include "runtime/client/kv_transport.hpp"
#include "runtime/machines/kv/kv.pb.h"

#include <chrono>
#include <map>
#include <memory>
#include <optional>
#include <stdexcept>
#include <string>
#include <vector>

namespace quorate {

/// Follows changes of keys, at whichever node is there.
/// Invariant: each change of the range behind the beginning is told once, in order, all of a revision together.
class kv_watch {
public:
  struct events {
    errc code =
        errc::ok;  ///< else the watch has ended; kv::watch and kv::watch_all pass that to their `ended`
    std::string why = {};  ///< one sentence where code is not ok
    std::int64_t revision = 0;
    std::vector<kvs::msg::Event> list = {};
    std::uint32_t shard = 0;  ///< in which `revision` counts; set only by keyspace_watch
  };
  /// Runs on a thread of the client: see client::follow.
  using callback = std::function<void(const events&)>;
  /// The same, once, if the watch ends by itself: with compacted if some of what it had to tell is forgotten.
  using end_callback = std::function<void(const failure&)>;

  /// `through` outlives it. See kv::watch. Waits for an answer where it is to begin now; not from a callback.
  kv_watch(client& through, const kvs::msg::Range& range, callback told);
  /// In a keyspace it always waits, and ends with cross_shard unless the range lies in one shard.
  kv_watch(const kv_transport& through, const kvs::msg::Range& range, callback told);
  ~kv_watch();
  kv_watch(const kv_watch&) = delete;
  kv_watch& operator=(const kv_watch&) = delete;

private:
  client& client_;
  std::uint64_t stream_ = 0;
};

/// Follows the changes of a range in all shards of a keyspace, with one stream per shard and no thread of its own.
/// A shard without a majority is waited for, while the others go on.
/// Invariant: each change after the first cursor is delivered once, in its shard's order, with the rest of its revision. The cursor
/// that comes with a call covers exactly that call and the earlier ones.
class keyspace_watch {
public:
  /// Calls never overlap. They run on a thread of the client (see client::follow), except that the first cursor or an early error
  /// may come before the constructor returns. An empty list only reports the cursor: at the start, and when keys outside the
  /// range have changed. An error ends the watch of all shards. The cursor is valid during the call.
  using callback = std::function<void(const kv_watch::events&, const keyspace_cursor&)>;

  /// See kv::watch_all. Waits for the keyspace's description; not from a callback.
  keyspace_watch(const kv_transport& through, const kvs::msg::Range& range, callback told,
                 keyspace_cursor from);
  /// Waits for a running callback, unless it is called from there. No call follows.
  ~keyspace_watch();
  keyspace_watch(const keyspace_watch&) = delete;
  keyspace_watch& operator=(const keyspace_watch&) = delete;

private:
  class streams;
  std::shared_ptr<streams> streams_;
};

/// Requests are those of runtime/machines/kv/kv.proto, filled in; the functions below do it for the usual ones. Each takes a callback,
/// which is called once, by the client's deadline, on a thread of the client (see client::submit); without one it waits.
///
///   quorate::client c{{.cluster = "demo", .nodes = {{"127.0.0.1", 7101}}}};
///   quorate::kv store{c};
///   store.put("greeting", "hello").value();  // throws if it has failed
///   if (const auto found = store.get("greeting"); found.ok() && found.value().entries_size() == 1) …
class kv {
public:
  template <class Value>
  class [[nodiscard]] answer {
  public:
    answer() = default;
    answer(errc result, std::string cause, Value value)
        : code(result), why(std::move(cause)), value_(std::move(value)) {}

    [[nodiscard]] bool ok() const { return code == errc::ok; }
    /// Throws std::runtime_error with `why` unless the request has succeeded.
    template <class Self>
    auto&& value(this Self&& self) {
      if (!self.ok())
        throw std::runtime_error{self.why};
      return std::forward<Self>(self).value_;
    }

    errc code = errc::ok;
    std::string why;  ///< one sentence where code is not ok

  private:
    Value value_;
  };
  template <class Value>
  using callback = std::function<void(answer<Value>)>;

  struct put_options {
    std::int64_t lease = 0;           ///< the key ends with it
    std::chrono::milliseconds ttl{};  ///< the key ends by itself; 0: it does not
    std::string content_type = {};
  };

  /// `through` outlives it.
  explicit kv(client& through) : transport_(through) {}
  /// The store of a keyspace, or of one of its shards. A transaction, a deletion of a range and a watch need
  /// keys with one routing key; a lease needs a key. A range over several shards is merged, each at
  /// its own revision.
  explicit kv(keyspace_client keyspace) : transport_(std::move(keyspace)) {}

  /// Any command, and any query; a query sees everything that was acknowledged before it.
  void execute(const kvs::msg::Command& command, callback<kvs::msg::Answer> done);
  [[nodiscard]] answer<kvs::msg::Answer> execute(const kvs::msg::Command& command);
  void read(const kvs::msg::Range& range, callback<kvs::msg::RangeAnswer> done);
  [[nodiscard]] answer<kvs::msg::RangeAnswer> read(const kvs::msg::Range& range);

  answer<kvs::msg::Answer> put(std::string_view key, std::string_view value, const put_options& how);
  answer<kvs::msg::Answer> put(std::string_view key, std::string_view value) {
    return put(key, value, put_options{});
  }
  [[nodiscard]] answer<kvs::msg::RangeAnswer> get(std::string_view key);
  /// All keys that begin so, in order.
  [[nodiscard]] answer<kvs::msg::RangeAnswer> list(std::string_view prefix);
  answer<kvs::msg::Answer> del(std::string_view key);

  /// The same for those who want no more than values, and for whom it is an error that nobody answers: then std::runtime_error is thrown.
  [[nodiscard]] std::optional<std::string> value(std::string_view key);
  /// By what stands behind the prefix.
  [[nodiscard]] std::map<std::string, std::string> values(std::string_view prefix);

  /// A transaction that only reads is sent as a linearizable query.
  [[nodiscard]] answer<kvs::msg::Answer> txn(const kvs::msg::Txn& txn);
  /// Waits until it is known what has become of it: see client::settle, also for the codes.
  [[nodiscard]] answer<kvs::msg::Answer> settle(const kvs::msg::Txn& txn);
  /// The same; throws std::runtime_error where there is no answer.
  kvs::msg::TxnAnswer commit(const kvs::msg::Txn& txn);
  /// A lease with a number that nobody has.
  [[nodiscard]] answer<kvs::msg::Answer> grant(std::chrono::milliseconds ttl);
  /// Once; the answer's ttl_ms is 0 where the lease has ended.
  answer<kvs::msg::Answer> keep_alive(std::int64_t lease);
  answer<kvs::msg::Answer> revoke(std::int64_t lease);
  /// The same in a keyspace, where a lease holds only keys with the routing key of `key`. That key need not exist, but the user
  /// must be allowed to write it. Outside keyspaces it is ignored.
  [[nodiscard]] answer<kvs::msg::Answer> grant(std::chrono::milliseconds ttl, std::string_view key);
  answer<kvs::msg::Answer> keep_alive(std::int64_t lease, std::string_view key);
  answer<kvs::msg::Answer> revoke(std::int64_t lease, std::string_view key);

  /// Changes of the keys in a range, as long as the result lives: from `range.revision` on, or, where that is 0, from now on.
  [[nodiscard]] std::unique_ptr<kv_watch> watch(const kvs::msg::Range& range, kv_watch::callback told,
                                                kv_watch::end_callback ended);
  /// The same for all keys that begin so, from now on.
  [[nodiscard]] std::unique_ptr<kv_watch> watch(std::string_view prefix, kv_watch::callback told,
                                                kv_watch::end_callback ended);
  /// The newest revision of every shard of the keyspace. It needs a majority of each, and permission to read `prefix`.
  /// A list that is read afterwards and a `watch_all` from this cursor together miss no change.
  [[nodiscard]] answer<keyspace_cursor> cursor(std::string_view prefix);
  /// Changes of the keys with `prefix` in all shards of the keyspace, as long as the result lives: after `from`, or from now on if
  /// that is empty. Ends with compacted if a shard no longer has its position, and with no_such_keyspace if the keyspace is dropped
  /// or `from` belongs to another one. Outside a keyspace and on a single shard, both functions fail with invalid_command.
  [[nodiscard]] std::unique_ptr<keyspace_watch> watch_all(std::string_view prefix,
                                                          keyspace_watch::callback told,
                                                          kv_watch::end_callback ended,
                                                          keyspace_cursor from = {});
  /// All keys that begin so.
  [[nodiscard]] static kvs::msg::Range under(std::string_view prefix);

private:
  /// Has all of the answer, also where only a part was remembered.
  void finish(const std::string& command, const client::answer& a, callback<kvs::msg::Answer> done);

  [[nodiscard]] kvs::msg::Command lease_command(std::string_view key) const;

  kv_transport transport_;
};

}  // namespace quorate
