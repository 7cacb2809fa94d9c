// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/recovery/join.hpp"

#include "actors/limits.hpp"
#include "actors/wording.hpp"
#include "runtime/members/epoch_record.hpp"
#include "runtime/members/founding.hpp"
#include "runtime/recovery/joining.hpp"
#include "runtime/recovery/node_return.hpp"
#include "runtime/recovery/waiting_room.hpp"
#include "runtime/replica/forced_start.hpp"
#include "runtime/shards/map_claims.hpp"
#include "runtime/sockets/ip_address.hpp"

#include <sstream>

namespace quorate {

namespace {

/// A node that cannot return starts as it is. It is then fenced, and can still save its replicas.
status stay_in_earlier_history(const std::string& why, node_logger& log) {
  log.write(severity::error, "node",
            "--join: this node cannot return to the recovered cluster: " + why +
                ". Keep its data directory; quorate keyspace backup --local and quorate keyspace recover can "
                "read its shard replicas");
  return std::nullopt;
}

/// `joined` is the cluster's response to a request for the ID that the node has in `saved`.
status complete_return(const node_storage& storage, const join_setup& setup, const wire::Hello& saved,
                       const std::variant<wire::Hello, failure>& joined, node_logger& log) {
  if (const auto* failed = std::get_if<failure>(&joined))
    return failed->code == errc::bad_config ? stay_in_earlier_history(failed->message, log) : *failed;
  const auto& welcome = std::get<wire::Hello>(joined);
  const auto id = founding::number_in(saved, setup.self.name);
  if (!is_later_history(welcome.founding(), saved.founding()) || node_id{welcome.admitted()} != id ||
      is_member(welcome.epoch(), id))
    return stay_in_earlier_history("the cluster knows its disk under another ID, or as a member", log);
  if (auto failed = setup.replay ? setup.replay() : std::nullopt)
    return failed;
  return return_to_history(storage, welcome, saved.founding().machine(), log);
}

}  // namespace

member_to_ask members_to_ask(const join_setup& setup, node_logger& log) {
  member_to_ask host;
  std::istringstream list{setup.member};
  std::getline(list, host.at, ',');
  for (std::string at; std::getline(list, at, ',');)
    host.others.push_back(at);
  host.cluster = setup.spec.name;
  if (setup.tls && setup.spec.tls.clients)
    host.streams = setup.tls->streams([&log, at = setup.member](const std::string&, const std::string& why) {
      log.write(severity::warning, "node", "cannot verify the identity of " + at + ": " + why);
    });
  return host;
}

stream_factory streams_while_waiting(const join_setup& setup) {
  if (!setup.tls || !setup.spec.tls.clients)
    return plain_streams;
  return setup.tls->streams_for_anybody([](const std::string&, const std::string&) {});
}

status join(const node_storage& storage, const join_setup& setup, node_logger& log) {
  const auto& at = setup.member;
  const auto& spec = setup.spec;
  const auto& self = setup.self;
  const auto& disk = storage.disk;
  auto host = members_to_ask(setup, log);
  const auto saved = storage.bootstrap();
  if (!saved || saved->phase() == wire::Hello::CONFIRMED)
    return std::nullopt;  // the rows are unreadable, which is reported later, or a bootstrap is under way
  member own{{}, self.name, disk->disk(), address_of(self), client_address_of(self)};
  own.purpose = purpose_of(self);
  const auto save = [&](const wire::Hello& welcome) {
    return storage.journal->commit({founding::saved_as(welcome)}, true);
  };
  const auto founded = saved->phase() == wire::Hello::FOUNDED;
  const auto need = founded ? join_need_of(storage, choose_member(host)) : join_need::none;
  if ((need == join_need::unknown || need == join_need::awaits_level) && setup.ask_later)
    setup.ask_later(host);
  // Otherwise two processes of one name would replace each other in turn.
  if (setup.discovered && need == join_need::replaced)
    log.write(severity::warning, "node",
              host.at + " knows another disk as " + self.name +
                  ", so this one does not ask to join; if it was replaced, stop it or empty its directory");
  if (setup.discovered && (need == join_need::replaced || need == join_need::unknown))
    return std::nullopt;
  if (need == join_need::awaits_level)
    return stay_in_earlier_history(level_required("a return", shard_claims_level), log);
  if (need == join_need::barred_old_copy)
    return stay_in_earlier_history("its data directory is an old copy", log);
  if (need == join_need::after_recovery) {
    own.id = founding::number_in(*saved, self.name);
    host.others.clear();  // they may still be in the earlier history
  } else if (founded && need != join_need::after_removal && need != join_need::replaced) {
    if (const auto record = storage.epoch(); !record || find_disk(*record, disk->disk()) != nullptr) {
      // The node starts whatever the response is, since it may be the first one up. But all members that it knows may have left.
      const auto now = need == join_need::unknown ? std::nullopt : fetch_welcome(host, disk->disk());
      if (!now || now->founding().SerializeAsString() != saved->founding().SerializeAsString() ||
          node_id{now->admitted()} != founding::number_in(*saved, self.name))
        return std::nullopt;
      if (own.purpose == observer_purpose::joining)
        ask_again(host, own);
      return save(*now);
    }
  }
  log.write(severity::info, "node", "contacting " + at + " to join its cluster");
  const auto joined = [&] {
    waiting_room waits{setup.http_port.share(), setup.facts, streams_while_waiting(setup)};
    if (const auto& failed = waits.failed())
      log.write(severity::warning, "gateway", failed->message);
    return join_cluster(host, spec.name, own, setup.wait, [&](const std::string& why) {
      log.write(severity::warning, "node", why);
      waits.say(why);
    });
  }();
  if (need == join_need::after_recovery)
    return complete_return(storage, setup, *saved, joined, log);
  if (const auto* failed = std::get_if<failure>(&joined))
    return *failed;
  const auto& welcome = std::get<wire::Hello>(joined);
  if (welcome.admitted() >= limits::node_numbers_max)
    return failure{errc::bad_config, "--join: " + at + " assigned this node an invalid ID"};
  if (welcome.founding().cluster() != spec.name)
    return failure{errc::bad_config, "--join: " + at + " belongs to the cluster " +
                                         quorate::quoted(welcome.founding().cluster()) +
                                         ", but the config file describes " + quorate::quoted(spec.name)};
  if (founded) {
    if (node_id{welcome.admitted()} == founding::number_in(*saved, self.name) &&
        welcome.founding().SerializeAsString() == saved->founding().SerializeAsString())
      return save(welcome);
    return failure{errc::bad_config,
                   "--join: this data directory belongs to a node that the cluster no longer knows; move " +
                       disk->path().string() + " aside, and join with an empty directory"};
  }
  return save(welcome);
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
