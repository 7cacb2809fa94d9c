// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/etcd_command.hpp"

#include "runtime/edges/etcd/options.hpp"
#include "runtime/etcd_mode/bootstrap.hpp"
#include "runtime/etcd_mode/node_spec.hpp"
#include "runtime/recovery/offline.hpp"
#include "runtime/server/version_report.hpp"
#include "runtime/setup/registered_names.hpp"
#include "runtime/storage/data_directory.hpp"
#include "runtime/storage/file_owner.hpp"

#include <unistd.h>

namespace quorate {

namespace {

/// As in etcd, a used directory decides who the member is, for example after the host was renamed.
status take_stored_name(etcd_mode::settings& resolved) {
  const auto opened = data_directory::open_any(resolved.data_dir);
  if (const auto* failed = std::get_if<failure>(&opened))
    return *failed;
  const auto& stored = std::get<std::unique_ptr<data_directory>>(opened)->node();
  if (std::exchange(resolved.name, stored) != stored)
    resolved.warnings.push_back("--name is ignored: this data directory belongs to the member " + stored);
  return std::nullopt;
}

/// The flag often stays on the command line, and must not throw out members that have joined since. A start without it
/// arms it again.
status force_new_cluster_once(const etcd_mode::settings& resolved, bool is_used,
                              std::vector<std::string>& warnings) {
  const durable_files files{system_calls::real()};
  const auto mark = std::filesystem::path{resolved.data_dir} / "force-new-cluster.done";
  std::error_code ignored;
  const auto is_done = std::filesystem::exists(mark, ignored);
  if (!resolved.forces_new_cluster)
    return is_done ? files.remove(mark) : status{};
  if (is_done) {
    warnings.push_back("--force-new-cluster has already taken effect; to force again, delete " +
                       mark.string());
    return std::nullopt;
  }
  const auto found = is_used ? summarize_data(resolved.data_dir) : data_summary{};
  if (const auto* failed = std::get_if<failure>(&found))
    return *failed;
  static_cast<void>(create_files_as_owner_of(resolved.data_dir));
  if (const auto& summary = std::get<data_summary>(found);
      !summary.members.empty() && summary.members != std::vector{summary.node}) {
    if (auto failed = force_confirmed_epoch(resolved.data_dir, summary.cluster))
      return failed;
    warnings.push_back("--force-new-cluster: this is now the only member; writes beyond index " +
                       std::to_string(summary.index) + " are lost");
  }
  const auto failed = files.make_directories(resolved.data_dir);
  return failed ? failed : files.replace(mark, "");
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
    static_cast<void>(etcd_mode::spec_of(flags, resolved, registered_names()));
    return help_text{etcd_mode::describe(flags, resolved)};
  }
  std::error_code ignored;
  const auto is_used =
      std::filesystem::exists(std::filesystem::path{resolved.data_dir} / "identity", ignored);
  if (!is_used)
    static_cast<void>(etcd_mode::plan_bootstrap(resolved));
  else if (auto failed = take_stored_name(resolved))
    return std::move(*failed);
  auto spec = etcd_mode::spec_of(flags, resolved, registered_names());
  if (auto failed = force_new_cluster_once(resolved, is_used, spec.warnings))
    return std::move(*failed);
  if (resolved.logs_to_stdout)
    ::dup2(STDOUT_FILENO, STDERR_FILENO);
  options process{.config_file = {},
                  .node = resolved.name,
                  .data_dir = resolved.data_dir,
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
