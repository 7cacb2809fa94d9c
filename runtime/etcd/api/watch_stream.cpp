// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/etcd/api/watch_stream.hpp"

#include "runtime/etcd/api/lasting_identity.hpp"
#include "runtime/etcd/api/wire.hpp"
#include "runtime/machines/kv/limits.hpp"

#include <algorithm>
#include <utility>

namespace quorate::etcd {

namespace {

/// One catch-up serves all queued requests, so this trades memory for the speed of creating many watchers.
constexpr std::size_t queued_watch_bytes_max = 32 * 1024;
/// A stream without valid credentials ends after so many requests. Go's client leaves it after one refusal.
constexpr std::size_t anonymous_watch_requests_max = 3;
constexpr duration watch_catch_up_timeout = std::chrono::seconds{1};

std::size_t queued_size_of(const watch_request& request) {
  constexpr std::size_t list_node_bytes = 32;
  return list_node_bytes + sizeof request + request.spec.range.from.capacity() +
         request.spec.range.to.capacity();
}

/// The form in which etcd reports a gRPC error as a watcher's cancel_reason. Go's client compares it.
std::string cancel_reason_of(const error& why) {
  return "rpc error: code = " + std::string{to_string(why.code)} + " desc = " + why.text;
}

void add_watch_filter(watch_spec& spec, std::int64_t filter) {
  spec.no_put = spec.no_put || filter == 0;
  spec.no_delete = spec.no_delete || filter == 1;
}

void add_watch_filters(watch_spec& spec, const field_reader& in) {
  if (in.is_number())
    return add_watch_filter(spec, in.number());
  // Packed varints. Both known values have one byte.
  auto continued = false;
  for (const auto byte : in.bytes()) {
    const auto value = static_cast<std::uint8_t>(byte);
    if (!std::exchange(continued, value >= 0x80))
      add_watch_filter(spec, value);
  }
}

std::optional<watch_request> parse_watch_creation(std::string_view message) {
  watch_request request{watch_request::kind::create};
  auto& spec = request.spec;
  std::string_view key;
  std::string_view range_end;
  std::int64_t start = 0;
  field_reader in{message};
  while (in.next())
    switch (in.field()) {
    case 1:
      key = in.bytes();
      break;
    case 2:
      range_end = in.bytes();
      break;
    case 3:
      start = in.number();
      break;
    case 4:
      spec.progress_notify = in.number() != 0;
      break;
    case 5:
      add_watch_filters(spec, in);
      break;
    case 6:
      spec.with_previous = in.number() != 0;
      break;
    case 7:
      spec.id = in.number();
      break;
    case 8:
      spec.fragment = in.number() != 0;
      break;
    default:
      break;
    }
  if (in.malformed())
    return std::nullopt;
  if (start < 0) {
    request.refusal = errors::compacted.text;
  } else if (std::max(key.size(), range_end.size()) > kvs::key_bytes_max + 1) {
    request.refusal = errors::too_large.text;
  } else {
    spec.range = watched_range::of(key, range_end);
    spec.start_revision = static_cast<std::uint64_t>(start);
  }
  return request;
}

std::optional<watch_request> parse_watch_cancellation(std::string_view message) {
  watch_request request{watch_request::kind::cancel};
  field_reader in{message};
  while (in.next())
    if (in.field() == 1)
      request.spec.id = in.number();
  return in.malformed() ? std::nullopt : std::optional{std::move(request)};
}

}  // namespace

std::optional<watch_request> parse_watch_request(std::string_view message) {
  std::optional<watch_request> request = watch_request{};
  field_reader in{message};
  while (request && in.next()) {
    if (!in.is_bytes())
      continue;
    if (in.field() == 1)
      request = parse_watch_creation(in.bytes());
    else if (in.field() == 2)
      request = parse_watch_cancellation(in.bytes());
    else if (in.field() == 3)
      request = watch_request{watch_request::kind::progress};
  }
  if (in.malformed())
    request.reset();
  return request;
}

watch_stream::watch_stream(context& node, watch_set& watchers, grpc_call_ptr call, refresher refresh,
                           std::shared_ptr<watch_budget> budget)
    : node_(node), watchers_(watchers), call_(std::move(call)), refresh_(std::move(refresh)),
      budget_(budget ? std::move(budget) : std::make_shared<watch_budget>(node.options().watchers_max)),
      writer_(*call_, [&node](std::string& out, std::uint64_t revision) {
        node.append_header(out, static_cast<std::int64_t>(revision));
      }) {}

void watch_stream::on_message(std::string_view message) {
  auto request = parse_watch_request(message);
  if (!request)
    return fail(*call_, errors::malformed);
  if (request->what == watch_request::kind::none)
    return;
  if (is_anonymous())
    ++anonymous_requests_;
  requests_.push_back(std::move(*request));
  queued_bytes_ += queued_size_of(requests_.back());
  advance();
}

void watch_stream::on_writable() {
  writer_.flush();
  advance();
}

void watch_stream::advance() {
  if (advancing_ || call_->ended())
    return;
  advancing_ = true;
  while (!requests_.empty() && !authorizing_ && !catching_up_ && !congested()) {
    if (caught_up_ == 0 && requests_.front().what != watch_request::kind::cancel) {
      catch_up();
      break;
    }
    caught_up_ -= caught_up_ > 0 ? 1 : 0;
    executing_bytes_ = queued_size_of(requests_.front());
    queued_bytes_ -= executing_bytes_;
    auto request = std::move(requests_.front());
    requests_.pop_front();
    execute(std::move(request));
  }
  advancing_ = false;
  // After UNAVAILABLE, clients repeat their other requests on a new stream.
  if (is_spent() && requests_.empty() && !authorizing_)
    return call_->finish(grpc_code::unavailable, errors::invalid_token.text);
  refresh_();
  watchers_.resume(*this);
  control_input();
}

bool watch_stream::is_spent() const {
  return is_anonymous() && anonymous_requests_ >= anonymous_watch_requests_max;
}

void watch_stream::control_input() {
  if (call_->ended())
    return;
  call_->hold_input(queued_bytes_ + (authorizing_ ? executing_bytes_ : 0));
  const auto pause = queued_bytes_ >= queued_watch_bytes_max || congested() || is_spent();
  if (std::exchange(paused_, pause) == pause)
    return;
  if (pause)
    call_->pause_input();
  else
    call_->resume_input();
}

void watch_stream::catch_up() {
  catching_up_ = true;
  node_.catch_up(watch_catch_up_timeout,
                 [weak = weak_from_this(), covered = requests_.size()](const client_reply&) {
                   if (const auto self = weak.lock()) {
                     self->catching_up_ = false;
                     self->caught_up_ = covered;
                     self->advance();
                   }
                 });
}

void watch_stream::execute(watch_request request) {
  if (request.what == watch_request::kind::cancel)
    return watchers_.cancel(*this, request.spec.id);
  if (request.what == watch_request::kind::progress)
    return watchers_.request_progress(*this, static_cast<std::uint64_t>(node_.local_revision()));
  if (!request.refusal.empty())
    return refuse_creation(std::string{request.refusal});
  access_check check{.audited = audit_class::read, .needs = {need_for(request.spec.range)}};
  check.is_current = true;
  authorizing_ = true;
  node_.authorize(call_, std::move(check),
                  [weak = weak_from_this(), spec = std::move(request.spec)](const caller& client) {
                    const auto self = weak.lock();
                    if (!self || self->call_->ended())
                      return;
                    self->authorizing_ = false;
                    self->create(spec, client);
                    self->advance();
                  });
}

void watch_stream::create(watch_spec spec, const caller& client) {
  if (client.denied)
    return refuse_creation(cancel_reason_of(*client.denied));
  // Shares apply only with access control, even if a certificate names a user.
  const auto rules = node_.access().rules();
  auto reserved = budget_->reserve(rules && rules->judged() ? client.who.name : "", spec.range);
  if (auto* reason = std::get_if<std::string>(&reserved))
    return refuse_creation(std::move(*reason));
  who_ = client.who;
  refresh_();
  if (!watchers_.add(*this, std::move(spec), static_cast<std::uint64_t>(node_.answered_revision()),
                     std::get<watch_budget::reservation>(std::move(reserved))))
    fail(*call_, errors::not_executed);
}

void watch_stream::refuse_creation(std::string reason) {
  send({.revision = static_cast<std::uint64_t>(node_.local_revision()),
        .created = true,
        .canceled = true,
        .cancel_reason = std::move(reason)});
}

access_need watch_stream::need_for(const watched_range& range) const {
  return {access_verb::read, node_.service(), range.from, range.to};
}

void watch_stream::check_identity(const access_rules& rules) {
  if (!who_ || call_->ended())
    return;
  // After UNAVAILABLE, clients log in again and resume their watchers.
  if (node_.access().has_expired(*who_) || (rules.judged() && !keeps_identity(rules, *who_)))
    call_->finish(grpc_code::unavailable, errors::invalid_token.text);
}

std::optional<std::string> watch_stream::refusal(const watched_range& range) {
  const auto rules = node_.access().rules();
  if (!rules || !rules->judged() || !who_)
    return std::nullopt;
  check_identity(*rules);
  const auto need = need_for(range);
  if (!rules->refuse(*who_, {&need, 1}))
    return std::nullopt;
  return cancel_reason_of(errors::forbidden);
}

}  // namespace quorate::etcd
