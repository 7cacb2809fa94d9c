// SPDX-License-Identifier: BSD-3-Clause
// Divides a limited resource among users, so that no single user can take all of it.
#pragma once

#include "actors/ensure.hpp"

#include <algorithm>
#include <cstddef>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

namespace quorate {

/// Counts what each user holds of a resource, such as connections, watchers or bytes. The last eighth of the
/// capacity is a reserve for users who hold little: at most an eighth of that reserve. The empty user name
/// stands for a store without access control, and is limited only by the capacity. Not thread-safe.
/// Invariant: used() is the sum of all tickets, and `take` never raises it above the capacity.
class fair_share {
  struct ledger {
    std::size_t used = 0;
    std::map<std::string, std::size_t, std::less<>> by_user;  ///< without zeros
  };

public:
  /// Returns its amount when it is destroyed. It may outlive the `fair_share`.
  class ticket {
  public:
    ticket() = default;
    ticket(ticket&& other) noexcept { *this = std::move(other); }
    ticket& operator=(ticket&& other) noexcept {
      std::swap(ledger_, other.ledger_);
      std::swap(entry_, other.entry_);
      std::swap(amount_, other.amount_);
      return *this;
    }
    ~ticket() {
      if (!ledger_)
        return;
      QUORATE_ENSURE(entry_->second >= amount_ && ledger_->used >= amount_, "a share was returned twice");
      ledger_->used -= amount_;
      entry_->second -= amount_;
      if (entry_->second == 0)
        ledger_->by_user.erase(entry_);
    }

    [[nodiscard]] std::size_t amount() const { return amount_; }

  private:
    friend class fair_share;

    std::shared_ptr<ledger> ledger_;
    decltype(ledger::by_user)::iterator entry_{};
    std::size_t amount_ = 0;
  };

  explicit fair_share(std::size_t capacity) : capacity_(capacity) {}

  /// Whether `user` may take `amount` more.
  [[nodiscard]] bool has_room(std::string_view user, std::size_t amount = 1) const {
    if (amount > capacity_ || ledger_->used > capacity_ - amount)
      return false;
    const auto reserve = capacity_ / 8;
    return user.empty() || ledger_->used + amount <= capacity_ - reserve ||
           held_by(user) + amount <= std::max<std::size_t>(reserve / 8, 1);
  }

  /// Returns nothing unless `has_room`.
  [[nodiscard]] std::optional<ticket> take(std::string_view user, std::size_t amount = 1) {
    if (!has_room(user, amount))
      return std::nullopt;
    return add(user, amount);
  }

  /// Counts an amount that is already in use and cannot be refused.
  [[nodiscard]] ticket add(std::string_view user, std::size_t amount = 1) {
    ticket out;
    if (amount == 0)
      return out;
    auto entry = ledger_->by_user.find(user);
    if (entry == ledger_->by_user.end())
      entry = ledger_->by_user.emplace(user, 0).first;
    entry->second += amount;
    ledger_->used += amount;
    out.ledger_ = ledger_;
    out.entry_ = entry;
    out.amount_ = amount;
    return out;
  }

  [[nodiscard]] std::size_t held_by(std::string_view user) const {
    const auto entry = ledger_->by_user.find(user);
    return entry == ledger_->by_user.end() ? 0 : entry->second;
  }
  [[nodiscard]] std::size_t used() const { return ledger_->used; }
  [[nodiscard]] std::size_t capacity() const { return capacity_; }

private:
  std::size_t capacity_;
  std::shared_ptr<ledger> ledger_ = std::make_shared<ledger>();
};

}  // namespace quorate
