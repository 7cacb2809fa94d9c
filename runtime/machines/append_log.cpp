// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/machines/append_log.hpp"

#include "actors/bytes.hpp"
#include "actors/ensure.hpp"
#include "actors/limits.hpp"
#include "runtime/machines/append_log_format.hpp"
#include "runtime/shards/shard_scope.hpp"

#include <utility>

namespace quorate {

namespace {

constexpr std::string_view count_key = "count";
constexpr std::string_view first_key = "first";
constexpr std::string_view record_prefix = "e";
constexpr std::string_view record_end = "f";

// The work of one step of pruning. Changing these numbers needs a new feature level.
constexpr std::size_t pruned_records_max = 2'048;
constexpr std::size_t pruned_record_bytes_max = 1U << 20;

/// The least by which indices jump at a restore, unless the group's own numbers begin higher. Changing it needs a new feature level.
constexpr std::uint64_t lost_entries_max = 1'000'000'000;

/// What a shard has inherited in a split. It follows the index in the row "first", so that reading it costs no lookup.
struct log_split {
  std::uint32_t shard = 0;
  std::uint32_t shards = 0;  ///< 0, and nothing is stored: the log was never split
  std::uint64_t end = 0;     ///< the entries before this index were inherited
  std::uint64_t pruned = 0;  ///< the records before this index have placeholders for their foreign entries

  [[nodiscard]] bool is_foreign(const log_entry& entry) const {
    return entry.index < end && (entry.value.empty() || shard_of(entry.key, shards) != shard);
  }
};

std::string record_key(std::uint64_t first) {
  return std::string{record_prefix} + ordered_key(first);
}

std::optional<std::uint64_t> first_of(std::string_view key) {
  byte_reader in{key};
  const auto prefix = in.take(record_prefix.size());
  const auto first = in.big<std::uint64_t>();
  if (!in.ok() || !in.at_end() || prefix != record_prefix)
    return std::nullopt;
  return first;
}

/// The entries of one batch: their count, where each one ends, then each one's key length, key and value.
/// With the ends in front, a reader gets to any entry without walking over those before it.
/// A *gap* stands for the indices that a restore has skipped: `gap_mark` in place of the count, and the next entry's index.
class record {
public:
  static constexpr std::uint32_t gap_mark = UINT32_MAX;

  [[nodiscard]] static std::string encode_gap(std::uint64_t end) {
    std::string out;
    put_little(out, gap_mark, end);
    return out;
  }

  /// \pre entries is not empty.
  [[nodiscard]] static std::string encode(std::span<const command_view* const> entries) {
    std::size_t bytes = 4;
    for (const auto* entry : entries)
      bytes += 4 + entry_bytes(*entry);
    std::string out;
    out.reserve(bytes);
    put_little(out, static_cast<std::uint32_t>(entries.size()));
    std::size_t end = 0;
    for (const auto* entry : entries) {
      end += entry_bytes(*entry);
      put_little(out, static_cast<std::uint32_t>(end));
    }
    for (const auto* entry : entries) {
      put_little(out, static_cast<std::uint32_t>(entry->key.size()));
      out += entry->key;
      out += entry->body;
    }
    return out;
  }

  record(std::uint64_t first, std::string_view bytes) : first_(first) {
    byte_reader in{bytes};
    const std::size_t count = in.little<std::uint32_t>();
    if (count == gap_mark)
      gap_end_ = in.little<std::uint64_t>();
    if (count > in.left() / 4)
      return;
    ends_ = in.take(4 * count);
    entries_ = in.take(in.left());
    count_ = count;
  }

  [[nodiscard]] std::uint64_t first() const { return first_; }
  [[nodiscard]] std::uint64_t end() const { return is_gap() ? gap_end_ : first_ + count_; }
  [[nodiscard]] bool is_gap() const { return gap_end_ > first_; }

  /// \pre first() <= index < end(), and it is no gap. Nothing where the record is damaged.
  [[nodiscard]] std::optional<log_entry> at(std::uint64_t index) const {
    const auto place = static_cast<std::size_t>(index - first_);
    const auto begin = place == 0 ? 0 : end_of(place - 1);
    const auto end = end_of(place);
    if (begin > end || end > entries_.size())
      return std::nullopt;
    byte_reader in{entries_.substr(begin, end - begin)};
    log_entry entry;
    entry.index = index;
    entry.key = in.take(in.little<std::uint32_t>());
    entry.value = in.take(in.left());
    if (!in.ok())
      return std::nullopt;
    return entry;
  }

  /// The record with a placeholder for each foreign entry. Nothing if that changes nothing, or if it is damaged.
  [[nodiscard]] std::optional<std::string> without_foreign(const log_split& split) const {
    std::vector<command_view> entries(count_);
    std::vector<const command_view*> all;
    auto changed = false;
    for (auto& kept : entries) {
      const auto entry = at(first_ + all.size());
      if (!entry)
        return std::nullopt;
      all.push_back(&kept);
      if (split.is_foreign(*entry)) {
        changed = changed || !entry->value.empty();
        continue;
      }
      kept.key = entry->key;
      kept.body = entry->value;
    }
    return changed ? std::optional{encode(all)} : std::nullopt;
  }

private:
  static std::size_t entry_bytes(const command_view& entry) {
    return 4 + entry.key.size() + entry.body.size();
  }
  [[nodiscard]] std::size_t end_of(std::size_t place) const {
    return byte_reader{ends_.substr(4 * place, 4)}.little<std::uint32_t>();
  }

  std::uint64_t first_;
  std::uint64_t count_ = 0;
  std::uint64_t gap_end_ = 0;
  std::string_view ends_;
  std::string_view entries_;
};

std::string why_lost(std::uint64_t gap) {
  return "The cluster was restored or recovered, and has lost the entries from " + std::to_string(gap) +
         " on that this reader has had. Continue at " + std::to_string(gap) + ".";
}

/// Gathers one page while the records are walked over.
class page_search {
public:
  page_search(const log_query& wanted, std::uint64_t first, std::uint64_t end, const log_split& split)
      : wanted_(wanted), split_(split), first_(first), next_(wanted.from), end_(end) {}

  /// Looks at one record; false when there is nothing more to do.
  bool look_at(const record& r) {
    if (r.first() > next_ || r.end() <= next_) {
      damaged_ = true;
      return false;
    }
    if (r.is_gap()) {
      is_lost_ = next_ > std::max(r.first(), first_);
      next_ = is_lost_ ? r.first() : r.end();
      return !is_lost_ && next_ < end_;
    }
    while (next_ < r.end() && next_ < end_) {
      const auto entry = r.at(next_);
      if (!entry) {
        damaged_ = true;
        return false;
      }
      if ((!wanted_.key || entry->key == *wanted_.key) && !split_.is_foreign(*entry)) {
        // The first entry always goes in, so that no entry can stop a reader for ever.
        if (page_.entries() > 0 && !page_.fits(*entry))
          return false;
        page_.add(*entry);
      }
      ++next_;
      scanned_bytes_ += entry->key.size() + entry->value.size();
      if (page_.entries() == wanted_.limit || ++scanned_entries_ == limits::log_scan_entries_max ||
          scanned_bytes_ >= limits::log_scan_bytes_max)
        return false;
    }
    return next_ < end_;
  }

  /// Looks at the record that the page begins in, and at those behind it.
  void walk(const store_view& view, std::string_view begin, std::string_view first_record) {
    // Mostly that one is enough, and to look for a place in the store costs more than all the rest.
    auto more = look_at(begin, first_record);
    if (more)
      view.scan(std::string{begin} + '\0', record_end, [&](std::string_view key, std::string_view value) {
        more = look_at(key, value);
        return more;
      });
    // The records ended before the log does.
    damaged_ = damaged_ || more;
  }

  void damaged() { damaged_ = true; }

  [[nodiscard]] machine_answer finish() && {
    if (is_lost_)
      return {errc::compacted, why_lost(next_)};
    if (damaged_)
      return {errc::corrupt,
              "The log's entry " + std::to_string(next_) + " is missing or damaged in the store."};
    return {errc::ok, std::move(page_).finish(first_, next_, end_)};
  }

private:
  bool look_at(std::string_view key, std::string_view value) {
    const auto first = first_of(key);
    damaged_ = !first;
    return first && look_at(record{*first, value});
  }

  const log_query& wanted_;
  log_split split_;
  log_page_writer page_;
  std::uint64_t first_;
  std::uint64_t next_;
  std::uint64_t end_;
  std::size_t scanned_bytes_ = 0;
  std::uint64_t scanned_entries_ = 0;
  bool is_lost_ = false;  ///< the page begins within the gap at `next_`
  bool damaged_ = false;
};

/// The log's numbers: how many entries there have been, and the first that is kept.
struct log_ends {
  std::uint64_t first = 0;
  std::uint64_t count = 0;
  log_split split = {};
};

std::string encode_first_row(std::uint64_t first, const log_split& split) {
  auto row = encode_index(first);
  if (split.shards != 0)
    put_little(row, split.shard, split.shards, split.end, split.pruned);
  return row;
}

/// Leaves `count` at 0. Nothing if the row is damaged.
std::optional<log_ends> decode_first_row(std::string_view row) {
  byte_reader in{row};
  log_ends ends{in.little<std::uint64_t>()};
  if (in.ok() && !in.at_end()) {
    ends.split = {in.little<std::uint32_t>(), in.little<std::uint32_t>(), in.little<std::uint64_t>(),
                  in.little<std::uint64_t>()};
    if (ends.split.shard >= ends.split.shards)
      return std::nullopt;
  }
  return in.ok() && in.at_end() ? std::optional{ends} : std::nullopt;
}

/// Nothing where the store's records of them are damaged.
std::optional<log_ends> ends_of(const store_view& rows) {
  const auto first_row = rows.get(first_key);
  const auto count_row = rows.get(count_key);
  auto ends = first_row ? decode_first_row(*first_row) : log_ends{};
  const auto count = count_row ? decode_index(*count_row) : 0;
  if (!ends || !count || ends->first > *count)
    return std::nullopt;
  ends->count = *count;
  return ends;
}

/// Returns the index after the last entry. A gap counts only once an entry follows it, so a restore changes no page.
std::uint64_t end_of_entries(const log_ends& ends, const store_view& rows) {
  auto end = ends.count;
  while (end >= lost_entries_max && end > ends.first) {
    const auto last = rows.last(record_prefix, record_key(end - 1));
    const auto first = last ? first_of(last->first) : std::nullopt;
    if (!first || !record{*first, last->second}.is_gap())
      break;
    end = std::max(*first, ends.first);
  }
  return end;
}

/// The log's event_rows::hide_foreign.
std::string hide_foreign_entries(std::string_view prefix, std::string_view row, const store_view& rows) {
  const auto first_row =
      rows.get(std::string{prefix.substr(0, prefix.rfind(record_prefix))}.append(first_key));
  const auto ends = first_row ? decode_first_row(*first_row) : std::nullopt;
  // Every index of an inherited record lies before the split, so its true one is not needed.
  return (ends ? record{0, row}.without_foreign(ends->split) : std::nullopt).value_or(std::string{row});
}

const machine_answer damaged_ends{errc::corrupt, "The log's count is damaged in the store."};

/// What is wrong with an entry; nothing if it may be appended.
std::optional<machine_answer> refusal(const command_view& entry) {
  if (entry.body.empty())
    return machine_answer{errc::invalid_command, "An entry of the log needs a value."};
  if (entry.key.size() > limits::key_bytes_max)
    return machine_answer{errc::too_large, "The key is longer than key_bytes_max (" +
                                               std::to_string(limits::key_bytes_max) + " bytes)."};
  return std::nullopt;
}

}  // namespace

bool append_log::frees_space(const command_view& command) const {
  return command.body.empty() && trimmed_by(command.key).has_value();
}

std::vector<access_need> append_log::needs(const command_view& command) const {
  if (command.body.empty())
    return {{access_verb::write}};
  return {access_need::key(access_verb::write, command.key)};
}

std::vector<access_need> append_log::needs_to_ask(std::string_view request) const {
  const auto asked = decode_log_query(request);
  if (!asked || !asked->key)
    return {{access_verb::read}};
  return {access_need::key(access_verb::read, *asked->key)};
}

void append_log::apply(log_index /*index*/, std::span<const command_view> commands, machine_state& state,
                       std::vector<machine_answer>& answers) {
  const auto ends = ends_of(state);
  if (!ends) {
    answers.resize(answers.size() + commands.size(), damaged_ends);
    return;
  }
  const auto count = ends->count;
  auto first = ends->first;
  std::vector<const command_view*> accepted;
  accepted.reserve(commands.size());
  answers.reserve(answers.size() + commands.size());
  for (const auto& entry : commands) {
    if (const auto before = entry.body.empty() && state.level() >= 2 ? trimmed_by(entry.key) : std::nullopt) {
      if (*before > count + accepted.size()) {
        answers.push_back({errc::future_revision,
                           "The log has only " + std::to_string(count + accepted.size()) + " entries."});
        continue;
      }
      first = std::max(first, *before);
      answers.push_back({errc::ok, encode_index(first)});
      continue;
    }
    if (auto refused = refusal(entry)) {
      answers.push_back(std::move(*refused));
      continue;
    }
    answers.push_back({errc::ok, encode_index(count + accepted.size())});
    accepted.push_back(&entry);
  }
  if (!accepted.empty()) {
    state.put(record_key(count), record::encode(accepted));
    state.put(std::string{count_key}, encode_index(count + accepted.size()));
  }
  if (first == ends->first)
    return;
  state.put(std::string{first_key}, encode_first_row(first, ends->split));
  // The newest record stays in any case: it tells those who follow the log that they have missed something.
  if (auto holds = state.last(record_prefix, record_key(first)))
    state.erase_range(record_key(0), std::move(holds->first));
}

void divisible_log::skip_past(machine_state& state, std::uint64_t floor) const {
  const auto ends = ends_of(state);
  // A new keyspace comes here too.
  if (state.level() < log_gaps_level || !ends || (shards_ != 0 && ends->count == 0))
    return;
  const auto next = floor > ends->count ? floor : ends->count + lost_entries_max;
  state.put(record_key(ends->count), record::encode_gap(next));
  state.put(std::string{count_key}, encode_index(next));
}

status divisible_log::check_split(const store_view& state) const {
  return ends_of(state) ? status{} : failure{errc::corrupt, "the count of its log is damaged"};
}

void divisible_log::inherit(machine_state& state, std::uint32_t earlier_shards) const {
  const auto ends = ends_of(state);
  ENSURE(ends && earlier_shards < shards_ && shard_ < shards_, "a split must add shards to an intact log");
  if (ends->count > 0)
    state.put(std::string{first_key}, encode_first_row(ends->first, {shard_, shards_, ends->count, 0}));
}

bool divisible_log::needs_pruning(const store_view& state) const {
  const auto ends = ends_of(state);
  return ends && ends->split.pruned < ends->split.end;
}

void divisible_log::prune(machine_state& state) const {
  const auto ends = ends_of(state);
  if (!ends || ends->split.pruned >= ends->split.end)
    return;
  auto split = ends->split;
  const auto from = record_key(std::exchange(split.pruned, split.end));
  std::vector<std::pair<std::string, std::string>> rewritten;
  std::size_t records = 0;
  std::size_t bytes = 0;
  state.scan(from, record_key(split.end), [&](std::string_view key, std::string_view row) {
    const auto first = first_of(key);
    if (!first)
      return true;
    if (records++ == pruned_records_max || bytes >= pruned_record_bytes_max) {
      split.pruned = *first;
      return false;
    }
    bytes += row.size();
    if (auto own = record{*first, row}.without_foreign(split))
      rewritten.emplace_back(key, std::move(*own));
    return true;
  });
  for (auto& [key, row] : rewritten)
    state.put(std::move(key), std::move(row));
  state.put(std::string{first_key}, encode_first_row(ends->first, split));
}

std::vector<event_rows> append_log::events() const {
  return {{.prefix = std::string{record_prefix}, .hide_foreign = hide_foreign_entries}};
}

std::optional<event_window> append_log::retained_events(service_id /*service*/,
                                                        const store_view& state) const {
  const auto ends = ends_of(state);
  return ends ? std::optional{event_window{ends->first, ends->count, false, ends->split.end}} : std::nullopt;
}

std::vector<log_entry> entries_in(std::uint64_t first, std::string_view bytes) {
  const record r{first, bytes};
  if (r.is_gap())
    return {{r.end() - 1, {}, {}}};
  std::vector<log_entry> out;
  for (auto index = first; index < r.end(); ++index)
    if (const auto entry = r.at(index))
      out.push_back(*entry);
  return out;
}

status check_log_position(std::uint64_t first, std::string_view bytes, std::uint64_t next) {
  if (first > next)
    return failure{errc::compacted, "The log begins at entry " + std::to_string(first) +
                                        "; earlier entries were trimmed before this stream delivered them."};
  if (const record r{first, bytes}; r.is_gap() && first < next && next < r.end())
    return failure{errc::compacted, why_lost(first)};
  return std::nullopt;
}

machine_answer append_log::query(std::string_view request, const store_view& view) const {
  auto wanted = decode_log_query(request);
  if (!wanted)
    return {errc::invalid_command, "The append log cannot parse this query."};
  const auto ends = ends_of(view);
  if (!ends)
    return damaged_ends;
  if (wanted->from_first)
    wanted->from = ends->first;
  if (wanted->from < ends->first)
    return {errc::compacted, "The log begins at entry " + std::to_string(ends->first) +
                                 ": earlier entries have been trimmed."};
  const auto end = end_of_entries(*ends, view);
  // A reader that stands beyond the end, of a node that is behind, goes on where there will be something to read.
  if (wanted->from == end || wanted->from >= ends->count)
    return {errc::ok, log_page_writer{}.finish(ends->first, end, end)};
  page_search search{*wanted, ends->first, wanted->from < end ? end : ends->count, ends->split};

  // The record that `from` lies in is the last one that begins at or before it.
  if (const auto begin = view.last(record_prefix, record_key(wanted->from)))
    search.walk(view, begin->first, begin->second);
  else
    search.damaged();
  return std::move(search).finish();
}

}  // namespace quorate
