// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/storage/rocks_store.hpp"

#include "actors/bytes.hpp"
#include "actors/ensure.hpp"
#include "actors/fatal_storage_error.hpp"
#include "actors/no_rows.hpp"
#include "runtime/storage/damaged_files.hpp"
#include "runtime/storage/flush_costs.hpp"
#include "runtime/storage/generation_size.hpp"
#include "runtime/storage/hashed_memtable.hpp"
#include "runtime/storage/linked_files.hpp"
#include "runtime/storage/row_cache.hpp"
#include "runtime/storage/space_reclaimer.hpp"
#include "runtime/storage/table_format.hpp"
#include "runtime/storage/tree_shape.hpp"

#include <rocksdb/convenience.h>
#include <rocksdb/listener.h>

#include <charconv>

namespace quorate {

namespace {

// Behind a zero byte, where no generation is.
const std::string system_key{"\0state", 6};
constexpr std::uint8_t system_version = 1;
constexpr std::size_t own_row_cache_bytes = 16u << 20;
constexpr std::size_t reused_write_batch_bytes_max = 512u << 10;

char other(char generation) {
  return generation == 1 ? char{2} : char{1};
}

std::string system_row(char generation, log_index index) {
  std::string out;
  put_little(out, system_version);
  out.push_back(generation);
  put_little(out, index.value);
  return out;
}

/// At least, with the system row: a write batch that grows copies all that it has.
std::size_t encoded_size(const store_batch& changes) {
  constexpr std::size_t per_row = 32;
  auto bytes = 2 * per_row;
  for (const auto& op : changes.ops())
    bytes += op.key.size() + op.value.size() + per_row;
  return bytes;
}

/// This thread's write batch, cleared and with room for `bytes`. A new one would be in cold or unmapped memory, and one
/// for each store would add up with many shards.
rocksdb::WriteBatch& empty_write_batch(std::size_t bytes) {
  static thread_local rocksdb::WriteBatch reused;
  if (reused.Data().capacity() < bytes)
    reused = rocksdb::WriteBatch{bytes};
  reused.Clear();
  return reused;
}

/// While a view at sequence number 0 is held, RocksDB's compactions drop the rows that have this number, as those of a
/// copied snapshot may. So no view may get it. A store at 0 has no system row, and erasing that only advances the number.
rocksdb::Status leave_sequence_zero(rocksdb::DB& db) {
  rocksdb::WriteOptions options;
  options.disableWAL = true;
  return db.Delete(options, system_key);
}

/// Tells the ledger of every flush that has reached the disk.
class flush_listener : public rocksdb::EventListener {
public:
  flush_listener(std::shared_ptr<flush_ledger> ledger, std::shared_ptr<shared_time_counts> times)
      : ledger_(std::move(ledger)), times_(std::move(times)) {}
  // On the thread that flushes, as the end.
  void OnFlushBegin(rocksdb::DB*, const rocksdb::FlushJobInfo&) override {
    began() = std::chrono::steady_clock::now();
  }
  // Called when the file is in the manifest and both are synced.
  void OnFlushCompleted(rocksdb::DB*, const rocksdb::FlushJobInfo& info) override {
    ledger_->flushed(info.largest_seqno);
    times_->add(std::chrono::steady_clock::now() - began());
  }

private:
  [[nodiscard]] static std::chrono::steady_clock::time_point& began() {
    static thread_local std::chrono::steady_clock::time_point at;
    return at;
  }

  std::shared_ptr<flush_ledger> ledger_;
  std::shared_ptr<shared_time_counts> times_;
};

}  // namespace

rocks_store::rocks_store(const std::filesystem::path& directory, const tuning& sizes)
    : memtable_(std::make_shared<memtable_locator>()), directory_(directory),
      transfers_(directory, pacer_, sizes.keeps_staged, sizes.shared != nullptr) {}

rocks_store::opened rocks_store::open(const std::filesystem::path& directory, database presence,
                                      const tuning& sizes, const damage_listener& on_damage) {
  std::unique_ptr<rocks_store> result{new rocks_store{directory, sizes}};
  result->rows_ = std::make_shared<row_cache>(
      sizes.rows != nullptr ? *sizes.rows : std::make_shared<row_cache_budget>(own_row_cache_bytes));
  result->reserve_ = sizes.reserve;
  result->journal_ = sizes.journal;
  result->on_damage_ = on_damage;
  if (sizes.shared == nullptr)
    result->own_sizes_.emplace(sizes).journal = {};
  if (auto failed = result->open_database(presence, sizes))
    return std::move(*failed);
  return result;
}

status rocks_store::open_database(database presence, const tuning& sizes) {
  auto options = rocks_database::small_options();
  options.max_open_files = sizes.open_files;
  options.avoid_flush_during_shutdown = !sizes.flush_on_close;
  options.listeners.push_back(std::make_shared<flush_listener>(ledger_, flushes_));
  const auto* shared = sizes.shared;
  auto family = shared != nullptr ? state_family_options(sizes.memory, shared->cache(), sizes.scale)
                                  : state_family_options(sizes.memory, sizes.cache, sizes.scale);
  if (shared != nullptr)
    shared->apply_to(options, family);
  family.memtable_factory = make_hashed_memtable_factory(memtable_);
  costs_ = std::make_shared<flush_costs>(options.write_buffer_manager);
  options.listeners.push_back(costs_);
  family.table_properties_collector_factories.push_back(pacer_);
  auto opened = rocks_database::open("the state", directory_, presence, options,
                                     {{rocksdb::kDefaultColumnFamilyName, family}}, on_damage_);
  if (auto* failed = std::get_if<failure>(&opened))
    return std::move(*failed);
  database_ = std::move(std::get<std::shared_ptr<rocks_database>>(opened));
  writer_ = std::make_unique<generation_writer>(*database_);
  pacer_->watch(&database_->db());
  costs_->count_files(database_->db());
  if (auto failed = load())
    return failed;
  if (presence == database::read_only) {
    failed_ = failure{errc::io_failed, directory_.string() + " is open read-only"};
    return std::nullopt;
  }
  if (auto& db = database_->db(); db.GetLatestSequenceNumber() == 0 && !newest_) {
    if (const auto s = leave_sequence_zero(db); !s.ok())
      return database_->describe(s);
    flush_asked_ = db.GetLatestSequenceNumber();
  }
  transfers_.remove_leftovers();
  if (newest_)
    transfers_.discard_received_files();
  auto tune = [this, tuner = tree_tuner{*database_, sizes.memory_max}](std::uint64_t free) mutable {
    const auto files = tuner.adjust(free - std::min(free, 2 * reserve_)).level_0_files;
    costs_->expect_level_0_files(files);
    pacer_->expect_level_0_files(files);
  };
  // Changing options writes the manifest, so the first change precedes the first request.
  std::error_code error;
  if (const auto space = std::filesystem::space(directory_, error); !error && sizes.memory_max > 0)
    tune(space.available);
  if (sizes.reserve > 0)
    reclaimer_ = std::make_unique<space_reclaimer>(
        *database_, directory_, sizes.reserve, sizes.scale,
        shared != nullptr ? shared->reclaim_thread() : std::make_shared<job_thread>(), std::move(tune),
        shared != nullptr ? shared->disk_bytes() : nullptr);
  if (auto failed = transfers_.find_staged_rows(*database_, other(generation_)))
    return failed;
  if (auto failed = transfers_.is_staging() ? std::nullopt : drop_other_generation())
    return failed;
  if (on_damage_)
    scrub_ = std::make_unique<table_scrub>(
        *database_, sizes.scrub, shared != nullptr ? shared->scrub_thread() : std::make_shared<job_thread>());
  return std::nullopt;
}

rocks_store::~rocks_store() {
  pacer_->watch(nullptr);
  // What fails here is applied again from the log at the next start.
  const std::lock_guard guard{holding_};
  release_held(true).PermitUncheckedError();
}

status rocks_store::load() {
  std::string row;
  const auto s = database_->db().Get({}, database_->family(0), system_key, &row);
  if (!s.ok() && !s.IsNotFound())
    return database_->describe_read(s);
  if (s.ok()) {
    byte_reader in{row};
    const auto version = in.little<std::uint8_t>();
    const auto generation = static_cast<char>(in.little<std::uint8_t>());
    const auto index = in.little<std::uint64_t>();
    if (version > system_version)
      return unsupported_format("the state in " + directory_.string() + " has a system row of format " +
                                std::to_string(version) + ", from a newer version");
    if (!in.ok() || !in.at_end() || version != system_version || (generation != 1 && generation != 2))
      return failure{errc::corrupt, "the state contains an invalid system row"};
    generation_ = generation;
    // There is no write-ahead log: whatever is there has been flushed.
    newest_ = log_index{index};
    ledger_->start_at(newest_);
    is_blank_ = false;
    return std::nullopt;
  }
  return generation_reader{*database_, generation_, nullptr}.try_scan({}, {}, [this](auto, auto) {
    is_blank_ = false;
    return false;
  });
}

std::optional<std::string> rocks_store::get(std::string_view key) const {
  if (is_blank_)
    return std::nullopt;
  return rows_->get(key, written_stamp_, [&] {
    if (const std::lock_guard guard{holding_}; const auto* held = held_.find(key))
      return *held;
    return generation_reader{*database_, generation_, nullptr}.get(key);
  });
}

std::vector<std::optional<std::string>> rocks_store::get_many(std::span<const std::string> keys) const {
  const auto stamp = written_stamp_.load();
  std::vector<std::optional<std::string>> values(keys.size());
  if (is_blank_)
    return values;
  auto places = rows_->find_many(keys, stamp, values);
  if (const std::lock_guard guard{holding_}; held_at_)
    std::erase_if(places, [&](std::size_t i) {
      const auto* held = held_.find(keys[i]);
      if (held != nullptr)
        values[i] = *held;
      return held != nullptr;
    });
  if (places.empty())
    return values;
  std::vector<std::string_view> missed;
  missed.reserve(places.size());
  for (const auto i : places)
    missed.emplace_back(keys[i]);
  memtable_->prefetch(missed);
  generation_reader{*database_, generation_, nullptr}.get_some(keys, places, values);
  rows_->offer_many(keys, places, stamp, values);
  return values;
}

void rocks_store::scan(std::string_view from, std::string_view to,
                       const std::function<bool(std::string_view, std::string_view)>& pair) const {
  release_for_read();
  generation_reader{*database_, generation_, nullptr, empty_.get()}.scan(from, to, pair);
}

status rocks_store::try_scan(std::string_view from, std::string_view to,
                             const std::function<bool(std::string_view, std::string_view)>& pair) const {
  release_for_read();
  return generation_reader{*database_, generation_, nullptr, empty_.get()}.try_scan(from, to, pair);
}

status rocks_store::verify_files() const {
  return verify_tables(*database_, [](std::size_t) { return true; });
}

std::optional<std::pair<std::string, std::string>> rocks_store::last(std::string_view from,
                                                                     std::string_view upto) const {
  release_for_read();
  return generation_reader{*database_, generation_, nullptr, empty_.get()}.last(from, upto);
}

std::shared_ptr<const store_view> rocks_store::frozen() const {
  // Pages ask for it on their own thread.
  const std::lock_guard guard{switching_};
  if (pinned_)
    return pinned_;
  if (is_blank_)
    return std::make_shared<no_rows>();
  const auto stamp = committed_stamp_.load();
  return with_row_cache(freeze(database_, generation_, empty_), rows_, stamp);
}

std::shared_ptr<const store_view> rocks_store::pinned() const {
  const std::lock_guard guard{switching_};
  return pinned_;
}

void rocks_store::pin_view(const std::shared_ptr<const store_view>& view) {
  const std::lock_guard guard{switching_};
  ENSURE((view == nullptr) != (pinned_ == nullptr), "a view is pinned or released twice");
  pinned_ = view;
  transfers_.count_pin_change();
}

bool rocks_store::may_stall() const {
  return costs_->may_stall() || (reclaimer_ && reclaimer_->may_delay_writes());
}

std::shared_ptr<const store_view> rocks_store::view() const {
  if (auto before_write = pinned())
    return before_write;
  release_for_read();
  return frozen();
}

std::shared_ptr<const store_view> rocks_store::recent_view() const {
  if (const std::unique_lock guard{holding_, std::try_to_lock}; guard.owns_lock())
    release_held(false).PermitUncheckedError();
  return frozen();
}

rocksdb::Status rocks_store::release_held(bool may_wait) const {
  if (!held_at_)
    return {};
  rocksdb::WriteBatch out{held_.bytes()};
  rocksdb::Status s;
  std::vector<std::string_view> put_keys;
  put_keys.reserve(held_.rows().size());
  std::string whole_key{generation_};
  for (const auto& [key, value] : held_.rows()) {
    if (value)
      put_keys.push_back(key);
    whole_key.resize(1);
    whole_key += key;
    if (s.ok())
      s = value ? out.Put(whole_key, *value) : out.Delete(whole_key);
  }
  if (s.ok())
    s = out.Put(system_key, system_row(generation_, *held_at_));
  if (s.ok())
    s = commit(out, put_keys, held_at_, may_wait);
  if (s.ok()) {
    held_.clear();
    held_at_.reset();
    committed_stamp_ = written_stamp_.load();
  }
  return s;
}

void rocks_store::release_for_read() const {
  const std::lock_guard guard{holding_};
  if (const auto s = release_held(true); !s.ok())
    fatal_storage_error(database_->describe(s).message);
}

status rocks_store::release_for_write() {
  if (failed_)
    return failed_;
  const std::lock_guard guard{holding_};
  const auto s = release_held(true);
  return s.ok() ? std::nullopt : fail(s);
}

rocksdb::Status rocks_store::commit(rocksdb::WriteBatch& changes, std::span<const std::string_view> put_keys,
                                    std::optional<log_index> index, bool may_wait) const {
  rocksdb::WriteOptions options;
  options.disableWAL = true;
  options.no_slowdown = !may_wait;
  // Whoever writes the other state takes sequence numbers, too, and a flush tells of this memtable's only.
  const auto guard = may_wait ? std::unique_lock{*order_} : std::unique_lock{*order_, std::try_to_lock};
  if (!guard.owns_lock())
    return rocksdb::Status::Incomplete();
  empty_->begin_write(generation_, put_keys);
  auto s = database_->db().Write(options, &changes);
  empty_->end_write();
  if (s.ok() && index)
    ledger_->written(database_->db().GetLatestSequenceNumber(), *index);
  if (s.ok())
    costs_->wrote(changes.GetDataSize());
  if (s.ok() && reclaimer_)
    reclaimer_->wrote(changes);
  return s;
}

status rocks_store::apply(rocksdb::WriteBatch& changes, std::span<const std::string_view> put_keys,
                          std::optional<log_index> index) {
  if (failed_)
    return failed_;
  const auto s = commit(changes, put_keys, index, true);
  return s.ok() ? std::nullopt : fail(s);
}

status rocks_store::fail(const rocksdb::Status& why) {
  failed_ = database_->describe(why);
  if (told_)
    told_(*failed_);
  return failed_;
}

status rocks_store::write(const store_batch& changes, log_index index) {
  end_blank();
  const auto stamp = rows_->write(changes);
  // A stall must hit this writer, and not the event loop when it next takes a view.
  if (const std::lock_guard guard{holding_};
      !failed_ && !compacts_after_write_ && !costs_->may_stall() && held_.add(changes)) {
    newest_ = held_at_ = index;
    written_stamp_ = stamp;
    return std::nullopt;
  }
  if (auto failed = release_for_write())
    return failed;
  std::vector<std::string_view> put_keys;
  put_keys.reserve(changes.ops().size());
  for (const auto& op : changes.ops())
    if (op.what == store_batch::op::kind::put)
      put_keys.push_back(op.key);
  memtable_->prefetch(put_keys);
  auto& out = empty_write_batch(encoded_size(changes));
  if (auto failed = writer_->put(generation_, changes, out))
    return failed;
  if (const auto s = out.Put(system_key, system_row(generation_, index)); !s.ok())
    return database_->describe(s);
  if (reclaimer_)
    reclaimer_->make_room_for(out.GetDataSize());
  if (auto failed = apply(out, put_keys, index))
    return failed;
  if (out.Data().capacity() > reused_write_batch_bytes_max)
    out = rocksdb::WriteBatch{};
  newest_ = index;
  committed_stamp_ = written_stamp_ = stamp;
  for (const auto& op : changes.ops())
    if (reclaimer_ && op.what == store_batch::op::kind::erase_range && op.key < op.value)
      reclaimer_->erased(full_key(generation_, op.key), full_key(generation_, op.value));
  if (std::exchange(compacts_after_write_, false) && reclaimer_)
    reclaimer_->compact_soon();
  if (writer_->wants_flush())
    start_flush();
  return std::nullopt;
}

status rocks_store::flush(bool wait) {
  auto& db = database_->db();
  const auto upto = db.GetLatestSequenceNumber();
  rocksdb::FlushOptions options;
  options.wait = wait;
  options.allow_write_stall = true;  // otherwise the call itself would wait
  const auto s = db.Flush(options, database_->family(0));
  if (!s.ok())
    return fail(s);
  if (!transfers_.is_staging())
    pacer_->watch(&db);
  flush_asked_ = upto;
  writer_->flushed();
  // The listener may come later than the end of our wait.
  if (wait)
    ledger_->flushed(upto);
  return std::nullopt;
}

status rocks_store::flush_and_wait() {
  if (auto failed = release_for_write())
    return failed;
  return flush(true);
}

flush_advice rocks_store::advise_flush() const {
  // start_flush also frees the space of an abandoned transfer.
  return transfers_.is_abandoned() ? flush_advice::wanted : costs_->advice();
}

void rocks_store::start_flush() {
  // A failure, here and below, comes back from the next write.
  if (transfers_.is_abandoned()) {
    // The transfer was abandoned: free its space, and pace the background work again.
    transfers_.end_staging();
    pacer_->watch(&database_->db());
    static_cast<void>(drop_other_generation());
  }
  if (!release_for_write() && flush_asked_ < database_->db().GetLatestSequenceNumber())
    static_cast<void>(flush(false));
}

status rocks_store::drop_other_generation() {
  const auto leftover = other(generation_);
  auto empty = true;
  if (auto failed = generation_reader{*database_, leftover, nullptr}.try_scan(
          {}, {}, [&](auto, auto) { return empty = false; }))
    return failed;
  if (!empty) {
    rocksdb::WriteBatch out;
    const auto s = out.DeleteRange(std::string{leftover}, std::string{static_cast<char>(leftover + 1)});
    if (!s.ok())
      return database_->describe(s);
    if (auto failed = apply(out, {}))
      return failed;
  }
  // Also if it is empty: an earlier process may have erased it and died before the compaction.
  reclaim_generation(leftover);
  return std::nullopt;
}

status rocks_store::discard_other() {
  transfers_.end_staging();
  const std::string first{other(generation_)};
  const std::string end{static_cast<char>(first[0] + 1)};
  const rocksdb::Slice from{first};
  const rocksdb::Slice to{end};
  auto& db = database_->db();
  // Whole files go first, which needs no room on a full disk.
  auto s = rocksdb::DeleteFilesInRange(&db, database_->family(0), &from, &to, false);
  if (auto failed = s.ok() ? drop_other_generation() : fail(s))
    return failed;
  s = db.CompactRange({}, database_->family(0), &from, &to);
  return s.ok() ? std::nullopt : fail(s);
}

void rocks_store::reclaim_generation(char generation) {
  if (reclaimer_)
    reclaimer_->erased(std::string{generation}, std::string{static_cast<char>(generation + 1)});
}

store::begun rocks_store::begin_other() {
  if (auto failed = drop_other_generation())
    return std::move(*failed);
  return resume_other(0);
}

store::begun rocks_store::resume_other(std::uint64_t floor) {
  // A peer has offered a good state, so a damaged one is no longer the only copy.
  damaged_files{directory_}.discard_if_in_the_way(reserve_);
  return transfers_.stage_rows(database_, other(generation_), order_, floor);
}

disk_space rocks_store::space() const {
  const std::shared_lock guard{reopening_};
  if (!database_)
    return {};
  const auto free_in = [](const std::filesystem::path& directory) -> std::uint64_t {
    std::error_code error;
    const auto found = std::filesystem::space(directory, error);
    return error ? INT64_MAX : found.available;  // the next write reports what is wrong
  };
  disk_space out;
  out.free = free_in(directory_);
  out.journal_free = journal_.empty() ? out.free : free_in(journal_);
  out.reserve = reserve_;
  const auto files = live_file_bytes(*database_);
  out.headroom = delete_headroom(files);
  out.staged = std::min(files, table_bytes_of(*database_, other(generation_)));
  out.state = files - out.staged;
  if (is_blank_)
    out.staged += transfers_.received_file_bytes();
  return out;
}

state_size rocks_store::size() const {
  const std::shared_lock guard{reopening_};
  if (!database_)
    return {};
  return estimate_state_size(*database_, table_bytes_of(*database_, other(generation_)));
}

status rocks_store::take_other(log_index index) {
  ENSURE(transfers_.is_staging(), "another state is taken over, and there is none");
  transfers_.end_staging();
  if (auto failed = release_for_write())
    return failed;
  end_blank();
  const char old = generation_;
  rocksdb::WriteBatch out;
  // Views of the old generation still see it.
  auto s = out.DeleteRange(std::string{old}, std::string{static_cast<char>(old + 1)});
  if (s.ok())
    s = out.Put(system_key, system_row(other(old), index));
  if (!s.ok())
    return database_->describe(s);
  {
    const std::lock_guard guard{switching_};
    const auto stamp = rows_->replace_all();
    if (auto failed = apply(out, {}, index))
      return failed;
    empty_->clear();
    generation_ = other(old);
    committed_stamp_ = written_stamp_ = stamp;
  }
  newest_ = index;
  if (auto failed = flush(true))
    return failed;
  reclaim_generation(old);
  if (replaced_)
    replaced_();
  return std::nullopt;
}

status rocks_store::keep_copy(const std::string& name) {
  release_for_read();
  if (const auto needed = disk_bytes() + reserve_ / 2; space().free < needed && !has_hard_links(directory_))
    return failure{errc::disk_full,
                   directory_.string() +
                       " must be copied, since its file system has no hard links, and that needs " +
                       std::to_string((needed >> 20) + 1) + " MiB free; make room on its disk"};
  return transfers_.keep_copy(*database_, name);
}

void rocks_store::keep_files() {
  if (reclaimer_)
    reclaimer_->keep_files();
}

std::string_view rocks_store::purge(std::uint64_t id) {
  const std::shared_lock guard{reopening_};
  return reclaimer_ ? reclaimer_->purge(id) : "its store is being replaced";
}

std::shared_ptr<file_source> rocks_store::offer_files() {
  // The checkpoint keeps files that compactions replace meanwhile, in the worst case all of them.
  const auto disk = space();
  if (!own_sizes_ || is_blank_ || transfers_.is_staging() || disk.state < own_sizes_->sent_files_bytes_min ||
      disk.free < disk_bytes() + 2 * disk.reserve + disk.headroom)
    return nullptr;
  return transfers_.send_files(database_);
}

std::shared_ptr<file_sink> rocks_store::expect_files(std::uint64_t floor) {
  return own_sizes_ && is_blank_ ? transfers_.receive_files(floor) : nullptr;
}

bool rocks_store::take_files() {
  // Even a blank database has a table, with tombstones, and its name may be among the new ones.
  const auto drop_own_files = [this] {
    rocksdb::CompactRangeOptions options;
    options.bottommost_level_compaction = rocksdb::BottommostLevelCompaction::kForce;
    return database_->db().CompactRange(options, nullptr, nullptr).ok() && database_->files().file_count == 0;
  };
  if (!own_sizes_ || !is_blank_ || failed_ || database_.use_count() > 1 || !drop_own_files()) {
    own_sizes_.reset();  // the next attempt copies rows
    transfers_.discard_received_files();
    return false;
  }
  {
    const std::scoped_lock guard{reopening_, switching_};
    pacer_->watch(nullptr);
    scrub_.reset();
    reclaimer_.reset();
    writer_.reset();
    database_.reset();
    empty_->clear();
    transfers_.end_staging();
    flush_asked_ = 0;
    failed_ = transfers_.install_received_files();
    if (!failed_)
      failed_ = open_database(database::must_exist, *own_sizes_);
  }
  if (failed_)
    fatal_storage_error("the copied state cannot be installed: " + failed_->message);
  ENSURE(!is_blank_, "the copied files hold no state");
  return true;
}

void rocks_store::end_blank() {
  if (is_blank_ && !failed_ && is_blank_.exchange(false))
    transfers_.discard_received_files();
}

rocks_figures rocks_store::figures() const {
  const std::shared_lock guard{reopening_};
  if (!database_)
    return {};
  using names = rocksdb::DB::Properties;
  rocks_figures out;
  out.memtable_bytes = database_->property(names::kSizeAllMemTables);
  out.cache_bytes = database_->property(names::kBlockCacheUsage);
  out.row_cache_bytes = rows_->budget().bytes();
  out.row_cache_bytes_max = rows_->budget().bytes_max();
  out.to_compact_bytes = database_->property(names::kEstimatePendingCompactionBytes);
  for (std::size_t level = 0; level < out.files.size(); ++level) {
    std::string count;
    database_->db().GetProperty(database_->family(0), names::kNumFilesAtLevelPrefix + std::to_string(level),
                                &count);
    std::from_chars(count.data(), count.data() + count.size(), out.files[level]);
  }
  out.held = database_->property(names::kIsWriteStopped) > 0 ||
             database_->property(names::kActualDelayedWriteRate) > 0;
  return out;
}

std::uint64_t rocks_store::disk_bytes() const {
  const std::shared_lock guard{reopening_};
  if (!database_)
    return {};
  return database_->disk_bytes();
}

}  // namespace quorate
