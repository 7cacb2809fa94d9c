// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/cli/dev_cluster.hpp"

#include "actors/wording.hpp"
#include "runtime/base/sockets/ip_address.hpp"
#include "runtime/base/sockets/web_origin.hpp"
#include "runtime/cli/certified.hpp"

#include <nlohmann/json.hpp>

#include <sys/un.h>

#include <array>
#include <fstream>

namespace quorate::cli {

namespace {

constexpr std::uint16_t first_http_port = 8101;
constexpr std::uint16_t first_peer_port = 7101;
constexpr std::uint16_t first_etcd_port = 2379;
constexpr std::chrono::milliseconds dev_poll{25};
constexpr std::chrono::seconds program_check_timeout{20};

/// Returns a claim on the port if it is free on 127.0.0.1. The claim, an abstract socket name, keeps a concurrent
/// `quorate dev` off the port while no node has bound it.
std::optional<owned_descriptor> claim_port(std::uint16_t port) {
  sockaddr_un name{AF_UNIX, {}};
  ("quorate-dev-" + std::to_string(port)).copy(name.sun_path + 1, sizeof name.sun_path - 1);
  owned_descriptor claim{::socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0)};
  if (::bind(claim.get(), reinterpret_cast<const sockaddr*>(&name), sizeof name) != 0)
    return std::nullopt;
  const owned_descriptor probe{::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0)};
  const auto address = socket_address::of("127.0.0.1", port);
  const int reuse = 1;
  ::setsockopt(probe.get(), SOL_SOCKET, SO_REUSEADDR, &reuse, sizeof reuse);
  if (!address || ::bind(probe.get(), address->get(), address->size()) != 0)
    return std::nullopt;
  return claim;
}

std::vector<std::string> allowed_origins(const invocation& args) {
  std::vector<std::string> origins;
  for (const auto& given : args.list("--allow-origin"))
    if (const auto fault = normalize_origin(origins.emplace_back(given)); !fault.empty())
      throw std::invalid_argument{"--allow-origin: " + quoted(given) + " " + fault};
  return origins;
}

void stop_nodes(const std::vector<dev_node*>& nodes) {
  logged_process::stop(std::vector<logged_process*>(nodes.begin(), nodes.end()));
}

}  // namespace

dev_cluster::dev_cluster(const invocation& args, std::string program)
    : program_(std::move(program)), allowed_origins_(allowed_origins(args)), directory_(args.path("--dir")) {
  std::signal(SIGCHLD, SIG_DFL);
  const auto existing = directory_.nodes();
  const auto has_certificates = std::filesystem::exists(directory_.curl_config());
  const auto count = args.has("--nodes") ? args.number("--nodes") : existing > 0 ? existing : 3;
  tls_ = has_certificates || args.has("--tls");
  if (existing > 0 && !args.has("--reset") && (count != existing || tls_ != has_certificates))
    throw std::invalid_argument{
        args.text("--dir") + " holds a cluster of " + std::to_string(existing) + " nodes " +
        (has_certificates ? "with" : "without") +
        " TLS: omit --nodes and --tls, choose another --dir, or erase it with --reset"};
  for (std::uint64_t i = 0; i < count; ++i) {
    const auto name = dev_directory::node_name(i);
    nodes_.emplace_back(name, directory_.log_of(name)).http_port =
        take_port(args.has("--port") ? args.number("--port") + i : first_http_port, args.has("--port"));
  }
  for (auto& node : nodes_) {
    node.peer_port = take_port(first_peer_port, false);
    node.etcd_port = take_port(first_etcd_port, false);
  }
  if (args.has("--reset"))
    directory_.erase_cluster();
  write_config(args.text("--protocol"));
  if (tls_ && !std::filesystem::exists(directory_.curl_config()))
    create_certificates();
}

dev_cluster::~dev_cluster() {
  stop_nodes(nodes());
}

std::vector<dev_node*> dev_cluster::nodes() {
  std::vector<dev_node*> all;
  all.reserve(nodes_.size());
  for (auto& node : nodes_)
    all.push_back(&node);
  return all;
}

std::uint16_t dev_cluster::take_port(std::uint64_t first, bool exactly) {
  for (auto port = first; port <= (exactly ? first : UINT16_MAX); ++port)
    if (auto claim = claim_port(static_cast<std::uint16_t>(port))) {
      port_claims_.push_back(std::move(*claim));
      return static_cast<std::uint16_t>(port);
    }
  throw std::runtime_error{"port " + std::to_string(first) + " is not available: choose another with --port"};
}

std::string dev_cluster::url_of(std::uint16_t port) const {
  return (tls_ ? "https://" : "http://") + endpoint("127.0.0.1", port);
}

std::string dev_cluster::urls_of(std::uint16_t dev_node::*port) const {
  std::string urls;
  for (const auto& node : nodes_)
    urls.append(urls.empty() ? "" : ",").append(url_of(node.*port));
  return urls;
}

common dev_cluster::settings(std::chrono::milliseconds timeout) const {
  common result{urls_of(&dev_node::http_port), static_cast<std::uint64_t>(timeout.count())};
  if (tls_)
    result.who.read(directory_.curl_config());
  return result;
}

void dev_cluster::write_config(const std::string& protocol) const {
  std::ofstream out{directory_.config()};
  out << "# Written by quorate dev at every start.\ncluster {\n  name = \"demo\"\n  protocol = \"" << protocol
      << "\"\n  limits { disk-reserve = 67108864 }\n  nodes = [\n";
  for (const auto& node : nodes_)
    out << "    { name = \"" << node.name() << R"(", host = "127.0.0.1", port = )" << node.peer_port
        << R"(, http = "127.0.0.1:)" << node.http_port << R"(", etcd = "127.0.0.1:)" << node.etcd_port
        << "\" },\n";
  out << "  ]\n";
  if (!allowed_origins_.empty())
    out << "  allowed-origins = " << nlohmann::json(allowed_origins_).dump() << "\n";
  if (tls_)
    out << R"(  tls { ca = "certs/ca.pem", certificate = "certs/{node}.pem", )"
           R"(key = "certs/{node}.key", crl = "certs/crl.pem" })"
        << "\n";
  if (!(out << "}\n" << std::flush))
    throw_system_error(directory_.config().string() + " cannot be written");
}

void dev_cluster::create_certificates() const {
  certificate_options options{directory_.certificates(), "demo", "node", {}};
  for (const auto& node : nodes_)
    options.names.push_back(node.name());
  std::string unused;
  const captured_output quiet{unused};
  make_certificates(options, true);
}

bool dev_cluster::check_program() {
  logged_process check{"check", directory_.log_of("check")};
  check.start(signals_, {program_, "--config-file=" + directory_.config().string(), "--check-config"});
  const auto until = std::chrono::steady_clock::now() + program_check_timeout;
  auto code = check.reap();
  for (; !code && std::chrono::steady_clock::now() < until; code = check.reap())
    pause(dev_poll);
  if (code == 0)
    return true;
  logged_process::stop(std::array{&check});
  print_note(program_ + " --check-config " +
             (code ? "has exited with code " + std::to_string(*code) : "does not exit"));
  check.print_last_lines();
  return false;
}

bool dev_cluster::is_ready(const dev_node& node) const {
  auto one = settings(std::chrono::seconds{2});
  one.nodes = url_of(node.http_port);
  try {
    // The probe of a rolling restart: the node has caught up on its shards too.
    return one.cluster().ask({"GET", "/readyz?shards=rollout", {}, {}, false, repetition::no_retry}).status ==
           200;
  } catch (const unreachable&) {
    return false;
  }
}

bool dev_cluster::restart(const std::vector<dev_node*>& nodes, std::chrono::seconds timeout,
                          const std::function<void()>& meanwhile) {
  stop_nodes(nodes);
  for (auto* node : nodes)
    node->start(signals_,
                {program_, "--config-file=" + directory_.config().string(), "--node=" + node->name(),
                 "--data-dir=" + (directory_.path() / node->name()).string()});
  const auto until = std::chrono::steady_clock::now() + timeout;
  for (const auto* node : nodes)
    for (progress_line progress; !is_ready(*node);) {
      progress.show("waiting for " + node->name());
      pause(dev_poll);
      if (report_exits(&progress))
        return false;
      meanwhile();
      if (std::chrono::steady_clock::now() > until) {
        progress.clear();
        print_note(node->name() + " did not become ready");
        node->print_last_lines();
        return false;
      }
    }
  return true;
}

bool dev_cluster::report_exits(progress_line* shown) {
  auto found = false;
  for (auto& node : nodes_)
    if (const auto code = node.reap()) {
      found = true;
      if (shown != nullptr)
        shown->clear();
      print_note(node.name() + " has exited with code " + std::to_string(*code));
      if (*code != 128 + SIGKILL)
        node.print_last_lines();
    }
  return found;
}

void dev_cluster::pause(std::chrono::milliseconds time) const {
  wait_readable({signals_.descriptor()}, time);
  for (auto signal = signals_.take(); signal != 0; signal = signals_.take())
    if (signal != SIGCHLD)
      throw cancelled{};
}

void dev_cluster::print_instructions(bool as_json, const std::string& example,
                                     const nlohmann::json& more) const {
  auto nodes = nlohmann::json::array();
  std::string rows;
  for (const auto& node : nodes_) {
    nodes.push_back({{"name", node.name()},
                     {"url", url_of(node.http_port)},
                     {"etcd", url_of(node.etcd_port)},
                     {"peer", endpoint("127.0.0.1", node.peer_port)},
                     {"pid", node.id()}});
    rows += "  " + node.name() + "  " + url_of(node.http_port) + "  peer port " +
            std::to_string(node.peer_port) + "  pid " + std::to_string(node.id()) + "\n";
  }
  const auto urls = urls_of(&dev_node::http_port);
  const auto etcd_urls = urls_of(&dev_node::etcd_port);
  const auto config = tls_ ? directory_.curl_config().string() : "";
  if (as_json) {
    nlohmann::json object{{"cluster", "demo"},
                          {"endpoints", urls},
                          {"etcd_endpoints", etcd_urls},
                          {"curl_config", config},
                          {"directory", directory_.path().string()},
                          {"nodes", nodes}};
    object.update(more);
    print_object(object);
  } else {
    print("The cluster \"demo\" is ready" + std::string{tls_ ? "" : ", open to all users of this machine"} +
          ".\n\n" + rows + "\nData and logs: " + escaped(directory_.path().string()) +
          "\nWeb console: " + url_of(nodes_.front().http_port) + "/console/\netcd API: " + etcd_urls +
          "\nTo connect from another terminal:\n\n  export QUORATE_ENDPOINTS=" + urls +
          (tls_ ? " QUORATE_CURL_CONF=" + shell_word(config) : "\n  unset QUORATE_CURL_CONF") + "\n  " +
          example + "\n\nPress Ctrl-C to stop it.\n");
  }
  flush_output();
}

}  // namespace quorate::cli
