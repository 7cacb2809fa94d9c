// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/cli/shard_sources.hpp"

#include "runtime/cli/keyspace_backup.hpp"
#include "runtime/shards/shard_ancestry.hpp"

#include <algorithm>
#include <random>
#include <thread>

namespace quorate::cli {

namespace {

using nlohmann::json;

constexpr int shard_surveys_max = 3;

}  // namespace

keyspace_layout keyspace_layout::parse(const json& keyspace) {
  keyspace_layout out{
      parse_keyspace(keyspace), keyspace.value("id", ""), keyspace.value("restored_from", ""), {}};
  for (const auto& one : list_of(keyspace, "shards")) {
    const auto lost = one.value("lost", false);
    out.shards.push_back({one.value("group", std::uint32_t{0}), lost, one.value("restoring", false),
                          lost || one.value("restorable", !one.value("available", true)),
                          one.value("parent", std::uint32_t{0})});
  }
  for (const auto& one : list_of(keyspace, "ancestors"))
    out.ancestors.push_back({one.value("group", 0U), one.value("shard", 0U), one.value("shards", 0U)});
  return out;
}

keyspace_layout newest_layout(const std::vector<node_report>& nodes, const std::string& name) {
  // A fenced node reports no index.
  const auto age = [](const node_report& node) {
    return std::pair{node.view.at("log").value("applied", std::uint64_t{0}),
                     node.keyspace_listing.value("version", std::uint64_t{0})};
  };
  const node_report* newest = nullptr;
  for (const auto& node : nodes)
    if (node.responded() && node.keyspace_listing.contains("keyspaces") &&
        (newest == nullptr ||
         (text_of(node.view, "lineage") == text_of(newest->view, "lineage") && age(*newest) < age(node))))
      newest = &node;
  if (newest == nullptr)
    throw std::runtime_error{
        "no node that responds knows the keyspaces; name a node with replicas in --endpoints"};
  for (const auto& keyspace : list_of(newest->keyspace_listing, "keyspaces"))
    if (text_of(keyspace, "name") == name)
      return keyspace_layout::parse(keyspace);
  throw std::runtime_error{"the keyspace " + name + " does not exist in the newest map, which " +
                           newest->name() + " has; see quorate keyspace list"};
}

endpoints endpoint_of(common settings, const node_report& node) {
  settings.nodes = endpoint_text(node.address);
  settings.pin = nullptr;  // A fenced node of an earlier lineage may have the only replica.
  return settings.cluster();
}

std::uint64_t random_upload_id() {
  std::random_device device;
  return (std::uint64_t{device()} << 32 | device()) | 1;
}

shard_sources::shard_sources(common settings, keyspace_layout layout, std::vector<node_report> nodes,
                             bool local)
    : settings_(std::move(settings)), layout_(std::move(layout)), nodes_(std::move(nodes)), local_(local) {
  for (std::uint32_t shard = 0; shard < layout_.shards.size(); ++shard)
    groups_.push_back(find_group(shard));
}

std::uint32_t shard_sources::find_group(std::uint32_t shard) const {
  auto group = layout_.shards[shard].group;
  // The node of another history may know a shard of this keyspace that the map lacks.
  for (const auto& node : nodes_)
    for (const auto& other : list_of(node.keyspace_listing, "keyspaces"))
      if (group == 0 && text_of(other, "id") == layout_.id && shard < list_of(other, "shards").size())
        group = list_of(other, "shards")[shard].value("group", std::uint32_t{0});
  return group;
}

keyspace_layout::ancestor shard_sources::origin_of(std::uint32_t shard) const {
  const auto count = static_cast<std::uint32_t>(groups_.size());
  const keyspace_layout::ancestor own{groups_.at(shard), shard, count};
  const keyspace_layout::ancestor parent{layout_.shards.at(shard).parent, shard / 2, count / 2};
  if (!local_ || parent.group == 0)
    return own;
  std::vector line{own, parent};
  for (const auto& one : layout_.ancestors)
    if (one.shards < parent.shards && descends_from(count, one.shards) &&
        ancestor_shard(shard, count, one.shards) == one.shard)
      line.push_back(one);
  std::ranges::stable_sort(line, std::greater{}, &keyspace_layout::ancestor::shards);
  // A child that waits for its state may be listed as a member. One that has it has all that its ancestors had.
  for (const auto& one : line)
    if (const auto replicas = replicas_of(one.group); !replicas.empty() && replicas.front().applied > 0)
      return one;
  return replicas_of(parent.group).empty() ? own : parent;
}

std::uint32_t shard_sources::parent_in_use(std::uint32_t shard) const {
  const auto origin = origin_of(shard);
  return origin.shards < groups_.size() ? origin.group : 0;
}

std::vector<shard_sources::source> shard_sources::of(std::uint32_t shard) const {
  return replicas_of(origin_of(shard).group);
}

std::vector<shard_sources::source> shard_sources::replicas_of(std::uint32_t group) const {
  std::vector<source> found;
  for (const auto& node : nodes_)
    for (const auto& replica : list_of(node.view, "shards")) {
      const auto applied = replica.value("applied", std::uint64_t{0});
      if (replica.value("group", std::uint32_t{0}) == group && !replica.value("quarantined", false) &&
          (replica.value("member", false) || (local_ && applied > 0)))
        found.push_back({&node, applied});
    }
  std::ranges::stable_sort(found, std::greater{}, &source::applied);
  return found;
}

json shard_sources::save(std::uint32_t shard, const std::string& path) {
  // The shard may be moving.
  for (auto surveys = 1;; ++surveys) {
    std::string why = of(shard).empty() ? ": no node with a replica responds" : " cannot be read";
    for (const auto& one : of(shard))
      try {
        return download(*one.node, shard, path);
      } catch (const cancelled&) {
        throw;
      } catch (const std::runtime_error& e) {
        why += "; " + one.node->name() + ": " + e.what();
      }
    for (const auto& node : nodes_)
      if (!node.responded())
        why += "; " + node.name() + ": " + node.error;
    if (surveys == shard_surveys_max)
      throw std::runtime_error{"shard " + std::to_string(shard) + why};
    std::this_thread::sleep_for(std::chrono::milliseconds{200});
    nodes_ = survey_cluster(settings_);
  }
}

json shard_sources::download(const node_report& node, std::uint32_t shard, const std::string& path) const {
  const auto& name = layout_.info.name;
  auto from = endpoint_of(settings_, node);
  backup_file file{path};
  from.cancel_on(file.interrupt_descriptor());
  const auto origin = origin_of(shard);
  const auto query = parameters({{"shard", std::to_string(origin.shard)},
                                 {"shards", std::to_string(origin.shards)},
                                 {"consistency", local_ ? "local" : ""}});
  auto summary = download_snapshot(from, keyspace_path(name) + "/snapshot" + query, file);
  if (summary.value("group", std::uint32_t{0}) != origin.group)
    throw std::runtime_error{"the keyspace has been dropped or restored since this command began"};
  file.commit();
  return summary;
}

}  // namespace quorate::cli
