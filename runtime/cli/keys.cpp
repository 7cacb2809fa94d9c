// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/cli/keys.hpp"

#include "runtime/cli/output.hpp"
#include "runtime/cli/server_events.hpp"
#include "runtime/cli/split_following.hpp"
#include "runtime/encoding/base64.hpp"
#include "runtime/machines/kv/limits.hpp"
#include "runtime/shards/shard_scope.hpp"

#include <nlohmann/json.hpp>

#include <algorithm>

namespace quorate::cli {

using nlohmann::json;

namespace {

/// The start of a key is a lower bound for it, and keeps the request target within its limit.
constexpr std::size_t position_bytes_max = 1024;

/// The key of an entry under another name, in the form in which the node has written it: it may be any bytes.
void name_key(json& to, const std::string& as, const json& entry) {
  if (entry.contains("key"))
    to[as] = entry["key"];
  else
    to[as + "_base64"] = entry["key_base64"];
}

}  // namespace

void scan(const common& c, const scan_options& o) {
  auto to = c.cluster();
  std::vector<std::vector<std::string>> rows;
  const auto aligned = !c.raw && on_terminal();
  if (aligned)
    rows.push_back({"KEY", "VALUE", "REVISION"});
  std::uint64_t seen = 0;
  for (std::string after;;) {
    const auto page = std::min<std::uint64_t>(o.limit == 0 ? 1'000 : o.limit - seen, 1'000);
    const auto answer =
        ask(to, {"GET",
                 c.scoped("/kv" + parameters({{"prefix", o.prefix},
                                              {"from", o.from},
                                              {"to", o.to},
                                              {"after", after},
                                              {"limit", std::to_string(page)},
                                              {"keys_only", o.keys_only ? "true" : ""},
                                              {"revision", o.revision == 0 ? "" : std::to_string(o.revision)},
                                              {"consistency", o.local ? "local" : ""}}))});
    const auto read = parse_object(answer.body);
    if (c.raw)
      print_json(answer.body);
    for (const auto& e : read.at("entries")) {
      ++seen;
      if (c.raw)
        continue;
      if (aligned)
        rows.push_back({text_of(e, "key"), text_of(e, "value"), text_of(e, "mod_revision")});
      else if (o.keys_only)
        print_record({text_of(e, "key")});
      else
        print_record({text_of(e, "key"), text_of(e, "value")});
    }
    flush_output();
    after = read.value("next", std::string{});
    if (after.empty() || (o.limit != 0 && seen >= o.limit))
      break;
  }
  if (aligned)
    print_table(rows);
}

namespace {

/// Deletes the prefix outside keyspaces or in one shard, and adds the number of keys to `deleted`.
void delete_prefix_at_once(const common& c, endpoints& to, const std::string& prefix,
                           std::uint64_t& deleted) {
  const auto range =
      prefix.empty() ? json{{"all", true}} : json{{"prefix_base64", encoding::to_base64(prefix)}};
  const json txn{{"success", json::array({json{{"delete", range}}})}};
  const auto response = to.ask({"POST", c.scoped("/txn"), txn.dump(), {}, true});
  if (response.status == 413 && error_code_of(response) == "too_large" && prefix.size() <= kvs::key_bytes_max)
    throw std::runtime_error{"these are too many keys to delete at once; " + std::to_string(deleted) +
                             " were deleted. Add --in-parts to delete them in steps"};
  if (response.status != 200)
    throw refused{response};
  deleted +=
      parse_object(response.body).at("responses").at(0).at("delete").at("deleted").get<std::uint64_t>();
}

/// The same in several commands.
void delete_prefix_in_parts(const common& c, endpoints& to, const std::string& prefix,
                            std::uint64_t& deleted) {
  progress_line progress;
  // Listing from the start again would pass all keys deleted so far.
  std::string from;
  // One command deletes so many keys, and fewer where they are long.
  for (std::size_t most = 10'000;;) {
    const auto page =
        parse_object(ask(to, {"GET", c.scoped("/kv" + parameters({{"prefix", prefix},
                                                                  {"from", from},
                                                                  {"limit", std::to_string(most)},
                                                                  {"keys_only", "true"}}))})
                         .body);
    const auto& entries = page.at("entries");
    if (entries.empty())
      return;
    json steps = json::array();
    if (entries.size() > 1) {
      json range = json::object();
      name_key(range, "from", entries.front());
      name_key(range, "to", entries.back());
      steps.push_back(json{{"delete", range}});
    }
    json last = json::object();
    name_key(last, "key", entries.back());
    steps.push_back(json{{"delete", last}});
    const auto told = to.ask({"POST", c.scoped("/txn"), json{{"success", steps}}.dump()});
    if (told.status == 413 && entries.size() > 1) {
      most = entries.size() / 2;
      continue;
    }
    if (told.status != 200)
      throw refused{told};
    const auto answer = parse_object(told.body);
    for (const auto& r : answer.at("responses"))
      deleted += r.at("delete").at("deleted").get<std::uint64_t>();
    if (!page.contains("next"))
      return;
    from = text_of(entries.back(), "key").substr(0, position_bytes_max);
    progress.show(std::to_string(deleted) + " keys deleted");
  }
}

/// Returns the keyspace's number of shards. Throws `refused`.
std::string shard_count_of(common c, endpoints& to) {
  c.shard.clear();
  // This refusal describes the keyspace. GET /keyspaces/NAME would need the permission `observe`.
  const auto response = to.ask({"GET", c.scoped("/watch")});
  if (error_code_of(response) != "cross_shard")
    throw refused{response};
  return std::to_string(parse_object(response.body).at("shards").get<std::uint32_t>());
}

}  // namespace

std::uint64_t delete_prefix(const common& c, const std::string& prefix, bool in_parts) {
  auto to = c.cluster();
  std::uint64_t deleted = 0;
  const auto delete_in = [&](const common& group) {
    (in_parts ? delete_prefix_in_parts : delete_prefix_at_once)(group, to, prefix, deleted);
  };
  // The node finds the shard of a tag for each request.
  if (c.keyspace.empty() || (c.shard.empty() && tag_of_prefix(prefix))) {
    delete_in(c);
    return deleted;
  }
  auto scope = c;
  if (scope.shards.empty() || c.shard.empty())
    scope.shards = shard_count_of(c, to);
  // This fails before the first deletion if a shard is down, or if --shard refers to an outdated count.
  ask(to, {"GET", c.scoped("/kv" + parameters({{"prefix", prefix}, {"limit", "1"}, {"keys_only", "true"}}))});
  if (!c.shard.empty()) {
    follow_splits(scope, delete_in);
    return deleted;
  }
  for (std::uint32_t shard = 0; std::to_string(shard) != scope.shards; ++shard) {
    scope.shard = std::to_string(shard);
    follow_splits(scope, delete_in);
  }
  return deleted;
}

/// What the key-value store keeps of its past; changed first, where something is given.
void show_history(const common& c, std::uint64_t revisions, std::uint64_t bytes) {
  auto to = c.cluster();
  json wanted = json::object();
  if (revisions > 0)
    wanted["revisions_max"] = revisions;
  if (bytes > 0)
    wanted["bytes_max"] = bytes;
  if (!wanted.empty())
    static_cast<void>(ask(to, {"PUT", c.scoped("/history"), wanted.dump()}));
  const auto answer = ask(to, {"GET", c.scoped("/history")});
  print_fields(c.raw, parse_object(answer.body));
}

void print_changes(const json& events) {
  for (const auto& e : events)
    if (e.contains("entry"))
      print_record({text_of(e, "type"), text_of(e["entry"], "key"), text_of(e["entry"], "value")});
    else
      print_record({text_of(e, "type"), text_of(e, "key")});
}

void watch(const common& c, const watch_options& o) {
  auto to = c.cluster();
  const auto target = "/watch" + parameters({{"key", o.key},
                                             {"prefix", o.prefix},
                                             {"from", o.from == 0 ? "" : std::to_string(o.from)},
                                             {"previous", o.previous ? "true" : ""}});
  // A large revision arrives in parts, and the next node sends it again from its start.
  std::uint64_t revision = 0;
  std::size_t printed = 0;
  std::size_t received = 0;
  const auto on_connect = [&] { received = 0; };
  follow_events(to, c.scoped(target), on_connect, [&](const std::string& data, std::string& last_id) {
    if (data.empty())
      return;
    auto part = parse_object(data);
    if (const auto next = part.at("revision").get<std::uint64_t>(); std::exchange(revision, next) != next)
      printed = received = 0;
    if (part.value("more", false))
      last_id = std::to_string(revision - 1);
    auto& events = part.at("events");
    const auto repeated = std::min(printed - std::min(printed, received), events.size());
    received += events.size();
    printed = std::max(printed, received);
    events.erase(events.begin(), events.begin() + static_cast<std::ptrdiff_t>(repeated));
    if (!c.raw) {
      print_changes(events);
    } else if (repeated == 0) {
      print_json(data);
    } else if (!events.empty() || !part.value("more", false)) {
      print_object(part);
    }
    flush_output();
  });
}

}  // namespace quorate::cli
