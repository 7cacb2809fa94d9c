// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/replica/state_agreement.hpp"

#include "protocols/quorum.hpp"

#include <algorithm>
#include <utility>

namespace quorate {

namespace {

constexpr std::size_t own_kept = 4'096;
constexpr std::size_t told_kept = 64;  // of each member

}  // namespace

state_agreement::state_agreement(node_id self, const std::vector<node_id>& members, const role_limits& memory)
    : self_(self), members_(members), own_kept_(memory.of("replica.hashes_max", own_kept)) {}

void state_agreement::own(log_index at, std::uint64_t hash) {
  if (own_.empty() || own_.back().first < at)
    own_.emplace_back(at, hash);
  else if (const auto place = std::ranges::lower_bound(own_, at, {}, &own_hash::first); place->first == at)
    place->second = hash;
  else
    own_.emplace(place, at, hash);
  // One hash decides nothing among several members. A later report of this index is news by itself.
  if (members_.size() == 1 || std::ranges::any_of(told_, [at](const auto& told) {
        return !told.second.empty() && told.second.rbegin()->first >= at;
      }))
    news_.insert(at);
  if (news_.size() > own_kept) {
    news_.clear();
    all_again_ = true;
  }
  if (own_.size() > own_kept_)
    own_.pop_front();
}

std::optional<std::uint64_t> state_agreement::own_at(log_index at) const {
  const auto found = std::ranges::lower_bound(own_, at, {}, &own_hash::first);
  return found == own_.end() || found->first != at ? std::nullopt : std::optional{found->second};
}

std::vector<std::pair<log_index, std::uint64_t>> state_agreement::newest(std::size_t most) const {
  std::vector<std::pair<log_index, std::uint64_t>> out;
  for (auto one = own_.rbegin(); one != own_.rend() && out.size() < most; ++one)
    out.emplace_back(*one);
  return out;
}

void state_agreement::heard(node_id from, log_index at, std::uint64_t hash) {
  if (hash == 0 || from == self_ || std::find(members_.begin(), members_.end(), from) == members_.end())
    return;
  auto& told = told_[from];
  const auto [known, fresh] = told.try_emplace(at, hash);
  if (!fresh && known->second == hash)
    return;
  // A member whose state was replaced tells of the same index again.
  known->second = hash;
  news_.insert(at);
  if (told.size() > told_kept)
    told.erase(told.begin());
}

void state_agreement::sound_again(node_id member) {
  told_.erase(member);
  strayed_.erase(member);
  differing_.erase(member);
  all_again_ = true;
}

state_agreement::verdict state_agreement::judge() {
  verdict news;
  if (const auto fresh = std::exchange(news_, {}); !all_again_) {
    news = judge(fresh);
    if (!all_again_)
      return news;
  }
  std::set<log_index> places;
  for (const auto& [node, told] : told_)
    for (const auto& [at, hash] : told)
      places.insert(at);
  // A member that has become the only one hears of no other hash.
  if (members_.size() == 1 && !own_.empty())
    places.insert(own_.back().first);
  all_again_ = false;
  auto out = judge(places);
  out.strayed.merge(news.strayed);
  return out;
}

state_agreement::verdict state_agreement::judge(const std::set<log_index>& places) {
  verdict out;
  for (const auto at : places)
    judge(at, out);
  return out;
}

void state_agreement::judge(log_index at, verdict& out) {
  std::map<std::uint64_t, std::size_t> votes;
  const auto mine = own_at(at);
  // What a node says that is no member any more, or not yet, counts for nothing.
  const auto counts = [&](node_id node) {
    return std::find(members_.begin(), members_.end(), node) != members_.end();
  };
  if (mine && counts(self_))
    ++votes[*mine];
  for (const auto& [node, told] : told_)
    if (const auto found = told.find(at); found != told.end() && counts(node)) {
      ++votes[found->second];
      if (mine && found->second != *mine)
        differing_.insert(node);
    }
  all_again_ = all_again_ || votes.size() > 1;
  const auto most =
      std::max_element(votes.begin(), votes.end(), [](auto& a, auto& b) { return a.second < b.second; });
  if (most == votes.end())
    return;
  if (!majority{members_.size()}.reached(most->second)) {
    if (votes.size() > 1)
      out.nobody_can_know = at;
    return;
  }
  // What this settles, it settles for all indices up to here.
  out.nobody_can_know.reset();
  if (mine && *mine == most->first)
    agreed_ = std::max(agreed_, at);
  else if (mine) {
    out.differs = out.differs.value_or(at);
    all_again_ = true;
  }
  for (const auto& [node, told] : told_)
    if (const auto found = told.find(at);
        found != told.end() && found->second != most->first && strayed_.insert(node).second)
      out.strayed.emplace(node, at);
}

}  // namespace quorate
