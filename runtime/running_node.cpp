// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/running_node.hpp"

#include "actors/access.hpp"
#include "actors/wording.hpp"
#include "protocols/registry.hpp"
#include "runtime/console_files.hpp"
#include "runtime/edges/http/pages/pages.hpp"
#include "runtime/founded_spec.hpp"
#include "runtime/log/last_line.hpp"
#include "runtime/log/logging.hpp"
#include "runtime/machines/machines.hpp"
#include "runtime/machines/services.hpp"
#include "runtime/members/epoch_record.hpp"
#include "runtime/members/founding.hpp"
#include "runtime/migration/migrate.hpp"
#include "runtime/node_storage.hpp"
#include "runtime/observe/hexadecimal.hpp"
#include "runtime/process.hpp"
#include "runtime/replica/machine_view.hpp"
#include "runtime/replica/store_keys.hpp"
#include "runtime/route_support.hpp"
#include "runtime/setup/node_of_spec.hpp"
#include "runtime/sockets/ip_address.hpp"
#include "runtime/sockets/refusals.hpp"
#include "runtime/storage/file_owner.hpp"
#include "runtime/tls/tls_context.hpp"

#include <caf/actor_system.hpp>

#include <algorithm>
#include <csignal>
#include <thread>

#include <unistd.h>

namespace quorate {

namespace {

/// Up to a quarter less, by node. Replicas write the same bytes at the same time: with equal limits all of them would flush at
/// once, and no majority would be left undisturbed.
template <class Amount>
Amount staggered(Amount limit, node_id self) {
  return limit / 16 * (16 - self.value % 5);
}

constexpr std::size_t segment_bytes_max = 256u << 20;
constexpr std::chrono::milliseconds step_aside_within{1'000};

/// Crash is the only recovery there is.
void end_with(const std::string& message) {
  end_process(message);
}

transport_peer peer_of(const node_spec& n) {
  return {.id = n.id, .name = n.name, .host = n.host, .port = n.port};
}

std::string http_address(const node_spec& n) {
  return endpoint(n.http_host, n.http_port);
}

}  // namespace

segment_journal::tuning journal_sizes(const cluster_spec& spec) {
  segment_journal::tuning sizes;
  sizes.segment_bytes =
      std::clamp<std::size_t>(spec.limits.log_bytes / 256, sizes.segment_bytes, segment_bytes_max);
  return sizes;
}

/// Before anything is opened.
status running_node::count_files() {
  const auto counted = file_budget::of(raise_file_limit(), spec, journal_sizes(spec).segment_bytes);
  if (const auto* failed = std::get_if<failure>(&counted))
    return *failed;
  files = std::get<file_budget>(counted);
  if (files.connections < spec.limits.connections)
    log(severity::warning, "node",
        "accepting at most " + std::to_string(files.connections) + " client connections instead of " +
            std::to_string(spec.limits.connections) + " (cluster.limits.connections): only " +
            std::to_string(files.granted) + " open files are allowed (ulimit -n)");
  return std::nullopt;
}

void running_node::watch_disks() {
  disk_watch_setup w;
  w.directories = {disk->journal_path(), disk->state_path()};
  w.reserve = spec.limits.disk_reserve;
  w.state_bytes = [this] { return state->disk_bytes(); };
  w.tell = [this](disk_level level) { node->tell_room(level); };
  w.log = [](severity level, const std::string& line) { log(level, "disk", line); };
  room = std::make_unique<disk_watch>(std::move(w));
}

status running_node::lock_disk(const std::string& path) {
  // An unprivileged node may run on another user's data, for example through the group of a volume.
  static_cast<void>(create_files_as_owner_of(path));
  auto opened =
      data_directory::open(path, spec.name, self.name, system_calls::real(), migration::oldest_format);
  if (auto* failed = std::get_if<failure>(&opened))
    return *failed;
  disk = std::move(std::get<std::unique_ptr<data_directory>>(opened));
  for (const auto& note : disk->notes())
    log(severity::warning, "node", note);
  return std::nullopt;
}

status running_node::open_disk() {
  if (auto failed = migration::migrate(*disk, journal_sizes(spec)))
    return failed;
  if (auto failed = disk->begin())
    return failed;
  rocks_store::tuning sizes;
  sizes.memory = staggered(sizes.memory, self.id);
  if (auto failed = open_storage(*this, sizes))
    return failed;
  if (disk->fresh())
    return disk->mark_initialized();
  return std::nullopt;
}

status running_node::take_ports() {
  auto nodes = listening_socket::open(self.listen_host, self.listen_port, "other nodes");
  if (auto* failed = std::get_if<failure>(&nodes))
    return std::move(*failed);
  for_nodes = std::get<listening_socket>(std::move(nodes));
  auto clients = listening_socket::open(self.http_host, self.http_port, "clients");
  if (auto* failed = std::get_if<failure>(&clients))
    return std::move(*failed);
  for_clients = std::get<listening_socket>(std::move(clients));
  return std::nullopt;
}

status running_node::settle() {
  auto settled = spec_as_founded(std::move(spec), self.name, *journal, registered_names());
  if (auto* failed = std::get_if<failure>(&settled)) {
    failed->message = disk->path().string() + ": " + failed->message;
    return std::move(*failed);
  }
  auto& founded = std::get<founded_spec>(settled);
  if (!founded.warning.empty())
    log(severity::warning, "founding", founded.warning);
  spec = std::move(founded.spec);
  told = std::move(founded.told);
  self = *spec.find(self.name);
  if (founded.self != node_id{})
    self.id = founded.self;
  if (const auto saved = journal->view(lasting_role(founding::kind));
      founding::saved_in(*saved)->phase() == wire::Hello::BLANK &&
      (state->get(store_keys::applied) || saved->get(restore_begun)))
    return failure{errc::corrupt,
                   disk->path().string() +
                       ": a restore was interrupted here; run --restore again or empty the directory"};
  wire::Epoch record;
  if (const auto row = state->get(store_keys::epoch); row && record.ParseFromString(*row)) {
    if (find_protocol(record.protocol()) == nullptr)
      return failure{errc::bad_config, "the cluster now runs " + quorate::quoted(record.protocol()) +
                                           ", which this program does not support; upgrade this program"};
    if (record.level() > level_newest)
      return failure{errc::bad_config, level_unsupported(record.level(), level_newest)};
  }
  // Clients may be served before the replica has read its state: until then nobody may more than the rules on the disk say.
  auto known = access_rules::load(*state->view(), record.members_size() > 0 ? record.users() : spec.users);
  rules->set(std::make_shared<access_rules>(std::holds_alternative<access_rules>(known)
                                                ? std::get<access_rules>(std::move(known))
                                                : access_rules{true}));
  return std::nullopt;
}

tls_context::result tls_context_of(const cluster_spec& spec, const std::string& node) {
  if (spec.tls.ca.empty())
    return std::shared_ptr<tls_context>{};
  const auto own = [&](std::string path) {
    constexpr std::string_view stands_for = "{node}";
    for (auto at = path.find(stands_for); at != std::string::npos;
         at = path.find(stands_for, at + node.size()))
      path.replace(at, stands_for.size(), node);
    return path;
  };
  const tls_files files{own(spec.tls.ca), own(spec.tls.certificate), own(spec.tls.key), own(spec.tls.crl),
                        own(spec.tls.users_ca)};
  auto made = tls_context::load(files, spec.name);
  if (const auto* tls = std::get_if<std::shared_ptr<tls_context>>(&made);
      tls != nullptr && (*tls)->identity() != std::string{node_prefix} + node)
    return failure{errc::bad_config,
                   files.certificate + " is for " + (*tls)->identity() + ", but this node is " + node};
  return made;
}

status running_node::start() {
  // A sleep and wake across cores costs more than it brings on a small machine.
  config.set("caf.scheduler.policy", "sharing");
  if (std::thread::hardware_concurrency() <= 4)
    config.set("caf.scheduler.max-threads", 1);
  transport::load(config, spec.timeouts.suspect);
  system = std::make_unique<caf::actor_system>(config);

  std::vector<node_id> ids;
  for (const auto& n : spec.nodes)
    ids.push_back(n.id);
  links = std::make_shared<quorate::links>(self.id, ids, spec.limits.link_bytes);

  transport_setup t;
  t.cluster = spec.name;
  t.self = peer_of(self);
  t.listen_host = self.listen_host;
  t.listen_port = self.listen_port;
  t.disk = disk->disk();
  t.boot = disk->boot();
  for (const auto& n : spec.nodes)
    if (n.id != self.id && n.name != self.name)
      t.others.push_back(peer_of(n));
  t.links = links;
  t.accounts = accounts;
  t.log = [](severity level, const std::string& line) { log(level, "transport", line); };
  t.fatal = end_with;
  auto made = tls_context_of(spec, self.name);
  if (auto* failed = std::get_if<failure>(&made))
    return std::move(*failed);
  const auto& tls = std::get<std::shared_ptr<tls_context>>(made);
  machine = find_machine(spec.machine)->make();
  start_access_control();
  const auto refused = [this](std::string_view part) {
    const auto all =
        std::make_shared<refusals>([part](const std::string& line) { log(severity::warning, part, line); });
    return [all, part, written = audit](const std::string& address, const std::string& why) {
      all->add(address, why);
      written->write({"", "", address, "connect to " + std::string{part}, why});
    };
  };
  if (tls)
    certificates = std::make_unique<tls_watch>(
        tls, tls_watch::listener{[written = audit, shown = console](const std::string& line) {
                                   log(severity::info, "node", line);
                                   shown->happened(static_cast<std::int64_t>(wall_clock_ms()), "certificate",
                                                   {}, line);
                                   written->write({"", "", "", "renew certificates", "ok"});
                                 },
                                 [](const std::string& line) { log(severity::warning, "node", line); }});
  if (tls)
    t.streams =
        tls->streams(refused("transport"), [this](std::string_view text) { return identity_of_token(text); });
  if (auto failed = watch_history(t))
    return failed;
  network = std::make_unique<transport>(*system, std::move(t));

  http_options options;
  options.node = self.name;
  options.restricted = is_restricted(spec, self);
  options.lineage = lineage == 0 ? "" : hexadecimal(lineage);
  options.connections_max = files.connections;
  options.streams_max = spec.limits.streams;
  options.turned_away_max = files.turned_away;
  options.answers = std::make_shared<answer_budget>(options.answer_bytes_max);
  const auto answers = options.answers;
  options.answer_timeout = std::chrono::duration_cast<std::chrono::milliseconds>(spec.timeouts.request);
  options.requests_in_flight_max = spec.limits.requests_in_flight;
  options.pages = http_pages();
  options.slow_request = std::chrono::duration_cast<std::chrono::milliseconds>(spec.observe.slow_request);
  options.trace_ratio = spec.observe.trace_ratio;
  if (const auto place = read_collector(spec.observe.traces))
    collector = std::make_shared<span_export>(
        *place, [cluster = spec.name, own = self.name](const std::vector<span>& spans) {
          return otlp_text(spans, cluster, own);
        });
  if (spec.observe.metrics_open)
    options.open_page = "/metrics";
  if (tls && spec.tls.clients)
    options.streams = tls->streams_for_anybody(refused("gateway"));
  http = std::make_unique<http_gateway>(http_address(self), options, backend());
  network->listen(std::move(for_nodes));
  if (auto failed = http->bind(std::move(for_clients)))
    return failed;

  node_host_setup h;
  h.node = node_of_spec(spec, self, disk->disk(), disk->boot());
  h.node.timings.flush_every = staggered(h.node.timings.flush_every, self.id);
  h.node.account = accounts;
  h.node.state = state.get();
  h.node.saved = journal.get();
  h.node.answers = answers;
  h.node.rules_changed = rules_listener();
  h.access = access;
  h.loop = transport::loop(*system);
  h.alarms = transport::alarms(*system);
  h.links = links;
  h.restricted = options.restricted;
  h.target = journal;
  h.kept = {journal, state};
  h.seed = disk->disk().value;
  h.log = [](severity level, std::string_view log_prefix, const std::string& line) {
    if (log_enabled(level))
      log(level, log_prefix, line);
  };
  h.trace = log_enabled(severity::trace);
  h.measure = [to = measures, waits = stages](const measure_effect& m) {
    to->add(m);
    if (m.name == "mencius_held_up" && m.took >= stage_board::wait_min)
      waits->waited(m.about, m.took, account_now());
  };
  h.mark = [to = stages](const mark_effect& m, time_point now) { to->mark(m, now); };
  h.traced = [this](const std::vector<traced_batch>& what) { add_votes(what); };
  h.client_commands = client_commands;
  h.fatal = end_with;
  h.published = [this](const role_address& address, const caf::strong_actor_ptr& handle) {
    network->published(address, handle);
  };
  h.withdrawn = [this](const role_address& address) { network->withdrawn(address); };
  h.members_changed = [this](const wire::Epoch& record) { know(record); };
  h.restart = [this] {
    again = true;
    ::kill(::getpid(), SIGUSR2);
  };
  h.replies.add(options.edge,
                [this](std::vector<client_reply> replies) { http->answer(std::move(replies)); });
  h.feeds = [this](std::vector<feed_part> parts) { http->feed(std::move(parts)); };
  state->when_failed([end = h.fatal](const failure& f) { end("the state cannot be written: " + f.message); });
  node = std::make_unique<node_host>(*system, std::move(h));

  hear();
  watch_disks();
  if (auto failed = network->start())
    return failed;
  return http->start();
}

edge_backend running_node::backend() {
  edge_backend out;
  out.submit = [this](std::vector<client_request> requests) { submit(std::move(requests)); };
  out.welcome = [this](disk_id newcomer) { return welcome(newcomer); };
  out.snapshot = [this] { return snapshot(); };
  out.backup = [this](wire::SnapshotHead& head) { return backup(head); };
  out.services = spec.machine.starts_with("services");
  out.check_route = [this](std::string_view path) {
    return check_route_support(path, spec.machine, [this] {
      const auto record = node->figures().replica.epoch;
      return record ? record->level() : level_newest;
    });
  };
  out.state = [this, several = out.services](service_id id) -> std::shared_ptr<const store_view> {
    if (!health_of(node->figures(), self.id).ok)
      return nullptr;
    auto rows = std::make_shared<machine_view>(state->view());
    return several ? view_of_service(std::move(rows), id) : rows;
  };
  out.subscribe = [this](feed_subscribe wanted) { node->subscribe(std::move(wanted)); };
  out.credit = [this](feed_credit credit) { node->give_credit(credit); };
  out.health = [this] { return health_of(node->figures(), self.id); };
  out.cluster = [this] { return cluster_page(facts(), node->figures()); };
  out.balance = [this](balancers::chosen_policy chosen) { return node->change_policy(std::move(chosen)); };
  out.warn = [](const std::string& line) { log(severity::warning, "gateway", line); };
  out.access = access;
  out.rules = access->setup().rules;
  out.needs = access->setup().needs;
  out.audit = access->setup().audit;
  out.sample = [this](const http_traffic& now) {
    sample(now);
    audit->flush();
  };
  out.report = [this](const request_report& what) { reported(what); };
  out.trace = [known = traces](const std::string& trace) -> std::optional<std::string> {
    const auto spans = known->find(trace);
    return spans.empty() ? std::nullopt : std::optional{trace_text(trace, spans)};
  };
  out.metrics = [this] { return metrics(); };
  out.checks = [this](bool alive) { return checks(alive); };
  if (spec.observe.console) {
    out.console = [this](std::uint64_t since) { return console_state(since); };
    out.file = &console_file;
  }
  out.set_log = [this](const log_request& wanted) { return set_log(wanted); };
  out.log_levels = &log_levels_text;
  out.audit_writes = spec.audit.writes;
  out.audit_reads = spec.audit.reads;
  return out;
}

void running_node::look_at_files() {
  if (certificates)
    certificates->look();
}

void running_node::stop() {
  // First of all: clients of other nodes, too, would wait for what only this one does.
  if (node && network && history->fence().empty())
    node->step_aside(step_aside_within);
  if (http)
    http->stop();
  if (network)
    network->stop();
  room.reset();
  if (history)
    history->detach();
  if (node)
    node->stop();
  if (const auto failed = history ? history->finish() : std::nullopt)
    log(severity::warning, "node", "the peers' histories cannot be saved: " + failed->message);
}

page_facts running_node::spec_facts() const {
  page_facts f;
  f.cluster = spec.name;
  f.self = self.id;
  f.name = self.name;
  f.disk = disk->disk();
  f.boot = disk->boot();
  f.protocol = spec.protocol;
  f.balancer = spec.balancer;
  f.sync = spec.sync;
  f.machine = spec.machine;
  f.lineage = lineage;
  f.peer_address = address_of(self);
  return f;
}

page_facts running_node::facts() const {
  auto f = spec_facts();
  f.connected = network->connected();
  f.http = http->figures();
  f.journal_batches = journal->batches();
  f.journal_bytes = journal->disk_bytes();
  f.state_bytes = state->disk_bytes();
  if (room)
    f.room = room->figures();
  for (const auto& [id, link] : links->others())
    f.links[id] = {link->in_flight(), link->dropped()};
  return f;
}

}  // namespace quorate
