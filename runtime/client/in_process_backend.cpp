// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/client/in_process_backend.hpp"

#include <utility>

namespace quorate {

in_process_backend::in_process_backend(caf::actor_system& system, options settings) {
  if (!settings.on_warning)
    settings.on_warning = [](const std::string&) {};
  start(system, {.cluster = std::move(settings.cluster),
                 .nodes = settings.nodes,
                 .limits = settings.limits,
                 .seed = settings.seed != 0 ? settings.seed : random_seed(),
                 .warn = std::move(settings.on_warning),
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
}

void in_process_backend::close() {
  stop();
}

}  // namespace quorate
