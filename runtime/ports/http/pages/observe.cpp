// SPDX-License-Identifier: BSD-3-Clause
// What people and their tools watch a node by: /metrics, /console/, /log_level.
#include "runtime/ports/http/http_options.hpp"
#include "runtime/ports/http/pages/json_body.hpp"
#include "runtime/ports/http/pages/pages.hpp"

namespace quorate::pages {

namespace {

http_answer nothing_there() {
  return error_answer(http_error::not_found, "This endpoint is not available on this node.");
}

}  // namespace

page_result get_metrics(const page_request&, const edge_backend& node) {
  return http_answer{.body = node.monitor->metrics(), .type = "text/plain; version=0.0.4"};
}

page_result get_root(const page_request&, const edge_backend& node) {
  if (node.console_file == nullptr)
    return error_answer(
        http_error::not_found,
        "Unknown endpoint \"/\": this node serves no console; try /cluster or /openapi.json.");
  http_answer out;
  out.status = 308;
  out.fields.add("Location", "console/");
  // Otherwise browsers would remember the redirect for whatever uses this port next.
  out.fields.add("Cache-Control", "no-cache");
  return out;
}

page_result get_console_file(const page_request& asked, const edge_backend& node) {
  const auto file = node.console_file != nullptr ? node.console_file(asked.name) : std::nullopt;
  if (!file)
    return error_answer(http_error::not_found, "The console has no such file.");
  http_answer out{.body = std::string{file->bytes}, .type = file->type};
  // Nothing from anywhere else, and nobody else's page around it.
  out.fields.add(
      "Content-Security-Policy",
      "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; img-src 'self' data:; "
      "base-uri 'none'; form-action 'none'; frame-ancestors 'none'");
  out.fields.add("X-Content-Type-Options", "nosniff");
  out.fields.add("Referrer-Policy", "no-referrer");
  out.fields.add("Cache-Control", "no-cache");
  return out;
}

page_result get_console_state(const page_request& asked, const edge_backend& node) {
  if (node.console_file == nullptr)
    return nothing_there();
  std::uint64_t since = 0;
  if (auto wrong = asked.query.read("since", 0, UINT64_MAX, since))
    return bad_parameter(*wrong);
  return http_answer{.body = node.monitor->console(since)};
}

page_result get_trace(const page_request& asked, const edge_backend& node) {
  auto found = node.monitor->trace(std::string{asked.name});
  if (!found)
    return error_answer(
        http_error::not_found,
        "Trace not found on this node; other nodes may have its spans, or it may have been evicted.");
  return http_answer{.body = std::move(*found)};
}

page_result get_log_level(const page_request&, const edge_backend& node) {
  return node.data->has_joined() ? http_answer{.body = node.admin->log_levels()} : nothing_there();
}

page_result put_log_level(const page_request& asked, const edge_backend& node) {
  if (!node.data->has_joined())
    return nothing_there();
  constexpr std::string_view example = R"({"level":"debug","area":"transport","for_s":600})";
  const auto given = parse_json_body(asked.body);
  if (given.is_discarded())
    return body_error_answer(json_fault_of(asked.body));
  if (!given.is_object())
    return error_answer(http_error::malformed_json,
                        "The body must be an object: " + std::string{example} + ".");
  log_request wanted;
  for (const auto& [name, value] : given.items()) {
    if (name == "for_s") {
      if (!value.is_number_unsigned() || value.get<std::uint64_t>() < 1 ||
          value.get<std::uint64_t>() > 86'400)
        return error_answer(http_error::wrong_field, "The field \"for_s\" must be from 1 to 86400.");
      wanted.for_s = value.get<std::uint32_t>();
    } else if (name != "level" && name != "area") {
      return error_answer(http_error::unknown_field,
                          "Unknown field \"" + name + "\"; example: " + std::string{example} + ".");
    } else if (!value.is_string()) {
      return error_answer(http_error::wrong_field, "The field \"" + name + "\" must be a string.");
    } else {
      (name == "level" ? wanted.level : wanted.area) = value.get<std::string>();
    }
  }
  if (wanted.level.empty())
    return error_answer(http_error::missing_field, "The field \"level\" is missing.");
  if (const auto wrong = node.admin->set_log(wanted))
    return error_answer(http_error::wrong_field, wrong->message);
  return http_answer{.body = node.admin->log_levels()};
}

}  // namespace quorate::pages
