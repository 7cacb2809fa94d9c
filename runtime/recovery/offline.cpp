// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/recovery/offline.hpp"

#include "actors/members.hpp"
#include "actors/wording.hpp"
#include "protocols/registry.hpp"
#include "runtime/auth/authenticator.hpp"
#include "runtime/machines/machines.hpp"
#include "runtime/members/epoch_record.hpp"
#include "runtime/members/founding.hpp"
#include "runtime/migration/format1_journal.hpp"
#include "runtime/migration/migrate.hpp"
#include "runtime/recovery/overlay_store.hpp"
#include "runtime/replica/forced_start.hpp"
#include "runtime/shards/map_keys.hpp"
#include "runtime/storage/data_directory.hpp"
#include "runtime/storage/file_owner.hpp"
#include "runtime/storage/rocks_store.hpp"
#include "runtime/storage/segment_journal.hpp"

#include <cstdio>
#include <iostream>
#include <memory>
#include <random>

namespace quorate {

namespace {

/// A node's disk, and its replica as it would begin. Nothing on the disk is changed.
struct stopped_node {
  std::unique_ptr<data_directory> disk;
  std::unique_ptr<overlay_store> state;
  std::unique_ptr<quorate::journal> journal;
  wire::Hello cluster;
  std::unique_ptr<replica> log;

  [[nodiscard]] status open(const std::string& path);

  template <class Journal>
  [[nodiscard]] status use_journal(std::variant<std::unique_ptr<Journal>, failure> opened) {
    if (auto* failed = std::get_if<failure>(&opened))
      return std::move(*failed);
    journal = std::get<0>(std::move(opened));
    return std::nullopt;
  }
};

status stopped_node::open(const std::string& path) {
  auto found = data_directory::open_any(path, system_calls::real(), migration::oldest_format);
  if (auto* failed = std::get_if<failure>(&found))
    return std::move(*failed);
  disk = std::move(std::get<std::unique_ptr<data_directory>>(found));
  if (disk->fresh())
    return failure{errc::bad_config, path + " contains no data yet"};
  if (migration::is_interrupted(*disk))
    return failure{errc::bad_config,
                   "the migration of " + path + " was interrupted: start the node to complete it"};
  auto s = rocks_store::open(disk->state_path(), database::read_only);
  if (auto* failed = std::get_if<failure>(&s))
    return std::move(*failed);
  state = std::make_unique<overlay_store>(std::get<std::unique_ptr<rocks_store>>(s)->view());
  if (auto failed = disk->stored_format() == 1
                        ? use_journal(migration::format1_journal::open(disk->journal_path()))
                        : use_journal(segment_journal::open(disk->journal_path(), database::read_only)))
    return failed;
  const auto saved = founding::saved_in(*journal->view(lasting_role(founding::kind)));
  if (!saved)
    return failure{errc::corrupt, path + ": the bootstrap record cannot be read"};
  cluster = *saved;
  if (cluster.phase() != wire::Hello::FOUNDED)
    return std::nullopt;
  const auto& list = cluster.founding();
  const auto* machine = find_machine(list.machine());
  if (machine == nullptr)
    return failure{errc::bad_config, "the cluster runs the state machine " + quorate::quoted(list.machine()) +
                                         ", which this program does not support"};
  replica_setup r;
  for (const auto& m : list.members())
    r.members.push_back(member_of(m));
  r.self = founding::number_in(cluster, disk->node());
  r.protocol = list.protocol();
  for (const auto& option : list.options())
    r.options[option.name()] = option.value();
  r.level = founding_level(list);
  r.machine = machine->make();
  r.state = state.get();
  log = std::make_unique<replica>(std::move(r));
  log->recover(*journal->view(lasting_role(replica::kind)));
  return std::nullopt;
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
  if (!node.log)
    return failure{errc::bad_config, "the data directory has no epoch to continue from"};
  if (!node.log->quarantine().empty())
    return failure{errc::bad_config, "this state is in quarantine: use another node's data directory"};
  const auto& name = node.disk->cluster();
  const auto at = node.log->stands_at();
  if (node.state->get(map_keys::head))
    std::puts("\nAll shards of all keyspaces will become unavailable. While their nodes still run, first "
              "save each keyspace\n"
              "with `quorate keyspace backup NAME DIR --local`, and restore it afterwards.");
  std::printf(
      "\nThe cluster will continue from this data directory alone. Writes that other nodes acknowledged "
      "beyond index %llu will be lost.\n"
      "Other nodes that are still running stop serving when they meet this one, but not before.\n"
      "Inspect every data directory with --show first: the one with the highest index is the most complete.\n"
      "To continue, type the cluster's name: ",
      static_cast<unsigned long long>(at.value));
  std::fflush(stdout);
  std::string answer;
  std::getline(std::cin, answer);
  if (answer != name)
    return failure{errc::bad_config,
                   "nothing has been changed: the cluster's name is " + quorate::quoted(name)};

  auto next = epoch_by_force(*node.log, {founding::number_in(node.cluster, node.disk->node()),
                                         node.disk->node(), node.disk->disk()});
  // Options that end every node at its start may be why a majority is gone.
  if (const auto* protocol = find_protocol(next.protocol());
      protocol != nullptr && protocol->check_options(quorate::options_of(next))) {
    std::puts("the protocol rejects its stored options; using the defaults");
    next.clear_options();
  }
  std::random_device device;
  const auto lineage = (std::uint64_t{device()} << 32) | device();
  node.log.reset();
  node.state.reset();
  node.journal.reset();
  if (auto failed = migration::migrate(*node.disk, {}))
    return failed;
  if (auto failed = node.use_journal(segment_journal::open(node.disk->journal_path(), database::must_exist)))
    return failed;
  if (auto failed = node.journal->commit(rows_by_force(next, node.cluster, lineage, wall_clock_ms()), true))
    return failed;
  std::printf(
      "\nDone. Start this node as usual, then add the other nodes again with empty data directories.\n");
  return std::nullopt;
}

}  // namespace quorate
