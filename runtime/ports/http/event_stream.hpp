// SPDX-License-Identifier: BSD-3-Clause
// One client's event stream.
#pragma once

#include "runtime/ports/http/http_page.hpp"

#include <chrono>
#include <deque>
#include <functional>
#include <optional>

namespace quorate {

/// Rows on their way to one client as server-sent events (https://html.spec.whatwg.org/multipage/server-sent-events.html), made
/// into text as the client takes them. What it has taken it may be sent again of: so it never holds more than its credits, or
/// one row. Lives on the gateway's thread.
class event_stream {
public:
  using clock = std::chrono::steady_clock;
  static constexpr std::size_t credits_max = 64 * 1024;   ///< bytes of rows that wait here
  static constexpr std::chrono::seconds silence_max{15};  ///< then a comment keeps the connection open
  /// A position that has advanced without an event is sent after this much silence, or at once if compaction has passed the last one.
  static constexpr std::chrono::milliseconds position_interval{250};

  /// `credit` tells the feed, also that nothing more is wanted.
  event_stream(token id, const http_page& page, stream_wish wish, std::function<void(feed_credit)> credit)
      : id_(id), page_(page), wish_(std::move(wish)), credit_(std::move(credit)), said_(clock::now()) {}
  ~event_stream() { credit_({id_, 0, true}); }
  event_stream(const event_stream&) = delete;
  event_stream& operator=(const event_stream&) = delete;

  void add(feed_part part);
  /// Whether it has been silent for too long: then the next piece is its position, or a comment.
  [[nodiscard]] bool silent(clock::time_point now) const;
  /// The connection is about to be closed, so the position is due at once.
  void flush_position() { position_urgent_ = true; }
  /// See http_answer::pieces. Nothing is appended where nothing has happened.
  [[nodiscard]] bool next(std::string& out);

private:
  /// Fixes where the stream begins, and ends it if that is compacted.
  void begin(const event_window& window);
  /// Appends the events of the waiting rows, up to one piece.
  void render(std::string& out);
  [[nodiscard]] bool position_unsent() const {
    return !wish_.seen.empty() && wish_.seen != wish_.progress.sent_id;
  }

  token id_;
  const http_page& page_;
  stream_wish wish_;
  std::function<void(feed_credit)> credit_;
  std::deque<feed_row> rows_;
  std::size_t taken_ = 0;  ///< bytes, since the last credit
  std::optional<std::pair<errc, payload>> end_;
  clock::time_point said_;
  bool begun_ = false;
  std::uint64_t first_retained_ = 0;
  bool position_urgent_ = false;
};

/// Appends one event: its id, and its data, of which each line becomes one of the event's.
void append_event(std::string& out, std::string_view id, std::string_view data);

}  // namespace quorate
