// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/etcd/grpc/grpc_server.hpp"

#include "runtime/etcd/grpc/grpc_loop.hpp"

namespace quorate {

grpc_server::grpc_server(grpc_options options) : loop_(std::make_unique<grpc_loop>(std::move(options))) {}

grpc_server::~grpc_server() {
  stop();
}

void grpc_server::add(grpc_method method) {
  loop_->routes().add(std::move(method));
}

void grpc_server::add(grpc_endpoint endpoint) {
  loop_->routes().add(std::move(endpoint));
}

void grpc_server::set_hooks(grpc_hooks hooks) {
  loop_->hooks() = std::move(hooks);
}

status grpc_server::start(listening_socket socket,
                          std::function<void(const std::function<void()>& loop)> wrapper) {
  std::vector<grpc_listener> only;
  only.push_back({std::move(socket), options().streams});
  return start_on(std::move(only), std::move(wrapper));
}

status grpc_server::start_on(std::vector<grpc_listener> listeners,
                             std::function<void(const std::function<void()>& loop)> wrapper) {
  for (auto& one : listeners)
    if (auto failed = loop_->listen_on(std::move(one)))
      return failed;
  thread_ = std::thread{[this, wrapper = std::move(wrapper)]() noexcept {
    if (wrapper)
      wrapper([this] { loop_->run(); });
    else
      loop_->run();
  }};
  return std::nullopt;
}

void grpc_server::stop() {
  if (thread_.joinable()) {
    loop_->post([this] { loop_->drain(); });
    thread_.join();
  }
  loop_->release();
}

void grpc_server::post(std::function<void()> action) {
  loop_->post(std::move(action));
}

std::uint16_t grpc_server::port() const {
  return loop_->port();
}

grpc_stats grpc_server::stats() const {
  return loop_->stats();
}

grpc_timer grpc_server::after(clock::duration delay, std::function<void()> action) {
  return loop_->after(delay, std::move(action));
}

grpc_server::clock::time_point grpc_server::now() const {
  return loop_->now();
}

bool grpc_server::draining() const {
  return loop_->draining();
}

const grpc_options& grpc_server::options() const {
  return loop_->options();
}

}  // namespace quorate
