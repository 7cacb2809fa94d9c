// SPDX-License-Identifier: BSD-3-Clause
#include "etcd/node/etcd_check.hpp"

#include "actors/ensure.hpp"
#include "actors/wording.hpp"
#include "etcd/mode/bootstrap.hpp"
#include "etcd/node/etcd_ports.hpp"
#include "runtime/sockets/ip_address.hpp"

#include <algorithm>
#include <set>

namespace quorate {

namespace {

/// The hosts that peers, or else clients, are told to dial with TLS.
std::set<std::string> advertised_tls_hosts(const etcd_mode::settings& wanted, bool for_peers) {
  std::set<std::string> hosts;
  const auto add = [&](const std::optional<service_url>& url) {
    if (url && url->is_encrypted && !url->host.empty() && !is_wildcard(url->host))
      hosts.insert(url->host);
  };
  if (for_peers)
    std::ranges::for_each(etcd_mode::own_urls_of(wanted), add, parse_peer_url);
  else
    std::ranges::for_each(wanted.client_urls, add);
  return hosts;
}

status check_given_certificate(const etcd_mode::settings& wanted, const tls_files& files, node_logger& log) {
  ENSURE(!files.etcd->self_signed, "a certificate is checked that the start has yet to create");
  std::shared_ptr<tls_context> tls;
  if (auto failed = take_value(tls_context::load(files, {}), tls))
    return failed;
  if (auto failed = check_expiries(*tls, files.certificate, log))
    return failed;
  const auto for_peers = files.etcd->is_for_peers;
  for (const auto& host : advertised_tls_hosts(wanted, for_peers))
    if (!tls->is_valid_for(host))
      log.write(severity::warning, "node",
                files.certificate + " lacks the advertised host " + host + ", so " +
                    (for_peers ? "peers" : "clients") +
                    " that dial it reject this member; issue a certificate that has it");
  // Only a warning, because the other members may trust other CAs.
  if (const auto rejected = for_peers ? check_as_own_peer(files) : status{})
    log.write(severity::warning, "node", "members with the same flags reject this one: " + rejected->message);
  return std::nullopt;
}

}  // namespace

std::variant<std::string, failure> check_etcd_settings(const etcd_mode::settings& wanted, node_logger& log) {
  if (auto failed = check_peer_ports(wanted))
    return std::move(*failed);
  std::vector<std::string> paths;
  std::string remark = wanted.client_tls || wanted.peer_tls ? "" : "; it uses no certificates";
  for (const auto& files : {wanted.client_tls, wanted.peer_tls}) {
    if (!files)
      continue;
    const auto& rules = *files->etcd;
    if (const auto failed =
            rules.self_signed ? check_cipher_suites(rules) : check_given_certificate(wanted, *files, log))
      return failure{errc::bad_config, failed->message};
    if (rules.self_signed)
      remark = "; self-signed certificates were skipped, since the start creates them";
    else if (std::ranges::count(paths, files->certificate) == 0)
      paths.push_back(files->certificate);
  }
  const auto checked = paths.empty() ? "" : ", and so are the certificates in " + listed(paths);
  return "the configuration is valid" + checked + remark;
}

}  // namespace quorate
