// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/cli/shard_replacer.hpp"

#include "runtime/cli/descriptors.hpp"
#include "runtime/cli/keyspace_backup.hpp"
#include "runtime/cli/reconfiguration.hpp"

#include <unistd.h>

#include <algorithm>
#include <fstream>
#include <iostream>

namespace quorate::cli {

namespace {

using nlohmann::json;

constexpr std::size_t upload_piece_bytes = 1024 * 1024;
/// The node reads the whole upload before it responds to the restore request.
constexpr std::uint64_t verified_bytes_per_ms = 5'000;
/// A script that has not passed an answer must fail rather than hang.
constexpr std::chrono::milliseconds piped_answer_within{2'000};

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

void upload_file(endpoints& to, const std::string& target, const std::filesystem::path& path,
                 const std::string& node) {
  std::ifstream in{path, std::ios::binary};
  progress_line progress;
  std::uint64_t offset = 0;
  while (in.peek() != std::ifstream::traits_type::eof()) {
    std::string piece(upload_piece_bytes, '\0');
    piece.resize(static_cast<std::size_t>(in.read(piece.data(), std::ssize(piece)).gcount()));
    const auto at = "&offset=" + std::to_string(offset);
    offset += piece.size();
    ask(to, {"PUT", target + at, std::move(piece), {}, true, repetition::harmless});
    progress.show(path.filename().string() + ": " + size_text(offset) + " sent to " + node);
  }
}

}  // namespace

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
  std::string answer;
  if (::isatty(STDIN_FILENO) != 0)
    std::cerr << "To continue, type the keyspace's name: " << std::flush;
  if (::isatty(STDIN_FILENO) != 0 || wait_readable({STDIN_FILENO}, piped_answer_within))
    std::getline(std::cin, answer);
  if (answer != name)
    throw std::runtime_error{
        "nothing was changed, because writes would be lost; to accept that, answer with " + name +
        " or add --yes"};
}

void shard_replacer::replace_at(const node_report& node, std::uint32_t shard,
                                const std::filesystem::path& file, std::uint32_t replicas) const {
  auto settings = args_.settings();
  const auto id = std::to_string(random_upload_id());
  settings.timeout_ms += file.empty() ? 0 : std::filesystem::file_size(file) / verified_bytes_per_ms;
  // Behind a load balancer, only the same connection reaches the node that has the upload.
  auto patient = endpoint_of(settings, node);
  if (!file.empty())
    upload_file(patient, path_ + "/upload?upload=" + id, file, node.name());
  // Older nodes reject the parameter.
  const auto knows_ids = std::ranges::any_of(list_of(node.keyspace_listing, "keyspaces"),
                                             [](const json& one) { return one.contains("id"); });
  const auto query = parameters({{"upload", id},
                                 {"replicas", std::to_string(replicas)},
                                 {"into", keyspace_ && knows_ids ? keyspace_->id : ""},
                                 {"empty", file.empty() ? std::to_string(shard) : ""}});
  ask(patient, {"POST", path_ + "/restore" + query, {}, {}, true, repetition::harmless});
}

void shard_replacer::apply_replicas_option() {
  const auto replicas = static_cast<std::uint32_t>(args_.number("--replicas"));
  if (replicas != 0 && keyspace_ && std::exchange(keyspace_->info.replicas, replicas) != replicas)
    ask(cluster_, resumable_change(args_, {"PUT", path_, json{{"replicas", replicas}}.dump()}));
}

void shard_replacer::replace(std::uint32_t shard, const std::filesystem::path& file, std::uint32_t replicas) {
  apply_replicas_option();
  if (args_.has("--replicas"))
    replicas = static_cast<std::uint32_t>(args_.number("--replicas"));
  const auto lead = "shard " + std::to_string(shard) + " was not restored";
  std::string why;
  // Each shard starts at another node.
  for (std::size_t tried = 0; tried < serving_.size(); ++tried) {
    const auto& node = serving_[(shard + tried) % serving_.size()];
    try {
      replace_at(node, shard, file, replicas);
      replaced_.push_back({{"shard", shard}, {"node", node.name()}});
      rows_.push_back({std::to_string(shard), node.name()});
      return;
    } catch (const refused& e) {
      if (e.error == "precondition_failed")
        return print_note("shard " + std::to_string(shard) + " has a majority by now, and was left as it is");
      why += "; " + node.name() + ": " + e.what();
      if (e.error == "forbidden" || e.error == "keyspace_exists" || e.error == "wrong_field")
        throw std::runtime_error{lead + why};
    } catch (const unreachable& e) {
      why += "; " + node.name() + ": " + e.what();
    }
  }
  throw unreachable{lead + (why.empty() ? ": no node responds" : why)};
}

void shard_replacer::finish(bool complete) {
  if (complete && args_.number("--wait") > 0)
    wait_until_stable(args_, cluster_, path_);
  print_listing(args_.as_json(), json{{"keyspace", args_.text("name")}, {"restored", replaced_}}.dump(),
                rows_);
}

}  // namespace quorate::cli
