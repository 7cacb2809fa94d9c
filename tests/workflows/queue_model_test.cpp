// SPDX-License-Identifier: BSD-3-Clause
// Simulates a queue with workers that die, freeze and leave, lost and repeated claims, outages, splits and restores.
#include "runtime/framework/replicated/collection.hpp"
#include "tests/known_seeds.hpp"
#include "tests/tier.hpp"
#include "tests/workflows/model_keyspace.hpp"
#include "tests/workflows/queue_audit.hpp"

#include <doctest/doctest.h>

#include <list>
#include <optional>

namespace workflows_test {

namespace {

namespace queue_wire = quorate::queue_wire;

enum class queue_bug : std::uint8_t {
  none,
  ignores_priority,
  ignores_groups,
  divides_groups,
  ignores_concurrency,
  ignores_rates,
  wakes_nobody,
  renews_seldom,
  hides_losses,
  keeps_settings,
};

constexpr std::string_view model_queue = "work";

/// Returns what the run with this input asks for.
task_wish wish_for(std::int64_t number) {
  return {static_cast<int>(number % 3) - 1, std::string(static_cast<std::size_t>(number / 3 % 3), 'g')};
}

script::function model_workflow(queue_bug bug) {
  return [bug](const Begin& begin, quorate::flow& flow) {
    const auto wish = wish_for(begin.number);
    quorate::task_options options{.attempts_max = 3, .pause = 50ms, .queue = std::string{model_queue}};
    options.priority = bug == queue_bug::ignores_priority ? 0 : wish.priority;
    options.group = bug == queue_bug::ignores_groups
                        ? ""
                        : wish.group + (bug == queue_bug::divides_groups ? begin.run : "");
    if (begin.number % 7 == 0)
      options.timeout = 3s;
    const auto count = static_cast<std::size_t>(1 + begin.number % 5);
    for (const auto& result : begin.number % 4 == 0 ? flow.perform_all(std::vector<Nudge>(count), options)
                                                    : flow.perform_all(std::vector<Square>(count), options))
      result.ignore();
    return std::string{};
  };
}

struct model_worker {
  struct handler {
    queue_wire::Task task;
    std::uint64_t ends_ms = 0;
    bool has_lease = true;
  };

  std::string id;
  std::string type;
  std::uint32_t concurrency = 1;
  std::uint64_t number = 1;
  std::list<handler> handlers = {};
  std::vector<std::uint64_t> finished = {};
  std::uint64_t claim_ms = 0;  ///< when the next claim is due
  std::uint64_t renewed_ms = 0;
  std::uint64_t frozen_until_ms = 0;
  std::uint64_t starved_ms = 0;                       ///< how long it has had room beside a waiting task
  std::map<std::uint64_t, std::string> granted = {};  ///< by claim: the attempts that the queue has for it
};

class queue_simulation {
public:
  queue_simulation(std::uint64_t seed, queue_bug bug)
      : random_{seed}, bug_(bug), shards_{model_workflow(bug), 2} {
    if (bug == queue_bug::hides_losses)
      shards_.damage = [](quorate::effect_wire::Letter& letter) {
        if (quorate::parse_queue_message(letter.body()).value_or(queue_wire::Message{}).has_lost())
          letter.set_body(quorate::encode_queue_message({}));
      };
    const auto draw = [&](std::uint64_t most) {
      return static_cast<std::uint32_t>(random_.chance(25) ? random_.between(1, most) : 0);
    };
    set_limits({draw(5), draw(2), draw(20), draw(10)});
    for (int count = 0; count < 4; ++count)
      workers_.push_back(
          new_worker(count == 0 ? quorate::message_name<Nudge>() : quorate::message_name<Square>()));
  }

  std::set<std::string> run() {
    for (int turn = 0; turn < 900; ++turn) {
      if (random_.chance(6))
        start_run();
      cause_trouble();
      step(random_.between(1, 60), 70);
    }
    has_faults_ = false;
    set_limits({});
    for (int turn = 0; turn < 1'500 && !have_runs_ended(); ++turn)
      step(100, 100);
    audit_.need(have_runs_ended(), "loss");
    for (auto& worker : workers_)
      leave(worker);
    workers_.clear();
    for (int turn = 0; turn < 320; ++turn)
      step(1'000, 100);
    audit_.need(shards_.count_rows(quorate::detail::collection::queues_of("script")) == 0, "leftovers");
    audit_.need(shards_.count_rows(quorate::effect_rows::dead) == 0, "leftovers");
    return audit_.broken;
  }

  static inline std::map<std::string, int> seen;

private:
  [[nodiscard]] std::uint64_t now_ms() const { return shards_.time_ms; }
  [[nodiscard]] bool fault(double percent) { return has_faults_ && random_.chance(percent); }
  [[nodiscard]] quorate::batch_state& queue_shard() {
    return shards_.rows_of("script/" + quorate::queue_key(model_queue));
  }
  [[nodiscard]] std::vector<queue_wire::Task> waiting() {
    return queue_audit::waiting_in({queue_shard(), "script", model_queue});
  }

  [[nodiscard]] static std::string attempt_of(const queue_wire::Task& task, std::uint32_t earlier = 0) {
    const auto& ticket = task.event().task().ticket();
    return quorate::task_id(ticket) + '/' + std::to_string(ticket.attempt() - earlier);
  }

  model_worker new_worker(std::string type) {
    return {"w" + std::to_string(++names_), std::move(type),
            static_cast<std::uint32_t>(random_.between(1, 3))};
  }

  void set_limits(const model_limits& wanted) {
    queue_wire::Message message;
    auto& change = *message.mutable_configure();
    for (const auto field : {queue_wire::Configure::CONCURRENCY, queue_wire::Configure::RATE,
                             queue_wire::Configure::GROUP_CONCURRENCY, queue_wire::Configure::GROUP_RATE})
      change.add_removed(field);
    const auto set = [&](queue_wire::Limits& limits, std::uint32_t concurrency, std::uint32_t per_second) {
      if (concurrency != 0 && bug_ != queue_bug::ignores_concurrency)
        limits.set_concurrency(concurrency);
      if (per_second != 0 && bug_ != queue_bug::ignores_rates) {
        limits.mutable_rate()->set_count(per_second);
        limits.mutable_rate()->set_period_ms(1'000);
      }
    };
    set(*change.mutable_values()->mutable_limits(), wanted.concurrency, wanted.per_second);
    set(*change.mutable_values()->mutable_group_limits(), wanted.group_concurrency, wanted.group_per_second);
    if (bug_ == queue_bug::keeps_settings)
      change.mutable_values()->set_waiting_max(1'000);
    REQUIRE(shards_.execute(quorate::queue_request("script", model_queue, message)).code ==
            quorate::errc::ok);
    audit_.limits = wanted;
    audit_.forget_history();
  }

  void start_run() {
    const Begin begin{"r" + std::to_string(++names_), static_cast<std::int64_t>(random_.below(10'000))};
    audit_.wishes[begin.run] = wish_for(begin.number);
    const auto request = quorate::make_actor_request(
        {"script", quorate::message_name<Begin>(), begin.run, quorate::encode_value(begin)}, false);
    REQUIRE(shards_.execute(request).code == quorate::errc::ok);
  }

  quorate::workflow_wire::Report control(const std::string& key, std::string_view message) {
    const auto answer =
        shards_.execute(quorate::workflow_request("script", message, key, quorate::workflow_wire::Control{}));
    return quorate::effect_rows::parse<quorate::workflow_wire::Report>(
        answer.code == quorate::errc::ok ? answer.body : "");
  }

  [[nodiscard]] bool have_runs_ended() {
    return std::ranges::all_of(audit_.wishes, [&](const auto& run) {
      const auto report = control(run.first, quorate::workflow_messages::show);
      return !report.has_run() || quorate::has_ended(report.run());
    });
  }

  /// The worker's tasks may count as failed attempts.
  void excuse(const model_worker& worker) {
    for (const auto& [claim, attempt] : worker.granted)
      excused_.insert(attempt);
  }

  void cause_trouble() {
    auto& worker = workers_[random_.below(workers_.size())];
    if (fault(0.6)) {
      ++seen["deaths"];
      excuse(worker);
      worker = new_worker(worker.type);
    } else if (fault(0.6)) {
      leave(worker);
      worker = new_worker(worker.type);
    } else if (fault(0.5)) {
      worker.frozen_until_ms = now_ms() + random_.between(100, 15'000);
    } else if (fault(0.3) && !audit_.wishes.empty()) {
      control(audit_.wishes.rbegin()->first, quorate::workflow_messages::terminate);
    } else if (fault(0.2)) {
      ++seen["outages"];
      shards_.time_ms += random_.between(500, 30'000);
    } else if (fault(0.1) && shards_.shards() < 8) {
      seen["splits with tasks"] += waiting().empty() ? 0 : 1;
      shards_.split();
    } else if (fault(0.3)) {
      backup_ = shards_.back_up();
      std::ranges::for_each(workers_, [&](const auto& one) { excuse(one); });
    } else if (fault(0.15) && !backup_.empty()) {
      restore();
    }
  }

  void restore() {
    ++seen["restores"];
    shards_.restore(backup_);
    audit_.forget_history();
    delayed_.clear();
    for (auto& worker : workers_) {
      for (auto& handler : worker.handlers)
        handler.has_lease = false;
      worker.starved_ms = 0;
      worker.claim_ms = std::min(worker.claim_ms, now_ms());  // its stream ends
    }
  }

  void step(std::uint64_t time_ms, double delivery_percent) {
    shards_.time_ms += time_ms;
    shards_.step(random_, delivery_percent);
    if (!delayed_.empty() && random_.chance(10)) {
      execute_claim(delayed_.front());
      delayed_.pop_front();
    }
    std::multiset<std::string> running;
    for (auto& worker : workers_) {
      if (now_ms() >= worker.frozen_until_ms)
        work(worker);
      else
        excuse(worker);
      for (auto& handler : worker.handlers) {
        handler.has_lease = handler.has_lease && now_ms() < worker.renewed_ms + 10'000;
        if (handler.has_lease)
          running.insert(audit_.wish_of(handler.task).group);
      }
    }
    audit_.check_running(running);
    check_progress(time_ms);
  }

  void check_progress(std::uint64_t time_ms) {
    const auto tasks = audit_.limits.has_any() ? std::vector<queue_wire::Task>{} : waiting();
    for (auto& worker : workers_) {
      const auto has_task = std::ranges::any_of(
          tasks, [&](const auto& one) { return one.event().type() == worker.type && !one.is_suspect(); });
      const auto has_room = worker.handlers.size() < worker.concurrency && now_ms() >= worker.frozen_until_ms;
      worker.starved_ms = has_task && has_room ? worker.starved_ms + time_ms : 0;
      audit_.need(worker.starved_ms < 1'500, "progress");
    }
  }

  void work(model_worker& worker) {
    std::erase_if(worker.handlers, [&](const model_worker::handler& one) {
      if (now_ms() < one.ends_ms)
        return false;
      if (fault(2))
        ++seen["missing reports"];
      else
        report(one.task);
      worker.finished.push_back(one.task.event().position());
      worker.claim_ms = 0;
      return true;
    });
    if (now_ms() >= worker.claim_ms || (bug_ != queue_bug::wakes_nobody && is_woken(worker)))
      claim(worker);
  }

  /// Whether the newest events have one for this worker since its last claim.
  [[nodiscard]] bool is_woken(const model_worker& worker) {
    namespace layout = quorate::effect_rows;
    auto found = false;
    queue_shard().scan(layout::key(layout::event, event_last_[worker.id] + 1),
                       quorate::store_keys::end_of(layout::event),
                       [&](std::string_view, std::string_view row) {
                         const auto event = layout::parse<quorate::effect_wire::Event>(row);
                         event_last_[worker.id] = event.position();
                         found = event.from().key() == quorate::worker_key(model_queue, worker.id);
                         return !found;
                       });
    return found;
  }

  void report(const queue_wire::Task& task) {
    quorate::effect_wire::Answer answer;
    *answer.mutable_ticket() = task.event().task().ticket();
    if (fault(15)) {
      answer.mutable_outcome()->set_kind(quorate::effect_wire::Outcome::FAILED);
      excused_.insert(attempt_of(task));
    }
    shards_.execute(quorate::workflow_request("script", quorate::workflow_messages::task_done,
                                              task.event().from().key(), answer));
  }

  [[nodiscard]] static queue_wire::Message claim_of(const model_worker& worker) {
    queue_wire::Message message;
    auto& claim = *message.mutable_claim();
    claim.set_worker(worker.id);
    claim.set_type(worker.type);
    claim.set_number(worker.number);
    claim.mutable_finished()->Add(worker.finished.begin(), worker.finished.end());
    return message;
  }

  void leave(model_worker& worker) {
    ++worker.number;
    auto message = claim_of(worker);
    message.mutable_claim()->set_leaves(true);
    seen["clean stops with tasks"] += worker.handlers.empty() ? 0 : 1;
    // The queue may have ended its lease, of which the runs have yet to hear.
    if (now_ms() < worker.frozen_until_ms)
      excuse(worker);
    execute_claim(message);
  }

  std::optional<queue_wire::Grant> execute_claim(const queue_wire::Message& message) {
    const auto answer = shards_.execute(quorate::queue_request("script", model_queue, message));
    if (answer.code != quorate::errc::ok) {
      ++seen["stale claims"];
      return std::nullopt;
    }
    auto grant = quorate::effect_rows::parse<queue_wire::Grant>(answer.shown);
    const auto owner = std::ranges::find(workers_, message.claim().worker(), &model_worker::id);
    auto left = waiting();
    left.insert(left.end(), grant.tasks().begin(), grant.tasks().end());
    std::ranges::sort(left, {}, &queue_wire::Task::serial);
    for (const auto& task : grant.tasks()) {
      std::erase_if(left, [&](const auto& one) { return one.serial() == task.serial(); });
      if (!claims_.insert(task.event().position()).second)
        continue;
      audit_.check_grant(task, left, now_ms());
      audit_.need(task.event().task().ticket().attempt() == 0 || excused_.contains(attempt_of(task, 1)),
                  "attempts");
      seen["suspects"] += task.is_suspect() ? 1 : 0;
      if (owner == workers_.end())
        excused_.insert(attempt_of(task));
      else
        owner->granted[task.event().position()] = attempt_of(task);
    }
    if (owner != workers_.end() && owner->number == message.claim().number())
      owner->renewed_ms = now_ms();
    return grant;
  }

  void claim(model_worker& worker) {
    auto message = claim_of(worker);
    message.mutable_claim()->set_slots(worker.concurrency -
                                       static_cast<std::uint32_t>(worker.handlers.size()));
    for (const auto& handler : worker.handlers)
      message.mutable_claim()->add_running(handler.task.event().position());
    worker.claim_ms = 0;
    if (fault(5))
      delayed_.push_back(message);
    const auto grant = fault(5) ? std::nullopt : execute_claim(message);
    if (!grant || fault(5)) {
      worker.number += random_.chance(20) ? 1U : 0U;
      return;
    }
    ++worker.number;
    worker.finished.clear();
    worker.claim_ms = now_ms() + grant->renew_ms() * (bug_ == queue_bug::renews_seldom ? 10 : 1);
    seen["lost claims"] += grant->lost_size();
    for (const auto& task : grant->tasks())
      worker.handlers.push_back(
          {task, now_ms() + (fault(4) ? random_.between(5'000, 25'000) : random_.below(500))});
    std::erase_if(worker.granted, [&](const auto& one) {
      return std::ranges::none_of(
          worker.handlers, [&](const auto& open) { return open.task.event().position() == one.first; });
    });
  }

  quorate::prng random_;
  queue_bug bug_;
  model_keyspace shards_;
  model_keyspace::backup backup_;
  queue_audit audit_;
  std::vector<model_worker> workers_;
  std::list<queue_wire::Message> delayed_;  ///< copies of claims
  std::map<std::string, std::uint64_t> event_last_;
  std::set<std::uint64_t> claims_;
  std::set<std::string> excused_;
  bool has_faults_ = true;
  int names_ = 0;
};

}  // namespace

TEST_CASE(
    "a queue keeps its order and limits, and loses no task, whatever happens to its workers and shards") {
  for (std::uint64_t seed = 1; seed <= quorate::testing::seeds_for_tier(1'000); ++seed) {
    const auto broken = queue_simulation{seed, queue_bug::none}.run();
    const auto first = broken.empty() ? "" : *broken.begin();
    REQUIRE_MESSAGE(first == "", "seed ", seed);
  }
  for (const auto* rare : {"deaths", "outages", "splits with tasks", "restores", "clean stops with tasks",
                           "stale claims", "suspects", "lost claims", "missing reports"})
    CHECK_MESSAGE(queue_simulation::seen[rare] > 0, std::string{rare});
}

TEST_CASE("each check of the queue's simulation catches its mutant") {
  const std::map<std::string, queue_bug> mutants{
      {"priority", queue_bug::ignores_priority}, {"turns", queue_bug::ignores_groups},
      {"age", queue_bug::divides_groups},        {"concurrency", queue_bug::ignores_concurrency},
      {"rate", queue_bug::ignores_rates},        {"progress", queue_bug::wakes_nobody},
      {"attempts", queue_bug::renews_seldom},    {"loss", queue_bug::hides_losses},
      {"leftovers", queue_bug::keeps_settings}};
  for (const auto& [check, bug] : mutants)
    CHECK_MESSAGE(quorate::testing::any_seed("queue mutant " + check, 50,
                                             [&](std::uint64_t seed) {
                                               return queue_simulation{seed, bug}.run().contains(check);
                                             }),
                  check);
}

}  // namespace workflows_test
