// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/etcd/node/etcd_check.hpp"

#include "actors/ensure.hpp"
#include "actors/wording.hpp"
#include "runtime/base/sockets/ip_address.hpp"
#include "runtime/etcd/mode/bootstrap.hpp"
#include "runtime/etcd/node/etcd_ports.hpp"

#include <algorithm>
#include <set>

namespace quorate {

namespace {

/// The hosts that clients are told to dial with TLS, and that they look for in the certificate.
std::set<std::string> advertised_tls_hosts(const etcd_mode::settings& wanted) {
  std::set<std::string> hosts;
  for (const auto& url : wanted.client_urls)
    // The parser has replaced localhost with its address.
    if (url.is_encrypted && !url.host.empty() && !is_wildcard(url.host))
      hosts.insert(url.text.contains("://localhost:") ? "localhost" : url.host);
  return hosts;
}

status load_unexpired(const tls_files& files, std::shared_ptr<tls_context>& tls, node_logger& log) {
  ENSURE(!files.etcd->self_signed, "a certificate is checked that the start has yet to create");
  if (auto failed = take_value(tls_context::load(files, {}), tls))
    return failed;
  for (const auto& expiry : tls->expiries())
    if (auto failed =
            check_expiry(expiry, expiry.role == certificate_role::own ? files.certificate : files.ca, log))
      return failed;
  return std::nullopt;
}

status check_server_certificate(const etcd_mode::settings& wanted, const tls_files& files, node_logger& log) {
  std::shared_ptr<tls_context> tls;
  if (auto failed = load_unexpired(files, tls, log))
    return failed;
  for (const auto& host : advertised_tls_hosts(wanted))
    if (!tls->is_valid_for(host))
      log.write(severity::warning, "node",
                files.certificate + " lacks the advertised host " + host +
                    ", so clients that dial it reject this member; issue a certificate that has it");
  // Only a warning, because a client may have a newer certificate of an intermediate CA.
  if (const auto rejected = check_as_server(files))
    log.write(severity::warning, "node", "clients may reject this member: " + rejected->message);
  return std::nullopt;
}

status check_peer_certificates(const etcd_mode::settings& wanted, const tls_files& files, node_logger& log) {
  std::shared_ptr<tls_context> tls;
  if (auto failed = load_unexpired(files, tls, log))
    return failed;
  if (const auto& rules = *files.etcd;
      !rules.dial_certificate.empty() && rules.dial_certificate != files.certificate) {
    tls_files dialling{{}, rules.dial_certificate, rules.dial_key};
    dialling.etcd = files.etcd;
    if (auto failed = load_unexpired(dialling, tls, log))
      return failed;
  }
  // Members dial only the first URL, and compare only its host.
  const auto url = parse_peer_url(etcd_mode::own_urls_of(wanted).front());
  // Only a warning, because the other members may trust other CAs.
  if (const auto rejected = check_as_own_peer(files, url ? url->host : ""))
    log.write(severity::warning, "node", "members with the same flags reject this one: " + rejected->message);
  return std::nullopt;
}

}  // namespace

std::variant<std::string, failure> check_etcd_settings(const etcd_mode::settings& wanted,
                                                       const node_spec& self, node_logger& log) {
  if (auto failed = check_ports(wanted, self))
    return std::move(*failed);
  std::vector<std::string> paths;
  std::string remark = wanted.client_tls || wanted.peer_tls ? "" : "; it uses no certificates";
  for (const auto& files : {wanted.client_tls, wanted.peer_tls}) {
    if (!files)
      continue;
    const auto& rules = *files->etcd;
    const auto check = rules.is_for_peers ? check_peer_certificates : check_server_certificate;
    if (const auto failed = rules.self_signed ? check_cipher_suites(rules) : check(wanted, *files, log))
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
