// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/etcd/node/etcd_boot.hpp"

#include "actors/fatal_storage_error.hpp"
#include "runtime/encoding/hex.hpp"
#include "runtime/etcd/node/etcd_database.hpp"
#include "runtime/etcd/node/member_folder.hpp"
#include "runtime/members/founding.hpp"
#include "runtime/members/level_schedule.hpp"
#include "runtime/members/listings.hpp"
#include "runtime/members/reserved_disks.hpp"

#include <algorithm>

namespace quorate {

status etcd_boot::plan_and_import(const node_storage& storage, const cluster_spec& spec,
                                  const node_hooks& hooks) {
  const auto earlier = plan_;
  const auto save = [&] {
    const auto key = key_prefix_of(lasting_role(founding::kind)) + std::string{etcd_plan_key};
    return storage.journal->commit({{key, plan_.SerializeAsString(), std::nullopt, false}}, true);
  };
  try {
    plan_ = etcd_mode::plan_bootstrap(*settings_);
  } catch (const etcd_mode::bad_setting& why) {
    return failure{errc::bad_config, why.what()};
  }
  const auto file = etcd_mode::database_in(settings_->data_dir);
  if (plan_.database().empty())
    return earlier.database().empty()
               ? save()
               : failure{errc::bad_config, file + " was removed before the cluster had formed; restore it, "
                                                  "or empty the data directory"};
  if (plan_.database() == earlier.database() && storage.state->get(store_keys::applied))
    plan_.set_snapshot(earlier.snapshot());
  if (auto failed = save(); failed || has_imported())
    return failed;
  const auto result = import_etcd_state(
      storage, {file, spec, false, [&hooks] { return !hooks.wait || hooks.wait({}); }}, *hooks.log);
  if (const auto* failed = std::get_if<failure>(&result))
    return *failed;
  const auto& state = std::get<etcd_files::imported>(result);
  plan_.set_snapshot("revision " + std::to_string(state.revision) + ", " + std::to_string(state.keys) +
                     " keys, hash " + encoding::to_hex(state.digest.substr(0, 16)));
  return save();
}

bool etcd_boot::on_founded(const founded& cluster) const {
  // Until now, etcd could have continued with its own files.
  const migration::member_folder folder{settings_->data_dir, settings_->wal_dir};
  auto failed = folder.seal();
  if (!failed && std::max(cluster.level, stored_level_) > level_schedule::rollback_level)
    failed = folder.forbid_copying();
  const auto reserved = reserved_disk(plan_.snapshot(), disk_->node());
  const auto own = std::ranges::find(cluster.members, cluster.self, &member::id);
  const auto was_absent = own != cluster.members.end() && own->disk == reserved && disk_->disk() != reserved;
  if (!failed && was_absent)
    failed = disk_->save_next_disk(reserved);
  if (failed)
    fatal_storage_error(failed->message);
  return !was_absent;
}

status etcd_boot::prepare(const node_storage& storage, cluster_spec& spec, const node_hooks& hooks) {
  disk_ = storage.disk.get();
  if (auto failed = load_etcd_plan(*storage.journal, *settings_, plan_))
    return failed;
  is_blank_ = storage.bootstrap().value_or(wire::Hello{}).phase() == wire::Hello::BLANK;
  if (auto failed = is_blank_ ? plan_and_import(storage, spec, hooks) : status{})
    return failed;
  if (has_imported() && !storage.state->get(store_keys::applied) &&
      !storage.state->get(store_keys::placeholder))
    return failure{errc::corrupt,
                   "the imported state in " + settings_->data_dir +
                       " is lost; replace this member, or restore the snapshot on every member"};
  const auto record = storage.epoch().value_or(wire::Epoch{});
  stored_level_ = record.level();
  if (const auto* updated = listing_of(record, storage.disk->disk());
      updated != nullptr && !updated->peer_urls().empty())
    *plan_.mutable_peers(0)->mutable_urls() = updated->peer_urls();
  etcd_mode::apply_members(plan_, spec);
  return std::nullopt;
}

std::string etcd_boot::join_request() const {
  return is_blank_ && plan_.joins() ? plan_.peers(0).urls(0) : "";
}

std::string etcd_boot::published_flags() const {
  wire::EtcdMember flags;
  *flags.mutable_peer_urls() = plan_.peers(0).urls();
  for (const auto& url : settings_->client_urls)
    flags.add_client_urls(url.text);
  if (settings_->published_name != settings_->name)
    flags.set_name(settings_->published_name);
  flags.set_quota_bytes(settings_->quota_bytes);
  flags.set_request_bytes_max(settings_->request_bytes_max);
  flags.set_txn_ops_max(settings_->txn_ops_max);
  return flags.SerializeAsString();
}

void etcd_boot::configure(node_setup& node) const {
  node.etcd_member = published_flags();
  node.cluster_token = plan_.token();
  node.imported_snapshot = plan_.snapshot();
  node.exits_on_other_snapshot = plan_.has_served();
  node.on_founded = [this](const founded& cluster) { return on_founded(cluster); };
}

void etcd_boot::configure(etcd::options& gateway, grpc_options& port) const {
  // As in etcd, so that a request just over the limit gets etcd's error and not gRPC's.
  constexpr std::size_t framing_bytes = 512 * 1024;
  gateway.is_etcd_mode = gateway.metrics_open = true;
  gateway.has_encrypted_peers = settings_->peer_listener.is_encrypted;
  gateway.serves_json = settings_->serves_json;
  gateway.own_flags = published_flags();
  gateway.bcrypt_cost = settings_->bcrypt_cost;
  gateway.kept_time = settings_->kept_time;
  gateway.kept_revisions = settings_->kept_revisions;
  port.streams_max = settings_->streams_max;
  port.message_bytes_max = settings_->request_bytes_max + framing_bytes;
}

}  // namespace quorate
