// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/process.hpp"

#include "actors/fatal_storage_error.hpp"
#include "actors/rows.hpp"
#include "balancers/registry.hpp"
#include "protocols/registry.hpp"
#include "runtime/edges/http/pages/pages.hpp"
#include "runtime/log/last_line.hpp"
#include "runtime/log/library_output.hpp"
#include "runtime/log/logging.hpp"
#include "runtime/machines/machines.hpp"
#include "runtime/machines/plain_map.hpp"
#include "runtime/members/founding.hpp"
#include "runtime/messages/shell/register_messages.hpp"
#include "runtime/offline.hpp"
#include "runtime/replica/state_restore.hpp"
#include "runtime/running_node.hpp"
#include "runtime/self_restart.hpp"
#include "runtime/sockets/ip_address.hpp"
#include "runtime/supervisor.hpp"
#include "sync/registry.hpp"

#include <google/protobuf/stubs/logging.h>

#include <sys/prctl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <atomic>
#include <csignal>
#include <cstdio>
#include <cstdlib>

namespace quorate {

namespace {

constexpr unsigned stop_within_seconds = 5;
constexpr std::chrono::milliseconds log_written_within{500};

int fail(const failure& f) {
  say_last(f.message, line_form::of_program);
  return static_cast<int>(f.code == errc::bad_config ? exit_code::bad_config : exit_code::could_not_start);
}

/// Waits until somebody asks for the end, or `again` for a new start; returns how. \pre begin_process has blocked these
/// signals
int await_stop(running_node& running) {
  const auto& again = running.again;
  sigset_t signals;
  sigemptyset(&signals);
  for (const auto signal : {SIGTERM, SIGINT, SIGHUP, SIGUSR2})
    sigaddset(&signals, signal);
  for (;;) {
    int signal = 0;
    sigwait(&signals, &signal);
    if (signal == SIGTERM || signal == SIGINT || again)
      return signal;
    if (signal == SIGUSR2)
      continue;  // from somebody who thinks of another program
    // From a terminal that is closed, from whoever moves log files about, or has put new certificates there.
    running.look_at_files();
    reopen_log();
    log(severity::info, "node",
        "received SIGHUP: reopening the log file if it was moved and reloading changed certificates; the "
        "config file is read only at startup");
  }
}

/// What was made by somebody else, or by an earlier version, may be open to others. What this process makes is not.
void warn_of_loose_directory(const std::string& path) {
  struct stat about = {};
  if (::stat(path.c_str(), &about) == 0 && (about.st_mode & (S_IRWXG | S_IRWXO)) != 0)
    log(severity::warning, "node",
        "the data directory " + path +
            " is accessible to other users of this machine; restrict it with chmod -R go=");
}

/// A process that has restarted itself still has --restore on its command line.
bool has_restored_already(const running_node& r) {
  const auto saved = founding::saved_in(*r.journal->view(lasting_role(founding::kind)));
  return self_restarts() > 0 && saved && saved->phase() == wire::Hello::FOUNDED;
}

/// \returns the exit code; nothing where the node has to start anew, with a restored state or under the number that its
/// disk has got
std::optional<int> run_once(const options& opts, const cluster_spec& spec) {
  const auto& self = *spec.find(opts.node);
  running_node r{.spec = spec, .self = self};
  auto failed = r.count_files();
  if (!failed)
    failed = r.lock_disk(opts.data_dir);
  if (!failed)
    failed = r.take_ports();
  if (!failed)
    failed = r.open_disk();
  if (!failed && !opts.join.empty())
    failed = r.join(opts.join);
  if (!failed && !opts.restore.empty() && !has_restored_already(r))
    failed = r.restore(opts.restore);
  if (!failed)
    failed = r.settle();
  if (failed) {
    r.stop();
    // Asked to stop while it waited to join.
    if (failed->code == errc::shutting_down)
      return static_cast<int>(exit_code::stopped);
    return fail(*failed);
  }
  log(severity::info, "node", "boot " + std::to_string(r.disk->boot().value) + " on " + opts.data_dir);
  warn_of_loose_directory(opts.data_dir);
  if (spec.insecure)
    log(severity::warning, "node",
        "may listen beyond loopback without encryption (cluster.insecure): anyone who can reach these ports "
        "can read and write all data");
  else if (is_restricted(spec, self))
    log(severity::warning, "node",
        "UNENCRYPTED AND UNAUTHENTICATED: this node listens beyond loopback without TLS. Any host that "
        "reaches it can read and append to the log, or impersonate a peer. Remote clients get 403 for all "
        "other features until you configure cluster.tls or set cluster.insecure = true");
  else if (spec.tls.ca.empty())
    log(severity::info, "node",
        "listening on loopback only, without encryption (quorate cert init creates certificates)");

  const auto awaits_state = state_restore::awaited_index(*r.state).has_value();
  if (awaits_state)
    r.state->when_replaced([&r] {
      r.again = true;
      ::kill(::getpid(), SIGUSR2);
    });
  failed = r.start();
  if (failed) {
    r.stop();
    return fail(*failed);
  }
  log(severity::info, "node",
      "serves clients on " + endpoint(self.http_host, self.http_port) + ", other nodes on " +
          endpoint(self.listen_host, self.listen_port));
  tell_supervisor("READY=1");
  const auto signal = await_stop(r);
  const auto again = signal == SIGUSR2;
  // systemd kills a service that keeps running after STOPPING=1.
  if (!again)
    tell_supervisor("STOPPING=1");
  r.stopping = true;
  // Whoever sends clients here has to notice first.
  if (const auto delay = spec.observe.shutdown_delay; !again && delay > duration{0}) {
    log(severity::info, "node", "stopping in " + std::to_string(delay / std::chrono::seconds{1}) + " s");
    // Whoever asks a second time does not want to wait.
    sigset_t signals;
    sigemptyset(&signals);
    sigaddset(&signals, SIGTERM);
    sigaddset(&signals, SIGINT);
    const timespec most{delay / std::chrono::seconds{1}, 0};
    static_cast<void>(sigtimedwait(&signals, nullptr, &most));
  }
  log(severity::info, "node",
      again && !r.history->fence().empty() ? "stopping all roles; only the status endpoints keep running"
      : again && awaits_state              ? "restarting with the restored state"
      : again            ? "restarting with the node ID that the cluster assigned to this data directory"
      : signal == SIGINT ? "stopping: SIGINT"
                         : "stopping: SIGTERM");
  // CAF cannot be told to give up a connection that it is making to a host which does not answer. Nothing is lost, since
  // what was acknowledged is durable already.
  end_after(stop_within_seconds, "shutdown timed out; exiting now", static_cast<int>(exit_code::stopped));
  r.stop();
  if (!again)
    return static_cast<int>(exit_code::stopped);
  return std::nullopt;
}

int run(const options& opts, const cluster_spec& spec) {
  prepare_self_restart();
  if (const auto failed = start_logging(spec.find(opts.node)->name, opts.level, opts.log))
    return fail(*failed);
  capture_library_output();
  for (const auto& warning : spec.warnings)
    log(severity::warning, "node", warning);
  auto now = opts;
  for (;;) {
    if (const auto code = run_once(now, spec))
      return *code;
    now.restore.clear();
    has_ended_in_time();
  }
}

}  // namespace

known_names registered_names() {
  known_names known;
  known.protocols = names_of(all_protocols());
  known.balancers = names_of(all_balancers());
  known.syncs = names_of(sync::all_strategies());
  known.machines = names_of(machines());
  known.check_options = [](const std::string& name,
                           const std::map<std::string, std::string>& given) -> status {
    const auto* p = find_protocol(name);
    return p ? p->check_options(given) : std::nullopt;
  };
  known.check_sync = [](const std::string& name, const std::map<std::string, std::string>& options) {
    return sync::find_strategy(name)->check_options(options);
  };
  known.check_balancer = [](const std::string& name,
                            const std::map<std::string, std::string>& given) -> status {
    const auto* b = find_balancer(name);
    return b ? b->check_options(given) : std::nullopt;
  };
  return known;
}

namespace {

int run_command(int argc, const char* const* argv) {
  const auto parsed =
      parse_command_line({argv + (argc > 0 ? 1 : 0), static_cast<std::size_t>(argc > 0 ? argc - 1 : 0)});
  if (const auto* help = std::get_if<help_text>(&parsed)) {
    const auto printed = std::fputs(help->text.c_str(), stdout) >= 0 && std::fflush(stdout) == 0;
    return static_cast<int>(printed ? exit_code::stopped : exit_code::could_not_start);
  }
  if (const auto* failed = std::get_if<failure>(&parsed))
    return fail(*failed);
  const auto& opts = std::get<options>(parsed);
  if (opts.what != options::task::run) {
    google::protobuf::SetLogHandler(nullptr);
    const auto failed =
        opts.what == options::task::show ? show_data(opts.data_dir) : force_new_epoch(opts.data_dir);
    if (failed)
      return fail(*failed);
    const auto printed = std::fflush(stdout) == 0 && std::ferror(stdout) == 0;
    return static_cast<int>(printed ? exit_code::stopped : exit_code::could_not_start);
  }
  auto loaded = load_spec(opts.config_file, registered_names());
  if (const auto* failed = std::get_if<failure>(&loaded))
    return fail(*failed);
  auto& spec = std::get<cluster_spec>(loaded);
  spec.machine = founded_machine(spec.machine);
  if (const auto failed = check_node(spec, opts.node))
    return fail(*failed);
  // Keys, passwords and tokens are in memory.
  if (!spec.tls.ca.empty() && !opts.core_dumps)
    ::prctl(PR_SET_DUMPABLE, 0);
  register_messages();
  transport::register_messages();
  // Crash is the only recovery there is.
  set_fatal_storage_error_handler([](const std::string& message) { end_process(message); });
  // Whoever parses a message says what is wrong; Protobuf would write a line of its own for each.
  google::protobuf::SetLogHandler(nullptr);
  return run(opts, spec);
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
  for (auto& p : own.protocols)
    if (auto failed = add_protocol(std::move(p)))
      return failed;
  for (auto& b : own.balancers)
    if (auto failed = add_balancer(b))
      return failed;
  for (const auto& p : own.pages)
    if (auto failed = add_page(p))
      return failed;
  return std::nullopt;
}

}  // namespace

int run_process(int argc, const char* const* argv, program_parts own) {
  const auto wrong = add(std::move(own));
  const auto code = wrong ? fail(*wrong) : run_command(argc, argv);
  flush_logging(log_written_within);
  expect_exit();
  return code;
}

}  // namespace quorate
