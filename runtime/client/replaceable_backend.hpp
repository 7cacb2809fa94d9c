// SPDX-License-Identifier: BSD-3-Clause
// A backend whose connection is replaced when an embedded node restarts.
#pragma once

#include "runtime/client/backend.hpp"

#include <memory>
#include <mutex>

namespace quorate {

/// Forwards to the current backend. While there is none, requests and new streams fail with `shutting_down`.
class replaceable_backend : public backend {
public:
  /// Forwards to `next` from now on. After `close`, it closes `next` instead. \pre there is no current backend
  void attach(std::shared_ptr<backend> next);
  /// Closes the current backend, if any, which ends its requests and streams. Later requests fail with the message `why`.
  void detach(std::string why);

  void submit(std::vector<request> requests) override;
  std::uint64_t follow(service_id service, std::uint64_t from, follower receive) override;
  std::uint64_t follow_shard(const shard_selector& shard, service_id service, std::uint64_t from,
                             follower receive) override;
  std::uint64_t follow_key(const shard_selector& shard, service_id service, std::uint64_t from,
                           const key_filter& only, follower receive) override;
  void acknowledge(std::uint64_t stream, std::size_t bytes) override;
  void unfollow(std::uint64_t stream) override;
  void describe(const std::string& keyspace, std::function<void(const keyspace_description&)> done) override;
  void post_warning(const std::string& message) override;
  void close() override;

private:
  struct target {
    std::shared_ptr<backend> connection;
    std::uint64_t stream_base = 0;  ///< added to the connection's stream IDs, so that they never repeat
    payload why;
  };

  [[nodiscard]] target current() const;

  std::mutex detach_mutex_;
  mutable std::mutex mutex_;  ///< guards the fields below
  target target_;
  bool closed_ = false;
};

}  // namespace quorate
