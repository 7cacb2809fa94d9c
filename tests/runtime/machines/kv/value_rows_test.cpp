// SPDX-License-Identifier: BSD-3-Clause
// The row layout of feature level 5: what reads and writes cost, large answers, and the conversion of old
// rows.
#include "actors/cached_view.hpp"
#include "actors/memory/memory_store.hpp"
#include "actors/prng.hpp"
#include "runtime/machines/kv/key_value.hpp"
#include "runtime/machines/kv/needs.hpp"
#include "runtime/machines/kv/plain_put.hpp"
#include "runtime/machines/kv/reading.hpp"
#include "runtime/machines/kv/refusals.hpp"
#include "runtime/machines/kv/requests.hpp"
#include "runtime/machines/kv/values.hpp"
#include "runtime/messages/stored_texts.hpp"
#include "runtime/replica/event_log.hpp"
#include "runtime/replica/reader_meter.hpp"
#include "runtime/state/machine_view.hpp"
#include "runtime/state/store_keys.hpp"
#include "tests/tier.hpp"

#include <doctest/doctest.h>

#include <map>
#include <set>

namespace quorate::testing::value_rows_test {

namespace {

using namespace kvs;

/// The rows and bytes that were read or written, by the first byte of their keys.
struct traffic {
  std::map<char, std::size_t> rows;
  std::size_t bytes = 0;

  void add(std::string_view key, std::string_view value) {
    ++rows[key.front()];
    bytes += key.size() + value.size();
  }
};

class metered_rows final : public store_view {
public:
  metered_rows(const store_view& rows, traffic& read) : rows_(rows), read_(read) {}
  [[nodiscard]] std::optional<std::string> get(std::string_view key) const override {
    auto value = rows_.get(key);
    read_.add(key, value.value_or(""));
    return value;
  }
  void scan(std::string_view from, std::string_view to,
            const std::function<bool(std::string_view, std::string_view)>& pair) const override {
    rows_.scan(from, to, [&](std::string_view key, std::string_view value) {
      read_.add(key, value);
      return pair(key, value);
    });
  }
  [[nodiscard]] std::optional<std::pair<std::string, std::string>>
  last(std::string_view from, std::string_view upto) const override {
    auto found = rows_.last(from, upto);
    if (found)
      read_.add(found->first, found->second);
    return found;
  }

private:
  const store_view& rows_;
  traffic& read_;
};

std::string key_number(std::size_t number) {
  return "k" + std::to_string(100'000 + number);
}

std::string value_of_size(std::size_t bytes, std::size_t number) {
  const auto digits = std::to_string(100'000 + number);
  return std::string(bytes - digits.size(), 'v') + digits;
}

msg::Query all_keys() {
  msg::Query query;
  key_range::under("k").name(*query.mutable_range());
  return query;
}

struct metered_store {
  explicit metered_store(const history_limits& history = {}) : machine(history) {}

  /// Leaves the traffic of this batch in `read` and `written`.
  std::vector<machine_answer> execute(const std::vector<std::string>& bodies,
                                      command_kind kind = command_kind::machine) {
    std::vector<command_view> commands(bodies.size());
    for (std::size_t i = 0; i < bodies.size(); ++i) {
      commands[i].kind = kind;
      commands[i].body = bodies[i];
    }
    read = written = {};
    const metered_rows metered{rows, read};
    batch_state state{&metered, level};
    std::vector<machine_answer> answers;
    machine.apply(log_index{batches}, commands, state, answers);
    store_batch changes;
    state.keep(changes);
    for (const auto& op : changes.ops())
      written.add(op.key, op.value);
    REQUIRE(!rows.write(changes, log_index{++batches}));
    return answers;
  }
  machine_answer execute_one(const msg::Command& command) {
    return execute({command.SerializeAsString()}).front();
  }
  /// Puts keys 0 to `keys` - 1, `per_batch` at a time.
  void fill(std::size_t keys, std::size_t value_bytes, std::size_t version = 0, std::size_t per_batch = 50) {
    for (std::size_t next = 0; next < keys;) {
      std::vector<std::string> puts;
      for (; next < keys && puts.size() < per_batch; ++next)
        puts.push_back(put(key_number(next), value_of_size(value_bytes, next + version * keys)));
      execute(puts);
    }
  }
  /// One command of an idle cluster's clock.
  void tick() {
    execute({machine.move_clock(machine.clocks(rows).at(0), 0, node_id{1})}, command_kind::node);
  }

  template <class Answer = msg::RangeAnswer>
  Answer ask(const msg::Query& query) {
    read = {};
    const metered_rows metered{rows, read};
    const auto answer = machine.query(query.SerializeAsString(), cached_view{metered, &cache});
    REQUIRE_MESSAGE(answer.code == errc::ok, answer.body);
    Answer out;
    REQUIRE(out.ParseFromString(answer.body));
    return out;
  }
  [[nodiscard]] std::int64_t revision() const {
    return static_cast<std::int64_t>(kvs::head_of(rows).revision);
  }
  [[nodiscard]] traffic stored() const {
    traffic all;
    rows.scan("", "", [&](std::string_view key, std::string_view value) {
      all.add(key, value);
      return true;
    });
    return all;
  }

  key_value machine;
  memory_store rows;
  std::any cache;
  std::uint32_t level = 5;
  std::uint64_t batches = 0;
  traffic read;
  traffic written;
};

}  // namespace

TEST_CASE("a put writes a long value once, and reads no value") {
  metered_store store;
  store.fill(20, 4'096);
  store.fill(20, 4'096, 1);
  CHECK(store.written.bytes < 20 * 4'096 * 11 / 10);
  CHECK(store.written.rows == std::map<char, std::size_t>{{'c', 20}, {'e', 1}, {'h', 1}, {'v', 20}});
  CHECK(store.read.rows == std::map<char, std::size_t>{{'c', 20}, {'h', 1}});
  store.fill(20, 100, 2);
  CHECK(store.written.rows == std::map<char, std::size_t>{{'c', 20}, {'e', 1}, {'h', 1}});
}

TEST_CASE("counts, lists of keys, comparisons of revisions and deletes read no long value") {
  metered_store store;
  store.fill(500, 4'096);
  auto query = all_keys();
  query.mutable_range()->set_count_only(true);
  CHECK(store.ask(query).count() == 500);
  CHECK(store.read.bytes < 500 * 50);
  query = all_keys();
  query.mutable_range()->set_keys_only(true);
  query.mutable_range()->set_sort_target(msg::Range::MOD);
  CHECK(store.ask(query).entries_size() == 500);
  CHECK(store.read.bytes < 500 * 50);

  msg::Command command;
  auto& compare = *command.mutable_txn()->add_compare();
  key_range::under("k").name(compare);
  compare.set_target(msg::Compare::MOD);
  compare.set_result(msg::Compare::GREATER);
  key_range::under("k").name(*command.mutable_txn()->add_success()->mutable_delete_range());
  REQUIRE(store.execute_one(command).code == errc::ok);
  CHECK(kvs::head_of(store.rows).keys == 0);
  CHECK(store.read.rows['v'] == 0);
}

TEST_CASE("a paged list has exact counts, counts the range once, and reads each value once") {
  constexpr std::size_t keys = 2'000;
  metered_store store;
  store.fill(keys, 300);
  auto query = all_keys();
  query.mutable_range()->set_limit(100);
  std::size_t index_rows = 0;
  for (std::size_t listed = 0; listed < keys; listed += 100) {
    const auto page = store.ask(query);
    index_rows += store.read.rows['c'];
    CHECK(store.read.rows['v'] == 100);
    REQUIRE(page.count() == static_cast<std::int64_t>(keys - listed));
    REQUIRE(page.entries(99).value() == value_of_size(300, listed + 99));
    query.mutable_range()->set_key(page.entries(99).key() + '\0');
    query.mutable_range()->set_revision(page.moment());
    store.execute({erase(key_number(keys - 1 - listed)), put(key_number(listed + 150), "changed later")});
  }
  CHECK(index_rows < 2 * keys + 100);
  // The same page of the present has another count: 19 of its keys were deleted, and one was added.
  query.mutable_range()->set_key(key_number(99) + '\0');
  query.mutable_range()->clear_revision();
  CHECK(store.ask(query).count() == static_cast<std::int64_t>(keys) - 100 - 19 + 1);
}

TEST_CASE("a page of long values proves to be a long query before most of it is read") {
  constexpr std::size_t keys = 500;
  metered_store store;
  store.fill(keys, 300);
  traffic wasted;
  const metered_rows counted{store.rows, wasted};
  const metered_view short_query{counted};
  CHECK_THROWS(std::ignore = store.machine.query(all_keys().SerializeAsString(), short_query));
  CHECK(short_query.interrupted());
  CHECK(wasted.rows['c'] < keys / 3);
  CHECK(wasted.rows['v'] == 0);

  const auto page = store.ask(all_keys());
  REQUIRE(page.entries_size() == keys);
  for (std::size_t i = 0; i < keys; ++i)
    REQUIRE(page.entries(static_cast<int>(i)).value() == value_of_size(300, i));
}

TEST_CASE("a repeated count is updated from the history, and stays exact") {
  metered_store store;
  store.fill(1'000, 10);
  std::set<std::string> keys;
  for (std::size_t i = 0; i < 1'000; ++i)
    keys.insert(key_number(i));
  std::map<std::int64_t, std::size_t> counts;
  auto query = all_keys();
  query.mutable_range()->set_count_only(true);
  prng random{3};
  int full_counts = 0;
  for (int round = 0; round < 200; ++round) {
    std::vector<std::string> commands;
    auto revision = store.revision();
    for (auto left = round == 100 ? 700 : random.between(1, 6); left > 0; --left) {
      const auto key = key_number(random.below(1'500));
      if (random.chance(20))
        commands.push_back(put("outside", "v"));
      else if (random.chance(50) && keys.erase(key) > 0)
        commands.push_back(erase(key));
      else
        commands.push_back(put(*keys.insert(key).first, "v"));
      counts[++revision] = keys.size();
    }
    if (round % 50 == 49) {
      msg::Command compact;
      compact.mutable_compact()->set_revision(revision);
      commands.push_back(compact.SerializeAsString());
    }
    store.execute(commands);
    // Often in the middle of a row of changes.
    const auto at =
        round % 50 == 49 ? revision : revision - static_cast<std::int64_t>(random.below(commands.size()));
    query.mutable_range()->set_revision(at);
    REQUIRE(store.ask(query).count() == static_cast<std::int64_t>(counts.at(at)));
    full_counts += store.read.rows['c'] > 0 ? 1 : 0;
  }
  CHECK(full_counts <= 7);
}

TEST_CASE("a page of a past revision reads few rows of changes, and only its own values") {
  constexpr std::size_t keys = 200;
  for (const std::size_t per_batch : {1U, 25U}) {
    CAPTURE(per_batch);
    metered_store store;
    store.fill(keys, 300, 0, per_batch);
    auto query = all_keys();
    query.mutable_range()->set_revision(store.revision());
    for (std::size_t version = 1; version <= 30; ++version)
      store.fill(keys, 300, version, per_batch);
    const auto page = store.ask(query);
    REQUIRE(page.entries_size() == keys);
    CHECK(page.entries(7).value() == value_of_size(300, 7));
    CHECK(store.read.rows['v'] == keys);
    // The wanted entries are in `keys / per_batch` rows, of 30 times as many.
    CHECK(store.read.rows['e'] < 2 * keys / per_batch + 10);
    query.mutable_range()->set_count_only(true);
    CHECK(store.ask(query).count() == keys);
    CHECK(store.read.rows['e'] == 0);
  }
}

TEST_CASE("a sorted range finds its first entries among more than one answer can hold") {
  metered_store store;
  store.fill(48, 1'500'000, 0, 1);
  auto query = all_keys();
  auto& range = *query.mutable_range();
  range.set_limit(1);
  range.set_sort_order(msg::Range::DESCEND);
  for (const auto target : {msg::Range::KEY, msg::Range::MOD, msg::Range::VALUE}) {
    range.set_sort_target(target);
    const auto answer = store.ask(query);
    REQUIRE(answer.entries_size() == 1);
    CHECK(answer.entries(0).key() == key_number(47));
    CHECK(answer.count() == 48);
    CHECK(answer.more());
    CHECK_FALSE(answer.truncated());
    CHECK(store.read.rows['v'] == (target == msg::Range::VALUE ? 49 : 1));
  }
  range.set_sort_target(msg::Range::MOD);
  range.set_limit(47);
  range.set_measure(true);
  CHECK(store.ask(query).selected_bytes() > read_bytes_max);
  CHECK(store.read.rows['v'] == 0);

  // These are also more bytes than level 4 deletes at once.
  msg::Command command;
  key_range::under("k").name(*command.mutable_delete_range());
  command.mutable_delete_range()->set_prev_kv(true);
  const auto deleted = store.execute_one(command);
  REQUIRE(deleted.code == errc::ok);
  CHECK(deleted.more);
  // Expanded for subscribers, each of these changes fills a row.
  CHECK(store.written.rows['e'] == 48);
  if (full_run()) {
    msg::Query again;
    again.mutable_again()->set_command(command.SerializeAsString());
    again.mutable_again()->set_answer(deleted.body);
    CHECK(store.machine.query(again.SerializeAsString(), store.rows).code == errc::unknown_outcome);
    again.mutable_again()->set_large(true);
    CHECK(store.ask<msg::Answer>(again).delete_range().previous_size() == 48);
  }
}

TEST_CASE("the history's byte limit bounds the store, and a live value outlives its revision") {
  metered_store store{{1'000'000, history_bytes_min}};
  store.execute({put("old", value_of_size(4'096, 0))});
  for (std::size_t version = 0; version < 40; ++version) {
    store.fill(50, 4'096, version);
    const auto h = kvs::head_of(store.rows);
    REQUIRE(h.live_bytes == 3 + 50 * 7 + 51 * 4'096);
    REQUIRE(store.stored().bytes < h.live_bytes + history_bytes_min * 11 / 10);
  }
  CHECK(kvs::head_of(store.rows).compacted > 1'000);
  CHECK(value_in(store.machine.query(get("old"), store.rows).body)->value == value_of_size(4'096, 0));
}

TEST_CASE("in the steady state few batches read or erase history") {
  constexpr std::uint64_t kept = 20 * 1'024;
  metered_store store{{kept, std::uint64_t{1} << 30}};
  store.fill(kept - 100, 10, 0, 1'000);
  store.fill(1'100, 10, 1, 1);
  std::size_t scans = 0;
  for (int i = 0; i < 200; ++i) {
    store.execute({put("k", "v")});
    scans += store.read.rows.count('e');
    const auto h = kvs::head_of(store.rows);
    REQUIRE(h.revision - h.compacted >= kept);
    REQUIRE(h.revision - h.compacted <= kept + 20);
  }
  CHECK(scans <= 10);
}

TEST_CASE("an event filter spares the lookups of values that no subscriber needs") {
  metered_store store;
  store.fill(3, 1'000);
  store.fill(3, 1'000, 1);
  const auto row = store.rows.last(change_prefix, change_key(now))->second;
  traffic read;
  const auto expanded =
      expand_changes(change_prefix, row, metered_rows{store.rows, read}, [](std::string_view key) {
        return key == key_number(0)   ? event_detail::metadata
               : key == key_number(1) ? event_detail::value
                                      : event_detail::value_and_previous;
      });
  REQUIRE(expanded);
  CHECK(read.rows['v'] == 3);
  const change_row changes{*expanded};
  for (std::size_t i = 0; i < 3; ++i) {
    const auto after = *decode_entry(changes.at(i)->now);
    const auto before = *decode_entry(changes.at(i)->before);
    CHECK(after.version == 2);
    CHECK(after.referenced_bytes + before.referenced_bytes == 0);
    CHECK(after.value == (i >= 1 ? value_of_size(1'000, 3 + i) : ""));
    CHECK(before.value == (i == 2 ? value_of_size(1'000, i) : ""));
  }
}

TEST_CASE("a machine that only forwards the store's events() delivers long values") {
  metered_store store;
  store.fill(1, 1'000);
  // A wrapper may keep the store's rows under a prefix of its own.
  for (const std::string base : {"", "inner/e"}) {
    CAPTURE(base);
    store_batch moved;
    store.rows.scan("", "", [&](std::string_view key, std::string_view value) {
      moved.put(std::string{store_keys::machine} + base + std::string{key}, std::string{value});
      return true;
    });
    memory_store state;
    REQUIRE(!state.write(moved, log_index{1}));
    auto forwarded = store.machine.events().at(0);
    forwarded.prefix.insert(0, base);

    event_log::place at;
    std::vector<feed_row> delivered;
    event_log{forwarded, 0}.take(state, at, delivered, [] { return false; });
    REQUIRE(delivered.size() == 1);
    const auto first = change_row{delivered[0].bytes.view()}.at(0).value_or(change{});
    CHECK(stored_entry(first.now).value == value_of_size(1'000, 0));
  }
}

TEST_CASE("rows of level 4 are converted in bounded steps, between writes and on an idle cluster") {
  constexpr std::size_t keys = 3'000;
  metered_store store;
  store.level = 4;
  store.fill(keys, 2'000);
  msg::Query past_hash;
  past_hash.mutable_hash()->set_revision(store.revision());
  const auto hash_before = store.ask<msg::HashAnswer>(past_hash).hash();
  CHECK_FALSE(store.machine.awaits_conversion(0, store.rows, 4));
  CHECK(store.machine.awaits_conversion(0, store.rows, 5));

  store.level = 5;
  std::map<std::string, std::string> expected;
  for (std::size_t i = 0; i < keys; ++i)
    expected[key_number(i)] = value_of_size(2'000, i);
  prng random{1};
  store.tick();
  CHECK_FALSE(store.machine.awaits_conversion(0, store.rows, 5));
  int steps = 0;
  for (; store.machine.clocks(store.rows).at(0).unfinished; ++steps) {
    REQUIRE(steps < 10);
    std::vector<std::string> commands;
    for (int i = 0; i < 30 && steps < 3; ++i) {
      const auto key = key_number(random.below(keys + 100));
      if (random.chance(30) && expected.erase(key) > 0)
        commands.push_back(erase(key));
      else
        commands.push_back(put(key, expected[key] = value_of_size(random.between(10, 600), 0)));
    }
    if (commands.empty())
      store.tick();
    else
      store.execute(commands);
    CHECK(store.written.bytes < 1'300'000);
    CHECK(store.ask<msg::HashAnswer>(past_hash).hash() == hash_before);
  }
  CHECK(steps > 3);

  msg::Command compact;
  compact.mutable_compact()->set_revision(store.revision());
  store.execute_one(compact);
  while (store.machine.clocks(store.rows).at(0).unfinished)
    store.tick();
  std::map<std::string, std::string> found;
  const auto all = store.ask(all_keys());
  for (const auto& entry : all.entries())
    found[entry.key()] = entry.value();
  CHECK(found == expected);
  std::size_t live_bytes = 0;
  for (const auto& [key, value] : expected)
    live_bytes += key.size() + value.size();
  CHECK(kvs::head_of(store.rows).live_bytes == live_bytes);
  CHECK(store.stored().bytes < live_bytes * 11 / 10);
  CHECK(store.stored().rows['m'] == 0);
}

TEST_CASE("the hash of the keys does not depend on paging, and changes with a value") {
  metered_store store;
  metered_store other;
  store.fill(40, 300);
  other.fill(40, 300, 1);
  msg::Query query;
  auto& asked = *query.mutable_hash();
  const auto whole = store.ask<msg::HashAnswer>(query);
  CHECK(whole.next_key().empty());
  CHECK(whole.moment() == store.revision());
  CHECK(other.ask<msg::HashAnswer>(query).hash() != whole.hash());
  asked.set_bytes_max(1'000);
  asked.set_revision(whole.moment());
  int pages = 0;
  do {
    store.fill(40, 300, 2);
    const auto page = store.ask<msg::HashAnswer>(query);
    asked.set_hash(page.hash());
    asked.set_from_key(page.next_key());
    ++pages;
  } while (!asked.from_key().empty());
  CHECK(pages > 10);
  CHECK(asked.hash() == whole.hash());
  CHECK(needs_of(query).size() == 1);
}

TEST_CASE("from level 5 on a lease ID may be negative, and a query for lease 0 need not list all") {
  metered_store store;
  msg::Command grant;
  grant.mutable_grant()->set_id(-7);
  grant.mutable_grant()->set_ttl(60);
  store.level = 4;
  CHECK(store.execute_one(grant).code == errc::invalid_command);
  store.level = 5;
  CHECK(store.execute_one(grant).code == errc::ok);
  msg::Command attach;
  attach.mutable_put()->set_key("k");
  attach.mutable_put()->set_lease(-7);
  CHECK(store.execute_one(attach).code == errc::ok);

  msg::Query query;
  query.mutable_lease()->set_single(true);
  const auto none = store.ask<msg::LeaseAnswers>(query);
  CHECK(none.list(0).ttl_ms() == -1);
  CHECK(none.revision() == 2);
  query.mutable_lease()->set_id(-7);
  CHECK(needs_of(query) == std::vector{access_need{access_verb::read}});
  query.mutable_lease()->set_keys(true);
  CHECK(store.ask<msg::LeaseAnswers>(query).list(0).keys(0) == "k");
  const auto needs = alternative_needs_of(query.SerializeAsString(), {}, store.rows);
  REQUIRE(needs);
  // The first is for any key, because the lease has no owner.
  REQUIRE(needs->size() == 2);
  CHECK(needs->back() == access_need::key(access_verb::read, "k"));
}

TEST_CASE("the reason of a refusal is recognized as stored and as displayed") {
  const auto check = [](const failure& refusal, refusal_reason reason) {
    CAPTURE(refusal.message);
    CHECK(reason_of(refusal.code, refusal.message) == reason);
    payload shown{refusal.message};
    translate_error(refusal.code, shown);
    CHECK(reason_of(refusal.code, shown.view()) == reason);
  };
  for (auto number = 1; number <= static_cast<int>(refusal_reason::importing); ++number) {
    const auto reason = static_cast<refusal_reason>(number);
    check(reason == refusal_reason::key_too_long ? key_length_refusal(5'000) : refusal_for(reason), reason);
  }
  check({errc::invalid_command, "The sum does not fit into 64 bits."}, refusal_reason::other);

  msg::Txn txn;
  auto& put = *txn.add_failure()->mutable_txn()->add_failure()->mutable_put();
  put.set_key("k");
  put.set_ignore_lease(true);
  CHECK(!check_request(txn));
  put.set_lease(1);
  check(check_request(txn).value(), refusal_reason::lease_provided);
}

TEST_CASE("the parser of plain puts accepts only what Protobuf parses to the same put") {
  prng random{7};
  int accepted = 0;
  for (int i = 0; i < 5'000; ++i) {
    auto bytes =
        put(std::string(random.below(4), 'k'), std::string(random.below(2) * random.below(200), 'v'));
    if (random.chance(50))
      bytes[random.below(std::min<std::size_t>(bytes.size(), 10))] = static_cast<char>(random.below(256));
    if (random.chance(10))
      bytes.resize(random.below(bytes.size() + 3));
    const auto plain = parse_plain_put(bytes);
    if (!plain)
      continue;
    ++accepted;
    msg::Command parsed;
    REQUIRE(parsed.ParseFromString(bytes));
    REQUIRE(parsed.SerializeAsString() == put(plain->key, plain->value));
  }
  CHECK(accepted > 1'000);
  msg::Answer answer;
  answer.set_revision(INT64_MAX);
  answer.mutable_put()->set_version(128);
  answer.mutable_put()->set_create_revision(INT64_MAX - 1);
  CHECK(plain_put_answer(INT64_MAX, 128, INT64_MAX - 1) == answer.SerializeAsString());
}

}  // namespace quorate::testing::value_rows_test
