// SPDX-License-Identifier: BSD-3-Clause
#include "compat/node/legacy_node.hpp"

#include "runtime/edges/http/http_backend.hpp"
#include "runtime/log/last_line.hpp"
#include "runtime/machines/machines.hpp"
#include "runtime/server/console_files.hpp"
#include "runtime/server/node_boot.hpp"
#include "runtime/supervision/supervisor.hpp"

#include <unistd.h>

#include <csignal>

namespace quorate {

struct legacy_node::launch {
  running_node_setup setup;
  std::unique_ptr<running_node> node;
};

namespace {

legacy_node::launch& launch_of(legacy_node& node) {
  if (!node.owner)
    node.owner = std::make_shared<legacy_node::launch>();
  return *node.owner;
}

template <class Part>
std::shared_ptr<Part> without_ownership(Part* part) {
  return {std::shared_ptr<void>{}, part};
}

}  // namespace

void legacy_node::stop_flag::store(bool stopping) {
  value = stopping;
  if (auto* const readiness = monitor.load(); stopping && readiness != nullptr)
    readiness->set_stopping();
}

legacy_node::stop_flag& legacy_node::stop_flag::operator=(bool stopping) {
  store(stopping);
  return *this;
}

status legacy_node::count_files() {
  const auto counted = file_budget::of(raise_file_limit(), spec, journal_sizes(spec).segment_bytes);
  if (const auto* failed = std::get_if<failure>(&counted))
    return *failed;
  files = std::get<file_budget>(counted);
  launch_of(*this).setup.files_max = files.granted;
  return std::nullopt;
}

status legacy_node::lock_disk(const std::string& path) {
  launch_of(*this).setup.data_dir = path;
  return std::nullopt;
}

status legacy_node::join(const std::string& at) {
  launch_of(*this).setup.join = at;
  return std::nullopt;
}

status legacy_node::restore(const std::string& file) {
  launch_of(*this).setup.restore = file;
  return std::nullopt;
}

status legacy_node::settle() {
  auto& [setup, running] = launch_of(*this);
  if (!running) {
    setup.spec = spec;
    setup.node = self.name;
    for (auto& listed : setup.spec.nodes)
      if (listed.name == self.name)
        listed = self;
    const auto end = [](const std::string& why) { end_process(why); };
    const auto restart = [this] {
      again = true;
      ::kill(::getpid(), SIGUSR2);
    };
    running = std::make_unique<running_node>(setup, node_hooks{.log = process_logger(),
                                                               .fatal = end,
                                                               .damaged = end,
                                                               .restart = restart,
                                                               .wait = sleep_unless_stopped});
  }
  if (auto failed = running->open())
    return failed;
  const auto& boot = *running->parts().boot;
  spec = boot.spec;
  self = boot.self;
  files = boot.files;
  told = boot.members_at_join;
  disk = without_ownership(boot.storage.disk.get());
  journal = boot.storage.journal;
  state = boot.storage.state;
  return std::nullopt;
}

status legacy_node::start() {
  auto failed = settle();
  if (!failed)
    failed = owner->node->start();
  if (failed)
    return failed;
  const auto parts = owner->node->parts();
  system = without_ownership(parts.system);
  links = parts.links;
  network = without_ownership(parts.network);
  node = without_ownership(parts.host);
  http = without_ownership(parts.http);
  machine = find_machine(spec.machine)->make();
  stopping.monitor = parts.monitor;
  if (stopping)
    owner->node->announce_stop();
  return std::nullopt;
}

void legacy_node::stop() {
  if (owner && owner->node)
    owner->node->stop();
}

void legacy_node::look_at_files() {
  owner->node->reload_certificates();
}

edge_backend legacy_node::backend() const {
  auto& running = *owner->node;
  auto table = http_backend(running.data(), running.admin(), *running.parts().monitor,
                            spec.observe.console ? &console_file : nullptr);
  table.submit = [data = table.data, host = node](std::vector<client_request> requests) {
    std::vector<change_request> changes;
    for (const auto& request : requests)
      if (request.change)
        changes.push_back({request.id, *request.change, request.timeout, request.who});
    std::erase_if(requests, [](const client_request& request) { return request.change != nullptr; });
    if (!changes.empty())
      host->change(std::move(changes));
    data->submit(std::move(requests));
  };
  return table;
}

void legacy_node::submit(std::vector<client_request> requests) {
  backend().submit(std::move(requests));
}

page_facts legacy_node::facts() const {
  return owner->node->parts().monitor->facts();
}

std::string legacy_node::console_state(std::uint64_t since) const {
  return owner->node->parts().monitor->console(since);
}

}  // namespace quorate
