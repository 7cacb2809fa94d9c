// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/backup/directory_target.hpp"

#include "runtime/base/files/atomic_file.hpp"

#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <system_error>

namespace quorate::backups {

namespace {

namespace fs = std::filesystem;
using open_file = std::unique_ptr<std::FILE, int (*)(std::FILE*)>;

void require_file_call(bool succeeded, const fs::path& path, const char* participle) {
  if (const auto error = errno; !succeeded)
    throw std::system_error{error, std::generic_category(), path.string() + " cannot be " + participle};
}

void create_synced_directories(const fs::path& path) {
  if (std::error_code ignored; path.empty() || fs::is_directory(path, ignored))
    return;
  create_synced_directories(path.parent_path());
  require_file_call(::mkdir(path.c_str(), 0777) == 0 || errno == EEXIST, path, "created");
  sync_parent_of(path);
}

class renaming_writer final : public file_writer {
public:
  explicit renaming_writer(fs::path path) : file_(std::move(path), 0600, partial_suffix) {}

  void write(std::string_view bytes) override { file_.write(bytes); }
  void commit() override { file_.commit(); }

private:
  atomic_file file_;
};

/// Follows no link to a directory. Another backup or a prune may remove entries meanwhile.
void list_directory(const fs::path& directory, const std::string& prefix, listing depth,
                    std::vector<listed_file>& out) {
  std::error_code error;
  for (fs::directory_iterator it{directory, error}, end; !error && it != end; it.increment(error)) {
    const auto path = prefix + it->path().filename().string();
    struct stat entry {};
    if (::stat(it->path().c_str(), &entry) != 0)
      continue;
    if (!S_ISDIR(entry.st_mode) || it->is_symlink(error))
      out.push_back({path, static_cast<std::uint64_t>(entry.st_size), entry.st_mtime});
    else if (depth == listing::children)
      out.push_back({path + "/"});
    else
      list_directory(it->path(), path + "/", depth, out);
  }
  if (error && error != std::errc::no_such_file_or_directory)
    throw std::system_error{error, directory.string() + " cannot be listed"};
}

void remove_empty_subdirectories(const fs::path& directory) {
  std::vector<listed_file> children;
  list_directory(directory, "", listing::children, children);
  for (const auto& child : children)
    if (child.path.ends_with('/')) {
      remove_empty_subdirectories(directory / child.path);
      ::rmdir((directory / child.path).c_str());
    }
}

class directory_target final : public target {
public:
  directory_target(fs::path root, target_options options) : root_(std::move(root)), options_(options) {}

  [[nodiscard]] std::string location(const std::string& path) const override {
    return path.empty() ? root_ : root_ / path;
  }

  [[nodiscard]] std::vector<listed_file> list(const std::string& folder, listing depth) const override {
    options_.pause(0);
    std::vector<listed_file> found;
    list_directory(location(folder), "", depth, found);
    return found;
  }

  void read(const std::string& path, const byte_sink& sink) const override {
    const auto whole = root_ / path;
    const open_file file{std::fopen(whole.c_str(), "rbe"), std::fclose};
    if (!file && errno == ENOENT)
      throw damaged_backup{whole.string() + " is missing"};
    require_file_call(file != nullptr, whole, "read");
    for (std::string piece(std::size_t{256} << 10, '\0'); std::feof(file.get()) == 0;) {
      options_.pause(0);
      const auto count = std::fread(piece.data(), 1, piece.size(), file.get());
      require_file_call(std::ferror(file.get()) == 0, whole, "read");
      sink({piece.data(), count});
    }
  }

  [[nodiscard]] std::unique_ptr<file_writer> create(const std::string& path) const override {
    create_synced_directories((root_ / path).parent_path());
    return std::make_unique<renaming_writer>(root_ / path);
  }

  void remove(const std::string& path) const override {
    const auto whole = root_ / path;
    require_file_call(::unlink(whole.c_str()) == 0 || errno == ENOENT, whole, "removed");
    auto folder = fs::path{path}.parent_path();
    while (!folder.empty() && ::rmdir((root_ / folder).c_str()) == 0)
      folder = folder.parent_path();
  }

  void discard_unfinished(const std::string& folder) const override {
    remove_empty_subdirectories(root_ / folder);
  }

private:
  fs::path root_;
  target_options options_;
};

}  // namespace

std::unique_ptr<target> open_directory_target(std::filesystem::path root, target_options options) {
  return std::make_unique<directory_target>(std::move(root), options);
}

}  // namespace quorate::backups
