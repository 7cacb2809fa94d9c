// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/base/http_client/settings.hpp"

#include "runtime/base/sockets/revocation_list.hpp"
#include "runtime/encoding/base64.hpp"
#include "runtime/encoding/user_text.hpp"

#include <strings.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <optional>
#include <stdexcept>
#include <string_view>
#include <vector>

namespace quorate::http_client {

namespace {

constexpr std::size_t settings_bytes_max = std::size_t{1} << 20;

std::string environment(const char* name) {
  const auto* value = std::getenv(name);
  return value == nullptr ? "" : value;
}

/// A variable that was set from an unset one must not fall back to another credential or cluster.
std::string nonempty_variable(const char* name) {
  const auto* value = std::getenv(name);
  if (value != nullptr && *value == '\0')
    throw std::invalid_argument{std::string{name} + " is set, but empty; give it a value, or unset it"};
  return environment(name);
}

std::string_view trimmed(std::string_view text) {
  text.remove_prefix(std::min(text.find_first_not_of(" \t"), text.size()));
  return text.substr(0, text.find_last_not_of(" \t") + 1);
}

bool remove_word(std::string_view& text, std::string_view word) {
  if (text.size() < word.size() || ::strncasecmp(text.data(), word.data(), word.size()) != 0)
    return false;
  text = trimmed(text.substr(word.size()));
  return true;
}

bool path_exists(const std::string& path) {
  return ::access(path.c_str(), F_OK) == 0;
}

std::string folder_of(const std::string& path) {
  return path.substr(0, path.rfind('/') + 1);
}

/// Removes quotes or a trailing comment. Returns nothing if a quote is not closed.
std::optional<std::string> unquoted(std::string_view text) {
  if (!text.starts_with('"') && !text.starts_with('\''))
    return std::string{trimmed(text.substr(0, std::min(text.find(" #"), text.find("\t#"))))};
  std::string out;
  for (std::size_t at = 1; at < text.size(); ++at) {
    if (text[at] == text.front())
      return out;
    if (text[at] == '\\' && text.front() == '"' && at + 1 < text.size()) {
      const auto known = std::string_view{"tnrv"}.find(text[++at]);
      out += known == std::string_view::npos ? text[at] : "\t\n\r\v"[known];
    } else {
      out += text[at];
    }
  }
  return std::nullopt;
}

std::string checked_token(std::string_view token, const std::string& source) {
  if (token.empty() || !std::ranges::all_of(token, [](char c) { return c > ' ' && c < 0x7F; }))
    throw std::invalid_argument{source + " has no token: expected one word, such as qt_..."};
  return std::string{token};
}

std::string readable(const std::string& path, const std::string& source) {
  if (::access(path.c_str(), R_OK) == 0)
    return path;
  const std::string cause = std::strerror(errno);
  throw std::invalid_argument{source + ": " + path + " cannot be read: " + cause};
}

std::string located(const std::string& path, const std::string& config, const std::string& source) {
  if (path.starts_with("~/"))
    return readable(environment("HOME") + path.substr(1), source);
  const auto beside = folder_of(config) + path;
  return readable(!path.starts_with('/') && !path_exists(path) && path_exists(beside) ? beside : path,
                  source);
}

}  // namespace

std::vector<std::string> read_settings_lines(const std::string& file) {
  std::string bytes(settings_bytes_max + 1, '\0');
  auto* in = std::fopen(file.c_str(), "rbe");
  auto error = errno;
  if (in != nullptr) {
    bytes.resize(std::fread(bytes.data(), 1, bytes.size(), in));
    error = std::ferror(in) != 0 ? errno : 0;
    static_cast<void>(std::fclose(in));
  }
  if (error != 0)
    throw std::invalid_argument{file + " cannot be read: " + std::strerror(error)};
  if (bytes.size() > settings_bytes_max)
    throw std::invalid_argument{file + " is larger than 1 MiB, so it is not a credentials file"};
  const auto read = encoding::user_text(bytes);
  if (!read)
    throw std::invalid_argument{file + " " + read.error()};
  const auto text = *read;
  std::vector<std::string> lines;
  for (std::size_t at = 0; at < text.size();) {
    const auto end = std::min(text.find_first_of("\r\n", at), text.size());
    lines.emplace_back(trimmed(text.substr(at, end - at)));
    at = end + (text.compare(end, 2, "\r\n") == 0 ? 2 : 1);
  }
  return lines;
}

std::string credentials::authorization() const {
  if (!token.empty())
    return "Bearer " + token;
  return user.empty() ? "" : "Basic " + encoding::to_base64(user);
}

credentials read_curl_config(const std::string& file) {
  credentials out;
  std::size_t number = 0;
  for (const std::string_view line : read_settings_lines(file)) {
    const auto source = file + ", line " + std::to_string(++number);
    if (line.starts_with("-----BEGIN"))
      throw std::invalid_argument{file + " is a PEM file, not a curl config file such as certs/curl.conf"};
    const auto split = std::min(line.find_first_of(" \t=:"), line.size());
    const auto name = line.substr(0, split).substr(line.starts_with("--") ? 2 : 0);
    auto rest = trimmed(line.substr(split));
    if (rest.starts_with('=') || rest.starts_with(':'))
      rest = trimmed(rest.substr(1));
    const auto value = [&] {
      auto text = unquoted(rest);
      if (!text || text->empty())
        throw std::invalid_argument{source + ": " + std::string{name} +
                                    (text ? " has no value" : " lacks its closing quote")};
      return *std::move(text);
    };
    if (name == "cacert") {
      out.ca = located(value(), file, source);
    } else if (name == "cert" || name == "-E") {
      out.certificate = located(value(), file, source);
    } else if (name == "key") {
      out.key = located(value(), file, source);
    } else if (name == "crlfile") {
      out.crl = located(value(), file, source);
    } else if (name == "user" || name == "-u") {
      out.user = value();
      if (!out.user.contains(':'))
        throw std::invalid_argument{source + ": credentials must have the form user:password"};
    } else if (name == "oauth2-bearer") {
      out.token = checked_token(value(), source);
    } else if (name == "header" || name == "-H") {
      const auto header = value();
      if (std::string_view text = header; remove_word(text, "Authorization:") && remove_word(text, "Bearer "))
        out.token = checked_token(text, source);
    }
  }
  out.crl = revocation_list_for(out.ca, out.crl);
  return out;
}

std::string read_token_file(const std::string& file) {
  for (const auto& line : read_settings_lines(file)) {
    if (line.empty() || line.starts_with('#'))
      continue;
    const auto value = unquoted(line).value_or("");
    std::string_view token = value;
    remove_word(token, "Bearer ");
    return checked_token(token, file);
  }
  return checked_token("", file);
}

credentials read_identity(const std::string& identity) {
  const auto source = "the identity " + identity;
  auto stem = identity;
  // Shell completion adds the extension.
  for (const std::string_view extension : {".pem", ".key", ".token", "."})
    if (stem.ends_with(extension) && !path_exists(stem + ".pem") && !path_exists(stem + ".token"))
      stem.resize(stem.size() - extension.size());
  credentials out;
  if (!path_exists(stem + ".pem") && path_exists(stem + ".token")) {
    out.token_file = stem + ".token";
    out.token = read_token_file(out.token_file);
  } else {
    out.certificate = readable(stem + ".pem", source);
    out.key = readable(stem + ".key", source);
  }
  out.ca = readable(folder_of(stem) + "ca.pem", source);
  out.crl = revocation_list_for(out.ca, {});
  return out;
}

std::string chosen_endpoints(const choices& chosen, const std::string& fallback) {
  const auto list = chosen.endpoints.empty() ? nonempty_variable("QUORATE_ENDPOINTS") : chosen.endpoints;
  return list.empty() ? fallback : list;
}

credentials chosen_credentials(const choices& chosen) {
  auto config = chosen.curl_config;
  auto identity = chosen.identity;
  auto token_file = chosen.token_file;
  if (config.empty() && identity.empty())
    identity = nonempty_variable("QUORATE_IDENTITY");
  // The shell's other variables must not turn a program with an identity into another user.
  if (identity.empty() && config.empty())
    config = nonempty_variable("QUORATE_CURL_CONF");
  if (identity.empty() && token_file.empty())
    token_file = nonempty_variable("QUORATE_TOKEN_FILE");
  // The container image sets it for its own node.
  if (const auto own = environment("QUORATE_DEFAULT_IDENTITY");
      identity.empty() && config.empty() && token_file.empty() && chosen.endpoints.empty() &&
      environment("QUORATE_ENDPOINTS").empty() && !own.empty() && path_exists(own + ".pem"))
    identity = own;
  auto out = !identity.empty() ? read_identity(identity)
             : !config.empty() ? read_curl_config(config)
                               : credentials{};
  if (!token_file.empty()) {
    out.token = read_token_file(token_file);
    out.token_file = token_file;
    // A node rejects two identities. Only a certificate that an option names outranks a token from the environment.
    if (!chosen.token_file.empty() || (chosen.curl_config.empty() && chosen.identity.empty())) {
      out.certificate.clear();
      out.key.clear();
    }
  }
  return out;
}

}  // namespace quorate::http_client
