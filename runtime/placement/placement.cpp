// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/placement/placement.hpp"

#include "actors/bytes.hpp"
#include "actors/hash.hpp"
#include "runtime/placement/first_places.hpp"
#include "runtime/shards/shard_room.hpp"

#include <algorithm>
#include <map>
#include <optional>
#include <tuple>
#include <utility>

namespace quorate {

namespace {

/// One run of `place_replicas`. Nodes and zones are indices.
class placer {
public:
  placer(std::span<const placement_node> nodes, std::vector<placement_keyspace>& keyspaces);
  void run();

private:
  struct node {
    node_id id;
    std::size_t zone = 0;
    node_standing standing = node_standing::leaving;
    std::uint64_t hash = 0;
    std::size_t total = 0;  ///< replicas of all keyspaces
    std::size_t kind = 0;   ///< nodes of one kind can take the same shards, apart from those that they have
    std::size_t replicas_max = limits::replicas_of_node_max;
    std::optional<std::uint64_t> free_bytes = std::nullopt;
    std::uint64_t excess_bytes = 0;
    std::uint64_t incoming_bytes = 0;  ///< of the copies to it
    bool barred = false;               ///< from any shard
  };
  struct keyspace;
  struct shard {
    placement_shard* given = nullptr;
    keyspace* of = nullptr;
    std::uint64_t hash = 0;
    std::vector<std::size_t> target = {};
    std::vector<std::size_t> members = {};
    std::vector<std::size_t> retained = {};  ///< leaving members, for use if nothing replaces them
  };
  struct keyspace {
    std::size_t replicas = 0;
    std::vector<shard> shards;
    std::vector<std::vector<shard*>> held;  ///< by node
    std::vector<bool> unable;               ///< by node
    std::vector<std::size_t> open_in_zone;
  };
  struct hop {
    shard* replica = nullptr;
    std::size_t from = 0;
    std::size_t to = 0;
  };

  void classify_nodes();

  static bool has(const std::vector<std::size_t>& nodes, std::size_t n) {
    return std::find(nodes.begin(), nodes.end(), n) != nodes.end();
  }
  [[nodiscard]] std::size_t in_zone(const shard& s, std::size_t zone) const {
    return static_cast<std::size_t>(
        std::count_if(s.target.begin(), s.target.end(), [&](auto n) { return nodes_[n].zone == zone; }));
  }
  [[nodiscard]] std::uint64_t rendezvous(const shard& s, std::size_t n) const {
    return (s.hash ^ nodes_[n].hash) * 0x9e3779b97f4a7c15ULL;
  }
  [[nodiscard]] bool may_give(std::size_t n) const { return nodes_[n].standing <= node_standing::full; }
  [[nodiscard]] bool has_room(std::size_t n) const {
    return nodes_[n].standing == node_standing::open && nodes_[n].total < nodes_[n].replicas_max;
  }
  [[nodiscard]] bool has_space(std::size_t n, std::uint64_t bytes) const {
    const auto& one = nodes_[n];
    return !one.free_bytes || one.incoming_bytes + space_for_copy(bytes) <= *one.free_bytes;
  }
  /// A new shard has nothing to copy, and neither has a member.
  [[nodiscard]] bool fits(const shard& s, std::size_t n) const {
    return s.members.empty() || has(s.members, n) ||
           (has_space(n, s.given->bytes) && !s.given->barred.contains(nodes_[n].id));
  }
  [[nodiscard]] bool may_take(const shard& s, std::size_t n) const {
    return has_room(n) && !s.of->unable[n] && !has(s.target, n) && fits(s, n);
  }

  void add(shard& s, std::size_t n);
  void remove(shard& s, std::size_t n);
  void move(const hop& h);
  [[nodiscard]] std::optional<std::size_t> best_addition(const shard& s) const;
  [[nodiscard]] std::size_t best_removal(const shard& s, bool only_movable) const;
  void release(shard& s);
  void fill(shard& s);
  void spread(shard& s);
  void shed(std::size_t n);

  // Balancing evens the replicas of the keyspace `only`, or those of all keyspaces if it is null.
  [[nodiscard]] std::size_t weight(std::size_t n, const keyspace* only) const {
    return only != nullptr ? only->held[n].size() : nodes_[n].total;
  }
  [[nodiscard]] bool keeps_zones(const hop& h) const;
  [[nodiscard]] bool may_move(const hop& h, const keyspace* only) const;
  /// The same copy, but in place of an overdue member if the shard has one, so that it also repairs the shard.
  [[nodiscard]] hop as_repair(const hop& h) const;
  template <class Visit>
  void each_replica(std::size_t n, keyspace* only, Visit visit);
  [[nodiscard]] std::vector<hop> free_path(std::size_t donor, keyspace* only,
                                           std::span<const std::size_t> order, std::vector<bool>& visited);
  [[nodiscard]] std::vector<hop> cheapest_move(std::size_t donor, keyspace* only,
                                               std::span<const std::size_t> receivers);
  [[nodiscard]] std::vector<std::size_t> emptiest_of_each_kind(std::span<const std::size_t> order) const;
  bool even(keyspace* only);

  std::vector<node> nodes_;
  std::vector<keyspace> keyspaces_;
  std::uint64_t largest_shard_ = 0;  ///< in bytes
};

placer::placer(std::span<const placement_node> nodes, std::vector<placement_keyspace>& keyspaces)
    : keyspaces_(keyspaces.size()) {
  std::map<std::string_view, std::size_t> zones;
  std::map<node_id, std::size_t> indices;
  const auto index_of = [&](node_id id) {
    const auto [found, is_new] = indices.try_emplace(id, nodes_.size());
    if (is_new)
      nodes_.push_back({id, nodes_.size(), node_standing::leaving, hash_bytes(0, ordered_key(id.value))});
    return found->second;
  };
  for (const auto& given : nodes) {
    const auto n = index_of(given.id);
    nodes_[n].zone = zones.try_emplace(given.zone, n).first->second;
    nodes_[n].standing = given.standing;
    nodes_[n].replicas_max = std::min(given.replicas_max, limits::replicas_of_node_max);
    nodes_[n].free_bytes = given.free_bytes;
    nodes_[n].excess_bytes = given.excess_bytes;
  }
  for (std::size_t k = 0; k < keyspaces.size(); ++k)
    for (auto& given : keyspaces[k].shards) {
      auto& list = keyspaces_[k].shards;
      shard s{&given, &keyspaces_[k], hash_bytes(list.size(), keyspaces[k].name)};
      std::ranges::transform(given.target, std::back_inserter(s.target), index_of);
      std::ranges::transform(given.members, std::back_inserter(s.members), index_of);
      list.push_back(std::move(s));
      largest_shard_ = std::max(largest_shard_, given.bytes);
      for (const auto id : given.barred)
        nodes_[index_of(id)].barred = true;
    }
  for (std::size_t k = 0; k < keyspaces.size(); ++k) {
    auto& space = keyspaces_[k];
    space.replicas = keyspaces[k].replicas;
    space.held.resize(nodes_.size());
    space.open_in_zone.resize(nodes_.size());
    for (const auto& one : nodes_) {
      space.unable.push_back(keyspaces[k].unable.contains(one.id));
      if (one.standing == node_standing::open && !space.unable.back())
        ++space.open_in_zone[one.zone];
    }
    for (auto& s : space.shards)
      for (const auto n : std::exchange(s.target, {}))
        add(s, n);
  }
  classify_nodes();
}

void placer::classify_nodes() {
  std::vector<std::size_t> zone_sizes(nodes_.size());
  for (const auto& one : nodes_)
    ++zone_sizes[one.zone];
  std::map<std::pair<std::size_t, std::string>, std::size_t> kinds;
  for (std::size_t n = 0; n < nodes_.size(); ++n) {
    // Nodes that are alone in their zones are interchangeable.
    const auto zone = zone_sizes[nodes_[n].zone] == 1 ? SIZE_MAX : nodes_[n].zone;
    std::string abilities;
    for (const auto& space : keyspaces_)
      abilities.push_back(space.unable[n] ? '0' : '1');
    nodes_[n].kind = kinds.try_emplace({zone, std::move(abilities)}, n).first->second;
  }
}

void placer::add(shard& s, std::size_t n) {
  s.target.push_back(n);
  s.of->held[n].push_back(&s);
  ++nodes_[n].total;
  nodes_[n].incoming_bytes += has(s.members, n) ? 0 : s.given->bytes;
}

void placer::remove(shard& s, std::size_t n) {
  std::erase(s.target, n);
  std::erase(s.of->held[n], &s);
  --nodes_[n].total;
  nodes_[n].incoming_bytes -= has(s.members, n) ? 0 : s.given->bytes;
}

void placer::move(const hop& h) {
  remove(*h.replica, h.from);
  add(*h.replica, h.to);
}

// --- one shard -----------------------------------------------------------------------------------

std::optional<std::size_t> placer::best_addition(const shard& s) const {
  std::optional<std::size_t> best;
  std::tuple<std::size_t, bool, std::size_t, std::size_t, std::uint64_t> lowest;
  for (std::size_t n = 0; n < nodes_.size(); ++n) {
    if (!may_take(s, n))
      continue;
    const std::tuple rank{in_zone(s, nodes_[n].zone), !has(s.members, n), s.of->held[n].size(),
                          nodes_[n].total, rendezvous(s, n)};
    if (!best || rank < lowest) {
      best = n;
      lowest = rank;
    }
  }
  return best;
}

std::size_t placer::best_removal(const shard& s, bool only_movable) const {
  return std::ranges::max(s.target, {}, [&](std::size_t n) {
    return std::tuple{may_give(n) == only_movable,
                      in_zone(s, nodes_[n].zone),
                      !has(s.members, n),
                      s.of->held[n].size(),
                      nodes_[n].total,
                      rendezvous(s, n)};
  });
}

void placer::release(shard& s) {
  for (const auto n : std::vector{s.target}) {
    const auto is_member = has(s.members, n);
    const auto standing = nodes_[n].standing;
    const auto cannot_copy = standing == node_standing::overdue || standing == node_standing::full ||
                             s.given->barred.contains(nodes_[n].id);
    if (standing != node_standing::leaving && !s.of->unable[n] && (is_member || !cannot_copy))
      continue;
    remove(s, n);
    if (is_member)
      s.retained.push_back(n);
  }
  while (s.target.size() > s.of->replicas)
    remove(s, best_removal(s, false));
}

void placer::fill(shard& s) {
  while (s.target.size() < s.of->replicas) {
    const auto n = best_addition(s);
    if (!n)
      break;
    add(s, *n);
  }
  for (const auto* fallback : {&s.retained, &s.members})
    for (const auto n : *fallback)
      if (s.target.size() < s.of->replicas && !has(s.target, n) &&
          (fallback == &s.retained || !s.given->outdated.contains(nodes_[n].id)))
        add(s, n);
}

void placer::spread(shard& s) {
  while (!s.target.empty() && !s.given->pinned) {
    const auto from = best_removal(s, true);
    const auto crowd = in_zone(s, nodes_[from].zone);
    if (crowd < 2 || !may_give(from))
      return;
    // With fewer zones than replicas most shards are crowded for good, and must not each cost a search of the
    // nodes.
    const auto& open = s.of->open_in_zone;
    auto promising = false;
    for (std::size_t zone = 0; zone < open.size() && !promising; ++zone)
      promising = open[zone] > 0 && in_zone(s, zone) + 2 <= crowd;
    const auto to = promising ? best_addition(s) : std::nullopt;
    if (!to || in_zone(s, nodes_[*to].zone) + 2 > crowd)
      return;
    move({&s, from, *to});
  }
}

// --- one node ------------------------------------------------------------------------------------

void placer::shed(std::size_t n) {
  auto excess = nodes_[n].excess_bytes;
  const auto is_overfull = [&] { return excess > 0 || nodes_[n].total > nodes_[n].replicas_max; };
  if (!is_overfull() || !may_give(n))
    return;
  const auto saving = [&](const shard& s) {
    const auto found = s.given->outdated.find(nodes_[n].id);
    return found == s.given->outdated.end() ? 0 : found->second;
  };
  const auto leaves = [&](const shard& s) { excess -= std::min(excess, s.given->bytes + saving(s)); };
  std::vector<shard*> held;
  for (auto& space : keyspaces_)
    for (auto& s : space.shards)
      if (!s.given->fixed && has(s.target, n))
        held.push_back(&s);
      else if (!s.given->fixed && (has(s.members, n) || s.given->departed.contains(nodes_[n].id)))
        leaves(s);
  std::ranges::stable_sort(held, std::ranges::greater{}, [&](const shard* s) {
    return std::tuple{!has(s->members, n), s->given->bytes + saving(*s), rendezvous(*s, n)};
  });
  std::vector<shard*> outdated;
  std::uint64_t savings = 0;
  for (auto* s : held) {
    if (!is_overfull())
      return;
    // Its own zone is the best place for the successor.
    remove(*s, n);
    const auto limit = std::exchange(nodes_[n].replicas_max, 0);
    const auto to = best_addition(*s);
    nodes_[n].replicas_max = limit;
    add(*s, to.value_or(n));
    if (to) {
      leaves(*s);
    } else if (saving(*s) > 0) {
      outdated.push_back(s);
      savings += saving(*s);
    }
  }
  for (auto* s : outdated)
    if (excess > 0 && savings >= excess)
      remove(*s, n);
}

// --- balance -------------------------------------------------------------------------------------

bool placer::keeps_zones(const hop& h) const {
  const auto from = nodes_[h.from].zone;
  const auto to = nodes_[h.to].zone;
  return from == to || in_zone(*h.replica, to) < in_zone(*h.replica, from);
}

bool placer::may_move(const hop& h, const keyspace* only) const {
  const auto& s = *h.replica;
  if (s.given->fixed || s.given->pinned || !may_take(s, h.to))
    return false;
  if (only == nullptr && s.of->held[h.from].size() <= s.of->held[h.to].size())
    return false;
  return keeps_zones(h);
}

placer::hop placer::as_repair(const hop& h) const {
  for (const auto n : h.replica->target)
    if (const hop repair{h.replica, n, h.to};
        nodes_[n].standing == node_standing::overdue && keeps_zones(repair))
      return repair;
  return h;
}

template <class Visit>
void placer::each_replica(std::size_t n, keyspace* only, Visit visit) {
  for (auto& space : only != nullptr ? std::span{only, 1} : std::span{keyspaces_})
    for (auto* s : space.held[n])
      visit(s);
}

/// Searches for a chain of replicas that are not copied yet, which leads from the donor to a node with at
/// least two fewer. Redirecting them evens the two nodes without another copy. Nodes that an unsuccessful
/// search has visited lead nowhere.
std::vector<placer::hop> placer::free_path(std::size_t donor, keyspace* only,
                                           std::span<const std::size_t> order, std::vector<bool>& visited) {
  if (visited[donor])
    return {};
  visited[donor] = true;
  std::vector<hop> queue{{nullptr, donor, donor}};
  std::set<const shard*> used;  // two hops of one shard could crowd a zone
  std::vector<shard*> uncopied;
  for (std::size_t next = 0; next < queue.size(); ++next) {
    const auto from = queue[next].to;
    uncopied.clear();
    each_replica(from, only, [&](shard* s) {
      if (!s->given->fixed && !has(s->members, from) && used.insert(s).second)
        uncopied.push_back(s);
    });
    for (auto* s : uncopied)
      for (const auto to : order) {
        if (visited[to] || !may_move({s, from, to}, only))
          continue;
        visited[to] = true;
        queue.push_back({s, from, to});
        if (weight(to, only) + 2 > weight(donor, only))
          continue;
        std::vector path{queue.back()};
        while (path.back().from != donor)
          path.push_back(*std::ranges::find(queue, path.back().from, &hop::to));
        return path;
      }
  }
  return {};
}

std::vector<placer::hop> placer::cheapest_move(std::size_t donor, keyspace* only,
                                               std::span<const std::size_t> receivers) {
  for (const auto to : receivers) {
    if (weight(to, only) + 2 > weight(donor, only))
      break;
    std::vector<hop> best;
    std::tuple<bool, bool, std::ptrdiff_t, std::uint64_t> lowest;
    each_replica(donor, only, [&](shard* s) {
      if (!may_move({s, donor, to}, only))
        return;
      // A shard whose other replicas stay in place keeps more of its majority during the move.
      const auto unsettled =
          std::ranges::count_if(s->target, [&](auto n) { return !has(s->members, n) || !may_give(n); });
      const auto chosen = as_repair({s, donor, to});
      const std::tuple rank{!has(s->members, to), chosen.from == donor, unsettled, rendezvous(*s, to)};
      if (best.empty() || rank < lowest) {
        best = {chosen};
        lowest = rank;
      }
    });
    if (!best.empty())
      return best;
  }
  return {};
}

std::vector<std::size_t> placer::emptiest_of_each_kind(std::span<const std::size_t> order) const {
  std::vector<std::size_t> found;
  std::vector<bool> seen(nodes_.size());
  for (const auto n : order)
    if (has_room(n) && !seen[nodes_[n].kind]) {
      // A node that cannot take every shard does not stand for the others.
      seen[nodes_[n].kind] = has_space(n, largest_shard_) && !nodes_[n].barred;
      found.push_back(n);
    }
  return found;
}

/// Moves replicas from the fullest to the emptiest nodes while that evens them. Returns whether it moved any.
bool placer::even(keyspace* only) {
  const auto is_emptier = [&](std::size_t a, std::size_t b) {
    return std::tuple{weight(a, only), nodes_[a].total, nodes_[a].hash} <
           std::tuple{weight(b, only), nodes_[b].total, nodes_[b].hash};
  };
  std::vector<std::size_t> order;
  for (std::size_t n = 0; n < nodes_.size(); ++n)
    if (may_give(n) && (only == nullptr || !only->unable[n]))
      order.push_back(n);
  std::ranges::sort(order, is_emptier);
  std::vector<bool> stuck(nodes_.size());
  for (auto moved = false;; moved = true) {
    const auto receivers = emptiest_of_each_kind(order);
    std::vector<bool> visited(nodes_.size());
    std::vector<hop> path;
    for (auto donor = order.rbegin(); donor != order.rend() && path.empty(); ++donor) {
      if (receivers.empty() || weight(receivers.front(), only) + 2 > weight(*donor, only))
        break;
      if (stuck[*donor])
        continue;
      path = free_path(*donor, only, order, visited);
      if (path.empty())
        path = cheapest_move(*donor, only, receivers);
      stuck[*donor] = path.empty();
    }
    if (path.empty())
      return moved;
    for (const auto& h : path)
      move(h);
    // Only the two ends of the path have another weight.
    const auto ends = {path.front().to, path.back().from};
    for (const auto n : ends)
      std::erase(order, n);
    for (const auto n : ends)
      if (may_give(n))
        order.insert(std::ranges::upper_bound(order, n, is_emptier), n);
  }
}

void placer::run() {
  const auto for_each_shard = [this](void (placer::*step)(shard&)) {
    for (auto& space : keyspaces_)
      for (auto& s : space.shards)
        if (!s.given->fixed)
          (this->*step)(s);
  };
  for_each_shard(&placer::release);
  for_each_shard(&placer::fill);
  for (std::size_t n = 0; n < nodes_.size(); ++n)
    shed(n);
  for_each_shard(&placer::spread);
  // Each move lowers the sum of the squared counts by keyspace, or keeps it and lowers that of the totals, or
  // takes a replica from an overdue node, so this ends.
  for (auto moved = true; moved;) {
    moved = false;
    for (auto& space : keyspaces_)
      moved = even(&space) || moved;
    moved = even(nullptr) || moved;
  }
  for (auto& space : keyspaces_)
    for (auto& s : space.shards) {
      // The nodes that stay keep their order.
      auto& target = s.given->target;
      std::erase_if(target, [&](node_id id) {
        return std::ranges::none_of(s.target, [&](auto n) { return nodes_[n].id == id; });
      });
      for (const auto n : s.target)
        if (std::ranges::find(target, nodes_[n].id) == target.end())
          target.push_back(nodes_[n].id);
    }
}

}  // namespace

void place_replicas(std::span<const placement_node> nodes, std::vector<placement_keyspace>& keyspaces) {
  placer{nodes, keyspaces}.run();
  even_first_places(keyspaces);
}

}  // namespace quorate
