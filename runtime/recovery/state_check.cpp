// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/recovery/state_check.hpp"

#include "runtime/members/epoch_record.hpp"
#include "runtime/recovery/node_storage.hpp"

namespace quorate {

state_check::state_check(state_site site, const journal& saved, const storage_options& options,
                         node_logger& log)
    : site_(std::move(site)), options_(options), log_(log), files_(site_.path),
      replica_journal_(saved.view(lasting_role(role_kind::replica, site_.group))),
      lowest_(state_restore::lowest_usable_index(*replica_journal_)) {}

rocks_store::opened state_check::open(const rocks_store::tuning& sizes) {
  const auto open_unless = [&](status failed) -> rocks_store::opened {
    if (failed)
      return std::move(*failed);
    return rocks_store::open(site_.path, database::must_exist, sizes, options_.on_damage);
  };
  auto opened = open_unless(inspect());
  if (const auto* failed = std::get_if<failure>(&opened); failed != nullptr && failed->code == errc::corrupt)
    opened = open_unless(replace(*failed, sizes));
  if (const auto* state = std::get_if<std::unique_ptr<rocks_store>>(&opened))
    discard_damaged_files(**state);
  return opened;
}

status state_check::inspect() {
  if (files_.interrupted())
    return failure{errc::corrupt,
                   "the state in " + site_.path.string() + " was found damaged at an earlier start"};
  if (std::error_code error;
      std::filesystem::is_symlink(site_.path, error) && !std::filesystem::exists(site_.path, error))
    return failure{errc::io_failed,
                   site_.path.string() + " is a link to a missing directory; mount its volume"};
  auto opened = rocks_store::open(site_.path, database::read_only);
  if (auto* failed = std::get_if<failure>(&opened))
    return std::move(*failed);
  const auto& state = *std::get<std::unique_ptr<rocks_store>>(opened);
  state_restore::rows rows;
  for (const auto& [from, to] : state_restore::salvaged_ranges())
    if (auto failed =
            state.try_scan(from, to, [&](auto key, auto value) { return rows.emplace(key, value).second; }))
      return failed;
  if (state_restore::has_lost_writes(rows, lowest_))
    return failure{errc::corrupt, "the state in " + site_.path.string() +
                                      " has lost writes: it ends before index " +
                                      std::to_string(lowest_.value) + ", where the journal continues"};
  salvaged_ = std::move(rows);
  if (!options_.verify_files)
    return std::nullopt;
  auto failed = state.verify_files();
  // If there are shards, the damage may be in one of their stores.
  if (std::error_code error;
      !failed && !is_shard() && !std::filesystem::exists(site_.path.parent_path() / "shards", error))
    log_.write(severity::warning, "storage", "all files of the state are intact; the error was transient");
  return failed;
}

status state_check::replace(const failure& damage, const rocks_store::tuning& sizes) const {
  const auto replays = can_replay();
  // A shard without a peer stays unavailable instead, so that the other groups can run.
  if (!replays && !is_shard() && !has_peers() && !files_.interrupted())
    return failure{errc::corrupt,
                   damage.message +
                       "; this node has no peer to restore its state from, and has left the "
                       "files as they are. Keep them, and replace it from a backup: start it with --restore "
                       "on a new, empty data directory"};
  if (options_.on_repair)
    options_.on_repair();
  const std::string last_resort =
      is_shard() ? "restore the keyspace from a backup" : "replace the cluster from a backup with --restore";
  log_.write(severity::warning, "storage",
             damage.message +
                 (replays ? "; rebuilding the state from this node's log"
                          : "; restoring the state from a peer. If no peer has a good copy, " + last_resort));
  return files_.set_aside(site_.boot, [&]() -> status {
    auto opened = rocks_store::open(site_.path, database::may_be_new, sizes);
    if (auto* failed = std::get_if<failure>(&opened))
      return std::move(*failed);
    if (replays)
      return std::nullopt;
    auto& state = *std::get<std::unique_ptr<rocks_store>>(opened);
    if (auto failed = state.write(state_restore::placeholder(lowest_, epoch(), salvaged_), log_index{0}))
      return failed;
    return state.flush_and_wait();
  });
}

void state_check::discard_damaged_files(const store_view& state) const {
  const auto folders = files_.folders();
  if (folders.empty() || state_restore::awaited_index(state))
    return;
  if (has_peers())
    files_.discard();
  else
    log_.write(severity::warning, "storage",
               folders.front().string() + " holds a damaged state that has been rebuilt; it can be deleted");
}

wire::Epoch state_check::epoch() const {
  return state_restore::newest_epoch(salvaged_, *replica_journal_, site_.bootstrap);
}

bool state_check::has_peers() const {
  const auto newest = epoch();
  const auto self = find_disk(newest, site_.disk) != nullptr ? 1 : 0;
  return newest.members_size() + newest.observers_size() > self;
}

}  // namespace quorate
