// SPDX-License-Identifier: BSD-3-Clause
// The part of the HTTP event loop that holds a request while the node catches up or hashes a password.
#include "runtime/edges/http/http_loop.hpp"

#include <utility>

namespace quorate {

http_loop::parsed_request http_loop::parse(const std::shared_ptr<http_connection>& from, http_request request,
                                           std::string_view certificate, bool sure) {
  auto resolved = routes_.resolve(request, certificate, from->address(), sure);
  parsed_page_ = resolved.page;
  parsed_who_ = request.who.name;
  if (auto* call = std::get_if<http_call>(&resolved.next))
    return std::move(*call);
  if (auto* answer = std::get_if<http_answer>(&resolved.next))
    return std::move(*answer);
  if (auto* pending = std::get_if<guarded_routes::verify_password>(&resolved.next))
    return verify_password(from, std::move(*pending));
  if (const auto* update = std::get_if<guarded_routes::update_keyspaces>(&resolved.next)) {
    request.keyspace_lookup = update_keyspaces(*update, [from](errc result) {
      from->go_on_after_lookup(result);
      if (!from->closed())
        from->resume();
    });
    return request.keyspace_lookup ? parse(from, std::move(request), certificate, sure) : held_request{};
  }
  const auto verdict =
      admit(request_guard::catch_up_query(options_.answer_timeout), {.connection = from, .makes_sure = true});
  if (verdict == admission_verdict::admitted)
    return held_request{};
  return parse(from, std::move(request), certificate, true);
}

http_loop::parsed_request http_loop::verify_password(const std::shared_ptr<http_connection>& from,
                                                     guarded_routes::verify_password pending) {
  auto verify = [this, from, pending = std::move(pending)] {
    auto denied = routes_.control().identities().verify(*pending.check, access_control::now());
    asio::post(io_, [this, from, pending, denied = std::move(denied)] {
      if (denied)
        from->refuse_held(routes_.reject(pending, routes_.control().confirm(*denied, access_control::now())));
      else
        from->go_on();
      if (!from->closed())
        from->resume();
    });
  };
  // A connection holds one request at a time, so every open connection finds room.
  if (verifier_.add(std::move(verify), options_.connections_max))
    return held_request{};
  return error_answer(http_error::too_many_connections, "Too many password checks are pending; retry later.");
}

std::optional<http_answer> http_loop::audited(const std::shared_ptr<audit_entry>& begun, http_answer answer) {
  if (begun)
    routes_.control().record_outcome(*begun, error_code_of(answer));
  return answer;
}

void http_loop::audit_reply(const client_reply& reply, const asker& to, std::string_view outcome) {
  if (to.audited)
    routes_.control().record_outcome(*to.audited, outcome, reply.body.view());
  else if (reply.code == errc::forbidden && to.page != nullptr)
    routes_.control().record_outcome({to.who.name, "", to.connection->address(),
                                      text(to.page->methods) + " " + std::string{to.page->path}},
                                     outcome, reply.body.view());
}

std::optional<http_answer> http_loop::do_beside(const std::shared_ptr<http_connection>& from,
                                                std::uint64_t slot, http_call call) {
  const auto what = std::make_shared<http_call>(std::move(call));
  const auto begun = beside_.add([this, from, slot, what] {
    auto made = std::make_shared<std::variant<own_request, http_answer>>(what->slow->work());
    asio::post(io_, [this, from, slot, what, made] {
      if (from->closed()) {
        if (what->audited)
          routes_.control().record_outcome(*what->audited, "connection_closed");
        return;
      }
      std::optional<http_answer> known;
      if (auto* own = std::get_if<own_request>(made.get())) {
        if (!what->slow->guesses_for.empty())
          routes_.control().identities().attempt_succeeded(what->slow->guesses_for,
                                                           network_of(from->address()));
        adopt(*what, std::move(*own));
        what->slow.reset();
        known = dispatch(from, slot, std::move(*what));
      } else {
        known = audited(what->audited, std::get<http_answer>(std::move(*made)));
      }
      if (known)
        from->answer(slot, std::move(*known));
      from->resume();
    });
  });
  if (begun)
    return std::nullopt;
  return audited(what->audited,
                 error_answer(http_error::overloaded,
                              "Too many password checks are pending; not executed. Retry later."));
}

}  // namespace quorate
