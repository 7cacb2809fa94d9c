// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/observe/audit_writer.hpp"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <utility>

namespace quorate {

class audit_writer::file {
public:
  file(std::string path, std::uint64_t file_bytes_max, int files_max)
      : path_(std::move(path)), file_bytes_max_(file_bytes_max), files_max_(files_max) {}
  ~file() {
    if (file_ >= 0)
      ::close(file_);
  }
  file(const file&) = delete;
  file& operator=(const file&) = delete;

  [[nodiscard]] bool append(const std::string& text) {
    if (!open())
      return false;
    if (bytes_ > 0 && bytes_ + text.size() > file_bytes_max_) {
      rotate();
      if (!open())
        return false;
    }
    // A part of a line, on a disk that is full, would spoil the next one, too.
    const auto written = ::write(file_, text.data(), text.size());
    if (written != static_cast<ssize_t>(text.size())) {
      if (written > 0 && ::ftruncate(file_, static_cast<off_t>(bytes_)) != 0)
        rotate();
      return false;
    }
    bytes_ += text.size();
    return true;
  }

private:
  /// Returns whether there is a file to write to.
  [[nodiscard]] bool open() {
    struct stat about = {};
    const auto identity = [&] { return decltype(identity_){about.st_dev, about.st_ino}; };
    // A tool such as logrotate may have moved or truncated the file.
    if (file_ < 0 || ::lstat(path_.c_str(), &about) != 0 || identity() != identity_) {
      if (file_ >= 0)
        ::close(file_);
      file_ = ::open(path_.c_str(), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC | O_NOFOLLOW, 0600);
      if (file_ < 0 || ::fstat(file_, &about) != 0)
        about = {};
      identity_ = identity();
    }
    bytes_ = static_cast<std::uint64_t>(about.st_size);
    return file_ >= 0;
  }

  void rotate() {
    ::close(file_);
    file_ = -1;
    const auto name = [&](int i) { return i == 0 ? path_ : path_ + "." + std::to_string(i); };
    for (auto i = files_max_ - 1; i > 0; --i)
      std::rename(name(i - 1).c_str(), name(i).c_str());
  }

  const std::string path_;
  const std::uint64_t file_bytes_max_;
  const int files_max_;
  int file_ = -1;
  std::pair<std::uint64_t, std::uint64_t> identity_;  ///< device and inode of `file_`
  std::uint64_t bytes_ = 0;
};

audit_writer::audit_writer(std::string path, std::uint64_t file_bytes_max, int files_max)
    : file_(std::make_unique<file>(std::move(path), file_bytes_max, files_max)),
      thread_([this]() noexcept { run(); }) {}

audit_writer::~audit_writer() {
  {
    const std::lock_guard lock{mutex_};
    is_stopping_ = true;
  }
  queued_.notify_one();
  thread_.join();
}

bool audit_writer::may_wait(clock::time_point now) const {
  // A disk that is merely very slow gets half of the callers' time.
  constexpr auto burst = 2 * wait_max;
  return (!writing_since_ || now < *writing_since_ + wait_max) && slow_until_ < now + burst;
}

bool audit_writer::write(std::string text, if_late late) {
  constexpr std::chrono::milliseconds long_wait{50};
  std::unique_lock lock{mutex_};
  const auto began = clock::now();
  const auto waits = may_wait(began);
  if (!waits && late == if_late::withdraw)
    return false;
  if (!queue_.empty() && queued_bytes_ + text.size() > queued_bytes_max) {
    dropped_ += late == if_late::keep ? 1 : 0;
    return false;
  }
  queued_bytes_ += text.size();
  const auto own = queue_.emplace_back(std::make_shared<line>(line{std::move(text)}));
  queued_.notify_one();
  if (!waits)
    return false;
  written_.wait_until(lock, writing_since_.value_or(began) + wait_max,
                      [&] { return own->is_written.has_value(); });
  if (const auto now = clock::now(); now - began >= long_wait)
    slow_until_ = std::max(slow_until_, began) + 2 * std::min<clock::duration>(now - began, wait_max);
  if (!own->is_written.has_value() && late == if_late::withdraw && std::erase(queue_, own) > 0)
    queued_bytes_ -= own->text.size();
  return own->is_written.value_or(false);
}

std::uint64_t audit_writer::take_dropped() {
  const std::lock_guard lock{mutex_};
  return queue_.empty() ? std::exchange(dropped_, 0) : 0;
}

void audit_writer::run() {
  std::unique_lock lock{mutex_};
  for (;;) {
    queued_.wait(lock, [this] { return is_stopping_ || !queue_.empty(); });
    if (queue_.empty())
      return;
    const auto next = std::move(queue_.front());
    queue_.pop_front();
    queued_bytes_ -= next->text.size();
    writing_since_ = clock::now();
    lock.unlock();
    const auto is_written = file_->append(next->text);
    lock.lock();
    writing_since_.reset();
    next->is_written = is_written;
    written_.notify_all();
  }
}

}  // namespace quorate
