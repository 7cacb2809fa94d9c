// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/machines/kv/range_merge.hpp"

#include "runtime/machines/kv/limits.hpp"

#include <algorithm>
#include <vector>

namespace quorate::kvs {

namespace {

/// The shards together return this many times a page, so that an uneven distribution of keys still fills one.
constexpr std::uint64_t merge_overfetch = 4;
constexpr std::uint64_t merge_entry_overhead = 64;  ///< as `read_range` counts it

std::uint64_t merged_bytes_max(const msg::Range& whole) {
  constexpr std::uint64_t most = read_bytes_max / merge_overfetch;
  return whole.bytes_max() > 0 ? std::min(whole.bytes_max(), most) : most;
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
  std::ranges::sort(entries, [](const auto* a, const auto* b) { return a->key() < b->key(); });
  out.set_more(complete_to.has_value());
  std::uint64_t bytes = 0;
  for (auto* entry : entries) {
    if ((complete_to && entry->key() > *complete_to) || bytes >= merged_bytes_max(whole) ||
        (whole.limit() > 0 && out.entries_size() == whole.limit())) {
      out.set_more(true);
      break;
    }
    bytes +=
        entry->key().size() + entry->value().size() + entry->content_type().size() + merge_entry_overhead;
    *out.add_entries() = std::move(*entry);
  }
  return out;
}

}  // namespace quorate::kvs
