// SPDX-License-Identifier: BSD-3-Clause
// Runs clusters with a custom role, protocol and balancer, using only the first release's paths, names and defaults.
#include "actors/role_host.hpp"
#include "protocols/paxos/proposer.hpp"
#include "protocols/paxos/type_ids.hpp"
#include "protocols/registry.hpp"
#include "runtime/append_log_format.hpp"
#include "runtime/key_value.hpp"
#include "runtime/local_cluster.hpp"

#include <caf/actor_system_config.hpp>

using namespace quorate;

namespace {

std::atomic<int> proposals{0};

class counting_proposer {
public:
  using out = paxos::proposer::out;
  using handles = messages<propose, take_back, with_payload<paxos::Promise>, paxos::Nack, paxos::Decided,
                           paxos::Advanced, paxos::Takeover, paxos::InUse>;
  static constexpr port place = port::proposer;

  explicit counting_proposer(const protocol_context& context) : inner_(context) {}

  void recover(const journal_view& saved) { inner_.recover(saved); }
  void start(out& o) { inner_.start(o); }
  void on(timer_tag tag, out& o) { inner_.on(tag, o); }
  template <class Message>
  void on(node_id from, const Message& message, out& o) {
    if constexpr (std::is_same_v<Message, propose>)
      ++proposals;
    inner_.on(from, message, o);
  }

private:
  paxos::proposer inner_;
};

std::vector<std::unique_ptr<any_role>> make_roles(const protocol_context& context) {
  auto roles = find_protocol("paxos")->make_roles(context);
  for (auto& role : roles)
    if (role->place() == paxos::proposer::place)
      role = std::make_unique<role_host<counting_proposer>>(context);
  return roles;
}

struct home_policy : balancers::policy {
  [[nodiscard]] bool stays_home() const override { return true; }
  std::size_t pick(std::string_view /*key*/, const balancers::choice& /*from*/, prng& /*random*/) override {
    ENSURE(false, "a policy that stays home was asked to pick a node");
    return 0;
  }
};

cluster_spec three_nodes() {
  cluster_spec spec;
  spec.name = "first";
  for (std::uint32_t n = 1; n <= 3; ++n)
    spec.nodes.push_back({"n" + std::to_string(n), {}, 0, {}, 0, node_id{n}});
  return spec;
}

void run_default_machine_with_custom_parts(caf::actor_system& system) {
  auto own = *find_protocol("paxos");
  own.name = "counting";
  own.make_roles = &make_roles;
  local_options options;
  options.ordering = &own;
  options.balancing = {"home", {}, [] { return std::make_unique<home_policy>(); }};
  local_cluster cluster{system, three_nodes(), options};
  for (std::uint32_t index = 0; index < 3; ++index) {
    const auto reply = cluster.write(node_id{index + 1}, "key", "1").get();
    ENSURE(reply.code == errc::ok && decode_index(reply.body.view()) == index,
           "the append did not return the next index");
  }
  ENSURE(proposals >= 3, "the custom role did not see the commands");
}

void run_key_value(caf::actor_system& system, const cluster_spec& spec, const local_options& options) {
  local_cluster cluster{system, spec, options};
  ENSURE(cluster.write(node_id{1}, "key", key_value::put("value")).get().code == errc::ok, "the put failed");
  const auto reply = cluster.read(node_id{2}, key_value::get("key")).get();
  const auto found = key_value::value_in(reply.body.view());
  ENSURE(found && found->value == "value", "another node did not return the value");
}

}  // namespace

int main() {
  initialize();
  caf::actor_system_config config;
  caf::actor_system system{config};
  run_default_machine_with_custom_parts(system);

  auto by_name = three_nodes();
  by_name.machine = "key_value";
  run_key_value(system, by_name, {});

  local_options by_factory;
  by_factory.make_machine = [] { return std::make_unique<key_value>(); };
  run_key_value(system, three_nodes(), by_factory);
}
