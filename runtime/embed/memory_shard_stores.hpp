// SPDX-License-Identifier: BSD-3-Clause
// The shard stores of a node in a local cluster.
#pragma once

#include "actors/memory/memory_store.hpp"
#include "runtime/shards/shard_stores.hpp"

#include <map>
#include <mutex>

namespace quorate {

/// Outlives the node's crashes, as a disk would. A store that is set aside is dropped, since it could not be inspected.
class memory_shard_stores final : public shard_stores {
public:
  [[nodiscard]] opened open(const shards::Shard& row) override {
    const std::lock_guard lock{mutex_};
    auto& found = stores_[group_id{row.group()}];
    if (!found) {
      found = std::make_shared<clonable_store>();
      found->flush_at_once(true);
    }
    return std::shared_ptr<store>{found};
  }
  [[nodiscard]] std::shared_ptr<store> find(group_id group) const override {
    const std::lock_guard lock{mutex_};
    const auto found = stores_.find(group);
    return found == stores_.end() ? nullptr : found->second;
  }
  [[nodiscard]] status erase(group_id group, bool /*set_aside*/) override {
    const std::lock_guard lock{mutex_};
    stores_.erase(group);
    return std::nullopt;
  }

  /// Takes every store back to its last flush. \pre the node is down
  void crash() {
    const std::lock_guard lock{mutex_};
    for (const auto& [group, one] : stores_)
      one->crash();
  }
  /// \pre the node is down
  void flush() {
    const std::lock_guard lock{mutex_};
    for (const auto& [group, one] : stores_)
      one->flush();
  }

private:
  /// Lets `clone` take a view on its own thread while the parent's replica writes.
  class clonable_store final : public memory_store {
  public:
    [[nodiscard]] status write(const store_batch& changes, log_index index) override {
      const std::lock_guard lock{changing_};
      return memory_store::write(changes, index);
    }
    [[nodiscard]] status take_other(log_index index) override {
      const std::lock_guard lock{changing_};
      return memory_store::take_other(index);
    }
    [[nodiscard]] std::shared_ptr<const store_view> view() const override {
      const std::lock_guard lock{changing_};
      return memory_store::view();
    }

  private:
    mutable std::mutex changing_;
  };

  mutable std::mutex mutex_;
  std::map<group_id, std::shared_ptr<memory_store>> stores_;
};

}  // namespace quorate
