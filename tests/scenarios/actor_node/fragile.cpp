// SPDX-License-Identifier: BSD-3-Clause
// A node whose actor has bugs, for actor_safety_test.py. RELEASE selects a variant of the program. With EMBEDDED
// set, it runs an embedded_node. CUSTOM_SERVICE adds a state machine, CUSTOM_ROUTES the GET endpoints that it lists, and
// KEYED an actor and virtual actors with many keys.
#include "actors/sanitized.hpp"
#include "quorate/node.hpp"
#include "quorate/pool.hpp"
#include "quorate/replicate.hpp"
#include "runtime/ports/http/pages/pages.hpp"
#include "runtime/process.hpp"
#include "runtime/process_start.hpp"
#include "tests/runtime/machines/tally_machine.hpp"
#include "tests/scenarios/actor_node/fragile.pb.h"

#include <caf/actor_system.hpp>
#include <caf/actor_system_config.hpp>

#include <unistd.h>

#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <list>
#include <sstream>
#include <thread>

QUORATE_MESSAGES(fragile::Risk)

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
  // A node with a sanitizer leaves SIGSEGV to it.
  if (how == "null")
    static_cast<void>(std::raise(quorate::sanitized ? SIGABRT : SIGSEGV));
  if (how == "exit")
    std::exit(0);
  for (std::list<std::string> eaten; how == "eat" && eaten.size() < 48;)
    eaten.emplace_back(16 << 20, 'x');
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
    if (release == "broken")
      misbehave("null");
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

/// Misbehaves only if `how` begins with this place and a space.
void misbehave_in(const std::string& place, const std::string& how) {
  if (how.starts_with(place + " "))
    misbehave(how.substr(place.size() + 1));
}

struct counters {
  static constexpr std::string_view keyspace = "books";
  static std::string key(const Risk& risk) {
    misbehave_in("key", risk.how());
    return risk.key();
  }
  static std::string key(const Count& count) { return count.key(); }
  static bool frees_space(const Risk& risk) {
    misbehave_in("frees_space", risk.how());
    return true;
  }

  int on(Risk risk, quorate::state& state) const {
    if (const std::chrono::sys_time<std::chrono::milliseconds> at{std::chrono::milliseconds{risk.at_ms()}};
        risk.at_ms() != 0) {
      risk.clear_at_ms();
      state.schedule("later", at, risk);
      return 0;
    }
    auto marks = state.entity().map<int, int>("marks");
    const auto count = on(Count{}, state) + 1;
    marks.put(count, 1);
    misbehave(risk.how() == "at 30" && count == 30 ? "null" : risk.how());
    return count;
  }
  [[nodiscard]] int on(const Count& count, const quorate::state& state) const {
    misbehave(count.how());
    auto sum = 0;
    for (const auto& [number, mark] : state.entity().map<int, int>("marks").scan({}))
      sum += mark;
    return sum;
  }
};

struct visitor {
  using handle = caf::typed_actor<caf::result<int>(Risk)>;
  static std::string key(const Risk& risk) { return risk.key(); }
};

visitor::handle::behavior_type visit(const quorate::instance_context& context) {
  misbehave_in("start", context.key());
  return {[](const Risk& risk) {
    misbehave(risk.how());
    return 1;
  }};
}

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
  if (std::getenv("KEYED") != nullptr)
    actors.push_back(quorate::replicate<counters, Risk, Count>("counters"));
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
  if (std::getenv("KEYED") != nullptr)
    parts.pools.push_back(quorate::make_virtual_actors<visitor>("visitor", visit));
  if (std::getenv("NO_PROBES") != nullptr && std::getenv("QUORATE_PROBE_HELPER") != nullptr)
    return 1;
  if (std::getenv("CUSTOM_SERVICE") != nullptr)
    parts.services.push_back({64, "tally", [] { return std::make_unique<fragile_tally>(); }});
  return quorate::run_process(argc, argv, std::move(parts));
}
