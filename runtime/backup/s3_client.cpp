// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/backup/s3_client.hpp"

#include "runtime/backup/digests.hpp"
#include "runtime/encoding/hex.hpp"

#include <boost/property_tree/ptree.hpp>
#include <boost/property_tree/xml_parser.hpp>

#include <algorithm>
#include <array>
#include <ctime>
#include <optional>
#include <random>
#include <sstream>

namespace quorate::backups {

namespace {

/// The pauses double, and add up to between 13 and 26 seconds.
constexpr int s3_attempts_max = 9;
constexpr int s3_first_pause_ms = 50;
constexpr std::size_t s3_response_bytes_max = std::size_t{8} << 20;

std::string encoded_path(const s3_settings& settings, const std::string& key) {
  auto path = settings.bucket_in_host ? "/" : "/" + settings.bucket + (key.empty() ? "" : "/");
  for (const auto c : key)
    path += c == '/' ? "/" : http_client::percent_encoded({&c, 1});
  return path;
}

/// Proxies drop a default port, which would break the signature.
std::string host_field(const s3_settings& settings) {
  const auto text = settings.server.text();
  return settings.server.port == (settings.tls ? 443 : 80) ? text.substr(0, text.rfind(':')) : text;
}

/// Returns the request without its body.
http_client::request signed_request(const s3_settings& settings, const s3_request& what) {
  const auto body = what.body != nullptr ? std::string_view{*what.body} : std::string_view{};
  const auto time = compact_time(std::time(nullptr));
  const auto body_hash = sha256_hex(body);
  std::map<std::string, std::string> fields{
      {"host", host_field(settings)}, {"x-amz-content-sha256", body_hash}, {"x-amz-date", time}};
  if (!settings.session_token.empty())
    fields["x-amz-security-token"] = settings.session_token;
  // Buckets with Object Lock require it.
  if (const auto md5 = what.method == "PUT" ? md5_base64(body) : ""; !md5.empty())
    fields["content-md5"] = md5;
  if (what.method == "POST" && !body.empty())
    fields["content-type"] = "application/xml";

  const auto path = encoded_path(settings, what.key);
  std::string query;
  for (const auto& [name, value] : what.query)
    query += (query.empty() ? "" : "&") + name + "=" + http_client::percent_encoded(value);
  auto canonical = what.method + "\n" + path + "\n" + query + "\n";
  std::string names;
  for (const auto& [name, value] : fields) {
    canonical += name + ":" + value + "\n";
    names += (names.empty() ? "" : ";") + name;
  }
  canonical += "\n" + names + "\n" + body_hash;

  auto key = "AWS4" + settings.secret_key;
  std::string scope;
  for (const auto& part :
       std::array<std::string, 4>{time.substr(0, 8), settings.region, "s3", "aws4_request"}) {
    key = hmac_sha256(key, part);
    scope += (scope.empty() ? "" : "/") + part;
  }
  const auto signature =
      hmac_sha256(key, "AWS4-HMAC-SHA256\n" + time + "\n" + scope + "\n" + sha256_hex(canonical));
  fields["authorization"] = "AWS4-HMAC-SHA256 Credential=" + settings.access_key + "/" + scope +
                            ", SignedHeaders=" + names + ", Signature=" + encoding::to_hex(signature);
  fields["user-agent"] = "quorate";
  return {what.method, query.empty() ? path : path + "?" + query, {}, std::move(fields)};
}

struct s3_fault {
  std::string message;
  bool is_transient = false;
  unsigned status = 0;
  std::string code = {};
};

s3_fault transport_fault(const http_client::error& error) {
  using kind = http_client::error::kind;
  if (error.cause == kind::network || error.cause == kind::timeout)
    return {error.message + "; check AWS_ENDPOINT_URL and the network", true};
  // The client's own remedies are for connections to nodes.
  auto cause = error.message;
  for (const auto* remedy : {": specify ", ": check that this", ": use an http"})
    cause.resize(std::min(cause.find(remedy), cause.size()));
  return {cause + "; check AWS_ENDPOINT_URL and AWS_CA_BUNDLE"};
}

std::string s3_remedy(unsigned status, const std::string& code) {
  if (code == "NoSuchBucket")
    return "; create the bucket first";
  if (code == "RequestTimeTooSkewed")
    return "; set this machine's clock";
  if (code == "ExpiredToken")
    return "; renew AWS_SESSION_TOKEN";
  if (code == "AccessDenied")
    return "; check the credentials and the bucket's policy";
  if (status == 401 || status == 403)
    return "; check AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY";
  return status / 100 == 3 ? "; check AWS_REGION and AWS_ENDPOINT_URL" : "";
}

std::optional<s3_fault> response_fault(const s3_settings& settings, const s3_request& what,
                                       const http_client::response& response) {
  const auto status = response.status;
  if (status / 100 == 2 && what.method != "POST" && response.body.find("<Error") == std::string::npos)
    return std::nullopt;
  // The store sends the status 200 before it assembles an upload, and then the result, an error or nothing.
  const auto tree = parse_xml(response.body);
  if (status / 100 == 2 && !tree.empty() && tree.count("Error") == 0)
    return std::nullopt;
  const auto code = tree.get("Error.Code", "");
  auto message = code.empty() ? "unexpected response with HTTP status " + std::to_string(status) : code;
  if (const auto detail = tree.get("Error.Message", ""); !detail.empty())
    message += " (" + detail.substr(0, 300) + ")";
  const auto region = tree.get("Error.Region", response.field("x-amz-bucket-region"));
  message +=
      !region.empty() && region != settings.region ? "; set AWS_REGION=" + region : s3_remedy(status, code);
  const auto is_transient = (status >= 500 && status != 501 && status != 507) || status == 408 ||
                            status == 429 || (status / 100 == 2 && code.empty()) || code == "InternalError" ||
                            code == "SlowDown" || code == "ServiceUnavailable" || code == "RequestTimeout" ||
                            code == "BadDigest" || code == "OperationAborted";
  // Several stores reject a part's signature now and then, although the same credentials began the upload.
  const auto is_spurious = code == "SignatureDoesNotMatch" && what.query.contains("uploadId");
  return s3_fault{message, is_transient || is_spurious, status, code};
}

}  // namespace

std::string compact_time(std::int64_t unix_seconds) {
  const std::time_t seconds = unix_seconds;
  std::tm parts{};
  ::gmtime_r(&seconds, &parts);
  std::string text(32, '\0');
  text.resize(std::strftime(text.data(), text.size(), "%Y%m%dT%H%M%SZ", &parts));
  return text;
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

http_client::connection s3_client::take_connection() const {
  const std::lock_guard lock{idle_mutex_};
  if (idle_.empty())
    return http_client::connection{settings_.server, settings_.tls};
  auto taken = std::move(idle_.back());
  idle_.pop_back();
  return taken;
}

http_client::result s3_client::attempt(const s3_request& what, const byte_sink& sink,
                                       std::uint64_t& received) const {
  auto request = signed_request(settings_, what);
  if (received > 0)
    request.fields["range"] = "bytes=" + std::to_string(received) + "-";
  std::uint64_t repeated = 0;  // by a store that ignores the range
  const auto begin = [&](const http_client::response& head, http_client::limits&) {
    // Some stores send a range with the status 200.
    repeated = head.field("content-range").empty() ? received : 0;
  };
  const auto data = [&](std::string_view piece) {
    const auto skipped = std::min<std::uint64_t>(repeated, piece.size());
    repeated -= skipped;
    received += piece.size() - skipped;
    sink(piece.substr(skipped));
    return true;
  };
  http_client::limits within{.body_bytes_max = s3_response_bytes_max};
  if (!what.is_cleanup && !options_.is_hurried) {
    // Some stores are silent while they assemble an upload.
    within.inactivity = std::chrono::minutes{what.method == "POST" ? 10 : 1};
    within.cancel_descriptor = options_.cancel_descriptor;
  }
  auto link = take_connection();
  if (what.body != nullptr)
    request.body.swap(*what.body);
  auto result =
      link.send(request, within, sink ? http_client::body_sink{begin, data} : http_client::body_sink{});
  if (what.body != nullptr)
    request.body.swap(*what.body);
  const std::lock_guard lock{idle_mutex_};
  idle_.push_back(std::move(link));
  return result;
}

http_client::response s3_client::send(const s3_request& what, const byte_sink& sink) const {
  std::uint64_t received = 0;
  for (auto failures = 0;;) {
    const auto before = received;
    auto result = attempt(what, sink, received);
    const auto* error = std::get_if<http_client::error>(&result);
    const auto fault = error != nullptr
                           ? transport_fault(*error)
                           : response_fault(settings_, what, std::get<http_client::response>(result));
    if (!fault)
      return std::get<http_client::response>(std::move(result));
    options_.pause(0);
    failures = received > before ? 1 : failures + 1;
    if (!fault->is_transient || failures == s3_attempts_max || what.is_cleanup || options_.is_hurried)
      throw s3_error{what.method + " s3://" + settings_.bucket + "/" + what.key + " at " +
                         settings_.server.text() + " failed: " + fault->message,
                     fault->status, fault->code};
    const auto pause_ms = s3_first_pause_ms << (failures - 1);
    std::random_device random;
    options_.pause(std::uniform_int_distribution{pause_ms, 2 * pause_ms}(random));
  }
}

}  // namespace quorate::backups
