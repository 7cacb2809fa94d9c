// SPDX-License-Identifier: BSD-3-Clause
// The subcommands that save and check backups.
#include "runtime/cli/backup_file.hpp"
#include "runtime/cli/backup_manifest.hpp"
#include "runtime/cli/command.hpp"
#include "runtime/cli/keyspace_backup.hpp"
#include "runtime/cli/output.hpp"
#include "runtime/cli/verbs.hpp"
#include "runtime/recovery/snapshot_file.hpp"
#include "runtime/shards/map_keys.hpp"

#include <nlohmann/json.hpp>

#include <fcntl.h>
#include <unistd.h>

#include <array>
#include <atomic>
#include <cstdio>
#include <filesystem>
#include <thread>

namespace quorate::cli {

namespace {

using nlohmann::json;

/// A transfer that breaks off starts over this often in total.
constexpr int snapshot_transfers_max = 3;
constexpr const char* local_snapshot = "/snapshot?consistency=local";

json snapshot_summary(const wire::SnapshotHead& head) {
  json summary{{"cluster", head.founding().cluster()},
               {"machine", head.founding().machine()},
               {"index", head.next()},
               {"epoch", head.epoch().number()},
               {"level", head.epoch().level()},
               {"protocol", head.epoch().protocol()},
               {"consistency", "unknown"}};
  // Older nodes do not record the rest.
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
  return summary;
}

/// Reads a whole snapshot with the code that restores it. Throws std::runtime_error if it is damaged.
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
  if (!keyspaces.empty())
    summary["keyspaces_not_included"] = keyspaces;
  return summary;
}

/// Verifies a snapshot while it arrives, which also works when it is written to a pipe.
class snapshot_verifier {
public:
  snapshot_verifier() {
    std::array<int, 2> ends{};
    if (::pipe2(ends.data(), O_CLOEXEC) != 0)
      throw_system_error("pipe");
    output_ = owned_descriptor{ends[0]};
    input_ = owned_descriptor{ends[1]};
    reader_ = std::thread{[this] { read_all(); }};
  }
  ~snapshot_verifier() { end_input(); }
  snapshot_verifier(const snapshot_verifier&) = delete;
  snapshot_verifier& operator=(const snapshot_verifier&) = delete;

  /// Both throw std::runtime_error if the snapshot is damaged.
  void add(std::string_view bytes) {
    write_fully(input_.get(), bytes, "a pipe");
    if (damaged_)
      throw std::runtime_error{damage_};
  }
  [[nodiscard]] json finish() {
    end_input();
    if (damaged_)
      throw std::runtime_error{damage_};
    return summary_;
  }

private:
  void end_input() {
    input_.close();
    if (reader_.joinable())
      reader_.join();
  }

  void read_all() {
    const auto path = "/proc/self/fd/" + std::to_string(output_.get());
    try {
      summary_ = inspect_snapshot(path, nullptr);
    } catch (const std::exception& e) {
      const std::string_view cause = e.what();
      damage_ = "the downloaded snapshot is not usable: " +
                std::string{cause.substr(cause.starts_with(path + ": ") ? path.size() + 2 : 0)};
      damaged_ = true;
    }
    // The writer must not block.
    for (std::array<char, 4096> rest{}; ::read(output_.get(), rest.data(), rest.size()) > 0;) {
    }
  }

  owned_descriptor output_;
  owned_descriptor input_;
  json summary_;
  std::string damage_;  ///< written before `damaged_` is set
  std::atomic<bool> damaged_ = false;
  std::thread reader_;
};

}  // namespace

json download_snapshot(endpoints& from, const std::string& target, backup_file& file) {
  std::optional<snapshot_verifier> verifier;
  progress_line progress;
  std::uint64_t bytes = 0;
  auto transfers = 0;
  auto began = std::chrono::steady_clock::now();
  const auto begin = [&](const http_client::response&, http_client::limits&) {
    if (bytes > 0 && (transfers == snapshot_transfers_max || !file.start_over()))
      throw std::runtime_error{"the transfer broke off after " + size_text(bytes) + "; see the node's log"};
    ++transfers;
    bytes = 0;
    began = std::chrono::steady_clock::now();
    verifier.emplace();
  };
  const auto data = [&](std::string_view piece) {
    verifier->add(piece);
    file.write(piece);
    bytes += piece.size();
    const auto ms =
        static_cast<std::uint64_t>((std::chrono::steady_clock::now() - began) / std::chrono::milliseconds{1});
    progress.show(size_text(bytes) + " received, " + size_text(bytes * 1'000 / (ms + 1)) + "/s");
    return true;
  };
  request get{"GET", target};
  get.long_answer = true;
  auto response = from.download(get, {begin, data});
  // Older nodes have only local snapshots, and reject the parameter.
  if (target == local_snapshot && error_code_of(response) == "bad_parameter") {
    get.target = "/snapshot";
    response = from.download(get, {begin, data});
  }
  if (error_code_of(response) == "no_quorum")
    throw std::runtime_error{refused{response}.what() +
                             std::string{"; --local saves one node's possibly stale state"}};
  if (response.status != 200 || !verifier)
    throw refused{response};
  auto summary = verifier->finish();
  summary["bytes"] = bytes;
  return summary;
}

json inspect_snapshot_file(const std::string& path) {
  const auto source = path == "-" ? "/dev/stdin" : path;
  if (::access(source.c_str(), R_OK) != 0)
    throw_system_error(path + " cannot be read");
  progress_line progress;
  auto summary = inspect_snapshot(source, &progress);
  summary["file"] = path;
  std::error_code no_size;
  if (const auto bytes = std::filesystem::file_size(source, no_size); !no_size)
    summary["bytes"] = bytes;
  return summary;
}

namespace {

int run_snapshot_save(const invocation& args) {
  const auto path = args.text("file");
  auto from = args.settings().cluster();
  backup_file file{path};
  from.cancel_on(file.interrupt_descriptor());
  json summary;
  try {
    summary = download_snapshot(from, args.has("--local") ? local_snapshot : "/snapshot", file);
  } catch (const std::runtime_error& e) {
    print_note("no snapshot was saved: " + std::string{e.what()});
    return failed;
  }
  file.commit();
  summary["file"] = path;
  std::fprintf(stderr, "%s bytes\n", text_of(summary, "bytes").c_str());
  if (summary.contains("keyspaces_not_included"))
    print_note("the snapshot has no data of the keyspaces " + text_of(summary, "keyspaces_not_included") +
               "; save each with quorate keyspace backup");
  if (!file.is_standard_output())
    print_fields(args.as_json(), summary);
  return done;
}

int run_snapshot_status(const invocation& args) {
  print_fields(args.as_json(), inspect_snapshot_file(args.text("file")));
  return done;
}

int run_snapshot_verify(const invocation& args) {
  auto code = done;
  for (const auto& path : args.list("files")) {
    json result{{"file", path}};
    try {
      result = inspect_snapshot_file(path);
    } catch (const std::runtime_error& e) {
      result["error"] = e.what();
      print_note(e.what());
      code = failed;
    }
    result["valid"] = !result.contains("error");
    if (args.as_json())
      print_object(result);
    else
      print_record({path, result.contains("error") ? "failed" : "ok"});
    flush_output();
  }
  return code;
}

}  // namespace

void add_snapshot_commands(command& root) {
  auto& snapshot = root.add("snapshot", "Back up the cluster state, and check backups",
                            "quorate snapshot save backup.snapshot");
  snapshot.add("save",
               "Download and verify a snapshot, then replace the file; --timeout limits only inactivity",
               "quorate snapshot save backup.snapshot",
               {text_value("file", "File, or - for standard output").required(),
                flag("--local", "Accept one node's state, which may be stale, even without a majority")},
               run_snapshot_save);
  snapshot.add("status", "Verify a snapshot file and show which state it holds",
               "quorate snapshot status backup.snapshot",
               {text_value("file", "File, or - for standard input").required()}, run_snapshot_status);
  snapshot.add(
      "verify", "Verify the checksums of snapshot files", "quorate snapshot verify backups/*.snapshot",
      {text_value("files", "Files, or - for standard input").required().repeated()}, run_snapshot_verify);
}

}  // namespace quorate::cli
