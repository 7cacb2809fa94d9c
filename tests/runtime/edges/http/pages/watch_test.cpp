// SPDX-License-Identifier: BSD-3-Clause
// What a watch makes of the key-value store's rows of changes.
#include "actors/bytes.hpp"
#include "runtime/machines/kv/rows.hpp"
#include "runtime/ports/http/event_stream.hpp"
#include "runtime/ports/http/pages/pages.hpp"

#include <doctest/doctest.h>
#include <nlohmann/json.hpp>

namespace quorate::watch_test {

namespace {

using namespace kvs;

/// A row with a put of "k" for each place; the last of a revision is where another one follows.
feed_row row_of(const std::vector<place>& places, bool ends = true, std::string_view key_name = "k",
                std::string_view value = {}) {
  change_writer out;
  for (std::size_t i = 0; i < places.size(); ++i) {
    entry e;
    e.mod = places[i];
    e.version = 1;
    e.value = value;
    const auto now = encode(e);
    const auto last = i + 1 < places.size() ? places[i + 1].main != places[i].main : ends;
    out.add({places[i], last, key_name, now, {}});
  }
  auto key = ordered_key(places.front().main);
  put_big(key, places.front().sub);
  return {key, payload{out.finish()}};
}

stream_wish from(std::uint64_t revision) {
  stream_wish wish;
  wish.from = revision;
  return wish;
}

/// A stream of key events whose client takes everything.
struct key_stream {
  explicit key_stream(stream_wish wish)
      : stream(token{1}, page, std::move(wish), [this](feed_credit credit) { credited += credit.bytes; }) {}

  std::string take(std::vector<feed_row> rows, event_window window, errc code = errc::ok) {
    stream.add({token{1}, std::move(rows), code, {}, false, window});
    std::string all;
    for (std::string piece = " "; open && !piece.empty(); all += piece) {
      piece.clear();
      open = stream.next(piece);
      longest_piece = std::max(longest_piece, piece.size());
    }
    return all;
  }

  http_page page{{}, "/watch", page_class::stream, {}, pages::watch_keys, nullptr, pages::key_events};
  std::size_t credited = 0;
  std::size_t longest_piece = 0;
  bool open = true;
  event_stream stream;
};

}  // namespace

TEST_CASE("a watch tells each revision once, and one that is cut over rows without an id until it is whole") {
  auto wish = from(3);
  std::string out;
  REQUIRE(!pages::key_events(out, row_of({{2, 0}, {3, 0}, {4, 0}, {4, 1}}, false), wish));
  CHECK(out.find("\"revision\":2") == std::string::npos);
  CHECK(out.find("id: 3\n") != std::string::npos);
  CHECK(out.find("id: 4\n") == std::string::npos);
  CHECK(out.find("\"more\":true") != std::string::npos);
  CHECK(wish.seen == "3");
  out.clear();
  REQUIRE(!pages::key_events(out, row_of({{4, 2}, {5, 0}}), wish));
  CHECK(out.find("id: 4\n") != std::string::npos);
  CHECK(wish.seen == "5");
}

TEST_CASE("a watch ends where something is missing, at its beginning and later") {
  std::string out;
  auto wish = from(5);
  CHECK(pages::key_events(out, row_of({{6, 0}}), wish)->code == errc::compacted);
  wish = from(5);
  CHECK(pages::key_events(out, row_of({{5, 1}}), wish)->code == errc::compacted);
  wish = from(5);
  REQUIRE(!pages::key_events(out, row_of({{5, 0}}), wish));
  CHECK(pages::key_events(out, row_of({{7, 0}}), wish)->code == errc::compacted);
  // Who wants what is still to come is sent the last row that there is.
  wish = from(99);
  out.clear();
  REQUIRE(!pages::key_events(out, row_of({{7, 0}}), wish));
  CHECK(out.empty());
}

TEST_CASE("a watch from now on tells nothing of the row behind which it begins, but where it stands") {
  stream_wish wish;
  wish.only_new = wish.passing = true;
  std::string out;
  REQUIRE(!pages::key_events(out, row_of({{7, 0}, {8, 0}}), wish));
  CHECK(out.empty());
  CHECK(wish.seen == "8");
  REQUIRE(!pages::key_events(out, row_of({{9, 0}}), wish));
  CHECK(out.starts_with("id: 9\n"));
}

TEST_CASE("a split revision gets its last part even if that has no matching key") {
  auto wish = from(2);
  wish.key = "k";
  key_stream s{wish};
  CHECK(s.take({row_of({{2, 0}}, false)}, {0, 3}).ends_with("\"more\":true}\n\n"));
  CHECK(s.take({row_of({{2, 1}}, false, "other")}, {0, 3}).empty());
  CHECK(s.take({row_of({{2, 2}}, true, "other")}, {0, 3}) ==
        "id: 2\ndata: {\"revision\":2,\"events\":[]}\n\n");
}

TEST_CASE("a large row is sent in small pieces that add up to one event") {
  for (const auto& [changes, value_bytes] : {std::pair{3u, 200'000u}, std::pair{2'000u, 10u}}) {
    std::vector<place> places;
    for (std::uint32_t sub = 0; sub < changes; ++sub)
      places.push_back({2, sub});
    const auto row = row_of(places, true, "k", std::string(value_bytes, '"'));
    key_stream s{from(2)};
    const auto text = s.take({row}, {0, 3});
    CHECK(s.longest_piece < 20'000);
    CHECK(s.credited > row.bytes.size());
    REQUIRE(text.starts_with("id: 2\ndata: "));
    const auto events = nlohmann::json::parse(text.substr(12)).at("events");
    CHECK(events.size() == changes);
    CHECK(events.back().at("entry").at("value").get<std::string>() == std::string(value_bytes, '"'));
  }
}

TEST_CASE("streams share the text of a large change") {
  const auto row = row_of({{2, 0}}, true, "k", std::string(100'000, 'v'));
  auto first = from(2);
  auto second = from(2);
  std::string out;
  REQUIRE(!pages::key_events(out, row, first));
  REQUIRE(!pages::key_events(out, row, second));
  CHECK(out.size() < 100);
  CHECK((first.progress.shared.view().data() == second.progress.shared.view().data()));
}

TEST_CASE("a watch from now on starts with the current revision as its ID, even without a row") {
  for (const auto next : {std::uint64_t{2}, std::uint64_t{1'000'000'005}}) {
    stream_wish wish;
    wish.only_new = true;
    key_stream s{wish};
    CHECK(s.take({}, {next - 1, next}) == "id: " + std::to_string(next - 1) + "\n\n");
    CHECK(
        s.take({row_of({{next, 0}})}, {0, next + 1}).starts_with("id: " + std::to_string(next) + "\ndata:"));
  }
}

TEST_CASE("a quiet watch sends its position when compaction passes it, and before an error") {
  auto wish = from(2);
  wish.key = "quiet";
  key_stream s{wish};
  CHECK(s.take({row_of({{2, 0}})}, {0, 3}) == "id: 2\n\n");
  CHECK(s.take({row_of({{3, 0}, {4, 0}})}, {4, 5}) == "id: 4\n\n");
  CHECK(s.take({row_of({{5, 0}})}, {4, 6}, errc::no_quorum).starts_with("id: 5\n\nevent: error\n"));
  CHECK_FALSE(s.open);
}

TEST_CASE("a watch from a compacted revision ends, although that revision's row is still there") {
  key_stream s{from(2)};
  const auto text = s.take({row_of({{2, 0}, {3, 0}})}, {3, 4});
  CHECK(text.starts_with("event: error\n"));
  CHECK(text.find("\"compacted\"") != std::string::npos);
}

}  // namespace quorate::watch_test
