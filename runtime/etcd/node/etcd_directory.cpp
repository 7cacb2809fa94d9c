// SPDX-License-Identifier: BSD-3-Clause
// What etcd mode does to a used data directory before the node starts.
#include "runtime/base/sockets/host_port.hpp"
#include "runtime/etcd/node/etcd_boot.hpp"
#include "runtime/etcd/node/member_folder.hpp"
#include "runtime/members/founding.hpp"
#include "runtime/recovery/offline.hpp"
#include "runtime/storage/file_owner.hpp"
#include "runtime/transport/connect.hpp"

#include <unistd.h>

namespace quorate {

namespace {

/// Locks a directory of 0.3.0 in `old`, checks it, and seals it if its cluster has formed.
status seal_released_directory(const etcd_mode::settings& resolved, node_storage& old) {
  const auto folder = data_directory::within_etcds(resolved.data_dir);
  if (std::error_code ignored; std::filesystem::exists(folder / "identity", ignored))
    return failure{errc::bad_config, resolved.data_dir +
                                         " holds two versions of the data: release 0.3.0's, and " +
                                         folder.string() + ". Move either member/ or everything else away"};
  if (auto failed = take_value(data_directory::open_any(resolved.data_dir), old.disk);
      failed || old.disk->fresh())
    return failed;
  std::unique_ptr<segment_journal> opened;
  if (auto failed = take_value(segment_journal::open(old.disk->journal_path(), database::read_only), opened))
    return failed;
  old.journal = std::move(opened);
  etcd_mode::Bootstrap plan;
  if (auto failed = load_etcd_plan(*old.journal, resolved, plan))
    return failed;
  return old.bootstrap().value_or(wire::Hello{}).phase() == wire::Hello::FOUNDED
             ? migration::member_folder{resolved.data_dir, resolved.wal_dir}.seal()
             : status{};
}

bool accepts_connections(const std::string& address) {
  const auto place = split_endpoint(address);
  const auto socket = place ? connect_to(place->first, place->second, std::chrono::seconds{1}) : -1;
  return socket >= 0 && ::close(socket) == 0;
}

}  // namespace

status load_etcd_plan(const journal& saved, const etcd_mode::settings& resolved, etcd_mode::Bootstrap& plan) {
  const auto& path = resolved.data_dir;
  const auto rows = saved.view(lasting_role(founding::kind));
  const auto state = founding::saved_in(*rows);
  if (!state || !plan.ParseFromString(rows->get(etcd_plan_key).value_or("")))
    return failure{errc::corrupt, "the bootstrap record in the journal cannot be read"};
  if (state->phase() == wire::Hello::BLANK)
    return std::nullopt;
  if (plan.peers().empty())
    return failure{errc::bad_config,
                   path + " was not created in etcd mode; start it with node_runtime --config-file"};
  const migration::member_folder member{path, resolved.wal_dir};
  const auto stamp = etcd_mode::database_stamp(path);
  // A copy has another stamp, but the same revision.
  if (stamp.empty() || member.is_sealed() ||
      (!member.was_sealed() && (stamp == plan.database() || etcd_mode::is_imported(path, plan))))
    return std::nullopt;
  return failure{
      errc::bad_config,
      etcd_mode::database_in(path) +
          " was replaced or written by etcd, so the directory holds two versions of the data. To keep "
          "Quorate's, move that file away. To go back to a snapshot, restore it into an empty "
          "directory on every member"};
}

status upgrade_etcd_directory(etcd_mode::settings& resolved) {
  const std::filesystem::path root = resolved.data_dir;
  static_cast<void>(create_files_as_owner_of(root));
  const migration::member_folder member{root, resolved.wal_dir};
  std::error_code ignored;
  if (std::filesystem::exists(root / "identity", ignored)) {
    node_storage old;
    const auto failed = seal_released_directory(resolved, old);
    return failed ? failed : member.take_node_files(resolved.warnings);
  }
  if (member.is_half_moved()) {
    const auto lock = directory_lock::take("the data directory", root);
    const auto* failed = std::get_if<failure>(&lock);
    return failed != nullptr ? *failed : member.take_node_files(resolved.warnings);
  }
  const auto identity = data_directory::within_etcds(root) / "identity";
  if (!std::filesystem::exists(identity, ignored) &&
      (member.is_sealed() || std::filesystem::exists(root / "journal/NEWEST", ignored)))
    return failure{errc::corrupt, identity.string() +
                                      " is missing, but the directory has been used. Put all "
                                      "of its files back, or empty it and add the member again"};
  return std::nullopt;
}

status force_new_cluster(const etcd_mode::settings& resolved, std::vector<std::string>& warnings) {
  // A flag that stays on the command line must not throw out the members that were added since.
  const auto mark = data_directory::within_etcds(resolved.data_dir) / "force-new-cluster.done";
  if (!resolved.forces_new_cluster)
    return durable_files{system_calls::real()}.remove(mark);
  if (std::error_code ignored; std::filesystem::exists(mark, ignored)) {
    warnings.push_back("--force-new-cluster has already taken effect; to force again, delete " +
                       mark.string());
    return std::nullopt;
  }
  data_summary data;
  if (auto failed = take_value(summarize_data(resolved.data_dir), data))
    return failed;
  if (2 * static_cast<std::size_t>(std::ranges::count_if(data.other_members, accepts_connections)) >
      data.members.size())
    return failure{errc::bad_config,
                   "--force-new-cluster: a majority of the members is running, and would go on "
                   "with other data; remove the flag, or stop them first"};
  if (data.has_other_nodes) {
    warnings.push_back("--force-new-cluster: this is now the only member; writes beyond index " +
                       std::to_string(data.index) + " are lost");
    if (auto failed = force_confirmed_epoch(resolved.data_dir, data.cluster))
      return failed;
  }
  return durable_files{system_calls::real()}.replace(mark, "");
}

}  // namespace quorate
