// SPDX-License-Identifier: BSD-3-Clause
// Lists the keys of an actor's entities.
#include "quorate/cluster_access.hpp"
#include "runtime/framework/effects/entity_requests.hpp"

namespace quorate {

caf::expected<entity_page> cluster_access::list_entities(const std::string& name, const std::string& keyspace,
                                                         const entity_filter& filter) {
  if (filter.limit == 0 || filter.limit > limits::listed_entities_max)
    return detail::to_error({errc::invalid_command, "entity_filter::limit must be from 1 to 1000"});
  effect_wire::EntityList wanted;
  wanted.set_actor(name);
  wanted.set_prefix(filter.prefix);
  wanted.set_from(filter.from);
  wanted.set_limit(filter.limit);
  const auto responses = ask_groups(keyspace, std::string{entity_list_query} + wanted.SerializeAsString());
  if (!responses)
    return responses.error();
  const auto merged =
      merge_entity_keys(std::vector<std::string_view>{responses->begin(), responses->end()}, filter.limit);
  if (!merged)
    return detail::to_error(unreadable_result());
  return entity_page{{merged->keys().begin(), merged->keys().end()},
                     merged->has_next() ? std::optional{merged->next()} : std::nullopt};
}

}  // namespace quorate
