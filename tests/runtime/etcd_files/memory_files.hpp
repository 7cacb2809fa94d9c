// SPDX-License-Identifier: BSD-3-Clause
// etcd's files in memory.
#pragma once

#include "runtime/etcd/files/export.hpp"
#include "runtime/etcd/files/import.hpp"

namespace quorate::testing {

/// `bytes` outlives the object.
class memory_file final : public etcd_files::byte_source {
public:
  explicit memory_file(std::string_view bytes) : bytes_(bytes) {}
  [[nodiscard]] std::uint64_t size() const override { return bytes_.size(); }
  [[nodiscard]] std::string read(std::uint64_t offset, std::size_t bytes) const override {
    if (offset > size() || bytes > size() - offset)
      throw etcd_files::bad_file{"the file is truncated"};
    return std::string{bytes_.substr(offset, bytes)};
  }

private:
  std::string_view bytes_;
};

inline std::string exported_file(const store_view& state) {
  std::string file;
  etcd_files::export_database(state, {}, [&](std::string_view bytes) { file += bytes; });
  return file;
}

inline etcd_files::imported import_file(std::string_view bytes, changing_state& to,
                                        const etcd_files::import_options& options = {}) {
  const memory_file file{bytes};
  return import_database(etcd_files::bolt_reader{file}, to, options);
}

}  // namespace quorate::testing
