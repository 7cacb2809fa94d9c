// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/ports/http/foreign_page.hpp"

#include <cctype>

namespace quorate {

bool is_origin_of(std::string_view origin, std::string_view host) {
  const auto lowered = [](std::string_view text) {
    std::string out{text};
    for (auto& c : out)
      c = static_cast<char>(std::tolower(static_cast<unsigned char>(c)));
    return out;
  };
  const auto page = lowered(origin);
  // The port's own scheme says nothing, because a proxy may have ended TLS.
  const auto is_secure = page.starts_with("https://");
  const std::string scheme = is_secure ? "https://" : "http://";
  const std::string_view default_port = is_secure ? ":443" : ":80";
  const auto without_default_port = [&](std::string text) {
    if (text.ends_with(default_port))
      text.resize(text.size() - default_port.size());
    return text;
  };
  return !host.empty() && without_default_port(page) == without_default_port(scheme + lowered(host));
}

bool is_from_foreign_page(const request_fields& fields) {
  if (fields.fetch_site == "cross-site" || fields.fetch_site == "same-site")
    return true;
  // Browsers send Sec-Fetch-Site only to HTTPS and loopback addresses, but Origin with every write.
  if (fields.fetch_site == "same-origin" || fields.fetch_site == "none" || fields.origin.empty())
    return false;
  // A proxy may have rewritten Host. A foreign page cannot send these two headers, because its preflight fails.
  const auto first_proxy = fields.forwarded_host.substr(0, fields.forwarded_host.find_first_of(", "));
  return !fields.wants_built_in && !is_origin_of(fields.origin, first_proxy) &&
         !is_origin_of(fields.origin, fields.host);
}

}  // namespace quorate
