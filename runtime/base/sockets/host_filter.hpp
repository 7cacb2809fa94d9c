// SPDX-License-Identifier: BSD-3-Clause
// The host names under which a port without TLS and users may be called.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace quorate {

/// Defeats DNS rebinding: a site can point its own name at a private address, and its pages then count as the server's own. Such a
/// request still has the site's name in its Host header.
struct host_filter {
  /// In lower case. "*" stands for all names, and "*.example.com" for those that end so.
  std::vector<std::string> names = {"*"};
  /// Also allows names that no public DNS serves: those without a dot, and those under svc, local and internal.
  bool allows_private_names = false;

  /// `header` is "host" or "host:port". IP addresses, localhost and a missing header always pass.
  [[nodiscard]] bool allows(std::string_view header) const;
};

}  // namespace quorate
