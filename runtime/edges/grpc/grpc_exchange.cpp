// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/edges/grpc/grpc_exchange.hpp"

#include "actors/ensure.hpp"
#include "runtime/edges/grpc/grpc_connection.hpp"
#include "runtime/edges/grpc/grpc_json.hpp"
#include "runtime/edges/grpc/grpc_loop.hpp"
#include "runtime/edges/http/json_text.hpp"

#include <array>
#include <charconv>

namespace quorate {

namespace {

constexpr std::size_t grpc_error_bytes_max = 2048;
constexpr std::size_t grpc_response_bytes_max = INT32_MAX;
constexpr std::size_t small_response_bytes = 16 * 1024;
/// An idle stream keeps no larger buffer.
constexpr std::size_t kept_output_bytes = 1024;
/// RFC 9113 section 6.5.2 adds this to the size of each field.
constexpr std::size_t field_overhead_bytes = 32;

void release_string(std::string& buffer) {
  std::string{}.swap(buffer);
}

}  // namespace

grpc_exchange::grpc_exchange(grpc_connection& connection, carrier kind)
    : connection_(&connection), peer_(connection.peer()), carrier_(kind), started_(connection.loop().now()) {
  peer_->calls.fetch_add(1, std::memory_order_relaxed);
  peer_->all_calls->fetch_add(1, std::memory_order_relaxed);
}

grpc_exchange::~grpc_exchange() {
  peer_->calls.fetch_sub(1, std::memory_order_relaxed);
  peer_->all_calls->fetch_sub(1, std::memory_order_relaxed);
}

// --- headers -------------------------------------------------------------------------------------

void grpc_exchange::add_header(std::string_view name, std::string_view value) {
  const auto& loop = connection_->loop();
  header_bytes_ += name.size() + value.size() + field_overhead_bytes;
  if (name == "content-type") {
    const auto codec = carrier_ == carrier::http2 ? grpc_codec_of(value) : std::nullopt;
    is_grpc_ = codec.has_value();
    if (is_grpc_ && *codec != "proto")
      keep_field(name, value);
  } else if (name == ":method") {
    verb_ = value == "POST"   ? verb::post
            : value == "GET"  ? verb::get
            : value == "HEAD" ? verb::head
                              : verb::other;
  } else if (name == ":path") {
    const auto mark = value.find('?');
    route_ = loop.routes().find(value.substr(0, mark));
    if (mark != std::string_view::npos)
      keep_field("?", value.substr(mark + 1));
    if (route_.method == nullptr || route_.json)
      keep_field(name, value.substr(0, mark));
  } else if (name == "grpc-timeout") {
    const auto timeout = parse_grpc_timeout(value);
    bad_timeout_ = bad_timeout_ || !timeout;
    if (timeout)
      deadline_ = started_ + *timeout;
  } else if (!name.starts_with(':') && name != "te" && name != "user-agent" &&
             name != "grpc-accept-encoding") {
    keep_field(name, value);
  }
}

void grpc_exchange::keep_field(std::string_view name, std::string_view value) {
  if (header_bytes_ > connection_->loop().options().header_bytes_max ||
      name.find('\0') != std::string_view::npos || value.find('\0') != std::string_view::npos)
    return;
  fields_.reserve(fields_.size() + name.size() + value.size() + 2);
  fields_.append(name).append(1, '\0').append(value).append(1, '\0');
}

std::string_view grpc_exchange::field(std::string_view name) const {
  for (std::string_view rest = fields_; !rest.empty();) {
    const std::string_view key{rest.data()};
    const std::string_view value{rest.data() + key.size() + 1};
    if (key == name)
      return value;
    rest.remove_prefix(key.size() + value.size() + 2);
  }
  return {};
}

std::string_view grpc_exchange::metadata(std::string_view name) const {
  if (const auto value = field(name); is_grpc_ || (name == "authorization" && !value.empty()))
    return value;
  return field(std::string{"grpc-metadata-"}.append(name));
}

void grpc_exchange::end_headers() {
  if (ended_ || !check_limits() || !(is_grpc_ ? check_grpc_request() : check_http_request()))
    return;
  if (bad_timeout_)
    return finish(is_grpc_ ? grpc_code::internal : grpc_code::invalid_argument,
                  "malformed grpc-timeout; expected digits and one of the units H, M, S, m, u, n");
  if (deadline_)
    connection_->check_at(*deadline_);
  if (route_.endpoint != nullptr)
    return route_.endpoint->on_get(shared_from_this());
  input_done_ = false;
  // Base64 adds a third to the size, and field names and white space add more.
  const auto bytes_max = connection_->loop().options().message_bytes_max;
  splitter_ = is_grpc_ ? message_splitter{message_splitter::format::prefixed, bytes_max}
                       : message_splitter{message_splitter::format::json, bytes_max / 2 * 3};
  if (!route_.method->on_open)
    return;
  served_ = true;
  streams_json_ = !is_grpc_ && route_.method->streams_responses;
  route_.method->on_open(shared_from_this());
}

bool grpc_exchange::refuse(grpc_code code, std::string_view message, unsigned http_status) {
  finish(code, message);
  if (http_status != 0 && !is_grpc_)
    http_status_ = http_status;
  return false;
}

bool grpc_exchange::check_limits() {
  auto& loop = connection_->loop();
  const auto& options = loop.options();
  if (header_bytes_ > options.header_bytes_max)
    return refuse(
        grpc_code::resource_exhausted,
        "the request's headers are larger than " + std::to_string(options.header_bytes_max) + " bytes", 431);
  // Go's etcd client repeats a write at another endpoint only after this text.
  if (loop.draining())
    return refuse(grpc_code::unavailable, "there is no connection available");
  if (peer_->calls.load(std::memory_order_relaxed) <= 4 * options.streams_max &&
      peer_->all_calls->load(std::memory_order_relaxed) <= options.calls_max)
    return true;
  loop.count_refusal();
  return refuse(grpc_code::resource_exhausted, "too many calls are open or still running; retry later");
}

bool grpc_exchange::check_grpc_request() {
  if (route_.method == nullptr || route_.json)
    return refuse(grpc_code::unimplemented, "unknown method " + in_quotes(field(":path")));
  if (verb_ != verb::post)
    return refuse(grpc_code::internal, "a gRPC call needs the HTTP method POST");
  if (const auto type = field("content-type"); !type.empty())
    return refuse(grpc_code::unimplemented,
                  "the content type " + in_quotes(type) + " is not supported; use application/grpc");
  if (const auto encoding = field("grpc-encoding"); !encoding.empty() && encoding != "identity")
    return refuse(grpc_code::unimplemented,
                  "the compression " + in_quotes(encoding) + " is not supported; turn compression off");
  return true;
}

bool grpc_exchange::check_http_request() {
  if (route_.method == nullptr && route_.endpoint == nullptr)
    return refuse(grpc_code::not_found, "Not Found");
  if (route_.method != nullptr && !route_.json)
    return refuse(grpc_code::invalid_argument, "this path needs HTTP/2 and the content type application/grpc",
                  415);
  if (route_.json ? verb_ != verb::post : verb_ != verb::get && verb_ != verb::head)
    return refuse(grpc_code::unimplemented, "Method Not Allowed", 405);
  // A browser presents its user's certificate, and reaches loopback, whichever site causes the request.
  if (const auto site = field("sec-fetch-site"); route_.json && (site == "cross-site" || site == "same-site"))
    return refuse(grpc_code::permission_denied, "cross-site request rejected");
  return true;
}

// --- input ---------------------------------------------------------------------------------------

void grpc_exchange::receive(std::string_view bytes) {
  if (!ended_ && !input_done_)
    deliver(bytes);
}

void grpc_exchange::end_request() {
  request_ended_ = true;
  receive({});
}

void grpc_exchange::resume_input() {
  if (ended_ || !std::exchange(paused_, false))
    return;
  resumed_ = true;
  schedule_events();
}

bool grpc_exchange::can_deliver() const {
  return !ended_ && !input_done_ && !paused_ && (handlers_ || !route_.method->on_open);
}

void grpc_exchange::deliver(std::string_view bytes) {
  // A handler may end the call, which drops `input_`, while it still reads its message.
  auto held = std::exchange(input_, {});
  if (!held.empty())
    bytes = held.append(bytes);
  for (auto more = true; more && can_deliver();) {
    const auto found = splitter_.next(bytes);
    more = found.what == message_splitter::outcome::message;
    if (more)
      deliver_message(found.message);
    else if (found.what == message_splitter::outcome::too_large)
      cancel(grpc_code::resource_exhausted, "grpc: received message larger than max (" +
                                                std::to_string(found.size) + " vs. " +
                                                std::to_string(splitter_.bytes_max()) + ")");
    else if (found.what == message_splitter::outcome::malformed && is_grpc_)
      cancel(grpc_code::internal, "a message is marked as compressed, but the call has no grpc-encoding");
    else if (found.what == message_splitter::outcome::malformed)
      cancel(grpc_code::invalid_argument, "the body is not a JSON object");
  }
  if (ended_)
    return;
  if (input_done_)
    bytes = {};
  auto& account = connection_->input_account();
  if (bytes.size() > input_share_ && !account.has_room(bytes.size() - input_share_)) {
    connection_->loop().count_refusal();
    return cancel(grpc_code::resource_exhausted, "too many requests are partly received; retry later");
  }
  if (bytes.size() == held.size() && bytes.data() == held.data())
    input_ = std::move(held);
  else
    input_ = bytes;
  account.update(input_share_, input_.size(), connection_->loop().now());
  if (request_ended_ && can_deliver())
    deliver_end();
}

void grpc_exchange::deliver_message(std::string_view message) {
  const auto& method = *route_.method;
  std::string converted;
  if (!is_grpc_) {
    if (const auto failed = json_to_protobuf(*method.request_type, message, converted))
      return cancel(grpc_code::invalid_argument, failed->message);
    message = converted;
  }
  if (method.on_open) {
    if (handlers_->on_message)
      handlers_->on_message(message);
    return;
  }
  served_ = input_done_ = true;
  streams_json_ = !is_grpc_ && method.streams_responses;
  method.on_request(shared_from_this(), message);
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

// --- output --------------------------------------------------------------------------------------

bool grpc_exchange::check_response_size(std::size_t size) {
  if (ended_)
    return false;
  ENSURE(route_.method != nullptr && missing_bytes_ == 0, "a response message is sent out of turn");
  const auto bytes_max =
      is_grpc_ ? grpc_response_bytes_max : connection_->loop().options().json_response_bytes_max;
  if (size > bytes_max)
    cancel(grpc_code::resource_exhausted, "the response has " + std::to_string(size) +
                                              " bytes, but the limit" + (is_grpc_ ? "" : " for JSON") +
                                              " is " + std::to_string(bytes_max) + "; read it in pages");
  return !ended_;
}

void grpc_exchange::send(std::string_view message) {
  if (!check_response_size(message.size()))
    return;
  if (is_grpc_) {
    output_.reserve(output_.size() + grpc_prefix_bytes + message.size());
    append_grpc_prefix(output_, static_cast<std::uint32_t>(message.size()));
    output_.append(message);
  } else if (std::string json;
             const auto failed = protobuf_to_json(*route_.method->response_type, message, json)) {
    return cancel(grpc_code::internal, failed->message);
  } else if (streams_json_) {
    append_json_line(R"({"result":)" + json + "}\n");
  } else {
    output_ = std::move(json);
  }
  responded_ = true;
  output_changed();
}

void grpc_exchange::begin_message(std::size_t size) {
  if (size == 0)
    return send({});
  if (!check_response_size(size))
    return;
  missing_bytes_ = size;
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
  if (!is_grpc_ && missing_bytes_ == 0)
    send(std::exchange(pieces_, {}));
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
  if (code != grpc_code::ok && is_grpc_) {
    text_ = encode_grpc_message(message);
  } else if (code != grpc_code::ok) {
    if (!streams_json_ || !responded_)
      http_status_ = http_status_of(code);
    if (streams_json_)
      append_json_line(json_stream_error(code, message));
    else
      output_ = json_call_error(code, message);
  }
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
  if (output_taken_ == output_.size() && output_.capacity() > kept_output_bytes) {
    release_string(output_);
    output_taken_ = 0;
  } else if (output_taken_ >= unsent_bytes()) {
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
  return ended_ || bytes <= small_response_bytes || connection_->output_account().has_room(bytes);
}

void grpc_exchange::count_output() {
  connection_->output_account().update(output_share_, unsent_bytes() + pieces_.size(),
                                       connection_->loop().now());
}

void grpc_exchange::output_changed() {
  count_output();
  connection_->call_changed(*this);
}

// --- the end, and events -------------------------------------------------------------------------

void grpc_exchange::end(grpc_code code) {
  ended_ = true;
  code_ = code;
  release_string(pieces_);
  release_string(input_);
  auto& loop = connection_->loop();
  connection_->input_account().update(input_share_, 0, loop.now());
  output_changed();
  if (handlers_)
    schedule_events();
  if (served_ && loop.hooks().on_call_end)
    loop.hooks().on_call_end(*this, code);
}

void grpc_exchange::cancel(grpc_code code, std::string_view message) {
  if (ended_)
    return;
  cancelled_ = true;
  finish(code, message);
}

void grpc_exchange::detach() {
  cancel(grpc_code::cancelled, {});
  release_string(output_);
  output_taken_ = 0;
  count_output();
  connection_ = nullptr;
}

bool grpc_exchange::has_stream() const {
  return route_.method != nullptr && (route_.method->on_open || route_.method->streams_responses);
}

void grpc_exchange::set_handlers(grpc_handlers handlers) {
  ENSURE(!handlers_, "a call's handlers are set twice");
  if (ended_)
    return;
  handlers_ = std::make_unique<grpc_handlers>(std::move(handlers));
  if (input_done_ || (input_.empty() && !request_ended_))
    return;
  resumed_ = true;
  schedule_events();
}

void grpc_exchange::schedule_events() {
  if (!std::exchange(scheduled_, true))
    connection_->loop().schedule_events(shared_from_this());
}

void grpc_exchange::run_events() {
  scheduled_ = false;
  if (ended_) {
    if (const auto handlers = std::move(handlers_); handlers && cancelled_ && handlers->on_cancel)
      handlers->on_cancel();
    return;
  }
  if (std::exchange(resumed_, false)) {
    receive({});
    connection_->call_changed(*this);
  }
  if (ended_ || !awaits_room_ || !is_writable())
    return;
  awaits_room_ = false;
  if (handlers_ && handlers_->on_writable)
    handlers_->on_writable();
}

}  // namespace quorate
