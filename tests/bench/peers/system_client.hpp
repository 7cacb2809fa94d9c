// SPDX-License-Identifier: BSD-3-Clause
// The interface through which peers_load drives every system.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

namespace quorate::bench {

struct write_request {
  std::string key;         ///< of the value, the account or the workflow's run
  std::string_view value;  ///< of a put, or the customer of a workflow
  bool creates = false;    ///< the key is new; only ZooKeeper needs to know
};

/// Sends requests on the thread that calls `poll`. Each slot has at most one request in flight, and stays with one
/// connection. A failed request throws std::runtime_error, since its outcome would be unknown.
class system_client {
public:
  virtual ~system_client() = default;
  virtual void write(std::size_t slot, const write_request& request) = 0;
  /// Sees every acknowledged write. The response is a value or a run's result, empty if that is missing, or a decimal balance.
  virtual void read(std::size_t slot, const std::string& key) = 0;
  /// Sends the queued requests, waits briefly, and passes each response to `on_response`.
  virtual void poll() = 0;
};

struct client_options {
  std::vector<std::uint16_t> ports;  ///< on 127.0.0.1
  std::size_t slots = 0;
  /// May send the slot's next request. The response to a write is unspecified.
  std::function<void(std::size_t slot, std::string_view response)> on_response;
};

/// Protocols that multiplex requests use this many connections in all.
inline constexpr std::size_t shared_connections = 3;

enum class http_api : std::uint8_t {
  quorate_keys,
  quorate_actor,
  quorate_workflow,
  quorate_tasks,
  restate_actor,
  restate_workflow,
  restate_tasks,
};

[[nodiscard]] std::unique_ptr<system_client> make_etcd_client(const client_options& options);
[[nodiscard]] std::unique_ptr<system_client> make_zookeeper_client(const client_options& options);
[[nodiscard]] std::unique_ptr<system_client> make_nats_client(const client_options& options);
[[nodiscard]] std::unique_ptr<system_client> make_http_client(const client_options& options, http_api api);

}  // namespace quorate::bench
