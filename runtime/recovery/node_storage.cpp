// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/recovery/node_storage.hpp"

#include "runtime/members/founding.hpp"
#include "runtime/replica/state_restore.hpp"
#include "runtime/replica/store_keys.hpp"
#include "runtime/storage/damaged_files.hpp"
#include "runtime/storage/disk_gauge.hpp"

#include <algorithm>
#include <bit>

namespace quorate {

namespace {

constexpr std::uint64_t segment_bytes_min = 1u << 20;
constexpr std::size_t segment_bytes_max = 256u << 20;

/// The size of the file system; a large one if that is unknown.
std::uint64_t capacity_of(const std::filesystem::path& directory) {
  std::error_code error;
  const auto space = std::filesystem::space(directory, error);
  return error || space.capacity == 0 ? std::uint64_t{1} << 40 : space.capacity;
}

status open_journal(node_storage& node, cluster_spec& spec, database presence, node_logger& log) {
  const auto path = node.disk->journal_path();
  // On a small file system, the journal must leave space for the state.
  const auto capacity = capacity_of(path);
  auto& log_bytes = spec.limits.log_bytes;
  if (log_bytes > capacity / 8) {
    log_bytes = capacity / 8;
    log.write(severity::info, "storage",
              "limiting cluster.limits.log-bytes to " + std::to_string(log_bytes) +
                  ", an eighth of the file system");
  }
  auto sizes = journal_sizes(spec);
  sizes.segment_bytes =
      std::min(sizes.segment_bytes, std::max(std::bit_floor(capacity / 64), segment_bytes_min));
  auto opened = segment_journal::open(path, presence, sizes);
  if (auto* failed = std::get_if<failure>(&opened)) {
    if (failed->code == errc::corrupt)
      failed->message += "; empty the data directory, then replace this node or restore a backup";
    return std::move(*failed);
  }
  node.journal = std::get<std::unique_ptr<segment_journal>>(std::move(opened));
  for (const auto& note : node.journal->notes())
    log.write(severity::warning, "journal", note);
  return std::nullopt;
}

/// Checks a node's state before it is opened for writing, which would delete files that a damaged manifest does not list.
class state_check {
public:
  state_check(const node_storage& node, const storage_options& options, node_logger& log)
      : options_(options), log_(log), path_(node.disk->state_path()), files_(path_), boot_(node.disk->boot()),
        disk_(node.disk->disk()), replica_journal_(node.journal->view(lasting_role(role_kind::replica))),
        bootstrap_(node.bootstrap().value_or(wire::Hello{})),
        lowest_(state_restore::lowest_usable_index(*replica_journal_)) {}

  /// Changes nothing. Errors: corrupt if the state is damaged, otherwise the reason why it cannot be read.
  [[nodiscard]] status inspect() {
    if (files_.interrupted())
      return failure{errc::corrupt,
                     "the state in " + path_.string() + " was found damaged at an earlier start"};
    if (std::error_code error;
        std::filesystem::is_symlink(path_, error) && !std::filesystem::exists(path_, error))
      return failure{errc::io_failed, path_.string() + " is a link to a missing directory; mount its volume"};
    auto opened = rocks_store::open(path_, database::read_only);
    if (auto* failed = std::get_if<failure>(&opened))
      return std::move(*failed);
    const auto& state = *std::get<std::unique_ptr<rocks_store>>(opened);
    state_restore::rows rows;
    for (const auto& [from, to] : state_restore::salvaged_ranges())
      if (auto failed =
              state.try_scan(from, to, [&](auto key, auto value) { return rows.emplace(key, value).second; }))
        return failed;
    if (state_restore::has_lost_writes(rows, lowest_))
      return failure{errc::corrupt, "the state in " + path_.string() +
                                        " has lost writes: it ends before index " +
                                        std::to_string(lowest_.value) + ", where the journal continues"};
    salvaged_ = std::move(rows);
    if (!options_.verify_files)
      return std::nullopt;
    auto failed = state.verify_files();
    if (!failed)
      log_.write(severity::warning, "storage", "all files of the state are intact; the error was transient");
    return failed;
  }

  /// Leaves a state that can be opened, or returns `damage` with the remedy.
  [[nodiscard]] status replace(const failure& damage, const rocks_store::tuning& sizes) const {
    const auto replays = lowest_ == log_index{0};
    if (!replays && !has_peers() && !files_.interrupted())
      return failure{errc::corrupt,
                     damage.message + "; this node has no peer to restore its state from, and has left the "
                                      "files as they are. Replace it from a backup: start it with --restore "
                                      "and an empty data directory"};
    if (options_.on_repair)
      options_.on_repair();
    log_.write(severity::warning, "storage",
               damage.message +
                   (replays ? "; rebuilding the state from this node's log"
                            : "; restoring the state from a peer. If no peer has a good copy, replace "
                              "the cluster from a backup with --restore"));
    return files_.set_aside(boot_, [&]() -> status {
      auto opened = rocks_store::open(path_, database::may_be_new, sizes);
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

  /// Damaged files are kept for as long as they may be the only other copy.
  void discard_damaged_files(const store_view& state) const {
    const auto folders = files_.folders();
    if (folders.empty() || state_restore::awaited_index(state))
      return;
    if (has_peers())
      files_.discard();
    else
      log_.write(severity::warning, "storage",
                 folders.front().string() +
                     " holds a damaged state that has been rebuilt; it can be deleted");
  }

private:
  [[nodiscard]] wire::Epoch epoch() const {
    return state_restore::newest_epoch(salvaged_, *replica_journal_, bootstrap_);
  }
  [[nodiscard]] bool has_peers() const {
    const auto newest = epoch();
    const auto self = find_disk(newest, disk_) != nullptr ? 1 : 0;
    return newest.members_size() + newest.observers_size() > self;
  }

  const storage_options& options_;
  node_logger& log_;
  std::filesystem::path path_;
  damaged_files files_;
  boot_id boot_;
  disk_id disk_;
  std::unique_ptr<journal_view> replica_journal_;
  wire::Hello bootstrap_;
  log_index lowest_;
  std::optional<state_restore::rows> salvaged_;
};

}  // namespace

std::optional<wire::Hello> node_storage::bootstrap() const {
  return founding::saved_in(*journal->view(lasting_role(founding::kind)));
}

std::optional<wire::Epoch> node_storage::epoch() const {
  const auto row = state->get(store_keys::epoch);
  wire::Epoch record;
  return row && record.ParseFromString(*row) ? std::optional{std::move(record)} : std::nullopt;
}

segment_journal::tuning journal_sizes(const cluster_spec& spec) {
  segment_journal::tuning sizes;
  sizes.segment_bytes =
      std::clamp<std::size_t>(spec.limits.log_bytes / 256, sizes.segment_bytes, segment_bytes_max);
  return sizes;
}

status open_storage(node_storage& node, cluster_spec& spec, const storage_options& options,
                    node_logger& log) {
  auto sizes = options.sizes;
  const auto presence = node.disk->fresh() ? database::may_be_new : database::must_exist;
  if (auto failed = open_journal(node, spec, presence, log))
    return failed;

  const auto path = node.disk->state_path();
  std::error_code missing;
  const auto capacity = capacity_of(std::filesystem::exists(path, missing) ? path : node.disk->path());
  sizes.reserve = disk_reserve_for(capacity, spec.limits.disk_reserve);
  // A tiny reserve on a large disk must not result in millions of files.
  sizes.scale =
      std::clamp(std::max(sizes.reserve, disk_reserve_for(capacity, 0)), store_scale_min, store_scale_max);
  const auto open_state = [&]() -> status {
    auto opened = rocks_store::open(path, presence, sizes, options.on_damage);
    if (auto* failed = std::get_if<failure>(&opened))
      return std::move(*failed);
    node.state = std::get<std::unique_ptr<rocks_store>>(std::move(opened));
    return std::nullopt;
  };
  if (node.disk->fresh())
    return open_state();

  state_check check{node, options, log};
  auto failed = check.inspect();
  if (!failed)
    failed = open_state();
  if (failed && failed->code == errc::corrupt) {
    failed = check.replace(*failed, sizes);
    if (!failed)
      failed = open_state();
  }
  if (!failed)
    check.discard_damaged_files(*node.state);
  return failed;
}

}  // namespace quorate
