// SPDX-License-Identifier: BSD-3-Clause
#include "quorate/cluster_access.hpp"

#include "runtime/client/client_actor.hpp"
#include "runtime/handle/handle_actor.hpp"

#include <unistd.h>

#include <map>
#include <mutex>
#include <stdexcept>

namespace quorate {

struct cluster_access::registry {
  std::shared_ptr<backend> connection;
  handle_options options;
  pid_t process = ::getpid();

  std::mutex mutex;  ///< guards the fields below
  prng seeds{1};
  /// By keyspace, name and signatures.
  std::map<std::tuple<std::string, std::string, std::set<std::string>>, caf::actor> handles;
};

cluster_access::cluster_access(caf::actor_system& system)
    : system_(system), registry_(std::make_unique<registry>()) {}

cluster_access::~cluster_access() {
  // In the child of a fork, closing the connection would write to the event loop of the parent.
  if (registry_->process != ::getpid())
    static_cast<void>(registry_.release());
  else
    disconnect();
}

void cluster_access::check(const handle_options& options) {
  if (options.timeout.count() <= 0 || options.requests_max == 0 || options.bytes_max == 0)
    throw std::invalid_argument{"handle_options: timeout, requests_max and bytes_max must be positive"};
  // Deadlines are counted in nanoseconds, and must not overflow.
  if (options.timeout > std::chrono::days{365})
    throw std::invalid_argument{"handle_options::timeout is " + std::to_string(options.timeout.count()) +
                                " ms; it must be at most 365 days"};
}

void cluster_access::connect(std::shared_ptr<backend> connection, const handle_options& options,
                             std::uint64_t seed) {
  registry_->connection = std::move(connection);
  registry_->options = options;
  registry_->seeds = prng{seed != 0 ? seed : random_seed()};
}

void cluster_access::disconnect() {
  if (registry_->connection)
    registry_->connection->close();
  const std::lock_guard lock{registry_->mutex};
  registry_->handles.clear();
}

const std::string& cluster_access::default_keyspace() const {
  return registry_->options.keyspace;
}

kv_actor cluster_access::kv() {
  return typed<kv_actor>({}, detail::kv_operations());
}

log_actor cluster_access::log() {
  return typed<log_actor>({}, detail::log_operations());
}

caf::actor cluster_access::find_or_spawn(const std::string& name, std::set<std::string> signatures,
                                         std::vector<handle_operation> operations,
                                         const std::string& keyspace) {
  const std::lock_guard lock{registry_->mutex};
  auto& handle = registry_->handles[{keyspace, name, signatures}];
  if (!handle)
    handle = spawn_handle(system_, {.connection = registry_->connection,
                                    .operations = std::move(operations),
                                    .signatures = std::move(signatures),
                                    .timeout = registry_->options.timeout,
                                    .requests_max = registry_->options.requests_max,
                                    .bytes_max = registry_->options.bytes_max,
                                    .seed = registry_->seeds.next(),
                                    .make_error = &detail::to_error,
                                    .keyspace = keyspace});
  return handle;
}

}  // namespace quorate
