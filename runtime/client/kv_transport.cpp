// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/client/kv_transport.hpp"

#include "actors/wording.hpp"
#include "runtime/machines/kv/change_outline.hpp"
#include "runtime/machines/kv/needs.hpp"
#include "runtime/machines/kv/range_merge.hpp"
#include "runtime/machines/kv/tagged_leases.hpp"
#include "runtime/shards/shard_scope.hpp"

#include <algorithm>
#include <memory>

namespace quorate {

namespace {

template <class Message>
std::string routing_key_in(const Message& message) {
  const auto needs = kvs::needs_of(message);
  const auto first = std::ranges::find_if(
      needs, [](const access_need& need) { return need.to.empty() || need.from < need.to; });
  return std::string{first == needs.end() ? std::string_view{} : routing_key(first->from)};
}

std::string routing_key_of_command(const kvs::msg::Command& command) {
  return kvs::is_lease_command(command) ? std::string{routing_key(command.lease_key())}
                                        : routing_key_in(command);
}

kvs::msg::Query query_of_range(const kvs::msg::Range& range) {
  kvs::msg::Query query;
  *query.mutable_range() = range;
  return query;
}

/// Why the keyspace cannot take a request for the key-value store, if so.
std::optional<client::answer> refuse_for_kv(const keyspace_client& place,
                                            const keyspace_description& keyspace) {
  if (keyspace.code != errc::ok)
    return client::answer{keyspace.code, payload{keyspace.why}};
  if (keyspace.machine == "key_value" || keyspace.has_services())
    return std::nullopt;
  return client::answer{errc::invalid_command,
                        payload{"keyspace " + quoted(place.part().keyspace) + " runs the state machine " +
                                quoted(keyspace.machine) + "; keys need key_value or services"}};
}

std::string kv_request_for(const keyspace_description& keyspace, const kvs::msg::Query& query) {
  return std::string{keyspace.body_for(key_value_service, query.SerializeAsString()).view()};
}

void continue_scan(const keyspace_client& place, const keyspace_description& keyspace,
                   const std::shared_ptr<kvs::merged_scan>& scan, const client::callback& done) {
  using step = kvs::merged_scan::step;
  const auto merge = [place, keyspace, scan, done](const client::answer& all) {
    if (all.code != errc::ok) {
      done(all);
      return;
    }
    const auto responses = split_responses(all.body.view());
    const auto next = responses ? scan->take(*responses) : step::unreadable;
    if (next == step::again)
      continue_scan(place, keyspace, scan, done);
    else if (next == step::done)
      done({errc::ok, payload{scan->page().SerializeAsString()}});
    else
      done({errc::corrupt, payload{"a shard's response cannot be parsed"}});
  };
  auto every = place.every_shard().part();
  every.merged = true;
  keyspace_client{place.connection(), std::move(every)}.query({}, kv_request_for(keyspace, scan->query()),
                                                              merge);
}

void read_merged(const keyspace_client& place, const keyspace_description& keyspace,
                 const kvs::msg::Range& whole, const client::callback& done) {
  if (const auto wrong = kvs::check_mergeable(whole))
    done({wrong->code, payload{wrong->message}});
  else
    continue_scan(place, keyspace, std::make_shared<kvs::merged_scan>(whole, keyspace.shards), done);
}

}  // namespace

status kv_transport::check_one_shard(const kvs::msg::Range& range) const {
  if (!in_keyspace() || place_.part().part == shard_selector::scope::shard)
    return {};
  const auto query = query_of_range(range);
  const auto key = routing_key_in(query);
  return check_scope({key}, kvs::needs_of(query), 0, 1);
}

void kv_transport::submit(const kvs::msg::Command& command, client::callback done) const {
  if (!in_keyspace()) {
    connection().submit({}, to_service(key_value_service, command.SerializeAsString()), std::move(done));
    return;
  }
  place_.describe([place = place_, key = routing_key_of_command(command), bytes = command.SerializeAsString(),
                   done = std::move(done)](const keyspace_description& keyspace) {
    if (const auto refusal = refuse_for_kv(place, keyspace))
      done(*refusal);
    else
      place.for_machine(keyspace.machine).submit(key, keyspace.body_for(key_value_service, bytes), done);
  });
}

client::answer kv_transport::settle(const kvs::msg::Command& command) const {
  const auto bytes = command.SerializeAsString();
  if (!in_keyspace())
    return connection().settle({}, to_service(key_value_service, bytes));
  const auto keyspace = place_.describe();
  if (auto refusal = refuse_for_kv(place_, keyspace))
    return std::move(*refusal);
  return place_.for_machine(keyspace.machine)
      .settle(routing_key_of_command(command), keyspace.body_for(key_value_service, bytes));
}

void kv_transport::query(const kvs::msg::Query& query, client::callback done) const {
  if (!in_keyspace()) {
    connection().query(std::string{to_service(key_value_service, query.SerializeAsString()).view()},
                       std::move(done));
    return;
  }
  const auto spans_shards = query.has_range() && check_one_shard(query.range()).has_value();
  place_.describe([place = place_, query, spans_shards,
                   done = std::move(done)](const keyspace_description& keyspace) {
    if (const auto refusal = refuse_for_kv(place, keyspace))
      done(*refusal);
    else if (spans_shards)
      read_merged(place.for_machine(keyspace.machine), keyspace, query.range(), done);
    else
      place.for_machine(keyspace.machine).query(routing_key_in(query), kv_request_for(keyspace, query), done);
  });
}

std::uint64_t kv_transport::follow(const kvs::msg::Range& range, std::uint64_t from, client::follower told,
                                   bool resumed) const {
  auto only = range.range_end().empty() ? key_filter{range.key(), kvs::outline_of_changes} : key_filter{};
  if (!in_keyspace())
    return place_.follow_key(key_value_service, from, only, std::move(told), resumed);
  const auto keyspace = place_.describe();
  if (const auto refusal = refuse_for_kv(place_, keyspace)) {
    told({{}, {}, refusal->code, refusal->body});
    return 0;
  }
  auto where = place_.for_machine(keyspace.machine).part();
  if (where.part != shard_selector::scope::shard) {
    if (only.outline == nullptr)
      only.key = routing_key_in(query_of_range(range));
    where = {where.keyspace, shard_selector::scope::key, shard_of(only.key, keyspace.shards),
             keyspace.machine, keyspace.shards};
  }
  return keyspace_client{connection(), std::move(where)}.follow_key(keyspace.events_of(key_value_service),
                                                                    from, only, std::move(told));
}

keyspace_client kv_transport::in_shard(const keyspace_description& keyspace, std::uint32_t shard) const {
  return {connection(),
          {place_.part().keyspace, shard_selector::scope::shard, shard, keyspace.machine, keyspace.shards}};
}

kvs::msg::Query kv_transport::probe_of(const kvs::msg::Range& range) {
  kvs::msg::Query probe;
  auto& newest = *probe.mutable_range();
  newest.set_key(range.key());
  newest.set_range_end(range.range_end());
  newest.set_limit(1);
  newest.set_keys_only(true);
  newest.set_no_count(true);
  return probe;
}

std::variant<keyspace_cursor, failure> kv_transport::newest_cursor(const kvs::msg::Range& range) const {
  if (!in_keyspace() || place_.part().part == shard_selector::scope::shard)
    return failure{errc::invalid_command,
                   "a cursor covers a whole keyspace; use kv::watch outside keyspaces and in one shard"};
  const auto keyspace = place_.describe();
  if (const auto refusal = refuse_for_kv(place_, keyspace))
    return failure{refusal->code, std::string{refusal->body.view()}};
  const auto all =
      place_.for_machine(keyspace.machine).every_shard().ask({}, kv_request_for(keyspace, probe_of(range)));
  // The first description may have been that of an earlier keyspace of this name.
  if (place_.describe().id != keyspace.id)
    return newest_cursor(range);
  if (all.code != errc::ok)
    return failure{all.code, std::string{all.body.view()}};
  if (keyspace.id == 0)
    return failure{errc::invalid_command,
                   "the nodes run a release that cannot watch a whole keyspace; upgrade them"};
  std::vector<std::int64_t> revisions;
  kvs::msg::RangeAnswer page;
  const auto responses = split_responses(all.body.view()).value_or(std::vector<std::string_view>{});
  for (const auto response : responses)
    if (page.ParseFromArray(response.data(), static_cast<int>(response.size())))
      revisions.push_back(page.revision());
  if (revisions.empty() || revisions.size() != responses.size())
    return failure{errc::corrupt, "a shard's response cannot be parsed"};
  return keyspace_cursor{keyspace.id, std::move(revisions)};
}

}  // namespace quorate
