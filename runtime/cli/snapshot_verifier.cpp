// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/cli/snapshot_verifier.hpp"

#include "runtime/cli/backup_manifest.hpp"
#include "runtime/recovery/snapshot_file.hpp"
#include "runtime/shards/map_keys.hpp"

#include <fcntl.h>
#include <unistd.h>

#include <array>

namespace quorate::cli {

namespace {

using nlohmann::json;

json snapshot_summary(const wire::SnapshotHead& head) {
  json summary{{"cluster", head.founding().cluster()},
               {"machine", head.founding().machine()},
               {"index", head.next()},
               {"epoch", head.epoch().number()},
               {"level", head.epoch().level()},
               {"protocol", head.epoch().protocol()},
               {"consistency", "unknown"}};
  // Snapshots of early releases lack the rest.
  if (head.taken_ms() != 0) {
    summary["node"] = head.node();
    summary["taken"] = time_text(static_cast<std::int64_t>(head.taken_ms() / 1'000));
    summary["consistency"] = head.current() ? "linearizable" : "local";
  }
  if (head.revision() != 0)
    summary["revision"] = head.revision();
  if (!head.keyspace().empty())
    summary.update({{"keyspace", head.keyspace()}, {"shard", head.shard()}, {"shards", head.shards()}});
  if (head.group() != 0)
    summary.update({{"keyspace_id", keyspace_id_text(head.keyspace_id())}, {"group", head.group()}});
  if (head.cut() != 0)
    summary["cut"] = head.cut();
  if (head.cut() != 0 && head.keyspace().empty())
    summary["cluster_id"] = backups::cluster_id_of(head.founding());
  return summary;
}

}  // namespace

json inspect_snapshot(const std::string& path, progress_line* progress) {
  auto opened = snapshot_file::open(path);
  if (const auto* error = std::get_if<failure>(&opened))
    throw std::runtime_error{error->message};
  auto& file = std::get<snapshot_file>(opened);
  std::uint64_t rows = 0;
  std::uint64_t bytes = 0;
  std::string keyspaces;
  for (auto more = true; more;) {
    const auto next = file.next();
    if (const auto* error = std::get_if<failure>(&next))
      throw std::runtime_error{error->message};
    const auto& read = std::get<std::vector<snapshot_file::row>>(next);
    for (const auto& [key, value] : read) {
      bytes += key.size() + value.size();
      if (key.starts_with(map_keys::keyspace))
        keyspaces.append(keyspaces.empty() ? "" : ",").append(key, map_keys::keyspace.size());
    }
    rows += read.size();
    more = !read.empty();
    if (progress != nullptr)
      progress->show(size_text(bytes) + " verified");
  }
  auto summary = snapshot_summary(file.head());
  summary["rows"] = rows;
  if (!file.head().omitted_keyspaces().empty())
    summary["lacks_keyspaces"] = true;
  if (!keyspaces.empty())
    summary["keyspaces_not_included"] = keyspaces;
  return summary;
}

snapshot_verifier::snapshot_verifier(std::string name) : name_(std::move(name)) {
  std::array<int, 2> ends{};
  if (::pipe2(ends.data(), O_CLOEXEC) != 0)
    throw_system_error("pipe");
  output_ = owned_descriptor{ends[0]};
  input_ = owned_descriptor{ends[1]};
  reader_ = std::thread{[this] { read_all(); }};
}

void snapshot_verifier::add(std::string_view bytes) {
  write_fully(input_.get(), bytes, "a pipe");
  if (damaged_)
    throw std::runtime_error{damage_};
}

json snapshot_verifier::finish() {
  end_input();
  if (damaged_)
    throw std::runtime_error{damage_};
  return summary_;
}

void snapshot_verifier::end_input() {
  input_.close();
  if (reader_.joinable())
    reader_.join();
}

void snapshot_verifier::read_all() {
  const auto path = "/proc/self/fd/" + std::to_string(output_.get());
  try {
    summary_ = inspect_snapshot(path, nullptr);
  } catch (const std::exception& e) {
    const std::string_view cause = e.what();
    damage_ = name_ + " is not usable: " +
              std::string{cause.substr(cause.starts_with(path + ": ") ? path.size() + 2 : 0)};
    damaged_ = true;
  }
  // The writer must not block.
  for (std::array<char, 4096> rest{}; ::read(output_.get(), rest.data(), rest.size()) > 0;) {
  }
}

}  // namespace quorate::cli
