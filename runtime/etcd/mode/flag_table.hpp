// SPDX-License-Identifier: BSD-3-Clause
// The flags of etcd 3.4 to 3.6.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>

namespace quorate::etcd_mode {

struct flag {
  enum class treatment : std::uint8_t {
    used,
    ignored,  ///< it tunes a part that Quorate does not have, and does not concern security
    refused,  ///< unless it has its default, or the member has data, in which case etcd ignores it too
  };

  std::string_view name;  ///< a final * stands for any ending
  treatment handling;
  std::string_view fallback = {};  ///< the default
  std::string_view text = {};      ///< of a used flag, its meaning; of a refused one, the remedy

  /// Whether it may stand without a value.
  [[nodiscard]] bool is_switch() const { return fallback == "true" || fallback == "false"; }
};

[[nodiscard]] std::span<const flag> all_flags();
/// Null if there is none. A flag that has been experimental is found with and without that prefix.
[[nodiscard]] const flag* find_flag(std::string_view name);
[[nodiscard]] std::string help_page();

}  // namespace quorate::etcd_mode
