// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/framework/queues/worker_table.hpp"

#include "actors/ensure.hpp"

#include <algorithm>
#include <utility>

namespace quorate {

namespace {

using queue_wire::Worker;

constexpr std::uint64_t busy_renew_ms = 3'000;
// A worker without tasks has nothing to lose, and so writes seldom.
constexpr std::uint64_t idle_lease_ms = 300'000;
constexpr std::uint64_t idle_renew_ms = 240'000;
/// A worker with a suspect cannot take every task. It is never woken, but asks this often.
constexpr std::uint64_t suspect_renew_ms = 250;
/// A Grant takes no further task once it has this size.
constexpr std::size_t grant_bytes_max = std::size_t{1} << 20;
/// Each round without an answer wakes eight times as many workers, up to this many rounds.
constexpr std::uint32_t unanswered_rounds_max = 3;
constexpr std::size_t woken_workers_max = 512;  ///< by one message
/// One message ends no further lease after so many tasks.
constexpr std::size_t lost_tasks_max = 1'024;

bool has_suspect(const Worker& worker) {
  return std::ranges::any_of(worker.slots(), &Worker::Slot::is_suspect);
}

void add_to_grant(queue_wire::Grant& grant, queue_wire::Task task, std::uint64_t claim) {
  task.mutable_event()->set_position(claim);
  task.mutable_event()->mutable_task()->mutable_ticket()->set_claim(claim);
  *grant.add_tasks() = std::move(task);
}

std::vector<std::uint64_t> sorted_claims(const google::protobuf::RepeatedField<std::uint64_t>& claims) {
  std::vector<std::uint64_t> sorted{claims.begin(), claims.end()};
  std::ranges::sort(sorted);
  return sorted;
}

}  // namespace

void queue_effects::report_lost(const queue_wire::Task& task) {
  auto& added = letters.emplace_back(task.event().from().key());
  *added.message.mutable_lost() = task.event().task().ticket();
}

status worker_table::check(const queue_wire::Claim& request, const std::optional<Worker>& known) {
  const auto refuse = [](std::string why) { return failure{errc::precondition_failed, std::move(why)}; };
  if (request.worker().empty() || request.type().empty() ||
      std::max({request.worker().size(), request.type().size(), request.name().size()}) >
          limits::queue_name_bytes_max)
    return refuse("A claim needs the worker's ID and a type of task. These and its name may have 255 bytes.");
  if (request.slots() > limits::claimed_tasks_max ||
      std::max(request.running_size(), request.finished_size()) > 2 * limits::worker_tasks_max)
    return refuse("A claim may ask for 1,024 tasks, and list 8,192 as running and as finished.");
  if (known && (request.number() < known->number() || request.type() != known->type()))
    return refuse(
        "This worker has sent a claim with a higher number or another type. Give each process, and each "
        "type in it, a new random ID.");
  if (store_.find_section(request.type()) == nullptr &&
      store_.head().sections_size() >= limits::queue_types_max)
    return refuse("A queue may have tasks and workers of 256 types.");
  return {};
}

void worker_table::release_unlisted(const queue_wire::Claim& request, Worker& worker,
                                    queue_wire::Grant& grant) {
  const auto running = sorted_claims(request.running());
  const auto finished = sorted_claims(request.finished());
  auto& slots = *worker.mutable_slots();
  int kept = 0;
  for (int i = 0; i < slots.size(); ++i) {
    const auto& slot = slots[i];
    // The sender of a repeated claim has not seen what its first copy has got.
    if ((slot.number() == request.number() && !request.leaves()) ||
        std::ranges::binary_search(running, slot.claim())) {
      slots.SwapElements(kept++, i);
      continue;
    }
    const auto how =
        std::ranges::binary_search(finished, slot.claim()) ? claim_end::finished : claim_end::returned;
    if (const auto task = order_.release(slot, how); task && how == claim_end::returned) {
      auto& ticket = *effects_.letters.emplace_back(task->event().from().key()).message.mutable_returned();
      ticket = task->event().task().ticket();
      ticket.set_claim(slot.claim());
    }
  }
  slots.DeleteSubrange(kept, slots.size() - kept);
  for (const auto claim : running)
    if (!std::ranges::binary_search(slots, claim, {}, &Worker::Slot::claim))
      grant.add_lost(claim);
}

void worker_table::fill_slots(const queue_wire::Claim& request, Worker& worker, queue_wire::Grant& grant) {
  auto& section = store_.section(request.type());
  auto takes_suspect = !has_suspect(worker);
  order_.join_rings();
  for (std::size_t bytes = 0; worker.free_slots() > 0 && bytes < grant_bytes_max;) {
    auto task = order_.take(section, takes_suspect);
    if (!task)
      return;
    auto& slot = *worker.add_slots();
    slot.set_claim(store_.next_number());
    slot.set_task(task_row_id(task->event().task().ticket()));
    slot.set_serial(task->serial());
    slot.set_group(task->group());
    slot.set_number(request.number());
    slot.set_is_suspect(task->is_suspect());
    takes_suspect = takes_suspect && !task->is_suspect();
    worker.set_free_slots(worker.free_slots() - 1);
    bytes += task->ByteSizeLong();
    add_to_grant(grant, std::move(*task), slot.claim());
  }
}

void worker_table::stop_waiting(Worker& worker) {
  auto& section = store_.section(worker.type());
  if (worker.has_idle())
    store_.remove(*section.mutable_idle(), worker.idle());
  if (worker.woken_until_ms() != 0 && worker.woken_until_ms() == section.woken_until_ms())
    section.set_woken_slots(section.woken_slots() -
                            std::min<std::uint64_t>(section.woken_slots(), worker.free_slots()));
  if (section.woken_slots() == 0)
    section.clear_woken_until_ms();
  worker.clear_idle();
  worker.clear_woken_until_ms();
  worker.clear_free_slots();
}

void worker_table::renew(const std::string& id, Worker& worker) {
  const auto is_idle = worker.slots().empty() && !worker.has_left();
  worker.set_seen_ms(store_.now_ms());
  worker.set_until_ms(store_.now_ms() + (is_idle ? idle_lease_ms : lease_ms));
  // An earlier deadline stays, and moves when it is due.
  if (worker.check_ms() == 0 || worker.check_ms() > worker.until_ms()) {
    store_.move_deadline(queue_table::worker, id, worker.check_ms(), worker.until_ms());
    worker.set_check_ms(worker.until_ms());
  }
  store_.put(queue_table::worker, id, worker.SerializeAsString());
}

std::expected<queue_wire::Grant, failure> worker_table::claim(const queue_wire::Claim& request,
                                                              bool may_grant) {
  auto known = store_.read<Worker>(queue_table::worker, request.worker());
  if (auto refusal = check(request, known))
    return std::unexpected{std::move(*refusal)};
  auto& section = store_.section(request.type());
  const auto is_repeated = known && known->number() == request.number() && !request.leaves();
  section.set_workers(section.workers() + (known ? 0 : 1));
  auto worker = std::move(known).value_or(Worker{});
  queue_wire::Grant grant;
  release_unlisted(request, worker, grant);
  if (is_repeated) {
    // The worker may have more free slots by now.
    grant.set_renew_ms(1);
    for (const auto& slot : worker.slots())
      if (auto task = slot.number() == request.number() ? order_.task_in(slot) : std::nullopt)
        add_to_grant(grant, std::move(*task), slot.claim());
    renew(request.worker(), worker);
    return grant;
  }
  worker.set_type(request.type());
  worker.set_name(request.name());
  worker.set_number(request.number());
  stop_waiting(worker);
  section.clear_unanswered();
  section.set_departed(section.departed() + (request.leaves() ? 1 : 0) - (worker.has_left() ? 1 : 0));
  worker.set_has_left(request.leaves());
  if (!request.leaves())
    worker.set_free_slots(std::min(
        request.slots(), static_cast<std::uint32_t>(limits::worker_tasks_max - worker.slots_size())));
  if (may_grant)
    fill_slots(request, worker, grant);
  grant.set_renew_ms(worker.slots().empty() ? idle_renew_ms : busy_renew_ms);
  if (worker.free_slots() > 0 && has_suspect(worker)) {
    grant.set_renew_ms(suspect_renew_ms);
  } else if (worker.free_slots() > 0) {
    worker.set_idle(section.idle().next());
    store_.insert(*section.mutable_idle(), worker.idle(), request.worker());
  }
  renew(request.worker(), worker);
  return grant;
}

void worker_table::check_lease(const std::string& id) {
  auto worker = store_.read<Worker>(queue_table::worker, id);
  ENSURE(worker, "a deadline of a queue names a worker that is missing");
  const auto until_ms = std::max(worker->until_ms(), store_.head().spared_until_ms());
  if (until_ms > store_.now_ms() || effects_.letters.size() >= lost_tasks_max) {
    store_.move_deadline(queue_table::worker, id, 0, until_ms);
    worker->set_check_ms(until_ms);
    return store_.put(queue_table::worker, id, worker->SerializeAsString());
  }
  for (const auto& slot : worker->slots())
    if (const auto task = order_.release(slot, claim_end::lost))
      effects_.report_lost(*task);
  stop_waiting(*worker);
  auto& section = store_.section(worker->type());
  ENSURE(section.workers() > 0, "a queue does not count one of its workers");
  section.set_workers(section.workers() - 1);
  section.set_departed(section.departed() - (worker->has_left() ? 1 : 0));
  store_.erase(queue_table::worker, id);
}

void worker_table::wake_first(queue_wire::Section& section) {
  auto& idle = *section.mutable_idle();
  auto id = store_.front(idle);
  store_.remove(idle, idle.first());
  auto worker = store_.read<Worker>(queue_table::worker, id);
  ENSURE(worker && worker->free_slots() > 0, "a queue lists an idle worker that is missing or busy");
  if (section.woken_slots() == 0)
    section.set_woken_until_ms(store_.now_ms() + wake_patience_ms);
  section.set_woken_slots(section.woken_slots() + worker->free_slots());
  worker->clear_idle();
  worker->set_woken_until_ms(section.woken_until_ms());
  store_.put(queue_table::worker, id, worker->SerializeAsString());
  effects_.woken.push_back(std::move(id));
}

void worker_table::wake() {
  auto& sections = *store_.head().mutable_sections();
  // The workers that have not answered may be dead. This comes first, because other types yield to them.
  for (auto& section : sections)
    if (section.woken_slots() > 0 && section.woken_until_ms() <= store_.now_ms()) {
      section.clear_woken_slots();
      section.clear_woken_until_ms();
      section.set_unanswered(std::min(section.unanswered() + 1, unanswered_rounds_max));
    }
  for (auto& section : sections) {
    const auto ready = section.idle().count() > 0 ? order_.ready_tasks(section) : 0;
    const auto workers_min = ready > 0 && section.woken_slots() == 0 ? 1U << (3 * section.unanswered()) : 0;
    for (std::size_t count = 0; count < woken_workers_max && section.idle().count() > 0 &&
                                (count < workers_min || section.woken_slots() < ready);
         ++count)
      wake_first(section);
  }
}

}  // namespace quorate
