// SPDX-License-Identifier: BSD-3-Clause
// Where a request's time went.
#pragma once

#include "actors/ids.hpp"

#include <string>
#include <string_view>

namespace quorate {

/// What the node has told its client edge with an answer; of one clock.
struct node_times {
  time_point handed{};   ///< the client edge has given it to the node
  time_point routed{};   ///< the node's edge has given it to a replica; 0: it was no write
  time_point replied{};  ///< its answer has come back to the client edge
  batch_id batch{};      ///< in which this node's replica has executed it; none: another node's did, or none
};

/// A request that was slow, or is traced.
struct request_report {
  std::string page;  ///< "POST /append_log"
  unsigned status = 0;
  std::string who;     ///< "user/alice"; empty: nobody has said
  duration read{};     ///< between its first byte and its last
  time_point began{};  ///< it had come
  node_times node;
  time_point ended{};  ///< its answer went to the socket
  std::string trace;   ///< 32 hexadecimal digits; empty: it is not traced
  std::string parent;  ///< the caller's span, 16 of them
  bool slow = false;
  std::string call = {};  ///< the ID of the span above those of actors' handlers; empty: they are not traced
  std::string tracestate = {};
};

/// A traced batch, for other nodes: they add what they have done for it.
struct traced_batch {
  std::string trace;  ///< as above
  batch_id batch;
  node_id from{};  ///< who has taken the request
  std::string tracestate = {};
};

}  // namespace quorate
