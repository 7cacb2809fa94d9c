// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/framework/host/task_adoption.hpp"

#include "runtime/framework/effects/shard_lineage.hpp"
#include "runtime/framework/host/queue_host.hpp"
#include "runtime/framework/queues/queue_requests.hpp"
#include "runtime/framework/replicated/collection.hpp"
#include "runtime/state/store_keys.hpp"

#include <algorithm>
#include <map>
#include <vector>

namespace quorate {

namespace {

// One step examines this much, and sends at most as many letters as a Tick runs.
constexpr std::size_t adoption_rows_max = 2'048;
constexpr std::size_t adoption_bytes_max = std::size_t{1} << 20;
constexpr std::size_t adoption_letters_max = 256;

class adoption_step {
public:
  adoption_step(machine_state& rows, effect_tables& tables, const group_location& at)
      : rows_(rows), tables_(tables), at_(at) {
    rows.scan(effect_rows::consumer, store_keys::end_of(effect_rows::consumer),
              [&](std::string_view key, std::string_view row) {
                consumers_.emplace(key, effect_rows::parse<effect_wire::Consumer>(row));
                return true;
              });
  }

  void run(std::span<const std::string> workflows) {
    if (!examine(std::string{effect_rows::event},
                 [&](std::string_view, std::string_view row) { adopt_event(row); }))
      return;
    for (const auto& workflow : workflows)
      if (!examine(detail::collection::prefix_of(workflow, detail::collection::kind::map, task_runs_map),
                   [&](std::string_view key, std::string_view) { post(workflow, key, {}); }))
        return;
    for (const auto& [key, consumer] : consumers_)
      if (takes_only_tasks(consumer.types()) && std::ranges::contains(workflows, actor_of_consumer(key)))
        rows_.erase(key);
    tables_.head().clear_task_adoption();
  }

private:
  [[nodiscard]] static std::string_view actor_of_consumer(std::string_view key) {
    return key.substr(0, key.find('/')).substr(effect_rows::consumer.size());
  }

  /// Visits the rows with this prefix that the adoption has not passed. Returns whether it has reached their end.
  template <class Visit>
  bool examine(const std::string& prefix, const Visit& visit) {
    const auto end = store_keys::end_of(prefix);
    const auto from = std::max(prefix, tables_.head().task_adoption());
    std::vector<std::pair<std::string, std::string>> page;
    if (from < end)
      rows_.scan(from, end, [&](std::string_view key, std::string_view row) {
        bytes_ += row.size();
        page.emplace_back(key, row);
        return page.size() < adoption_rows_max && bytes_ < adoption_bytes_max;
      });
    for (const auto& [key, row] : page) {
      if (letters_ == adoption_letters_max)
        return false;
      visit(std::string_view{key}.substr(prefix.size()), row);
      tables_.head().set_task_adoption(key + '\0');
    }
    if (page.size() == adoption_rows_max || bytes_ >= adoption_bytes_max)
      return false;
    tables_.head().set_task_adoption(std::max(from, end));
    return true;
  }

  void adopt_event(std::string_view row) {
    auto event = effect_rows::parse<effect_wire::Event>(row);
    if (!event.has_task() || is_foreign_event(tables_.head(), event))
      return;
    const auto from = event.from();
    const auto run = read_run({from.actor(), from.key(), {}, rows_});
    if (run.id() != event.task().ticket().run() || has_ended(run))
      return;
    queue_wire::Message::Adopt adopt;
    adopt.set_was_handled(std::ranges::any_of(consumers_, [&](const auto& one) {
      return actor_of_consumer(one.first) == from.actor() && one.second.cursor() >= event.position() &&
             std::ranges::contains(one.second.types(), event.type());
    }));
    *adopt.mutable_event() = std::move(event);
    post(from.actor(), from.key(), std::move(adopt));
  }

  void post(const std::string& workflow, std::string_view key, queue_wire::Message::Adopt adopt) {
    effect_wire::Address run;
    run.set_actor(workflow);
    run.set_key(std::string{key});
    run.set_keyspace(at_.keyspace);
    if (!at_.holds(run))
      return;
    queue_wire::Message message;
    *message.mutable_adopt() = std::move(adopt);
    post_letter(tables_, at_, queue_letter(std::move(run), message), tables_.head().event_last());
    ++letters_;
  }

  machine_state& rows_;
  effect_tables& tables_;
  const group_location& at_;
  std::map<std::string, effect_wire::Consumer> consumers_;  ///< by the keys of their rows
  std::size_t bytes_ = 0;
  std::size_t letters_ = 0;
};

}  // namespace

void adopt_earlier_tasks(machine_state& rows, effect_tables& tables, const group_location& at,
                         std::span<const std::string> workflows) {
  adoption_step{rows, tables, at}.run(workflows);
}

}  // namespace quorate
