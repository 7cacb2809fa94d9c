// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/machines/machines.hpp"

#include "actors/rows.hpp"
#include "actors/wording.hpp"
#include "runtime/machines/actor_machine.hpp"
#include "runtime/machines/append_log.hpp"
#include "runtime/machines/kv/key_value.hpp"

#include <algorithm>
#include <deque>
#include <iterator>
#include <utility>
#include <vector>

namespace quorate {

namespace {

constexpr std::string_view several = "services";

std::vector<service_row>& all_services() {
  static std::vector<service_row> rows{
      {append_log_service, "append_log", [] { return std::make_unique<divisible_log>(); }},
      {key_value_service, "key_value", [] { return std::make_unique<key_value>(); }},
  };
  return rows;
}

std::vector<replicated_actor>& process_actors() {
  static std::vector<replicated_actor> actors;
  return actors;
}

std::shared_ptr<actor_meters>& process_meters() {
  static auto meters = std::make_shared<actor_meters>();
  return meters;
}

std::unique_ptr<state_machine> make_services() {
  std::vector<service_row> custom;
  std::ranges::copy_if(all_services(), std::back_inserter(custom),
                       [](const service_row& row) { return row.id >= own_services_from; });
  return actor_machine(process_actors(), std::move(custom), process_meters())();
}

std::vector<machine_row>& all() {
  static std::vector<machine_row> rows{
      {several, "append_log, key_value and any custom services, side by side", make_services},
      {"append_log", "a log of JSON values, over POST /append_log and GET /log",
       [] { return std::make_unique<divisible_log>(); }},
      {"key_value", "an ordered map with revisions, transactions and leases",
       [] { return std::make_unique<key_value>(); }},
  };
  return rows;
}

}  // namespace

std::span<const machine_row> machines() {
  return all();
}

status add_machine(machine_row own) {
  return add_row(all(), std::move(own), "a state machine");
}

const machine_row* find_machine(std::string_view name) {
  return find_row(machines(), name);
}

status add_service(service_row own) {
  if (own.id < own_services_from)
    return failure{errc::bad_config, "the service " + quoted(own.name) + " has ID " + std::to_string(own.id) +
                                         ": custom service IDs start at " +
                                         std::to_string(own_services_from)};
  auto& rows = all_services();
  const auto same =
      std::ranges::find_if(rows, [&](const service_row& r) { return r.id == own.id || r.name == own.name; });
  if (same != rows.end())
    return failure{errc::bad_config, "the service " + quoted(own.name) + " has ID " + std::to_string(own.id) +
                                         ", and " + quoted(same->name) + " has " + std::to_string(same->id)};
  rows.push_back(std::move(own));
  std::ranges::sort(rows, {}, &service_row::id);
  // A row for the name that such a cluster is founded with; the table keeps no names.
  static std::deque<std::string> names;
  names.push_back(founded_machine(several));
  return add_machine({names.back(), "the services that the cluster was bootstrapped with", make_services});
}

status set_process_actors(std::vector<replicated_actor> actors) {
  if (auto failed = check_actors(actors))
    return failed;
  process_meters() = std::make_shared<actor_meters>(actors);
  process_actors() = std::move(actors);
  return std::nullopt;
}

std::string founded_machine(std::string_view name) {
  std::string out{name};
  if (name == several)
    for (const auto& row : all_services())
      if (row.id >= own_services_from)
        out += " +" + std::to_string(row.id) + " " + row.name;
  return out;
}

}  // namespace quorate
