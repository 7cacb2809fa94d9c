// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/etcd/mode/flag_table.hpp"

#include <algorithm>

namespace quorate::etcd_mode {

namespace {

using enum flag::treatment;

constexpr flag known_flags[] = {
    {"name", used, "default", "the member's name"},
    {"data-dir", used, "", "the data directory; default NAME.etcd"},
    {"wal-dir", used, "", "where etcd has left its WAL; only for the import"},
    {"listen-peer-urls", used, "http://localhost:2380", "where to listen for peers"},
    {"listen-client-urls", used, "http://localhost:2379", "where to listen for clients; also unix://PATH"},
    {"listen-client-http-urls", used, "", "further URLs for clients"},
    {"listen-metrics-urls", used, "", "where to serve only metrics and probes"},
    {"advertise-client-urls", used, "", "the client URLs in the member list; default those listened on"},
    {"initial-advertise-peer-urls", used, "", "where peers reach this member; default where it listens"},
    {"initial-cluster", used, "", "NAME=URL of all members; default this one alone"},
    {"initial-cluster-state", used, "new", "new, or existing after etcdctl member add"},
    {"initial-cluster-token", used, "etcd-cluster", "must be equal on all first members"},
    {"force-new-cluster", used, "false", "continue as the only member"},
    {"cert-file", used, "", "the certificate for https client URLs"},
    {"key-file", used, "", "its key"},
    {"trusted-ca-file", used, "", "require a client certificate of this CA"},
    {"client-cert-auth", used, "false", "take that certificate's common name as the user"},
    {"client-crl-file", used, "", "revoked client certificates"},
    {"client-cert-allowed-hostname", used, "", "accept only client certificates for these hosts"},
    {"client-cert-allowed-cn", used, "", "accept only client certificates with these common names"},
    {"auto-tls", used, "false", "without --cert-file, create a self-signed certificate"},
    {"peer-auto-tls", used, "false", "the same for peers, which are then not verified"},
    {"self-signed-cert-validity", used, "1", "years"},
    {"host-whitelist", used, "*", "the host names that the JSON gateway serves without TLS and users"},
    {"peer-cert-file", used, "", "the certificate for https peer URLs"},
    {"peer-key-file", used, "", "its key"},
    {"peer-client-cert-file", used, "", "another certificate for dialling peers"},
    {"peer-client-key-file", used, "", "its key"},
    {"peer-trusted-ca-file", used, "", "the CA of peers; default the system's"},
    {"peer-client-cert-auth", used, "false", "implied by --peer-cert-file on https URLs"},
    {"peer-crl-file", used, "", "revoked peer certificates"},
    {"peer-cert-allowed-cn", used, "", "accept only peer certificates with these common names"},
    {"peer-cert-allowed-hostname", used, "", "accept only peer certificates for these hosts"},
    {"peer-skip-client-san-verification", used, "false",
     "accept a connecting peer's certificate for any host"},
    {"tls-min-version", used, "TLS1.2", "TLS1.2 or TLS1.3"},
    {"tls-max-version", used, "TLS1.3", "TLS1.2 or TLS1.3"},
    {"cipher-suites", used, "", "the suites of TLS 1.2"},
    {"auth-token", used, "simple", "simple or jwt; both get Quorate's tokens, and jwt's ttl counts"},
    {"auth-token-ttl", used, "43200", "seconds without use after which a token ends"},
    {"bcrypt-cost", used, "10", "of new passwords"},
    {"auto-compaction-mode", used, "periodic", "periodic or revision"},
    {"auto-compaction-retention", used, "0", "a duration, hours or revisions; 0: no compaction"},
    {"quota-backend-bytes", used, "0", "of keys and history; 0: 2 GiB; negative: none"},
    {"max-request-bytes", used, "1572864", "up to 10 MiB"},
    {"max-txn-ops", used, "128", "up to 16384"},
    {"max-concurrent-streams", used, "0", "calls on one connection; 0: no limit"},
    {"enable-grpc-gateway", used, "true", "serve JSON under /v3/"},
    {"heartbeat-interval", used, "100", "milliseconds"},
    {"election-timeout", used, "1000", "milliseconds of silence after which a peer is unreachable"},
    {"watch-progress-notify-interval", used, "5s", "for idle watchers that ask for progress"},
    {"log-level", used, "info", "debug, info, warn, error, panic or fatal"},
    {"log-outputs", used, "stderr", "stderr, stdout or a file"},
    {"log-format", used, "json", "json or console"},
    {"config-file", used, "", "a YAML file, which replaces etcd's other flags and variables"},
    {"quorate-config", used, "", "a file with further keys of Quorate's configuration"},
    {"check-config", used, "false", "check the settings and certificates, and exit"},
    {"print-config", used, "false", "print the resulting settings and exit"},
    {"version", used, "false", "print the version and exit"},
    {"help", used, "false", "print this text and exit"},

    {"discovery", refused, "", "list the members in --initial-cluster"},
    {"discovery-srv", refused, "", "list the members in --initial-cluster"},
    {"discovery-token", refused, "", "list the members in --initial-cluster"},
    {"discovery-endpoints", refused, "", "list the members in --initial-cluster"},
    {"proxy", refused, "off", "only the v3 API is served"},

    {"snapshot-count", ignored},
    {"snapshot-catchup-entries", ignored},
    {"snapshot-catch-up-entries", ignored},
    {"max-snapshots", ignored},
    {"max-wals", ignored},
    {"max-learners", ignored},
    {"feature-gates", ignored},
    {"metrics", ignored},
    {"logger", ignored},
    {"log-package-levels", ignored},
    {"log-output", ignored},
    {"log-rotation-config-json", ignored},
    {"backend-bbolt-freelist-type", ignored},
    {"backend-batch-interval", ignored},
    {"backend-batch-limit", ignored},
    {"grpc-keepalive-min-time", ignored},
    {"grpc-keepalive-interval", ignored},
    {"grpc-keepalive-timeout", ignored},
    {"raft-read-timeout", ignored},
    {"raft-write-timeout", ignored},
    {"v2-deprecation", ignored},
    {"cors", ignored},
    {"client-cert-file", ignored},
    {"client-key-file", ignored},
    {"enable-v2v3", ignored},
    {"wait-cluster-ready-timeout", ignored},
    {"discovery-insecure-*", ignored, "false"},
    {"discovery-fallback", ignored},
    {"discovery-proxy", ignored},
    {"discovery-srv-name", ignored},
    {"discovery-dial-timeout", ignored},
    {"discovery-request-timeout", ignored},
    {"discovery-keepalive-*", ignored},
    {"discovery-cert", ignored},
    {"discovery-key", ignored},
    {"discovery-cacert", ignored},
    {"discovery-user", ignored},
    {"discovery-password", ignored},
    {"proxy-*", ignored},
    {"distributed-tracing-*", ignored},
    {"corrupt-check-time", ignored},
    {"compact-hash-check-time", ignored},
    {"compaction-batch-limit", ignored},
    {"compaction-sleep-interval", ignored},
    {"downgrade-check-time", ignored},
    {"warning-apply-duration", ignored},
    {"warning-unary-request-duration", ignored},
    {"bootstrap-defrag-threshold-megabytes", ignored},
    {"unsupported-arch", ignored},
    {"pre-vote", ignored, "false"},
    {"strict-reconfig-check", ignored, "false"},
    {"initial-election-tick-advance", ignored, "false"},
    {"socket-reuse-port", ignored, "false"},
    {"socket-reuse-address", ignored, "false"},
    {"enable-pprof", ignored, "false"},
    {"enable-log-rotation", ignored, "false"},
    {"debug", ignored, "false"},
    {"unsafe-no-fsync", ignored, "false"},
    {"enable-distributed-tracing", ignored, "false"},
    {"initial-corrupt-check", ignored, "false"},
    {"compact-hash-check-enabled", ignored, "false"},
    {"enable-lease-checkpoint", ignored, "false"},
    {"enable-lease-checkpoint-persist", ignored, "false"},
    {"memory-mlock", ignored, "false"},
    {"txn-mode-write-with-shared-buffer", ignored, "false"},
    {"stop-grpc-service-on-defrag", ignored, "false"},
    {"enable-v2", ignored, "false"},
    {"set-member-localaddr", ignored, "false"},
    {"next-cluster-version-compatible", ignored, "false"},
    // etcd ignores these too.
    {"cluster-active-size", ignored, "false"},
    {"cluster-remove-delay", ignored, "false"},
    {"cluster-sync-interval", ignored, "false"},
    {"config", ignored, "false"},
    {"force", ignored, "false"},
    {"max-result-buffer", ignored, "false"},
    {"max-retry-attempts", ignored, "false"},
    {"peer-heartbeat-interval", ignored, "false"},
    {"peer-election-timeout", ignored, "false"},
    {"retry-interval", ignored, "false"},
    {"snapshot", ignored, "false"},
    {"v", ignored, "false"},
    {"vv", ignored, "false"},
    {"test.*", ignored, "false"},
};

}  // namespace

std::span<const flag> all_flags() {
  return known_flags;
}

const flag* find_flag(std::string_view name) {
  if (constexpr std::string_view prefix = "experimental-"; name.starts_with(prefix))
    name.remove_prefix(prefix.size());
  const auto* found = std::ranges::find_if(known_flags, [name](const flag& one) {
    return one.name.ends_with('*') ? name.starts_with(one.name.substr(0, one.name.size() - 1))
                                   : one.name == (name == "h" ? "help" : name);
  });
  return found == std::end(known_flags) ? nullptr : found;
}

std::string help_page() {
  constexpr std::size_t name_width = 35;
  std::string out =
      "Usage: etcd [FLAG...], or node_runtime etcd [FLAG...]\n\n"
      "Runs a Quorate node in the place of etcd. A flag --a-b can also be the variable ETCD_A_B.\n";
  for (const auto& [handling, title] : {std::pair{used, "Flags"},
                                        {refused, "Refused for a member without data"},
                                        {ignored, "Accepted without effect"}}) {
    out.append("\n").append(title).append(":\n");
    for (const auto& one : known_flags) {
      if (one.handling != handling)
        continue;
      out.append("  --").append(one.name);
      if (!one.text.empty())
        out.append(name_width - one.name.size(), ' ').append(one.text);
      if (handling == used && !one.fallback.empty() && one.fallback != "false")
        out.append(" (").append(one.fallback).append(")");
      out += '\n';
    }
  }
  return out;
}

}  // namespace quorate::etcd_mode
