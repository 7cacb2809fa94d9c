// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/members/fence_remedy.hpp"

namespace quorate {

namespace {

constexpr std::string_view keep_the_directory =
    "Stop this node, but keep its data directory, which may hold the only copy of some data; while the node "
    "runs, "
    "quorate keyspace backup NAME DIR --local saves its shard replicas. ";

constexpr std::string_view remedy_for_old_copy =
    "If a majority of the members still serves, start it on a new directory and replace the member (quorate "
    "member replace). Otherwise stop all nodes, and recover from the most advanced directory with "
    "node_runtime --force-new-epoch";

constexpr std::string_view remedy_for_later_history =
    "Start it on this directory with --join=HOST:PORT, the HTTP address of the recovered node; it returns "
    "with "
    "its shard replicas once that cluster has feature level 6. If that recovery was a mistake, stop all "
    "nodes and "
    "use --force-new-epoch on the directory to continue from";

constexpr std::string_view remedy_for_two_histories =
    "Use --restore on one node only. If no node serves, or the wrong ones do, stop all nodes and use "
    "--force-new-epoch on the directory to continue "
    "from. Then start the others on their directories with --join, or on new ones if that is refused";

}  // namespace

bool is_fence_of_old_copy(std::string_view fence) {
  return fence.find("is an old copy") != std::string_view::npos;
}

std::string with_fence_remedy(std::string_view fence) {
  if (fence.empty())
    return {};
  const auto cause = fence.substr(0, fence.find(". "));
  const auto superseded = cause.find("forcibly reconfigured") != std::string_view::npos;
  return std::string{cause}
      .append(". ")
      .append(keep_the_directory)
      .append(is_fence_of_old_copy(cause) ? remedy_for_old_copy
              : superseded                ? remedy_for_later_history
                                          : remedy_for_two_histories);
}

}  // namespace quorate
