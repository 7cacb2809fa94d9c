// SPDX-License-Identifier: BSD-3-Clause
// GET /livez, /readyz and /healthz.
#include "runtime/ports/http/pages/pages.hpp"

#include "actors/spelling.hpp"
#include "runtime/ports/gateway/monitor_backend.hpp"
#include "runtime/ports/http/http_options.hpp"
#include "runtime/ports/http/json_text.hpp"

#include <algorithm>
#include <utility>

namespace quorate::pages {

namespace {

http_error error_of(const health_check& bad, bool alive) {
  return alive                            ? http_error::stuck
         : bad.why == errc::disk_full     ? http_error::unready
         : bad.why == errc::not_caught_up ? http_error::not_ready
                                          : http_error_of(bad.why);
}

/// All of them, for people.
void append_checks(std::string& body, const std::vector<health_check>& all) {
  body.pop_back();
  body += R"(,"checks":[)";
  for (const auto& check : all) {
    body += &check == all.data() ? "" : ",";
    body += R"({"name":)";
    append_json_string(body, check.name);
    body += check.fault.empty() ? R"(,"ok":true)" : R"(,"ok":false,"message":)";
    if (!check.fault.empty())
      append_json_string(body, check.fault);
    body += '}';
  }
  body += "]}";
}

/// With `?shards=rollout`, a fault that most nodes share is only a warning. With `?shards=restored`, the shards' warning is a
/// fault.
void apply_probe_mode(std::string_view mode, health_check& check) {
  if (mode == "rollout" && check.shared) {
    check.warning = std::exchange(check.fault, {});
  } else if (mode == "restored" && check.name == "shards" && check.fault.empty()) {
    check.fault = std::exchange(check.warning, {});
    check.why = errc::not_caught_up;
  }
}

http_answer passed_probe_answer(const std::vector<health_check>& all) {
  std::string warnings;
  for (const auto& check : all)
    if (!check.warning.empty()) {
      warnings += warnings.empty() ? R"(,"warnings":[)" : ",";
      append_json_string(warnings, check.warning);
    }
  return {.body = R"({"status":"ok")" + warnings + (warnings.empty() ? "}" : "]}")};
}

http_answer health_answer(const page_request& asked, const edge_backend& node, bool alive) {
  // A probe does not fail over the spelling of a value.
  const auto is_set = [&](std::string_view name) {
    const auto* value = asked.query.find(name);
    return value != nullptr && spelling::parse_flag(*value).value_or(true);
  };
  auto all = node.monitor->checks(alive);
  const auto* mode = asked.query.find("shards");
  if (!alive && node.data->has_joined() && is_set("shards")) {
    all.push_back(node.monitor->shard_check());
    if (auto pools = node.monitor->pool_check())
      all.push_back(std::move(*pools));
    if (auto release = node.monitor->release_check(*mode == "rollout"))
      all.push_back(std::move(*release));
  }
  if (mode != nullptr)
    for (auto& check : all)
      apply_probe_mode(*mode, check);
  const auto bad = std::ranges::find_if(all, [](const health_check& c) { return !c.fault.empty(); });
  auto out = bad == all.end() ? passed_probe_answer(all) : error_answer(error_of(*bad, alive), bad->fault);
  if (is_set("verbose"))
    append_checks(out.body, all);
  return out;
}

}  // namespace

page_result get_live(const page_request& asked, const edge_backend& node) {
  return health_answer(asked, node, true);
}

page_result get_ready(const page_request& asked, const edge_backend& node) {
  return health_answer(asked, node, false);
}

}  // namespace quorate::pages
