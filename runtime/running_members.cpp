// SPDX-License-Identifier: BSD-3-Clause
// What a running node has to do with the cluster's members: how it becomes one, and where the others are.
#include "runtime/running_node.hpp"

#include "actors/limits.hpp"
#include "actors/wording.hpp"
#include "protocols/registry.hpp"
#include "runtime/auth/authenticator.hpp"
#include "runtime/joining.hpp"
#include "runtime/log/last_line.hpp"
#include "runtime/log/logging.hpp"
#include "runtime/machines/kv/reading.hpp"
#include "runtime/machines/machines.hpp"
#include "runtime/machines/services.hpp"
#include "runtime/members/epoch_record.hpp"
#include "runtime/members/founding.hpp"
#include "runtime/replica/executor.hpp"
#include "runtime/replica/forced_start.hpp"
#include "runtime/replica/machine_view.hpp"
#include "runtime/replica/store_keys.hpp"
#include "runtime/snapshot_file.hpp"
#include "runtime/sockets/ip_address.hpp"
#include "runtime/waiting_room.hpp"

#include <algorithm>
#include <csignal>
#include <cstdlib>
#include <random>
#include <set>

#include <unistd.h>

namespace quorate {

namespace {

/// Waits for a signal to end, for so long. \returns false where there was one
bool go_on_for(duration time) {
  sigset_t signals;
  sigemptyset(&signals);
  sigaddset(&signals, SIGTERM);
  sigaddset(&signals, SIGINT);
  const auto seconds = std::chrono::duration_cast<std::chrono::seconds>(time);
  const timespec limit{seconds.count(), std::chrono::nanoseconds{time - seconds}.count()};
  return sigtimedwait(&signals, nullptr, &limit) < 0;
}

/// What is wrong with a state that is to be restored, before it takes the place of anything; empty: nothing.
std::string fault_of(const wire::SnapshotHead& head, const std::optional<applied_point>& point,
                     bool has_record) {
  const auto* protocol = find_protocol(head.epoch().protocol());
  if (!point || !has_record || point->next.value != head.next())
    return "the snapshot is incomplete";
  if (head.epoch().next_node() == 0 || head.epoch().next_node() >= limits::node_numbers_max - 1'000)
    return "no node ID is left for this node";
  if (protocol == nullptr || protocol->check_options(quorate::options_of(head.epoch())))
    return "this program does not support the protocol " + quorate::quoted(head.epoch().protocol()) +
           " with its options";
  if (find_machine(head.founding().machine()) == nullptr)
    return "this program does not support the state machine " + quorate::quoted(head.founding().machine());
  if (head.epoch().level() > level_newest)
    return "the snapshot was created by a newer version; upgrade this program";
  return {};
}

std::uint64_t random_number() {
  std::random_device device;
  return (std::uint64_t{device()} << 32) | device();
}

}  // namespace

status running_node::join(const std::string& at) {
  member_to_ask host{at};
  stream_factory for_waiting_clients = plain_streams;
  if (auto made = tls_context_of(spec, self.name); auto* failed = std::get_if<failure>(&made))
    return std::move(*failed);
  else if (const auto& tls = std::get<std::shared_ptr<tls_context>>(made); tls && spec.tls.clients) {
    for_waiting_clients = tls->streams_for_anybody([](const std::string&, const std::string&) {});
    host.streams = tls->streams([&](const std::string&, const std::string& why) {
      log(severity::warning, "node", "cannot verify the identity of " + at + ": " + why);
    });
  }
  const auto place = lasting_role(founding::kind);
  const auto saved = founding::saved_in(*journal->view(place));
  if (!saved || saved->phase() == wire::Hello::CONFIRMED)
    return std::nullopt;  // `settle` says what is wrong, or it is about to found one
  member own{{}, self.name, disk->disk(), address_of(self), client_address_of(self)};
  own.purpose = purpose_of(self);
  const auto save = [&](const wire::Hello& welcome) {
    return journal->commit({founding::saved_as(welcome)}, true);
  };
  const auto founded = saved->phase() == wire::Hello::FOUNDED;
  if (founded) {
    const auto row = state->get(store_keys::epoch);
    wire::Epoch record;
    const auto known = row && record.ParseFromString(*row);
    if (!known || find_disk(record, disk->disk()) != nullptr) {
      // It goes on whatever is answered: of all nodes it may be the first to start. But all that it knows may have left since.
      const auto now = fetch_welcome(host, disk->disk());
      if (!now || now->founding().SerializeAsString() != saved->founding().SerializeAsString() ||
          node_id{now->admitted()} != founding::number_in(*saved, self.name))
        return std::nullopt;
      if (own.purpose == observer_purpose::joining)
        ask_again(host, own);
      return save(*now);
    }
  }
  log(severity::info, "node", "contacting " + at + " to join its cluster");
  const auto joined = [&] {
    waiting_room waits{for_clients.share(), spec_facts(), for_waiting_clients};
    return join_cluster(host, spec.name, own, go_on_for, [&](const std::string& why) {
      log(severity::warning, "node", why);
      waits.say(why);
    });
  }();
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
    if (node_id{welcome.admitted()} == founding::number_in(*saved, self.name))
      return save(welcome);
    return failure{errc::bad_config,
                   "--join: this data directory belongs to a node that the cluster no longer knows; empty " +
                       disk->path().string() + " to join again"};
  }
  return save(welcome);
}

status running_node::restore(const std::string& file) {
  const auto place = lasting_role(founding::kind);
  const auto saved = founding::saved_in(*journal->view(place));
  if (!saved || saved->phase() != wire::Hello::BLANK)
    return failure{errc::bad_config, "--restore: " + disk->path().string() +
                                         " already belongs to a cluster; use an empty data directory"};
  auto opened = snapshot_file::open(file);
  if (auto* failed = std::get_if<failure>(&opened))
    return failure{errc::bad_config, "--restore: " + failed->message};
  auto& from = std::get<snapshot_file>(opened);
  const auto& head = from.head();
  if (head.founding().cluster() != spec.name)
    return failure{errc::bad_config, "--restore: " + file + " is a snapshot of the cluster " +
                                         quorate::quoted(head.founding().cluster()) +
                                         ", but the config file describes " + quorate::quoted(spec.name)};
  // Whoever starts this node without --restore after a failure must not found an empty cluster.
  const auto mark = key_prefix_of(place) + std::string{restore_begun};
  if (auto failed = journal->commit({{mark, file, std::nullopt, false}}, true))
    return failed;
  wire::Member alone;
  alone.set_id(head.epoch().next_node());
  alone.set_name(self.name);
  alone.set_disk(disk->disk().value);
  const auto record = forced_epoch(head.epoch(), alone, log_index{head.next()});
  auto begun = state->begin_other();
  if (auto* failed = std::get_if<failure>(&begun))
    return std::move(*failed);
  const auto other = std::get<std::shared_ptr<other_state>>(std::move(begun));
  std::optional<applied_point> point;
  auto has_record = false;
  for (;;) {
    auto rows = from.next();
    if (auto* failed = std::get_if<failure>(&rows))
      return failure{errc::bad_config, "--restore: " + failed->message};
    auto& list = std::get<std::vector<snapshot_file::row>>(rows);
    if (list.empty())
      break;
    store_batch changes;
    for (auto& [key, value] : list) {
      has_record = has_record || key == store_keys::epoch;
      if (key == store_keys::applied)
        point = decode_applied_point(value);
      changes.put(std::move(key), std::move(value));
    }
    if (auto failed = other->fill(changes))
      return failed;
  }
  if (const auto why = fault_of(head, point, has_record); !why.empty())
    return failure{errc::bad_config, "--restore: " + file + ": " + why};
  if (auto failed = other->settle())
    return failed;
  if (auto failed = state->take_other(log_index{head.next()}))
    return failed;
  // Last: until then the state belongs to nobody, and the next attempt begins anew.
  wire::Hello cluster;
  *cluster.mutable_founding() = head.founding();
  cluster.set_admitted(alone.id());
  *cluster.mutable_epoch() = record;
  log(severity::warning, "node",
      "restoring a single-node cluster from " + file + ", the state at index " + std::to_string(head.next()));
  // What was written after the snapshot is lost: its state machine and the clients' sessions go on as where a majority is.
  auto rows = rows_by_force(record, cluster, random_number(), wall_clock_ms());
  rows.push_back({mark, mark + '\0', std::nullopt, true});
  return journal->commit(std::move(rows), true);
}

std::function<bool(std::string&)> running_node::snapshot() const {
  wire::SnapshotHead head;
  return backup(head);
}

std::function<bool(std::string&)> running_node::backup(wire::SnapshotHead& head) const {
  const auto saved = founding::saved_in(*journal->view(lasting_role(founding::kind)));
  const auto now = state->view();
  const auto applied = now->get(store_keys::applied);
  const auto point = applied ? decode_applied_point(*applied) : std::nullopt;
  const auto record = now->get(store_keys::epoch);
  if (!saved || saved->phase() != wire::Hello::FOUNDED || !point || !record ||
      !head.mutable_epoch()->ParseFromString(*record))
    return {};
  *head.mutable_founding() = saved->founding();
  head.set_next(point->next.value);
  head.set_node(self.name);
  head.set_taken_ms(wall_clock_ms());
  if (spec.machine.starts_with("services"))
    head.set_revision(
        kvs::head_of(*view_of_service(std::make_shared<machine_view>(now), key_value_service)).revision);
  else if (spec.machine == "key_value")
    head.set_revision(kvs::head_of(machine_view{now}).revision);
  return write_snapshot(now, head);
}

status running_node::watch_history(transport_setup& setup) {
  wire::DirectoryPoint start;
  start.set_boot(disk->boot().value);
  start.set_nonce(random_number());
  start.set_commits(journal->durable_commits());
  history =
      std::make_shared<history_watch>(journal, start,
                                      history_watch::hooks{[this](std::vector<journal_op> rows, bool sync) {
                                                             node->save(std::move(rows), sync);
                                                           },
                                                           [this] {
                                                             again = true;
                                                             ::kill(::getpid(), SIGUSR2);
                                                           }});
  setup.describe_history = std::bind_front(&history_watch::describe, history);
  setup.check_history = std::bind_front(&history_watch::check, history);
  lineage = founding::saved_in(*journal->view(lasting_role(founding::kind)))->founding().lineage();
  return history->begin();
}

void running_node::know(const wire::Epoch& record) {
  // The level can be raised past an observer or a joiner, which would then execute the log differently.
  if (record.level() > level_newest)
    end_process(level_unsupported(record.level(), level_newest));
  auto all = members_of(record);
  for (const auto& o : observers_of(record))
    all.push_back(o);
  // Who joins stands in an old epoch at first, whose members may all be gone.
  for (const auto& m : members_of(told))
    if (std::ranges::none_of(all, [&](const member& known) { return known.id == m.id; }))
      all.push_back(m);
  // The newest of a name first: an earlier one's place is the same.
  std::ranges::sort(all, std::greater{}, &member::id);
  std::map<node_id, std::string> called;
  for (const auto& m : all)
    called[m.id] = m.name;
  console->know(std::move(called));
  std::set<std::string> names{self.name};
  std::vector<transport_peer> peers;
  for (const auto& m : all) {
    if (m.id == self.id || m.name == self.name)
      continue;
    transport_peer p{.id = m.id, .name = m.name, .disk = m.disk};
    // An earlier number of a name has no place of its own, but where it still votes from another one.
    const auto newest = std::ranges::find(all, m.name, &member::name);
    if (names.insert(m.name).second || (!m.address.empty() && m.address != newest->address)) {
      std::vector<std::pair<std::string, std::uint16_t>> places;
      const auto add = [&](const std::string& host, std::uint16_t port) {
        if (!host.empty() && std::ranges::find(places, std::pair{host, port}) == places.end())
          places.emplace_back(host, port);
      };
      const auto read = [&](const std::string& address) {
        if (const auto place = split_endpoint(address))
          add(place->first, place->second);
      };
      read(m.address);
      if (const auto* known = spec.find(m.name))
        add(known->host, known->port);
      for (const auto& t : told.members())
        if (t.name() == m.name)
          read(t.address());
      if (!places.empty())
        std::tie(p.host, p.port) = places[0];
      if (places.size() > 1)
        std::tie(p.other_host, p.other_port) = places[1];
    }
    peers.push_back(std::move(p));
  }
  network->know(peers);
}

void running_node::submit(std::vector<client_request> requests) {
  if (const auto fence = history->fence(); !fence.empty()) {
    std::vector<client_reply> refused;
    for (const auto& r : requests)
      refused.push_back({r.id, errc::not_founded, payload{fence}});
    return http->answer(std::move(refused));
  }
  std::vector<change_request> changes;
  for (auto& r : requests)
    if (r.change)
      changes.push_back({r.id, *r.change, r.timeout, r.who});
  std::erase_if(requests, [](const client_request& r) { return r.change != nullptr; });
  if (!changes.empty())
    node->change(std::move(changes));
  if (!requests.empty())
    node->submit(std::move(requests));
}

std::optional<std::string> running_node::welcome(disk_id newcomer) const {
  const auto record = node->figures().replica.epoch;
  const auto* seat = record ? find_disk(*record, newcomer) : nullptr;
  const auto saved = founding::saved_in(*journal->view(lasting_role(founding::kind)));
  if (seat == nullptr || !saved || saved->phase() != wire::Hello::FOUNDED)
    return std::nullopt;
  wire::Hello out;
  out.set_phase(wire::Hello::FOUNDED);
  *out.mutable_founding() = saved->founding();
  out.set_admitted(seat->id());
  *out.mutable_epoch() = *record;
  // Who was founded has no place in the record: this node's spec knows one.
  for (auto& m : *out.mutable_epoch()->mutable_members())
    if (const auto* known = spec.find(m.name());
        known != nullptr && m.address().empty() && !known->host.empty())
      m.set_address(endpoint(known->host, known->port));
  return out.SerializeAsString();
}

}  // namespace quorate
