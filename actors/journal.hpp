// SPDX-License-Identifier: BSD-3-Clause
// Durable saves of a node's roles: interface and key spaces.
#pragma once

#include "actors/address.hpp"
#include "actors/errors.hpp"
#include "actors/outbox.hpp"

#include <functional>
#include <map>
#include <memory>
#include <unordered_map>

namespace quorate {

/// What the keys of a role's own space begin with; fixed length, so that no space's keys begin with another's. Roles that
/// outlive epochs (replica, founding) use epoch 0.
[[nodiscard]] std::string key_prefix_of(const role_address& role);
inline constexpr std::size_t key_prefix_bytes = 1 + 4 + 8;

/// One change in a journal. Keys are full keys: space prefix, then the role's key.
struct journal_op {
  std::string key;
  std::string value;
  std::optional<batch_ref> batch;
  bool erase = false;  ///< drop every key in [key, value): `value` is the end of the range
};

/// The group in whose key space a full key lies; 0 if the key is shorter than a prefix.
[[nodiscard]] group_id group_of_key(std::string_view key);
/// The changes that erase the rows of all roles of a shard. \pre group is not 0
[[nodiscard]] std::vector<journal_op> erasure_of_group(group_id group);

/// Identifies a batch's bytes in a journal. A batch ID alone does not, because each group numbers its own batches.
struct group_batch_id {
  group_id group;
  batch_id batch;
  friend constexpr auto operator<=>(const group_batch_id&, const group_batch_id&) = default;

  struct hash {
    std::size_t operator()(const group_batch_id& x) const noexcept {
      return std::hash<batch_id>{}(x.batch) ^ (x.group.value * 0x9e3779b97f4a7c15ULL);
    }
  };
};

/// What a role had saved when it starts: its own key space, keys without the prefix, in order.
class journal_view {
public:
  virtual ~journal_view() = default;
  /// Every saved row with a key in [from, to), in order; an empty `to` means up to the end. Stops when `row`
  /// returns false.
  virtual void scan(std::string_view from, std::string_view to,
                    const std::function<bool(journal_row&&)>& row) const = 0;
  [[nodiscard]] std::optional<std::string> get(std::string_view key) const;
};

/// One per node. `commit` is called from one thread only (the journal's writer); `scan` from any, also at the
/// same time.
class journal {
public:
  virtual ~journal() = default;

  /// Applies all of `ops`, in order, atomically. With `sync` they and everything before them are durable on
  /// return. A failure means that the node must stop: what is in memory could not be saved.
  [[nodiscard]] virtual status commit(std::vector<journal_op> ops, bool sync) = 0;

  /// Every row of full keys in [from, to), in order, with its batch loaded, until `row` returns false; an
  /// empty `to` means to the end. What is committed meanwhile is not seen.
  virtual status scan(std::string_view from, std::string_view to,
                      const std::function<bool(journal_row&&)>& row) const = 0;

  /// What a role of this space finds when it starts. A read that fails stops the process. \pre outlived by
  /// this.
  [[nodiscard]] std::unique_ptr<journal_view> view(const role_address& space) const;
};

/// Keeps count of which keys refer to which batch, so that a batch's bytes are stored once per group and dropped with
/// the last key that refers to it. Part of every journal; lives in memory and is rebuilt from a scan at the
/// start. Not thread-safe: used by the writer.
class batch_references {
public:
  /// What a journal has to do beside writing the key itself. One per call: of two calls, the later one's
  /// changes come after the earlier one's.
  struct changes {
    std::vector<batch_ref> store;
    std::vector<batch_id> drop;
  };

  /// `key` now refers to `batch` (or to none). Appends to `out`.
  void put(const std::string& key, const std::optional<batch_ref>& batch, changes& out);
  /// All keys in [from, to) are gone.
  void erase(const std::string& from, const std::string& to, changes& out);
  /// At the start: `key` was found to refer to `id`.
  void found(const std::string& key, const batch_id& id);
  [[nodiscard]] bool holds(const batch_id& id) const { return holds(group_id{0}, id); }
  [[nodiscard]] bool holds(group_id group, const batch_id& id) const { return counts_.contains({group, id}); }
  [[nodiscard]] std::size_t size() const { return counts_.size(); }

private:
  void release(const group_batch_id& id, changes& out);

  std::map<std::string, group_batch_id, std::less<>> keys_;
  std::unordered_map<group_batch_id, std::uint32_t, group_batch_id::hash> counts_;
};

}  // namespace quorate
