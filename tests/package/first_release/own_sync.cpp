// SPDX-License-Identifier: BSD-3-Clause
// Runs a sync strategy that follows the first release's README, using only that release's paths and names.
#include "actors/bytes.hpp"
#include "actors/role_host.hpp"
#include "protocols/registry.hpp"
#include "sync/registry.hpp"
#include "sync/type_ids.hpp"
#include "tests/harness/simulator.hpp"

#include <iostream>

using namespace quorate;

namespace {

std::size_t installed_snapshots = 0;

/// Asks a peer for its log or its whole state, in one message, and hands a state to the replica row by row.
class whole_states {
public:
  using state_message = with_payload<sync::wire::SnapshotPart>;
  using out = outbox<sync::wire::Pull, state_message, fetch_log, apply_entries, stage_snapshot>;
  using handles = messages<catch_up, sync::wire::Pull, state_message, log_part, log_gone, came_to>;
  static constexpr port place = port::sync;

  explicit whole_states(sync::pull_setup setup) : setup_(std::move(setup)) {}

  void on(node_id /*from*/, const catch_up& message, out& o) {
    next_ = message.next;
    peers_ = message.ahead;
    ask(o);
  }
  void on(node_id from, const sync::wire::Pull& message, out& o) {
    o.send(setup_.self, fetch_log{from, token{message.token()}, log_index{message.from()}});
  }
  void on(node_id /*from*/, const log_part& message, out& o) {
    state_message answer;
    std::string bytes;
    for (const auto& entry : message.entries) {
      const auto& id = entry.value.id;
      for (const std::uint64_t number :
           {std::uint64_t{entry.epoch.value}, entry.at.value, std::uint64_t{id.node.value},
            std::uint64_t{id.boot.value}, std::uint64_t{id.number}})
        put_little(bytes, number);
      put_text(bytes, entry.value.body.view());
    }
    answer.head.set_token(message.transfer.value);
    answer.head.set_at(message.from.value);
    answer.body = payload{std::move(bytes)};
    o.send(message.peer, std::move(answer));
  }
  void on(node_id /*from*/, const log_gone& message, out& o) {
    state_message answer;
    std::string bytes;
    message.view->scan({}, {}, [&](std::string_view key, std::string_view value) {
      put_text(bytes, key);
      put_text(bytes, value);
      return true;
    });
    answer.head.set_token(message.transfer.value);
    answer.head.set_at(message.at.value);
    answer.head.set_last(true);
    answer.body = payload{std::move(bytes)};
    o.send(message.peer, std::move(answer));
  }
  void on(node_id /*from*/, const state_message& message, out& o) {
    if (unanswered_ > 0 || message.body.empty())
      return;
    if (message.head.last())
      hand_in_state(message, o);
    else
      hand_in_entries(message, o);
  }
  void on(node_id /*from*/, const came_to& message, out& o) {
    ENSURE(unanswered_ > 0, "the replica has answered twice");
    if (--unanswered_ > 0)
      return;
    if (staged_at_ && message.next >= *staged_at_)
      ++installed_snapshots;
    ENSURE(!staged_at_ || message.next >= *staged_at_, "a whole snapshot was not installed");
    staged_at_.reset();
    next_ = message.next;
    ask(o);
  }

private:
  static void put_text(std::string& bytes, std::string_view text) {
    put_little(bytes, static_cast<std::uint32_t>(text.size()));
    bytes += text;
  }
  static std::string take_text(byte_reader& in) { return std::string{in.take(in.little<std::uint32_t>())}; }

  void ask(out& o) {
    if (peers_.empty() || unanswered_ > 0)
      return;
    sync::wire::Pull pull;
    pull.set_token(++transfers_);
    pull.set_from(next_.value);
    o.send(peers_[transfers_ % peers_.size()], std::move(pull));
  }

  void hand_in_state(const state_message& message, out& o) {
    staged_at_ = log_index{message.head.at()};
    for (byte_reader in{message.body.view()}; !in.at_end();) {
      stage_snapshot part;
      part.transfer = token{message.head.token()};
      part.part = unanswered_++;
      part.at = log_index{message.head.at()};
      auto key = take_text(in);
      part.pairs.emplace_back(std::move(key), take_text(in));
      part.last = in.at_end();
      o.send(setup_.self, std::move(part));
    }
  }

  void hand_in_entries(const state_message& message, out& o) {
    apply_entries entries{token{message.head.token()}, log_index{message.head.at()}, {}};
    for (byte_reader in{message.body.view()}; !in.at_end();) {
      const auto number = [&in] { return in.little<std::uint64_t>(); };
      const epoch_id epoch{number()};
      const cursor at{number()};
      const batch_id id{node_id{static_cast<std::uint32_t>(number())}, boot_id{number()}, number()};
      entries.entries.push_back({epoch, at, {id, payload{take_text(in)}}});
    }
    ++unanswered_;
    o.send(setup_.self, std::move(entries));
  }

  sync::pull_setup setup_;
  std::vector<node_id> peers_;
  log_index next_;
  std::uint64_t transfers_ = 0;
  std::uint64_t unanswered_ = 0;
  std::optional<log_index> staged_at_;
};

std::unique_ptr<any_role> make_whole_states(const sync::pull_setup& setup) {
  return std::make_unique<role_host<whole_states>>(setup);
}

}  // namespace

int main() {
  const sync::strategy own{"whole-states", &make_whole_states};
  testing::options how;
  how.mutants.bend_role = [&](std::unique_ptr<any_role> role, const role_identity& who) {
    return role->place() == port::sync ? own.make({who.members, who.self.node, who.self.boot, {}})
                                       : std::move(role);
  };
  for (std::uint64_t seed = 1; installed_snapshots < 3; ++seed) {
    ENSURE(seed <= 200, "no scenario has needed a snapshot");
    const auto outcome =
        testing::run(testing::scenario::from_seed(seed, 3, "paxos"), *find_protocol("paxos"), how);
    if (!outcome.ok) {
      std::cerr << "seed " << seed << ": " << outcome.failure << "\n";
      return 1;
    }
  }
}
