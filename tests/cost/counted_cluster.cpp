// SPDX-License-Identifier: BSD-3-Clause
#include "tests/cost/counted_cluster.hpp"

#include "actors/crash_notes.hpp"
#include "actors/ensure.hpp"
#include "runtime/framework/pools/instances/pool_host.hpp"
#include "runtime/node/setup/node_of_spec.hpp"
#include "runtime/node/setup/pools_of_spec.hpp"
#include "runtime/node/shell/node_host.hpp"
#include "tests/cost/counted_storage.hpp"
#include "tests/harness/caf/deterministic_system.hpp"

#include <caf/make_actor.hpp>
#include <caf/monitorable_actor.hpp>

namespace quorate::testing::cost {

namespace {

/// Stands for an actor of another node, and counts the messages to it.
class counting_proxy final : public caf::monitorable_actor {
public:
  counting_proxy(caf::actor_config& config, caf::strong_actor_ptr target, counts& sender)
      : caf::monitorable_actor(config), target_(std::move(target)), sender_(sender) {}

  using caf::monitorable_actor::enqueue;
  bool enqueue(caf::mailbox_element_ptr element, caf::execution_unit*) override {
    const allocation_scope ignored{nullptr};
    ++sender_.peer_messages;
    // Without a context, the target is scheduled in its own system.
    return target_->get()->enqueue(std::move(element), nullptr);
  }
  /// Required by `caf::make_actor`.
  void setup_metrics() {}

private:
  caf::strong_actor_ptr target_;
  counts& sender_;
};

}  // namespace

struct counted_cluster::member {
  node_spec self;
  counts work;
  deterministic_system actors{1};
  /// Its fixed order is used, because in a seeded one any change would alter all later choices.
  caf::scheduler::test_coordinator& scheduler =
      dynamic_cast<caf::scheduler::test_coordinator&>(actors.system().scheduler());
  std::shared_ptr<links> peers;
  std::unique_ptr<node_host> host;

  [[nodiscard]] caf::strong_actor_ptr proxy_of(const caf::strong_actor_ptr& target) {
    auto& system = actors.system();
    caf::actor_config config;
    return caf::make_actor<counting_proxy, caf::strong_actor_ptr>(system.next_actor_id(), system.node(),
                                                                  &system, config, target, work);
  }

  /// Lets one actor handle one message. \pre an actor has one
  void step() {
    // A deque allocates at the ends of its blocks. A new one that begins inside a block keeps that out of the count.
    decltype(scheduler.jobs) jobs(1);
    jobs.insert(jobs.end(), scheduler.jobs.begin(), scheduler.jobs.end());
    jobs.pop_front();
    scheduler.jobs.swap(jobs);
    const allocation_scope counted{&work.allocations};
    scheduler.run_once();
    ++work.actor_messages;
  }
};

counted_cluster::counted_cluster(const cluster_spec& spec, const machine_factory& make_machine,
                                 shared_pools pools)
    : pools_(std::move(pools)) {
  for (const auto& self : spec.nodes) {
    auto& node = *members_.emplace_back(std::make_unique<member>());
    node.self = self;
    // No transport acknowledges messages, so the links have no limit.
    node.peers = std::make_shared<links>(self.id, std::vector<node_id>{}, 0);
  }
  for (const auto& node : members_)
    start(*node, spec, make_machine);
  run_until_idle();
}

counted_cluster::~counted_cluster() {
  for (const auto& node : members_) {
    node->host.reset();
    for (const auto& other : members_)
      node->peers->know(other->self.id).reset();
  }
  run_until_idle();
}

void counted_cluster::start(member& node, const cluster_spec& spec, const machine_factory& make_machine) {
  const auto state = std::make_shared<counted_store>(node.work);
  node_host_setup setup;
  setup.target = std::make_shared<counted_journal>(node.work);
  setup.shards = std::make_shared<counted_shard_stores>(node.work);
  setup.kept = {setup.target, state};
  setup.node = node_of_spec(spec, node.self, disk_id{node.self.id.value}, boot_id{1}, make_machine);
  setup.node.addresses.clear();
  // Hashing the state gets a share of the time. It takes none here, so it would run far more often than on a real node.
  setup.node.memory.set("replica.hash_every", std::uint64_t{1} << 30);
  const std::shared_ptr<crash_notes::word[]> notes{new crash_notes::word[crash_notes::word_count]};
  setup.node.program = {.id = 1, .crashes = std::make_shared<crash_notes>(notes, 1)};
  setup.node.state = state.get();
  setup.node.saved = setup.target.get();
  if (pools_)
    setup.pools = std::make_shared<pool_host>(pool_host_setup{
        .definitions = pools_,
        .roles = std::get<pool_setup>(pools_of_spec(spec, node.self.name, interfaces_of(pools_))),
        .node = node.self.name,
        .system = &node.actors.system(),
        .has_threads = false,
        .seed = node.self.id.value});
  setup.links = node.peers;
  setup.threads = false;
  setup.wall_clock = [](time_point now) { return std::chrono::years{60} + now; };
  setup.log = [](severity, std::string_view, const std::string&) {};
  setup.fatal = [](const std::string& why) { ENSURE(false, why); };
  setup.published = [this, &node](const role_address& role, const caf::strong_actor_ptr& handle) {
    for (const auto& other : members_)
      if (other.get() != &node)
        other->peers->know(node.self.id).add(role, other->proxy_of(handle));
  };
  setup.withdrawn = [](const role_address&) {};
  setup.replies.add(edge_id{0}, [this](const std::vector<client_reply>& replies) {
    const allocation_scope ignored{nullptr};
    replies_.insert(replies_.end(), replies.begin(), replies.end());
  });
  setup.feeds = [this](const std::vector<feed_part>& parts) {
    const allocation_scope ignored{nullptr};
    for (const auto& part : parts) {
      ENSURE(part.code == errc::ok, "the stream has ended: " + std::string{part.why.view()});
      rows_.insert(rows_.end(), part.rows.begin(), part.rows.end());
    }
  };
  node.host = std::make_unique<node_host>(node.actors.system(), std::move(setup));
}

void counted_cluster::run_until_idle() {
  while (std::ranges::any_of(members_, [](const auto& node) { return node->scheduler.has_job(); }))
    for (const auto& node : members_)
      while (node->scheduler.has_job())
        node->step();
}

void counted_cluster::run_for(std::chrono::milliseconds time) {
  for (; time.count() > 0; --time) {
    for (const auto& node : members_)
      node->scheduler.advance_time(std::chrono::milliseconds{1});
    run_until_idle();
  }
}

std::vector<client_reply> counted_cluster::submit(std::vector<client_request> requests) {
  const auto expected = requests.size();
  for (auto& request : requests)
    request.id = token{++requests_};
  {
    const allocation_scope counted{&members_.front()->work.allocations};
    members_.front()->host->submit(std::move(requests));
  }
  run_until_idle();
  do
    run_for(std::chrono::milliseconds{1});
  while (replies_.size() < expected);
  return std::exchange(replies_, {});
}

void counted_cluster::subscribe(feed_subscribe request) {
  ENSURE(stream_ == token{}, "a counted cluster has only one stream");
  request.id = stream_ = token{++requests_};
  members_.front()->host->subscribe(std::move(request));
  run_until_idle();
}

std::vector<feed_row> counted_cluster::await_rows(std::chrono::milliseconds timeout) {
  for (; rows_.empty() && timeout.count() > 0; --timeout)
    run_for(std::chrono::milliseconds{1});
  auto rows = std::exchange(rows_, {});
  feed_credit credit{stream_};
  for (const auto& row : rows)
    credit.bytes += row.bytes.size();
  {
    const allocation_scope counted{&members_.front()->work.allocations};
    members_.front()->host->give_credit(credit);
  }
  run_until_idle();
  return rows;
}

std::vector<counts> counted_cluster::take_counts() {
  std::vector<counts> all;
  all.reserve(members_.size());
  for (const auto& node : members_)
    all.push_back(std::exchange(node->work, {}));
  return all;
}

void counted_cluster::send_needless_message() {
  const auto replica = members_[0]->peers->know(members_[1]->self.id).find(lasting_role(role_kind::replica));
  replica->enqueue(nullptr, caf::make_message_id(), caf::make_message(caf::tick_atom_v), nullptr);
}

}  // namespace quorate::testing::cost
