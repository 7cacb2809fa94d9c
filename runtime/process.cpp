// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/process.hpp"

#include "actors/fatal_storage_error.hpp"
#include "actors/protobuf_versions.hpp"
#include "actors/wording.hpp"
#include "runtime/base/log/last_line.hpp"
#include "runtime/base/log/library_output.hpp"
#include "runtime/base/log/node_logger.hpp"
#include "runtime/base/supervision/self_restart.hpp"
#include "runtime/base/supervision/supervisor.hpp"
#include "runtime/config_check.hpp"
#include "runtime/etcd/node/etcd_command.hpp"
#include "runtime/etcd/node/etcd_module.hpp"
#include "runtime/framework/host/program_schema.hpp"
#include "runtime/framework/schema/schema_json.hpp"
#include "runtime/machines/actor_machine.hpp"
#include "runtime/machines/plain_map.hpp"
#include "runtime/node/setup/pools_of_spec.hpp"
#include "runtime/ports/http/pages/pages.hpp"
#include "runtime/probes/probe_parent.hpp"
#include "runtime/probes/process_prober.hpp"
#include "runtime/recovery/access_recovery.hpp"
#include "runtime/recovery/offline.hpp"
#include "runtime/server/actor_keyspaces.hpp"
#include "runtime/server/build_id.hpp"
#include "runtime/server/file_budget.hpp"
#include "runtime/server/generated_certificates.hpp"
#include "runtime/server/node_monitor.hpp"
#include "runtime/server/running_node.hpp"
#include "runtime/storage/file_owner.hpp"
#include "runtime/storage/job_thread.hpp"

#include <sys/prctl.h>
#include <unistd.h>

#include <atomic>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <fstream>
#include <mutex>
#include <sstream>

namespace quorate {

namespace {

constexpr unsigned stop_within_seconds = 5;
constexpr std::chrono::milliseconds log_written_within{500};
constexpr timespec readiness_polled_every{0, 20'000'000};
constexpr std::chrono::milliseconds stop_polled_every{250};
constexpr std::chrono::seconds majority_awaited_for{5};
/// Native nodes are started one by one, by a unit without a timeout, so they must not wait for each other for ever.
constexpr std::chrono::seconds readiness_awaited_for{30};
constexpr std::chrono::years no_further_round{10};
/// Restarts in a row that may end without verification finding anything.
constexpr unsigned futile_restarts_max = 3;

/// The value of `self_restarts` when the state was last found damaged.
std::atomic<unsigned> confirmed_at_restart = 0;

shared_pools& process_pools() {
  static shared_pools pools;
  return pools;
}

/// Tells the supervisor that the node has started. Thread-safe.
/// Invariant: after `ready` or `stopping`, the supervisor is not told that the node is still starting.
class start_report {
public:
  /// Without `may_report_early`, `not_serving_yet` sends nothing.
  explicit start_report(bool may_report_early) : may_report_early_(may_report_early) {}

  void not_serving_yet() {
    const std::lock_guard lock{mutex_};
    if (std::exchange(may_report_early_, false))
      tell_supervisor("READY=1\nSTATUS=Not serving yet; see /readyz");
  }
  void ready() { conclude("READY=1\nSTATUS="); }
  void stopping() { conclude("STOPPING=1"); }

private:
  void conclude(const char* message) {
    const std::lock_guard lock{mutex_};
    may_report_early_ = false;
    tell_supervisor(message);
  }

  std::mutex mutex_;
  bool may_report_early_;
};

int fail(const failure& f) {
  say_last(f.message, line_form::of_program);
  return static_cast<int>(f.code == errc::bad_config ? exit_code::bad_config : exit_code::could_not_start);
}

/// The failed read has no result, and its thread cannot go on. Only a new process is sure to use nothing of this state.
[[noreturn]] void restart_after_damage(const std::string& why, bool stopping) {
  // Never released: other threads that meet the damage wait here for the restart.
  static std::mutex first;
  first.lock();
  if (self_restarts() - confirmed_at_restart < futile_restarts_max) {
    log(severity::warning, "storage", why + "; restarting to verify the state's files");
    flush_logging(log_written_within);
    if (!stopping)
      restart_process();
  }
  end_process(
      why, "; check the disk. If this recurs and a majority of the other members serves, move the directory "
           "'state' out of the data directory and start the node: it restores the state from its peers");
}

node_hooks process_hooks(const std::atomic<bool>& stopping, start_report& report) {
  return {.log = process_logger(),
          .fatal = [](const std::string& why) { end_process(why); },
          .damaged = [&stopping](const std::string& why) { restart_after_damage(why, stopping); },
          .repairing = [] { confirmed_at_restart = self_restarts(); },
          .restart = [] { ::kill(::getpid(), SIGUSR2); },
          .wait = sleep_unless_stopped,
          .removed =
              [] {
                log(severity::warning, "node",
                    "this member has been removed from the cluster; to return, it needs an empty data "
                    "directory and etcdctl member add");
                ::kill(::getpid(), SIGTERM);
              },
          .awaits_peers =
              [&report](bool for_bootstrap, duration waited) {
                if (for_bootstrap || waited >= majority_awaited_for)
                  report.not_serving_yet();
              }};
}

/// Whether the running node depends on nodes that may not have been started yet.
bool awaits_other_starts(const node_monitor& monitor, duration waited) {
  return monitor.facts().empty ||
         (waited >= majority_awaited_for && !monitor.status_of_cluster().has_majority);
}

/// Returns SIGTERM or SIGINT when one arrives, or SIGUSR2 when the node needs a restart. Meanwhile it reports readiness.
/// \pre begin_process has blocked these signals
int await_stop(running_node& node, start_report& report, std::chrono::steady_clock::time_point ready_by) {
  sigset_t signals;
  sigemptyset(&signals);
  for (const auto signal : {SIGTERM, SIGINT, SIGHUP, SIGUSR2})
    sigaddset(&signals, signal);
  const auto& monitor = node.monitor();
  const auto began = std::chrono::steady_clock::now();
  for (auto is_ready = false, is_reported = false;;) {
    if (!is_ready && monitor.has_been_ready()) {
      is_ready = true;
      log(severity::info, "node", "ready to serve client requests");
      report.ready();
    } else if (!is_ready && !is_reported &&
               (std::chrono::steady_clock::now() >= ready_by ||
                awaits_other_starts(monitor, std::chrono::steady_clock::now() - began))) {
      is_reported = true;
      report.not_serving_yet();
    }
    const auto signal = sigtimedwait(&signals, nullptr, is_ready ? nullptr : &readiness_polled_every);
    if (signal < 0)
      continue;
    if (signal == SIGTERM || signal == SIGINT)
      return signal;
    if (!node.restart_reason().empty())
      return SIGUSR2;
    if (signal == SIGUSR2)
      continue;  // from somebody who thinks of another program
    // From a terminal that is closed, from whoever moves log files about, or has put new certificates there.
    node.reload_certificates();
    reopen_log();
    log(severity::info, "node",
        "received SIGHUP: reopening the log file if it was moved and reloading changed certificates; the "
        "config file is read only at startup");
  }
}

std::vector<replicated_actor> actors_of_program() {
  const auto hosting = find_machine(actor_machine_name)->make();
  const auto actors = actors_of(*hosting);
  return {actors.begin(), actors.end()};
}

/// Fails if the program has replicated actors that the machine `name` would not run. `source` says where the
/// name comes from, and `remedy` how to change it.
status check_machine_runs_actors(const std::string& name, const std::string& source,
                                 const std::string& remedy) {
  const auto actors = actors_of_program();
  if (!process_pools()->empty() && !is_services_machine(name))
    return failure{errc::bad_config, source + " " + quorate::quoted(name) + ", but this program's pool " +
                                         quorate::quoted(process_pools()->front().name()) +
                                         " needs the machine " + quorate::quoted(actor_machine_name) + "; " +
                                         remedy};
  if (actors.empty() || !actors_of(*find_machine(name)->make()).empty())
    return std::nullopt;
  return failure{errc::bad_config, source + " " + quorate::quoted(name) +
                                       ", but this program's replicated actor " +
                                       quorate::quoted(actors.front().name) + " runs only in the machine " +
                                       quorate::quoted(actor_machine_name) + "; " + remedy};
}

void end_stop_in_time() {
  end_after(stop_within_seconds, "shutdown timed out; exiting now", static_cast<int>(exit_code::stopped));
}

status start_node(running_node& node, const std::string& data_dir, start_report& report) {
  const auto timers = std::make_shared<job_thread>();
  const job_thread::job start_limit{timers, readiness_awaited_for,
                                    [&report](const std::stop_token&) -> duration {
                                      report.not_serving_yet();
                                      return no_further_round;
                                    }};
  // A slow disk can hold this thread for any time. A start may be cut short anywhere, as by a crash.
  const job_thread::job stop_watch{timers, stop_polled_every, [&report](const std::stop_token&) -> duration {
                                     if (!is_stop_pending())
                                       return stop_polled_every;
                                     on_handler_crash(nullptr);
                                     report.stopping();
                                     end_stop_in_time();
                                     return no_further_round;
                                   }};
  auto failed = node.open();
  // A data directory, a cluster that is joined or a backup overrides the config file.
  if (!failed)
    failed = check_machine_runs_actors(node.spec().machine,
                                       data_dir + ": the cluster was bootstrapped with the machine",
                                       "run it with a program without actors, or bootstrap a new cluster");
  return failed ? failed : node.start();
}

/// \returns the exit code; nothing where the node has to start anew, with a restored state or under the number that its
/// disk has got
std::optional<int> run_once(const running_node_setup& setup) {
  std::atomic<bool> stopping = false;
  // As with etcd, a member in etcd mode reports only that it serves.
  start_report report{setup.etcd == nullptr};
  const auto ready_by = std::chrono::steady_clock::now() + readiness_awaited_for;
  running_node node{setup, process_hooks(stopping, report), etcd::modules_of};
  if (const auto failed = start_node(node, setup.data_dir, report)) {
    node.stop();
    // Asked to stop while it waited to join.
    return failed->code == errc::shutting_down ? static_cast<int>(exit_code::stopped) : fail(*failed);
  }
  const auto signal = await_stop(node, report, ready_by);
  const auto again = signal == SIGUSR2;
  // systemd kills a service that keeps running after STOPPING=1.
  if (!again) {
    on_handler_crash(nullptr);
    report.stopping();
  }
  stopping = true;
  node.announce_stop();
  // Whoever sends clients here has to notice first.
  if (const auto delay = setup.spec.observe.shutdown_delay; !again && delay > duration{0}) {
    log(severity::info, "node", "stopping in " + std::to_string(delay / std::chrono::seconds{1}) + " s");
    // Whoever asks a second time does not want to wait.
    static_cast<void>(sleep_unless_stopped(std::chrono::floor<std::chrono::seconds>(delay)));
  }
  log(severity::info, "node",
      again              ? node.restart_reason()
      : signal == SIGINT ? "stopping: SIGINT"
                         : "stopping: SIGTERM");
  node.drain_pools();
  // CAF cannot be told to give up a connection that it is making to a host which does not answer. Nothing is lost, since
  // what was acknowledged is durable already.
  if (again)  // a supervisor restarts only a process that has failed
    end_after(stop_within_seconds, "shutdown timed out during a restart; exiting now, to be started again",
              static_cast<int>(exit_code::could_not_start));
  else
    end_stop_in_time();
  node.stop();
  if (!again)
    return static_cast<int>(exit_code::stopped);
  return std::nullopt;
}

status check_forced_node(const options& opts, const cluster_spec& spec) {
  if (opts.forced_node.empty() || spec.find(opts.forced_node) != nullptr)
    return std::nullopt;
  return failure{errc::bad_config,
                 "--force-new-epoch-once: the config file has no node " + quorate::quoted(opts.forced_node)};
}

/// Finds out whether --force-new-epoch-once names this node and its epoch. The recovery raises the epoch, so later starts skip it.
status read_forced_epoch(const options& opts, running_node_setup& setup) {
  const std::string option = "--force-new-epoch-once: ";
  if (opts.forced_node.empty())
    return std::nullopt;
  if (auto failed = check_forced_node(opts, setup.spec))
    return failed;
  setup.force_once = opts.forced_node + ":" + std::to_string(opts.forced_epoch);
  if (opts.forced_node != opts.node)
    return std::nullopt;
  const auto found = summarize_data(opts.data_dir);
  const auto* data = std::get_if<data_summary>(&found);
  // The start reports a directory that is unusable, and an empty one must be able to join.
  const auto obstacle = data == nullptr           ? std::get<failure>(found).message
                        : data->node != opts.node ? "the data directory belongs to " + data->node
                        : data->epoch != opts.forced_epoch
                            ? "the data directory is in epoch " + std::to_string(data->epoch)
                            : data->obstacle;
  if (data != nullptr && obstacle.empty())
    setup.force_at_index = data->index;
  else
    log(severity::warning, "node", option + "ignored: " + obstacle);
  return std::nullopt;
}

int run(const options& opts, const cluster_spec& spec,
        const std::shared_ptr<const etcd_mode::settings>& etcd) {
  prepare_self_restart();
  on_handler_crash(restart_after_crash);
  if (const auto failed = start_logging(spec.find(opts.node)->name, opts.level, opts.log))
    return fail(*failed);
  capture_library_output();
  if (crash_restarts() > 0 && self_restarts() == 0)
    log(severity::warning, "node", "the process has restarted itself after a crash of user code");
  for (const auto& warning : spec.warnings)
    log(severity::warning, "node", warning);
  // An unprivileged node may run on another user's data, for example through the group of a volume.
  static_cast<void>(create_files_as_owner_of(opts.data_dir));
  // A process that has restarted itself still has --restore on its command line.
  const auto has_found_damage = self_restarts() > 0;
  running_node_setup setup{.spec = spec,
                           .node = opts.node,
                           .data_dir = opts.data_dir,
                           .join = opts.join,
                           .restore = opts.restore,
                           .restore_if_empty = has_found_damage || crash_restarts() > 0,
                           .verify_state = has_found_damage,
                           .files_max = raise_file_limit(),
                           .etcd = etcd,
                           .restore_if_all_empty = opts.restore_if_empty,
                           .backup_key_file = opts.backup_key_file,
                           .restore_paused = opts.restore_paused,
                           .restore_without_keyspaces = opts.restore_without_keyspaces,
                           .pools = process_pools(),
                           .join_token_file = opts.join_token_file,
                           .probes = make_process_prober(build_id()),
                           .crash_restarts = crash_restarts()};
  if (const auto failed = read_forced_epoch(opts, setup))
    return fail(*failed);
  for (;;) {
    if (const auto code = run_once(setup))
      return *code;
    setup.restore.clear();
    setup.force_at_index.reset();
    setup.verify_state = false;
    has_ended_in_time();
  }
}

status run_offline(const options& opts) {
  if (opts.what == options::task::show)
    return show_data(opts.data_dir);
  if (opts.what == options::task::force)
    return force_new_epoch(opts.data_dir);
  if (opts.what == options::task::recover_access)
    return access_recovery::request_token(opts.data_dir);
  auto failed = create_files_as_owner_of(opts.data_dir);
  if (!failed)
    failed = accept_replay(opts.data_dir);
  if (!failed)
    std::puts("Done. The next start accepts the results of its replay, even if they differ from the first "
              "execution.");
  return failed;
}

int print_help(const help_text& help) {
  const auto printed = std::fputs(help.text.c_str(), stdout) >= 0 && std::fflush(stdout) == 0;
  return static_cast<int>(printed ? exit_code::stopped : exit_code::could_not_start);
}

status settle_machine(cluster_spec& spec) {
  spec.machine = founded_machine(spec.machine);
  return check_machine_runs_actors(spec.machine, "cluster.machine is",
                                   "remove that key from the config file");
}

int only_check(const options& opts, cluster_spec& spec, const etcd_mode::settings* etcd = nullptr) {
  if (const auto failed = check_forced_node(opts, spec))
    return fail(*failed);
  if (const auto failed = settle_machine(spec))
    return fail(*failed);
  for (const auto& node : spec.nodes)
    if (const auto pools = pools_of_spec(spec, node.name, interfaces_of(process_pools()));
        std::holds_alternative<failure>(pools) && (opts.node.empty() || opts.node == node.name))
      return fail(std::get<failure>(pools));
  const auto warnings = callback_logger(log_level::warn, [](severity, const std::string& line) {
    std::fprintf(stderr, "warning: %s\n", line.substr(line.find(' ') + 1).c_str());
  });
  if (const auto failed = check_start_options(opts, spec, etcd != nullptr, *warnings))
    return fail(*failed);
  for (const auto& fault : keyspace_faults(actors_of_program(), spec.keyspaces, nullptr, spec.nodes.size()))
    warnings->write(severity::warning, "node", fault.log_line());
  const auto result = check_config(spec, opts.node, etcd, *warnings);
  if (const auto* failed = std::get_if<failure>(&result))
    return fail(*failed);
  return print_help({std::get<std::string>(result) + "\n"});
}

/// `etcd` is null outside etcd mode.
int check_and_run(const options& opts, cluster_spec& spec,
                  const std::shared_ptr<const etcd_mode::settings>& etcd) {
  if (const auto failed = spec.tls.is_generated ? provide_certificates(spec, opts.data_dir) : status{})
    return fail(*failed);
  if (const auto failed = check_node(spec, opts.node))
    return fail(*failed);
  if (const auto failed = settle_machine(spec))
    return fail(*failed);
  // Keys, passwords and tokens are in memory.
  if ((!spec.tls.ca.empty() || (etcd && (etcd->client_tls || etcd->peer_tls))) && !opts.core_dumps)
    ::prctl(PR_SET_DUMPABLE, 0);
  running_node::register_messages();
  // Crash is the only recovery there is.
  set_fatal_storage_error_handler([](const std::string& message) { end_process(message); });
  // Whoever parses a message says what is wrong; Protobuf would write a line of its own for each.
  silence_protobuf_log();
  return run(opts, spec, etcd);
}

int run_schema_task(const options& opts) {
  const auto actors = actors_of_program();
  const program_schema own{actors};
  if (opts.what == options::task::print_schema)
    return print_help({schema_to_json(own.parts())});
  std::ostringstream text;
  text << std::ifstream{opts.schema_file, std::ios::binary}.rdbuf();
  const auto saved =
      text ? schema_from_json(text.view()) : std::unexpected{std::string{"is empty, or cannot be read"}};
  if (!saved || saved->parts().empty())
    return fail({errc::bad_config, "--check-schema: " + quorate::quoted(opts.schema_file) + " " +
                                       saved.error_or("has no parts")});
  if (const auto conflict = own.check(*saved).or_else([&] { return own.check_successor(*saved); }))
    return fail(*conflict);
  return print_help({"this program can read the data of " + quorate::quoted(opts.schema_file) + "\n"});
}

int run_as_etcd(std::span<const std::string> arguments) {
  auto prepared = prepare_etcd_start(arguments);
  if (const auto* help = std::get_if<help_text>(&prepared))
    return print_help(*help);
  if (const auto* failed = std::get_if<failure>(&prepared))
    return fail(*failed);
  auto& start = std::get<etcd_start>(prepared);
  if (start.process.only_checks)
    return only_check(start.process, start.spec, start.settings.get());
  return check_and_run(start.process, start.spec, start.settings);
}

int run_command(int argc, const char* const* argv) {
  if (const auto arguments = etcd_arguments({argv, static_cast<std::size_t>(argc)}))
    return run_as_etcd(*arguments);
  const auto parsed =
      parse_command_line({argv + (argc > 0 ? 1 : 0), static_cast<std::size_t>(argc > 0 ? argc - 1 : 0)});
  if (const auto* help = std::get_if<help_text>(&parsed))
    return print_help(*help);
  if (const auto* failed = std::get_if<failure>(&parsed))
    return fail(*failed);
  const auto& opts = std::get<options>(parsed);
  if (opts.what == options::task::print_schema || opts.what == options::task::check_schema)
    return run_schema_task(opts);
  if (opts.what != options::task::run) {
    silence_protobuf_log();
    if (const auto failed = run_offline(opts))
      return fail(*failed);
    const auto printed = std::fflush(stdout) == 0 && std::ferror(stdout) == 0;
    return static_cast<int>(printed ? exit_code::stopped : exit_code::could_not_start);
  }
  auto loaded = load_spec(opts.config_file, registered_names());
  if (const auto* failed = std::get_if<failure>(&loaded))
    return fail(*failed);
  auto& spec = std::get<cluster_spec>(loaded);
  return opts.only_checks ? only_check(opts, spec) : check_and_run(opts, spec, nullptr);
}

status add(program_parts&& own) {
  for (auto& m : own.machines)
    if (auto failed = add_machine(std::move(m)))
      return failed;
  if (find_machine("plain_map") == nullptr)
    if (auto failed = add_machine({"plain_map", "the key-value machine of clusters migrated from format 1",
                                   [] { return std::make_unique<plain_map>(); }}))
      return failed;
  for (auto& s : own.services)
    if (auto failed = add_service(std::move(s)))
      return failed;
  process_pools() = std::make_shared<const std::vector<pool_definition>>(std::move(own.pools));
  if (auto failed = check_pools(interfaces_of(process_pools()), own.actors))
    return failed;
  if (auto failed = set_process_actors(std::move(own.actors)))
    return failed;
  if (!own.protocols.empty())
    running_node::register_messages();  // so that a collision with them is reported
  for (auto& p : own.protocols)
    if (auto failed = add_protocol(std::move(p)))
      return failed;
  for (auto& b : own.balancers)
    if (auto failed = add_balancer(b))
      return failed;
  for (auto& s : own.strategies)
    if (auto failed = add_strategy(std::move(s)))
      return failed;
  for (const auto& p : own.pages)
    if (auto failed = add_page(p))
      return failed;
  return std::nullopt;
}

[[noreturn]] void serve_probes() {
  auto all = actors_of_program();
  for (const auto& pool : *process_pools())
    all.push_back(pool.messages);
  silence_protobuf_log();
  run_probe_helper(build_id(), all);
}

}  // namespace

int run_process(int argc, const char* const* argv, program_parts own) {
  const auto wrong = add(std::move(own));
  if (!wrong && is_probe_helper())
    serve_probes();
  const auto code = wrong ? fail(*wrong) : run_command(argc, argv);
  flush_logging(log_written_within);
  expect_exit();
  return code;
}

}  // namespace quorate
