// SPDX-License-Identifier: BSD-3-Clause
// Remembers which of a node's event streams belong to keyspaces.
#pragma once

#include "runtime/messages/feed_messages.hpp"

#include <mutex>
#include <set>

namespace quorate {

/// A credit names only its stream, but must go to the router or to group 0's feed. Thread-safe.
class keyspace_streams {
public:
  void add(token stream) {
    const std::lock_guard lock{mutex_};
    open_.insert(stream);
  }
  /// Returns whether the credit is for the router. One that stops its stream is the last.
  [[nodiscard]] bool takes(const feed_credit& credit) {
    const std::lock_guard lock{mutex_};
    return credit.stop ? open_.erase(credit.id) > 0 : open_.contains(credit.id);
  }
  /// Forgets the streams that end with one of these parts.
  void note_ends(const std::vector<feed_part>& parts) {
    for (const auto& part : parts)
      if (part.code != errc::ok) {
        const std::lock_guard lock{mutex_};
        open_.erase(part.id);
      }
  }

private:
  std::mutex mutex_;
  std::set<token> open_;
};

}  // namespace quorate
