// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/framework/effects/entity_requests.hpp"

#include "actors/hash.hpp"
#include "runtime/framework/effects/merged_pages.hpp"

#include <functional>

namespace quorate {

std::uint64_t row_version(std::optional<std::string_view> value) {
  return value ? hash_bytes(0, *value) | 1U : 0;
}

std::optional<effect_wire::Repair> correction_in(std::string_view command) {
  const auto request = parse_effects_request(command);
  return request && request->repair().action() == effect_wire::Repair::CORRECT
             ? std::optional{request->repair()}
             : std::nullopt;
}

std::optional<std::vector<access_need>> entity_list_needs(std::string_view query) {
  effect_wire::EntityList list;
  if (!query.starts_with(entity_list_query) ||
      !list.ParseFromString(std::string{query.substr(entity_list_query.size())}))
    return std::nullopt;
  const auto first = list.actor() + '/' + list.prefix();
  auto end = first.substr(0, first.find_last_not_of('\xff') + 1);
  end.back() = static_cast<char>(end.back() + 1);
  return std::vector<access_need>{{access_verb::read, 0, first, end}};
}

std::optional<effect_wire::EntityKeys> merge_entity_keys(std::span<const std::string_view> pages,
                                                         std::uint32_t limit) {
  return merge_pages(pages, limit, &effect_wire::EntityKeys::mutable_keys, std::identity{});
}

}  // namespace quorate
