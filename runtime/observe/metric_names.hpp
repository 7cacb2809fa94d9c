// SPDX-License-Identifier: BSD-3-Clause
// All metrics of a node: docs/reference/metrics.md is made of this table.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>

namespace quorate {

enum class metric_kind : std::uint8_t { counter, gauge, histogram };

struct metric_name {
  std::string_view name;  ///< without what all begin with
  metric_kind kind;
  std::string_view labels;  ///< "page,code"; empty: none
  std::string_view help;
};

/// What all names begin with but those of the process, which are everybody's.
inline constexpr std::string_view metric_prefix = "quorate_";

[[nodiscard]] std::span<const metric_name> metric_names();
/// Null where there is none.
[[nodiscard]] const metric_name* find_metric(std::string_view name);
/// "quorate_has_majority", "process_open_fds".
[[nodiscard]] std::string full_name(std::string_view name);
/// The table as a page of Markdown.
[[nodiscard]] std::string metrics_text();

}  // namespace quorate
