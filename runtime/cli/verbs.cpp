// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/cli/verbs.hpp"

#include "runtime/base/version/version.hpp"
#include "runtime/cli/command_parser.hpp"
#include "runtime/cli/man_page.hpp"
#include "runtime/cli/output.hpp"

#include <nlohmann/json.hpp>

#include <fcntl.h>
#include <unistd.h>

#include <csignal>

namespace quorate::cli {

namespace {

std::string version_text() {
  return "quorate " + std::string{version} + "\ncommit: " + std::string{build_commit()};
}

int run_version(const invocation& args) {
  if (args.as_json())
    print_object({{"version", version}, {"commit", build_commit()}});
  else
    print(version_text() + "\n");
  return done;
}

int run_help(const invocation& args) {
  if (!args.has("--man"))
    print_help(*args.root, args.list("subcommand"));
  else if (args.has("subcommand"))
    throw std::invalid_argument{"--man describes all subcommands: omit the name"};
  else
    print(man_page(*args.root));
  return done;
}

void add_version_and_help(command& root) {
  root.add("version", "Print the version", "quorate version", {}, run_version);
  root.add("help", "Print the options of a subcommand, with an example", "quorate help lease grant",
           {text_value("subcommand", "Name of the subcommand").repeated(),
            flag("--man", "Print the source of the man page, as for quorate help --man | man -l -")},
           run_help);
}

void add_under(command& root, std::string_view heading, std::initializer_list<void (*)(command&)> groups) {
  for (const auto add : groups)
    add(root);
  for (auto& child : root.subcommands)
    if (child.heading.empty())
      child.heading = heading;
}

command all_commands() {
  command root{
      "quorate",
      "Command-line client for a Quorate cluster. Exit codes: 0 success, 1 rejected or failed, 2 usage "
      "error, 3 not found, 4 outcome unknown (the request may have been executed).",
      "quorate -K certs/curl.conf --endpoints=https://127.0.0.1:8101 put greeting hello",
      {text_value("--endpoints", "Connect to these URLs or host:port addresses, separated by commas; default "
                                 "127.0.0.1:8101 (Env:QUORATE_ENDPOINTS)"),
       text_value(
           "-K,--config",
           "Read credentials from a curl config file, such as certs/curl.conf (Env:QUORATE_CURL_CONF)"),
       text_value("--identity",
                  "Use the certificate or token of this name, such as certs/admin, and the ca.pem "
                  "beside it (Env:QUORATE_IDENTITY)"),
       text_value("--token-file", "Read a bearer token from this file (Env:QUORATE_TOKEN_FILE)"),
       duration_value("--timeout",
                      "Wait this long for a response; every duration also takes a unit, as in 30s")
           .by_default("5000")
           .between(1, 600'000),
       text_value("--keyspace", "Use the keys, leases, locks, log or actors of this keyspace"),
       number_value("--shard", "Address this whole shard of the keyspace").between(0, 1'023),
       number_value("--shards", "With --shard: the keyspace's number of shards, required if it was split")
           .between(1, 1'024),
       flag("--trace",
            "Trace the requests, within the trace of TRACEPARENT if that is set, and print the trace ID"),
       flag("--json", "Print JSON, one document per line")}};
  add_under(root, "Key-value commands", {add_key_commands});
  add_under(root, "Actor and log commands",
            {add_actor_commands, add_entity_commands, add_workflow_commands, add_queue_commands,
             add_erasure_commands, add_pool_commands, add_program_commands, add_schema_commands,
             add_log_commands});
  add_under(root, "Coordination commands", {add_lease_commands});
  add_under(root, "Cluster commands",
            {add_cluster_commands, add_keyspace_commands, add_doctor_command, add_health_command});
  add_under(root, "Backup and migration commands",
            {add_backup_commands, add_snapshot_commands, add_import_command});
  add_under(root, "Security commands", {add_user_commands, add_role_commands, add_cert_commands});
  add_under(
      root, "Other commands",
      {add_new_command, add_dev_command, add_bench_command, add_completion_command, add_version_and_help});
  return root;
}

/// A socket must not become standard output. Writes to the read-only substitute fail, as they should.
void occupy_standard_descriptors() {
  for (const auto descriptor : {STDIN_FILENO, STDOUT_FILENO, STDERR_FILENO})
    if (::fcntl(descriptor, F_GETFD) < 0 && ::open("/dev/null", O_RDONLY) < 0)
      return;
}

/// The kernel drops the default actions of signals for process 1 of a container.
void end_on_signals_as_process_one() {
  if (::getpid() == 1)
    for (const auto signal : {SIGHUP, SIGINT, SIGQUIT, SIGTERM})
      static_cast<void>(std::signal(signal, [](int number) { ::_exit(128 + number); }));
}

int report(const std::exception& error, int code) {
  print_note(error.what());
  return code;
}

}  // namespace

int run(int argc, char** argv) {
  occupy_standard_descriptors();
  end_on_signals_as_process_one();
  auto is_data_command = false;
  // A script takes that code for a missing key, which a misspelt keyspace does not show.
  const auto report_refusal = [&](const refused& e) {
    return report(e, is_data_command && e.error == "no_such_keyspace" ? failed : e.code);
  };
  try {
    const auto root = all_commands();
    const auto args = parse_command_line(root, version_text(), {argv + std::min(argc, 1), argv + argc});
    if (args)
      args->check_keyspace_options();
    is_data_command = args && args->chosen->is_data_command;
    const auto code = args ? args->chosen->run(*args) : done;
    flush_output();
    return code;
  } catch (const std::invalid_argument& e) {
    return report(e, misused);
  } catch (const refused& e) {
    return report_refusal(e);
  } catch (const unanswered& e) {
    return report(e, unknown);
  } catch (const refused_stream& e) {
    return report_refusal(refused{reply{e.status, e.what(), {}}});
  } catch (const nlohmann::json::exception& e) {
    print_note(std::string{"the response has an unexpected form: "} + e.what());
    return failed;
  } catch (const std::exception& e) {
    return report(e, failed);
  }
}

}  // namespace quorate::cli
