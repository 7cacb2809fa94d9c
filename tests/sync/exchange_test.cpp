// SPDX-License-Identifier: BSD-3-Clause
#include "sync/exchange.hpp"

#include "actors/limits.hpp"
#include "actors/memory/memory_store.hpp"
#include "sync/push.hpp"
#include "tests/sync/exchange_fixture.hpp"

#include <doctest/doctest.h>

namespace quorate::testing::exchange_test {

TEST_CASE("a replica that is behind asks the best peer, and does not begin twice") {
  sync_fixture d{n1};
  d.on(n1, catch_up{log_index{7}, {n3, n2}});
  CHECK(d.sent_to<wire::Pull>() == std::vector{n3});
  CHECK(d.pulled().from() == 7);
  CHECK(d.pulled().credits() == 4);
  CHECK(d.notes() == "asking n3 for all entries from index 7");
  CHECK(d.on(n1, catch_up{log_index{7}, {n2}}) == "");
  // With nobody named, any other member may have it.
  sync_fixture e{n1};
  e.on(n1, catch_up{log_index{0}, {}});
  CHECK(e.sent_to<wire::Pull>() == std::vector{n2});
}

TEST_CASE("with push, a member that advances but stays behind asks for what it lacks") {
  lone_role<sync::push> d{
      sync::sync_setup{{{n1, "n1", disk_id{1}}, {n2, "n2", disk_id{2}}}, n1, boot_id{1}, 300ms}};
  d.start();
  const auto asks = [&](duration after, std::uint64_t next) {
    d.pass(after);
    d.on(n1, catch_up{log_index{next}, {n2}});
    return !d.sent<wire::Pull>().empty();
  };
  CHECK(!asks(1s, 7));
  CHECK(!asks(10s, 50));  // it caught up in between
  CHECK(!asks(200ms, 51));
  CHECK(asks(200ms, 52));
}

TEST_CASE("entries go to the replica in order, each chunk gives a credit back, and the last ends it") {
  pair_of_nodes p{10};
  auto asked = p.ask();
  const auto chunks = p.entries(asked);
  REQUIRE(chunks.size() == 4);
  CHECK(chunks[0].head.heads_size() == 3);
  CHECK(chunks[3].head.heads_size() == 1);
  for (std::size_t i = 0; i < chunks.size(); ++i) {
    p.behind.on(n2, chunks[i]);
    const auto given = p.behind.sent<apply_entries>();
    REQUIRE(given.size() == 1);
    CHECK(given[0].from == log_index{3 * i});
    const auto done = p.own.on(given[0]);
    p.behind.on(n1, *done.get<came_to>());
    CHECK(p.behind.sent<wire::Credit>().size() == (i < 3 ? 1 : 0));
  }
  CHECK(p.behind.notes() == "caught up to index 10");
  p.own.check();
  p.behind.pass(1s);
  p.behind.tick();
  CHECK(p.behind.sent<wire::Pull>().empty());
}

TEST_CASE("a rate limit delays the next credit, and the pause does not count as the peer's silence") {
  pair_of_nodes p{100};
  catch_up limited{log_index{0}, {n2}};
  limited.bytes_per_second = large;
  p.behind.on(n1, limited);
  const auto asked = p.behind.pulled();
  CHECK(asked.credits() == 1);
  const auto chunks = p.entries(asked);
  REQUIRE(chunks.size() == 1);
  p.behind.on(n2, chunks[0]);
  const auto done = p.own.on(p.behind.sent<apply_entries>().at(0));
  p.behind.on(n1, *done.get<came_to>());
  CHECK(p.behind.sent<wire::Credit>().empty());
  const auto pause = p.behind.wanted<timer_effect>().at(0);
  CHECK(pause.after / 1s == chunks[0].body.size() / large);
  for (int i = 0; i < 5; ++i) {
    p.behind.pass(300ms);
    p.behind.tick();
    CHECK(p.behind.sent<wire::Pull>().empty());
  }
  p.behind.pass(pause.after);
  p.behind.tick(pause.tag.value);
  CHECK(p.behind.sent<wire::Credit>().size() == 1);
}

TEST_CASE("no more chunks are under way than there are credits") {
  pair_of_nodes p{100};
  auto asked = p.ask();
  CHECK(p.entries(asked).size() == 4);
  CHECK(p.entries(p.credit(asked)).size() == 1);
  auto many = p.credit(asked);
  many.set_chunks(1'000);
  CHECK(p.entries(many).size() == 16);
  auto other = p.credit(asked);
  other.set_token(asked.token() + 1);
  CHECK(p.entries(other).empty());
}

TEST_CASE("once its replica is not to be believed, a node serves nobody, in the middle of a transfer too") {
  pair_of_nodes p{100};
  const auto asked = p.ask();
  CHECK(p.entries(asked).size() == 4);
  p.ahead.on(n2, stop_serving{});
  CHECK(p.ahead.on(n1, p.credit(asked)) == "");
  CHECK(p.ahead.on(n1, asked) == "");
  CHECK(p.ahead.on(n2, log_part{n1, token{asked.token()}, log_index{12}, {}, log_index{100}}) == "");
  // Whoever asks turns to another.
  p.behind.pass(300ms);
  p.behind.tick();
  p.behind.pass(300ms);
  p.behind.tick();
  CHECK(p.behind.sent_to<wire::Pull>() == std::vector{n3});
}

TEST_CASE("behind a lost chunk nothing fits; after a silence the same peer is asked from where we stand") {
  pair_of_nodes p{10};
  const auto chunks = p.entries(p.ask());
  p.behind.on(n2, chunks[0]);
  p.behind.on(n1, *p.own.on(p.behind.sent<apply_entries>().at(0)).get<came_to>());
  CHECK(p.behind.on(n2, chunks[2]) == "");
  CHECK(p.behind.on(n2, chunks[0]) == "");
  p.behind.pass(300ms);
  p.behind.tick();
  CHECK(p.behind.sent_to<wire::Pull>() == std::vector{n2});
  CHECK(p.behind.pulled().from() == 3);
  CHECK(p.entries(p.behind.pulled()).size() == 3);
}

TEST_CASE("a peer that stays silent is left for the next one, under a new token") {
  sync_fixture d{n1};
  d.on(n1, catch_up{log_index{0}, {n3}});
  const auto first = d.pulled();
  d.pass(299ms);
  d.tick();
  CHECK(d.sent<wire::Pull>().empty());
  d.pass(1ms);
  d.tick();
  CHECK(d.pulled().token() == first.token());
  CHECK(d.sent_to<wire::Pull>() == std::vector{n3});
  d.pass(300ms);
  d.tick();
  CHECK(d.sent_to<wire::Pull>() == std::vector{n2});
  CHECK(d.pulled().token() != first.token());
  // What the first one sends after all is not wanted any more.
  wire::NothingNewer nothing;
  nothing.set_token(first.token());
  d.on(n3, nothing);
  d.pass(300ms);
  d.tick();
  CHECK(d.sent_to<wire::Pull>() == std::vector{n2});
}

TEST_CASE("a peer that has nothing newer ends it") {
  pair_of_nodes p{0};
  const auto asked = p.ask();
  p.entries(asked);
  const auto nothing = p.ahead.sent<wire::NothingNewer>();
  REQUIRE(nothing.size() == 1);
  p.behind.on(n2, nothing[0]);
  p.behind.pass(1s);
  p.behind.tick();
  CHECK(p.behind.sent<wire::Pull>().empty());
}

TEST_CASE("damaged chunks are refused with a warning") {
  pair_of_nodes p{10};
  auto chunks = p.entries(p.ask());
  std::string bytes{chunks[0].body.view()};
  bytes[bytes.size() / 2] = static_cast<char>(bytes[bytes.size() / 2] ^ 1);
  auto damaged = chunks[0];
  damaged.body = payload{bytes};
  CHECK(p.behind.on(n2, damaged) == "note a chunk of log entries from n2 is damaged");
  damaged.body = payload{bytes.substr(1)};
  CHECK(p.behind.on(n2, damaged) == "note a chunk of log entries from n2 is damaged");
  p.behind.on(n2, chunks[0]);
  CHECK(p.behind.sent<apply_entries>().size() == 1);
}

TEST_CASE("a chunk whose heads want more bytes than it has is refused") {
  pair_of_nodes p{2};
  auto chunks = p.entries(p.ask());
  chunks[0].head.mutable_heads(1)->set_bytes(0xffffffff);
  CHECK(p.behind.on(n2, chunks[0]) == "");
}

namespace {

/// Everything that is left of a transfer, without any loss. \returns how many parts came
std::size_t go_on(pair_of_nodes& p, std::vector<part> parts) {
  std::size_t count = 0;
  while (!parts.empty()) {
    std::vector<part> more;
    const auto add = [&](std::vector<part> found) {
      for (auto& one : found)
        more.push_back(std::move(one));
    };
    for (const auto& one : parts) {
      CHECK(one.body.size() <= limits::state_part_bytes_max);
      ++count;
      p.behind.on(n2, one);
      const auto credits = p.behind.sent<wire::Credit>();
      const auto pulls = p.behind.sent<wire::Pull>();
      if (const auto whole = p.behind.sent<other_whole>(); !whole.empty()) {
        p.behind.on(n1, *p.own.on(whole[0]).get<came_to>());
        return count;
      }
      for (const auto& c : credits)
        add(p.parts(c));
      for (const auto& q : pulls)
        add(p.parts(q));
    }
    parts = std::move(more);
  }
  return count;
}

}  // namespace

TEST_CASE("a disk that fills during a snapshot takes no log after it") {
  pair_of_nodes p{12, 12};
  const auto asked = p.ask_about_state();
  p.behind.disk->snapshot_bytes_max = 0;
  go_on(p, p.parts(asked));
  CHECK(p.own.next() == log_index{12});
  CHECK(p.behind.sent<wire::Pull>().empty());
}

TEST_CASE("a full disk takes no entries, and a snapshot only if it is small enough") {
  pair_of_nodes p{3};
  const auto chunks = p.entries(p.ask());
  p.behind.disk->snapshot_bytes_max = 100;
  p.behind.on(n2, chunks.at(0));
  CHECK(p.behind.sent<apply_entries>().empty());
  for (const auto bytes : {101U, 100U}) {
    p.behind.on(n1, catch_up{p.own.next(), {n2}});
    CHECK(p.behind.sent<wire::Pull>().empty());
    p.behind.pass(3s);
    auto offer = p.parts(p.ask()).at(0);
    offer.head.set_disk_bytes(bytes);
    p.behind.on(n2, offer);
    CHECK(p.behind.sent<begin_other>().size() == (bytes == 100 ? 1 : 0));
  }
}

TEST_CASE("a node requests no more entries at once than its disk can take") {
  const auto unlimited = pair_of_nodes{3}.ask();
  REQUIRE(unlimited.credits() > 2);
  for (const auto chunks : {0U, 1U, 2U}) {
    pair_of_nodes p{3};
    p.behind.disk->entry_bytes_max = chunks * unlimited.bytes();
    CHECK(p.ask().credits() == std::max(chunks, 1U));
  }
}

TEST_CASE("a request is not repeated while the node drops the responses") {
  pair_of_nodes p{3};
  p.ask();
  for (const auto is_congested : {true, true, true, false}) {
    p.behind.disk->is_congested = is_congested;
    p.behind.pass(300ms);
    p.behind.tick();
    CHECK(p.behind.sent<wire::Pull>().empty() == is_congested);
  }
}

TEST_CASE(
    "a state comes in parts below the limit, across which pairs are cut, and then the rest by entries") {
  pair_of_nodes p{12, 12};
  const auto asked = p.ask_about_state();
  // It has some keys itself.
  CHECK(asked.what() == wire::Pull::LEAVES);
  CHECK(go_on(p, p.parts(asked)) > 12);
  p.own.check();
  CHECK(p.own.next() == log_index{12});
  CHECK(p.behind.pulled().from() == 12);
  CHECK(p.behind.pulled().token() != asked.token());
}

TEST_CASE("an answer goes on from the part that is missing, of the same frozen view") {
  pair_of_nodes p{12, 12};
  auto parts = p.parts(p.ask_about_state());
  p.behind.on(n2, parts.at(0));
  auto differences = p.parts(p.behind.pulled());
  REQUIRE(differences.size() == 14);
  p.behind.on(n2, differences[0]);
  CHECK(p.behind.on(n2, differences[2]) == "");
  p.behind.pass(300ms);
  p.behind.tick();
  CHECK(p.behind.pulled().part() == 1);
  p.replica.grow_to(20);
  const auto rest = p.parts(p.behind.pulled());
  REQUIRE(!rest.empty());
  CHECK(rest[0].head.part() == 1);
  CHECK(rest[0].head.at() == 12);
  CHECK(rest[0].body == differences[1].body);
  go_on(p, rest);
  p.own.check();
  CHECK(p.own.next() == log_index{12});
}

TEST_CASE("a damaged part is counted, and another node is asked, which sends what is missing only") {
  pair_of_nodes p{12, 12};
  auto parts = p.parts(p.ask_about_state());
  p.behind.on(n2, parts.at(0));
  auto differences = p.parts(p.behind.pulled());
  std::string bytes{differences[0].body.view()};
  bytes[9] = static_cast<char>(bytes[9] ^ 1);
  differences[0].body = payload{bytes};
  p.behind.on(n2, differences[0]);
  CHECK(p.behind.notes() == "a snapshot chunk from n2 is damaged (checksum mismatch); trying another node");
  CHECK(p.behind.sent_to<wire::Pull>() == std::vector{n3});
  p.behind.tick();
  CHECK(p.behind.sent<sync_stats>().at(0).wrong_parts == 1);
}

TEST_CASE("chunks and parts that overtook others are kept, and go to the replica in order") {
  pair_of_nodes p{10};
  const auto chunks = p.entries(p.ask());
  REQUIRE(chunks.size() == 4);
  CHECK(p.behind.on(n2, chunks[2]) == "");
  CHECK(p.behind.on(n2, chunks[1]) == "");
  p.behind.on(n2, chunks[0]);
  const auto applied = p.behind.sent<apply_entries>();
  REQUIRE(applied.size() == 3);
  for (std::size_t i = 0; i < applied.size(); ++i)
    CHECK(applied[i].from == log_index{3 * i});

  pair_of_nodes q{12, 12};
  q.behind.on(n2, q.parts(q.ask_about_state()).at(0));
  const auto parts = q.parts(q.behind.pulled());
  REQUIRE(parts.size() == 14);
  for (const std::size_t early : {3, 1, 2})
    CHECK(q.behind.on(n2, parts[early]) == "");
  q.behind.on(n2, parts[0]);
  CHECK(q.behind.sent<wire::Credit>().size() == 4);
}

TEST_CASE("where all peers need long for an answer, each is given more time than the last") {
  pair_of_nodes p{3, 3};
  auto question = p.ask_about_state();
  std::uint64_t views = 100;
  auto waits = 0ms;
  auto longest = 0ms;
  for (auto past = 0ms; past < 120s; past += 300ms) {
    p.behind.pass(300ms);
    p.behind.tick();
    waits += 300ms;
    longest = std::max(longest, waits);
    const auto pulls = p.behind.sent<wire::Pull>();
    if (pulls.empty() || pulls[0].question() > 0)
      continue;
    const auto peer = p.behind.sent_to<wire::Pull>().front();
    // The last one answers after all, and the next one has a state at once, and then reads it for long, too.
    part late;
    late.head.set_token(question.token());
    late.head.set_question(question.question());
    p.behind.on(n2, late);
    part offer;
    offer.head.set_token(pulls[0].token());
    offer.head.set_at(3);
    offer.head.set_view(++views);
    offer.head.set_serves_beside(true);
    p.behind.on(peer, offer);
    question = p.behind.pulled();
    CHECK(question.question() > 0);
    waits = 0ms;
  }
  CHECK(longest > 30s);
}

TEST_CASE("a replica that takes its time is not a peer that stays silent") {
  pair_of_nodes p{4, 4};
  const auto offer = p.parts(p.ask());
  p.behind.on(n2, offer.at(0));
  const auto begin = p.behind.sent<begin_other>();
  for (int i = 0; i < 10; ++i) {
    p.behind.pass(300ms);
    p.behind.tick();
    CHECK(p.behind.sent<wire::Pull>().empty());
  }
  p.behind.on(n1, *p.own.on(begin.at(0)).get<other_begun>());
  CHECK(p.behind.pulled().question() == 1);
}

TEST_CASE("a frozen view is let go when nobody wants more of it") {
  sync_fixture d{n2};
  wire::Pull asked;
  asked.set_token(5);
  asked.set_credits(1);
  d.on(n1, asked);
  memory_store state;
  auto view = state.view();
  const std::weak_ptr<const store_view> watch = view;
  d.on(n2, log_gone{n1, token{5}, std::move(view), log_index{3}});
  CHECK(d.sent<part>().size() == 1);
  CHECK(!watch.expired());
  d.pass(11s);
  d.tick();
  CHECK(watch.expired());
}

TEST_CASE("what was asked for is not sent again while it is on its way") {
  pair_of_nodes p{10};
  const auto asked = p.ask();
  CHECK(p.entries(asked).size() == 4);
  p.ahead.account->background.insert(n1);
  CHECK(p.entries(asked).empty());
  // Nor what a credit would bring, which is behind it.
  CHECK(p.entries(p.credit(asked)).empty());
  p.ahead.tick();
  CHECK(p.ahead.sent<fetch_log>().empty());
  // The copies may have been lost with their connection.
  p.ahead.account->background.clear();
  p.ahead.tick();
  CHECK(p.ahead.sent<fetch_log>().size() == 1);
}

TEST_CASE("who asks again while the log is read for it is not read for twice") {
  pair_of_nodes p{100};
  const auto asked = p.ask();
  p.ahead.on(n1, asked);
  const auto first = p.ahead.sent<fetch_log>();
  p.ahead.on(n1, asked);
  const auto second = p.ahead.sent<fetch_log>();
  REQUIRE(first.size() == 1);
  REQUIRE(second.size() == 1);
  p.ahead.on(n2, *p.replica.on(first[0])->get<log_part>());
  CHECK(p.ahead.sent<fetch_log>().size() == 1);
  // Its answer fits nothing any more, and must not begin another read.
  p.ahead.on(n2, *p.replica.on(second[0])->get<log_part>());
  CHECK(p.ahead.sent<fetch_log>().empty());
  CHECK(p.ahead.sent<chunk>().empty());
}

TEST_CASE("a log that was cut while it was read does not mean that there is nothing newer") {
  pair_of_nodes p{100};
  p.ahead.on(n1, p.ask());
  const auto read = p.ahead.sent<fetch_log>();
  REQUIRE(read.size() == 1);
  p.replica.cut_to(50);
  p.ahead.on(n2, log_part{n1, read[0].transfer, read[0].from, {}, log_index{100}});
  CHECK(p.ahead.sent<wire::NothingNewer>().empty());
  const auto again = p.ahead.sent<fetch_log>();
  REQUIRE(again.size() == 1);
  CHECK(p.replica.on(again[0])->get<log_gone>() != nullptr);
}

TEST_CASE("who was silent last is asked last") {
  sync_fixture d{n1};
  d.on(n1, catch_up{log_index{0}, {n2, n3}});
  CHECK(d.sent_to<wire::Pull>() == std::vector{n2});
  const auto silence = [&] {
    d.pass(300ms);
    d.tick();
  };
  silence();
  silence();
  REQUIRE(d.sent_to<wire::Pull>() == std::vector{n3});
  wire::NothingNewer nothing;
  nothing.set_token(d.pulled().token());
  d.on(n3, nothing);
  d.on(n1, catch_up{log_index{0}, {n2, n3}});
  CHECK(d.sent_to<wire::Pull>() == std::vector{n3});
}

TEST_CASE("over a slow link chunks are small and come one at a time, over a fast one not") {
  pair_of_nodes p{400};
  auto& links = *p.behind.account;
  links.last_transfer = 400ms;
  const auto asked = p.ask();
  CHECK(asked.credits() == 1);
  CHECK(asked.bytes() == 64 * 1024);
  std::vector<chunk> chunks = p.entries(asked);
  REQUIRE(chunks.size() == 1);
  const auto next = [&](duration took) {
    links.last_in_background = took;
    p.behind.on(n2, chunks.front());
    chunks.erase(chunks.begin());
    const auto done = p.own.on(p.behind.sent<apply_entries>().at(0));
    p.behind.on(n1, *done.get<came_to>());
    const auto credits = p.behind.sent<wire::Credit>();
    for (const auto& c : credits)
      for (auto& more : p.entries(c))
        chunks.push_back(std::move(more));
    return credits.empty() ? wire::Credit{} : credits.front();
  };
  auto credit = next(400ms);
  CHECK(credit.chunks() == 1);
  CHECK(credit.bytes() == 64 * 1024);
  for (int i = 0; i < 5; ++i)
    credit = next(20ms);
  CHECK(chunks.size() == 4);
  CHECK(credit.bytes() == limits::chunk_bytes_max);
  // And back: what is under way comes in first.
  credit = next(400ms);
  CHECK(credit.chunks() == 0);
  for (int i = 0; i < 3; ++i)
    credit = next(400ms);
  CHECK(credit.chunks() == 1);
  CHECK(credit.bytes() == 64 * 1024);
}

TEST_CASE("a chunk that waits behind batches for the same link has not been lost") {
  sync_fixture d{n1};
  d.on(n1, catch_up{log_index{0}, {n3}});
  CHECK(d.sent<wire::Pull>().size() == 1);
  d.account->arrives.insert(n3);
  for (int i = 0; i < 9; ++i) {
    d.pass(300ms);
    d.tick();
    CHECK(d.sent<wire::Pull>().empty());
  }
  d.account->arrives.clear();
  d.pass(300ms);
  d.tick();
  CHECK(d.sent_to<wire::Pull>() == std::vector{n3});
}

}  // namespace quorate::testing::exchange_test
