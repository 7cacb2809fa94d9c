// SPDX-License-Identifier: BSD-3-Clause
// The confirmation of results, in a model of one group. A result depends on a setting that changes unnoticed when a member restarts.
// Hashes are lost, repeated and reordered, members are killed, and members are replaced by copies of others.
#include "actors/hash.hpp"
#include "actors/prng.hpp"
#include "runtime/replica/hash_witnesses.hpp"
#include "tests/known_seeds.hpp"
#include "tests/tier.hpp"

#include <doctest/doctest.h>

#include <algorithm>

namespace quorate::testing::confirmation_model {

namespace {

enum class mutant : std::uint8_t {
  none,
  shows_at_once,
  sends_before_write,
  counts_any_hash,
  hands_over_alone
};

struct replica_model {
  std::vector<std::uint64_t> hashes{1};  ///< of the state at each index
  std::size_t written = 1;               ///< of `hashes`
  std::uint64_t setting = 0;
  hash_witnesses witnesses = {};

  [[nodiscard]] std::size_t next() const { return hashes.size() - 1; }
};

class world {
public:
  world(std::uint64_t seed, mutant fault) : random_(seed), fault_(fault), replicas_(seed % 3 == 0 ? 5 : 3) {
    auto& first = members_from_[0];
    for (std::uint32_t id = 0; id < replicas_.size(); ++id)
      first.push_back({node_id{id}, {}, {}});
  }

  /// Returns false if two results have been shown for one batch.
  bool run() {
    for (auto step = 0; step < 3'000 && is_consistent_; ++step) {
      const auto id = static_cast<std::uint32_t>(random_.below(replicas_.size()));
      const auto draw = random_.below(100);
      if (draw < 20)
        execute(id);
      else if (draw < 30)
        replicas_[id].written = replicas_[id].hashes.size();
      else if (draw < 50)
        send_hash(id);
      else if (draw < 90)
        deliver();
      else if (draw < 94)
        kill(replicas_[id]);
      else if (draw < 99)
        repair(id);
      else
        replace_member();
      show(replicas_[id]);
    }
    return is_consistent_;
  }

  [[nodiscard]] std::size_t shown() const { return shown_.size(); }

private:
  struct sent_hash {
    node_id from;
    std::size_t to;
    std::size_t at;
    std::uint64_t hash;
  };

  [[nodiscard]] const std::vector<member>& members_at(std::size_t index) const {
    return std::prev(members_from_.upper_bound(index))->second;
  }
  /// Whether a majority of the members at this index has written this state there.
  [[nodiscard]] bool is_on_majority(std::size_t index, std::uint64_t hash) const {
    const auto& members = members_at(index);
    return 2 * std::ranges::count_if(members,
                                     [&](const member& one) {
                                       const auto& other = replicas_[one.id.value];
                                       return other.written > index && other.hashes[index] == hash;
                                     }) >
           std::ssize(members);
  }

  void execute(std::uint32_t id) {
    auto& one = replicas_[id];
    // The votes on the batch that changes the members are modelled in agreement_model_test.cpp.
    const auto hands_over = members_from_.contains(one.next() + 1);
    if (one.next() > shown_.size() + 3 ||
        (hands_over && fault_ != mutant::hands_over_alone && !is_on_majority(one.next(), one.hashes.back())))
      return;
    one.hashes.push_back(detail::hash_word(one.hashes.back(), hands_over ? 0 : one.setting));
    if (hands_over)
      one.witnesses.clear();
    one.witnesses.reached(log_index{one.next()}, one.hashes.back());
  }

  void send_hash(std::uint32_t id) {
    const auto& one = replicas_[id];
    const auto at = fault_ == mutant::sends_before_write ? one.next() : one.written - 1;
    for (std::size_t to = 0; to < replicas_.size(); ++to)
      if (!random_.chance(20))
        network_.push_back({node_id{id}, to, at, one.hashes[at]});
  }

  void deliver() {
    if (network_.empty())
      return;
    std::swap(network_[random_.below(network_.size())], network_.back());
    const auto [from, to, at, hash] = network_.back();
    if (!random_.chance(5))
      network_.pop_back();
    auto& one = replicas_[to];
    if (at > one.next())
      one.witnesses.ahead(from, log_index{at}, hash);
    else if (one.hashes[at] == hash || fault_ == mutant::counts_any_hash)
      one.witnesses.matches(from, log_index{at});
    show(one);
  }

  void kill(replica_model& one) {
    one.hashes.resize(one.written);
    one.witnesses.clear();
    one.setting = random_.chance(30) ? 1 : 0;
  }

  /// A replica gives up its state only for one that is on a majority.
  void repair(std::uint32_t id) {
    auto& one = replicas_[id];
    const auto& source = replicas_[random_.below(replicas_.size())];
    const auto at = std::min(one.written, source.written) - 1;
    if (one.hashes[at] == source.hashes[at] || !is_on_majority(at, source.hashes[at]))
      return;
    one.hashes.assign(source.hashes.begin(),
                      source.hashes.begin() + static_cast<std::ptrdiff_t>(source.written));
    one.written = source.written;
    one.witnesses.clear();
  }

  void replace_member() {
    const auto end = std::ranges::max(replicas_, {}, &replica_model::next).next();
    if (members_from_.rbegin()->first > end)
      return;
    auto members = members_at(end);
    members[random_.below(members.size())].id = node_id{static_cast<std::uint32_t>(replicas_.size())};
    members_from_[end + 1] = std::move(members);
    auto copy = replicas_[random_.below(replicas_.size())];
    copy.witnesses.clear();
    copy.written = copy.hashes.size();
    replicas_.push_back(std::move(copy));
  }

  void show(const replica_model& one) {
    const auto end =
        fault_ == mutant::shows_at_once ? one.next() : one.witnesses.confirmed(members_at(one.next())).value;
    for (std::size_t index = 0; index <= end; ++index) {
      if (index == shown_.size())
        shown_.push_back(one.hashes[index]);
      is_consistent_ = is_consistent_ && shown_[index] == one.hashes[index];
    }
  }

  prng random_;
  mutant fault_;
  std::vector<replica_model> replicas_;                      ///< by ID
  std::map<std::size_t, std::vector<member>> members_from_;  ///< by the first index of their epoch
  std::vector<sent_hash> network_;
  std::vector<std::uint64_t> shown_;
  bool is_consistent_ = true;
};

}  // namespace

TEST_CASE("no two results of one batch are ever shown") {
  std::size_t shown = 0;
  const auto seeds = seeds_for_tier(3'000);
  for (std::uint64_t seed = 1; seed <= seeds; ++seed) {
    world model{seed, mutant::none};
    REQUIRE_MESSAGE(model.run(), "seed " << seed);
    shown += model.shown();
  }
  CHECK(shown > 5 * seeds);
}

TEST_CASE("the model of the confirmation catches each of its mutants") {
  for (const auto& [name, fault] : std::map<std::string, mutant>{
           {"shows a result at once", mutant::shows_at_once},
           {"sends a hash before its record is written", mutant::sends_before_write},
           {"counts any hash", mutant::counts_any_hash},
           {"changes the members without a majority's state", mutant::hands_over_alone}})
    CHECK_MESSAGE(any_seed("confirmation: " + name, 5'000,
                           [&](std::uint64_t seed) {
                             return !world{seed, fault}.run();
                           }),
                  name);
}

}  // namespace quorate::testing::confirmation_model
