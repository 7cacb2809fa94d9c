// SPDX-License-Identifier: BSD-3-Clause
// Reads and writes the Secrets of the Kubernetes namespace in which this process runs.
#pragma once

#include "runtime/cli/requests/endpoints.hpp"

namespace quorate::cli {

/// Contents by file name.
using file_set = std::map<std::string, std::string>;

/// Uses the pod's service account. All functions throw std::runtime_error.
class kubernetes_secrets {
public:
  explicit kubernetes_secrets(std::chrono::milliseconds timeout);

  /// Returns no files if the Secret does not exist.
  [[nodiscard]] file_set read(const std::string& name);
  /// Creates the Secret or replaces its data, and returns whether that changed it. Fails if another process
  /// has written it since `read`.
  bool write(const std::string& name, const file_set& files);

private:
  endpoints api_;
  std::string collection_;
  std::map<std::string, std::string> seen_;  ///< the JSON of each Secret that was read
};

/// Throws std::runtime_error that names the file.
[[nodiscard]] std::string small_file_content(const std::string& path);

}  // namespace quorate::cli
