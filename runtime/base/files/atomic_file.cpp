// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/base/files/atomic_file.hpp"

#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <random>
#include <system_error>

namespace quorate {

atomic_file::atomic_file(std::filesystem::path path, mode_t mode, std::string_view suffix)
    : path_(std::move(path)) {
  if (suffix.empty()) {
    const auto directory = std::filesystem::absolute(path_).parent_path();
    temporary_ = directory / (".quorate-" + std::to_string(std::random_device{}()) + ".part");
    descriptor_ = ::open(directory.c_str(), O_TMPFILE | O_WRONLY | O_CLOEXEC, mode);
  } else {
    temporary_ = path_.string().append(suffix);
    ::unlink(temporary_.c_str());
  }
  if (descriptor_ >= 0)
    return;
  descriptor_ = ::open(temporary_.c_str(), O_CREAT | O_EXCL | O_WRONLY | O_CLOEXEC, mode);
  require(descriptor_ >= 0);
  has_temporary_name_ = true;
}

atomic_file::~atomic_file() {
  ::close(descriptor_);
  if (has_temporary_name_)
    ::unlink(temporary_.c_str());
}

void atomic_file::require(bool succeeded) const {
  if (const auto error = errno; !succeeded)
    throw std::system_error{error, std::generic_category(), path_.string() + " cannot be written"};
}

void atomic_file::write(std::string_view bytes) {
  while (!bytes.empty()) {
    const auto count = ::write(descriptor_, bytes.data(), bytes.size());
    require(count >= 0 || errno == EINTR);
    bytes.remove_prefix(count > 0 ? static_cast<std::size_t>(count) : 0);
  }
}

void atomic_file::start_over() {
  require(::ftruncate(descriptor_, 0) == 0 && ::lseek(descriptor_, 0, SEEK_SET) == 0);
}

void atomic_file::commit() {
  require(::fsync(descriptor_) == 0);
  if (!has_temporary_name_) {
    const auto self = "/proc/self/fd/" + std::to_string(descriptor_);
    require(::linkat(AT_FDCWD, self.c_str(), AT_FDCWD, temporary_.c_str(), AT_SYMLINK_FOLLOW) == 0);
    has_temporary_name_ = true;
  }
  require(std::rename(temporary_.c_str(), path_.c_str()) == 0);
  has_temporary_name_ = false;
  sync_parent_of(path_);
}

void sync_parent_of(const std::filesystem::path& path) {
  const auto parent = std::filesystem::absolute(path).parent_path();
  // A directory may be writable without being readable, and some file systems cannot sync one.
  const auto directory = ::open(parent.c_str(), O_RDONLY | O_CLOEXEC);
  if (directory < 0)
    return;
  const auto error = ::fsync(directory) == 0 ? 0 : errno;
  ::close(directory);
  if (error != 0 && error != EINVAL)
    throw std::system_error{error, std::generic_category(), parent.string() + " cannot be synced"};
}

}  // namespace quorate
