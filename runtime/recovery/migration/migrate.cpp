// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/recovery/migration/migrate.hpp"

#include "runtime/base/log/logging.hpp"
#include "runtime/members/epoch_record.hpp"
#include "runtime/members/founding.hpp"
#include "runtime/recovery/migration/format1_journal.hpp"
#include "runtime/state/store_keys.hpp"
#include "runtime/storage/rocks_store.hpp"

#include <fcntl.h>
#include <sys/file.h>

#include <cerrno>

namespace quorate::migration {

namespace {

namespace fs = std::filesystem;

constexpr const char* staged_name = "migration.staged";
constexpr const char* ready_name = "migration.ready";
constexpr const char* format1_lock_name = "lock";

bool is_present(const fs::path& path) {
  std::error_code error;
  return fs::exists(path, error);
}

status remove_tree(const fs::path& path) {
  std::error_code error;
  fs::remove_all(path, error);
  if (error)
    return failure{errc::io_failed, path.string() + " cannot be removed: " + error.message()};
  return std::nullopt;
}

status move_to(const durable_files& files, const fs::path& from, const fs::path& to) {
  if (files.calls().rename(from, to) != 0)
    return durable_files::cannot(from, "renamed");
  return files.sync_directory(to.parent_path());
}

status for_each_journal_file(const fs::path& directory,
                             const std::function<status(const fs::path&)>& action) {
  std::vector<fs::path> paths;
  std::error_code error;
  for (fs::directory_iterator it{directory, error}, end; !error && it != end; it.increment(error))
    if (it->path().extension() == ".segment" || it->path().filename() == "NEWEST")
      paths.push_back(it->path());
  if (error)
    return failure{errc::io_failed, directory.string() + " cannot be read: " + error.message()};
  for (const auto& path : paths)
    if (auto failed = action(path))
      return failed;
  return std::nullopt;
}

status copy_journal(const journal& source, const fs::path& directory, segment_journal::tuning sizes) {
  sizes.prepare_beside = false;  // a spare segment would only raise the need for free space
  auto opened = segment_journal::open(directory, database::may_be_new, sizes);
  if (auto* failed = std::get_if<failure>(&opened))
    return std::move(*failed);
  auto& target = *std::get<std::unique_ptr<segment_journal>>(opened);
  status write_failed;
  auto read_failed = source.scan({}, {}, [&](journal_row&& row) {
    write_failed = target.commit({{std::move(row.key), std::move(row.value), std::move(row.batch)}}, false);
    return !write_failed;
  });
  if (read_failed || write_failed)
    return read_failed ? read_failed : write_failed;
  return target.commit({}, true);
}

/// The record that a replica derives from the same bootstrap record and stores with its first batch.
wire::Epoch first_epoch(const wire::Founding& bootstrap) {
  std::vector<member> members;
  for (const auto& m : bootstrap.members())
    members.push_back(member_of(m));
  std::map<std::string, std::string> options;
  for (const auto& option : bootstrap.options())
    options[option.name()] = option.value();
  auto record = founding_epoch(members, bootstrap.protocol(), options);
  record.set_level(founding_level(bootstrap));
  return record;
}

status add_epoch_record(const journal& source, const fs::path& state_path) {
  auto opened = rocks_store::open(state_path, database::must_exist);
  if (auto* failed = std::get_if<failure>(&opened))
    return std::move(*failed);
  auto& state = *std::get<std::unique_ptr<rocks_store>>(opened);
  const auto index = state.newest();
  if (!index)
    return std::nullopt;  // the first batch will store it
  const auto saved = founding::saved_in(*source.view(lasting_role(founding::kind)));
  if (!saved || saved->phase() != wire::Hello::FOUNDED)
    return damaged_journal("it has no bootstrap record, but " + state_path.string() + " holds data");
  store_batch changes;
  changes.put(std::string{store_keys::epoch}, first_epoch(saved->founding()).SerializeAsString());
  if (auto failed = state.write(changes, *index))
    return failed;
  return state.flush_and_wait();
}

/// Steps 1 and 2.
status prepare(const data_directory& directory, const fs::path& staged,
               const segment_journal::tuning& sizes) {
  if (auto failed = remove_tree(staged))
    return failed;
  // The first start never finished: nothing was saved, and the journal may be incomplete.
  if (directory.fresh())
    return copy_journal(format1_journal{}, staged, sizes);
  auto opened = format1_journal::open(directory.journal_path());
  if (auto* failed = std::get_if<failure>(&opened))
    return std::move(*failed);
  const auto& source = *std::get<std::unique_ptr<format1_journal>>(opened);
  if (auto failed = copy_journal(source, staged, sizes))
    return failed;
  return add_epoch_record(source, directory.state_path());
}

/// Steps 1 to 3.
status convert(data_directory& directory, const segment_journal::tuning& sizes) {
  // A format-1 program locks this file instead of the directory.
  const auto lock =
      durable_files{*sizes.calls}.open(directory.path() / format1_lock_name, O_RDONLY | O_NONBLOCK);
  if (lock.is_open() && ::flock(lock.get(), LOCK_EX | LOCK_NB) != 0 && errno == EWOULDBLOCK)
    return failure{errc::in_use, "it is in use by an older release"};
  const auto staged = directory.journal_path() / staged_name;
  if (auto failed = prepare(directory, staged, sizes)) {
    static_cast<void>(remove_tree(staged));  // frees the space, and lets the older release start again
    return failed;
  }
  return directory.commit_format();
}

/// Step 4.
status delete_old_journal(const data_directory& directory, const durable_files& files) {
  const auto journal_path = directory.journal_path();
  if (auto failed = files.remove(directory.path() / format1_lock_name))
    return failed;
  // An earlier process may have died before its commit was durable.
  if (auto failed = files.sync_directory(directory.path()))
    return failed;
  if (auto failed =
          for_each_journal_file(journal_path, [&](const fs::path& old) { return files.remove(old); }))
    return failed;
  if (auto failed = files.sync_directory(journal_path))
    return failed;
  return move_to(files, journal_path / staged_name, journal_path / ready_name);
}

/// Step 5.
status install_new_journal(const fs::path& journal_path, const durable_files& files) {
  // The rename of step 4 must be durable: repeating that step would delete the files that are moved here.
  if (auto failed = files.sync_directory(journal_path))
    return failed;
  const auto move_up = [&](const fs::path& file) {
    return move_to(files, file, journal_path / file.filename());
  };
  if (auto failed = for_each_journal_file(journal_path / ready_name, move_up))
    return failed;
  if (auto failed = remove_tree(journal_path / ready_name))
    return failed;
  return files.sync_directory(journal_path);
}

}  // namespace

bool is_interrupted(const data_directory& directory) {
  return directory.stored_format() == data_directory::format &&
         (is_present(directory.journal_path() / staged_name) ||
          is_present(directory.journal_path() / ready_name));
}

status migrate(data_directory& directory, const segment_journal::tuning& sizes) {
  const auto is_old = directory.stored_format() < data_directory::format;
  if (!is_old && !is_interrupted(directory))
    return std::nullopt;
  const auto subject =
      "data directory " + directory.path().string() + " to format " + std::to_string(data_directory::format);
  log(severity::info, "node", "migrating " + subject);
  const durable_files files{*sizes.calls};
  auto failed = is_old ? convert(directory, sizes) : std::nullopt;
  if (!failed && is_present(directory.journal_path() / staged_name))
    failed = delete_old_journal(directory, files);
  if (!failed)
    failed = install_new_journal(directory.journal_path(), files);
  if (failed)
    return failure{failed->code,
                   "cannot migrate " + subject + ": " + failed->message +
                       (failed->code == errc::corrupt ? "; restore the directory or replace this node"
                                                      : "; fix the cause and start the node again")};
  log(severity::info, "node", "migrated " + subject);
  return std::nullopt;
}

}  // namespace quorate::migration
