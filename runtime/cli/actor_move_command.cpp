// SPDX-License-Identifier: BSD-3-Clause
// `quorate actor move`; runtime/framework/host/actor_move.hpp describes its steps.
#include "runtime/cli/group_repairs.hpp"
#include "runtime/cli/output.hpp"
#include "runtime/cli/verbs.hpp"

#include <nlohmann/json.hpp>

#include <thread>

namespace quorate::cli {

namespace {

/// Repeats the request until group 0 has delivered everything. Returns the number of rows, timers and messages.
std::uint64_t send_actor_data(endpoints& to, const std::string& target) {
  constexpr std::chrono::seconds stalled_max{60};
  constexpr std::chrono::milliseconds pause{50};
  std::uint64_t count = 0;
  for (auto progress_at = std::chrono::steady_clock::now();;) {
    const auto result = parse_object(ask(to, {"POST", target}).body);
    const auto sent = result.value("count", std::uint64_t{0});
    count += sent;
    if (!result.contains("next"))
      return count;
    if (sent > 0)
      progress_at = std::chrono::steady_clock::now();
    else if (std::chrono::steady_clock::now() - progress_at > stalled_max)
      throw std::runtime_error{
          "the keyspace does not take the actor's data; see quorate doctor, and repeat this command"};
    else
      std::this_thread::sleep_for(pause);
  }
}

int run_actor_move(const invocation& args) {
  auto settings = args.settings();
  auto to = settings.cluster();
  const auto of_actor = parameters({{"actor", args.text("actor")}});
  const auto target = "/actors/move" + of_actor;
  const auto count = send_actor_data(to, with_parameter(target, "to", args.text("target")));
  if (!list_of(parse_object(ask(to, {"GET", "/actors/consumers" + of_actor}).body), "consumers").empty())
    print_note("its earlier events stay in group 0; delete its consumers there once they have handled them");
  settings.keyspace = args.text("target");
  repair_groups(settings, "POST", target, "");
  for (const auto& shard :
       groups_in(ask(to, {"GET", settings.scoped("/actors/dead_letters" + of_actor)}).body))
    for (const auto& letter : list_of(shard, "dead_letters"))
      if (text_of(letter, "message") == "/parcel")
        throw std::runtime_error{
            "the keyspace had data of its own for some keys, so the moved data is in dead "
            "letters; see quorate actor dead-letters --keyspace=" +
            settings.keyspace};
  return print_repaired(args, count);
}

}  // namespace

void add_move_command(command& actor) {
  actor
      .add("move", "Move an actor's entities and timers from group 0 into a keyspace",
           "quorate actor move seats halls",
           {text_value("actor", "Name of the actor").required(),
            text_value("target", "The keyspace that its class is to name").required()},
           run_actor_move)
      .with_details("The actor serves no clients meanwhile. If the command is interrupted, repeat it.");
}

}  // namespace quorate::cli
