// SPDX-License-Identifier: BSD-3-Clause
#include "tests/harness/process/process_cluster.hpp"

#include "actors/sanitized.hpp"

#include <arpa/inet.h>
#include <netinet/in.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <atomic>
#include <cstdlib>
#include <fstream>
#include <sstream>
#include <thread>

namespace quorate::testing {

namespace {

using clock = std::chrono::steady_clock;
namespace fs = std::filesystem;

constexpr auto look_again = std::chrono::milliseconds{20};
constexpr std::size_t tail_bytes =
    40'000;  // some minutes under fire, as far as the cause of what was seen last
constexpr std::string_view start_mark = "--- start ---\n";

/// Binds to `port`, or to any that is free where it is 0; the descriptor and the port, -1 where it is taken.
std::pair<int, std::uint16_t> bind_port(std::uint16_t port) {
  const auto fd = ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_port = htons(port);
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  socklen_t size = sizeof(address);
  auto* const any = reinterpret_cast<sockaddr*>(&address);
  if (::bind(fd, any, size) == 0 && ::getsockname(fd, any, &size) == 0)
    return {fd, ntohs(address.sin_port)};
  ::close(fd);
  return {-1, 0};
}

constexpr int ports_per_block = 1'000;

/// Claims a block of ports until this process ends, so that a suite running beside it cannot take the port of a stopped
/// node. The claim is an abstract socket name. Returns the first port, or 0 if no block in the range is free.
int claim_port_block(int lowest, int beyond) {
  const auto claim = ::socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
  for (auto first = lowest; first + ports_per_block <= beyond; first += ports_per_block) {
    sockaddr_un name{};
    name.sun_family = AF_UNIX;
    std::snprintf(name.sun_path + 1, sizeof(name.sun_path) - 1, "quorate-test-ports-%d", first);
    if (::bind(claim, reinterpret_cast<sockaddr*>(&name), sizeof(name)) == 0)
      return first;
  }
  ::close(claim);
  return 0;
}

/// By default, a node rejects requests once the peers that it needs for a majority have stalled for 2 s.
constexpr std::string_view stall_tolerant_timeouts = "\n  timeouts { request = 60s, suspect = 5s }";

bool tolerates_stalls(const cluster_plan& plan) {
  const auto* setting = std::getenv("QUORATE_STALL_TOLERANT");
  return setting != nullptr && std::string_view{setting} == "1" && !plan.product_timeouts &&
         plan.more_spec.find("timeouts") == std::string::npos;
}

template <class Done>
bool wait_until(std::chrono::milliseconds within, Done done) {
  const auto deadline = clock::now() + within;
  while (!done()) {
    if (clock::now() >= deadline)
      return false;
    std::this_thread::sleep_for(look_again);
  }
  return true;
}

}  // namespace

std::string node_runtime_path() {
  if (const auto* path = std::getenv("QUORATE_NODE_RUNTIME"))
    return path;
  std::error_code ignored;
  // From <build>/tests/process_test, or from deeper inside of the build, to <build>/runtime/node_runtime.
  auto folder = fs::read_symlink("/proc/self/exe", ignored).parent_path();
  while (folder.has_relative_path() && !fs::exists(folder / "runtime" / "node_runtime", ignored))
    folder = folder.parent_path();
  return (folder / "runtime" / "node_runtime").string();
}

std::vector<std::uint16_t> free_ports(std::size_t count) {
  // Below the range from which the system gives ports to outgoing connections: one of these could take the
  // port of a node that is down for a moment, or even connect to itself.
  constexpr std::uint16_t lowest = 11'000;
  std::uint16_t beyond = 0;
  std::ifstream{"/proc/sys/net/ipv4/ip_local_port_range"} >> beyond;
  static const auto block = claim_port_block(lowest, beyond);
  static std::atomic<int> next{0};
  std::vector<int> held;
  std::vector<std::uint16_t> ports;
  for (int attempt = 0; attempt < 2 * ports_per_block && ports.size() < count; ++attempt) {
    // 0 as a last resort: whatever the system has.
    const auto wanted = static_cast<std::uint16_t>(
        block == 0 || attempt >= ports_per_block ? 0 : block + next++ % ports_per_block);
    const auto [fd, port] = bind_port(wanted);
    if (fd < 0)
      continue;
    held.push_back(fd);
    ports.push_back(port);
  }
  for (const auto fd : held)
    ::close(fd);
  return ports;
}

process_cluster::process_cluster(cluster_plan plan) : plan_(std::move(plan)) {
  if (plan_.protocol.empty()) {
    const auto* asked = std::getenv("QUORATE_PROTOCOL");
    plan_.protocol = asked != nullptr ? asked : "mencius";
  }
  if (tolerates_stalls(plan_))
    plan_.more_spec += stall_tolerant_timeouts;
  auto name = (fs::temp_directory_path() / "quorate-process-XXXXXX").string();
  if (::mkdtemp(name.data()) == nullptr)
    trouble_ += "no temporary directory could be made\n";
  directory_ = name;
  const auto needed = (plan_.etcd ? 3 : 2) * plan_.nodes;
  const auto ports = free_ports(needed);
  if (ports.size() < needed) {
    trouble_ += "not enough free ports\n";
    return;
  }
  for (std::size_t i = 0; i < plan_.nodes; ++i) {
    node n;
    n.name = "n" + std::to_string(i + 1);
    n.peer = ports[2 * i];
    n.http = ports[2 * i + 1];
    if (plan_.etcd)
      n.etcd = ports[2 * plan_.nodes + i];
    if (i < plan_.places.size())
      n.place = plan_.places[i];
    nodes_.push_back(std::move(n));
  }
  write_spec(spec(), plan_.founders > 0 ? plan_.founders : nodes_.size());
  if (plan_.founders > 0)
    write_spec(directory_ / "joining.conf", nodes_.size());
}

process_cluster::~process_cluster() {
  nodes_.clear();
  std::error_code ignored;
  if (std::getenv("QUORATE_KEEP") == nullptr)
    fs::remove_all(directory_, ignored);
}

fs::path process_cluster::spec_of(std::size_t n) const {
  return plan_.founders > 0 && n > plan_.founders ? directory_ / "joining.conf" : spec();
}

void process_cluster::write_spec(const fs::path& file, std::size_t nodes) const {
  std::ofstream out{file};
  out << "cluster {\n  name = \"processes\"\n  protocol = \"" << plan_.protocol << "\"\n"
      << (plan_.places.empty() ? "" : "  insecure = true\n") << plan_.more_spec << "\n  nodes = [\n";
  for (std::size_t i = 0; i < nodes; ++i) {
    const auto& n = nodes_[i];
    const auto more = plan_.more_of.find(i + 1);
    out << "    { name = \"" << n.name << "\", host = \"" << n.place.host << "\", port = " << n.peer
        << ", http = \"" << n.place.host << ":" << n.http << "\""
        << (plan_.etcd ? ", etcd = \"" + n.place.host + ":" + std::to_string(n.etcd) + "\"" : "")
        << (more == plan_.more_of.end() ? "" : more->second) << " },\n";
  }
  out << "  ]\n}\n";
}

std::vector<endpoint> process_cluster::etcd_endpoints() const {
  std::vector<endpoint> out;
  for (const auto& n : nodes_)
    if (n.etcd != 0)
      out.push_back({n.place.host, n.etcd});
  return out;
}

std::vector<std::uint16_t> process_cluster::http_ports() const {
  std::vector<std::uint16_t> out;
  for (const auto& n : nodes_)
    out.push_back(n.http);
  return out;
}

std::vector<endpoint> process_cluster::endpoints() const {
  std::vector<endpoint> out;
  for (std::size_t n = 1; n <= size(); ++n)
    out.push_back(at(n));
  return out;
}

fs::path process_cluster::data(std::size_t n) const {
  const auto& one = nodes_[n - 1];
  return one.place.data.empty() ? directory_ / one.name : one.place.data;
}

fs::path process_cluster::log_file(std::size_t n) const {
  return directory_ / (nodes_[n - 1].name + ".log");
}

std::vector<std::string> process_cluster::command_line(std::size_t n) const {
  return {plan_.program.empty() ? node_runtime_path() : plan_.program, "--config-file=" + spec_of(n).string(),
          "--node=" + nodes_[n - 1].name, "--data-dir=" + data(n).string(), "--log-level=" + plan_.log_level};
}

bool process_cluster::start(milliseconds within) {
  for (std::size_t n = 1; n <= size(); ++n)
    if (!running(n))
      launch(n);
  return wait_all_healthy(within);
}

void process_cluster::launch(std::size_t n, const std::vector<std::string>& more_options) {
  auto& one = nodes_[n - 1];
  if (one.process.running()) {
    trouble_ += one.name + " is started twice\n";
    return;
  }
  std::ofstream{log_file(n), std::ios::app} << start_mark;
  auto words = command_line(n);
  words.insert(words.end(), more_options.begin(), more_options.end());
  one.should_run = one.process.start(words, log_file(n), log_file(n), one.place.context);
  if (!one.should_run)
    trouble_ += one.name + " could not be started\n";
}

void process_cluster::note_end(node& n, const process_end& end) {
  n.should_run = false;
  trouble_ += n.name + " has ended by itself: " + text(end) + "\n";
}

void process_cluster::kill9(std::size_t n) {
  auto& one = nodes_[n - 1];
  const auto was_running = one.process.running();
  const auto end = one.process.end();
  if (one.should_run && (!was_running || end.signal != SIGKILL))
    note_end(one, end);
  one.should_run = false;
}

bool process_cluster::stop(std::size_t n, int signal, milliseconds within) {
  auto& one = nodes_[n - 1];
  one.process.signal(signal);
  one.should_run = false;
  // The leak check at the exit can take seconds.
  const auto end = one.process.wait(sanitized ? 4 * within : within);
  // A node whose shutdown hangs also exits with 0, after 5 s.
  if (end && within <= milliseconds{5'000} && !log_lines(n, "shutdown timed out").empty()) {
    trouble_ += one.name + " was asked to stop and its shutdown timed out\n";
    return false;
  }
  if (end == process_end{0, 0})
    return true;
  // It had not got as far as to take the signal, which it does before it says anything.
  if (end == process_end{0, signal} && log_lines(n, "").empty())
    return true;
  trouble_ += one.name +
              (end ? " was asked to stop and ended with " + text(*end) : " was asked to stop and did not") +
              "\n";
  if (!end)
    one.process.end();
  return false;
}

std::optional<process_end> process_cluster::await_end(std::size_t n, milliseconds within) {
  auto& one = nodes_[n - 1];
  const auto end = one.process.wait(within);
  if (end)
    one.should_run = false;
  return end;
}

void process_cluster::wipe(std::size_t n) {
  std::error_code error;
  if (running(n) || (fs::remove_all(data(n), error), error))
    trouble_ += nodes_[n - 1].name + "'s disk could not be wiped\n";
}

process_cluster::memory process_cluster::memory_of(std::size_t n) const {
  std::ifstream in{"/proc/" + std::to_string(nodes_[n - 1].process.id()) + "/status"};
  memory result;
  std::string word;
  while (in >> word) {
    auto* const field = word == "VmRSS:" ? &result.resident : word == "VmHWM:" ? &result.peak : nullptr;
    if (field && in >> *field)
      *field *= 1024;
  }
  return result;
}

bool process_cluster::healthy(std::size_t n) const {
  auto one = client(n, milliseconds{1'000});
  const auto reply = one.get("/healthz");
  return reply && reply->status == 200;
}

bool process_cluster::wait_healthy(std::size_t n, milliseconds within) {
  // Asked once: a node that has just lost the others may say so a moment later.
  auto good = false;
  static_cast<void>(wait_until(within, [&] {
    good = healthy(n);
    return good || !running(n);
  }));
  if (good)
    return true;
  trouble_ += nodes_[n - 1].name + " did not become healthy\n";
  return false;
}

bool process_cluster::wait_all_healthy(milliseconds within) {
  const auto deadline = clock::now() + within;
  for (std::size_t n = 1; n <= size(); ++n)
    if (!wait_healthy(n, std::chrono::ceil<milliseconds>(deadline - clock::now())))
      return false;
  return true;
}

std::vector<std::string> process_cluster::log_lines(std::size_t n, std::string_view part) const {
  const auto all = file_text(log_file(n));
  const auto mark = all.rfind(start_mark);
  std::istringstream in{mark == all.npos ? all : all.substr(mark + start_mark.size())};
  std::vector<std::string> lines;
  for (std::string line; std::getline(in, line);)
    if (line.find(part) != line.npos)
      lines.push_back(line);
  return lines;
}

bool process_cluster::wait_log(std::size_t n, std::string_view part, milliseconds within) const {
  return wait_until(within, [&] { return !log_lines(n, part).empty(); });
}

std::string process_cluster::trouble() {
  for (auto& n : nodes_)
    if (n.should_run && !n.process.running())
      note_end(n, n.process.end());
  return trouble_;
}

std::string process_cluster::report() {
  auto out = trouble();
  for (std::size_t n = 1; n <= size(); ++n) {
    const auto all = file_text(log_file(n));
    const auto cut = all.size() > tail_bytes ? all.find('\n', all.size() - tail_bytes) : 0;
    out += "--- the log of " + nodes_[n - 1].name + " (" + log_file(n).string() + ")" +
           (cut ? ", its end" : "") + "\n" + all.substr(cut == all.npos ? 0 : cut);
  }
  return out;
}

}  // namespace quorate::testing
