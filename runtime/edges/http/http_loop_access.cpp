// SPDX-License-Identifier: BSD-3-Clause
// Of the event loop behind an HTTP gateway: who asks, and whether he may.
#include "runtime/access/restricted_mode.hpp"
#include "runtime/edges/http/http_loop.hpp"
#include "runtime/sockets/ip_address.hpp"

#include <algorithm>
#include <utility>

namespace quorate {

namespace {

std::string action_of(const http_request& request) {
  return std::string{request.method}.append(" ").append(request.target.substr(0, request.target.find('?')));
}

/// What is always written down: logins, and whatever is an administrator's.
bool is_deed(const http_page& page, http_method method) {
  return page.right == page_right::admin || (page.right != page_right::content && method != http_method::get);
}

}  // namespace

bool http_loop::write_down(const audit_entry& entry) {
  if (entry.outcome == "unauthenticated" || entry.outcome == "wrong_credentials" ||
      entry.outcome == "too_many_attempts")
    ++unknown_callers_;
  else if (entry.outcome == "forbidden")
    ++forbidden_;
  return !backend_.audit || backend_.audit(entry);
}

bool http_loop::make_sure(const std::shared_ptr<http_connection>& from) {
  client_request query;
  query.kind = request_kind::read;
  query.about_users = true;
  access::Query nothing;
  nothing.set_what(access::Query::NOTHING);
  query.body = payload{nothing.SerializeAsString()};
  query.timeout = std::min<duration>(options_.answer_timeout, std::chrono::seconds{1});
  return admit(std::move(query), {.connection = from, .makes_sure = true}) == admission_verdict::admitted;
}

http_loop::parsed_request http_loop::look_at(const std::shared_ptr<http_connection>& from,
                                             const std::shared_ptr<password_check>& check,
                                             const std::string& action) {
  const auto begun = beside_.add([this, from, check, action] {
    const auto good = password_matches(check->hash, check->password);
    asio::post(io_, [this, from, check, action, good] {
      if (good) {
        access_.accept(*check, now_here());
        from->go_on();
      } else {
        static_cast<void>(write_down({std::string{user_prefix} + check->user, "password", from->address(),
                                      action, "wrong_credentials"}));
        from->refuse_held(http_access::wrong_credentials());
      }
      if (!from->closed())
        from->resume();
    });
  });
  if (begun)
    return held_request{};
  return error_answer(http_error::too_many_connections, "Too many password checks are pending; retry later.");
}

std::optional<std::string> http_loop::judge(const access_rules& rules, http_call& call) const {
  if (call.stream) {
    auto& wish = *call.stream;
    auto& need = wish.needs.emplace_back(access_need{access_verb::read, wish.service});
    if (wish.key) {
      need = access_need::key(access_verb::read, *wish.key);
      need.service = wish.service;
    } else if (!wish.prefix.empty()) {
      need.from = wish.prefix;
      need.to = end_of_prefix(wish.prefix);
    }
    return rules.refuse(call.request.who, wish.needs);
  }
  if (call.request.about_users || call.slow || call.request.change || rules.is_admin(call.request.who))
    return std::nullopt;
  return rules.refuse(call.request.who, backend_.needs(call.request));
}

http_loop::parsed_request http_loop::parse(const std::shared_ptr<http_connection>& from, http_request request,
                                           std::string_view certificate, bool sure) {
  parsed_page_ = nullptr;
  parsed_who_.clear();
  const auto rules = backend_.rules ? backend_.rules() : nullptr;
  const auto judged = rules && rules->judged();
  http_access::finding found;
  if (judged) {
    found = access_.recognize(*rules, request.fields, {certificate, from->address()}, sure, now_here());
    if (found.unsure && make_sure(from))
      return held_request{};
    if (found.unsure)
      found = access_.recognize(*rules, request.fields, {certificate, from->address()}, true, now_here());
    if (found.check)
      return look_at(from, found.check, action_of(request));
  } else {
    found = {.who = {std::string{certificate}}, .via = "certificate"};
  }
  request.who = found.who;
  parsed_who_ = found.who.name;
  const auto line = [&](std::string outcome) {
    return audit_entry{found.who.name, std::string{found.who.name.empty() ? "" : found.via}, from->address(),
                       action_of(request), std::move(outcome)};
  };
  auto refused = false;
  std::shared_ptr<audit_entry> audited;
  // Who was an administrator may not be one any more, and another node knows: what only such may do waits until this one does.
  auto must_be_sure = false;
  const auto guard = [&](const http_page& page) -> std::optional<http_answer> {
    parsed_page_ = &page;
    if (options_.restricted && !is_loopback(from->address()) && !restricted_mode::allows_route(page.path))
      return error_answer(http_error::forbidden, restricted_mode::rejection);
    if (page.path == options_.open_page)
      return std::nullopt;
    // A browser shows its user's certificate to whatever page makes it ask.
    const auto& from_page = request.fields.fetch_site;
    if ((from_page == "cross-site" || from_page == "same-site") && request.method != "GET" &&
        request.method != "HEAD")
      return error_answer(http_error::forbidden, "Cross-site request rejected; not executed.");
    must_be_sure = judged && !sure && !found.who.name.empty() &&
                   (page.right == page_right::admin || page.right == page_right::joining);
    if (must_be_sure)
      return http_answer{};
    if (judged) {
      auto why = access_.refuse(*rules, found, page.right);
      refused = why.has_value();
      if (!why && page.right != page_right::anybody &&
          access_.too_fast(*rules, found.who, request.body.size(), now_here()))
        why = error_answer(http_error::rate_limited,
                           found.who.name + " exceeded the rate limit; not executed.");
      if (why)
        return why;
    }
    // Where it waits until this node is up to date, it is asked for again.
    if (judged && !sure && page.right == page_right::anybody)
      return std::nullopt;
    const auto reads = page.kind != page_class::write;
    const auto method = method_named(request.method).value_or(http_method::get);
    if (!backend_.audit ||
        !(is_deed(page, method) ||
          (page.right == page_right::content && (reads ? backend_.audit_reads : backend_.audit_writes))))
      return std::nullopt;
    audited = std::make_shared<audit_entry>(line("begun"));
    if (!write_down(*audited))
      return error_answer(http_error::audit_failed,
                          "The request could not be recorded in the node's audit log; not executed.");
    return std::nullopt;
  };
  auto out = routes_.find(request, backend_, options_.answer_timeout, guard);
  if (must_be_sure)
    return make_sure(from) ? parsed_request{held_request{}}
                           : parse(from, std::move(request), certificate, true);
  auto* call = std::get_if<http_call>(&out);
  if (judged && call != nullptr && call->page->right == page_right::content) {
    call->request.who = found.who;
    if (const auto why = judge(*rules, *call)) {
      out = error_answer(errc::forbidden, *why);
      call = nullptr;
      refused = true;
    }
  }
  if (call != nullptr && call->page->right == page_right::joining &&
      found.who.name.starts_with(node_prefix) && call->request.change &&
      found.who.name != std::string{node_prefix} + call->request.change->node.name) {
    out = error_answer(http_error::forbidden, found.who.name + " may only add itself.");
    call = nullptr;
  }
  if (call != nullptr && call->slow && !call->slow->guesses_for.empty()) {
    // He may have got his password at another node just now.
    if (judged && !sure && make_sure(from))
      return held_request{};
    if (auto wait = access_.may_guess(call->slow->guesses_for, from->address(), now_here())) {
      out = std::move(*wait);
      call = nullptr;
    }
  }
  if (call != nullptr) {
    call->audited = std::move(audited);
    return std::move(*call);
  }
  auto& answer = std::get<http_answer>(out);
  // He may have been allowed it at another node just now.
  if (refused && !sure && !found.who.name.empty() && make_sure(from))
    return held_request{};
  if (refused || audited || answer.status == 403)
    static_cast<void>(write_down(line(error_code_of(answer))));
  return std::move(answer);
}

std::optional<http_answer> http_loop::do_beside(const std::shared_ptr<http_connection>& from,
                                                std::uint64_t slot, http_call call) {
  const auto what = std::make_shared<http_call>(std::move(call));
  const auto begun = beside_.add([this, from, slot, what] {
    auto made = std::make_shared<std::variant<own_request, http_answer>>(what->slow->work());
    asio::post(io_, [this, from, slot, what, made] {
      if (from->closed())
        return;
      std::optional<http_answer> known;
      if (auto* own = std::get_if<own_request>(made.get())) {
        own->request.timeout = what->request.timeout;
        own->request.wait = what->request.wait;
        if (!what->slow->guesses_for.empty())
          access_.guessed(what->slow->guesses_for, from->address());
        if (own->request.who.name.empty())
          own->request.who = what->request.who;
        else if (what->audited)
          what->audited->principal = own->request.who.name;
        what->request = std::move(own->request);
        what->answer = std::move(own->answer);
        what->slow.reset();
        known = dispatch(from, slot, std::move(*what));
      } else {
        known = std::get<http_answer>(std::move(*made));
        if (what->audited) {
          what->audited->outcome = error_code_of(*known);
          static_cast<void>(write_down(*what->audited));
        }
      }
      if (known)
        from->answer(slot, std::move(*known));
      from->resume();
    });
  });
  if (begun)
    return std::nullopt;
  return error_answer(http_error::overloaded,
                      "Too many password checks are pending; not executed. Retry later.");
}

}  // namespace quorate
