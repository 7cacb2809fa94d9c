// SPDX-License-Identifier: BSD-3-Clause
// The ordered store that a state machine keeps its state in.
#pragma once

#include "actors/errors.hpp"
#include "actors/ids.hpp"

#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

namespace quorate {

/// A frozen, ordered map of bytes. Safe to read from any thread, also while the store goes on.
class store_view {
public:
  virtual ~store_view() = default;
  [[nodiscard]] virtual std::optional<std::string> get(std::string_view key) const = 0;
  /// The values of many keys, in their order: for some stores one question.
  [[nodiscard]] virtual std::vector<std::optional<std::string>>
  get_many(std::span<const std::string> keys) const {
    std::vector<std::optional<std::string>> values;
    values.reserve(keys.size());
    for (const auto& key : keys)
      values.push_back(get(key));
    return values;
  }
  /// Every pair with a key in [from, to), in order, until `pair` returns false; an empty `to` means to the
  /// end.
  virtual void scan(std::string_view from, std::string_view to,
                    const std::function<bool(std::string_view key, std::string_view value)>& pair) const = 0;
  /// The last pair with a key in [from, upto], upto included.
  [[nodiscard]] virtual std::optional<std::pair<std::string, std::string>>
  last(std::string_view from, std::string_view upto) const = 0;
};

/// Changes that happen together or not at all.
class store_batch {
public:
  struct op {
    enum class kind : std::uint8_t { put, erase, erase_range } what;
    std::string key;
    std::string value;  ///< for erase_range: the end, exclusive
  };

  void put(std::string key, std::string value) {
    ops_.push_back({op::kind::put, std::move(key), std::move(value)});
  }
  void erase(std::string key) { ops_.push_back({op::kind::erase, std::move(key), {}}); }
  void erase_range(std::string from, std::string to) {
    ops_.push_back({op::kind::erase_range, std::move(from), std::move(to)});
  }
  void append(store_batch more) {
    for (auto& one : more.ops_)
      ops_.push_back(std::move(one));
  }
  [[nodiscard]] const std::vector<op>& ops() const { return ops_; }
  [[nodiscard]] bool empty() const { return ops_.empty(); }
  void clear() { ops_.clear(); }
  void reserve(std::size_t ops) { ops_.reserve(ops); }

private:
  std::vector<op> ops_;
};

/// A state that changes.
class changing_state : public store_view {
public:
  /// Applies the changes atomically. `index` is the log index that they bring the state to.
  [[nodiscard]] virtual status write(const store_batch& changes, log_index index) = 0;
  /// A view of this moment, O(1).
  [[nodiscard]] virtual std::shared_ptr<const store_view> view() const = 0;
};

/// A whole state that is put together beside the one that counts, to take its place (`store::take_other`). One thread at a
/// time uses it, any one; nothing of it survives a crash.
class other_state : public changing_state {
public:
  /// The quick way to write much: puts and erasures of single keys, which ascend, over several calls, too; a key that does
  /// not begins another run of them. Seen by reads and views after `settle`.
  [[nodiscard]] virtual status fill(const store_batch& changes) = 0;
  [[nodiscard]] virtual status settle() = 0;
};

/// What a flush would cost or gain at present.
enum class flush_advice : std::uint8_t {
  wanted,   ///< it frees memory or disk space that the store needs
  cheap,    ///< it writes only the changes
  costly,   ///< it brings a compaction nearer, however little it writes
  backlog,  ///< compaction is behind, and more files would slow writes down
};

/// The state of one replica. Writes are visible at once and durable after a flush; a crash takes the store
/// back to a flushed point, never between two writes. Used by one replica; views may be read elsewhere.
/// The store knows which log index it stands at and which one is flushed.
class store : public changing_state {
public:
  /// Starts to make everything written so far durable, without waiting for it.
  virtual void start_flush() = 0;
  /// The index up to which everything is durable, nothing where nothing is.
  [[nodiscard]] virtual std::optional<log_index> flushed() const = 0;

  using begun = std::variant<std::shared_ptr<other_state>, failure>;
  /// Another state, empty, which is written while this one goes on. One that was begun before is void, and must not be
  /// used any more.
  [[nodiscard]] virtual begun begin_other() = 0;
  /// The other state, which stands at `index`, is this store's from now on: atomic, and durable when it returns.
  /// \pre it was begun, and nobody writes it any more
  [[nodiscard]] virtual status take_other(log_index index) = 0;
  /// Keeps the state of this moment under a name, for people to look at. From any thread. Fails with io_failed where there
  /// is one of that name.
  [[nodiscard]] virtual status keep_copy(const std::string& name) = 0;
  /// For deciding on a flush that could wait. Does not block.
  [[nodiscard]] virtual flush_advice advise_flush() const { return flush_advice::cheap; }
};

}  // namespace quorate
