// SPDX-License-Identifier: BSD-3-Clause
// An application that holds an embedded node in a global, and numbers its types from CAF's first custom ID.
// Usage: host_program SCENARIO PORT HTTP_PORT, in an empty directory. tests/api/host_program_test.cpp runs it.
#include "quorate/node.hpp"
#include "quorate/process.hpp"
#include "quorate/remote_cluster.hpp"
#include "runtime/base/tls/certificates.hpp"
#include "tests/host_program/counter.hpp"

#include <caf/actor_system_config.hpp>
#include <caf/init_global_meta_objects.hpp>

#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <csignal>
#include <fstream>
#include <future>
#include <iostream>
#include <thread>

namespace {

using namespace std::chrono_literals;
using host::add;
using host::adder;
using host::counter;

// NOLINTBEGIN(cppcoreguidelines-avoid-non-const-global-variables): they are the subject of the test
caf::actor_system_config config;
std::unique_ptr<caf::actor_system> actors;
quorate::cluster_spec spec;
std::unique_ptr<quorate::embedded_node> node;
std::unique_ptr<quorate::remote_cluster> client;
// NOLINTEND(cppcoreguidelines-avoid-non-const-global-variables)

void start(auto... pools) {
  node = nullptr;
  node = std::make_unique<quorate::embedded_node>(
      *actors, spec, quorate::node_options{.name = "n1", .data_dir = "data/", .handles = {.timeout = 60s}},
      quorate::replicate<counter, host::Add>("counter"), std::move(pools)...);
}

void report_end_of(pid_t child) {
  int status = 0;
  ::waitpid(child, &status, 0);
  std::cout << "child:" << (WIFEXITED(status) ? WEXITSTATUS(status) : -WTERMSIG(status)) << ' ' << std::flush;
}

/// Runs `body` in a child that then exits with 7, or is ended by a signal if it hangs.
template <class Body>
pid_t fork_and_exit(Body body) {
  const auto child = ::fork();
  if (child != 0)
    return child;
  ::alarm(60);
  body();
  std::exit(7);  // NOLINT(concurrency-mt-unsafe)
}

void restart_beside_child() {
  std::array<int, 2> running{};
  if (::pipe(running.data()) != 0)
    throw std::runtime_error{"no pipe"};
  const auto child = fork_and_exit([&] {
    if (::write(running[1], "x", 1) == 1)
      ::pause();
  });
  if (char byte = 0; ::read(running[0], &byte, 1) == 1) {
    try {
      start();
    } catch (const std::runtime_error& error) {
      std::cout << error.what();
    }
  }
  ::kill(child, SIGKILL);
  report_end_of(child);
}

/// Returns with a call open that no drain can finish.
void leave_call_open() {
  static std::promise<void> called;
  const auto never_respond = [](adder::handle::pointer self) -> adder::handle::behavior_type {
    return {[self, held = std::make_shared<caf::typed_response_promise<std::int64_t>>()](const host::Add&) {
      called.set_value();
      return *held = self->make_response_promise<std::int64_t>();
    }};
  };
  start(quorate::make_pool<adder>("adder", never_respond, {.drain = 1h}));
  // A client's call, because the exit ends the node's own sessions first.
  client = std::make_unique<quorate::remote_cluster>(
      *actors, quorate::remote_options{.nodes = "127.0.0.1:" + std::to_string(spec.nodes[0].port),
                                       .cluster = spec.name});
  caf::anon_send(client->pool<adder>("adder", 120s), host::Add{1});
  called.get_future().wait();
  static const struct witness {
    ~witness() {
      const auto port = "/dev/tcp/127.0.0.1/" + std::to_string(spec.nodes[0].http_port);
      // NOLINTNEXTLINE(cert-env33-c,concurrency-mt-unsafe)
      std::cout << (std::system(("bash -c ': <" + port + "' 2>/dev/null").c_str()) == 0 ? "serving "
                                                                                        : "stopped ");
    }
  } at_exit;
}

/// Runs a node as `node_runtime` does, stops it, and then uses the context of one of its instances.
int keep_context(const std::string& port, const std::string& http_port) {
  quorate::begin_process();
  std::ofstream{"node.conf"}
      << R"(cluster { name = "host", nodes = [{ name = "n1", host = "127.0.0.1", port = )" << port
      << R"(, http = "127.0.0.1:)" << http_port << R"(" }] })" << '\n';
  static std::promise<quorate::instance_context> kept;
  const auto keep = [](const quorate::instance_context& context) -> adder::handle::behavior_type {
    static_cast<void>(context.cluster().pool<adder>("adder"));
    kept.set_value(context);
    ::kill(::getpid(), SIGTERM);
    return {[](const host::Add& add) { return add.amount; }};
  };
  quorate::program_parts parts;
  parts.pools = {quorate::make_pool<adder>("adder", keep)};
  std::array<std::string, 5> words{"host_program", "--config-file=node.conf", "--node=n1", "--data-dir=data",
                                   "--log-file=node.log"};
  std::array<char*, 6> arguments{};
  std::ranges::transform(words, arguments.begin(), [](std::string& word) { return word.data(); });
  const auto code = quorate::run_process(words.size(), arguments.data(), std::move(parts));
  const auto context = kept.get_future().get();
  const auto sum = context.cluster().call(context.cluster().pool<adder>("adder"), host::Add{1});
  std::cout << (sum ? "answered " : "refused ");
  return code;
}

void use_tls() {
  if (quorate::make_authority("ca", spec.name) ||
      quorate::issue_certificate("ca", "n1", {"spiffe://host/node/n1", {"127.0.0.1"}}) ||
      quorate::issue_certificate("ca", "admin", {"spiffe://host/user/admin", {}}))
    throw std::runtime_error{"no certificates"};
  spec.tls = {"ca.pem", "n1.pem", "n1.key"};
}

/// Runs global_client, which is beside this program.
void run_client_program(const std::string& nodes, const char* option = nullptr) {
  const auto program = std::filesystem::read_symlink("/proc/self/exe").replace_filename("global_client");
  report_end_of(
      fork_and_exit([&] { ::execl(program.c_str(), "global_client", nodes.c_str(), option, nullptr); }));
}

void run(std::string_view scenario) {
  if (scenario == "client") {
    client = std::make_unique<quorate::remote_cluster>(
        *actors, quorate::remote_options{.nodes = "127.0.0.1:" + std::to_string(spec.nodes[0].port),
                                         .cluster = spec.name,
                                         .handles = {.timeout = 60s}});
    add(*client);
  } else if (scenario == "tls-client-programs") {
    start(quorate::make_pool<adder>("adder", []() -> adder::handle::behavior_type {
      return {[](const host::Add& add) { return add.amount; }};
    }));
    run_client_program("127.0.0.1:" + std::to_string(spec.nodes[0].port));
    run_client_program("https://127.0.0.1:" + std::to_string(spec.nodes[0].http_port));
    run_client_program("127.0.0.1:" + std::to_string(spec.nodes[0].port), "--own-openssl");
  } else if (scenario == "exit-from-thread") {
    // CAF cannot destroy an actor system while another thread that has used it lives.
    static_cast<void>(actors.release());
    std::thread{[] { std::exit(0); }}.join();  // NOLINT(concurrency-mt-unsafe)
  } else if (scenario == "chdir") {
    std::filesystem::create_directory("elsewhere");
    std::filesystem::current_path("elsewhere");
    // The node flushes its state into a table file when it stops.
    node = nullptr;
    std::filesystem::current_path("..");
    std::cout << "tables:"
              << std::ranges::any_of(std::filesystem::recursive_directory_iterator{"data"},
                                     [](const auto& file) { return file.path().extension() == ".sst"; })
              << ' ';
    start();
  } else if (scenario == "child-exits") {
    report_end_of(fork_and_exit([] {}));
  } else if (scenario == "child-starts-node") {
    report_end_of(fork_and_exit([] {
      try {
        start();
      } catch (const std::runtime_error& error) {
        std::cout << std::string_view{error.what()}.substr(0, 32) << ' ';
      }
    }));
  } else if (scenario == "call-stays-open") {
    leave_call_open();
  } else if (scenario == "child-stays") {
    restart_beside_child();
  }
}

}  // namespace

int main(int argc, char** argv) try {
  if (argc != 4)
    return 2;
  caf::init_global_meta_objects<caf::id_block::host>();
  if (std::string_view{argv[1]} == "keep-context")
    return keep_context(argv[2], argv[3]);
  config.set("caf.scheduler.policy", "sharing");
  actors = std::make_unique<caf::actor_system>(config);
  spec.name = "host";
  auto& member = spec.nodes.emplace_back();
  member.name = "n1";
  member.host = "127.0.0.1";
  member.port = static_cast<std::uint16_t>(std::stoi(argv[2]));
  member.http_port = static_cast<std::uint16_t>(std::stoi(argv[3]));
  if (std::string_view{argv[1]}.starts_with("tls-"))
    use_tls();
  start();
  add(*node);
  run(argv[1]);
  if (node)
    add(*node);
  return 0;
} catch (const std::exception& error) {
  std::cout << error.what();
  return 1;
}
