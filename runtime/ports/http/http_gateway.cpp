// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/ports/http/http_gateway.hpp"

#include "runtime/ports/http/http_loop.hpp"
#include "runtime/ports/http/inner_request.hpp"

namespace quorate {

http_gateway::http_gateway(std::string address, http_options options, edge_backend backend)
    : address_(std::move(address)),
      loop_(std::make_unique<http_loop>(std::move(options), std::move(backend))) {}

http_gateway::~http_gateway() {
  stop();
}

status http_gateway::bind() {
  auto failed = loop_->open(address_);
  bound_ = !failed;
  return failed;
}

status http_gateway::bind(listening_socket socket) {
  auto failed = loop_->listen(std::move(socket));
  bound_ = !failed;
  return failed;
}

status http_gateway::start() {
  return start([](const std::function<void()>& loop) { loop(); });
}

status http_gateway::start(std::function<void(const std::function<void()>& loop)> wrapper) {
  if (!bound_)
    if (auto failed = bind())
      return failed;
  // What a handler throws is a broken invariant (or no memory): noexcept makes it end the process.
  thread_ =
      std::thread{[this, wrapper = std::move(wrapper)]() noexcept { wrapper([this] { loop_->run(); }); }};
  return std::nullopt;
}

void http_gateway::stop() {
  if (!thread_.joinable())
    return;
  loop_->stop();
  thread_.join();
}

void http_gateway::answer(std::vector<client_reply> replies) {
  loop_->answer(std::move(replies));
}

void http_gateway::feed(std::vector<feed_part> parts) {
  loop_->feed(std::move(parts));
}

void http_gateway::get(std::string target, principal who, std::function<void(response_maker)> done) {
  loop_->later(
      [loop = loop_.get(), request = inner_request{std::move(target), std::move(who), std::move(done)}] {
        serve_inner_request(*loop, request);
      });
}

std::uint16_t http_gateway::port() const {
  return loop_->port();
}

http_traffic http_gateway::traffic() const {
  return loop_->traffic();
}

http_stats http_gateway::figures() const {
  return loop_->figures();
}

}  // namespace quorate
