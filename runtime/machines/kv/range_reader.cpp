// SPDX-License-Identifier: BSD-3-Clause
// Answers a range request: filters, order, limits and count.
#include "runtime/machines/kv/count_index.hpp"
#include "runtime/machines/kv/page_counts.hpp"
#include "runtime/machines/kv/reading.hpp"
#include "runtime/machines/kv/top_entries.hpp"
#include "runtime/machines/kv/values.hpp"

#include <google/protobuf/io/coded_stream.h>

#include <algorithm>

namespace quorate::kvs {

namespace {

constexpr std::size_t answer_entry_overhead = 64;

/// See RangeAnswer.selected_bytes.
std::uint64_t encoded_bytes(std::string_view key, const entry& e, bool key_only) {
  using google::protobuf::io::CodedOutputStream;
  const auto number = [](std::uint64_t n) -> std::uint64_t {
    return n == 0 ? 0 : 1 + CodedOutputStream::VarintSize64(n);
  };
  const auto text = [&](std::uint64_t length) { return number(length) + length; };
  return text(text(key.size()) + number(e.create) + number(e.mod.main) + number(e.version) +
              text(key_only ? 0 : e.value_bytes()) + number(e.lease));
}

/// Reads one range. Values are loaded in groups, and only for the entries of the answer.
class range_reader {
public:
  range_reader(moment& at, const msg::Range& asked, const head& h, answer_room& room,
               const range_options& options)
      : at_(at), asked_(asked), head_(h), room_(room), options_(options),
        range_(key_range::of(asked.key(), asked.range_end())),
        limit_(asked.limit() > 0 ? static_cast<std::size_t>(asked.limit()) : SIZE_MAX),
        bytes_max_(asked.bytes_max() > 0 ? asked.bytes_max() : UINT64_MAX),
        measures_(options.is_query && asked.measure()),
        after_key_(options.is_query ? std::string_view{asked.after_key()} : std::string_view{}),
        values_(at.rows()) {
    out_.set_revision(static_cast<std::int64_t>(h.revision));
    out_.set_moment(asked.revision() > 0 ? asked.revision() : static_cast<std::int64_t>(h.revision));
    out_.set_keys_only(asked.keys_only());
  }

  msg::RangeAnswer read() && {
    // The size of all entries does not depend on their order.
    const auto any_order = measures_ && limit_ == SIZE_MAX && after_key_.empty();
    if (!asked_.count_only()) {
      if (is_by_key(asked_) || any_order)
        read_by_key();
      else
        read_sorted();
    }
    values_.load();
    if (!asked_.no_count())
      out_.set_count(static_cast<std::int64_t>(count_ ? *count_ : count_all(0, range_.from)));
    out_.set_truncated(options_.is_query && out_.more() && taken_ < limit_);
    return std::move(out_);
  }

private:
  [[nodiscard]] bool is_too_long(const entry& e) const {
    return options_.is_query && asked_.value_bytes_max() > 0 && e.value_bytes() > asked_.value_bytes_max();
  }
  [[nodiscard]] bool omits_value(const entry& e) const { return asked_.keys_only() || is_too_long(e); }

  [[nodiscard]] std::size_t answer_bytes(std::string_view key, const entry& e) const {
    return key.size() + (omits_value(e) ? 0 : e.value_bytes() + e.content_type.size()) +
           answer_entry_overhead;
  }

  /// Appends the next entry to the answer. Returns false if the answer is full.
  bool take(std::string_view key, const entry& e) {
    if (taken_ == limit_)
      return false;
    if (measures_) {
      out_.set_selected(static_cast<std::int64_t>(++taken_));
      out_.set_selected_bytes(out_.selected_bytes() + encoded_bytes(key, e, asked_.keys_only()));
      return true;
    }
    const auto bytes = answer_bytes(key, e);
    if (bytes_ >= bytes_max_ || !room_.take(bytes))
      return false;
    bytes_ += bytes;
    append(key, e);
    return true;
  }

  void append(std::string_view key, const entry& e) {
    ++taken_;
    auto& added = *out_.add_entries();
    added = pair_of(key, e, head_.clock_ms, omits_value(e));
    if (is_too_long(e))
      added.set_omitted_bytes(e.value_bytes());
    if (e.referenced_bytes != 0 && !omits_value(e))
      values_.add(e, added.mutable_value());
    // A query that proves long starts again on another thread, so its cost should show early.
    if (options_.is_query && taken_ % value_loader::values_per_lookup == 0)
      values_.load();
  }

  void read_by_key() {
    auto rest = range_;
    if (!after_key_.empty())
      rest.from = std::max(rest.from, std::string{after_key_} + '\0');
    std::uint64_t passed = 0;
    std::uint64_t passed_at_last_entry = 0;
    std::string stopped_at;
    at_.scan_stored(rest, [&](std::string_view key, std::string_view row) {
      if (const auto e = stored_entry(row); is_wanted(asked_, e)) {
        if (!take(key, e)) {
          stopped_at = key;
          return false;
        }
        passed_at_last_entry = passed + 1;
      }
      ++passed;
      return true;
    });
    out_.set_more(!stopped_at.empty());
    if (asked_.no_count() || !after_key_.empty())
      return;
    if (stopped_at.empty()) {
      count_ = passed;
      return;
    }
    const auto total = count_all(passed, std::move(stopped_at));
    count_ = total;
    // Clients ask for the next page from the last key plus a zero byte.
    if (options_.counts != nullptr && !out_.entries().empty())
      options_.counts->remember(static_cast<std::uint64_t>(out_.moment()),
                                {out_.entries().rbegin()->key() + '\0', range_.to},
                                total - passed_at_last_entry);
  }

  /// The number of keys in the range, of which `passed` lie before `from`.
  std::uint64_t count_all(std::uint64_t passed, std::string from) {
    auto* const cache = options_.counts;
    const auto revision = static_cast<std::uint64_t>(out_.moment());
    std::optional<std::uint64_t> known;
    // Within a batch, the index lacks the batch's own changes.
    if (options_.is_query && !range_.one_key())
      known = cache != nullptr ? cache->find(at_.rows(), head_, revision, range_)
                               : indexed_count(at_.rows(), head_, range_, {revision + 1, 0});
    const auto total = known ? *known : passed + at_.count({std::move(from), range_.to});
    if (cache != nullptr)
      cache->remember(revision, range_, total);
    return total;
  }

  void read_sorted() {
    std::optional<top_entries::candidate> last;
    if (!after_key_.empty()) {
      auto row = at_.get_stored(after_key_);
      if (!row)
        return;
      last = top_entries::candidate{std::string{after_key_}, std::move(*row)};
    }
    // Only a measurement can select more entries than fit into memory, and so need several passes.
    do {
      auto best = select(last);
      if (!best.empty())
        last = std::move(best.back());
    } while (measures_ && out_.more() && taken_ < limit_);
  }

  /// Takes the entries that follow `last`, as many as one pass can hold, and returns them.
  std::vector<top_entries::candidate> select(const std::optional<top_entries::candidate>& last) {
    // One entry more than there is room for is kept, so that the room is seen to be exceeded.
    const auto held_max = options_.sorts_in_room ? UINT64_MAX
                          : measures_            ? read_bytes_max
                                                 : std::min(bytes_max_ - 1, room_.left) + 1;
    top_entries top{at_.rows(), asked_, limit_ - taken_, held_max};
    if (last)
      top.start_after(last->key, last->row);
    std::uint64_t passed = 0;
    auto out_of_room = false;
    at_.scan_stored(range_, [&](std::string_view key, std::string_view row) {
      ++passed;
      const auto e = stored_entry(row);
      if (!is_wanted(asked_, e))
        return true;
      const auto bytes = measures_ ? key.size() + row.size() + answer_entry_overhead : answer_bytes(key, e);
      out_of_room = options_.sorts_in_room && !room_.take(bytes);
      if (!out_of_room)
        top.offer(key, row, bytes);
      return true;
    });
    count_ = passed;
    auto best = top.take();
    const auto taken_before = taken_;
    for (const auto& one : best) {
      if (options_.sorts_in_room)
        append(one.key, stored_entry(one.row));
      else if (!take(one.key, stored_entry(one.row)))
        break;
    }
    out_.set_more(out_of_room || top.offered() > taken_ - taken_before);
    return best;
  }

  moment& at_;
  const msg::Range& asked_;
  const head& head_;
  answer_room& room_;
  const range_options& options_;
  key_range range_;
  std::size_t limit_;
  std::uint64_t bytes_max_;
  bool measures_;
  std::string_view after_key_;
  value_loader values_;

  msg::RangeAnswer out_;
  std::size_t taken_ = 0;
  std::uint64_t bytes_ = 0;
  std::optional<std::uint64_t> count_;  ///< of the whole range, if reading has found it out
};

}  // namespace

bool is_wanted(const msg::Range& asked, const entry& e) {
  const auto within = [](std::uint64_t revision, std::int64_t least, std::int64_t most) {
    const auto r = static_cast<std::int64_t>(revision);
    return (least <= 0 || r >= least) && (most <= 0 || r <= most);
  };
  return within(e.mod.main, asked.min_mod_revision(), asked.max_mod_revision()) &&
         within(e.create, asked.min_create_revision(), asked.max_create_revision());
}

msg::RangeAnswer read_range(moment& at, const msg::Range& asked, const head& h, answer_room& room,
                            const range_options& options) {
  return range_reader{at, asked, h, room, options}.read();
}

}  // namespace quorate::kvs
