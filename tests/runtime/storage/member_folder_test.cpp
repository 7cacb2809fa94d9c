// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/etcd/node/member_folder.hpp"

#include "tests/harness/core/temporary_directory.hpp"

#include <doctest/doctest.h>
#include <fcntl.h>
#include <sys/stat.h>

#include <algorithm>
#include <fstream>
#include <map>

namespace quorate::testing::member_folder_test {

namespace {

namespace fs = std::filesystem;

/// The first line of each file, by its relative path.
using image = std::map<std::string, std::string>;

std::string line_of(const fs::path& path) {
  std::string line;
  std::getline(std::ifstream{path}, line);
  return line;
}

void write_image(const fs::path& root, const image& files) {
  for (const auto& [name, line] : files) {
    fs::create_directories((root / name).parent_path());
    std::ofstream{root / name} << line << (line.empty() ? "" : "\n");
  }
}

/// Collects all that a power loss can leave: any subset of the changes of names that no sync has secured, and unsynced
/// files without their contents. Unlike the journal's disk models, it knows links and moves between directories.
class crash_images : public system_calls {
public:
  explicit crash_images(fs::path root) : root_(std::move(root)), seen_(list()), durable_(seen_) {
    for (const auto& entry : fs::recursive_directory_iterator{root_})
      if (entry.is_regular_file())
        synced_[inode_of(entry)] = line_of(entry);
  }

  int rename(const fs::path& from, const fs::path& to) override {
    return step() ? system_calls::rename(from, to) : -1;
  }
  int unlink(const fs::path& path) override { return step() ? system_calls::unlink(path) : -1; }
  int mkdir(const fs::path& path) override { return step() ? system_calls::mkdir(path) : -1; }
  ssize_t pwrite(int fd, std::string_view bytes, std::uint64_t at) override {
    return step() ? system_calls::pwrite(fd, bytes, at) : -1;
  }
  int fsync(int fd) override {
    const fs::path path = "/proc/self/fd/" + std::to_string(fd);
    const auto inode = inode_of(path);
    if (!held_.contains(inode) && fs::is_directory(path) &&
        !fs::read_symlink(path).string().starts_with(root_.string()))
      return 0;
    if (!step())
      return -1;
    if (fs::is_regular_file(path))
      synced_[inode] = line_of(path);
    std::erase_if(pending_, [&](const change& one) {
      const auto is_secured = (one.added.empty() ? one.removed : one.added).begin()->first.first == inode &&
                              fs::read_symlink(path).filename() != never_synced;
      if (is_secured)
        one.apply(durable_);
      return is_secured;
    });
    return 0;
  }

  /// Records the present moment. Returns false once the disk is full, or the process counts as killed.
  bool step() {
    const auto now = list();
    change last;
    std::ranges::set_difference(now, seen_, std::inserter(last.added, last.added.end()));
    std::ranges::set_difference(seen_, now, std::inserter(last.removed, last.removed.end()));
    if (std::exchange(seen_, now) != now)
      pending_.push_back(last);
    for (std::size_t subset = 0; subset < std::size_t{1} << pending_.size(); ++subset) {
      auto left = durable_;
      for (std::size_t i = 0; i < pending_.size(); ++i)
        if ((subset >> i & 1) != 0)
          pending_[i].apply(left);
      images.insert(image_of(left));
    }
    errno = ENOSPC;
    return steps_left-- > 0;
  }

  std::set<image> images;
  int steps_left = 1'000;
  std::string never_synced;  ///< a mutant: the name of a directory

private:
  /// From a directory and a name to a file.
  using names = std::map<std::pair<ino_t, std::string>, ino_t>;
  struct change {
    names removed;
    names added;
    void apply(names& to) const {
      for (const auto& [name, inode] : removed)
        to.erase(name);
      for (const auto& [name, inode] : added)
        to[name] = inode;
    }
  };

  static ino_t inode_of(const fs::path& path) {
    struct stat about = {};
    return ::stat(path.c_str(), &about) == 0 ? about.st_ino : 0;
  }

  names list() {
    names found;
    for (const auto& entry : fs::recursive_directory_iterator{root_}) {
      const auto inode = inode_of(entry);
      found[{inode_of(entry.path().parent_path()), entry.path().filename()}] = inode;
      if (!held_.contains(inode))
        held_.try_emplace(inode, real(), real().open(entry, O_RDONLY));
      if (entry.is_regular_file())
        synced_.try_emplace(inode);
    }
    return found;
  }

  [[nodiscard]] image image_of(const names& all) const {
    image files;
    for (std::map<std::string, ino_t> folders{{"", inode_of(root_)}}; !folders.empty();) {
      const auto folder = folders.extract(folders.begin());
      for (const auto& [name, inode] : all)
        if (name.first == folder.mapped() && synced_.contains(inode))
          files[folder.key() + name.second] = synced_.at(inode);
        else if (name.first == folder.mapped())
          folders[folder.key() + name.second + "/"] = inode;
    }
    return files;
  }

  fs::path root_;
  std::map<ino_t, file_descriptor> held_;  ///< so that no number is reused
  std::map<ino_t, std::string> synced_;
  names seen_;
  names durable_;
  std::vector<change> pending_;
};

struct without_syncs : system_calls {
  int fsync(int) override { return 0; }
  int rename(const fs::path& from, const fs::path& to) override {
    errno = EBUSY;
    return from.filename() == mount_point ? -1 : system_calls::rename(from, to);
  }
  std::string mount_point;
};

/// Each file holds the path at which it belongs after the migration.
image released() {
  return {{"identity", "member/quorate/identity"},
          {"journal/1", "member/quorate/journal/1"},
          {"state/1", "member/quorate/state/1"},
          {"shards/1", "member/quorate/shards/1"},
          {"member/snap/db", "member/snap/etcd-original/db"},
          {"wal-dir/1.wal", "wal-dir/etcd-original/1.wal"},
          {"config", "config"}};
}

bool migrates(const fs::path& root, system_calls& calls) {
  const migration::member_folder member{root, root / "wal-dir", calls};
  std::vector<std::string> warnings;
  return !member.seal() && !member.take_node_files(warnings);
}

bool is_migrated(const fs::path& root) {
  return !fs::exists(root / "identity") && migration::member_folder{root, {}}.is_sealed() &&
         std::ranges::all_of(released(),
                             [&](const auto& file) { return line_of(root / file.second) == file.second; });
}

/// Whether no program can open a part or an old version of the data, and another start completes the migration.
bool is_safe(const image& files) {
  for (const std::string place : {"", "member/quorate/"})
    for (const auto* part : {"journal/1", "state/1", "shards/1"})
      if (files.contains(place + "identity") && !files.contains(place + part))
        return false;
  const temporary_directory root;
  write_image(root.path(), files);
  without_syncs calls;
  return (migration::member_folder{root.path(), {}}.is_sealed() ||
          std::ranges::includes(files, released())) &&
         migrates(root.path(), calls) && is_migrated(root.path());
}

}  // namespace

TEST_CASE(
    "the move into member/ survives a kill or a full disk at every step, and a power loss at any later one") {
  std::set<image> images;
  for (auto steps = 0, is_done = 0; is_done == 0; ++steps) {
    const temporary_directory root;
    write_image(root.path(), released());
    crash_images disk{fs::canonical(root.path())};
    disk.steps_left = steps;
    is_done = migrates(root.path(), disk) ? 1 : 0;
    disk.steps_left = 1'000;
    REQUIRE(migrates(root.path(), disk));
    REQUIRE(is_migrated(root.path()));
    disk.step();
    images.merge(disk.images);
  }
  CHECK(images.size() > 15);
  for (const auto& files : images)
    CHECK(is_safe(files));
}

TEST_CASE("the move into member/ is found unsafe without the syncs of a directory") {
  for (const auto* folder : {"snap", "etcd-original", "quorate", "member"}) {
    const temporary_directory root;
    write_image(root.path(), released());
    crash_images disk{fs::canonical(root.path())};
    disk.never_synced = folder;
    REQUIRE(migrates(root.path(), disk));
    CHECK_MESSAGE(!std::ranges::all_of(disk.images, is_safe), disk.never_synced);
  }
}

TEST_CASE("the move into member/ leaves links and mount points in place, and links to them") {
  const temporary_directory disks;
  const auto root = disks / "data";
  write_image(root, released());
  for (const std::string name : {"journal", "member"}) {
    fs::rename(root / name, disks / name);
    fs::create_directory_symlink("../" + name, root / name);
  }
  without_syncs calls;
  calls.mount_point = "state";
  REQUIRE(migrates(root, calls));
  CHECK(is_migrated(root));
  CHECK(fs::is_symlink(root / "member/quorate/state"));
}

}  // namespace quorate::testing::member_folder_test
