// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/framework/replicated/codec/struct_json.hpp"

#include <caf/detail/meta_object.hpp>
#include <caf/type_id.hpp>

#include <cstddef>
#include <memory>
#include <vector>

namespace quorate::detail {

std::optional<inspected_type> describe_caf_type(caf::type_id_t id) {
  const auto all = caf::detail::global_meta_objects();
  if (id >= all.size() || all[id].load == nullptr)
    return std::nullopt;
  return inspected_type{all[id].padded_size, all[id].default_construct, all[id].destroy, all[id].save,
                        all[id].load};
}

std::shared_ptr<void> make_inspected(const inspected_type& type) {
  const auto storage =
      std::make_shared<std::vector<std::max_align_t>>(type.size / sizeof(std::max_align_t) + 1);
  type.construct(storage->data());
  return {storage->data(), [storage, destroy = type.destroy](void* object) { destroy(object); }};
}

std::string variant_tag(caf::string_view field) {
  return "@" + to_string(field) + "-type";
}

std::string alternative_name(caf::type_id_t id) {
  return describe_caf_type(id) ? to_string(caf::query_type_name(id)) : std::to_string(id);
}

bool names_type(std::string_view name, std::string_view full_name) {
  return name == full_name || name == full_name.substr(full_name.find_last_of(".:") + 1);
}

std::optional<struct_json> struct_to_json(const inspected_type& type, std::string_view bytes) {
  // The type's constructor and `inspect` are the user's code.
  try {
    const auto object = make_inspected(type);
    if (!decode_inspected(bytes, type.load, object.get()))
      return std::nullopt;
    return inspected_to_json(type, object.get());
  } catch (...) {
    return std::nullopt;
  }
}

}  // namespace quorate::detail
