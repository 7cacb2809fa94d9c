// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/etcd/mode/settings.hpp"

#include "actors/wording.hpp"
#include "runtime/encoding/utf8.hpp"
#include "runtime/machines/kv/large_requests.hpp"

#include <yaml-cpp/yaml.h>

#include <algorithm>
#include <array>

namespace quorate::etcd_mode {

namespace {

constexpr std::uint64_t default_quota_bytes = std::uint64_t{2} << 30;
constexpr std::size_t urls_max = 16;

bool is_given(const flag_values& flags, std::string_view name) {
  const auto* known = find_flag(name);
  return known->is_switch() ? flags.is_on(name) : flags.text(name) != known->fallback;
}

void check_unused_flags(const flag_values& flags, settings& out) {
  std::vector<std::string> without_effect;
  for (const auto& one : all_flags()) {
    if (!flags.has(one.name) || one.handling == flag::treatment::used)
      continue;
    without_effect.push_back("--" + std::string{one.name});
    if (one.handling == flag::treatment::refused && is_given(flags, one.name))
      out.bootstrap_refusal = without_effect.back() + " is not supported: " + std::string{one.text};
  }
  if (!without_effect.empty())
    out.warnings.push_back("these flags have no effect in Quorate: " + listed(without_effect));
  if (flags.has("wal-dir"))
    out.warnings.emplace_back("--wal-dir serves only the import; Quorate's journal is in the data directory");
}

std::vector<service_url> urls_of(const flag_values& flags, const std::string& name) {
  std::vector<service_url> urls;
  for (const auto& text : comma_separated(flags.text(name))) {
    auto url = parse_service_url(text);
    if (!url)
      throw bad_setting{"--" + name + ": " + quorate::quoted(text) +
                        " is not a URL such as https://10.0.0.1:2379"};
    if (std::ranges::count(urls, text, &service_url::text) == 0)
      urls.push_back(std::move(*url));
  }
  if (urls.empty() && flags.has(name))
    throw flags.mistake(name, "has no URL");
  return urls;
}

void read_urls(const flag_values& flags, settings& out) {
  auto& peers = out.peer_listeners;
  peers = urls_of(flags, "listen-peer-urls");
  const auto reachable = std::ranges::find(peers, false, &service_url::is_local);
  out.peer_listener = reachable != peers.end() ? *reachable : peers.front();
  if (std::erase_if(peers, [](const service_url& url) { return url.host.empty(); }) > 0)
    out.warnings.emplace_back("a Unix socket in --listen-peer-urls has no effect: peers connect over TCP");
  out.client_listeners = urls_of(flags, "listen-client-urls");
  out.client_urls =
      flags.has("advertise-client-urls") ? urls_of(flags, "advertise-client-urls") : out.client_listeners;
  if (out.client_urls.size() > urls_max) {
    out.client_urls.resize(urls_max);
    out.warnings.push_back("only the first " + std::to_string(urls_max) + " client URLs are advertised");
  }
  std::ranges::copy(urls_of(flags, "listen-client-http-urls"), std::back_inserter(out.client_listeners));
  out.metrics_listeners = urls_of(flags, "listen-metrics-urls");
  auto exposed = out.client_listeners;
  exposed.insert(exposed.end(), peers.begin(), peers.end());
  std::erase_if(exposed, [](const service_url& url) { return url.is_encrypted || url.is_local(); });
  if (!exposed.empty())
    out.warnings.push_back("listening beyond loopback without encryption or certificates on " +
                           joined_urls(exposed));
}

/// As in etcd, the flags `names` have no effect under `condition`.
void warn_of(const flag_values& flags, std::initializer_list<const char*> names, const std::string& condition,
             settings& out) {
  for (const auto* name : names)
    if (is_given(flags, name))
      out.warnings.push_back(std::string{"--"} + name + " has no effect " + condition);
}

/// The flags `names` ask for authentication, which etcd would silently leave out under `condition`.
void refuse_any_of(const flag_values& flags, std::initializer_list<const char*> names,
                   const std::string& condition) {
  for (const auto* name : names)
    if (is_given(flags, name))
      throw bad_setting{std::string{"--"} + name + " cannot be enforced " + condition};
}

/// A unix socket or loopback URL beside an https one is a deliberate way in for the machine's own programs.
bool admits_without_tls(const std::vector<service_url>& listeners) {
  return std::ranges::none_of(listeners, &service_url::is_encrypted) ||
         std::ranges::any_of(listeners,
                             [](const service_url& url) { return !url.is_encrypted && !url.is_local(); });
}

/// `prefix` is that of the flags.
bool signs_itself(const flag_values& flags, const std::string& prefix) {
  return flags.is_on(prefix + "auto-tls") && !flags.has(prefix + "cert-file") &&
         !flags.has(prefix + "key-file");
}

tls_files tls_files_of(const flag_values& flags, const settings& resolved, etcd_tls rules) {
  const std::string side = rules.is_for_peers ? "peer" : "client";
  const std::string prefix = rules.is_for_peers ? "peer-" : "";
  tls_files files{flags.text(prefix + "trusted-ca-file"), flags.text(prefix + "cert-file"),
                  flags.text(prefix + "key-file"), flags.text(side + "-crl-file")};
  if (signs_itself(flags, prefix)) {
    constexpr std::int64_t years_max = 1'000;
    const auto years = std::clamp<std::int64_t>(flags.number("self-signed-cert-validity", 0), 1, years_max);
    certificate_request wanted{{}, {"localhost"}, std::chrono::days{365 * years}};
    for (const auto& url : rules.is_for_peers ? resolved.peer_listeners : resolved.client_listeners)
      if (!url.host.empty())
        wanted.hosts.push_back(url.host);
    const auto folder = resolved.data_dir + "/fixtures/" + side;
    files = {{}, folder + "/cert.pem", folder + "/key.pem"};
    rules = {.is_for_peers = rules.is_for_peers, .self_signed = std::move(wanted)};
  }
  if (files.certificate.empty() || files.key.empty())
    throw bad_setting{"TLS needs --" + prefix + "cert-file and --" + prefix + "key-file, or only --" +
                      prefix + "auto-tls"};
  rules.allows_tls_1_2 = flags.choice("tls-min-version", {"TLS1.2", "TLS1.3"}) == 0;
  rules.allows_tls_1_3 = flags.choice("tls-max-version", {"TLS1.2", "TLS1.3"}) == 1;
  if (!rules.allows_tls_1_2 && !rules.allows_tls_1_3)
    throw flags.mistake("tls-min-version", "is above --tls-max-version");
  rules.cipher_suites = comma_separated(flags.text("cipher-suites"));
  files.etcd = std::make_shared<etcd_tls>(std::move(rules));
  return files;
}

void read_client_tls(const flag_values& flags, settings& out) {
  const auto checks = {"client-cert-auth", "trusted-ca-file", "client-crl-file", "client-cert-allowed-cn",
                       "client-cert-allowed-hostname"};
  if (admits_without_tls(out.client_listeners))
    refuse_any_of(flags, checks, "on an http client URL: use https there, or remove the flag");
  if (!std::ranges::all_of(out.client_listeners, &service_url::is_encrypted)) {
    out.hosts.names.clear();
    for (const auto& name : comma_separated(flags.text("host-whitelist")))
      out.hosts.names.push_back(host_name(name).value_or(name));
    if (out.hosts.names.empty())
      out.hosts = {};
    warn_of(flags, checks, "on client URLs without TLS, where clients need no certificate", out);
  }
  if (std::ranges::none_of(out.client_listeners, &service_url::is_encrypted) &&
      std::ranges::none_of(out.metrics_listeners, &service_url::is_encrypted))
    return warn_of(flags, {"cert-file", "auto-tls"}, "without an https URL in --listen-client-urls", out);
  if (flags.has("cert-file"))
    warn_of(flags, {"auto-tls"}, "beside --cert-file", out);
  else if (!flags.is_on("auto-tls") && std::ranges::any_of(out.metrics_listeners, &service_url::is_encrypted))
    throw bad_setting{
        "client TLS key/cert (--cert-file, --key-file) must be provided for metrics secure url"};
  if (signs_itself(flags, ""))
    refuse_any_of(flags, checks, "with --auto-tls: give --cert-file and --key-file, or remove the flag");
  else if (!flags.has("trusted-ca-file"))
    refuse_any_of(flags, checks, "without --trusted-ca-file: name the clients' CA, or remove the flag");
  out.client_tls =
      tls_files_of(flags, out,
                   {.names_users = flags.is_on("client-cert-auth"),
                    .allowed_names = comma_separated(flags.text("client-cert-allowed-cn")),
                    .allowed_hosts = comma_separated(flags.text("client-cert-allowed-hostname"))});
}

void read_peer_tls(const flag_values& flags, settings& out) {
  const auto checks = {"peer-client-cert-auth", "peer-trusted-ca-file", "peer-cert-file",
                       "peer-crl-file",         "peer-cert-allowed-cn", "peer-cert-allowed-hostname"};
  // The other flags also serve for dialling, while a cluster changes to https.
  const auto demands = {"peer-client-cert-auth", "peer-cert-allowed-cn", "peer-cert-allowed-hostname"};
  if (admits_without_tls(out.peer_listeners))
    refuse_any_of(flags, demands, "on an http peer URL: use https there, or remove the flag");
  if (!std::ranges::all_of(out.peer_listeners, &service_url::is_encrypted))
    warn_of(flags, checks, "on http peer URLs, where peers need no certificate", out);
  if (!flags.has("peer-trusted-ca-file"))
    refuse_any_of(flags, demands, "without --peer-trusted-ca-file: name the peers' CA, or remove the flag");
  if (signs_itself(flags, "peer-"))
    refuse_any_of(flags, checks,
                  "with --peer-auto-tls: give --peer-cert-file and --peer-key-file, or remove the flag");
  else if (!flags.has("peer-cert-file") &&
           std::ranges::none_of(out.peer_listeners, &service_url::is_encrypted))
    return;
  else if (flags.has("peer-client-cert-file") != flags.has("peer-client-key-file"))
    throw bad_setting{"give both --peer-client-cert-file and --peer-client-key-file, or neither"};
  else
    warn_of(flags, {"peer-auto-tls"}, "beside --peer-cert-file", out);
  etcd_tls rules{.is_for_peers = true,
                 .dial_certificate = flags.text("peer-client-cert-file"),
                 .dial_key = flags.text("peer-client-key-file"),
                 .allowed_names = comma_separated(flags.text("peer-cert-allowed-cn")),
                 .allowed_hosts = comma_separated(flags.text("peer-cert-allowed-hostname"))};
  rules.accepts_any_host = flags.is_on("peer-skip-client-san-verification") || !rules.allowed_names.empty() ||
                           !rules.allowed_hosts.empty();
  out.peer_tls = tls_files_of(flags, out, std::move(rules));
}

void read_logins(const flag_values& flags, settings& out) {
  constexpr std::chrono::seconds lifetime_max = std::chrono::hours{24 * 3'650};
  constexpr std::chrono::seconds etcd_default{300};
  const auto options = comma_separated(flags.text("auth-token"));
  if (options.empty() || (options.front() != "simple" && options.front() != "jwt"))
    throw flags.mistake("auth-token", "is neither simple nor jwt");
  out.has_jwt = options.front() == "jwt";
  out.token_lifetime = std::chrono::seconds{out.has_jwt ? 0 : flags.number("auth-token-ttl", 0)};
  for (const auto& option : options) {
    if (!option.starts_with("ttl="))
      continue;
    const auto ttl = parse_go_duration(option == "ttl=" ? "0" : option.substr(4));
    if (!ttl)
      throw flags.mistake("auth-token", "needs a ttl such as 10m");
    out.token_lifetime = std::chrono::ceil<std::chrono::seconds>(*ttl);
  }
  out.token_lifetime =
      out.token_lifetime.count() == 0 ? etcd_default : std::min(out.token_lifetime, lifetime_max);
  if (out.has_jwt)
    out.warnings.emplace_back(
        "--auth-token=jwt: clients get Quorate's own tokens, and JWTs from elsewhere are refused");
  const auto cost = flags.number("bcrypt-cost", 0);
  out.bcrypt_cost = cost >= 4 && cost <= 31 ? static_cast<unsigned>(cost) : 10;
  if (out.bcrypt_cost != cost)
    warn_of(flags, {"bcrypt-cost"}, "outside 4 to 31", out);
}

void read_limits(const flag_values& flags, settings& out) {
  const auto lowered = [&](const std::string& name, std::int64_t most) {
    const auto wanted = flags.number(name, 0);
    if (wanted == 0) {
      out.warnings.push_back("--" + name + " of 0 stands for its default");
      return static_cast<std::uint32_t>(std::stoul(std::string{find_flag(name)->fallback}));
    }
    if (wanted > most)
      out.warnings.push_back("--" + name + " is lowered to its maximum of " + std::to_string(most));
    return static_cast<std::uint32_t>(std::min(wanted, most));
  };
  out.request_bytes_max = lowered("max-request-bytes", kvs::large_pair_bytes_max);
  out.txn_ops_max = lowered("max-txn-ops", kvs::large_txn_ops_max);
  const auto streams = flags.number("max-concurrent-streams", 0);
  out.streams_max = streams == 0 || streams > INT32_MAX ? INT32_MAX : static_cast<std::size_t>(streams);
  const auto quota = flags.number("quota-backend-bytes", INT64_MIN);
  out.quota_bytes =
      quota == 0 ? default_quota_bytes : static_cast<std::uint64_t>(std::max<std::int64_t>(quota, 0));

  const auto retention = flags.text("auto-compaction-retention");
  if (flags.choice("auto-compaction-mode", {"periodic", "revision"}) == 1) {
    // etcd would keep as many revisions as the duration has nanoseconds.
    if (parse_go_duration(retention))
      warn_of(flags, {"auto-compaction-retention"},
              "as a duration in the mode revision: nothing is compacted", out);
    else
      out.kept_revisions = static_cast<std::uint64_t>(flags.number("auto-compaction-retention", 0));
    return;
  }
  const auto is_in_hours = retention.find_first_not_of("0123456789") == std::string::npos;
  const auto kept = parse_go_duration(is_in_hours ? retention + "h" : retention);
  if (!kept)
    throw flags.mistake("auto-compaction-retention",
                        "is neither a number of hours nor a duration such as 30m");
  out.kept_time = *kept;
}

void read_log(const flag_values& flags, settings& out) {
  constexpr std::array levels{log_level::debug, log_level::info, log_level::warn, log_level::warn,
                              log_level::error};
  out.level = levels[std::min(
      flags.choice("log-level", {"debug", "info", "warn", "warning", "error", "dpanic", "panic", "fatal"}),
      levels.size() - 1)];
  out.log.format =
      flags.choice("log-format", {"json", "console"}) == 0 ? log_format::etcd_json : log_format::text;
  const auto outputs = comma_separated(flags.text("log-outputs"));
  for (const auto& output : outputs)
    if (output == "stdout" || output == "/dev/stdout")
      out.logs_to_stdout = true;
    else if (output != "default" && output != "stderr" && output != "/dev/stderr" &&
             output != "systemd/journal")
      out.log.file = output;
  if (outputs.size() > 1)
    out.warnings.emplace_back("only one of --log-outputs is written");
}

}  // namespace

bool settings::requires_certificates() const {
  return client_tls && !client_tls->ca.empty() &&
         std::ranges::all_of(client_listeners,
                             [](const service_url& url) { return url.is_encrypted || url.is_local(); });
}

bool is_member_name(std::string_view name) {
  constexpr std::size_t name_bytes_max = 253;
  return !name.empty() && name.size() <= name_bytes_max && std::ranges::all_of(name, [](char c) {
    return std::isalnum(static_cast<unsigned char>(c)) != 0 || std::string_view{"-_.:@"}.contains(c);
  });
}

std::string node_name_of(std::string_view name) {
  std::string out;
  for (const auto c : name)
    out += is_member_name({&c, 1}) ? std::string(1, c) : "_" + std::to_string(static_cast<unsigned char>(c));
  return out;
}

settings settings_of(const flag_values& flags) {
  settings out;
  out.warnings = flags.warnings();
  out.published_name = flags.text("name");
  out.name = node_name_of(out.published_name);
  if (!is_member_name(out.name) || !encoding::is_well_formed_utf8(out.published_name))
    throw flags.mistake("name", "is too long or not UTF-8: use up to 253 letters, digits and -_.:@");
  out.data_dir = flags.has("data-dir") ? flags.text("data-dir") : out.published_name + ".etcd";
  out.wal_dir = flags.text("wal-dir");
  out.initial_peer_urls = flags.text("initial-advertise-peer-urls");
  out.initial_cluster = flags.text("initial-cluster");
  out.token = flags.text("initial-cluster-token");
  out.joins = flags.choice("initial-cluster-state", {"new", "existing"}) == 1;
  out.forces_new_cluster = flags.is_on("force-new-cluster");
  out.serves_json = flags.is_on("enable-grpc-gateway");
  for (const auto read :
       {check_unused_flags, read_urls, read_client_tls, read_peer_tls, read_logins, read_limits, read_log})
    read(flags, out);
  return out;
}

std::string describe(const flag_values& flags, const settings& resolved) {
  YAML::Node page;
  for (const auto& one : all_flags())
    if (one.handling == flag::treatment::used && !flags.text(one.name).empty())
      page[std::string{one.name}] = flags.text(one.name);
  for (const auto* action : {"check-config", "print-config", "version", "help"})
    page.remove(action);
  page["data-dir"] = resolved.data_dir;
  page["advertise-client-urls"] = joined_urls(resolved.client_urls);
  page["quota-backend-bytes"] = resolved.quota_bytes == 0 ? "-1" : std::to_string(resolved.quota_bytes);
  page["max-request-bytes"] = resolved.request_bytes_max;
  page["max-txn-ops"] = resolved.txn_ops_max;
  auto out = resolved.bootstrap_refusal.empty() ? "" : "# without data, " + resolved.bootstrap_refusal + "\n";
  for (const auto& warning : resolved.warnings)
    out.append("# ").append(warning).append("\n");
  return out + YAML::Dump(page) + "\n";
}

}  // namespace quorate::etcd_mode
