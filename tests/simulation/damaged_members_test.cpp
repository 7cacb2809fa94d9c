// SPDX-License-Identifier: BSD-3-Clause
// Damage to the states of sync, membership, founding and balancer.
#include "balancers/balancer.hpp"
#include "protocols/registry.hpp"
#include "runtime/members/founding.hpp"
#include "runtime/members/membership.hpp"
#include "sync/push_pull.hpp"
#include "tests/simulation/damaged.hpp"
#include "tests/simulation/mencius_mutants.hpp"

using namespace quorate;
using namespace quorate::testing;

namespace quorate::testing {

// --- sync
// --------------------------------------------------------------------------------------------------------

template <>
struct spoil<sync::exchange> {
  using role = sync::push_pull;

  static bool ask_itself(role& p) {
    if (!p.getting_)
      return false;
    p.getting_->peers.front() = p.setup_.self;
    return true;
  }
  static bool take_too_much(role& p) {
    if (!p.getting_)
      return false;
    p.getting_->under_way = role::credits_max + 1;
    return true;
  }
  static bool want_too_much(role& p) {
    if (!p.getting_)
      return false;
    p.getting_->chunk_bytes = p.chunk_bytes_max_ + 1;
    return true;
  }
  static bool renew_token(role& p) {
    if (!p.getting_)
      return false;
    ++p.transfers_;
    return true;
  }
  static bool leave_early(role& p) {
    // Before a chunk is taken, older ones may lie there.
    if (!(p.getting_ && p.getting_->next > p.getting_->applied))
      return false;
    p.getting_->early_entries[p.getting_->next.value] = {};
    return true;
  }
  static bool mix_parts(role& p) {
    if (!(p.getting_ && p.getting_->question == 0))
      return false;
    ++p.getting_->part;
    return true;
  }
  static bool stage_nothing(role& p) {
    if (!(p.getting_ && !p.getting_->finished && p.getting_->with_replica == 0))
      return false;
    p.getting_->finished = true;
    return true;
  }
  static bool give_too_much(role& p) {
    if (p.serving_.empty())
      return false;
    p.serving_.begin()->second.credits = role::credits_max + 1;
    return true;
  }
  static bool forget_to_fetch(role& p) {
    for (auto& [peer, s] : p.serving_)
      if (s.fetching && s.credits > 0) {
        s.fetching.reset();
        return true;
      }
    return false;
  }
  static bool serve_in_quarantine(role& p) {
    if (p.serving_.empty())
      return false;
    p.serves_ = false;
    return true;
  }
  static bool lose_part(role& p) {
    for (auto& [peer, s] : p.serving_)
      if (s.answers && s.part > 0) {
        s.part = s.made + 1;
        return true;
      }
    return false;
  }
};

// --- members
// -----------------------------------------------------------------------------------------------------

template <>
struct spoil<membership> {
  using role = membership;

  static bool claim_majority(role& m) {
    m.majority_ = !m.majority_;
    return true;
  }
  static bool reach_stranger(role& m) { return m.reachable_.emplace(node_id{99}, false).second; }
  static bool hear_stranger(role& m) { return m.claims_.try_emplace(node_id{99}).second; }
  static bool wait_for_majority(role& m) {
    if (!m.majority_)
      return false;
    m.none_since_ = time_point{};
    return true;
  }
  static bool tell_lost(role& m) {
    if (m.none_since_)
      return false;
    m.told_.majority_lost = true;
    return true;
  }
  static bool tell_full(role& m) {
    if (!m.majority_)
      return false;
    m.told_.room_to_free = false;
    return true;
  }
};

template <>
struct spoil<founding> {
  using role = founding;

  static bool take_disk(role& f) {
    ++f.disks_.at(f.setup_.self).value;
    return true;
  }
  static bool confirm_unsaved(role& f) {
    if (f.phase_ != wire::Hello::BLANK)
      return false;
    f.list_ = f.setup_.spec;
    return true;
  }
  static bool lose_disk(role& f) {
    if (f.list_.members_size() == 0)
      return false;
    f.list_.mutable_members(0)->set_disk(0);
    return true;
  }
  static bool change_disk(role& f) {
    for (auto& m : *f.list_.mutable_members())
      if (m.id() == f.setup_.self.value) {
        m.set_disk(m.disk() + 1);
        return true;
      }
    return false;
  }
  static bool change_spec(role& f) {
    if (f.list_.members_size() == 0)
      return false;
    f.list_.set_protocol("another");
    return true;
  }
  static bool wait_for_itself(role& f) { return f.confirmed_.emplace(f.setup_.self, "list").second; }
};

// --- balancer
// ----------------------------------------------------------------------------------------------------

template <>
struct spoil<balancers::accounts> {
  static bool lose_itself(balancers::accounts& a, node_id self) {
    a.all_.at(self).reachable = false;
    return true;
  }
  static bool fail_more(balancers::accounts& a, node_id self) {
    a.all_.at(self).known.failures = 2;
    return true;
  }
};

template <>
struct spoil<balancer> {
  using role = balancer;

  static bool lose_itself(role& b) {
    return spoil<balancers::accounts>::lose_itself(b.accounts_, b.setup_.self);
  }
  static bool fail_more(role& b) { return spoil<balancers::accounts>::fail_more(b.accounts_, b.setup_.self); }
  static bool miscount(role& b) {
    ++b.outstanding_;
    return true;
  }
  static bool offer_twice(role& b) {
    if (b.offered_.empty())
      return false;
    b.offered_.push_back(b.offered_.front());
    b.outstanding_ += b.offered_.front().outstanding;
    return true;
  }
  static bool turn_away(role& b) {
    if (b.accounts_.pickable({}).empty())
      return false;
    b.turned_away_ = true;
    return true;
  }
  static bool lose_policy(role& b) {
    b.policy_.reset();
    return true;
  }
};

}  // namespace quorate::testing

TEST_CASE("sync sees that its own state is damaged") {
  using p = spoil<sync::exchange>;
  see_all(
      role_kind::sync,
      {harm_to<p::role, p::ask_itself>("asks itself", "from this very node", much_is_forgotten),
       harm_to<p::role, p::take_too_much>("gets more at once than it asks for", "than anybody gives",
                                          much_is_forgotten),
       harm_to<p::role, p::want_too_much>("wants chunks that are too long", "another size",
                                          much_is_forgotten),
       harm_to<p::role, p::renew_token>("mixes up its transfers", "an earlier transfer", much_is_forgotten),
       harm_to<p::role, p::leave_early>("leaves what it wants", "was not taken", much_is_forgotten),
       harm_to<p::role, p::mix_parts>("counts parts of no answer", "nothing was asked", much_is_forgotten),
       harm_to<p::role, p::stage_nothing>("takes a transfer for whole", "the replica will not say",
                                          much_is_forgotten),
       harm_to<p::role, p::give_too_much>("gives more at once than it may", "than anybody may ask for",
                                          much_is_forgotten),
       harm_to<p::role, p::forget_to_fetch>("forgets that it reads the log", "the log is not read for it",
                                            much_is_forgotten),
       harm_to<p::role, p::serve_in_quarantine>("serves in quarantine", "goes on in quarantine",
                                                much_is_forgotten),
       harm_to<p::role, p::lose_part>("loses its place in an answer", "has no part", much_is_forgotten)},
      *find_protocol("mencius"));
}

TEST_CASE("membership, founding and balancer see that their own state is damaged") {
  const auto& ordering = *find_protocol("mencius");
  using m = spoil<membership>;
  see_all(
      role_kind::membership,
      {harm_to<m::role, m::claim_majority>("miscounts whom it reaches", "majority"),
       harm_to<m::role, m::reach_stranger>("counts a stranger", "is no other member"),
       harm_to<m::role, m::hear_stranger>("believes a stranger", "or is no member"),
       harm_to<m::role, m::wait_for_majority>("waits for a majority that it has", "waits for a majority"),
       harm_to<m::role, m::tell_lost>("tells the edge of a majority lost", "and knows of one"),
       harm_to<m::role, m::tell_full>("tells the edge of disks that are full", "only what grows has room")},
      ordering);
  using f = spoil<founding>;
  see_all(role_kind::founding,
          {harm_to<f::role, f::take_disk>("takes another disk for its own", "for its own"),
           harm_to<f::role, f::confirm_unsaved>("stands by what it has not saved", "has not saved"),
           harm_to<f::role, f::lose_disk>("founds without a disk", "has no disk"),
           harm_to<f::role, f::change_disk>("founds with another disk", "another disk of its own"),
           harm_to<f::role, f::change_spec>("founds another cluster", "another spec"),
           harm_to<f::role, f::wait_for_itself>("hears itself", "waits for its own word")},
          ordering);
  using b = spoil<balancer>;
  see_all(role_kind::balancer,
          {harm_to<b::role, b::lose_itself>("cannot reach itself", "cannot be reached"),
           harm_to<b::role, b::fail_more>("counts more failures than commands", "that cannot be"),
           harm_to<b::role, b::miscount>("counts a command too many", "commands with those that it offers"),
           harm_to<b::role, b::offer_twice>("offers a node twice", "twice"),
           harm_to<b::role, b::turn_away>("turns the edge away", "some node would take commands"),
           harm_to<b::role, b::lose_policy>("loses its policy", "has no policy")},
          ordering);
}
