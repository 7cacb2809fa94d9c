// SPDX-License-Identifier: BSD-3-Clause
// The subcommands that save and check backups.
#include "runtime/backup/source_kind.hpp"
#include "runtime/cli/backup_file.hpp"
#include "runtime/cli/command.hpp"
#include "runtime/cli/keyspace_backup.hpp"
#include "runtime/cli/output.hpp"
#include "runtime/cli/snapshot_verifier.hpp"
#include "runtime/cli/verbs.hpp"

#include <nlohmann/json.hpp>

#include <unistd.h>

#include <cstdio>
#include <filesystem>

namespace quorate::cli {

namespace {

using nlohmann::json;

/// A transfer that breaks off starts over this often in total.
constexpr int snapshot_transfers_max = 3;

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
    verifier.emplace("the downloaded snapshot");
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
  const auto response = from.download(get, {begin, data});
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
  if (path != "-")
    backups::require_source(path, {backups::source_kind::snapshot, backups::source_kind::shard_snapshot});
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
    const auto download = [&](const std::string& without_keyspaces) {
      const auto query = parameters(
          {{"consistency", args.has("--local") ? "local" : ""}, {"without_keyspaces", without_keyspaces}});
      return download_snapshot(from, "/snapshot" + query, file);
    };
    // A node of 0.6.0 does not know the parameter, and never asks for it.
    try {
      summary = download("");
    } catch (const refused& e) {
      if (e.error != "precondition_failed" || !args.has("--without-keyspaces"))
        throw;
      summary = download("true");
    }
    // A node of 0.6.0 does not refuse it.
    if (summary.contains("keyspaces_not_included") && !args.has("--without-keyspaces"))
      throw std::runtime_error{"it lacks the keyspaces " + text_of(summary, "keyspaces_not_included") +
                               "; save everything with quorate backup create"};
  } catch (const std::runtime_error& e) {
    print_note("no snapshot was saved: " + std::string{e.what()});
    return failed;
  }
  file.commit();
  summary["file"] = path;
  std::fprintf(stderr, "%s bytes\n", text_of(summary, "bytes").c_str());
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
  constexpr std::string_view example =
      "quorate snapshot save backup.snapshot\n\n"
      "To restore it, stop all nodes, and start each on an empty data directory:\n"
      "  node_runtime --config-file=FILE --node=NAME --data-dir=DIR --restore-if-empty=backup.snapshot\n"
      "Or start one node with --restore=backup.snapshot, and let the others join. See "
      "docs/operations/recovery.md.";
  auto& snapshot = root.add("snapshot", "Back up the data outside keyspaces, and check backups", example)
                       .with_details("status and verify need no cluster.");
  snapshot
      .add("save", "Download and verify a snapshot, then replace the file; --timeout limits only inactivity",
           example,
           {text_value("file", "File, or - for standard output").required(),
            flag("--local", "Accept one node's state, which may be stale, even without a majority"),
            flag("--without-keyspaces", "Save it although it lacks the data of the keyspaces")},
           run_snapshot_save)
      .with_details("A node can be restored from the file, which gets mode 0600.");
  snapshot.add("status", "Verify a snapshot file and show which state it holds",
               "quorate snapshot status backup.snapshot",
               {text_value("file", "File, or - for standard input").required()}, run_snapshot_status);
  snapshot.add(
      "verify", "Verify the checksums of snapshot files", "quorate snapshot verify backups/*.snapshot",
      {text_value("files", "Files, or - for standard input").required().repeated()}, run_snapshot_verify);
}

}  // namespace quorate::cli
