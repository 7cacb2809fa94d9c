// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/replica/snapshot_staging.hpp"

#include "actors/fatal_storage_error.hpp"
#include "runtime/replica/copy_space.hpp"
#include "sync/copy_meter.hpp"

#include <algorithm>

namespace quorate {

namespace {

constexpr std::size_t copies_max = 4;  // of states that have differed at the same index
/// Compaction gets this long to free a dropped state before the lack of space is reported.
constexpr duration dropped_state_freed_within = std::chrono::minutes{1};

/// After a start, members get this long to report before a state is kept because they might be down.
constexpr duration members_report_within = std::chrono::seconds{3};

/// Saves a diverged state for inspection, and returns a line for the log.
std::string keep_diverged(store& state, log_index diverged) {
  // There may be one of the same index already: of a start that was cut off, or of another fault.
  const auto name = "diverged-" + std::to_string(diverged.value);
  status failed;
  for (std::size_t i = 1; i <= copies_max; ++i) {
    const auto own = i == 1 ? name : name + "-" + std::to_string(i);
    failed = state.keep_copy(own);
    if (!failed)
      return "the diverged state was saved as " + own;
  }
  return "the diverged state could not be saved: " + failed->message;
}

/// Why the replica's state must not be dropped for a snapshot at `at`; empty if it may.
std::string why_state_stays(log_index at, const replica_view& group, time_point now) {
  const auto diverged = group.quarantine.diverged_at();
  if (group.next() == log_index{0} || (diverged ? !group.quarantine.may_leave() : at <= group.next()))
    return "the snapshot would not replace it";
  // With two, losing the sender during the copy loses nothing. No majority counts on the state of a non-member.
  const std::size_t needed = group.is_member() && group.roster.members.size() > 2 ? 2 : 1;
  const auto copies = std::ranges::count_if(group.peers.alive(now), [&](node_id peer) {
    return diverged ? group.peers.durable_of(peer) >= *diverged : group.peers.durable_of(peer) > group.next();
  });
  if (static_cast<std::size_t>(copies) >= needed)
    return {};
  return needed == 1 ? "no reachable node has a newer one"
                     : "fewer than two reachable nodes have a newer one; start the other members";
}

}  // namespace

other_begun snapshot_staging::begin(const begin_other& msg, const replica_view& group,
                                    const std::function<void()>& drop_state, replica_out& o) {
  ENSURE(!group.state.running(), "a snapshot is staged while a batch is running");
  other_begun answer{msg.transfer, nullptr, nullptr};
  answer.next = group.next();
  auto* disk = disk_backed::of(*group.setup.state);
  if (disk != nullptr) {
    make_room(*disk, msg, group, drop_state, answer, o);
  } else {
    auto begun = group.setup.state->begin_other();
    if (const auto* failed = std::get_if<failure>(&begun))
      fatal_storage_error(failed->message);
    answer.other = std::get<std::shared_ptr<other_state>>(std::move(begun));
  }
  answer.state_dropped = group.quarantine.dropped();
  if (answer.missing_bytes > 0)
    return answer;
  staged_ = answer.other;
  staged_at_ = msg.at;
  if (!group.quarantine.restoring())
    answer.own = group.state.view();
  if (disk != nullptr && !group.quarantine.active())
    answer.files = disk->expect_files(copy_space::preferred_floor(disk->space(), msg.disk_bytes));
  const auto diverged = group.quarantine.diverged_at();
  if (diverged && !msg.ran_out)
    answer.keep = [state = group.setup.state, at = *diverged] { return keep_diverged(*state, at); };
  // A diverged replica has the log itself, and a restart erases the spool. The sender holds the log for those.
  if (!diverged && !group.quarantine.restarts())
    answer.may_spool = [disk, size = msg.disk_bytes,
                        pauses = group.setup.shard.has_value()](std::uint64_t bytes, bool installed) {
      if (disk == nullptr)
        return bytes < copy_space::in_memory_bytes_max;
      auto space = disk->space();
      if (pauses)
        space.reserve = copy_space::preferred_floor(space, space.state + size);
      return copy_space::may_spool(space, installed ? 0 : size);
    };
  return answer;
}

void snapshot_staging::make_room(disk_backed& disk, const begin_other& msg, const replica_view& group,
                                 const std::function<void()>& drop_state, other_begun& answer,
                                 replica_out& o) {
  const auto stage_down_to = [&](std::uint64_t floor) {
    auto begun = disk.resume_other(floor);
    auto* other = std::get_if<std::shared_ptr<other_state>>(&begun);
    if (other == nullptr && std::get<failure>(begun).code != errc::disk_full)
      fatal_storage_error(std::get<failure>(begun).message);
    answer.other = other != nullptr ? std::move(*other) : nullptr;
  };
  // This may delete the files of a damaged state, so the space is measured afterwards.
  stage_down_to(0);
  const auto space = disk.space();
  const auto size = msg.disk_bytes > 0 ? msg.disk_bytes : space.state;
  auto floor = copy_space::preferred_floor(space, space.state + size);
  auto verdict =
      copy_space::judge(space, {floor, size, msg.ran_out, copy_space::preferred_floor(space, size)});

  const auto stays = group.quarantine.restoring() ? std::string{} : why_state_stays(msg.at, group, o.now());
  const auto may_drop = !group.quarantine.restoring() && stays.empty() && answer.other;
  if (room_wanted_at_ == time_point{})
    room_wanted_at_ = o.now();
  const auto awaits_members = !stays.empty() && o.now() - room_wanted_at_ < members_report_within &&
                              std::ranges::any_of(group.roster.members, [&](const member& m) {
                                return m.id != group.self() && !group.peers.heard_at(m.id);
                              });
  const auto is_freeing = [&] {
    return group.quarantine.dropped() && !group.quarantine.restarts() &&
           o.now() - room_wanted_at_ < dropped_state_freed_within;
  };
  if (!verdict.fits && !(verdict.needs_own && (may_drop || awaits_members || is_freeing()))) {
    floor =
        copy_space::floor_of(space, group.setup.shard && !group.is_member() && !group.quarantine.restoring());
    verdict = copy_space::judge(space, {floor, size, msg.ran_out});
  }
  if (verdict.needs_own && may_drop) {
    o.note(severity::warning,
           "the disk has no room for a snapshot beside this node's state (" +
               sync::bytes_text(verdict.missing) + " missing): dropping the state at index " +
               std::to_string(group.next().value) + ", of which other nodes have a newer one");
    room_wanted_at_ = o.now();
    drop_state();
  }
  // The snapshot must not take the space that compaction needs to free a dropped state.
  const auto soon = verdict.needs_own ? awaits_members || is_freeing() : !verdict.fits && is_freeing();
  if (verdict.fits && !soon)
    stage_down_to(floor);
  if (verdict.fits && !soon && answer.other)
    return;
  answer.missing_bytes = std::max<std::uint64_t>(verdict.missing, 1);
  if (soon)
    return;
  answer.obstacle = "the snapshot needs about " + sync::bytes_text(answer.missing_bytes) +
                    " more disk space (" + sync::bytes_text(space.free) + " are free, of which " +
                    sync::bytes_text(floor) + " must stay free); free space or enlarge the file system";
  if (verdict.needs_own && !stays.empty())
    answer.obstacle += ". It would fit in place of the outdated state, which is kept because " + stays;
}

}  // namespace quorate
