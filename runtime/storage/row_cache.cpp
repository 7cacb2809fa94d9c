// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/storage/row_cache.hpp"

#include "actors/ensure.hpp"
#include "actors/hash.hpp"

#include <bit>

namespace quorate {

namespace {

constexpr std::size_t absent_per_stripe_max = 128;
constexpr std::size_t absent_key_bytes_max = 256;
constexpr std::size_t keys_per_lock_max = 128;
constexpr std::size_t slots_per_eviction = 16;
/// After this many positions with only used rows, the next ones are evicted all the same.
constexpr int second_chances_max = 8;
constexpr std::size_t slots_swept_per_row = 4;

class row_cached_view final : public store_view {
public:
  row_cached_view(std::shared_ptr<const store_view> rows, std::shared_ptr<row_cache> cache, write_stamp stamp)
      : rows_(std::move(rows)), cache_(std::move(cache)), stamp_(stamp) {}

  [[nodiscard]] std::optional<std::string> get(std::string_view key) const override {
    return cache_->get(key, stamp_, [&] { return rows_->get(key); });
  }
  /// Lists and watches read their values this way, and would displace the rows that are in use.
  [[nodiscard]] std::vector<std::optional<std::string>>
  get_many(std::span<const std::string> keys) const override {
    return keys.size() == 1 ? store_view::get_many(keys) : rows_->get_many(keys);
  }
  void scan(std::string_view from, std::string_view to,
            const std::function<bool(std::string_view, std::string_view)>& pair) const override {
    rows_->scan(from, to, pair);
  }
  [[nodiscard]] std::optional<std::pair<std::string, std::string>>
  last(std::string_view from, std::string_view upto) const override {
    return rows_->last(from, upto);
  }

private:
  std::shared_ptr<const store_view> rows_;
  std::shared_ptr<row_cache> cache_;
  write_stamp stamp_;
};

}  // namespace

void row_cache_budget::evict_excess() {
  if (bytes_ <= bytes_max_)
    return;
  const std::lock_guard lock{mutex_};
  auto second_chances = 0;
  for (auto bytes = bytes_.load(); bytes > bytes_max_; bytes = bytes_) {
    // A cache is chosen in proportion to its size, so that all rows are examined equally often.
    auto position = random_() % bytes;
    for (auto* cache : caches_) {
      const auto own = cache->bytes_.load();
      if (position < own) {
        second_chances =
            cache->evict(random_(), second_chances >= second_chances_max) ? 0 : second_chances + 1;
        break;
      }
      position -= own;
    }
  }
}

/// Locks stripes in ascending order, and accounts for the change of their size.
class row_cache::change_lock {
public:
  change_lock(row_cache& cache, stripe_set parts) : cache_(cache), parts_(parts) {
    for (auto rest = parts_; rest != 0; rest &= rest - 1) {
      first_of(rest).mutex.lock();
      before_ += first_of(rest).rows.bytes();
    }
  }
  change_lock(row_cache& cache, const stripe& part) : change_lock(cache, cache.set_of(part)) {}
  ~change_lock() {
    std::size_t after = 0;
    for (auto rest = parts_; rest != 0; rest &= rest - 1)
      after += first_of(rest).rows.bytes();
    // A negative difference wraps around, and so does the sum.
    if (after != before_) {
      cache_.bytes_ += after - before_;
      cache_.budget_->bytes_ += after - before_;
    }
    for (auto rest = parts_; rest != 0; rest &= rest - 1)
      first_of(rest).mutex.unlock();
  }
  change_lock(const change_lock&) = delete;
  change_lock& operator=(const change_lock&) = delete;

private:
  [[nodiscard]] stripe& first_of(stripe_set parts) const {
    return cache_.stripes_[static_cast<std::size_t>(std::countr_zero(parts))];
  }

  row_cache& cache_;
  stripe_set parts_;
  std::size_t before_ = 0;
};

row_cache::row_cache(std::shared_ptr<row_cache_budget> budget)
    : budget_(std::move(budget)),
      seed_(std::uint64_t{std::random_device{}()} << 32 | std::random_device{}()) {
  const std::lock_guard lock{budget_->mutex_};
  budget_->caches_.push_back(this);
}

row_cache::~row_cache() {
  const std::lock_guard lock{budget_->mutex_};
  std::erase(budget_->caches_, this);
  budget_->bytes_ -= bytes_;
}

std::uint64_t row_cache::hash_of(std::string_view key) const {
  return hash_bytes(hash_bytes(seed_, key), {});
}

row_cache::place row_cache::place_of(std::uint64_t hash) {
  auto& part = stripes_[(hash >> 32) % stripe_count];
  return {part, part.written[(hash >> 48) % stamps_per_stripe], static_cast<std::uint32_t>(hash)};
}

template <class KeyAt, class Visit>
void row_cache::visit_locked(std::size_t count, KeyAt key_at, Visit visit) {
  std::array<std::uint64_t, keys_per_lock_max> buffer;
  for (std::size_t first = 0; first < count; first += buffer.size()) {
    const auto hashes = std::span{buffer}.first(std::min(buffer.size(), count - first));
    stripe_set parts = 0;
    for (std::size_t i = 0; i < hashes.size(); ++i) {
      hashes[i] = hash_of(key_at(first + i));
      const auto& part = place_of(hashes[i]).part;
      __builtin_prefetch(&part, 1);
      __builtin_prefetch(&part.absent, 1);
      parts |= set_of(part);
    }
    // Locking between two keys would wait for the first one's memory.
    const change_lock lock{*this, parts};
    for (const auto hash : hashes)
      place_of(hash).part.rows.prefetch_slot(place_of(hash).hash);
    for (const auto hash : hashes)
      place_of(hash).part.rows.prefetch_row(place_of(hash).hash);
    for (std::size_t i = 0; i < hashes.size(); ++i)
      visit(first + i, place_of(hashes[i]));
  }
}

std::vector<std::size_t> row_cache::find_many(std::span<const std::string> keys, write_stamp reader,
                                              std::span<std::optional<std::string>> values) {
  ENSURE(keys.size() == values.size(), "the row cache needs room for one value per key");
  std::vector<std::size_t> missed;
  missed.reserve(keys.size());
  const auto key_at = [&](std::size_t i) { return std::string_view{keys[i]}; };
  visit_locked(keys.size(), key_at, [&](std::size_t i, const place& at) {
    if (!find_at(at, keys[i], reader, values[i]))
      missed.push_back(i);
  });
  return missed;
}

bool row_cache::find(std::string_view key, write_stamp reader, std::optional<std::string>& value) {
  const auto at = place_of(hash_of(key));
  const std::lock_guard lock{at.part.mutex};
  return find_at(at, key, reader, value);
}

bool row_cache::find_at(const place& at, std::string_view key, write_stamp reader,
                        std::optional<std::string>& value) const {
  auto* row = at.part.rows.find(key, at.hash);
  if (row == nullptr || row->since() > reader || erased_.covers(key, row->since()))
    return false;
  row->used = true;
  if (row->exists)
    value.emplace(row->value());
  else
    value.reset();
  return true;
}

void row_cache::offer(std::string_view key, write_stamp reader, const std::optional<std::string>& value) {
  {
    const auto at = place_of(hash_of(key));
    const change_lock lock{*this, at.part};
    offer_at(at, key, reader, value);
  }
  budget_->evict_excess();
}

void row_cache::offer_many(std::span<const std::string> keys, std::span<const std::size_t> positions,
                           write_stamp reader, std::span<const std::optional<std::string>> values) {
  const auto key_at = [&](std::size_t i) { return std::string_view{keys[positions[i]]}; };
  visit_locked(positions.size(), key_at, [&](std::size_t i, const place& at) {
    offer_at(at, key_at(i), reader, values[positions[i]]);
  });
  budget_->evict_excess();
}

void row_cache::offer_at(const place& at, std::string_view key, write_stamp reader,
                         const std::optional<std::string>& value) {
  if (value ? key.size() + value->size() > row_table::row_bytes_max : key.size() > absent_key_bytes_max)
    return;
  if (at.written > reader || erased_.covers(key, reader))
    return;
  if (!value)
    make_room_for_absent(at);
  at.part.rows.put(at.part.rows.find(key, at.hash), key, at.hash, value ? &*value : nullptr, reader);
}

void row_cache::make_room_for_absent(const place& at) {
  auto& part = at.part;
  part.absent.push_back(at.hash);
  if (part.absent.size() <= absent_per_stripe_max)
    return;
  const auto oldest = part.absent.front();
  part.absent.erase(part.absent.begin());
  if (auto* row = part.rows.find_if(oldest, [](const row_table::row& one) { return !one.exists; }))
    part.rows.erase(*row);
}

write_stamp row_cache::write(const store_batch& changes) {
  using kind = store_batch::op::kind;
  ++stamp_;
  const auto key_at = [&](std::size_t i) { return std::string_view{changes.ops()[i].key}; };
  visit_locked(changes.ops().size(), key_at, [&](std::size_t i, const place& at) {
    const auto& op = changes.ops()[i];
    if (op.what == kind::erase_range) {
      // With a new stamp, it also covers the earlier puts of this write.
      if (op.key < op.value)
        erased_.erase(op.key, op.value, ++stamp_);
      unswept_stripes_ = stripe_count + 1;
      return;
    }
    at.written = stamp_;
    auto* row = at.part.rows.find(op.key, at.hash);
    if (row != nullptr && !row->exists)
      if (const auto listed = std::ranges::find(at.part.absent, at.hash); listed != at.part.absent.end())
        at.part.absent.erase(listed);
    if (row != nullptr && op.what == kind::put && op.key.size() + op.value.size() <= row_table::row_bytes_max)
      at.part.rows.put(row, op.key, at.hash, &op.value, stamp_);
    else if (row != nullptr)
      at.part.rows.erase(*row);
  });
  sweep(slots_swept_per_row * changes.ops().size());
  budget_->evict_excess();
  return stamp_;
}

write_stamp row_cache::replace_all() {
  erased_.erase_all(++stamp_);
  unswept_stripes_ = stripe_count + 1;
  return stamp_;
}

void row_cache::sweep(std::size_t slots) {
  if (unswept_stripes_ == 0)
    return;
  auto& part = stripes_[sweep_stripe_ % stripe_count];
  const change_lock lock{*this, part};
  const auto slots_before = part.rows.slots();
  part.rows.erase_if(sweep_slot_, slots,
                     [this](const row_table::row& row) { return erased_.covers(row.key(), row.since()); });
  // A table that has shrunk has moved its rows.
  sweep_slot_ = part.rows.slots() == slots_before ? sweep_slot_ + slots : 0;
  if (sweep_slot_ < part.rows.slots())
    return;
  sweep_slot_ = 0;
  ++sweep_stripe_;
  --unswept_stripes_;
}

bool row_cache::evict(std::uint64_t random, bool forced) {
  auto& part = stripes_[random % stripe_count];
  const change_lock lock{*this, part};
  return part.rows.erase_if(random / stripe_count, slots_per_eviction, [forced](row_table::row& row) {
    const bool was_used = row.used;
    row.used = false;
    return forced || !was_used;
  }) > 0;
}

std::shared_ptr<const store_view> with_row_cache(std::shared_ptr<const store_view> rows,
                                                 std::shared_ptr<row_cache> cache, write_stamp stamp) {
  return std::make_shared<row_cached_view>(std::move(rows), std::move(cache), stamp);
}

}  // namespace quorate
