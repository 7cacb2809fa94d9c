// SPDX-License-Identifier: BSD-3-Clause
// Lets an event stream turn a large row into text piece by piece.
#pragma once

#include "runtime/messages/feed_messages.hpp"

#include <functional>
#include <string>

namespace quorate {

/// The state that http_page::events keeps between calls. The function stops when `must_pause` says so and sets `row_unfinished`;
/// it is called with the same row again once the client has taken the text. A stalled client thus holds one piece of its own.
struct stream_progress {
  /// Slightly under 16 KiB, so that a piece with its chunk header fits into one TLS record.
  static constexpr std::size_t piece_bytes = 16 * 1024 - 64;

  bool row_unfinished = false;
  std::size_t next_item = 0;      ///< of the unfinished row
  bool event_open = false;        ///< an event has been begun and not ended
  bool event_split = false;       ///< parts of an event have been sent without its ID
  std::string sent_id = {};       ///< the last event ID that was written
  payload shared = {};            ///< text that follows the output, shared with other streams
  std::string after_shared = {};  ///< text that follows `shared`

  [[nodiscard]] bool must_pause(const std::string& out) const {
    return !shared.empty() || out.size() >= piece_bytes;
  }
  /// The string to which further text is appended.
  [[nodiscard]] std::string& tail(std::string& out) { return shared.empty() ? out : after_shared; }

  /// Appends the text that `render` produces for `item`, a part of `row`. The text of a large item is rendered once for all
  /// streams of this thread. `render` must depend on nothing but `item`'s position and size. \pre `shared` is empty
  void append(std::string& out, const feed_row& row, std::string_view item,
              const std::function<void(std::string&)>& render);
  /// Moves shared text, and what follows it, to `out`, up to the size of a piece.
  void drain(std::string& out);
};

}  // namespace quorate
