// SPDX-License-Identifier: BSD-3-Clause
// What GET /metrics says.
#pragma once

#include "runtime/messages/etcd_traffic.hpp"
#include "runtime/messages/pool_figures.hpp"
#include "runtime/messages/rocks_figures.hpp"
#include "runtime/messages/traffic_counts.hpp"
#include "runtime/observe/actor_figures.hpp"
#include "runtime/observe/cluster_page.hpp"
#include "runtime/observe/measures.hpp"
#include "runtime/observe/process_figures.hpp"
#include "runtime/observe/program_figures.hpp"

#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace quorate {

/// Everything that is measured at a node, of one moment.
struct metric_facts {
  page_facts page;
  status_board::contents board;
  std::string version;
  bool ready = false;
  http_traffic http;
  std::map<errc, std::uint64_t> client_commands;  ///< writes of external clients, by what became of them
  measures_board::sums measures;
  time_counts journal_syncs;
  std::uint64_t journal_written = 0;
  time_counts state_flushes;
  rocks_figures state;
  /// Without encryption: sent, received.
  std::map<node_id, std::pair<std::uint64_t, std::uint64_t>> peer_bytes;
  std::optional<double> certificate_end;                ///< seconds since 1970
  std::map<std::string, double> authority_ends;         ///< the same for CAs, by the label `certificate`
  std::map<std::string, std::uint64_t> log_lines;       ///< by level
  std::vector<std::pair<std::string, double>> machine;  ///< see state_machine::figures
  process_figures process;
  std::optional<etcd_traffic> etcd = std::nullopt;  ///< empty if the node has no etcd port
  actor_figures actors = {};
  time_counts state_writes = {};  ///< of group 0, one for each batch
  pool_figures pools = {};
  program_figures programs = {};
  std::uint64_t dropped_spans = 0;
};

/// In Prometheus' text format 0.0.4.
[[nodiscard]] std::string metrics_page(const metric_facts& facts);
/// The few metrics of a node that is waiting to bootstrap or join.
[[nodiscard]] std::string waiting_metrics_page(const page_facts& node);

}  // namespace quorate
