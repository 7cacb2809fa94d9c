// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/machines/kv/range_merge.hpp"

#include <algorithm>
#include <vector>

namespace quorate::kvs {

namespace {

/// The shards together return this many times a page, so that an uneven distribution of keys still fills one.
constexpr std::uint64_t merge_overfetch = 4;
constexpr std::uint64_t merge_entry_overhead = 64;  ///< as `read_range` counts it
constexpr std::uint64_t merge_page_bytes_max = 8U << 20;
/// The shards together may exceed their shares by this much, which spares most scans a second round.
constexpr std::uint64_t merge_spare_bytes = 8U << 20;
/// A page ends with the earliest last key of any shard, so with one key of each it would have one entry.
constexpr std::int64_t merge_entries_min = 4;

std::uint64_t merged_bytes_max(const msg::Range& whole) {
  return whole.bytes_max() > 0 ? std::min(whole.bytes_max(), merge_page_bytes_max) : merge_page_bytes_max;
}

std::uint64_t merged_size(const msg::KeyValue& entry) {
  return entry.key().size() + entry.value().size() + entry.content_type().size() + entry.withheld_bytes() +
         merge_entry_overhead;
}

/// While a keyspace is being split, a parent responds for its children.
void add_shard_revisions(const std::vector<msg::RangeAnswer>& parts, msg::RangeAnswer& out) {
  std::uint32_t shards = 0;
  for (const auto& part : parts)
    shards = std::max(shards, part.shards());
  auto& revisions = *out.mutable_shard_revisions();
  revisions.Resize(static_cast<int>(shards), 0);
  for (const auto& part : parts)
    if (part.shard() < part.shards())
      std::fill_n(revisions.begin() + part.shard() * (shards / part.shards()), shards / part.shards(),
                  part.moment());
}

}  // namespace

status check_mergeable(const msg::Range& whole) {
  const auto refuse = [](const std::string& cause) {
    return failure{
        errc::cross_shard,
        cause + " Use a prefix with a whole tag, such as {alice}/, or address one shard with shard=N."};
  };
  if (whole.revision() > 0 || whole.min_mod_revision() > 0 || whole.max_mod_revision() > 0 ||
      whole.min_create_revision() > 0 || whole.max_create_revision() > 0)
    return refuse("Each shard has its own revisions, so a scan of several shards cannot name one.");
  if (whole.sort_target() != msg::Range::KEY || whole.sort_order() == msg::Range::DESCEND)
    return refuse("A scan of several shards is always sorted by ascending keys.");
  return std::nullopt;
}

msg::Range range_for_each_shard(const msg::Range& whole, std::uint32_t shards) {
  auto part = whole;
  const auto page = merged_bytes_max(whole);
  part.set_bytes_max(std::clamp<std::uint64_t>(merge_overfetch * page / shards, 1, page));
  return part;
}

std::optional<msg::RangeAnswer> merge_ranges(const msg::Range& whole,
                                             std::span<const std::string_view> responses) {
  msg::RangeAnswer out;
  out.set_keys_only(whole.keys_only());
  std::vector<msg::RangeAnswer> parts(responses.size());
  std::vector<msg::KeyValue*> entries;
  // Behind the last key of a shard that has more, that shard's keys are unknown.
  std::optional<std::string> complete_to;
  for (std::size_t i = 0; i < parts.size(); ++i) {
    auto& part = parts[i];
    if (!part.ParseFromArray(responses[i].data(), static_cast<int>(responses[i].size())))
      return std::nullopt;
    out.set_count(out.count() + part.count());
    if (part.more()) {
      const auto last = part.entries().empty() ? std::string{} : part.entries().rbegin()->key();
      complete_to = std::min(last, complete_to.value_or(last));
    }
    for (auto& entry : *part.mutable_entries())
      entries.push_back(&entry);
  }
  add_shard_revisions(parts, out);
  std::ranges::sort(entries, [](const auto* a, const auto* b) { return a->key() < b->key(); });
  out.set_more(complete_to.has_value());
  std::uint64_t bytes = 0;
  for (auto* entry : entries) {
    if ((complete_to && entry->key() > *complete_to) || bytes >= merged_bytes_max(whole) ||
        (whole.limit() > 0 && out.entries_size() == whole.limit())) {
      out.set_more(true);
      break;
    }
    bytes += merged_size(*entry);
    *out.add_entries() = std::move(*entry);
  }
  return out;
}

msg::RangeAnswer read_for_merge(const msg::Query& query,
                                const std::function<msg::RangeAnswer(const msg::Range&)>& read) {
  const auto& range = query.range();
  auto out = read(range);
  std::uint64_t bytes = 0;
  for (const auto& entry : out.entries())
    bytes += merged_size(entry);
  const auto wanted = range.limit() > 0 ? std::min(range.limit(), merge_entries_min) : merge_entries_min;
  if (out.more() && out.entries_size() < wanted && bytes < query.merge().page_bytes()) {
    auto longer = range;
    longer.set_limit(wanted);
    longer.set_bytes_max(query.merge().page_bytes());
    longer.set_no_count(true);
    const auto count = out.count();
    out = read(longer);
    out.set_count(count);
  }
  bytes = 0;
  for (auto& entry : *out.mutable_entries()) {
    bytes += merged_size(entry);
    if (bytes <= query.merge().value_bytes())
      continue;
    entry.set_withheld_bytes(entry.value().size() + entry.content_type().size());
    entry.clear_value();
    entry.clear_content_type();
  }
  return out;
}

merged_scan::merged_scan(msg::Range whole, std::uint32_t shards) : whole_(std::move(whole)), shards_(shards) {
  ask_for_first_entries();
}

void merged_scan::ask_for_first_entries() {
  *query_.mutable_range() = range_for_each_shard(whole_, shards_);
  query_.mutable_merge()->set_page_bytes(merged_bytes_max(whole_));
  query_.mutable_merge()->set_value_bytes(query_.range().bytes_max() + merge_spare_bytes / shards_);
  more_after_page_ = false;
}

void merged_scan::ask_for_values(const std::string& last_key) {
  query_.clear_merge();
  query_.mutable_range()->set_range_end(last_key + '\0');
  query_.mutable_range()->set_bytes_max(merged_bytes_max(whole_));
  query_.mutable_range()->set_no_count(true);
}

merged_scan::step merged_scan::take(std::span<const std::string_view> responses) {
  auto merged = merge_ranges(whole_, responses);
  if (!merged)
    return step::unreadable;
  count_ = count_.value_or(merged->count());
  if (whole_.shard_revisions().empty())
    *query_.mutable_range()->mutable_shard_revisions() = *whole_.mutable_shard_revisions() =
        merged->shard_revisions();
  const auto& entries = merged->entries();
  if (std::ranges::any_of(entries, [](const msg::KeyValue& entry) { return entry.withheld_bytes() > 0; })) {
    more_after_page_ = more_after_page_ || merged->more();
    ask_for_values(entries.rbegin()->key());
    return step::again;
  }
  // The page's keys were deleted between the rounds, and an empty page could not say where the next begins.
  if (entries.empty() && more_after_page_) {
    whole_.set_key(query_.range().range_end());
    ask_for_first_entries();
    return step::again;
  }
  page_ = std::move(*merged);
  page_.set_more(page_.more() || more_after_page_);
  *page_.mutable_shard_revisions() = whole_.shard_revisions();
  page_.set_count(count_.value_or(0));
  return step::done;
}

}  // namespace quorate::kvs
