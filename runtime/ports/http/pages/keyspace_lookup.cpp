// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/ports/http/pages/keyspace_lookup.hpp"

#include "runtime/members/feature_level.hpp"
#include "runtime/observe/hexadecimal.hpp"
#include "runtime/ports/http/json_text.hpp"
#include "runtime/ports/http/pages/actor_messages.hpp"
#include "runtime/ports/http/pages/pages.hpp"
#include "runtime/shards/map_identity.hpp"
#include "runtime/shards/shard_count.hpp"
#include "runtime/shards/shard_limits.hpp"

#include <nlohmann/json.hpp>

namespace quorate::pages {

namespace {

http_answer missing_keyspace(std::string_view name, const shard_view* view, const edge_backend& node) {
  auto message = "The keyspace " + in_quotes(name) + " does not exist. ";
  const auto names_it = [&](const replicated_actor& actor) { return actor.keyspace == name; };
  if (std::ranges::any_of(hosted_actors(node), names_it))
    message += "Its actors need the machine " + in_quotes(actor_keyspace_machine) + ". ";
  if (!is_access_name(name))
    message += "A name has 1 to 32 characters from a-z, 0-9, - and _.";
  else if (view != nullptr && view->record->level() < shards_level)
    message += level_required("A keyspace", shards_level);
  else
    message.append("Create it with PUT /keyspaces/").append(name).append(", or see GET /keyspaces.");
  return error_answer(http_error::no_such_keyspace, message);
}

}  // namespace

http_answer moved_answer(const shard_view* view) {
  return error_answer(errc::moved, view != nullptr ? std::string_view{view->moved} : std::string_view{});
}

std::variant<found_keyspace, page_result> find_keyspace(const page_request& asked, const edge_backend& node) {
  auto view = node.data->shards();
  const auto* entry = view ? view->map->find(asked.keyspace) : nullptr;
  if (entry != nullptr && (!entry->settings.dropping() || asked.keyspace_lookup))
    return found_keyspace{std::move(view), entry};
  if (asked.keyspace_lookup == errc::ok || !is_access_name(asked.keyspace))
    return page_result{missing_keyspace(asked.keyspace, view.get(), node)};
  if (!asked.keyspace_lookup)
    return page_result{look_up_keyspaces{}};
  if (asked.keyspace_lookup == errc::moved)
    return page_result{moved_answer(view.get())};
  return page_result{error_answer(*asked.keyspace_lookup,
                                  "This node does not know the keyspace " + in_quotes(asked.keyspace) +
                                      ", and cannot check whether it exists. " +
                                      std::string{sentence_of(*asked.keyspace_lookup)})};
}

std::optional<http_answer> read_shard(const page_request& asked, const keyspace_entry& keyspace,
                                      std::optional<std::uint32_t>& shard) {
  const auto& settings = keyspace.settings;
  const auto has_shard = asked.query.find("shard") != nullptr;
  std::uint64_t named = 0;
  if (const auto fault = asked.query.read("shards", 1, limits::shards_max, named))
    return bad_parameter(*fault);
  if (const auto wrong = check_shard_count(settings.name(), static_cast<std::uint32_t>(named),
                                           settings.shards(), has_shard ? settings.split_from() : 0))
    return detailed_error_answer(errc::precondition_failed, *wrong);
  if (!has_shard)
    return std::nullopt;
  std::uint64_t number = 0;
  if (const auto fault = asked.query.read("shard", 0, settings.shards() - 1, number))
    return bad_parameter(*fault);
  shard = static_cast<std::uint32_t>(number);
  return std::nullopt;
}

std::string shard_parameters_text(const shards::Keyspace& keyspace) {
  return "shard=N" + (keyspace.split_from() == 0 ? "" : "&shards=" + std::to_string(keyspace.shards())) +
         " with N from 0 to " + std::to_string(keyspace.shards() - 1);
}

void add_identities(const keyspace_entry& keyspace, nlohmann::ordered_json& description) {
  description["id"] = hexadecimal(identity_of(keyspace.settings));
  if (const auto source = keyspace.settings.restored_from(); source != 0)
    description["restored_from"] = hexadecimal(source);
  for (auto& shard : description["shards"]) {
    const auto& row = *keyspace.shards[shard["shard"].get<std::size_t>()];
    shard["group"] = is_placeholder(row) ? 0 : row.group();
    if (row.lost())
      shard["lost"] = true;
    if (row.upload() != 0)
      shard["restoring"] = true;
  }
}

}  // namespace quorate::pages
