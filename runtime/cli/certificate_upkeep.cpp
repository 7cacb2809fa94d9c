// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/cli/certificate_upkeep.hpp"

#include "runtime/base/files/atomic_file.hpp"
#include "runtime/base/tls/certificates.hpp"
#include "runtime/base/tls/name_encoding.hpp"
#include "runtime/cli/certificate_expiry.hpp"
#include "runtime/cli/certificate_names.hpp"
#include "runtime/cli/descriptors.hpp"
#include "runtime/cli/kubernetes_secrets.hpp"
#include "runtime/cli/output.hpp"
#include "runtime/cli/scratch_directory.hpp"
#include "runtime/cli/verbs.hpp"

#include <nlohmann/json.hpp>

#include <algorithm>
#include <cstdlib>
#include <ctime>
#include <filesystem>

namespace quorate::cli {

namespace {

void check_upkeep_step(const status& outcome) {
  if (outcome)
    throw std::runtime_error{outcome->message};
}

/// Replaces each file atomically. Only the owner can read the keys.
void write_file_set(const std::string& directory, const file_set& files) {
  std::filesystem::create_directories(directory);
  for (const auto& [name, content] : files) {
    const std::string path = std::filesystem::path{directory} / name;
    if (std::filesystem::exists(path) && small_file_content(path) == content)
      continue;
    atomic_file file{path, name.ends_with(".pem") ? 0644U : 0600U, ".new"};
    file.write(content);
    file.commit();
  }
}

/// Brings a certificate directory up to date with a command line.
class certificate_upkeep {
public:
  certificate_upkeep(const invocation& args, const std::string& directory)
      : nodes_{directory, args.text("cluster"), "node", args.list("nodes")}, users_{directory,
                                                                                    args.text("cluster"),
                                                                                    "user",
                                                                                    args.list("--user")},
        ca_(directory + "/ca"),
        renew_until_(std::time(nullptr) + static_cast<std::int64_t>(args.number("--renew-before"))) {
    std::erase(users_.names, "admin");
    check_certificate_names(nodes_, true);
    check_certificate_names(users_, true);
    users_.names.emplace_back("admin");
  }

  /// Adds a row for each certificate.
  void run(table& rows) const {
    rows.push_back({"ca", nodes_.cluster, ensure_authority()});
    for (const auto& node : nodes_.names) {
      auto hosts = certified_hosts(node);
      for (const auto* own : {"127.0.0.1", "localhost"})
        if (std::ranges::find(hosts, own) == hosts.end())
          hosts.emplace_back(own);
      rows.push_back({"node", certified_name(node), ensure("node", certified_name(node), hosts)});
    }
    for (const auto& user : users_.names)
      rows.push_back({"user", user, ensure("user", user, {})});
    check_upkeep_step(forget_expired_certificates(ca_));
  }

  [[nodiscard]] const std::vector<std::string>& users() const { return users_.names; }

  /// Returns ca.pem, crl.pem, and the certificates and keys of all identities that begin with `prefix`, or of
  /// the one that it names. That includes nodes of earlier runs, which may still be draining.
  [[nodiscard]] file_set files_of(const std::string& prefix) const {
    const std::filesystem::path directory{nodes_.directory};
    const auto wanted = "spiffe://" + nodes_.cluster + "/" + prefix;
    file_set files{{"ca.pem", ""}, {"crl.pem", ""}};
    for (const auto& entry : std::filesystem::directory_iterator{directory}) {
      const auto identity = entry.path().extension() == ".pem" ? read_request(entry.path()).identity : "";
      if (prefix.ends_with('/') ? identity.starts_with(wanted) : identity == wanted)
        for (const auto* extension : {".pem", ".key"})
          files.emplace(entry.path().stem().string() + extension, "");
    }
    for (auto& [name, content] : files)
      content = small_file_content(directory / name);
    return files;
  }

private:
  [[nodiscard]] std::string ensure_authority() const {
    const auto has_revocations = std::filesystem::exists(nodes_.directory + "/crl.pem");
    const auto is_new = !has_revocations && !std::filesystem::exists(ca_ + ".pem");
    if (is_new) {
      std::filesystem::create_directories(nodes_.directory);
      check_upkeep_step(make_authority(ca_, nodes_.cluster));
    }
    if (const auto owner = authority_of(ca_); owner != nodes_.cluster)
      throw std::runtime_error{owner.empty() ? ca_ + ".pem is missing or damaged: restore it from a copy"
                                             : ca_ + ".pem is the CA of the cluster " + owner};
    if (!has_revocations)
      check_upkeep_step(begin_revocations(ca_));
    return is_new ? "created" : "unchanged";
  }

  [[nodiscard]] std::string ensure(const std::string& kind, const std::string& name,
                                   std::vector<std::string> hosts) const {
    const auto path = certificate_path(nodes_, name);
    const auto identity = "spiffe://" + nodes_.cluster + "/" + kind + "/" + uri_segment_of(name);
    if (!std::filesystem::exists(path + ".pem")) {
      check_upkeep_step(issue_certificate(ca_, path, {identity, std::move(hosts)}));
      return "created";
    }
    const auto existing = read_request(path + ".pem");
    if (existing.identity != identity)
      throw std::runtime_error{path + ".pem is not a certificate of " + identity +
                               ": move it and its key away"};
    for (const auto& host : existing.hosts)
      std::erase(hosts, host);
    const auto was_interrupted = std::filesystem::exists(path + ".renewed.pem");
    if (hosts.empty() && !was_interrupted && earliest_expiry(path + ".pem").value_or(0) > renew_until_ &&
        !is_revoked(ca_, path + ".pem"))
      return "unchanged";
    check_upkeep_step(renew_with_hosts(ca_, path, hosts));
    return "renewed";
  }

  certificate_options nodes_;
  certificate_options users_;
  std::string ca_;
  std::int64_t renew_until_;  ///< certificates that expire by this Unix time are renewed
};

/// PREFIX-ca holds the whole directory and is written first. The other Secrets are extracts of it, so the next
/// run completes an interrupted one.
void ensure_in_secrets(const invocation& args, table& rows) {
  const auto prefix = args.text("--secrets") + "-";
  const scratch_directory workspace;
  const certificate_upkeep upkeep{args, workspace.path()};
  if (std::ranges::find(upkeep.users(), "nodes") != upkeep.users().end())
    throw std::invalid_argument{"--user: the Secret " + prefix +
                                "nodes is for the nodes; choose another name"};
  kubernetes_secrets secrets{std::chrono::milliseconds{args.number("--timeout")}};
  // Reading the extracts first keeps a slow run from overwriting those of a later one.
  const auto is_in_use = !secrets.read(prefix + "nodes").empty();
  for (const auto& user : upkeep.users())
    static_cast<void>(secrets.read(prefix + user));
  auto files = secrets.read(prefix + "ca");
  if (is_in_use && !files.contains("ca.pem"))
    throw std::runtime_error{"the Secret " + prefix +
                             "ca is missing or has no ca.pem: restore it, or delete " + prefix +
                             "nodes too for a new CA, which all clients then need"};
  write_file_set(workspace.path(), files);
  upkeep.run(rows);
  for (const auto& entry : std::filesystem::directory_iterator{workspace.path()})
    if (entry.path().extension() != ".old")
      files[entry.path().filename()] = small_file_content(entry.path());
  const auto publish = [&](const std::string& suffix, const file_set& content) {
    rows.push_back(
        {"secret", prefix + suffix, secrets.write(prefix + suffix, content) ? "written" : "unchanged"});
  };
  publish("ca", files);
  publish("nodes", upkeep.files_of("node/"));
  for (const auto& user : upkeep.users())
    publish(user, upkeep.files_of("user/" + uri_segment_of(user)));
}

}  // namespace

int run_cert_ensure(const invocation& args) {
  for (const std::string option : {"--dir", "--secrets", "--nodes-dir"})
    if (args.has(option) && args.text(option).empty())
      throw std::invalid_argument{option + " must not be empty"};
  if (args.has("--secrets") && args.has("--nodes-dir"))
    throw std::invalid_argument{"--secrets and --nodes-dir cannot be combined"};
  table rows{{"KIND", "NAME", "RESULT"}};
  if (args.has("--secrets")) {
    ensure_in_secrets(args, rows);
  } else {
    const certificate_upkeep upkeep{args, args.text("--dir")};
    upkeep.run(rows);
    if (args.has("--nodes-dir"))
      write_file_set(args.text("--nodes-dir"), upkeep.files_of("node/"));
  }
  auto results = nlohmann::json::array();
  for (auto row = rows.begin() + 1; row != rows.end(); ++row)
    results.push_back({{"kind", row->at(0)}, {"name", row->at(1)}, {"result", row->at(2)}});
  print_listing(args.as_json(), nlohmann::json{{"results", results}}.dump(), rows);
  return done;
}

}  // namespace quorate::cli
