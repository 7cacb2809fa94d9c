// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/config_check.hpp"

#include "actors/access.hpp"
#include "actors/ensure.hpp"
#include "actors/wording.hpp"
#include "runtime/recovery/join_access.hpp"
#include "runtime/server/address_checks.hpp"
#include "runtime/server/level_upkeep.hpp"
#include "runtime/server/node_boot.hpp"
#include "runtime/server/node_restore.hpp"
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

status check_file_limit(const cluster_spec& spec, const std::string& name, bool is_etcd_mode) {
  const auto serves_etcd = is_etcd_mode || std::ranges::any_of(spec.nodes, [&](const node_spec& node) {
                             return node.etcd_port != 0 && (name.empty() || node.name == name);
                           });
  const auto budget =
      file_budget::of(raise_file_limit(), spec, journal_sizes(spec).segment_bytes, serves_etcd);
  const auto* failed = std::get_if<failure>(&budget);
  return failed == nullptr ? status{} : failure{errc::bad_config, failed->message};
}

}  // namespace

status check_start_options(const options& opts, const cluster_spec& spec, bool is_etcd_mode,
                           node_logger& log) {
  if (auto failed = check_file_limit(spec, opts.node, is_etcd_mode))
    return failed;
  if (const auto delay = read_level_delay(); !delay)
    return delay.error();
  if (const auto token = read_join_token(opts.join_token_file); std::holds_alternative<failure>(token))
    log.write(severity::warning, "node", std::get<failure>(token).message);
  const auto& source = opts.restore.empty() ? opts.restore_if_empty : opts.restore;
  if (source.empty())
    return std::nullopt;
  if (auto failed = check_restore_syntax(source))
    return failed;
  auto failed = check_restore_access(source, opts.backup_key_file);
  if (!failed || !opts.restore.empty())
    return failed;
  log.write(severity::warning, "node", "--restore-if-empty could not restore: " + failed->message);
  return std::nullopt;
}

std::variant<std::string, failure> check_config(const cluster_spec& spec, const std::string& node,
                                                const etcd_mode::settings* etcd, node_logger& log) {
  for (const auto& warning : spec.warnings)
    log.write(severity::warning, "node", warning);
  if (spec.tls.is_generated)
    return "the configuration is valid; the node creates its certificates";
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
