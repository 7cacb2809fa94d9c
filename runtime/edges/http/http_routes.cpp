// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/edges/http/http_routes.hpp"

#include "actors/ensure.hpp"
#include "runtime/edges/http/http_target.hpp"
#include "runtime/edges/http/json_text.hpp"

#include <algorithm>

namespace quorate {

namespace {

constexpr std::uint64_t timeout_ms_max = 60'000;

http_answer refuse_method(std::string_view message, method_set allow) {
  auto answer = error_answer(http_error::method_not_allowed, message);
  answer.allow = allow;
  return answer;
}

/// To OPTIONS: nothing but what is allowed.
http_answer options_answer(method_set allow) {
  http_answer answer;
  answer.allow = allow;
  return answer;
}

http_answer target_answer(target_fault fault) {
  return fault == target_fault::bad_host
             ? error_answer(http_error::malformed_request,
                            "The host in the request target must be host or host:port.")
             : error_answer(http_error::bad_path,
                            "A percent sign in the path must be followed by two hexadecimal digits.");
}

constexpr std::string_view any_segment = "{name}";

/// What stands where the path has {name}; empty where it has none.
std::string_view name_in(std::string_view path, const std::vector<std::string>& segments) {
  const auto before = path.find(any_segment);
  if (before == std::string_view::npos)
    return {};
  const auto slashes = std::count(path.begin(), path.begin() + static_cast<std::ptrdiff_t>(before), '/');
  return segments[static_cast<std::size_t>(slashes - 1)];
}

/// Whether these are the segments of "/a/b".
bool is_path(std::string_view path, const std::vector<std::string>& segments) {
  for (const auto& segment : segments) {
    if (!path.starts_with('/'))
      return false;
    path.remove_prefix(1);
    const auto end = std::min(path.find('/'), path.size());
    if (path.substr(0, end) != segment && (path.substr(0, end) != any_segment || segment.empty()))
      return false;
    path.remove_prefix(end);
  }
  return path.empty() && !segments.empty();
}

/// "/a, /b or /c".
std::string listed(std::span<const http_page> pages) {
  std::vector<std::string_view> paths;
  for (const auto& page : pages)
    if (std::ranges::find(paths, page.path) == paths.end())
      paths.push_back(page.path);
  std::string out;
  for (std::size_t i = 0; i < paths.size(); ++i)
    out.append(i == 0 ? "" : i + 1 == paths.size() ? " or " : ", ").append(paths[i]);
  return out;
}

/// How long a request may take, and whether it waits where no majority is in sight.
struct patience {
  std::chrono::milliseconds timeout;
  bool wait = false;
  bool ordered = false;  ///< behind the writes before it on its connection
};

std::variant<patience, http_answer> read_patience(const http_query& query,
                                                  std::chrono::milliseconds otherwise) {
  auto timeout = static_cast<std::uint64_t>(otherwise.count());
  if (auto fault = query.read("timeout_ms", 1, timeout_ms_max, timeout))
    return error_answer(http_error::bad_parameter, *fault);
  const auto is = [&](std::string_view name) {
    const auto* text = query.find(name);
    return text != nullptr && *text == "true";
  };
  for (const auto* name : {"wait", "ordered"})
    if (const auto* text = query.find(name); text != nullptr && *text != "true" && *text != "false")
      return error_answer(http_error::bad_parameter,
                          "The parameter \"" + std::string{name} + "\" must be \"true\" or \"false\".");
  return patience{std::chrono::milliseconds{timeout}, is("wait"), is("ordered")};
}

std::variant<http_call, http_answer> call(const http_page& page, const page_request& asked,
                                          const edge_backend& backend, std::chrono::milliseconds timeout) {
  if (const auto unsupported = backend.check_route ? backend.check_route(page.path) : std::nullopt)
    return error_answer(http_error::not_spoken, unsupported->message);
  auto read = read_patience(asked.query, timeout);
  if (auto* fault = std::get_if<http_answer>(&read))
    return std::move(*fault);
  auto result = page.handle(asked, backend);
  if (auto* answer = std::get_if<http_answer>(&result))
    return std::move(*answer);
  if (auto* wish = std::get_if<stream_wish>(&result))
    return http_call{&page, {}, std::move(*wish)};
  http_call out{.page = &page};
  if (auto* own = std::get_if<own_request>(&result)) {
    out.request = std::move(own->request);
    out.answer = std::move(own->answer);
  } else if (auto* slow = std::get_if<slow_page>(&result)) {
    out.slow = std::move(*slow);
  } else {
    ENSURE(page.kind != page_class::at_once, "a page that is answered at once has no answer");
    out.request = std::get<client_request>(std::move(result));
  }
  const auto& how = std::get<patience>(read);
  out.request.timeout = how.timeout;
  out.request.wait = how.wait;
  out.ordered = how.ordered;
  out.request.who = asked.who;
  // What one client calls its command says nothing of another one's.
  if (!asked.fields.idempotency_key.empty() && out.request.kind == request_kind::write)
    out.request.idempotency = std::string{asked.who.name}.append("\n").append(asked.fields.idempotency_key);
  return out;
}

}  // namespace

http_routes::http_routes(std::span<const http_page> pages) : pages_(pages) {
  for (const auto& page : pages) {
    ENSURE(page.handle && (page.answer || page.events || page.kind == page_class::at_once),
           "a page without a handler");
    allowed_somewhere_ |= page.methods;
  }
  allowed_somewhere_ = with_implied(allowed_somewhere_);
}

http_routes::match http_routes::find_row(const std::vector<std::string>& segments, http_method method) const {
  match out;
  for (const auto& page : pages_) {
    if (!is_path(page.path, segments))
      continue;
    out.path = page.path;
    out.allow |= with_implied(page.methods);
    if (page.methods.has(method))
      out.page = &page;
  }
  return out;
}

std::variant<http_call, http_answer> http_routes::find(const http_request& request,
                                                       const edge_backend& backend,
                                                       std::chrono::milliseconds timeout,
                                                       const page_guard& guard) const {
  const auto asked = method_named(request.method);
  if (!asked)
    return error_answer(http_error::not_implemented,
                        "The method " + in_quotes(request.method) +
                            " is unknown; supported methods: " + text(allowed_somewhere_) + ".");
  if (asked == http_method::connect)
    return refuse_method("This node is not a proxy.", allowed_somewhere_);
  auto read = read_target(request.target);
  if (const auto* fault = std::get_if<target_fault>(&read))
    return target_answer(*fault);
  const auto& wanted = std::get<http_target>(read);
  if (wanted.whole_server && asked == http_method::options)
    return options_answer(allowed_somewhere_);
  // The answer to HEAD is that to GET; whoever sends it leaves the body out.
  const auto method = asked == http_method::head ? http_method::get : *asked;
  const auto found = find_row(wanted.segments, method);
  if (found.allow.empty() && !wanted.segments.empty() && wanted.segments.back().empty()) {
    auto named = wanted.segments;
    named.back() = any_segment;
    if (!find_row(named, method).allow.empty())
      return error_answer(http_error::bad_path, "A name is missing after " + in_quotes(wanted.path) +
                                                    ": it must be at least one byte long.");
  }
  if (found.allow.empty())
    return error_answer(http_error::not_found,
                        "Unknown endpoint " + in_quotes(wanted.path) + "; try " + listed(pages_) + ".");
  if (asked == http_method::options)
    return options_answer(found.allow);
  if (!found.page)
    return refuse_method(
        "The endpoint " + std::string{found.path} + " accepts " + text(found.allow) + " only.", found.allow);
  if (auto refused = guard ? guard(*found.page) : std::nullopt)
    return std::move(*refused);
  auto query = http_query::parse(wanted.query, found.page->parameters);
  if (const auto* fault = std::get_if<std::string>(&query))
    return error_answer(http_error::bad_parameter, *fault);
  return call(*found.page,
              {method, std::get<http_query>(query), request.body, request.who,
               name_in(found.page->path, wanted.segments), request.fields},
              backend, timeout);
}

http_answer answer_of(const http_page& page, const client_reply& reply, std::string_view node) {
  if (reply.code != errc::ok)
    return error_answer(reply.code, reply.body.view());
  return page.answer(reply.shown.empty() ? reply.body.view() : reply.shown.view(), node);
}

}  // namespace quorate
