// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/cli/shard_replacer.hpp"

#include "actors/wording.hpp"
#include "runtime/backup/directory_target.hpp"
#include "runtime/cli/confirmation.hpp"
#include "runtime/cli/keyspace_poll.hpp"
#include "runtime/cli/reconfiguration.hpp"
#include "runtime/cli/transfer_progress.hpp"

#include <algorithm>

namespace quorate::cli {

namespace {

using nlohmann::json;

constexpr std::size_t upload_piece_bytes = 1024 * 1024;
/// A node finishes storing and verifying the upload before it responds to the restore request.
constexpr std::uint64_t verified_bytes_per_ms = 5'000;

std::vector<node_report> serving_nodes(std::vector<node_report> nodes) {
  std::erase_if(nodes, [](const node_report& node) {
    return !node.responded() || !node.view.value("founded", true) || node.view.value("fenced", false);
  });
  return nodes;
}

/// A fenced node would describe the keyspace as it was. If no node serves, the endpoints' own errors say why.
endpoints serving_endpoints(common settings, const std::vector<node_report>& serving) {
  std::vector<std::string> addresses;
  addresses.reserve(serving.size());
  for (const auto& node : serving)
    addresses.push_back(endpoint_text(node.address));
  if (!addresses.empty())
    settings.nodes = comma_separated(addresses);
  return settings.cluster();
}

void upload_content(endpoints& to, const std::string& target, const shard_content& content,
                    const std::string& node) {
  transfer_progress progress{content.name, content.bytes, "sent to " + node};
  std::uint64_t offset = 0;
  std::string piece;
  const auto send_piece = [&] {
    const auto size = piece.size();
    ask(to, {"PUT",
             target + "&offset=" + std::to_string(offset),
             std::exchange(piece, {}),
             {},
             true,
             repetition::harmless});
    offset += size;
    progress.add(size);
  };
  content.read([&](std::string_view bytes) {
    while (!bytes.empty()) {
      if (piece.size() == upload_piece_bytes)
        send_piece();
      const auto part = bytes.substr(0, upload_piece_bytes - piece.size());
      piece += part;
      bytes.remove_prefix(part.size());
    }
  });
  // The last piece leaves only now that the whole content has been verified.
  send_piece();
}

/// Frees the space of an upload that will not be finished, by starting it over.
void discard_upload(endpoints& to, const std::string& target) {
  try {
    static_cast<void>(to.ask({"PUT", target, {}, {}, true, repetition::no_retry}));
  } catch (const unreachable&) {
    return;  // The node deletes it when it starts, or needs the space for another upload.
  }
}

/// Counts the shards of the keyspaces whose names come first.
std::size_t shards_before(const std::vector<node_report>& nodes, const std::string& keyspace) {
  std::size_t count = 0;
  if (!nodes.empty())
    for (const auto& other : list_of(nodes.front().keyspace_listing, "keyspaces"))
      count += text_of(other, "name") < keyspace ? list_of(other, "shards").size() : 0;
  return count;
}

shard_content content_of_file(const std::filesystem::path& file, std::uint32_t shards, bool dry_run) {
  return {file.filename(), std::filesystem::file_size(file),
          [file](const backups::byte_sink& sink) {
            backups::open_directory_target(file.parent_path())->read(file.filename(), sink);
          },
          shards, dry_run};
}

}  // namespace

std::string first_unsettled(const keyspace_info& keyspace, const std::set<std::uint32_t>& shards) {
  const auto lead = "the keyspace " + keyspace.name + " is not stable: " + keyspace.state();
  for (const auto& one : keyspace.shards)
    if (shards.contains(one.shard) &&
        (!one.available || one.is_moving() || !one.why.empty() || one.is_settling()))
      return lead + "; " + one.description();
  return shards.size() < keyspace.shards.size() || keyspace.is_settled() ? "" : lead;
}

shard_replacer::shard_replacer(const invocation& args)
    : args_(args), path_(keyspace_path(args.text("name"))), nodes_(survey_cluster(args.settings())),
      serving_(serving_nodes(nodes_)), cluster_(serving_endpoints(args.settings(), serving_)) {
  const auto response = cluster_.ask({"GET", path_});
  if (error_code_of(response) == "no_such_keyspace")
    return;
  if (response.status != 200)
    throw refused{response};
  if (serving_.empty())
    throw unreachable{"no node of --endpoints serves; name a node of the recovered cluster too"};
  keyspace_ = keyspace_layout::parse(parse_object(response.body));
}

std::vector<std::uint32_t> shard_replacer::restorable_shards() const {
  std::vector<std::uint32_t> shards;
  for (std::uint32_t shard = 0; shard < keyspace_->shards.size(); ++shard)
    if (keyspace_->shards[shard].restorable)
      shards.push_back(shard);
  return shards;
}

void shard_replacer::confirm(const std::vector<std::string>& losses) const {
  std::ranges::for_each(losses, print_note);
  if (losses.empty() || args_.has("--yes"))
    return;
  const auto name = args_.text("name");
  if (!user_confirms(name))
    throw std::runtime_error{
        "nothing was changed, because writes would be lost; to accept that, answer with " + name +
        " or add --yes"};
}

void shard_replacer::replace_at(const node_report& node, std::uint32_t shard, const shard_content& content,
                                std::uint32_t replicas) const {
  auto settings = args_.settings();
  const auto id = std::to_string(random_upload_id());
  settings.timeout_ms += content.bytes / verified_bytes_per_ms;
  // Behind a load balancer, only the same connection reaches the node that has the upload.
  auto patient = endpoint_of(settings, node);
  const auto upload = path_ + "/upload?upload=" + id;
  try {
    if (content.read)
      upload_content(patient, upload, content, node.name());
  } catch (const refused&) {
    throw;
  } catch (const std::runtime_error&) {
    discard_upload(patient, upload);
    throw;
  }
  const auto query = parameters({{"upload", id},
                                 {"replicas", std::to_string(replicas)},
                                 {"into", keyspace_ ? keyspace_->id : ""},
                                 {"paused", args_.has("--paused") ? "true" : ""},
                                 {"shard", content.shards != 0 ? std::to_string(shard) : ""},
                                 {"shards", content.shards != 0 ? std::to_string(content.shards) : ""},
                                 {"dry_run", content.dry_run ? "true" : ""},
                                 {"empty", content.read ? "" : std::to_string(shard)}});
  ask(patient, {"POST", path_ + "/restore" + query, {}, {}, true, repetition::harmless});
}

void shard_replacer::apply_replicas_option() {
  const auto replicas = static_cast<std::uint32_t>(args_.number("--replicas"));
  if (replicas != 0 && keyspace_ && std::exchange(keyspace_->info.replicas, replicas) != replicas)
    ask(cluster_, resumable_change(args_, {"PUT", path_, json{{"replicas", replicas}}.dump()}));
}

keyspace_layout shard_replacer::current_layout() {
  return keyspace_layout::parse(parse_object(ask(cluster_, {"GET", path_}).body));
}

bool shard_replacer::send(std::uint32_t shard, const shard_content& content, std::uint32_t replicas) {
  if (!content.dry_run)
    apply_replicas_option();
  if (args_.has("--replicas"))
    replicas = static_cast<std::uint32_t>(args_.number("--replicas"));
  const auto lead =
      content.dry_run ? "nothing was restored" : "shard " + std::to_string(shard) + " was not restored";
  std::string why;
  // Each shard starts at another node, and a repeated command at the same one, which then drops the earlier upload.
  const auto first = shards_before(serving_, args_.text("name")) + shard;
  for (std::size_t tried = 0; tried < serving_.size(); ++tried) {
    const auto& node = serving_[(first + tried) % serving_.size()];
    try {
      replace_at(node, shard, content, replicas);
      if (content.dry_run)
        return true;
      replaced_.push_back({{"shard", shard}, {"node", node.name()}});
      rows_.push_back({std::to_string(shard), node.name()});
      awaited_.insert(shard);
      return true;
    } catch (const refused& e) {
      // One node's view of the shard may be out of date.
      if (e.error == "precondition_failed" && !current_layout().shards.at(shard).restorable) {
        print_note("shard " + std::to_string(shard) + " has a majority by now, and was left as it is");
        return false;
      }
      why += "; " + node.name() + ": " + e.what();
      const auto is_indivisible = content.dry_run && e.error == "invalid_command";
      if (e.error == "forbidden" || e.error == "keyspace_exists" || e.error == "wrong_field" ||
          is_indivisible)
        throw keyspace_rejected{lead + why};
    } catch (const unreachable& e) {
      why += "; " + node.name() + ": " + e.what();
    }
  }
  throw unreachable{lead + (why.empty() ? ": no node responds" : why)};
}

void shard_replacer::check(std::uint32_t shard, const std::filesystem::path& file, std::uint32_t shards) {
  send(shard, content_of_file(file, shards, true), 1);
}

void shard_replacer::replace(std::uint32_t shard, const std::filesystem::path& file, std::uint32_t replicas,
                             std::uint32_t shards) {
  apply_replicas_option();
  try {
    send(shard, file.empty() ? shard_content{} : content_of_file(file, shards, false), replicas);
  } catch (const keyspace_rejected&) {
    throw;
  } catch (const std::runtime_error& e) {
    print_note(e.what());
    failed_.insert(shard);
    // This throws if the whole cluster is gone, which spares each further shard its timeouts.
    static_cast<void>(cluster_.ask({"GET", path_}));
  }
}

keyspace_layout shard_replacer::wait_for_replaced() {
  const auto name = args_.text("name");
  for (keyspace_poll poll{args_};;) {
    auto now = current_layout();
    auto why = first_unsettled(now.info, awaited_);
    if (why.empty())
      return now;
    why += now.info.remedy_for_few_nodes();
    poll.pause(why, "keep waiting with quorate keyspace show " + name + " --wait=10m");
  }
}

void shard_replacer::finish(bool complete) {
  if (complete && (failed_.empty() || !awaited_.empty())) {
    const auto waits = args_.number("--wait") > 0;
    const auto now = waits ? wait_for_replaced() : current_layout();
    // The keyspace may have been split meanwhile. Without a wait, the replaced shards may still be loading.
    for (std::uint32_t shard = 0; shard < now.shards.size(); ++shard)
      if (now.shards[shard].lost || (now.shards[shard].restorable && (waits || !awaited_.contains(shard))))
        failed_.insert(shard);
  }
  print_listing(args_.as_json(), json{{"keyspace", args_.text("name")}, {"restored", replaced_}}.dump(),
                rows_);
  std::vector<std::string> names(failed_.size());
  std::ranges::transform(failed_, names.begin(),
                         [](std::uint32_t shard) { return "shard " + std::to_string(shard); });
  if (!names.empty())
    throw std::runtime_error{"still unavailable in the keyspace " + args_.text("name") + ": " +
                             listed(names) + "; repeat the command, which leaves the other shards alone"};
}

}  // namespace quorate::cli
