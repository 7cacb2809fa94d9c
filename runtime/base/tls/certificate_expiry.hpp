// SPDX-License-Identifier: BSD-3-Clause
// When the certificates that a process depends on expire, and how that is reported.
#pragma once

#include <chrono>
#include <cstdint>
#include <ctime>
#include <string>
#include <string_view>

namespace quorate {

enum class certificate_role : std::uint8_t { own, intermediate, ca, users_ca };

struct certificate_expiry {
  static constexpr std::chrono::days warned_before{30};

  certificate_role role = certificate_role::own;
  std::string name;      ///< the subject's common name
  std::time_t ends = 0;  ///< the first second in which it is rejected

  /// Whether warnings have begun by `now`.
  [[nodiscard]] bool needs_warning(std::time_t now) const;
  /// Whether it has expired and the node cannot serve without it. An expired user CA locks out only its own users.
  [[nodiscard]] bool disables_node(std::time_t now) const;
  /// The value of the metric's label `certificate`.
  [[nodiscard]] std::string_view label() const;
  /// Returns a message with the certificate, the time left at `now`, and the remedy.
  [[nodiscard]] std::string warning(std::time_t now) const;
};

}  // namespace quorate
