// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/recovery/node_storage.hpp"

#include "runtime/base/files/process_limits.hpp"
#include "runtime/members/founding.hpp"
#include "runtime/recovery/disk_shard_stores.hpp"
#include "runtime/recovery/state_check.hpp"
#include "runtime/state/store_keys.hpp"
#include "runtime/storage/disk_gauge.hpp"
#include "runtime/storage/memory_plan.hpp"
#include "runtime/storage/row_cache.hpp"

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
      failed->message +=
          "; keep this data directory, which may hold the only copy of some data. Start the node on a new "
          "one: replace this node if a majority of the members serves, and otherwise recover from another "
          "member or "
          "restore a backup";
    return std::move(*failed);
  }
  node.journal = std::get<std::unique_ptr<segment_journal>>(std::move(opened));
  for (const auto& note : node.journal->notes())
    log.write(severity::warning, "journal", note);
  return std::nullopt;
}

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
  // A flush releases several segments at once. Any that are deleted have to be filled with zeros again.
  sizes.spares_max = std::clamp<std::size_t>(spec.limits.log_bytes / 4 / sizes.segment_bytes, 2, 4);
  return sizes;
}

status open_storage(node_storage& node, cluster_spec& spec, const storage_options& options,
                    node_logger& log) {
  auto sizes = options.sizes;
  const auto usable = own_limits();
  const auto memory = memory_plan::of(spec.limits.store_memory, usable.memory_bytes);
  const auto is_excessive = memory.total > usable.memory_bytes;
  log.write(is_excessive ? severity::warning : severity::info, "storage",
            "store-memory is " + std::to_string(memory.total >> 20) + " MiB; this process may use " +
                std::to_string(usable.memory_bytes >> 20) + " MiB and " + std::to_string(usable.cpus) +
                (usable.cpus == 1 ? " CPU" : " CPUs") +
                (is_excessive ? "; lower or remove cluster.limits.store-memory" : ""));
  // The caller's memtable size counts relative to the default, which keeps flushes staggered.
  sizes.memory = memory.memtable * sizes.memory / rocks_store::tuning{}.memory;
  sizes.cache = memory.blocks;
  sizes.memory_max = memory.memtable_max;
  const auto rows = std::make_shared<row_cache_budget>(memory.rows);
  sizes.rows = &rows;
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
  sizes.keeps_staged = std::chrono::minutes{1};
  const std::string journal_folder = node.disk->journal_path();
  sizes.journal = journal_folder;
  const auto& disk = *node.disk;
  auto opened = disk.fresh() ? rocks_store::open(path, presence, sizes, options.on_damage)
                             : state_check{{path, group_id{0}, disk.boot(), disk.disk(),
                                            node.bootstrap().value_or(wire::Hello{})},
                                           *node.journal,
                                           options,
                                           log}
                                   .open(sizes);
  if (auto* failed = std::get_if<failure>(&opened))
    return std::move(*failed);
  node.state = std::get<std::unique_ptr<rocks_store>>(std::move(opened));

  auto for_shards = options;
  for_shards.sizes = sizes;
  for_shards.shard_rows = rows;
  for_shards.shard_block_bytes = memory.shard_blocks;
  for_shards.shard_memtable_bytes = memory.shard_memtables;
  node.shards = std::make_shared<disk_shard_stores>(
      disk_shard_stores::site{disk.shards_path(), disk.boot(), disk.disk()}, node.journal,
      std::move(for_shards), log);
  return std::nullopt;
}

}  // namespace quorate
