// SPDX-License-Identifier: BSD-3-Clause
// A journal and stores in memory that count their use. Their own allocations are ignored, since real nodes use other storage.
#pragma once

#include "actors/memory/memory_journal.hpp"
#include "actors/memory/memory_store.hpp"
#include "runtime/shards/shard_stores.hpp"
#include "tests/cost/allocations.hpp"
#include "tests/cost/counts.hpp"

namespace quorate::testing::cost {

class counted_journal final : public memory_journal {
public:
  explicit counted_journal(counts& work) : work_(work) {}

  [[nodiscard]] status commit(std::vector<journal_op> ops, bool sync) override {
    const allocation_scope ignored{nullptr};
    work_.journal_records += ops.size();
    ++work_.journal_commits;
    work_.journal_syncs += sync ? 1 : 0;
    return memory_journal::commit(std::move(ops), sync);
  }

private:
  counts& work_;
};

class counted_store final : public memory_store {
public:
  using visitor = std::function<bool(std::string_view, std::string_view)>;
  using row = std::pair<std::string, std::string>;

  explicit counted_store(counts& work) : work_(work) { flush_at_once(true); }

  [[nodiscard]] std::optional<std::string> get(std::string_view key) const override {
    const auto ignored = begin_read();
    return memory_store::get(key);
  }
  void scan(std::string_view from, std::string_view to, const visitor& visit) const override {
    const auto ignored = begin_read();
    memory_store::scan(from, to, [&](std::string_view key, std::string_view value) {
      const allocation_scope counted{&work_.allocations};
      ++work_.rows_read;
      return visit(key, value);
    });
  }
  [[nodiscard]] std::optional<row> last(std::string_view from, std::string_view upto) const override {
    const auto ignored = begin_read();
    return memory_store::last(from, upto);
  }
  [[nodiscard]] status write(const store_batch& changes, log_index index) override {
    const allocation_scope ignored{nullptr};
    work_.rows_written += changes.ops().size();
    return memory_store::write(changes, index);
  }
  /// A copy shares the rows until they change, and counts its reads like the original.
  [[nodiscard]] std::shared_ptr<const store_view> view() const override {
    const allocation_scope ignored{nullptr};
    return std::make_shared<counted_store>(*this);
  }

private:
  [[nodiscard]] allocation_scope begin_read() const {
    ++work_.rows_read;
    return allocation_scope{nullptr};
  }

  counts& work_;
};

class counted_shard_stores final : public shard_stores {
public:
  explicit counted_shard_stores(counts& work) : work_(work) {}

  [[nodiscard]] opened open(const shards::Shard& row) override {
    return stores_.emplace(group_id{row.group()}, std::make_shared<counted_store>(work_)).first->second;
  }
  [[nodiscard]] std::shared_ptr<store> find(group_id group) const override {
    return stores_.contains(group) ? stores_.at(group) : nullptr;
  }
  [[nodiscard]] status erase(group_id group, bool /*set_aside*/) override {
    stores_.erase(group);
    return std::nullopt;
  }

private:
  counts& work_;
  std::map<group_id, std::shared_ptr<store>> stores_;
};

}  // namespace quorate::testing::cost
