// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/framework/queues/queue_rows.hpp"

#include "actors/bytes.hpp"
#include "runtime/framework/replicated/collection.hpp"
#include "runtime/framework/replicated/ordered_keys.hpp"
#include "runtime/state/store_keys.hpp"

namespace quorate {

std::string task_row_id(const effect_wire::Ticket& ticket) {
  std::string id;
  put_little(id, std::uint64_t{ticket.run()}, std::uint32_t{ticket.step()}, std::uint32_t{ticket.item()},
             std::uint32_t{ticket.attempt()}, std::uint32_t{ticket.digest()});
  return id;
}

std::uint64_t waiting_tasks(const queue_wire::Head& head) {
  std::uint64_t count = 0;
  for (const auto& section : head.sections())
    count += section.waiting();
  return count;
}

std::uint64_t waiting_max(const queue_wire::Head& head) {
  return head.settings().has_waiting_max() ? head.settings().waiting_max() : limits::waiting_tasks_max;
}

bool is_queue_full(const queue_wire::Head& head) {
  return waiting_tasks(head) >= waiting_max(head) || head.bytes() >= limits::queue_bytes_max;
}

queue_rows::queue_rows(const store_view& rows, std::string_view workflow, std::string_view name)
    : rows_(rows), prefix_(detail::collection::queues_of(workflow)) {
  detail::append_key_string(prefix_, queue_key(name));
}

std::string queue_rows::key(queue_table table, std::string_view rest) const {
  std::string whole;
  whole.reserve(prefix_.size() + 1 + rest.size());
  whole.append(prefix_).append(1, static_cast<char>(table)).append(rest);
  return whole;
}

void queue_rows::scan(queue_table table, std::string_view from,
                      const std::function<bool(std::string_view, std::string_view)>& visit) const {
  rows_.scan(key(table, from), store_keys::end_of(key(table)),
             [&](std::string_view whole, std::string_view row) {
               return visit(whole.substr(prefix_.size() + 1), row);
             });
}

}  // namespace quorate
