// SPDX-License-Identifier: BSD-3-Clause
// Puts a state together from another node's answers and from what this node has.
#pragma once

#include "sync/state_questions.hpp"

namespace quorate::sync {

/// A state that becomes that of another node's frozen view, in the order of the keys: where this node has pairs of its own, it
/// asks for hashes first, then for what differs. Another view continues at the key that was reached. After the last key, the
/// copy wraps around and compares the rows from earlier views, which are usually almost all right.
/// Invariant: once it is `whole`, it is exactly the state that the last view holds: each range was compared by its hash.
class state_copy {
public:
  /// `own`: this node's state, or null. Rows that `other` already has count as copied from an earlier view.
  state_copy(std::shared_ptr<other_state> other, std::shared_ptr<const store_view> own,
             std::shared_ptr<file_sink> files = {});

  /// Call before the first pass over a view, with the description of its files. If this node cannot use them, or if the
  /// description is empty, the copy consists of rows from then on.
  void choose_files(const std::string& description);
  /// Null if it copies rows.
  [[nodiscard]] const file_sink* files() const { return files_.get(); }

  /// From now on another view answers. If it has the `same_rows` as the last one, nothing is compared twice. Fails where the
  /// storage does.
  [[nodiscard]] status begin_pass(bool same_rows = false);
  /// The next question. \pre !whole() && !comparing()
  [[nodiscard]] const state_question& question() const { return asked_; }
  /// The next bytes of the answer; `digest` counts with the last. Fails with `corrupt` where the answer cannot be right, else
  /// where the storage does.
  [[nodiscard]] status take(std::string_view bytes, bool last, std::uint64_t digest);
  /// Like `take`, but reads none of this node's rows. If they are needed, the copy is `comparing` afterwards.
  [[nodiscard]] status receive(std::string_view bytes, bool last, std::uint64_t digest);
  [[nodiscard]] bool comparing() const { return stretch_ && stretch_->next_key; }
  /// Reads at least one of this node's rows, and stops after `bytes`. Fails where the storage does. \pre comparing()
  [[nodiscard]] status compare(std::size_t bytes);
  /// The size of the keys and values that are known to match the current view, and of the differences that have arrived.
  [[nodiscard]] std::uint64_t matched_bytes() const {
    const auto differs = stretch_ && asked_.what == state_question::kind::differences;
    return matched_bytes_ + (differs ? answer_.size() : 0);
  }
  [[nodiscard]] bool whole() const { return whole_; }
  /// Of the state. \pre whole()
  [[nodiscard]] std::uint64_t hash() const { return hash_; }
  [[nodiscard]] const std::shared_ptr<other_state>& state() const { return other_; }

private:
  struct base_row {
    std::string key;
    std::string value;  ///< empty if the row is in the other state already
    std::uint64_t hash = 0;
    std::size_t bytes = 0;
  };
  struct stretch {
    leaf_list list;
    std::vector<std::vector<base_row>> rows;  ///< this node's in each leaf; then those behind the last one
    std::vector<leaf_prints> asked;
    std::optional<std::string> next_key;  ///< of this node's rows, until all have been read
    std::size_t place = 0;                ///< the leaf of the last row that was read
    std::size_t held_bytes = 0;
    std::size_t held_rows = 0;
    std::size_t whole_below = 0;  ///< all of this node's pairs in these leaves are in `rows`
  };

  void ask();
  [[nodiscard]] status take_rows(bool last, std::uint64_t digest);
  [[nodiscard]] status begin_stretch(leaf_list list);
  /// Returns false if the stretch takes no more rows.
  [[nodiscard]] bool add_base_row(std::string_view key, std::string_view value);
  [[nodiscard]] status ask_for_differences();
  [[nodiscard]] status take_differences(std::vector<leaf_difference> found);
  [[nodiscard]] status end_stretch(std::vector<leaf_difference> found);
  /// Ends the copy, wraps around, or prepares the next question.
  [[nodiscard]] status advance(bool at_last_key);
  /// Returns to the first key, and compares with the other state's rows from then on.
  [[nodiscard]] status rewind();

  std::shared_ptr<other_state> other_;
  std::shared_ptr<file_sink> files_;
  std::string files_description_;
  std::shared_ptr<const store_view> base_;  ///< what the view is compared with from `at_` on; may be null
  bool base_is_written_ = false;            ///< it is a view of `other_`, and not this node's state
  std::string began_;                       ///< the key at which the current view took over
  bool wrapped_ = false;                    ///< everything from `began_` on matches the current view
  std::string at_;                          ///< the next key
  state_question asked_;
  std::string answer_;
  std::uint64_t sum_ = 0;  ///< of the rows in this answer
  std::optional<stretch> stretch_;
  std::uint64_t hash_ = 0;
  std::uint64_t matched_bytes_ = 0;
  bool whole_ = false;
};

}  // namespace quorate::sync
