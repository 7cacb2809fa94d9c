// SPDX-License-Identifier: BSD-3-Clause
// The entries of a hashed memtable, and their order.
#pragma once

#include <atomic>
#include <cstdint>
#include <cstring>
#include <memory>
#include <mutex>
#include <string_view>
#include <vector>

namespace quorate {

/// A key with its tag, which is the sequence number and the type of a write.
struct tagged_key {
  std::string_view key;
  std::uint64_t tag = 0;

  /// Splits what RocksDB calls an internal key. \pre it has at least eight bytes
  [[nodiscard]] static tagged_key split(std::string_view internal) {
    tagged_key out{internal.substr(0, internal.size() - sizeof tag)};
    std::memcpy(&out.tag, internal.data() + out.key.size(), sizeof tag);
    return out;
  }
};

/// One write to a key. RocksDB's encoding of it follows this header in memory. The oldest entry of a key also
/// stands for the key itself.
struct memtable_entry {
  memtable_entry* older = nullptr;
  std::atomic<memtable_entry*> newer = nullptr;
  // In a key's oldest entry only:
  std::atomic<memtable_entry*> newest = nullptr;
  const memtable_entry* previous_key = nullptr;  ///< in the order of insertion

  [[nodiscard]] const char* encoded() const { return reinterpret_cast<const char*>(this + 1); }
  [[nodiscard]] tagged_key decode() const { return decode(encoded()); }
  [[nodiscard]] std::string_view key() const { return decode().key; }
  /// Prefetches this header and a key of the usual length. GCC would drop a call that only prefetches.
  [[gnu::always_inline]] void prefetch_key() const {
    __builtin_prefetch(this);
    __builtin_prefetch(encoded() + sizeof(memtable_entry));
  }

  /// `encoded` begins with the length of the internal key as a varint.
  [[nodiscard]] static tagged_key decode(const char* encoded) {
    std::size_t size = 0;
    for (unsigned shift = 0;; shift += 7) {
      const auto byte = static_cast<unsigned char>(*encoded++);
      size |= std::size_t{byte & 0x7fU} << shift;
      if (byte < 0x80)
        return tagged_key::split({encoded, size});
    }
  }
};

/// Sorts the keys of a memtable on demand. One thread adds keys, without a lock; any thread may read.
class memtable_keys {
public:
  using run = std::vector<const memtable_entry*>;
  /// Two immutable runs in ascending order, with no key in common. Frequent scans copy only the short one.
  struct sorted {
    std::shared_ptr<const run> bulk = std::make_shared<run>();
    std::shared_ptr<const run> recent = bulk;
  };

  /// \pre `oldest` is the first entry of its key
  void add(memtable_entry& oldest) {
    oldest.previous_key = last_added_.load(std::memory_order_relaxed);
    last_added_.store(&oldest, std::memory_order_release);
  }
  /// All keys added so far. Takes time in proportion to those added since the last call.
  [[nodiscard]] sorted in_order();

private:
  std::atomic<const memtable_entry*> last_added_ = nullptr;
  std::mutex mutex_;  ///< guards the next two
  const memtable_entry* last_sorted_ = nullptr;
  sorted sorted_;
};

}  // namespace quorate
