// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/recovery/join_access.hpp"

#include "runtime/base/http_client/settings.hpp"
#include "runtime/base/sockets/ip_address.hpp"
#include "runtime/transport/join_exchange.hpp"

#include <nlohmann/json.hpp>

#include <stdexcept>

namespace quorate {

namespace {

constexpr std::chrono::seconds peer_port_timeout{3};

/// Spells the host as a config file does.
std::string normalized_address(const std::string& address) {
  const auto place = split_endpoint(address);
  if (!place)
    return address;
  const auto& [host, port] = *place;
  return endpoint(ip_address(host).value_or(host_name(host).value_or(host)), port);
}

std::string error_field(const http_client::response& response, const char* name) {
  const auto body = nlohmann::json::parse(response.body, nullptr, false);
  return body.is_object() && body.contains(name) && body[name].is_string() ? body[name].get<std::string>()
                                                                           : "";
}

/// A member that cannot bring its access rules up to date responds with "not_ready".
bool refuses_credentials(const http_client::response& response, bool has_token) {
  return response.status == 401 || (has_token && (response.status == 403 || response.status == 429)) ||
         (response.status == 503 && error_field(response, "error") == "not_ready");
}

/// A peer port responds to HTTP with its handshake, or closes the connection.
bool may_come_from_peer_port(const http_client::error& error) {
  return error.cause == http_client::error::kind::protocol ||
         (error.cause == http_client::error::kind::network && error.outcome_unknown);
}

http_client::response with_join_remedy(http_client::response refusal, const std::string& advice) {
  refusal.body = nlohmann::json{{"error", error_field(refusal, "error")},
                                {"message", error_field(refusal, "message") + " " + advice +
                                                ", or name a file with an administrator's valid token in "
                                                "--join-token-file (node_options::join_token_file)."}}
                     .dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
  return refusal;
}

}  // namespace

join_access::join_access(const cluster_spec& spec, std::string token, stream_factory peer_streams)
    : token_(std::move(token)), peer_streams_(std::move(peer_streams)) {
  for (const auto& node : spec.nodes) {
    routes_[client_address_of(node)] = {address_of(node)};
    routes_[address_of(node)] = {address_of(node), true};
  }
}

void join_access::learn(const wire::Epoch& record) {
  const std::lock_guard lock{mutex_};
  for (const auto& member : record.members())
    if (!member.http().empty() && !member.address().empty())
      routes_.try_emplace(normalized_address(member.http()), route{member.address()});
}

join_access::route join_access::route_to(const std::string& at) const {
  const std::lock_guard lock{mutex_};
  const auto found = routes_.find(normalized_address(at));
  return found == routes_.end() ? route{} : found->second;
}

http_client::result join_access::over_peer_port(const std::string& at, const std::string& peer_address,
                                                const http_client::request& request) {
  auto result = ask_peer_port(peer_address, peer_streams_, {request.method, request.target, request.body},
                              peer_port_timeout);
  auto* response = std::get_if<join_response>(&result);
  const std::lock_guard lock{mutex_};
  routes_[normalized_address(at)] = {peer_address, response != nullptr};
  if (response == nullptr)
    return http_client::error{.message = std::get<failure>(result).message};
  return http_client::response{response->status, std::move(response->body), {}};
}

http_client::result join_access::send(const std::string& at, http_client::request request,
                                      const http_sender& over_http) {
  const auto known = route_to(at);
  if (known.is_preferred)
    if (auto result = over_peer_port(at, known.peer_address, request); result.index() == 0)
      return result;
  // Also after a failure of the peer port: a node that is starting responds only here.
  if (!token_.empty())
    request.fields["Authorization"] = "Bearer " + token_;
  auto result = over_http(request);
  if (const auto* error = std::get_if<http_client::error>(&result)) {
    if (!may_come_from_peer_port(*error) ||
        (!known.peer_address.empty() && known.peer_address != normalized_address(at)))
      return result;
    auto second = over_peer_port(at, normalized_address(at), request);
    return second.index() == 0 ? second : result;
  }
  const auto& response = std::get<http_client::response>(result);
  if (!refuses_credentials(response, !token_.empty()))
    return result;
  if (known.peer_address.empty())
    return with_join_remedy(response,
                            "Its peer port would admit this node, but is unknown: name that port in "
                            "--join, add the member to cluster.nodes");
  auto second = over_peer_port(at, known.peer_address, request);
  if (const auto* error = std::get_if<http_client::error>(&second))
    return with_join_remedy(response, "Its peer port " + known.peer_address + " failed too (" +
                                          error->message + "): check that address, upgrade the member");
  return second;
}

std::variant<std::string, failure> read_join_token(const std::string& file) {
  if (file.empty())
    return std::string{};
  try {
    return http_client::read_token_file(file);
  } catch (const std::invalid_argument& e) {
    return failure{errc::bad_config, std::string{"the join token file "} + e.what() +
                                         "; it must hold an administrator's token from quorate token create"};
  }
}

}  // namespace quorate
