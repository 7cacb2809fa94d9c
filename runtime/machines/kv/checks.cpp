// SPDX-License-Identifier: BSD-3-Clause
// What can be said of a command without looking at the store.
#include "runtime/machines/kv/batch.hpp"
#include "runtime/machines/kv/large_requests.hpp"
#include "runtime/machines/kv/refusals.hpp"

#include <algorithm>
#include <map>
#include <set>
#include <string>

namespace quorate::kvs {

namespace {

/// What a part of a transaction may write, whichever way its comparisons come out.
struct written {
  std::set<std::string_view> puts;
  std::map<std::string, std::string, std::less<>>
      deleted;  ///< disjoint ranges; an empty end is the end of all keys

  void add_deleted(key_range range) {
    const auto reaches = [](const std::string& end, const std::string& key) {
      return end.empty() || end >= key;
    };
    if (!range.contains(range.from))
      return;
    auto next = deleted.upper_bound(range.from);
    if (next != deleted.begin() && reaches(std::prev(next)->second, range.from))
      range.from = (--next)->first;
    for (; next != deleted.end() && reaches(range.to, next->first); next = deleted.erase(next))
      if (!range.to.empty() && reaches(next->second, range.to))
        range.to = next->second;
    deleted.emplace(std::move(range.from), std::move(range.to));
  }
  void add(written&& other) {
    puts.merge(other.puts);
    for (const auto& [from, to] : other.deleted)
      add_deleted({from, to});
  }
  [[nodiscard]] bool touches(std::string_view key) const {
    const auto next = deleted.upper_bound(key);
    return puts.contains(key) ||
           (next != deleted.begin() && (std::prev(next)->second.empty() || key < std::prev(next)->second));
  }
  /// Takes logarithmic time in the size of `other`.
  [[nodiscard]] bool collides(const written& other) const {
    const auto has_put_of_other = [&](const auto& range) {
      const auto first = other.puts.lower_bound(range.first);
      return first != other.puts.end() && (range.second.empty() || *first < range.second);
    };
    return std::ranges::any_of(puts, [&](std::string_view key) { return other.touches(key); }) ||
           std::ranges::any_of(deleted, has_put_of_other);
  }
};

class shape {
public:
  explicit shape(int parts_max) : parts_max_(parts_max) {}

  std::optional<failure> check(const msg::Txn& txn, int ops_max, int depth, written& all) {
    const auto most = std::max({txn.compare_size(), txn.success_size(), txn.failure_size()});
    parts_ += txn.compare_size() + txn.success_size() + txn.failure_size();
    if (most > ops_max || parts_ > parts_max_)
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
  const int parts_max_;
  int parts_ = 0;  ///< of the whole transaction

  template <class Ops>
  std::optional<failure> branch(const Ops& ops, int ops_left, int depth, written& all) {
    for (const auto& op : ops) {
      written own;
      std::optional<failure> wrong;
      switch (op.what_case()) {
      case msg::Op::kPut:
        wrong = check_key(op.put().key());
        own.puts.insert(op.put().key());
        break;
      case msg::Op::kDeleteRange:
        wrong = check_key(op.delete_range().key());
        own.add_deleted(key_range::of(op.delete_range().key(), op.delete_range().range_end()));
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
  return txn.large() ? shape{large_txn_parts_max}.check(txn, large_txn_ops_max, 1, all)
                     : shape{txn_parts_max}.check(txn, txn_ops_max, 1, all);
}

std::optional<failure> check_shape(const msg::Put& put) {
  return check_shape(put, put.large());
}

std::optional<failure> check_shape(const msg::Put& put, bool is_large) {
  if (auto wrong = check_key(put.key()))
    return wrong;
  if (put.content_type().size() > content_type_bytes_max)
    return failure{errc::too_large,
                   "A content type has at most " + std::to_string(content_type_bytes_max) + " bytes."};
  if (put.key().size() + put.value().size() + put.content_type().size() >
      (is_large ? large_pair_bytes_max : pair_bytes_max))
    return refusal_for(refusal_reason::value_too_large);
  if (put.ttl_ms() < 0 || static_cast<std::uint64_t>(put.ttl_ms()) > ttl_ms_max)
    return invalid("A key lives for at least a millisecond, and at most " + std::to_string(ttl_ms_max) + ".");
  return check_request(put);
}

std::optional<failure> check_shape(const msg::LeaseGrant& grant, bool allows_negative_id) {
  if (grant.id() == 0 || (grant.id() < 0 && !allows_negative_id))
    return invalid("A lease needs a number of its own, from 1 on.");
  const auto seconds_max = static_cast<std::int64_t>(ttl_ms_max / 1'000);
  if (grant.ttl() < 0 || grant.ttl() > seconds_max || grant.ttl_ms() < 0 ||
      static_cast<std::uint64_t>(grant.ttl_ms()) > ttl_ms_max || grant.ttl() + grant.ttl_ms() == 0)
    return refusal_for(refusal_reason::lease_ttl_out_of_range);
  return std::nullopt;
}

std::optional<failure> check_shape(const msg::KeepAlive& renewal) {
  if (renewal.ids_size() == 0 || renewal.ids_size() > keep_alives_max)
    return invalid("One command renews 1 to " + std::to_string(keep_alives_max) + " leases.");
  return std::nullopt;
}

std::optional<failure> check_shape(const msg::KeepHistory& history) {
  if (history.revisions() < 0 || history.bytes() < 0 ||
      (history.bytes() > 0 && static_cast<std::uint64_t>(history.bytes()) < history_bytes_min))
    return invalid("The history keeps at least one revision, and at least " +
                   std::to_string(history_bytes_min) + " bytes.");
  return std::nullopt;
}

failure unreadable_command() {
  return invalid("The key-value store cannot read this command.");
}

failure unknown_command() {
  return invalid("The key-value store does not know this command.");
}

failure advance_of_client() {
  return invalid("Only nodes tell the time.");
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
