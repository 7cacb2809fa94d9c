// SPDX-License-Identifier: BSD-3-Clause
// What a snapshot transfer needs of the disks: room for the receiver's copy, and the log that follows it.
#include "runtime/replica/replica.hpp"

#include "actors/fatal_storage_error.hpp"
#include "runtime/replica/copy_space.hpp"
#include "runtime/replica/state_restore.hpp"
#include "sync/copy_meter.hpp"

#include <algorithm>

namespace quorate {

namespace {

constexpr std::size_t copies_max = 4;  // of states that have differed at the same index
/// The journal keeps about 250 bytes in memory for each batch.
constexpr std::uint64_t held_batches_max = 500'000;
/// Of the held log, and of the spool, if the journal is in memory.
constexpr std::uint64_t held_in_memory_bytes_max = std::uint64_t{1} << 30;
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

}  // namespace

log_index replica::keep_for_snapshots(log_index droppable, time_point now) {
  // A repair replays this node's own log on the snapshot.
  if (quarantine_.diverged_at() && !staged_.expired())
    log_server_.hold_for(setup_.self, staged_at_, now);
  const log_index oldest{next().value - std::min(next().value, held_batches_max)};
  const auto held = log_server_.held_from(std::max(log_.first(), oldest), peers_, now);
  if (!held || *held >= droppable)
    return droppable;
  const auto* disk = disk_backed::of(*setup_.state);
  const auto has_room =
      disk != nullptr ? copy_space::may_hold_log(disk->space()) : log_.bytes() < held_in_memory_bytes_max;
  return has_room ? *held : droppable;
}

void replica::on(node_id from, const begin_other& msg, out& o) {
  if (defer(from, msg, o))
    return;
  quarantine_.cancel_repair();
  other_begun answer{msg.transfer, nullptr, nullptr};
  answer.next = next();
  auto* disk = disk_backed::of(*setup_.state);
  if (disk != nullptr) {
    make_room(*disk, msg, answer, o);
  } else {
    auto begun = setup_.state->begin_other();
    if (const auto* failed = std::get_if<failure>(&begun))
      fatal_storage_error(failed->message);
    answer.other = std::get<std::shared_ptr<other_state>>(std::move(begun));
  }
  answer.state_dropped = quarantine_.dropped();
  if (answer.missing_bytes > 0) {
    o.send_now(setup_.self, std::move(answer));
    return;
  }
  staged_ = answer.other;
  staged_at_ = msg.at;
  if (!quarantine_.restoring())
    answer.own = setup_.state->view();
  if (disk != nullptr && !quarantine_.active())
    answer.files = disk->expect_files(copy_space::preferred_floor(disk->space(), msg.disk_bytes));
  const auto diverged = quarantine_.diverged_at();
  if (diverged && !msg.ran_out)
    answer.keep = [state = setup_.state, at = *diverged] { return keep_diverged(*state, at); };
  // A diverged replica has the log itself, and a restart erases the spool. The sender holds the log for those.
  if (!diverged && !quarantine_.restarts())
    answer.may_spool = [disk, size = msg.disk_bytes, pauses = shard_.has_value()](std::uint64_t bytes,
                                                                                  bool installed) {
      if (disk == nullptr)
        return bytes < held_in_memory_bytes_max;
      auto space = disk->space();
      if (pauses)
        space.reserve = copy_space::preferred_floor(space, space.state + size);
      return copy_space::may_spool(space, installed ? 0 : size);
    };
  o.send_now(setup_.self, std::move(answer));
}

void replica::make_room(disk_backed& disk, const begin_other& msg, other_begun& answer, out& o) {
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

  const auto stays = quarantine_.restoring() ? std::string{} : why_state_stays(msg.at, o.now());
  const auto may_drop = !quarantine_.restoring() && stays.empty() && answer.other;
  if (room_wanted_at_ == time_point{})
    room_wanted_at_ = o.now();
  const auto awaits_members = !stays.empty() && o.now() - room_wanted_at_ < members_report_within &&
                              std::ranges::any_of(roster_.members, [&](const member& m) {
                                return m.id != setup_.self && !peers_.heard_at(m.id);
                              });
  const auto is_freeing = [&] {
    return quarantine_.dropped() && !quarantine_.restarts() &&
           o.now() - room_wanted_at_ < dropped_state_freed_within;
  };
  if (!verdict.fits && !(verdict.needs_own && (may_drop || awaits_members || is_freeing()))) {
    floor = copy_space::floor_of(space, shard_ && !is_member() && !quarantine_.restoring());
    verdict = copy_space::judge(space, {floor, size, msg.ran_out});
  }
  if (verdict.needs_own && may_drop) {
    o.note(severity::warning, "the disk has no room for a snapshot beside this node's state (" +
                                  sync::bytes_text(verdict.missing) +
                                  " missing): dropping the state at index " + std::to_string(next().value) +
                                  ", of which other nodes have a newer one");
    drop_state(o);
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

std::string replica::why_state_stays(log_index at, time_point now) const {
  const auto diverged = quarantine_.diverged_at();
  if (next() == log_index{0} || (diverged ? !quarantine_.may_leave() : at <= next()))
    return "the snapshot would not replace it";
  // With two, losing the sender during the copy loses nothing. No majority counts on the state of a non-member.
  const std::size_t needed = is_member() && roster_.members.size() > 2 ? 2 : 1;
  const auto copies = std::ranges::count_if(peers_.alive(now), [&](node_id peer) {
    return diverged ? peers_.durable_of(peer) >= *diverged : peers_.durable_of(peer) > next();
  });
  if (static_cast<std::size_t>(copies) >= needed)
    return {};
  return needed == 1 ? "no reachable node has a newer one"
                     : "fewer than two reachable nodes have a newer one; start the other members";
}

/// One write does it, so a crash leaves the old state or a placeholder. The journal, which has the votes, is not touched.
void replica::drop_state(out& o) {
  cut_views_.clear();
  quarantine_.state_dropped(next());
  room_wanted_at_ = o.now();
  release_clients(o);
  if (const auto failed =
          setup_.state->write(state_restore::dropping(*setup_.state, next(), newest()), next()))
    fatal_storage_error(failed->message);
  setup_.state->start_flush();
  // Views of the old state would keep it on disk.
  hashes_.replaced();
  o.send_now(setup_.self, read_job{nullptr, next(), {}});
}

}  // namespace quorate
