// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/server/node_monitor.hpp"

#include "actors/hash.hpp"
#include "actors/members.hpp"
#include "runtime/base/version/version.hpp"
#include "runtime/framework/replicated/event_types.hpp"
#include "runtime/machines/actor_machine.hpp"
#include "runtime/members/epoch_record.hpp"
#include "runtime/members/lineage.hpp"
#include "runtime/messages/handler_lines.hpp"
#include "runtime/observe/console_feed.hpp"
#include "runtime/observe/health_checks.hpp"
#include "runtime/observe/hexadecimal.hpp"
#include "runtime/observe/metrics_page.hpp"
#include "runtime/observe/pool_readiness.hpp"
#include "runtime/ports/http/pages/pages.hpp"
#include "runtime/recovery/disk_shard_stores.hpp"
#include "runtime/server/cluster_clock.hpp"
#include "runtime/server/history_status.hpp"
#include "runtime/server/peer_addresses.hpp"
#include "runtime/state/machine_view.hpp"

#include <algorithm>
#include <array>
#include <cctype>

namespace quorate {

namespace {

constexpr std::array<std::string_view, 5> level_names{"trace", "debug", "info", "warning", "error"};

/// Probes do not verify certificates, so they would not notice that all other clients fail.
health_check certificate_check(const std::vector<certificate_expiry>& certificates) {
  const auto now = std::time(nullptr);
  for (const auto& one : certificates)
    if (one.disables_node(now)) {
      auto sentence = one.warning(now) + ".";
      sentence.front() = static_cast<char>(std::toupper(sentence.front()));
      return {"certificate", std::move(sentence), errc::not_caught_up};
    }
  return {"certificate"};
}

/// Counts the reads of data that were answered, including those that found no key.
std::uint64_t http_reads_in(const http_traffic& traffic) {
  std::uint64_t reads = 0;
  for (const auto& page : http_pages()) {
    if (page.kind != page_class::read || page.right != page_right::content)
      continue;
    if (const auto found = traffic.pages.find(text(page.methods) + " " + std::string{page.path});
        found != traffic.pages.end())
      for (const auto& [code, count] : found->second.statuses)
        reads += code < 400 || code == 404 ? count : 0;
  }
  return reads;
}

page_facts with_recovered_index(page_facts facts, const node_storage& storage) {
  if (const auto saved = storage.bootstrap(); saved && saved->founding().forced() > 0)
    facts.recovered_index = saved->founding().forced_at();
  return facts;
}

node_status status_of_node(const wire::Member& record, bool votes, const status_board::contents& board,
                           node_id self, const cluster_spec& spec) {
  auto node = published_status(record, votes, spec);
  if (node.id == self) {
    node.reachable = true;
    node.disk_full = board.peers.disk >= disk_level::full;
    node.state_differs = !board.replica.quarantine.empty();
  } else if (const auto peer = board.peers.peers.find(node.id); peer != board.peers.peers.end()) {
    node.reachable = peer->second.reachable;
    node.disk_full = peer->second.disk >= disk_level::full;
    node.state_differs = board.replica.not_served_by.contains(node.id);
  }
  return node;
}

}  // namespace

page_facts static_facts(const cluster_spec& spec, const node_spec& self, const data_directory& disk) {
  page_facts f;
  f.cluster = spec.name;
  f.self = self.id;
  f.name = self.name;
  f.disk = disk.disk();
  f.boot = disk.boot();
  f.protocol = spec.protocol;
  f.balancer = spec.balancer;
  f.sync = spec.sync;
  f.machine = spec.machine;
  f.peer_address = address_of(self);
  f.version = version;
  return f;
}

node_monitor::node_monitor(const cluster_spec& spec, page_facts facts, const node_storage& storage,
                           std::shared_ptr<const state_machine> machine, node_logger& log)
    : spec_(spec), facts_(with_recovered_index(std::move(facts), storage)),
      heartbeat_(spec.timeouts.heartbeat), storage_(storage), machine_(std::move(machine)), log_(log),
      console_(std::make_shared<console_board>(facts_.name)),
      measures_([this](std::string_view name, node_id about) { show_event(*console_, name, about); }),
      tracer_({spec.name, facts_.name, spec.observe.traces, account_now,
               [this](node_id node) { return name_of(node, parts_.host->figures().members); },
               [&log](const std::string& line) { log.write(severity::warning, "gateway", line); }}) {
  log_.listen([console = console_](severity level, const std::string& line) {
    // Observers see the console's lines, and those of `state.log` would displace all others.
    if (!line.starts_with("handler "))
      console->logged(console_time(), level_names[static_cast<std::size_t>(level)],
                      without_handler_text(line));
  });
}

void node_monitor::instrument(node_host_setup& setup) {
  setup.node.account = accounts_;
  setup.client_commands = client_commands_;
  setup.measure = [this](const measure_effect& m) {
    measures_.add(m);
    if (m.name == "mencius_held_up" && m.took >= stage_board::wait_min)
      tracer_.stages().waited(m.about, m.took, account_now());
  };
  setup.mark = [this](const mark_effect& m, time_point now) { tracer_.stages().mark(m, now); };
  setup.traced = [this](const std::vector<traced_batch>& batches) { tracer_.add_votes(batches); };
}

void node_monitor::observe(const observed& parts, std::vector<port_figures> ports) {
  parts_ = parts;
  ports_ = std::move(ports);
  if (!facts_.empty)
    read_bootstrap();
}

node_monitor::store_figures node_monitor::stores() const {
  static_cast<void>(disk_.read([this] {
    const store_figures found{storage_.state->disk_bytes(), storage_.shards->disk_bytes(),
                              storage_.state->figures()};
    const std::lock_guard lock{mutex_};
    stores_ = found;
    return true;
  }));
  const std::lock_guard lock{mutex_};
  return stores_;
}

page_facts node_monitor::facts() const {
  auto f = facts_;
  f.connected = parts_.network->connected();
  f.http = parts_.http->figures();
  f.journal_batches = storage_.journal->batches();
  f.journal_bytes = storage_.journal->disk_bytes();
  const auto sizes = stores();
  f.state_bytes = sizes.state_bytes + sizes.shard_bytes;
  f.shards = parts_.host->shard_figures();
  f.room = parts_.disks->figures();
  for (const auto& [id, link] : parts_.links->others())
    f.links[id] = {link->in_flight(), link->dropped()};
  if (parts_.history != nullptr)
    f.other_histories = parts_.history->unfenced_rivals();
  if (parts_.clock != nullptr) {
    const auto clocks = parts_.clock->verdict();
    f.clock_offset = clocks.offset;
    f.has_agreed_clock = clocks.agreed.has_value();
    f.has_wrong_clock = clocks.is_wrong();
    f.calendar_ms = parts_.clock->now_ms();
  }
  const std::lock_guard lock{mutex_};
  f.scale_down_blocked = scale_down_blocked_;
  f.next_level = level_outlook_;
  return f;
}

void node_monitor::set_level_outlook(std::optional<std::uint32_t> own_wait_s,
                                     level_schedule::outlook outlook) {
  const std::lock_guard lock{mutex_};
  level_wait_s_ = own_wait_s;
  level_outlook_ = std::move(outlook);
}

void node_monitor::set_scale_down_blocked(const std::string& reason) {
  const std::lock_guard lock{mutex_};
  scale_down_blocked_ = reason;
}

std::string node_monitor::cluster() const {
  const auto board = parts_.host->figures();
  auto shown = facts();
  shown.is_loading = !facts_.empty && !board.fenced && board.replica.epoch == nullptr;
  const auto gather = [this, applied = board.replica.next](bool reads_disk) {
    return std::pair{reads_disk ? storage_.shards->set_aside() : 0,
                     parts_.history != nullptr
                         ? history_status(storage_, *parts_.history, facts_.machine, applied, reads_disk)
                         : std::nullopt};
  };
  const auto found = disk_.read(std::bind_front(gather, true));
  // Before `read_bootstrap`, even the lineage comes from the journal.
  if (found || cluster_id_ != 0)
    std::tie(shown.replicas_set_aside, shown.history) = found ? *found : gather(false);
  return cluster_page(shown, board);
}

std::vector<health_check> node_monitor::checks(bool alive) const {
  const auto board = parts_.host->figures();
  return alive ? liveness_checks(board, heartbeat_, std::chrono::steady_clock::now()) : readiness(board);
}

health_check node_monitor::shard_check() const {
  return shard_probe_.check(parts_.host->shard_view().get(), facts_.self);
}

std::optional<health_check> node_monitor::pool_check() const {
  const auto pools = parts_.host->figures_of_pools();
  return pools.hosted.empty() ? std::nullopt : std::optional{pool_readiness(pools)};
}

std::optional<health_check> node_monitor::release_check(bool awaits_samples) const {
  if (!parts_.host->program().probes)
    return std::nullopt;
  const auto is_new =
      !was_ready_ || std::chrono::steady_clock::now() - ready_at_.load() < release_sampled_for;
  return figures_of_programs(parts_.host->figures().replica, parts_.host->shard_figures())
      .release_check(awaits_samples && is_new);
}

std::vector<health_check> node_monitor::readiness(const status_board::contents& board) const {
  readiness_facts f{
      .self = facts_.self, .stopping = stopping_, .journal_syncing_for = storage_.journal->syncing_for()};
  const auto* record = board.replica.epoch.get();
  const auto has_peers = record == nullptr || record->members_size() + record->observers_size() > 1;
  if (const auto certificates = expiries(has_peers); !certificates.empty())
    f.certificate = certificate_check(certificates);
  auto all = readiness_checks(board, f);
  if (!was_ready_ && completes_start(all)) {
    ready_at_ = std::chrono::steady_clock::now();
    was_ready_ = true;
  }
  if (const auto view = parts_.host->shard_view(); view && spec_.observe.shutdown_delay > duration{} &&
                                                   view->map->is_draining(facts_.self) &&
                                                   view->map->held_by(facts_.self).empty())
    all.push_back({"removal", "This node is about to be removed from the cluster.", errc::shutting_down});
  // A stalled event loop leaves the board as it was when all was well.
  for (auto& check : liveness_checks(board, heartbeat_, std::chrono::steady_clock::now()))
    if (!check.fault.empty())
      all.push_back({check.name, std::move(check.fault), errc::not_caught_up});
  return all;
}

std::vector<certificate_expiry> node_monitor::expiries(bool with_peer_certificates) const {
  std::vector<certificate_expiry> all;
  const auto* first =
      with_peer_certificates || !parts_.certificates_are_for_peers ? parts_.certificates : nullptr;
  for (const auto* watch : {first, parts_.client_certificates})
    if (watch != nullptr)
      std::ranges::copy(watch->expiries(), std::back_inserter(all));
  return all;
}

cluster_status node_monitor::status_of_cluster() const {
  return status_on(parts_.host->figures());
}

cluster_status node_monitor::executed_status() const {
  auto board = parts_.host->figures();
  const auto read = [this] { return storage_.state->view()->get(store_keys::epoch); };
  const auto row = board.founded ? disk_.read(read).value_or(std::nullopt) : std::nullopt;
  if (auto stored = std::make_shared<wire::Epoch>(); row && stored->ParseFromString(*row))
    board.replica.epoch = std::move(stored);
  return status_on(board);
}

cluster_status node_monitor::status_on(const status_board::contents& board) const {
  cluster_status out;
  out.health = health_of(board, facts_.self);
  out.self = facts_.disk;
  const auto* record = board.replica.epoch.get();
  if (!board.founded || record == nullptr)
    return out;
  out.has_majority = board.peers.majority;
  out.cluster_id = cluster_id();
  out.epoch = record->number();
  out.level = std::max(record->level(), 1U);
  out.level_may_be_outdated =
      out.level < level_newest && (board.replica.catching_up || !board.replica.quarantine.empty());
  out.applied = board.replica.next;
  out.record = board.replica.epoch;
  out.has_left = board.replica.closed >= record->number() && find_disk(*record, facts_.disk) == nullptr &&
                 std::ranges::count(record->former(), facts_.disk.value, &wire::Member::disk) > 0 &&
                 parts_.host->shard_figures().replicas.empty();
  for (const auto& one : record->members())
    out.nodes.push_back(status_of_node(one, true, board, facts_.self, spec_));
  for (const auto& one : record->observers())
    out.nodes.push_back(status_of_node(one.node(), false, board, facts_.self, spec_));
  return out;
}

std::uint64_t node_monitor::cluster_id() const {
  if (cluster_id_ == 0)
    static_cast<void>(disk_.read([this] {
      read_bootstrap();
      return true;
    }));
  return cluster_id_;
}

void node_monitor::read_bootstrap() const {
  const auto saved = storage_.bootstrap().value_or(wire::Hello{});
  if (saved.phase() == wire::Hello::BLANK)
    return;
  if (parts_.history != nullptr)
    static_cast<void>(parts_.history->lineage());
  auto id = hash_bytes(saved.founding().lineage(), facts_.cluster);
  for (const auto& one : saved.founding().members())
    id = hash_bytes(id ^ one.disk(), one.name());
  bootstrap_id_ = lineage_of(saved.founding()).bootstrap();
  cluster_id_ = id | 1;
}

std::string node_monitor::cluster_identity() const {
  return cluster_id() == 0 ? "" : hexadecimal(bootstrap_id_) + "-" + hexadecimal(facts_.lineage);
}

std::uint64_t node_monitor::state_bytes() const {
  return stores().state_bytes;
}

std::string node_monitor::sampled_metrics() const {
  std::unique_lock lock{mutex_};
  auto http = sampled_;
  lock.unlock();
  const auto all = metric_facts_with(std::move(http));
  auto page = metrics_page(all);
  for (const auto& port : ports_)
    page += port.own_series(all);
  return page;
}

std::string node_monitor::metrics() const {
  return metrics_page(metric_facts_with(parts_.http->traffic()));
}

metric_facts node_monitor::metric_facts_with(http_traffic http) const {
  metric_facts f;
  f.page = facts();
  f.board = parts_.host->figures();
  f.version = version;
  f.ready = std::ranges::all_of(readiness(f.board), [](const health_check& c) { return c.fault.empty(); });
  f.http = std::move(http);
  for (const auto& port : ports_)
    port.add_to_metrics(f);
  f.client_commands = client_commands_->get();
  f.measures = measures_.get();
  f.dropped_spans = tracer_.dropped_spans();
  f.journal_syncs = storage_.journal->syncs();
  f.journal_written = storage_.journal->written_bytes();
  f.state_flushes = storage_.state->flush_times();
  f.state = stores().state;
  f.state.memtable_bytes += storage_.shards->resources().memtable_usage();
  f.state.cache_bytes += storage_.shards->resources().cache_usage();
  for (const auto& [other, link] : parts_.links->others())
    f.peer_bytes[other] = accounts_->bytes(other);
  for (const auto& one : expiries()) {
    const auto end = static_cast<double>(one.ends);
    if (one.role == certificate_role::own) {
      f.certificate_end = std::min(end, f.certificate_end.value_or(end));
    } else {
      auto& first = f.authority_ends.try_emplace(std::string{one.label()}, end).first->second;
      first = std::min(first, end);
    }
  }
  const auto lines = log_.line_counts();
  for (std::size_t i = 0; i < lines.size(); ++i)
    f.log_lines[std::string{level_names[i]}] = lines[i];
  if (f.board.founded)
    f.machine = machine_figures();
  f.actors = figures_of_actors(f.page.shards).value_or(actor_figures{});
  f.pools = parts_.host->figures_of_pools();
  f.programs = figures_of_programs(f.board.replica, f.page.shards);
  f.process = read_process_figures();
  if (parts_.state_writes != nullptr)
    f.state_writes = parts_.state_writes->get();
  return f;
}

std::vector<std::pair<std::string, double>> node_monitor::machine_figures() const {
  return disk_.read([this] { return machine_->figures(machine_view{storage_.state->recent_view()}); })
      .value_or(std::vector<std::pair<std::string, double>>{});
}

std::vector<keyspace_fault> node_monitor::faults_of_keyspaces() const {
  const auto view = parts_.host->shard_view();
  const auto actors = actors_of(*machine_);
  if (!view || actors.empty())
    return {};
  const auto nodes = nodes_in(*view->record).size();
  auto faults = keyspace_faults(actors, spec_.keyspaces, view->map.get(), nodes);
  if (!faults.empty() && !has_been_ready())
    faults.clear();
  return faults;
}

std::optional<actor_figures> node_monitor::figures_of_actors(const shard_board::contents& shards) const {
  if (actors_of(*machine_).empty())
    return actor_figures{};
  const auto record = parts_.host->figures().replica.epoch;
  const auto level = record ? record->level() : 0U;
  return disk_.read([this, shards, level] { return actors_.figures(shards, level); });
}

outdated_workers::sightings node_monitor::outdated_worker_sightings() const {
  const auto* meters = meters_of(*machine_);
  return meters != nullptr ? meters->outdated.seen() : outdated_workers::sightings{};
}

bool node_monitor::may_have_task_consumers() const {
  if (flow_type_names<true>().empty())
    return false;
  const auto shards = parts_.host->shard_figures();
  if (!shards.view ||
      std::ranges::any_of(shards.replicas, [](const auto& one) { return !one.second.replica.epoch; }))
    return true;
  const auto figures = figures_of_actors(shards);
  const auto takes_tasks = [](const actor_figures::consumer& consumer) {
    return std::ranges::any_of(consumer.types, is_only_task_type);
  };
  return !figures || std::ranges::any_of(figures->groups, [&](const actor_figures::group& group) {
    return std::ranges::any_of(group.consumers, takes_tasks);
  });
}

std::string node_monitor::actor_status() const {
  auto figures = figures_of_actors(parts_.host->shard_figures());
  if (!figures)
    return {};
  figures->keyspace_faults = faults_of_keyspaces();
  return actor_status_page(*figures);
}

program_figures node_monitor::figures_of_programs(const replica_stats& cluster,
                                                  const shard_board::contents& shards) const {
  const auto& own = parts_.host->program();
  auto figures = program_figures::of(own.id, own.crashes.get(), cluster, shards);
  figures.restarts = own.restarts;
  figures.has_probes = own.probes != nullptr;
  figures.probe_crashes = own.probes ? own.probes->crashes() : 0;
  return figures;
}

std::string node_monitor::programs(bool with_keys) const {
  return program_page(figures_of_programs(parts_.host->figures().replica, parts_.host->shard_figures()),
                      with_keys);
}

std::string node_monitor::console(std::uint64_t since) const {
  const auto board = parts_.host->figures();
  std::vector<std::pair<std::string, double>> machine;
  if (board.founded)
    machine = machine_figures();
  auto shown = facts();
  const auto pools = parts_.host->figures_of_pools();
  shown.has_pools = !pools.routed.empty() || !pools.hosted.empty();
  return console_state(*console_, since, shown, board, readiness(board), sampler_.latest(), measures_.get(),
                       machine);
}

wire::Figures node_monitor::gauges(const status_board::contents& board) {
  if (samples_++ % 10 == 0) {
    const auto sizes = stores();
    data_bytes_ = storage_.journal->disk_bytes() + sizes.state_bytes + sizes.shard_bytes;
  }
  const auto room = parts_.disks->figures();
  wire::Figures out;
  out.set_version(std::string{version});
  out.set_uptime_s(
      static_cast<std::uint64_t>((std::chrono::steady_clock::now() - started_) / std::chrono::seconds{1}));
  out.set_disk_bytes(room.total);
  out.set_free_bytes(room.free);
  out.set_data_bytes(data_bytes_);
  out.set_applied(board.replica.next);
  add_transfers(out, board.sync, parts_.host->shard_figures());
  const std::lock_guard lock{mutex_};
  if (level_wait_s_)
    out.set_level_wait_s(*level_wait_s_);
  return out;
}

void node_monitor::sample(const http_traffic& traffic) {
  log_.refresh_levels();
  parts_.host->set_trace(log_.enabled(severity::trace));
  if (!ports_.empty()) {
    const std::lock_guard lock{mutex_};
    sampled_ = traffic;
  }
  auto all = traffic;
  figures_sampler::counters now{std::chrono::steady_clock::now(), all, client_commands_->get(),
                                storage_.journal->syncs(), read_process_figures(false)};
  if (parts_.certificates != nullptr && !parts_.certificates->expiries().empty())
    now.certificate_left = parts_.certificates->left();
  const auto board = parts_.host->figures();
  now.reads = http_reads_in(traffic);
  now.gauges = gauges(board);
  now.gauges.set_watches(static_cast<std::uint32_t>(traffic.streams));
  for (const auto& port : ports_)
    port.add_to_sample(all, now);
  if (sampler_.add(now)) {
    parts_.host->tell_figures(sampler_.latest());
    show_figures(*console_, facts_.name, sampler_.latest(), board);
  }
  if (const auto view = parts_.host->shard_view())
    show_splits(*console_, *view->map, shard_counts_);
  for (const auto& fault : keyspace_faults_.update(faults_of_keyspaces(), std::chrono::steady_clock::now()))
    log_.write(severity::warning, "node", fault.log_line());
  if (actors_.is_counting_runs())
    static_cast<void>(disk_.read([this, shards = parts_.host->shard_figures()] {
      actors_.count_more_runs(shards);
      return true;
    }));
  parts_.audit->flush();
  // Caches it now: a write that hangs later would block this read of the journal.
  if (board.founded)
    static_cast<void>(cluster_id());
  const std::lock_guard lock{mutex_};
  tracer_.log_omitted();
  tracer_.log_export_state();
}

void node_monitor::report(const request_report& request) {
  const std::lock_guard lock{mutex_};
  if (tracer_.report(request))
    parts_.host->tell_traced({request.trace, request.node.batch, facts_.self, request.tracestate});
}

}  // namespace quorate
