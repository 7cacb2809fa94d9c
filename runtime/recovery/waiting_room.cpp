// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/recovery/waiting_room.hpp"

#include "runtime/edges/http/pages/pages.hpp"
#include "runtime/observe/metrics_page.hpp"

#include <utility>

namespace quorate {

namespace {

http_options options_with_streams(stream_factory streams) {
  http_options options;
  options.streams = std::move(streams);
  return options;
}

}  // namespace

waiting_room::waiting_room(listening_socket socket, page_facts facts, stream_factory streams)
    : waiting_room(std::move(socket), std::move(facts), "this node is waiting to join", false,
                   options_with_streams(std::move(streams))) {}

waiting_room::waiting_room(listening_socket socket, page_facts facts, std::string refusal,
                           http_options options)
    : waiting_room(std::move(socket), std::move(facts), std::move(refusal), true, std::move(options)) {}

waiting_room::waiting_room(listening_socket socket, page_facts facts, std::string reason, bool refuses_all,
                           http_options options)
    : facts_(std::move(facts)), reason_(std::move(reason)), refuses_all_(refuses_all) {
  options.node = facts_.name;
  options.pages = http_pages();
  edge_backend backend;
  backend.submit = [this](std::vector<client_request> requests) {
    std::vector<client_reply> replies;
    for (const auto& r : requests)
      replies.push_back({r.id, errc::not_founded, payload{refusal()}});
    http_->answer(std::move(replies));
  };
  backend.subscribe = [this](const feed_subscribe& stream) {
    http_->feed({{stream.id, {}, errc::not_founded, payload{refusal()}}});
  };
  backend.credit = [](const feed_credit&) {};
  backend.admin = this;
  backend.check_route = [this](std::string_view path) {
    const std::lock_guard lock{mutex_};
    return refuses_all_ && path != "/livez" ? status{failure{errc::not_founded, reason_}} : std::nullopt;
  };
  backend.health = [this] {
    return this->facts().empty ? health_of(board(), {}) : health_state{false, refusal(), errc::not_founded};
  };
  backend.cluster = [this] { return cluster_page(this->facts(), board()); };
  backend.metrics = [this] { return waiting_metrics_page(this->facts()); };
  backend.balance = std::bind_front(&waiting_room::set_balancer, this);
  http_ = std::make_unique<http_gateway>(socket.address(), options, std::move(backend));
  failed_ = http_->bind(std::move(socket));
  if (!failed_)
    failed_ = http_->start();
}

waiting_room::~waiting_room() {
  http_->stop();
}

void waiting_room::reconfigure(reconfiguration_request, std::function<void(reconfiguration_reply)> done) {
  // The caller may be waiting too, and quotes this text in its own reason. So it must not quote ours.
  done({errc::not_founded, "this node has no cluster yet: it is itself waiting to bootstrap or join"});
}

void waiting_room::administer(keyspace_admin request, std::function<void(const client_reply&)> done) {
  done({request.id, errc::not_founded, payload{refusal()}});
}

status waiting_room::set_balancer(balancers::chosen_policy) {
  return failure{errc::not_founded, "This node does not belong to a cluster yet."};
}

void waiting_room::say(const std::string& reason) {
  std::lock_guard lock{mutex_};
  reason_ = reason;
}

void waiting_room::say(const std::string& reason, page_facts facts) {
  const std::lock_guard lock{mutex_};
  reason_ = reason;
  facts_ = std::move(facts);
  refuses_all_ = false;
}

void waiting_room::refuse_all(const std::string& refusal) {
  const std::lock_guard lock{mutex_};
  reason_ = refusal;
  refuses_all_ = true;
}

page_facts waiting_room::facts() const {
  const std::lock_guard lock{mutex_};
  return facts_;
}

std::string waiting_room::refusal() const {
  const std::lock_guard lock{mutex_};
  return (facts_.empty ? "this node has no cluster yet: " : "this node is starting: ") + reason_;
}

status_board::contents waiting_room::board() const {
  std::lock_guard lock{mutex_};
  status_board::contents out;
  out.reason = reason_;
  return out;
}

}  // namespace quorate
