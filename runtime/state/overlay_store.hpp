// SPDX-License-Identifier: BSD-3-Clause
// A store whose writes stay in memory, on top of one that is only read.
#pragma once

#include "runtime/state/machine_view.hpp"

namespace quorate {

/// Lets offline commands replay the log without changing the state on disk. Memory grows with the writes that
/// the node had not flushed.
class overlay_store final : public store {
public:
  explicit overlay_store(std::shared_ptr<const store_view> base)
      : top_(std::make_shared<layer>(std::move(base))) {}

  /// Forgets all writes, and lies on `base` from now on. With null it holds no view, and must not be used until the next call.
  void rebase(std::shared_ptr<const store_view> base) {
    top_ = base ? std::make_shared<layer>(std::move(base)) : nullptr;
  }

  [[nodiscard]] std::optional<std::string> get(std::string_view key) const override {
    return top_->rows.get(key);
  }
  void scan(std::string_view from, std::string_view to,
            const std::function<bool(std::string_view, std::string_view)>& pair) const override {
    top_->rows.scan(from, to, pair);
  }
  [[nodiscard]] std::optional<std::pair<std::string, std::string>>
  last(std::string_view from, std::string_view upto) const override {
    return top_->rows.last(from, upto);
  }
  [[nodiscard]] std::shared_ptr<const store_view> view() const override { return {top_, &top_->rows}; }

  [[nodiscard]] status write(const store_batch& changes, log_index index) override;
  void start_flush() override {}
  [[nodiscard]] std::optional<log_index> flushed() const override { return std::nullopt; }
  [[nodiscard]] begun begin_other() override { return read_only(); }
  [[nodiscard]] status take_other(log_index /*index*/) override { return read_only(); }
  [[nodiscard]] status keep_copy(const std::string& /*name*/) override { return read_only(); }

private:
  struct layer {
    explicit layer(std::shared_ptr<const store_view> base) : below(std::move(base)), rows(below.get()) {
      rows.allow_concurrent_reads();
    }
    std::shared_ptr<const store_view> below;
    batch_state rows;
  };

  [[nodiscard]] static failure read_only() { return {errc::io_failed, "the state is open read-only"}; }

  std::shared_ptr<layer> top_;
};

}  // namespace quorate
