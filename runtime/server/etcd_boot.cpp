// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/server/etcd_boot.hpp"

#include "runtime/encoding/hex.hpp"
#include "runtime/members/founding.hpp"
#include "runtime/members/listings.hpp"
#include "runtime/recovery/etcd_import.hpp"

#include <set>

namespace quorate {

namespace {

/// A key among the bootstrap rows.
constexpr std::string_view etcd_plan_key = "i";

/// As in Go, 0.0.0.0 also takes IPv6 if the machine has it.
std::variant<listening_socket, failure> listen_at(const service_url& url, const std::string& purpose) {
  if (url.host.empty())
    return listening_socket::open_unix(url.socket_path, purpose);
  if (url.host == "0.0.0.0")
    if (auto both = listening_socket::open("::", url.port, purpose);
        std::holds_alternative<listening_socket>(both))
      return both;
  return listening_socket::open(url.host, url.port, purpose);
}

}  // namespace

status etcd_boot::load_certificates(booted_node& node) const {
  const auto load = [](const std::optional<tls_files>& files, std::shared_ptr<tls_context>& out) {
    return files ? take_value(tls_context::load(*files, {}), out) : status{};
  };
  const auto failed = load(settings_->client_tls, node.client_tls);
  return failed ? failed : load(settings_->peer_tls, node.peer_tls);
}

status etcd_boot::bind_ports(booted_node& node) const {
  const auto& self = node.self;
  auto failed = take_value(listen_at(settings_->peer_listener, "other nodes"), node.peer_port);
  if (!failed && self.http_port != 0)
    failed = take_value(listening_socket::open(self.http_host, self.http_port, "clients"), node.http_port);
  // Two URLs may name one socket, as "localhost" and "127.0.0.1" do.
  std::set<std::tuple<std::string, std::string, bool>> bound;
  for (const auto* urls : {&settings_->client_listeners, &settings_->metrics_listeners})
    for (const auto& url : *urls)
      if (!failed && bound.emplace(url.address(), url.socket_path, url.is_encrypted).second) {
        const auto is_api = urls == &settings_->client_listeners;
        auto& added = node.etcd_listeners.emplace_back(etcd_listener{{}, url.is_encrypted, is_api});
        failed = take_value(listen_at(url, is_api ? "etcd clients" : "metrics"), added.socket);
      }
  node.etcd_addresses = joined_urls(settings_->client_listeners);
  return failed;
}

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

status etcd_boot::check_used_directory(const node_storage& storage) const {
  const auto& path = settings_->data_dir;
  if (plan_.peers().empty())
    return failure{errc::bad_config,
                   path + " was not created in etcd mode; start it with node_runtime --config-file"};
  if (const auto stamp = etcd_mode::database_stamp(path); !stamp.empty() && stamp != plan_.database())
    return failure{
        errc::bad_config,
        etcd_mode::database_in(path) +
            " has changed since this node's first start, so the directory holds two versions of the data. "
            "To keep Quorate's, move member/ away. To import etcd's, move everything else away, on every "
            "member"};
  if (has_imported() && !storage.state->get(store_keys::applied) &&
      !storage.state->get(store_keys::placeholder))
    return failure{errc::corrupt,
                   "the imported state in " + path +
                       " is lost; replace this member, or restore the snapshot on every member"};
  return std::nullopt;
}

status etcd_boot::prepare(const node_storage& storage, cluster_spec& spec, const node_hooks& hooks) {
  const auto saved = storage.bootstrap();
  if (!saved || !plan_.ParseFromString(
                    storage.journal->view(lasting_role(founding::kind))->get(etcd_plan_key).value_or("")))
    return failure{errc::corrupt, "the bootstrap record in the journal cannot be read"};
  is_blank_ = saved->phase() == wire::Hello::BLANK;
  if (auto failed = is_blank_ ? plan_and_import(storage, spec, hooks) : check_used_directory(storage))
    return failed;
  const auto record = storage.epoch().value_or(wire::Epoch{});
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
  flags.set_quota_bytes(settings_->quota_bytes);
  flags.set_request_bytes_max(settings_->request_bytes_max);
  flags.set_txn_ops_max(settings_->txn_ops_max);
  return flags.SerializeAsString();
}

void etcd_boot::configure(node_setup& node) const {
  node.etcd_member = published_flags();
  node.cluster_token = plan_.token();
  node.imported_snapshot = plan_.snapshot();
}

void etcd_boot::configure(etcd::options& gateway, grpc_options& port) const {
  // As in etcd, so that a request just over the limit gets etcd's error and not gRPC's.
  constexpr std::size_t framing_bytes = 512 * 1024;
  gateway.is_etcd_mode = gateway.metrics_open = true;
  gateway.has_encrypted_peers = settings_->peer_tls.has_value();
  gateway.serves_json = settings_->serves_json;
  gateway.own_flags = published_flags();
  gateway.bcrypt_cost = settings_->bcrypt_cost;
  gateway.kept_time = settings_->kept_time;
  gateway.kept_revisions = settings_->kept_revisions;
  port.streams_max = settings_->streams_max;
  port.message_bytes_max = settings_->request_bytes_max + framing_bytes;
}

}  // namespace quorate
