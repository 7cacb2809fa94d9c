// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/backup/s3_settings.hpp"

#include <algorithm>
#include <cctype>
#include <charconv>
#include <cstdlib>
#include <filesystem>
#include <map>
#include <stdexcept>

namespace quorate::backups {

namespace {

/// Secrets that were made from files often end in a line break.
std::string without_padding(std::string_view text) {
  constexpr std::string_view padding = " \t\r\n\"'";
  text.remove_prefix(std::min(text.find_first_not_of(padding), text.size()));
  return std::string{text.substr(0, text.find_last_not_of(padding) + 1)};
}

std::string in_lower_case(std::string text) {
  std::ranges::transform(text, text.begin(), [](unsigned char c) { return std::tolower(c); });
  return text;
}

std::string variable_or(const char* name, const std::string& fallback = {}) {
  const auto* set = std::getenv(name);
  const auto value = without_padding(set != nullptr ? set : "");
  return value.empty() ? fallback : value;
}

std::map<std::string, std::string> read_profile(const std::string& file, const std::string& profile) {
  std::map<std::string, std::string> values;
  std::string section;
  for (const auto& line : http_client::read_settings_lines(file)) {
    const auto equals = line.find('=');
    if (line.starts_with('[')) {
      section = without_padding(line.substr(1, line.find(']') - 1));
    } else if (equals != std::string::npos && (section == profile || section == "profile " + profile)) {
      const auto name = in_lower_case(without_padding(line.substr(0, equals)));
      const auto value = line.substr(equals + 1);
      values[name] = without_padding(value.substr(0, std::min(value.find(" #"), value.find(" ;"))));
    }
  }
  return values;
}

std::string region_or(const std::string& of_profile) {
  return variable_or("AWS_REGION",
                     variable_or("AWS_DEFAULT_REGION", of_profile.empty() ? "us-east-1" : of_profile));
}

/// Returns the endpoint in `own_variable` or AWS_ENDPOINT_URL, or else Amazon's.
http_client::address service_endpoint(const std::string& service, const char* own_variable,
                                      const std::string& region) {
  const auto* variable = variable_or(own_variable).empty() ? "AWS_ENDPOINT_URL" : own_variable;
  const auto amazon = service + "." + region + ".amazonaws.com" + (region.starts_with("cn-") ? ".cn" : "");
  const auto endpoint = variable_or(variable, amazon);
  try {
    return http_client::parse_address(endpoint.contains("://") ? endpoint : "https://" + endpoint);
  } catch (const std::invalid_argument& e) {
    throw std::invalid_argument{std::string{endpoint == amazon ? "AWS_REGION" : variable} + ": " + e.what()};
  }
}

web_identity read_web_identity(const std::string& token_file) {
  const auto server = service_endpoint("sts", "AWS_ENDPOINT_URL_STS", region_or({}));
  web_identity out{token_file, variable_or("AWS_ROLE_ARN"), variable_or("AWS_ROLE_SESSION_NAME", "quorate"),
                   server, s3_tls_for(server)};
  if (out.role.empty())
    throw std::invalid_argument{"AWS_WEB_IDENTITY_TOKEN_FILE is set without AWS_ROLE_ARN; set both"};
  static_cast<void>(out.read_token());
  return out;
}

void read_credentials_file(s3_settings& out) {
  const auto usual = variable_or("HOME") + "/.aws/credentials";
  const auto file = variable_or("AWS_SHARED_CREDENTIALS_FILE", usual);
  if (std::error_code ignored; file == usual && !std::filesystem::exists(file, ignored))
    throw std::invalid_argument{
        "there are no credentials for s3://" + out.bucket +
        ": set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, AWS_WEB_IDENTITY_TOKEN_FILE and AWS_ROLE_ARN, or "
        "AWS_SHARED_CREDENTIALS_FILE"};
  out.profile = variable_or("AWS_PROFILE", "default");
  out.keys = read_s3_keys(file, out.profile, &out.region);
  out.keys_file = file;
}

void read_s3_credentials(s3_settings& out) {
  out.keys = {variable_or("AWS_ACCESS_KEY_ID"), variable_or("AWS_SECRET_ACCESS_KEY"),
              variable_or("AWS_SESSION_TOKEN")};
  if (out.keys.access_key.empty() != out.keys.secret_key.empty())
    throw std::invalid_argument{"only one of AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY is set; set both"};
  if (!out.keys.access_key.empty())
    return;
  // The file comes first. A platform may inject a web identity, with other rights, into a pod that relies on the file.
  try {
    read_credentials_file(out);
  } catch (const std::invalid_argument&) {
    const auto token_file = variable_or("AWS_WEB_IDENTITY_TOKEN_FILE");
    if (token_file.empty())
      throw;
    out.identity = read_web_identity(token_file);
  }
}

void read_bucket_and_prefix(const std::string& url, s3_settings& out) {
  const auto rest = url.substr(std::string_view{"s3://"}.size()) + "/";
  out.bucket = rest.substr(0, rest.find('/'));
  const auto is_allowed = [](unsigned char c) {
    return std::isalnum(c) != 0 || c == '-' || c == '.' || c == '_';
  };
  // The URL is not repeated, since it may contain a secret.
  if (out.bucket.empty() || !std::ranges::all_of(out.bucket, is_allowed) || rest.contains('?'))
    throw std::invalid_argument{
        "an S3 target has the form s3://BUCKET/PREFIX; the address belongs in "
        "AWS_ENDPOINT_URL, and credentials in AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY"};
  for (auto at = out.bucket.size() + 1; at < rest.size();) {
    const auto segment = rest.substr(at, rest.find('/', at) + 1 - at);
    if (segment == "./" || segment == "../")
      throw std::invalid_argument{url + " has . or .. in its prefix; write the prefix out"};
    if (segment != "/")
      out.prefix += segment;
    at += segment.size();
  }
}

void read_s3_server(s3_settings& out) {
  const auto custom = variable_or("AWS_ENDPOINT_URL_S3", variable_or("AWS_ENDPOINT_URL"));
  out.server = service_endpoint("s3", "AWS_ENDPOINT_URL_S3", out.region);
  // A wildcard certificate covers only one label.
  const auto is_label =
      out.bucket.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789-") == std::string::npos;
  const auto style = in_lower_case(variable_or("QUORATE_S3_ADDRESSING", "auto"));
  if (style != "auto" && style != "virtual" && style != "path")
    throw std::invalid_argument{"QUORATE_S3_ADDRESSING is \"" + style +
                                "\"; it must be path or virtual, or auto"};
  out.bucket_in_host = style == "virtual" || (style == "auto" && custom.empty() && is_label);
  if (out.bucket_in_host)
    out.server.host = out.bucket + "." + out.server.host;
  out.tls = s3_tls_for(out.server);
}

std::map<std::string, std::string> read_encryption_fields() {
  const auto key = variable_or("QUORATE_S3_SSE_KMS_KEY_ID");
  const auto given = in_lower_case(variable_or("QUORATE_S3_SSE", key.empty() ? "" : "aws:kms"));
  const auto kind = given == "aes256" ? "AES256" : given;
  if (kind.empty())
    return {};
  if (kind != "AES256" && kind != "aws:kms" && kind != "aws:kms:dsse")
    throw std::invalid_argument{"QUORATE_S3_SSE is \"" + kind +
                                "\"; it must be AES256, aws:kms or aws:kms:dsse"};
  if (kind == "AES256" && !key.empty())
    throw std::invalid_argument{
        "QUORATE_S3_SSE_KMS_KEY_ID does not apply to AES256; set QUORATE_S3_SSE=aws:kms"};
  std::map<std::string, std::string> fields{{"x-amz-server-side-encryption", kind}};
  if (!key.empty())
    fields["x-amz-server-side-encryption-aws-kms-key-id"] = key;
  return fields;
}

std::size_t read_part_bytes(const std::string& host) {
  // Cloudflare R2 refuses parts of unequal size.
  const auto text =
      variable_or("QUORATE_S3_PART_SIZE", host.ends_with(".r2.cloudflarestorage.com") ? "16MiB" : "");
  if (text.empty())
    return 0;
  std::uint32_t number = 0;
  const auto unit =
      in_lower_case(without_padding(std::from_chars(text.c_str(), text.c_str() + text.size(), number).ptr));
  const std::map<std::string, int> shifts{{"", 0}, {"mi", 20}, {"mib", 20}, {"gi", 30}, {"gib", 30}};
  const auto bytes = shifts.contains(unit) ? std::size_t{number} << shifts.at(unit) : 0;
  if (bytes < std::size_t{5} << 20 || bytes > std::size_t{5} << 30)
    throw std::invalid_argument{"QUORATE_S3_PART_SIZE is \"" + text +
                                "\"; it must be a size from 5MiB to 5GiB, such as 64MiB"};
  return bytes;
}

}  // namespace

std::string web_identity::read_token() const {
  std::string token;
  for (const auto& line : http_client::read_settings_lines(token_file))
    token += line;
  if (token.empty())
    throw std::invalid_argument{token_file +
                                " is empty; AWS_WEB_IDENTITY_TOKEN_FILE must name a file with a token"};
  return token;
}

s3_keys read_s3_keys(const std::string& file, const std::string& profile, std::string* region) {
  auto values = read_profile(file, profile);
  s3_keys keys{values["aws_access_key_id"], values["aws_secret_access_key"], values["aws_session_token"]};
  if (keys.access_key.empty() || keys.secret_key.empty())
    throw std::invalid_argument{file + " lacks aws_access_key_id or aws_secret_access_key in the section [" +
                                profile + "]; add them, or set AWS_PROFILE"};
  if (region != nullptr)
    *region = values["region"];
  return keys;
}

std::shared_ptr<const http_client::client_tls> s3_tls_for(const http_client::address& server) {
  if (server.scheme != http_client::url_scheme::https)
    return nullptr;
  return std::make_shared<const http_client::client_tls>(
      http_client::credentials{.ca = variable_or("AWS_CA_BUNDLE")});
}

void check_s3_url(const std::string& url) {
  s3_settings ignored;
  read_bucket_and_prefix(url, ignored);
}

s3_settings read_s3_settings(const std::string& url) {
  s3_settings out;
  read_bucket_and_prefix(url, out);
  read_s3_credentials(out);
  out.region = region_or(out.region);
  read_s3_server(out);
  out.encryption_fields = read_encryption_fields();
  out.part_bytes = read_part_bytes(out.server.host);
  return out;
}

}  // namespace quorate::backups
