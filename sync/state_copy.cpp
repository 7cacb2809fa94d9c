// SPDX-License-Identifier: BSD-3-Clause
#include "sync/state_copy.hpp"

#include "actors/ensure.hpp"

#include <algorithm>
#include <map>
#include <utility>

namespace quorate::sync {

namespace {

// Where this node has far more in a range than the other one, comparing does not pay.
constexpr std::size_t offered_bytes_max = 64u << 20;
constexpr std::size_t offered_rows_max = 64u << 10;

failure wrong(std::string_view what) {
  return {errc::corrupt, std::string{what}};
}

}  // namespace

state_copy::state_copy(std::shared_ptr<other_state> other, std::shared_ptr<const store_view> own,
                       std::shared_ptr<file_sink> files)
    : other_(std::move(other)), files_(std::move(files)), base_(std::move(own)) {
  if (const auto last = other_->last({}, "\xff"))
    at_ = key_after(last->first);
  other_->scan(std::string{at_}, {}, [this](std::string_view key, std::string_view) {
    at_ = key_after(key);
    return true;
  });
}

void state_copy::choose_files(const std::string& description) {
  files_description_ = description;
  // Staged rows are not given up for files.
  if (files_ && (description.empty() || !at_.empty() || !files_->accepts(description))) {
    std::exchange(files_, nullptr)->discard();
    matched_bytes_ = 0;
  }
}

status state_copy::begin_pass(bool same_rows) {
  if (files_) {
    asked_ = {state_question::kind::files, {}, files_->begin(files_description_)};
    return std::nullopt;
  }
  stretch_.reset();
  if (std::exchange(whole_, false)) {
    same_rows = false;
    if (auto failed = rewind())
      return failed;
  }
  if (!same_rows) {
    began_ = at_;
    wrapped_ = false;
    hash_ = 0;
    matched_bytes_ = 0;
  }
  ask();
  return std::nullopt;
}

status state_copy::rewind() {
  if (auto failed = other_->settle())
    return failed;
  base_ = other_->view();
  base_is_written_ = true;
  at_.clear();
  return std::nullopt;
}

status state_copy::advance(bool at_last_key) {
  whole_ = wrapped_ ? at_last_key || at_ >= began_ : at_last_key && began_.empty();
  if (whole_)
    return std::nullopt;
  if (at_last_key) {
    wrapped_ = true;
    if (auto failed = rewind())
      return failed;
  }
  ask();
  return std::nullopt;
}

void state_copy::ask() {
  answer_.clear();
  sum_ = 0;
  auto has_some = false;
  if (base_)
    base_->scan(at_, {}, [&](auto, auto) {
      has_some = true;
      return false;
    });
  asked_ = {has_some ? state_question::kind::leaves : state_question::kind::rows, at_, {}};
}

status state_copy::take(std::string_view bytes, bool last, std::uint64_t digest) {
  const auto failed = receive(bytes, last, digest);
  return failed || !comparing() ? failed : compare(SIZE_MAX);
}

status state_copy::receive(std::string_view bytes, bool last, std::uint64_t digest) {
  if (files_) {
    auto failed = files_->write(bytes);
    if (!failed && last)
      failed = files_->finish();
    matched_bytes_ = files_->held_bytes();
    whole_ = last && !failed;
    return failed;
  }
  answer_ += bytes;
  if (asked_.what == state_question::kind::rows)
    return take_rows(last, digest);
  if (!last)
    return std::nullopt;
  if (digest_of(answer_) != digest)
    return wrong("the received data does not match the sender's digest");
  if (asked_.what == state_question::kind::leaves) {
    auto list = decode_leaves(answer_);
    return list ? begin_stretch(std::move(*list)) : wrong("a list of hashes cannot be read");
  }
  auto found = decode_differences(answer_);
  return found ? take_differences(std::move(*found)) : wrong("a list of differences cannot be read");
}

status state_copy::take_rows(bool last, std::uint64_t digest) {
  store_batch changes;
  std::string_view rest{answer_};
  while (auto row = take_row(rest)) {
    if (row->key < at_)
      return wrong("its keys are out of order");
    const auto hash = hash_of_row(row->key, row->value);
    sum_ += hash;
    hash_ += hash;
    matched_bytes_ += row->key.size() + row->value.size();
    at_ = row->key;
    at_.push_back('\0');
    changes.put(std::move(row->key), std::move(row->value));
  }
  answer_.erase(0, answer_.size() - rest.size());
  if (auto failed = other_->fill(changes))
    return failed;
  if (!last)
    return std::nullopt;
  if (!answer_.empty() || sum_ != digest)
    return wrong("the received data does not match the sender's digest");
  return advance(true);
}

status state_copy::begin_stretch(leaf_list list) {
  if (!list.leaves.empty() && list.leaves.front().last < at_)
    return wrong("it contains hashes of a range that was not requested");
  stretch s;
  s.list = std::move(list);
  s.rows.resize(s.list.leaves.size() + 1);
  s.whole_below = s.list.leaves.size();
  s.next_key = at_;
  stretch_ = std::move(s);
  return std::nullopt;
}

status state_copy::compare(std::size_t bytes) {
  ENSURE(comparing() && base_, "a state copy compares rows without a list of hashes");
  const auto from = *std::exchange(stretch_->next_key, std::nullopt);
  std::size_t seen = 0;
  base_->scan(from, {}, [&](std::string_view key, std::string_view value) {
    if (!add_base_row(key, value))
      return false;
    seen += key.size() + value.size();
    if (seen >= bytes)
      stretch_->next_key = key_after(key);
    return !comparing();
  });
  return comparing() ? std::nullopt : ask_for_differences();
}

bool state_copy::add_base_row(std::string_view key, std::string_view value) {
  auto& s = *stretch_;
  const auto& leaves = s.list.leaves;
  while (s.place < leaves.size() && key > leaves[s.place].last)
    ++s.place;
  // After the view's last key, rows must be erased from the other state. This node's own are just not copied.
  if (s.place == leaves.size() && !(s.list.to_the_end && base_is_written_))
    return false;
  const auto bytes = key.size() + value.size();
  if (!base_is_written_) {
    s.held_bytes += bytes;
    if (s.held_bytes > offered_bytes_max || ++s.held_rows > offered_rows_max) {
      s.whole_below = s.place;
      return false;
    }
  }
  s.rows[s.place].push_back({std::string{key}, std::string{base_is_written_ ? std::string_view{} : value},
                             hash_of_row(key, value), bytes});
  return true;
}

status state_copy::ask_for_differences() {
  auto& s = *stretch_;
  for (std::size_t i = 0; i < s.list.leaves.size(); ++i) {
    std::uint64_t sum = 0;
    leaf_prints prints{static_cast<std::uint16_t>(i), {}};
    for (const auto& r : s.rows[i]) {
      sum += r.hash;
      prints.rows.push_back(r.hash);
    }
    if (sum != s.list.leaves[i].hash || i >= s.whole_below)
      s.asked.push_back(std::move(prints));
  }
  if (s.asked.empty())
    return end_stretch({});
  answer_.clear();
  asked_.what = state_question::kind::differences;
  asked_.prints = encode(s.asked);
  return std::nullopt;
}

status state_copy::take_differences(std::vector<leaf_difference> found) {
  const auto& asked = stretch_->asked;
  if (found.size() != asked.size())
    return wrong("it does not contain the requested differences");
  for (std::size_t i = 0; i < found.size(); ++i) {
    if (found[i].place != asked[i].place || found[i].right.size() != asked[i].rows.size())
      return wrong("it contains differences outside the requested ranges");
    std::uint64_t sum = 0;
    for (std::size_t r = 0; r < found[i].right.size(); ++r)
      sum += found[i].right[r] ? asked[i].rows[r] : 0;
    for (const auto& row : found[i].rows)
      sum += hash_of_row(row.key, row.value);
    if (sum != stretch_->list.leaves[found[i].place].hash)
      return wrong("range hash mismatch after applying the differences");
  }
  return end_stretch(std::move(found));
}

status state_copy::end_stretch(std::vector<leaf_difference> found) {
  auto& s = *stretch_;
  store_batch changes;
  auto next = found.begin();
  for (std::size_t i = 0; i <= s.list.leaves.size(); ++i) {
    const auto behind_all = i == s.list.leaves.size();
    auto* difference = !behind_all && next != found.end() && next->place == i ? &*next++ : nullptr;
    // By key: the right ones of this node's, those that it did not have, and what is to go.
    std::map<std::string, std::optional<std::string>> rows;
    std::size_t print = 0;
    for (auto& r : s.rows[i]) {
      const auto right = !behind_all && (difference == nullptr || difference->right[print]);
      ++print;
      // The last stretch can reach into the rows that were counted before the copy wrapped around.
      if (wrapped_ && r.key >= began_)
        hash_ -= r.hash;
      else if (right)
        matched_bytes_ += r.bytes;
      if (!right && base_is_written_)
        rows.emplace(std::move(r.key), std::nullopt);
      else if (right && !base_is_written_)
        rows.emplace(std::move(r.key), std::move(r.value));
    }
    if (difference != nullptr)
      for (auto& r : difference->rows) {
        matched_bytes_ += r.key.size() + r.value.size();
        rows.insert_or_assign(std::move(r.key), std::move(r.value));
      }
    while (!rows.empty()) {
      auto row = rows.extract(rows.begin());
      if (row.mapped())
        changes.put(std::move(row.key()), std::move(*row.mapped()));
      else
        changes.erase(std::move(row.key()));
    }
    if (!behind_all)
      hash_ += s.list.leaves[i].hash;
  }
  if (!s.list.leaves.empty())
    at_ = key_after(s.list.leaves.back().last);
  const auto at_last_key = s.list.to_the_end;
  stretch_.reset();
  if (auto failed = other_->fill(changes))
    return failed;
  return advance(at_last_key);
}

}  // namespace quorate::sync
