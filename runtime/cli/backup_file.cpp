// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/cli/backup_file.hpp"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <filesystem>
#include <random>
#include <stdexcept>

namespace quorate::cli {

namespace {

std::string directory_of(const std::string& path) {
  return std::filesystem::path{path}.parent_path();
}

std::string temporary_name(const std::string& target) {
  return directory_of(target) + "/.quorate-" + std::to_string(std::random_device{}()) + ".part";
}

bool is_same_file(const struct stat& file, int descriptor) {
  struct stat other {};
  return ::fstat(descriptor, &other) == 0 && other.st_dev == file.st_dev && other.st_ino == file.st_ino;
}

}  // namespace

backup_file::backup_file(std::string path) : path_(std::move(path)) {
  if (path_.empty())
    throw std::invalid_argument{"the file name must not be empty"};
  struct stat existing {};
  const auto exists = ::stat(path_.c_str(), &existing) == 0;
  is_standard_output_ = path_ == "-" || (exists && is_same_file(existing, STDOUT_FILENO));
  if (is_standard_output_) {
    if (::isatty(STDOUT_FILENO) != 0)
      throw std::invalid_argument{"a snapshot is binary: redirect the output, or name a file"};
    file_ = owned_descriptor{::fcntl(STDOUT_FILENO, F_DUPFD_CLOEXEC, 0)};
  } else if (exists && !S_ISREG(existing.st_mode)) {
    file_ = owned_descriptor{::open(path_.c_str(), O_WRONLY | O_CLOEXEC)};
  } else {
    signals_.emplace();
    target_ = std::filesystem::weakly_canonical(std::filesystem::absolute(path_));
    // A file without a name leaves nothing behind, even after SIGKILL. Some file systems, such as NFS, have
    // none.
    file_ = owned_descriptor{::open(directory_of(target_).c_str(), O_TMPFILE | O_WRONLY | O_CLOEXEC, 0600)};
    if (file_.get() < 0) {
      temporary_ = temporary_name(target_);
      file_ = owned_descriptor{::open(temporary_.c_str(), O_CREAT | O_EXCL | O_WRONLY | O_CLOEXEC, 0600)};
    }
  }
  if (file_.get() < 0)
    throw_system_error(path_ + " cannot be written");
}

backup_file::~backup_file() {
  if (!temporary_.empty())
    ::unlink(temporary_.c_str());
}

void backup_file::write(std::string_view bytes) {
  write_fully(file_.get(), bytes, path_);
}

bool backup_file::start_over() {
  return !target_.empty() && ::ftruncate(file_.get(), 0) == 0 && ::lseek(file_.get(), 0, SEEK_SET) == 0;
}

void backup_file::commit() {
  const auto require = [this](bool succeeded) {
    if (!succeeded)
      throw_system_error(path_ + " cannot be written");
  };
  // Pipes cannot be synced.
  const auto sync = [&](int descriptor) { require(::fsync(descriptor) == 0 || errno == EINVAL); };
  sync(file_.get());
  if (target_.empty())
    return;
  if (temporary_.empty()) {
    auto name = temporary_name(target_);
    const auto self = "/proc/self/fd/" + std::to_string(file_.get());
    require(::linkat(AT_FDCWD, self.c_str(), AT_FDCWD, name.c_str(), AT_SYMLINK_FOLLOW) == 0);
    temporary_ = std::move(name);
  }
  require(std::rename(temporary_.c_str(), target_.c_str()) == 0);
  temporary_.clear();
  // A directory may be writable without being readable.
  if (const owned_descriptor directory{::open(directory_of(target_).c_str(), O_RDONLY | O_CLOEXEC)};
      directory.get() >= 0)
    sync(directory.get());
}

}  // namespace quorate::cli
