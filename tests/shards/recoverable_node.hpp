// SPDX-License-Identifier: BSD-3-Clause
// A simulated node that can move from one history of group 0 to another.
#pragma once

#include "actors/memory/memory_journal.hpp"
#include "actors/memory/memory_store.hpp"
#include "runtime/observe/status_board.hpp"
#include "tests/harness/core/assembly.hpp"
#include "tests/harness/core/event_queue.hpp"
#include "tests/harness/sim/faulty_role.hpp"
#include "tests/harness/sim/sim_role.hpp"

#include <set>

namespace quorate::testing {

/// Runs a whole node's roles. `sim_node` cannot be used, because its checks follow a single history of group 0. A crash
/// loses what the stores have not flushed, and nothing of the journal. Shards never sleep.
/// It checks that no replica runs in an epoch whose votes it has erased.
class recoverable_node : public role_runner, public shard_runner, public role_home {
public:
  struct surroundings {
    event_queue& events;
    prng& random;
    std::function<void(const origin&, node_id to, const role_address&, const box&)> transmit;
    std::function<void(const client_reply&)> replied;
    std::function<void(std::string_view check, const std::string& why)> fail;
    std::function<defect()> reconciler_defect;  ///< may be empty
  };

  /// `around` must outlive the object.
  recoverable_node(node_setup setup, surroundings& around);

  [[nodiscard]] bool alive() const { return assembly_ != nullptr; }
  [[nodiscard]] node_id id() const { return setup_.self; }
  /// What it asks for with --join. The ID is 0 until it has a cluster.
  [[nodiscard]] member seat() const;
  [[nodiscard]] wire::Hello bootstrap() const;
  /// Group 0's, as its store has them.
  [[nodiscard]] wire::Epoch record() const;
  [[nodiscard]] shard_map map() const;
  [[nodiscard]] std::uint64_t map_version() const { return shard_map::version_in(*setup_.state).value_or(0); }
  /// One line for the store of each shard replica.
  [[nodiscard]] std::string describe_replicas() const;
  /// The figures of group 0 that decide readiness.
  [[nodiscard]] const status_board::contents& board() const { return board_; }

  void start();
  void crash();
  /// These do what --force-new-epoch and --join do to a data directory. \pre it does not run
  void force(std::uint64_t lineage);
  void join(const wire::Hello& welcome);

  void receive(const origin& from, const role_address& to, const box& message);
  void from_client(const box& message);

  void run(std::unique_ptr<any_role> role, const role_identity& identity) override;
  void adopt(const role_identity& identity) override;
  void retire(group_id group, epoch_id below) override;
  void restart() override { broken("setup", "it has another ID than it was started with"); }
  [[nodiscard]] store& open_store(group_id group) override;
  void erase_group(group_id group, bool set_aside) override;
  void set_asleep(group_id, bool) override { broken("setup", "a shard sleeps"); }

private:
  void write(sim_role& by, std::vector<journal_op> ops, bool sync, std::uint64_t ticket) override;
  void send(sim_role& by, send_effect&& effect) override;
  void set_timer(sim_role& by, timer_tag tag, duration after, std::uint64_t generation) override;
  void read(sim_role& by, read_effect&& effect) override;
  void note(sim_role& by, note_effect&& effect) override;
  void mark(sim_role&, const mark_effect&) override {}
  void trace(sim_role&, const std::string&) override {}
  [[nodiscard]] bool tracing() const override { return false; }
  [[nodiscard]] std::uint64_t verify_every() const override { return 8; }
  [[nodiscard]] std::uint64_t durable_writes() const override { return UINT64_MAX; }
  [[nodiscard]] std::uint64_t all_writes() const override { return 0; }
  void broken(std::string_view check, const std::string& why) override;
  [[nodiscard]] time_point clock() const override { return around_.events.now(); }

  void commit(std::vector<journal_op> ops);
  void clone(const start_shard& start);
  /// Runs `what` after `wait`, unless the node has crashed, or the role has ended.
  void later(duration wait, std::function<void()> what);
  void later(duration wait, const sim_role& role, std::function<void(sim_role&)> what);
  [[nodiscard]] sim_role* find(const role_address& at) const;

  node_setup setup_;
  surroundings& around_;
  status_board::contents board_;
  memory_journal journal_;
  std::map<group_id, memory_store> stores_;
  std::unique_ptr<assembly> assembly_;
  std::map<role_address, std::shared_ptr<sim_role>> roles_;  ///< a role may have several addresses
  std::uint64_t serials_ = 0;
  std::map<group_id, std::set<epoch_id>> voted_;
  std::map<group_id, std::set<epoch_id>> votes_erased_;
};

}  // namespace quorate::testing
