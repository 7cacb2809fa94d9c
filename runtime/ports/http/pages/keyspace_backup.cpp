// SPDX-License-Identifier: BSD-3-Clause
// /keyspaces/{keyspace}/snapshot, /upload and /restore: the backup and the restore of a shard.
#include "actors/bytes.hpp"
#include "actors/limits.hpp"
#include "runtime/ports/gateway/shard_backups.hpp"
#include "runtime/ports/http/json_text.hpp"
#include "runtime/ports/http/pages/keyspace_lookup.hpp"
#include "runtime/ports/http/pages/named_parent.hpp"
#include "runtime/ports/http/pages/pages.hpp"
#include "runtime/shards/shard_health.hpp"
#include "runtime/shards/shard_position.hpp"

#include <charconv>

namespace quorate::pages {

namespace {

using slow_result = std::variant<own_request, http_answer>;

shard_backups* backups_of(const edge_backend& node) {
  return node.admin->backups();
}

http_answer without_shard_backups() {
  return error_answer(errc::not_founded, "This node has not joined a cluster yet.");
}

http_answer replica_not_ready(const shards::Shard& row) {
  return error_answer(errc::no_quorum, "This node's replica of shard " + std::to_string(row.shard()) +
                                           " is not ready; retry, or use another member.");
}

/// A snapshot can be of any size, so it is not passed on from node to node.
http_answer redirect_to_member(const shards::Shard& row, const shard_view& view, const std::string& options) {
  const auto nodes = nodes_in(*view.record);
  for (const auto id : newest_epoch_of(row, view.reports).members) {
    const auto node = nodes.find(id);
    if (node == nodes.end() || view.map->is_unheard(node->first) || !is_field_value(node->second->http()))
      continue;
    const auto shard = std::to_string(row.shard());
    http_answer answer{.status = 307, .body = R"({"status":"redirect","node":)"};
    append_json_string(answer.body, node->second->name());
    answer.body += '}';
    answer.fields.add("Location", "//" + node->second->http() + "/keyspaces/" + row.keyspace() +
                                      "/snapshot?shard=" + shard + options);
    answer.fields.add(shard_header, shard);
    return answer;
  }
  return error_answer(errc::no_quorum,
                      "No member of shard " + std::to_string(row.shard()) + " is reachable.");
}

/// `position`: a barrier has shown that a state at this index has every acknowledged write.
http_answer stream_shard(const shard_backups& backups, const shards::Shard& row,
                         std::optional<std::uint64_t> position) {
  wire::SnapshotHead head;
  head.set_current(position.has_value());
  auto pieces = backups.snapshot(row, head);
  if (std::holds_alternative<failure>(pieces) || head.next() < position.value_or(0))
    return replica_not_ready(row);
  http_answer answer;
  answer.type = "application/octet-stream";
  answer.pieces = std::get<0>(std::move(pieces));
  answer.fields.add("X-Quorate-Index", std::to_string(head.next()));
  answer.fields.add("X-Quorate-Revision", std::to_string(head.revision()));
  answer.fields.add("X-Quorate-Consistency", position ? "linearizable" : "local");
  return answer;
}

/// Returns the response if the node or the request does not allow an upload.
std::optional<http_answer> read_upload_id(const page_request& asked, const edge_backend& node,
                                          std::uint64_t& id) {
  if (backups_of(node) == nullptr)
    return without_shard_backups();
  if (!is_access_name(asked.keyspace))
    return error_answer(http_error::wrong_field,
                        in_quotes(asked.keyspace) +
                            " is not a valid keyspace name: use 1 to 32 characters from a-z, 0-9, - and _.");
  if (const auto fault = asked.query.read("upload", 1, UINT64_MAX, id))
    return bad_parameter(*fault);
  if (id == 0)
    return bad_parameter("The parameter \"upload\" is missing: name the upload by a random positive number.");
  return std::nullopt;
}

/// Returns the response if a parameter is wrong.
std::optional<http_answer> read_restored_shard(const page_request& asked, shard_restore_request& out) {
  std::uint64_t shards = 0;
  std::uint64_t shard = 0;
  if (const auto fault = asked.query.read("shards", 1, limits::shards_max, shards))
    return bad_parameter(*fault);
  if ((shards != 0) != (asked.query.find("shard") != nullptr))
    return bad_parameter(R"(The parameters "shard" and "shards" must be given together.)");
  if (const auto fault = shards != 0 ? asked.query.read("shard", 0, shards - 1, shard) : std::nullopt)
    return bad_parameter(*fault);
  out.shards = static_cast<std::uint32_t>(shards);
  out.shard = static_cast<std::uint32_t>(shard);
  return std::nullopt;
}

/// Returns the response if a parameter is wrong.
std::optional<http_answer> read_restore_options(const page_request& asked, shard_restore_request& out) {
  if (auto wrong = read_restored_shard(asked, out))
    return wrong;
  if (const auto fault = asked.query.read_flag("dry_run", out.dry_run))
    return bad_parameter(*fault);
  std::uint64_t number = 0;
  if (const auto fault = asked.query.read("replicas", 1, limits::members_max, number))
    return bad_parameter(*fault);
  out.replicas = static_cast<std::uint32_t>(number);
  if (asked.query.find("empty") != nullptr) {
    if (const auto fault = asked.query.read("empty", 0, limits::shards_max - 1, number))
      return bad_parameter(*fault);
    out.empty_shard = static_cast<std::uint32_t>(number);
  }
  if (const auto fault = asked.query.read_flag("paused", out.paused))
    return bad_parameter(*fault);
  if (const auto* id = asked.query.find("into")) {
    const auto* end = id->data() + id->size();
    if (std::from_chars(id->data(), end, out.into, 16).ptr != end || out.into == 0)
      return bad_parameter("The parameter \"into\" must be the hexadecimal id of the keyspace.");
  }
  return std::nullopt;
}

}  // namespace

page_result get_shard_snapshot(const page_request& asked, const edge_backend& node) {
  const auto* backups = backups_of(node);
  if (backups == nullptr)
    return without_shard_backups();
  auto found = find_keyspace(asked, node);
  const auto* known = std::get_if<found_keyspace>(&found);
  if (known == nullptr)
    return std::get<page_result>(std::move(found));
  std::optional<std::uint32_t> shard;
  client_request barrier;
  barrier.kind = request_kind::read;
  if (auto wrong = read_consistency(asked.query, barrier.kind))
    return std::move(*wrong);
  const auto local = barrier.kind == request_kind::read_local;
  // A parent's state is never known to be current, because its children may have taken over.
  if (const auto parent = local ? named_parent(asked, *known) : nullptr)
    return stream_shard(*backups, *parent, std::nullopt);
  if (auto wrong = read_shard(asked, *known->entry, shard))
    return std::move(*wrong);
  const auto& keyspace = known->entry->settings;
  if (!shard)
    return error_answer(http_error::cross_shard, "A snapshot is of one shard. Add " +
                                                     shard_parameters_text(keyspace) +
                                                     ", or run quorate keyspace backup.");
  const auto& row = known->entry->shards[*shard];
  if (local)
    if (auto answer = stream_shard(*backups, *row, std::nullopt); answer.pieces) {
      answer.fields.add(shard_header, std::to_string(*shard));
      return answer;
    }
  if (local || !backups->serves(group_id{row->group()})) {
    // The view may be outdated, and a member whose replica is starting must not redirect to itself.
    if (!asked.keyspace_lookup)
      return look_up_keyspaces{true};
    // The member may run a release that takes no count, unless the keyspace was split.
    const auto options = (keyspace.split_from() == 0 ? "" : "&shards=" + std::to_string(keyspace.shards())) +
                         (local ? "&consistency=local" : "");
    return backups->holds(*row) ? replica_not_ready(*row) : redirect_to_member(*row, *known->view, options);
  }
  barrier.body = payload{std::string{position_query}};
  barrier.shards = {keyspace.name(), shard_selector::scope::shard, *shard, keyspace.machine(),
                    keyspace.shards()};
  return own_request{std::move(barrier), [&node, backups, row](std::string_view position) {
                       // If a restore has replaced the group meanwhile, the position is the new group's.
                       const auto replaced = !node.data->shards()->map->find(group_id{row->group()});
                       return replaced ? replica_not_ready(*row)
                                       : stream_shard(*backups, *row,
                                                      byte_reader{position}.little<std::uint64_t>());
                     }};
}

page_result put_shard_upload(const page_request& asked, const edge_backend& node) {
  std::uint64_t id = 0;
  std::uint64_t offset = 0;
  if (auto wrong = read_upload_id(asked, node, id))
    return std::move(*wrong);
  if (const auto fault = asked.query.read("offset", 0, INT64_MAX, offset))
    return bad_parameter(*fault);
  if (asked.body.size() > shard_backups::piece_bytes_max)
    return too_large_answer("piece", "piece_bytes_max", shard_backups::piece_bytes_max);
  return slow_page{[backups = backups_of(node), id, offset,
                    piece = std::string{asked.body}]() -> slow_result {
    if (const auto failed = backups->upload(id, offset, piece))
      return error_answer(failed->code, failed->message);
    return http_answer{.body =
                           R"({"status":"success","bytes":)" + std::to_string(offset + piece.size()) + "}"};
  }};
}

page_result post_shard_restore(const page_request& asked, const edge_backend& node) {
  shard_restore_request wanted{std::string{asked.keyspace}};
  if (auto wrong = read_upload_id(asked, node, wanted.upload))
    return std::move(*wrong);
  if (auto wrong = read_restore_options(asked, wanted))
    return std::move(*wrong);
  // The node checks the request against its view of the keyspace, which may have just been dropped.
  if (!asked.keyspace_lookup)
    return look_up_keyspaces{};
  if (asked.keyspace_lookup != errc::ok)
    return error_answer(*asked.keyspace_lookup, {});
  return slow_page{[backups = backups_of(node), wanted = std::move(wanted)]() -> slow_result {
    const auto prepared = backups->prepare(wanted);
    if (const auto* failed = std::get_if<failure>(&prepared))
      return error_answer(failed->code, failed->message);
    const auto& command = std::get<shards::Command>(prepared);
    const auto success = [shard = command.restore().shard()](std::string_view) {
      return http_answer{.body = R"({"status":"success","shard":)" + std::to_string(shard) + "}"};
    };
    if (wanted.dry_run)
      return success({});
    client_request request;
    request.body = payload{command.SerializeAsString()};
    request.about_keyspaces = true;
    return own_request{std::move(request), success};
  }};
}

}  // namespace quorate::pages
