// SPDX-License-Identifier: BSD-3-Clause
// What the responses of S3 and of its token service have in common.
#pragma once

#include "runtime/base/http_client/connection.hpp"

#include <boost/property_tree/ptree_fwd.hpp>

#include <optional>
#include <stdexcept>

namespace quorate::backups {

class s3_error : public std::runtime_error {
public:
  explicit s3_error(const std::string& message, unsigned http_status = 0, std::string error_code = {},
                    bool transient = false)
      : runtime_error(message), status(http_status), code(std::move(error_code)), is_transient(transient) {}

  unsigned status;    ///< 0 without a response from the store
  std::string code;   ///< such as "NoSuchKey"
  bool is_transient;  ///< the same request may succeed later
};

/// `variable` is the one that sets the endpoint.
[[nodiscard]] s3_error transport_fault(const http_client::error& error, const std::string& variable);
/// Reads the element Error of `parent`, which may lack it. The message has no remedy.
[[nodiscard]] s3_error service_fault(unsigned status, const boost::property_tree::ptree& parent);

/// Returns an empty tree if `text` is not XML.
[[nodiscard]] boost::property_tree::ptree parse_xml(const std::string& text);
/// Converts "2026-01-31T12:00:00Z" to seconds since 1970.
[[nodiscard]] std::optional<std::int64_t> seconds_of_timestamp(const std::string& text);

}  // namespace quorate::backups
