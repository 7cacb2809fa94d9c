// SPDX-License-Identifier: BSD-3-Clause
// Gathers the calls or replies of a turn into as few messages as possible.
#pragma once

#include "actors/ids.hpp"

#include <cstddef>
#include <map>
#include <utility>
#include <vector>

namespace quorate {

/// Builds one `Message` (shard_calls or shard_replies) per recipient, with one entry per group.
/// Invariant: a message exceeds `bytes_max` only if it has a single item.
template <class Recipient, class Message>
class message_batches {
public:
  using entry_type = typename decltype(Message::list)::value_type;
  using batch_list = std::vector<std::pair<Recipient, Message>>;

  /// A longer message would hold up its recipient's event loop for milliseconds.
  static constexpr std::size_t bytes_max = 256 * 1024;

  /// The entry to which the caller adds an item of this size. It is valid until the next call.
  [[nodiscard]] entry_type& entry(const Recipient& to, group_id group, std::size_t bytes = 0) {
    bytes += item_bytes;
    const auto [found, added] = open_.try_emplace(to);
    auto& open = found->second;
    if (added || open.bytes + bytes > bytes_max) {
      open = {messages_.size(), 0, {}};
      messages_.emplace_back(to, Message{});
    }
    open.bytes += bytes;
    auto& list = messages_[open.message].second.list;
    if (!list.empty() && list.back().group == group)
      return list.back();
    const auto [place, fresh] = open.entries.try_emplace(group, list.size());
    if (fresh)
      list.emplace_back().group = group;
    return list[place->second];
  }

  [[nodiscard]] bool empty() const { return messages_.empty(); }
  [[nodiscard]] batch_list take() {
    open_.clear();
    return std::exchange(messages_, {});
  }

private:
  static constexpr std::size_t item_bytes = 32;

  /// A recipient's newest message.
  struct open_message {
    std::size_t message = 0;  ///< index in `messages_`
    std::size_t bytes = 0;
    std::map<group_id, std::size_t> entries;
  };

  std::map<Recipient, open_message> open_;
  batch_list messages_;
};

}  // namespace quorate
