// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/ports/http/inner_request.hpp"

#include "actors/user_name.hpp"
#include "runtime/ports/http/http_loop.hpp"

#include <utility>

namespace quorate {

namespace {

/// The cluster's timeout for requests may be long, and a survey sends many in turn.
constexpr duration inner_timeout = std::chrono::seconds{5};

class inner_origin final : public request_origin {
public:
  inner_origin(inner_request request, http_call& call, std::string node)
      : request_(std::move(request)), page_(call.page), answer_(std::move(call.answer)),
        follow_up_(std::move(call.follow_up)), node_(std::move(node)) {}

  void respond(request_result& result) override {
    request_.done([page = page_, answer = answer_, node = node_, reply = result.reply] {
      if (reply.code != errc::ok)
        return detailed_error_answer(reply.code, reply.body);
      return answer ? answer(reply.body.view()) : answer_of(*page, reply, node);
    });
  }

  [[nodiscard]] std::optional<payload> next_round(std::string_view answer) override {
    return follow_up_ ? follow_up_(answer) : std::nullopt;
  }

private:
  inner_request request_;
  const http_page* page_;
  std::function<http_answer(std::string_view body)> answer_;
  next_query follow_up_;
  std::string node_;
};

}  // namespace

void serve_inner_request(http_loop& loop, inner_request request) {
  http_request parsed{.method = "GET",
                      .target = request.target,
                      .body = {},
                      .fields = {.host = "localhost", .wants_built_in = true},
                      .keyspace_lookup = request.keyspace_lookup};
  // The user has been authenticated, so the name counts like a connection's certificate.
  const auto identity = request.who.name.empty() ? unnamed_certificate : std::string_view{request.who.name};
  auto next = loop.routes().resolve(parsed, identity, "local", true).next;
  if (auto* call = std::get_if<http_call>(&next)) {
    call->request.timeout = inner_timeout;
    auto origin = std::make_unique<inner_origin>(std::move(request), *call, loop.options().node);
    loop.channel().submit(std::move(call->request), std::move(origin), {.audited = std::move(call->audited)});
  } else if (const auto* update = std::get_if<guarded_routes::update_keyspaces>(&next)) {
    const auto go_on = [&loop, request](errc result) {
      serve_inner_request(loop, {request.target, request.who, request.done, result});
    };
    if (const auto failed = loop.update_keyspaces(*update, go_on))
      go_on(*failed);
  } else {
    // Only a password or an outdated node holds a request, and this one has neither.
    request.done([answer = std::get<http_answer>(std::move(next))] { return answer; });
  }
}

}  // namespace quorate
