// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/storage/rocks_transfers.hpp"

#include "runtime/storage/checkpoint_source.hpp"
#include "runtime/storage/rocks_other.hpp"

namespace quorate {

void rocks_transfers::remove_leftovers() const {
  std::error_code ignored;
  std::filesystem::remove_all(incoming(), ignored);
  std::filesystem::remove_all(outgoing(), ignored);
}

status rocks_transfers::find_staged_rows(const rocks_database& database, char generation) {
  if (keeps_staged_ <= duration{0})
    return std::nullopt;
  return generation_reader{database, generation, nullptr}.try_scan({}, {}, [&](auto, auto) {
    is_staging_ = true;
    return false;
  });
}

store::begun rocks_transfers::stage_rows(const std::shared_ptr<rocks_database>& database, char generation,
                                         const std::shared_ptr<std::mutex>& order, std::uint64_t floor) {
  const auto folder = incoming() / std::to_string(++folders_);
  std::error_code error;
  std::filesystem::create_directories(folder, error);
  if (error)
    return failure{error == std::errc::no_space_on_device ? errc::disk_full : errc::io_failed,
                   folder.string() + " cannot be created: " + error.message()};
  // A node that receives a snapshot serves no requests and waits for flushes, so pacing would only delay it.
  pacer_->watch(nullptr);
  is_staging_ = true;
  std::shared_ptr<other_state> staged =
      std::make_shared<rocks_other>(database, generation, order, folder, floor);
  staged_ = staged;
  unused_since_.reset();
  return staged;
}

bool rocks_transfers::is_abandoned() const {
  if (!is_staging_ || !staged_.expired())
    return false;
  const auto now = std::chrono::steady_clock::now();
  unused_since_ = unused_since_.value_or(now);
  return now - *unused_since_ >= keeps_staged_;
}

std::shared_ptr<file_source> rocks_transfers::send_files(const std::shared_ptr<rocks_database>& database) {
  return make_checkpoint_source({database, outgoing() / std::to_string(++folders_), pins_,
                                 [pacer = pacer_] { pacer->watch(nullptr); }});
}

void rocks_transfers::discard_received_files() const {
  std::error_code ignored;
  std::filesystem::remove_all(arriving(), ignored);
}

status rocks_transfers::keep_copy(rocks_database& database, const std::string& name) const {
  pacer_->watch(nullptr);  // The copy waits for a flush. The next flush resumes the pacing.
  const auto folder = directory_.parent_path() / (copy_prefix_ + name);
  const auto s = database.create_checkpoint(folder);
  return s.ok() ? std::nullopt
                : status{failure{errc::io_failed, folder.string() + " cannot be created: " + s.ToString()}};
}

}  // namespace quorate
