// SPDX-License-Identifier: BSD-3-Clause
// The subcommands for certificates. They work offline.
#include "runtime/base/tls/certificates.hpp"
#include "runtime/cli/certificate_expiry.hpp"
#include "runtime/cli/certificate_upkeep.hpp"
#include "runtime/cli/certified.hpp"
#include "runtime/cli/command.hpp"
#include "runtime/cli/output.hpp"
#include "runtime/cli/verbs.hpp"

#include <nlohmann/json.hpp>

#include <filesystem>

namespace quorate::cli {

namespace {

using nlohmann::json;

json certificate_entry(const std::string& file) {
  const auto description = describe_certificate(file);
  const auto subject = description.substr(0, description.rfind(", valid until"));
  json entry{{"file", file}, {"identity", subject}, {"hosts", json::array()}};
  if (subject.starts_with("spiffe://")) {
    const auto words = split_words(subject);
    entry["identity"] = words.front();
    entry["hosts"] = std::vector<std::string>(words.begin() + 1, words.end());
  }
  if (const auto expiry = earliest_expiry(file))
    entry["expires"] = time_text(*expiry);
  return entry;
}

/// Returns the certificates that the command has named or written.
json affected_certificates(std::string_view action, const certificate_options& options) {
  auto names = options.names;
  if (action == "init" || action == "authority")
    names.emplace_back("ca");
  if (action == "init")
    names.emplace_back("admin");
  auto entries = json::array();
  for (const auto& name : names) {
    std::error_code ignored;
    const auto is_file =
        action == "show" || (action == "revoke" && std::filesystem::is_regular_file(name, ignored));
    const auto has_hosts = action == "init" || action == "node";
    const auto stem = existing_certificate_path(options, has_hosts ? name.substr(0, name.find('@')) : name);
    entries.push_back(certificate_entry(is_file ? name : stem + ".pem"));
  }
  return entries;
}

void print_escaped_lines(std::string_view text) {
  for (std::size_t end = 0; (end = text.find('\n')) != std::string_view::npos; text.remove_prefix(end + 1))
    print_record({std::string{text.substr(0, end)}});
}

int run_cert(const invocation& args) {
  const auto action = args.chosen->name;
  const certificate_options options{args.text("--dir"), args.text("cluster"),
                                    action == "user" ? "user" : "node",
                                    args.list(action == "show"   ? "files"
                                              : action == "init" ? "nodes"
                                                                 : "names")};
  std::string report;
  try {
    const captured_output captured{report};
    if (action == "renew")
      renew_certificates(options);
    else if (action == "revoke")
      revoke_certificates(options);
    else if (action == "show")
      show_certificates(options);
    else if (action == "authority")
      change_authority(options, args.has("--forget-old"));
    else
      make_certificates(options, action == "init");
  } catch (const std::exception&) {
    // What was done before the failure.
    if (!args.as_json())
      print_escaped_lines(report);
    throw;
  }
  if (args.as_json())
    print_object({{"certificates", affected_certificates(action, options)}, {"message", report}});
  else
    print_escaped_lines(report);
  return done;
}

}  // namespace

void add_cert_commands(command& root) {
  const auto cluster = text_value("cluster", "Cluster name, as in the config file").required();
  const auto* node_help = "NAME or NAME@HOST,HOST, with the hosts that clients connect to";
  const auto names = text_value("names", "Names of users or nodes").required().repeated();
  auto& cert = root.add("cert", "Manage a certificate authority (CA) and TLS certificates",
                        "quorate cert init demo n1 n2 n3",
                        {text_value("--dir", "Use this certificate directory").by_default("certs")});
  cert.add("init", "Create a CA and certificates for each node and the user admin",
           "quorate cert init prod n1@n1.example n2@n2.example n3@n3.example",
           {cluster, text_value("nodes", node_help).required().repeated()}, run_cert)
      .with_details("It needs no cluster.");
  cert.add(
          "ensure", "Create the CA and the certificates that are missing, and renew those that expire soon",
          "quorate cert ensure prod n1@n1.example n2@n2.example n3@n3.example --user=backup",
          {cluster, text_value("nodes", node_help).required().repeated(),
           text_value("--user", "Include this user besides admin; may be repeated").repeated(),
           parameter{"--renew-before", value_type::seconds, "Renew certificates that expire within this time"}
               .by_default("120d")
               .between(0, 315'360'000),
           text_value("--nodes-dir", "Copy the nodes' files here, without the keys of the CA and the users"),
           text_value("--secrets", "In a Kubernetes pod: use Secrets with this prefix instead of --dir")},
          run_cert_ensure)
      .with_details("It also renews those that lack a host or are revoked.");
  cert.add("node", "Issue a node certificate from the existing CA", "quorate cert node prod n4@n4.example",
           {cluster, text_value("names", node_help).required().repeated()}, run_cert);
  cert.add("user", "Issue a user certificate from the existing CA", "quorate cert user prod alice",
           {cluster, names}, run_cert);
  cert.add("renew", "Issue new keys and certificates with the same identities and hosts",
           "quorate cert renew n1 n2 n3 admin", {names}, run_cert);
  cert.add("revoke", "Add certificates to the revocation list, crl.pem", "quorate cert revoke alice", {names},
           run_cert);
  cert.add("show", "Show the identity and expiry date of certificates", "quorate cert show certs/n1.pem",
           {text_value("files", "PEM files").required().repeated()}, run_cert);
  cert.add("authority", "Rotate the CA; the old CA stays trusted until --forget-old",
           "quorate cert authority",
           {flag("--forget-old", "Stop trusting certificates signed by the old CA")}, run_cert);
}

}  // namespace quorate::cli
