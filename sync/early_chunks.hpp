// SPDX-License-Identifier: BSD-3-Clause
// Keeps chunks that overtook the one that is wanted next.
#pragma once

#include <cstdint>
#include <iterator>
#include <map>
#include <optional>

namespace quorate::sync {

/// Keeps a chunk that overtook the one that is wanted. No more can be on their way than there are credits.
template <class Chunk>
void hold(std::map<std::uint64_t, Chunk>& early, std::uint64_t place, const Chunk& chunk, std::size_t max) {
  early.emplace(place, chunk);
  // Of too many the furthest goes: the nearer ones are wanted first.
  if (early.size() > max)
    early.erase(std::prev(early.end()));
}

/// The chunk that is wanted now, where it came early; those before it are of no use any more.
template <class Chunk>
std::optional<Chunk> take_early(std::map<std::uint64_t, Chunk>& early, std::uint64_t wanted) {
  early.erase(early.begin(), early.lower_bound(wanted));
  const auto found = early.extract(wanted);
  return found ? std::optional{std::move(found.mapped())} : std::nullopt;
}

}  // namespace quorate::sync
