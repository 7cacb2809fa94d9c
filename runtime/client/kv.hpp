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
#include <string>
#include <vector>

namespace quorate {

/// Follows changes of keys, at whichever node is there.
/// Invariant: each change of the range behind the beginning is told once, in order, all of a revision together.
class kv_watch {
public:
  struct events {
    errc code =
        errc::ok;  ///< else the watch has ended: compacted where some of what it had to tell is forgotten
    std::string why = {};  ///< one sentence where code is not ok
    std::int64_t revision = 0;
    std::vector<kvs::msg::Event> list = {};
  };
  /// Runs on a thread of the client: see client::follow.
  using callback = std::function<void(const events&)>;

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

/// Requests are those of runtime/machines/kv/kv.proto, filled in; the functions below do it for the usual ones. Each takes a callback,
/// which is called once, by the client's deadline, on a thread of the client (see client::submit); without one it waits.
///
///   quorate::client c{{.cluster = "demo", .nodes = {{"127.0.0.1", 7101}}}};
///   quorate::kv store{c};
///   store.put("greeting", "hello");
///   if (const auto found = store.get("greeting"); found.ok() && found.value.entries_size() == 1) …
class kv {
public:
  template <class Value>
  struct answer {
    errc code = errc::ok;
    std::string why;  ///< one sentence where code is not ok
    Value value;
    [[nodiscard]] bool ok() const { return code == errc::ok; }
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
  /// keys with one routing key; leases fail with cross_shard. A range over several shards is merged, each at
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

  /// Changes of the keys in a range, as long as the result lives: from `range.revision` on, or, where that is 0, from now on.
  [[nodiscard]] std::unique_ptr<kv_watch> watch(const kvs::msg::Range& range, kv_watch::callback told);
  /// The same for all keys that begin so, from now on.
  [[nodiscard]] std::unique_ptr<kv_watch> watch(std::string_view prefix, kv_watch::callback told);
  /// All keys that begin so.
  [[nodiscard]] static kvs::msg::Range under(std::string_view prefix);

private:
  /// Has all of the answer, also where only a part was remembered.
  void finish(const std::string& command, const client::answer& a, callback<kvs::msg::Answer> done);

  kv_transport transport_;
};

}  // namespace quorate
