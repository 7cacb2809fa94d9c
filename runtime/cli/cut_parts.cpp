// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/cli/cut_parts.hpp"

#include "runtime/cli/snapshot_verifier.hpp"

namespace quorate::cli {

cut_part cut_part::of(std::uint64_t cut, const backups::cut_description::keyspace& saved,
                      std::uint32_t shard) {
  const auto& position = saved.shards.at(shard);
  if (position.parent == 0)
    return {cut, position, saved.name, shard, saved.shards.size(), shard};
  return {cut,       {position.parent, position.index}, saved.name,
          shard / 2, saved.shards.size() / 2,           saved.file_of(shard)};
}

std::string cut_part::path() const {
  return keyspace.empty() ? backups::cluster_file
                          : backups::keyspace_folder(keyspace) + backups::shard_file(file);
}

bool cut_part::matches(const nlohmann::json& summary) const {
  const auto number = [&](const char* name) { return summary.value(name, std::uint64_t{0}); };
  return number("cut") == cut && number("group") == position.group && number("index") == position.index &&
         text_of(summary, "keyspace") == keyspace && number("shard") == shard;
}

std::vector<cut_part> parts_of_cut(const backups::cut_description& cut) {
  std::vector<cut_part> parts;
  if (cut.index)
    parts.push_back({cut.id, {0, *cut.index}});
  for (const auto& keyspace : cut.keyspaces)
    for (std::uint32_t shard = 0; shard < keyspace.shards.size(); ++shard)
      if (keyspace.shards[shard].missing.empty() && keyspace.file_of(shard) == shard)
        parts.push_back(cut_part::of(cut.id, keyspace, shard));
  return parts;
}

void verify_backup(const backups::backup_reader& backup) {
  const auto& contents = backup.contents();
  const auto total = size_text(contents.bytes());
  progress_line progress;
  std::uint64_t bytes = 0;
  for (const auto& part : parts_of_cut(contents.cut)) {
    const auto name = (std::filesystem::path{backup.location()} / contents.stored_path(part.path())).string();
    snapshot_verifier verifier{name};
    backup.read(part.path(), [&](std::string_view piece) {
      verifier.add(piece);
      bytes += piece.size();
      progress.show(size_text(bytes) + " of " + total + " verified");
    });
    if (!part.matches(verifier.finish()))
      throw backups::damaged_backup{name +
                                    " is a snapshot of another group or moment than the manifest says"};
  }
  if (contents.key_id.empty())
    for (const auto& keyspace : contents.cut.keyspaces)
      backup.read(backups::keyspace_folder(keyspace.name) + backups::manifest_file, [](std::string_view) {});
}

}  // namespace quorate::cli
