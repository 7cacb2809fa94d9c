// SPDX-License-Identifier: BSD-3-Clause
// Takes backups of a simulated cluster, and checks that each shows one moment.
#pragma once

#include "runtime/shards/cut_coordinator.hpp"
#include "tests/harness/sim/cluster.hpp"

namespace quorate::testing {

/// One client writes numbered keys to random groups, each after the last has returned. A backup that has one of them must
/// have every earlier one that was acknowledged, all that were acknowledged before its cut began, and none that began
/// after its cut had ended.
class backup_operator {
public:
  struct habits {
    std::chrono::milliseconds hold_max{300};
    double deaths = 5;  ///< percent of a coordinator's rounds before which it dies
    duration send_delay_max = std::chrono::milliseconds{30};
    std::size_t coordinators = 1;
    bool releases_early = false;  ///< a mutant: seals each group as soon as it is held
    duration last_cut_before = duration::max();
    duration download_delay{};  ///< between a cut and the reading of its first page
  };

  /// Counts the checked backups in `around.rare`, under "backups", and the others under "backups: a download fails".
  backup_operator(cluster& nodes, sim_context& around, const habits& how);

private:
  struct attempt;
  using shared_attempt = std::shared_ptr<attempt>;

  void write_next();
  void begin_cut();
  /// A parent stays for as long as it has a view, so after the faults all cuts are ended there.
  void end_cuts_at_parents();
  void send(const shared_attempt& one, client_request request, std::function<void(const client_reply&)> done);
  void advance(const shared_attempt& one);
  void on_reply(const shared_attempt& one, const client_request& request, const client_reply& reply);
  void download(const shared_attempt& one, std::size_t part, const std::string& from);
  void verify(const attempt& one);
  [[nodiscard]] duration up_to(duration most);

  cluster& nodes_;
  sim_context& around_;
  habits how_;
  prng random_;
  std::vector<std::uint64_t> writes_;  ///< their numbers in the history
  std::set<std::uint64_t> cuts_;
};

}  // namespace quorate::testing
