// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/cli/keyspace_backup.hpp"

#include "runtime/cli/cluster_survey.hpp"
#include "runtime/cli/output.hpp"
#include "runtime/cli/verbs.hpp"

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <random>
#include <thread>

namespace quorate::cli {

namespace {

using nlohmann::json;

constexpr std::string_view manifest_name = "manifest.json";
constexpr int manifest_format = 1;
constexpr int shard_surveys_max = 3;
constexpr std::size_t upload_piece_bytes = 1024 * 1024;
/// The node reads the whole upload before it responds to the restore request.
constexpr std::uint64_t verified_bytes_per_ms = 5'000;

/// The index of a backup. It is written last, so it always lists complete files.
struct backup_manifest {
  std::string keyspace;
  std::string machine;
  std::uint32_t replicas = 0;
  std::vector<std::string> files = {};  ///< by shard; empty for a shard that could not be saved

  static backup_manifest read(const std::filesystem::path& directory) {
    const auto path = directory / manifest_name;
    std::ifstream in{path};
    if (!in)
      throw_system_error(path.string() + " cannot be read");
    const auto unusable = [&] {
      return std::runtime_error{path.string() +
                                " is not the manifest of a keyspace backup that this version can read"};
    };
    try {
      const auto fields = json::parse(in);
      backup_manifest manifest{
          fields.at("keyspace").get<std::string>(), fields.at("machine").get<std::string>(),
          fields.at("replicas").get<std::uint32_t>(), fields.at("files").get<std::vector<std::string>>()};
      const auto is_elsewhere = [](const std::string& file) { return file.find('/') != std::string::npos; };
      if (fields.at("format") != manifest_format || manifest.files.empty() ||
          std::ranges::any_of(manifest.files, is_elsewhere))
        throw unusable();
      return manifest;
    } catch (const json::exception&) {
      throw unusable();
    }
  }

  void write(const std::filesystem::path& directory) const {
    const json fields{{"format", manifest_format},
                      {"keyspace", keyspace},
                      {"machine", machine},
                      {"replicas", replicas},
                      {"files", files}};
    backup_file file{directory / manifest_name};
    file.write(fields.dump(2) + "\n");
    file.commit();
  }

  void remove_files(const std::filesystem::path& directory) const {
    std::error_code ignored;
    for (const auto& file : files)
      if (file.ends_with(".snapshot"))
        std::filesystem::remove(directory / file, ignored);
  }
};

std::uint64_t random_upload_id() {
  std::random_device device;
  return (std::uint64_t{device()} << 32 | device()) | 1;
}

endpoints endpoint_of(common settings, const node_report& node) {
  settings.nodes = endpoint_text(node.address);
  return settings.cluster();
}

// --- backup --------------------------------------------------------------------------------------

/// Downloads shards straight from their replicas.
class shard_saver {
public:
  shard_saver(const invocation& args, std::string keyspace)
      : settings_(args.settings()), keyspace_(std::move(keyspace)), local_(args.has("--local")),
        nodes_(survey_cluster(settings_)) {}

  /// Returns the summary of the saved file. Throws std::runtime_error.
  json save(std::uint32_t shard, const std::string& path) {
    std::string why = "no node with a replica responds";
    // The shard may be moving.
    for (auto surveys = 1;; ++surveys) {
      for (const auto* node : sources(shard))
        try {
          return download(*node, shard, path);
        } catch (const cancelled&) {
          throw;
        } catch (const std::runtime_error& e) {
          why = node->name() + ": " + e.what();
        }
      if (surveys == shard_surveys_max)
        throw std::runtime_error{"shard " + std::to_string(shard) + ": " + why};
      std::this_thread::sleep_for(std::chrono::milliseconds{200});
      nodes_ = survey_cluster(settings_);
    }
  }

private:
  /// The nodes that can serve the snapshot, the most advanced first.
  [[nodiscard]] std::vector<const node_report*> sources(std::uint32_t shard) const {
    std::multimap<std::uint64_t, const node_report*, std::greater<>> by_position;
    for (const auto& node : nodes_)
      for (const auto& replica : list_of(node.view, "shards")) {
        const auto applied = replica.value("applied", std::uint64_t{0});
        if (text_of(replica, "keyspace") == keyspace_ && text_of(replica, "shard") == std::to_string(shard) &&
            !replica.value("quarantined", false) &&
            (replica.value("member", false) || (local_ && applied > 0)))
          by_position.emplace(applied, &node);
      }
    std::vector<const node_report*> ordered;
    ordered.reserve(by_position.size());
    for (const auto& [applied, node] : by_position)
      ordered.push_back(node);
    return ordered;
  }

  [[nodiscard]] json download(const node_report& node, std::uint32_t shard, const std::string& path) const {
    auto from = endpoint_of(settings_, node);
    backup_file file{path};
    from.cancel_on(file.interrupt_descriptor());
    const auto query = parameters({{"shard", std::to_string(shard)}, {"consistency", local_ ? "local" : ""}});
    auto summary = download_snapshot(from, keyspace_path(keyspace_) + "/snapshot" + query, file);
    file.commit();
    return summary;
  }

  common settings_;
  std::string keyspace_;
  bool local_;
  std::vector<node_report> nodes_;
};

int run_keyspace_backup(const invocation& args) {
  const std::filesystem::path directory = args.text("directory");
  if (directory.empty())
    throw std::invalid_argument{"the directory name must not be empty"};
  const auto local = args.has("--local");
  const auto described =
      args.send({"GET", keyspace_path(args.text("name")) + (local ? "?consistency=local" : "")});
  const auto keyspace = parse_keyspace(parse_object(described.body));
  std::optional<backup_manifest> previous;
  if (std::filesystem::exists(directory / manifest_name))
    previous = backup_manifest::read(directory);
  if (previous && previous->keyspace != keyspace.name)
    throw std::runtime_error{directory.string() + " holds a backup of the keyspace " + previous->keyspace +
                             "; use another directory"};
  std::error_code not_created;
  std::filesystem::create_directories(directory, not_created);
  if (not_created)
    throw std::runtime_error{"the directory " + directory.string() +
                             " cannot be created: " + not_created.message() + "; name another one"};

  backup_manifest manifest{keyspace.name, keyspace.machine, keyspace.replicas};
  // New names leave the previous backup intact until the manifest is replaced.
  const auto suffix = "." + std::to_string(random_upload_id() % 100'000'000) + ".snapshot";
  shard_saver saver{args, keyspace.name};
  auto saved = json::array();
  table rows{{"SHARD", "NODE", "INDEX", "BYTES", "FILE"}};
  for (std::uint32_t shard = 0; shard < keyspace.shards.size(); ++shard) {
    auto& file = manifest.files.emplace_back("shard-" + std::to_string(shard) + suffix);
    try {
      auto summary = saver.save(shard, directory / file);
      summary["file"] = file;
      rows.push_back({std::to_string(shard), text_of(summary, "node"), text_of(summary, "index"),
                      text_of(summary, "bytes"), file});
      saved.push_back(std::move(summary));
    } catch (const std::runtime_error& e) {
      // After a disaster the other shards are worth saving, but not in place of a complete backup.
      if (!local || previous || dynamic_cast<const cancelled*>(&e) != nullptr) {
        manifest.remove_files(directory);
        throw std::runtime_error{"no backup was saved: " + std::string{e.what()} +
                                 "; --local with a new directory saves the shards that have a replica left"};
      }
      print_note(std::string{e.what()} + "; the backup lacks this shard");
      file.clear();
    }
  }
  manifest.write(directory);
  if (previous)
    previous->remove_files(directory);
  print_listing(args.as_json(), json{{"keyspace", keyspace.name}, {"shards", saved}}.dump(), rows);
  return saved.size() == manifest.files.size() ? done : failed;
}

// --- restore -------------------------------------------------------------------------------------

/// Returns all shards if the keyspace does not exist, and otherwise those without a majority.
std::vector<std::uint32_t> shards_to_restore(endpoints& cluster, const std::string& name,
                                             const backup_manifest& backup) {
  const auto response = cluster.ask({"GET", keyspace_path(name)});
  const auto exists = error_code_of(response) != "no_such_keyspace";
  if (exists && response.status != 200)
    throw refused{response};
  const auto keyspace = exists ? parse_keyspace(parse_object(response.body)) : keyspace_info{};
  const auto remedy = "; drop it first, or restore under another name";
  if (exists && (keyspace.shards.size() != backup.files.size() || keyspace.machine != backup.machine))
    throw std::runtime_error{"the keyspace " + name +
                             " has another number of shards or another machine than the backup" + remedy};
  std::vector<std::uint32_t> shards;
  for (std::uint32_t shard = 0; shard < backup.files.size(); ++shard)
    if (!exists || !keyspace.shards[shard].available)
      shards.push_back(shard);
  if (shards.empty())
    throw std::runtime_error{"nothing was restored: every shard of the keyspace " + name + " has a majority" +
                             remedy};
  return shards;
}

void verify_shard_file(const std::filesystem::path& path, std::uint32_t shard,
                       const backup_manifest& backup) {
  const auto summary = inspect_snapshot_file(path);
  if (text_of(summary, "keyspace") != backup.keyspace || text_of(summary, "shard") != std::to_string(shard) ||
      text_of(summary, "shards") != std::to_string(backup.files.size()))
    throw std::runtime_error{path.string() + " is not the snapshot of shard " + std::to_string(shard) +
                             " that the manifest lists"};
}

/// Uploads the file to the node, and makes it the shard's state. Throws std::runtime_error.
void restore_at(const node_report& node, common settings, const std::string& keyspace, std::uint32_t replicas,
                const std::filesystem::path& path) {
  const auto id = std::to_string(random_upload_id());
  auto to = endpoint_of(settings, node);
  std::ifstream in{path, std::ios::binary};
  progress_line progress;
  std::uint64_t offset = 0;
  while (in.peek() != std::ifstream::traits_type::eof()) {
    std::string piece(upload_piece_bytes, '\0');
    piece.resize(static_cast<std::size_t>(in.read(piece.data(), std::ssize(piece)).gcount()));
    const auto query = parameters({{"upload", id}, {"offset", std::to_string(offset)}});
    offset += piece.size();
    ask(to, {"PUT", keyspace + "/upload" + query, std::move(piece), {}, true, repetition::harmless});
    progress.show(path.filename().string() + ": " + size_text(offset) + " sent to " + node.name());
  }
  settings.timeout_ms += offset / verified_bytes_per_ms;
  auto patient = endpoint_of(settings, node);
  const auto query = parameters({{"upload", id}, {"replicas", std::to_string(replicas)}});
  ask(patient, {"POST", keyspace + "/restore" + query, {}, {}, true, repetition::harmless});
}

/// Tries the nodes in turn, starting at another one for each shard. Returns the name of the node that took
/// the shard, or an empty string if the shard has regained its majority.
std::string restore_at_any(const std::vector<node_report>& nodes, const invocation& args, std::uint32_t shard,
                           std::uint32_t replicas, const std::filesystem::path& path) {
  std::string why = "no node responds";
  for (std::size_t tried = 0; tried < nodes.size(); ++tried) {
    const auto& node = nodes[(shard + tried) % nodes.size()];
    try {
      restore_at(node, args.settings(), keyspace_path(args.text("name")), replicas, path);
      return node.name();
    } catch (const refused& e) {
      if (e.error == "precondition_failed")
        return {};
      why = node.name() + ": " + e.what();
      if (e.error == "forbidden" || e.error == "keyspace_exists" || e.error == "wrong_field")
        break;
    } catch (const unreachable& e) {
      why = node.name() + ": " + e.what();
    }
  }
  throw std::runtime_error{"shard " + std::to_string(shard) + " was not restored: " + why};
}

int run_keyspace_restore(const invocation& args) {
  const std::filesystem::path directory = args.text("directory");
  const auto backup = backup_manifest::read(directory);
  auto cluster = args.settings().cluster();
  auto shards = shards_to_restore(cluster, args.text("name"), backup);
  const auto lacking =
      std::erase_if(shards, [&](std::uint32_t shard) { return backup.files[shard].empty(); });
  for (const auto shard : shards)
    verify_shard_file(directory / backup.files[shard], shard, backup);

  auto nodes = survey_cluster(args.settings());
  std::erase_if(nodes, [](const node_report& node) { return !node.responded(); });
  const auto replicas =
      args.has("--replicas") ? static_cast<std::uint32_t>(args.number("--replicas")) : backup.replicas;
  auto restored = json::array();
  table rows{{"SHARD", "NODE"}};
  for (const auto shard : shards) {
    const auto node = restore_at_any(nodes, args, shard, replicas, directory / backup.files[shard]);
    if (node.empty()) {
      print_note("shard " + std::to_string(shard) + " has a majority by now, and was left as it is");
      continue;
    }
    restored.push_back({{"shard", shard}, {"node", node}});
    rows.push_back({std::to_string(shard), node});
  }
  if (lacking == 0 && args.number("--wait") > 0)
    wait_until_stable(args, cluster, keyspace_path(args.text("name")));
  print_listing(args.as_json(), json{{"keyspace", args.text("name")}, {"restored", restored}}.dump(), rows);
  if (lacking == 0)
    return done;
  print_note("still unavailable, because the backup lacks them: " + count_text(lacking, "shard"));
  return failed;
}

}  // namespace

void add_keyspace_backup_commands(command& keyspace) {
  const auto name = text_value("name", "Name of the keyspace").required();
  const auto directory = text_value("directory", "Directory of the backup").required();
  keyspace.add("backup", "Save a verified snapshot of each shard, and a manifest, in a directory",
               "quorate keyspace backup users backups/users",
               {name, directory,
                flag("--local",
                     "Take each shard's most advanced replica, which may be stale, even without a majority")},
               run_keyspace_backup);
  keyspace.add(
      "restore", "Create a keyspace from a backup, or replace its shards that have no majority",
      "quorate keyspace restore users backups/users",
      {name, directory,
       number_value("--replicas", "Replicas of a keyspace that is created (default: the backup's)")
           .between(1, 9),
       duration_value("--wait", "Wait this long until the shards serve; then exit with 4. 0: do not wait")
           .between(0, 31'536'000'000)
           .by_default("10m")},
      run_keyspace_restore);
}

}  // namespace quorate::cli
