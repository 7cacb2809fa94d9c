// SPDX-License-Identifier: BSD-3-Clause
// A node's interfaces as the function table that HTTP handlers receive.
#pragma once

#include "actors/errors.hpp"
#include "actors/service.hpp"
#include "actors/store.hpp"
#include "actors/traffic.hpp"
#include "balancers/contract.hpp"
#include "runtime/access/rules.hpp"
#include "runtime/messages/audit_entry.hpp"
#include "runtime/messages/feed_messages.hpp"
#include "runtime/messages/local_messages.hpp"
#include "runtime/messages/request_report.hpp"
#include "runtime/messages/traffic_counts.hpp"
#include "runtime/ports/gateway/admin_backend.hpp"
#include "runtime/ports/gateway/data_backend.hpp"
#include "runtime/ports/gateway/monitor_backend.hpp"
#include "runtime/ports/gateway/web_file.hpp"

#include <functional>
#include <memory>
#include <string>
#include <vector>

namespace quorate {

/// Where a gateway gets its answers. None of these may block or throw; all are called on the gateway's thread.
/// A node fills it from its `data_backend`, `admin_backend` and `monitor_backend` (http_backend.hpp). The flat layout is
/// public API and no longer grows: add new operations to those interfaces.
struct edge_backend {
  /// Called once per turn of the gateway's event loop, with all requests that were read in that turn. Each must be
  /// answered once, through the gateway's `answer`.
  std::function<void(std::vector<client_request>)> submit;
  std::function<health_state()> health;
  /// The text of a JSON object: what this node knows of the cluster.
  std::function<std::string()> cluster;
  /// Optional: one line about what the gateway cannot tell a client.
  std::function<void(const std::string&)> warn;
  /// Optional: another balancing policy from now on.
  std::function<status(balancers::chosen_policy)> balance = {};
  /// Optional: what a node on this disk has to know to begin (a serialized wire::Hello); nothing where the cluster has no such disk.
  std::function<std::optional<std::string>(disk_id)> welcome = {};
  /// Optional: event streams; their parts come by the gateway's `feed`. Ended by a credit that says `stop`.
  std::function<void(feed_subscribe)> subscribe = {};
  std::function<void(feed_credit)> credit = {};
  /// Optional: the state of this moment as a file, piece by piece (see http_answer::pieces); empty: there is none yet.
  std::function<std::function<bool(std::string&)>()> snapshot = {};
  /// Optional: what this node has of a service's state at this moment, without asking anybody; null where it serves nobody.
  std::function<std::shared_ptr<const store_view>(service_id)> state = {};
  /// Optional: who may do what, as this node knows it; null before there is a cluster. Without it nobody is judged.
  std::function<shared_rules()> rules = {};
  /// What a request needs to be allowed, see state_machine::needs. \pre rules
  std::function<std::vector<access_need>(const client_request&)> needs = {};
  /// Optional: writes down who did what. False where that failed.
  std::function<bool(const audit_entry&)> audit = {};
  /// Optional: called about once a second.
  std::function<void(const http_traffic&)> sample = {};
  /// Optional: told of requests that were slow, or are traced.
  std::function<void(const request_report&)> report = {};
  /// Optional: what this node knows of a trace, as the text of a JSON object; nothing where it knows none.
  std::function<std::optional<std::string>(const std::string&)> trace = {};
  /// Optional: the node's metrics, as Prometheus reads them.
  std::function<std::string()> metrics = {};
  /// What has to be well, for this process to be useful at all (`alive`), or for clients. Without it `health` is asked.
  std::function<std::vector<health_check>(bool alive)> checks = {};
  /// Optional: what the console shows, as the text of a JSON object; only what has happened since that number.
  std::function<std::string(std::uint64_t since)> console = {};
  /// Optional: the console's files, by name; "" is its page.
  std::function<std::optional<web_file>(std::string_view name)> file = {};
  /// Optional: changes what is logged. The failure is a sentence for who has asked.
  std::function<status(const log_request&)> set_log = {};
  /// Optional: what is logged, as the text of a JSON object.
  std::function<std::string()> log_levels = {};
  bool audit_writes = false;
  bool audit_reads = false;
  /// The cluster's state machine is made of several: what is for one of them says which (actors/service.hpp).
  bool services = false;
  /// Optional: why this cluster does not support the route with this path pattern.
  std::function<status(std::string_view path)> check_route = {};
  /// Optional, used instead of `snapshot`: it also completes `head`, of which the caller sets `current`.
  std::function<std::function<bool(std::string&)>(wire::SnapshotHead& head)> backup = {};
  /// The access control that the node's client ports share. If null, the gateway builds its own from `rules`,
  /// `needs`, `audit`, `audit_writes` and `audit_reads`.
  std::shared_ptr<access_control> access = {};

  /// The interfaces behind the functions above. Null if a program fills the table itself.
  data_backend* data = nullptr;
  admin_backend* admin = nullptr;
  monitor_backend* monitor = nullptr;

  /// Optional: further fields for the error of a route that `check_route` has refused; see `error_answer`.
  std::function<std::string(std::string_view path)> refusal_fields = {};
};

}  // namespace quorate
