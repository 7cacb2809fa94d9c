// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/client/in_process_backend.hpp"

#include "runtime/transport/logger_release.hpp"

#include <utility>

namespace quorate {

in_process_backend::in_process_backend(caf::actor_system& system, options settings)
    : in_process_backend(system, std::move(settings), nullptr) {}

in_process_backend::in_process_backend(caf::actor_system& system, options settings, caf::execution_unit* loop)
    : system_(system) {
  // A real node has an actor system of its own, and handles and instances open sessions on the program's threads.
  std::optional<logger_release> release;
  if (settings.pool_loop != nullptr)
    release.emplace();
  if (settings.pool_loop != nullptr && loop == nullptr)
    pool_settings_ = settings;
  if (!settings.on_warning)
    settings.on_warning = [](const std::string&) {};
  start(system, {.cluster = std::move(settings.cluster),
                 .nodes = settings.nodes,
                 .limits = settings.limits,
                 .seed = settings.seed != 0 ? settings.seed : random_seed(),
                 .warn = std::move(settings.on_warning),
                 .loop = loop,
                 .principal = std::move(settings.principal),
                 .awaited_keyspace = std::move(settings.awaited_keyspace),
                 .more_awaited_keyspaces = std::move(settings.more_awaited_keyspaces)});
}

in_process_backend::~in_process_backend() {
  close();
}

void in_process_backend::attach(std::size_t node, const caf::strong_actor_ptr& client_service) {
  if (client_service)
    report_dial(++attachments_ * client_nodes_max + node, client_service);
  if (const std::lock_guard lock{mutex_}; pool_settings_)
    service_ = client_service;
}

in_process_backend* in_process_backend::pool_session() {
  const std::lock_guard lock{mutex_};
  if (pool_settings_ && service_) {
    auto* loop = pool_settings_->pool_loop;
    pool_session_.reset(new in_process_backend{system_, std::move(*pool_settings_), loop});
    pool_settings_.reset();
    pool_session_->attach(0, std::exchange(service_, nullptr));
  }
  return pool_session_.get();
}

void in_process_backend::submit(std::vector<request> requests) {
  auto* other = !requests.empty() && requests.front().pool_timeout > duration{} ? pool_session() : nullptr;
  (other != nullptr ? other : this)->client_session::submit(std::move(requests));
}

void in_process_backend::close() {
  stop();
  const std::lock_guard lock{mutex_};
  pool_settings_.reset();
  service_ = nullptr;
  if (pool_session_)
    pool_session_->stop();
}

}  // namespace quorate
