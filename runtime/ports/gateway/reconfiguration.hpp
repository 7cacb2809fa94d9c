// SPDX-License-Identifier: BSD-3-Clause
// A request to change a cluster's members, protocol or feature level, and its reply.
#pragma once

#include "actors/messages.pb.h"
#include "runtime/messages/change_status.hpp"
#include "runtime/messages/local_messages.hpp"

#include <optional>
#include <string>

namespace quorate {

struct reconfiguration_request {
  cluster_wish change;
  duration timeout{};  ///< after this time the reply reports the progress so far, and the change continues
  principal who = {};
  bool timeout_is_error = false;  ///< the client cannot follow a change that continues
};

struct reconfiguration_reply {
  errc code = errc::ok;
  std::string message = {};  ///< one sentence if `code` is an error; all other fields are then empty

  std::string state = {};   ///< the last step; "closed" once the change is complete
  std::string detail = {};  ///< what the change is waiting for
  std::string id = {};      ///< of a change that continues, for a later `look_up`
  wire::Epoch epoch = {};   ///< the newest epoch

  /// The reply to `look_up`, instead of the four fields above. Empty if the node does not know the ID.
  std::optional<change_status> looked_up = std::nullopt;

  [[nodiscard]] bool complete() const { return state == "closed"; }

  /// Converts the replica's reply to a request of this kind. A body that cannot be parsed leaves `state` empty.
  [[nodiscard]] static reconfiguration_reply decode(cluster_wish::kind kind, errc code,
                                                    std::string_view body);
};

}  // namespace quorate
