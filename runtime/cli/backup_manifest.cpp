// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/cli/backup_manifest.hpp"

#include "actors/bytes.hpp"
#include "runtime/cli/backup_file.hpp"
#include "runtime/encoding/hex.hpp"
#include "runtime/shards/map_identity.hpp"

#include <nlohmann/json.hpp>

#include <fcntl.h>
#include <sys/file.h>

#include <algorithm>
#include <cerrno>
#include <fstream>

namespace quorate::cli {

namespace {

using nlohmann::json;

constexpr std::string_view manifest_name = "manifest.json";
constexpr int manifest_format = 1;

/// Throws std::invalid_argument that names the field.
template <class Value>
Value manifest_field(const json& fields, const std::string& name) {
  try {
    return fields.at(name).get<Value>();
  } catch (const json::exception&) {
    throw std::invalid_argument{"the field \"" + name + "\" is missing or has the wrong type"};
  }
}

backup_manifest manifest_of(const json& fields) {
  if (fields.contains("cluster_id"))
    throw std::invalid_argument{"it describes a whole cluster; use quorate backup restore --keyspace=NAME"};
  if (const auto format = manifest_field<int>(fields, "format"); format != manifest_format)
    throw std::invalid_argument{"it has format " + std::to_string(format)};
  backup_manifest manifest{manifest_field<std::string>(fields, "keyspace"),
                           fields.contains("id") ? manifest_field<std::string>(fields, "id") : "",
                           manifest_field<std::string>(fields, "machine"),
                           manifest_field<std::uint32_t>(fields, "replicas")};
  for (auto& file : manifest_field<std::vector<std::string>>(fields, "files")) {
    if (file.contains('/'))
      throw std::invalid_argument{"the field \"files\" names a file in another directory"};
    manifest.shards.push_back({std::move(file)});
  }
  if (manifest.shards.empty())
    throw std::invalid_argument{"the field \"files\" is empty"};
  if (!fields.contains("groups"))
    return manifest;
  const auto groups = manifest_field<std::vector<std::uint32_t>>(fields, "groups");
  const auto indices = manifest_field<std::vector<std::uint64_t>>(fields, "indices");
  const auto parents = fields.contains("parents")
                           ? manifest_field<std::vector<std::uint32_t>>(fields, "parents")
                           : std::vector<std::uint32_t>(groups.size());
  if (parents.size() != groups.size())
    throw std::invalid_argument{R"(the fields "parents" and "groups" differ in length)"};
  const auto descendants = fields.contains("descendants")
                               ? manifest_field<std::vector<std::uint32_t>>(fields, "descendants")
                               : std::vector<std::uint32_t>(groups.size(), 2);
  if (descendants.size() != groups.size() || std::ranges::count(descendants, 0U) > 0)
    throw std::invalid_argument{R"(the field "descendants" needs a positive number for each group)"};
  if (groups.size() != manifest.shards.size() || indices.size() != groups.size())
    throw std::invalid_argument{R"(the fields "files", "groups" and "indices" differ in length)"};
  for (std::size_t i = 0; i < groups.size(); ++i) {
    manifest.shards[i].group = groups[i];
    manifest.shards[i].index = indices[i];
    manifest.shards[i].parent = parents[i];
    manifest.shards[i].descendants = descendants[i];
  }
  return manifest;
}

/// Whether a backup gives its files such names: shard-N.M.snapshot.
bool is_shard_file_name(std::string_view name) {
  constexpr std::string_view prefix = "shard-";
  constexpr std::string_view suffix = ".snapshot";
  if (name.ends_with(backups::partial_suffix))
    name.remove_suffix(backups::partial_suffix.size());
  if (!name.starts_with(prefix) || !name.ends_with(suffix))
    return false;
  const auto numbers = name.substr(prefix.size(), name.size() - prefix.size() - suffix.size());
  return numbers.find_first_not_of("0123456789.") == std::string_view::npos &&
         std::ranges::count(numbers, '.') == 1;
}

void copy_durably(const std::filesystem::path& from, const std::filesystem::path& to) {
  std::ifstream in{from, std::ios::binary};
  backup_file out{to};
  std::string piece(std::size_t{1} << 20, '\0');
  while (in.read(piece.data(), std::ssize(piece)).gcount() > 0)
    out.write({piece.data(), static_cast<std::size_t>(in.gcount())});
  if (!in.eof())
    throw_system_error(from.string() + " cannot be read");
  out.commit();
}

}  // namespace

std::string keyspace_id_text(std::uint64_t id) {
  return encoding::to_hex(ordered_key(id));
}

backup_manifest backup_manifest::of(const backups::cut_description::keyspace& saved) {
  backup_manifest manifest{saved.name, saved.id, saved.machine, saved.replicas};
  for (std::uint32_t shard = 0; shard < saved.shards.size(); ++shard) {
    const auto& one = saved.shards[shard];
    manifest.shards.push_back({one.missing.empty() ? backups::shard_file(saved.file_of(shard)) : "",
                               one.group, one.index, one.parent});
  }
  return manifest;
}

bool backup_manifest::exists_in(const std::filesystem::path& directory) {
  return std::filesystem::exists(directory / manifest_name);
}

backup_manifest backup_manifest::read(const std::filesystem::path& directory) {
  const auto path = directory / manifest_name;
  std::ifstream in{path};
  if (!in)
    throw_system_error(path.string() + " cannot be read");
  const auto lead = path.string() + " is not the manifest of a keyspace backup that this version can read: ";
  try {
    return manifest_of(json::parse(in));
  } catch (const json::parse_error& e) {
    throw std::runtime_error{lead + "its JSON is malformed at byte " + std::to_string(e.byte)};
  } catch (const std::invalid_argument& e) {
    throw std::runtime_error{lead + e.what()};
  }
}

std::string backup_manifest::text() const {
  json fields{
      {"format", manifest_format}, {"keyspace", keyspace}, {"machine", machine}, {"replicas", replicas}};
  if (!id.empty())
    fields["id"] = id;
  const auto has_parents = std::ranges::any_of(shards, [](const shard& one) { return one.parent != 0; });
  const auto has_ancestors =
      std::ranges::any_of(shards, [](const shard& one) { return one.shards_in_file() > 2; });
  for (const auto& one : shards) {
    if (has_ancestors)
      fields["descendants"].push_back(one.descendants);
    if (has_parents)
      fields["parents"].push_back(one.parent);
    fields["files"].push_back(one.file);
    fields["groups"].push_back(one.group);
    fields["indices"].push_back(one.index);
  }
  return fields.dump(2) + "\n";
}

void backup_manifest::write(const std::filesystem::path& directory) const {
  backup_file file{directory / manifest_name};
  file.write(text());
  file.commit();
}

void backup_manifest::copy(const std::filesystem::path& directory, const std::filesystem::path& to) const {
  std::filesystem::create_directory(to);
  auto kept = *this;
  for (auto& one : kept.shards) {
    if (one.file.empty() || !std::filesystem::exists(directory / one.file)) {
      one = {};
      continue;
    }
    if (std::filesystem::exists(to / one.file))
      continue;
    std::error_code not_linked;
    std::filesystem::create_hard_link(directory / one.file, to / one.file, not_linked);
    if (not_linked)
      copy_durably(directory / one.file, to / one.file);
  }
  kept.write(to);
}

bool backup_manifest::is_of(const std::string& name, const std::string& keyspace_id,
                            const std::string& restored_from) const {
  if (id.empty() || keyspace_id.empty())
    return keyspace == name || restored_from == keyspace_id_text(implied_identity(keyspace, 0));
  return id == keyspace_id || id == restored_from;
}

void backup_manifest::remove_files(const std::filesystem::path& directory) const {
  std::error_code ignored;
  for (const auto& one : shards)
    if (one.file.ends_with(".snapshot") || is_shard_file_name(one.file))
      std::filesystem::remove(directory / one.file, ignored);
}

void backup_manifest::remove_unlisted_files(const std::filesystem::path& directory) const {
  backup_manifest unlisted;
  std::error_code error;
  for (std::filesystem::directory_iterator it{directory, error}, end; !error && it != end;
       it.increment(error))
    if (auto name = it->path().filename().string();
        is_shard_file_name(name) && std::ranges::find(shards, name, &shard::file) == shards.end())
      unlisted.shards.push_back({std::move(name)});
  unlisted.remove_files(directory);
}

backup_lock::backup_lock(const std::filesystem::path& directory, bool writes)
    : directory_(::open(directory.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC)) {
  if (directory_.get() < 0)
    throw_system_error(directory.string() + " cannot be read");
  held_ = ::flock(directory_.get(), (writes ? LOCK_EX : LOCK_SH) | LOCK_NB) == 0;
  if (!held_ && errno == EWOULDBLOCK)
    throw std::runtime_error{"another backup or restore is using " + directory.string() +
                             "; wait until it has ended, or use another directory"};
}

}  // namespace quorate::cli
