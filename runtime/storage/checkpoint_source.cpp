// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/storage/checkpoint_source.hpp"

#include "runtime/storage/file_list.hpp"

#include <algorithm>
#include <fstream>
#include <future>

namespace quorate {

namespace {

class checkpoint_source final : public file_source {
public:
  explicit checkpoint_source(checkpoint_setup setup) : setup_(std::move(setup)) {
    // Within one session, a file's name stands for its contents. A database's ID would survive a rollback of its disk.
    setup_.database->db().GetDbSessionId(description_).PermitUncheckedError();
    description_.insert(0, file_stream_format());
  }
  ~checkpoint_source() override {
    if (!checkpoint_.valid())
      return;
    checkpoint_.wait();
    std::error_code ignored;
    std::filesystem::remove_all(setup_.folder, ignored);
  }
  checkpoint_source(const checkpoint_source&) = delete;
  checkpoint_source& operator=(const checkpoint_source&) = delete;

  [[nodiscard]] std::string description() const override { return description_; }

  void begin(std::string_view held) override {
    held_ = decode_file_list(held).value_or(file_list{});
    unsent_.reset();
    file_.close();
    // The checkpoint waits for a flush, during which the receiver must keep hearing from this node.
    if (!checkpoint_.valid())
      checkpoint_ = std::async(std::launch::async, [this] { return create(); });
  }

  bool read(std::string& out, std::size_t bytes) override {
    if (!unsent_) {
      if (is_ready())
        list_files(out);
      return true;
    }
    if (unsent_->empty())
      return false;
    auto& next = unsent_->back();
    if (!file_.is_open()) {
      file_.open(setup_.folder / next.name, std::ios::binary);
      file_.seekg(static_cast<std::streamoff>(next.from));
    }
    const auto count = std::min<std::uint64_t>(bytes, next.size - next.from);
    const auto before = out.size();
    out.resize(before + count);
    if (!file_.read(out.data() + before, static_cast<std::streamsize>(count))) {
      out.resize(before);
      return false;
    }
    next.from += count;
    if (next.from == next.size) {
      file_.close();
      unsent_->pop_back();
    }
    return true;
  }

private:
  struct checkpoint {
    file_list files;  ///< empty after an error
    std::uint64_t pins = 0;
  };

  [[nodiscard]] checkpoint create() const try {
    std::filesystem::create_directories(setup_.folder.parent_path());
    setup_.before_flush();
    if (!setup_.database->create_checkpoint(setup_.folder).ok())
      return {};
    checkpoint made{{}, *setup_.pins};
    for (const auto& entry : std::filesystem::directory_iterator{setup_.folder})
      if (auto name = entry.path().filename().string(); is_data_file(name) || is_manifest(name))
        made.files.push_back({std::move(name), entry.file_size()});
    std::ranges::sort(made.files, {}, &listed_file::name);
    return made;
  } catch (const std::filesystem::filesystem_error&) {
    return {};
  }

  [[nodiscard]] bool is_ready() const {
    return checkpoint_.wait_for(duration{0}) == std::future_status::ready &&
           (checkpoint_.get().pins % 2 == 0 || checkpoint_.get().pins != *setup_.pins);
  }

  void list_files(std::string& out) {
    auto files = checkpoint_.get().files;
    for (auto& file : files)
      if (const auto held = std::ranges::lower_bound(held_, file.name, {}, &listed_file::name);
          held != held_.end() && held->name == file.name && held->size == file.size)
        file.from = held->from;
    out += encode(files);
    unsent_.emplace(files.rbegin(), files.rend());
  }

  const checkpoint_setup setup_;
  std::string description_;
  std::shared_future<checkpoint> checkpoint_;
  file_list held_;
  std::optional<file_list> unsent_;  ///< the next file last; nothing until the list is sent
  std::ifstream file_;
};

}  // namespace

std::shared_ptr<file_source> make_checkpoint_source(checkpoint_setup setup) {
  return std::make_shared<checkpoint_source>(std::move(setup));
}

}  // namespace quorate
