// SPDX-License-Identifier: BSD-3-Clause
// What can be said of a transaction without looking at the store.
#include "runtime/machines/kv/batch.hpp"
#include "runtime/machines/kv/refusals.hpp"

#include <algorithm>
#include <string>
#include <vector>

namespace quorate::kvs {

namespace {

/// What a part of a transaction may write, whichever way its comparisons come out.
struct written {
  std::vector<std::string_view> puts;
  std::vector<key_range> deleted;

  void add(written&& other) {
    puts.insert(puts.end(), other.puts.begin(), other.puts.end());
    deleted.insert(deleted.end(), std::make_move_iterator(other.deleted.begin()),
                   std::make_move_iterator(other.deleted.end()));
  }
  [[nodiscard]] bool collides(const written& other) const {
    const auto hit = [](const written& a, const written& b) {
      return std::ranges::any_of(a.puts, [&](std::string_view key) {
        return std::ranges::any_of(b.deleted, [&](const key_range& r) { return r.contains(key); });
      });
    };
    return hit(*this, other) || hit(other, *this) || std::ranges::any_of(puts, [&](std::string_view key) {
             return std::ranges::find(other.puts, key) != other.puts.end();
           });
  }
};

class shape {
public:
  std::optional<failure> check(const msg::Txn& txn, int ops_max, int depth, written& all) {
    const auto most = std::max({txn.compare_size(), txn.success_size(), txn.failure_size()});
    parts_ += txn.compare_size() + txn.success_size() + txn.failure_size();
    if (most > ops_max || parts_ > txn_parts_max)
      return refusal_for(refusal_reason::too_many_operations);
    if (depth > txn_depth_max)
      return refusal_for(refusal_reason::nested_too_deeply);
    for (const auto& c : txn.compare())
      if (auto wrong = check_key(c.key()))
        return wrong;
    written yes;
    if (auto wrong = branch(txn.success(), ops_max - most, depth, yes))
      return wrong;
    written no;
    if (auto wrong = branch(txn.failure(), ops_max - most, depth, no))
      return wrong;
    // Only one of them happens.
    all = std::move(yes);
    all.add(std::move(no));
    return std::nullopt;
  }

private:
  int parts_ = 0;  ///< of the whole transaction: each is compared with all others

  template <class Ops>
  std::optional<failure> branch(const Ops& ops, int ops_left, int depth, written& all) {
    for (const auto& op : ops) {
      written own;
      std::optional<failure> wrong;
      switch (op.what_case()) {
      case msg::Op::kPut:
        wrong = check_key(op.put().key());
        own.puts.push_back(op.put().key());
        break;
      case msg::Op::kDeleteRange:
        wrong = check_key(op.delete_range().key());
        own.deleted.push_back(key_range::of(op.delete_range().key(), op.delete_range().range_end()));
        break;
      case msg::Op::kRange:
        wrong = check_key(op.range().key());
        break;
      case msg::Op::kTxn:
        wrong = check(op.txn(), ops_left, depth + 1, own);
        break;
      case msg::Op::WHAT_NOT_SET:
        wrong = failure{errc::invalid_command, "An operation of a transaction is none that is known."};
      }
      if (wrong)
        return wrong;
      if (own.collides(all))
        return refusal_for(refusal_reason::duplicate_key);
      all.add(std::move(own));
    }
    return std::nullopt;
  }
};

bool strip(msg::RangeAnswer& answer) {
  const auto some = answer.entries_size() > 0;
  answer.clear_entries();
  return some;
}

bool strip(msg::PutAnswer& answer) {
  const auto some = answer.has_previous();
  answer.clear_previous();
  return some;
}

bool strip(msg::DeleteAnswer& answer) {
  const auto some = answer.previous_size() > 0;
  answer.clear_previous();
  return some;
}

}  // namespace

std::optional<failure> check_shape(const msg::Txn& txn) {
  written all;
  return shape{}.check(txn, txn_ops_max, 1, all);
}

bool strip(msg::TxnAnswer& answer) {
  auto some = false;
  for (auto& one : *answer.mutable_responses()) {
    if (one.has_range())
      some = strip(*one.mutable_range()) || some;
    else if (one.has_put())
      some = strip(*one.mutable_put()) || some;
    else if (one.has_delete_range())
      some = strip(*one.mutable_delete_range()) || some;
    else if (one.has_txn())
      some = strip(*one.mutable_txn()) || some;
  }
  return some;
}

bool strip(msg::Answer& answer) {
  if (answer.has_put())
    return strip(*answer.mutable_put());
  if (answer.has_delete_range())
    return strip(*answer.mutable_delete_range());
  return answer.has_txn() && strip(*answer.mutable_txn());
}

}  // namespace quorate::kvs
