// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/storage/rocks_environment.hpp"

#include "runtime/storage/linked_files.hpp"

#include <rocksdb/file_system.h>

#include <algorithm>
#include <filesystem>

namespace quorate {

namespace {

class manifest_first_file_system final : public rocksdb::FileSystemWrapper {
public:
  manifest_first_file_system() : FileSystemWrapper(rocksdb::FileSystem::Default()) {}

  [[nodiscard]] const char* Name() const override { return "manifest_first_file_system"; }

  rocksdb::IOStatus RenameFile(const std::string& from, const std::string& to,
                               const rocksdb::IOOptions& options, rocksdb::IODebugContext* debug) override {
    if (const std::filesystem::path path{to}; path.filename() == "CURRENT") {
      std::unique_ptr<rocksdb::FSDirectory> directory;
      auto result = NewDirectory(path.parent_path().string(), options, &directory, debug);
      if (result.ok())
        result = directory->Fsync(options, debug);
      if (!result.ok())
        return result;
    }
    return target()->RenameFile(from, to, options, debug);
  }

  /// A checkpoint copies the files only after NotSupported, which RocksDB returns for just two of the refusals.
  rocksdb::IOStatus LinkFile(const std::string& from, const std::string& to,
                             const rocksdb::IOOptions& options, rocksdb::IODebugContext* debug) override {
    auto result = target()->LinkFile(from, to, options, debug);
    // RocksDB keeps only the text of errno.
    const auto is_cause = [&](int error) {
      return result.ToString().ends_with(std::generic_category().message(error));
    };
    if (result.IsIOError() && std::ranges::any_of(link_refusals, is_cause))
      return rocksdb::IOStatus::NotSupported(result.ToString());
    return result;
  }
};

}  // namespace

rocksdb::Env* rocks_environment() {
  static auto* const environment =
      rocksdb::NewCompositeEnv(std::make_shared<manifest_first_file_system>()).release();
  return environment;
}

}  // namespace quorate
