// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/base/sockets/url.hpp"

#include <uriparser/Uri.h>

#include <algorithm>
#include <cctype>
#include <memory>
#include <ranges>

namespace quorate {

std::optional<url_parts> split_url(std::string_view text) {
  const auto slashes = text.find("//");
  if (slashes == std::string_view::npos ||
      !std::ranges::all_of(text, [](char c) { return c > ' ' && c <= '~'; }))
    return std::nullopt;
  const auto server = text.substr(0, text.find_first_of("/?#", slashes + 2));
  UriUriA url{};
  if (uriParseSingleUriExA(&url, server.data(), server.data() + server.size(), nullptr) != URI_SUCCESS)
    return std::nullopt;
  const std::unique_ptr<UriUriA, decltype(&uriFreeUriMembersA)> owner{&url, &uriFreeUriMembersA};
  if (url.hostText.first == nullptr)
    return std::nullopt;
  const auto text_of = [](const UriTextRangeA& part) { return std::string{part.first, part.afterLast}; };
  url_parts parts;
  parts.scheme = text_of(url.scheme);
  for (auto& letter : parts.scheme)
    letter = static_cast<char>(std::tolower(letter));
  parts.has_credentials = url.userInfo.first != nullptr;
  parts.host = text_of(url.hostText);
  if (url.portText.first != nullptr)
    parts.port = text_of(url.portText);
  parts.target = text.substr(server.size());
  return parts;
}

std::string percent_encoded(std::string_view bytes) {
  std::string text(bytes.size() * 3, '\0');
  auto* end = text.data();
  // The library stops at a zero byte, which a key may contain.
  for (const auto piece : std::views::split(bytes, '\0')) {
    if (piece.begin() != bytes.begin())
      end = std::ranges::copy(std::string_view{"%00"}, end).out;
    end = uriEscapeExA(piece.data(), piece.data() + piece.size(), end, URI_FALSE, URI_FALSE);
  }
  text.resize(static_cast<std::size_t>(end - text.data()));
  return text;
}

std::optional<std::string> percent_decoded(std::string_view text, bool form) {
  std::string bytes{text};
  const auto* end = uriUnescapeInPlaceExA(bytes.data(), form ? URI_TRUE : URI_FALSE, URI_BR_DONT_TOUCH);
  bytes.resize(static_cast<std::size_t>(end - bytes.data()));
  // The library keeps a malformed escape, and stops at a zero byte.
  const auto escapes = static_cast<std::size_t>(std::ranges::count(text, '%'));
  if (bytes.size() + 2 * escapes != text.size() || text.contains('\0'))
    return std::nullopt;
  return bytes;
}

}  // namespace quorate
