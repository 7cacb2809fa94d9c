// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/etcd/node/etcd_command.hpp"

#include "runtime/base/supervision/self_restart.hpp"
#include "runtime/etcd/api/options.hpp"
#include "runtime/etcd/mode/bootstrap.hpp"
#include "runtime/etcd/mode/node_spec.hpp"
#include "runtime/etcd/node/etcd_boot.hpp"
#include "runtime/node/setup/registered_names.hpp"
#include "runtime/server/version_report.hpp"
#include "runtime/storage/data_directory.hpp"

#include <unistd.h>

namespace quorate {

namespace {

/// As in etcd, a used directory decides who the member is, for example after the host was renamed.
status take_stored_name(etcd_mode::settings& resolved) {
  const auto opened = data_directory::open_any(resolved.data_dir);
  if (const auto* failed = std::get_if<failure>(&opened))
    return *failed;
  resolved.name = std::get<std::unique_ptr<data_directory>>(opened)->node();
  return std::nullopt;
}

/// Opens nothing in the data directory, which a running member may hold.
etcd_start start_for_check(const etcd_mode::flag_values& flags, etcd_mode::settings resolved) {
  std::error_code ignored;
  const std::filesystem::path root = resolved.data_dir;
  const auto member = root / "member";
  // A used directory has its own list of members.
  if ((!std::filesystem::exists(member, ignored) || std::filesystem::is_empty(member, ignored)) &&
      !std::filesystem::exists(root / "identity", ignored))
    // Peers dial the URL in --initial-cluster, which may have a name where the advertised one has an address.
    resolved.initial_peer_urls = etcd_mode::plan_bootstrap(resolved).peers(0).urls(0);
  auto spec = etcd_mode::spec_of(flags, resolved, registered_names());
  options process;
  process.node = resolved.name;
  process.only_checks = true;
  return {std::move(process), std::move(spec), std::make_shared<etcd_mode::settings>(std::move(resolved))};
}

std::variant<etcd_start, help_text, failure> start_from(const etcd_mode::flag_values& flags) {
  if (flags.is_on("help"))
    return help_text{etcd_mode::help_page()};
  // Installers read the first line.
  if (flags.is_on("version"))
    return help_text{"etcd Version: " + std::string{etcd::server_version} +
                     "\nServed by Quorate: " + version_report()};
  auto resolved = etcd_mode::settings_of(flags);
  if (flags.is_on("print-config")) {
    if (flags.is_on("check-config"))
      return failure{errc::bad_config, "give either --check-config or --print-config"};
    static_cast<void>(etcd_mode::spec_of(flags, resolved, registered_names()));
    return help_text{etcd_mode::describe(flags, resolved)};
  }
  if (flags.is_on("check-config"))
    return start_for_check(flags, std::move(resolved));
  if (auto failed = upgrade_etcd_directory(resolved))
    return std::move(*failed);
  const auto directory = data_directory::within_etcds(resolved.data_dir);
  std::error_code ignored;
  const auto is_used = std::filesystem::exists(directory / "identity", ignored);
  if (!is_used)
    static_cast<void>(etcd_mode::plan_bootstrap(resolved));
  else if (auto failed = take_stored_name(resolved))
    return std::move(*failed);
  auto spec = etcd_mode::spec_of(flags, resolved, registered_names());
  // A restart after damage is not the operator's request.
  if (auto failed = is_used && self_restarts() + crash_restarts() == 0
                        ? force_new_cluster(resolved, spec.warnings)
                        : status{})
    return std::move(*failed);
  if (resolved.logs_to_stdout)
    ::dup2(STDOUT_FILENO, STDERR_FILENO);
  options process{.config_file = {},
                  .node = resolved.name,
                  .data_dir = directory.string(),
                  .level = resolved.level,
                  .log = resolved.log};
  return etcd_start{std::move(process), std::move(spec),
                    std::make_shared<etcd_mode::settings>(std::move(resolved))};
}

}  // namespace

std::optional<std::vector<std::string>> etcd_arguments(std::span<const char* const> argv) {
  if (argv.size() > 1 && std::string_view{argv[1]} == "etcd")
    return std::vector<std::string>(argv.begin() + 2, argv.end());
  if (!argv.empty() && std::filesystem::path{argv[0]}.filename() == "etcd")
    return std::vector<std::string>(argv.begin() + 1, argv.end());
  return std::nullopt;
}

std::variant<etcd_start, help_text, failure> prepare_etcd_start(std::span<const std::string> arguments) {
  std::vector<std::string> environment;
  for (auto** entry = environ; *entry != nullptr; ++entry)
    environment.emplace_back(*entry);
  try {
    return start_from({arguments, environment});
  } catch (const etcd_mode::bad_setting& why) {
    return failure{errc::bad_config, why.what()};
  }
}

}  // namespace quorate
