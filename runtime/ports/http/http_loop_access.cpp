// SPDX-License-Identifier: BSD-3-Clause
// The part of the HTTP event loop that holds a request until it is authenticated and converted.
#include "runtime/ports/http/http_loop.hpp"

#include <algorithm>
#include <utility>

namespace quorate {

namespace {

/// Requests without valid credentials: 1,000 a second on all connections together, after a burst of 500.
constexpr duration anonymous_interval = std::chrono::milliseconds{1};
constexpr duration anonymous_burst = 500 * anonymous_interval;
constexpr duration pace_tick = std::chrono::milliseconds{5};

}  // namespace

bool http_loop::enforces_access() const {
  const auto rules = routes_.control().rules();
  return rules && rules->judged();
}

http_loop::parsed_request http_loop::parse(const std::shared_ptr<http_connection>& from, http_request request,
                                           std::string_view certificate, bool sure) {
  guarded_routes::resolution resolved;
  if (auto converted = std::exchange(converted_, std::nullopt)) {
    resolved = std::move(converted->first);
    request.who = std::move(converted->second);
  } else if (converts_aside(request)) {
    convert_aside(from, std::move(request), sure);
    return held_request{};
  } else {
    resolved = routes_.resolve(request, certificate, from->address(), sure);
  }
  parsed_page_ = resolved.page;
  parsed_who_ = request.who.name;
  if (auto* call = std::get_if<http_call>(&resolved.next))
    return std::move(*call);
  if (auto* answer = std::get_if<http_answer>(&resolved.next))
    return std::move(*answer);
  if (const auto* update = std::get_if<guarded_routes::update_keyspaces>(&resolved.next)) {
    request.keyspace_lookup = update_keyspaces(*update, [this, from](errc result) {
      from->go_on_after_lookup(result);
      touch(from);
    });
    return request.keyspace_lookup ? parse(from, std::move(request), certificate, sure) : held_request{};
  }
  if (const auto* pending = std::get_if<guarded_routes::verify_password>(&resolved.next)) {
    channel_.checks().verify(pending->check, pending->audited,
                             [this, from, pending = *pending](const std::optional<denial>& why) {
                               if (why)
                                 from->refuse_held(guarded_routes::response_to(pending, *why));
                               else
                                 from->go_on();
                               touch(from);
                             });
  } else {
    channel_.checks().catch_up([this, from] {
      from->go_on();
      touch(from);
    });
  }
  return held_request{};
}

bool http_loop::converts_aside(const http_request& request) const {
  if (request.body.size() <= options_.converted_aside_above)
    return false;
  // The body of a PUT to a key is only copied.
  return request.method == "POST" || (request.method == "PUT" && !request.target.starts_with("/kv/") &&
                                      !request.target.starts_with("/keyspaces/"));
}

// `request` points into the connection's parser, which stays as it is while the request is held.
void http_loop::convert_aside(const std::shared_ptr<http_connection>& from, http_request request, bool sure) {
  const auto made = std::make_shared<std::pair<guarded_routes::resolution, principal>>();
  channel_.convert_aside(
      [this, made, request = std::move(request), certificate = std::string{from->certificate()},
       address = from->address(), sure]() mutable {
        made->first = routes_.resolve(request, certificate, address, sure);
        made->second = request.who;
      },
      [this, from, made] {
        if (!from->closed()) {
          converted_ = std::move(*made);
          from->go_on_after_conversion();
          ENSURE(!converted_, "a connection has dropped the request that it held");
          return touch(from);
        }
        if (const auto* call = std::get_if<http_call>(&made->first.next); call != nullptr && call->audited)
          routes_.control().record_outcome(*call->audited, "connection_closed");
      });
}

// `fields` points into the connection's parser, which reads nothing more until `on_screened`.
void http_loop::screen(const std::shared_ptr<http_connection>& from, std::string_view method,
                       std::string_view target, const request_fields& fields) {
  repeatable_check check;
  check.source = {from->address(), std::string{method}, std::string{target.substr(0, target.find('?'))}};
  check.run = [from, fields](request_guard& guard) {
    return guard.authenticate(credentials_of(fields, from->certificate())) &&
           guard.admit(required_right::user);
  };
  check.passed = [this, from](const request_guard& guard) {
    from->on_screened(guard.enforced() ? guard.who().name : "");
    touch(from);
  };
  check.denied = [this, from, fields](const denial& why) {
    from->on_screened(answer_of(why, fields));
    touch(from);
  };
  check.is_gone = [from] { return from->closed(); };
  channel_.checks().check(std::make_shared<repeatable_check>(std::move(check)), false);
}

bool http_loop::pace_anonymous(const std::shared_ptr<http_connection>& from) {
  const auto now = now_here();
  anonymous_until_ = std::max(anonymous_until_, now) + anonymous_interval;
  if (paused_.empty() && anonymous_until_ - now <= anonymous_burst)
    return true;
  anonymous_until_ = std::min(anonymous_until_, now + anonymous_burst);
  // Evicted connections would pile up otherwise.
  if (paused_.size() >= 2 * options_.connections_max)
    std::erase_if(paused_, [](const auto& connection) { return connection.expired(); });
  paused_.push_back(from);
  if (paused_.size() == 1)
    release_paused();
  return false;
}

void http_loop::release_paused() {
  pace_timer_.expires_after(pace_tick);
  pace_timer_.async_wait([this](socket_error stopped) {
    if (stopped)
      return;
    for (auto left = pace_tick / anonymous_interval; left > 0 && !paused_.empty(); paused_.pop_front())
      if (auto connection = paused_.front().lock(); connection && !connection->closed()) {
        connection->unpause();
        touch(std::move(connection));
        --left;
      }
    if (!paused_.empty())
      release_paused();
  });
}

void http_loop::trim_later() {
  if (roster_.is_over_budget() && !std::exchange(trim_requested_, true))
    later([this] {
      trim_requested_ = false;
      roster_.trim(now_here());
    });
}

http_answer http_loop::audited(const std::shared_ptr<audit_entry>& begun, http_answer answer) {
  if (begun)
    routes_.control().record_outcome(*begun, error_code_of(answer));
  return answer;
}

void http_loop::do_beside(const std::shared_ptr<http_connection>& from, std::uint64_t slot, http_call call) {
  const auto what = std::make_shared<http_call>(std::move(call));
  const auto made = std::make_shared<std::variant<own_request, http_answer>>();
  const auto go_on = [this, from, slot, what, made] {
    if (from->closed()) {
      if (what->audited)
        routes_.control().record_outcome(*what->audited, "connection_closed");
      return;
    }
    if (auto* own = std::get_if<own_request>(made.get())) {
      if (!what->slow->guesses_for.empty())
        routes_.control().identities().attempt_succeeded(what->slow->guesses_for,
                                                         network_of(from->address()));
      adopt(*what, std::move(*own));
      what->slow.reset();
      dispatch(from, slot, std::move(*what));
    } else {
      from->answer(slot, audited(what->audited, std::get<http_answer>(std::move(*made))));
    }
    touch(from);
  };
  if (!channel_.run_aside([what, made] { *made = what->slow->work(); }, go_on))
    from->answer(slot,
                 audited(what->audited,
                         error_answer(http_error::overloaded,
                                      "Too many password checks are pending; not executed. Retry later.")));
}

}  // namespace quorate
