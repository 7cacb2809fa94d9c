// SPDX-License-Identifier: BSD-3-Clause
// Makes `member/` the only version of the data in etcd mode.
#pragma once

#include "runtime/storage/durable_files.hpp"

#include <vector>

namespace quorate::migration {

/// The folder `member/` of etcd's data directory. It is *sealed* once a line of text has replaced etcd's database, so that
/// etcd and release 0.3.0 fail on it.
/// Durability: an operation that has failed or was interrupted can be repeated.
class member_folder {
public:
  /// `wal_dir` is etcd's --wal-dir, or empty.
  member_folder(std::filesystem::path data_dir, std::filesystem::path wal_dir,
                system_calls& calls = system_calls::real())
      : root_(std::move(data_dir)), wal_dir_(std::move(wal_dir)), files_(calls) {}

  [[nodiscard]] bool is_sealed() const;
  /// Remains true if a database is put in the place of the text.
  [[nodiscard]] bool was_sealed() const;
  /// Whether `take_node_files` was interrupted.
  [[nodiscard]] bool is_half_moved() const;

  /// Moves etcd's files into a subfolder `etcd-original` of their folders, each of which may be on a disk of its own.
  /// The database's name is never missing, because etcd would then create a new one.
  [[nodiscard]] status seal() const;
  /// Replaces the text with a socket, so that a script which copies etcd's database fails. Installers still find a file that is no
  /// directory. \pre the cluster cannot roll back to 0.6.0, which takes that for another database
  [[nodiscard]] status forbid_copying() const;
  /// Moves the files that 0.3.0 kept beside `member/`, if any, into it. Links and mount points stay, with a link to them
  /// and a line in `warnings`. \pre the data directory is locked, and sealed if its cluster has formed
  [[nodiscard]] status take_node_files(std::vector<std::string>& warnings) const;

private:
  // These throw std::runtime_error.
  void move(const std::filesystem::path& from, const std::filesystem::path& to) const;
  void make_folder(const std::filesystem::path& path) const;
  void keep_database() const;
  void move_or_link(const std::filesystem::path& from, std::vector<std::string>& warnings) const;

  std::filesystem::path root_;
  std::filesystem::path wal_dir_;
  durable_files files_;
};

}  // namespace quorate::migration
