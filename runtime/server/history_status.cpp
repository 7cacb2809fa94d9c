// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/server/history_status.hpp"

#include "actors/service.hpp"
#include "runtime/machines/kv/reading.hpp"
#include "runtime/machines/services.hpp"
#include "runtime/replica/executor.hpp"
#include "runtime/state/machine_view.hpp"
#include "runtime/state/store_keys.hpp"
#include "runtime/storage/replaced_data.hpp"

namespace quorate {

std::optional<history_facts> history_status(const node_storage& storage, history_watch& peers,
                                            std::string_view machine, std::uint64_t applied,
                                            bool reads_disk) {
  const auto lineage = peers.lineage();
  if (lineage.bootstrap() == 0)
    return std::nullopt;
  history_facts facts{.id = history_key(lineage),
                      .bootstrap = lineage.bootstrap(),
                      .begun_ms = lineage.begun_ms(),
                      .is_automatic = has_origin(lineage, automatic_restore),
                      .index = applied,
                      .others = peers.rivals(),
                      .set_aside =
                          reads_disk ? data_set_aside(storage.disk->path()) : std::vector<std::string>{}};
  if (!reads_disk || (facts.others.empty() && peers.fence().empty()))
    return facts;
  const auto state = storage.state->view();
  if (const auto point = decode_applied_point(state->get(store_keys::applied).value_or("")))
    facts.index = point->next.value;
  if (is_services_machine(machine))
    facts.keys =
        kvs::head_of(*view_of_service(std::make_shared<machine_view>(state), key_value_service)).keys;
  else if (machine == "key_value")
    facts.keys = kvs::head_of(machine_view{state}).keys;
  return facts;
}

}  // namespace quorate
