// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/command_line.hpp"

#include "actors/wording.hpp"
#include "runtime/sockets/ip_address.hpp"
#include "runtime/version_report.hpp"

#include <map>
#include <optional>
#include <vector>

namespace quorate {

namespace {

constexpr std::string_view help = R"(node_runtime: run one node of a leaderless replicated cluster.

  node_runtime --config-file=cluster.conf --node=n1 --data-dir=data/n1 [--log-level=info]

Options (--option=value or --option value):
  --config-file=FILE  Read the cluster configuration from FILE, the same on every machine; required
  --node=NAME         Run as the node with this name in the config file; required
  --data-dir=DIR      Store data in DIR, which is created if missing and permanently tied to
                      this node and cluster; required
  --join=HOST:PORT    Join a cluster through a member's HTTP address instead of bootstrapping
                      one; takes effect if the data directory is new
  --restore=FILE      Start a single-node cluster from a snapshot saved with GET /snapshot;
                      the data directory must be new
  --show              Print a summary of the data directory and exit; use with --data-dir only
  --force-new-epoch   Recover from the permanent loss of a majority by making this node the only
                      member; asks for confirmation; use with --data-dir only
  --log-level=LEVEL   Set the log level: trace, debug, info, warn, error or off; default info;
                      trace logs every message that a role receives and every action it takes
  --log-format=FORMAT Log as text or json (one object per line); default text
  --log-file=FILE     Log to FILE instead of stderr, rotating through five files of 64 MiB;
                      SIGHUP reopens the file if it was moved
  --core-dumps        Allow core dumps even with cluster.tls; they contain the private keys
  --help              Print this help
  --version           Print the version

Config file keys (* required):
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
      listen  "host:port" to bind for peers; defaults to host and port
      votes   false: replicate the data without voting
      standby true: replicate without voting until promoted to replace an unreachable member
  cluster.replace_after               minimum downtime before a standby replaces a member; default never
  cluster.timeouts.request            timeout for requests that do not set one; default 5s
  cluster.timeouts.heartbeat          heartbeat interval; default 100ms
  cluster.timeouts.suspect            silence after which a node is considered unreachable; default 1s
  cluster.limits.link-bytes           maximum bytes in flight to one peer; default 16777216
  cluster.limits.requests-in-flight   maximum concurrent client requests; default 4096
  cluster.limits.connections          maximum client connections; default 4096
  cluster.limits.log-entries          batches retained for lagging nodes; default 20000
  cluster.limits.log-bytes            bytes retained for lagging nodes; default 268435456
  cluster.limits.disk-reserve         free disk space, in bytes, below which writes are rejected
  cluster.tls.ca, .certificate, .key  PEM files for TLS (mTLS between peers); see "quorate cert"
  cluster.tls.clients                 false: serve HTTP without TLS
  cluster.tls.crl, .users-ca          certificate revocation list; CA for user certificates
  cluster.access                      "users": role-based access control (RBAC), the usual mode with
                                      cluster.tls; "open": no access control
  cluster.insecure                    true: allow listening beyond loopback without cluster.tls
  cluster.observe.console             false: disable the web console at /console/
  cluster.observe.metrics-open        true: allow GET /metrics without authentication
  cluster.observe.slow-request        log requests that take at least this long; default 250ms
  cluster.observe.trace-ratio         fraction of requests sampled for tracing, 0 to 1; default 0
  cluster.observe.traces              "http://…": URL of a trace collector
  cluster.observe.shutdown-delay      how long /readyz reports the shutdown before the node stops
  cluster.audit.writes, .reads        true: also record these in audit.log in the data directory

Exit codes:
  0  clean shutdown
  1  could not start or continue: port or data directory in use, disk failure
  2  invalid command line or config file

Signals:
  SIGTERM, SIGINT  shut down cleanly

The log goes to stderr unless --log-file is set.
)";

const std::vector<std::string> valued = {"--config-file", "--node",      "--data-dir",   "--join",
                                         "--restore",     "--log-level", "--log-format", "--log-file"};
const std::vector<std::string> all = {
    "--config-file", "--node",       "--data-dir", "--join", "--restore",
    "--log-level",   "--log-format", "--log-file", "--show", "--force-new-epoch",
    "--core-dumps",  "--help",       "--version"};

failure wrong(std::string what) {
  return {errc::bad_config, std::move(what) + " (see --help)"};
}

bool is_valued(const std::string& name) {
  for (const auto& known : valued)
    if (known == name)
      return true;
  return false;
}

/// The options' values, or the first mistake.
std::variant<std::map<std::string, std::string>, failure> values_of(std::span<const char* const> arguments) {
  std::map<std::string, std::string> values;
  for (std::size_t i = 0; i < arguments.size(); ++i) {
    const std::string argument = arguments[i];
    if (!argument.starts_with('-') || argument == "-" || argument == "--")
      return wrong("unexpected argument " + quoted(argument));
    const auto equals = argument.find('=');
    const auto name = argument.substr(0, equals);
    const auto alone = name == "--show" || name == "--force-new-epoch" || name == "--core-dumps";
    if ((name == "--help" || name == "--version" || alone) && equals != std::string::npos)
      return wrong(name + " takes no value");
    if (alone) {
      values.emplace(name, "yes");
      continue;
    }
    if (!is_valued(name)) {
      const auto close = nearest(name, all);
      return wrong("unknown option " + quoted(name) + (close.empty() ? "" : "; did you mean " + close + "?"));
    }
    std::optional<std::string> value;
    if (equals != std::string::npos)
      value = argument.substr(equals + 1);
    else if (i + 1 < arguments.size() && !std::string_view{arguments[i + 1]}.starts_with("--"))
      value = arguments[++i];
    if (!value || value->empty())
      return wrong(name + " needs a value");
    if (!values.emplace(name, std::move(*value)).second)
      return wrong(name + " is given twice");
  }
  return values;
}

}  // namespace

std::variant<options, help_text, failure> parse_command_line(std::span<const char* const> arguments) {
  for (const std::string_view argument : arguments) {
    if (argument == "--help")
      return help_text{std::string{help}};
    if (argument == "--version")
      return help_text{version_report()};
  }
  auto parsed = values_of(arguments);
  if (auto* problem = std::get_if<failure>(&parsed))
    return std::move(*problem);
  auto& values = std::get<0>(parsed);
  options out;
  if (values.contains("--show") || values.contains("--force-new-epoch")) {
    out.what = values.contains("--show") ? options::task::show : options::task::force;
    if (values.size() != 2 || !values.contains("--data-dir"))
      return wrong(std::string{values.contains("--show") ? "--show" : "--force-new-epoch"} +
                   " requires --data-dir and accepts no other option");
    out.data_dir = values["--data-dir"];
    return out;
  }
  for (const auto* name : {"--config-file", "--node", "--data-dir"})
    if (!values.contains(name))
      return wrong(std::string{name} + " is missing");
  out.config_file = values["--config-file"];
  out.node = values["--node"];
  out.data_dir = values["--data-dir"];
  out.restore = values["--restore"];
  out.core_dumps = values.contains("--core-dumps");
  if (!out.restore.empty() && values.contains("--join"))
    return wrong("--restore and --join cannot be used together");
  if (const auto found = values.find("--join"); found != values.end()) {
    const auto colon = found->second.rfind(':');
    const auto port = colon == std::string::npos ? "" : found->second.substr(colon + 1);
    const auto host = found->second.substr(0, colon);
    if (host.empty() || host == "[]" || host.find('/') != std::string::npos || port.empty() ||
        port.size() > 5 || port.find_first_not_of("0123456789") != std::string::npos ||
        std::stoul(port) == 0 || std::stoul(port) > 65'535)
      return wrong("--join: " + quoted(found->second) + " is not a valid HOST:PORT");
    out.join = found->second;
  }
  out.log.file = values["--log-file"];
  if (const auto found = values.find("--log-format"); found != values.end()) {
    if (found->second != "text" && found->second != "json")
      return wrong("--log-format: " + quoted(found->second) + " is neither text nor json");
    out.log.format = found->second == "json" ? log_format::json : log_format::text;
  }
  if (const auto found = values.find("--log-level"); found != values.end()) {
    const auto level = log_level_of(found->second);
    if (!level)
      return wrong("--log-level: " + quoted(found->second) +
                   " is not one of trace, debug, info, warn, error, off");
    out.level = *level;
  }
  return out;
}

namespace {

/// Whoever reaches a port must not be able to do everything by accident.
status check_encryption(const cluster_spec& spec, const node_spec& node) {
  if (spec.insecure)
    return {};
  const auto plain_http = !is_loopback(node.http_host) && (spec.tls.ca.empty() || !spec.tls.clients);
  if (spec.users && (plain_http || is_restricted(spec, node)))
    return failure{errc::bad_config,
                   R"(cluster.access: "users" needs cluster.tls, or passwords would travel in the clear)"};
  if (plain_http && !is_restricted(spec, node))
    return failure{errc::bad_config,
                   "cluster.insecure: " + node.name + " listens on " + node.http_host +
                       " without cluster.tls for clients; set tls.clients = true or insecure = true"};
  return {};
}

}  // namespace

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
