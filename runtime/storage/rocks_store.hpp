// SPDX-License-Identifier: BSD-3-Clause
// The store on RocksDB.
#pragma once

#include "actors/disk_backed.hpp"
#include "actors/store.hpp"
#include "actors/time_counts.hpp"
#include "runtime/messages/rocks_figures.hpp"
#include "runtime/storage/flush_ledger.hpp"
#include "runtime/storage/held_rows.hpp"
#include "runtime/storage/rocks_generation.hpp"
#include "runtime/storage/rocks_options.hpp"
#include "runtime/storage/rocks_transfers.hpp"
#include "runtime/storage/store_resources.hpp"
#include "runtime/storage/table_pacer.hpp"
#include "runtime/storage/table_scrub.hpp"

#include <atomic>
#include <mutex>
#include <shared_mutex>

namespace quorate {

class flush_costs;
struct memtable_locator;
class row_cache;
class row_cache_budget;
class space_reclaimer;

/// A replica's state on disk: one database of one family without a write-ahead log.
///
/// Keys begin with a generation byte. A system row holds the generation that counts and the index that the
/// store stands at, and is the last row of every write. A snapshot is staged into the other generation, and
/// the switch is one row.
/// Small writes are held back and reach the database as one (held_rows), before any view, scan or flush.
/// Invariant: writes go to disk in order and each as a whole, since RocksDB changes memtables only between
/// two writes and installs them in order: what a crash leaves is a prefix of the writes.
/// Durability: by flushes only, asked for or made by themselves when a memtable is full. A read that fails
/// stops the process: there is no answer to give without it.
class rocks_store : public store, public disk_backed {
public:
  struct tuning {
    std::size_t memory = 16u << 20;  ///< bytes of writes before they go to a file; see memtables_max
    std::size_t cache = 32u << 20;   ///< bytes of blocks read back
    bool flush_on_close = true;      ///< saves the next start the work; a test that crashes does without
    /// The disk reserve in bytes. With 0, the space of erased rows is left to RocksDB's own compactions.
    std::uint64_t reserve = 0;
    std::uint64_t scale = store_scale_max;  ///< see state_family_options
    scrub_pace scrub = {};
    /// Budgets and threads shared with other stores, in place of `cache`. Null: the store has its own.
    const store_resources* shared = nullptr;  ///< used only during `open`
    /// How long the rows of an unfinished other state are kept for `resume_other`, also after a restart.
    duration keeps_staged{};
    /// The journal's folder, for `space`; empty if it is on the state's file system. Used only during `open`.
    std::string_view journal = {};
    /// RocksDB's `max_open_files`, unless `shared` is set. A read of a file that is not open must load its index again.
    int open_files = 128;
    /// The memory for cached rows. The store shares its ownership. Null: the store has 16 MiB of its own.
    const std::shared_ptr<row_cache_budget>* rows = nullptr;  ///< used only during `open`
    /// A smaller state is sent as rows, which can resume from any peer. So is that of a store with `shared`.
    std::uint64_t sent_files_bytes_min = 256u << 20;
    std::size_t memory_max = 0;  ///< up to which `memory` grows with the store; see tree_shape
  };
  using opened = std::variant<std::unique_ptr<rocks_store>, failure>;

  /// Opens, or makes, the state in `directory`. `on_damage` is called before a failed read stops the process; if it is set,
  /// the table files are also scrubbed. Errors: corrupt, in_use, io_failed.
  [[nodiscard]] static opened open(const std::filesystem::path& directory, database presence,
                                   const tuning& sizes, const damage_listener& on_damage = {});
  [[nodiscard]] static opened open(const std::filesystem::path& directory,
                                   database presence = database::may_be_new) {
    return open(directory, presence, tuning{});
  }

  ~rocks_store() override;

  [[nodiscard]] std::optional<std::string> get(std::string_view key) const override;
  [[nodiscard]] std::vector<std::optional<std::string>>
  get_many(std::span<const std::string> keys) const override;
  void scan(std::string_view from, std::string_view to,
            const std::function<bool(std::string_view, std::string_view)>& pair) const override;
  [[nodiscard]] std::optional<std::pair<std::string, std::string>> last(std::string_view from,
                                                                        std::string_view upto) const override;
  /// Like `scan`, but returns a failed read instead of stopping the process.
  [[nodiscard]] status try_scan(std::string_view from, std::string_view to,
                                const std::function<bool(std::string_view, std::string_view)>& pair) const;
  /// Checks all table files at full speed; see verify_tables.
  [[nodiscard]] status verify_files() const;
  [[nodiscard]] status write(const store_batch& changes, log_index index) override;
  /// May outlive the store: it keeps the database open.
  [[nodiscard]] std::shared_ptr<const store_view> view() const override;
  /// For figures: never waits for the writer, and may lack its last few writes instead. From any thread.
  [[nodiscard]] std::shared_ptr<const store_view> recent_view() const;
  void start_flush() override;
  [[nodiscard]] flush_advice advise_flush() const override;
  /// Makes all writes so far durable before it returns. Errors: io_failed.
  [[nodiscard]] status flush_and_wait();
  /// From any thread.
  [[nodiscard]] std::optional<log_index> flushed() const override { return ledger_->durable(); }
  [[nodiscard]] begun begin_other() override;
  [[nodiscard]] begun resume_other(std::uint64_t floor) override;
  [[nodiscard]] disk_space space() const override;
  [[nodiscard]] state_size size() const override;
  [[nodiscard]] bool may_stall() const override;
  void pin_view(const std::shared_ptr<const store_view>& view) override;
  [[nodiscard]] std::shared_ptr<file_source> offer_files() override;
  [[nodiscard]] std::shared_ptr<file_sink> expect_files(std::uint64_t floor) override;
  [[nodiscard]] bool take_files() override;
  void compact_after_next_write() override { compacts_after_write_ = true; }
  [[nodiscard]] status take_other(log_index index) override;
  /// Erases the other state, and waits until its space is free. \pre nobody uses it any more
  [[nodiscard]] status discard_other();
  /// As a database of its own beside the store's directory, which shares its files.
  [[nodiscard]] status keep_copy(const std::string& name) override;
  /// Ends the compactions that reclaim space, because the store will be erased and others share its files. From any thread.
  void keep_files();
  /// See space_reclaimer::purge. \pre the erasures have been flushed
  [[nodiscard]] std::string_view purge(std::uint64_t id);

  /// Is told of the first write or flush that fails, on the thread that asked for it. Set before the first
  /// write.
  void when_failed(std::function<void(const failure&)> told) { told_ = std::move(told); }
  /// `replaced` is called at the end of each successful `take_other`, on its thread. Set before the first one.
  void when_replaced(std::function<void()> replaced) { replaced_ = std::move(replaced); }
  /// Whether flushes and compactions pause at present; see table_pacer.
  [[nodiscard]] bool is_paced() const { return pacer_->may_pause(); }

  /// Expires when the store and all its views are gone, and its files are closed.
  [[nodiscard]] std::weak_ptr<const void> lifetime() const { return database_->lifetime(); }

  /// The index that the store stands at.
  [[nodiscard]] std::optional<log_index> newest() const { return newest_; }
  /// How long flushes have taken. From any thread.
  [[nodiscard]] time_counts flush_times() const { return flushes_->get(); }
  /// How its files stand. From any thread.
  [[nodiscard]] rocks_figures figures() const;
  /// Bytes on disk, about. From any thread.
  [[nodiscard]] std::uint64_t disk_bytes() const;

private:
  rocks_store(const std::filesystem::path& directory, const tuning& sizes);
  [[nodiscard]] status open_database(database presence, const tuning& sizes);
  /// Call before the first row becomes visible.
  void end_blank();
  [[nodiscard]] status load();
  [[nodiscard]] status drop_other_generation();
  void reclaim_generation(char generation);
  /// `index`: where these changes bring the store; nothing: they are not of its state.
  /// `put_keys`: the rows of the current generation that they put.
  [[nodiscard]] status apply(rocksdb::WriteBatch& changes, std::span<const std::string_view> put_keys,
                             std::optional<log_index> index = std::nullopt);
  /// `may_wait`: else the answer is Incomplete where writes are being slowed down.
  [[nodiscard]] rocksdb::Status commit(rocksdb::WriteBatch& changes,
                                       std::span<const std::string_view> put_keys,
                                       std::optional<log_index> index, bool may_wait) const;
  /// Hands what is held back to the database. \pre `holding_` is locked
  [[nodiscard]] rocksdb::Status release_held(bool may_wait) const;
  /// The same for a read, which cannot do without.
  void release_for_read() const;
  [[nodiscard]] status release_for_write();
  [[nodiscard]] std::shared_ptr<const store_view> pinned() const;
  [[nodiscard]] std::shared_ptr<const store_view> frozen() const;
  [[nodiscard]] status flush(bool wait);
  [[nodiscard]] status fail(const rocksdb::Status& why);

  std::shared_ptr<flush_ledger> ledger_ = std::make_shared<flush_ledger>();
  std::shared_ptr<shared_time_counts> flushes_ = std::make_shared<shared_time_counts>();
  std::shared_ptr<table_pacer> pacer_ = std::make_shared<table_pacer>();
  std::shared_ptr<empty_ranges> empty_ = std::make_shared<empty_ranges>();  ///< of the current generation
  std::shared_ptr<flush_costs> costs_;
  std::shared_ptr<rocks_database> database_;  ///< null only after `take_files` has failed
  std::atomic<char> generation_ = 1;          ///< read by whoever takes a view
  mutable std::shared_mutex
      reopening_;  ///< keeps other threads from `database_` while `take_files` replaces it
  std::atomic<bool> is_blank_ = true;  ///< never written; its views then do not keep the database open
  std::optional<tuning> own_sizes_;    ///< for `take_files`; nothing if the store exchanges no files
  damage_listener on_damage_;
  std::shared_ptr<row_cache> rows_;
  std::shared_ptr<memtable_locator> memtable_;
  std::atomic<std::uint64_t> written_stamp_ = 0;            ///< of the last write; see row_cache
  mutable std::atomic<std::uint64_t> committed_stamp_ = 0;  ///< of the last one that is not held back
  std::shared_ptr<const store_view> pinned_;                ///< guarded by `switching_`
  std::optional<log_index> newest_;
  std::unique_ptr<generation_writer> writer_;
  mutable std::mutex holding_;  ///< guards the next two: whoever takes a view releases them
  mutable held_rows held_;
  mutable std::optional<log_index> held_at_;  ///< where they bring the database; nothing: no write is held
  mutable std::mutex switching_;              ///< from one generation to the other
  std::shared_ptr<std::mutex> order_ = std::make_shared<std::mutex>();  ///< see rocks_other
  std::filesystem::path directory_;
  rocks_transfers transfers_;
  std::uint64_t reserve_ = 0;
  std::filesystem::path journal_;
  std::uint64_t flush_asked_ = 0;  ///< the sequence number that the last flush asked for goes up to
  bool compacts_after_write_ = false;
  status failed_;  ///< the first one: from then on nothing is written
  std::function<void(const failure&)> told_;
  std::function<void()> replaced_;
  // Last, because their threads use the database. Either may be null.
  std::unique_ptr<space_reclaimer> reclaimer_;
  std::unique_ptr<table_scrub> scrub_;
};

}  // namespace quorate
