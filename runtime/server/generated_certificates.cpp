// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/server/generated_certificates.hpp"

#include "runtime/base/tls/certificates.hpp"
#include "runtime/storage/durable_files.hpp"
#include "runtime/storage/volume_check.hpp"

namespace quorate {

namespace {

/// Nobody is there to renew them.
constexpr std::chrono::days generated_lifetime{3'650};

/// The folder gets its name only when it is complete.
status create_certificates(const std::filesystem::path& folder, const cluster_spec& spec,
                           const std::vector<std::string>& hosts) {
  const durable_files files{system_calls::real()};
  const auto next = std::filesystem::path{folder} += ".new";
  const auto& node = spec.nodes.front().name;
  const std::string ca = next / "ca";
  const auto issue = [&](const std::string& kind, const std::string& name,
                         const std::vector<std::string>& names) {
    return issue_certificate(ca, next / name,
                             {"spiffe://" + spec.name + "/" + kind + "/" + name, names, generated_lifetime});
  };
  std::error_code ignored;
  std::filesystem::remove_all(next, ignored);
  return files.make_directories(next)
      .or_else([&] { return make_authority(ca, spec.name); })
      .or_else([&] { return begin_revocations(ca); })
      .or_else([&] { return issue("node", node, hosts); })
      .or_else([&] { return issue("user", "admin", {}); })
      .or_else([&]() -> status {
        if (files.calls().rename(next, folder) != 0)
          return durable_files::cannot(folder, "created");
        return files.sync_directory(folder.parent_path());
      });
}

}  // namespace

status provide_certificates(cluster_spec& spec, const std::filesystem::path& data_dir) {
  std::error_code ignored;
  auto folder = (std::filesystem::absolute(data_dir, ignored) / "").lexically_normal().parent_path();
  folder += "-certs";
  const std::string own = folder / spec.nodes.front().name;
  spec.tls.ca = folder / "ca.pem";
  spec.tls.certificate = own + ".pem";
  spec.tls.key = own + ".key";
  std::vector<std::string> hosts{"127.0.0.1", "localhost"};
  for (const auto& host : spec.allowed_hosts)
    if (host != "*" && !std::ranges::contains(hosts, host))
      hosts.push_back(host);
  if (!std::filesystem::exists(folder, ignored))
    return check_volume(data_dir).or_else([&] { return create_certificates(folder, spec, hosts); });
  const auto named = read_request(spec.tls.certificate).hosts;
  std::erase_if(hosts, [&](const std::string& host) { return std::ranges::contains(named, host); });
  return hosts.empty() ? status{} : renew_with_hosts(folder / "ca", own, hosts);
}

}  // namespace quorate
