// SPDX-License-Identifier: BSD-3-Clause
// Writes a node's state as an etcd database, on a thread of its own.
#include "actors/storage_failure.hpp"
#include "runtime/etcd/files/export.hpp"
#include "runtime/etcd/node/etcd_database.hpp"
#include "runtime/machines/kv/reading.hpp"
#include "runtime/replica/executor.hpp"

#include <condition_variable>
#include <thread>

namespace quorate {

namespace {

/// The writer waits while the reader has not taken `buffer_bytes`.
class export_job {
public:
  export_job(std::shared_ptr<const store_view> state, etcd_files::export_options options,
             std::shared_ptr<void> ticket)
      : ticket_(std::move(ticket)), state_(std::move(state)), options_(std::move(options)),
        thread_([this](const std::stop_token& stop) { run(stop); }) {}

  /// Returns whether more follows.
  bool take(std::string& piece) {
    const std::lock_guard lock{mutex_};
    if (!fault_.empty())
      throw std::runtime_error{"The snapshot cannot be written: " + fault_};
    if (finished_ || buffer_.size() >= buffer_bytes / 8)
      piece = std::exchange(buffer_, {});
    taken_.notify_one();
    return !finished_;
  }

private:
  static constexpr std::size_t buffer_bytes = 2U << 20;
  struct cancelled {};

  void run(const std::stop_token& stop) {
    std::string fault;
    const storage_failure_scope scope{[&fault](const std::string& why) { fault = why; }};
    options_.check_cancelled = [&stop] {
      if (stop.stop_requested())
        throw cancelled{};
    };
    try {
      etcd_files::export_database(*state_, options_, [&](std::string_view bytes) {
        std::unique_lock lock{mutex_};
        if (!taken_.wait(lock, stop, [this] { return buffer_.size() < buffer_bytes; }))
          throw cancelled{};
        buffer_ += bytes;
      });
    } catch (const cancelled&) {
      return;
    } catch (const storage_failure&) {
      fault = "the state cannot be read: " + fault;
    } catch (const std::runtime_error& why) {
      fault = why.what();
    }
    const std::lock_guard lock{mutex_};
    fault_ = fault;
    finished_ = true;
  }

  const std::shared_ptr<void> ticket_;
  const std::shared_ptr<const store_view> state_;
  etcd_files::export_options options_;
  std::mutex mutex_;  ///< guards what follows
  std::condition_variable_any taken_;
  std::string buffer_;
  std::string fault_;
  bool finished_ = false;
  std::jthread thread_;  ///< last, because it uses the other members
};

}  // namespace

std::function<bool(std::string&)> begin_etcd_backup(const node_storage& storage, std::string_view machine,
                                                    std::shared_ptr<void> ticket, wire::SnapshotHead& head) {
  auto state = storage.state->view();
  etcd_files::export_options options{.store = {is_services_machine(machine)}};
  options.next =
      decode_applied_point(state->get(store_keys::applied).value_or("")).value_or(applied_point{}).next;
  options.sorting.directory = storage.disk->path();
  options.sorting.reserve_bytes = storage.state->space().reserve;
  head.set_revision(kvs::head_of(*options.store.rows_in(*state)).revision);
  return std::bind_front(&export_job::take, std::make_shared<export_job>(std::move(state), std::move(options),
                                                                         std::move(ticket)));
}

}  // namespace quorate
