// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/machines/kv/inherited_history.hpp"

#include "runtime/shards/shard_ancestry.hpp"

#include <algorithm>

namespace quorate::kvs {

namespace {

/// Falls evenly from `inherited` to `own`, which it reaches once `own` has been added.
std::uint64_t falling_limit(std::uint64_t inherited, std::uint64_t own, std::uint64_t added) {
  if (inherited <= own || added >= own)
    return own;
  const auto rate = std::max<std::uint64_t>((inherited + own / 2) / own - 1, 1);
  return inherited - std::min(inherited - own, rate * added);
}

}  // namespace

history_limits limits_in_effect(const head& h) {
  return {falling_limit(h.revisions_max_at_split, h.revisions_max, h.revision - h.split_revision),
          falling_limit(h.bytes_max_at_split, h.bytes_max, h.bytes_since_split)};
}

void divide_limits(head& h, const history_limits& of_parent, const history_limits& of_child,
                   std::uint32_t level) {
  const auto inherited = level >= divided_history_level ? limits_in_effect(h) : history_limits{0, 0};
  h.revisions_max_at_split = h.bytes_max_at_split = h.bytes_since_split = 0;
  if (h.revisions_max == of_parent.revisions) {
    h.revisions_max = of_child.revisions;
    h.revisions_max_at_split = inherited.revisions;
  }
  if (h.bytes_max == of_parent.bytes) {
    h.bytes_max = of_child.bytes;
    h.bytes_max_at_split = inherited.bytes;
  }
}

void lower_inherited_limits(head& h, std::uint64_t added_bytes) {
  h.bytes_since_split += added_bytes;
  const auto now = limits_in_effect(h);
  if (now.revisions == h.revisions_max)
    h.revisions_max_at_split = 0;
  if (now.bytes == h.bytes_max)
    h.bytes_max_at_split = h.bytes_since_split = 0;
}

}  // namespace quorate::kvs
