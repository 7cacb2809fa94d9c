// SPDX-License-Identifier: BSD-3-Clause
// Chooses a node's modules, and starts it from etcd's flags if it has those.
#include "runtime/etcd/node/etcd_module.hpp"
#include "runtime/base/sockets/ip_address.hpp"
#include "runtime/etcd/node/etcd_boot.hpp"
#include "runtime/etcd/node/etcd_ports.hpp"
#include "runtime/etcd/node/peer_gate.hpp"
#include "runtime/recovery/backup.hpp"
#include "runtime/recovery/history_watch.hpp"
#include "runtime/server/node_access.hpp"
#include "runtime/transport/transport.hpp"

#include <algorithm>

namespace quorate::etcd {

namespace {

/// The flags decide whether the node bootstraps or joins, and it is admitted through the peer port. So it needs no HTTP port.
class flag_start final : public start_mode {
public:
  explicit flag_start(std::shared_ptr<const etcd_mode::settings> settings)
      : boot_(std::make_shared<etcd_boot>(std::move(settings))) {}

  [[nodiscard]] properties describe() const override {
    return {.name = "etcd",
            .shares_directory = true,
            .knows_node_id = false,
            .requires_certificates = boot_->settings().requires_certificates()};
  }

  [[nodiscard]] status load_certificates(booted_node& node) override {
    node.etcd = boot_;
    return load_etcd_certificates(node, boot_->settings());
  }

  [[nodiscard]] status bind_ports(booted_node& node, node_spec& /*addresses*/,
                                  node_logger& /*log*/) override {
    return bind_peer_and_http_ports(node, boot_->settings());
  }

  [[nodiscard]] status prepare_directory(booted_node& node, const directory_context& context) override {
    return boot_->prepare(node.storage, node.spec, context.hooks);
  }

  [[nodiscard]] status accept_bootstrap(booted_node& node, const founded_spec& /*founded*/) override {
    return boot_->has_imported() ? status{} : check_restore_finished(node.storage);
  }

  void configure_access(node_access& access) const override {
    const auto& flags = boot_->settings();
    access.control()->renewer().set_login_lifetime(flags.token_lifetime, flags.has_jwt);
    access.control()->use_etcd_certificates();
  }

  void guard_peers(transport_setup& network, const booted_node& node, peer_context context) override;

  void configure_roles(node_setup& roles) const override { boot_->configure(roles); }

  [[nodiscard]] shown_certificates certificates_shown(const booted_node& node) const override {
    return {std::ranges::any_of(node.peer_listeners, &etcd_listener::is_encrypted),
            node.http_port.is_open() ||
                std::ranges::any_of(node.etcd_listeners, &etcd_listener::is_encrypted),
            false};
  }

  void accept_peers(transport& network, booted_node& node) override {
    for (auto& port : node.peer_listeners) {
      ENSURE(!port.is_encrypted || peer_tls_streams_, "an https peer URL has no certificate");
      network.accept_on(std::move(port.socket), port.is_encrypted ? peer_tls_streams_ : plain_streams);
    }
  }

  void set_members(const wire::Epoch& record) override {
    ENSURE(gate_ != nullptr, "the roles run before the peers are guarded");
    gate_->update(record);
  }

  void stop() override {
    if (gate_)
      gate_->close();
  }

private:
  /// While this node joins: the peer's entry in --initial-cluster, where a renamed member has its new name.
  [[nodiscard]] const node_spec* join_contact(const std::string& history) const;
  /// Returns why the peer is refused, or an empty string.
  [[nodiscard]] std::string check_peer(const peer_hello& hello, const std::string& principal);

  const std::shared_ptr<etcd_boot> boot_;
  // `guard_peers` sets the rest.
  const booted_node* node_ = nullptr;
  history_watch* history_ = nullptr;
  std::function<bool()> is_founded_;
  std::unique_ptr<peer_gate> gate_;
  stream_factory peer_tls_streams_;
};

void flag_start::guard_peers(transport_setup& network, const booted_node& node, peer_context context) {
  node_ = &node;
  history_ = &context.history;
  is_founded_ = std::move(context.is_founded);
  // A node repeats its request until it is admitted.
  gate_ = std::make_unique<peer_gate>(
      node.spec, boot_->plan(), [propose = std::move(context.propose)](const wire::Change& change) {
        propose({.what = cluster_wish::kind::listing, .listing_change = change.SerializeAsString()});
      });
  gate_->update(node.members_at_join);
  gate_->update(node.storage.epoch().value_or(node.members_at_join));
  network.check_peer = std::bind_front(&flag_start::check_peer, this);
  network.id_if_renamed = [this](const std::string& history) {
    const auto* contact = join_contact(history);
    return contact != nullptr ? std::optional{contact->id} : std::nullopt;
  };
  network.join = boot_->join_request();
  network.serves_clients = false;
  network.opens_port = false;
  if (!node.peer_tls)
    return;
  peer_tls_streams_ = node.peer_tls->streams(context.access.refusal_recorder("transport"));
  const auto listens_with_tls = std::ranges::any_of(node.peer_listeners, &etcd_listener::is_encrypted);
  network.streams_to = [this, listens_with_tls](const std::string& name, std::uint64_t attempt) {
    return gate_->dials_with_tls(name, attempt, listens_with_tls) ? peer_tls_streams_ : plain_streams;
  };
}

std::string flag_start::check_peer(const peer_hello& hello, const std::string& principal) {
  if (peer_gate::have_forked(history_->describe(hello.disk), hello.history)) {
    history_->note_rival(hello.name, hello.history);
    return "a restore, a new bootstrap or --force-new-cluster has separated it from this member. Stop the "
           "side that is not to be kept";
  }
  // With a majority, this node learns of new members from those that it knows.
  const auto ahead = history_->hears_majority() ? std::nullopt : history_->standing_if_ahead(hello.history);
  const auto* contact = join_contact(hello.history);
  return gate_->check({contact != nullptr ? contact->name : hello.name, hello.disk, principal,
                       hello.refused ? "" : hello.join, ahead ? ahead->address() : ""});
}

const node_spec* flag_start::join_contact(const std::string& history) const {
  wire::History theirs;
  if (boot_->join_request().empty() || is_founded_() || !theirs.ParseFromString(history))
    return nullptr;
  for (const auto& node : node_->spec.nodes)
    if (node.id != node_->self.id && endpoint(node.host, node.port) == theirs.standing().address())
      return &node;
  return nullptr;
}

}  // namespace

node_modules modules_of(const running_node_setup& setup) {
  node_modules modules{.mode = setup.etcd ? std::make_unique<flag_start>(setup.etcd) : native_start(),
                       .other_format = make_backup_format()};
  if (const auto* self = setup.spec.find(setup.node); setup.etcd || (self != nullptr && self->etcd_port != 0))
    modules.ports.push_back(make_client_port());
  return modules;
}

}  // namespace quorate::etcd
