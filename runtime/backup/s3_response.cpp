// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/backup/s3_response.hpp"

#include "runtime/encoding/utc_time.hpp"

#include <boost/property_tree/ptree.hpp>
#include <boost/property_tree/xml_parser.hpp>

#include <algorithm>
#include <array>
#include <ctime>
#include <sstream>

namespace quorate::backups {

s3_error transport_fault(const http_client::error& error, const std::string& variable) {
  using kind = http_client::error::kind;
  if (error.cause == kind::network || error.cause == kind::timeout)
    return s3_error{error.message + "; check " + variable + " and the network", 0, "", true};
  // The client's own remedies are for connections to nodes.
  auto cause = error.message;
  for (const auto* remedy : {": specify ", ": check that this", ": use an http"})
    cause.resize(std::min(cause.find(remedy), cause.size()));
  return s3_error{cause + "; check " + variable + " and AWS_CA_BUNDLE"};
}

s3_error service_fault(unsigned status, const boost::property_tree::ptree& parent) {
  constexpr std::array transient_codes{"InternalError",
                                       "SlowDown",
                                       "ServiceUnavailable",
                                       "RequestTimeout",
                                       "BadDigest",
                                       "OperationAborted",
                                       "IncompleteBody",
                                       "XAmzContentSHA256Mismatch",
                                       "Throttling",
                                       "ThrottlingException",
                                       "IDPCommunicationError"};
  const auto code = parent.get("Error.Code", "");
  auto message = code.empty() ? "unexpected response with HTTP status " + std::to_string(status) : code;
  if (const auto detail = parent.get("Error.Message", ""); !detail.empty())
    message += " (" + detail.substr(0, 300) + ")";
  const auto is_transient = (status >= 500 && status != 501 && status != 507) || status == 307 ||
                            status == 408 || status == 429 ||
                            std::ranges::find(transient_codes, code) != transient_codes.end();
  return s3_error{message, status, code, is_transient};
}

boost::property_tree::ptree parse_xml(const std::string& text) {
  boost::property_tree::ptree tree;
  std::istringstream in{text};
  try {
    boost::property_tree::read_xml(in, tree, boost::property_tree::xml_parser::no_comments);
  } catch (const boost::property_tree::xml_parser_error&) {
    tree.clear();
  }
  return tree;
}

std::optional<std::int64_t> seconds_of_timestamp(const std::string& text) {
  return encoding::parse_utc(text).transform([](auto time) { return time.time_since_epoch().count(); });
}

}  // namespace quorate::backups
