// SPDX-License-Identifier: BSD-3-Clause
// Keeps the keys for S3 current while a backup or a restore runs.
#pragma once

#include "runtime/backup/s3_response.hpp"
#include "runtime/backup/s3_settings.hpp"

#include <mutex>

namespace quorate::backups {

/// Reads the credentials file for each request, or renews the keys of a web identity before they expire. Thread-safe.
/// Source: AWS Security Token Service API Reference, "AssumeRoleWithWebIdentity".
class s3_credentials {
public:
  /// `settings` must outlive the object.
  explicit s3_credentials(const s3_settings& settings) : settings_(settings), keys_(settings.keys) {}

  /// Returns the keys for the next request. Throws `s3_error` if STS gives none and the last ones have expired.
  [[nodiscard]] s3_keys current(int cancel_descriptor);
  /// Takes the store's response to a request with the keys `used`, and returns whether newer keys may succeed.
  [[nodiscard]] bool renew_after(const s3_error& rejection, const s3_keys& used);

private:
  using clock = std::chrono::steady_clock;

  void reread_file();
  void assume_role(const web_identity& identity, int cancel_descriptor);

  const s3_settings& settings_;
  std::mutex mutex_;  ///< guards the rest
  s3_keys keys_;
  clock::time_point renew_at_;
  clock::time_point expire_at_;
};

}  // namespace quorate::backups
