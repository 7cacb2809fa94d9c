// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/etcd/api/watch_writer.hpp"

#include <utility>

namespace quorate::etcd {

void watch_writer::send(watch_response response) {
  if (call_.ended())
    return;
  if (!waiting_.empty() || !write(response))
    waiting_.push_back(std::move(response));
}

void watch_writer::flush() {
  while (!waiting_.empty() && write(waiting_.front()))
    waiting_.pop_front();
}

bool watch_writer::call_is_full() {
  // `writable` alone would make watchers fall behind in every burst, since output waits for the turn's end.
  return call_.ended() || (!call_.writable() &&
                           (call_.unsent_bytes() >= unsent_bytes_max || !call_.has_room(unsent_bytes_max)));
}

bool watch_writer::write(const watch_response& response) {
  if (message_end_ == 0)
    begin_message(response);
  std::string piece;
  while (next_event_ < response.events.size()) {
    if (call_is_full())
      return false;
    if (next_event_ == message_end_) {
      begin_message(response);
      continue;
    }
    piece.clear();
    while (next_event_ < message_end_ && piece.size() < piece_bytes)
      append_watch_event(piece, response.event(next_event_++), response.with_previous);
    call_.send_piece(piece);
  }
  next_event_ = message_end_ = 0;
  return true;
}

void watch_writer::begin_message(const watch_response& response) {
  constexpr std::size_t head_bytes_max = 128;  // the header and the fields of a response with events
  std::size_t event_bytes = 0;
  for (; message_end_ < response.events.size(); ++message_end_) {
    const auto size = watch_event_size(response.event(message_end_), response.with_previous);
    if (response.may_fragment && event_bytes > 0 && head_bytes_max + event_bytes + size > fragment_bytes_max)
      break;
    event_bytes += size;
  }
  const auto in_pieces = event_bytes > piece_bytes;
  std::string message;
  message.reserve(head_bytes_max + (in_pieces ? 0 : event_bytes));
  append_header_(message, response.revision);
  append_watch_fields(message, response, message_end_ < response.events.size());
  if (in_pieces) {
    call_.begin_message(message.size() + event_bytes);
    call_.send_piece(message);
    return;
  }
  while (next_event_ < message_end_)
    append_watch_event(message, response.event(next_event_++), response.with_previous);
  call_.send(message);
}

}  // namespace quorate::etcd
