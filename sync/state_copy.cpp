// SPDX-License-Identifier: BSD-3-Clause
#include "sync/state_copy.hpp"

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

status state_copy::begin_pass() {
  if (!at_.empty() || whole_ || written_) {
    if (auto failed = other_->settle())
      return failed;
    all_written_ = all_written_ || whole_;
    written_below_ = std::max(written_below_, at_);
    written_ = other_->view();
  }
  at_.clear();
  hash_ = 0;
  whole_ = false;
  stretch_.reset();
  ask();
  return std::nullopt;
}

void state_copy::scan_base(
    std::string_view from,
    const std::function<bool(std::string_view, std::string_view, bool written)>& pair) const {
  auto more = true;
  if (written_ && (all_written_ || from < written_below_))
    written_->scan(
        from, all_written_ ? std::string_view{} : written_below_,
        [&](std::string_view key, std::string_view value) { return more = pair(key, value, true); });
  if (own_ && more && !all_written_)
    own_->scan(std::max<std::string_view>(from, written_below_), {},
               [&](std::string_view key, std::string_view value) { return pair(key, value, false); });
}

void state_copy::ask() {
  answer_.clear();
  sum_ = 0;
  auto has_some = false;
  scan_base(at_, [&](auto, auto, auto) {
    has_some = true;
    return false;
  });
  asked_ = {has_some ? state_question::kind::leaves : state_question::kind::rows, at_, {}};
}

status state_copy::take(std::string_view bytes, bool last, std::uint64_t digest) {
  answer_ += bytes;
  if (asked_.what == state_question::kind::rows)
    return take_rows(last, digest);
  if (!last)
    return std::nullopt;
  if (digest_of(answer_) != digest)
    return wrong("the received data does not match the sender's digest");
  if (asked_.what == state_question::kind::leaves) {
    auto list = decode_leaves(answer_);
    return list ? compare(std::move(*list)) : wrong("a list of hashes cannot be read");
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
    sum_ += hash_of_row(row->key, row->value);
    at_ = row->key;
    at_.push_back('\0');
    changes.put(std::move(row->key), std::move(row->value));
  }
  answer_.erase(0, answer_.size() - rest.size());
  if (auto failed = other_->fill(changes))
    return failed;
  if (!last)
    return std::nullopt;
  hash_ += sum_;
  whole_ = true;
  return answer_.empty() && sum_ == digest
             ? std::nullopt
             : status{wrong("the received data does not match the sender's digest")};
}

status state_copy::compare(leaf_list list) {
  if (!list.leaves.empty() && list.leaves.front().last < at_)
    return wrong("it contains hashes of a range that was not requested");
  stretch s;
  s.list = std::move(list);
  const auto& leaves = s.list.leaves;
  s.rows.resize(leaves.size() + 1);
  std::size_t place = 0;
  std::size_t offered = 0;
  std::size_t count = 0;
  auto whole_below = leaves.size();  // all of this node's pairs in these leaves are in `s`
  scan_base(at_, [&](std::string_view key, std::string_view value, bool written) {
    while (place < leaves.size() && key > leaves[place].last)
      ++place;
    if (place == leaves.size() && !s.list.to_the_end)
      return false;
    if (!written) {
      // What is behind the last leaf is not in the other state, and need not be taken away from it.
      if (place == leaves.size())
        return false;
      offered += key.size() + value.size();
      if (offered > offered_bytes_max || ++count > offered_rows_max) {
        whole_below = place;
        return false;
      }
    }
    s.rows[place].push_back(
        {std::string{key}, written ? std::string{} : std::string{value}, hash_of_row(key, value), written});
    return true;
  });
  for (std::size_t i = 0; i < leaves.size(); ++i) {
    std::uint64_t sum = 0;
    leaf_prints prints{static_cast<std::uint16_t>(i), {}};
    for (const auto& r : s.rows[i]) {
      sum += r.hash;
      prints.rows.push_back(r.hash);
    }
    if (sum != leaves[i].hash || i >= whole_below)
      s.asked.push_back(std::move(prints));
  }
  stretch_ = std::move(s);
  if (stretch_->asked.empty())
    return end_stretch({});
  answer_.clear();
  asked_.what = state_question::kind::differences;
  asked_.prints = encode(stretch_->asked);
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
      if (!right && r.written)
        rows.emplace(std::move(r.key), std::nullopt);
      else if (right && !r.written)
        rows.emplace(std::move(r.key), std::move(r.value));
    }
    if (difference != nullptr)
      for (auto& r : difference->rows)
        rows.insert_or_assign(std::move(r.key), std::move(r.value));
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
  if (!s.list.leaves.empty()) {
    at_ = s.list.leaves.back().last;
    at_.push_back('\0');
  }
  whole_ = s.list.to_the_end;
  stretch_.reset();
  if (auto failed = other_->fill(changes))
    return failed;
  if (!whole_)
    ask();
  return std::nullopt;
}

}  // namespace quorate::sync
