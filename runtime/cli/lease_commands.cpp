// SPDX-License-Identifier: BSD-3-Clause
// The subcommands for leases, locks and elections.
#include "runtime/cli/command.hpp"
#include "runtime/cli/locks.hpp"
#include "runtime/cli/output.hpp"
#include "runtime/cli/verbs.hpp"

#include <nlohmann/json.hpp>

#include <unistd.h>

namespace quorate::cli {

namespace {

/// The query that names a lease's routing key. Only a list can do without one in a keyspace.
std::string lease_key_query(const invocation& args, bool is_list = false) {
  if (args.has("--key") && !args.has("--keyspace"))
    throw std::invalid_argument{"--key needs --keyspace; a lease outside keyspaces can hold any key"};
  if (args.has("--keyspace") && args.text("--key").empty() && (args.has("--key") || !is_list))
    throw std::invalid_argument{
        "a lease in a keyspace belongs to one tag or key; name it, as in --key='{alice}/'"};
  return parameters({{"key", args.text("--key")}});
}

int run_lease_grant(const invocation& args) {
  const auto response =
      args.send({"POST", "/leases" + lease_key_query(args), R"({"ttl_ms":)" + args.text("ttl") + "}"});
  print_result(args.as_json(), response, "id");
  const auto granted_ms = parse_object(response.body).value("ttl_ms", std::uint64_t{0});
  if (granted_ms > args.number("ttl") && !args.as_json() && ::isatty(STDERR_FILENO) != 0)
    print_note("the lease got the minimum TTL of " + std::to_string(granted_ms / 1'000) + " s instead of " +
               args.text("ttl") + " ms");
  return done;
}

int send_for_lease(const invocation& args, const std::string& method, const std::string& field) {
  print_result(args.as_json(), args.send({method, "/leases/" + args.text("id") + lease_key_query(args)}),
               field);
  return done;
}

int run_lease_list(const invocation& args) {
  const auto response = args.send({"GET", "/leases" + lease_key_query(args, true)});
  const auto page = parse_object(response.body);
  table rows{{"LEASE", "LEFT MS", "GRANTED MS"}};
  if (args.has("--keyspace"))
    rows.back().emplace_back("ROUTING KEY");
  for (const auto& lease : list_of(page, "leases")) {
    rows.push_back({text_of(lease, "id"), text_of(lease, "ttl_ms"), text_of(lease, "granted_ms")});
    if (args.has("--keyspace"))
      rows.back().push_back(text_of(lease, "routing_key"));
  }
  print_listing(args.as_json(), response.body, rows);
  return done;
}

int run_lock_or_election(const invocation& args, bool election) {
  // Otherwise the program's options would be taken for ours.
  if (args.has("program") && !args.has_separator)
    throw std::invalid_argument{std::string{args.chosen->name} + " needs -- before the program"};
  lock_options options{args.text("name"), election ? args.text("value") : "held",
                       std::chrono::milliseconds{args.number("--ttl")}, args.list("program"), election};
  if (args.has("--wait"))
    options.wait = std::chrono::milliseconds{args.number("--wait")};
  options.etcd = args.has("--etcd");
  if (options.etcd && args.has("--keyspace"))
    throw std::invalid_argument{
        "--etcd does not work with --keyspace, because etcd's clients see no keyspaces"};
  if (options.etcd && options.name.empty())
    throw std::invalid_argument{"the name is empty; give the name that etcd's clients use"};
  if (options.etcd && !election)
    options.value.clear();
  return hold_lock(args.settings(), options);
}

}  // namespace

void add_lease_commands(command& root) {
  const auto id = number_value("id", "Lease ID").required();
  const auto key = text_value("--key", "With --keyspace: a key that has the lease's tag, such as {alice}/");
  auto& lease =
      root.add("lease", "Grant, renew, revoke and list leases", "quorate lease list")
          .with_details(
              "A lease expires unless it is renewed, and its keys are then deleted. With --keyspace, a lease "
              "holds the keys of one tag, which each command names with --key; list can omit it.");
  lease.add_data(
      "grant", "Create a lease and print its ID", "quorate lease grant 30s",
      {duration_value("ttl", "Time to live, with a unit; at least 2s is granted").with_unit().required(),
       key},
      run_lease_grant);
  lease.add_data("keep-alive", "Renew a lease once and print its TTL in milliseconds",
                 "quorate lease keep-alive 4711", {id, key},
                 [](const invocation& args) { return send_for_lease(args, "PUT", "ttl_ms"); });
  lease.add_data("revoke", "Revoke a lease and print the number of keys deleted", "quorate lease revoke 4711",
                 {id, key}, [](const invocation& args) { return send_for_lease(args, "DELETE", "deleted"); });
  lease.add_data("ttl", "Print the remaining TTL of a lease in milliseconds", "quorate lease ttl 4711",
                 {id, key}, [](const invocation& args) { return send_for_lease(args, "GET", "ttl_ms"); });
  lease.add_data("list", "List all leases", "quorate lease list", {key}, run_lease_list);

  const auto name = text_value("name", "Key that the holder creates").required();
  const auto program =
      text_value("program", "Program and arguments, after --; gets QUORATE_FENCING_TOKEN").repeated();
  const auto ttl = duration_value("--ttl", "Replace a failed holder after this time")
                       .with_unit()
                       .by_default("10s")
                       .between(2'000, 86'400'000);
  const auto wait =
      duration_value("--wait", "Give up after this time, or at once with 0 (default: wait forever)")
          .between(0, 31'536'000'000);
  const auto etcd = flag("--etcd", "Contend with etcd's clients, such as etcdctl, through keys below NAME/");
  root.add_data("lock", "Run a program while holding a lock: lock NAME -- PROGRAM...",
                "quorate lock backup -- ./backup.sh --full", {name, program.required(), ttl, wait, etcd},
                [](const invocation& args) { return run_lock_or_election(args, false); })
      .with_details("The exit code is the program's. If the lock is lost, or cannot be renewed in time, the "
                    "program and its descendants are terminated and the exit code is 1. The fencing token is "
                    "higher for each later holder. The lock is the key NAME. Outside keyspaces, it also "
                    "excludes etcd's clients, whose queue --etcd joins.");
  root.add_data(
      "elect", "Campaign in an election, and lead until stopped or until a program exits",
      "quorate elect scheduler \"$HOSTNAME\" -- ./scheduler",
      {name, text_value("value", "Value to publish while elected").required(), program, ttl, wait, etcd},
      [](const invocation& args) { return run_lock_or_election(args, true); });
}

}  // namespace quorate::cli
