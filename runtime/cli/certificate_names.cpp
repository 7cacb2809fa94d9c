// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/cli/certificate_names.hpp"

#include "actors/node_name.hpp"
#include "actors/user_name.hpp"
#include "actors/wording.hpp"
#include "runtime/base/sockets/ip_address.hpp"

#include <set>
#include <sstream>
#include <stdexcept>

namespace quorate::cli {

namespace {

std::string certified_host(const std::string& host, const std::string& node) {
  if (host.contains('*')) {
    const auto domain = host.starts_with("*.") ? host_name(host.substr(2)) : std::nullopt;
    // OpenSSL and curl never match a wildcard that has only one label after it.
    if (!domain || domain->find('.') >= domain->size() - 1)
      throw std::runtime_error{
          "\"" + host + "\" in " + node +
          " is not a valid wildcard: use \"*.\" and at least two labels, as in *.db.example"};
    return "*." + *domain;
  }
  const auto bare = host.starts_with('[') && host.ends_with(']') ? host.substr(1, host.size() - 2) : host;
  const auto known = ip_address(bare) ? ip_address(bare) : host_name(bare);
  if (!known)
    throw std::runtime_error{"\"" + host + "\" in " + node + " is neither an IP address nor a host name"};
  return *known;
}

}  // namespace

std::string certified_name(const std::string& node) {
  return node.substr(0, node.find('@'));
}

std::vector<std::string> certified_hosts(const std::string& node) {
  std::vector<std::string> hosts;
  if (const auto at = node.find('@'); at != std::string::npos) {
    std::stringstream list{node.substr(at + 1) + ","};
    for (std::string host; std::getline(list, host, ',');)
      hosts.push_back(certified_host(host, node));
  }
  return hosts;
}

void check_certificate_names(const certificate_options& wanted, bool with_admin) {
  const auto invalid = [](const std::string& name, std::string_view rule) {
    return std::runtime_error{quorate::quoted(name) + " is not a valid name: use " + std::string{rule}};
  };
  if (wanted.cluster.empty() || wanted.cluster.size() > 32 ||
      wanted.cluster.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789-_") != std::string::npos)
    throw invalid(wanted.cluster, "1 to 32 characters from a-z, 0-9, - and _");
  std::set<std::string> seen;
  if (with_admin)
    seen = {"ca", "crl", "admin"};
  for (const auto& one : wanted.names) {
    const auto is_user = wanted.kind == "user";
    const auto name = is_user ? one : certified_name(one);
    if (is_user && !is_user_name(name))
      throw invalid(name, "1 to 255 bytes of UTF-8 without control characters");
    if (!is_user && !is_node_name(name))
      throw invalid(name, node_name_rule);
    if (!is_user)
      static_cast<void>(certified_hosts(one));
    if (!seen.insert(name).second)
      throw std::runtime_error{"there can be only one certificate for " + name};
  }
}

}  // namespace quorate::cli
