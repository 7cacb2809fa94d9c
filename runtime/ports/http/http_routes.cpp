// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/ports/http/http_routes.hpp"

#include "actors/ensure.hpp"
#include "actors/idempotency_key.hpp"
#include "actors/service.hpp"
#include "runtime/ports/gateway/edge_backend.hpp"
#include "runtime/ports/http/json_text.hpp"

#include <algorithm>
#include <utility>

namespace quorate {

namespace {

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
constexpr std::string_view keyspace_segment = "{keyspace}";

bool has_key_segment(std::string_view path) {
  return path.starts_with("/kv/{name}") || path.starts_with("/keyspaces/{keyspace}/kv/{name}");
}

/// Whether a segment of a route, such as "{name}", matches any text.
bool is_placeholder(std::string_view segment) {
  return segment == any_segment || segment == "{message}";
}

std::vector<std::string_view> split_path(std::string_view path) {
  std::vector<std::string_view> out;
  while (path.starts_with('/')) {
    path.remove_prefix(1);
    out.push_back(path.substr(0, path.find('/')));
    path.remove_prefix(out.back().size());
  }
  return out;
}

/// Redirects a directory such as "/console" to "/console/", where its relative links work.
http_answer redirect_to_directory(std::string_view path) {
  path.remove_suffix(1);
  http_answer answer;
  answer.status = 308;
  // A relative reference stays correct behind a proxy that adds a prefix.
  answer.fields.add("Location", std::string{path.substr(path.rfind('/') + 1)} + "/");
  return answer;
}

/// "/a, /b or /c": the endpoints below a keyspace, or all others.
std::string listed(std::span<const http_page> pages, bool in_keyspace) {
  std::vector<std::string_view> paths;
  for (const auto& page : pages)
    if (page.path.starts_with("/keyspaces/{keyspace}/") == in_keyspace &&
        std::ranges::find(paths, page.path) == paths.end())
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
};

std::variant<patience, http_answer> read_patience(const http_page& page, const http_query& query,
                                                  std::chrono::milliseconds otherwise) {
  auto timeout = static_cast<std::uint64_t>(page.timeout_default.value_or(otherwise).count());
  const auto timeout_max = static_cast<std::uint64_t>(page.timeout_max.count());
  if (auto fault = query.read("timeout_ms", 1, timeout_max, timeout))
    return error_answer(http_error::bad_parameter, *fault);
  patience out{std::chrono::milliseconds{timeout}};
  if (auto fault = query.read_flag("wait", out.wait))
    return error_answer(http_error::bad_parameter, *fault);
  // All requests of a connection are ordered, so only a transaction that reads looks at the value.
  if (auto ordered = false; const auto fault = query.read_flag("ordered", ordered))
    return error_answer(http_error::bad_parameter, *fault);
  return out;
}

/// The CLI and the Python client of 0.6.0 put a random key on every write. They ask for built-in endpoints, and name no user agent.
bool is_key_of_own_client(const request_fields& fields) {
  constexpr std::size_t hex_digits = 32;
  const auto key = fields.idempotency_key;
  return fields.wants_built_in && !fields.has_user_agent &&
         key.find_first_not_of("0123456789abcdef-") == std::string_view::npos &&
         key.size() - static_cast<std::size_t>(std::ranges::count(key, '-')) == hex_digits;
}

/// A write must not go ahead as if its condition held.
std::optional<http_answer> refuse_conditions(const http_page& page, const page_request& asked) {
  if ((asked.fields.if_match.empty() && asked.fields.if_none_match.empty()) ||
      asked.method == http_method::get || page.is_custom || page.path.ends_with("/kv/{name}") ||
      page.path.ends_with("/txn") || page.path.ends_with("/increment") ||
      (asked.method != http_method::del &&
       (page.path == "/access/users/{name}" || page.path == "/access/roles/{name}")))
    return std::nullopt;
  return error_answer(http_error::bad_parameter,
                      "This endpoint evaluates neither If-Match nor If-None-Match; not executed.");
}

std::variant<http_call, http_answer> call(const http_page& page, const page_request& asked,
                                          const edge_backend& backend, std::chrono::milliseconds timeout) {
  // What a built-in route needs says nothing about a custom one with the same path.
  const auto path = page.is_custom ? std::string_view{} : page.path;
  if (const auto unsupported = backend.data->check_route(path))
    return error_answer(unsupported->code == errc::not_founded ? http_error::not_founded
                                                               : http_error::not_spoken,
                        unsupported->message, backend.data->refusal_fields(path));
  auto read = read_patience(page, asked.query, timeout);
  if (auto* fault = std::get_if<http_answer>(&read))
    return std::move(*fault);
  if (auto refusal = refuse_conditions(page, asked))
    return std::move(*refusal);
  auto result = page.handle(asked, backend);
  if (auto* answer = std::get_if<http_answer>(&result))
    return std::move(*answer);
  if (auto* wish = std::get_if<stream_wish>(&result))
    return http_call{&page, {}, std::move(*wish)};
  http_call out{.page = &page};
  auto idempotency_key = asked.fields.idempotency_key;
  if (auto* own = std::get_if<own_request>(&result)) {
    if (own->has_idempotency_key)
      idempotency_key = {};
    out.request = std::move(own->request);
    out.answer = std::move(own->answer);
    out.follow_up = std::move(own->follow_up);
    out.then = std::move(own->then);
    out.calls_handler = own->calls_handler;
    out.run = std::move(own->run);
  } else if (auto* slow = std::get_if<slow_page>(&result)) {
    out.slow = std::move(*slow);
  } else if (auto* change = std::get_if<cluster_wish>(&result)) {
    ENSURE(page.reconfigured != nullptr, "a page asks for a reconfiguration, but has no response to it");
    out.reconfiguration = std::make_shared<const cluster_wish>(std::move(*change));
  } else if (auto* admin = std::get_if<keyspace_change>(&result)) {
    out.keyspace = std::make_shared<const keyspace_change>(std::move(*admin));
  } else if (const auto* lookup = std::get_if<look_up_keyspaces>(&result)) {
    out.lookup = *lookup;
  } else {
    ENSURE(page.kind != page_class::at_once, "a page that is answered at once has no answer");
    out.request = std::get<client_request>(std::move(result));
  }
  const auto& how = std::get<patience>(read);
  out.request.timeout = how.timeout;
  out.request.wait = how.wait;
  out.request.who = asked.who;
  // What one client calls its command says nothing of another one's.
  if (idempotency_key.empty() || out.request.kind != request_kind::write)
    return out;
  out.request.idempotency = owner_name(asked.who).append("\n").append(idempotency_key);
  if (is_key_of_own_client(asked.fields) && backend.data->level() >= timed_keys_level)
    out.request.idempotency.insert(0, 1, quorate::idempotency_key::automatic_mark);
  return out;
}

}  // namespace

bool paths_overlap(std::string_view one, std::string_view other) {
  auto a = split_path(one);
  auto b = split_path(other);
  // A key covers as many segments as the other path needs.
  const auto stretch = [](std::vector<std::string_view>& segments, std::size_t size) {
    segments.insert(std::ranges::find(segments, any_segment), size - segments.size(), any_segment);
  };
  if (has_key_segment(one) && a.size() < b.size())
    stretch(a, b.size());
  if (has_key_segment(other) && b.size() < a.size())
    stretch(b, a.size());
  const auto covers = [](std::string_view pattern, std::string_view text) {
    return pattern == text || (!text.empty() && (is_placeholder(pattern) || pattern == keyspace_segment));
  };
  return std::ranges::equal(a, b, [&](auto x, auto y) { return covers(x, y) || covers(y, x); });
}

http_routes::http_routes(std::span<const http_page> pages) : pages_(pages) {
  for (const auto& page : pages) {
    ENSURE(page.handle &&
               (page.answer || page.events || page.reconfigured || page.kind == page_class::at_once),
           "a page without a handler");
    allowed_somewhere_ |= page.methods;
    auto& row = routes_.emplace_back(route{&page, split_path(page.path), has_key_segment(page.path)});
    const auto index_of = [&](std::string_view segment) {
      return static_cast<std::size_t>(std::ranges::find(row.segments, segment) - row.segments.begin());
    };
    row.name_at = index_of(any_segment);
    row.keyspace_at = index_of(keyspace_segment);
  }
  allowed_somewhere_ = with_implied(allowed_somewhere_);
}

bool http_routes::route::matches(std::span<const std::string> target) const {
  if (target.empty() || target.size() < segments.size() || (!has_key && target.size() > segments.size()))
    return false;
  // The many routes of keyspaces share their first two segments, so the third rules most of them out.
  if (keyspace_at == 1 && name_at > 2 && segments[2] != target[2] && !is_placeholder(segments[2]))
    return false;
  const auto extra = target.size() - segments.size();
  for (std::size_t i = 0; i < segments.size(); ++i) {
    // A key absorbs the extra segments.
    const auto& text = target[i > name_at ? i + extra : i];
    if (i == keyspace_at              ? text.empty()
        : is_placeholder(segments[i]) ? text.empty() && extra == 0
                                      : segments[i] != text)
      return false;
  }
  return true;
}

bool http_routes::route::wins_over(const route& other, bool wants_built_in) const {
  if (wants_built_in && page->is_custom != other.page->is_custom)
    return !page->is_custom;
  // A row with a suffix such as "/increment" wins over one that takes the suffix as part of the key.
  // Otherwise the later row wins, and custom rows come last.
  return segments.size() >= other.segments.size();
}

std::string http_routes::route::name_in(std::span<const std::string> target) const {
  if (name_at == segments.size())
    return {};
  auto name = target[name_at];
  for (const auto& more : target.subspan(name_at + 1, target.size() - segments.size()))
    name.append("/").append(more);
  if (name_at + 1 < segments.size() && is_placeholder(segments.back()))
    name.append("/").append(target.back());
  return name;
}

http_routes::match http_routes::find_row(std::span<const std::string> segments, http_method method,
                                         bool wants_built_in) const {
  match out;
  for (const auto& row : routes_) {
    if (!row.matches(segments))
      continue;
    out.path = row.page->path;
    out.allow |= with_implied(row.page->methods);
    if (row.page->methods.has(method) && (out.row == nullptr || row.wins_over(*out.row, wants_built_in)))
      out.row = &row;
  }
  return out;
}

std::variant<http_routes::match, http_answer>
http_routes::find_without_slash(http_target& target, http_method method, bool wants_built_in) const {
  target.segments.back() = any_segment;
  const auto named = find_row(target.segments, method, wants_built_in);
  target.segments.pop_back();
  // Served in place: a load balancer's probe would count a redirect as healthy.
  const auto plain = find_row(target.segments, method, wants_built_in);
  // "DELETE /leases/$id" with an empty variable must not reach another endpoint.
  if (named.row != nullptr || (plain.row == nullptr && !named.allow.empty()))
    return error_answer(http_error::bad_path, "A name is missing after " + in_quotes(target.path) +
                                                  ": it must be at least one byte long.");
  return plain;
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
  auto& wanted = std::get<http_target>(read);
  if (wanted.whole_server && asked == http_method::options)
    return options_answer(allowed_somewhere_);
  // The answer to HEAD is that to GET; whoever sends it leaves the body out.
  const auto method = asked == http_method::head ? http_method::get : *asked;
  const auto wants_built_in = request.fields.wants_built_in;
  auto found = find_row(wanted.segments, method, wants_built_in);
  const auto in_keyspace = wanted.segments.size() > 2 && wanted.segments[0] == "keyspaces";
  if (found.allow.empty() && !wanted.segments.empty()) {
    if (wanted.segments.back().empty()) {
      auto other = find_without_slash(wanted, method, wants_built_in);
      if (auto* answer = std::get_if<http_answer>(&other))
        return std::move(*answer);
      found = std::get<match>(other);
    } else {
      wanted.segments.emplace_back();
      if (const auto* row = find_row(wanted.segments, method, wants_built_in).row;
          row != nullptr && row->name_in(wanted.segments).empty())
        return redirect_to_directory(row->page->path);
    }
  }
  if (found.allow.empty())
    return error_answer(http_error::not_found, "Unknown endpoint " + in_quotes(wanted.path) + "; try " +
                                                   listed(pages_, in_keyspace) + ".");
  if (asked == http_method::options)
    return options_answer(found.allow);
  if (found.row == nullptr)
    return refuse_method(
        "The endpoint " + std::string{found.path} + " accepts " + text(found.allow) + " only.", found.allow);
  const auto& page = *found.row->page;
  if (auto refused = guard ? guard(page) : std::nullopt)
    return std::move(*refused);
  auto query = http_query::parse(wanted.query, page.parameters);
  if (const auto* fault = std::get_if<std::string>(&query))
    return error_answer(http_error::bad_parameter, *fault);
  const auto name = found.row->name_in(wanted.segments);
  page_request parsed{method, std::get<http_query>(query), request.body, request.who, name, request.fields};
  if (found.row->keyspace_at < found.row->segments.size())
    parsed.keyspace = wanted.segments[found.row->keyspace_at];
  parsed.keyspace_lookup = request.keyspace_lookup;
  return call(page, parsed, backend, timeout);
}

const edge_backend& backend_of_keyspace(std::string_view machine) {
  static const edge_backend single{};
  static const edge_backend several{.services = true};
  return is_services_machine(machine) ? several : single;
}

http_answer answer_of(const http_page& page, const client_reply& reply, std::string_view node) {
  if (reply.code != errc::ok)
    return error_answer(reply.code, reply.body.view());
  return page.answer(reply.shown.empty() ? reply.body.view() : reply.shown.view(), node);
}

}  // namespace quorate
