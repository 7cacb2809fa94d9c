// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/base/tls/certificate_expiry.hpp"

#include "actors/wording.hpp"

#include <array>

namespace quorate {

namespace {

struct role_wording {
  std::string_view label;
  std::string_view subject;
  std::string_view remedy;
};

/// In the order of certificate_role.
constexpr std::array role_wordings{
    role_wording{"node", "the local certificate", "run quorate cert renew"},
    role_wording{"intermediate", "the intermediate CA certificate", "install a certificate with a new chain"},
    role_wording{"ca", "the CA certificate", "rotate the CA, starting with quorate cert authority"},
    role_wording{"users-ca", "the user CA certificate",
                 "update cluster.tls.users-ca, or in etcd mode --trusted-ca-file"}};

}  // namespace

bool certificate_expiry::needs_warning(std::time_t now) const {
  return std::chrono::seconds{ends - now} <= warned_before;
}

bool certificate_expiry::disables_node(std::time_t now) const {
  return ends <= now && role != certificate_role::users_ca;
}

std::string_view certificate_expiry::label() const {
  return role_wordings[static_cast<std::size_t>(role)].label;
}

std::string certificate_expiry::warning(std::time_t now) const {
  const auto& words = role_wordings[static_cast<std::size_t>(role)];
  std::string out{words.subject};
  if (role != certificate_role::own)
    out += " " + quoted(name);
  out += ends <= now ? " has expired, so new connections that depend on it fail"
                     : " expires in " + std::to_string((ends - now) / 3'600) + " hours";
  return out.append(": ")
      .append(words.remedy)
      .append(" (no restart needed). If an installer issued it, renew it there");
}

}  // namespace quorate
