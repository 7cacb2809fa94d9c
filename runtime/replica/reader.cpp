// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/replica/reader.hpp"

#include "actors/bytes.hpp"
#include "actors/cached_view.hpp"
#include "actors/limits.hpp"
#include "runtime/replica/command_runner.hpp"
#include "runtime/shards/shard_map.hpp"
#include "runtime/shards/shard_position.hpp"
#include "runtime/shards/shard_scope.hpp"

namespace quorate {

namespace {

const payload no_memory{
    "the node has reached answer_bytes_max: too many read responses are waiting to be sent"};
const payload too_late{"the read's deadline has passed"};
const payload unreadable{"the users in this node's store cannot be read"};
const payload read_after_drop{"the keyspace has been dropped"};

bool asks_for_position(const query& q) {
  const auto parts = split_scope(q.request.view());
  return parts && !parts->scope.key && parts->body == position_query;
}

payload position_of(log_index at) {
  std::string bytes;
  put_little(bytes, at.value);
  return payload{std::move(bytes)};
}

bool has_end_mark(const store_view& state) {
  wire::Epoch record;
  return record.ParseFromString(state.get(store_keys::epoch).value_or("")) && record.ended();
}

/// The versions of the shard map and of the access rules, 8 bytes each, little-endian. They need no
/// permission.
query_result versions_in(const store_view& state, const access_rules& rules, token id) {
  const auto version = shard_map::version_in(state);
  if (!version)
    return {id, errc::corrupt, payload{"the shard map in this node's store cannot be read"}};
  std::string body;
  put_little(body, *version, rules.version());
  return {id, errc::ok, payload{std::move(body)}};
}

}  // namespace

void reader::on(node_id from, const read_job& msg, out& o) {
  if (!msg.view) {
    cache_.reset();
    return;
  }
  const machine_view rows{msg.view};
  const cached_view view{rows, &cache_};
  const auto rules = rules_.of(*msg.view);
  const auto ended = is_shard_ && has_end_mark(*msg.view);
  query_results results;
  for (const auto& q : msg.list) {
    // The edge has answered it, or is about to.
    if (q.deadline <= o.now())
      results.list.push_back({q.id, errc::no_quorum, too_late});
    else if (ended)
      results.list.push_back({q.id, errc::no_such_keyspace, read_after_drop});
    else if (is_shard_ && asks_for_position(q))
      results.list.push_back({q.id, errc::ok, position_of(msg.at)});
    else if (!rules)
      results.list.push_back({q.id, errc::corrupt, unreadable});
    else
      results.list.push_back(answer(q, view, *rules, *msg.view));
  }
  o.send_now(from, std::move(results));  // it saves nothing
}

query_result reader::answer(const query& q, const store_view& view, const access_rules& rules,
                            const store_view& whole) const {
  if (q.about_keyspaces)
    return versions_in(whole, rules, q.id);
  if (q.about_users) {
    auto made = rules.answer(q.who, q.request.view(), whole);
    return {q.id, made.code, payload{std::move(made.body)}};
  }
  if (auto why = refuse_query(rules, *machine_, q.request.view(), q.who, view))
    return {q.id, errc::forbidden, payload{std::move(*why)}};
  // How large it will be nobody knows: room for a large one must be there first.
  auto lease = answer_lease::take(memory_, limits::answer_bytes_expected);
  if (!lease)
    return {q.id, errc::overloaded, no_memory};
  auto made = run_query(*machine_, q.request.view(), view);
  lease->resize(made.body.capacity());
  return {q.id, made.code, leased_payload(std::move(made.body), std::move(*lease))};
}

}  // namespace quorate
