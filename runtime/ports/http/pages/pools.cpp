// SPDX-License-Identifier: BSD-3-Clause
// The routes under /pools: the state of all pools, calls as JSON, and the fences of singletons.
#include "runtime/framework/effects/effect_admin.hpp"
#include "runtime/framework/replicated/actor_request.hpp"
#include "runtime/framework/replicated/pool_interface.hpp"
#include "runtime/machines/actor_machine.hpp"
#include "runtime/messages/handler_lines.hpp"
#include "runtime/messages/pool_messages.hpp"
#include "runtime/messages/pools.pb.h"
#include "runtime/ports/gateway/edge_backend.hpp"
#include "runtime/ports/http/json_text.hpp"
#include "runtime/ports/http/pages/actor_messages.hpp"
#include "runtime/ports/http/pages/pages.hpp"

#include <nlohmann/json.hpp>

namespace quorate::pages {

namespace {

nlohmann::ordered_json pool_node_json(const pool_wire::Survey::Node& node, bool is_virtual, bool shows_text) {
  const auto& pool = node.pool();
  nlohmann::ordered_json entry{
      {"name", node.name()},
      {"reachable", node.reachable()},
      {"draining", node.draining()},
      {"instances", pool.instances()},
      {"running", pool.running()},
      {"concurrency", pool.concurrency()},
      {"load", pool.load()},
      {"completed", pool.completed()},
      {"restarts", pool.restarts()},
      {"failures_in_a_row", pool.failures_in_a_row()},
      {"last_failure",
       shows_text ? pool.last_failure() : without_handler_text(with_marked_detail(pool.last_failure()))},
      {"failed_calls_in_a_row", pool.failed_calls_in_a_row()},
      {"hanging", pool.stall() == pool_wire::Pool::OVERDUE},
      {"stuck", pool.stuck()}};
  if (pool.lease() != 0)
    entry["token"] = pool.lease();
  if (is_virtual)
    entry["keys"] = pool.keys();
  return entry;
}

nlohmann::ordered_json pool_messages_json(const pool_interface& pool) {
  auto messages = nlohmann::ordered_json::array();
  for (const auto& handler : pool.messages.handlers) {
    messages.push_back({{"name", handler.name},
                        {"response", handler.response_name},
                        {"json", is_json_callable(handler)},
                        {"idempotent", pool.is_idempotent(handler.name)}});
    add_response_type(messages.back(), handler);
  }
  return messages;
}

http_answer pool_survey_answer(const data_backend& node, bool shows_text, std::string_view body) {
  pool_wire::Survey survey;
  if (!survey.ParseFromArray(body.data(), static_cast<int>(body.size())))
    return unreadable_answer();
  nlohmann::ordered_json page{{"pools", nlohmann::ordered_json::array()}};
  for (const auto& pool : survey.pools()) {
    nlohmann::ordered_json entry{{"name", pool.name()},
                                 {"singleton", pool.singleton()},
                                 {"balancer", pool.balancer()},
                                 {"waiting", pool.waiting()},
                                 {"nodes", nlohmann::ordered_json::array()}};
    if (pool.partitions() > 0)
      entry["partitions"] = pool.partitions();
    if (const auto* own = node.find_pool(pool.name()))
      entry["messages"] = pool_messages_json(*own);
    for (const auto& one : pool.nodes())
      entry["nodes"].push_back(pool_node_json(one, pool.partitions() > 0, shows_text));
    page["pools"].push_back(std::move(entry));
  }
  // A failure's text is any bytes.
  return {.body = page.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace)};
}

/// `single` converts one node's response.
http_answer broadcast_answer(std::string_view body,
                             const std::function<http_answer(std::string_view)>& single) {
  pool_wire::Broadcast all;
  if (!all.ParseFromArray(body.data(), static_cast<int>(body.size())))
    return unreadable_answer();
  // As text, because parsing a response again could change its numbers.
  std::string entries;
  for (const auto& one : all.responses()) {
    const auto code = static_cast<errc>(one.code());
    const auto answer = code == errc::ok ? single(one.body()) : error_answer(code, one.body());
    entries += (entries.empty() ? "" : ",") + (R"({"node":)" + nlohmann::json(one.node()).dump()) +
               (answer.status == 200 ? R"(,"response":)" : R"(,"failure":)") + answer.body + "}";
  }
  return {.body = R"({"nodes":[)" + entries + "]}"};
}

void make_broadcast_call(own_request& call) {
  auto envelope = parse_envelope(call.request.body.view().substr(1)).value_or(actor_envelope{});
  envelope.key.reset();
  auto request = make_actor_request(envelope, false);
  call.request.key = std::move(request.key);
  call.request.body = with_verb(request.body, pool_verb::broadcast);
  call.answer = [single = std::move(call.answer)](std::string_view body) {
    return broadcast_answer(body, single);
  };
}

http_answer reset_fences_answer(std::string_view body) {
  effect_wire::Repaired result;
  if (!result.ParseFromArray(body.data(), static_cast<int>(body.size())))
    return unreadable_answer();
  return {.body = R"({"count":)" + std::to_string(result.count()) + "}"};
}

}  // namespace

page_result get_pools(const page_request& asked, const edge_backend& node) {
  if (auto refusal = refusal_before_joining(node))
    return std::move(*refusal);
  own_request survey{
      {}, [data = node.data, shows_text = may_see_handler_text(asked, node)](std::string_view body) {
        return pool_survey_answer(*data, shows_text, body);
      }};
  survey.request.kind = request_kind::read_local;
  survey.request.for_pool = true;
  return survey;
}

page_result post_pool_message(const page_request& asked, const edge_backend& node) {
  if (auto refusal = refusal_before_joining(node))
    return std::move(*refusal);
  const auto slash = asked.name.find('/');
  const auto name = asked.name.substr(0, slash);
  const auto* pool = node.data->find_pool(name);
  if (pool == nullptr)
    return error_answer(http_error::not_found, "Unknown pool " + in_quotes(name) + "; this node has: " +
                                                   quorate::listed(node.data->pool_names()) + ".");
  auto found = find_json_message(pool->messages, "pool", asked.name.substr(slash + 1));
  if (auto* wrong = std::get_if<http_answer>(&found))
    return std::move(*wrong);
  // A client that sends a key believes that it may repeat the call.
  if (!asked.fields.idempotency_key.empty())
    return bad_parameter("A pool does not remember calls, so a repeated one would run again. Remove the "
                         "Idempotency-Key; the call was not executed.");
  const auto& handler = *std::get<const message_handler*>(found);
  own_request call;
  auto is_broadcast = false;
  if (auto wrong = asked.query.read_flag("broadcast", is_broadcast))
    return bad_parameter(*wrong);
  if (auto wrong = asked.query.read_flag("cancel_on_close", call.request.cancels_on_close))
    return bad_parameter(*wrong);
  if (auto wrong = read_json_message(pool->messages, handler, asked.body, node, call, pool->is_virtual))
    return std::move(*wrong);
  if (is_broadcast)
    make_broadcast_call(call);
  call.request.kind = request_kind::write;
  call.request.for_pool = true;
  call.request.is_idempotent = pool->is_idempotent(handler.name);
  return call;
}

// The fences outlive their singleton, so the name need not be one of this program.
page_result delete_pool_fences(const page_request& asked, const edge_backend& node) {
  if (!is_pool_name(asked.name))
    return error_answer(http_error::bad_path, in_quotes(asked.name) + " is not a valid name of a singleton.");
  if (auto refusal = refuse_below_level(node, pools_level, "Resetting fences"))
    return std::move(*refusal);
  effect_wire::Request request;
  request.mutable_repair()->set_action(effect_wire::Repair::RESET_FENCES);
  request.mutable_repair()->set_name(std::string{asked.name});
  own_request write{{}, reset_fences_answer};
  write.request.kind = request_kind::write;
  write.request.body = encode_effects_request(request);
  return write;
}

}  // namespace quorate::pages
