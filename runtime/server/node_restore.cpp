// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/server/node_restore.hpp"

#include "runtime/backup/cluster_snapshot.hpp"
#include "runtime/backup/encryption.hpp"
#include "runtime/backup/s3_settings.hpp"
#include "runtime/server/node_modules.hpp"
#include "runtime/server/restored_effects.hpp"
#include "runtime/storage/durable_files.hpp"

#include <sys/eventfd.h>

#include <future>

namespace quorate {

namespace {

constexpr std::chrono::milliseconds restore_polled_every{50};
constexpr std::chrono::seconds restore_logged_every{5};
/// After this the node exits. Its next start asks the peers again, which may have a cluster by then.
constexpr std::chrono::minutes restore_outage_max{5};

bool restore_may_continue(const node_hooks& hooks) {
  return !hooks.wait || hooks.wait({});
}

/// Reads on another thread, because only the starting one can notice a request to stop.
status read_until_stopped(backups::snapshot_reading reading, const snapshot_sink& sink,
                          const node_hooks& hooks, const std::function<void(const std::string&)>& progress) {
  const file_descriptor cancel{system_calls::real(), ::eventfd(0, EFD_CLOEXEC)};
  if (!cancel.is_open())
    return durable_files::cannot(reading.source, "read");
  std::mutex mutex;
  std::string latest = "restoring a backup";
  reading.options = {.cancel_descriptor = cancel.get(), .outage_max = restore_outage_max};
  reading.warn = [&](const std::string& text) { hooks.log->write(severity::warning, "node", text); };
  reading.progress = [&](const std::string& text) {
    const std::lock_guard lock{mutex};
    latest = "restoring a backup: " + text;
  };
  auto result = std::async(std::launch::async, [&] { return backups::read_cluster_snapshot(reading, sink); });
  std::chrono::steady_clock::time_point log_at;
  while (result.wait_for(restore_polled_every) != std::future_status::ready) {
    if (!restore_may_continue(hooks)) {
      ::eventfd_write(cancel.get(), 1);
      return failure{errc::shutting_down, "stopped during the restore"};
    }
    const std::lock_guard lock{mutex};
    if (progress)
      progress(latest);
    if (const auto now = std::chrono::steady_clock::now(); now >= log_at) {
      log_at = now + restore_logged_every;
      hooks.log->write(severity::info, "node", latest);
    }
  }
  return result.get();
}

}  // namespace

status restore_from(const std::string& source, const booted_node& node, const running_node_setup& setup,
                    const known_names& known, const node_hooks& hooks,
                    const std::function<void(const std::string&)>& progress,
                    const std::function<status()>& before_commit, const backup_format* other_format) {
  const auto origin = setup.restore.empty() ? automatic_restore : manual_restore;
  const auto confirm = [&]() -> status {
    const auto refusal = before_commit ? before_commit() : std::nullopt;
    return refusal ? erase_unfinished_restore(node.storage).value_or(*refusal) : status{};
  };
  if (const auto saved = node.storage.bootstrap(); saved && saved->phase() == wire::Hello::BLANK &&
                                                   other_format != nullptr &&
                                                   other_format->recognizes(source))
    return other_format->restore({node.storage, node.spec, source, origin, *hooks.log,
                                  [&] { return restore_may_continue(hooks); }, progress, confirm});
  const auto read = [&](const snapshot_sink& sink) {
    return read_until_stopped({source, setup.backup_key_file}, sink, hooks, progress);
  };
  return restore_snapshot(node.storage, node.spec.name, source, read, known, *hooks.log, confirm, origin,
                          restored_effects({}, setup.restore_paused), setup.restore_without_keyspaces);
}

status check_restore_syntax(const std::string& source) try {
  if (backups::is_s3_url(source))
    backups::check_s3_url(source);
  else if (std::error_code ignored; source.contains("://") && !std::filesystem::exists(source, ignored))
    return failure{errc::bad_config,
                   "the source of a restore must be a file, a directory or s3://BUCKET/PREFIX"};
  return std::nullopt;
} catch (const std::exception& e) {
  return failure{errc::bad_config, e.what()};
}

status check_restore_access(const std::string& source, const std::string& key_file) try {
  std::error_code ignored;
  if (backups::is_s3_url(source))
    static_cast<void>(backups::read_s3_settings(source));
  else if (!std::filesystem::exists(source, ignored))
    return failure{errc::bad_config, source + " cannot be opened"};
  // A single snapshot file needs no key.
  if (!std::filesystem::is_regular_file(source, ignored))
    static_cast<void>(backups::backup_key::read(key_file));
  return std::nullopt;
} catch (const std::exception& e) {
  return failure{errc::bad_config, e.what()};
}

}  // namespace quorate
