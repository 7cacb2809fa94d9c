// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/etcd/node/member_folder.hpp"

#include "runtime/storage/data_directory.hpp"

#include <fcntl.h>
#include <sys/stat.h>

#include <algorithm>
#include <array>

namespace quorate::migration {

namespace {

namespace fs = std::filesystem;

constexpr std::string_view seal_text =
    "This member runs on Quorate, and its data is in ../quorate. Back it up with etcdctl snapshot save.\n";
constexpr std::string_view sealed_file = "member/snap/db";
constexpr std::string_view kept_database = "member/snap/etcd-original/db";
constexpr std::string_view kept_wal = "member/wal/etcd-original";
constexpr std::string_view moving_identity = "identity.moving";

bool is_node_file(const std::string& name) {
  constexpr std::array prefixes{"audit.log", "diverged-", "replaced-", "before-recovery-",
                                "force-new-cluster.done"};
  return name == "journal" || name == "state" || name == "shards" ||
         std::ranges::any_of(prefixes, [&](const char* prefix) { return name.starts_with(prefix); });
}

std::set<fs::path> entries_of(const fs::path& folder) {
  if (!fs::exists(folder))
    return {};
  return {fs::directory_iterator{folder}, fs::directory_iterator{}};
}

void must(const status& failed) {
  if (failed)
    throw std::runtime_error{failed->message};
}

}  // namespace

bool member_folder::is_sealed() const {
  if (std::error_code ignored; fs::is_socket(root_ / sealed_file, ignored))
    return true;
  const auto read = files_.read_whole(root_ / sealed_file, seal_text.size());
  const auto* text = std::get_if<std::optional<std::string>>(&read);
  return text != nullptr && *text == seal_text;
}

bool member_folder::was_sealed() const {
  std::error_code ignored;
  return fs::exists(root_ / kept_wal, ignored);
}

bool member_folder::is_half_moved() const {
  std::error_code ignored;
  return fs::exists(root_ / moving_identity, ignored);
}

void member_folder::move(const fs::path& from, const fs::path& to) const {
  if (files_.calls().rename(from, to) != 0)
    must(durable_files::cannot(from, "moved"));
  must(files_.sync_directory(to.parent_path()));
}

void member_folder::make_folder(const fs::path& path) const {
  must(files_.make_directories(path));
  // An interrupted attempt may have created it.
  must(files_.sync_way_to(path));
}

void member_folder::keep_database() const {
  const auto kept = root_ / kept_database;
  make_folder(kept.parent_path());
  fs::remove(kept);
  std::error_code cannot_link;
  fs::create_hard_link(fs::canonical(root_ / sealed_file), kept, cannot_link);
  if (cannot_link)
    fs::copy_file(root_ / sealed_file, kept);
  must(files_.sync(files_.open(kept, O_RDONLY), kept));
  must(files_.sync_directory(kept.parent_path()));
}

status member_folder::seal() const try {
  const auto snap = root_ / "member/snap";
  make_folder(snap);
  if (!is_sealed()) {
    if (fs::exists(root_ / sealed_file))
      keep_database();
    must(files_.replace(root_ / sealed_file, seal_text));
  }
  must(files_.sync_directory(snap));
  // Installers look for member/wal, and the subfolder is the evidence for `was_sealed`.
  must(files_.make_directories(root_ / kept_wal));
  for (const auto& folder : {snap, root_ / "member/wal", wal_dir_})
    for (const auto& file : entries_of(folder))
      if (const auto kept = folder / "etcd-original" / file.filename();
          file.extension() == ".wal" || file.extension() == ".snap") {
        make_folder(kept.parent_path());
        move(file, kept);
      }
  return std::nullopt;
} catch (const std::runtime_error& why) {
  return failure{errc::io_failed, std::string{"etcd's files cannot be set aside: "} + why.what()};
}

status member_folder::forbid_copying() const {
  const auto file = root_ / sealed_file;
  const auto next = fs::path{file} += ".socket";
  std::error_code ignored;
  if (fs::is_socket(file, ignored) || !is_sealed())
    return std::nullopt;
  fs::remove(next, ignored);
  // A file system without sockets keeps the text.
  if (::mknod(next.c_str(), S_IFSOCK | S_IRUSR | S_IWUSR, 0) != 0)
    return std::nullopt;
  if (files_.calls().rename(next, file) != 0)
    return durable_files::cannot(file, "replaced");
  return files_.sync_directory(file.parent_path());
}

void member_folder::move_or_link(const fs::path& from, std::vector<std::string>& warnings) const {
  const auto folder = data_directory::within_etcds(root_);
  const auto to = folder / from.filename();
  // A relative link would point elsewhere after a move.
  if (!fs::is_symlink(from) && !fs::is_symlink(to)) {
    if (files_.calls().rename(from, to) == 0)
      return;
    if (errno != EXDEV && errno != EBUSY)
      must(durable_files::cannot(from, "moved"));
  }
  if (!fs::is_symlink(to))
    fs::create_symlink(fs::relative(root_, folder) / from.filename(), to);
  warnings.push_back(from.string() + " is a link or on another file system, so " + to.string() +
                     " only links to it; include it when you copy or delete member/");
}

status member_folder::take_node_files(std::vector<std::string>& warnings) const try {
  // Neither place has an identity while it lacks files, so no release opens a part of the data.
  const auto identity = root_ / moving_identity;
  if (fs::exists(root_ / "identity"))
    move(root_ / "identity", identity);
  if (!fs::exists(identity))
    return std::nullopt;
  const auto folder = data_directory::within_etcds(root_);
  must(files_.sync_directory(root_));
  make_folder(folder);
  for (const auto& entry : entries_of(root_))
    if (is_node_file(entry.filename()))
      move_or_link(entry, warnings);
  must(files_.sync_directory(folder));
  const auto text = files_.read_whole(identity, fs::file_size(identity));
  if (const auto* failed = std::get_if<failure>(&text))
    return *failed;
  // If it exists, the node may have run and raised the boot number in it.
  if (!fs::exists(folder / "identity"))
    must(files_.replace(folder / "identity", std::get<0>(text).value_or("")));
  must(files_.remove(identity));
  return files_.sync_directory(root_);
} catch (const std::runtime_error& why) {
  return failure{errc::io_failed, std::string{"the data cannot be moved into member/: "} + why.what() +
                                      "; the next start continues the move"};
}

}  // namespace quorate::migration
