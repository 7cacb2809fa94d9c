// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/etcd/grpc/grpc_exchange.hpp"

#include "actors/ensure.hpp"
#include "runtime/etcd/grpc/grpc_connection.hpp"
#include "runtime/etcd/grpc/grpc_loop.hpp"
#include "runtime/ports/http/foreign_page.hpp"
#include "runtime/ports/http/json_text.hpp"

#include <algorithm>

namespace quorate {

namespace {

/// RFC 9113 section 6.5.2 adds this to the size of each field.
constexpr std::size_t field_overhead_bytes = 32;
/// A connection with no more calls than this is served beyond `calls_max`.
constexpr std::size_t few_calls = 16;

}  // namespace

grpc_exchange::grpc_exchange(grpc_connection& connection, carrier kind)
    : connection_(&connection), peer_(connection.peer()), carrier_(kind), started_(connection.loop().now()) {
  peer_->calls.fetch_add(1, std::memory_order_relaxed);
  peer_->all_calls->fetch_add(1, std::memory_order_relaxed);
}

grpc_exchange::~grpc_exchange() {
  peer_->calls.fetch_sub(1, std::memory_order_relaxed);
  peer_->all_calls->fetch_sub(1, std::memory_order_relaxed);
  if (abandoned_bytes_ > 0)
    peer_->abandoned_bytes->fetch_sub(abandoned_bytes_, std::memory_order_relaxed);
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
    verb_ = value == "POST"      ? verb::post
            : value == "GET"     ? verb::get
            : value == "HEAD"    ? verb::head
            : value == "OPTIONS" ? verb::options
                                 : verb::other;
  } else if (name == ":path") {
    const auto mark = value.find('?');
    route_ = loop.routes().find(value.substr(0, mark));
    if (route_.method != nullptr && !peer_->may_call_methods)
      route_ = {};
    if (mark != std::string_view::npos)
      keep_field("?", value.substr(mark + 1));
    if (route_.method == nullptr || route_.json)
      keep_field(name, value.substr(0, mark));
  } else if (name == ":authority") {
    if (route_.method == nullptr || route_.json)
      keep_field("host", value);
  } else if (name == "content-length") {
    content_length_ = parse_content_length(value);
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

void grpc_exchange::add_trailer(std::size_t bytes) {
  header_bytes_ += bytes + field_overhead_bytes;
}

bool grpc_exchange::has_too_many_headers() const {
  return header_bytes_ > connection_->loop().options().header_bytes_max;
}

void grpc_exchange::keep_field(std::string_view name, std::string_view value) {
  if (has_too_many_headers() || name.contains('\0') || value.contains('\0'))
    return;
  fields_.reserve(fields_.size() + name.size() + value.size() + 2);
  fields_.append(name).append(1, '\0').append(value).append(1, '\0');
  count_input();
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
  const auto is_plain = name == "authorization" || name == "traceparent" || name == "tracestate";
  if (const auto value = field(name); is_grpc_ || (is_plain && !value.empty()))
    return value;
  return field(std::string{"grpc-metadata-"}.append(name));
}

void grpc_exchange::end_headers() {
  if (ended_ || !check_limits() || !(is_grpc_ ? check_grpc_request() : check_http_request()))
    return;
  if (bad_timeout_)
    return finish(is_grpc_ ? grpc_code::internal : grpc_code::invalid_argument,
                  "malformed grpc-timeout; expected digits and one of the units H, M, S, m, u, n");
  if (!check_deadline())
    return;
  if (deadline_)
    connection_->check_at(*deadline_);
  input_done_ = route_.endpoint != nullptr;
  streams_json_ = is_json() && route_.method->streams_responses;
  const auto& gate = connection_->loop().hooks().on_call_begin;
  if (!gate)
    return admit({});
  gated_ = true;
  gate(shared_from_this());
  admitted_late_ = !admitted_;
}

void grpc_exchange::admit(const grpc_admission& terms) {
  ENSURE(!admitted_, "a call is admitted twice");
  if (ended_ || !check_terms(terms))
    return;
  admitted_ = true;
  trusted_ = terms.trusted;
  if (admitted_late_) {
    resumed_ = true;
    schedule_events();
  }
  if (route_.endpoint != nullptr)
    return route_.endpoint->on_get(shared_from_this());
  // Base64 adds a third to the size, and field names and white space add more.
  const auto bytes_max = std::min(connection_->loop().options().message_bytes_max, terms.message_bytes_max);
  splitter_ = is_grpc_ ? message_splitter{message_splitter::format::prefixed, bytes_max}
                       : message_splitter{message_splitter::format::json, bytes_max / 2 * 3};
  if (const auto length = content_length_.value_or(0);
      !is_grpc_ && is_unary() && length > splitter_.bytes_max())
    return refuse_size(length);
  if (!route_.method->on_open)
    return time_request();
  served_ = true;
  route_.method->on_open(shared_from_this());
}

void grpc_exchange::credit_connection_to(std::string_view user) {
  if (!ended_)
    static_cast<void>(connection_->prove(user));
}

bool grpc_exchange::check_terms(const grpc_admission& terms) {
  auto& loop = connection_->loop();
  if (!terms.trusted) {
    const auto abandoned = peer_->abandoned_bytes->load(std::memory_order_relaxed);
    return (connection_->begin_anonymous_call() && abandoned <= loop.options().anonymous_bytes_max / 4) ||
           refuse_at_limit("too many calls without credentials are running; retry later");
  }
  if (!connection_->prove(terms.user))
    return refuse_at_limit("this user has too many connections to this node; close some");
  return take_share(terms.user);
}

bool grpc_exchange::take_share(std::string_view user) {
  if (user.empty() || user_share_.amount() > 0)
    return true;
  auto share = connection_->loop().call_shares().take(user);
  if (!share)
    return refuse_at_limit("this user has too many open calls at this node; end some");
  user_share_ = std::move(*share);
  return true;
}

bool grpc_exchange::refuse_at_limit(std::string_view message) {
  connection_->loop().count_refusal();
  // A refusal with a body would stay for as long as the client withholds its window.
  if (is_grpc_ || carrier_ != carrier::http2)
    return refuse(grpc_code::resource_exhausted, message);
  reset(grpc_code::resource_exhausted);
  return false;
}

bool grpc_exchange::check_deadline() {
  if (deadline_ && *deadline_ <= clock::now())
    cancel(grpc_code::deadline_exceeded, "context deadline exceeded");
  return !ended_;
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
  const auto own = peer_->calls.load(std::memory_order_relaxed);
  const auto all = peer_->all_calls->load(std::memory_order_relaxed);
  if (own > 4 * options.streams_max || all > (own <= few_calls ? 2 : 1) * options.calls_max)
    return refuse_at_limit("too many calls are open or still running; retry later");
  // Also calls without credentials, and those that are refused, count for the connection's user.
  if (!take_share(connection_->user()))
    return false;
  if (has_too_many_headers())
    return refuse(
        grpc_code::resource_exhausted,
        "the request's headers are larger than " + std::to_string(options.header_bytes_max) + " bytes", 431);
  const auto is_available = !loop.draining() && (!options.is_stand_in || route_.endpoint != nullptr);
  // Go's etcd client repeats a write at another endpoint only after this text.
  return is_available || refuse(grpc_code::unavailable, "there is no connection available");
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
  // Load balancers probe with it. As in etcd, it succeeds for any path.
  if (verb_ == verb::options) {
    text_ = "text/plain";
    end(grpc_code::ok);
    return false;
  }
  if (route_.method == nullptr && route_.endpoint == nullptr)
    return refuse(grpc_code::not_found, "Not Found");
  if (route_.method != nullptr && !route_.json)
    return refuse(grpc_code::invalid_argument, "this path needs HTTP/2 and the content type application/grpc",
                  415);
  if (route_.json ? verb_ != verb::post : verb_ != verb::get && verb_ != verb::head)
    return refuse(grpc_code::unimplemented, "Method Not Allowed", 405);
  if (const auto& allows_host = connection_->loop().options().allows_host;
      route_.json && allows_host && !allows_host(field("host")))
    return refuse(grpc_code::permission_denied,
                  "unknown host name; list it in cluster.allowed-hosts or --host-whitelist", 421);
  const auto& allowed = connection_->loop().options().allowed_origins;
  const auto origin = field("origin");
  if (route_.json &&
      is_from_foreign_page({.fetch_site = field("sec-fetch-site"),
                            .origin = std::ranges::count(allowed, origin) > 0 ? std::string_view{} : origin,
                            .host = field("host"),
                            .forwarded_host = field("x-forwarded-host")}))
    return refuse(grpc_code::permission_denied, "cross-site request rejected");
  return true;
}

// --- the end, and events -------------------------------------------------------------------------

void grpc_exchange::end(grpc_code code) {
  ended_ = true;
  code_ = code;
  std::string{}.swap(pieces_);
  std::string{}.swap(input_);
  request_job_.reset();
  service_bytes_ = 0;
  count_input();
  release_request();
  release_response();
  output_changed();
  if (handlers_ || on_room_)
    schedule_events();
  if (!admitted_)
    connection_->note_refusal();
  // A call that the gate has refused counts like one that its service has refused.
  const auto& hooks = connection_->loop().hooks();
  if ((served_ || (gated_ && !admitted_ && !cancelled_)) && hooks.on_call_end)
    hooks.on_call_end(*this, code);
}

void grpc_exchange::reset(grpc_code code) {
  cancel(code, {});
  reset_ = true;
  drop_output();
  output_changed();
}

void grpc_exchange::cancel(grpc_code code, std::string_view message) {
  if (ended_)
    return;
  cancelled_ = true;
  finish(code, message);
}

void grpc_exchange::detach() {
  cancel(grpc_code::cancelled, {});
  drop_output();
  count_output();
  connection_->input_account().update(input_share_, 0, connection_->loop().now());
  user_share_ = {};
  if (admitted_ && !trusted_) {
    abandoned_bytes_ = overhead_bytes + fields_.capacity();
    peer_->abandoned_bytes->fetch_add(abandoned_bytes_, std::memory_order_relaxed);
  }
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
  // A call with handlers may last for ever, and must not keep other requests waiting.
  if (input_done_)
    release_request();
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
    const auto on_room = std::exchange(on_room_, nullptr);
    if (const auto handlers = std::move(handlers_); handlers && cancelled_ && handlers->on_cancel)
      handlers->on_cancel();
    return;
  }
  if (std::exchange(resumed_, false)) {
    end_request_job();
    receive({});
    connection_->call_changed(*this);
  }
  if (!ended_ && on_room_ && response_ticket_ == 0)
    std::exchange(on_room_, nullptr)();
  if (ended_ || !awaits_room_ || !is_writable())
    return;
  awaits_room_ = false;
  if (handlers_ && handlers_->on_writable)
    handlers_->on_writable();
}

}  // namespace quorate
