// SPDX-License-Identifier: BSD-3-Clause
// Makes etcd's database the state of a node that has no cluster yet, in etcd mode or from a backup.
#include "runtime/etcd/node/etcd_database.hpp"
#include "runtime/etcd/node/etcd_module.hpp"
#include "runtime/members/epoch_record.hpp"
#include "runtime/members/founding.hpp"
#include "runtime/members/lineage.hpp"
#include "runtime/ports/auth/authenticator.hpp"
#include "runtime/recovery/backup.hpp"
#include "runtime/recovery/random_number.hpp"
#include "runtime/replica/executor.hpp"
#include "runtime/replica/forced_start.hpp"

namespace quorate {

namespace {

struct import_stopped {};

etcd_files::imported read_etcd_file(const etcd_import_setup& setup, changing_state& to, node_logger& log) {
  constexpr std::chrono::seconds report_every{5};
  const etcd_files::input_file file{setup.file};
  const etcd_files::bolt_reader database{file};
  if (!database.has_checksum() && setup.is_backup)
    throw etcd_files::bad_file{
        "the file is truncated, or was not saved with etcdctl snapshot save: it ends in no checksum"};
  const auto size = std::to_string(file.size() >> 20) + " MiB";
  log.write(severity::info, "node", "importing " + setup.file + " (" + size + ")");
  etcd_files::import_options options{.store = {is_services_machine(setup.spec.machine)},
                                     .requires_users = setup.spec.users,
                                     .has_etcd_users = !setup.is_backup};
  if (setup.is_backup)
    options.history = {};
  options.progress = [&, reported = std::chrono::steady_clock::now()](std::uint64_t bytes) mutable {
    if (setup.may_continue && !setup.may_continue())
      throw import_stopped{};
    if (const auto now = std::chrono::steady_clock::now(); now - reported >= report_every) {
      reported = now;
      const auto text = "imported " + std::to_string(bytes >> 20) + " of at most " + size;
      log.write(severity::info, "node", text);
      if (setup.progress)
        setup.progress(text);
    }
  };
  return etcd_files::import_database(database, to, options);
}

}  // namespace

std::variant<etcd_files::imported, failure>
import_etcd_state(const node_storage& storage, const etcd_import_setup& setup, node_logger& log) {
  if (!is_services_machine(setup.spec.machine) && setup.spec.machine != "key_value")
    return failure{errc::bad_config,
                   setup.file +
                       R"( is an etcd database, so cluster.machine must be "services" or "key_value")"};
  auto begun = storage.state->begin_other();
  if (auto* failed = std::get_if<failure>(&begun))
    return std::move(*failed);
  auto& staged = *std::get<std::shared_ptr<other_state>>(begun);
  etcd_files::imported result;
  try {
    result = read_etcd_file(setup, staged, log);
  } catch (const etcd_files::bad_file& why) {
    return failure{errc::bad_config, setup.file + ": " + why.what()};
  } catch (const import_stopped&) {
    return failure{errc::shutting_down, "stopped during the import"};
  }
  store_batch position;
  position.put(std::string{store_keys::applied},
               encode(applied_point{result.next, epoch_id{0}, cursor{0},
                                    byte_reader{result.digest}.big<std::uint64_t>()}));
  if (auto failed = staged.write(position, result.next))
    return std::move(*failed);
  if (auto failed = storage.state->take_other(result.next))
    return std::move(*failed);
  log.write(severity::info, "node",
            "imported " + std::to_string(result.keys) + " keys at revision " +
                std::to_string(result.revision));
  return result;
}

namespace {

class database_format final : public backup_format {
public:
  [[nodiscard]] bool recognizes(const std::string& file) const override {
    try {
      // Opening a pipe for a look would lose its writer.
      std::error_code ignored;
      return std::filesystem::is_regular_file(file, ignored) &&
             etcd_files::bolt_reader::has_magic(etcd_files::input_file{file});
    } catch (const etcd_files::bad_file&) {
      return false;
    }
  }

  [[nodiscard]] status restore(const restore_request& request) const override;

  [[nodiscard]] std::function<bool(std::string&)> begin_backup(const node_storage& storage,
                                                               std::string_view machine,
                                                               wire::SnapshotHead& head) const override {
    constexpr long running_max = 4;
    return ticket_.use_count() > running_max ? nullptr : begin_etcd_backup(storage, machine, ticket_, head);
  }

private:
  const std::shared_ptr<void> ticket_ = std::make_shared<char>();  ///< each running backup has a copy
};

/// The cluster's settings are those of the node's spec.
status database_format::restore(const restore_request& request) const {
  const auto& [storage, spec, file, origin, log, may_continue, progress, confirm] = request;
  if (auto failed = erase_restored_rows(storage))
    return failed;
  const auto mark = key_prefix_of(lasting_role(founding::kind)) + std::string{restore_begun};
  if (auto failed = storage.journal->commit({{mark, file, std::nullopt, false}}, true))
    return failed;
  const auto result = import_etcd_state(storage, {file, spec, true, may_continue, progress}, log);
  if (const auto* failed = std::get_if<failure>(&result))
    return failure{failed->code, "--restore: " + failed->message};
  if (auto failed = confirm())
    return failed;
  const auto& state = std::get<etcd_files::imported>(result);
  auto first = founding_epoch({{node_id{1}, storage.disk->node(), storage.disk->disk()}}, spec.protocol,
                              spec.protocol_options);
  first.set_level(level_newest);
  first.set_users(spec.users);
  first.set_numbers_from(state.revision);
  wire::Hello cluster;
  auto& list = *cluster.mutable_founding();
  list.set_cluster(spec.name);
  *list.mutable_members() = first.members();
  list.set_protocol(spec.protocol);
  *list.mutable_options() = first.options();
  list.set_machine(spec.machine);
  list.set_users(spec.users);
  set_founding_level(list, level_newest);
  cluster.set_admitted(first.members(0).id());
  *cluster.mutable_epoch() = forced_epoch(first, first.members(0), state.next);
  auto rows =
      rows_by_force(cluster.epoch(), cluster, lineage_id_for(origin, random_number()), wall_clock_ms());
  rows.push_back({mark, mark + '\0', std::nullopt, true});
  return storage.journal->commit(std::move(rows), true);
}

}  // namespace

std::shared_ptr<const backup_format> etcd::make_backup_format() {
  return std::make_shared<database_format>();
}

}  // namespace quorate
