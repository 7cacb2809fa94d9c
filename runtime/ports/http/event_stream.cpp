// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/ports/http/event_stream.hpp"

#include <charconv>
#include <utility>

namespace quorate {

void append_event(std::string& out, std::string_view id, std::string_view data) {
  // An empty one would make a browser forget the last, and begin from the start.
  if (!id.empty())
    out.append("id: ").append(id).append("\n");
  out += "data: ";
  for (const auto c : data)
    if (c == '\n')
      out += "\ndata: ";
    else if (c != '\r')  // it would end a line, too
      out += c;
  out += "\n\n";
}

void event_stream::add(feed_part part) {
  if (end_)
    return;
  wish_.passing = wish_.passing || part.begins_before;
  if (part.window) {
    if (!begun_)
      begin(*part.window);
    first_retained_ = part.window->first;
  }
  begun_ = true;
  if (end_)
    return;
  for (auto& row : part.rows)
    rows_.push_back(std::move(row));
  if (part.code != errc::ok)
    end_ = {part.code, std::move(part.why)};
}

void event_stream::begin(const event_window& window) {
  if (wish_.only_new || wish_.from_first) {
    wish_.from = wish_.only_new ? window.next : window.first;
    wish_.only_new = wish_.from_first = wish_.passing = false;
    // Without an ID, a client that reconnects would begin somewhere else.
    if (wish_.from > 0)
      wish_.seen = std::to_string(wish_.from - 1);
  } else if (wish_.from < window.first) {
    end_ = {errc::compacted, payload{"This watch begins at " + std::to_string(wish_.from) +
                                     ", but everything before " + std::to_string(window.first) +
                                     " was compacted. Read the current state and watch from there."}};
  } else if (window.skipped && wish_.from < window.next) {
    wish_.from = window.next;
  }
}

bool event_stream::silent(clock::time_point now) const {
  if (!position_unsent())
    return now - said_ >= silence_max;
  const auto& sent = wish_.progress.sent_id;
  std::uint64_t position = 0;
  std::from_chars(sent.data(), sent.data() + sent.size(), position);
  return position_urgent_ || sent.empty() || position + 1 < first_retained_ ||
         now - said_ >= position_interval;
}

void event_stream::render(std::string& out) {
  auto& progress = wish_.progress;
  for (progress.drain(out); !rows_.empty() && !progress.must_pause(out); progress.drain(out)) {
    const auto& row = rows_.front();
    progress.row_unfinished = false;
    if (auto ends = page_.events(out, row, wish_)) {
      rows_.clear();
      end_ = {ends->code, payload{std::move(ends->message)}};
    } else if (!progress.row_unfinished) {
      taken_ += row.bytes.size() + 16;
      rows_.pop_front();
    }
  }
}

bool event_stream::next(std::string& out) {
  render(out);
  const auto idle = rows_.empty() && wish_.progress.shared.empty();
  if (wish_.progress.shared.empty() && (taken_ >= credits_max / 4 || (idle && taken_ > 0)))
    credit_({id_, std::exchange(taken_, 0), false});
  const auto now = clock::now();
  // An event without data moves the client's Last-Event-ID, and is not dispatched.
  if (idle && (end_ ? position_unsent() : out.empty() && silent(now))) {
    out += wish_.seen.empty() ? ":\n\n" : "id: " + wish_.seen + "\n\n";
    wish_.progress.sent_id = wish_.seen;
  }
  if (idle && end_) {
    out += "event: error\n";
    append_event(out, "", detailed_error_answer(end_->first, end_->second).body);
    return false;
  }
  if (!out.empty())
    said_ = now;
  return true;
}

}  // namespace quorate
