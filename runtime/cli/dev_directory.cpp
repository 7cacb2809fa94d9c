// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/cli/dev_directory.hpp"

#include <fcntl.h>
#include <sys/file.h>

namespace quorate::cli {

dev_directory::dev_directory(const std::string& chosen) : temporary_(chosen.empty()) {
  namespace fs = std::filesystem;
  auto name = temporary_ ? (fs::temp_directory_path() / "quorate-dev-XXXXXX").string() : chosen;
  std::error_code error;
  if (temporary_ && ::mkdtemp(name.data()) == nullptr)
    throw_system_error(name + " cannot be created");
  if (fs::create_directories(name, error); error)
    throw std::runtime_error{name + " cannot be created: " + error.message()};
  path_ = fs::canonical(name);
  if (!fs::is_empty(path_) && !fs::exists(config()))
    throw std::runtime_error{name + " is not empty and was not created by quorate dev: choose another --dir"};
  lock_ = owned_descriptor{::open(path_.c_str(), O_RDONLY | O_CLOEXEC)};
  if (::flock(lock_.get(), LOCK_EX | LOCK_NB) != 0)
    throw std::runtime_error{name + " is in use by another quorate dev"};
}

dev_directory::~dev_directory() {
  if (std::error_code ignored; temporary_)
    std::filesystem::remove_all(path_, ignored);
}

std::uint64_t dev_directory::nodes() const {
  std::uint64_t count = 0;
  while (std::filesystem::exists(path_ / node_name(count)))
    ++count;
  return count;
}

void dev_directory::erase_cluster() const {
  // From the last node down, so that an interrupted call leaves no gap for `nodes`.
  for (auto count = nodes(); count > 0; --count) {
    std::filesystem::remove(log_of(node_name(count - 1)));
    std::filesystem::remove_all(path_ / node_name(count - 1));
  }
  std::filesystem::remove_all(certificates());
}

}  // namespace quorate::cli
