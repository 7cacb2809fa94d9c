// SPDX-License-Identifier: BSD-3-Clause
// Takes a consistent cut, and downloads its snapshots through any node.
#pragma once

#include "runtime/cli/asking.hpp"
#include "runtime/cli/cut_parts.hpp"

namespace quorate::cli {

/// The feature level is too low.
class cuts_unsupported : public std::runtime_error {
public:
  using std::runtime_error::runtime_error;
};

struct cut_request {
  common settings;
  std::string keyspace;  ///< empty: the whole cluster
  int cancel_descriptor = -1;
  std::chrono::milliseconds wait{0};  ///< for a cluster that cannot take a cut yet, or only one with gaps
  std::size_t readers = 4;            ///< snapshots that are downloaded at a time
};

/// A cut whose views the nodes keep until this object ends. All functions throw std::runtime_error.
class cut_download {
public:
  using file_factory = std::function<std::unique_ptr<backups::file_writer>(const cut_part&)>;

  /// `response` is that to POST /cuts.
  cut_download(cut_request wanted, const std::string& response);
  ~cut_download();
  cut_download(const cut_download&) = delete;
  cut_download& operator=(const cut_download&) = delete;

  [[nodiscard]] const backups::cut_description& description() const { return description_; }
  [[nodiscard]] std::uint64_t paused_ms() const { return paused_ms_; }
  /// Asks a node. \pre the cut covers the whole cluster
  [[nodiscard]] backups::backup_origin read_origin() const;

  /// Verifies and commits a file for each part, and returns their summaries in the order of `parts_of_cut`.
  /// Other threads call `create`; this one calls `each_minute`.
  [[nodiscard]] std::vector<nlohmann::json> download(const file_factory& create,
                                                     const std::function<void()>& each_minute = {}) const;
  /// Ends the views, and records a successful backup in the cluster. Only warns if that fails.
  void record_backup(std::uint64_t bytes);

private:
  /// Returns why the request has failed, or an empty string.
  std::string notify(const std::string& method, const std::string& suffix) const;

  cut_request wanted_;
  backups::cut_description description_;
  std::uint64_t paused_ms_;
  bool ended_ = false;
};

/// Calls `save` with a new cut, and again if the nodes lose its views, three times at most. Throws std::runtime_error.
void with_cut(const cut_request& wanted, const std::function<void(cut_download&)>& save);

}  // namespace quorate::cli
