// SPDX-License-Identifier: BSD-3-Clause
// A client's session with nodes in other processes.
#pragma once

#include "runtime/client/client_session.hpp"

#include <condition_variable>
#include <thread>

namespace quorate {

class transport_guard;

/// Owns an actor system with a network layer, and one thread per node that keeps it connected.
class network_session : public client_session, private client_connections {
public:
  /// Starts to connect and returns. Throws std::invalid_argument if the TLS files are unusable.
  /// \pre `options` lists 1 to client_nodes_max - 1 nodes
  explicit network_session(client_options options);
  ~network_session() override;

  /// Waits until all callbacks have returned.
  void close() final;
  /// Passes a message to client_options::on_warning.
  void warn(const std::string& message) const;

private:
  struct peer {
    client_node where;
    bool discovered = false;  ///< reported by a member, not named by the user
    bool connected = false;
    bool retired = false;  ///< a former member or a duplicate, which is not dialled
  };

  void set_connected(std::size_t node, bool connected) override;
  void set_duplicate(std::size_t node) override;
  [[nodiscard]] member_changes set_members(const std::vector<std::string>& addresses) override;
  [[nodiscard]] std::string address_of(std::size_t node) const override;

  [[nodiscard]] stream_factory make_streams();
  void keep_dialling(std::size_t node);
  /// Dials once and reports to the actor. \returns whether the node responded
  bool dial(const client_node& where, std::uint64_t attempt);

  const client_options options_;
  std::unique_ptr<caf::actor_system_config> config_;
  std::unique_ptr<caf::actor_system> system_;
  std::shared_ptr<transport_guard> guard_;

  mutable std::mutex mutex_;  ///< guards the next four
  std::condition_variable changed_;
  std::vector<peer> peers_;
  std::vector<std::thread> diallers_;
  bool closing_ = false;

  std::mutex tls_error_mutex_;
  std::string tls_error_;                     ///< why TLS last ended a connection
  std::atomic<std::uint64_t> tls_errors_{0};  ///< how often that happened
};

/// Registers the CAF types of nodes, clients and their transport, once. Call it before creating an actor system.
void register_network_messages();

}  // namespace quorate
