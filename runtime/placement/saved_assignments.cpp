// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/placement/saved_assignments.hpp"

#include "actors/fatal_storage_error.hpp"
#include "runtime/placement/reconciler.pb.h"

namespace quorate {

namespace {

std::map<std::string, shards::Assignment> running_assignments(const journal_view& saved) {
  std::map<std::string, shards::Assignment> by_key;
  saved.scan(assignment_prefix, assignments_end, [&](journal_row&& row) {
    shards::Assignment assignment;
    if (!assignment.ParseFromString(row.value))
      fatal_storage_error("a shard assignment cannot be read");
    if (assignment.phase() == shards::Assignment::RUNNING)
      by_key.emplace(std::move(row.key), std::move(assignment));
    return true;
  });
  return by_key;
}

}  // namespace

std::vector<shard_row> assigned_rows(const journal_view& saved) {
  std::vector<shard_row> rows;
  for (const auto& [key, assignment] : running_assignments(saved))
    rows.push_back(std::make_shared<const shards::Shard>(assignment.row()));
  return rows;
}

std::vector<journal_op> rows_without_plans(const journal_view& saved) {
  std::vector<journal_op> changes;
  for (auto& [key, assignment] : running_assignments(saved)) {
    assignment.mutable_row()->clear_plan();
    assignment.mutable_row()->clear_stable_plan();
    changes.push_back({key_prefix_of(lasting_role(role_kind::reconciler)) + key,
                       assignment.SerializeAsString(), std::nullopt, false});
  }
  return changes;
}

}  // namespace quorate
