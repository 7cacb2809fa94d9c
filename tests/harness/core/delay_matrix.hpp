// SPDX-License-Identifier: BSD-3-Clause
// The distances between the nodes of a simulated wide-area cluster.
#pragma once

#include "actors/ids.hpp"
#include "actors/prng.hpp"

#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace quorate::testing {

/// The one-way delay between each ordered pair of sites. It need not be symmetric, and a detour may be
/// shorter than the direct link. Node i is at site (i - 1) mod `sites()`. An empty matrix has no delays.
class delay_matrix {
public:
  delay_matrix() = default;
  /// Sites without any delay between them.
  explicit delay_matrix(std::size_t sites) : sites_(sites), delays_(sites * sites) {}

  /// A symmetric matrix from round trips in milliseconds, in the order 1-2, 1-3, ..., 2-3, ...
  [[nodiscard]] static delay_matrix of_round_trips(const std::vector<int>& milliseconds);
  /// "equal" (60/60/60 ms), "far" (2/80/80), "unequal" (20/70/90) or "five" (five continents).
  [[nodiscard]] static delay_matrix named(std::string_view name);
  /// Round trips of up to `longest`. With `skewed`, the two directions of a link differ.
  [[nodiscard]] static delay_matrix random(std::size_t sites, duration longest, bool skewed, prng& random);
  /// Reads what `text` writes; nothing if it is malformed.
  [[nodiscard]] static std::optional<delay_matrix> parse(std::string_view text);

  [[nodiscard]] std::size_t sites() const { return sites_; }
  [[nodiscard]] duration one_way(node_id from, node_id to) const {
    return sites_ == 0 ? duration{} : delays_[index(from, to)];
  }
  void set(node_id from, node_id to, duration delay) { delays_[index(from, to)] = delay; }
  [[nodiscard]] duration round_trip(node_id a, node_id b) const { return one_way(a, b) + one_way(b, a); }
  /// The round trip from a site to its nearest majority of all sites: the lower bound of its latency.
  [[nodiscard]] duration quorum_round_trip(node_id site) const;
  [[nodiscard]] duration longest_round_trip() const;
  /// The delays in microseconds, row by row and separated by commas; "none" if it is empty.
  [[nodiscard]] std::string text() const;

private:
  [[nodiscard]] std::size_t index(node_id from, node_id to) const {
    return (from.value - 1) % sites_ * sites_ + (to.value - 1) % sites_;
  }

  std::size_t sites_ = 0;
  std::vector<duration> delays_;
};

}  // namespace quorate::testing
