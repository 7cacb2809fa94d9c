// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/machines/kv/key_value.hpp"

#include "actors/bytes.hpp"
#include "actors/cached_view.hpp"
#include "actors/probe_view.hpp"
#include "runtime/machines/kv/arrival.hpp"
#include "runtime/machines/kv/batch.hpp"
#include "runtime/machines/kv/deleted_ranges.hpp"
#include "runtime/machines/kv/import.hpp"
#include "runtime/machines/kv/key_hash.hpp"
#include "runtime/machines/kv/needs.hpp"
#include "runtime/machines/kv/open_lists.hpp"
#include "runtime/machines/kv/page_counts.hpp"
#include "runtime/machines/kv/plain_put.hpp"
#include "runtime/machines/kv/range_merge.hpp"
#include "runtime/machines/kv/refusals.hpp"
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

machine_answer refused(const failure& why) {
  return {why.code, why.message};
}

bool attaches_lease(const msg::Txn& txn) {
  const auto attaches = [](const msg::Op& op) {
    return op.put().lease() != 0 || (op.has_txn() && attaches_lease(op.txn()));
  };
  return std::ranges::any_of(txn.success(), attaches) || std::ranges::any_of(txn.failure(), attaches);
}

bool uses_leases(const msg::Command& command) {
  return command.has_grant() || command.has_revoke() || command.has_keep_alive() ||
         command.put().lease() != 0 || (command.has_txn() && attaches_lease(command.txn()));
}

machine_answer answered(const google::protobuf::MessageLite& answer) {
  return {errc::ok, answer.SerializeAsString()};
}

/// Results that later queries can reuse.
struct query_cache {
  std::uint32_t generation = 0;
  deleted_ranges deleted;
  page_counts counts;
  open_lists lists;
};

/// Null if the view has no cache.
query_cache* cache_in(const store_view& rows, const head& h) {
  auto* cache = cached_view::cache_of<query_cache>(rows);
  if (cache != nullptr && cache->generation != h.generation)
    *cache = {h.generation, {}, {}, {}};
  if (cache != nullptr)
    cache->lists.forget_before(h.compacted);
  return cache;
}

range_options options_of_query(const store_view& rows, const head& h) {
  auto* cache = cache_in(rows, h);
  return {.is_query = true, .counts = cache != nullptr ? &cache->counts : nullptr};
}

/// The store at `revision`, or now if that is 0, for a query.
moment moment_of_query(const store_view& rows, const head& h, std::int64_t revision, row_budget* budget) {
  moment at{rows, std::cmp_equal(revision, h.revision) ? now : place_of(revision), nullptr, budget};
  if (auto* cache = cache_in(rows, h))
    at.use_cache(&cache->deleted, h);
  return at;
}

/// Answers a range query. The notes of unfinished lists may take `list_bytes_max` afterwards.
msg::RangeAnswer read_page(const msg::Range& asked, const store_view& rows, const head& h,
                           std::size_t list_bytes_max) {
  auto at = moment_of_query(rows, h, asked.revision(), nullptr);
  const auto options = options_of_query(rows, h);
  const auto is_past_list =
      asked.revision() > 0 && std::cmp_less(asked.revision(), h.revision) && !asked.range_end().empty();
  auto* cache = is_past_list ? cache_in(rows, h) : nullptr;
  if (cache != nullptr)
    at.use_notes(cache->lists.notes_of(static_cast<std::uint64_t>(asked.revision()),
                                       key_range::of(asked.key(), asked.range_end())));
  answer_room room{read_bytes_max, false};
  auto page = read_range(at, asked, h, room, options);
  if (cache != nullptr)
    cache->lists.end_page(page.more(), list_bytes_max);
  return page;
}

/// A transaction that only reads, at one moment.
std::optional<failure> read(const msg::Txn& txn, const store_view& rows, const head& h, answer_room& room,
                            row_budget& budget, msg::TxnAnswer& out) {
  out.set_succeeded(std::ranges::all_of(txn.compare(), [&](const msg::Compare& c) {
    return moment_of_query(rows, h, 0, &budget).satisfies(c);
  }));
  for (const auto& op : out.succeeded() ? txn.success() : txn.failure()) {
    auto& answer = *out.add_responses();
    answer.set_revision(static_cast<std::int64_t>(h.revision));
    if (op.has_txn()) {
      if (auto wrong = read(op.txn(), rows, h, room, budget, *answer.mutable_txn()))
        return wrong;
      continue;
    }
    if (!op.has_range())
      return failure{errc::invalid_command,
                     "A transaction that writes must be sent as a command, not as a query."};
    if (auto wrong = check_revision(op.range().revision(), h))
      return wrong;
    auto at = moment_of_query(rows, h, op.range().revision(), &budget);
    *answer.mutable_range() = read_range(at, op.range(), h, room, {.is_query = true});
  }
  if (budget.exceeded)
    return failure{errc::too_large, "A multi-part query may scan at most " + std::to_string(looked_rows_max) +
                                        " rows: split it into smaller queries."};
  return std::nullopt;
}

/// Makes again what a command has shown, from what was remembered of it.
class repetition {
public:
  repetition(const store_view& rows, head h, std::int64_t revision, std::size_t bytes_max)
      : rows_(rows), head_(h), at_{static_cast<std::uint64_t>(revision), 0}, room_{bytes_max, false} {
    head_.revision = static_cast<std::uint64_t>(revision);
  }

  void put(const msg::Put& asked, msg::PutAnswer& out) {
    if (asked.prev_kv() && out.version() > 1)
      if (const auto row = moment{rows_, at_}.get(asked.key()); row && room_.take(row->size() + 64))
        *out.mutable_previous() = pair_of(asked.key(), *decode_entry(*row), head_.clock_ms);
    ++at_.sub;
  }
  void delete_range(const msg::DeleteRange& asked, msg::DeleteAnswer& out) {
    if (asked.prev_kv() && out.deleted() > 0)
      moment{rows_, at_, nullptr, &budget_}.scan(
          key_range::of(asked.key(), asked.range_end()), [&](auto key, std::string_view row) {
            if (room_.take(key.size() + row.size() + 64))
              *out.add_previous() = pair_of(key, *decode_entry(row), head_.clock_ms);
            return !room_.exceeded;
          });
    at_.sub += static_cast<std::uint32_t>(out.deleted());
  }
  void txn(const msg::Txn& asked, msg::TxnAnswer& out) {
    const auto& ops = out.succeeded() ? asked.success() : asked.failure();
    for (int i = 0; i < std::min(ops.size(), out.responses_size()); ++i) {
      const auto& op = ops.Get(i);
      auto& answer = *out.mutable_responses(i);
      if (op.has_put())
        put(op.put(), *answer.mutable_put());
      else if (op.has_delete_range())
        delete_range(op.delete_range(), *answer.mutable_delete_range());
      else if (op.has_txn())
        txn(op.txn(), *answer.mutable_txn());
      else if (op.has_range())
        range(op.range(), *answer.mutable_range());
    }
  }
  /// Whether the command has changed anything: then its revision is its own.
  static bool changes(const msg::TxnAnswer& answer) {
    return std::ranges::any_of(answer.responses(), [](const msg::OpAnswer& one) {
      return one.has_put() || (one.has_delete_range() && one.delete_range().deleted() > 0) ||
             (one.has_txn() && changes(one.txn()));
    });
  }
  /// Whether a part of it can be read no more.
  [[nodiscard]] bool forgotten() const { return forgotten_; }
  /// Whether it is too much for one answer.
  [[nodiscard]] bool too_much() const { return room_.exceeded || budget_.exceeded; }
  /// Nothing of it was changed: it has seen all of its revision.
  void see_all() { at_ = place_of(static_cast<std::int64_t>(at_.main)); }

private:
  void range(const msg::Range& asked, msg::RangeAnswer& out) {
    forgotten_ = forgotten_ ||
                 (asked.revision() > 0 && static_cast<std::uint64_t>(asked.revision()) < head_.compacted);
    if (forgotten_)
      return;
    moment at{rows_, asked.revision() > 0 ? place_of(asked.revision()) : at_, nullptr, &budget_};
    const auto revision = out.revision();
    const auto moment_of = out.moment();
    out = read_range(at, asked, head_, room_);
    out.set_revision(revision);
    out.set_moment(moment_of);
  }

  const store_view& rows_;
  head head_;
  place at_;
  answer_room room_;
  row_budget budget_;
  bool forgotten_ = false;
};

machine_answer repeat(const msg::Again& asked, const store_view& rows, const head& h) {
  msg::Command command;
  msg::Answer answer;
  if (!command.ParseFromString(asked.command()) || !answer.ParseFromString(asked.answer()))
    return {errc::invalid_command, "The command or its result cannot be parsed."};
  // Anybody may ask this, also of a command that was never executed.
  if (command.has_txn())
    if (auto wrong = check_shape(command.txn()))
      return refused(*wrong);
  machine_answer forgotten{
      errc::unknown_outcome,
      "The command was executed, but its result has been compacted: read the keys instead."};
  // What it has read is the state in front of it.
  if (static_cast<std::uint64_t>(std::max<std::int64_t>(answer.revision(), 0)) < h.compacted)
    return forgotten;
  if (auto wrong = check_revision(answer.revision(), h))
    return refused(*wrong);
  repetition again{rows, h, answer.revision(), asked.large() ? large_again_bytes_max : read_bytes_max};
  if (answer.has_put() && command.has_put())
    again.put(command.put(), *answer.mutable_put());
  else if (answer.has_delete_range() && command.has_delete_range())
    again.delete_range(command.delete_range(), *answer.mutable_delete_range());
  else if (answer.has_txn() && command.has_txn()) {
    if (!repetition::changes(answer.txn()))
      again.see_all();
    again.txn(command.txn(), *answer.mutable_txn());
  }
  if (again.too_much())
    return {errc::unknown_outcome,
            "The command was executed, but its result is too large to return again: read the keys instead."};
  return again.forgotten() ? forgotten : answered(answer);
}

machine_answer leases(const msg::LeaseQuery& asked, const store_view& rows, const head& h) {
  msg::LeaseAnswers out;
  out.set_revision(static_cast<std::int64_t>(h.revision));
  const auto add = [&](std::uint64_t id, const std::optional<lease_row>& lease) {
    auto& one = *out.add_list();
    one.set_id(static_cast<std::int64_t>(id));
    one.set_ttl_ms(-1);
    if (!lease || lease->expires_at == 0)
      return;
    // As it was promised: the clock may have been nearly a step behind then.
    one.set_ttl_ms(static_cast<std::int64_t>(lease->expires_at - std::min(lease->expires_at, horizon_of(h))));
    one.set_granted_ms(static_cast<std::int64_t>(lease->ttl_ms));
    const auto prefix = attached_key(id, {});
    if (asked.keys())
      rows.scan(prefix, behind(prefix), [&](std::string_view key, auto) {
        one.add_keys(std::string{key.substr(prefix.size())});
        return true;
      });
  };
  if (asked.id() != 0 || asked.single()) {
    const auto id = static_cast<std::uint64_t>(asked.id());
    const auto row = rows.get(lease_key(id));
    add(id, row ? decode_lease(*row) : std::nullopt);
    return answered(out);
  }
  rows.scan(lease_prefix, behind(lease_prefix), [&](std::string_view key, std::string_view row) {
    std::uint64_t id = 0;
    for (const auto c : key.substr(lease_prefix.size()))
      id = id << 8 | static_cast<std::uint8_t>(c);
    add(id, decode_lease(row));
    return true;
  });
  return answered(out);
}

machine_answer status_of(const head& h) {
  msg::Status out;
  out.set_revision(static_cast<std::int64_t>(h.revision));
  out.set_compacted(static_cast<std::int64_t>(h.compacted));
  out.set_swept(static_cast<std::int64_t>(h.sweeping != 0 ? h.swept : h.compacted));
  out.set_keys(static_cast<std::int64_t>(h.keys));
  out.set_leases(static_cast<std::int64_t>(h.leases));
  out.set_clock_ms(static_cast<std::int64_t>(h.clock_ms));
  out.set_due(static_cast<std::int64_t>(h.due));
  out.set_history_bytes(static_cast<std::int64_t>(h.history_bytes));
  out.set_history_revisions_max(static_cast<std::int64_t>(h.revisions_max));
  out.set_history_bytes_max(static_cast<std::int64_t>(h.bytes_max));
  out.set_live_bytes(static_cast<std::int64_t>(h.live_bytes));
  out.set_converting(h.layout == row_layout::converting);
  out.set_closed(h.closed);
  return answered(out);
}

machine_answer answer(const msg::Query& asked, const store_view& rows, std::size_t list_bytes_max) {
  const auto h = head_of(rows);
  if (h.closed && asked.what_case() != msg::Query::kStatus && !asked.has_import_query())
    return refused(refusal_for(refusal_reason::importing));
  switch (asked.what_case()) {
  case msg::Query::kRange: {
    // The next page of a range begins at the last key plus a zero byte, which may be one byte longer than a key.
    std::string_view first = asked.range().key();
    if (first.size() > key_bytes_max && first.back() == '\0' && !asked.range().range_end().empty())
      first.remove_suffix(1);
    if (auto wrong = check_key(first))
      return refused(*wrong);
    if (auto wrong = check_revision(asked.range().revision(), h))
      return refused(*wrong);
    const auto read_entries = [&](const msg::Range& range) {
      return read_page(range, rows, h, list_bytes_max);
    };
    return answered(asked.has_merge() ? read_for_merge(asked, read_entries) : read_entries(asked.range()));
  }
  case msg::Query::kTxn: {
    if (auto wrong = check_shape(asked.txn()))
      return refused(*wrong);
    msg::TxnAnswer out;
    answer_room room{read_bytes_max, false};
    row_budget budget{.counts_history = true};
    if (auto wrong = read(asked.txn(), rows, h, room, budget, out))
      return refused(*wrong);
    if (room.exceeded)
      return {errc::too_large, "A read-only transaction returns at most " + std::to_string(read_bytes_max) +
                                   " bytes of entries: set limits, or split it into smaller transactions."};
    out.set_revision(static_cast<std::int64_t>(h.revision));
    return answered(out);
  }
  case msg::Query::kLease:
    return leases(asked.lease(), rows, h);
  case msg::Query::kAgain:
    return repeat(asked.again(), rows, h);
  case msg::Query::kStatus:
    return status_of(h);
  case msg::Query::kHash:
    if (auto wrong = check_revision(asked.hash().revision(), h))
      return refused(*wrong);
    return answered(hash_keys(asked.hash(), rows, h));
  case msg::Query::kImportQuery:
    return query_import(asked.import_query(), rows, h);
  case msg::Query::WHAT_NOT_SET:
    break;
  }
  return {errc::invalid_command, "Unknown key-value query."};
}

}  // namespace

void key_value::apply(log_index /*index*/, std::span<const command_view> commands, machine_state& state,
                      std::vector<machine_answer>& answers) {
  kvs::batch all{state, history_};
  answers.reserve(answers.size() + commands.size());
  struct parsed {
    std::optional<plain_put> put;
    msg::Command* command = nullptr;  ///< in the arena; null if `put` is set or the bytes are no command
  };
  google::protobuf::Arena arena;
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
      auto* command = google::protobuf::Arena::CreateMessage<msg::Command>(&arena);
      if (parse(*command, some[i].body)) {
        read[i].command = command;
        keys_of(*command, keys);
      }
    }
    state.prefetch(std::move(keys));
    for (std::size_t i = 0; i < some.size(); ++i) {
      const auto& [put, command] = read[i];
      if (put)
        answers.push_back(all.put_plain(put->key, put->value));
      else if (command == nullptr)
        answers.push_back(refused(unreadable_command()));
      else if (in_shard_ && uses_leases(*command))
        answers.push_back({errc::cross_shard, std::string{no_leases_in_keyspaces}});
      else if (in_shard_ && command->has_import_step())
        answers.push_back({errc::cross_shard, "An import cannot write to a keyspace."});
      else
        answers.push_back(all.execute(*command, some[i].kind == command_kind::node, some[i].who));
    }
  }
  all.finish();
}

void key_value::run_in_shard(std::uint32_t shards) {
  in_shard_ = true;
  list_bytes_max_ /= shards;
  history_.revisions = std::max<std::uint64_t>(history_.revisions / shards, 1);
  history_.bytes = std::max(history_.bytes / shards, history_bytes_min);
}

void key_value::skip_past(machine_state& state, std::uint64_t floor) const {
  auto h = head_of(state);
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
  return {{0, std::string{change_prefix}, expand_changes}};
}

std::vector<machine_clock> key_value::clocks(const store_view& state) const {
  const auto h = head_of(state);
  const auto unfinished =
      h.sweeping != 0 || (h.overdue != 0 && !h.closed) || h.layout == row_layout::converting;
  const auto awaited = h.due > 0 && !h.closed && h.rests_until_ms == 0;
  return {{0, h.clock_ms, node_id{static_cast<std::uint32_t>(h.keeper)}, awaited, unfinished, h.revision,
           h.rests_until_ms}};
}

std::vector<std::pair<std::string, double>> key_value::figures(const store_view& state) const {
  const auto h = head_of(state);
  return {{"kv_revision", static_cast<double>(h.revision)},
          {"kv_compacted_revision", static_cast<double>(h.compacted)},
          {"kv_keys", static_cast<double>(h.keys)},
          {"kv_leases", static_cast<double>(h.leases)},
          {"kv_live_bytes", static_cast<double>(h.live_bytes)},
          {"kv_history_bytes", static_cast<double>(h.history_bytes)}};
}

std::optional<event_window> key_value::retained_events(service_id /*service*/,
                                                       const store_view& state) const {
  const auto h = head_of(state);
  // Compaction keeps the rows of the newest revision, so they are missing only if that revision was skipped to.
  auto skipped = h.revision > 1 && h.compacted == h.revision;
  if (const auto newest = skipped ? state.last(change_prefix, change_key({h.revision, 0})) : std::nullopt)
    skipped = !change_row{newest->second}.find({h.revision, 0});
  return event_window{h.compacted, h.revision + 1, skipped};
}

bool key_value::awaits_conversion(service_id /*service*/, const store_view& state,
                                  std::uint32_t level) const {
  if (level < value_rows_level)
    return false;
  const auto h = head_of(state);
  return h.layout == row_layout::inline_values && h.keys > 0;
}

std::optional<std::uint64_t> key_value::clock_horizon(service_id /*service*/, const store_view& state) const {
  return horizon_of(head_of(state));
}

std::optional<std::uint64_t> key_value::next_deadline(service_id /*service*/, const store_view& state,
                                                      std::uint32_t level) const {
  const auto h = head_of(state);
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
  msg::Command asked;
  // What cannot be read is refused by `apply`.
  return parse(asked, command.body) ? needs_of(asked) : std::vector<access_need>{};
}

std::vector<access_need> key_value::needs_to_ask(std::string_view request) const {
  msg::Query asked;
  // `query` refuses the same.
  return parse_query(request, asked) ? std::vector<access_need>{} : needs_of(asked);
}

std::vector<access_need> key_value::needs_in_state(const command_view& command,
                                                   const store_view& state) const {
  return lease_needs_of(command, state);
}

status key_value::check_on_arrival(const command_view& command) const {
  return check_command(command.body);
}

std::optional<std::vector<access_need>> key_value::revised_needs(const command_view& command,
                                                                 std::uint32_t level) const {
  return level >= lease_access_level ? revised_needs_of(command) : std::nullopt;
}

std::optional<machine_answer> key_value::answer_instead_of_denial(std::string_view request,
                                                                  const principal_view& who,
                                                                  const permission_test& may,
                                                                  const store_view& state) const {
  msg::Query asked;
  if (parse_query(request, asked) || !asked.has_lease())
    return std::nullopt;
  const auto sight = sight_of(asked.lease(), who, may, state);
  if (sight == lease_sight::denied)
    return std::nullopt;
  const auto h = head_of(state);
  if (sight == lease_sight::visible || h.closed)
    return query(request, state);
  const probe_view no_leases;
  return leases(asked.lease(), no_leases, h);
}

audit_subject key_value::subject_of(const command_view& command, const store_view& state) const {
  return check_size(msg::Command::descriptor(), command.body) ? audit_subject{}
                                                              : lease_subject_of(command, state);
}

std::optional<std::vector<access_need>> key_value::revised_needs_in_state(const command_view& command,
                                                                          const store_view& state,
                                                                          std::uint32_t level) const {
  return level >= lease_access_level ? std::optional{revised_lease_needs_of(command, state)} : std::nullopt;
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
    return refused(*wrong);
  if (in_shard_ && asked.has_lease())
    return {errc::cross_shard, std::string{no_leases_in_keyspaces}};
  try {
    return answer(asked, view, list_bytes_max_);
  } catch (const damaged& d) {
    return {errc::corrupt, d.what()};
  }
}

}  // namespace quorate
