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
  http_ = std::make_unique<http_gateway>(socket.address(), options, interfaces());
  failed_ = http_->bind(std::move(socket));
  if (!failed_)
    failed_ = http_->start();
}

waiting_room::~waiting_room() {
  http_->stop();
}

void waiting_room::submit(std::vector<client_request> requests) {
  std::vector<client_reply> replies;
  for (const auto& request : requests)
    replies.push_back({request.id, errc::not_founded, refusal()});
  http_->answer(std::move(replies));
}

void waiting_room::subscribe(feed_subscribe stream) {
  http_->feed({{stream.id, {}, errc::not_founded, refusal()}});
}

void waiting_room::administer(keyspace_admin request, std::function<void(const client_reply&)> done) {
  done({request.id, errc::not_founded, refusal()});
}

payload waiting_room::refusal() const {
  return payload{"this node has no cluster yet: " + board().reason};
}

std::string waiting_room::metrics() const {
  return waiting_metrics_page(facts_);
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
