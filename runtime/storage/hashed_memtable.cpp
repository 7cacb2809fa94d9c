// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/storage/hashed_memtable.hpp"

#include "actors/hash.hpp"
#include "actors/key_less.hpp"
#include "runtime/storage/memtable_keys.hpp"

#include <rocksdb/version.h>

#include <algorithm>
#include <array>
#include <new>
#include <random>
#include <span>

namespace quorate {

namespace {

using rocks_iterator = rocksdb::MemTableRep::Iterator;

/// The newest entry of the key whose tag is at most `tag`, or null. RocksDB orders a key's entries by
/// descending tag.
const memtable_entry* first_entry_from(const memtable_entry& oldest, std::uint64_t tag) {
  if (oldest.decode().tag > tag)
    return nullptr;
  const auto* entry = oldest.newest.load(std::memory_order_acquire);
  while (entry->decode().tag > tag)
    entry = entry->older;
  return entry;
}

tagged_key seek_target(const rocksdb::Slice& internal_key, const char* encoded) {
  return encoded != nullptr ? memtable_entry::decode(encoded)
                            : tagged_key::split(internal_key.ToStringView());
}

/// Iterates over all entries in RocksDB's order.
class ordered_iterator : public rocks_iterator {
public:
  explicit ordered_iterator(memtable_keys::sorted keys)
      : keys_(std::move(keys)), runs_{*keys_.bulk, *keys_.recent} {}

  [[nodiscard]] bool Valid() const override { return entry_ != nullptr; }
  [[nodiscard]] const char* key() const override { return entry_->encoded(); }

  void Next() override {
    entry_ = entry_->older;
    if (entry_ == nullptr)
      next_key();
    if (entry_ != nullptr && entry_->older != nullptr)
      entry_->older->prefetch_key();
  }
  void Prev() override {
    entry_ = entry_->newer.load(std::memory_order_acquire);
    if (entry_ == nullptr)
      previous_key();
  }
  void Seek(const rocksdb::Slice& internal_key, const char* encoded) override {
    const auto target = seek_target(internal_key, encoded);
    for (std::size_t r = 0; r < runs_.size(); ++r)
      passed_[r] = static_cast<std::size_t>(
          std::ranges::lower_bound(runs_[r], target.key, {}, &memtable_entry::key) - runs_[r].begin());
    enter_key();
    if (entry_ == nullptr || entry_->key() != target.key)
      return;
    entry_ = first_entry_from(*head(current_), target.tag);
    if (entry_ == nullptr)
      next_key();
  }
  void SeekForPrev(const rocksdb::Slice& internal_key, const char* encoded) override {
    const auto target = seek_target(internal_key, encoded);
    const auto is_beyond = [&] {
      const auto found = entry_->decode();
      return found.key != target.key ? found.key > target.key : found.tag < target.tag;
    };
    Seek(internal_key, encoded);
    if (entry_ == nullptr)
      previous_key();
    while (entry_ != nullptr && is_beyond())
      Prev();
  }
  void SeekToFirst() override {
    passed_ = {};
    enter_key();
  }
  void SeekToLast() override {
    passed_ = {runs_[0].size(), runs_[1].size()};
    previous_key();
  }

private:
  static constexpr std::size_t prefetch_distance = 8;
  static constexpr std::size_t cache_line_bytes = 64;
  static constexpr std::size_t prefetched_entry_bytes = 3 * cache_line_bytes;

  [[nodiscard]] const memtable_entry* head(std::size_t r) const {
    return passed_[r] < runs_[r].size() ? runs_[r][passed_[r]] : nullptr;
  }
  /// Moves to the newest entry of the least key that has not been passed.
  void enter_key() {
    current_ =
        head(0) == nullptr || (head(1) != nullptr && key_less{}(head(1)->key(), head(0)->key())) ? 1 : 0;
    const auto* oldest = head(current_);
    entry_ = oldest != nullptr ? oldest->newest.load(std::memory_order_acquire) : nullptr;
  }
  void next_key() {
    if (const auto ahead = ++passed_[current_] + prefetch_distance; ahead < runs_[current_].size()) {
      runs_[current_][ahead]->prefetch_key();
      // That oldest entry has arrived by now.
      const auto* newest =
          runs_[current_][ahead - prefetch_distance / 2]->newest.load(std::memory_order_relaxed);
      __builtin_prefetch(newest);
      for (std::size_t at = 0; at < prefetched_entry_bytes; at += cache_line_bytes)
        __builtin_prefetch(newest->encoded() + at);
    }
    enter_key();
  }
  /// Moves to the oldest entry of the greatest key that has been passed.
  void previous_key() {
    const auto tail = [&](std::size_t r) { return passed_[r] > 0 ? runs_[r][passed_[r] - 1] : nullptr; };
    current_ = tail(0) == nullptr || (tail(1) != nullptr && tail(1)->key() > tail(0)->key()) ? 1 : 0;
    entry_ = tail(current_);
    if (entry_ != nullptr)
      --passed_[current_];
  }

  memtable_keys::sorted keys_;
  std::array<std::span<const memtable_entry* const>, 2> runs_;
  std::array<std::size_t, 2> passed_{};  ///< keys of each run below the current one
  std::size_t current_ = 0;              ///< the run that has the current key
  const memtable_entry* entry_ = nullptr;
};

/// For callers that pass an arena, and later call only the destructor. The arena's interface is not public,
/// so this lives on the heap, and the next one that its thread destroys frees its memory.
class self_freeing_iterator final : public ordered_iterator {
public:
  using ordered_iterator::ordered_iterator;
  ~self_freeing_iterator() override {
    struct free_memory {
      void operator()(void* memory) const { ::operator delete(memory); }
    };
    static thread_local std::unique_ptr<void, free_memory> last_destroyed;
    last_destroyed.reset(this);
  }
};

/// Invariant: the table is at most three quarters full, and each slot is written once. A table that was
/// outgrown stays in the arena, since readers may still be in it.
class hashed_memtable final : public rocksdb::MemTableRep {
public:
  hashed_memtable(rocksdb::Allocator* allocator, std::shared_ptr<memtable_locator> locator)
      : MemTableRep(allocator), seed_(locator->seed), locator_(std::move(locator)) {
    table_ = make_table(slots_min);
    const std::lock_guard guard{locator_->mutex};
    locator_->newest = this;
  }
  ~hashed_memtable() override {
    const std::lock_guard guard{locator_->mutex};
    if (locator_->newest == this)
      locator_->newest = nullptr;
  }

  /// Prefetches the slots of all hashes, and then their entries.
  void prefetch(std::span<const std::uint64_t> hashes) const {
    const auto slots = *table_.load(std::memory_order_acquire);
    for (const auto hash : hashes)
      __builtin_prefetch(&slots[hash & (slots.size() - 1)]);
    for (const auto hash : hashes)
      if (const auto* oldest = probe(hash, [](const memtable_entry&) { return true; }).second)
        oldest->prefetch_key();
  }

  rocksdb::KeyHandle Allocate(std::size_t bytes, char** encoded) override {
    auto* entry = new (allocate_aligned(sizeof(memtable_entry) + bytes)) memtable_entry;
    *encoded = reinterpret_cast<char*>(entry + 1);
    return entry;
  }

  void Insert(rocksdb::KeyHandle handle) override {
    auto* entry = static_cast<memtable_entry*>(handle);
    const auto key = entry->key();
    const auto hash = hash_of(key);
    const auto [place, oldest] = probe(key, hash);
    if (oldest != nullptr) {
      entry->older = oldest->newest.load(std::memory_order_relaxed);
      oldest->newest.store(entry, std::memory_order_release);
      entry->older->newer.store(entry, std::memory_order_release);
      return;
    }
    entry->newest.store(entry, std::memory_order_relaxed);
    keys_.add(*entry);
    place->hash = hash;
    place->oldest.store(entry, std::memory_order_release);
    if (++key_count_ > table_.load(std::memory_order_relaxed)->size() / 4 * 3)
      grow();
  }

  [[nodiscard]] bool Contains(const char* encoded) const override {
    const auto target = memtable_entry::decode(encoded);
    const auto* entry = find(target);
    return entry != nullptr && entry->decode().tag == target.tag;
  }

  std::size_t ApproximateMemoryUsage() override { return 0; }  // beyond the arena

  Iterator* GetIterator(rocksdb::Arena* arena) override {
    if (arena != nullptr)
      return new self_freeing_iterator{keys_.in_order()};
    return new ordered_iterator{keys_.in_order()};
  }

  /// The inherited `Get` calls this without an arena, and does not delete the result. Overriding `Get` would
  /// need a header that RocksDB does not install.
  Iterator* GetDynamicPrefixIterator(rocksdb::Arena* arena) override {
    if (arena != nullptr)
      return GetIterator(arena);
    static thread_local key_iterator reused;
    reused.memtable = this;
    return &reused;
  }

private:
  struct slot {
    std::atomic<memtable_entry*> oldest = nullptr;
    std::uint64_t hash = 0;
  };
  using table = std::span<slot>;
  static constexpr std::size_t slots_min = 32;

  /// Iterates forward over the entries of the key that was sought.
  struct key_iterator final : Iterator {
    [[nodiscard]] bool Valid() const override { return entry != nullptr; }
    [[nodiscard]] const char* key() const override { return entry->encoded(); }
    void Next() override { entry = entry->older; }
    void Seek(const rocksdb::Slice& internal_key, const char* encoded) override {
      entry = memtable->find(seek_target(internal_key, encoded));
    }
    void Prev() override { entry = nullptr; }
    void SeekForPrev(const rocksdb::Slice&, const char*) override { entry = nullptr; }
    void SeekToFirst() override { entry = nullptr; }
    void SeekToLast() override { entry = nullptr; }

    const hashed_memtable* memtable = nullptr;
    const memtable_entry* entry = nullptr;
  };

  /// Leaves out the first byte, a store's generation, which the keys for `prefetch` do not have.
  [[nodiscard]] std::uint64_t hash_of(std::string_view key) const {
    return hash_bytes(seed_, key.substr(key.empty() ? 0 : 1));
  }

  [[nodiscard]] void* allocate_aligned(std::size_t bytes) {
    auto room = bytes + alignof(memtable_entry) - 1;
    char* memory = nullptr;
    void* start = MemTableRep::Allocate(room, &memory);
    return std::align(alignof(memtable_entry), bytes, start, room);
  }

  [[nodiscard]] const table* make_table(std::size_t size) {
    auto* slots = static_cast<slot*>(allocate_aligned(size * sizeof(slot)));
    std::uninitialized_default_construct_n(slots, size);
    return new (allocate_aligned(sizeof(table))) table{slots, size};
  }

  /// The key's slot with its oldest entry, or the free slot where it belongs with null.
  [[nodiscard]] std::pair<slot*, memtable_entry*> probe(std::string_view key, std::uint64_t hash) const {
    return probe(hash, [key](const memtable_entry& oldest) { return oldest.key() == key; });
  }
  template <class Matches>
  [[nodiscard]] std::pair<slot*, memtable_entry*> probe(std::uint64_t hash, Matches matches) const {
    const auto slots = *table_.load(std::memory_order_acquire);
    for (auto at = hash;; ++at) {
      auto& place = slots[at & (slots.size() - 1)];
      auto* oldest = place.oldest.load(std::memory_order_acquire);
      if (oldest == nullptr || (place.hash == hash && matches(*oldest)))
        return {&place, oldest};
    }
  }

  [[nodiscard]] const memtable_entry* find(const tagged_key& target) const {
    const auto* oldest = probe(target.key, hash_of(target.key)).second;
    return oldest != nullptr ? first_entry_from(*oldest, target.tag) : nullptr;
  }

  void grow() {
    const auto old = *table_.load(std::memory_order_relaxed);
    const auto* larger = make_table(2 * old.size());
    const auto mask = larger->size() - 1;
    for (const auto& from : old) {
      auto* oldest = from.oldest.load(std::memory_order_relaxed);
      if (oldest == nullptr)
        continue;
      auto at = from.hash & mask;
      while ((*larger)[at].oldest.load(std::memory_order_relaxed) != nullptr)
        at = (at + 1) & mask;
      (*larger)[at].hash = from.hash;
      (*larger)[at].oldest.store(oldest, std::memory_order_relaxed);
    }
    table_.store(larger, std::memory_order_release);
  }

  const std::uint64_t seed_;
  const std::shared_ptr<memtable_locator> locator_;
  std::atomic<const table*> table_ = nullptr;
  std::size_t key_count_ = 0;
  memtable_keys keys_;
};

class hashed_memtable_factory final : public rocksdb::MemTableRepFactory {
public:
  explicit hashed_memtable_factory(std::shared_ptr<memtable_locator> locator)
      : locator_(std::move(locator)) {}

  using MemTableRepFactory::CreateMemTableRep;
  rocksdb::MemTableRep* CreateMemTableRep(const rocksdb::MemTableRep::KeyComparator&,
                                          rocksdb::Allocator* allocator, const rocksdb::SliceTransform*,
                                          rocksdb::Logger*) override {
    return new hashed_memtable{allocator, locator_};  // RocksDB owns it
  }
  [[nodiscard]] const char* Name() const override { return "hashed_memtable"; }

private:
  std::shared_ptr<memtable_locator> locator_;
};

}  // namespace

void memtable_locator::prefetch(std::span<const std::string_view> keys) {
  const std::lock_guard guard{mutex};
  if (newest == nullptr)
    return;
  std::vector<std::uint64_t> hashes;
  hashes.reserve(keys.size());
  for (const auto key : keys)
    hashes.push_back(hash_bytes(seed, key));
  static_cast<const hashed_memtable*>(newest)->prefetch(hashes);
}

std::shared_ptr<rocksdb::MemTableRepFactory>
make_hashed_memtable_factory(std::shared_ptr<memtable_locator> locator) {
  // Before adding a release, check who frees the iterators of MemTableRep::Get, and run the tests with it.
  constexpr auto is_tested_release = ROCKSDB_MAJOR * 100 + ROCKSDB_MINOR == 708;
  if (!is_tested_release)
    return std::make_shared<rocksdb::SkipListFactory>();
  return std::make_shared<hashed_memtable_factory>(std::move(locator));
}

std::shared_ptr<rocksdb::MemTableRepFactory> make_hashed_memtable_factory() {
  return make_hashed_memtable_factory(std::make_shared<memtable_locator>());
}

}  // namespace quorate
