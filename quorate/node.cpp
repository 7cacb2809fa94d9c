// SPDX-License-Identifier: BSD-3-Clause
#include "quorate/node.hpp"

#include "actors/access.hpp"
#include "actors/wording.hpp"
#include "runtime/backup/target.hpp"
#include "runtime/base/log/crash_report.hpp"
#include "runtime/base/sockets/ip_address.hpp"
#include "runtime/client/callback_thread.hpp"
#include "runtime/client/in_process_backend.hpp"
#include "runtime/client/replaceable_backend.hpp"
#include "runtime/etcd/node/etcd_module.hpp"
#include "runtime/machines/actor_machine.hpp"
#include "runtime/node/setup/registered_names.hpp"
#include "runtime/server/host_process.hpp"
#include "runtime/server/supervised_node.hpp"
#include "runtime/spec/spec_check.hpp"
#include "runtime/transport/transport.hpp"

#include <spdlog/logger.h>

#include <sys/resource.h>

#include <array>
#include <stdexcept>
#include <thread>

namespace quorate {

namespace {

cluster_spec spec_or_throw(spec_result result) {
  if (const auto* failed = std::get_if<failure>(&result))
    throw std::invalid_argument{failed->message};
  return std::get<cluster_spec>(std::move(result));
}

[[noreturn]] void throw_node_failure(const failure& failed) {
  if (failed.code == errc::bad_config)
    throw std::invalid_argument{failed.message};
  throw std::runtime_error{failed.message};
}

void check_node_options(const node_options& options, const cluster_spec& spec) {
  const auto reject = [](const std::string& why) { throw std::invalid_argument{"node_options::" + why}; };
  if (spec.find(options.name) == nullptr) {
    std::vector<std::string> names;
    names.reserve(spec.nodes.size());
    for (const auto& node : spec.nodes)
      names.push_back(node.name);
    reject("name is " + quorate::quoted(options.name) + "; the spec's nodes are " + listed(names));
  }
  if (options.data_dir.empty())
    reject("data_dir is empty; name a directory for the node's data");
  if (!options.join.empty() && !split_endpoint(options.join))
    reject("join is " + quorate::quoted(options.join) + "; it must be a member's HTTP address, host:port");
  if (!options.join.empty() && !options.restore.empty())
    reject("join and restore are both set; a restored node starts a cluster of its own");
}

/// The node opens its files again and again, and the program may change its working directory meanwhile.
void make_paths_absolute(running_node_setup& setup) {
  auto& tls = setup.spec.tls;
  // Only an absolute path needs its parent; see check_volume.
  if (std::error_code ignored; std::filesystem::path{setup.data_dir}.is_relative())
    std::filesystem::create_directories((std::filesystem::path{setup.data_dir} / "..").lexically_normal(),
                                        ignored);
  for (auto* path : {&setup.data_dir, &setup.backup_key_file, &setup.join_token_file, &tls.ca,
                     &tls.certificate, &tls.key, &tls.crl, &tls.users_ca})
    if (!path->empty())
      *path = std::filesystem::absolute(*path);
  if (!setup.restore.empty() && !backups::is_s3_url(setup.restore))
    setup.restore = std::filesystem::absolute(setup.restore);
}

running_node_setup setup_of(const cluster_spec& given, const node_options& options, cluster_program program) {
  auto& actors = program.actors;
  running_node_setup setup{.spec = spec_or_throw(check_spec(given, registered_names())),
                           .node = options.name,
                           .data_dir = options.data_dir,
                           .join = options.join,
                           .restore = options.restore,
                           .backup_key_file = options.backup_key_file,
                           .restore_paused = options.restore_paused,
                           .restore_without_keyspaces = options.restore_without_keyspaces,
                           .join_token_file = options.join_token_file};
  check_node_options(options, setup.spec);
  if (const auto exposed = check_encryption(setup.spec, *setup.spec.find(setup.node)))
    throw std::invalid_argument{exposed->message};
  make_paths_absolute(setup);
  if (const auto failed = check_actors(actors))
    throw std::invalid_argument{failed->message};
  if (setup.spec.machine != actor_machine_name)
    throw std::invalid_argument{"cluster.machine is " + quorate::quoted(setup.spec.machine) +
                                "; an embedded node needs " + quorate::quoted(actor_machine_name)};
  setup.pools = std::make_shared<const std::vector<pool_definition>>(std::move(program.pools));
  setup.pool_keyspace = options.handles.keyspace;
  if (const auto failed = check_pools(interfaces_of(setup.pools), actors))
    throw std::invalid_argument{failed->message};
  setup.machine = actor_machine(std::move(actors));
  if (rlimit files{}; ::getrlimit(RLIMIT_NOFILE, &files) == 0)
    setup.files_max = files.rlim_cur;
  return setup;
}

std::shared_ptr<node_logger> logger_of(const node_options& options, const backend* connection) {
  return callback_logger(options.level, [connection, on_log = options.on_log,
                                         logger = options.logger](severity level, const std::string& line) {
    constexpr std::array<std::pair<log_level, spdlog::level::level_enum>, 5> levels{
        {{log_level::trace, spdlog::level::trace},
         {log_level::debug, spdlog::level::debug},
         {log_level::info, spdlog::level::info},
         {log_level::warn, spdlog::level::warn},
         {log_level::error, spdlog::level::err}}};
    const auto& [ours, theirs] = levels[static_cast<std::size_t>(level)];
    struct restore_mark {
      const backend* outer;
      ~restore_mark() { callback_thread_of = outer; }
    } const restore{std::exchange(callback_thread_of, connection)};
    if (logger)
      logger->log(theirs, spdlog::string_view_t{line.data(), line.size()});
    if (on_log)
      on_log(ours, line);
  });
}

}  // namespace

embedded_node::embedded_node(caf::actor_system& system, const cluster_spec& spec, const node_options& options,
                             std::vector<replicated_actor> actors)
    : embedded_node(cluster_program{std::move(actors)}, system, spec, options) {}

embedded_node::embedded_node(cluster_program program, caf::actor_system& system, const cluster_spec& spec,
                             const node_options& options)
    : cluster_access(system) {
  check(options.handles);
  auto setup = setup_of(spec, options, std::move(program));
  setup.pool_system = &system;
  guard_ = std::make_unique<host_process_guard>(*setup.spec.find(setup.node), setup.data_dir);
  if (options.report_crashes)
    install_crash_report();
  const auto connection = std::make_shared<replaceable_backend>();
  connect(connection, options.handles);
  const auto logger = logger_of(options, connection.get());
  for (const auto& warning : setup.spec.warnings)
    logger->write(severity::warning, "node", warning);

  in_process_backend::options client{
      .cluster = setup.spec.name,
      .limits = {.deadline = options.handles.timeout},
      .principal = std::string{user_prefix} + options.user,
      .on_warning = [logger](const std::string& line) { logger->write(severity::warning, "node", line); }};
  for (const auto& keyspace : setup.spec.keyspaces)
    client.more_awaited_keyspaces.insert(keyspace.name);
  supervised_node::events on;
  // The session runs in the node's actor system, so that no actor handle crosses from one system to the other.
  on.started = [connection, client](running_node& node) mutable {
    client.pool_loop = transport::loop(node.system());
    auto session = std::make_shared<in_process_backend>(node.system(), client);
    session->attach(0, node.client_service());
    connection->attach(std::move(session));
  };
  on.stopping = [connection] { connection->detach("the node is stopping or restarting"); };
  on.failed = [connection, report = options.on_failure](const std::string& why) {
    connection->detach("the node has failed: " + why);
    if (report)
      report(why);
  };
  node_ = std::make_unique<supervised_node>(std::move(setup), logger, options.join_timeout, std::move(on),
                                            etcd::modules_of);

  const auto failed = node_->start();
  if (!failed) {
    guard_->stop_at_exit([this] {
      disconnect();
      // A failed node has stopped already, and its `on_failure` may be the caller of `exit`.
      if (node_->fatal_error())
        return;
      // The exit does not wait for a long drain, and must not destroy static objects under a running node.
      constexpr std::chrono::seconds drain_max{3};
      node_->with_node([&](running_node& node) { node.drain_pools(drain_max); });
      node_->stop();
    });
    return;
  }
  if (failed->code == errc::shutting_down)
    throw std::runtime_error{"the cluster at " + options.join +
                             " did not admit this node within join_timeout (" +
                             std::to_string(options.join_timeout.count()) + " ms); " + failed->message};
  throw_node_failure(*failed);
}

embedded_node::embedded_node(caf::actor_system& system, const std::filesystem::path& config_file,
                             const node_options& options, std::vector<replicated_actor> actors)
    : embedded_node(system, load(config_file), options, std::move(actors)) {}

cluster_spec embedded_node::load(const std::filesystem::path& config_file) {
  return spec_or_throw(load_spec(config_file, registered_names()));
}

embedded_node::~embedded_node() {
  if (host_process_guard::is_forked_child()) {
    // The node's threads, files and connections are the parent's.
    static_cast<void>(guard_.release());
    static_cast<void>(node_.release());
    return;
  }
  check_may_block();
  guard_->cancel_stop();
  duration delay{};
  node_->with_node([&](const running_node& node) { delay = node.spec().observe.shutdown_delay; });
  if (delay > duration{}) {
    announce_stop();
    std::this_thread::sleep_until(announced_at_.load() + delay);
  }
  node_->with_node([](running_node& node) { node.drain_pools(); });
  disconnect();
}

bool embedded_node::wait_until_ready(std::chrono::milliseconds timeout) const {
  check_may_block();
  using std::chrono::steady_clock;
  for (const auto began = steady_clock::now();; std::this_thread::sleep_for(std::chrono::milliseconds{10})) {
    auto ready = false;
    node_->with_node([&](running_node& node) { ready = node.data().health().ok; });
    if (ready || fatal_error() ||
        std::chrono::floor<std::chrono::milliseconds>(steady_clock::now() - began) >= timeout)
      return ready;
  }
}

std::optional<std::string> embedded_node::fatal_error() const {
  return node_->fatal_error();
}

void embedded_node::announce_stop() {
  check_may_block();
  node_->with_node(&running_node::announce_stop);
  auto never = std::chrono::steady_clock::time_point::max();
  announced_at_.compare_exchange_strong(never, std::chrono::steady_clock::now());
}

void embedded_node::reload_certificates() {
  check_may_block();
  node_->with_node(&running_node::reload_certificates);
}

data_summary embedded_node::inspect_data(const std::filesystem::path& data_dir) {
  auto result = summarize_data(data_dir);
  if (const auto* failed = std::get_if<failure>(&result))
    throw_node_failure(*failed);
  return std::get<data_summary>(std::move(result));
}

void embedded_node::force_new_epoch(const std::filesystem::path& data_dir, const std::string& cluster_name) {
  if (const auto failed = force_confirmed_epoch(data_dir, cluster_name))
    throw_node_failure(*failed);
}

void embedded_node::accept_replay(const std::filesystem::path& data_dir) {
  if (const auto failed = quorate::accept_replay(data_dir))
    throw_node_failure(*failed);
}

}  // namespace quorate
