// SPDX-License-Identifier: BSD-3-Clause
// Splits an append log, and compares each child's pages and streams with a list.
#include "actors/prng.hpp"
#include "runtime/machines/append_log.hpp"
#include "runtime/machines/append_log_format.hpp"
#include "tests/runtime/machines/split_shard.hpp"

#include <map>

namespace quorate::testing::log_split_test {

namespace {

using entry_map = std::map<std::uint64_t, std::pair<std::string, std::string>>;

struct log_run {
  explicit log_run(std::uint64_t seed) : random(seed) {}

  void append() {
    std::vector<std::pair<std::string, std::string>> entries;
    for (auto n = random.between(1, 6); n > 0; --n)
      if (const auto key = random.chance(10) ? "" : "k" + std::to_string(random.below(40)); log.owns(key))
        entries.emplace_back(key, std::string(random.chance(10) ? 100'000 : 5, 'v') + std::to_string(n));
    std::vector<command_view> commands(entries.size());
    for (std::size_t i = 0; i < entries.size(); ++i) {
      commands[i].key = entries[i].first;
      commands[i].body = entries[i].second;
    }
    const auto answers = log.apply(commands);
    for (std::size_t i = 0; i < entries.size(); ++i) {
      REQUIRE(decode_index(answers[i].body) == end);
      model[end++] = entries[i];
    }
  }
  void trim() {
    first = std::min(end, first + random.below(20));
    const auto key = trim_key(first);
    command_view command;
    command.key = key;
    REQUIRE(log.apply({&command, 1}).at(0).code == errc::ok);
  }
  void split(std::uint32_t factor, std::uint32_t child) {
    log.split(factor, child);
    std::erase_if(model, [&](const auto& entry) { return !log.owns(entry.second.first); });
  }

  void check_pages(log_query query) const {
    entry_map expected{model.lower_bound(query.from), model.end()};
    std::erase_if(expected, [&](const auto& entry) { return query.key && entry.second.first != *query.key; });
    entry_map found;
    while (query.from < end) {
      const auto answer = log.machine.query(encode(query), log.rows);
      const auto page = decode_log_page(answer.body);
      REQUIRE((page && page->next > query.from && page->first == first && page->end == end));
      for (const auto& entry : page->entries)
        found[entry.index] = {std::string{entry.key}, std::string{entry.value}};
      query.from = page->next;
    }
    REQUIRE((found == expected));
  }
  void check_stream(std::uint64_t from) const {
    entry_map found;
    auto next = from;
    for (const auto& row : log.stream(from)) {
      REQUIRE(row.position() <= next);
      for (const auto& entry : entries_in(row.position(), row.bytes.view())) {
        next = entry.index + 1;
        if (entry.index >= from && !(entry.key.empty() && entry.value.empty()))
          found[entry.index] = {std::string{entry.key}, std::string{entry.value}};
      }
    }
    REQUIRE(next == end);
    REQUIRE((found == entry_map{model.lower_bound(from), model.end()}));
  }
  void play(int rounds) {
    for (; rounds > 0; --rounds) {
      append();
      if (random.chance(15))
        trim();
      if (random.chance(15))
        log.prune();
      const auto from = random.between(first, end);
      check_pages({from, static_cast<std::uint32_t>(random.between(1, 30))});
      check_pages({from, 3, random.chance(30) ? "" : "k" + std::to_string(random.below(40))});
      check_stream(from);
    }
  }
  /// The stored records have only placeholders for foreign entries.
  void check_pruned() const {
    log.rows.scan("e", "f", [&](std::string_view, std::string_view row) {
      for (const auto& entry : entries_in(0, row))
        REQUIRE((log.owns(entry.key) || (entry.key.empty() && entry.value.empty())));
      return true;
    });
  }

  prng random;
  split_shard<divisible_log> log;
  entry_map model;
  std::uint64_t first = 0;
  std::uint64_t end = 0;
};

}  // namespace

TEST_CASE("each child of a split log continues its indices and shows only its own entries") {
  int steps_max = 0;
  for (const std::uint32_t factor : {2U, 4U, 8U})
    for (std::uint32_t child = 0; child < factor; ++child) {
      CAPTURE(factor);
      CAPTURE(child);
      log_run run{factor};
      for (int i = 0; i < 120; ++i)
        run.append();
      REQUIRE(!run.log.machine.needs_pruning(run.log.rows));
      run.split(factor, child);
      run.play(6);
      if (child % 2 == 1) {
        run.log.prune();
        run.split(2, child / 2 % 2);
        run.play(6);
      }
      steps_max = std::max(steps_max, run.log.prune_all());
      run.check_pruned();
      run.play(3);
      CHECK(!run.log.machine.needs_pruning(run.log.rows));
    }
  CHECK(steps_max > 1);
}

TEST_CASE("a class that derives from append_log can have shard hooks of its own") {
  struct own_log : append_log, shard_aware {
    void run_in_shard(std::uint32_t count) override { shards = count; }
    std::uint32_t shards = 0;
  } log;
  state_machine* machine = &log;
  auto* hooks = dynamic_cast<shard_aware*>(machine);
  REQUIRE(hooks != nullptr);
  hooks->run_in_shard(4);
  CHECK(log.shards == 4);
}

}  // namespace quorate::testing::log_split_test
