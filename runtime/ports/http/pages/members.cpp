// SPDX-License-Identifier: BSD-3-Clause
// The pages that change members and protocol.
#include "runtime/ports/http/pages/pages.hpp"

#include "actors/messages.pb.h"
#include "runtime/encoding/hex.hpp"
#include "runtime/messages/change_status.hpp"
#include "runtime/ports/http/http_options.hpp"
#include "runtime/ports/http/json_text.hpp"
#include "runtime/ports/http/pages/change_body.hpp"
#include "runtime/shards/drain_cancellation.hpp"

#include <nlohmann/json.hpp>

namespace quorate::pages {

namespace {

http_answer faulty(const append_fault& fault) {
  return error_answer(bad_body_error(fault.code), fault.message);
}

/// What every change may be told in its query, on its way to the replica.
page_result wished(const page_request& asked, cluster_wish wish) {
  if (asked.query.find("expect") != nullptr) {
    std::uint64_t expect = 0;
    if (auto fault = asked.query.read("expect", 0, UINT64_MAX, expect))
      return error_answer(http_error::bad_parameter, *fault);
    wish.expect = epoch_id{expect};
  }
  if (auto fault = asked.query.read_flag("force", wish.force))
    return error_answer(http_error::bad_parameter, *fault);
  return wish;
}

page_result read_and_wish(const page_request& asked, cluster_wish wish,
                          std::optional<append_fault> (*read)(std::string_view, cluster_wish&)) {
  if (asked.body.size() > limits::change_bytes_max)
    return too_large_answer("body", "change_bytes_max", limits::change_bytes_max);
  if (const auto fault = read(asked.body, wish))
    return faulty(*fault);
  return wished(asked, std::move(wish));
}

std::optional<append_fault> read_node(std::string_view body, cluster_wish& out) {
  auto found = read_node_body(body, out.node);
  if (out.what == cluster_wish::kind::add && out.node.purpose != observer_purpose::joining)
    out.what = cluster_wish::kind::follow;
  return found;
}

}  // namespace

page_result post_node(const page_request& asked, const edge_backend&) {
  return read_and_wish(asked, {}, read_node);
}

page_result replace_node(const page_request& asked, const edge_backend&) {
  cluster_wish wish;
  wish.what = cluster_wish::kind::replace;
  wish.node.name = asked.name;
  return read_and_wish(asked, std::move(wish), read_node);
}

page_result delete_node(const page_request& asked, const edge_backend&) {
  cluster_wish wish;
  wish.what = cluster_wish::kind::remove;
  wish.node.name = asked.name;
  if (auto fault = asked.query.read_flag("resume", wish.drained))
    return error_answer(http_error::bad_parameter, *fault);
  return wished(asked, std::move(wish));
}

page_result cancel_removal(const page_request& asked, const edge_backend&) {
  keyspace_change change;
  change.request.what = keyspace_admin::action::cancel_drain;
  change.request.node = asked.name;
  change.answer = [](const client_reply& reply) {
    return reply.code == errc::ok ? http_answer{.body = R"({"status":"success"})"}
                                  : error_answer(reply.code, reply.body.view());
  };
  return change;
}

page_result put_members(const page_request& asked, const edge_backend&) {
  cluster_wish wish;
  wish.what = cluster_wish::kind::members;
  return read_and_wish(asked, std::move(wish), read_members_body);
}

page_result put_protocol(const page_request& asked, const edge_backend&) {
  cluster_wish wish;
  wish.what = cluster_wish::kind::protocol;
  return read_and_wish(asked, std::move(wish), read_protocol_body);
}

page_result put_level(const page_request& asked, const edge_backend&) {
  cluster_wish wish;
  wish.what = cluster_wish::kind::level;
  return read_and_wish(asked, std::move(wish), read_level_body);
}

page_result get_welcome(const page_request& asked, const edge_backend& backend) {
  member node;
  const auto* disk = asked.query.find("disk");
  if (disk == nullptr || read_node_body(R"({"name":"-","disk":)" + nlohmann::json(*disk).dump() + "}", node))
    return error_answer(http_error::bad_parameter, "The parameter \"disk\" must be a hexadecimal number.");
  const auto found = backend.admin->welcome(node.disk);
  if (!found)
    return error_answer(http_error::not_following,
                        "No node of this cluster has this disk ID: add the node first.");
  http_answer answer;
  answer.body = R"({"status":"success","welcome":")" + encoding::to_hex(*found) + "\"}";
  return answer;
}

page_result get_change(const page_request& asked, const edge_backend&) {
  cluster_wish wish;
  wish.what = cluster_wish::kind::look_up;
  wish.node.name = asked.name;
  return wished(asked, std::move(wish));
}

http_answer change_status_answer(const reconfiguration_reply& reply) {
  const auto& change = reply.looked_up;
  if (!change)
    return error_answer(
        http_error::not_found,
        "This node has no result for that change. Query the node that accepted it; if that node "
        "has restarted, check GET /cluster and repeat the request, which is safe.");
  nlohmann::ordered_json out;
  out["change"] = change->id;
  out["status"] = !change->result ? "running" : change->result == errc::ok ? "success" : "failed";
  out["request"] = change->request;
  out["state"] = change->state;
  if (change->result.value_or(errc::ok) != errc::ok)
    out["error"] = to_string(*change->result);
  if (!change->message.empty())
    out["message"] = change->message;
  return {.body = out.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace)};
}

http_answer reconfiguration_answer(const reconfiguration_reply& reply) {
  if (reply.state.empty())
    return error_answer(http_error::internal, "The node's response cannot be parsed.");
  const auto& record = reply.epoch;
  const auto& id = reply.id;
  const auto closed = reply.complete();
  nlohmann::ordered_json out;
  out["status"] = closed ? "success" : "accepted";
  out["state"] = reply.state;
  if (!reply.detail.empty())
    out["detail"] = reply.detail;
  if (!id.empty())
    out["change"] = id;
  if (reply.state == "draining" && record.level() >= drain_cancellation_level)
    out["resumable"] = true;
  out["epoch"] = record.number();
  out["protocol"] = record.protocol();
  out["members"] = nlohmann::ordered_json::array();
  for (const auto& m : record.members())
    out["members"].push_back(m.name());
  if (const auto count = record.members_size(); closed && count % 2 == 0)
    out["note"] =
        std::to_string(count) + " members tolerate no more failures than " + std::to_string(count - 1);
  http_answer answer{.status = closed ? 200u : 202u,
                     .body = out.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace)};
  if (!id.empty())
    answer.fields.add("Location", "/cluster/changes/" + id);
  return answer;
}

}  // namespace quorate::pages
