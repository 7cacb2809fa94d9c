// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/recovery/offline.hpp"

#include "actors/members.hpp"
#include "actors/storage_failure.hpp"
#include "actors/wording.hpp"
#include "protocols/registry.hpp"
#include "runtime/machines/machines.hpp"
#include "runtime/members/epoch_record.hpp"
#include "runtime/members/founding.hpp"
#include "runtime/members/lineage.hpp"
#include "runtime/ports/auth/authenticator.hpp"
#include "runtime/recovery/migration/format1_journal.hpp"
#include "runtime/recovery/migration/migrate.hpp"
#include "runtime/recovery/random_number.hpp"
#include "runtime/replica/earlier_forced_epochs.hpp"
#include "runtime/replica/forced_start.hpp"
#include "runtime/shards/map_keys.hpp"
#include "runtime/state/overlay_store.hpp"
#include "runtime/storage/data_directory.hpp"
#include "runtime/storage/file_owner.hpp"
#include "runtime/storage/rocks_store.hpp"
#include "runtime/storage/segment_journal.hpp"
#include "runtime/storage/table_format.hpp"

#include <cstdio>
#include <iostream>
#include <limits>
#include <memory>

namespace quorate {

namespace {

/// Replaces a machine that this program lacks, or has in another version. The position and the members of a
/// replica do not depend on the machine's results.
class stand_in_machine final : public state_machine {
public:
  [[nodiscard]] std::string_view name() const override { return "stand-in"; }
  void apply(log_index /*index*/, std::span<const command_view> commands, machine_state& /*state*/,
             std::vector<machine_answer>& answers) override {
    answers.resize(answers.size() + commands.size());
  }
  [[nodiscard]] machine_answer query(std::string_view /*request*/,
                                     const store_view& /*view*/) const override {
    return {};
  }
};

/// Returns the result of `step`, or the storage error or replay mismatch that has ended it.
status catching_failures(const std::function<status()>& step) {
  std::string why;
  const storage_failure_scope scope{[&why](const std::string& reported) { why = reported; }};
  try {
    return step();
  } catch (const storage_failure&) {
    return failure{errc::corrupt, why};
  } catch (const replay_mismatch& mismatch) {
    return failure{errc::bad_config, mismatch.what()};
  }
}

/// A node's disk, and its replica as it would begin. Nothing on the disk is changed.
struct stopped_node {
  std::unique_ptr<data_directory> disk;
  std::unique_ptr<overlay_store> state;
  std::unique_ptr<quorate::journal> journal;
  wire::Hello cluster;
  std::unique_ptr<replica> log;
  std::vector<journal_op> backlog_rows;  ///< see replica::execute_backlog

  /// Locks the directory and opens the journal.
  [[nodiscard]] status open_journal(const std::string& path);
  /// Also opens the state and replays the log.
  [[nodiscard]] status open(const std::string& path);
  [[nodiscard]] status replay(const std::shared_ptr<const store_view>& stored,
                              std::unique_ptr<state_machine> machine);
  /// Why the cluster cannot continue from this directory. \pre open
  [[nodiscard]] status check_forcible() const;
  /// Saves the forced epoch. \pre `check_forcible` succeeds
  [[nodiscard]] status force(const std::function<void(const char* line)>& warn, std::string_view origin = {});
  /// Closes everything but the directory, migrates it if needed, and commits the rows to the journal.
  [[nodiscard]] status commit(std::vector<journal_op> rows);

  template <class Journal>
  [[nodiscard]] status use_journal(std::variant<std::unique_ptr<Journal>, failure> opened) {
    if (auto* failed = std::get_if<failure>(&opened))
      return std::move(*failed);
    journal = std::get<0>(std::move(opened));
    return std::nullopt;
  }
};

status stopped_node::open_journal(const std::string& path) {
  auto found = data_directory::open_any(path, system_calls::real(), migration::oldest_format);
  if (auto* failed = std::get_if<failure>(&found))
    return std::move(*failed);
  disk = std::move(std::get<std::unique_ptr<data_directory>>(found));
  if (disk->fresh())
    return failure{errc::bad_config, path + " contains no data yet"};
  if (migration::is_interrupted(*disk))
    return failure{errc::bad_config,
                   "the migration of " + path + " was interrupted: start the node to complete it"};
  return disk->stored_format() == 1
             ? use_journal(migration::format1_journal::open(disk->journal_path()))
             : use_journal(segment_journal::open(disk->journal_path(), database::read_only));
}

status stopped_node::open(const std::string& path) {
  if (auto failed = open_journal(path))
    return failed;
  if (auto failed = check_table_formats(*disk))
    return failed;
  auto s = rocks_store::open(disk->state_path(), database::read_only);
  if (auto* failed = std::get_if<failure>(&s))
    return std::move(*failed);
  const auto stored = std::get<std::unique_ptr<rocks_store>>(s)->view();
  const auto saved = founding::saved_in(*journal->view(lasting_role(founding::kind)));
  if (!saved)
    return failure{errc::corrupt, path + ": the bootstrap record cannot be read"};
  cluster = *saved;
  if (cluster.phase() != wire::Hello::FOUNDED)
    return std::nullopt;
  if (const auto* own = find_machine(cluster.founding().machine());
      own != nullptr && !replay(stored, own->make()))
    return std::nullopt;
  return replay(stored, nullptr);
}

/// Without `machine`, a stand-in replays the log.
status stopped_node::replay(const std::shared_ptr<const store_view>& stored,
                            std::unique_ptr<state_machine> machine) {
  log.reset();
  state = std::make_unique<overlay_store>(stored);
  const auto& list = cluster.founding();
  replica_setup r;
  for (const auto& m : list.members())
    r.members.push_back(member_of(m));
  r.self = founding::number_in(cluster, disk->node());
  r.protocol = list.protocol();
  for (const auto& option : list.options())
    r.options[option.name()] = option.value();
  r.level = founding_level(list);
  r.users = list.users();
  r.checks_replay = machine != nullptr;
  r.machine = machine ? std::move(machine) : std::make_unique<stand_in_machine>();
  r.state = state.get();
  log = std::make_unique<replica>(std::move(r));
  return catching_failures([this] {
    const auto saved = journal->view(lasting_role(replica::kind));
    log->recover(*saved);
    backlog_rows = log->execute_backlog(*saved);
    return status{};
  });
}

status stopped_node::check_forcible() const {
  if (!log)
    return failure{errc::bad_config, "the data directory has no epoch to continue from"};
  if (!log->quarantine().empty())
    return failure{errc::bad_config, "this state is in quarantine: use another node's data directory"};
  return std::nullopt;
}

status stopped_node::force(const std::function<void(const char* line)>& warn, std::string_view origin) {
  auto next = epoch_by_force(*log, {founding::number_in(cluster, disk->node()), disk->node(), disk->disk()});
  // Options that end every node at its start may be why a majority is gone.
  if (const auto* protocol = find_protocol(next.protocol());
      protocol != nullptr && protocol->check_options(quorate::options_of(next))) {
    warn("the protocol rejects its stored options; using the defaults");
    next.clear_options();
  }
  auto rows = rows_by_force(next, cluster, lineage_id_for(origin, random_number()), wall_clock_ms());
  if (const auto earlier = epoch_lifecycle::forced_epoch_in(*journal->view(lasting_role(replica::kind))))
    rows.push_back(earlier_forced_row(*earlier));
  rows.insert(rows.begin(), backlog_rows.begin(), backlog_rows.end());
  return commit(std::move(rows));
}

status stopped_node::commit(std::vector<journal_op> rows) {
  log.reset();
  state.reset();
  journal.reset();
  if (auto failed = migration::migrate(*disk, {}))
    return failed;
  if (auto failed = use_journal(segment_journal::open(disk->journal_path(), database::must_exist)))
    return failed;
  return journal->commit(std::move(rows), true);
}

failure wrong_cluster_name(const std::string& name) {
  return {errc::bad_config, "nothing has been changed: the cluster's name is " + quorate::quoted(name)};
}

/// Returns the operations that erase the digests of all groups in `saved`.
std::variant<std::vector<journal_op>, failure> digest_erasures(const journal& saved) {
  constexpr auto group_max = std::numeric_limits<group_id::rep>::max();
  const auto space_of = [](group_id::rep group) {
    return key_prefix_of(lasting_role(replica::kind, group_id{group}));
  };
  std::vector<journal_op> erasures;
  for (group_id::rep from = 0;;) {
    std::optional<group_id> found;
    if (auto failed = saved.scan(space_of(from), space_of(group_max), [&](journal_row&& row) {
          found = group_of_key(row.key);
          return false;
        }))
      return std::move(*failed);
    if (!found)
      return erasures;
    erasures.push_back(replay_check::erasure(*found));
    from = found->value + 1;
  }
}

void print(const stopped_node& node) {
  const auto& disk = *node.disk;
  std::printf("node %s of cluster %s, disk %016llx, %llu starts\n", disk.node().c_str(),
              disk.cluster().c_str(), static_cast<unsigned long long>(disk.disk().value),
              static_cast<unsigned long long>(disk.boot().value - 1));
  if (disk.stored_format() < data_directory::format)
    std::printf("directory format %u: the next start migrates it to format %u\n", disk.stored_format(),
                data_directory::format);
  if (!node.log) {
    std::puts("this node does not belong to a cluster yet");
    return;
  }
  const auto& record = node.log->newest();
  std::printf("epoch %llu from index %llu on: members %s; protocol %s; feature level %u\n",
              static_cast<unsigned long long>(record.number()),
              static_cast<unsigned long long>(record.start()), names_of(record).c_str(),
              record.protocol().c_str(), record.level());
  std::printf("this node: #%u, %s\n", founding::number_in(node.cluster, disk.node()).value,
              find_disk(record, disk.disk()) == nullptr                           ? "no longer a member"
              : is_member(record, founding::number_in(node.cluster, disk.node())) ? "a member"
                                                                                  : "non-voting");
  std::printf("durably applied: all entries below index %llu\n",
              static_cast<unsigned long long>(node.log->stands_at().value));
  if (const auto why = founding::fence_in(*node.journal->view(lasting_role(founding::kind))); !why.empty())
    std::puts(why.c_str());
  if (const auto why = node.log->quarantine(); !why.empty())
    std::printf("do NOT recover from this data directory: %s\n", why.c_str());
}

}  // namespace

status show_data(const std::string& data_dir) {
  stopped_node node;
  if (auto failed = node.open(data_dir))
    return failed;
  print(node);
  return std::nullopt;
}

status force_new_epoch(const std::string& data_dir) {
  if (auto failed = create_files_as_owner_of(data_dir))
    return failed;
  stopped_node node;
  if (auto failed = node.open(data_dir))
    return failed;
  print(node);
  if (auto failed = node.check_forcible())
    return failed;
  const auto& name = node.disk->cluster();
  const auto at = node.log->stands_at();
  if (node.state->get(map_keys::head))
    std::puts("\nKeep the data directories of all surviving nodes: they hold the keyspaces. From feature "
              "level 6, a shard\n"
              "returns by itself once a majority of its replicas has joined again. For the others there are\n"
              "`quorate keyspace recover NAME` and `quorate keyspace backup NAME DIR --local`.");
  std::printf(
      "\nThe cluster will continue from this data directory alone. Writes that other nodes acknowledged "
      "beyond index %llu will be lost.\n"
      "Stop all other nodes first: if a majority of them is serving, this node is the one to stop.\n"
      "Inspect every data directory with --show first: the one with the highest index is the most complete.\n"
      "To continue, type the cluster's name: ",
      static_cast<unsigned long long>(at.value));
  std::fflush(stdout);
  std::string answer;
  std::getline(std::cin, answer);
  if (answer != name)
    return wrong_cluster_name(name);
  if (auto failed = node.force([](const char* line) { std::puts(line); }))
    return failed;
  std::printf("\nDone. Start this node as usual, then the other nodes with --join, each on its old data\n"
              "directory if it still has one.\n");
  return std::nullopt;
}

std::variant<data_summary, failure> summarize_data(const std::string& data_dir) {
  stopped_node node;
  if (auto failed = catching_failures([&] { return node.open(data_dir); }))
    return std::move(*failed);
  data_summary summary{.cluster = node.disk->cluster(), .node = node.disk->node()};
  if (auto failed = node.check_forcible())
    summary.obstacle = std::move(failed->message);
  if (!node.log)
    return summary;
  summary.epoch = node.log->newest().number();
  summary.index = node.log->stands_at().value;
  for (const auto& m : node.log->newest().members()) {
    summary.members.push_back(m.name());
    if (m.name() != summary.node)
      summary.other_members.push_back(m.address());
  }
  const auto& record = node.log->newest();
  summary.has_other_nodes = summary.members != std::vector{summary.node} || !record.observers().empty() ||
                            std::ranges::count(record.listings(), 0U, &wire::Listing::disk) > 0;
  return summary;
}

status force_confirmed_epoch(const std::string& data_dir, const std::string& cluster_name) {
  return force_epoch_once(data_dir, cluster_name, {});
}

status force_epoch_once(const std::string& data_dir, const std::string& cluster_name,
                        std::string_view origin) {
  return catching_failures([&]() -> status {
    stopped_node node;
    if (auto failed = node.open(data_dir))
      return failed;
    if (auto failed = node.check_forcible())
      return failed;
    if (cluster_name != node.disk->cluster())
      return wrong_cluster_name(node.disk->cluster());
    return node.force([](const char*) {}, origin);
  });
}

status accept_replay(const std::string& data_dir) {
  return catching_failures([&]() -> status {
    stopped_node node;
    if (auto failed = node.open_journal(data_dir))
      return failed;
    // Such a directory has no digests, and need not be migrated for this.
    if (node.disk->stored_format() == 1)
      return std::nullopt;
    auto erasures = digest_erasures(*node.journal);
    if (auto* failed = std::get_if<failure>(&erasures))
      return std::move(*failed);
    return node.commit(std::get<0>(std::move(erasures)));
  });
}

}  // namespace quorate
