// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/server/running_node.hpp"

#include "runtime/base/files/process_limits.hpp"
#include "runtime/base/sockets/ip_address.hpp"
#include "runtime/framework/pools/instances/pool_host.hpp"
#include "runtime/machines/machines.hpp"
#include "runtime/messages/shell/register_messages.hpp"
#include "runtime/node/setup/node_of_spec.hpp"
#include "runtime/node/setup/pools_of_spec.hpp"
#include "runtime/observe/console_feed.hpp"
#include "runtime/observe/hexadecimal.hpp"
#include "runtime/ports/http/pages/custom_routes.hpp"
#include "runtime/recovery/configured_http.hpp"
#include "runtime/recovery/disk_shard_stores.hpp"
#include "runtime/recovery/random_number.hpp"
#include "runtime/recovery/scratch_state.hpp"
#include "runtime/replica/state_restore.hpp"
#include "runtime/server/access_upkeep.hpp"
#include "runtime/server/capacity_meter.hpp"
#include "runtime/server/cluster_clock.hpp"
#include "runtime/server/console_files.hpp"
#include "runtime/server/failure_latch.hpp"
#include "runtime/server/former_peers.hpp"
#include "runtime/server/join_service.hpp"
#include "runtime/server/latched_store.hpp"
#include "runtime/server/level_upkeep.hpp"
#include "runtime/server/node_access.hpp"
#include "runtime/server/node_admin.hpp"
#include "runtime/server/node_boot.hpp"
#include "runtime/server/node_data.hpp"
#include "runtime/server/node_modules.hpp"
#include "runtime/server/node_monitor.hpp"
#include "runtime/server/node_program.hpp"
#include "runtime/server/node_scrub.hpp"
#include "runtime/server/node_surveys.hpp"
#include "runtime/server/peer_addresses.hpp"
#include "runtime/server/revocation_gate.hpp"
#include "runtime/server/scale_down.hpp"
#include "runtime/server/start_watch.hpp"
#include "runtime/server/stopped_groups.hpp"
#include "runtime/transport/logger_release.hpp"

#include <caf/actor_system.hpp>
#include <caf/actor_system_config.hpp>

#include <algorithm>

namespace quorate {

namespace {

constexpr std::chrono::milliseconds step_aside_within{1'000};
constexpr edge_id http_edge{0};
/// With this many commands, the fixed costs of a batch are a small part of the whole.
constexpr std::uint64_t gathered_commands = 64;

transport_peer peer_of(const node_spec& n) {
  return {.id = n.id, .name = n.name, .host = n.host, .port = n.port};
}

http_options http_options_of(const booted_node& node, std::uint64_t lineage) {
  auto options = configured_http(node.spec, node.self);
  options.edge = http_edge;
  options.lineage = lineage == 0 ? "" : hexadecimal(lineage);
  options.connections_max = node.files.connections;
  options.turned_away_max = node.files.turned_away;
  options.answers = std::make_shared<answer_budget>(options.answer_bytes_max);
  options.converted_aside_above = 64 * 1024;
  options.repeats_reads = true;
  return options;
}

/// With the configured peers and new links to them, and without TLS and hooks.
transport_setup transport_setup_of(const booted_node& node) {
  const auto& self = node.self;
  transport_setup t;
  std::vector<node_id> ids;
  for (const auto& n : node.spec.nodes) {
    ids.push_back(n.id);
    if (n.id != self.id && n.name != self.name)
      t.others.emplace_back(peer_of(n)).policy = configured_policy(node.spec, self, n);
  }
  t.links = std::make_shared<links>(self.id, ids, node.spec.limits.link_bytes);
  t.cluster = node.spec.name;
  t.self = peer_of(self);
  t.listen_host = self.listen_host;
  t.listen_port = self.listen_port;
  t.disk = node.storage.disk->disk();
  t.boot = node.storage.disk->boot();
  return t;
}

/// Removes the parts for one edge and returns them in their order.
std::vector<feed_part> take_parts_of(std::vector<feed_part>& parts, edge_id edge) {
  const auto own = std::stable_partition(parts.begin(), parts.end(),
                                         [edge](const feed_part& part) { return edge_of(part.id) != edge; });
  std::vector<feed_part> out{std::make_move_iterator(own), std::make_move_iterator(parts.end())};
  parts.erase(own, parts.end());
  return out;
}

}  // namespace

/// Creates a node's parts and connects them. A part may use those that are declared before it.
class running_node::assembly {
public:
  assembly(running_node_setup setup, node_hooks hooks, module_factory modules)
      : setup_(std::move(setup)), hooks_(std::move(hooks)), log_(*hooks_.log), failure_(hooks_.fatal),
        modules_(modules(setup_)) {
    ENSURE(modules_.mode != nullptr, "a node has no start mode");
    hooks_.damaged = [this, report = std::move(hooks_.damaged)](const std::string& why) {
      report(why);
      failure_.set();
    };
  }
  /// The ports use most of the other parts.
  ~assembly() { modules_.ports.clear(); }

  status open();
  status start();
  void drain_pools(std::chrono::milliseconds limit = std::chrono::milliseconds::max());
  void stop();

private:
  friend class running_node;

  /// Returns the result of `step`, or an error if storage fails during it.
  [[nodiscard]] status guarded(const std::function<status()>& step);
  [[nodiscard]] status start_parts();
  void start_upkeep();
  void create_revocation_gate();
  void create_actor_system();
  [[nodiscard]] std::unique_ptr<tls_watch> watch_certificates(const std::shared_ptr<tls_context>& tls);
  void start_access_control(const std::shared_ptr<const state_machine>& machine);
  [[nodiscard]] status create_transport();
  void create_gateway(const http_options& options);
  void connect_ports();
  void serve_joins();
  [[nodiscard]] status start_servers();
  void start_roles(const http_options& http);
  void connect_replies(node_host_setup& host);
  void watch_disks();
  void set_members(const wire::Epoch& record);
  /// `reason` is a literal.
  void request_restart(const char* reason);

  running_node_setup setup_;
  node_hooks hooks_;
  node_logger& log_;
  failure_latch failure_;
  std::atomic<const char*> restart_reason_ = "";
  std::optional<status> opened_;
  bool stopped_ = false;
  bool has_drained_ = false;
  pool_setup pools_;

  node_modules modules_;
  booted_node boot_;
  std::shared_ptr<damage_board> damage_ = std::make_shared<damage_board>();
  std::unique_ptr<node_scrub> scrub_;
  std::unique_ptr<latched_store> state_;
  std::unique_ptr<cluster_clock> clock_;
  std::shared_ptr<history_watch> history_;
  std::unique_ptr<node_monitor> monitor_;
  std::unique_ptr<node_access> access_;
  std::unique_ptr<revocation_gate> revocations_;
  std::unique_ptr<tls_watch> certificates_;
  std::unique_ptr<tls_watch> client_certificates_;  ///< null unless clients have their own
  caf::actor_system_config config_;
  std::unique_ptr<caf::actor_system> system_;
  std::shared_ptr<links> links_;
  std::unique_ptr<transport> network_;
  std::unique_ptr<node_host> host_;
  std::unique_ptr<capacity_meter> capacity_;
  std::unique_ptr<disk_watch> disks_;
  std::unique_ptr<node_data> data_;
  std::unique_ptr<node_admin> admin_;
  std::unique_ptr<http_gateway> http_;
  std::unique_ptr<node_surveys> surveys_;
  std::shared_ptr<join_service> joins_;  ///< null unless the peer port serves joining nodes
  std::unique_ptr<start_watch> start_watch_;
  std::unique_ptr<scale_down> scale_down_;
  std::optional<duration> level_delay_;
  std::unique_ptr<level_upkeep> level_upkeep_;
  std::unique_ptr<access_upkeep> access_upkeep_;
};

status running_node::assembly::guarded(const std::function<status()>& step) {
  status failed = failure{errc::io_failed, "the data directory " + setup_.data_dir + " cannot be read"};
  failure_.guard([&] { failed = step(); });
  return failed;
}

status running_node::assembly::open() {
  if (opened_.has_value())
    return *opened_;
  if (auto failed = take_value(pools_of_spec(setup_.spec, setup_.node, interfaces_of(setup_.pools)), pools_))
    return opened_.emplace(std::move(failed));
  const auto delay = read_level_delay();
  if (!delay)
    return opened_.emplace(delay.error());
  level_delay_ = *delay;
  return opened_.emplace(guarded([this] { return boot_node(boot_, setup_, hooks_, modules_); }));
}

status running_node::assembly::start() {
  if (auto failed = open())
    return failed;
  return guarded([this] { return start_parts(); });
}

status running_node::assembly::start_parts() {
  const auto& spec = boot_.spec;
  const auto& storage = boot_.storage;
  if (!setup_.machine)
    setup_.machine = find_machine(spec.machine)->make;
  const std::shared_ptr<const state_machine> machine = setup_.machine();
  const auto bootstrap = storage.bootstrap().value_or(wire::Hello{});
  const auto lineage = bootstrap.founding().lineage();
  auto facts = static_facts(spec, boot_.self, *storage.disk);
  facts.lineage = lineage;
  facts.damage = damage_;
  facts.empty = bootstrap.phase() != wire::Hello::FOUNDED;
  facts.mode = modules_.mode->describe().name;
  monitor_ = std::make_unique<node_monitor>(spec, std::move(facts), storage, machine, log_);
  clock_ = std::make_unique<cluster_clock>(storage.disk->disk(), log_);
  start_access_control(machine);
  create_actor_system();
  if (auto failed = create_transport())
    return failed;

  auto options = http_options_of(boot_, lineage);
  for (const auto& warning : custom_route_warnings(options.pages))
    log_.write(severity::warning, "gateway", warning);
  if (boot_.client_tls)
    options.streams = boot_.client_tls->streams_for_anybody(access_->refusal_recorder("gateway"));
  watch_disks();
  start_roles(options);
  if (!history_->fence().empty())
    show_stopped_replicas(
        storage, node_of_spec(spec, boot_.self, storage.disk->disk(), storage.disk->boot(), setup_.machine),
        host_->idle_shard_board(), log_);
  capacity_->connect({[this](const disk_room& room) { return host_->tell_room(room); },
                      [this](const disk_measured& measured) { return host_->tell_measured(measured); }});
  create_gateway(options);
  connect_ports();
  serve_joins();
  if (auto failed = start_servers())
    return failed;
  scrub_ = std::make_unique<node_scrub>(*storage.journal, *damage_, log_);
  scale_down_ = std::make_unique<scale_down>(
      scale_down::parts{setup_.spec, *host_, *admin_, *history_, *monitor_, log_}, *storage.journal);
  start_watch_ = std::make_unique<start_watch>(boot_.start, *host_, log_,
                                               [this] { request_restart("restarting to join the cluster"); });
  start_upkeep();
  return std::nullopt;
}

void running_node::assembly::start_upkeep() {
  const auto thread = std::make_shared<job_thread>();
  level_upkeep_ = std::make_unique<level_upkeep>(
      level_upkeep::parts{*host_, *admin_, *monitor_, log_, boot_.self.id, level_delay_,
                          access_->control()->setup().clock.now_ms},
      *boot_.storage.journal, thread);
  access_upkeep_ = std::make_unique<access_upkeep>(
      access_upkeep::parts{*access_, *data_, log_, boot_.self.name, boot_.storage.disk->path(),
                           setup_.spec.named.contains("access")},
      thread);
}

void running_node::assembly::create_revocation_gate() {
  const auto is_revocation = [this](const client_request& request) {
    access::Change change;
    const auto rules = access_->control()->rules();
    const auto view = host_->shard_view();
    // All other requests are authorized by the replicas.
    return view && (!view->map->keyspaces().empty() || !data_->pool_names().empty()) &&
           change.ParseFromString(std::string{request.body.view()}) && (rules->judged() || change.judged()) &&
           may_restrict(change, *rules);
  };
  const auto last_change = [this] {
    const auto place = access_->control()->rules()->version();
    return revocation_gate::rules_change{(std::max<std::uint64_t>(place, 1) - 1) / limits::batch_commands_max,
                                         access_->rules_changed_at()};
  };
  revocations_ = std::make_unique<revocation_gate>(
      revocation_gate::parts{
          is_revocation, [this](client_request query) { data_->submit({std::move(query)}); }, last_change,
          [this] { return host_->figures().replica.next_everywhere; }, boot_.spec.timeouts.rules},
      std::make_shared<job_thread>());
}

void running_node::assembly::start_access_control(const std::shared_ptr<const state_machine>& machine) {
  const auto level = [this] {
    const auto record = host_->figures().replica.epoch;
    return record ? record->level() : 0U;
  };
  token_clock calendar;
  calendar.now_ms = std::bind_front(&cluster_clock::now_ms, clock_.get());
  calendar.passed_ms = std::bind_front(&cluster_clock::passed_ms, clock_.get());
  access_ = std::make_unique<node_access>(
      boot_.spec, boot_.storage, machine, level, monitor_->timeline(), log_,
      [this] { return host_->shard_view(); }, modules_.mode->describe().requires_certificates,
      std::move(calendar), setup_.spec.users);
  access_->guard_connections(boot_.tls, boot_.client_tls ? boot_.client_tls : boot_.tls);
  create_revocation_gate();
  certificates_ = watch_certificates(boot_.peer_tls);
  if (boot_.client_tls != boot_.peer_tls)
    client_certificates_ = watch_certificates(boot_.client_tls);
  modules_.mode->configure_access(*access_);
}

void running_node::assembly::create_gateway(const http_options& options) {
  surveys_ = std::make_unique<node_surveys>(access_->control());
  http_ = std::make_unique<http_gateway>(
      endpoint(boot_.self.http_host, boot_.self.http_port), options,
      edge_backend{.data = data_.get(),
                   .admin = admin_.get(),
                   .monitor = monitor_.get(),
                   .console_file = boot_.spec.observe.console ? &console_file : nullptr,
                   .surveys = surveys_.get()});
  // A failed handshake becomes a finding.
  const auto ignore_refusal = [](const std::string&, const std::string&) {};
  surveys_->connect({*http_, *monitor_, endpoint(boot_.self.host, boot_.self.http_port),
                     boot_.client_tls ? boot_.client_tls->streams(ignore_refusal) : nullptr});
}

void running_node::assembly::connect_ports() {
  std::vector<port_figures> figures;
  figures.reserve(modules_.ports.size());
  for (const auto& port : modules_.ports)
    figures.push_back(port->connect({boot_, hooks_, *data_, *admin_, *monitor_, *access_,
                                     boot_.files.share_of_port(modules_.ports.size())}));
  const auto shown = modules_.mode->certificates_shown(boot_);
  monitor_->observe({.host = host_.get(),
                     .network = network_.get(),
                     .links = links_.get(),
                     .http = http_.get(),
                     .disks = disks_.get(),
                     .certificates = shown.to_peers ? certificates_.get() : nullptr,
                     .audit = &access_->audit(),
                     .client_certificates = shown.to_clients ? client_certificates_.get() : nullptr,
                     .state_writes = &state_->write_times(),
                     .history = history_.get(),
                     .clock = clock_.get(),
                     .certificates_are_for_peers = !shown.are_shared},
                    std::move(figures));
}

void running_node::assembly::serve_joins() {
  // With TLS on the HTTP port, a node identifies itself there. In etcd mode, it joins by its hello.
  if (boot_.client_tls || setup_.etcd)
    return;
  joins_ = std::make_shared<join_service>(
      edge_backend{data_.get(), admin_.get(), monitor_.get()},
      join_service::settings{boot_.peer_tls != nullptr, std::bind_front(&failure_latch::guard, &failure_)});
  network_->serve_joins(std::bind_front(&join_service::submit, joins_));
}

status running_node::assembly::start_servers() {
  const auto guard = std::bind_front(&failure_latch::guard, &failure_);
  const auto serves_http = boot_.http_port.is_open();
  auto failed = http_->bind(std::move(boot_.http_port));
  modules_.mode->accept_peers(*network_, boot_);
  if (!failed)
    failed = network_->start();
  if (!failed)
    failed = http_->start(guard);
  for (const auto& port : modules_.ports)
    if (!failed)
      failed = port->start(boot_, guard);
  if (!failed && serves_http)
    log_.write(severity::info, "node",
               "serves clients on " + endpoint(boot_.self.http_host, boot_.self.http_port) +
                   ", other nodes on " + endpoint(boot_.self.listen_host, boot_.self.listen_port));
  return failed;
}

std::unique_ptr<tls_watch>
running_node::assembly::watch_certificates(const std::shared_ptr<tls_context>& tls) {
  if (!tls)
    return nullptr;
  const auto renewed = [this](const std::string& line) {
    log_.write(severity::info, "node", line);
    monitor_->timeline().happened(console_time(), "certificate", {}, line);
    access_->audit().write({"", "", "", "renew certificates", "ok"});
  };
  return std::make_unique<tls_watch>(tls, tls_watch::listener{renewed, [this](const std::string& line) {
                                                                log_.write(severity::warning, "node", line);
                                                              }});
}

void running_node::assembly::create_actor_system() {
  // On a small machine, waking a thread on another core costs more than it gains.
  config_.set("caf.scheduler.policy", "sharing");
  const auto cpus = own_limits().cpus;
  config_.set("caf.scheduler.max-threads", cpus <= 4 ? 1 : cpus);
  transport::load(config_, boot_.spec.timeouts.suspect);
  failure_.guard_threads(config_);
  system_ = std::make_unique<caf::actor_system>(config_);
}

status running_node::assembly::create_transport() {
  auto t = transport_setup_of(boot_);
  links_ = t.links;
  t.accounts = monitor_->accounts();
  t.on_checksum_mismatch = std::bind_front(&damage_board::count_checksum_failure, damage_);
  t.log = [this](severity level, const std::string& line) { log_.write(level, "transport", line); };
  t.fatal = std::bind_front(&failure_latch::fail, &failure_);
  wire::DirectoryPoint start;
  start.set_boot(t.boot.value);
  start.set_nonce(random_number());
  start.set_commits(boot_.storage.journal->durable_commits());
  wire::NodeStanding configured;
  configured.set_node_pattern(setup_.spec.node_pattern);
  configured.set_node_count(static_cast<std::uint32_t>(setup_.spec.nodes.size()));
  history_ = std::make_shared<history_watch>(
      boot_.storage.journal, start,
      history_watch::hooks{
          [this](std::vector<journal_op> rows, bool sync) { host_->save(std::move(rows), sync); },
          [this] {
            request_restart(
                "stopping all roles; only the status endpoints keep running while the node is fenced");
          },
          [this](const std::string& line) { log_.write(severity::error, "node", line); },
          std::bind_front(&cluster_clock::heard, clock_.get())},
      history_arbiter{t.disk, configured});
  // No peer connects before `host_` and `admin_` exist.
  modules_.mode->guard_peers(t, boot_,
                             {*access_, *history_, [this] { return host_->figures().founded; },
                              [this](cluster_wish change) {
                                admin_->reconfigure({std::move(change), boot_.spec.timeouts.request},
                                                    [](const reconfiguration_reply&) {});
                              }});
  t.describe_history = std::bind_front(&history_watch::describe, history_);
  t.check_history = std::bind_front(&history_watch::check, history_);
  t.has_cluster = [](const std::string& bytes) {
    wire::History history;
    return history.ParseFromString(bytes) && history.lineage().bootstrap() != 0;
  };
  t.on_hello_round = [this] {
    history_->count_round();
    clock_->compare();
  };
  t.id_if_ahead = [watch = history_](const std::string& history) {
    const auto peer = watch->standing_if_ahead(history);
    return peer ? std::optional{node_id{peer->id()}} : std::nullopt;
  };
  if (auto failed = history_->begin())
    return failed;

  network_ = std::make_unique<transport>(*system_, std::move(t));
  return std::nullopt;
}

void running_node::assembly::start_roles(const http_options& http) {
  const auto& [disk, journal, state, shards] = boot_.storage;
  node_host_setup h;
  h.node = node_of_spec(boot_.spec, boot_.self, disk->disk(), disk->boot(), setup_.machine);
  modules_.mode->configure_roles(h.node);
  h.node.program =
      program_of_node(boot_.spec, h.node, setup_.pools && !setup_.pools->empty(), disk->path(), log_);
  h.node.program.probes = h.node.program.crashes ? setup_.probes : nullptr;
  h.node.program.restarts = setup_.crash_restarts;
  h.node.timings.flush_every = staggered(h.node.timings.flush_every, boot_.self.id);
  state_ = std::make_unique<latched_store>(*state, failure_);
  h.node.state = state_.get();
  h.node.memory.set("proposer.gathered_commands", gathered_commands);
  h.node.saved = journal.get();
  h.node.answers = http.answers;
  h.node.with_scratch_state = [stores = shard_directory{disk->shards_path()}](group_id group,
                                                                              const auto& use) {
    with_scratch_state(stores.path_of(group), use);
  };
  h.node.room = capacity_->room();
  h.node.measured = capacity_->measured();
  h.node.rules_changed = std::bind_front(&node_access::set_rules, access_.get());
  h.node.secure_random = &random_number;
  h.access = access_->control();
  h.loop = transport::loop(*system_);
  h.alarms = transport::alarms(*system_);
  h.links = links_;
  h.identity = [this] {
    const auto identity = monitor_->cluster_identity();
    return identity.empty() ? std::string{client_welcome::no_identity} : identity;
  };
  h.target = journal;
  h.kept = {journal, state};
  h.shards = shards;
  h.seed = disk->disk().value;
  h.log = std::bind_front(&node_logger::write, &log_);
  h.trace = log_.enabled(severity::trace);
  h.fatal = std::bind_front(&failure_latch::fail, &failure_);
  h.published = std::bind_front(&transport::published, network_.get());
  h.withdrawn = std::bind_front(&transport::withdrawn, network_.get());
  h.members_changed = [this](const wire::Epoch& record) { set_members(record); };
  h.restart = [this] {
    request_restart("restarting with the node ID that the cluster assigned to this data directory");
  };
  pools_.lease_clock = [](time_point now) { return time_since_boot(now); };
  h.pools = std::make_shared<pool_host>(pool_host_setup{setup_.pools, pools_, setup_.node, setup_.pool_system,
                                                        true, setup_.pool_keyspace, 0, monitor_->outlet(),
                                                        h.node.program.crashes});
  monitor_->instrument(h);
  connect_replies(h);
  // Reported like a failed read, because a write also fails after a compaction could not read its input.
  const auto failed = [this](const failure& f) { failure_.fail(f.message); };
  const auto restored = [this] { request_restart("restarting with the restored state"); };
  state->when_failed(failed);
  if (state_restore::awaited_index(*state))
    state->when_replaced(restored);
  shards->set_hooks({failed, restored});

  auto replies = h.replies;
  auto planning = planner_setup_of(h.node);
  auto shard_machines = h.node.shards.machines;
  host_ = std::make_unique<node_host>(*system_, std::move(h));
  data_ = std::make_unique<node_data>(node_data::parts{
      *host_, *state, *history_, std::move(replies), access_->control(), boot_.self.id, boot_.spec.machine,
      setup_.machine(), std::move(planning), std::bind_front(&revocation_gate::note, revocations_.get())});
  access_->renew_tokens(boot_.self.name, std::bind_front(&node_data::submit, data_.get()));
  // NOLINTNEXTLINE(clang-analyzer-cplusplus.NewDeleteLeaks): the std::function above frees its target
  admin_ = std::make_unique<node_admin>(node_admin::parts{*host_, boot_.storage, *history_, boot_.spec, log_,
                                                          access_->control()->setup().clock.now_ms,
                                                          std::move(shard_machines)},
                                        modules_.other_format);
}

// The servers and `admin_` are created after the roles, but nothing arrives here before they have sent a request.
void running_node::assembly::connect_replies(node_host_setup& host) {
  host.replies = setup_.replies;
  host.replies.add(http_edge, revocations_->guard([this](std::vector<client_reply> replies) {
    http_->answer(std::move(replies));
  }));
  host.replies.add(revocation_gate::edge, std::bind_front(&revocation_gate::deliver, revocations_.get()));
  host.replies.add(node_admin::edge,
                   [this](const std::vector<client_reply>& replies) { admin_->deliver(replies); });
  for (const auto& port : modules_.ports)
    host.replies.add(port->edge(), revocations_->guard(std::bind_front(&client_port::answer, port.get())));
  host.feeds = [this](std::vector<feed_part> parts) {
    if (auto own = take_parts_of(parts, http_edge); !own.empty())
      http_->feed(std::move(own));
    for (const auto& port : modules_.ports)
      if (auto own = take_parts_of(parts, port->edge()); !own.empty())
        port->feed(std::move(own));
    if (!parts.empty() && setup_.feeds)
      setup_.feeds(std::move(parts));
  };
}

void running_node::assembly::watch_disks() {
  const auto& storage = boot_.storage;
  disk_watch_setup w;
  w.directories = {storage.disk->journal_path(), storage.disk->state_path()};
  w.reserve = boot_.spec.limits.disk_reserve;
  w.state_bytes = [&storage] { return storage.state->disk_bytes() + storage.shards->disk_bytes(); };
  capacity_ = std::make_unique<capacity_meter>(
      capacity_meter::parts{boot_.spec.limits.log_bytes, boot_.files.replicas_max(),
                            [&storage] { return storage.shards->store_bytes(); }, own_limits().cpus,
                            [&storage] { return storage.shards->shared_bytes(); },
                            [&storage] { return storage.shards->lacks_hard_links(); }});
  w.sampled = std::bind_front(&capacity_meter::on, capacity_.get());
  w.log = [this](severity level, const std::string& line) { log_.write(level, "disk", line); };
  disks_ = std::make_unique<disk_watch>(std::move(w));
}

void running_node::assembly::set_members(const wire::Epoch& record) {
  // The level can be raised past an observer or a joiner, which would then execute the log differently.
  if (record.level() > level_newest)
    return failure_.fail(level_unsupported(record.level(), level_newest));
  // A node that has just joined has not executed the epoch in which it was admitted.
  if (const auto differences = std::exchange(boot_.config_warning, nullptr))
    if (const auto line =
            differences(boot_.members_at_join.number() > record.number() ? boot_.members_at_join : record);
        !line.empty())
      log_.write(severity::warning, "founding", line);
  const auto nodes = known_nodes(record, boot_.members_at_join);
  std::map<node_id, std::string> names;
  for (const auto& node : nodes)
    names[node.id] = node.name;
  monitor_->timeline().know(std::move(names));
  auto peers = peers_among(nodes, record, boot_.spec, boot_.self, boot_.members_at_join);
  add_former_peers(peers, record, boot_.spec, boot_.self);
  modules_.mode->set_members(record);
  clock_->set_voters(record);
  network_->know(peers);
  history_->set_record(record);
}

void running_node::assembly::request_restart(const char* reason) {
  restart_reason_ = reason;
  hooks_.restart();
}

void running_node::assembly::drain_pools(std::chrono::milliseconds limit) {
  if (!std::exchange(has_drained_, true) && host_ && !failure_.is_set() && history_->fence().empty() &&
      host_->begin_pool_drain())
    host_->pools()->await_drain(limit);
}

void running_node::assembly::stop() {
  if (std::exchange(stopped_, true))
    return;
  drain_pools();
  if (host_)
    host_->pools()->close();
  // First, because clients of other nodes would also wait for a leader that is gone.
  if (host_ && !failure_.is_set() && history_->fence().empty())
    host_->step_aside(step_aside_within);
  modules_.mode->stop();
  start_watch_.reset();
  scale_down_.reset();
  level_upkeep_.reset();
  access_upkeep_.reset();
  if (revocations_)
    revocations_->stop();
  if (joins_)
    joins_->stop();
  if (access_)
    access_->stop_renewing();
  for (const auto& port : modules_.ports)
    port->stop();
  if (surveys_)
    surveys_->stop();
  if (http_)
    http_->stop();
  surveys_.reset();
  if (network_)
    network_->stop();
  disks_.reset();
  scrub_.reset();
  if (history_)
    history_->detach();
  if (host_)
    host_->stop();
  if (const auto failed = history_ && !failure_.is_set() ? history_->finish() : std::nullopt)
    log_.write(severity::warning, "node", "the peers' histories cannot be saved: " + failed->message);
}

running_node::running_node(running_node_setup setup, node_hooks hooks, module_factory modules)
    : assembly_(std::make_unique<assembly>(std::move(setup), std::move(hooks), modules)) {}

running_node::~running_node() {
  stop();
}

void running_node::register_messages() {
  quorate::register_messages();
  transport::register_messages();
}

status running_node::open() {
  return assembly_->open();
}

const cluster_spec& running_node::spec() const {
  return assembly_->boot_.spec;
}

const node_monitor& running_node::monitor() const {
  return *assembly_->monitor_;
}

status running_node::start() {
  const logger_release release;
  return assembly_->start();
}

void running_node::drain_pools(std::chrono::milliseconds limit) {
  assembly_->drain_pools(limit);
}

void running_node::stop() {
  const logger_release release;
  assembly_->stop();
}

void running_node::announce_stop() {
  assembly_->monitor_->set_stopping();
}

void running_node::reload_certificates() {
  for (auto* watch : {assembly_->certificates_.get(), assembly_->client_certificates_.get()})
    if (watch != nullptr)
      watch->look();
}

std::string_view running_node::restart_reason() const {
  return assembly_->restart_reason_.load();
}

std::string running_node::fence() const {
  return assembly_->history_->fence();
}

caf::actor_system& running_node::system() {
  return *assembly_->system_;
}

caf::strong_actor_ptr running_node::client_service() const {
  return assembly_->links_->own().find(lasting_role(role_kind::client_service));
}

data_backend& running_node::data() {
  return *assembly_->data_;
}

admin_backend& running_node::admin() {
  return *assembly_->admin_;
}

}  // namespace quorate
