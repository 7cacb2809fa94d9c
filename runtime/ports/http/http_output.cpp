// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/ports/http/http_output.hpp"

#include "runtime/ports/http/json_text.hpp"

#include <cstdio>

namespace quorate {

namespace {

/// Larger buffers are given back when they are empty.
constexpr std::size_t kept_buffer_bytes = 16 * 1024;
/// Answers from here on are not put together with others.
constexpr std::size_t small_answer_bytes = 16 * 1024;
/// The next piece of a body is made only when less than this is unsent, so a stalled client holds little more than one.
constexpr std::size_t refill_below_bytes = 1024;

}  // namespace

std::string_view status_line(unsigned status) {
  switch (status) {
  case 200:
    return "HTTP/1.1 200 OK\r\n";
  case 201:
    return "HTTP/1.1 201 Created\r\n";
  case 202:
    return "HTTP/1.1 202 Accepted\r\n";
  case 206:
    return "HTTP/1.1 206 Partial Content\r\n";
  case 304:
    return "HTTP/1.1 304 Not Modified\r\n";
  case 307:
    return "HTTP/1.1 307 Temporary Redirect\r\n";
  case 308:
    return "HTTP/1.1 308 Permanent Redirect\r\n";
  case 400:
    return "HTTP/1.1 400 Bad Request\r\n";
  case 401:
    return "HTTP/1.1 401 Unauthorized\r\n";
  case 403:
    return "HTTP/1.1 403 Forbidden\r\n";
  case 404:
    return "HTTP/1.1 404 Not Found\r\n";
  case 405:
    return "HTTP/1.1 405 Method Not Allowed\r\n";
  case 408:
    return "HTTP/1.1 408 Request Timeout\r\n";
  case 409:
    return "HTTP/1.1 409 Conflict\r\n";
  case 410:
    return "HTTP/1.1 410 Gone\r\n";
  case 412:
    return "HTTP/1.1 412 Precondition Failed\r\n";
  case 413:
    return "HTTP/1.1 413 Content Too Large\r\n";
  case 414:
    return "HTTP/1.1 414 URI Too Long\r\n";
  case 415:
    return "HTTP/1.1 415 Unsupported Media Type\r\n";
  case 416:
    return "HTTP/1.1 416 Range Not Satisfiable\r\n";
  case 417:
    return "HTTP/1.1 417 Expectation Failed\r\n";
  case 421:
    return "HTTP/1.1 421 Misdirected Request\r\n";
  case 422:
    return "HTTP/1.1 422 Unprocessable Content\r\n";
  case 429:
    return "HTTP/1.1 429 Too Many Requests\r\n";
  case 431:
    return "HTTP/1.1 431 Request Header Fields Too Large\r\n";
  case 501:
    return "HTTP/1.1 501 Not Implemented\r\n";
  case 503:
    return "HTTP/1.1 503 Service Unavailable\r\n";
  case 504:
    return "HTTP/1.1 504 Gateway Timeout\r\n";
  case 505:
    return "HTTP/1.1 505 HTTP Version Not Supported\r\n";
  case 507:
    return "HTTP/1.1 507 Insufficient Storage\r\n";
  default:
    return "HTTP/1.1 500 Internal Server Error\r\n";
  }
}

std::string_view reason_phrase(unsigned status) {
  constexpr auto begin = std::string_view{"HTTP/1.1 200 "}.size();
  const auto line = status_line(status);
  return line.substr(begin, line.find('\r') - begin);
}

void clear_buffer(std::string& buffer) {
  if (buffer.capacity() > kept_buffer_bytes)
    buffer = std::string{};
  buffer.clear();
}

/// What may still take a small answer.
std::string& http_output::small_piece(clock::time_point due) {
  if (pieces_.empty() || pieces_.back().bytes.size() >= small_answer_bytes)
    pieces_.push_back({.bytes = {}, .due = due});
  else if (pieces_.back().bytes.empty())
    pieces_.back().due = due;
  return pieces_.back().bytes;
}

void http_output::put_word_to_continue(clock::time_point due) {
  constexpr std::string_view word = "HTTP/1.1 100 Continue\r\n\r\n";
  small_piece(due) += word;
  unsent_ += word.size();
}

void http_output::put(http_answer answer, const answer_head& head, answer_lease lease,
                      clock::time_point due) {
  auto& out = small_piece(due);
  const auto before = out.size();
  out += status_line(answer.status);
  out.append("Date: ").append(head.date);
  if (!answer.body.empty() || answer.pieces || !answer.own_type.empty())
    out.append("\r\nContent-Type: ").append(answer.own_type.empty() ? answer.type : answer.own_type);
  out += answer.fields.lines();
  out += head.security;
  if (answer.pieces) {
    chunked_ = head.chunked;
    out += chunked_ ? "\r\nTransfer-Encoding: chunked" : "";
  } else if (answer.status != 304) {
    out += "\r\nContent-Length: ";
    append_number(out, answer.body.size());
  }
  if (answer.retry)
    out += "\r\nRetry-After: 1";
  if (!answer.allow.empty())
    out.append("\r\nAllow: ").append(text(answer.allow));
  if (head.close)
    out += "\r\nConnection: close";
  else if (head.say_keep_alive)
    out += "\r\nConnection: keep-alive";
  out += "\r\n\r\n";
  unsent_ += out.size() - before;
  if (head.head_only)
    return;
  if (answer.pieces) {
    more_ = std::move(answer.pieces);
    more_due_ = clock::time_point::max();  // it takes as long as it takes, as long as the client takes it
    return;
  }
  unsent_ += answer.body.size();
  if (answer.body.size() < small_answer_bytes)
    out += answer.body;
  else
    pieces_.push_back({std::move(answer.body), std::move(lease), due});
}

void http_output::refill() {
  while (more_ && unsent_ < refill_below_bytes) {
    std::string content;
    const auto more = more_(content);
    // There will be more later: whoever knows of it sends on.
    if (more && content.empty())
      return;
    std::string chunk;
    if (!chunked_) {
      chunk = std::move(content);
    } else if (!content.empty()) {
      char size[20];
      std::snprintf(size, sizeof size, "%zx\r\n", content.size());
      chunk = size + std::move(content) + "\r\n";
    }
    if (!more) {
      chunk += chunked_ ? "0\r\n\r\n" : "";
      more_ = nullptr;
    }
    unsent_ += chunk.size();
    chunk.shrink_to_fit();
    pieces_.push_back({std::move(chunk), {}, more_due_});
  }
}

std::span<const iovec> http_output::next() {
  std::size_t count = 0;
  for (auto& p : pieces_) {
    const auto from = count == 0 ? sent_ : 0;
    gathered_[count++] = {p.bytes.data() + from, p.bytes.size() - from};
    if (count == gathered_max)
      break;
  }
  return {gathered_.data(), count};
}

void http_output::taken(std::size_t bytes) {
  unsent_ -= bytes;
  sent_ += bytes;
  while (!pieces_.empty() && sent_ >= pieces_.front().bytes.size()) {
    sent_ -= pieces_.front().bytes.size();
    if (pieces_.size() > 1) {
      pieces_.pop_front();
      continue;
    }
    // The next answer finds its buffer ready.
    pieces_.front().lease = {};
    clear_buffer(pieces_.front().bytes);
    break;
  }
}

void http_output::clear() {
  more_ = nullptr;
  pieces_.clear();
  sent_ = unsent_ = 0;
}

}  // namespace quorate
