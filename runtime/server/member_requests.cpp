// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/server/member_requests.hpp"

#include "actors/messages.pb.h"
#include "runtime/base/http_client/built_in_endpoints.hpp"
#include "runtime/base/sockets/ip_address.hpp"
#include "runtime/ports/http/http_gateway.hpp"

#include <nlohmann/json.hpp>

#include <sys/eventfd.h>
#include <unistd.h>

#include <algorithm>
#include <future>

namespace quorate {

namespace {

/// A frozen node delays each survey by this much.
constexpr std::chrono::seconds member_silence_max{2};
constexpr std::chrono::seconds member_response_time_max{10};
constexpr std::chrono::milliseconds cancel_check_interval{50};

std::string without_call_keys(const std::string& programs) {
  using nlohmann::json;
  const auto keeps = [](int, json::parse_event_t event, const json& name) {
    return event != json::parse_event_t::key || (name != "key" && name != "key_base64");
  };
  return json::parse(programs, keeps).dump();
}

}  // namespace

member_requests::member_requests(parts given)
    : parts_(std::move(given)), cancel_descriptor_(::eventfd(0, EFD_CLOEXEC)) {}

member_requests::~member_requests() {
  if (cancel_descriptor_ >= 0)
    ::close(cancel_descriptor_);
}

void member_requests::cancel() {
  is_cancelled_ = true;
  ::eventfd_write(cancel_descriptor_, 1);
}

cli::common member_requests::settings_for(const survey_client& client, bool is_admin) const {
  cli::common settings;
  settings.nodes = parts_.endpoint;
  settings.connect = [this, client, is_admin](const std::string& endpoint) -> cli::request_sender {
    if (endpoint != parts_.endpoint)
      return connect(endpoint, client, is_admin);
    return [this, who = client.who](const cli::request& request) { return get_here(request.target, who); };
  };
  return settings;
}

cli::reply member_requests::get_here(const std::string& target, const principal& who) const {
  const auto promise = std::make_shared<std::promise<http_gateway::response_maker>>();
  auto future = promise->get_future();
  parts_.gateway.get(target, who,
                     [promise](http_gateway::response_maker made) { promise->set_value(std::move(made)); });
  while (future.wait_for(cancel_check_interval) != std::future_status::ready)
    if (is_cancelled_)
      throw cli::cancelled{};
  auto response = future.get()();
  return {response.status, std::move(response.body), {}};
}

cli::request_sender member_requests::connect(const std::string& endpoint, const survey_client& client,
                                             bool is_admin) const {
  const auto address = http_client::parse_addresses(endpoint).front();
  const auto connection = std::make_shared<http_client::connection>(
      address, parts_.tls_streams ? parts_.tls_streams : stream_factory{plain_streams});
  const auto needs_header = !parts_.tls_streams && !client.authorization.empty();
  // Another program may have taken the port of a node that is down.
  const auto withholds_header = needs_header && !is_reachable_peer(address);
  return [=, this](const cli::request& request) {
    http_client::request sent{request.method, request.target};
    http_client::ask_for_built_in(sent);
    if (needs_header && !withholds_header)
      sent.fields["Authorization"] = client.authorization.reveal();
    auto result =
        connection->send(sent, {.connect = member_silence_max,
                                .inactivity = member_silence_max,
                                .deadline = std::chrono::steady_clock::now() + member_response_time_max,
                                .cancel_descriptor = cancel_descriptor_});
    if (const auto* failed = std::get_if<http_client::error>(&result))
      throw cli::unreachable{address.text() + ": " + failed->message};
    auto& response = std::get<http_client::response>(result);
    if (withholds_header && response.status == 401)
      throw cli::unreachable{address.text() + " responds, but is not connected as a peer"};
    if (request.target == "/programs" && !is_admin)
      response.body = without_call_keys(response.body);
    return cli::reply{response.status, std::move(response.body), std::move(response.fields)};
  };
}

bool member_requests::is_reachable_peer(const http_client::address& address) const {
  const auto cluster = parts_.monitor.status_of_cluster();
  const auto matches = [&](const wire::Member& node) {
    const auto published = split_endpoint(node.http());
    const auto known =
        std::ranges::find(cluster.nodes, node.disk(), [](const node_status& one) { return one.disk.value; });
    return published && published->first == address.host && published->second == address.port &&
           known != cluster.nodes.end() && known->reachable;
  };
  return cluster.record && (std::ranges::any_of(cluster.record->members(), matches) ||
                            std::ranges::any_of(cluster.record->observers(), matches,
                                                [](const auto& one) { return one.node(); }));
}

}  // namespace quorate
