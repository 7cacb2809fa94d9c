// SPDX-License-Identifier: BSD-3-Clause
// What is due to one client.
#pragma once

#include "runtime/messages/answer_budget.hpp"
#include "runtime/ports/http/http_answer.hpp"

#include <sys/uio.h>

#include <array>
#include <chrono>
#include <functional>
#include <list>
#include <span>

namespace quorate {

/// Returns the first line of a response, with its line end. An unknown status becomes 500.
[[nodiscard]] std::string_view status_line(unsigned status);
/// Returns the text in that line, such as "Not Found".
[[nodiscard]] std::string_view reason_phrase(unsigned status);

/// What an answer's head says besides what the answer says.
struct answer_head {
  bool close = false;
  bool head_only = false;  ///< the request was HEAD: the body is left out
  bool say_keep_alive = false;
  std::string_view date;
  std::string_view security = {};  ///< see security_headers_for
  bool chunked = true;             ///< false for HTTP/1.0, where a body in pieces ends with the connection
};

/// Answers as bytes, in their order, until the connection has taken them. Large ones are never copied, and
/// count in their budget until all of them is taken.
/// Invariant: unsent() is what of pieces_ lies behind sent_.
class http_output {
public:
  using clock = std::chrono::steady_clock;

  /// After `due`, an answer that the client does not take is nobody's.
  void put(http_answer answer, const answer_head& head, answer_lease lease, clock::time_point due);
  /// "Go on with the body."
  void put_word_to_continue(clock::time_point due);

  /// Makes more of an answer that comes in pieces, where little is left to send.
  void refill();
  /// One is under way: nothing may be put behind it.
  [[nodiscard]] bool in_pieces() const { return more_ != nullptr; }

  [[nodiscard]] std::size_t unsent() const { return unsent_; }
  /// Of what comes next. \pre unsent() > 0
  [[nodiscard]] clock::time_point due() const { return pieces_.front().due; }
  /// What comes next, as far as it goes to the system at once. Valid until something is put or taken.
  [[nodiscard]] std::span<const iovec> next();
  /// So much of it has gone. \pre at most unsent()
  void taken(std::size_t bytes);
  void clear();

private:
  static constexpr std::size_t gathered_max = 8;  // pieces that go to the system at once

  /// Large answers have one of their own.
  struct piece {
    std::string bytes;
    answer_lease lease = {};
    clock::time_point due;
  };
  std::string& small_piece(clock::time_point due);

  std::function<bool(std::string&)> more_;  // the rest of the last answer
  clock::time_point more_due_;
  bool chunked_ = true;
  std::list<piece> pieces_;
  std::size_t sent_ = 0;    // of the first piece
  std::size_t unsent_ = 0;  // of all pieces
  std::array<iovec, gathered_max> gathered_;
};

/// Empties a buffer, and gives back its memory where that is large.
void clear_buffer(std::string& buffer);

}  // namespace quorate
