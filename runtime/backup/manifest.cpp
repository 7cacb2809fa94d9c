// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/backup/manifest.hpp"

#include "runtime/backup/digests.hpp"
#include "runtime/encoding/hex.hpp"

#include <nlohmann/json.hpp>
#include <openssl/crypto.h>

#include <fnmatch.h>

#include <algorithm>
#include <limits>

namespace quorate::backups {

namespace {

using nlohmann::json;

/// Format 1 is the backup of one keyspace.
constexpr std::uint32_t cluster_format = 2;
constexpr const char* cipher_name = "aes-256-gcm";

/// A JSON value that knows its place in the document. All functions throw std::invalid_argument that names it.
class placed_value {
public:
  placed_value(const json& value, std::string place) : value_(&value), place_(std::move(place)) {}

  [[nodiscard]] bool has(const std::string& name) const { return value_->contains(name); }
  [[nodiscard]] placed_value operator[](const std::string& name) const {
    const auto place = place_.empty() ? name : place_ + "." + name;
    if (!has(name))
      throw std::invalid_argument{"the field \"" + place + "\" is missing"};
    return {value_->at(name), place};
  }
  [[nodiscard]] std::string text() const {
    require(value_->is_string(), "a string");
    return value_->get<std::string>();
  }
  [[nodiscard]] bool boolean() const {
    require(value_->is_boolean(), "true or false");
    return value_->get<bool>();
  }
  template <class Number = std::uint64_t>
  [[nodiscard]] Number number() const {
    constexpr auto most = std::numeric_limits<Number>::max();
    require(value_->is_number_unsigned() && value_->get<std::uint64_t>() <= most,
            "an integer from 0 to " + std::to_string(most));
    return value_->get<Number>();
  }
  [[nodiscard]] std::vector<placed_value> elements() const {
    require(value_->is_array(), "an array");
    std::vector<placed_value> all;
    all.reserve(value_->size());
    for (const auto& one : *value_)
      all.emplace_back(one, place_ + "[" + std::to_string(all.size()) + "]");
    return all;
  }
  void require(bool holds, const std::string& expected) const {
    if (!holds)
      throw std::invalid_argument{"the field \"" + place_ + "\" must be " + expected};
  }

private:
  const json* value_;
  std::string place_;
};

json parse_document(const std::string& text) {
  constexpr int depth_max = 16;
  const auto limit_depth = [](int depth, json::parse_event_t, json&) {
    if (depth > depth_max)
      throw std::invalid_argument{"its JSON is nested too deeply"};
    return true;
  };
  try {
    return json::parse(text, limit_depth);
  } catch (const json::parse_error& e) {
    const auto line = std::ranges::count(std::string_view{text}.substr(0, e.byte), '\n') + 1;
    throw std::invalid_argument{"its JSON is malformed at byte " + std::to_string(e.byte) + ", in line " +
                                std::to_string(line)};
  } catch (const json::out_of_range& e) {
    throw std::invalid_argument{e.what()};
  }
}

cut_description cut_of(const placed_value& fields) {
  constexpr std::string_view unfinished_restore = "its restore is unfinished";  // part of the stored format
  cut_description cut;
  cut.id = fields["id"].number();
  cut.cluster = fields["cluster"].text();
  cut.taken_ms = fields["taken_ms"].number();
  if (fields.has("index"))
    cut.index = fields["index"].number();
  for (const auto& one : fields["keyspaces"].elements()) {
    auto& keyspace = cut.keyspaces.emplace_back();
    keyspace.name = one["name"].text();
    one["name"].require(is_backup_file(keyspace_folder(keyspace.name) + manifest_file),
                        "the name of a keyspace");
    one["name"].require(
        std::ranges::count(cut.keyspaces, keyspace.name, &cut_description::keyspace::name) == 1, "unique");
    keyspace.id = one["id"].text();
    keyspace.machine = one["machine"].text();
    keyspace.replicas = one["replicas"].number<std::uint32_t>();
    for (const auto& shard : one["shards"].elements())
      keyspace.shards.push_back({shard["group"].number<std::uint32_t>(), shard["index"].number(),
                                 shard.has("missing") ? shard["missing"].text() : "",
                                 shard.has("missing") && shard["gap"].boolean(),
                                 shard.has("missing") && shard["missing"].text() == unfinished_restore,
                                 shard.has("parent") ? shard["parent"].number<std::uint32_t>() : 0});
  }
  return cut;
}

json json_of_cut(const cut_description& cut) {
  auto keyspaces = json::array();
  for (const auto& one : cut.keyspaces) {
    auto shards = json::array();
    for (const auto& shard : one.shards) {
      shards.push_back({{"group", shard.group}, {"index", shard.index}});
      // Older programs ignore these fields, and reject the manifest because the shard has no file.
      if (!shard.missing.empty())
        shards.back().update({{"missing", shard.missing}, {"gap", shard.is_gap}});
      if (shard.parent != 0)
        shards.back()["parent"] = shard.parent;
    }
    keyspaces.push_back({{"name", one.name},
                         {"id", one.id},
                         {"machine", one.machine},
                         {"replicas", one.replicas},
                         {"shards", shards}});
  }
  return {{"id", cut.id},
          {"cluster", cut.cluster},
          {"taken_ms", cut.taken_ms},
          {"index", cut.index.value_or(0)},
          {"keyspaces", keyspaces}};
}

/// Covers unknown fields too, but neither white space nor the order of fields.
std::string checksum_of(json fields) {
  fields.erase("checksum");
  fields.erase("signature");
  return sha256_hex(fields.dump());
}

std::string signature_of(const backup_key& key, const std::string& checksum) {
  return encoding::to_hex(hmac_sha256(key.derive("manifest"), checksum));
}

manifest manifest_of(const json& document) {
  const placed_value fields{document, ""};
  if (const auto format = fields["format"].number(); format != cluster_format)
    throw std::invalid_argument{format == 1
                                    ? "it describes the backup of one keyspace; use quorate keyspace restore"
                                    : "it has format " + std::to_string(format) + "; upgrade this program"};
  manifest out;
  out.name = fields["name"].text();
  out.cluster_id = fields["cluster_id"].text();
  if (fields.has("lineage")) {
    const auto lineage = fields["lineage"];
    out.lineage = lineage_record{lineage["id"].text(), lineage["recoveries"].number<std::uint32_t>(),
                                 lineage["from_index"].number(), lineage["sessions_from"].number()};
  }
  out.awaits_adoption = fields.has("awaits_adoption");
  out.cut = cut_of(fields["cut"]);
  out.cut.index = fields["cut"]["index"].number();
  if (fields.has("encryption")) {
    const auto encryption = fields["encryption"];
    encryption["cipher"].require(encryption["cipher"].text() == cipher_name, cipher_name);
    out.key_id = encryption["key_id"].text();
    out.salt = encryption["salt"].text();
    out.signature = fields["signature"].text();
  }
  for (const auto& file : fields["files"].elements()) {
    file["path"].require(is_backup_file(file["path"].text()), "a file within the backup");
    out.files[file["path"].text()] = {file["bytes"].number(), file["sha256"].text()};
  }
  for (const auto& path : out.snapshots())
    if (!out.files.contains(out.stored_path(path)))
      throw std::invalid_argument{"the field \"files\" lacks " + out.stored_path(path)};
  out.checksum = checksum_of(document);
  if (out.checksum != fields["checksum"].text())
    throw std::invalid_argument{"it does not match its checksum, so it was edited or damaged"};
  return out;
}

}  // namespace

std::string keyspace_folder(const std::string& keyspace) {
  return "keyspaces/" + keyspace + "/";
}

std::string shard_file(std::size_t shard) {
  return "shard-" + std::to_string(shard) + ".snapshot";
}

bool is_backup_file(std::string_view path) {
  for (const auto suffix : {partial_suffix, std::string_view{".enc"}})
    if (path.ends_with(suffix))
      path.remove_suffix(suffix.size());
  const auto patterns = {manifest_file, cluster_file, incomplete_file,
                         "keyspaces/+([a-z0-9_-])/manifest.json",
                         "keyspaces/+([a-z0-9_-])/shard-+([0-9]).snapshot"};
  constexpr std::size_t path_bytes_max = 128;
  const std::string text{path};
  return text.size() <= path_bytes_max && !text.contains('\0') &&
         std::ranges::any_of(
             patterns, [&](const char* one) { return ::fnmatch(one, text.c_str(), FNM_EXTMATCH) == 0; });
}

std::uint32_t cut_description::keyspace::file_of(std::uint32_t shard) const {
  const auto even = shard - shard % 2;
  const auto is_shared = shards.at(shard).parent != 0 && shards[even].parent == shards[shard].parent;
  return is_shared ? even : shard;
}

cut_description cut_description::parse(const std::string& text) {
  try {
    return cut_of({parse_document(text), ""});
  } catch (const std::invalid_argument& e) {
    throw std::runtime_error{std::string{"the response does not describe a cut: "} + e.what()};
  }
}

std::vector<std::string> cut_description::gaps() const {
  std::vector<std::string> names;
  for (const auto& one : keyspaces)
    for (std::size_t shard = 0; shard < one.shards.size(); ++shard)
      if (one.shards[shard].is_gap)
        names.push_back(one.name + "/" + std::to_string(shard));
  return names;
}

manifest manifest::parse(const std::string& text, const std::string& location) {
  try {
    return manifest_of(parse_document(text));
  } catch (const std::invalid_argument& e) {
    throw damaged_backup{location + " cannot be used: " + e.what()};
  }
}

std::string manifest::text(const std::optional<backup_key>& key) const {
  json fields{
      {"format", cluster_format}, {"name", name}, {"cluster_id", cluster_id}, {"cut", json_of_cut(cut)}};
  if (lineage)
    fields["lineage"] = {{"id", lineage->id},
                         {"recoveries", lineage->recoveries},
                         {"from_index", lineage->from_index},
                         {"sessions_from", lineage->sessions_from}};
  if (awaits_adoption)
    fields["awaits_adoption"] = true;
  for (const auto& [path, one] : files)
    fields["files"].push_back({{"path", path}, {"bytes", one.bytes}, {"sha256", one.sha256}});
  if (key)
    fields["encryption"] = {{"cipher", cipher_name}, {"key_id", key_id}, {"salt", salt}};
  const auto sum = checksum_of(fields);
  fields["checksum"] = sum;
  if (key)
    fields["signature"] = signature_of(*key, sum);
  return fields.dump(2) + "\n";
}

void manifest::authenticate(const std::optional<backup_key>& key, const std::string& location) const {
  if (!key && key_id.empty())
    return;
  if (!key)
    throw std::runtime_error{location + " is encrypted with the key " + key_id +
                             "; name its file with --key-file, for node_runtime with --backup-key-file, "
                             "or for an embedded node in node_options::backup_key_file"};
  // Anybody who can write to the target could have put a backup without encryption there.
  if (key_id.empty())
    throw std::runtime_error{
        location + " is not encrypted, although a key was given; omit the key if you trust this backup"};
  if (key->id() != key_id)
    throw std::runtime_error{"wrong key: " + location + " is encrypted with the key " + key_id +
                             ", and the key file holds " + key->id()};
  const auto expected = signature_of(*key, checksum);
  if (signature.size() != expected.size() ||
      CRYPTO_memcmp(signature.data(), expected.data(), expected.size()) != 0)
    throw damaged_backup{"the manifest of " + location +
                         " does not match its signature, so it was edited; use another backup"};
}

std::uint64_t manifest::bytes() const {
  std::uint64_t sum = 0;
  for (const auto& one : files)
    sum += one.second.bytes;
  return sum;
}

std::vector<std::string> manifest::snapshots() const {
  std::vector<std::string> paths{cluster_file};
  for (const auto& keyspace : cut.keyspaces)
    for (std::uint32_t shard = 0; shard < keyspace.shards.size(); ++shard)
      if (keyspace.shards[shard].missing.empty() && keyspace.file_of(shard) == shard)
        paths.push_back(keyspace_folder(keyspace.name) + shard_file(shard));
  return paths;
}

}  // namespace quorate::backups
