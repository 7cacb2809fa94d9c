// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/config_check.hpp"

#include "actors/access.hpp"
#include "actors/ensure.hpp"
#include "actors/wording.hpp"
#include "runtime/command_line.hpp"
#include "runtime/server/address_checks.hpp"
#include "runtime/server/node_boot.hpp"
#include "runtime/server/node_tls.hpp"

#include <algorithm>
#include <filesystem>

namespace quorate {

namespace {

/// The nodes that can run on this machine with its certificates. If there is none, the first node, whose error explains that.
std::vector<std::string> nodes_with_keys_here(const cluster_spec& spec) {
  std::vector<std::string> names;
  const auto first = tls_files_of(spec, spec.nodes.front().name);
  if (first.key == tls_files_of(spec, spec.nodes.back().name).key) {
    // All nodes name the same file, so the certificate tells whose machine this is.
    std::shared_ptr<tls_context> tls;
    if (!take_value(tls_context::load(first, spec.name), tls))
      for (const auto& node : spec.nodes)
        if (tls->identity() == std::string{node_prefix} + node.name)
          names.push_back(node.name);
  } else {
    // A link to a missing file counts, so that it is reported.
    std::error_code ignored;
    for (const auto& node : spec.nodes)
      if (std::filesystem::symlink_status(tls_files_of(spec, node.name).key, ignored).type() !=
          std::filesystem::file_type::not_found)
        names.push_back(node.name);
  }
  if (names.empty())
    names.push_back(spec.nodes.front().name);
  return names;
}

status check_all_nodes(const cluster_spec& spec) {
  for (const auto& node : spec.nodes)
    if (auto failed = check_node(spec, node.name))
      return failed;
  return std::nullopt;
}

status check_certificates(const cluster_spec& spec, const std::string& node, node_logger& log) {
  std::shared_ptr<tls_context> tls;
  if (auto failed = take_value(tls_context_of(spec, node), tls))
    return failed;
  ENSURE(tls != nullptr, "certificates are checked without cluster.tls");
  for (const auto& expiry : tls->expiries())
    if (auto failed = check_expiry(expiry, node, log))
      return failed;
  check_advertised_hosts(spec, *spec.find(node), tls.get(), log);
  return std::nullopt;
}

}  // namespace

std::variant<std::string, failure> check_config(const cluster_spec& spec, const std::string& node,
                                                const etcd_mode::settings* etcd, node_logger& log) {
  for (const auto& warning : spec.warnings)
    log.write(severity::warning, "node", warning);
  if (auto failed = node.empty() ? check_all_nodes(spec) : check_node(spec, node))
    return *failed;
  if (etcd != nullptr)
    return check_etcd_settings(*etcd, spec.nodes.front(), log);
  if (spec.tls.ca.empty())
    return "the configuration is valid; it uses no certificates";
  const auto names = node.empty() ? nodes_with_keys_here(spec) : std::vector{node};
  for (const auto& name : names)
    if (const auto failed = check_certificates(spec, name, log))
      return failure{errc::bad_config, failed->message};
  std::vector<std::string> skipped;
  for (const auto& one : spec.nodes)
    if (node.empty() && std::ranges::count(names, one.name) == 0)
      skipped.push_back(one.name);
  return "the configuration is valid, and so are the certificates of " + listed(names) +
         (skipped.empty() ? "" : "; this machine has no key of " + listed(skipped));
}

}  // namespace quorate
