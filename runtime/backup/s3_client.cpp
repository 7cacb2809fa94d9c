// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/backup/s3_client.hpp"

#include "runtime/backup/digests.hpp"
#include "runtime/base/sockets/url.hpp"
#include "runtime/encoding/hex.hpp"
#include "runtime/encoding/utc_time.hpp"

#include <boost/property_tree/ptree.hpp>

#include <algorithm>
#include <array>
#include <ctime>
#include <optional>
#include <random>

namespace quorate::backups {

namespace {

/// The pauses double, and add up to between 13 and 26 seconds.
constexpr int s3_attempts_max = 9;
constexpr int s3_first_pause_ms = 50;
constexpr int s3_redirects_max = 5;
constexpr std::size_t s3_response_bytes_max = std::size_t{8} << 20;

std::string encoded_path(const s3_settings& settings, const std::string& key) {
  auto path = settings.bucket_in_host ? "/" : "/" + settings.bucket + (key.empty() ? "" : "/");
  for (const auto c : key)
    path += c == '/' ? "/" : percent_encoded({&c, 1});
  return path;
}

/// Proxies drop a default port, which would break the signature.
std::string host_field(const http_client::address& server) {
  const auto text = server.text();
  return server.port == (server.scheme == http_client::url_scheme::https ? 443 : 80)
             ? text.substr(0, text.rfind(':'))
             : text;
}

bool creates_object(const s3_request& what) {
  return (what.method == "PUT" || what.method == "POST") && !what.query.contains("uploadId");
}

/// Returns the request without its body.
http_client::request signed_request(const s3_settings& settings, const s3_request& what,
                                    const s3_route& route, const s3_keys& keys) {
  const auto body = what.body != nullptr ? std::string_view{*what.body} : std::string_view{};
  const auto time = compact_time(std::time(nullptr));
  const auto body_hash = sha256_hex(body);
  std::map<std::string, std::string> fields{
      {"host", host_field(route.server)}, {"x-amz-content-sha256", body_hash}, {"x-amz-date", time}};
  if (!keys.session_token.empty())
    fields["x-amz-security-token"] = keys.session_token;
  if (creates_object(what))
    fields.insert(settings.encryption_fields.begin(), settings.encryption_fields.end());
  // Buckets with Object Lock require it.
  if (const auto md5 = what.method == "PUT" ? md5_base64(body) : ""; !md5.empty())
    fields["content-md5"] = md5;
  if (what.method == "POST" && !body.empty())
    fields["content-type"] = "application/xml";

  const auto& path = route.path;
  std::string query;
  for (const auto& [name, value] : what.query)
    query += (query.empty() ? "" : "&") + name + "=" + percent_encoded(value);
  auto canonical = what.method + "\n" + path + "\n" + query + "\n";
  std::string names;
  for (const auto& [name, value] : fields) {
    canonical += name + ":" + value + "\n";
    names += (names.empty() ? "" : ";") + name;
  }
  canonical += "\n" + names + "\n" + body_hash;

  auto key = "AWS4" + keys.secret_key;
  std::string scope;
  for (const auto& part :
       std::array<std::string, 4>{time.substr(0, 8), settings.region, "s3", "aws4_request"}) {
    key = hmac_sha256(key, part);
    scope += (scope.empty() ? "" : "/") + part;
  }
  const auto signature =
      hmac_sha256(key, "AWS4-HMAC-SHA256\n" + time + "\n" + scope + "\n" + sha256_hex(canonical));
  fields["authorization"] = "AWS4-HMAC-SHA256 Credential=" + keys.access_key + "/" + scope +
                            ", SignedHeaders=" + names + ", Signature=" + encoding::to_hex(signature);
  fields["user-agent"] = "quorate";
  return {what.method, query.empty() ? path : path + "?" + query, {}, std::move(fields)};
}

std::string s3_remedy(const s3_request& what, unsigned status, const std::string& code) {
  if (code == "NoSuchBucket")
    return "; create the bucket first";
  if (code == "RequestTimeTooSkewed")
    return "; set this machine's clock";
  if (code == "ExpiredToken")
    return "; renew AWS_SESSION_TOKEN or the credentials file";
  if (code == "AccessDenied" && creates_object(what))
    return "; check the credentials and the bucket's policy, and set QUORATE_S3_SSE if that demands "
           "encryption";
  if (code == "InvalidObjectState")
    return "; restore the object from its archive storage class first";
  if (code == "InvalidPart")
    return "; if the store needs parts of equal size, set QUORATE_S3_PART_SIZE";
  if (code == "AccessDenied")
    return "; check the credentials and the bucket's policy";
  if (status == 401 || status == 403)
    return "; check AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY";
  return status / 100 == 3 ? "; check AWS_REGION and AWS_ENDPOINT_URL" : "";
}

std::optional<s3_error> response_fault(const s3_settings& settings, const s3_request& what,
                                       const http_client::response& response) {
  const auto status = response.status;
  if (status / 100 == 2 && what.method != "POST" && !response.body.contains("<Error"))
    return std::nullopt;
  // The store sends the status 200 before it assembles an upload, and then the result, an error or nothing.
  const auto tree = parse_xml(response.body);
  if (status / 100 == 2 && !tree.empty() && tree.count("Error") == 0)
    return std::nullopt;
  const auto fault = service_fault(status, tree);
  const auto& code = fault.code;
  const auto region = tree.get("Error.Region", response.field("x-amz-bucket-region"));
  const auto remedy = !region.empty() && region != settings.region ? "; set AWS_REGION=" + region
                                                                   : s3_remedy(what, status, code);
  // Several stores reject a part's signature now and then, although the same credentials began the upload.
  const auto is_spurious = code == "SignatureDoesNotMatch" && what.query.contains("uploadId");
  return s3_error{fault.what() + remedy, status, code,
                  fault.is_transient || is_spurious || (status / 100 == 2 && code.empty())};
}

}  // namespace

std::string compact_time(std::int64_t unix_seconds) {
  return encoding::format_utc("{:%Y%m%dT%H%M%SZ}",
                              std::chrono::sys_seconds{std::chrono::seconds{unix_seconds}});
}

s3_route redirected(const s3_route& from, const std::string& location) {
  using http_client::url_scheme;
  // The request keeps its own query.
  auto url = location.substr(0, location.find_first_of("?#"));
  if (url.starts_with("//"))
    url.insert(0, from.server.scheme == url_scheme::https ? "https:" : "http:");
  if (url.starts_with('/'))
    return {from.server, url};
  const auto parts = split_url(url);
  if (!parts)
    throw s3_error{"the store redirects to something that is not a URL; check AWS_ENDPOINT_URL"};
  try {
    s3_route to{http_client::parse_address(url.substr(0, url.size() - parts->target.size())),
                parts->target.empty() ? "/" : parts->target};
    if (from.server.scheme == url_scheme::https && to.server.scheme != url_scheme::https)
      throw s3_error{
          "the store redirects to http://" + to.server.text() +
          ", which would expose the credentials; make it redirect to HTTPS, or change AWS_ENDPOINT_URL"};
    return to;
  } catch (const std::invalid_argument& e) {
    throw s3_error{std::string{"the store's redirect cannot be followed: "} + e.what()};
  }
}

http_client::connection s3_client::take_connection() const {
  const std::lock_guard lock{idle_mutex_};
  if (idle_.empty())
    return http_client::connection{settings_.server, settings_.tls};
  auto taken = std::move(idle_.back());
  idle_.pop_back();
  return taken;
}

http_client::response s3_client::exchange(const s3_request& what, const s3_route& route, const s3_keys& keys,
                                          const byte_sink& sink, std::uint64_t& received) const {
  auto request = signed_request(settings_, what, route, keys);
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
  const auto is_usual =
      route.server.text() == settings_.server.text() && route.server.scheme == settings_.server.scheme;
  auto link = is_usual ? take_connection()
                       : http_client::connection{route.server,
                                                 settings_.tls ? settings_.tls : s3_tls_for(route.server)};
  if (what.body != nullptr)
    request.body.swap(*what.body);
  auto result =
      link.send(request, within, sink ? http_client::body_sink{begin, data} : http_client::body_sink{});
  if (what.body != nullptr)
    request.body.swap(*what.body);
  if (const auto* error = std::get_if<http_client::error>(&result))
    throw transport_fault(*error, "AWS_ENDPOINT_URL");
  if (const std::lock_guard lock{idle_mutex_}; is_usual)
    idle_.push_back(std::move(link));
  return std::get<http_client::response>(std::move(result));
}

http_client::response s3_client::attempt(const s3_request& what, const byte_sink& sink,
                                         std::uint64_t& received) const {
  const auto keys = credentials_.current(what.is_cleanup ? -1 : options_.cancel_descriptor);
  s3_route route{settings_.server, encoded_path(settings_, what.key)};
  for (auto redirects = 0; redirects <= s3_redirects_max; ++redirects) {
    auto response = exchange(what, route, keys, sink, received);
    const auto fault = response_fault(settings_, what, response);
    if (!fault)
      return response;
    if ((response.status != 307 && response.status != 308) || response.field("location").empty())
      throw s3_error{fault->what(), fault->status, fault->code,
                     fault->is_transient || credentials_.renew_after(*fault, keys)};
    route = redirected(route, response.field("location"));
  }
  throw s3_error{"the store redirects more than " + std::to_string(s3_redirects_max) +
                 " times; check AWS_REGION and AWS_ENDPOINT_URL"};
}

http_client::response s3_client::send(const s3_request& what, const byte_sink& sink) const {
  std::uint64_t received = 0;
  std::chrono::steady_clock::time_point failing_since;
  for (auto failures = 0;;) {
    const auto before = received;
    try {
      return attempt(what, sink, received);
    } catch (const s3_error& e) {
      options_.pause(0);
      const auto now = std::chrono::steady_clock::now();
      failures = received > before ? 1 : failures + 1;
      if (failures == 1)
        failing_since = now;
      const auto message = what.method + " s3://" + settings_.bucket + "/" + what.key + " at " +
                           settings_.server.text() + " failed: " + e.what();
      const auto is_exhausted = failures >= s3_attempts_max && now - failing_since >= options_.outage_max;
      if (!e.is_transient || is_exhausted || what.is_cleanup || options_.is_hurried)
        throw s3_error{message, e.status, e.code, e.is_transient};
      if (options_.on_retry != nullptr)
        (*options_.on_retry)(message);
    }
    const auto pause_ms = s3_first_pause_ms << (std::min(failures, s3_attempts_max - 1) - 1);
    std::random_device random;
    options_.pause(std::uniform_int_distribution{pause_ms, 2 * pause_ms}(random));
  }
}

}  // namespace quorate::backups
