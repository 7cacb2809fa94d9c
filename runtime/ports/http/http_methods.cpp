// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/ports/http/http_methods.hpp"

#include <algorithm>
#include <array>

namespace quorate {

namespace {

/// By number.
constexpr std::array<std::string_view, 9> names{"GET",    "HEAD",    "POST",    "PUT",  "PATCH",
                                                "DELETE", "OPTIONS", "CONNECT", "TRACE"};
static_assert(static_cast<std::size_t>(http_method::trace) + 1 == names.size());

}  // namespace

std::optional<http_method> method_named(std::string_view text) {
  const auto found = std::ranges::find(names, text);
  if (found == names.end())
    return std::nullopt;
  return static_cast<http_method>(found - names.begin());
}

std::string_view to_string(http_method method) {
  return names[static_cast<std::size_t>(method)];
}

std::string text(method_set methods) {
  std::string out;
  for (std::size_t i = 0; i < names.size(); ++i)
    if (methods.has(static_cast<http_method>(i)))
      out.append(out.empty() ? "" : ", ").append(names[i]);
  return out;
}

}  // namespace quorate
