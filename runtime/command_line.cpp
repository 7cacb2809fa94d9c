// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/command_line.hpp"

#include "actors/wording.hpp"
#include "runtime/base/http_client/address.hpp"
#include "runtime/server/version_report.hpp"
#include "runtime/spec/spec_check.hpp"

#include <CLI/App.hpp>
#include <CLI/Config.hpp>
#include <CLI/Formatter.hpp>

#include <charconv>
#include <map>
#include <optional>
#include <sstream>
#include <vector>

namespace quorate {

namespace {

constexpr const char* summary = R"(node_runtime: run one node of a leaderless replicated cluster.

  node_runtime --config-file=cluster.conf --node=n1 --data-dir=data/n1 [--log-level=info]
  node_runtime etcd [FLAG...]    take etcd's flags instead; see node_runtime etcd --help
)";

constexpr const char* help_footer = R"(Config file keys (* required):
  cluster.name*                       cluster name: a-z, 0-9, - and _
  cluster.protocol                    consensus protocol; default "mencius"
  cluster.<protocol>.<option>         options for that protocol; see its documentation
  cluster.balancer                    policy that routes commands to nodes; default "local"
  cluster.<balancer>.<option>         options for that balancer; see its documentation
  cluster.sync                        catch-up strategy for lagging nodes; default "push-pull"
  cluster.machine                     state machine; default "services"
  cluster.nodes*                      list of { name, host, port, http, listen }; 1 to 9 voting nodes:
      name*   node name
      host*   IP address or host name that peers connect to
      port*   TCP port that peers connect to
      http*   "host:port" to bind for clients
      etcd    "host:port" to bind for the etcd v3 API; default none
      listen  "host:port" to bind for peers; defaults to host and port
      votes   false: replicate the data without voting
      standby true: replicate without voting until promoted to replace an unreachable member
      zone    failure domain; a shard's replicas are spread over zones; defaults to the host
      shards  false: route keyspace requests, but hold no shard replicas
    or a pattern in braces, whose strings may contain {i} (the index, from 0) and {name}:
      name*, host*, port*, http*, etcd, listen, zone   as above
      count*  number of nodes
      voters  how many of the first nodes vote; default 3, or count if that is lower
  cluster.keyspaces                   list of sharded state machines, created once there are enough nodes:
      name*     keyspace name
      shards    number of shards, or "auto" to split as the cluster grows; default 12
      replicas  nodes per shard; default 3
      machine   state machine; default "key_value"
      protocol  consensus protocol; defaults to the cluster's
  cluster.pools                       list that overrides the options of the program's pools and singletons:
      name*             pool name
      nodes             names of the nodes that run it, with * and ?; default all
      instances         instances per node; default 1
      concurrency       open calls per instance; default 1, or 64 in a singleton
      balancer          policy that chooses a node; default "least_connections"
      balancer-options  options of that policy
      detached          give each instance a thread; default false
      user              user whose rights the instances have; default: all data
      drain             time for open calls when the node stops; default 10s
      handler-timeout   replace an instance that takes longer to start or respond; default 5min
      lease             how long a singleton or a key is gone after its node fails; default 5s
      idle              end a virtual actor's instance after this long without a call; default 2min
      keys-max          virtual actors' instances per node; default 100000
      cancel-abandoned  cancel the calls of callers that are gone; default false
  cluster.replace_after               minimum downtime before a standby replaces a member; default never
  cluster.replace_empty               true: accept a member's new, empty disk automatically
  cluster.program-id                  replaces the build ID, for builds that compute the same results
  cluster.program-settings            extends the ID, for settings that change results
  cluster.confirm-results             true: a majority votes on each result; false: none waits for one
  cluster.timeouts.replace-empty      silence of the old disk before that; default 30s
  cluster.timeouts.request            timeout for requests that do not set one; default 5s
  cluster.timeouts.heartbeat          heartbeat interval; default 100ms
  cluster.timeouts.suspect            silence after which a node is considered unreachable; default 1s
  cluster.timeouts.rules              maximum age of the access rules for keyspace requests; default 10s
  cluster.timeouts.split-after        how long an "auto" keyspace needs more shards first; default 10min
  cluster.timeouts.split-interval     minimum time between its splits; default 1h
  cluster.timeouts.handler            a handler that runs longer counts as crashed; default never
  cluster.etcd.progress               interval of progress notifications to etcd watchers; default 5s
  cluster.limits.link-bytes           maximum bytes in flight to one peer; default 16777216
  cluster.limits.requests-in-flight   maximum concurrent client requests; default 4096
  cluster.limits.connections          maximum client connections; default 4096
  cluster.limits.streams              maximum watches over HTTP; default 2048
  cluster.limits.log-entries          batches retained for lagging nodes; default 20000
  cluster.limits.log-bytes            bytes retained for lagging nodes; default 268435456
  cluster.limits.move-bytes           bytes per second that shard moves copy into a node; default 67108864
  cluster.limits.store-memory         bytes for the state's memtables and caches; default 1/8 of the memory
  cluster.limits.disk-reserve         free disk space, in bytes, below which writes are rejected
  cluster.tls.ca, .certificate, .key  PEM files for TLS (mTLS between peers); see "quorate cert"
  cluster.tls.clients                 false: serve HTTP without TLS
  cluster.tls.crl                     certificate revocation list; default crl.pem beside the CA's file
  cluster.tls.users-ca                a further CA, for users only
  cluster.tls.users-ca-admin          true: that CA may sign for the user admin
  cluster.tls.require-client-certificate
                                      true: refuse clients without a certificate
  cluster.access                      "users": role-based access control (RBAC), the usual mode with
                                      cluster.tls; "open": no access control
  cluster.insecure                    true: allow listening beyond loopback without cluster.tls
  cluster.allowed-origins             web pages that may call the HTTP API with a bearer token, such as
                                      ["https://app.example.com"]; default none
  cluster.security                    for one node, in place of tls, insecure and access: "auto" creates certificates
                                      beside the data directory, "tls" also closes an open cluster, "none" is insecure
  cluster.allowed-hosts               further names under which clients call a node without TLS and users
  cluster.observe.console             false: disable the web console at /console/
  cluster.observe.metrics-open        true: allow GET /metrics without authentication
  cluster.observe.slow-request        log requests that take at least this long; default 250ms
  cluster.observe.trace-ratio         fraction of requests sampled for tracing, 0 to 1; default 0
  cluster.observe.traces              "http://…": URL of a trace collector
  cluster.observe.shutdown-delay      how long /readyz reports the shutdown before the node stops
  cluster.audit.writes, .reads        true: also record these in audit.log in the data directory
Values may contain ${VARIABLE} or ${VARIABLE:-default}, except file names and plug-in options.

Environment:
  QUORATE_LEVEL_DELAY  how long after the last node's upgrade the feature level rises, or "never"; default 24h

Exit codes:
  0  clean shutdown
  1  could not start or continue: port or data directory in use, disk failure
  2  invalid command line or config file

Signals:
  SIGTERM, SIGINT  shut down cleanly

The log goes to stderr unless --log-file is set.)";

void declare_options(CLI::App& app) {
  app.set_help_flag();
  app.allow_extras();
  app.footer(help_footer);
  app.get_formatter()->column_width(24);
  app.option_defaults()->group("Options (--option=value or --option value)");
  const auto option = [&app](const char* name, const char* value, const char* description) {
    app.add_option(name)->description(description)->type_name(value)->take_last();
  };
  const auto flag = [&app](const char* name, const char* description) {
    app.add_flag(name)->description(description);
  };
  option("--config-file", "FILE",
         "Read the cluster configuration from FILE, the same on every machine; required");
  option("--node", "NAME", "Run as the node with this name in the config file; required");
  option("--data-dir", "DIR",
         "Store data in DIR, which is permanently tied to this node and cluster; required;\n"
         "of an absolute path, only the last part is created");
  option("--join", "HOST:PORT",
         "Join a cluster through a member's HTTP address or URL instead of bootstrapping\n"
         "one; takes effect if the data directory is new; separate several with commas");
  option("--join-token-file", "FILE", "With users and no TLS, join with the administrator's token in FILE");
  option("--restore", "SOURCE",
         "Start a single-node cluster from a snapshot file, also of etcdctl, or from a\n"
         "target of quorate backup; the data directory must be new");
  option("--restore-if-empty", "SOURCE",
         "Restore only if all configured nodes are empty, and join otherwise; may stay\n"
         "on every node's command line");
  flag("--restore-paused", "After a restore, hold the actors' timers and messages outside keyspaces\n"
                           "until quorate actor resume");
  flag("--yes", "Restore a snapshot of etcdctl although it lacks the data of the keyspaces");
  option("--backup-key-file", "FILE", "Decrypt the backup with the key in FILE");
  option("--force-new-epoch-once", "NODE:EPOCH",
         "Like --force-new-epoch, without confirmation, if this node is NODE and its\n"
         "data directory is in EPOCH, unless a majority runs; other nodes follow NODE");
  flag("--check-config", "Check the config file and its certificates, and exit without starting or\n"
                         "writing anything; needs only --config-file");
  flag("--print-schema", "Print the types of this program's actors as JSON and exit; takes no other option");
  option("--check-schema", "FILE",
         "Exit with 2 if this program would misread the data of the schema in FILE, from\n"
         "--print-schema or quorate schema show; takes no other option");
  flag("--show", "Print a summary of the data directory and exit; use with --data-dir only");
  flag("--force-new-epoch", "Recover from the permanent loss of a majority by making this node the only\n"
                            "member; asks for confirmation; use with --data-dir only");
  flag("--accept-replay", "Let the next start replay the log even if the results differ from the first\n"
                          "execution, which may undo acknowledged commands; use with --data-dir only");
  flag("--recover-access", "Print an administrator's token for one hour, from the node that runs on this\n"
                           "directory; it is recorded in the audit log; use with --data-dir only");
  option("--log-level", "LEVEL",
         "Set the log level: trace, debug, info, warn, error or off; default info;\n"
         "trace logs every message that a role receives and every action it takes");
  option("--log-format", "FORMAT", "Log as text or json (one object per line); default text");
  option("--log-file", "FILE",
         "Log to FILE instead of stderr, rotating through five files of 64 MiB;\n"
         "SIGHUP reopens the file if it was moved");
  flag("--core-dumps", "Allow core dumps even with cluster.tls; they contain the private keys");
  flag("--help", "Print this help");
  flag("--version", "Print the version");
}

failure wrong(std::string what) {
  return {errc::bad_config, std::move(what) + " (see --help)"};
}

/// CLI11 would accept "--show=no", and would take the next option as the value of "--node=" or "--node".
status check_values(const CLI::App& app, std::span<const char* const> arguments) {
  for (std::size_t i = 0; i < arguments.size(); ++i) {
    const std::string argument = arguments[i];
    const auto name = argument.substr(0, argument.find('='));
    const auto* option = name.starts_with("--") ? app.get_option_no_throw(name) : nullptr;
    if (option == nullptr)
      continue;
    const std::string_view next = i + 1 < arguments.size() ? arguments[i + 1] : "";
    if (option->get_expected_max() == 0 && argument != name)
      return wrong(name + " takes no value");
    if (option->get_expected_max() > 0 &&
        (argument == name ? next.empty() || next.starts_with("--") : argument == name + "="))
      return wrong(name + " needs a value");
  }
  return std::nullopt;
}

failure unknown_argument(const CLI::App& app, const std::string& argument) {
  if (!argument.starts_with('-') || argument == "-" || argument == "--")
    return wrong("unexpected argument " + quorate::quoted(argument));
  std::vector<std::string> names;
  for (const auto* option : app.get_options())
    names.push_back(option->get_name());
  const auto name = argument.substr(0, argument.find('='));
  const auto close = nearest(name, names);
  return wrong("unknown option " + quorate::quoted(name) +
               (close.empty() ? "" : "; did you mean " + close + "?"));
}

/// The options' values, or a mistake.
std::variant<std::map<std::string, std::string>, failure> values_of(CLI::App& app,
                                                                    std::span<const char* const> arguments) {
  if (auto problem = check_values(app, arguments))
    return *std::move(problem);
  try {
    // CLI11 expects the last argument first.
    app.parse(std::vector<std::string>{arguments.rbegin(), arguments.rend()});
  } catch (const CLI::ParseError& error) {
    return wrong(error.what());
  }
  if (const auto extra = app.remaining(); !extra.empty())
    return unknown_argument(app, extra.front());
  std::map<std::string, std::string> values;
  for (const auto* option : app.parse_order())
    if (!values.emplace(option->get_name(), option->results().front()).second &&
        option->get_expected_max() > 0)
      return wrong(option->get_name() + " is given twice");
  return values;
}

status read_members_to_join(const std::string& list, options& out) {
  constexpr std::size_t members_max = 32;
  std::istringstream entries{list};
  std::size_t count = 0;
  for (std::string entry; std::getline(entries >> std::ws, entry, ',');)
    try {
      entry.erase(entry.find_last_not_of(" \t\r\n") + 1);
      out.join.append(count++ == 0 ? "" : ",").append(http_client::parse_address(entry).text());
    } catch (const std::invalid_argument&) {
      return wrong("--join: " + quorate::quoted(entry) + " is not a valid HOST:PORT");
    }
  if (count == 0 || count > members_max)
    return wrong("--join takes 1 to " + std::to_string(members_max) + " addresses");
  return std::nullopt;
}

/// Reads the options that say where the node's cluster comes from.
status read_origin(std::map<std::string, std::string>& values, options& out) {
  std::vector<std::string> given;
  for (const auto* name : {"--restore", "--restore-if-empty", "--join"})
    if (values.contains(name))
      given.emplace_back(name);
  if (given.size() > 1)
    return wrong(given[0] + " and " + given[1] + " cannot be used together");
  out.restore = values["--restore"];
  out.restore_if_empty = values["--restore-if-empty"];
  out.restore_paused = values.contains("--restore-paused");
  if (out.restore_paused && out.restore.empty() && out.restore_if_empty.empty())
    return wrong("--restore-paused needs --restore or --restore-if-empty");
  out.restore_without_keyspaces = values.contains("--yes");
  if (out.restore_without_keyspaces && out.restore.empty() && out.restore_if_empty.empty())
    return wrong("--yes needs --restore or --restore-if-empty");
  out.backup_key_file = values["--backup-key-file"];
  out.join_token_file = values["--join-token-file"];
  if (const auto& text = values["--force-new-epoch-once"]; !text.empty()) {
    const auto colon = std::min(text.find(':'), text.size() - 1);
    const auto* end = text.data() + text.size();
    const auto read = std::from_chars(text.data() + colon + 1, end, out.forced_epoch);
    if (colon == 0 || read.ec != std::errc{} || read.ptr != end)
      return wrong("--force-new-epoch-once: " + quorate::quoted(text) + " is not NODE:EPOCH, such as n1:4");
    out.forced_node = text.substr(0, colon);
  }
  return values.contains("--join") ? read_members_to_join(values["--join"], out) : std::nullopt;
}

}  // namespace

std::variant<options, help_text, failure> parse_command_line(std::span<const char* const> arguments) {
  CLI::App app{summary, "node_runtime"};
  declare_options(app);
  for (const std::string_view argument : arguments) {
    if (argument == "--help")
      return help_text{app.help()};
    if (argument == "--version")
      return help_text{version_report()};
  }
  auto parsed = values_of(app, arguments);
  if (auto* problem = std::get_if<failure>(&parsed))
    return std::move(*problem);
  auto& values = std::get<0>(parsed);
  options out;
  for (const auto& [flag, task] :
       {std::pair{"--show", options::task::show}, std::pair{"--force-new-epoch", options::task::force},
        std::pair{"--accept-replay", options::task::accept_replay},
        std::pair{"--recover-access", options::task::recover_access}}) {
    if (!values.contains(flag))
      continue;
    out.what = task;
    if (values.size() != 2 || !values.contains("--data-dir"))
      return wrong(std::string{flag} + " requires --data-dir and accepts no other option");
    out.data_dir = values["--data-dir"];
    return out;
  }
  if (values.contains("--print-schema") || values.contains("--check-schema")) {
    if (values.size() != 1)
      return wrong("--print-schema and --check-schema accept no other option");
    out.what = values.contains("--print-schema") ? options::task::print_schema : options::task::check_schema;
    out.schema_file = values["--check-schema"];
    return out;
  }
  out.only_checks = values.contains("--check-config");
  for (const std::string name : {"--config-file", "--node", "--data-dir"})
    if (!values.contains(name) && (!out.only_checks || name == "--config-file"))
      return wrong(name + " is missing");
  out.config_file = values["--config-file"];
  out.node = values["--node"];
  out.data_dir = values["--data-dir"];
  if (auto problem = read_origin(values, out))
    return *std::move(problem);
  out.core_dumps = values.contains("--core-dumps");
  out.log.file = values["--log-file"];
  if (const auto found = values.find("--log-format"); found != values.end()) {
    if (found->second != "text" && found->second != "json")
      return wrong("--log-format: " + quorate::quoted(found->second) + " is neither text nor json");
    out.log.format = found->second == "json" ? log_format::json : log_format::text;
  }
  if (const auto found = values.find("--log-level"); found != values.end()) {
    const auto level = log_level_of(found->second);
    if (!level)
      return wrong("--log-level: " + quorate::quoted(found->second) +
                   " is not one of trace, debug, info, warn, error, off");
    out.level = *level;
  }
  return out;
}

status check_node(const cluster_spec& spec, std::string_view node) {
  if (const auto* found = spec.find(node); found != nullptr)
    return check_encryption(spec, *found);
  std::vector<std::string> names;
  for (const auto& n : spec.nodes)
    names.push_back(n.name);
  return failure{errc::bad_config,
                 "--node: " + quoted(node) + " is not in the cluster; its nodes: " + listed(names)};
}

}  // namespace quorate
