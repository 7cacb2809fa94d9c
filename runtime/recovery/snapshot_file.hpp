// SPDX-License-Identifier: BSD-3-Clause
// A cluster's state in a file: what `GET /snapshot` sends and `--restore` reads.
#pragma once

#include "actors/errors.hpp"
#include "actors/messages.pb.h"
#include "actors/store.hpp"

#include <fstream>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <variant>
#include <vector>

namespace quorate {

/// The file's bytes, piece by piece: each call puts the next one into its argument and returns whether there is more.
///
///   magic, then frames: size (4 bytes, little), CRC-32C of the content and of all before it (4 bytes), content
///   first frame: a wire::SnapshotHead; the others: wire::SnapshotRows, in the order of their keys; the last one: empty
///
/// The etcd port appends zeros up to a multiple of 512 bytes and a SHA-256, which etcd's clients expect.
/// Sessions of clients are left out: whoever restores the state begins another history.
[[nodiscard]] std::function<bool(std::string&)> write_snapshot(std::shared_ptr<const store_view> state,
                                                               const wire::SnapshotHead& head);

/// Appends the beginning of such a file, and returns its running checksum.
[[nodiscard]] std::uint32_t put_snapshot_head(std::string& out, const wire::SnapshotHead& head);
/// Appends a serialized wire::SnapshotRows, and with `are_last` the file's end.
void put_snapshot_rows(std::string& out, std::string_view rows, bool are_last, std::uint32_t& sum);

/// Reads such a file.
class snapshot_file {
public:
  using row = std::pair<std::string, std::string>;

  /// Errors: io_failed (it cannot be opened), corrupt (it is no snapshot, or begins with a damage).
  [[nodiscard]] static std::variant<snapshot_file, failure> open(const std::string& path);

  [[nodiscard]] const wire::SnapshotHead& head() const { return head_; }
  /// The next rows; none at the end. Errors: corrupt, also where the file ends too early.
  [[nodiscard]] std::variant<std::vector<row>, failure> next();

private:
  [[nodiscard]] std::variant<std::string, failure> frame();
  /// Reads the rest of the file, and returns whether it is empty or the trailer of the etcd port.
  [[nodiscard]] bool read_trailer();
  [[nodiscard]] failure damaged(const std::string& what) const;

  std::string path_;
  std::ifstream in_;
  std::uint32_t sum_ = 0;
  std::uint64_t frame_bytes_ = 0;  ///< read so far
  wire::SnapshotHead head_;
};

}  // namespace quorate
