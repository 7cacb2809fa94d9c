// SPDX-License-Identifier: BSD-3-Clause
// quorate dev: a cluster on this machine, for as long as the command runs.
#include "runtime/cli/certified.hpp"
#include "runtime/cli/command.hpp"
#include "runtime/cli/descriptors.hpp"
#include "runtime/cli/output.hpp"
#include "runtime/cli/verbs.hpp"
#include "runtime/sockets/ip_address.hpp"

#include <nlohmann/json.hpp>

#include <fcntl.h>
#include <sys/file.h>
#include <sys/prctl.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>

namespace quorate::cli {

namespace {

namespace fs = std::filesystem;
using std::chrono::milliseconds;
using std::chrono::steady_clock;

constexpr std::uint16_t first_http_port = 8101;
constexpr std::uint16_t first_peer_port = 7101;
constexpr std::uint16_t first_etcd_port = 2379;
constexpr std::chrono::seconds dev_start_timeout{120};
constexpr std::chrono::seconds dev_stop_timeout{10};

std::string find_node_runtime() {
  std::error_code ignored;
  const auto* path = std::getenv("PATH");
  auto folders = split_words(path == nullptr ? "" : path, ":");
  folders.insert(folders.begin(), fs::read_symlink("/proc/self/exe", ignored).parent_path());
  for (const auto& folder : folders)
    if (const auto file = fs::path{folder} / "node_runtime";
        fs::is_regular_file(file, ignored) && ::access(file.c_str(), X_OK) == 0)
      return fs::absolute(file);
  throw std::runtime_error{"node_runtime is neither in " + folders.front() +
                           " nor on the PATH: install or build it"};
}

std::string shell_word(const std::string& text) {
  std::string out = "'";
  for (const auto c : text)
    out += c == '\'' ? std::string{"'\\''"} : std::string{c};
  return out + "'";
}

/// Hands out ports that are free on 127.0.0.1.
class port_allocator {
public:
  /// Returns the first free port from `first` on, or exactly that one.
  std::uint16_t take(std::uint64_t first, bool exactly) {
    for (auto port = first; port <= (exactly ? first : UINT16_MAX); ++port)
      if (claim(static_cast<std::uint16_t>(port)))
        return static_cast<std::uint16_t>(port);
    throw std::runtime_error{"port " + std::to_string(first) +
                             " is not available: choose another with --port"};
  }

private:
  bool claim(std::uint16_t port) {
    // An abstract socket name keeps a concurrent `quorate dev` off the port until the node has bound it.
    sockaddr_un name{AF_UNIX, {}};
    ("quorate-dev-" + std::to_string(port)).copy(name.sun_path + 1, sizeof name.sun_path - 1);
    owned_descriptor marker{::socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0)};
    if (::bind(marker.get(), reinterpret_cast<const sockaddr*>(&name), sizeof name) != 0)
      return false;
    const owned_descriptor probe{::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0)};
    const auto address = socket_address::of("127.0.0.1", port);
    const int reuse = 1;
    ::setsockopt(probe.get(), SOL_SOCKET, SO_REUSEADDR, &reuse, sizeof reuse);
    if (!address || ::bind(probe.get(), address->get(), address->size()) != 0)
      return false;
    markers_.push_back(std::move(marker));
    return true;
  }

  std::vector<owned_descriptor> markers_;
};

/// The folder with the configuration, certificates, data and logs. A temporary one is removed at the end.
class dev_directory {
public:
  explicit dev_directory(const std::string& chosen) : temporary_(chosen.empty()) {
    auto name = temporary_ ? (fs::temp_directory_path() / "quorate-dev-XXXXXX").string() : chosen;
    std::error_code error;
    if (temporary_ && ::mkdtemp(name.data()) == nullptr)
      throw_system_error(name + " cannot be created");
    if (fs::create_directories(name, error); error)
      throw std::runtime_error{name + " cannot be created: " + error.message()};
    path = fs::canonical(name);
    if (!fs::is_empty(path) && !fs::exists(path / "dev.conf"))
      throw std::runtime_error{name +
                               " is not empty and was not created by quorate dev: choose another --dir"};
    lock_ = owned_descriptor{::open(path.c_str(), O_RDONLY | O_CLOEXEC)};
    if (::flock(lock_.get(), LOCK_EX | LOCK_NB) != 0)
      throw std::runtime_error{name + " is in use by another quorate dev"};
  }
  ~dev_directory() {
    if (std::error_code ignored; temporary_)
      fs::remove_all(path, ignored);
  }
  dev_directory(const dev_directory&) = delete;
  dev_directory& operator=(const dev_directory&) = delete;

  fs::path path;

private:
  bool temporary_;
  owned_descriptor lock_;
};

struct dev_node {
  std::string name;
  std::uint16_t http_port = 0;
  std::uint16_t peer_port = 0;
  std::uint16_t etcd_port = 0;
  pid_t process = 0;  ///< 0: not running
};

class dev_cluster {
public:
  explicit dev_cluster(const invocation& args)
      : program_(find_node_runtime()), directory_(args.text("--dir")) {
    std::uint64_t existing = 0;
    while (fs::exists(directory_.path / ("n" + std::to_string(existing + 1))))
      ++existing;
    const auto has_certificates = fs::exists(certificates() / "curl.conf");
    if (existing > 0 && ((args.has("--nodes") && args.number("--nodes") != existing) ||
                         (args.has("--tls") && !has_certificates)))
      throw std::invalid_argument{args.text("--dir") + " holds a cluster of " + std::to_string(existing) +
                                  " nodes: omit --nodes and --tls, or choose another --dir"};
    tls_ = has_certificates || args.has("--tls");
    const auto count = existing > 0 ? existing : args.has("--nodes") ? args.number("--nodes") : 3;
    for (std::uint64_t i = 0; i < count; ++i)
      nodes_.push_back({"n" + std::to_string(i + 1),
                        ports_.take(args.has("--port") ? args.number("--port") + i : first_http_port,
                                    args.has("--port"))});
    for (auto& node : nodes_) {
      node.peer_port = ports_.take(first_peer_port, false);
      node.etcd_port = ports_.take(first_etcd_port, false);
    }
    write_config(args.text("--protocol"));
    if (tls_ && !has_certificates)
      create_certificates();
  }

  /// Stops the nodes.
  ~dev_cluster() {
    for (const auto signal : {SIGTERM, SIGKILL}) {
      for (const auto& node : nodes_)
        if (node.process != 0)
          ::kill(node.process, signal);
      for (const auto until = steady_clock::now() + dev_stop_timeout;
           running() && steady_clock::now() < until;) {
        wait_readable({}, milliseconds{10});
        for (auto& node : nodes_)
          if (node.process != 0 && ::waitpid(node.process, nullptr, WNOHANG) != 0)
            node.process = 0;
      }
    }
  }
  dev_cluster(const dev_cluster&) = delete;
  dev_cluster& operator=(const dev_cluster&) = delete;

  /// Returns false if it was interrupted.
  bool start() {
    std::signal(SIGCHLD, SIG_DFL);
    for (auto& node : nodes_)
      spawn(node);
    credentials who;
    who.ca = tls_ ? (certificates() / "ca.pem").string() : "";
    const auto until = steady_clock::now() + dev_start_timeout;
    progress_line progress;
    for (const auto& node : nodes_)
      for (endpoints to{url_of(node), milliseconds{2'000}, who}; !is_ready(to);) {
        progress.show("waiting for " + node.name);
        if (interrupted_within(milliseconds{25}))
          return false;
        if (const auto exit = reap(); !exit.empty())
          throw std::runtime_error{exit};
        if (steady_clock::now() > until)
          throw std::runtime_error{node.name + " did not become ready: " + last_log_line(node)};
      }
    return true;
  }

  void print_instructions(bool as_json) const {
    std::string urls;
    std::string etcd_urls;
    auto nodes = nlohmann::json::array();
    std::string rows;
    for (const auto& node : nodes_) {
      urls.append(urls.empty() ? "" : ",").append(url_of(node));
      etcd_urls.append(etcd_urls.empty() ? "" : ",").append(url_of(node.etcd_port));
      nodes.push_back({{"name", node.name},
                       {"url", url_of(node)},
                       {"etcd", url_of(node.etcd_port)},
                       {"peer", endpoint("127.0.0.1", node.peer_port)},
                       {"pid", node.process}});
      rows += "  " + node.name + "  " + url_of(node) + "  peer port " + std::to_string(node.peer_port) +
              "  pid " + std::to_string(node.process) + "\n";
    }
    const auto config = tls_ ? (certificates() / "curl.conf").string() : "";
    if (as_json)
      return print_object({{"cluster", "demo"},
                           {"endpoints", urls},
                           {"etcd_endpoints", etcd_urls},
                           {"curl_config", config},
                           {"directory", directory_.path.string()},
                           {"nodes", nodes}});
    print("The cluster \"demo\" is ready" + std::string{tls_ ? "" : ", open to all users of this machine"} +
          ".\n\n" + rows + "\nData and logs: " + escaped(directory_.path.string()) +
          "\nWeb console: " + url_of(nodes_.front()) + "/console/\netcd API: " + etcd_urls +
          "\nTo connect from another terminal:\n\n  export QUORATE_ENDPOINTS=" + urls +
          (tls_ ? " QUORATE_CURL_CONF=" + shell_word(config) : "") +
          "\n  quorate put greeting hello\n\nPress Ctrl-C to stop it.\n");
  }

  /// Goes on when a node is killed, so that failover can be tried.
  int run_until_interrupted() {
    while (!interrupted_within(milliseconds::max())) {
      for (auto exit = reap(); !exit.empty(); exit = reap())
        print_note(exit);
      if (!running())
        return failed;
    }
    return done;
  }

private:
  [[nodiscard]] fs::path certificates() const { return directory_.path / "certs"; }
  [[nodiscard]] fs::path log_of(const dev_node& node) const { return directory_.path / (node.name + ".log"); }
  [[nodiscard]] std::string url_of(std::uint16_t port) const {
    return (tls_ ? "https://" : "http://") + endpoint("127.0.0.1", port);
  }
  [[nodiscard]] std::string url_of(const dev_node& node) const { return url_of(node.http_port); }
  [[nodiscard]] bool running() const {
    return std::ranges::any_of(nodes_, [](const dev_node& node) { return node.process != 0; });
  }

  void write_config(const std::string& protocol) const {
    std::ofstream out{directory_.path / "dev.conf"};
    out << "# Written by quorate dev at every start.\ncluster {\n  name = \"demo\"\n  protocol = \""
        << protocol << "\"\n  limits { disk-reserve = 67108864 }\n  nodes = [\n";
    for (const auto& node : nodes_)
      out << "    { name = \"" << node.name << R"(", host = "127.0.0.1", port = )" << node.peer_port
          << R"(, http = "127.0.0.1:)" << node.http_port << R"(", etcd = "127.0.0.1:)" << node.etcd_port
          << "\" },\n";
    out << "  ]\n";
    if (tls_)
      out << R"(  tls { ca = "certs/ca.pem", certificate = "certs/{node}.pem", )"
             R"(key = "certs/{node}.key", crl = "certs/crl.pem" })"
          << "\n";
    if (!(out << "}\n" << std::flush))
      throw_system_error((directory_.path / "dev.conf").string() + " cannot be written");
  }

  void create_certificates() const {
    certificate_options options{certificates(), "demo", "node", {}};
    for (const auto& node : nodes_)
      options.names.push_back(node.name);
    std::string unused;
    const captured_output quiet{unused};
    make_certificates(options, true);
  }

  void spawn(dev_node& node) const {
    const owned_descriptor log{::open(log_of(node).c_str(), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600)};
    const auto parent = ::getpid();
    const auto child = log.get() < 0 ? -1 : ::fork();
    if (child < 0)
      throw_system_error(node.name + " cannot be started");
    node.process = child;
    if (child > 0)
      return;
    // Ctrl-C reaches only the parent, and no node outlives it.
    ::setsid();
    ::prctl(PR_SET_PDEATHSIG, SIGKILL);
    if (::getppid() != parent || ::dup2(log.get(), STDOUT_FILENO) < 0 || ::dup2(log.get(), STDERR_FILENO) < 0)
      ::_exit(failed);
    signals_.execute({program_, "--config-file=" + (directory_.path / "dev.conf").string(),
                      "--node=" + node.name, "--data-dir=" + (directory_.path / node.name).string()});
  }

  static bool is_ready(endpoints& node) {
    try {
      return node.ask({"GET", "/readyz", {}, {}, false, repetition::no_retry}).status == 200;
    } catch (const unreachable&) {
      return false;
    }
  }

  [[nodiscard]] bool interrupted_within(milliseconds time) const {
    wait_readable({signals_.descriptor()}, time);
    const auto signal = signals_.take();
    return signal != 0 && signal != SIGCHLD;
  }

  /// Returns a message about one node that has exited, or nothing.
  std::string reap() {
    for (auto& node : nodes_)
      if (int status = 0; node.process != 0 && ::waitpid(node.process, &status, WNOHANG) > 0) {
        node.process = 0;
        return node.name + " has exited with code " + std::to_string(exit_code_of(status)) +
               (WIFEXITED(status) ? ": " + last_log_line(node) : "");
      }
    return {};
  }

  [[nodiscard]] std::string last_log_line(const dev_node& node) const {
    std::ifstream in{log_of(node)};
    std::string last;
    for (std::string line; std::getline(in, line);)
      last = line;
    return last;
  }

  caught_signals signals_{SIGCHLD};
  std::string program_;
  dev_directory directory_;
  port_allocator ports_;
  std::vector<dev_node> nodes_;
  bool tls_ = false;
};

int run_dev(const invocation& args) {
  dev_cluster cluster{args};
  if (!cluster.start())
    return done;
  cluster.print_instructions(args.as_json());
  flush_output();
  return cluster.run_until_interrupted();
}

}  // namespace

void add_dev_command(command& root) {
  root.add(
      "dev", "Run a local cluster, without a config file, until Ctrl-C", "quorate dev --dir=dev-data",
      {text_value("--dir", "Keep the data in this directory (default: a temporary one, removed at the end)"),
       number_value("--nodes", "Run this many nodes (default: 3)").between(1, 9),
       number_value("--port", "Use HTTP ports from this one on (default: the first free ones from 8101)")
           .between(1, 65'527),
       text_value("--protocol", "Bootstrap with this consensus protocol")
           .one_of("mencius paxos raft")
           .by_default("mencius"),
       flag("--tls", "Create certificates, and require TLS and a user")},
      run_dev);
}

}  // namespace quorate::cli
