// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/server/node_monitor.hpp"

#include "actors/members.hpp"
#include "runtime/observe/console_feed.hpp"
#include "runtime/observe/health_checks.hpp"
#include "runtime/observe/metrics_page.hpp"
#include "runtime/recovery/disk_shard_stores.hpp"
#include "runtime/replica/machine_view.hpp"
#include "runtime/version/version.hpp"

#include <algorithm>
#include <array>
#include <cctype>

namespace quorate {

namespace {

constexpr std::array<std::string_view, 5> level_names{"trace", "debug", "info", "warning", "error"};

/// Probes do not verify certificates, so they would not notice that all other clients fail.
health_check certificate_check(const tls_watch& certificates) {
  const auto now = std::time(nullptr);
  for (const auto& one : certificates.expiries())
    if (one.ends <= now && one.role != certificate_role::users_ca) {
      auto sentence = one.warning(now) + ".";
      sentence.front() = static_cast<char>(std::toupper(sentence.front()));
      return {"certificate", std::move(sentence), errc::not_caught_up};
    }
  return {"certificate"};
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
  return f;
}

node_monitor::node_monitor(const cluster_spec& spec, page_facts facts, const node_storage& storage,
                           std::shared_ptr<const state_machine> machine, node_logger& log)
    : facts_(std::move(facts)), heartbeat_(spec.timeouts.heartbeat), storage_(storage),
      machine_(std::move(machine)), log_(log), console_(std::make_shared<console_board>(facts_.name)),
      measures_([this](std::string_view name, node_id about) { show_event(*console_, name, about); }),
      tracer_({spec.name, facts_.name, spec.observe.traces, account_now,
               [this](node_id node) { return name_of(node, parts_.host->figures().members); },
               [&log](const std::string& line) { log.write(severity::warning, "gateway", line); }}) {
  log_.listen([console = console_](severity level, const std::string& line) {
    console->logged(console_time(), level_names[static_cast<std::size_t>(level)], line);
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

page_facts node_monitor::facts() const {
  auto f = facts_;
  f.connected = parts_.network->connected();
  f.http = parts_.http->figures();
  f.journal_batches = storage_.journal->batches();
  f.journal_bytes = storage_.journal->disk_bytes();
  f.state_bytes = storage_.state->disk_bytes() + storage_.shards->disk_bytes();
  f.shards = parts_.host->shard_figures();
  f.room = parts_.disks->figures();
  for (const auto& [id, link] : parts_.links->others())
    f.links[id] = {link->in_flight(), link->dropped()};
  return f;
}

std::string node_monitor::cluster() const {
  return cluster_page(facts(), parts_.host->figures());
}

std::vector<health_check> node_monitor::checks(bool alive) const {
  const auto board = parts_.host->figures();
  return alive ? liveness_checks(board, heartbeat_, std::chrono::steady_clock::now()) : readiness(board);
}

std::vector<health_check> node_monitor::readiness(const status_board::contents& board) const {
  readiness_facts f{
      .self = facts_.self, .stopping = stopping_, .journal_syncing_for = storage_.journal->syncing_for()};
  if (parts_.certificates != nullptr)
    f.certificate = certificate_check(*parts_.certificates);
  return readiness_checks(board, f);
}

std::string node_monitor::metrics() const {
  metric_facts f;
  f.page = facts();
  f.board = parts_.host->figures();
  f.version = version;
  f.ready = std::ranges::all_of(readiness(f.board), [](const health_check& c) { return c.fault.empty(); });
  f.http = parts_.http->traffic();
  f.client_commands = client_commands_->get();
  f.measures = measures_.get();
  f.journal_syncs = storage_.journal->syncs();
  f.journal_written = storage_.journal->written_bytes();
  f.state_flushes = storage_.state->flush_times();
  f.state = storage_.state->figures();
  f.state.memtable_bytes += storage_.shards->resources().memtable_usage();
  f.state.cache_bytes += storage_.shards->resources().cache_usage();
  for (const auto& [other, link] : parts_.links->others())
    f.peer_bytes[other] = accounts_->bytes(other);
  for (const auto& one :
       parts_.certificates != nullptr ? parts_.certificates->expiries() : std::vector<certificate_expiry>{}) {
    const auto end = static_cast<double>(one.ends);
    if (one.role == certificate_role::own) {
      f.certificate_end = end;
    } else {
      auto& first = f.authority_ends.try_emplace(std::string{one.label()}, end).first->second;
      first = std::min(first, end);
    }
  }
  const auto lines = log_.line_counts();
  for (std::size_t i = 0; i < lines.size(); ++i)
    f.log_lines[std::string{level_names[i]}] = lines[i];
  if (f.board.founded)
    f.machine = machine_->figures(machine_view{storage_.state->recent_view()});
  f.process = read_process_figures();
  return metrics_page(f);
}

std::string node_monitor::console(std::uint64_t since) const {
  const auto board = parts_.host->figures();
  return console_state(*console_, since, facts(), board, readiness(board), sampler_.latest(),
                       measures_.get());
}

void node_monitor::sample(const http_traffic& traffic) {
  log_.refresh_levels();
  parts_.host->set_trace(log_.enabled(severity::trace));
  figures_sampler::counters now{std::chrono::steady_clock::now(), traffic, client_commands_->get(),
                                storage_.journal->syncs(), read_process_figures(false)};
  if (parts_.certificates != nullptr)
    now.certificate_left = parts_.certificates->left();
  if (sampler_.add(now)) {
    parts_.host->tell_figures(sampler_.latest());
    show_figures(*console_, facts_.name, sampler_.latest(), parts_.host->figures());
  }
  parts_.audit->flush();
}

void node_monitor::report(const request_report& request) {
  if (tracer_.report(request))
    parts_.host->tell_traced({request.trace, request.node.batch, facts_.self});
}

}  // namespace quorate
