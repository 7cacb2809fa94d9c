// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/cli/backup_shards.hpp"

#include "runtime/backup/s3_response.hpp"
#include "runtime/cli/cut_parts.hpp"
#include "runtime/cli/output.hpp"
#include "runtime/cli/snapshot_verifier.hpp"
#include "runtime/cli/transfer_progress.hpp"
#include "runtime/shards/shard_ancestry.hpp"

namespace quorate::cli {

namespace {

struct unwritten_copy : std::runtime_error {
  using runtime_error::runtime_error;
};

}  // namespace

const backups::cut_description::position& saved_ancestor(const saved_keyspace& saved, std::uint32_t shard,
                                                         std::size_t count) {
  return saved.shards[ancestor_shard(shard, static_cast<std::uint32_t>(count),
                                     static_cast<std::uint32_t>(saved.shards.size()))];
}

shard_content content_in_backup(const backups::backup_reader& backup, const saved_keyspace& saved,
                                std::uint32_t shard) {
  const auto& contents = backup.contents();
  const auto part = cut_part::of(contents.cut.id, saved, shard);
  const auto stored = contents.stored_path(part.path());
  const auto divided = static_cast<std::uint32_t>(saved.shards[shard].parent != 0 ? saved.shards.size() : 0);
  return {stored, contents.files.at(stored).bytes,
          [&backup, part, name = (std::filesystem::path{backup.location()} / stored).string()](
              const backups::byte_sink& sink) {
            snapshot_verifier verifier{name};
            backup.read(part.path(), [&](std::string_view piece) {
              verifier.add(piece);
              sink(piece);
            });
            if (!part.matches(verifier.finish()))
              throw backups::damaged_backup{
                  name + " is a snapshot of another group or moment than the manifest says"};
          },
          divided};
}

shard_content content_for_shard(const backups::backup_reader& backup, const saved_keyspace& saved,
                                std::uint32_t shard, std::uint32_t count) {
  const auto saved_count = static_cast<std::uint32_t>(saved.shards.size());
  auto content = content_in_backup(backup, saved, ancestor_shard(shard, count, saved_count));
  content.shards = count == saved_count ? content.shards : count;
  return content;
}

void save_content(const shard_content& content, const backups::target& directory, const std::string& name) {
  const auto writing = [](const auto& step) {
    try {
      return step();
    } catch (const std::runtime_error& e) {
      throw unwritten_copy{e.what()};
    }
  };
  const auto file = writing([&] { return directory.create(name); });
  transfer_progress progress{content.name, content.bytes, "read"};
  content.read([&](std::string_view piece) {
    writing([&] { file->write(piece); });
    progress.add(piece.size());
  });
  writing([&] { file->commit(); });
}

bool may_pass_by_itself(const std::runtime_error& error) {
  if (const auto* of_store = dynamic_cast<const backups::s3_error*>(&error))
    return of_store->is_transient;
  if (const auto* of_node = dynamic_cast<const refused*>(&error))
    return of_node->error == "no_quorum" || of_node->error == "not_founded";
  return dynamic_cast<const unreachable*>(&error) != nullptr;
}

bool skips_shard(const backups::backup_reader& backup, const std::string& keyspace,
                 const std::runtime_error& error) {
  const auto is_local = dynamic_cast<const unwritten_copy*>(&error) != nullptr ||
                        dynamic_cast<const cancelled*>(&error) != nullptr;
  if (!backup.is_named() || is_local || may_pass_by_itself(error))
    return false;
  print_note("the keyspace " + keyspace + ": " + error.what());
  return true;
}

}  // namespace quorate::cli
