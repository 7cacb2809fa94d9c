// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/etcd/files/input_file.hpp"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <system_error>

namespace quorate::etcd_files {

input_file::input_file(const std::string& path)
    : descriptor_(::open(path.c_str(), O_RDONLY | O_CLOEXEC | O_NONBLOCK)) {
  if (descriptor_ < 0)
    throw bad_file{"it cannot be opened: " + std::generic_category().message(errno)};
  struct stat about = {};
  const auto is_file = ::fstat(descriptor_, &about) == 0 && S_ISREG(about.st_mode);
  if (!is_file || (::flock(descriptor_, LOCK_SH | LOCK_NB) != 0 && errno == EWOULDBLOCK)) {
    ::close(descriptor_);
    throw bad_file{is_file ? "it is in use; stop etcd first" : "it is not a regular file"};
  }
  size_ = static_cast<std::uint64_t>(about.st_size);
}

input_file::~input_file() {
  ::close(descriptor_);
}

std::string input_file::read(std::uint64_t offset, std::size_t bytes) const {
  if (offset > size_ || bytes > size_ - offset)
    throw bad_file{"the file is truncated"};
  return read_exactly(descriptor_, offset, bytes);
}

std::string read_exactly(int descriptor, std::uint64_t offset, std::size_t bytes) {
  std::string out(bytes, '\0');
  for (std::size_t done = 0; done < bytes;) {
    const auto got = ::pread(descriptor, out.data() + done, bytes - done, static_cast<off_t>(offset + done));
    if (got == 0)
      throw bad_file{"the file is truncated"};
    if (got < 0 && errno != EINTR)
      throw bad_file{"it cannot be read: " + std::generic_category().message(errno)};
    done += got < 0 ? 0 : static_cast<std::size_t>(got);
  }
  return out;
}

}  // namespace quorate::etcd_files
