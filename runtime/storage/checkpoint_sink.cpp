// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/storage/checkpoint_sink.hpp"

#include "actors/bytes.hpp"
#include "runtime/storage/durable_files.hpp"
#include "runtime/storage/file_list.hpp"
#include "runtime/storage/rocks_store.hpp"

#include <fcntl.h>

#include <algorithm>
#include <future>

namespace quorate {

namespace {

constexpr std::string_view origin_file = "ORIGIN";
/// A file goes to the disk in such steps, so that no sync of the journal waits behind all of it.
constexpr std::uint64_t writeback_bytes = 2U << 20;

/// The regular files of a folder, each as complete. Empty after an error.
file_list files_in(const std::filesystem::path& folder) {
  file_list files;
  std::error_code error;
  for (std::filesystem::directory_iterator it{folder, error}, end; !error && it != end; it.increment(error))
    if (const auto size = it->file_size(error); !error)
      files.push_back({it->path().filename().string(), size, size});
  return error ? file_list{} : files;
}

class checkpoint_sink final : public file_sink {
public:
  checkpoint_sink(std::filesystem::path folder, std::uint64_t floor)
      : folder_(std::move(folder)), floor_(floor) {}

  [[nodiscard]] bool accepts(std::string_view description) const override {
    return description.starts_with(file_stream_format());
  }

  std::string begin(std::string_view description) override {
    static_cast<void>(await_sealing());  // a file that has failed is sent again
    const auto stored = disk_.read_whole(folder_ / origin_file, description.size() + 1);
    if (const auto* origin = std::get_if<0>(&stored); origin == nullptr || *origin != description)
      discard();
    origin_ = description;
    auto held = files_in(folder_);
    if (file_)
      held.push_back(missing_->back());
    std::erase_if(held, [](const listed_file& file) { return !is_data_file(file.name); });
    std::ranges::sort(held, {}, &listed_file::name);
    file_.reset();
    missing_.reset();
    head_.clear();
    return encode(held);
  }

  status write(std::string_view bytes) override {
    status failed;
    while (!failed && !bytes.empty())
      failed = missing_ ? write_file(bytes) : read_list(bytes);
    return failed;
  }

  status finish() override {
    if (auto failed = await_sealing())
      return failed;
    if (!missing_ || !missing_->empty())
      return failure{errc::corrupt, "the sender could not read all of them"};
    if (auto failed = disk_.replace(folder_ / "CURRENT", manifest_ + "\n"))
      return failed;
    auto opened = rocks_store::open(folder_, database::read_only);
    if (auto* failed = std::get_if<failure>(&opened))
      return std::move(*failed);
    index_ = std::get<0>(opened)->newest().value_or(log_index{0});
    return index_ > log_index{0} ? std::nullopt : status{failure{errc::corrupt, "they hold no state"}};
  }

  void discard() override {
    static_cast<void>(await_sealing());
    file_.reset();
    std::error_code ignored;
    std::filesystem::remove_all(folder_, ignored);
  }

  [[nodiscard]] std::uint64_t held_bytes() const override { return held_bytes_; }
  [[nodiscard]] log_index index() const override { return index_; }

private:
  [[nodiscard]] std::filesystem::path part_of(const listed_file& file) const {
    return folder_ / ("part-" + file.name);
  }

  status read_list(std::string_view& bytes) {
    const auto size = [this] { return file_list_head_bytes + byte_reader{head_}.little<std::uint32_t>(); };
    const auto more = bytes.substr(0, size() - head_.size());
    head_ += more;
    bytes.remove_prefix(more.size());
    if (head_.size() < size() && size() <= file_list_bytes_max)
      return std::nullopt;
    const auto files = decode_file_list(head_);
    if (!files || std::ranges::count_if(*files, is_manifest, &listed_file::name) != 1)
      return failure{errc::corrupt, "the sender has no valid list of them"};
    return prepare(*files);
  }

  /// Deletes what the list does not build on.
  status prepare(const file_list& files) {
    std::set<std::filesystem::path> kept{folder_ / origin_file};
    missing_.emplace();
    held_bytes_ = missing_bytes_ = 0;
    for (auto file = files.rbegin(); file != files.rend(); ++file) {
      held_bytes_ += file->from;
      missing_bytes_ += file->size - file->from;
      if (file->from > 0)
        kept.insert(file->from < file->size ? part_of(*file) : folder_ / file->name);
      if (file->from < file->size)
        missing_->push_back(*file);
      if (is_manifest(file->name))
        manifest_ = file->name;
    }
    auto failed = disk_.make_directories(folder_);
    for (const auto& old : files_in(folder_))
      if (!failed && !kept.contains(folder_ / old.name))
        failed = disk_.remove(folder_ / old.name);
    return failed ? failed : disk_.replace(folder_ / origin_file, origin_);
  }

  status write_file(std::string_view& bytes) {
    if (missing_->empty())
      return failure{errc::corrupt, "more bytes have arrived than were listed"};
    auto& next = missing_->back();
    const auto path = part_of(next);
    if (std::error_code error;
        !file_ && std::filesystem::space(folder_, error).available < floor_ + missing_bytes_)
      return failure{errc::disk_full, "they need more disk space than is free"};
    if (!file_ && !file_.emplace(disk_.open(path, O_WRONLY | O_CREAT)).is_open())
      return durable_files::cannot(path, "created");
    const auto part = bytes.substr(0, next.size - next.from);
    if (auto failed = disk_.write(*file_, path, next.from, part))
      return failed;
    bytes.remove_prefix(part.size());
    held_bytes_ += part.size();
    missing_bytes_ -= part.size();
    next.from += part.size();
    if (const auto beyond = next.from % writeback_bytes;
        beyond < part.size() &&
        ::sync_file_range(file_->get(), 0, static_cast<off_t>(next.from - beyond),
                          SYNC_FILE_RANGE_WAIT_BEFORE | SYNC_FILE_RANGE_WRITE) != 0 &&
        errno != ENOSYS)
      return durable_files::cannot(path, "written");
    if (next.from < next.size)
      return std::nullopt;
    auto failed = await_sealing();
    sealing_ = std::async(std::launch::async,
                          [this, listed = next, file = std::move(*file_)] { return seal(listed, file); });
    file_.reset();
    missing_->pop_back();
    return failed;
  }

  /// Runs beside the transfer of the next file. The sender has not parsed the file, so its damage would show only here.
  [[nodiscard]] status seal(const listed_file& listed, const file_descriptor& file) const {
    const auto path = part_of(listed);
    if (auto failed = is_data_file(listed.name) ? verify_data_file(path.string(), listed.size) : std::nullopt)
      return failed;
    if (auto failed = disk_.sync(file, path))
      return failed;
    return disk_.calls().rename(path, folder_ / listed.name) == 0
               ? std::nullopt
               : status{durable_files::cannot(path, "renamed")};
  }

  status await_sealing() { return sealing_.valid() ? sealing_.get() : std::nullopt; }

  const std::filesystem::path folder_;
  const std::uint64_t floor_;
  const durable_files disk_{system_calls::real()};
  std::string origin_;
  std::string head_;                  ///< of the stream, up to the end of its list
  std::optional<file_list> missing_;  ///< the next file last; nothing until the list is complete
  std::optional<file_descriptor> file_;
  std::string manifest_;
  std::uint64_t held_bytes_ = 0;
  std::uint64_t missing_bytes_ = 0;
  log_index index_;
  std::future<status> sealing_;  ///< last, because its thread uses the other members
};

}  // namespace

std::shared_ptr<file_sink> make_checkpoint_sink(std::filesystem::path folder, std::uint64_t floor) {
  return std::make_shared<checkpoint_sink>(std::move(folder), floor);
}

status install_checkpoint(const std::filesystem::path& folder, const std::filesystem::path& directory) {
  const durable_files disk{system_calls::real()};
  // The empty database's manifest may have the same name as the new one. RocksDB replaces it at the next start.
  std::error_code error;
  const std::string manifest =
      std::filesystem::exists(directory / "MANIFEST-000002", error) ? "MANIFEST-000003" : "MANIFEST-000002";
  const auto files = files_in(folder);
  if (std::ranges::none_of(files, is_manifest, &listed_file::name))
    return failure{errc::io_failed, folder.string() + " has lost its files"};
  for (const auto& file : files)
    if ((is_data_file(file.name) || is_manifest(file.name)) &&
        disk.calls().rename(folder / file.name,
                            directory / (is_manifest(file.name) ? manifest : file.name)) != 0)
      return durable_files::cannot(folder / file.name, "moved");
  if (auto failed = disk.sync_directory(directory))
    return failed;
  return disk.replace(directory / "CURRENT", manifest + "\n");
}

std::uint64_t checkpoint_bytes(const std::filesystem::path& folder) {
  std::uint64_t bytes = 0;
  for (const auto& file : files_in(folder))
    bytes += file.size;
  return bytes;
}

}  // namespace quorate
