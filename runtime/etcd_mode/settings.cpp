// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/etcd_mode/settings.hpp"

#include "actors/wording.hpp"
#include "runtime/machines/kv/large_requests.hpp"

#include <yaml-cpp/yaml.h>

#include <algorithm>
#include <array>

namespace quorate::etcd_mode {

namespace {

constexpr std::uint64_t default_quota_bytes = std::uint64_t{2} << 30;
constexpr std::size_t urls_max = 16;

void check_unused_flags(const flag_values& flags, settings& out) {
  std::vector<std::string> without_effect;
  for (const auto& one : all_flags()) {
    if (!flags.has(one.name) || one.handling == flag::treatment::used)
      continue;
    const auto name = "--" + std::string{one.name};
    if (one.handling == flag::treatment::ignored)
      without_effect.push_back(name);
    else if (one.is_switch() ? flags.is_on(one.name) : flags.text(one.name) != one.fallback)
      throw bad_setting{name + " is not supported: " + std::string{one.text}};
  }
  if (!without_effect.empty())
    out.warnings.push_back("these flags have no effect in Quorate: " + listed(without_effect));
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
  if (urls.size() > urls_max || (urls.empty() && flags.has(name)))
    throw flags.mistake(name, "must have 1 to " + std::to_string(urls_max) + " URLs");
  return urls;
}

void read_urls(const flag_values& flags, settings& out) {
  const auto peers = urls_of(flags, "listen-peer-urls");
  const auto reachable = std::ranges::find(peers, false, &service_url::is_local);
  out.peer_listener = reachable != peers.end() ? *reachable : peers.front();
  if (out.peer_listener.host.empty())
    throw flags.mistake("listen-peer-urls", "needs an http or https URL");
  if (peers.size() > 1)
    out.warnings.push_back("of --listen-peer-urls, only " + out.peer_listener.text + " is used");
  out.client_listeners = urls_of(flags, "listen-client-urls");
  out.client_urls =
      flags.has("advertise-client-urls") ? urls_of(flags, "advertise-client-urls") : out.client_listeners;
  std::ranges::copy(urls_of(flags, "listen-client-http-urls"), std::back_inserter(out.client_listeners));
  out.metrics_listeners = urls_of(flags, "listen-metrics-urls");
  auto exposed = out.client_listeners;
  exposed.push_back(out.peer_listener);
  std::erase_if(exposed, [](const service_url& url) { return url.is_encrypted || url.is_local(); });
  if (!exposed.empty())
    out.warnings.push_back("listening beyond loopback without encryption or certificates on " +
                           joined_urls(exposed));
}

bool is_given(const flag_values& flags, std::string_view name) {
  return find_flag(name)->is_switch() ? flags.is_on(name) : flags.has(name);
}

/// Refuses the flags `names` unless `is_met`, because they would protect nothing.
void require_for(const flag_values& flags, std::initializer_list<const char*> names, bool is_met,
                 const std::string& condition) {
  for (const auto* name : names)
    if (!is_met && is_given(flags, name))
      throw bad_setting{std::string{"--"} + name + " needs " + condition};
}

/// `prefix` is that of the flags.
tls_files tls_files_of(const flag_values& flags, const std::string& prefix, etcd_tls rules) {
  if (!flags.has(prefix + "cert-file") || !flags.has(prefix + "key-file"))
    throw bad_setting{"an https URL needs --" + prefix + "cert-file and --" + prefix + "key-file"};
  rules.allows_tls_1_2 = flags.choice("tls-min-version", {"TLS1.2", "TLS1.3"}) == 0;
  rules.allows_tls_1_3 = flags.choice("tls-max-version", {"TLS1.2", "TLS1.3"}) == 1;
  if (!rules.allows_tls_1_2 && !rules.allows_tls_1_3)
    throw flags.mistake("tls-min-version", "is above --tls-max-version");
  rules.cipher_suites = comma_separated(flags.text("cipher-suites"));
  tls_files files{flags.text(prefix + "trusted-ca-file"), flags.text(prefix + "cert-file"),
                  flags.text(prefix + "key-file"),
                  flags.text(rules.is_for_peers ? "peer-crl-file" : "client-crl-file")};
  files.etcd = std::make_shared<etcd_tls>(std::move(rules));
  return files;
}

void read_client_tls(const flag_values& flags, settings& out) {
  const auto is_encrypted = std::ranges::any_of(out.client_listeners, &service_url::is_encrypted);
  require_for(flags, {"client-cert-auth", "client-crl-file", "client-cert-allowed-hostname"},
              flags.has("trusted-ca-file"), "--trusted-ca-file");
  if (!is_encrypted && std::ranges::none_of(out.metrics_listeners, &service_url::is_encrypted))
    return require_for(flags, {"client-cert-auth", "trusted-ca-file", "cert-file"}, false,
                       "an https URL in --listen-client-urls");
  if (flags.has("trusted-ca-file") && !std::ranges::all_of(out.client_listeners, &service_url::is_encrypted))
    out.warnings.emplace_back("clients need no certificate on the URLs without TLS");
  out.client_tls =
      tls_files_of(flags, "",
                   {.names_users = flags.is_on("client-cert-auth"),
                    .allowed_hosts = comma_separated(flags.text("client-cert-allowed-hostname"))});
}

void read_peer_tls(const flag_values& flags, settings& out) {
  require_for(flags,
              {"peer-client-cert-auth", "peer-trusted-ca-file", "peer-cert-file", "peer-crl-file",
               "peer-cert-allowed-cn", "peer-cert-allowed-hostname"},
              out.peer_listener.is_encrypted, "an https URL in --listen-peer-urls");
  require_for(flags, {"peer-client-cert-file"}, flags.has("peer-client-key-file"), "--peer-client-key-file");
  require_for(flags, {"peer-client-key-file"}, flags.has("peer-client-cert-file"), "--peer-client-cert-file");
  if (!out.peer_listener.is_encrypted)
    return;
  etcd_tls rules{.is_for_peers = true,
                 .dial_certificate = flags.text("peer-client-cert-file"),
                 .dial_key = flags.text("peer-client-key-file"),
                 .allowed_names = comma_separated(flags.text("peer-cert-allowed-cn")),
                 .allowed_hosts = comma_separated(flags.text("peer-cert-allowed-hostname"))};
  rules.accepts_any_host = flags.is_on("peer-skip-client-san-verification") || !rules.allowed_names.empty() ||
                           !rules.allowed_hosts.empty();
  out.peer_tls = tls_files_of(flags, "peer-", std::move(rules));
}

void read_logins(const flag_values& flags, settings& out) {
  constexpr std::chrono::seconds lifetime_max = std::chrono::hours{24 * 3'650};
  const auto options = comma_separated(flags.text("auth-token"));
  if (options.empty() || (options.front() != "simple" && options.front() != "jwt"))
    throw flags.mistake("auth-token", "is neither simple nor jwt");
  out.token_lifetime = std::chrono::seconds{flags.number("auth-token-ttl", 1, lifetime_max.count())};
  for (const auto& option : options) {
    if (!option.starts_with("ttl="))
      continue;
    out.token_lifetime =
        std::chrono::ceil<std::chrono::seconds>(parse_go_duration(option.substr(4)).value_or(duration{}));
    if (out.token_lifetime.count() == 0 || out.token_lifetime > lifetime_max)
      throw flags.mistake("auth-token", "needs a ttl such as 10m");
  }
  if (options.front() == "jwt")
    out.warnings.emplace_back(
        "--auth-token=jwt: clients get Quorate's own tokens, and JWTs from elsewhere are refused");
  out.bcrypt_cost = static_cast<unsigned>(flags.number("bcrypt-cost", 4, 31));
}

void read_limits(const flag_values& flags, settings& out) {
  const auto lowered = [&](const std::string& name, std::int64_t most) {
    const auto wanted = flags.number(name, 1);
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
  constexpr std::array levels{log_level::debug, log_level::info, log_level::warn, log_level::error};
  out.level = levels[std::min(
      flags.choice("log-level", {"debug", "info", "warn", "error", "dpanic", "panic", "fatal"}),
      levels.size() - 1)];
  out.log.format = flags.choice("log-format", {"json", "console"}) == 0 ? log_format::json : log_format::text;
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
    return std::isalnum(static_cast<unsigned char>(c)) != 0 ||
           std::string_view{"-_.:@"}.find(c) != std::string_view::npos;
  });
}

settings settings_of(const flag_values& flags) {
  settings out;
  out.warnings = flags.warnings();
  out.name = flags.text("name");
  if (!is_member_name(out.name))
    throw flags.mistake("name", "is not a valid name: use up to 253 letters, digits and -_.:@");
  out.data_dir = flags.has("data-dir") ? flags.text("data-dir") : out.name + ".etcd";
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
  for (const auto* action : {"print-config", "version", "help"})
    page.remove(action);
  page["data-dir"] = resolved.data_dir;
  page["listen-peer-urls"] = resolved.peer_listener.text;
  page["advertise-client-urls"] = joined_urls(resolved.client_urls);
  page["quota-backend-bytes"] = resolved.quota_bytes == 0 ? "-1" : std::to_string(resolved.quota_bytes);
  page["max-request-bytes"] = resolved.request_bytes_max;
  page["max-txn-ops"] = resolved.txn_ops_max;
  std::string out;
  for (const auto& warning : resolved.warnings)
    out.append("# ").append(warning).append("\n");
  return out + YAML::Dump(page) + "\n";
}

}  // namespace quorate::etcd_mode
