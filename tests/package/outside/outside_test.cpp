// SPDX-License-Identifier: BSD-3-Clause
// A project of its own that uses the installed package: a state machine and a protocol of its own, with only the supported headers.
#define DOCTEST_CONFIG_IMPLEMENT_WITH_MAIN
#include <caf/actor_system_config.hpp>
#include <doctest/doctest.h>
#include <quorate/conformance.hpp>

#include <future>

using namespace quorate;
using namespace quorate::testing;

namespace {

/// Keeps the greatest word that anybody has sent.
struct greatest : state_machine {
  std::string_view name() const override { return "greatest"; }
  void apply(log_index, std::span<const command_view> commands, machine_state& state,
             std::vector<machine_answer>& answers) override {
    for (const auto& c : commands) {
      const auto now = std::max(state.get("word").value_or(""), std::string{c.body});
      state.put("word", now);
      answers.push_back({errc::ok, now});
    }
  }
  machine_answer query(std::string_view, const store_view& view) const override {
    return {errc::ok, view.get("word").value_or("")};
  }
};

/// A protocol that is not registered: paxos by another name.
std::vector<std::unique_ptr<any_role>> make_roles(const protocol_context& context) {
  std::vector<std::unique_ptr<any_role>> out;
  out.push_back(std::make_unique<role_host<paxos::proposer>>(context));
  out.push_back(std::make_unique<role_host<paxos::acceptor>>(context));
  out.push_back(std::make_unique<role_host<paxos::learner>>(context));
  return out;
}

protocol own_protocol() {
  auto p = *find_protocol("paxos");
  p.name = "own";
  p.make_roles = &make_roles;
  return p;
}

}  // namespace

TEST_CASE("a state machine and a protocol of one's own run in a local cluster") {
  quorate::initialize();
  caf::actor_system_config config;
  caf::actor_system system{config};
  const auto own = own_protocol();
  cluster_spec spec;
  spec.name = "outside";
  spec.protocol = "own";
  spec.machine = "greatest";
  for (std::uint32_t n = 1; n <= 3; ++n)
    spec.nodes.push_back({"n" + std::to_string(n), {}, 0, {}, 0, node_id{n}});
  local_options options;
  options.ordering = &own;
  options.make_machine = [] { return std::make_unique<greatest>(); };
  local_cluster cluster{system, spec, options};
  std::uint32_t node = 0;
  std::string last;
  for (const auto* word : {"b", "c", "a"}) {
    client_request request{token{}, request_kind::write, "k", payload{std::string{word}},
                           std::chrono::seconds{60}};
    request.wait = true;
    const auto answer = std::make_shared<std::promise<client_reply>>();
    cluster.submit(node_id{++node}, request,
                   [answer](client_reply reply) { answer->set_value(std::move(reply)); });
    const auto reply = answer->get_future().get();
    CHECK(reply.code == errc::ok);
    last = reply.body.view();
  }
  CHECK(last == "c");
}

TEST_CASE("a protocol of one's own runs in the simulator and on the deterministic coordinator") {
  exploration what;
  what.seeds = 20;
  what.members = 3;
  CHECK(explore(what, own_protocol()).failures.empty());
  CHECK(explore_local(what, own_protocol()).failures.empty());
}
