// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/recovery/join.hpp"

#include "runtime/base/sockets/ip_address.hpp"
#include "runtime/members/epoch_record.hpp"
#include "runtime/recovery/join_access.hpp"
#include "runtime/recovery/node_start.hpp"

#include <sstream>

namespace quorate {

member_to_ask members_to_ask(const join_setup& setup, node_logger& log) {
  member_to_ask host;
  std::istringstream list{setup.member};
  std::getline(list, host.at, ',');
  for (std::string at; std::getline(list, at, ',');)
    host.others.push_back(at);
  host.cluster = setup.spec.name;
  stream_factory node_streams = plain_streams;
  if (setup.tls)
    node_streams = setup.tls->streams([&log, at = setup.member.empty() ? "a configured node" : setup.member](
                                          const std::string&, const std::string& why) {
      log.write(severity::warning, "node", "cannot verify the identity of " + at + ": " + why);
    });
  if (setup.tls && setup.spec.tls.clients)
    host.streams = std::move(node_streams);
  else
    host.streams.access = std::make_shared<join_access>(setup.spec, setup.token, std::move(node_streams));
  return host;
}

stream_factory streams_while_waiting(const join_setup& setup) {
  if (!setup.tls || !setup.spec.tls.clients)
    return plain_streams;
  return setup.tls->streams_for_anybody([](const std::string&, const std::string&) {});
}

status join(const node_storage& storage, const join_setup& setup, node_logger& log) {
  const start_flags flags{.automatic = setup.discovered, .join = setup.discovered ? "" : setup.member};
  const auto settled = settle_start(storage, setup, flags, nullptr, log);
  const auto* failed = std::get_if<failure>(&settled);
  return failed == nullptr ? status{} : *failed;
}

std::optional<std::string> welcome_for(disk_id newcomer, const wire::Epoch& record,
                                       const node_storage& storage, const cluster_spec& spec) {
  const auto* seat = find_disk(record, newcomer);
  const auto saved = storage.bootstrap();
  if (seat == nullptr || !saved || saved->phase() != wire::Hello::FOUNDED)
    return std::nullopt;
  wire::Hello out;
  out.set_phase(wire::Hello::FOUNDED);
  *out.mutable_founding() = saved->founding();
  out.set_admitted(seat->id());
  *out.mutable_epoch() = record;
  // The record has no addresses for the initial members.
  for (auto& m : *out.mutable_epoch()->mutable_members())
    if (const auto* known = spec.find(m.name());
        known != nullptr && m.address().empty() && !known->host.empty())
      m.set_address(endpoint(known->host, known->port));
  return out.SerializeAsString();
}

}  // namespace quorate
