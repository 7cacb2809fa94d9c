// SPDX-License-Identifier: BSD-3-Clause
// A cluster's tokens, with the indexes that keep a login independent of their number.
#pragma once

#include "runtime/access/access.pb.h"
#include "runtime/access/persistent_map.hpp"

#include <cstdint>
#include <string>
#include <string_view>
#include <tuple>
#include <variant>
#include <vector>

namespace quorate {

enum class token_kind : std::uint8_t { api, login };

/// Copying takes constant time. Every other operation takes O(log n), plus the size of its result.
/// Invariant: each index holds exactly the tokens of `by_number_`.
class token_table {
public:
  using numbers = std::vector<std::uint64_t>;

  [[nodiscard]] std::size_t size() const { return by_number_.size(); }
  /// Returns null if there is no such token.
  [[nodiscard]] const access::Token* find(std::uint64_t number) const { return by_number_.find(number); }
  [[nodiscard]] const persistent_map<std::uint64_t, access::Token>& all() const { return by_number_; }

  /// Adds a token, or replaces the one with this number.
  void set(std::uint64_t number, access::Token token);
  void erase(std::uint64_t number);

  [[nodiscard]] std::size_t count(std::string_view user, token_kind kind) const;
  /// The first `most` such tokens that expire at `latest_ms` or before, ordered by expiry and then by number.
  [[nodiscard]] numbers first_to_expire(std::string_view user, token_kind kind, std::size_t most,
                                        std::uint64_t latest_ms = UINT64_MAX) const;
  /// How many tokens of the same user and kind expire before this one. \pre it exists
  [[nodiscard]] std::size_t expiring_before(std::uint64_t number) const;
  /// All tokens that expire at `latest_ms` or before.
  [[nodiscard]] numbers expired_at(std::uint64_t latest_ms) const;
  /// The user with the most logins, and of several the first by name. Empty if there is no login.
  [[nodiscard]] std::string busiest_user() const;

private:
  template <class Name>
  using owner_key = std::tuple<Name, token_kind, std::uint64_t, std::uint64_t>;  ///< then expiry and number
  using owner_probe = owner_key<std::string_view>;

  /// Updates `by_logins_` after the user's logins have changed from `before`.
  void recount_logins(const std::string& user, std::size_t before);

  persistent_map<std::uint64_t, access::Token> by_number_;
  persistent_map<owner_key<std::string>, std::monostate> by_owner_;
  persistent_map<std::pair<std::uint64_t, std::uint64_t>, std::monostate> by_expiry_;
  /// Keyed by SIZE_MAX minus the number of logins, so that the busiest user comes first.
  persistent_map<std::pair<std::size_t, std::string>, std::monostate> by_logins_;
};

}  // namespace quorate
