// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/shards/shard_stores.hpp"

namespace quorate {

namespace {

status fill_child_store(store& child, const store_view& parent, const child_state& edited) {
  auto begun = child.begin_other();
  if (auto* failed = std::get_if<failure>(&begun))
    return std::move(*failed);
  auto& staged = *std::get<std::shared_ptr<other_state>>(begun);
  store_batch rows;
  parent.scan({}, {}, [&](std::string_view key, std::string_view value) {
    rows.put(std::string{key}, std::string{value});
    return true;
  });
  if (auto failed = staged.fill(rows))
    return failed;
  if (auto failed = staged.settle())
    return failed;
  if (auto failed = staged.write(edited.changes, edited.next))
    return failed;
  return child.take_other(edited.next);
}

}  // namespace

shard_stores::opened shard_stores::find_parent(const shards::Shard& child) const {
  if (auto parent = find(group_id{child.parent()}))
    return parent;
  return failure{errc::in_use, "the store of group " + std::to_string(child.parent()) + " is not open"};
}

shard_stores::opened shard_stores::clone(const shards::Shard& child, const child_edit& edit) {
  auto result = open(child);
  const auto* state = std::get_if<std::shared_ptr<store>>(&result);
  // Every key begins with a letter.
  if (state == nullptr || (*state)->last({}, "\xff"))
    return result;
  auto parent = find_parent(child);
  if (std::holds_alternative<failure>(parent))
    return parent;
  const auto rows = std::get<std::shared_ptr<store>>(parent)->view();
  auto edited = edit(*rows);
  if (auto* failed = std::get_if<failure>(&edited))
    return std::move(*failed);
  if (auto failed = fill_child_store(**state, *rows, std::get<child_state>(edited)))
    return std::move(*failed);
  return result;
}

}  // namespace quorate
