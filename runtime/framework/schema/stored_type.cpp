// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/framework/schema/stored_type.hpp"

#include "actors/bytes.hpp"
#include "actors/ensure.hpp"
#include "runtime/framework/schema/later_data.hpp"
#include "runtime/framework/schema/schema_rows.hpp"
#include "runtime/framework/schema/shape_change.hpp"
#include "runtime/framework/schema/struct_format.hpp"

#include <atomic>
#include <map>
#include <mutex>

namespace quorate {

struct type_record::verdict {
  schema_wire::Entry recorded;  ///< empty if there is none
  std::optional<std::string> conflict = {};
  bool is_known = false;  ///< the entry has the type's shape
};

struct stored_type::parts {
  schema_wire::Shape shape;
  std::uint64_t hash = 0;
  std::vector<conversion> conversions;

  std::atomic<std::uint64_t> current_entry = 0;  ///< the hash of an entry whose latest shape is this one
  std::mutex mutex;
  std::map<std::uint64_t, type_record::verdict> verdicts;  ///< by the entry's hash; never erased
};

stored_type::stored_type(schema_wire::Shape shape, std::vector<conversion> conversions)
    : parts_(std::make_unique<parts>()) {
  parts_->hash = schema_hash(shape);
  parts_->shape = std::move(shape);
  parts_->conversions = std::move(conversions);
}

stored_type::~stored_type() = default;

const schema_wire::Shape& stored_type::shape() const {
  return parts_->shape;
}

std::uint64_t stored_type::hash() const {
  return parts_->hash;
}

const std::vector<stored_type::conversion>& stored_type::conversions() const {
  return parts_->conversions;
}

std::string stored_type::tagged(std::string value) const {
  if (!conversions().empty())
    value.insert(0, struct_format::generation_tag(conversions().size()));
  return value;
}

std::optional<std::string> stored_type::in_current_generation(std::string_view stored) const {
  const auto generation = struct_format::take_generation(stored);
  if (generation < conversions().size())
    return conversions()[generation](stored);
  return generation == conversions().size() ? std::optional<std::string>{stored} : std::nullopt;
}

type_record::type_record(const store_view& rows, std::string_view actor, stored_place place,
                         std::string_view name, const stored_type& type)
    : type_(&type), verdict_(nullptr),
      is_map_(place == stored_place::entity_map || place == stored_place::own_map) {
  auto& own = *type.parts_;
  const auto row = rows.get(schema_rows::type_of(actor, static_cast<char>(place), name).view());
  const auto hash = row ? byte_reader{*row}.little<std::uint64_t>() : 0;
  if (row && hash == own.current_entry.load(std::memory_order_relaxed))
    return;
  const std::lock_guard lock{own.mutex};
  auto known = own.verdicts.find(hash);
  if (known == own.verdicts.end()) {
    verdict found;
    if (row) {
      const auto entry = rows.get(std::string{schema_rows::entry} + *row);
      const auto is_read = entry && found.recorded.ParseFromString(*entry);
      ENSURE(is_read, "a recorded type cannot be read");
      found.is_known = has_shape(found.recorded, own.hash);
      if (!found.is_known)
        found.conflict = unsafe_change(found.recorded.shape(), own.shape, false);
    }
    known = own.verdicts.emplace(hash, std::move(found)).first;
  }
  if (known->second.is_known && !std::ranges::contains(known->second.recorded.earlier(), own.hash))
    own.current_entry.store(hash, std::memory_order_relaxed);
  else
    verdict_ = &known->second;
}

const std::string* type_record::conflict() const {
  return verdict_ != nullptr && verdict_->conflict ? &*verdict_->conflict : nullptr;
}

bool type_record::is_recorded() const {
  return verdict_ == nullptr || verdict_->is_known;
}

bool type_record::is_superseded() const {
  return verdict_ != nullptr && verdict_->is_known;
}

std::optional<std::string> type_record::misread_part(std::string_view stored) const {
  return later_data{verdict_->recorded.shape(), type_->shape(), is_map_}.misread_part(stored);
}

std::expected<std::string, std::string> type_record::with_unknown_fields(std::string_view stored,
                                                                         std::string_view written) const {
  return later_data{verdict_->recorded.shape(), type_->shape(), is_map_}.with_unknown_fields(stored, written);
}

void type_record::record(machine_state& rows, std::string_view actor, stored_place place,
                         std::string_view name) {
  ENSURE(!is_recorded() && conflict() == nullptr, "a type is recorded twice, or against its predecessor");
  auto entry = verdict_->recorded;
  add_shape(entry, type_->shape());
  std::string hash;
  put_little(hash, schema_hash(entry));
  // Many names may share one entry.
  if (auto key = std::string{schema_rows::entry} + hash; !rows.get(key))
    rows.put(std::move(key), entry.SerializeAsString());
  rows.put(std::string{schema_rows::type_of(actor, static_cast<char>(place), name).view()}, std::move(hash));
  verdict_ = nullptr;
}

std::size_t type_record::forget(machine_state& rows, std::string_view actor, std::string_view name) {
  using enum stored_place;
  std::size_t count = 0;
  for (const auto place : {entity_value, entity_map, own_value, own_map, event})
    if (std::string key{schema_rows::type_of(actor, static_cast<char>(place), name).view()}; rows.get(key)) {
      rows.erase(std::move(key));
      ++count;
    }
  return count;
}

}  // namespace quorate
