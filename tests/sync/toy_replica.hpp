// SPDX-License-Identifier: BSD-3-Clause
// A replica for tests of sync strategies: a log that can be cut, a store, and nothing else.
#pragma once

#include "actors/bytes.hpp"
#include "actors/memory/memory_store.hpp"
#include "actors/prng.hpp"
#include "sync/messages.hpp"
#include "tests/sync/toy_files.hpp"

#include <doctest/doctest.h>

#include <deque>
#include <optional>

namespace quorate::testing {

/// The bytes of batch `index`, the same everywhere; three of four are large.
[[nodiscard]] inline std::string toy_bytes(std::uint64_t index, std::size_t large) {
  prng random{index + 1};
  std::string out(index % 4 == 3 ? 100 : large, '\0');
  for (auto& c : out)
    c = static_cast<char>(random.next());
  return out;
}

/// Its state is the batches that it has applied, its length at both ends of the key range, so that a mixture
/// of two snapshots shows.
class toy_replica {
public:
  /// With `file_bytes`, it exchanges files, and only those count as snapshots.
  explicit toy_replica(std::size_t large, std::size_t file_bytes = 0)
      : large_(large), file_bytes_(file_bytes) {
    write();
  }

  [[nodiscard]] log_index next() const { return log_index{next_}; }
  /// The cluster has ordered so many batches, and this replica has heard of them.
  void grow_to(std::uint64_t next) {
    while (next_ < next)
      apply(toy_bytes(next_, large_));
  }
  /// Its log begins here from now on.
  void cut_to(std::uint64_t first) { first_ = std::max(first_, std::min(first, next_)); }

  /// What it answers, for its own sync role; nothing yet where that waits for news. It never holds its log.
  [[nodiscard]] std::optional<box> on(const fetch_log& msg) {
    if (msg.hold)
      return std::nullopt;
    if (msg.state)
      return view_for(msg);
    if (msg.from.value >= next_ && msg.wait) {
      waiting_ = msg;
      return std::nullopt;
    }
    if (msg.from.value >= next_)
      return box::of(log_part{msg.peer, msg.transfer, msg.from, {}, next()});
    if (msg.from.value < first_)
      return view_for(msg);
    log_part part{msg.peer, msg.transfer, msg.from, {}, next()};
    for (auto i = msg.from.value; i < next_ && part.entries.size() < 3; ++i)
      part.entries.push_back(
          {epoch_id{0}, cursor{i + 1}, {{node_id{1}, boot_id{1}, i}, payload{toy_bytes(i, large_)}}});
    return box::of(std::move(part));
  }
  /// The answer to a question that has waited, if there is one now.
  [[nodiscard]] std::optional<box> news() {
    if (!waiting_ || waiting_->from.value == next_)
      return std::nullopt;
    return on(*std::exchange(waiting_, std::nullopt));
  }
  [[nodiscard]] box on(const apply_entries& msg) {
    auto index = msg.from.value;
    for (const auto& e : msg.entries) {
      if (index > next_)
        break;
      // Damaged bytes, or bytes in the wrong place, must not come this far.
      REQUIRE(e.value.body.view() == toy_bytes(index, large_));
      REQUIRE(e.at == cursor{index + 1});
      if (index == next_)
        apply(std::string{e.value.body.view()});
      ++index;
    }
    return box::of(came_to{msg.transfer, next()});
  }
  [[nodiscard]] box on(const begin_other& msg) {
    auto begun = store_.begin_other();
    other_begun answer{msg.transfer, std::get<std::shared_ptr<other_state>>(std::move(begun)), store_.view()};
    answer.next = next();
    if (file_bytes_ > 0)
      answer.files = std::make_shared<toy_sink>(file_bytes_);
    answer.may_spool = [](std::uint64_t, bool) { return true; };
    return box::of(std::move(answer));
  }
  [[nodiscard]] box on(const other_whole& msg) {
    if (msg.at.value > next_) {
      if (msg.other)
        REQUIRE(!store_.take_other(msg.at));
      else
        grow_to(msg.at.value);
      next_ = first_ = msg.at.value;
      snapshots_ += file_bytes_ > 0 && msg.other ? 0 : 1;
      check();
    }
    return box::of(came_to{msg.transfer, next()});
  }

  /// The state is that of exactly the batches below `next`.
  void check() const {
    std::uint64_t found = 0;
    std::vector<std::string> ends;
    store_.scan("", "", [&](std::string_view key, std::string_view value) {
      if (key.starts_with("k"))
        REQUIRE(value == toy_bytes(found++, large_));
      else
        ends.emplace_back(value);
      return true;
    });
    REQUIRE(found == next_);
    REQUIRE(ends == std::vector<std::string>(2, ordered_key(next_)));
  }
  [[nodiscard]] std::uint64_t snapshots() const { return snapshots_; }

private:
  [[nodiscard]] box view_for(const fetch_log& msg) const {
    const state_size size{0, next_ * (3 * large_ + 100) / 4};
    return box::of(log_gone{msg.peer,
                            msg.transfer,
                            store_.view(),
                            next(),
                            next_ + 1,
                            [size] { return size; },
                            {},
                            file_bytes_ > 0 ? std::make_shared<toy_source>(next_, file_bytes_) : nullptr});
  }
  void apply(std::string bytes) {
    store_batch writes;
    writes.put("k" + ordered_key(next_), std::move(bytes));
    ++next_;
    REQUIRE(!store_.write(writes, next()));
    write();
  }
  void write() {
    store_batch writes;
    writes.put("a", ordered_key(next_));
    writes.put("z", ordered_key(next_));
    REQUIRE(!store_.write(writes, next()));
  }

  std::size_t large_;
  std::size_t file_bytes_;
  memory_store store_;
  std::uint64_t first_ = 0;
  std::uint64_t next_ = 0;
  std::optional<fetch_log> waiting_;
  std::uint64_t snapshots_ = 0;
};

}  // namespace quorate::testing
