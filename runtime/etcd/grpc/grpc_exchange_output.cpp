// SPDX-License-Identifier: BSD-3-Clause
// The response of a call: its encoding, its conversion to JSON, and its room.
#include "actors/ensure.hpp"
#include "runtime/etcd/grpc/grpc_connection.hpp"
#include "runtime/etcd/grpc/grpc_exchange.hpp"
#include "runtime/etcd/grpc/grpc_loop.hpp"

#include <array>
#include <charconv>

namespace quorate {

namespace {

constexpr std::size_t grpc_error_bytes_max = 2048;
constexpr std::size_t grpc_response_bytes_max = INT32_MAX;
constexpr std::size_t small_response_bytes = 16 * 1024;
/// Enough for the response to a write.
constexpr std::size_t usual_response_bytes = 63;
/// An idle stream keeps no larger buffer.
constexpr std::size_t kept_output_bytes = 1024;
/// A larger response is converted to JSON on another thread.
constexpr std::size_t inline_response_bytes_max = 4 * 1024;

}  // namespace

bool grpc_exchange::check_response_size(std::size_t size) {
  if (ended_)
    return false;
  ENSURE(route_.method != nullptr && missing_bytes_ == 0, "a response message is sent out of turn");
  const auto bytes_max =
      is_grpc_ ? grpc_response_bytes_max : connection_->loop().options().json_response_bytes_max;
  if (size <= bytes_max)
    return true;
  const auto problem = "the response has " + std::to_string(size) + " bytes, but the limit" +
                       (is_grpc_ ? "" : " for JSON") + " is " + std::to_string(bytes_max);
  if (route_.method->may_write)
    cancel(grpc_code::unknown, "the request was executed, but its result cannot be sent: " + problem);
  else
    cancel(grpc_code::resource_exhausted, problem + "; read it in pages");
  return false;
}

void grpc_exchange::send(std::string_view message) {
  if (!check_response_size(message.size()))
    return;
  responded_ = true;
  reserved_bytes_ = 0;
  if (is_grpc_) {
    output_.reserve(output_.size() + grpc_prefix_bytes + message.size());
    append_grpc_prefix(output_, static_cast<std::uint32_t>(message.size()));
    output_.append(message);
  } else {
    send_json(std::string{message});
  }
  output_changed();
}

void grpc_exchange::send_written(const std::function<void(std::string&)>& write) {
  if (!is_grpc_ || !output_.empty())
    return grpc_call::send_written(write);
  std::string framed;
  framed.reserve(usual_response_bytes);
  framed.resize(grpc_prefix_bytes);
  write(framed);
  ENSURE(framed.size() >= grpc_prefix_bytes && output_.empty(), "a response's writer may only append to it");
  const auto size = framed.size() - grpc_prefix_bytes;
  if (!check_response_size(size))
    return;
  std::string prefix;
  append_grpc_prefix(prefix, static_cast<std::uint32_t>(size));
  prefix.copy(framed.data(), grpc_prefix_bytes);
  output_ = std::move(framed);
  responded_ = true;
  reserved_bytes_ = 0;
  output_changed();
}

void grpc_exchange::send_json(std::string message) {
  const auto* const type = route_.method->response_type;
  if (response_jobs_.empty() && message.size() <= inline_response_bytes_max) {
    std::string json;
    if (const auto failed = protobuf_to_json(*type, message, json))
      return cancel(grpc_code::internal, failed->message);
    return append_json_message(std::move(json));
  }
  unconverted_bytes_ += message.size();
  const auto& job =
      response_jobs_.emplace_back(std::make_shared<json_job>(json_job{type, true, std::move(message)}));
  job->done = [weak = weak_from_this()] {
    if (const auto self = weak.lock(); self && !self->response_jobs_.empty())
      self->end_response_job();
  };
  connection_->loop().converter().add(connection_->client_name(), job);
}

void grpc_exchange::end_response_job() {
  while (!response_jobs_.empty() && response_jobs_.front()->finished) {
    const auto job = std::move(response_jobs_.front());
    response_jobs_.pop_front();
    unconverted_bytes_ -= job->input.size();
    if (!job->failed) {
      append_json_message(std::move(job->output));
      continue;
    }
    response_jobs_.clear();
    unconverted_bytes_ = 0;
    last_line_.clear();
    if (ended_)
      append_json_error(grpc_code::internal, job->failed->message);
    else
      cancel(grpc_code::internal, job->failed->message);
  }
  if (response_jobs_.empty() && !last_line_.empty())
    append_json_line(std::exchange(last_line_, {}));
  output_changed();
}

void grpc_exchange::append_json_message(std::string json) {
  if (streams_json_)
    append_json_line(R"({"result":)" + json + "}\n");
  else
    output_ = std::move(json);
}

void grpc_exchange::append_json_error(grpc_code code, std::string_view message) {
  if (!streams_json_ || !responded_)
    http_status_ = http_status_of(code);
  if (!streams_json_) {
    drop_output();
    output_ = json_call_error(code, message);
  } else if (response_jobs_.empty()) {
    append_json_line(json_stream_error(code, message));
  } else {
    last_line_ = json_stream_error(code, message);
  }
}

void grpc_exchange::drop_output() {
  std::string{}.swap(output_);
  output_taken_ = unconverted_bytes_ = 0;
  response_jobs_.clear();
}

void grpc_exchange::begin_message(std::size_t size) {
  if (size == 0)
    return send({});
  if (!check_response_size(size))
    return;
  missing_bytes_ = announced_bytes_ = size;
  if (is_grpc_)
    append_grpc_prefix(output_, static_cast<std::uint32_t>(size));
  output_changed();
}

void grpc_exchange::send_piece(std::string_view bytes) {
  if (ended_ || bytes.empty())
    return;
  ENSURE(bytes.size() <= missing_bytes_, "a response message is longer than announced");
  missing_bytes_ -= bytes.size();
  (is_grpc_ ? output_ : pieces_).append(bytes);
  if (missing_bytes_ == 0) {
    responded_ = true;
    reserved_bytes_ = 0;
    if (!is_grpc_)
      send_json(std::exchange(pieces_, {}));
  }
  output_changed();
}

void grpc_exchange::append_json_line(std::string_view line) {
  if (carrier_ != carrier::http1_chunks) {
    output_.append(line);
    return;
  }
  // Some clients parse each chunk on its own.
  std::array<char, 16> size{};
  auto* const end = std::to_chars(size.data(), size.data() + size.size(), line.size(), 16).ptr;
  output_.append(size.data(), end).append("\r\n").append(line).append("\r\n");
}

void grpc_exchange::finish(grpc_code code, std::string_view message) {
  if (ended_)
    return;
  ENSURE(code != grpc_code::ok || missing_bytes_ == 0, "a response message is shorter than announced");
  message = message.substr(0, grpc_error_bytes_max);
  if (is_grpc_ && missing_bytes_ > 0) {
    // A status must not follow a part of a message.
    const auto begun = grpc_prefix_bytes + announced_bytes_ - missing_bytes_;
    reset_ = begun > output().size();
    if (reset_)
      drop_output();
    else
      output_.resize(output_.size() - begun);
  }
  if (code != grpc_code::ok && is_grpc_)
    text_ = encode_grpc_message(message);
  else if (code != grpc_code::ok)
    append_json_error(code, message);
  end(code);
}

void grpc_exchange::respond(unsigned http_status, std::string_view content_type, std::string_view body) {
  if (ended_)
    return;
  ENSURE(route_.endpoint != nullptr, "a gRPC method is answered like an endpoint");
  http_status_ = http_status;
  text_ = content_type;
  output_ = body;
  end(grpc_code::ok);
}

std::string_view grpc_exchange::content_type() const {
  return is_grpc_ ? "application/grpc" : text_.empty() ? "application/json" : std::string_view{text_};
}

std::string_view grpc_exchange::allowed_methods() const {
  return http_status_ != 405 ? "" : route_.json ? "POST" : "GET, HEAD";
}

void grpc_exchange::take_output(std::size_t bytes) {
  output_taken_ += bytes;
  connection_->output_account().note_progress(bytes, connection_->loop().now());
  if (output_taken_ == output_.size() && output_.capacity() > kept_output_bytes) {
    std::string{}.swap(output_);
    output_taken_ = 0;
  } else if (!ended_ && output_taken_ >= output().size()) {
    // Makes room for further messages.
    output_.erase(0, std::exchange(output_taken_, 0));
  }
  count_output();
  if (awaits_room_ && !ended_ && unsent_bytes() <= connection_->loop().options().call_output_bytes_max / 2 &&
      is_writable())
    schedule_events();
}

bool grpc_exchange::is_writable() const {
  // Only its own progress wakes a call, so one that has nothing queued must not wait.
  return unsent_bytes() == 0 || (unsent_bytes() < connection_->loop().options().call_output_bytes_max &&
                                 connection_->output_account().has_room(0));
}

bool grpc_exchange::writable() {
  if (ended_)
    return false;
  const auto result = is_writable();
  awaits_room_ = awaits_room_ || !result;
  return result;
}

bool grpc_exchange::has_room(std::size_t bytes) const {
  return ended_ || bytes <= std::max(small_response_bytes, reserved_bytes_) ||
         connection_->output_account().has_room(bytes);
}

void grpc_exchange::when_room(std::size_t bytes, std::function<void()> ready) {
  if (ended_)
    return;
  release_response();
  count_output();
  on_room_ = std::move(ready);
  const auto grant = [this, bytes] {
    response_ticket_ = 0;
    reserved_bytes_ = bytes;
    count_output();
    schedule_events();
  };
  auto& loop = connection_->loop();
  if (loop.response_queue().is_free(connection_->output_account(), bytes))
    return grant();
  response_ticket_ = loop.response_queue().add(connection_->output_account(), bytes, loop.now(), grant);
}

void grpc_exchange::release_response() {
  reserved_bytes_ = 0;
  if (response_ticket_ != 0)
    connection_->loop().response_queue().remove(connection_->output_account(),
                                                std::exchange(response_ticket_, 0));
}

void grpc_exchange::count_output() {
  connection_->output_account().update(
      output_share_, std::max(reserved_bytes_, unsent_bytes() + pieces_.size()), connection_->loop().now());
}

void grpc_exchange::output_changed() {
  count_output();
  connection_->call_changed(*this);
}

}  // namespace quorate
