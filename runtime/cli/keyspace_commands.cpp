// SPDX-License-Identifier: BSD-3-Clause
// The subcommands that create, show, split and drop keyspaces.
#include "actors/spelling.hpp"
#include "runtime/cli/command.hpp"
#include "runtime/cli/confirmation.hpp"
#include "runtime/cli/keyspace_backup.hpp"
#include "runtime/cli/keyspace_poll.hpp"
#include "runtime/cli/output.hpp"
#include "runtime/cli/reconfiguration.hpp"
#include "runtime/cli/requests/keyspace_info.hpp"
#include "runtime/cli/verbs.hpp"
#include "runtime/shards/shard_limits.hpp"

#include <nlohmann/json.hpp>

#include <algorithm>

namespace quorate::cli {

namespace {

using nlohmann::json;

/// Returns the shard that best explains why the keyspace is not finished, or null.
const shard_info* slowest_shard(const keyspace_info& keyspace) {
  auto found = std::ranges::find(keyspace.shards, false, &shard_info::available);
  if (found == keyspace.shards.end())
    found = std::ranges::find_if(keyspace.shards,
                                 [](const shard_info& s) { return !s.why.empty() || s.is_settling(); });
  return found == keyspace.shards.end() ? nullptr : &*found;
}

std::string keyspace_progress(const keyspace_info& keyspace) {
  if (keyspace.split.shards != 0)
    return "the keyspace " + keyspace.name + " is " + keyspace.state() + "; " + keyspace.split.why;
  const auto* shard = slowest_shard(keyspace);
  return "the keyspace " + keyspace.name +
         (keyspace.dropping ? " is being dropped" : " is not stable: " + keyspace.state()) +
         (shard == nullptr ? "" : "; " + shard->description());
}

}  // namespace

reply wait_until_stable(const invocation& args, endpoints& cluster, const std::string& path) {
  for (keyspace_poll poll{args};;) {
    auto response = ask(cluster, {"GET", path});
    const auto keyspace = parse_keyspace(parse_object(response.body));
    if (keyspace.is_settled())
      return response;
    const auto status = keyspace_progress(keyspace) + keyspace.remedy_for_few_nodes();
    poll.pause(status, "keep waiting with quorate keyspace show " + keyspace.name + " --wait=10m");
  }
}

namespace {

table keyspace_rows(const std::vector<keyspace_info>& keyspaces) {
  table rows{{"KEYSPACE", "SHARDS", "REPLICAS", "MACHINE", "PROTOCOL", "STATE"}};
  for (const auto& one : keyspaces)
    rows.push_back({one.name, std::to_string(one.shards.size()), std::to_string(one.replicas), one.machine,
                    one.protocol, one.state()});
  return rows;
}

/// A note, because scripts parse the table.
void note_automatic_splits(const invocation& args, const std::vector<keyspace_info>& keyspaces) {
  for (const auto& one : keyspaces)
    if (one.auto_shards && !args.as_json())
      print_note("the keyspace " + one.name + " splits automatically (--shards=auto)");
}

std::uint64_t shard_number_in(const std::string& text) {
  return std::stoul(number_value("--shards", "").between(1, limits::shards_max).checked(text));
}

/// Returns "auto" or a number. Throws std::invalid_argument for anything else.
json shard_setting_in(const std::string& text) {
  if (spelling::folded(text) == "auto")
    return "auto";
  try {
    return shard_number_in(text);
  } catch (const std::invalid_argument& wrong) {
    throw std::invalid_argument{std::string{wrong.what()} + "; it may also be auto"};
  }
}

int run_keyspace_create(const invocation& args) {
  auto settings = json::object();
  if (args.has("--shards"))
    settings["shards"] = shard_setting_in(args.text("--shards"));
  if (args.has("--replicas"))
    settings["replicas"] = args.number("--replicas");
  for (const std::string field : {"machine", "protocol"})
    if (args.has("--" + field))
      settings[field] = args.utf8("--" + field);
  const auto path = keyspace_path(args.text("name"));
  auto cluster = args.settings().cluster();
  auto response = ask(cluster, resumable_change(args, {"PUT", path, settings.dump()}));
  if (args.has("--wait"))
    response = wait_until_stable(args, cluster, path);
  else if (!parse_object(response.body).contains("shards"))
    response = ask(cluster, {"GET", path});
  const std::vector created{parse_keyspace(parse_object(response.body))};
  print_listing(args.as_json(), response.body, keyspace_rows(created));
  note_automatic_splits(args, created);
  return done;
}

int run_keyspace_list(const invocation& args) {
  const auto response = args.send({"GET", "/keyspaces"});
  const auto listing = parse_object(response.body);
  const auto keyspaces = parse_keyspaces(listing);
  auto rows = keyspace_rows(keyspaces);
  for (const auto& one : parse_waiting_keyspaces(listing))
    rows.push_back({one.name, std::to_string(one.shards), std::to_string(one.replicas), one.machine,
                    one.protocol, "waiting: " + one.why});
  print_listing(args.as_json(), response.body, rows);
  note_automatic_splits(args, keyspaces);
  return done;
}

int run_keyspace_show(const invocation& args) {
  if (args.has("--key") && args.text("--key").empty())
    throw std::invalid_argument{"the key must not be empty"};
  const auto path = keyspace_path(args.text("name"));
  auto cluster = args.settings().cluster();
  auto response = args.has("--wait") ? wait_until_stable(args, cluster, path) : reply{};
  if (!args.has("--wait") || args.has("--key"))
    response = ask(cluster, {"GET", path + parameters({{"key", args.text("--key")}})});
  const auto keyspace = parse_keyspace(parse_object(response.body));
  if (on_terminal() && !args.as_json() && !args.has("--key"))
    print(escaped(keyspace.name + " (" + keyspace.machine + ", " + keyspace.protocol +
                  "): " + keyspace.summary()) +
          "\n\n");
  if (!args.as_json() && keyspace.split.shards != 0)
    print_note(keyspace_progress(keyspace));
  if (!args.as_json() && !keyspace.split.refusal.empty())
    print_note("the last split was refused: " + keyspace.split.refusal);
  table rows{{"SHARD", "STATE", "MEMBERS", "TARGET", "DETAIL", "BYTES", "KEYS", "WRITES/S"}};
  const auto figure = [](const std::optional<std::uint64_t>& value) {
    return value ? std::to_string(*value) : "-";
  };
  for (const auto& shard : keyspace.shards)
    rows.push_back({std::to_string(shard.shard), shard.state(), comma_separated(shard.members),
                    shard.is_moving() ? comma_separated(shard.target) : "-",
                    shard.detail().empty() ? "-" : shard.detail(),
                    shard.bytes && on_terminal() ? size_text(*shard.bytes) : figure(shard.bytes),
                    figure(shard.keys), figure(shard.writes_per_second)});
  print_listing(args.as_json(), response.body, rows);
  return done;
}

/// Polls instead of repeating the request, which would begin a cancelled split again. Without --wait, it looks once.
reply follow_split(const invocation& args, endpoints& cluster, const std::string& path,
                   std::uint64_t shards) {
  for (keyspace_poll poll{args};;) {
    auto response = ask(cluster, {"GET", path});
    const auto keyspace = parse_keyspace(parse_object(response.body));
    const auto& split = keyspace.split;
    if (std::max<std::uint64_t>(keyspace.shards.size(), split.shards) < shards)
      throw std::runtime_error{"the keyspace " + keyspace.name + " has " +
                               count_text(keyspace.shards.size(), "shard") + ", because its split was " +
                               (split.refusal.empty() ? "cancelled" : "refused: " + split.refusal)};
    if (split.shards == 0 || keyspace.shards.size() > shards || !args.has("--wait"))
      return response;
    poll.pause(keyspace_progress(keyspace), "keep waiting with quorate keyspace split " + keyspace.name +
                                                " --shards=" + std::to_string(shards) + " --wait");
  }
}

/// Reads the keyspace before a change. A user who may not read it may not change it either.
keyspace_info keyspace_before_split(endpoints& cluster, const std::string& path) {
  try {
    return parse_keyspace(parse_object(ask(cluster, {"GET", path}).body));
  } catch (const refused& denied) {
    if (denied.error != "forbidden")
      throw;
    throw refusal(403, "only a user who may administer the cluster can split a keyspace or cancel a split");
  }
}

reply cancel_keyspace_split(const invocation& args, endpoints& cluster, const std::string& path) {
  const auto before = keyspace_before_split(cluster, path);
  ask(cluster, resumable_change(args, {"DELETE", path + "/split"}));
  if (before.split.shards <= before.shards.size() && before.split.refusal.empty())
    print_note("nothing was cancelled: the keyspace " + before.name +
               (before.split.shards == 0 ? " is not splitting"
                                         : " has begun its last doubling, which always finishes"));
  return ask(cluster, {"GET", path});
}

reply split_keyspace(const invocation& args, endpoints& cluster, const std::string& path) {
  if (spelling::folded(args.text("--shards")) == "auto")
    throw std::invalid_argument{
        "--shards must be a number here; to split automatically, run quorate keyspace create " +
        args.text("name") + " --shards=auto"};
  auto shards = args.has("--shards") ? shard_number_in(args.text("--shards")) : 0;
  // The request always names the count, so that a retry cannot double again.
  if (shards == 0) {
    const auto keyspace = keyspace_before_split(cluster, path);
    shards = keyspace.split.shards != 0 ? keyspace.split.shards : 2 * keyspace.shards.size();
    if (shards > limits::shards_max)
      throw std::runtime_error{"the keyspace " + keyspace.name + " cannot double its " +
                               count_text(keyspace.shards.size(), "shard") + ": the limit is " +
                               std::to_string(limits::shards_max)};
  }
  const request split{"POST", path + (args.has("--force") ? "/split?force=true" : "/split"),
                      json{{"shards", shards}}.dump()};
  ask(cluster, resumable_change(args, split));
  return follow_split(args, cluster, path, shards);
}

int run_keyspace_split(const invocation& args) {
  const auto cancels = args.has("--cancel");
  if (cancels && (args.has("--shards") || args.has("--force") || args.has("--wait")))
    throw std::invalid_argument{"--cancel cannot be combined with --shards, --force or --wait"};
  const auto path = keyspace_path(args.text("name"));
  auto cluster = args.settings().cluster();
  const auto response =
      cancels ? cancel_keyspace_split(args, cluster, path) : split_keyspace(args, cluster, path);
  print_listing(args.as_json(), response.body, keyspace_rows({parse_keyspace(parse_object(response.body))}));
  return done;
}

/// Returns the keyspace, or nothing if it does not exist.
std::optional<keyspace_info> find_keyspace(endpoints& cluster, const std::string& path) {
  const auto response = cluster.ask({"GET", path});
  if (error_code_of(response) == "no_such_keyspace")
    return std::nullopt;
  if (response.status != 200)
    throw refused{response};
  return parse_keyspace(parse_object(response.body));
}

/// Returns whether the keyspace is gone already.
bool begin_drop(const invocation& args, endpoints& cluster, const std::string& path) {
  try {
    const request drop{"DELETE", path + (args.has("--force") ? "?force=true" : "")};
    return ask(cluster, resumable_change(args, drop)).status == 200;
  } catch (const unanswered& unknown_outcome) {
    // A repeated request gets 404 if the first one has succeeded.
    try {
      if (!find_keyspace(cluster, path))
        return true;
    } catch (const std::runtime_error&) {
      throw unanswered{unknown_outcome.what()};
    }
    throw;
  }
}

/// Polls instead of repeating the request, which could drop a new keyspace of the same name.
void wait_for_drop(const invocation& args, endpoints& cluster, const std::string& path) {
  for (keyspace_poll poll{args};;) {
    std::optional<keyspace_info> keyspace;
    try {
      keyspace = find_keyspace(cluster, path);
    } catch (const std::runtime_error& e) {
      throw unanswered{"the drop was accepted, but its result is unknown: " + std::string{e.what()}};
    }
    if (!keyspace || !keyspace->dropping)
      return;
    poll.pause(keyspace_progress(*keyspace),
               "repeat the command to wait for it, or add --force if a shard has lost its majority for good");
  }
}

int run_keyspace_drop(const invocation& args) {
  const auto path = keyspace_path(args.text("name"));
  if (args.has("--interactive")) {
    const auto keyspace = parse_keyspace(parse_object(args.send({"GET", path}).body));
    print_note("this deletes all data of the keyspace " + keyspace.name + ": " + keyspace.summary());
    if (!user_confirms(keyspace.name))
      throw std::runtime_error{"nothing was dropped; to drop the keyspace, answer with " + keyspace.name};
  }
  auto cluster = args.settings().cluster();
  if (!begin_drop(args, cluster, path))
    wait_for_drop(args, cluster, path);
  print_listing(args.as_json(), R"({"status":"success"})", {{"DROPPED"}, {args.text("name")}});
  return done;
}

}  // namespace

void add_keyspace_commands(command& root) {
  const auto name = text_value("name", "Name of the keyspace").required();
  const auto wait = [](std::string_view help) {
    return duration_value("--wait", help).between(0, 31'536'000'000);
  };
  const auto until_stable =
      wait("Wait this long until all shards are stable and available; then exit with 4");

  auto& keyspace = root.add("keyspace", "Manage keyspaces, which spread their shards over the nodes",
                            "quorate keyspace list");
  keyspace
      .add("create", "Create a keyspace, or change the replicas or the protocol of an existing one",
           "quorate keyspace create users --shards=12 --replicas=3",
           {name,
            text_value("--shards", "Number of shards, or auto to split as the cluster grows (default: 12)")
                .suggest("auto"),
            number_value("--replicas", "Number of nodes that hold each shard (default: 3)").between(1, 9),
            text_value("--machine", "State machine (default: key_value)")
                .suggest("key_value append_log services"),
            text_value("--protocol", "Consensus protocol (default: the cluster's)")
                .suggest("mencius paxos raft"),
            until_stable},
           run_keyspace_create)
      .with_details("With --shards=auto, it begins with one shard per node, and splits by itself.");
  keyspace.add("list", "List the keyspaces", "quorate keyspace list", {}, run_keyspace_list);
  keyspace
      .add("show", "Show the state, nodes, size and write rate of each shard",
           "quorate keyspace show users --key='{alice}/cart'",
           {name, text_value("--key", "Show only the shard of this key"), until_stable}, run_keyspace_show)
      .with_details("It also shows what a move waits for.");
  keyspace.add("split", "Give a keyspace more shards while it serves",
               "quorate keyspace split users --shards=24 --wait",
               {name,
                text_value("--shards", "The present number times 2, 4, 8 or more (default: twice as many)"),
                wait("Wait this long, or without a value 10m, until the new shards serve; then exit with 4")
                    .implying("10m"),
                flag("--force", "Split even if that stops workers that state no shard count"),
                flag("--cancel", "Give up the doublings that have not begun")},
               run_keyspace_split);
  keyspace
      .add("drop", "Delete a keyspace and all its data; asks first only with -i",
           "quorate keyspace drop -i users",
           {name, wait("Wait this long for all shards to end; then exit with 4").by_default("10m"),
            flag("--force", "Do not wait for the shards to end, for example if one has no majority"),
            flag("-i,--interactive", "Describe the keyspace, and ask for its name before deleting it")},
           run_keyspace_drop)
      .with_details("It waits until the keyspace's shards have ended.");
  add_keyspace_backup_commands(keyspace);
}

}  // namespace quorate::cli
