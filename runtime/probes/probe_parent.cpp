// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/probes/probe_parent.hpp"

#include "actors/execution_scope.hpp"
#include "actors/sanitized.hpp"
#include "runtime/base/log/crash_report.hpp"
#include "runtime/machines/machines.hpp"
#include "runtime/node/probe_execution.hpp"
#include "runtime/ports/http/pages/actor_messages.hpp"
#include "runtime/probes/probe.pb.h"
#include "runtime/probes/probe_socket.hpp"

#include <google/protobuf/wrappers.pb.h>

#include <sys/prctl.h>
#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>
#include <csignal>
#include <fstream>
#include <map>

namespace quorate {

namespace {

using probe_wire::FromProbe;

/// Set in a probe.
probe_socket* socket_to_node = nullptr;

[[noreturn]] void end_probe(int cause) {
  socket_to_node->send_cause(cause);
  ::_exit(1);
}

void tell_node(const FromProbe& message) {
  if (!socket_to_node->send(message))
    ::_exit(0);
}

/// The state that the node has for the current request.
class node_rows final : public store_view {
public:
  [[nodiscard]] std::optional<std::string> get(std::string_view key) const override {
    FromProbe asked;
    asked.set_get(std::string{key});
    const auto rows = ask(asked);
    return rows.values().empty() ? std::nullopt : std::optional{rows.values(0)};
  }

  void scan(std::string_view from, std::string_view to,
            const std::function<bool(std::string_view, std::string_view)>& pair) const override {
    FromProbe asked;
    auto& range = *asked.mutable_scan();
    range.set_from(std::string{from});
    range.set_to(std::string{to});
    // Most scans stop early.
    for (range.set_rows_max(4);; range.set_rows_max(std::min(4 * range.rows_max(), 4'096U))) {
      const auto rows = ask(asked);
      for (auto i = 0; i < rows.keys_size(); ++i)
        if (!pair(rows.keys(i), rows.values(i)))
          return;
      if (!rows.has_more())
        return;
      range.set_from(*rows.keys().rbegin() + '\0');
    }
  }

  [[nodiscard]] std::optional<std::pair<std::string, std::string>>
  last(std::string_view from, std::string_view upto) const override {
    FromProbe asked;
    asked.mutable_last()->set_from(std::string{from});
    asked.mutable_last()->set_to(std::string{upto});
    const auto rows = ask(asked);
    return rows.keys().empty() ? std::nullopt : std::optional{std::pair{rows.keys(0), rows.values(0)}};
  }

private:
  static probe_wire::Rows ask(const FromProbe& asked) {
    tell_node(asked);
    probe_wire::Rows rows;
    if (!socket_to_node->receive(rows))
      ::_exit(0);
    return rows;
  }
};

command_view view_of_probed(const probe_wire::Request::Command& given) {
  command_view c{.id = {session_id{given.session()}, sequence{given.number()}},
                 .kind = static_cast<command_kind>(given.kind()),
                 .key = given.key(),
                 .body = given.body(),
                 .idempotency = given.idempotency(),
                 .time_ms = given.time_ms()};
  c.who.name = given.sender();
  c.who.generation = given.generation();
  c.who.token = given.token();
  c.who.direct = given.direct();
  c.who.is_admin = given.is_admin();
  c.who.is_checked = given.is_checked();
  return c;
}

void report_entered(const guarded_call& call) {
  FromProbe message;
  message.mutable_entered()->set_actor(std::string{call.actor});
  message.mutable_entered()->set_message(std::string{call.message});
  message.mutable_entered()->set_key(std::string{call.key});
  tell_node(message);
}

class probe_server {
public:
  explicit probe_server(std::span<const replicated_actor> actors) : actors_(actors) {}

  /// Returns whether it has passed.
  bool execute(const probe_wire::Request& given) {
    std::vector<command_view> commands;
    std::ranges::transform(given.commands(), std::back_inserter(commands), view_of_probed);
    const probed_machine of_group{given.machine(), given.keyspace(), given.shard(), given.shards()};
    const node_rows rows;
    const probe_request request{static_cast<probe_request::kind>(given.kind()),
                                &of_group,
                                commands,
                                &rows,
                                given.level(),
                                log_index{given.index()},
                                given.stops_runs()};
    if (request.what != probe_request::kind::read_json && request.what != probe_request::kind::write_json)
      return execute_probe(request, machine_for(of_group), report_entered);
    pages::repeat_conversion(actors_, request);
    return true;
  }

private:
  state_machine& machine_for(const probed_machine& of_group) {
    // A keyspace names its machine without the custom services.
    const auto plain = [](std::string_view name) { return name.substr(0, name.find(" +")); };
    auto& machine = machines_[{of_group.name, of_group.keyspace, of_group.shard, of_group.shards}];
    for (const auto& row : machines())
      if (!machine && plain(row.name) == plain(of_group.name))
        machine = make_probed_machine(row.make, of_group);
    ENSURE(machine != nullptr, "a probe lacks the machine " + of_group.name);
    return *machine;
  }

  std::span<const replicated_actor> actors_;
  std::map<std::tuple<std::string, std::string, std::uint32_t, std::uint32_t>, std::unique_ptr<state_machine>>
      machines_;
};

[[noreturn]] void run_probe(probe_socket node, pid_t helper, std::span<const replicated_actor> actors) {
  socket_to_node = &node;
  ::close(probe_helper_descriptor);
  ::prctl(PR_SET_PDEATHSIG, SIGKILL);
  if (::getppid() != helper)
    ::_exit(0);
  std::signal(SIGCHLD, SIG_DFL);
  std::set_new_handler([] { end_probe(probe_socket::out_of_memory); });
  struct sigaction action = {};
  action.sa_handler = end_probe;
  action.sa_flags = SA_ONSTACK;
  for (const auto signal : {SIGSEGV, SIGBUS, SIGILL, SIGFPE, SIGTRAP, SIGSYS, SIGABRT})
    ::sigaction(signal, &action, nullptr);

  FromProbe message;
  message.set_started(::getpid());
  tell_node(message);
  message.set_passed(true);
  probe_server server{actors};
  for (probe_wire::Request request; node.receive(request); tell_node(message))
    if (!server.execute(request))
      end_probe(probe_socket::fatal_exception);
  ::_exit(0);
}

/// Probes inherit all this.
void limit_helper() {
  ::prctl(PR_SET_NAME, "quorate-probe");
  // If memory runs out all the same, the kernel should end a probe and not the node.
  std::ofstream{"/proc/self/oom_score_adj"} << 1000;
  ::prctl(PR_SET_DUMPABLE, 0);
  use_signal_stacks();
  execution_scope::prepare_thread();
  std::size_t data_pages = 0;
  std::ifstream sizes{"/proc/self/statm"};
  for (auto field = 0; field < 6; ++field)
    sizes >> data_pages;
  const auto bytes = data_pages * static_cast<std::size_t>(::getpagesize()) + probe_memory_bytes_max;
  // A sanitizer reserves far more than it uses.
  if (const rlimit limit{bytes, bytes}; !sanitized)
    ::setrlimit(RLIMIT_DATA, &limit);
}

}  // namespace

bool is_probe_helper() {
  return std::getenv(probe_helper_variable) != nullptr;
}

void run_probe_helper(std::uint64_t build, std::span<const replicated_actor> actors) {
  // A node that restarts itself would not know its child any more, and leave a zombie.
  if (::fork() != 0)
    ::_exit(0);
  limit_helper();
  std::signal(SIGCHLD, SIG_IGN);
  const probe_socket node{probe_helper_descriptor};
  google::protobuf::UInt64Value hello;
  hello.set_value(build);
  const auto helper = ::getpid();
  for (auto is_connected = node.send(hello); is_connected;) {
    auto next = node.receive_socket();
    is_connected = next.is_valid();
    if (is_connected && ::fork() == 0)
      run_probe(std::move(next), helper, actors);
  }
  ::_exit(0);
}

}  // namespace quorate
