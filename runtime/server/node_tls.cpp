// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/server/node_tls.hpp"

#include "actors/access.hpp"
#include "runtime/base/tls/name_encoding.hpp"

#include <unistd.h>

namespace quorate {

tls_files tls_files_of(const cluster_spec& spec, const std::string& node) {
  const auto with_name = [](std::string path, const std::string& name) {
    constexpr std::string_view placeholder = "{node}";
    for (auto at = path.find(placeholder); at != std::string::npos;
         at = path.find(placeholder, at + name.size()))
      path.replace(at, placeholder.size(), name);
    return path;
  };
  // `quorate cert` escapes names such as "ca.example", whose files could be taken for the CA's.
  const auto own = [&](const std::string& path) {
    const auto escaped = with_name(path, file_stem_of(node));
    return ::access(escaped.c_str(), F_OK) == 0 ? escaped : with_name(path, node);
  };
  tls_files files{own(spec.tls.ca), own(spec.tls.certificate), own(spec.tls.key), own(spec.tls.crl),
                  own(spec.tls.users_ca)};
  files.users_ca_admin = spec.tls.users_ca_admin;
  return files;
}

tls_context::result tls_context_of(const cluster_spec& spec, const std::string& node) {
  if (spec.tls.ca.empty())
    return std::shared_ptr<tls_context>{};
  const auto files = tls_files_of(spec, node);
  auto made = tls_context::load(files, spec.name);
  if (const auto* tls = std::get_if<std::shared_ptr<tls_context>>(&made);
      tls != nullptr && (*tls)->identity() != std::string{node_prefix} + node)
    return failure{errc::bad_config,
                   files.certificate + " is for " + (*tls)->identity() + ", but this node is " + node};
  return made;
}

status check_expiry(const certificate_expiry& expiry, const std::string& owner, node_logger& log) {
  const auto now = std::time(nullptr);
  const auto line = owner + ": " + expiry.warning(now);
  if (expiry.disables_node(now))
    return failure{errc::bad_config, line};
  if (expiry.needs_warning(now))
    log.write(severity::warning, "node", line);
  return std::nullopt;
}

}  // namespace quorate
