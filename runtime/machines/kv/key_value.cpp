// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/machines/kv/key_value.hpp"

#include "actors/bytes.hpp"
#include "actors/ensure.hpp"
#include "actors/message.hpp"  // its head_of must be declared before the using directive below
#include "actors/probe_view.hpp"
#include "actors/protobuf_versions.hpp"
#include "runtime/encoding/protobuf_wire.hpp"
#include "runtime/machines/kv/arrival.hpp"
#include "runtime/machines/kv/batch.hpp"
#include "runtime/machines/kv/foreign_keys.hpp"
#include "runtime/machines/kv/import.hpp"
#include "runtime/machines/kv/inherited_history.hpp"
#include "runtime/machines/kv/large_requests.hpp"
#include "runtime/machines/kv/needs.hpp"
#include "runtime/machines/kv/plain_put.hpp"
#include "runtime/machines/kv/queries.hpp"
#include "runtime/machines/kv/quota_credit.hpp"
#include "runtime/machines/kv/refusals.hpp"
#include "runtime/machines/kv/tagged_leases.hpp"
#include "runtime/machines/kv/values.hpp"

#include <google/protobuf/arena.h>

#include <algorithm>
#include <utility>

namespace quorate {

namespace {

using namespace kvs;

bool parse(google::protobuf::MessageLite& to, std::string_view bytes) {
  return to.ParseFromArray(bytes.data(), static_cast<int>(bytes.size()));
}

history_limits history_of_shard(const history_limits& keyspace, std::uint32_t shards) {
  return {std::max<std::uint64_t>(keyspace.revisions / shards, 1),
          std::max(keyspace.bytes / shards, history_bytes_min)};
}

/// Where no current row is long, the keys of this many commands are fetched together.
constexpr std::size_t short_rows_read_ahead = 1'024;

/// The keys whose rows a transaction reads for sure, or nearly.
void keys_of(const msg::Txn& txn, std::vector<std::string>& out) {
  for (const auto& c : txn.compare())
    if (c.range_end().empty())
      out.push_back(current_key(c.key()));
  for (const auto* branch : {&txn.success(), &txn.failure()})
    for (const auto& op : *branch)
      if (op.has_put())
        out.push_back(current_key(op.put().key()));
      else if (op.has_txn())
        keys_of(op.txn(), out);
}

void keys_of(const msg::Command& c, std::vector<std::string>& out) {
  if (c.has_put())
    out.push_back(current_key(c.put().key()));
  else if (c.has_txn())
    keys_of(c.txn(), out);
  else if (c.has_increment())
    out.push_back(current_key(c.increment().key()));
  else if (c.has_delete_range() && c.delete_range().range_end().empty())
    out.push_back(current_key(c.delete_range().key()));
}

bool attaches_lease(const msg::Txn& txn) {
  const auto attaches = [](const msg::Op& op) {
    return op.put().lease() != 0 || (op.has_txn() && attaches_lease(op.txn()));
  };
  return std::ranges::any_of(txn.success(), attaches) || std::ranges::any_of(txn.failure(), attaches);
}

/// Whether a transaction only reads and writes the current rows of a few single keys.
bool has_few_keys(const msg::Txn& txn) {
  constexpr int parts_max = 8;
  const auto is_single = [](const msg::Op& op) {
    return !op.has_txn() && op.range().range_end().empty() && op.range().revision() <= 0 &&
           op.delete_range().range_end().empty();
  };
  return txn.compare_size() + txn.success_size() + txn.failure_size() <= parts_max &&
         std::ranges::all_of(txn.compare(), [](const msg::Compare& c) { return c.range_end().empty(); }) &&
         std::ranges::all_of(txn.success(), is_single) && std::ranges::all_of(txn.failure(), is_single);
}

/// Makes the command what a release that does not know the field `large` would see.
void ignore_large(msg::Command& command) {
  if (command.has_put())
    command.mutable_put()->clear_large();
  else if (command.has_txn())
    command.mutable_txn()->clear_large();
}

bool uses_leases(const msg::Command& command) {
  return is_lease_command(command) || command.put().lease() != 0 ||
         (command.has_txn() && attaches_lease(command.txn()));
}

}  // namespace

void key_value::apply(log_index /*index*/, std::span<const command_view> commands, machine_state& state,
                      std::vector<machine_answer>& answers) {
  kvs::batch all{state, history_};
  all.expect(commands);
  answers.reserve(answers.size() + commands.size());
  struct parsed {
    std::optional<plain_put> put;
    msg::Command* command = nullptr;  ///< in the arena; null if `put` is set or the bytes are no command
  };
  std::optional<google::protobuf::Arena> arena;
  std::vector<parsed> read;
  const auto read_ahead =
      all.state().layout == row_layout::value_rows ? short_rows_read_ahead : commands_read_ahead;
  // Not all at once: what they are about may be long.
  while (!commands.empty()) {
    const auto some = commands.first(std::min(commands.size(), read_ahead));
    commands = commands.subspan(some.size());
    read.assign(some.size(), {});
    std::vector<std::string> keys;
    keys.reserve(some.size());
    for (std::size_t i = 0; i < some.size(); ++i) {
      if (const auto put = parse_plain_put(some[i].body)) {
        read[i].put = put;
        keys.push_back(current_key(put->key));
        continue;
      }
      auto* command = create_in<msg::Command>(arena ? *arena : arena.emplace());
      if (parse(*command, some[i].body)) {
        if (in_shard_ || state.level() < large_requests_level)
          ignore_large(*command);
        read[i].command = command;
        keys_of(*command, keys);
      }
    }
    if (keys.size() > 1)
      state.prefetch(std::move(keys));
    for (std::size_t i = 0; i < some.size(); ++i) {
      const auto& [put, command] = read[i];
      if (put)
        answers.push_back(all.put_plain(put->key, put->value));
      else if (command == nullptr)
        answers.push_back(refusal_answer(unreadable_command()));
      else if (uses_leases(*command))
        answers.push_back(execute_lease_use(all, *command, some[i].who, shard_, shards_));
      else if (in_shard_ && command->has_import_step())
        answers.push_back({errc::cross_shard, "An import cannot write to a keyspace."});
      else
        answers.push_back(all.execute(*command, some[i].kind == command_kind::node, some[i].who));
    }
  }
  all.finish();
}

bool key_value::is_quick(const command_view& command) const {
  if (parse_plain_put(command.body))
    return true;
  msg::Command c;
  return parse(c, command.body) &&
         (c.has_put() || c.has_increment() || c.has_grant() || (c.has_txn() && has_few_keys(c.txn())) ||
          (c.has_delete_range() && c.delete_range().range_end().empty()));
}

void key_value::run_in_shard(std::uint32_t shards) {
  in_shard_ = true;
  list_bytes_max_ /= shards;
  shards_ = shards;
  history_ = history_of_shard(keyspace_history_, shards);
}

status key_value::check_split(const store_view& state) const {
  if (const auto row = state.get(head_key); row && !decode_head(*row))
    return failure{errc::corrupt, "the first row of its key-value store is damaged"};
  return {};
}

void key_value::inherit(machine_state& state, std::uint32_t earlier_shards) const {
  ENSURE(earlier_shards > 0 && earlier_shards < shards_ && shard_ < shards_, "a split must add shards");
  if (!state.get(head_key))
    return;
  auto h = kvs::head_of(state);
  // The head of the old layout has no room for the fields of a split.
  if (h.layout == row_layout::inline_values)
    h.layout = row_layout::converting;
  divide_limits(h, history_of_shard(keyspace_history_, earlier_shards), history_, state.level());
  h.shard = shard_;
  h.shards = shards_;
  h.split_revision = h.revision;
  h.pruning = pruning_phase::keys;
  state.erase(std::string{pruning_key});
  state.put(std::string{head_key}, encode(h));
}

bool key_value::needs_pruning(const store_view& state) const {
  return kvs::head_of(state).pruning != pruning_phase::none;
}

void key_value::prune(machine_state& state) const {
  if (!needs_pruning(state))
    return;
  kvs::batch step{state, history_};
  step.prune();
  step.finish();
}

void key_value::skip_past(machine_state& state, std::uint64_t floor) const {
  auto h = kvs::head_of(state);
  h.revision = floor > h.revision ? floor : h.revision + lost_revisions;
  h.compacted = h.revision;
  h.sweeping = 1;
  h.rests_until_ms = 0;
  // Somebody may have renewed them since.
  std::vector<std::pair<std::string, lease_row>> leases;
  state.scan(lease_prefix, behind(lease_prefix), [&](std::string_view key, std::string_view row) {
    if (const auto lease = decode_lease(row); lease && lease->expires_at != 0)
      leases.emplace_back(key, *lease);
    return true;
  });
  for (auto& [key, lease] : leases) {
    lease.expires_at = horizon_of(h) + lease.ttl_ms;
    state.put(std::move(key), encode(lease));
  }
  state.put(std::string{head_key}, encode(h));
}

std::vector<event_rows> key_value::events() const {
  return {
      {.prefix = std::string{change_prefix}, .expand = expand_changes, .hide_foreign = hide_foreign_changes}};
}

std::vector<machine_clock> key_value::clocks(const store_view& state) const {
  const auto h = kvs::head_of(state);
  const auto unfinished =
      h.sweeping != 0 || (h.overdue != 0 && !h.closed) || h.layout == row_layout::converting;
  const auto awaited = h.due > 0 && !h.closed && h.rests_until_ms == 0;
  return {{0, h.clock_ms, node_id{static_cast<std::uint32_t>(h.keeper)}, awaited, unfinished, h.revision,
           h.rests_until_ms}};
}

std::vector<std::pair<std::string, double>> key_value::figures(const store_view& state) const {
  const auto h = kvs::head_of(state);
  std::vector<std::pair<std::string, double>> out{{"kv_revision", static_cast<double>(h.revision)},
                                                  {"kv_compacted_revision", static_cast<double>(h.compacted)},
                                                  {"kv_keys", static_cast<double>(h.keys)},
                                                  {"kv_leases", static_cast<double>(h.leases)},
                                                  {"kv_live_bytes", static_cast<double>(h.live_bytes)},
                                                  {"kv_history_bytes", static_cast<double>(h.history_bytes)}};
  if (h.quota_bytes != 0)
    out.emplace_back("kv_quota_bytes", static_cast<double>(h.quota_bytes));
  return out;
}

std::optional<event_window> key_value::retained_events(service_id /*service*/,
                                                       const store_view& state) const {
  const auto h = kvs::head_of(state);
  // Compaction keeps the rows of the newest revision, so they are missing only if that revision was skipped to.
  auto skipped = h.revision > 1 && h.compacted == h.revision;
  if (const auto newest = skipped ? state.last(change_prefix, change_key({h.revision, 0})) : std::nullopt)
    skipped = !change_row{newest->second}.find({h.revision, 0});
  return event_window{h.compacted, h.revision + 1, skipped, h.shards != 0 ? h.split_revision + 1 : 0};
}

bool key_value::awaits_conversion(service_id /*service*/, const store_view& state,
                                  std::uint32_t level) const {
  if (level < value_rows_level)
    return false;
  const auto h = kvs::head_of(state);
  return (h.layout == row_layout::inline_values && h.keys > 0) ||
         count_index{}.is_due(state, h.keys, level) || awaits_recount(h, level);
}

std::optional<std::uint64_t> key_value::clock_horizon(service_id /*service*/, const store_view& state) const {
  return horizon_of(kvs::head_of(state));
}

std::optional<std::uint64_t> key_value::next_deadline(service_id /*service*/, const store_view& state,
                                                      std::uint32_t level) const {
  const auto h = kvs::head_of(state);
  std::optional<std::uint64_t> deadline;
  // A lease's deadline changes without a new revision, which is the clock's version.
  if (level >= resting_clock_level && h.leases == 0)
    state.scan(first_due_key(h), behind(due_prefix), [&](std::string_view key, auto) {
      deadline = byte_reader{key.substr(due_prefix.size())}.big<std::uint64_t>();
      return false;
    });
  return deadline;
}

std::string key_value::skip_clock(const machine_clock& from, std::uint64_t to_ms, std::uint64_t rest_until_ms,
                                  node_id by) const {
  msg::Command c;
  auto& step = *c.mutable_advance();
  step.set_at_revision(from.version);
  step.set_to_ms(to_ms);
  step.set_rest_until_ms(rest_until_ms);
  step.set_by(by.value);
  return c.SerializeAsString();
}

std::string key_value::move_clock(const machine_clock& from, std::uint64_t ms, node_id by) const {
  return move_clock_and_horizon(from, std::min(ms, step_ms), 0, by);
}

std::string key_value::move_clock_and_horizon(const machine_clock& from, std::uint64_t ms,
                                              std::uint64_t lead_ms, node_id by) const {
  msg::Command c;
  if (lead_ms > step_ms)
    c.mutable_advance()->set_horizon_ms(from.ms + ms + lead_ms);
  c.mutable_advance()->set_from_ms(from.ms);
  c.mutable_advance()->set_to_ms(from.ms + ms);
  c.mutable_advance()->set_by(by.value);
  return c.SerializeAsString();
}

std::vector<access_need> key_value::needs(const command_view& command) const {
  if (const auto put = parse_plain_put(command.body))
    return {access_need::key(access_verb::write, put->key)};
  msg::Command asked;
  // What cannot be read is refused by `apply`.
  if (!parse(asked, command.body))
    return {};
  if (in_shard_)
    ignore_large(asked);
  return needs_of(asked);
}

std::vector<access_need> key_value::needs_to_ask(std::string_view request) const {
  msg::Query asked;
  // `query` refuses the same.
  return parse_query(request, asked) ? std::vector<access_need>{} : needs_of(asked);
}

std::vector<access_need> key_value::needs_in_state(const command_view& command,
                                                   const store_view& state) const {
  auto tagged = tagged_lease_needs_of(command);
  return tagged ? std::move(*tagged) : lease_needs_of(command, state);
}

status key_value::check_on_arrival(const command_view& command) const {
  return check_command(command.body);
}

std::optional<std::vector<access_need>> key_value::revised_needs(const command_view& command,
                                                                 std::uint32_t level) const {
  static_assert(lease_access_level == large_requests_level);
  if (level >= lease_access_level)
    return revised_needs_of(command);
  msg::Command asked;
  if (parse_plain_put(command.body) || !parse(asked, command.body) || !asked.txn().large())
    return std::nullopt;
  ignore_large(asked);
  return needs_of(asked);
}

std::optional<machine_answer> key_value::answer_instead_of_denial(std::string_view request,
                                                                  const principal_view& who,
                                                                  const permission_test& may,
                                                                  const store_view& state) const {
  msg::Query asked;
  if (parse_query(request, asked) || !asked.has_lease())
    return std::nullopt;
  if (asked.lease().visible_only())
    return list_visible_leases(who, may, state);
  const auto sight = sight_of(asked.lease(), who, may, state);
  if (sight == lease_sight::denied)
    return std::nullopt;
  const auto h = kvs::head_of(state);
  if (sight == lease_sight::visible || h.closed)
    return query(request, state);
  const probe_view no_leases;
  return answer_lease_query(asked.lease(), no_leases, h);
}

audit_subject key_value::subject_of(const command_view& command, const store_view& state) const {
  return check_size(msg::Command::descriptor(), command.body) ? audit_subject{}
                                                              : lease_subject_of(command, state);
}

std::optional<std::vector<access_need>> key_value::revised_needs_in_state(const command_view& command,
                                                                          const store_view& state,
                                                                          std::uint32_t level) const {
  if (level >= lease_access_level)
    return revised_lease_needs_of(command, state, level);
  // Only the group outside keyspaces asks this, where `lease_key` must not replace the permissions for a lease's keys.
  return tagged_lease_needs_of(command) ? std::optional{lease_needs_of(command, state)} : std::nullopt;
}

std::optional<std::vector<access_need>> key_value::alternative_needs_to_ask(std::string_view request,
                                                                            const principal_view& who,
                                                                            const store_view& state) const {
  return alternative_needs_of(request, who, state);
}

partial_access::event_redactor key_value::redactor_of(service_id /*service*/) const {
  return &redact_changes;
}

machine_answer key_value::query(std::string_view request, const store_view& view) const {
  msg::Query asked;
  if (const auto wrong = parse_query(request, asked))
    return refusal_answer(*wrong);
  if (const auto wrong = asked.has_lease() ? check_lease_query(asked.lease(), in_shard_) : status{})
    return refusal_answer(*wrong);
  // After a split, a shard continues the revisions of its parent.
  if (const auto& revisions = asked.range().shard_revisions(); in_shard_ && !revisions.empty())
    asked.mutable_range()->set_revision(
        revisions[static_cast<int>(std::int64_t{shard_} * revisions.size() / shards_)]);
  try {
    auto answer = answer_query(asked, view, list_bytes_max_);
    if (asked.has_merge() && answer.code == errc::ok) {
      encoding::append_number(answer.body, msg::RangeAnswer::kShardFieldNumber, shard_);
      encoding::append_number(answer.body, msg::RangeAnswer::kShardsFieldNumber, shards_);
    }
    return answer;
  } catch (const damaged& d) {
    return {errc::corrupt, d.what()};
  }
}

}  // namespace quorate
