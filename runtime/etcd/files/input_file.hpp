// SPDX-License-Identifier: BSD-3-Clause
// Reads parts of a file whose content is not trusted.
#pragma once

#include <cstdint>
#include <stdexcept>
#include <string>

namespace quorate::etcd_files {

/// A file cannot be read or written, or has an impossible content. The text does not name the file.
class bad_file : public std::runtime_error {
public:
  using std::runtime_error::runtime_error;
};

class byte_source {
public:
  virtual ~byte_source() = default;
  [[nodiscard]] virtual std::uint64_t size() const = 0;
  /// Throws `bad_file` unless all these bytes are there.
  [[nodiscard]] virtual std::string read(std::uint64_t offset, std::size_t bytes) const = 0;
};

/// Holds a shared lock, which excludes an etcd that runs on the file.
class input_file final : public byte_source {
public:
  explicit input_file(const std::string& path);
  ~input_file() override;
  input_file(const input_file&) = delete;
  input_file& operator=(const input_file&) = delete;

  [[nodiscard]] std::uint64_t size() const override { return size_; }
  [[nodiscard]] std::string read(std::uint64_t offset, std::size_t bytes) const override;

private:
  int descriptor_;
  std::uint64_t size_ = 0;
};

/// The same read from any descriptor.
[[nodiscard]] std::string read_exactly(int descriptor, std::uint64_t offset, std::size_t bytes);

}  // namespace quorate::etcd_files
