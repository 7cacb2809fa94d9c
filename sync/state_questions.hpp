// SPDX-License-Identifier: BSD-3-Clause
// Questions about a frozen state, and their answers: how a node gets from another one what differs, and no more.
//
// A state is cut into leaves of a few pairs each, in the order of their keys, and has a hash: the sum of the hashes of its
// pairs. So the hash of any range is the sum over its leaves: a hash tree whose inner nodes need not be kept, and which is the
// same however the ranges are cut.
//   rows         all pairs from a key on, to the end
//   leaves       the last key and the hash of each leaf of a stretch of keys
//   differences  of some of these leaves: which of the asker's pairs are right, and those that it has not
//   files        the store's files instead of its pairs (actors/state_files.hpp)
#pragma once

#include "actors/hash.hpp"
#include "actors/role_limits.hpp"
#include "actors/state_files.hpp"
#include "actors/store.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

namespace quorate::sync {

/// A pair's share of its state's hash.
[[nodiscard]] inline std::uint64_t hash_of_row(std::string_view key, std::string_view value) {
  return hash_bytes(hash_bytes(0x5175, key), value);
}

/// Of an answer that is no list of pairs.
[[nodiscard]] inline std::uint64_t digest_of(std::string_view answer) {
  return hash_bytes(0x5175, answer);
}

/// The least key after this one.
[[nodiscard]] inline std::string key_after(std::string_view key) {
  return std::string{key} + '\0';
}

/// How a state is cut.
struct leaf_sizes {
  std::size_t rows = 16;          ///< in a leaf
  std::size_t leaves = 1'024;     ///< in one answer
  std::size_t bytes = 16u << 20;  ///< of the pairs in one answer, but for the last leaf
  static leaf_sizes of(const role_limits& memory);
};

struct state_question {
  enum class kind : std::uint8_t { rows, leaves, differences, files } what = kind::rows;
  std::string from;    ///< the first key that matters
  std::string prints;  ///< encoded `leaf_prints`, for differences; or the files that the asker has
};

/// A leaf as its owner has it: all pairs behind the leaf before it, up to this key.
struct leaf {
  std::string last;
  std::uint64_t hash = 0;
};

/// The hashes of what the asker has in leaf number `place` of the stretch.
struct leaf_prints {
  std::uint16_t place = 0;
  std::vector<std::uint64_t> rows;
};

struct state_row {
  std::string key;
  std::string value;
};

/// What is wrong, and right, with the asker's leaf.
struct leaf_difference {
  std::uint16_t place = 0;
  std::vector<bool> right;  ///< of its prints
  std::vector<state_row> rows;
};

/// The answer to `leaves`.
struct leaf_list {
  bool to_the_end = false;  ///< the last leaf is the state's last
  std::vector<leaf> leaves;
};

void put_row(std::string& out, std::string_view key, std::string_view value);
/// The next pair, taken off the front of `bytes`; nothing where it is not whole yet.
[[nodiscard]] std::optional<state_row> take_row(std::string_view& bytes);

[[nodiscard]] std::string encode(const leaf_list& list);
[[nodiscard]] std::optional<leaf_list> decode_leaves(std::string_view bytes);
[[nodiscard]] std::string encode(const std::vector<leaf_prints>& prints);
[[nodiscard]] std::optional<std::vector<leaf_prints>> decode_prints(std::string_view bytes);
[[nodiscard]] std::string encode(const std::vector<leaf_difference>& list);
[[nodiscard]] std::optional<std::vector<leaf_difference>> decode_differences(std::string_view bytes);

/// Answers questions about one frozen state, in parts of any size. The state is read in slices, so that a slow disk does not
/// keep the caller from other work.
class state_answers {
public:
  state_answers(std::shared_ptr<const store_view> view, const leaf_sizes& sizes,
                std::shared_ptr<file_source> files = {})
      : view_(std::move(view)), sizes_(sizes), files_(std::move(files)) {}

  /// See file_source::description; empty if there are no files.
  [[nodiscard]] std::string files() const { return files_ ? files_->description() : std::string{}; }

  /// Begins another answer, without reading. \returns false where the question cannot be read
  [[nodiscard]] bool ask(state_question question);
  struct part {
    std::string bytes;
    bool last = false;
    std::uint64_t digest = 0;  ///< with the last: the sum over all pairs of `rows`, else digest_of the answer
  };
  /// Whether enough has been read for a full part of this size, or for the last one.
  [[nodiscard]] bool has_part(std::size_t bytes_max) const {
    return whole_ || ready_.size() - taken_ > bytes_max;
  }
  /// Reads at least one row, and stops after `bytes`. \returns whether there may be more to read
  bool read(std::size_t bytes);
  /// Ends a list of leaves with the current one. Other answers do not change.
  void shorten() { scan_.shortened = true; }
  /// Takes up to `bytes_max` bytes of what has been read, possibly none. \pre the last part has not been taken
  [[nodiscard]] part take(std::size_t bytes_max);
  /// Reads as much as the next part needs, and takes it.
  [[nodiscard]] part next(std::size_t bytes_max);

private:
  /// What the scan for a list of leaves or differences has found so far.
  struct scan_state {
    std::size_t rows = 0;
    std::size_t bytes = 0;
    leaf_list list = {true, {}};
    bool shortened = false;
    std::vector<leaf_prints> asked = {};
    std::size_t wanted = 0;  ///< the first of `asked` that is not finished
    std::unordered_map<std::uint64_t, std::size_t> prints = {};  ///< of that leaf, with their positions
    std::vector<leaf_difference> differences = {};
  };

  /// Each returns false if the answer ends before this row.
  [[nodiscard]] bool add_row(std::string_view key, std::string_view value);
  [[nodiscard]] bool add_to_leaves(std::string_view key, std::string_view value);
  [[nodiscard]] bool add_to_differences(std::string_view key, std::string_view value);

  std::shared_ptr<const store_view> view_;
  leaf_sizes sizes_;
  std::shared_ptr<file_source> files_;
  state_question asked_;  ///< `from` is the next key to read
  scan_state scan_;
  std::string ready_;      ///< of the answer, and not taken yet
  std::size_t taken_ = 0;  ///< of `ready_`
  bool whole_ = false;     ///< nothing comes behind `ready_`
  std::uint64_t digest_ = 0;
};

/// Adds up a state's hash, some pairs at a time.
class state_hash {
public:
  explicit state_hash(std::shared_ptr<const store_view> view) : view_(std::move(view)) {}
  /// Goes on for about so many bytes. \returns whether that was all
  bool go_on(std::size_t bytes);
  [[nodiscard]] std::uint64_t value() const { return sum_; }
  /// Bytes so far.
  [[nodiscard]] std::size_t seen() const { return seen_; }

private:
  std::shared_ptr<const store_view> view_;
  std::string from_;
  std::size_t seen_ = 0;
  std::uint64_t sum_ = 0;
};

}  // namespace quorate::sync
