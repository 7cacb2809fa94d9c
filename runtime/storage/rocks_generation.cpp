// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/storage/rocks_generation.hpp"

#include "actors/ensure.hpp"
#include "actors/fatal_storage_error.hpp"
#include "actors/key_less.hpp"
#include "runtime/storage/checked_iterator.hpp"

#include <numeric>

namespace quorate {

namespace {

// Range tombstones cost every read of the memtable that they are in, and a machine reads while it applies. So
// a range of few rows is erased row by row, unless too many erased ones are in between, and the memtable goes
// to a file after so many range tombstones.
constexpr std::size_t row_erasures_max = 256;
constexpr std::size_t erased_rows_passed_max = 1024;
constexpr std::size_t range_erasures_max = 128;

// A step that has passed so many tombstones and old versions looks for a range to jump over.
constexpr std::uint64_t skips_before_jump = 32;

/// An iterator that jumps over known runs of tombstones, and reports the runs that it has to cross.
class jumping_iterator {
public:
  /// Without `empty`, it visits every tombstone. `taken` is the moment of the snapshot in `options`, if any.
  jumping_iterator(const rocks_database& database, const rocksdb::ReadOptions& options, empty_ranges* empty,
                   empty_ranges::moment taken)
      : database_(database), options_(options), empty_(empty), moment_(taken) {
    options_.max_skippable_internal_keys = empty != nullptr ? skips_before_jump : 0;
    const auto create = [&] { it_.emplace(database_, options_); };
    if (empty != nullptr && options.snapshot == nullptr)
      moment_ = empty->moment_of(create);
    else
      create();
  }

  void seek(const std::string& key) {
    it_->seek(key);
    if (has_given_up())
      resume_forward(std::max(key, it_->stop_key()));
  }
  void next() {
    if (empty_ != nullptr)
      previous_ = it_->key();
    it_->next();
    if (has_given_up())
      resume_forward(std::max(previous_ + '\0', it_->stop_key()));
  }
  void seek_for_prev(const std::string& key) {
    it_->seek_for_prev(key);
    if (has_given_up())
      resume_backward(std::min(key, it_->stop_key()));
  }

  [[nodiscard]] const checked_iterator* operator->() const { return &*it_; }

private:
  [[nodiscard]] bool has_given_up() const {
    return empty_ != nullptr && !it_->valid() && it_->status().IsIncomplete();
  }

  void resume_forward(const std::string& first_stop) {
    auto stop = first_stop;
    for (;;) {
      const auto target = empty_->skip_forward(stop, moment_);
      it_->seek(target);
      if (!has_given_up())
        break;
      stop = std::max(target, it_->stop_key());
      if (stop == target) {
        without_limit().seek(target);
        return;
      }
    }
    if (it_->status().ok())
      empty_->report(first_stop, stop, moment_);
  }

  void resume_backward(const std::string& first_stop) {
    auto stop = first_stop;
    for (;;) {
      const auto target = empty_->skip_backward(stop, moment_);
      it_->seek_for_prev(target);
      if (!has_given_up())
        break;
      stop = std::min(target, it_->stop_key());
      if (stop == target) {
        without_limit().seek_for_prev(target);
        return;
      }
    }
    if (it_->status().ok())
      empty_->report(stop + '\0', first_stop + '\0', moment_);
  }

  /// For a step that makes no progress, because the versions of one key exceed the limit.
  checked_iterator& without_limit() {
    empty_ = nullptr;
    options_.max_skippable_internal_keys = 0;
    return it_.emplace(database_, options_);
  }

  const rocks_database& database_;
  rocksdb::ReadOptions options_;
  empty_ranges* empty_;
  empty_ranges::moment moment_;
  std::optional<checked_iterator> it_;
  std::string previous_;
};

// tests/tsan.supp names this function, so it must do nothing else.
void release_rocks_snapshot(rocksdb::DB& db, const rocksdb::Snapshot* snapshot) {
  db.ReleaseSnapshot(snapshot);
}

class rocks_view : public store_view {
public:
  /// Takes over `moment`.
  rocks_view(std::shared_ptr<rocks_database> database, char generation, const rocksdb::Snapshot* moment,
             std::shared_ptr<empty_ranges> empty, empty_ranges::moment taken)
      : database_(std::move(database)), empty_(std::move(empty)), moment_(moment),
        reader_(*database_, generation, moment_, empty_.get(), taken) {
    ENSURE(moment_ != nullptr, "the state cannot be frozen");
  }
  ~rocks_view() override { release_rocks_snapshot(database_->db(), moment_); }
  rocks_view(const rocks_view&) = delete;
  rocks_view& operator=(const rocks_view&) = delete;

  [[nodiscard]] std::optional<std::string> get(std::string_view key) const override {
    return reader_.get(key);
  }
  [[nodiscard]] std::vector<std::optional<std::string>>
  get_many(std::span<const std::string> keys) const override {
    return reader_.get_many(keys);
  }
  void scan(std::string_view from, std::string_view to,
            const std::function<bool(std::string_view, std::string_view)>& pair) const override {
    reader_.scan(from, to, pair);
  }
  [[nodiscard]] std::optional<std::pair<std::string, std::string>>
  last(std::string_view from, std::string_view upto) const override {
    return reader_.last(from, upto);
  }

private:
  std::shared_ptr<rocks_database> database_;
  std::shared_ptr<empty_ranges> empty_;
  const rocksdb::Snapshot* moment_;
  generation_reader reader_;
};

}  // namespace

std::string full_key(char generation, std::string_view key) {
  std::string out;
  out.reserve(key.size() + 1);
  out.push_back(generation);
  out += key;
  return out;
}

std::optional<std::string> generation_reader::get(std::string_view key) const {
  std::string value;
  const auto s = database_.db().Get(options_, database_.family(0), full_key(generation_, key), &value);
  if (s.IsNotFound())
    return std::nullopt;
  must_be_read(s);
  return value;
}

std::vector<std::optional<std::string>> generation_reader::get_many(std::span<const std::string> keys) const {
  std::vector<std::size_t> all(keys.size());
  std::iota(all.begin(), all.end(), 0);
  std::vector<std::optional<std::string>> values(keys.size());
  get_some(keys, all, values);
  return values;
}

void generation_reader::get_some(std::span<const std::string> keys, std::span<std::size_t> positions,
                                 std::span<std::optional<std::string>> values) const {
  // RocksDB would sort them too, at several times the cost.
  std::ranges::sort(positions, key_less{}, [&](std::size_t i) { return std::string_view{keys[i]}; });
  std::size_t bytes = 0;
  for (const auto i : positions)
    bytes += 1 + keys[i].size();
  std::string whole;
  whole.reserve(bytes);
  for (const auto i : positions)
    (whole += generation_) += keys[i];
  std::vector<rocksdb::Slice> slices;
  slices.reserve(positions.size());
  for (const auto* at = whole.data(); const auto i : positions)
    at += slices.emplace_back(at, 1 + keys[i].size()).size();
  std::vector<rocksdb::PinnableSlice> found(positions.size());
  std::vector<rocksdb::Status> states(positions.size());
  database_.db().MultiGet(options_, database_.family(0), positions.size(), slices.data(), found.data(),
                          states.data(), true);
  for (std::size_t i = 0; i < positions.size(); ++i) {
    if (states[i].IsNotFound())
      continue;
    must_be_read(states[i]);
    values[positions[i]] = found[i].IsPinned() ? found[i].ToString() : std::move(*found[i].GetSelf());
  }
}

void generation_reader::scan(std::string_view from, std::string_view to,
                             const std::function<bool(std::string_view, std::string_view)>& pair) const {
  if (const auto failed = try_scan(from, to, pair))
    fatal_storage_error(failed->message);
}

status
generation_reader::try_scan(std::string_view from, std::string_view to,
                            const std::function<bool(std::string_view, std::string_view)>& pair) const {
  if (!to.empty() && from >= to)
    return std::nullopt;
  const auto end = to.empty() ? std::string{static_cast<char>(generation_ + 1)} : full_key(generation_, to);
  const rocksdb::Slice end_slice{end};
  auto options = options_;
  options.iterate_upper_bound = &end_slice;
  jumping_iterator it{database_, options, empty_, taken_};
  for (it.seek(full_key(generation_, from)); it->valid(); it.next())
    if (!pair(it->key().substr(1), it->value()))
      return std::nullopt;
  const auto s = it->status();
  return s.ok() ? std::nullopt : status{database_.describe_read(s)};
}

std::optional<std::pair<std::string, std::string>> generation_reader::last(std::string_view from,
                                                                           std::string_view upto) const {
  const auto begin = full_key(generation_, from);
  const rocksdb::Slice begin_slice{begin};
  auto options = options_;
  options.iterate_lower_bound = &begin_slice;
  jumping_iterator it{database_, options, empty_, taken_};
  it.seek_for_prev(full_key(generation_, upto));
  must_be_read(it->status());
  // A lower bound above the place sought need not stop the iterator by itself.
  if (!it->valid() || it->key() < begin)
    return std::nullopt;
  return std::pair{std::string{it->key().substr(1)}, std::string{it->value()}};
}

void generation_reader::must_be_read(const rocksdb::Status& s) const {
  if (!s.ok())
    fatal_storage_error(database_.describe_read(s).message);
}

std::shared_ptr<const store_view> freeze(std::shared_ptr<rocks_database> database, char generation,
                                         std::shared_ptr<empty_ranges> empty) {
  const rocksdb::Snapshot* snapshot = nullptr;
  const auto take = [&] { snapshot = database->db().GetSnapshot(); };
  empty_ranges::moment taken;
  if (empty)
    taken = empty->moment_of(take);
  else
    take();
  return std::make_shared<rocks_view>(std::move(database), generation, snapshot, std::move(empty), taken);
}

bool generation_writer::wants_flush() const {
  return range_erasures_ >= range_erasures_max;
}

rocksdb::Status generation_writer::erase_range(char generation, const std::vector<store_batch::op>& ops,
                                               std::size_t at, rocksdb::WriteBatch& out) {
  const auto from = full_key(generation, ops[at].key);
  const auto to = full_key(generation, ops[at].value);
  const rocksdb::Slice end{to};
  rocksdb::ReadOptions options;
  options.iterate_upper_bound = &end;
  options.max_skippable_internal_keys = erased_rows_passed_max;
  std::vector<std::string> keys;
  checked_iterator it{database_, options};
  for (it.seek(from); it.valid() && keys.size() <= row_erasures_max; it.next())
    keys.emplace_back(it.key());
  const auto given_up = it.status().IsIncomplete();
  if (!it.status().ok() && !given_up)
    return it.status();
  // The iterator does not see what these same changes have put.
  for (std::size_t i = 0; i < at && keys.size() <= row_erasures_max; ++i)
    if (ops[i].what == store_batch::op::kind::put && ops[i].key >= ops[at].key && ops[i].key < ops[at].value)
      keys.push_back(full_key(generation, ops[i].key));
  if (given_up || keys.size() > row_erasures_max) {
    ++range_erasures_;
    return out.DeleteRange(from, to);
  }
  rocksdb::Status s;
  for (const auto& key : keys)
    if (s.ok())
      s = out.Delete(key);
  return s;
}

status generation_writer::put(char generation, const store_batch& changes, rocksdb::WriteBatch& out) {
  using kind = store_batch::op::kind;
  rocksdb::Status s;
  const auto& ops = changes.ops();
  std::string key{generation};
  for (std::size_t i = 0; i < ops.size() && s.ok(); ++i) {
    const auto& op = ops[i];
    key.resize(1);
    key += op.key;
    if (op.what == kind::put) {
      s = out.Put(key, op.value);
    } else if (op.what == kind::erase) {
      s = out.Delete(key);
    } else if (op.key < op.value) {
      s = erase_range(generation, ops, i, out);
    }
  }
  if (!s.ok())
    return database_.describe_read(s);
  return std::nullopt;
}

}  // namespace quorate
