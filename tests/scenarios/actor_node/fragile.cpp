// SPDX-License-Identifier: BSD-3-Clause
// A node whose actor has bugs, for actor_safety_test.py. RELEASE selects a variant of the program. With EMBEDDED
// set, it runs an embedded_node. CUSTOM_SERVICE adds a state machine, and CUSTOM_ROUTES the GET endpoints that it lists.
#include "actors/sanitized.hpp"
#include "quorate/node.hpp"
#include "quorate/replicate.hpp"
#include "runtime/ports/http/pages/pages.hpp"
#include "runtime/process.hpp"
#include "runtime/process_start.hpp"
#include "tests/runtime/machines/tally_machine.hpp"
#include "tests/scenarios/actor_node/fragile.pb.h"

#include <caf/actor_system.hpp>
#include <caf/actor_system_config.hpp>

#include <unistd.h>

#include <cstdio>
#include <cstdlib>
#include <list>
#include <sstream>
#include <thread>

namespace {

using namespace fragile;

struct own_error {};

int recurse(const volatile int& depth) {
  const volatile int next = depth + 1;
  return next == 0 ? 0 : recurse(next) + next;
}

void misbehave(const std::string& how) {
  if (how == "throw")
    throw own_error{};
  // A sanitizer would end the process instead of failing the allocation.
  if (how == "memory" && quorate::sanitized)
    throw std::bad_alloc{};
  if (how == "memory")
    std::fputs(std::string(std::size_t{1} << 60, 'x').c_str(), stderr);
  if (how == "abort")
    std::abort();
  if (const volatile int top = 0; how == "recursion")
    std::printf("%d", recurse(top));
}

void await_file(const char* handler, const std::string& file) {
  std::fprintf(stderr, "a %s awaits its file\n", handler);
  while (!std::filesystem::exists(file))
    std::this_thread::sleep_for(std::chrono::milliseconds{20});
}

struct ledger {
  static constexpr bool in_every_keyspace = true;
  using split = quorate::split_rules<quorate::split_first<"total">, quorate::split_first<"process">,
                                     quorate::split_first<"values">>;

  std::string release;

  static std::string key(const google::protobuf::Message&) { return "all"; }
  static bool frees_space(const Clear&) { return true; }

  int on(const Add& add, quorate::state& state) const {
    auto total = state.value<int>("total");
    total.put(total.get_or() + add.amount() * (release == "doubling" ? 2 : 1));
    if (release == "random")
      state.value<int>("process").put(::getpid());
    return total.get_or();
  }
  [[nodiscard]] int on(const Total&, const quorate::state& state) const {
    return state.value<int>("total").get_or();
  }
  void on(const Fail& fail, quorate::state& state) const {
    if (release == "repaired")
      throw quorate::rejection{"This is not supported."};
    state.value<int>("total").put(-1);
    misbehave(fail.how());
  }
  void on(const Ask& ask, const quorate::state& state) const {
    if (ask.how() == "read" && !state.map<int, std::string>("values").get(1))
      throw quorate::rejection{"The value is missing."};
    misbehave(ask.how());
  }
  void on(const Await& await, const quorate::state&) const { await_file("query", await.file()); }
  void on(const Stall& stall, quorate::state& state) const {
    auto total = state.value<int>("total");
    total.put(total.get_or() + 1);
    const auto* suffix = std::getenv("STALL_SUFFIX");
    await_file("command", stall.file() + (suffix != nullptr ? suffix : ""));
  }
  void on(const Store& store, quorate::state& state) const {
    state.map<int, std::string>("values").put(store.key(), store.value());
  }
  void on(const Clear&, quorate::state& state) const { state.map<int, std::string>("values").clear(); }
};

struct fragile_tally : quorate::testing::tally {
  void apply(quorate::log_index index, std::span<const quorate::command_view> commands,
             quorate::machine_state& state, std::vector<quorate::machine_answer>& answers) override {
    tally::apply(index, commands, state, answers);
    for (const auto& command : commands)
      misbehave(std::string{command.body});
  }
};

std::vector<quorate::replicated_actor> actors_of(const std::string& release) {
  std::vector<quorate::replicated_actor> actors{
      quorate::replicate<ledger, Add, Total, Fail, Ask, Await, Stall, Store, Clear>("ledger", {release})};
  // Once the cluster has enabled this one, the earlier program can no longer run.
  if (release == "doubling")
    actors.push_back(quorate::replicate<ledger, Add>("second"));
  // An ordinary actor whose message is named like those of workflows.
  if (release == "renamed")
    actors.front().handlers.front().name = "quorate.workflow.Add";
  return actors;
}

std::vector<quorate::http_page> custom_routes() {
  static std::list<std::string> paths;
  const auto* listed = std::getenv("CUSTOM_ROUTES");
  std::istringstream words{listed != nullptr ? listed : ""};
  const auto handle = [](const quorate::page_request&, const quorate::edge_backend&) -> quorate::page_result {
    return quorate::http_answer{.body = R"({"custom":true})"};
  };
  std::vector<quorate::http_page> routes;
  for (std::string path; words >> path;)
    routes.push_back({.methods = {quorate::http_method::get},
                      .path = paths.emplace_back(path),
                      .parameters = {},
                      .handle = handle,
                      .right = quorate::page_right::anybody});
  return routes;
}

/// Takes --config-file, --node and --data-dir, in this order.
[[noreturn]] void run_embedded(char** argv, std::vector<quorate::replicated_actor> actors) {
  const auto value = [](std::string_view option) { return std::string{option.substr(option.find('=') + 1)}; };
  for (const auto& route : custom_routes())
    if (quorate::add_page(route))
      std::_Exit(2);
  caf::actor_system_config config;
  config.set("caf.scheduler.policy", "sharing");
  caf::actor_system system{config};
  quorate::node_options options{
      .name = value(argv[2]),
      .data_dir = value(argv[3]),
      .on_log = [](quorate::log_level,
                   std::string_view line) { std::fprintf(stderr, "%s\n", std::string{line}.c_str()); },
      .on_failure =
          [](const std::string& why) {
            std::fprintf(stderr, "%s\n", why.c_str());
            std::_Exit(1);
          },
      .report_crashes = true};
  if (std::filesystem::exists("token"))
    options.join_token_file = "token";
  const quorate::embedded_node node{system, std::filesystem::path{value(argv[1])}, options,
                                    std::move(actors)};
  for (;;)
    ::pause();
}

}  // namespace

int main(int argc, char** argv) {
  const auto* release = std::getenv("RELEASE");
  auto actors = actors_of(release != nullptr ? release : "");
  if (std::getenv("EMBEDDED") != nullptr)
    run_embedded(argv, std::move(actors));
  quorate::begin_process();
  quorate::program_parts parts;
  parts.actors = std::move(actors);
  parts.pages = custom_routes();
  if (std::getenv("CUSTOM_SERVICE") != nullptr)
    parts.services.push_back({64, "tally", [] { return std::make_unique<fragile_tally>(); }});
  return quorate::run_process(argc, argv, std::move(parts));
}
