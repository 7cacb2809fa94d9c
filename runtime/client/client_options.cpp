// SPDX-License-Identifier: BSD-3-Clause
// Turns connection settings into the peer addresses and TLS files of a client.
#include "runtime/base/http_client/built_in_endpoints.hpp"
#include "runtime/base/http_client/connection.hpp"
#include "runtime/client/client.hpp"

#include <nlohmann/json.hpp>

#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <stdexcept>
#include <thread>

namespace quorate {

namespace {

constexpr std::chrono::seconds lookup_timeout{5};
constexpr std::chrono::seconds lookup_timeout_per_node{2};
constexpr std::chrono::milliseconds lookup_pause{100};

tls_files peer_tls_files(http_client::credentials user) {
  // The files are read again when they change, and the program may have left its working directory by then.
  for (auto* path : {&user.ca, &user.certificate, &user.key, &user.crl, &user.token_file})
    if (!path->empty())
      *path = std::filesystem::absolute(*path);
  if (user.ca.empty() && user.certificate.empty())
    return {};
  if (user.ca.empty())
    throw std::invalid_argument{user.certificate +
                                " needs the cluster's CA: add cacert to the curl config file"};
  if (user.token.empty() && user.certificate.empty())
    throw std::invalid_argument{
        "the peer ports accept a certificate or a token, and no password: add cert and "
        "key to the curl config file, or set QUORATE_TOKEN_FILE"};
  if (user.token.empty())
    return {user.ca, user.certificate, user.key.empty() ? user.certificate : user.key, user.crl};
  tls_files out{user.ca, {}, {}, user.crl};
  out.token = user.token_file.empty() ? "the curl config file" : user.token_file;
  out.read_token = [token = user.token, file = user.token_file] {
    try {
      return file.empty() ? token : http_client::read_token_file(file);
    } catch (const std::invalid_argument&) {
      return std::string{};  // The file is being replaced; the previous token stays in use.
    }
  };
  return out;
}

void add_peer(client_options& options, const http_client::address& peer) {
  const auto same = [&](const client_node& known) {
    return known.host == peer.host && known.port == peer.port;
  };
  if (std::ranges::none_of(options.nodes, same))
    options.nodes.push_back({peer.host, peer.port});
}

/// Adds the peers that one endpoint reports.
std::optional<http_client::error> look_up_at(const http_client::address& endpoint,
                                             const http_client::credentials& user, client_options& options) {
  using http_client::error;
  using http_client::url_scheme;
  const auto secure =
      endpoint.scheme == url_scheme::unspecified ? !user.ca.empty() : endpoint.scheme == url_scheme::https;
  http_client::request request{.target = "/cluster/peers"};
  http_client::ask_for_built_in(request);
  if (!user.authorization().empty() && (secure || endpoint.is_local()))
    request.fields["Authorization"] = user.authorization();
  http_client::connection connection{endpoint, secure ? std::make_shared<const http_client::client_tls>(user)
                                                      : nullptr};
  const auto result =
      connection.send(request, {.deadline = std::chrono::steady_clock::now() + lookup_timeout_per_node,
                                .body_bytes_max = std::size_t{1} << 20});
  if (const auto* failed = std::get_if<error>(&result))
    return *failed;
  const auto& response = std::get<http_client::response>(result);
  const auto kind =
      response.status >= 500 || response.status == 429 ? error::kind::network : error::kind::protocol;
  if (response.status == 404)
    return error{kind, false, "it does not report peer addresses; upgrade it, or specify the peer addresses"};
  try {
    const auto body = nlohmann::json::parse(response.body);
    if (response.status != 200)
      return error{kind, false, body.at("message").get<std::string>()};
    if (options.cluster.empty())
      options.cluster = body.at("name").get<std::string>();
    for (const auto& peer : body.at("peers"))
      add_peer(options, http_client::parse_address(peer.get<std::string>()));
    if (!options.nodes.empty())
      return std::nullopt;
    return error{error::kind::network, false, "it knows no peer address yet"};
  } catch (const nlohmann::json::exception&) {
    return error{kind, false, "unexpected response with HTTP status " + std::to_string(response.status)};
  }
}

void look_up_peers(const std::vector<http_client::address>& endpoints, const http_client::credentials& user,
                   client_options& options) {
  const auto deadline = std::chrono::steady_clock::now() + lookup_timeout;
  for (;; std::this_thread::sleep_for(lookup_pause)) {
    std::string reasons;
    auto transient = false;
    for (const auto& endpoint : endpoints) {
      const auto failed = look_up_at(endpoint, user, options);
      if (!failed)
        return;
      reasons += "; " + endpoint.text() + ": " + failed->message;
      transient = transient || failed->cause == http_client::error::kind::network ||
                  failed->cause == http_client::error::kind::timeout;
    }
    if (!transient || std::chrono::steady_clock::now() >= deadline)
      throw std::runtime_error{"no endpoint reported the cluster's peer addresses" + reasons};
  }
}

}  // namespace

client_options client_options::from(const connection_settings& settings) {
  client_options out{.cluster = settings.cluster, .nodes = {}, .limits = {}};
  const auto listed = settings.nodes.empty() ? http_client::chosen_endpoints(settings, "") : std::string{};
  std::vector<http_client::address> endpoints;
  if (!listed.empty()) {
    endpoints = http_client::parse_addresses(listed);
  } else {
    for (auto& node :
         http_client::parse_addresses(settings.nodes.empty() ? "127.0.0.1:7101" : settings.nodes))
      if (node.scheme == http_client::url_scheme::unspecified)
        out.nodes.push_back({std::move(node.host), node.port});
      else
        endpoints.push_back(std::move(node));
  }
  const auto user = http_client::chosen_credentials(settings);
  out.tls = peer_tls_files(user);
  if (!endpoints.empty())
    look_up_peers(endpoints, user, out);
  if (out.cluster.empty())
    out.cluster = "demo";
  return out;
}

client_options client_options::to(std::string cluster, std::string_view nodes, std::string identity) {
  if (nodes.empty())
    throw std::invalid_argument{"\"\" is not a valid node address: it must be host:port"};
  return from({{.identity = std::move(identity)}, std::string{nodes}, std::move(cluster)});
}

}  // namespace quorate
