// SPDX-License-Identifier: BSD-3-Clause
// The folder of `quorate dev`, with the configuration, certificates, data and logs.
#pragma once

#include "runtime/cli/descriptors.hpp"

#include <filesystem>

namespace quorate::cli {

/// Holds a lock on the folder. A temporary one is removed at the end.
class dev_directory {
public:
  /// An empty `chosen` makes a temporary folder. Throws std::runtime_error if it is in use, or has other contents.
  explicit dev_directory(const std::string& chosen);
  ~dev_directory();
  dev_directory(const dev_directory&) = delete;
  dev_directory& operator=(const dev_directory&) = delete;

  /// "n1" for index 0.
  [[nodiscard]] static std::string node_name(std::uint64_t index) { return "n" + std::to_string(index + 1); }

  [[nodiscard]] const std::filesystem::path& path() const { return path_; }
  [[nodiscard]] bool is_temporary() const { return temporary_; }
  [[nodiscard]] std::filesystem::path config() const { return path_ / "dev.conf"; }
  [[nodiscard]] std::filesystem::path certificates() const { return path_ / "certs"; }
  [[nodiscard]] std::filesystem::path curl_config() const { return certificates() / "curl.conf"; }
  [[nodiscard]] std::filesystem::path log_of(const std::string& name) const {
    return path_ / (name + ".log");
  }

  /// The number of nodes that have data here.
  [[nodiscard]] std::uint64_t nodes() const;
  /// Erases the nodes' data and logs, and the certificates. Other files stay. Throws std::runtime_error.
  void erase_cluster() const;

private:
  std::filesystem::path path_;
  bool temporary_;
  owned_descriptor lock_;
};

}  // namespace quorate::cli
