// SPDX-License-Identifier: BSD-3-Clause
// Answers clients of a node that has nothing to serve them with yet.
#pragma once

#include "runtime/observe/cluster_page.hpp"
#include "runtime/ports/gateway/unjoined_backend.hpp"
#include "runtime/ports/http/http_gateway.hpp"

#include <memory>
#include <mutex>
#include <string>

namespace quorate {

/// Serves the pages of a node that waits to be taken into a cluster: they say what it waits for, and all else is told that there is no
/// cluster yet. Ends with the object; whoever has connected since and was not answered is the next gateway's.
class waiting_room : private unjoined_backend {
public:
  /// `facts`: of the node, as its page shows them.
  waiting_room(listening_socket socket, page_facts facts, stream_factory streams = plain_streams,
               http_options options = {});
  ~waiting_room() override;
  waiting_room(const waiting_room&) = delete;
  waiting_room& operator=(const waiting_room&) = delete;

  /// What the node waits for, from now on. `loading_peer` is set if that is a peer which is loading its data.
  void say(const std::string& reason, const std::string& loading_peer = {});
  /// Whether the node reads a backup to start from.
  void set_restoring(bool restoring);
  /// Why the port is not being served, if it is not.
  [[nodiscard]] const status& failed() const { return failed_; }

private:
  void submit(std::vector<client_request> requests) override;
  void subscribe(feed_subscribe stream) override;
  void administer(keyspace_admin request, std::function<void(const client_reply&)> done) override;
  [[nodiscard]] health_state health() const override { return health_of(board(), facts_.self); }
  [[nodiscard]] std::string cluster() const override { return cluster_page(facts_, board()); }
  [[nodiscard]] std::string metrics() const override;

  [[nodiscard]] status_board::contents board() const;
  [[nodiscard]] payload refusal() const;

  page_facts facts_;
  status failed_;
  mutable std::mutex mutex_;
  std::string reason_ = "this node is waiting to join";
  std::string loading_peer_;
  bool restoring_ = false;
  std::unique_ptr<http_gateway> http_;
};

}  // namespace quorate
