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
    "its shard replicas once that cluster has feature level 6. If it has served with that very option, start "
    "it once "
    "without it first. If that recovery was a mistake, stop all nodes and "
    "use --force-new-epoch on the directory to continue from";

constexpr std::string_view remedy_for_two_histories =
    "To keep the other nodes' data, start this node on a new directory, without --restore, and add or "
    "replace it "
    "there. To keep this node's data instead, stop all nodes, use --force-new-epoch on its directory, and "
    "start the "
    "others with --join. Use --restore on one node only, and only while no majority runs";

}  // namespace

fence_kind kind_of_fence(std::string_view fence) {
  const auto says = [cause = fence.substr(0, fence.find(". "))](std::string_view words) {
    return cause.contains(words);
  };
  return fence.empty()                   ? fence_kind::none
         : says("is an old copy")        ? fence_kind::old_copy
         : says("forcibly reconfigured") ? fence_kind::superseded
                                         : fence_kind::overruled;
}

std::string superseded_by(const std::string& peer, std::uint64_t index) {
  return with_fence_remedy("the cluster was forcibly reconfigured without this node at index " +
                           std::to_string(index) + ", by a restore or a forced recovery at " + peer);
}

std::string overruled_by(const std::string& peer) {
  return with_fence_remedy("it was restored, forcibly recovered or bootstrapped separately from " + peer +
                           ", whose cluster has a serving majority");
}

std::string with_fence_remedy(std::string_view fence) {
  if (fence.empty())
    return {};
  const auto cause = fence.substr(0, fence.find(". "));
  const auto kind = kind_of_fence(fence);
  return std::string{cause}
      .append(". ")
      .append(keep_the_directory)
      .append(kind == fence_kind::old_copy     ? remedy_for_old_copy
              : kind == fence_kind::superseded ? remedy_for_later_history
                                               : remedy_for_two_histories);
}

}  // namespace quorate
