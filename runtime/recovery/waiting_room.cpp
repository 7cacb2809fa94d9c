// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/recovery/waiting_room.hpp"

#include "runtime/observe/metrics_page.hpp"
#include "runtime/ports/http/pages/pages.hpp"

#include <utility>

namespace quorate {

waiting_room::waiting_room(listening_socket socket, page_facts facts, stream_factory streams,
                           http_options options)
    : facts_(std::move(facts)) {
  options.node = facts_.name;
  options.streams = std::move(streams);
  options.pages = http_pages();
  edge_backend backend;
  backend.submit = [this](std::vector<client_request> requests) {
    std::vector<client_reply> replies;
    for (const auto& r : requests)
      replies.push_back(
          {r.id, errc::not_founded, payload{"this node has no cluster yet: " + board().reason}});
    http_->answer(std::move(replies));
  };
  backend.subscribe = [this](const feed_subscribe& stream) {
    http_->feed(
        {{stream.id, {}, errc::not_founded, payload{"this node has no cluster yet: " + board().reason}}});
  };
  backend.credit = [](const feed_credit&) {};
  backend.admin = this;
  backend.health = [this] { return health_of(board(), facts_.self); };
  backend.cluster = [this] { return cluster_page(facts_, board()); };
  backend.metrics = [this] { return waiting_metrics_page(facts_); };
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
  done({request.id, errc::not_founded, payload{"this node has no cluster yet: " + board().reason}});
}

status waiting_room::set_balancer(balancers::chosen_policy) {
  return failure{errc::not_founded, "This node does not belong to a cluster yet."};
}

void waiting_room::say(const std::string& reason, const std::string& loading_peer) {
  std::lock_guard lock{mutex_};
  reason_ = reason;
  loading_peer_ = loading_peer;
}

void waiting_room::set_restoring(bool restoring) {
  const std::lock_guard lock{mutex_};
  restoring_ = restoring;
}

status_board::contents waiting_room::board() const {
  std::lock_guard lock{mutex_};
  status_board::contents out;
  out.reason = reason_;
  out.loading_peer = loading_peer_;
  out.restoring = restoring_;
  return out;
}

}  // namespace quorate
