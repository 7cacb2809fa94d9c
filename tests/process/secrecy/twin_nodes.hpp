// SPDX-License-Identifier: BSD-3-Clause
// A real node as one of the two stores.
#pragma once

#include "tests/harness/process/certificates.hpp"
#include "tests/process/secrecy/twin_stores.hpp"

#include <map>

namespace quorate::testing::secrecy {

inline constexpr std::chrono::seconds response_timeout{90};

/// Percent-encodes everything but letters and digits.
[[nodiscard]] std::string url_encoded(std::string_view text);

/// A cluster of one node with the actor "bank" and the workflow "payout". Only its peer port has TLS; on the others,
/// tokens identify users.
class twin_node : public tested_store {
public:
  explicit twin_node(const certificates& certs);

  void add_users() override;
  /// Through POST /command or POST /query.
  [[nodiscard]] raw_response send(const std::string& user, const raw_request& request) override;

  /// `fields` are complete header lines. Throws if the node does not respond.
  http_reply request(const std::string& user, std::string_view method, const std::string& target,
                     const std::string& body, const std::string& fields = {});
  [[nodiscard]] const std::string& token(const std::string& user) const { return tokens_.at(user); }
  [[nodiscard]] process_cluster& cluster() { return cluster_; }

private:
  std::string administer(std::string_view method, const std::string& target, const std::string& body);

  process_cluster cluster_;
  http_client http_;
  std::map<std::string, std::string> tokens_;
};

using twin_nodes = std::array<twin_node, 2>;

}  // namespace quorate::testing::secrecy
