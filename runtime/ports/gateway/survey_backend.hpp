// SPDX-License-Identifier: BSD-3-Clause
// The interface through which a gateway gets reports that cover all nodes of the cluster.
#pragma once

#include "actors/traffic.hpp"
#include "runtime/base/secrets/secret_text.hpp"

#include <cstdint>
#include <functional>
#include <string>

namespace quorate {

/// The authenticated client of a survey, whose rights limit what it shows.
struct survey_client {
  principal who;
  secret_text authorization;  ///< the value of its Authorization header
};

enum class survey_topic : std::uint8_t {
  findings,  ///< GET /doctor
  actors,    ///< GET /actors/status
  programs,  ///< GET /programs
};

/// The caller checks that the client may observe the cluster, or for `relay` administer it. Thread-safe, and no
/// function blocks.
class survey_backend {
public:
  /// Gets a JSON object, or an error. It is called once, on any thread, unless the node stops first.
  using callback = std::function<void(const client_reply&)>;

  virtual ~survey_backend() = default;

  virtual void survey(survey_topic topic, survey_client client, callback done) = 0;
  /// Sends a POST without a body to all other nodes. The result names those that have not executed it.
  virtual void relay(std::string target, survey_client client, callback done) = 0;
};

}  // namespace quorate
