// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/observe/spans.hpp"

#include "actors/hash.hpp"
#include "runtime/observe/hexadecimal.hpp"

#include <nlohmann/json.hpp>

#include <algorithm>
#include <atomic>
#include <iterator>
#include <random>
#include <utility>

namespace quorate {

namespace {

constexpr std::string_view status_code_key = "http.response.status_code";

/// Returns an ID that differs between calls, and between processes.
std::string fresh_span_id(std::string_view trace, std::string_view node) {
  static std::atomic<std::uint64_t> next{std::uint64_t{std::random_device{}()} << 32};
  return span_id(trace, node, std::to_string(next++));
}

/// Returns the ID of the request span that owns the votes on a batch. Voters know only these three values.
std::string vote_parent_id(std::string_view trace, std::string_view node, const batch_id& batch) {
  return span_id(trace, node,
                 "batch " + std::to_string(batch.node.value) + "." + std::to_string(batch.boot.value) + "." +
                     std::to_string(batch.number));
}

/// Source: OpenTelemetry's semantic conventions for HTTP server spans.
/// Paths are left out, as they contain keys.
std::vector<std::pair<std::string, std::string>> request_attributes(const request_report& r) {
  std::vector<std::pair<std::string, std::string>> out;
  out.emplace_back(status_code_key, std::to_string(r.status));
  if (const auto space = r.page.rfind(" /"); space != std::string::npos) {
    out.emplace_back("http.request.method", r.page.substr(0, space));
    out.emplace_back("http.route", r.page.substr(space + 1));
  }
  if (r.status >= 500)
    out.emplace_back("error.type", std::to_string(r.status));
  if (!r.who.empty())
    out.emplace_back("enduser.id", r.who);
  return out;
}

std::int64_t wall(time_point at, std::chrono::nanoseconds ahead) {
  return (at + ahead).count();
}

/// The export is written as text, which saves the many allocations of a tree of JSON values for each span.
void append_string(std::string& out, std::string_view text) {
  if (std::ranges::all_of(text, [](char c) { return c >= ' ' && c <= '~' && c != '"' && c != '\\'; }))
    out.append(1, '"').append(text) += '"';
  else
    out += nlohmann::json(text).dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
}

void append_attributes(std::string& out, const std::vector<std::pair<std::string, std::string>>& attributes) {
  out += '[';
  for (const auto* separator = ""; const auto& [key, value] : attributes) {
    append_string(out.append(std::exchange(separator, ",")).append(R"({"key":)"), key);
    // Protobuf's JSON mapping writes 64-bit integers as decimal strings.
    append_string(out += key == status_code_key ? R"(,"value":{"intValue":)" : R"(,"value":{"stringValue":)",
                  value);
    out += "}}";
  }
  out += ']';
}

void append_span(std::string& out, const span& s) {
  constexpr auto kind_internal = R"(,"kind":1)";
  constexpr auto kind_server = R"(,"kind":2)";
  constexpr auto status_error = R"(,"status":{"code":2})";
  append_string(out += R"({"traceId":)", s.trace);
  append_string(out += R"(,"spanId":)", s.id);
  append_string(out += R"(,"name":)", s.name);
  out += s.attributes.empty() || s.attributes.front().first != status_code_key ? kind_internal : kind_server;
  append_string(out += R"(,"startTimeUnixNano":)", std::to_string(s.begin_ns));
  append_string(out += R"(,"endTimeUnixNano":)", std::to_string(s.end_ns));
  if (!s.tracestate.empty())
    append_string(out += R"(,"traceState":)", s.tracestate);
  if (!s.parent.empty())
    append_string(out += R"(,"parentSpanId":)", s.parent);
  if (!s.attributes.empty())
    append_attributes(out += R"(,"attributes":)", s.attributes);
  if (std::ranges::any_of(s.attributes,
                          [](const auto& attribute) { return attribute.first == "error.type"; }))
    out += status_error;
  out += '}';
}

}  // namespace

stage_times stages_of(const request_report& r, const std::optional<reached_stages>& batch) {
  std::vector<std::pair<std::string_view, time_point>> points{{"gateway", r.node.handed},
                                                              {"edge", r.node.routed}};
  if (batch)
    std::ranges::copy(waits_of(*batch), std::back_inserter(points));
  points.emplace_back(batch || r.node.routed == time_point{} ? "node" : "another node", r.node.replied);
  points.emplace_back("answered", r.ended);
  stage_times out;
  auto before = r.began;
  for (const auto& [name, at] : points) {
    if (at == time_point{})
      continue;
    const auto until = std::clamp(at, before, r.ended);
    out.emplace_back(name, until - before);
    before = until;
  }
  return out;
}

std::string span_id(std::string_view trace, std::string_view node, std::string_view name) {
  return hexadecimal(hash_bytes(hash_bytes(hash_bytes(1, trace), node), name) | 1);
}

std::vector<span> spans_of(const request_report& r, const stage_times& stages, const std::string& node,
                           std::chrono::nanoseconds ahead, bool owns_votes) {
  std::vector<span> out;
  const auto own = owns_votes ? vote_parent_id(r.trace, node, r.node.batch) : fresh_span_id(r.trace, node);
  out.push_back({r.trace, own, r.parent, r.page, wall(r.began - r.read, ahead), wall(r.ended, ahead),
                 request_attributes(r)});
  if (!r.call.empty())
    out.push_back({r.trace, r.call, own, "call", wall(r.began, ahead), wall(r.ended, ahead)});
  auto at = r.began;
  for (const auto& [name, took] : stages) {
    out.push_back(
        {r.trace, span_id(own, node, name), own, std::string{name}, wall(at, ahead), wall(at + took, ahead)});
    at += took;
  }
  for (auto& one : out)
    one.tracestate = r.tracestate;
  return out;
}

std::optional<span> vote_span(const traced_batch& what, const std::string& asked,
                              const std::optional<reached_stages>& batch, const std::string& node,
                              std::chrono::nanoseconds ahead) {
  if (!batch)
    return std::nullopt;
  const auto began = (*batch)[static_cast<std::size_t>(batch_stage::saving)];
  const auto ended = (*batch)[static_cast<std::size_t>(batch_stage::saved)];
  if (began == time_point{} || ended == time_point{})
    return std::nullopt;
  const auto parent = vote_parent_id(what.trace, asked, what.batch);
  return span{what.trace,
              span_id(parent, node, "vote"),
              parent,
              "vote",
              wall(began, ahead),
              wall(ended, ahead),
              {},
              what.tracestate};
}

std::string trace_text(const std::string& trace, const std::vector<span>& spans) {
  nlohmann::ordered_json out{
      {"status", "success"}, {"trace", trace}, {"spans", nlohmann::ordered_json::array()}};
  for (const auto& s : spans) {
    out["spans"].push_back({{"id", s.id},
                            {"parent", s.parent},
                            {"name", s.name},
                            {"begin_ns", std::to_string(s.begin_ns)},
                            {"ms", static_cast<double>(s.end_ns - s.begin_ns) / 1e6}});
    for (const auto& [key, value] : s.attributes)
      if (key == "error.type")
        out["spans"].back()["error"] = value;
  }
  return out.dump();
}

std::string otlp_text(const std::vector<span>& spans, const std::string& cluster, const std::string& node) {
  std::string out = R"({"resourceSpans":[{"resource":{"attributes":)";
  append_attributes(
      out, {{"service.name", "quorate"}, {"service.namespace", cluster}, {"service.instance.id", node}});
  out += R"(},"scopeSpans":[{"scope":{"name":"quorate"},"spans":[)";
  for (const auto* separator = ""; const auto& s : spans)
    append_span(out += std::exchange(separator, ","), s);
  return out += "]}]}]}";
}

void kept_traces::add(const std::vector<span>& spans) {
  const std::lock_guard lock{mutex_};
  for (const auto& s : spans) {
    const auto [found, fresh] = traces_.try_emplace(s.trace);
    if (found->second.size() < spans_max)
      found->second.push_back(s);
    if (!fresh)
      continue;
    order_.push_back(s.trace);
    if (order_.size() > traces_max) {
      traces_.erase(order_.front());
      order_.pop_front();
    }
  }
}

bool kept_traces::claim_votes(const request_report& request) {
  const std::lock_guard lock{mutex_};
  // Requests of one batch overlap in time, so one that began later cannot share a dropped claim.
  if (request.node.batch.node == node_id{} || request.began <= forgotten_until_)
    return false;
  const auto [made, fresh] = claims_.emplace(request.trace, request.node.batch);
  if (!fresh)
    return false;
  claim_order_.emplace_back(*made, request.ended);
  if (claim_order_.size() > claims_max) {
    forgotten_until_ = std::max(forgotten_until_, claim_order_.front().second);
    claims_.erase(claim_order_.front().first);
    claim_order_.pop_front();
  }
  return true;
}

std::vector<span> kept_traces::find(const std::string& trace) const {
  const std::lock_guard lock{mutex_};
  const auto found = traces_.find(trace);
  return found == traces_.end() ? std::vector<span>{} : found->second;
}

}  // namespace quorate
