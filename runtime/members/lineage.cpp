// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/members/lineage.hpp"

#include "actors/hash.hpp"
#include "runtime/members/history_guard.hpp"

#include <tuple>

namespace quorate {

wire::Lineage lineage_of(const wire::Founding& record) {
  wire::Lineage lineage;
  lineage.set_bootstrap(bootstrap_hash(record));
  lineage.set_recoveries(record.forced());
  lineage.set_id(record.lineage());
  lineage.set_index(record.forced_at());
  lineage.set_begun_ms(record.forced_ms());
  return lineage;
}

bool is_later_lineage(const wire::Lineage& one, const wire::Lineage& other) {
  // A restore counts on from its backup, which may be older than other recoveries. So the time comes first.
  return one.bootstrap() == other.bootstrap() && one.id() != other.id() &&
         std::tuple{one.begun_ms(), one.recoveries(), one.id()} >
             std::tuple{other.begun_ms(), other.recoveries(), other.id()};
}

bool has_origin(const wire::Lineage& lineage, std::string_view origin) {
  return lineage.recoveries() > 0 && lineage.id() == lineage_id_for(origin, lineage.id());
}

}  // namespace quorate
