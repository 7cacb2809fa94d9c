// SPDX-License-Identifier: BSD-3-Clause
// /cuts: the state of all groups at one moment, for backups.
#include "runtime/encoding/number.hpp"
#include "runtime/ports/gateway/cut_backend.hpp"
#include "runtime/ports/http/pages/keyspace_lookup.hpp"
#include "runtime/ports/http/pages/named_parent.hpp"
#include "runtime/ports/http/pages/pages.hpp"

namespace quorate::pages {

namespace {

cut_backend* cuts_of(const edge_backend& node) {
  return node.admin->consistent_cuts();
}

http_answer without_cuts() {
  return error_answer(errc::not_founded,
                      "This node is not part of a cluster; see GET /readyz, or use another node.");
}

/// Returns the response if the node has no cuts or the path has no valid ID.
std::optional<http_answer> read_cut_id(const page_request& asked, const edge_backend& node,
                                       std::uint64_t& id) {
  if (!encoding::parse_number(asked.name, id) || id == 0)
    return error_answer(http_error::bad_path,
                        "The ID of a cut is the positive number that POST /cuts has returned.");
  return cuts_of(node) == nullptr ? std::optional{without_cuts()} : std::nullopt;
}

keyspace_change cut_step(decltype(keyspace_change::run) run) {
  return {{},
          [](const client_reply& reply) {
            return reply.code == errc::ok ? http_answer{.body = std::string{reply.body.view()}}
                                          : error_answer(reply.code, reply.body.view());
          },
          std::move(run)};
}

/// Returns the shard or parent that the parameters name, or null for group 0.
std::variant<shard_row, page_result> group_to_read(page_request asked, const edge_backend& node) {
  const auto* keyspace = asked.query.find("keyspace");
  if ((keyspace == nullptr) != (asked.query.find("shard") == nullptr))
    return page_result{bad_parameter(R"(Give both "keyspace" and "shard", or neither.)")};
  if (keyspace == nullptr)
    return shard_row{};
  asked.keyspace = *keyspace;
  auto found = find_keyspace(asked, node);
  const auto* known = std::get_if<found_keyspace>(&found);
  if (known == nullptr)
    return std::get<page_result>(std::move(found));
  if (auto parent = named_parent(asked, *known))
    return parent;
  std::optional<std::uint32_t> shard;
  if (auto wrong = read_shard(asked, *known->entry, shard))
    return page_result{std::move(*wrong)};
  return known->entry->shards[shard.value_or(0)];
}

}  // namespace

page_result post_cut(const page_request& asked, const edge_backend& node) {
  if (cuts_of(node) == nullptr)
    return without_cuts();
  const auto* keyspace = asked.query.find("keyspace");
  if (keyspace != nullptr && keyspace->empty())
    return bad_parameter(R"(The parameter "keyspace" is empty; omit it to cover the whole cluster.)");
  auto allowed = cuts::omissions::none;
  if (const auto* skip = asked.query.find("skip")) {
    if (keyspace != nullptr || (*skip != "unused" && *skip != "unavailable"))
      return bad_parameter(R"(The parameter "skip" must be "unused" or "unavailable", without "keyspace".)");
    allowed = *skip == "unused" ? cuts::omissions::unused : cuts::omissions::unavailable;
  }
  if (!asked.keyspace_lookup)
    return look_up_keyspaces{};
  if (asked.keyspace_lookup != errc::ok)
    return error_answer(*asked.keyspace_lookup, {});
  return cut_step(
      std::bind_front(&cut_backend::create, cuts_of(node), keyspace != nullptr ? *keyspace : "", allowed));
}

page_result renew_cut(const page_request& asked, const edge_backend& node) {
  std::uint64_t id = 0;
  if (auto wrong = read_cut_id(asked, node, id))
    return std::move(*wrong);
  return cut_step(std::bind_front(&cut_backend::renew, cuts_of(node), id));
}

page_result delete_cut(const page_request& asked, const edge_backend& node) {
  std::uint64_t id = 0;
  if (auto wrong = read_cut_id(asked, node, id))
    return std::move(*wrong);
  std::optional<std::uint64_t> saved;
  if (asked.query.find("saved") != nullptr)
    if (const auto fault = asked.query.read("saved", 0, INT64_MAX, saved.emplace()))
      return bad_parameter(*fault);
  return cut_step(std::bind_front(&cut_backend::end, cuts_of(node), id, saved));
}

page_result read_cut(const page_request& asked, const edge_backend& node) {
  std::uint64_t id = 0;
  if (auto wrong = read_cut_id(asked, node, id))
    return std::move(*wrong);
  auto group = group_to_read(asked, node);
  if (auto* result = std::get_if<page_result>(&group))
    return std::move(*result);
  auto page = cuts_of(node)->read(id, std::get<shard_row>(group), asked.body);
  if (!page)
    return error_answer(http_error::wrong_field,
                        "The body must be empty, or the cursor of the previous response.");
  return own_request{std::move(page->request), [finish = std::move(page->finish)](std::string_view body) {
                       auto bytes = finish(body);
                       if (const auto* failed = std::get_if<failure>(&bytes))
                         return error_answer(failed->code, failed->message);
                       return http_answer{.body = std::get<std::string>(std::move(bytes)),
                                          .type = "application/octet-stream"};
                     }};
}

}  // namespace quorate::pages
