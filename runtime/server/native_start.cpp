// SPDX-License-Identifier: BSD-3-Clause
// The start of a node from a config file.
#include "runtime/framework/host/program_schema.hpp"
#include "runtime/framework/schema/schema_json.hpp"
#include "runtime/machines/actor_machine.hpp"
#include "runtime/machines/machines.hpp"
#include "runtime/recovery/founded_spec.hpp"
#include "runtime/recovery/join_access.hpp"
#include "runtime/recovery/node_return.hpp"
#include "runtime/server/address_checks.hpp"
#include "runtime/server/node_access.hpp"
#include "runtime/server/node_monitor.hpp"
#include "runtime/server/node_restore.hpp"
#include "runtime/server/node_tls.hpp"
#include "runtime/server/start_mode.hpp"
#include "runtime/server/starting_ports.hpp"
#include "runtime/server/stopped_groups.hpp"
#include "runtime/state/store_keys.hpp"

#include <algorithm>

namespace quorate {

namespace {

start_flags start_flags_of(const booted_node& node, const running_node_setup& setup) {
  using mode = start_flags::restore_mode;
  const auto& spec = node.spec;
  const auto precedes = [&](const node_spec& other) { return other.votes && other.name < node.self.name; };
  return {.automatic =
              spec.replace_empty || !spec.node_pattern.empty() || !setup.restore_if_all_empty.empty(),
          .replace_empty = spec.replace_empty,
          .votes = node.self.votes,
          .is_first_voter = node.self.votes && std::ranges::none_of(spec.nodes, precedes),
          .restore = !setup.restore.empty()                ? mode::now
                     : !setup.restore_if_all_empty.empty() ? mode::if_all_empty
                                                           : mode::none,
          .join = setup.join,
          .force_once = setup.force_once,
          .forces_here = setup.force_at_index.has_value()};
}

status check_joined_schema(const machine_factory& make_machine, std::string_view json) {
  const auto machine = make_machine();
  const auto* own = schema_of(*machine);
  const auto recorded = schema_from_json(json);
  return own != nullptr && recorded ? own->check(*recorded) : status{};
}

status join_or_restore(booted_node& node, const start_mode::directory_context& context) {
  const auto& setup = context.setup;
  const auto& known = context.known;
  const auto& hooks = context.hooks;
  auto& ports = context.ports;
  auto& log = *hooks.log;
  if (auto failed = finish_return(node.storage))
    return failed;
  const auto saved = node.storage.bootstrap();
  const auto founded = saved && saved->phase() == wire::Hello::FOUNDED;
  const restore_step restore = [&](const auto& progress, const auto& before_commit) {
    return restore_from(setup.restore.empty() ? setup.restore_if_all_empty : setup.restore, node, setup,
                        known, hooks, progress, before_commit, context.other_format);
  };
  // It fails, with the remedy for a directory that is not empty.
  if (!setup.restore.empty() && (!saved || saved->phase() != wire::Hello::BLANK) &&
      !(setup.restore_if_empty && founded))
    return restore(nullptr, nullptr);
  join_setup joining{setup.join,
                     node.spec,
                     node.self,
                     node.tls,
                     node.http_port,
                     static_facts(node.spec, node.self, *node.storage.disk),
                     [&](duration time) { return hooks.wait && hooks.wait(time); },
                     [&] { return replay_without_roles(node, setup, known); },
                     [&](member_to_ask later) { node.join_undecided = std::move(later); }};
  if (auto failed = take_value(read_join_token(setup.join_token_file), joining.token)) {
    // A member must restart even if the file was deleted after its join.
    if (!founded)
      return failed;
    log.write(severity::warning, "node", failed->message);
  }
  joining.check_schema = [&](std::string_view json) {
    return check_joined_schema(setup.machine ? setup.machine : find_machine(node.spec.machine)->make, json);
  };
  joining.facts.empty = !founded;
  joining.before_waiting = [&ports] { ports.wait_for_peers(); };
  joining.on_pause = hooks.awaits_peers;
  ports.set_loading(founded && may_run_own_history(setup) && !has_fence(node.storage));
  auto settled = settle_start(node.storage, joining, start_flags_of(node, setup), restore, log);
  ports.resume();
  return take_value(std::move(settled), node.start);
}

class native_start_mode final : public start_mode {
public:
  [[nodiscard]] properties describe() const override { return {.name = "native"}; }

  [[nodiscard]] status load_certificates(booted_node& node) override {
    auto failed = take_value(tls_context_of(node.spec, node.self.name), node.tls);
    node.peer_tls = node.tls;
    node.client_tls = node.spec.tls.clients ? node.tls : nullptr;
    return failed;
  }

  [[nodiscard]] status bind_ports(booted_node& node, node_spec& addresses, node_logger& log) override {
    addresses = with_reachable_binds(node.spec, node.self, log);
    if (auto failed =
            take_value(listening_socket::open(addresses.listen_host, addresses.listen_port, "other nodes"),
                       node.peer_port))
      return failed;
    return take_value(listening_socket::open(addresses.http_host, addresses.http_port, "clients"),
                      node.http_port);
  }

  [[nodiscard]] status prepare_directory(booted_node& node, const directory_context& context) override {
    return join_or_restore(node, context);
  }

  [[nodiscard]] status accept_bootstrap(booted_node& node, const founded_spec& founded) override {
    node.config_warning = founded.warning_in;
    // A node without a state learns the mode only later. Its ports enforce the users anyway.
    if (node.spec.users && !node.spec.named.contains("access") &&
        node.storage.state->get(store_keys::applied) &&
        !stored_rules(node.storage, founded.spec.users).judged())
      return failure{
          errc::bad_config,
          node.spec.tls.is_generated
              ? R"(cluster.security: this node has served without credentials so far. Set it to "tls" to require them, and then review quorate user list, or to "none" to keep anonymous clients. In the container image, that is the variable QUORATE_SECURITY)"
              : R"(cluster.access: the config file has cluster.tls, which means access control, but this cluster is )"
                R"(open. Set cluster.access = "users" to turn it on, and then review quorate user list, since anybody )"
                R"(could create users so far. To keep anonymous clients, set cluster.access = "open")"};
    return check_restore_finished(node.storage);
  }

  void log_exposure(const running_node_setup& setup, node_logger& log) const override {
    const auto& spec = setup.spec;
    if (spec.insecure)
      log.write(severity::warning, "node",
                "may listen beyond loopback without encryption (cluster.insecure): anyone who can reach "
                "these ports can read and write all data");
    else if (spec.tls.ca.empty())
      log.write(severity::info, "node",
                "listening on loopback only, without encryption (quorate cert init creates certificates)");
  }

  void guard_peers(transport_setup& network, const booted_node& node, peer_context context) override {
    if (node.tls)
      network.streams = node.tls->streams(context.access.refusal_recorder("transport"),
                                          std::bind_front(&node_access::identity_of_token, &context.access));
  }

  void accept_peers(transport& network, booted_node& node) override {
    ENSURE(node.peer_port.is_open(), "the port for peers is not bound");
    network.listen(std::move(node.peer_port));
  }
};

}  // namespace

std::unique_ptr<start_mode> native_start() {
  return std::make_unique<native_start_mode>();
}

bool may_run_own_history(const running_node_setup& setup) {
  return setup.join.empty() || setup.join.contains(',');
}

}  // namespace quorate
