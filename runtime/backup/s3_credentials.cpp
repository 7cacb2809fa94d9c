// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/backup/s3_credentials.hpp"

#include "runtime/base/sockets/url.hpp"

#include <boost/property_tree/ptree.hpp>

#include <ctime>
#include <filesystem>

namespace quorate::backups {

namespace {

constexpr std::chrono::milliseconds renewal_margin_max = std::chrono::minutes{5};
constexpr std::chrono::seconds renewal_repeated_after{10};
constexpr std::int64_t session_seconds_max = std::int64_t{12} * 3'600;

/// The request is not signed: the token authenticates it.
http_client::request role_request(const web_identity& identity) {
  try {
    return {"POST",
            "/",
            "Action=AssumeRoleWithWebIdentity&Version=2011-06-15&RoleArn=" + percent_encoded(identity.role) +
                "&RoleSessionName=" + percent_encoded(identity.session_name) +
                "&WebIdentityToken=" + percent_encoded(identity.read_token()),
            {{"content-type", "application/x-www-form-urlencoded"}, {"user-agent", "quorate"}}};
  } catch (const std::invalid_argument& e) {
    // The file was readable at the start, so it is probably being replaced.
    throw s3_error{e.what(), 0, "", true};
  }
}

}  // namespace

void s3_credentials::reread_file() {
  try {
    // A pipe can be read only once.
    if (std::error_code ignored; std::filesystem::is_regular_file(settings_.keys_file, ignored))
      keys_ = read_s3_keys(settings_.keys_file, settings_.profile);
  } catch (const std::invalid_argument&) {
    return;  // The file is being rewritten, and the last keys may still be valid.
  }
}

void s3_credentials::assume_role(const web_identity& identity, int cancel_descriptor) {
  const auto result = http_client::connection{identity.server, identity.tls}.send(
      role_request(identity), {.inactivity = std::chrono::seconds{15},
                               .body_bytes_max = std::size_t{1} << 20,
                               .cancel_descriptor = cancel_descriptor});
  if (const auto* error = std::get_if<http_client::error>(&result))
    throw transport_fault(*error, "AWS_ENDPOINT_URL_STS");
  const auto& response = std::get<http_client::response>(result);
  const auto tree = parse_xml(response.body);
  const auto field = [&](const std::string& name) {
    return tree.get("AssumeRoleWithWebIdentityResponse.AssumeRoleWithWebIdentityResult.Credentials." + name,
                    "");
  };
  s3_keys issued{field("AccessKeyId"), field("SecretAccessKey"), field("SessionToken")};
  if (response.status != 200 || issued.access_key.empty() || issued.secret_key.empty()) {
    const auto fault = service_fault(response.status, tree.get_child("ErrorResponse", tree));
    // The file may be about to get a new token. STS also calls a token invalid if it cannot fetch the issuer's keys.
    const auto is_about_token =
        fault.code.starts_with("ExpiredToken") || fault.code == "InvalidIdentityToken";
    const std::string remedy = is_about_token
                                   ? "; check AWS_WEB_IDENTITY_TOKEN_FILE"
                                   : "; check AWS_ROLE_ARN, the role's trust policy and AWS_ENDPOINT_URL_STS";
    throw s3_error{fault.what() + remedy, 0, "", fault.is_transient || is_about_token};
  }
  keys_ = std::move(issued);
  const auto left_s = seconds_of_timestamp(field("Expiration")).value_or(INT64_MAX) - std::time(nullptr);
  const std::chrono::milliseconds lifetime =
      std::chrono::seconds{std::clamp<std::int64_t>(left_s, 0, session_seconds_max)};
  expire_at_ = clock::now() + lifetime;
  renew_at_ = expire_at_ - std::min(lifetime / 2, renewal_margin_max);
}

s3_keys s3_credentials::current(int cancel_descriptor) {
  const std::lock_guard lock{mutex_};
  reread_file();
  const auto& identity = settings_.identity;
  if (!identity || clock::now() < renew_at_)
    return keys_;
  try {
    assume_role(*identity, cancel_descriptor);
  } catch (const s3_error& e) {
    if (clock::now() >= expire_at_)
      throw s3_error{"the role " + identity->role + " cannot be assumed at " + identity->server.text() +
                         ": " + e.what(),
                     0, "", e.is_transient};
    renew_at_ = std::min(expire_at_, clock::now() + renewal_repeated_after);
  }
  return keys_;
}

bool s3_credentials::renew_after(const s3_error& rejection, const s3_keys& used) {
  if (rejection.status != 400 && rejection.status != 401 && rejection.status != 403)
    return false;
  const std::lock_guard lock{mutex_};
  reread_file();
  if (keys_ != used)
    return true;
  // Some stores forget a temporary key when it expires.
  const auto& code = rejection.code;
  const auto has_expired =
      code == "ExpiredToken" || code == "TokenRefreshRequired" ||
      (!used.session_token.empty() && (code.starts_with("InvalidToken") || code == "InvalidAccessKeyId"));
  if (has_expired)
    renew_at_ = expire_at_ = {};
  return has_expired && (settings_.identity || !settings_.keys_file.empty());
}

}  // namespace quorate::backups
