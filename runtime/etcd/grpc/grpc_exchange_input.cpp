// SPDX-License-Identifier: BSD-3-Clause
// The body of a call's request: its room, its time, and its way to the service.
#include "actors/ensure.hpp"
#include "runtime/etcd/grpc/grpc_connection.hpp"
#include "runtime/etcd/grpc/grpc_exchange.hpp"
#include "runtime/etcd/grpc/grpc_loop.hpp"

namespace quorate {

namespace {

/// A larger request is converted from JSON on another thread.
constexpr std::size_t inline_request_bytes_max = 2 * 1024;
/// This much of a call's metadata is part of `overhead_bytes`.
constexpr std::size_t usual_metadata_bytes = 1024;
// See grpc_options::body_timeout.
constexpr std::uint64_t slowest_bytes_per_second = 16 * 1024;
constexpr int body_timeouts_max = 12;

}  // namespace

void grpc_exchange::receive(std::string_view bytes) {
  if (!ended_ && !input_done_)
    deliver(bytes);
}

void grpc_exchange::end_request(std::string_view last_bytes) {
  request_ended_ = true;
  receive(last_bytes);
}

void grpc_exchange::pause_input() {
  paused_ = true;
  // The pause may last for ever, and must not keep other requests waiting.
  if (!ended_ && !input_done_)
    release_request();
}

void grpc_exchange::resume_input() {
  if (ended_ || !std::exchange(paused_, false))
    return;
  resumed_ = true;
  schedule_events();
}

void grpc_exchange::hold_input(std::size_t bytes) {
  if (ended_)
    return;
  service_bytes_ = bytes;
  count_input();
}

void grpc_exchange::count_input() {
  const auto metadata_bytes = fields_.capacity() - std::min(fields_.capacity(), usual_metadata_bytes);
  const auto job_bytes = request_job_ ? request_job_->input.size() : 0;
  // The small buffers of anonymous clients count with their slack.
  const auto buffer_bytes = trusted_ || input_.empty() ? input_.size() : input_.capacity();
  connection_->input_account().update(
      input_share_, buffer_bytes + job_bytes + service_bytes_ + metadata_bytes, connection_->loop().now());
}

// --- messages ------------------------------------------------------------------------------------

bool grpc_exchange::can_deliver() const {
  return admitted_ && !ended_ && !input_done_ && !paused_ && !request_job_ &&
         (handlers_ || !route_.method->on_open);
}

void grpc_exchange::deliver(std::string_view bytes) {
  if (!bytes.empty() && !connection_->input_account().can_keep(bytes.size())) {
    connection_->loop().count_refusal();
    return cancel(grpc_code::resource_exhausted, "too many requests are partly received; retry later");
  }
  // A handler may end the call, which drops `input_`, while it still reads its message.
  auto held = std::exchange(input_, {});
  if (!held.empty())
    bytes = held.append(bytes);
  while (can_deliver() && find_message(bytes)) {
    if (is_unary() && !(check_single_message(bytes) && reserve_request(message_bytes_)))
      break;
    const auto message = bytes.substr(0, message_bytes_).substr(is_grpc_ ? grpc_prefix_bytes : 0);
    bytes.remove_prefix(std::exchange(message_bytes_, 0));
    awaited_.reset();
    // A unary request keeps its room while it is served, so that a busy node slows its clients down.
    if (!is_unary())
      release_request();
    deliver_message(message);
  }
  if (ended_)
    return;
  if (input_done_)
    bytes = {};
  if (can_deliver() && !bytes.empty() && !request_ended_)
    reserve_request(room_needed(bytes));
  if (!bytes.empty() && bytes.data() == held.data()) {
    held.resize(bytes.size());
    input_ = std::move(held);
  } else {
    input_ = bytes;
  }
  count_input();
  if (request_ended_ && can_deliver() && message_bytes_ == 0)
    deliver_end();
  time_request();
}

bool grpc_exchange::find_message(std::string_view& bytes) {
  if (message_bytes_ > 0)
    return true;
  const auto found = splitter_.next(bytes);
  if (found.what == message_splitter::outcome::message) {
    message_bytes_ = found.message.size() + (is_grpc_ ? grpc_prefix_bytes : 0);
    bytes = {bytes.data() - message_bytes_, bytes.size() + message_bytes_};
  } else if (found.what == message_splitter::outcome::too_large) {
    refuse_size(found.size);
  } else if (found.what == message_splitter::outcome::malformed && is_grpc_) {
    cancel(grpc_code::internal, "a message is marked as compressed, but the call has no grpc-encoding");
  } else if (found.what == message_splitter::outcome::malformed) {
    cancel(grpc_code::invalid_argument, "the body is not a JSON object");
  }
  return message_bytes_ > 0;
}

void grpc_exchange::refuse_size(std::size_t size) {
  cancel(grpc_code::resource_exhausted, "grpc: received message larger than max (" + std::to_string(size) +
                                            " vs. " + std::to_string(splitter_.bytes_max()) + ")");
}

bool grpc_exchange::check_single_message(std::string_view& bytes) {
  const auto surplus = bytes.substr(message_bytes_);
  if (is_grpc_ && !surplus.empty())
    cancel(grpc_code::internal, "the request has more than one message");
  else if (surplus.find_first_not_of(" \t\r\n") != std::string_view::npos)
    cancel(grpc_code::invalid_argument, "the body has more than one JSON object");
  bytes.remove_suffix(surplus.size());
  return request_ended_ && !ended_;
}

void grpc_exchange::deliver_message(std::string_view message) {
  if (!check_deadline())
    return;
  if (is_grpc_)
    return serve(message);
  const auto* const type = route_.method->request_type;
  if (message.size() <= inline_request_bytes_max) {
    std::string converted;
    if (const auto failed = json_to_protobuf(*type, message, converted))
      return cancel(grpc_code::invalid_argument, failed->message);
    return serve(converted);
  }
  request_job_ = std::make_shared<json_job>(json_job{type, false, std::string{message}});
  request_job_->done = [weak = weak_from_this()] {
    if (const auto self = weak.lock(); self && !self->ended_) {
      self->resumed_ = true;
      self->schedule_events();
    }
  };
  connection_->loop().converter().add(connection_->client_name(), request_job_);
}

void grpc_exchange::end_request_job() {
  if (!request_job_ || !request_job_->finished || paused_)
    return;
  const auto job = std::exchange(request_job_, nullptr);
  count_input();
  if (job->failed)
    cancel(grpc_code::invalid_argument, job->failed->message);
  else if (check_deadline())
    serve(job->output);
}

void grpc_exchange::serve(std::string_view message) {
  ENSURE(admitted_ && !ended_, "a message reaches a service outside its call");
  const auto& method = *route_.method;
  served_ = true;
  input_done_ = !method.on_open;
  if (method.accepts && !method.accepts(*this, message))
    return;
  if (!method.on_open)
    method.on_request(shared_from_this(), message);
  else if (handlers_->on_message)
    handlers_->on_message(message);
}

void grpc_exchange::deliver_end() {
  if (!input_.empty())
    return cancel(is_grpc_ ? grpc_code::internal : grpc_code::invalid_argument,
                  is_grpc_ ? "the request ends in the middle of a message"
                           : "the request ends in the middle of a JSON object");
  if (!route_.method->on_open)
    return is_grpc_ ? cancel(grpc_code::internal, "the request has no message") : deliver_message("{}");
  input_done_ = true;
  if (handlers_->on_half_close)
    handlers_->on_half_close();
}

// --- room ----------------------------------------------------------------------------------------

std::size_t grpc_exchange::room_needed(std::string_view bytes) const {
  if (message_bytes_ > 0)
    return message_bytes_;
  if (is_grpc_)
    return bytes.size() < grpc_prefix_bytes ? 0 : grpc_prefix_bytes + grpc_prefixed_size(bytes);
  if (bytes.size() <= small_request_bytes)
    return 0;
  return std::min<std::size_t>(content_length_.value_or(SIZE_MAX), splitter_.bytes_max());
}

bool grpc_exchange::reserve_request(std::size_t bytes) {
  if (bytes <= small_request_bytes || !trusted_)
    return true;
  if (request_ticket_ != 0)
    return false;
  auto& loop = connection_->loop();
  auto& account = connection_->request_account();
  if (bytes <= request_share_ || loop.request_queue().is_free(account, bytes)) {
    account.update(request_share_, bytes, loop.now());
    return true;
  }
  release_request();
  request_ticket_ = loop.request_queue().add(account, bytes, loop.now(), [this, bytes] {
    request_ticket_ = 0;
    connection_->request_account().update(request_share_, bytes, connection_->loop().now());
    resumed_ = true;
    schedule_events();
  });
  return false;
}

void grpc_exchange::release_request() {
  auto& account = connection_->request_account();
  if (request_ticket_ != 0)
    connection_->loop().request_queue().remove(account, std::exchange(request_ticket_, 0));
  if (request_share_ != 0)
    account.update(request_share_, 0, connection_->loop().now());
}

std::size_t grpc_exchange::missing_request_bytes() const {
  return request_share_ - std::min(request_share_, input_.size());
}

// --- time ----------------------------------------------------------------------------------------

void grpc_exchange::time_request() {
  const auto owes_message = can_deliver() && request_ticket_ == 0 && !request_ended_ &&
                            (!route_.method->on_open || !input_.empty());
  if (!owes_message)
    return awaited_.reset();
  if (awaited_)
    return;
  const auto& loop = connection_->loop();
  awaited_.emplace(loop.now(), connection_->received_bytes());
  connection_->check_at(loop.now() + loop.options().body_timeout);
}

grpc_call::clock::time_point grpc_exchange::check_time() {
  const auto now = connection_->loop().now();
  if (!ended_ && deadline_ && *deadline_ <= now)
    check_deadline();
  auto next = clock::time_point::max();
  if (!ended_ && awaited_ && !paused_) {
    const auto timeout = connection_->loop().options().body_timeout;
    const auto received = trusted_ ? connection_->received_bytes() - awaited_->second : 0;
    const std::chrono::seconds earned{received / slowest_bytes_per_second};
    next = awaited_->first + std::min(timeout + earned, body_timeouts_max * timeout);
    overdue_ = next <= now;
    if (overdue_) {
      cancel(grpc_code::deadline_exceeded, "the request did not arrive in time, and was not executed");
      http_status_ = responded_ || is_grpc_ ? http_status_ : 408;
    }
  } else {
    awaited_.reset();
  }
  return ended_ ? clock::time_point::max() : std::min(next, deadline_.value_or(next));
}

}  // namespace quorate
