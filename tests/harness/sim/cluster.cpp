// SPDX-License-Identifier: BSD-3-Clause
#include "tests/harness/sim/cluster.hpp"

#include "actors/ensure.hpp"
#include "actors/round_trip_window.hpp"
#include "balancers/registry.hpp"
#include "protocols/quorum.hpp"
#include "protocols/registry.hpp"
#include "runtime/members/epoch_record.hpp"
#include "runtime/replica/log_rows.hpp"
#include "runtime/state/store_keys.hpp"
#include "tests/harness/core/store_difference.hpp"
#include "tests/harness/core/watched_machine.hpp"

#include <algorithm>

namespace quorate::testing {

namespace {

/// What a node knows of its links, from the model of the network.
class simulated_account : public link_account {
public:
  /// `self`: its place, and `place_of` gives that of a number; links are counted by places.
  simulated_account(node_id self, std::function<std::optional<node_id>(node_id)> place_of,
                    network_model& network, const event_queue& events)
      : self_(self), place_of_(std::move(place_of)), network_(network), events_(events) {}

  [[nodiscard]] mark handed(node_id to) const override {
    const auto n = other(to);
    return n ? mark{0, network_.handed(self_, *n)} : mark{};
  }
  [[nodiscard]] bool taken(node_id to, const mark& upto) const override {
    const auto n = other(to);
    return !n || network_.taken(self_, *n, events_.now()) >= upto.bytes;
  }
  [[nodiscard]] bool arriving(node_id from) const override {
    const auto n = other(from);
    return n && network_.arriving(*n, self_, events_.now());
  }
  [[nodiscard]] bool arriving_in_background(node_id from) const override { return arriving(from); }
  [[nodiscard]] duration transfer(node_id from) const override {
    const auto n = other(from);
    return n ? network_.transfer(*n, self_, events_.now()) : duration{};
  }
  [[nodiscard]] duration transfer_in_background(node_id from) const override { return transfer(from); }
  [[nodiscard]] bool background_on_its_way(node_id to) const override { return !idle(to); }
  [[nodiscard]] duration round_trip(node_id to) const override {
    const auto* window = window_of(to);
    return window == nullptr ? duration{} : window->minimum();
  }
  void record_round_trip(node_id to, duration sample) const override {
    if (auto* window = window_of(to))
      window->add(sample, events_.now());
  }

private:
  /// Null without a delay matrix, so that random delays make no member wide. The matrix gives the first sample.
  [[nodiscard]] round_trip_window* window_of(node_id number) const {
    const auto n = network_.has_distances() ? other(number) : std::nullopt;
    if (!n)
      return nullptr;
    const auto [entry, fresh] = windows_.try_emplace(*n);
    if (fresh)
      entry->second.add(network_.round_trip(self_, *n), events_.now());
    return &entry->second;
  }
  /// Nothing for itself and for whom nobody knows.
  [[nodiscard]] std::optional<node_id> other(node_id number) const {
    const auto place = place_of_(number);
    return place == self_ ? std::nullopt : place;
  }

  node_id self_;
  std::function<std::optional<node_id>(node_id)> place_of_;
  network_model& network_;
  const event_queue& events_;
  mutable std::map<node_id, round_trip_window> windows_;  ///< by place
};

class simulated_machine final : public watched_machine {
public:
  simulated_machine(std::unique_ptr<state_machine> whole, node_id at, watchers& checks, sim_context& around,
                    bool may_throw)
      : watched_machine(std::move(whole), at, checks, around.result, may_throw), around_(around) {
    if (has_splits(around.plan))
      expect_parts();
  }

  [[nodiscard]] bool is_built_in() const override {
    return !around_.plan.as_user_code && !around_.mutants.replace_machine && watched_machine::is_built_in();
  }
  void apply(log_index index, std::span<const command_view> commands, machine_state& state,
             std::vector<machine_answer>& answers) override {
    around_.commands_applied += commands.size();
    watched_machine::apply(index, commands, state, answers);
  }
  void prune(machine_state& state) const override {
    const auto next_events = [&] {
      std::vector<std::uint64_t> positions;
      for (const auto& rows : events())
        positions.push_back(retained_events(rows.service, state).value_or(event_window{}).next);
      return positions;
    };
    const auto before = next_events();
    watched_machine::prune(state);
    if (next_events() != before)
      around_.result.fail("split", "pruning makes a revision or an event");
  }

private:
  sim_context& around_;
};

// A node whose disk has failed is started again by whoever watches over it.
constexpr duration watchdog = std::chrono::milliseconds(300);

}  // namespace

cluster::cluster(sim_context& around, const protocol& ordering, const options& how, workload& work,
                 keyspace_load* load)
    : around_(around), network_(around.plan.members + around.plan.spares + around.plan.observers,
                                around.plan.network, around.plan.seed * 3 + 1),
      prng_(around.plan.seed * 3 + 2), load_(load) {
  around.protocols = protocols_beside(ordering);
  node_setup setup;
  setup.cluster = "simulated";
  for (std::uint32_t i = 1; i <= around.plan.members; ++i)
    setup.nodes.push_back({node_id{i}, "n" + std::to_string(i), disk_id{}});
  setup.ordering = &ordering;
  setup.options = around.plan.options;
  setup.machine = work.machine();
  setup.timings = around.plan.timings;
  setup.log = around.plan.log;
  setup.clients = around.plan.edge;
  setup.sessions = around.plan.sessions;
  setup.sessions.window += around.mutants.session_window_longer;
  setup.memory = around.plan.memory;
  setup.users = around.plan.users > 0;
  setup.level = static_cast<std::uint32_t>(around.plan.level);
  setup.catching_up = sync::find_strategy(around.plan.sync);
  ENSURE(setup.catching_up, "there is no sync strategy \"" + around.plan.sync + "\"");
  if (around.plan.sync == "pull")
    setup.sync_options = {{"interval", "200ms"}};
  auto chosen = choose_balancer(around.plan.balancer, {});
  ENSURE(std::holds_alternative<balancers::chosen_policy>(chosen),
         "a scenario names a policy that is not there");
  setup.balancing = std::get<balancers::chosen_policy>(std::move(chosen));
  setup.find_protocol = [&ordering](std::string_view name) {
    return name == ordering.name ? &ordering : find_protocol(name);
  };
  const auto make = how.make ? how.make : whole_node();
  auto places = setup.nodes;
  for (std::size_t i = 0; i < around.plan.spares + around.plan.observers; ++i) {
    const auto place = static_cast<std::uint32_t>(places.size() + 1);
    // Until it has a number it has one that no node can have.
    places.push_back({node_id{1'000 + place}, "n" + std::to_string(place), disk_id{}});
  }
  for (const auto& m : places) {
    const node_id place{static_cast<std::uint32_t>(nodes_.size() + 1)};
    setup.self = m.id;
    setup.name = m.name;
    // Where the cluster changes its nodes also say where they are, and what they can do.
    if (place.value > around.plan.members + around.plan.spares)
      setup.purpose = observer_purpose::permanent;
    if (around.plan.spares + around.plan.observers > 0 || load != nullptr) {
      setup.http = m.name + ":80";
      setup.protocols = around.protocols;
    }
    if (load != nullptr)
      set_up_shards(setup, place, how);
    setup.account = std::make_shared<simulated_account>(
        place, [this](node_id number) { return place_of(number); }, network_, around.events);
    setup.make_machine = machines_at(place, work, around.checks, how);
    setup.rules_changed = [this, place](shared_rules now) { rules_[place] = std::move(now); };
    nodes_.push_back(std::make_unique<sim_node>(setup, make, around, *this, prng_.next()));
    auto* target = nodes_.back().get();
    if (place.value > around.plan.members)
      target->be_spare();
    clients_.push_back(std::make_unique<client>(
        place, around, operations_, work,
        [target](const box& message) {
          // Clients wait until a node has caught up with the first keyspace.
          return (message.to() != role_kind::router || target->knows_keyspaces()) &&
                 target->from_client(message);
        },
        [target] { return target->stood_still(); }, prng_.next(),
        [this, place](const std::string& user) { return recognize(place, user); }));
  }
}

machine_factory cluster::machines_at(node_id place, const workload& work, watchers& checks,
                                     const options& how) {
  return [this, place, make = work.make_machine(), &checks, may_throw = how.machine_may_throw] {
    const auto id = node_of(place).id();
    auto machine = make();
    if (around_.mutants.replace_machine)
      machine = around_.mutants.replace_machine(std::move(machine), id);
    return std::make_unique<simulated_machine>(std::move(machine), id, checks, around_, may_throw);
  };
}

principal cluster::recognize(node_id place, const std::string& user) const {
  const auto known = rules_.find(place);
  auto who = known == rules_.end() ? std::nullopt : known->second->recognize("user/" + user);
  // An edge would refuse him; whoever gets past it is to be refused by all others.
  return who ? std::move(*who) : principal{"user/" + user};
}

void cluster::change_a_user() {
  if (healed_)
    return;
  const node_id place{static_cast<std::uint32_t>(prng_.between(1, nodes_.size()))};
  access::Change change;
  auto& user = *change.mutable_set_user();
  user.set_name("u" + std::to_string(prng_.below(around_.plan.users)));
  if (prng_.chance(60)) {
    user.set_set_roles(true);
    user.add_roles(prng_.chance(70) ? "writer" : "reader");
  } else if (prng_.chance(70)) {
    user.set_disabled(prng_.chance(50));
  } else {
    user.set_password("another");
  }
  client_request asked;
  asked.id = token{(std::uint64_t{1} << 40) | ++wishes_};
  asked.body = payload{change.SerializeAsString()};
  asked.timeout = std::chrono::seconds{1};
  asked.who = recognize(place, "admin");
  asked.about_users = true;
  static_cast<void>(node_of(place).from_client(box::of(client_requests{{std::move(asked)}})));
  around_.events.after(std::chrono::milliseconds(prng_.between(10, 200)), [this] { change_a_user(); });
}

void cluster::begin() {
  if (around_.plan.users > 0)
    around_.events.after(std::chrono::milliseconds(prng_.between(100, 500)), [this] { change_a_user(); });
  for (std::uint64_t i = 0; i < around_.plan.subscribers; ++i) {
    subscribers_.push_back(std::make_unique<subscriber>(
        around_, nodes_.size(),
        [this](node_id place, const box& message) { return node_of(place).from_client(message); }, i));
    subscribers_.back()->begin();
  }
  if (load_ != nullptr)
    begin_shards();
  for (auto& n : nodes_)
    around_.events.after(std::chrono::microseconds(prng_.below(100'000)), [this, node = n.get()] {
      if (node->can_start())
        node->start();
    });
  for (auto& c : clients_)
    around_.events.after(std::chrono::microseconds(prng_.below(400'000)),
                         [client = c.get()] { client->begin(); });
  for (const auto& f : around_.plan.faults)
    around_.events.at(f.at, [this, &f] { strike(f); });
}

void cluster::during(duration lasts, std::function<void()> end) {
  around_.events.after(lasts, [this, end = std::move(end)] {
    if (!healed_)
      end();
  });
}

void cluster::restart_after(sim_node& n, duration wait) {
  around_.events.after(wait, [&n, life = n.life()] {
    if (n.can_start() && n.life() == life)
      n.start();
  });
}

std::optional<node_id> cluster::place_of(node_id number) const {
  for (std::size_t i = 0; i < nodes_.size(); ++i)
    if (nodes_[i]->id() == number)
      return node_id{static_cast<std::uint32_t>(i + 1)};
  if (const auto disk = numbered_.find(number); disk != numbered_.end())
    for (std::size_t i = 0; i < nodes_.size(); ++i)
      if (nodes_[i]->disk().id() == disk->second)
        return node_id{static_cast<std::uint32_t>(i + 1)};
  return std::nullopt;
}

void cluster::learn(const wire::Epoch& record) {
  for (const auto& m : members_of(record))
    numbered_.emplace(m.id, m.disk);
  for (const auto& m : observers_of(record))
    numbered_.emplace(m.id, m.disk);
  if (newest_.members_size() == 0 || record.number() > newest_.number())
    newest_ = record;
}

void cluster::may_change(const wire::Change& change) {
  if (change.kind() != wire::Change::RECONFIGURE)
    return;
  wire::Epoch next;
  next.set_number(change.expect() + 1);
  for (const auto& seat : change.seats()) {
    auto* m = next.add_members();
    m->set_id(seat.id());
    if (const auto disk = numbered_.find(node_id{seat.id()}); disk != numbered_.end())
      m->set_disk(disk->second.value);
  }
  possible_.push_back(std::move(next));
}

bool cluster::serves(std::size_t i) const {
  if (nodes_[i]->switched_off())
    return false;
  if (newest_.members_size() == 0)
    return !nodes_[i]->wiped();
  const auto* seat = find_disk(newest_, nodes_[i]->disk().id());
  return seat != nullptr && seat->id() == nodes_[i]->id().value && is_member(newest_, nodes_[i]->id());
}

void cluster::ask_for_change(const fault& f) {
  change_request request;
  // Above all numbers of operations.
  request.id = token{(std::uint64_t{1} << 40) | ++wishes_};
  request.timeout = std::chrono::seconds(2);
  auto& what = request.what;
  const auto name_of = [](node_id place) { return "n" + std::to_string(place.value); };
  if (f.kind == fault_kind::set_members) {
    what.what = cluster_wish::kind::members;
    for (const auto place : f.nodes)
      what.names.push_back(name_of(place));
    asked_.push_back(f.nodes);
  } else if (f.kind == fault_kind::replace_node) {
    what.what = cluster_wish::kind::replace;
    what.node.name = name_of(f.nodes.front());
  } else {
    what.what = cluster_wish::kind::protocol;
    what.protocol = around_.protocols[f.amount % around_.protocols.size()];
  }
  ask_any(request);
}

bool cluster::ask_any(const change_request& request) {
  // Whoever is there; most often somebody who can do something about it.
  const auto first = prng_.below(nodes_.size());
  for (const auto members_only : {true, false})
    for (std::size_t i = 0; i < nodes_.size(); ++i) {
      const auto at = (first + i) % nodes_.size();
      if ((!members_only || serves(at)) && nodes_[at]->ask(request))
        return true;
    }
  return false;
}

/// All disks but one are lost at once, and an operator has the cluster go on with that one. It has everything that anybody has ever
/// executed: so nothing that was acknowledged is lost, and all checks hold as they do without it.
void cluster::go_on_by_force(const fault& f) {
  if (healed_)
    return;
  log_index most;
  for (const auto& n : nodes_)
    most = std::max(most, n->furthest());
  // The checkers assume that the recovery loses no executed batch. An executor thread writes a batch to the state
  // before the replica logs it, and a crash in between may lose it.
  const auto keeps_all_batches = [&](const sim_disk& disk) {
    return disk.state().index() == most && (most == log_index{0} || disk.state().flushed() == most ||
                                            disk.journal()
                                                .view(lasting_role(role_kind::replica))
                                                ->get(log_rows::key(log_index{most.value - 1})));
  };
  // One of the founders: a spec that has only blank nodes founds a cluster of its own.
  const auto last = std::ranges::find_if(nodes_, [&](const auto& n) {
    return n->id().value <= around_.plan.members && n->alive() && !n->wiped() && !n->quarantined() &&
           !n->died_of_disk() && n->was_founded() && keeps_all_batches(n->disk());
  });
  if (last == nodes_.end() || (around_.plan.members == 1 && last != nodes_.begin())) {
    around_.events.after(std::chrono::milliseconds(10), [this, &f] { go_on_by_force(f); });
    return;
  }
  for (const auto& n : nodes_) {
    n->crash(100);
    if (n != *last)
      n->wipe();
  }
  asked_.clear();
  possible_.clear();
  learn((*last)->force(prng_.next()));
  for (const auto& n : nodes_)
    restart_after(*n, f.lasts);
}

bool cluster::may_wipe(const sim_node& n) const {
  // Who has founded alone would do so again: a spec of one node has nobody to ask.
  if (n.wiped() || (around_.plan.members == 1 && &n == nodes_.front().get()))
    return false;
  // What an operator has asked for may come at any time, and its members may have said just now that they are there.
  for (const auto& places : asked_) {
    const auto whole = std::ranges::count_if(places, [&](node_id place) {
      const auto& one = *nodes_[place.value - 1];
      return &one != &n && !one.wiped();
    });
    if (!majority{places.size()}.reached(static_cast<std::size_t>(whole)))
      return false;
  }
  const auto has_quorum_without_it = [&](const wire::Epoch& record) {
    std::size_t whole = 0;
    for (const auto& m : record.members())
      whole += std::ranges::any_of(nodes_,
                                   [&](const auto& other) {
                                     return other.get() != &n && other->disk().id().value == m.disk();
                                   })
                   ? 1
                   : 0;
    return majority{static_cast<std::size_t>(record.members_size())}.reached(whole);
  };
  // Of what may become an epoch any moment too.
  for (const auto& next : possible_)
    if (next.number() > newest_.number() && !has_quorum_without_it(next))
      return false;
  // Of every epoch in which somebody still stands a majority's disks must be left; of the first one too, where who lost
  // its disk follows already and is no member yet.
  for (const auto& some : nodes_) {
    wire::Epoch record;
    const auto row = some->disk().state().get(store_keys::epoch);
    if (row && record.ParseFromString(*row) && !has_quorum_without_it(record))
      return false;
  }
  if (newest_.number() > 0)
    return has_quorum_without_it(newest_);
  // A blank node may be replaced by its owner at will: that is no lost vote. And what only one node knows
  // must not be lost with it.
  std::size_t whole = 0;
  for (std::size_t i = 0; i < around_.plan.members; ++i) {
    if (!nodes_[i]->was_founded())
      return false;
    whole += nodes_[i].get() != &n && !nodes_[i]->wiped() ? 1 : 0;
  }
  return majority{around_.plan.members}.reached(whole);
}

void cluster::isolate(const std::vector<node_id>& inside, bool in, bool out, duration lasts) {
  for (const auto& other : nodes_) {
    const auto place = *place_of(other->id());
    if (std::find(inside.begin(), inside.end(), place) != inside.end())
      continue;
    for (const auto n : inside) {
      if (in)
        network_.cut(place, n);
      if (out)
        network_.cut(n, place);
    }
  }
  during(lasts, [this, inside, in, out] {
    for (const auto& other : nodes_) {
      const auto place = *place_of(other->id());
      if (std::find(inside.begin(), inside.end(), place) != inside.end())
        continue;
      for (const auto n : inside) {
        if (in)
          network_.mend(place, n);
        if (out)
          network_.mend(n, place);
      }
    }
  });
}

void cluster::flap(node_id n, time_point until) {
  if (healed_ || around_.events.now() >= until)
    return;
  const auto cut = std::chrono::milliseconds(prng_.between(1, 60));
  isolate({n}, true, true, cut);
  around_.events.after(cut + std::chrono::milliseconds(prng_.between(1, 60)),
                       [this, n, until] { flap(n, until); });
}

void cluster::overload(node_id place, const fault& f) {
  if (healed_ || f.amount == 0 || around_.events.now() >= f.at + f.lasts)
    return;
  clients_[place.value - 1]->flood(1);
  const auto mean_gap = static_cast<std::uint64_t>(duration{std::chrono::seconds{1}}.count()) / f.amount;
  around_.events.after(duration{prng_.between(1, 2 * mean_gap + 1)},
                       [this, place, &f] { overload(place, f); });
}

void cluster::strike_links(const fault& f) {
  const auto first = f.nodes.front();
  // A script that was shrunk may have lost the second one.
  if (f.kind == fault_kind::one_way || f.kind == fault_kind::reroute) {
    if (f.nodes.size() < 2 || f.nodes[1] == first)
      return;
    if (f.kind == fault_kind::reroute)
      return network_.reroute(first, f.nodes[1], std::chrono::milliseconds(f.amount));
    network_.cut(first, f.nodes[1]);
    during(f.lasts, [this, first, second = f.nodes[1]] { network_.mend(first, second); });
    return;
  }
  for (const auto& other : nodes_) {
    const auto n = *place_of(other->id());
    if (n == first || (f.nodes.size() > 1 && n != f.nodes[1]))
      continue;
    const duration more = std::chrono::milliseconds(f.amount);
    network_.slow_down(first, n, more);
    network_.slow_down(n, first, more);
    during(f.lasts, [this, first, n, more] {
      network_.slow_down(first, n, -more);
      network_.slow_down(n, first, -more);
    });
  }
}

void cluster::strike(const fault& f) {
  if (healed_)
    return;
  if (around_.log.tracing())
    around_.log.line(around_.events.now(), "fault", text(f));
  if (load_ != nullptr && strike_shards(f))
    return;
  if (f.kind == fault_kind::split) {
    isolate(f.nodes, true, true, f.lasts);
    return;
  }
  if (f.kind == fault_kind::one_way || f.kind == fault_kind::slow_link || f.kind == fault_kind::reroute) {
    strike_links(f);
    return;
  }
  if (f.kind == fault_kind::force_epoch) {
    go_on_by_force(f);
    return;
  }
  if (f.kind == fault_kind::set_members || f.kind == fault_kind::replace_node ||
      f.kind == fault_kind::set_protocol) {
    ask_for_change(f);
    return;
  }
  for (const auto n : f.nodes)
    strike_node(f, n, node_of(n));
}

void cluster::strike_node(const fault& f, node_id place, sim_node& n) {
  switch (f.kind) {
  case fault_kind::crash:
    if (n.alive()) {
      n.crash();
      restart_after(n, f.lasts);
    }
    break;
  case fault_kind::wipe:
    if (may_wipe(n) && (load_ == nullptr || shards_may_lose(place))) {
      node_lost_ = true;
      n.wipe();
      restart_after(n, f.lasts);
    }
    break;
  case fault_kind::cut_off:
    isolate({place}, true, true, f.lasts);
    break;
  case fault_kind::deaf:
    isolate({place}, true, false, f.lasts);
    break;
  case fault_kind::mute:
    isolate({place}, false, true, f.lasts);
    break;
  case fault_kind::flapping:
    flap(place, around_.events.now() + f.lasts);
    break;
  case fault_kind::freeze:
    n.freeze();
    during(f.lasts, [&n] { n.thaw(); });
    break;
  case fault_kind::slow:
    n.slow_down(static_cast<double>(f.amount));
    during(f.lasts, [&n] { n.slow_down(1); });
    break;
  case fault_kind::clock:
    n.jump_clock(std::chrono::milliseconds(f.amount));
    break;
  case fault_kind::clock_stands:
    n.stop_clock(f.lasts);
    break;
  case fault_kind::calendar_ahead:
  case fault_kind::calendar_behind: {
    const auto error = std::chrono::milliseconds(f.amount) * (f.kind == fault_kind::calendar_ahead ? 1 : -1);
    n.move_calendar(error);
    during(f.lasts, [&n, error] { n.move_calendar(-error); });
    break;
  }
  case fault_kind::slow_disk:
    n.slow_disk(std::chrono::milliseconds(f.amount));
    during(f.lasts, [&n] { n.slow_disk({}); });
    break;
  case fault_kind::bad_disk:
    n.break_disk();
    break;
  case fault_kind::full_disk:
    n.fill_disk();
    during(f.lasts, [&n] {
      n.free_disk();
      if (n.can_start())
        n.start();
    });
    break;
  case fault_kind::blackout:
    if (n.alive()) {
      n.crash(f.amount);
      restart_after(n, f.lasts);
    }
    break;
  case fault_kind::clock_back:
    n.jump_clock(-std::chrono::milliseconds(f.amount));
    break;
  case fault_kind::flood:
    clients_[place.value - 1]->flood(f.amount);
    break;
  case fault_kind::stop:
    n.ask_to_stop();
    around_.events.after(std::chrono::milliseconds(f.amount), [this, &n, lasts = f.lasts] {
      if (healed_ || !n.alive())
        return;
      n.crash();
      restart_after(n, lasts);
    });
    break;
  case fault_kind::low_disk:
    if (f.amount > 0) {
      n.limit_disk(f.amount);
      around_.events.after(f.lasts, [&n] { n.limit_disk(std::nullopt); });
      break;
    }
    n.run_low();
    during(f.lasts, [&n] { n.have_room(); });
    break;
  case fault_kind::slow_executor:
    n.slow_executor(std::chrono::milliseconds(f.amount));
    during(f.lasts, [&n] { n.slow_executor({}); });
    break;
  case fault_kind::hung_disk:
    n.hang_disk();
    during(f.lasts, [&n] {
      n.release_disk();
      if (n.can_start())
        n.start();
    });
    break;
  case fault_kind::overload:
    overload(place, f);
    break;
  case fault_kind::split:
  case fault_kind::one_way:
  case fault_kind::slow_link:
  case fault_kind::reroute:
  case fault_kind::set_members:
  case fault_kind::replace_node:
  case fault_kind::set_protocol:
  case fault_kind::force_epoch:
  case fault_kind::join:
  case fault_kind::kill:
  case fault_kind::remove_node:
  case fault_kind::set_replicas:
  case fault_kind::set_shard_protocol:
  case fault_kind::drop_keyspace:
  case fault_kind::upgrade:
  case fault_kind::restore_keyspace:
  case fault_kind::split_keyspace:
  case fault_kind::cancel_split:
    break;  // of links or of the cluster, not of nodes
  }
}

void cluster::heal() {
  healed_ = true;
  around_.log.line(around_.events.now(), "fault", "none any more");
  network_.heal();
  for (auto& c : clients_)
    c->stop();
  for (const auto place : std::exchange(late_, {}))
    node_of(place).switch_on();
  for (auto& n : nodes_) {
    n->recover();
    if (n->can_start())
      n->start();
  }
}

void cluster::transmit(const origin& from, node_id to, const role_address& role, const box& message) {
  ++around_.count.sent;
  shard_messages_ += from.group == group_id{0} ? 0 : 1;
  const auto bytes = message.wire_size();
  around_.count.bytes += bytes;
  const auto sender = place_of(from.node);
  const auto receiver = place_of(to);
  if (!sender || !receiver) {
    ++around_.count.lost;
    return;
  }
  const auto& waits = network_.plan(*sender, *receiver, around_.events.now(), bytes);
  if (waits.empty()) {
    ++around_.count.lost;
    if (around_.log.tracing())
      around_.log.line(around_.events.now(), "network",
                       "loses " + quorate::text(from.node) + " -> " + quorate::text(to) + " " +
                           message.text());
  }
  if (waits.size() > 1)
    ++around_.count.doubled;
  for (const auto wait : waits)
    around_.events.after(
        wait, [this, from, at = *receiver, role, message] { node_of(at).receive(from, role, message); });
}

void cluster::to_client(node_id at, const box& message) {
  if (const auto* replies = message.get<client_replies>()) {
    client_replies own;
    for (const auto& r : replies->list)
      if (r.id.value >> 40 == 0) {
        own.list.push_back(r);
      } else if (const auto waiting = requests_.extract(r.id)) {
        waiting.mapped()(r);
      } else {
        around_.log.line(around_.events.now(), "operator",
                         std::string{to_string(r.code)} + " " + std::string{r.body.view().substr(0, 60)});
        if (operator_)
          operator_->on(r);
      }
    clients_[place_of(at)->value - 1]->on(own);
  } else if (const auto* parts = message.get<feed_parts>())
    for (const auto& s : subscribers_)
      s->on(*place_of(at), *parts);
  else
    around_.result.fail("routing", "a gateway was sent a " + message.type().name);
}

void cluster::stopped(node_id number) {
  const auto node = *place_of(number);
  clients_[node.value - 1]->disconnected();
  for (const auto& s : subscribers_)
    s->disconnected(node);
  if (!healed_ && node_of(node).died_of_disk())
    around_.events.after(watchdog, [this, node, life = node_of(node).life()] {
      auto& n = node_of(node);
      if (n.can_start() && n.life() == life && !n.wiped())
        n.start();
    });
}

bool cluster::members_equal() const {
  const sim_node* first = nullptr;
  for (std::size_t i = 0; i < nodes_.size(); ++i) {
    const auto& n = nodes_[i];
    if (!serves(i))
      continue;
    if (!n->alive())
      return false;
    if (first == nullptr)
      first = n.get();
    else if (first->disk().state().index() != n->disk().state().index())
      return false;
  }
  return true;
}

std::string cluster::unsettled() const {
  const sim_node* member = nullptr;
  for (std::size_t i = 0; i < nodes_.size(); ++i)
    if (serves(i))
      member = nodes_[i].get();
  for (const auto& n : nodes_) {
    if (!n->alive() || n->quarantined())
      continue;
    const auto* seat = find_disk(newest_, n->disk().id());
    const auto oldest = n->oldest_epoch();
    if (seat != nullptr && oldest && *oldest < epoch_id{newest_.number()})
      return text(n->id()) + " still has roles of epoch " + std::to_string(oldest->value) +
             ", and the newest is " + std::to_string(newest_.number());
    if (seat != nullptr && member != nullptr && n->disk().state().index() != member->disk().state().index())
      return text(n->id()) + " follows, and has not come to where the members are";
  }
  return {};
}

std::string cluster::difference() const {
  for (std::size_t i = 0; i < nodes_.size(); ++i)
    for (std::size_t j = i + 1; j < nodes_.size(); ++j) {
      const auto& one = nodes_[i]->disk().state();
      const auto& other = nodes_[j]->disk().state();
      if (!one.index() || one.index() != other.index())
        continue;
      if (const auto found = first_difference(one, other))
        return ": " + text(*found, nodes_[i]->id(), nodes_[j]->id());
    }
  return {};
}

run_outcome cluster::outcome() const {
  run_outcome result;
  result.operations = &operations_;
  for (std::size_t i = 0; i < nodes_.size(); ++i)
    result.nodes.push_back({nodes_[i]->id(), !serves(i), &nodes_[i]->disk().state()});
  return result;
}

}  // namespace quorate::testing
