// SPDX-License-Identifier: BSD-3-Clause
// The state that a client's callers share with its actor.
#pragma once

#include "runtime/client/backend.hpp"
#include "runtime/client/client_streams.hpp"
#include "runtime/client/keyspace_client.hpp"

#include <atomic>
#include <map>
#include <memory>
#include <mutex>

namespace quorate {

struct client_inbox {
  /// Begins a stream, acknowledges some of its bytes, or else ends it.
  struct stream_request {
    token owner;
    std::optional<client_streams::wish> begins = {};
    std::optional<std::size_t> acknowledged = {};
    shard_selector shards = {};  ///< of one that begins
  };
  /// The mutex is held during a callback and while cancelling, which the callback itself may do.
  struct stream_receiver {
    std::recursive_mutex mutex;
    backend::follower receive;
    bool cancelled = false;
  };

  std::atomic<bool> never_reached{false};  ///< no node was ever reached, and the reason is known for each

  std::mutex mutex;  ///< guards the fields below
  std::vector<backend::request> requests;
  std::vector<stream_request> stream_requests;
  std::map<token, std::shared_ptr<stream_receiver>> receivers;
  std::vector<std::pair<std::string, std::function<void(const keyspace_description&)>>> descriptions_wanted;
  std::map<std::string, keyspace_description, std::less<>> keyspaces;  ///< as last fetched
  std::vector<std::string> warnings;
  std::size_t open_queries = 0;
  std::uint64_t streams_begun = 0;
  bool closed = false;
};

/// The message for a client's error that no node has described.
[[nodiscard]] std::string default_error_message(errc code);

}  // namespace quorate
