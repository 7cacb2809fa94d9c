// SPDX-License-Identifier: BSD-3-Clause
// Puts a transaction of the key-value store together.
#pragma once

#include "runtime/machines/kv/kv.pb.h"
#include "runtime/machines/kv/reading.hpp"

#include <stdexcept>
#include <string>

namespace quorate {

/// What is compared must hold, then everything else is executed in order; else nothing is. For more see Txn in kv.proto.
///
///   store.commit(kv_txn{}.absent("owner").put("owner", "me", lease).get("greeting"));
class kv_txn {
public:
  kv_txn& absent(std::string key) { return compare(std::move(key), kvs::msg::Compare::EQUAL); }
  kv_txn& present(std::string key) { return compare(std::move(key), kvs::msg::Compare::GREATER); }
  kv_txn& equals(std::string key, std::string value) {
    auto& c = *txn_.add_compare();
    c.set_key(std::move(key));
    c.set_target(kvs::msg::Compare::VALUE);
    c.set_value(std::move(value));
    return *this;
  }
  /// Its last change is that revision; 0: it is not there.
  kv_txn& unchanged(std::string key, std::int64_t revision) {
    auto& c = *txn_.add_compare();
    c.set_key(std::move(key));
    c.set_target(kvs::msg::Compare::MOD);
    c.set_mod_revision(revision);
    return *this;
  }

  /// The key was created at this revision. With a lock's key and token, the transaction runs only while the lock is held.
  kv_txn& created_at(std::string key, std::int64_t revision) {
    auto& c = *txn_.add_compare();
    c.set_key(std::move(key));
    c.set_target(kvs::msg::Compare::CREATE);
    c.set_create_revision(revision);
    return *this;
  }

  kv_txn& put(std::string key, std::string value, std::int64_t lease = 0) {
    auto& put = *txn_.add_success()->mutable_put();
    put.set_key(std::move(key));
    put.set_value(std::move(value));
    put.set_lease(lease);
    return *this;
  }
  kv_txn& get(std::string key) {
    txn_.add_success()->mutable_range()->set_key(std::move(key));
    return *this;
  }
  kv_txn& erase(std::string key) {
    txn_.add_success()->mutable_delete_range()->set_key(std::move(key));
    return *this;
  }
  /// All keys that begin so; a million at the most. Throws std::invalid_argument if the prefix is empty.
  kv_txn& erase_all(const std::string& prefix) {
    if (prefix.empty())
      throw std::invalid_argument{"kv_txn::erase_all needs a prefix that is not empty"};
    auto& range = *txn_.add_success()->mutable_delete_range();
    kvs::key_range::under(prefix).name(range);
    return *this;
  }

  [[nodiscard]] operator const kvs::msg::Txn&() const { return txn_; }

private:
  kv_txn& compare(std::string key, kvs::msg::Compare::Result result) {
    auto& c = *txn_.add_compare();
    c.set_key(std::move(key));
    c.set_target(kvs::msg::Compare::VERSION);
    c.set_result(result);
    return *this;
  }

  kvs::msg::Txn txn_;
};

}  // namespace quorate
