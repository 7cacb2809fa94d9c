// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/storage/space_reclaimer.hpp"

#include "runtime/storage/file_list.hpp"
#include "runtime/storage/level_migration.hpp"
#include "runtime/storage/linked_files.hpp"
#include "runtime/storage/rewrite_room.hpp"

#include <algorithm>
#include <future>
#include <set>

namespace quorate {

namespace {

constexpr duration reclaim_tick = std::chrono::milliseconds{250};
/// On a shared thread, a store without writes is looked at after this many ticks at most.
constexpr std::size_t idle_ticks_max = 120;
/// On a shared thread, a compaction waits only this long for older views.
constexpr duration shared_view_wait_max = std::chrono::milliseconds{200};
constexpr duration reclaim_poll = std::chrono::milliseconds{5};
constexpr duration census_slice = std::chrono::milliseconds{20};
constexpr duration writer_waits_max = std::chrono::seconds{3};
constexpr duration futile_pause_min = std::chrono::seconds{1};
constexpr duration futile_pause_max = std::chrono::seconds{10};
/// Erasures that free a full disk arrive over some time, and the first of them may already end that state.
constexpr duration eager_after_full = std::chrono::minutes{1};
/// Written in one tick. At a higher rate, RocksDB's own compactions drop the garbage soon enough.
constexpr std::uint64_t quiet_bytes_max = 128u << 10;
/// Between two looks. Further ranges are left to the census.
constexpr std::size_t erased_ranges_max = 64;
/// RocksDB adds a sequence number and a type to each key.
constexpr std::size_t key_suffix_bytes = 8;

}  // namespace

space_reclaimer::space_reclaimer(const rocks_database& database, std::filesystem::path directory,
                                 std::uint64_t reserve, std::uint64_t scale,
                                 std::shared_ptr<job_thread> thread,
                                 std::function<void(std::uint64_t)> measured,
                                 std::shared_ptr<const std::atomic<std::uint64_t>> all_bytes)
    : database_(database), directory_(std::move(directory)), reserve_(reserve), scale_(scale),
      measured_(std::move(measured)), all_bytes_(std::move(all_bytes)), thread_(std::move(thread)),
      job_(thread_, reclaim_tick, [this](const std::stop_token& stop) { return run_round(stop); }) {}

void space_reclaimer::wrote(const rocksdb::WriteBatch& changes) {
  written_bytes_ += changes.GetDataSize();
  changed_ = true;
  if (changes.HasDelete() || changes.HasDeleteRange())
    has_erasures_ = true;
  if (resting_ && resting_.exchange(false))
    job_.run_soon();
}

void space_reclaimer::erased(std::string from, std::string to) {
  const std::lock_guard guard{mutex_};
  const auto joined = std::ranges::find_if(
      ranges_, [&](const key_range& range) { return from <= range.second && range.first <= to; });
  if (joined != ranges_.end())
    *joined = {std::min(from, joined->first), std::max(to, joined->second)};
  else if (ranges_.size() < erased_ranges_max)
    ranges_.emplace_back(std::move(from), std::move(to));
}

void space_reclaimer::compact_soon() {
  is_asked_ = true;
  job_.run_soon();
}

std::string_view space_reclaimer::purge(std::uint64_t id) {
  if (id <= purge_done_)
    return {};
  if (purge_asked_.exchange(id) != id)
    job_.run_soon();
  return is_purge_stuck_
             ? "its files cannot be rewritten while the disk lacks room, or a backup or a transfer reads them"
             : "it is rewriting its files";
}

void space_reclaimer::make_room_for(std::uint64_t bytes) {
  const auto written = written_bytes_.load();
  // Waiting helps only if enough has been written since the last time.
  if (written - waited_at_bytes_ < scale_ / 16 || written + bytes - checked_at_bytes_ < scale_ / 256)
    return;
  checked_at_bytes_ = written;
  // The data is written once by a flush, and once more while it leaves level 0.
  const auto unflushed = database_.property(rocksdb::DB::Properties::kCurSizeAllMemTables) + bytes;
  const auto free = free_bytes();
  if (free >= 2 * unflushed + reserve_ / 2)
    return;
  waited_at_bytes_ = written;
  std::unique_lock lock{mutex_};
  const auto request = ++requests_;
  job_.run_soon();
  wakeup_.wait_for(lock, writer_waits_max, [&] { return requests_served_ >= request; });
}

duration space_reclaimer::run_round(const std::stop_token& stop) {
  std::unique_lock lock{mutex_};
  const auto request = requests_;
  const auto writer_waits = request > requests_served_;
  lock.unlock();
  const auto was_written = written_bytes_ != seen_bytes_;
  look(stop, writer_waits);
  lock.lock();
  requests_served_ = request;
  wakeup_.notify_all();
  const auto idle = keeps_files_ || (!was_written && !is_asked_ && purge_asked_ <= purge_done_ && !census_ &&
                                     ranges_.empty() && clock::now() < next_reshape_);
  const auto ticks = idle ? std::min(thread_->jobs(), idle_ticks_max) : 1;
  resting_ = ticks > 1;
  return reclaim_tick * static_cast<duration::rep>(ticks);
}

void space_reclaimer::look(const std::stop_token& stop, bool writer_waits) {
  const auto free = free_bytes();
  const auto headroom = delete_headroom(database_.disk_bytes());
  const auto is_full = gauge_.measure(free, reserve_, headroom) >= disk_level::full;
  is_short_ = is_full;
  if (measured_)
    measured_(free);
  if (keeps_files_)
    return;
  if (is_full)
    eager_until_ = clock::now() + eager_after_full;
  if (const auto began = clock::now(); is_full || writer_waits || began >= next_range_compaction_) {
    compact_erased_ranges(stop);
    next_range_compaction_ = clock::now() + 4 * (clock::now() - began);
  }
  // Without room to rewrite shared files, the census goes on, and may find that little of them is alive.
  if (const auto began = clock::now();
      (writer_waits || (is_full && changed_ && began >= next_full_compaction_)) && floor_for_shared_files()) {
    changed_ = false;
    // The rows that it has counted may be gone.
    if (std::exchange(census_, std::nullopt))
      has_erasures_ = true;
    if (!compact(stop, nullptr, false) || !collect_blob_garbage(stop, 0))
      changed_ = true;
    // Lease renewals alone must not keep the disk busy.
    if (free_bytes() < free + scale_ / 64)
      next_full_compaction_ =
          clock::now() + std::clamp<duration>(4 * (clock::now() - began), futile_pause_min, futile_pause_max);
    return;
  }
  compact_if_asked(stop);
  purge_if_asked(stop);
  limit_blob_garbage(stop);
  if (is_full)
    next_reshape_ = clock::now() + futile_pause_max;
  else if (clock::now() >= next_reshape_)
    reshape(stop);
  const auto written = written_bytes_.load();
  const auto is_quiet = written - std::exchange(seen_bytes_, written) <= quiet_bytes_max;
  if (is_quiet && finds_garbage() && !(compact(stop, nullptr, true) && collect_blob_garbage(stop, 0))) {
    has_erasures_ = true;
    next_census_ = std::max(next_census_, clock::now() + futile_pause_max);
  }
}

void space_reclaimer::compact_if_asked(const std::stop_token& stop) {
  const auto began = clock::now();
  if (began < next_asked_compaction_ || !is_asked_.exchange(false))
    return;
  if (compact(stop, nullptr, true) && collect_blob_garbage(stop, 0))
    return;
  is_asked_ = true;
  next_asked_compaction_ = clock::now() + futile_pause_min + 4 * (clock::now() - began);
}

void space_reclaimer::purge_if_asked(const std::stop_token& stop) {
  const auto began = clock::now();
  const auto id = purge_asked_.load();
  if (id <= purge_done_ || began < next_asked_compaction_)
    return;
  std::error_code error;
  if (std::exchange(purging_, id) != id) {
    purged_files_.clear();
    // Checkpoints that are being sent have links in subfolders.
    for (std::filesystem::recursive_directory_iterator entry{directory_, error}, end; !error && entry != end;
         entry.increment(error))
      if (is_data_file(entry->path().filename().string()) &&
          entry->path().string().find("/damaged-", directory_.string().size()) == std::string::npos)
        purged_files_.push_back(entry->path());
  }
  if (error) {
    purging_ = 0;
    return;
  }
  std::set<std::uint64_t> live;
  const auto files = database_.files();
  for (const auto& blob : files.blob_files)
    live.insert(blob.blob_file_number);
  for (const auto& level : files.levels)
    for (const auto& table : level.files)
      live.insert(table.file_number);
  const auto has_live = std::ranges::any_of(purged_files_, [&](const std::filesystem::path& file) {
    return live.contains(std::strtoull(file.filename().c_str(), nullptr, 10));
  });
  const auto is_rewritten = !has_live || compact(stop, nullptr, true, 1.0);
  std::erase_if(purged_files_,
                [&](const auto& file) { return !std::filesystem::exists(file, error) && !error; });
  is_purge_stuck_ = !is_rewritten || (!has_live && !purged_files_.empty());
  if (purged_files_.empty())
    purge_done_ = id;
  else if (!is_rewritten)
    next_asked_compaction_ = clock::now() + futile_pause_min + 4 * (clock::now() - began);
}

void space_reclaimer::compact_erased_ranges(const std::stop_token& stop) {
  std::vector<key_range> ranges;
  {
    const std::lock_guard guard{mutex_};
    ranges.swap(ranges_);
  }
  if (ranges.empty())
    return;
  // RocksDB estimates only the tables' part of a range, so blobs count as evenly spread over the tables.
  const auto table_bytes =
      std::max<std::uint64_t>(database_.property(rocksdb::DB::Properties::kTotalSstFilesSize), 1);
  const auto with_blobs = static_cast<double>(database_.disk_bytes()) / static_cast<double>(table_bytes);
  for (const auto& range : ranges) {
    const rocksdb::Range keys{range.first, range.second};
    std::uint64_t bytes = 0;
    const auto s = database_.db().GetApproximateSizes(database_.family(0), &keys, 1, &bytes);
    bytes = static_cast<std::uint64_t>(static_cast<double>(bytes) * with_blobs);
    if (s.ok() && bytes >= scale_ / 64 && !(compact(stop, &range, false) && collect_blob_garbage(stop, 0.5)))
      has_erasures_ = true;
  }
}

void space_reclaimer::limit_blob_garbage(const std::stop_token& stop) {
  const auto bytes = database_.property(rocksdb::DB::Properties::kLiveBlobFileSize);
  blob_bytes_low_ = std::min(blob_bytes_low_, bytes);
  if (bytes < scale_ / 4 || clock::now() < next_blob_compaction_)
    return;
  const blob_survey blobs{database_.files()};
  std::optional<blob_compaction> plan;
  // With half of the bytes garbage, collecting it at most doubles what is written.
  if (blobs.garbage_bytes() > blobs.total_bytes() / 2) {
    plan = blobs.plan_relocation(blobs.total_bytes() / 4, scale_ / 8);
  } else if (bytes >= 2 * blob_bytes_low_ + scale_) {
    // Garbage is known only after a compaction, and references are too small to cause one in the deep levels.
    plan = blobs.plan_discovery();
    if (!plan || bytes - blob_bytes_low_ < 2 * plan->table_bytes)
      return;
    blob_bytes_low_ = bytes;
  }
  if (plan && !compact(stop, &plan->keys, plan->age_cutoff > 0, plan->age_cutoff))
    next_blob_compaction_ = clock::now() + futile_pause_max;
}

void space_reclaimer::reshape(const std::stop_token& stop) {
  const auto files = database_.files();
  if (!empty_level(files) && !merge_blob_files(stop, blob_survey{files}))
    next_reshape_ = clock::now() + futile_pause_max;
}

bool space_reclaimer::merge_blob_files(const std::stop_token& stop, const blob_survey& blobs) {
  const auto step_bytes = std::min(scale_ / 8, free_bytes() / 4) + 1;
  if (blobs.oldest_file() > merge_upto_)
    merge_upto_ = blobs.last_file_to_merge(scale_ / 256, step_bytes);
  const auto plan = blobs.plan_merge(merge_upto_, step_bytes);
  if (!plan || !compact(stop, &plan->keys, true, plan->age_cutoff))
    return false;
  // A compaction may skip a table that another one has just written.
  return blob_survey{database_.files()}.oldest_file() != blobs.oldest_file();
}

bool space_reclaimer::empty_level(const rocksdb::ColumnFamilyMetaData& files) {
  auto& db = database_.db();
  const auto family = db.GetOptions(database_.family(0));
  const auto move = plan_level_move(files, family.max_bytes_for_level_base);
  // This kind of compaction cannot be cancelled, so it must fit with room to spare.
  const auto floor = move ? floor_for_shared_files() : std::nullopt;
  if (!move || !floor || free_bytes() < 2 * move->input_bytes + std::max(std::min(reserve_, scale_), *floor))
    return false;
  rocksdb::CompactionOptions options;
  options.compression = rocksdb::kDisableCompressionOption;  // as the level has it
  options.output_file_size_limit = family.target_file_size_base;
  return db.CompactFiles(options, database_.family(0), {move->table}, move->to_level).ok();
}

bool space_reclaimer::collect_blob_garbage(const std::stop_token& stop, double garbage_share) {
  // Files that are written meanwhile are left for the next time, so that this ends.
  const auto last_file = blob_survey{database_.files()}.newest_file();
  for (std::uint64_t previous_oldest = 0;;) {
    const blob_survey blobs{database_.files()};
    if (blobs.oldest_file() > last_file || blobs.oldest_file() == previous_oldest)
      return true;
    previous_oldest = blobs.oldest_file();
    const auto tolerated =
        static_cast<std::uint64_t>(garbage_share * static_cast<double>(blobs.total_bytes()));
    const auto plan =
        blobs.plan_relocation(std::max(tolerated, scale_ / 256), std::min(scale_ / 8, free_bytes() / 4));
    if (!plan)
      return true;
    if (!compact(stop, &plan->keys, true, plan->age_cutoff))
      return false;
  }
}

bool space_reclaimer::finds_garbage() {
  using names = rocksdb::DB::Properties;
  const auto blob_bytes = database_.property(names::kLiveBlobFileSize);
  const auto disk_bytes = database_.property(names::kLiveSstFilesSize) + blob_bytes;
  if (!census_) {
    if (disk_bytes < scale_ / 64 || clock::now() < next_census_ || !has_erasures_.exchange(false))
      return false;
    census_ = census{written_bytes_};
  }
  ++census_->slices;
  // A failed read can only make the count too low, and the compaction then reports it.
  rocksdb::ReadOptions options;
  options.fill_cache = false;
  const std::unique_ptr<rocksdb::Iterator> it{database_.db().NewIterator(options, database_.family(0))};
  const auto until = clock::now() + census_slice;
  for (it->Seek(census_->next_key); it->Valid(); it->Next()) {
    census_->live_bytes += it->key().size() + key_suffix_bytes + it->value().size();
    if (clock::now() >= until) {
      census_->next_key = it->key().ToString() + '\0';
      return false;
    }
  }
  const auto live = static_cast<double>(census_->live_bytes);
  next_census_ = clock::now() + futile_pause_min + 4 * census_->slices * reclaim_tick;
  const auto written_before = census_->written_before;
  census_.reset();
  std::map<std::string, std::string> totals;
  if (!database_.db().GetMapProperty(database_.family(0), names::kAggregatedTableProperties, &totals))
    return false;
  const auto stored = std::strtod(totals["raw_key_size"].c_str(), nullptr) +
                      std::strtod(totals["raw_value_size"].c_str(), nullptr) +
                      static_cast<double>(blob_bytes);
  const auto garbage_share = stored > live ? 1 - live / stored : 0;
  counted_ = {static_cast<std::uint64_t>((1 - garbage_share) * static_cast<double>(disk_bytes)),
              written_before};
  return garbage_share >= (clock::now() < eager_until_ ? 1.0 / 32 : 0.25) &&
         static_cast<std::uint64_t>(garbage_share * static_cast<double>(disk_bytes)) >= scale_ / 64;
}

bool space_reclaimer::compact(const std::stop_token& stop, const key_range* range, bool rewrite_last_level,
                              double blob_age_cutoff) {
  using names = rocksdb::DB::Properties;
  auto& db = database_.db();
  // Rows that an older view can still read would survive. The property is 0 if there is no view.
  const auto give_up_at = clock::now() + shared_view_wait_max;
  for (const auto now = db.GetLatestSequenceNumber();; std::this_thread::sleep_for(reclaim_poll)) {
    const auto oldest = database_.property(names::kOldestSnapshotSequence);
    if (stop.stop_requested())
      return false;
    if (oldest == 0 || oldest >= now)
      break;
    if (clock::now() >= give_up_at && thread_->jobs() > 1)
      return false;
  }
  // The compaction begins with a flush, and a failed flush ends the node.
  const auto free = free_bytes();
  const auto unflushed = database_.property(names::kCurSizeAllMemTables);
  if (free < unflushed + scale_ / 256)
    return false;
  const auto floor = floor_for_shared_files(range == nullptr || rewrite_last_level);
  if (!floor)
    return false;
  const auto free_min = std::max(std::min(scale_ / 8, (free - unflushed) / 2), *floor);

  std::atomic<bool> cancelled = false;
  rocksdb::CompactRangeOptions options;
  options.canceled = &cancelled;
  options.allow_write_stall = true;
  if (rewrite_last_level)
    options.bottommost_level_compaction = rocksdb::BottommostLevelCompaction::kForceOptimized;
  if (blob_age_cutoff > 0) {
    options.blob_garbage_collection_policy = rocksdb::BlobGarbageCollectionPolicy::kForce;
    options.blob_garbage_collection_age_cutoff = blob_age_cutoff;
  }
  auto result = std::async(std::launch::async, [&] {
    if (range == nullptr)
      return db.CompactRange(options, database_.family(0), nullptr, nullptr);
    const rocksdb::Slice from{range->first};
    const rocksdb::Slice to{range->second};
    return db.CompactRange(options, database_.family(0), &from, &to);
  });
  while (result.wait_for(reclaim_poll) != std::future_status::ready) {
    if (stop.stop_requested())
      db.DisableManualCompaction();
    else if (free_bytes() < free_min || keeps_files_)
      cancelled = true;
  }
  return result.get().ok();
}

std::optional<std::uint64_t> space_reclaimer::floor_for_shared_files(bool writes_live_rows) const {
  const auto own = database_.disk_bytes();
  rewrite_facts facts{free_bytes(), reserve_,
                      delete_headroom(std::max(own, all_bytes_ ? all_bytes_->load() : 0))};
  for (const auto& file : linked_files_in(directory_)) {
    facts.shared += file.bytes;
    facts.links = std::max(facts.links, file.links);
  }
  if (facts.shared == 0)
    return 0;
  facts.growth = writes_live_rows ? facts.shared : 0;
  if (counted_) {
    const auto live = counted_->first + (written_bytes_ - counted_->second);
    const auto unshared = own - std::min(own, facts.shared);
    facts.growth = std::min(facts.growth, live - std::min(live, unshared));
  }
  return floor_of_rewrite(facts);
}

std::uint64_t space_reclaimer::free_bytes() const {
  std::error_code error;
  const auto space = std::filesystem::space(directory_, error);
  // The next write finds out what is wrong with the directory.
  return error ? INT64_MAX : space.available;
}

}  // namespace quorate
