// SPDX-License-Identifier: BSD-3-Clause
// The first release's way to run a state machine on a store without a replica.
#pragma once

#include "runtime/state/machine_view.hpp"

namespace quorate {

/// Buffers a state machine's writes until `commit`. New code uses batch_state.
class direct_state : public machine_state {
public:
  explicit direct_state(store& target) : target_(target), pending_(&target) {}

  [[nodiscard]] std::optional<std::string> get(std::string_view key) const override {
    return pending_.get(key);
  }
  void scan(std::string_view from, std::string_view to,
            const std::function<bool(std::string_view, std::string_view)>& pair) const override {
    pending_.scan(from, to, pair);
  }
  [[nodiscard]] std::optional<std::pair<std::string, std::string>>
  last(std::string_view from, std::string_view upto) const override {
    return pending_.last(from, upto);
  }
  void put(std::string key, std::string value) override { pending_.put(std::move(key), std::move(value)); }
  void erase(std::string key) override { pending_.erase(std::move(key)); }
  void erase_range(std::string from, std::string to) override {
    pending_.erase_range(std::move(from), std::move(to));
  }

  /// Writes the buffered changes to the store as batch `index`.
  [[nodiscard]] status commit(log_index index) {
    store_batch changes;
    pending_.keep(changes);
    pending_.undo();
    return target_.write(changes, index);
  }

private:
  store& target_;
  batch_state pending_;
};

}  // namespace quorate
