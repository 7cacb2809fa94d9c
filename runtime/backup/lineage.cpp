// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/backup/lineage.hpp"

#include "actors/bytes.hpp"
#include "actors/hash.hpp"
#include "actors/lineage_origin.hpp"
#include "runtime/backup/target.hpp"
#include "runtime/encoding/hex.hpp"
#include "runtime/recovery/snapshot_file.hpp"

#include <charconv>
#include <tuple>

namespace quorate::backups {

namespace {

std::string id_digits(std::uint64_t id) {
  return encoding::to_hex(ordered_key(id));
}

std::uint64_t id_number(const std::string& digits) {
  std::uint64_t number = 0;
  std::from_chars(digits.data(), digits.data() + digits.size(), number, 16);
  return number;
}

}  // namespace

bool lineage_record::began_with_restore() const {
  const auto number = id_number(id);
  return recoveries > 0 && (number == lineage_id_for(automatic_restore, number) ||
                            number == lineage_id_for(manual_restore, number));
}

bool lineage_record::is_child_of(const lineage_record& parent) const {
  // Nodes do not record the parent's ID, but `forced_epoch` and `rows_by_force` add these terms to its offset.
  constexpr std::uint64_t sessions_apart = std::uint64_t{1} << 40;
  constexpr std::uint64_t session_offsets = std::uint64_t{1} << 39;
  return recoveries == parent.recoveries + 1 &&
         sessions_from == parent.sessions_from + sessions_apart + id_number(id) % session_offsets;
}

backup_origin backup_origin::of_snapshot(std::string_view beginning, const std::string& backup_name) {
  snapshot_decoder decoder;
  // Damage behind the header does not change the origin.
  std::ignore = decoder.add(beginning, [](wire::SnapshotRows&) { return status{}; });
  if (!decoder.has_head())
    throw damaged_backup{backup_name + " is damaged: the header of cluster.snapshot cannot be read"};
  const auto& founding = decoder.head().founding();
  return {cluster_id_of(founding),
          {id_digits(founding.lineage()), founding.forced(), founding.forced_at(),
           decoder.head().epoch().sessions_from()}};
}

std::string cluster_id_of(const wire::Founding& founding) {
  // The first members' disks have random IDs, and restores keep their record.
  auto id = hash_bytes(0, founding.cluster());
  for (const auto& member : founding.members())
    id = hash_bytes(id ^ member.disk(), member.name());
  return id_digits(id);
}

}  // namespace quorate::backups
