// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/cli/scratch_directory.hpp"

#include <unistd.h>

#include <cstdlib>
#include <filesystem>

namespace quorate::cli {

scratch_directory::scratch_directory() {
  const char* parent = std::getenv("TMPDIR");
  path_ = std::string{parent != nullptr && *parent != '\0' ? parent : "/tmp"} + "/quorate-recover-XXXXXX";
  if (::mkdtemp(path_.data()) == nullptr)
    throw_system_error(path_ + " cannot be created (set TMPDIR)");
  remover_ = std::jthread{[this] { remove_at_the_end(); }};
}

void scratch_directory::remove_at_the_end() const {
  while (!wait_readable({signals_.descriptor(), unused_.descriptor()}, std::chrono::hours{1})) {
  }
  std::error_code ignored;
  std::filesystem::remove_all(path_, ignored);
  if (const auto signal = signals_.take(); signal != 0)
    ::_exit(128 + signal);
}

}  // namespace quorate::cli
