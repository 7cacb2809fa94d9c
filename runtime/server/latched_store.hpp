// SPDX-License-Identifier: BSD-3-Clause
// A store that refuses changes once its node has failed.
#pragma once

#include "actors/disk_backed.hpp"
#include "actors/store.hpp"
#include "actors/time_counts.hpp"
#include "runtime/server/failure_latch.hpp"

namespace quorate {

/// A state machine may catch the exception of a failed read and return a wrong result. A replica writes each batch before
/// it replies, so refusing that write keeps the result off the disk and away from clients.
class latched_store final : public store, public disk_backed {
public:
  /// Both must outlive it.
  latched_store(store& inner, const failure_latch& latch)
      : inner_(inner), disk_(disk_backed::of(inner)), latch_(latch) {}

  [[nodiscard]] status write(const store_batch& changes, log_index index) override {
    const auto began = std::chrono::steady_clock::now();
    auto failed = latch_.is_set() ? refusal() : inner_.write(changes, index);
    write_times_.add(std::chrono::steady_clock::now() - began);
    return failed;
  }
  [[nodiscard]] const shared_time_counts& write_times() const { return write_times_; }
  [[nodiscard]] status take_other(log_index index) override {
    return latch_.is_set() ? refusal() : inner_.take_other(index);
  }

  [[nodiscard]] std::optional<std::string> get(std::string_view key) const override {
    return inner_.get(key);
  }
  [[nodiscard]] std::vector<std::optional<std::string>>
  get_many(std::span<const std::string> keys) const override {
    return inner_.get_many(keys);
  }
  void scan(std::string_view from, std::string_view to,
            const std::function<bool(std::string_view, std::string_view)>& pair) const override {
    inner_.scan(from, to, pair);
  }
  [[nodiscard]] std::optional<std::pair<std::string, std::string>>
  last(std::string_view from, std::string_view upto) const override {
    return inner_.last(from, upto);
  }
  [[nodiscard]] std::shared_ptr<const store_view> view() const override { return inner_.view(); }
  void start_flush() override { inner_.start_flush(); }
  [[nodiscard]] flush_advice advise_flush() const override { return inner_.advise_flush(); }
  [[nodiscard]] std::optional<log_index> flushed() const override { return inner_.flushed(); }
  [[nodiscard]] begun begin_other() override { return inner_.begin_other(); }
  [[nodiscard]] status keep_copy(const std::string& name) override { return inner_.keep_copy(name); }

  [[nodiscard]] disk_space space() const override {
    return disk_ != nullptr ? disk_->space() : disk_space{.free = INT64_MAX, .journal_free = INT64_MAX};
  }
  [[nodiscard]] state_size size() const override { return disk_ != nullptr ? disk_->size() : state_size{}; }
  [[nodiscard]] bool may_stall() const override { return disk_ != nullptr && disk_->may_stall(); }
  void pin_view(const std::shared_ptr<const store_view>& view) override {
    if (disk_ != nullptr)
      disk_->pin_view(view);
  }
  [[nodiscard]] std::shared_ptr<file_source> offer_files() override {
    return disk_ != nullptr ? disk_->offer_files() : nullptr;
  }
  [[nodiscard]] std::shared_ptr<file_sink> expect_files(std::uint64_t floor) override {
    return disk_ != nullptr ? disk_->expect_files(floor) : nullptr;
  }
  [[nodiscard]] bool take_files() override {
    return disk_ != nullptr && !latch_.is_set() && disk_->take_files();
  }
  [[nodiscard]] begun resume_other(std::uint64_t floor) override {
    return disk_ != nullptr ? disk_->resume_other(floor) : inner_.begin_other();
  }

private:
  [[nodiscard]] static status refusal() { return failure{errc::io_failed, "the node has failed"}; }

  store& inner_;
  disk_backed* disk_;
  const failure_latch& latch_;
  shared_time_counts write_times_;
};

}  // namespace quorate
