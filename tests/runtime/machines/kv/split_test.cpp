// SPDX-License-Identifier: BSD-3-Clause
// Splits a key-value store, and compares each child with a model that simply forgets the other keys.
#include "runtime/machines/kv/count_index.hpp"
#include "runtime/machines/kv/key_hash.hpp"
#include "runtime/machines/kv/key_value.hpp"
#include "runtime/machines/kv/needs.hpp"
#include "runtime/machines/kv/values.hpp"
#include "runtime/machines/kv/watching.hpp"
#include "runtime/shards/shard_ancestry.hpp"
#include "tests/runtime/machines/kv/command_generator.hpp"
#include "tests/runtime/machines/split_shard.hpp"

namespace quorate::testing::kv_split_test {

namespace {

using namespace kvs;

msg::Command put_of(const std::string& key, const std::string& value, std::int64_t ttl_ms = 0) {
  msg::Command command;
  command.mutable_put()->set_key(key);
  command.mutable_put()->set_value(value);
  command.mutable_put()->set_ttl_ms(ttl_ms);
  return command;
}

struct kv_shard : split_shard<key_value> {
  std::vector<machine_answer> execute(const std::vector<msg::Command>& commands) {
    std::vector<std::string> bodies(commands.size());
    std::vector<command_view> views(commands.size());
    for (std::size_t i = 0; i < commands.size(); ++i) {
      views[i].kind = commands[i].has_advance() ? command_kind::node : command_kind::machine;
      views[i].body = bodies[i] = commands[i].SerializeAsString();
    }
    return apply(views);
  }
  template <class Answer>
  Answer ask(const msg::Query& query, errc expected = errc::ok) const {
    const auto answer = machine.query(query.SerializeAsString(), rows);
    REQUIRE_MESSAGE(answer.code == expected, query.ShortDebugString());
    Answer out;
    REQUIRE((expected != errc::ok || out.ParseFromString(answer.body)));
    return out;
  }
  /// Makes a revision, compacts everything before it, and erases that.
  void compact_all(const std::string& own_key) {
    execute({put_of(own_key, "1")});
    execute({put_of(own_key, "2")});
    msg::Command command;
    command.mutable_compact()->set_revision(static_cast<std::int64_t>(kvs::head_of(rows).revision));
    execute({command});
    while (kvs::head_of(rows).sweeping != 0 || kvs::head_of(rows).layout == row_layout::converting)
      execute({});
  }
};

/// Removes leases, which need a tag in a keyspace, and reads from before `revision_min`.
void simplify(msg::Txn& txn, std::int64_t revision_min) {
  for (auto* branch : {txn.mutable_success(), txn.mutable_failure()})
    for (auto& op : *branch)
      if (op.has_put())
        op.mutable_put()->clear_lease();
      else if (op.has_txn())
        simplify(*op.mutable_txn(), revision_min);
      else if (op.has_range() && op.range().revision() < revision_min)
        op.mutable_range()->clear_revision();
}

dumb_item item_in(std::string_view bytes) {
  const auto e = stored_entry(bytes);
  const auto number = [](std::uint64_t n) { return static_cast<std::int64_t>(n); };
  return {std::string{e.value}, std::string{e.content_type}, number(e.create),
          number(e.mod.main),   number(e.version),           number(e.lease),
          number(e.expires_at)};
}

class kv_run {
public:
  kv_run(std::uint64_t seed, std::uint32_t level) : random_(seed), draw_(seed, model_) {
    store.level = level;
  }

  void play(int rounds) {
    for (; rounds > 0; --rounds) {
      run_batch();
      if (random_.chance(6))
        store.prune();
      for (int i = 0; i < 4; ++i)
        check_range();
      check_history();
      check_totals();
    }
  }

  /// `ballast` more keys, all foreign to the child, make pruning take several steps.
  void split(std::uint32_t factor, std::uint32_t child, std::size_t ballast) {
    std::vector<msg::Command> puts;
    for (int i = 0; puts.size() < ballast; ++i)
      if (const auto key = static_cast<char>('a' + i % 4) + std::to_string(i);
          store.owns(key) && shard_of(key, store.shards * factor) != store.shard * factor + child)
        puts.push_back(put_of(key, std::string(i % 50 == 0 ? 300 : 1, 'b'), i % 20 == 0 ? 1 + i % 700 : 0));
    store.execute(puts);
    model_.revision += static_cast<std::int64_t>(ballast);
    split_revision_ = model_.revision;
    store.split(factor, child);
    const auto is_foreign = [&](const auto& item) { return !store.owns(item.first); };
    std::erase_if(model_.now, is_foreign);
    for (auto& [revision, items] : model_.past)
      std::erase_if(items, is_foreign);
    std::erase_if(model_.events, [&](const dumb_event& event) { return !store.owns(event.key); });
  }

  void skip_past() {
    model_.compacted = model_.revision += 50;
    store.change([&](machine_state& state) {
      store.machine.skip_past(state, static_cast<std::uint64_t>(model_.revision));
    });
  }

  /// After pruning and compaction, only the rows of the model's keys are left.
  void check_rows() {
    auto marker = std::string{"z"};
    while (!store.owns(marker))
      marker += 'z';
    store.compact_all(marker);
    std::size_t values = 0;
    std::size_t deadlines = 0;
    auto bytes = marker.size() + 1;
    for (const auto& [key, item] : model_.now) {
      values += item.value.size() > inline_value_bytes_max ? 1 : 0;
      deadlines += item.ends != 0 ? 1 : 0;
      bytes += key.size() + item.value.size();
    }
    const auto h = kvs::head_of(store.rows);
    CHECK(h.keys == model_.now.size() + 1);
    CHECK(h.live_bytes == bytes);
    CHECK(h.due == deadlines);
    CHECK(h.history_bytes < 200);
    CHECK(store.count_rows("c", "d") == h.keys);
    CHECK(store.count_rows("d", "e") == deadlines);
    CHECK(store.count_rows("e", "f") == 1);
    CHECK(store.count_rows("v", "w") == values);
    CHECK(store.count_rows("p", "q") == 0);
  }

  kv_shard store;

private:
  std::string tag() { return "b{t" + std::to_string(random_.below(16)) + "}"; }

  msg::Command draw_command() {
    if (random_.chance(45))
      return put_of(tag() + std::to_string(random_.below(3)), std::string(random_.chance(50) ? 300 : 3, 't'),
                    random_.chance(30) ? static_cast<std::int64_t>(random_.between(1, 600)) : 0);
    auto command = draw_.command();
    if (command.has_grant() || command.has_revoke() || command.has_keep_alive()) {
      command.mutable_advance()->set_from_ms(static_cast<std::uint64_t>(model_.clock));
      command.mutable_advance()->set_to_ms(static_cast<std::uint64_t>(model_.clock) + 200);
    }
    if (command.has_put())
      command.mutable_put()->clear_lease();
    if (command.has_txn())
      simplify(*command.mutable_txn(), split_revision_);
    return command;
  }

  [[nodiscard]] bool is_admitted(const std::vector<access_need>& needs) const {
    return !check_scope({}, needs, store.shard, store.shards);
  }

  void run_batch() {
    std::vector<msg::Command> commands;
    for (const auto size = random_.between(1, 4); commands.size() < size;)
      if (auto command = draw_command(); is_admitted(needs_of(command)))
        commands.push_back(std::move(command));
    const auto answers = store.execute(commands);
    for (std::size_t i = 0; i < commands.size(); ++i) {
      INFO(commands[i].ShortDebugString());
      msg::Answer expected;
      REQUIRE(answers[i].code == model_.execute(commands[i], expected));
      msg::Answer found;
      if (answers[i].code != errc::ok)
        continue;
      REQUIRE(found.ParseFromString(answers[i].shown.empty() ? answers[i].body : answers[i].shown));
      REQUIRE(found.ShortDebugString() == expected.ShortDebugString());
    }
  }

  void check_range() {
    msg::Query query;
    auto& range = *query.mutable_range();
    draw_.range(range);
    auto is_own = range.range_end().empty();
    if (random_.chance(30)) {
      const auto prefix = tag();
      key_range::under(prefix).name(range);
      is_own = store.owns(prefix);
    }
    // An empty range has no foreign keys, and may be answered either way.
    const auto keys = key_range::of(range.key(), range.range_end());
    if (range.key().empty() || (!keys.to.empty() && keys.to <= keys.from) || !is_admitted(needs_of(query)))
      return;
    if (random_.chance(30))
      range.set_revision(
          std::max<std::int64_t>(model_.revision - static_cast<std::int64_t>(random_.below(9)), 0));
    const auto revision = range.revision();
    const auto oldest = std::max(model_.compacted, is_own ? 0 : split_revision_);
    const auto code = revision > model_.revision          ? errc::future_revision
                      : revision > 0 && revision < oldest ? errc::compacted
                                                          : errc::ok;
    const auto found = store.ask<msg::RangeAnswer>(query, code);
    if (code == errc::ok)
      REQUIRE_MESSAGE(found.ShortDebugString() == model_.range(range).ShortDebugString(),
                      query.ShortDebugString());
  }

  /// A watch from the oldest retained revision gets the shard's own changes, with their values, and without a gap.
  void check_history() {
    const auto window = store.window();
    REQUIRE(window.next == static_cast<std::uint64_t>(model_.revision) + 1);
    const auto from = std::max<std::uint64_t>(window.skipped ? window.next : window.first, 2);
    const auto live = [](std::string_view bytes) {
      return bytes.empty() || stored_entry(bytes).deleted ? std::nullopt : std::optional{item_in(bytes)};
    };
    std::vector<dumb_event> found;
    std::optional<place> next;
    for (const auto& row : store.stream(from)) {
      if (row.position() <= from + 1)
        next.reset();
      REQUIRE(!read_changes(row.bytes.view(), next, [&](const change& c) {
        if (c.at.main >= from && !c.key.empty())
          found.push_back(
              {static_cast<std::int64_t>(c.at.main), std::string{c.key}, live(c.now), live(c.before)});
      }));
    }
    auto expected = model_.events;
    std::erase_if(expected, [&](const dumb_event& event) { return std::cmp_less(event.revision, from); });
    REQUIRE((found == expected));
  }

  void check_totals() {
    msg::Query query;
    query.set_status(true);
    REQUIRE(std::cmp_equal(store.ask<msg::Status>(query).keys(), model_.now.size()));
    memory_store own;
    store_batch rows;
    for (const auto& [key, item] : model_.now)
      rows.put(current_key(key), encode(entry{.mod = {static_cast<std::uint64_t>(item.mod), 0},
                                              .create = static_cast<std::uint64_t>(item.create),
                                              .version = static_cast<std::uint64_t>(item.version),
                                              .content_type = {},
                                              .value = item.value}));
    REQUIRE(!own.write(rows, log_index{1}));
    query.mutable_hash();
    REQUIRE(store.ask<msg::HashAnswer>(query).hash() == hash_keys({}, own, {}).hash());
  }

  prng random_;
  dumb_store model_;
  command_generator draw_;
  std::int64_t split_revision_ = 0;
};

/// Plays a child whose record of the split has been changed, which turns off some of its rules.
void play_mutant(const std::function<void(head&)>& mutate) {
  kv_run run{1, 7};
  run.play(15);
  run.split(2, 0, 20);
  run.store.change([&](machine_state& state) {
    auto h = kvs::head_of(state);
    mutate(h);
    state.put(std::string{head_key}, encode(h));
  });
  run.play(20);
}

}  // namespace

TEST_CASE("the split model notices reads that show foreign keys" * doctest::should_fail()) {
  play_mutant([](head& h) { h.pruning = pruning_phase::leases; });
}

TEST_CASE("the split model notices a history that shows foreign changes" * doctest::should_fail()) {
  play_mutant([](head& h) { h.split_revision = 0; });
}

TEST_CASE("each child of a split key-value store behaves as if it had only ever had its own keys") {
  for (std::uint32_t seed = 0; seed < 12; ++seed) {
    const auto factor = 2U << seed % 3;
    for (std::uint32_t child = 0; child < factor; ++child) {
      CAPTURE(seed);
      CAPTURE(child);
      kv_run run{seed, seed % 4 == 3 ? 4U : 7U};
      run.play(15);
      REQUIRE(!run.store.machine.needs_pruning(run.store.rows));
      if (seed % 3 != 0 || child % 2 == 0)
        run.store.level = divided_history_level;
      run.split(factor, child, child == seed % factor && seed < 4 ? 4'200 : 20);
      if (seed % 2 == child % 2)
        run.skip_past();
      run.play(12);
      if (seed >= 2 && child % 3 == 0) {
        run.split(2, seed % 2, 0);
        run.play(8);
      }
      run.store.prune_all();
      run.play(5);
      run.check_rows();
    }
  }
}

TEST_CASE("counts stay exact while a large shard is pruned in bounded steps and split again") {
  kv_shard store;
  std::vector<std::string> keys;
  std::vector<msg::Command> puts;
  puts.reserve(10'000);
  for (int i = 0; i < 10'000; ++i)
    puts.push_back(put_of(keys.emplace_back("{" + std::to_string(i % 500) + "}" + std::to_string(i)), "v"));
  store.execute(puts);
  REQUIRE(indexed_count(store.rows, kvs::head_of(store.rows), {}, now) == keys.size());
  const auto check_counts = [&] {
    for (const std::string prefix : {"{", "{1", "{42}", "{43}", "{44}", "{499}"}) {
      msg::Query query;
      key_range::under(prefix).name(*query.mutable_range());
      query.mutable_range()->set_limit(1);
      REQUIRE(store.ask<msg::RangeAnswer>(query).count() == std::ranges::count_if(keys, [&](const auto& key) {
                return key.starts_with(prefix) && store.owns(key);
              }));
    }
  };
  store.split(2, 1);
  store.prune();
  check_counts();
  store.split(2, 0);
  while (store.machine.needs_pruning(store.rows)) {
    check_counts();
    const auto before = kvs::head_of(store.rows);
    store.prune();
    REQUIRE(before.keys - kvs::head_of(store.rows).keys <= 2'048);
    REQUIRE(before.revision == kvs::head_of(store.rows).revision);
  }
  check_counts();
  const auto h = kvs::head_of(store.rows);
  CHECK(indexed_count(store.rows, h, {}, now) == store.count_rows("c", "d"));
  CHECK(h.revisions_max == history_limits{}.revisions / 4);
}

TEST_CASE("a child erases the other shards' history, and its subscribers see no difference") {
  kv_shard store;
  store.level = divided_history_level;
  auto keeps_foreign_changes = false;
  SUBCASE("as stored rows") {}
  SUBCASE("with a quota, which counts versions") {
    msg::Command command;
    command.mutable_keep_history()->set_revisions(100'000);
    command.mutable_keep_history()->set_quota_bytes(1U << 30);
    store.execute({command});
  }
  SUBCASE("but not below feature level 9") {
    store.level = divided_history_level - 1;
    keeps_foreign_changes = true;
  }
  std::size_t own_values = 0;
  for (int i = 0; i < 1'500; ++i) {
    const auto key = "key" + std::to_string(i % 40);
    store.execute({put_of(key, std::string(1'000, 'v')), put_of(key + "s", "short")});
    own_values += shard_of(key, 4) == 1 ? 1 : 0;
  }
  store.split(4, 1);
  const auto streamed = [&] {
    std::string bytes;
    for (const auto& row : store.stream(2))
      bytes += row.bytes.view();
    return bytes;
  };
  const auto stream_before = streamed();
  const auto bytes_before = kvs::head_of(store.rows).history_bytes;
  store.prune_all();
  CHECK((streamed() == stream_before));
  const auto h = kvs::head_of(store.rows);
  CHECK((store.count_rows("v", "w") == own_values) != keeps_foreign_changes);
  CHECK((h.history_bytes < bytes_before / 2) != keeps_foreign_changes);
  CHECK((h.revisions_max_at_split != 0 || h.bytes_max_at_split != 0) != keeps_foreign_changes);
}

TEST_CASE("what could be read before a split can be read after it, and the limits fall with new changes") {
  // The keyspace's limits, of which a shard gets its share.
  const history_limits limits = [] {
    history_limits chosen;
    SUBCASE("of revisions") {
      chosen.revisions = 2'000;
    }
    SUBCASE("of bytes") {
      chosen.bytes = 8U << 20;
    }
    return chosen;
  }();
  kv_shard store;
  store.make_machine = [limits] { return key_value{limits}; };
  store.machine = store.make_machine();
  store.machine.run_in_shard(1);
  store.level = divided_history_level;
  // All changes go to one child, whose share of the limits they exceed.
  std::string key = "k";
  while (shard_of(key, 8) != 0)
    key += 'k';
  const auto write = [&](int count) {
    for (; count > 0; --count)
      store.execute({put_of(key, std::string(4'000, 'v'))});
  };
  write(1'900);
  REQUIRE(store.window().first == 0);
  for (int doubling = 0; doubling < 3; ++doubling) {
    store.split(2, 0);
    store.prune_all();
  }
  write(5);
  CHECK(store.window().first == 0);
  write(120);
  CHECK(store.window().first > 600);
  CHECK(store.window().first < 1'400);
  write(200);
  const auto h = kvs::head_of(store.rows);
  CHECK(h.revision - h.compacted <= 260);
  CHECK(h.revision - h.compacted >= 200);
}

TEST_CASE("the result of a range delete from before a split is not returned again in part") {
  kv_shard store;
  for (int i = 0; i < 20; ++i)
    store.execute({put_of(std::to_string(i), "v")});
  msg::Command command;
  key_range{}.name(*command.mutable_delete_range());
  command.mutable_delete_range()->set_prev_kv(true);
  msg::Query query;
  query.mutable_again()->set_command(command.SerializeAsString());
  query.mutable_again()->set_answer(store.execute({command}).at(0).body);
  CHECK(store.ask<msg::Answer>(query).delete_range().previous_size() == 20);
  store.split(2, 0);
  store.ask<msg::Answer>(query, errc::unknown_outcome);
}

}  // namespace quorate::testing::kv_split_test
