// SPDX-License-Identifier: BSD-3-Clause
// A state machine that is not the same on one node: that node stops serving as soon as it can know, until it has a sound
// state again, and no other one does. And a state that was damaged once: it is sound again soon.
#include "actors/machine_wrapper.hpp"
#include "actors/memory/memory_store.hpp"
#include "actors/sanitized.hpp"
#include "protocols/registry.hpp"
#include "runtime/replica/replica.hpp"
#include "sync/messages.hpp"
#include "tests/harness/sim/explore.hpp"
#include "tests/harness/sim/faulty_role.hpp"
#include "tests/simulation/cluster_sizes.hpp"
#include "tests/tier.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <cstdio>

using namespace quorate;
using namespace quorate::testing;

namespace quarantine_test {

namespace {

constexpr node_id odd_one{2};
constexpr log_index odd_from{6};

/// Writes what the others do not, from an index on. Its answers are right: nobody would notice.
class straying_machine : public machine_wrapper {
public:
  using machine_wrapper::machine_wrapper;
  void apply(log_index index, std::span<const command_view> commands, machine_state& state,
             std::vector<machine_answer>& answers) override {
    machine_wrapper::apply(index, commands, state, answers);
    if (index >= odd_from)
      state.put("\x7fstray", std::to_string(index.value));
  }
};

/// What each replica was told, and has told, at each index; from it, who can know that it differs from a
/// majority.
class quarantine_check : public check {
public:
  /// `in_quarantine`: who ever was; may be null.
  quarantine_check(verdict& result, std::size_t members, std::set<node_id>* in_quarantine = nullptr)
      : check(result), most_(members), in_quarantine_(in_quarantine) {}
  [[nodiscard]] std::string_view name() const override { return "quarantine"; }

  void crashed(node_id node) override {
    // What it only had begun to say may be lost.
    if (!said_.contains(node))
      knows_.erase(node);
    closed_.erase(node);
    in_vain_.erase(node);
    own_.erase(node);
    heard_.erase(node);
  }

  void executed(node_id node, log_index index, std::span<const command_view>) override {
    if (node == odd_one && index >= odd_from)
      odd_.insert(node);
  }
  void stored(const role_start& p, log_index at, std::optional<std::uint64_t> changes) override {
    if (changes)
      return;
    // Its state is another one now; perhaps from one that had strayed and could not know it yet.
    own_.erase(p.node);
    knows_.erase(p.node);
    said_.erase(p.node);
    sound_.insert(p.node);
    replaced_at_[p.node] = at.value;
    for (auto& [node, told] : heard_)
      told.erase(p.node);
    // Its own machine has led it to where it stands now.
    if (!odd_.empty())
      odd_.insert(p.node);
  }

  void taken(const role_start& by, node_id from, const box& message) override {
    if (by.role == role_kind::replica && from != by.node)
      if (const auto* m = message.get<wire::Applied>()) {
        note(heard_[by.node][from], *m);
        learn(by.node);
      }
    const auto* edge_told = message.get<quarantined>();
    if (message.get<stop_serving>() != nullptr || (edge_told != nullptr && !edge_told->why.empty()))
      closed_[by.node].insert(by.role);
    else if (message.get<serve_again>() != nullptr || edge_told != nullptr)
      in_vain_.erase(by.node), closed_[by.node].erase(by.role);
  }

  void sent(const role_start& from, const std::vector<node_id>& to, const box& message) override {
    // Where a state was on its way already, it may be taken over before anybody takes this.
    if (message.get<stop_serving>() != nullptr) {
      sound_.erase(from.node);
      ever_.insert(from.node);
    }
    const auto* m = message.get<wire::Applied>();
    // What it said before it had a sound state may have waited for its disk since, and go out when it has strayed again.
    const auto replaced = replaced_at_.find(from.node);
    const auto outdated = replaced != replaced_at_.end() && m != nullptr && m->next() <= replaced->second;
    if (m != nullptr && !(m->quarantined() && (outdated || sound_.contains(from.node)))) {
      auto& own = own_[from.node];
      note(own, *m);
      own.erase(own.begin(), own.upper_bound(replaced_at_[from.node]));
      learn(from.node);
      if (m->quarantined()) {
        said_.insert(from.node);
        ever_.insert(from.node);
        // Until a difference can be known, a snapshot of the odd one's may have made it the majority's state.
        if (!odd_.contains(from.node) && !most_.reached(odd_.size()))
          fail(text(from) + " is in quarantine, and its state is the others'");
        if (m->durable() > m->next())
          fail(text(from) + " says durable beyond what it has");
      } else if (said_.contains(from.node)) {
        fail(text(from) + " has forgotten that it is in quarantine");
      }
    }
    if (knows_.contains(from.node) && from.role == role_kind::replica) {
      if (message.get<read_job>() != nullptr)
        fail(text(from) + " answers a read, and can know that its state differs from a majority's");
      if (message.get<propose>() != nullptr)
        fail(text(from) + " has a command ordered, and can know that its state differs from a majority's");
      if (const auto* told = message.get<outcomes>())
        for (const auto& one : told->list)
          if (one.code == errc::ok)
            fail(text(from) + " answers a command, and can know that its state differs from a majority's");
    }
    const auto serves = message.get<with_payload<sync::wire::SnapshotPart>>() != nullptr ||
                        message.get<with_payload<sync::wire::Entries>>() != nullptr;
    if (serves && from.role == role_kind::sync && closed_[from.node].contains(role_kind::sync))
      fail(text(from) + " serves " + quorate::text(to.front()) + " from a state that is not a majority's");
  }

  void invoked(const operation& op) override {
    if (closed_[op.at].contains(role_kind::edge))
      in_vain_[op.at].insert(op.number);
  }
  void returned(const operation& op) override {
    if (op.code == errc::ok && op.kind != request_kind::write && in_vain_[op.at].contains(op.number))
      fail(quorate::text(op.at) + " has answered a read in quarantine");
  }

  void ended(const run_outcome&) override {
    for (const auto node : knows_)
      if (!said_.contains(node) && !closed_[node].contains(role_kind::sync))
        fail(quorate::text(node) + " still serves, and can know that its state differs from a majority's");
    if (in_quarantine_ != nullptr)
      *in_quarantine_ = ever_;
  }

private:
  using hashes = std::map<std::uint64_t, std::uint64_t>;

  static void note(hashes& of, const wire::Applied& m) {
    of[m.next()] = m.state_hash();
    auto at = m.checked();
    for (const auto hash : m.hashes()) {
      of[at] = hash;
      at -= 64;
    }
  }

  void learn(node_id node) {
    for (const auto& [at, mine] : own_[node]) {
      std::map<std::uint64_t, std::size_t> votes;
      for (const auto& [from, told] : heard_[node])
        if (const auto found = told.find(at); found != told.end())
          ++votes[found->second];
      for (const auto& [hash, count] : votes)
        if (hash != mine && mine != 0 && most_.reached(count))
          knows_.insert(node);
    }
  }

  majority most_;
  std::set<node_id>* in_quarantine_;
  std::map<node_id, hashes> own_;
  std::map<node_id, std::map<node_id, hashes>> heard_;
  std::set<node_id> odd_;  ///< whose states are not what the others' are, or may not be
  std::set<node_id> knows_;
  std::set<node_id> said_;   ///< durably
  std::set<node_id> ever_;   ///< has said it
  std::set<node_id> sound_;  ///< has had another state since
  std::map<node_id, std::uint64_t> replaced_at_;
  std::map<node_id, std::set<role_kind>> closed_;
  std::map<node_id, std::set<std::uint64_t>> in_vain_;  ///< operations that were asked of a closed edge
};

options how_of(std::size_t members, defect (*wrong)() = nullptr, role_kind role = role_kind::replica) {
  options how;
  how.checks = checks_of("mencius", members);
  how.checks.push_back([members](verdict& v) { return std::make_unique<quarantine_check>(v, members); });
  // Its state does differ, and that is said.
  how.without = {"state", "note"};
  how.mutants.replace_machine = [](std::unique_ptr<state_machine> whole,
                                   node_id node) -> std::unique_ptr<state_machine> {
    if (node != odd_one)
      return whole;
    return std::make_unique<straying_machine>(std::move(whole));
  };
  if (wrong != nullptr)
    how.mutants.replace_role = [wrong, role](std::unique_ptr<any_role> whole,
                                             const role_identity&) -> std::unique_ptr<any_role> {
      if (whole->kind() != role)
        return whole;
      return std::make_unique<faulty_role>(std::move(whole), wrong());
    };
  return how;
}

void shape(scenario& s) {
  // A wiped disk is nobody's majority, and makes that a story of its own.
  std::erase_if(s.faults, [](const fault& f) { return f.kind == fault_kind::wipe; });
  // Who has forgotten its own hashes cannot know.
  s.memory.reset("replica.hashes_max");
}

/// The odd one crashes again and again, and its clients read.
void restarts(scenario& s) {
  shape(s);
  for (int i = 1; i <= 4; ++i)
    s.faults.push_back({i * s.faults_for / 5, 50ms, fault_kind::crash, {odd_one}, 0});
  std::stable_sort(s.faults.begin(), s.faults.end(),
                   [](const auto& a, const auto& b) { return a.at < b.at; });
}

findings explored(std::size_t members, const options& how, void (*shaped)(scenario&), std::uint64_t seeds,
                  std::string_view protocol = "mencius") {
  exploration what;
  what.seeds = seeds;
  what.members = members;
  what.shape = shaped;
  return explore(what, *find_protocol(protocol), how);
}

std::string first_of(const findings& f) {
  return f.failures.empty() ? "nothing"
                            : std::to_string(f.failures.front().seed) + ": " + f.failures.front().failure;
}

/// What has become of a byte.
struct flip {
  std::string key;  ///< of its row; empty: it has not flipped yet
  std::string wrong;
  bool mended = false;
};

/// A whole node on whose disk one byte of the state flips, once its log has come so far.
class flipped_node : public assembly {
public:
  flipped_node(const node_setup& setup, role_runner& runner, std::shared_ptr<flip> byte)
      : whole_(whole_node()(setup, runner)), state_(dynamic_cast<memory_store*>(setup.state)),
        byte_(std::move(byte)) {}
  void start() override { whole_->start(); }
  void on(node_id from, const box& message) override {
    const auto* told = message.get<replica_stats>();
    if (told != nullptr && !byte_->key.empty())
      byte_->mended = state_->get(byte_->key) != byte_->wrong;
    else if (told != nullptr && told->next >= odd_from.value)
      damage(told->next);
    whole_->on(from, message);
  }

private:
  void damage(std::uint64_t next) {
    // An entry of the log: nobody writes it again.
    auto row = state_->last("me", "mf");
    if (!row || !row->first.starts_with("me"))
      return;
    row->second.back() = static_cast<char>(row->second.back() ^ 4);
    byte_->key = row->first;
    byte_->wrong = row->second;
    store_batch changes;
    changes.put(row->first, row->second);
    // Past whoever watches the store's writes.
    static_cast<void>(state_->memory_store::write(changes, log_index{next}));
  }

  std::unique_ptr<assembly> whole_;
  memory_store* state_;
  std::shared_ptr<flip> byte_;
};

defect hears_no_hash() {
  return {nullptr, [](node_id&, box& message) {
            change<wire::Applied>(message, [](wire::Applied& m) {
              m.clear_state_hash();
              m.clear_hashes();
            });
            return true;
          }};
}

defect saves_no_quarantine() {
  return {[](std::vector<effect>& list) {
            std::erase_if(list, [](const effect& e) {
              const auto* s = std::get_if<save_effect>(&e);
              return s != nullptr && s->key == "q";
            });
          },
          nullptr};
}

}  // namespace

TEST_CASE("a node whose state differs from a majority's stops serving as soon as it can know, for good") {
  const auto seeds = run_options_of_environment().seeds / 10;
  for (const auto* protocol : {"mencius", "paxos"})
    for (const std::size_t members : cluster_sizes_for_tier())
      for (auto* shaped : {&shape, &restarts}) {
        auto how = how_of(members);
        how.checks = checks_of(protocol, members);
        how.checks.push_back(
            [members](verdict& v) { return std::make_unique<quarantine_check>(v, members); });
        const auto found = explored(members, how, shaped, seeds_for_tier(seeds / 2), protocol);
        CHECK_MESSAGE(found.failures.empty(), protocol << " " << members << ": " << first_of(found));
        std::printf("quarantine, %s, %zu members: %s\n", protocol, members, text(found).c_str());
      }
}

TEST_CASE("without any fault beside, the node that differs is in quarantine soon, and no other one") {
  for (std::uint64_t seed = 1; seed <= (full_run() ? 20 : 4); ++seed)
    for (const std::size_t members : {3, 4, 5}) {
      auto s = scenario::from_seed(seed, members, "mencius");
      s.faults.clear();
      s.network = {};
      s.memory.reset("replica.hashes_max");
      auto how = how_of(members);
      std::set<node_id> in_quarantine;
      how.checks.back() = [&](verdict& v) {
        return std::make_unique<quarantine_check>(v, members, &in_quarantine);
      };
      const auto result = run(s, *find_protocol("mencius"), how);
      CHECK_MESSAGE(result.ok, result.failure << "\n" << result.replay);
      CHECK(in_quarantine == std::set{odd_one});
    }
}

TEST_CASE("a byte that flips in one node's state is noticed at the next exchange, and that node has a sound "
          "state again") {
  const std::uint64_t seeds = full_run() ? 40 : 10;
  std::size_t noticed = 0;
  for (const auto& p : all_protocols())
    for (std::uint64_t seed = 1; seed <= seeds; ++seed) {
      CAPTURE(p.name);
      CAPTURE(seed);
      auto s = scenario::from_seed(seed, 3, p.name);
      // Who takes its state from the node before that can know spreads what is wrong.
      s.faults.clear();
      s.log = {};
      if (seed % 2 == 0)
        s.network = {};
      s.machine = "append_log";
      s.memory.set("replica.hash_every", 4);
      s.memory.set("replica.hash_again_ms", 200);
      // Until then it is read as it is.
      s.clients.reads = s.clients.local_reads = 0;
      s.clients.operations_max = std::max<std::uint64_t>(s.clients.operations_max, 60);
      const auto byte = std::make_shared<flip>();
      options how;
      how.checks = checks_of(p.name, 3);
      how.without = {"note"};
      how.make = [byte](const node_setup& setup, role_runner& runner) -> std::unique_ptr<assembly> {
        if (setup.self != odd_one)
          return whole_node()(setup, runner);
        return std::make_unique<flipped_node>(setup, runner, byte);
      };
      const auto result = run(s, p, how);
      CHECK_MESSAGE((result.ok && (byte->mended || byte->key.empty())), result.failure << "\n"
                                                                                       << result.replay);
      noticed += byte->mended ? 1 : 0;
    }
  CHECK(noticed > seeds * 5 / 2);
}

TEST_CASE("a replica that compares nothing or forgets its quarantine is caught" * doctest::skip(sanitized)) {
  struct row {
    std::string_view name;
    defect (*wrong)();
    role_kind role;
    void (*shaped)(scenario&);
  };
  for (const auto& r : {row{"hears no hash", hears_no_hash, role_kind::replica, shape},
                        row{"saves no quarantine", saves_no_quarantine, role_kind::replica, restarts}}) {
    const auto found = explored(3, how_of(3, r.wrong, r.role), r.shaped, 500);
    CHECK_MESSAGE(!found.failures.empty(), r.name);
    CHECK(first_of(found).find("quarantine: ") != std::string::npos);
    std::printf("quarantine, %s: %s\n", std::string{r.name}.c_str(), first_of(found).c_str());
  }
}

}  // namespace quarantine_test
