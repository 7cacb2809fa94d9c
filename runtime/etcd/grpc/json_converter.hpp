// SPDX-License-Identifier: BSD-3-Clause
// Converts large messages from and to JSON on a thread of its own.
#pragma once

#include "runtime/etcd/grpc/grpc_json.hpp"
#include "runtime/ports/gateway/side_worker.hpp"

#include <deque>
#include <map>
#include <memory>

namespace quorate {

/// One conversion. Its call owns it and counts its bytes, and abandons it by letting it go.
struct json_job {
  const google::protobuf::Descriptor* type = nullptr;
  bool to_json = false;
  std::string input;
  std::function<void()> done = {};  ///< runs on the server's thread
  bool finished = false;            ///< until then, the following belong to the other thread
  std::string output = {};
  status failed = {};
};

/// Runs one job at a time. Clients take turns, and the jobs of each run in order. The queue needs no limit of
/// its own, because waiting jobs count against the server's buffers. For the server's thread.
class json_converter {
public:
  /// `post` runs a function on the server's thread, and is thread-safe.
  explicit json_converter(std::function<void(std::function<void()>)> post) : post_(std::move(post)) {}

  void add(const std::string& client, const std::shared_ptr<json_job>& job);

private:
  void start_next();

  const std::function<void(std::function<void()>)> post_;
  std::map<std::string, std::deque<std::weak_ptr<json_job>>> waiting_;  ///< by client; none is empty
  std::string last_client_;
  bool busy_ = false;
  side_worker worker_;  ///< last, because its job uses `post_`
};

}  // namespace quorate
