// SPDX-License-Identifier: BSD-3-Clause
// The actor behind a typed handle.
#pragma once

#include "actors/ids.hpp"
#include "runtime/framework/handles/handle_operation.hpp"

#include <set>
#include <stop_token>
#include <string>
#include <vector>

namespace quorate {

struct handle_setup {
  std::shared_ptr<backend> connection;
  std::vector<handle_operation> operations;
  std::set<std::string> signatures;  ///< as CAF reports them for a typed actor
  duration timeout{};
  std::size_t requests_max = 0;
  std::size_t bytes_max = 0;
  std::uint64_t seed = 0;  ///< see request_pipeline
  caf::error (*make_error)(const failure&) = nullptr;
  std::string keyspace = {};                           ///< empty: group 0
  caf::type_id_t options_type = caf::invalid_type_id;  ///< of the optional second element of a request
  /// With a second element of this type, the actor that `spawn_wait` returns gets a tick_atom, and responds to the request.
  caf::type_id_t wait_type = caf::invalid_type_id;
  caf::actor (*spawn_wait)(const completed_request&, const actor_envelope&,
                           const std::string& keyspace) = nullptr;
  std::function<payload(const payload&)> wrap_command = {};  ///< may be null
  bool calls_pool = false;    ///< the backend keeps such calls in order, so they skip the pipeline
  std::stop_token stop = {};  ///< cancels such calls
};

/// Spawns an actor that encodes its messages, sends them through a request_pipeline and responds to each once.
/// It lives as long as it is referenced or has open requests.
[[nodiscard]] caf::actor spawn_handle(caf::actor_system& system, handle_setup setup);

}  // namespace quorate
