// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/etcd/node/peer_gate.hpp"

#include "actors/wording.hpp"
#include "runtime/base/sockets/ip_address.hpp"
#include "runtime/etcd/api/members_view.hpp"
#include "runtime/etcd/mode/settings.hpp"
#include "runtime/members/epoch_lookup.hpp"
#include "runtime/members/lineage.hpp"
#include "runtime/members/listings.hpp"

#include <algorithm>

namespace quorate {

peer_gate::peer_gate(const cluster_spec& spec, const etcd_mode::Bootstrap& plan,
                     std::function<void(const wire::Change&)> propose)
    : propose_(std::move(propose)) {
  for (const auto& node : spec.nodes)
    if (!node.host.empty())
      hosts_[node.name].insert(node.host);
  for (const auto& peer : plan.peers())
    urls_[peer.name()] = peer.urls(0);
}

void peer_gate::update(const wire::Epoch& record) {
  const std::lock_guard lock{mutex_};
  record_ = record;
  for (const auto& nodes : {members_of(record), observers_of(record)})
    for (const auto& node : nodes) {
      const auto* listing = listing_of(record, node.disk);
      for (const auto& address : {node.address, listing != nullptr ? listing->address() : ""})
        if (const auto place = split_endpoint(address))
          hosts_[node.name].insert(place->first);
      const auto urls = listing != nullptr ? listing->peer_urls() : etcd::flags_of(to_wire(node)).peer_urls();
      if (!urls.empty())
        urls_[node.name] = urls[0];
    }
  if (!record.members().empty())
    std::erase_if(urls_, [&](const auto& one) {
      return member_named(record, one.first) == nullptr && observer_named(record, one.first) == nullptr;
    });
}

bool peer_gate::dials_with_tls(const std::string& name, std::uint64_t attempt, bool listens_with_tls) {
  const std::lock_guard lock{mutex_};
  const auto url = urls_.contains(name) ? parse_peer_url(urls_.at(name)) : std::nullopt;
  // An http URL may be out of date. Every third attempt meets both of the addresses that take turns.
  return url ? url->is_encrypted || (listens_with_tls && attempt % 3 == 1) : listens_with_tls;
}

bool peer_gate::have_forked(const std::string& ours, const std::string& theirs) {
  wire::History own;
  wire::History other;
  return own.ParseFromString(ours) && other.ParseFromString(theirs) && own.lineage().bootstrap() != 0 &&
         other.lineage().bootstrap() != 0 && history_key(own.lineage()) != history_key(other.lineage());
}

void peer_gate::close() {
  const std::lock_guard lock{mutex_};
  propose_ = [](const wire::Change&) {};
}

std::string peer_gate::check(const visitor& peer) {
  const std::lock_guard lock{mutex_};
  if (!peer.join_url.empty() && peer.later_address.empty() && find_disk(record_, peer.disk) == nullptr)
    return check_invitation(peer);
  if (peer.principal.empty())
    return {};
  if (const auto place = split_endpoint(peer.later_address);
      place && is_peer_for_host(peer.principal, place->first))
    return {};
  const auto known = hosts_.find(peer.name);
  if (known == hosts_.end())
    return "it is not a member; add it with etcdctl member add, and start it with "
           "--initial-cluster-state=existing";
  const std::vector<std::string> hosts{known->second.begin(), known->second.end()};
  if (std::ranges::any_of(hosts,
                          [&](const std::string& host) { return is_peer_for_host(peer.principal, host); }))
    return {};
  return "its certificate is not valid for the host of its peer URL, " + listed(hosts);
}

std::string peer_gate::check_invitation(const visitor& peer) const {
  const auto url = parse_peer_url(peer.join_url);
  if (!url || !etcd_mode::is_member_name(peer.name))
    return "the name or the peer URL is invalid";
  if (!peer.principal.empty() && !is_peer_for_host(peer.principal, url->host))
    return "the peer certificate is not valid for " + url->host;
  if (record_.members().empty())
    return "this node has no cluster yet";
  if (member_named(record_, peer.name) != nullptr || observer_named(record_, peer.name) != nullptr)
    return "the member " + peer.name +
           " has another data directory. If that is lost, run etcdctl member remove and member add; if a "
           "keyspace prevents the removal, use quorate member remove --force. If that member was renamed, "
           "choose another --name";
  const auto invitation = std::ranges::find_if(record_.listings(), [&](const wire::Listing& one) {
    return one.disk() == 0 &&
           (one.address() == url->address() || std::ranges::count(one.peer_urls(), url->text) > 0);
  });
  if (invitation == record_.listings().end())
    return "no member was added with the peer URL " + url->text + "; run etcdctl member add";
  wire::Change change;
  change.set_kind(wire::Change::ACCEPT);
  change.mutable_listing()->set_id(invitation->id());
  *change.mutable_node()->mutable_node() = to_wire({node_id{}, peer.name, peer.disk});
  propose_(change);
  return "the admission is in progress";
}

}  // namespace quorate
