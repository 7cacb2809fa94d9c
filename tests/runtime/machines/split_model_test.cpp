// SPDX-License-Identifier: BSD-3-Clause
// Splits two keyspaces of real actor hosts at random moments, while real couriers and modelled workers use a network that
// loses, repeats and delays messages. Consensus is taken as given, and all shards of a keyspace split at once.
#include "runtime/framework/effects/courier.hpp"
#include "runtime/framework/effects/shard_lineage.hpp"
#include "runtime/framework/replicated/actor_features.hpp"
#include "tests/runtime/machines/split_model_actors.hpp"
#include "tests/tier.hpp"

#include <doctest/doctest.h>

#include <numeric>

namespace quorate::testing::actor_split {

using effect_wire::Request;
using effect_wire::Selection;

enum class split_bug : std::uint8_t {
  none,
  marks_dropped,
  source_kept,
  outbox_in_one,
  outbox_divided,
  outbox_relabelled,
  no_inbox_fence,
  foreign_inbox_runs,
  foreign_timer_runs,
  foreign_dead_letter_sent,
  deliver_any_count,
  cursor_at_split,
  lease_dropped,
  consume_any_count,
  foreign_events_shown,
  id_of_current_shard,
  id_without_count,
  wait_by_shard,
  foreign_rows_shown,
  sum_copied,
};

void damage_outbox(split_bug bug, model_group& child, effect_tables& tables) {
  const auto outbox = child.list(Selection::OUTBOX);
  for (auto letter : outbox.letters()) {
    const auto number = letter.number();
    const auto& from = letter.has_sender() ? letter.sender() : letter.from();
    if ((bug == split_bug::outbox_in_one && child.shard % 2 == 1) ||
        (bug == split_bug::outbox_divided && !child.holds(from.actor(), from.key())))
      tables.acknowledge({&number, 1});
    letter.set_source(tables.head().source());
    if (bug == split_bug::outbox_relabelled)
      child.rows.put(effect_rows::key(effect_rows::outbox, number), letter.SerializeAsString());
  }
}

/// Plants a bug of `inherit` by changing its result.
void damage_child(split_bug bug, const model_group& parent, model_group& child) {
  effect_tables tables{child.rows};
  auto& head = tables.head();
  damage_outbox(bug, child, tables);
  if (bug == split_bug::marks_dropped)
    child.rows.erase_range(std::string{effect_rows::mark}, store_keys::end_of(effect_rows::mark));
  if (bug == split_bug::source_kept)
    head.set_source(parent.head().source());
  if (bug == split_bug::no_inbox_fence)
    head.mutable_lineage()->mutable_ancestors()->rbegin()->clear_inbox_next();
  if (bug == split_bug::lease_dropped)
    event_table{child.rows, head}.forget_holders();
  const auto consumers = child.list(Selection::CONSUMERS);
  if (bug == split_bug::cursor_at_split)
    for (const auto& one : consumers.consumers())
      event_table{child.rows, head}.skip(one.actor(), one.name(), head.event_last());
  const auto dead = parent.list(Selection::DEAD_LETTERS);
  if (bug == split_bug::foreign_dead_letter_sent && head.source() != 0)
    for (const auto& letter : dead.letters())
      if (letter.to().has_key() && !letter.has_job() && !child.holds(letter.to().actor(), letter.to().key()))
        tables.post(letter, false);
  for (const auto name : ledger_names) {
    if (bug == split_bug::foreign_rows_shown)
      actor_features::write(child.rows, name, {1, false});
    const auto sum = detail::collection::prefix_of(name, detail::collection::kind::value, "bookings");
    if (const auto row = parent.rows.get(sum); row && bug == split_bug::sum_copied)
      child.rows.put(sum, *row);
  }
  tables.save();
}

/// Consumes the events of one actor in all shards of a keyspace.
struct model_worker {
  struct lane {
    std::uint64_t epoch = 0, done = 0, valid_until_ms = 0;
    bool sets_aside = false;  ///< the event at `done`; the lane waits until a Grant confirms it
  };

  void on(const Request::Consume& asked, std::uint32_t shard, std::uint64_t sent_ms,
          const effect_wire::Grant& grant) {
    if (grant.shards() > lanes.size()) {
      std::vector<lane> more;
      for (const auto& one : lanes)
        more.insert(more.end(), grant.shards() / lanes.size(), one);
      lanes = std::move(more);
    }
    if (grant.shards() != asked.shards() || asked.shards() != lanes.size() || grant.epoch() == 0)
      return;
    auto& own = lanes[shard];
    if (grant.epoch() > own.epoch)
      own = {grant.epoch(), grant.cursor()};
    if (grant.epoch() != own.epoch)
      return;
    own.valid_until_ms = std::max(own.valid_until_ms, sent_ms + consumer_lease_ms);
    own.sets_aside = own.sets_aside && grant.cursor() < own.done;
  }

  std::size_t side = 0;
  std::string actor;
  std::uint64_t holder = 0;
  std::vector<lane> lanes = std::vector<lane>(1);
};

class split_model {
public:
  split_model(std::uint64_t seed, split_bug bug) : bug_(bug), audit_(seed), program_(model_program(audit_)) {
    for (std::size_t side = 0; side < 2; ++side) {
      const auto shards = static_cast<std::uint32_t>(random_.between(1, 3));
      for (std::uint32_t shard = 0; shard < shards; ++shard) {
        auto& group = *keyspaces_[side].emplace_back(make_group(side, shard, shards));
        group.enable_features();
        command(group, encode_request<ledger<0>>(ledger_names[side], SetRate{rate}).body);
      }
      for (const auto actor : {ledger_names[side], ledger_names[side], std::string_view{"sweeper"}})
        workers_.push_back(make_worker(side, std::string{actor}));
    }
    workers_.push_back(make_worker(0, "reviewer"));
  }

  /// Returns the name of the first check that has failed, or an empty text.
  std::string play() {
    for (auto& one : actions_)
      one.weight *= random_.between(1, 3);
    for (auto i = 0; i < 2'000 && audit_.violation.empty(); ++i)
      step();
    audit_.has_faults = false;
    actions_ = usual_actions();
    for (auto i = 0; i < 80'000 && audit_.violation.empty() && (i % 200 != 0 || !is_quiet()); ++i)
      step();
    audit_.need(audit_.pending.empty(), "lost");
    audit_.need(audit_.unhandled_events.empty(), "events");
    audit_.need(is_quiet(), "rest");
    audit_.need(check_books(0) + check_books(1) == 0, "money");
    for (std::size_t side = 0; side < 2; ++side) {
      std::size_t rows = 0;
      for (const auto& group : keyspaces_[side])
        rows += group->count_rows(detail::collection::entities_of(ledger_names[side])) +
                group->count_rows(detail::collection::prefix_of(ledger_names[side],
                                                                detail::collection::kind::map, "balances"));
      audit_.need(rows == 2 * audit_.balances[side].size(), "pruning");
    }
    return audit_.violation;
  }

  std::map<std::string, std::uint64_t> seen;  ///< how often the interesting situations have occurred

private:
  using group_ptr = std::shared_ptr<model_group>;
  struct action {
    void (split_model::*run)();
    std::uint64_t weight;
  };
  struct event_wait {
    std::size_t side;
    Credit credit;
    effect_wire::StreamPosition start;
  };
  static constexpr std::int64_t rate = 7;

  static std::vector<action> usual_actions() {
    return {{&split_model::carry, 120}, {&split_model::tick, 20},   {&split_model::deliver, 40},
            {&split_model::work, 40},   {&split_model::call, 10},   {&split_model::retry, 4},
            {&split_model::prune, 3},   {&split_model::inspect, 2}, {&split_model::split, 1}};
  }

  void step() {
    ++steps_;
    auto drawn = random_.below(std::accumulate(actions_.begin(), actions_.end(), std::uint64_t{0},
                                               [](auto sum, const action& one) { return sum + one.weight; }));
    for (const auto& one : actions_) {
      if (drawn < one.weight)
        return (this->*one.run)();
      drawn -= one.weight;
    }
  }

  /// It is coarse, so that two groups often give out the same position or epoch.
  [[nodiscard]] std::uint64_t now_ms() const { return 1'000'000 + steps_ / 100 * 1'000; }
  [[nodiscard]] time_point now() const { return time_point{} + std::chrono::milliseconds{steps_ * 10}; }
  [[nodiscard]] bool fault(double percent) { return audit_.has_faults && random_.chance(percent); }

  [[nodiscard]] group_ptr make_group(std::size_t side, std::uint32_t shard, std::uint32_t shards) const {
    return std::make_shared<model_group>(program_, std::string{ledger_keyspaces[side]}, shard, shards);
  }
  [[nodiscard]] std::shared_ptr<model_worker> make_worker(std::size_t side, std::string actor) {
    return std::make_shared<model_worker>(model_worker{side, std::move(actor), ++names_});
  }
  [[nodiscard]] const group_ptr& any_group() {
    const auto& groups = keyspaces_[random_.below(2)];
    return groups[random_.below(groups.size())];
  }
  [[nodiscard]] model_group& group_of(std::size_t side, std::string_view qualified) const {
    return *keyspaces_[side][shard_of(qualified, keyspaces_[side].front()->shards)];
  }

  [[nodiscard]] bool is_quiet() const {
    const auto rests = [](const group_ptr& group) {
      const auto head = group->head();
      return head.timers() + head.letters() + dead_letters_in(head) == 0 &&
             !group->host.needs_pruning(group->rows);
    };
    return audit_.pending.empty() && audit_.unhandled_events.empty() &&
           std::ranges::all_of(keyspaces_[0], rests) && std::ranges::all_of(keyspaces_[1], rests);
  }

  // --- the network and the groups ------------------------------------------------------------------

  void post(const std::function<void()>& arrival) {
    if (!fault(8))
      (fault(5) ? late_ : network_).push_back(arrival);
  }
  void carry() {
    // A long queue moves faster, or else the couriers' retries would keep it from ever draining.
    for (auto count = 1 + network_.size() / 16; count > 0; --count)
      carry_one(random_.chance(2) ? late_ : network_);
  }
  void carry_one(std::vector<std::function<void()>>& queue) {
    if (queue.empty())
      return;
    std::swap(queue[random_.below(queue.size())], queue.back());
    const auto arrival = queue.back();
    if (!fault(8))
      queue.pop_back();
    arrival();
  }

  machine_answer command(model_group& group, const payload& body) {
    audit_.current = &group;
    auto answer = group.apply(body, command_kind::machine, now_ms());
    audit_.need(answer.code == errc::ok, "refused");
    return answer;
  }
  machine_answer execute(model_group& group, Request request) {
    audit_.current = &group;
    const auto stated_shards = request.deliver().shards();
    const auto ignores_count = request.has_deliver() && bug_ == split_bug::deliver_any_count;
    if (ignores_count)
      request.mutable_deliver()->set_shards(group.shards);
    if (request.has_consume() && bug_ == split_bug::consume_any_count)
      request.mutable_consume()->set_shards(group.shards);
    seen["Delivers that met the inherited inbox"] +=
        request.has_deliver() && has_inherited_inbox(group.head());
    auto answer = group.apply(request, now_ms());
    // A courier discards a Receipt with another count, so the bug shows only if the shard does not report its own.
    if (ignores_count && group.head().has_lineage()) {
      auto receipt = effect_rows::parse<effect_wire::Receipt>(answer.body);
      receipt.set_shards(stated_shards);
      answer.body = receipt.SerializeAsString();
    }
    audit_.need(answer.code == errc::ok, "refused");
    return answer;
  }
  /// The request reaches whichever group has this number when it arrives.
  void send(std::size_t side, std::uint32_t shard, const Request& request,
            const std::function<void(const std::string&)>& respond) {
    post([=, this] {
      post([respond, answer = execute(*keyspaces_[side].at(shard), request)] { respond(answer.body); });
    });
  }

  static void set_lineage(model_group& group, const effect_wire::Lineage* lineage) {
    effect_tables tables{group.rows};
    tables.head().clear_lineage();
    if (lineage != nullptr)
      *tables.head().mutable_lineage() = *lineage;
    tables.save();
  }
  void tick() {
    auto& group = *any_group();
    const auto head = group.head();
    const auto is_blind =
        head.has_lineage() &&
        bug_ == (has_inherited_inbox(head) ? split_bug::foreign_inbox_runs : split_bug::foreign_timer_runs);
    if (is_blind)
      set_lineage(group, nullptr);
    Request request;
    request.mutable_tick();
    // A paced Tick runs only a few letters, and so leaves some for a split.
    if (fault(70))
      request.mutable_pace();
    execute(group, request);
    if (is_blind)
      set_lineage(group, &head.lineage());
  }

  void deliver() {
    const auto group = any_group();
    auto& carrier = couriers_[group][random_.below(2)];
    if (!carrier || fault(2))
      carrier = std::make_shared<courier>(group->keyspace);
    const auto send_letters = [&](const std::string& keyspace, std::uint32_t shard, const Request& request) {
      const token id{++names_};
      send(keyspace == ledger_keyspaces[0] ? 0 : 1, shard, request,
           [this, id, carrier](const std::string& body) {
             carrier->on({id, errc::ok, payload{std::string{body}}}, now());
           });
      return id;
    };
    static_cast<void>(carrier->deliver(group->rows, group->head(), send_letters, now()));
    Request ack;
    for (const auto number : carrier->take_acknowledgements(group->rows, std::chrono::seconds{2}, now()))
      ack.mutable_ack()->add_numbers(number);
    if (ack.has_ack())
      post([this, group, ack] { execute(*group, ack); });
  }

  // --- clients and administrators ------------------------------------------------------------------

  void call() {
    if (!audit_.has_faults)
      return;
    const auto id = audit_.expect();
    if (random_.chance(15)) {
      command(*any_group(), encode_request<sweeper>("sweeper", Sweep{id, 2}).body);
    } else if (random_.chance(15)) {
      audit_.unhandled_events.insert({id, audit_.expect()});
      const auto request = encode_request<workflow<reviewer>>("reviewer", Review{id, true});
      command(group_of(0, request.key), request.body);
    } else {
      event_wait wait{random_.below(2), {id, audit_.any_key(), 0, 2}, {}};
      const auto request = encode_request<ledger<0>>(ledger_names[wait.side], wait.credit);
      wait.start = effect_rows::parse<effect_wire::StreamPosition>(
          command(group_of(wait.side, request.key), awaiting_event(request.body)).body);
      late_.emplace_back([this, wait] { check_wait(wait); });
    }
  }

  void check_wait(const event_wait& wait) {
    const auto& group =
        bug_ == split_bug::wait_by_shard
            ? *keyspaces_[wait.side][wait.start.shard()]
            : group_of(wait.side, std::string{ledger_names[wait.side]} + '/' + wait.credit.key);
    const auto events = group.events(wait.start.after(), 1);
    audit_.need(!events.empty() && events.front().body() == encode_value(Noted{wait.credit.id}), "wait");
  }

  void retry() {
    Request request;
    request.mutable_repair()->set_action(effect_wire::Repair::RETRY);
    request.mutable_repair()->mutable_of()->set_table(Selection::DEAD_LETTERS);
    execute(*any_group(), request);
  }

  void prune() {
    auto& group = *any_group();
    group.host.prune(group.rows);
    if (group.host.needs_pruning(group.rows))
      return;
    const auto head = group.head();
    const auto count = [&](Selection::Table table) {
      return std::uint64_t(group.list(table).letters_size());
    };
    audit_.need(head.timers() == count(Selection::TIMERS) &&
                    dead_letters_in(head) == count(Selection::DEAD_LETTERS) &&
                    head.letters() == count(Selection::INBOX) + count(Selection::OUTBOX),
                "counts");
  }

  /// Returns the sum of the balances.
  std::int64_t check_books(std::size_t side) {
    std::map<std::string, std::int64_t> balances;
    std::int64_t money = 0;
    std::int64_t bookings = 0;
    for (const auto& group : keyspaces_[side]) {
      const auto books = group->ask<ledger<0>>(ledger_names[side], ShowBooks{random_.chance(50)});
      for (const auto& [key, balance] : books.balances) {
        audit_.need(balances.emplace(key, balance).second, "visible");
        money += balance;
      }
      bookings += books.bookings;
      audit_.need(books.rate == rate, "copied");
    }
    audit_.need(balances == audit_.balances[side], "money");
    audit_.need(bookings == audit_.bookings[side], "first");
    return money;
  }

  void inspect() {
    check_books(random_.below(2));
    const auto& group = *any_group();
    for (const auto table : {Selection::TIMERS, Selection::INBOX, Selection::DEAD_LETTERS})
      for (const auto page = group.list(table); const auto& letter : page.letters())
        audit_.need(!letter.to().has_key() || group.holds(letter.to().actor(), letter.to().key()), "visible");
    if (group.keyspace == reviewer::keyspace)
      for (const auto page = group.runs("reviewer"); const auto& run : page.runs())
        audit_.need(group.holds("reviewer", run.key()), "visible");
  }

  void split() {
    const auto side = random_.below(2);
    const auto earlier = keyspaces_[side].front()->shards;
    const auto factor = random_.chance(60) ? 2U : 4U << random_.below(2);
    if (!fault(60) || earlier * factor > 16)
      return;
    const auto is_restore = random_.chance(30);
    std::vector<group_ptr> children;
    for (std::uint32_t shard = 0; shard < earlier * factor; ++shard) {
      const auto& parent = *keyspaces_[side][shard / factor];
      auto& child = *children.emplace_back(make_group(side, shard, earlier * factor));
      child.copy_rows_of(parent);
      child.last_sent = parent.last_sent;
      audit_.need(!child.host.check_split(child.rows), "refused");
      child.host.inherit(child.rows, earlier);
      if (bug_ != split_bug::none)
        damage_child(bug_, parent, child);
      if (is_restore)
        child.host.skip_past(child.rows, ++names_);
      seen["unpruned parents"] += parent.host.needs_pruning(parent.rows);
      seen["inherited dead letters"] += dead_letters_in(parent.head());
      seen["inherited letters"] += parent.head().letters();
    }
    keyspaces_[side] = std::move(children);
    ++seen[is_restore ? "restores" : "splits while serving"];
    for (auto& worker : workers_)
      if (is_restore && worker->side == side)
        worker = make_worker(side, worker->actor);
  }

  // --- workers -------------------------------------------------------------------------------------

  void work() {
    auto& worker = workers_[random_.below(workers_.size())];
    if (fault(0.3))
      worker = make_worker(worker->side, worker->actor);
    const auto shard = static_cast<std::uint32_t>(random_.below(worker->lanes.size()));
    auto& lane = worker->lanes[shard];
    const auto& group = *keyspaces_[worker->side][shard];
    if (lane.valid_until_ms > now_ms() && group.shards == worker->lanes.size())
      for (auto& event : group.events(lane.done, 8, bug_ != split_bug::foreign_events_shown)) {
        if (lane.sets_aside)
          break;
        lane.done = event.position();
        if (event.from().actor() == worker->actor)
          lane.sets_aside = !handle(*worker, group, std::move(event));
      }
    Request request;
    auto& consume = *request.mutable_consume();
    consume.set_actor(worker->actor);
    consume.set_name("worker");
    consume.add_types(std::string{Noted::message_name});
    consume.set_reports_jobs(true);
    consume.set_shards(static_cast<std::uint32_t>(worker->lanes.size()));
    consume.set_holder(worker->holder);
    consume.set_epoch(lane.epoch);
    consume.set_done(lane.done);
    if (lane.sets_aside)
      consume.set_set_aside("not yet");
    send(worker->side, shard, request, [worker, consume, shard, sent_ms = now_ms()](const std::string& body) {
      worker->on(consume, shard, sent_ms, effect_rows::parse<effect_wire::Grant>(body));
    });
  }

  void handle_run_event(const effect_wire::Event& event) {
    if (!event.has_task()) {
      audit_.need(effect_rows::parse<workflow_wire::Ended>(event.body()).status() == workflow_wire::COMPLETED,
                  "run");
      audit_.unhandled_events.erase(std::stoll(event.from().key()));
      return;
    }
    effect_wire::Answer answer;
    *answer.mutable_ticket() = event.task().ticket();
    const auto request =
        workflow_request("reviewer", workflow_messages::task_done, event.from().key(), answer);
    command(group_of(0, request.key), request.body);
  }

  /// Returns false to set the event aside.
  bool handle(const model_worker& worker, const model_group& group, effect_wire::Event event) {
    const auto key = qualified_key(event.from());
    audit_.need(!event.from().has_key() || shard_of(key, group.shards) == group.shard, "foreign event");
    if (worker.actor == "reviewer") {
      handle_run_event(event);
      return true;
    }
    const auto id =
        decode_value<Noted>(event.has_retried() ? event.retried().body() : event.body()).value().id;
    if (bug_ == split_bug::id_of_current_shard)
      event.clear_origin();
    if (bug_ == split_bug::id_without_count && event.has_origin())
      event.mutable_origin()->clear_shards();
    const auto name = event_id(group.keyspace, group.shard, event);
    audit_.need(names_of_events_.emplace(id, name).first->second == name, "stable ID");
    audit_.need(events_of_names_.emplace(name, id).first->second == id, "unique ID");
    seen["retried events after a split"] += event.has_retried() && event.has_origin();
    if (event.from().has_key() && !event.has_retried()) {
      const auto& published = audit_.published[key];
      const auto place = std::ranges::find(published, id) - published.begin();
      audit_.need(place <= handled_[key], "events");
      handled_[key] = std::max(handled_[key], place + 1);
      for (const auto& other : workers_)
        audit_.need(
            other.get() == &worker || other->actor != worker.actor ||
                other->lanes[shard_of(key, static_cast<std::uint32_t>(other->lanes.size()))].valid_until_ms <=
                    now_ms(),
            "one worker");
    }
    if (fault(8))
      return false;
    audit_.unhandled_events.erase(id);
    return true;
  }

  split_bug bug_;
  split_audit audit_;
  prng& random_ = audit_.random;
  actor_host::actor_list program_;
  std::vector<action> actions_ = usual_actions();
  std::uint64_t steps_ = 0;
  std::uint64_t names_ = 0;
  std::array<std::vector<group_ptr>, 2> keyspaces_;
  std::map<group_ptr, std::array<std::shared_ptr<courier>, 2>> couriers_;  ///< never iterated
  std::vector<std::shared_ptr<model_worker>> workers_;
  std::vector<std::function<void()>> network_, late_;
  std::map<std::int64_t, std::string> names_of_events_;
  std::map<std::string, std::int64_t> events_of_names_;
  std::map<std::string, std::ptrdiff_t> handled_;  ///< by "ACTOR/KEY": how many of its events
};

TEST_CASE("split model: handlers run once and in order, and money, events and their IDs are kept") {
  std::map<std::string, std::uint64_t> seen;
  for (std::uint64_t seed = 1; seed <= seeds_for_tier(300); ++seed) {
    CAPTURE(seed);
    split_model model{seed, split_bug::none};
    REQUIRE(model.play() == "");
    for (const auto& [situation, count] : model.seen)
      seen[situation] += count;
  }
  CHECK(seen.size() == 7);
  for (const auto& situation : seen)
    CHECK_MESSAGE(situation.second > 0, situation.first);
}

TEST_CASE("split model: each planted bug is caught") {
  struct mutant {
    split_bug bug;
    std::set<std::string> checks;  ///< one of which must catch it
  };
  const std::vector<mutant> mutants{{split_bug::marks_dropped, {"once"}},
                                    {split_bug::source_kept, {"lost", "order"}},
                                    {split_bug::outbox_in_one, {"order"}},
                                    {split_bug::outbox_divided, {"lost", "order"}},
                                    {split_bug::outbox_relabelled, {"once"}},
                                    {split_bug::no_inbox_fence, {"order"}},
                                    {split_bug::foreign_inbox_runs, {"shard"}},
                                    {split_bug::foreign_timer_runs, {"shard"}},
                                    {split_bug::foreign_dead_letter_sent, {"once"}},
                                    {split_bug::deliver_any_count, {"lost", "order"}},
                                    {split_bug::cursor_at_split, {"events"}},
                                    {split_bug::lease_dropped, {"one worker"}},
                                    {split_bug::consume_any_count, {"events", "one worker", "refused"}},
                                    {split_bug::foreign_events_shown, {"foreign event"}},
                                    {split_bug::id_of_current_shard, {"stable ID"}},
                                    {split_bug::id_without_count, {"unique ID"}},
                                    {split_bug::wait_by_shard, {"wait"}},
                                    {split_bug::foreign_rows_shown, {"visible"}},
                                    {split_bug::sum_copied, {"first"}}};
  for (const auto& one : mutants) {
    std::uint64_t seed = 1;
    while (seed <= 100 && !one.checks.contains(split_model{seed, one.bug}.play()))
      ++seed;
    CHECK_MESSAGE(seed <= 100, "bug number ", static_cast<int>(one.bug));
  }
}

}  // namespace quorate::testing::actor_split
