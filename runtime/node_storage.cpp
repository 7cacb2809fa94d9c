// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/node_storage.hpp"

#include "runtime/log/last_line.hpp"
#include "runtime/log/logging.hpp"
#include "runtime/members/founding.hpp"
#include "runtime/replica/state_restore.hpp"
#include "runtime/self_restart.hpp"
#include "runtime/storage/damaged_files.hpp"

#include <algorithm>
#include <bit>
#include <mutex>

namespace quorate {

namespace {

/// Restarts in a row that may end without verification finding anything.
constexpr unsigned futile_restarts_max = 3;
constexpr std::uint64_t segment_bytes_min = 1u << 20;

/// The value of `self_restarts` when the files were last verified, and when they were last found damaged.
unsigned verified_at_restart = 0;
std::atomic<unsigned> confirmed_at_restart = 0;

/// The size of the file system; a large one if that is unknown.
std::uint64_t capacity_of(const std::filesystem::path& directory) {
  std::error_code error;
  const auto space = std::filesystem::space(directory, error);
  return error || space.capacity == 0 ? std::uint64_t{1} << 40 : space.capacity;
}

/// The failed read has no result, and its thread cannot go on. Only a new process is sure to use nothing of this state.
[[noreturn]] void restart_after_damage(const running_node& node, const std::string& why) {
  // Never released: other threads that meet the damage wait here for the restart.
  static std::mutex first;
  first.lock();
  if (self_restarts() - confirmed_at_restart < futile_restarts_max) {
    log(severity::warning, "storage", why + "; restarting to verify the state's files");
    flush_logging(std::chrono::milliseconds{500});
    if (!node.stopping)
      restart_process();
  }
  end_process(why, "; check the disk. If this recurs and the cluster has other members, delete the directory "
                   "'state' and start the node: it restores the state from its peers");
}

status open_journal(running_node& node, database presence) {
  const auto path = node.disk->journal_path();
  // On a small file system, the journal must leave space for the state.
  const auto capacity = capacity_of(path);
  auto& log_bytes = node.spec.limits.log_bytes;
  if (log_bytes > capacity / 8) {
    log_bytes = capacity / 8;
    log(severity::info, "storage",
        "limiting cluster.limits.log-bytes to " + std::to_string(log_bytes) +
            ", an eighth of the file system");
  }
  auto sizes = journal_sizes(node.spec);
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
    log(severity::warning, "journal", note);
  return std::nullopt;
}

/// Checks a node's state before it is opened for writing, which would delete files that a damaged manifest does not list.
class state_check {
public:
  explicit state_check(const running_node& node)
      : path_(node.disk->state_path()), files_(path_), boot_(node.disk->boot()), disk_(node.disk->disk()),
        replica_journal_(node.journal->view(lasting_role(role_kind::replica))),
        bootstrap_(
            founding::saved_in(*node.journal->view(lasting_role(founding::kind))).value_or(wire::Hello{})),
        lowest_(state_restore::lowest_usable_index(*replica_journal_)) {}

  /// Changes nothing. Errors: corrupt if the state is damaged, otherwise the reason why it cannot be read.
  [[nodiscard]] status inspect() {
    const auto restarted = std::exchange(verified_at_restart, self_restarts()) != self_restarts();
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
    if (!restarted)
      return std::nullopt;
    auto failed = state.verify_files();
    if (!failed)
      log(severity::warning, "storage", "all files of the state are intact; the error was transient");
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
    confirmed_at_restart = self_restarts();
    log(severity::warning, "storage",
        damage.message + (replays ? "; rebuilding the state from this node's log"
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
      log(severity::warning, "storage",
          folders.front().string() + " holds a damaged state that has been rebuilt; it can be deleted");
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

status open_storage(running_node& node, rocks_store::tuning sizes) {
  const auto presence = node.disk->fresh() ? database::may_be_new : database::must_exist;
  if (auto failed = open_journal(node, presence))
    return failed;

  const auto path = node.disk->state_path();
  std::error_code missing;
  const auto capacity = capacity_of(std::filesystem::exists(path, missing) ? path : node.disk->path());
  sizes.reserve = disk_reserve_for(capacity, node.spec.limits.disk_reserve);
  // A tiny reserve on a large disk must not result in millions of files.
  sizes.scale =
      std::clamp(std::max(sizes.reserve, disk_reserve_for(capacity, 0)), store_scale_min, store_scale_max);
  const auto open_state = [&]() -> status {
    auto opened = rocks_store::open(path, presence, sizes,
                                    [&node](const std::string& why) { restart_after_damage(node, why); });
    if (auto* failed = std::get_if<failure>(&opened))
      return std::move(*failed);
    node.state = std::get<std::unique_ptr<rocks_store>>(std::move(opened));
    return std::nullopt;
  };
  if (node.disk->fresh())
    return open_state();

  state_check check{node};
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
