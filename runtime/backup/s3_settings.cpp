// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/backup/s3_settings.hpp"

#include <algorithm>
#include <cctype>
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
      auto name = without_padding(line.substr(0, equals));
      std::ranges::transform(name, name.begin(), [](unsigned char c) { return std::tolower(c); });
      const auto value = line.substr(equals + 1);
      values[name] = without_padding(value.substr(0, std::min(value.find(" #"), value.find(" ;"))));
    }
  }
  return values;
}

void read_s3_credentials(s3_settings& out) {
  out.access_key = variable_or("AWS_ACCESS_KEY_ID");
  out.secret_key = variable_or("AWS_SECRET_ACCESS_KEY");
  out.session_token = variable_or("AWS_SESSION_TOKEN");
  if (out.access_key.empty() != out.secret_key.empty())
    throw std::invalid_argument{"only one of AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY is set; set both"};
  if (!out.access_key.empty())
    return;
  const auto usual = variable_or("HOME") + "/.aws/credentials";
  const auto file = variable_or("AWS_SHARED_CREDENTIALS_FILE", usual);
  if (std::error_code ignored; file == usual && !std::filesystem::exists(file, ignored))
    throw std::invalid_argument{
        "there are no credentials for s3://" + out.bucket +
        ": set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or AWS_SHARED_CREDENTIALS_FILE"};
  const auto profile = variable_or("AWS_PROFILE", "default");
  auto values = read_profile(file, profile);
  out.access_key = values["aws_access_key_id"];
  out.secret_key = values["aws_secret_access_key"];
  out.session_token = values["aws_session_token"];
  out.region = values["region"];
  if (out.access_key.empty() || out.secret_key.empty())
    throw std::invalid_argument{file + " lacks aws_access_key_id or aws_secret_access_key in the section [" +
                                profile + "]; add them, or set AWS_PROFILE"};
}

void read_bucket_and_prefix(const std::string& url, s3_settings& out) {
  const auto rest = url.substr(std::string_view{"s3://"}.size()) + "/";
  out.bucket = rest.substr(0, rest.find('/'));
  const auto is_allowed = [](unsigned char c) {
    return std::isalnum(c) != 0 || c == '-' || c == '.' || c == '_';
  };
  // The URL is not repeated, since it may contain a secret.
  if (out.bucket.empty() || !std::ranges::all_of(out.bucket, is_allowed) ||
      rest.find('?') != std::string::npos)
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
  const auto amazon = "s3." + out.region + ".amazonaws.com" + (out.region.starts_with("cn-") ? ".cn" : "");
  const auto& endpoint = custom.empty() ? amazon : custom;
  try {
    out.server = http_client::parse_address(endpoint.find("://") == std::string::npos ? "https://" + endpoint
                                                                                      : endpoint);
  } catch (const std::invalid_argument& e) {
    throw std::invalid_argument{std::string{custom.empty() ? "AWS_REGION: " : "AWS_ENDPOINT_URL: "} +
                                e.what()};
  }
  // A wildcard certificate covers only one label.
  const auto is_label =
      out.bucket.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789-") == std::string::npos;
  const auto style = variable_or("QUORATE_S3_ADDRESSING", custom.empty() && is_label ? "virtual" : "path");
  if (style != "virtual" && style != "path")
    throw std::invalid_argument{"QUORATE_S3_ADDRESSING is \"" + style + "\"; it must be path or virtual"};
  out.bucket_in_host = style == "virtual";
  if (out.bucket_in_host)
    out.server.host = out.bucket + "." + out.server.host;
  if (out.server.scheme == http_client::url_scheme::https)
    out.tls = std::make_shared<const http_client::client_tls>(
        http_client::credentials{.ca = variable_or("AWS_CA_BUNDLE")});
}

}  // namespace

s3_settings read_s3_settings(const std::string& url) {
  s3_settings out;
  read_bucket_and_prefix(url, out);
  read_s3_credentials(out);
  out.region = variable_or("AWS_REGION",
                           variable_or("AWS_DEFAULT_REGION", out.region.empty() ? "us-east-1" : out.region));
  read_s3_server(out);
  return out;
}

}  // namespace quorate::backups
