// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/framework/schema/shape_change.hpp"

#include "actors/hash.hpp"
#include "actors/wording.hpp"
#include "runtime/encoding/hex.hpp"
#include "runtime/encoding/utf8.hpp"

#include <algorithm>
#include <deque>
#include <set>
#include <span>

namespace quorate {

namespace {

using schema_wire::Field;
using schema_wire::Shape;
using schema_wire::Type;
using change_fault = std::optional<std::string>;

std::string type_text(const Type& type) {
  const auto detail = type.detail().empty() ? "" : " (" + printable(type.detail()) + ")";
  const auto size = std::to_string(type.size());
  switch (type.kind()) {
  case Type::BOOLEAN:
    return "a bool";
  case Type::INTEGER:
    return (type.is_signed() ? "an int" : "a uint") + size + detail;
  case Type::REAL:
    return (type.size() == 32 ? "a float" : "a double") + detail;
  case Type::STRING:
    return "a string" + detail;
  case Type::ENUM:
    return "an enum of " + size + " bits";
  case Type::LIST:
    return "a list" + detail;
  case Type::MAP:
    return "a map" + detail;
  case Type::TUPLE:
    return "a tuple of " + std::to_string(type.parts_size());
  case Type::ARRAY:
    return "an array of " + size;
  case Type::VARIANT:
    return "a variant";
  case Type::STRUCT:
    return "a struct";
  case Type::PROTOBUF:
    return "a Protobuf message";
  default:
    return "an unknown type";
  }
}

bool holds_all_numbers(const Type& wide, const Type& narrow) {
  return wide.is_signed() == narrow.is_signed() ? wide.size() >= narrow.size()
                                                : wide.is_signed() && wide.size() > narrow.size();
}

bool is_reserved_number(const Type& message, std::uint32_t number) {
  for (auto index = 0; index + 1 < message.reserved_size(); index += 2)
    if (message.reserved(index) <= number && number <= message.reserved(index + 1))
      return true;
  return false;
}

template <class Items, class Key, class Projection>
auto find_item(const Items& items, const Key& key, Projection projection) {
  const auto found = std::ranges::find(items, key, projection);
  return found == items.end() ? nullptr : &*found;
}

/// Compares each pair of types once, the outer ones first, so recursive types end and deep ones need no stack.
class shape_comparison {
public:
  shape_comparison(const Shape& recorded, const Shape& next, bool is_request)
      : recorded_(recorded), next_(next), is_request_(is_request) {}

  change_fault run() {
    add(0, 0, {});
    for (; !waiting_.empty(); waiting_.pop_front()) {
      const auto& [old_index, new_index, path] = waiting_.front();
      path_ = path;
      if (auto fault = compare(old_index, new_index))
        return fault;
    }
    return late_fault_;
  }

private:
  void add(std::uint32_t old_index, std::uint32_t new_index, std::string path) {
    if (seen_.emplace(old_index, new_index).second)
      waiting_.emplace_back(old_index, new_index, std::move(path));
  }
  [[nodiscard]] std::string path_to(const Field& field) const {
    return path_ + (path_.empty() ? "" : ".") + field.name();
  }
  [[nodiscard]] static std::string subject(const std::string& path) {
    return path.empty() ? "it" : "the field \"" + printable(path) + '"';
  }
  [[nodiscard]] static std::span<const std::uint32_t> generations(const Shape& shape,
                                                                  const std::uint32_t& index) {
    const auto& type = shape.types(static_cast<int>(index));
    return type.kind() == Type::CONVERTED
               ? std::span{type.parts().data(), static_cast<std::size_t>(type.parts_size())}
               : std::span{&index, 1};
  }
  /// Has a '?' for each generation of the field that is optional, and a '!' for any other.
  [[nodiscard]] static std::string presence(const Shape& shape, const Field& field) {
    const auto& type = shape.types(static_cast<int>(field.type()));
    return (type.kind() == Type::CONVERTED ? type.detail() : "") + (field.is_optional() ? '?' : '!');
  }
  [[nodiscard]] std::string keep_or_convert() const {
    return path_.empty()
               ? "Keep the type, or use another name; a map or value can list a conversion in `stored`"
               : "Keep the type, or convert the old one with QUORATE_CONVERTED";
  }

  change_fault compare(std::uint32_t old_index, std::uint32_t new_index) {
    const auto& was = recorded_.types(static_cast<int>(old_index));
    const auto& is = next_.types(static_cast<int>(new_index));
    if (was.kind() == Type::CONVERTED || is.kind() == Type::CONVERTED) {
      const auto earlier = generations(recorded_, old_index);
      const auto later = generations(next_, new_index);
      if (later.size() < earlier.size())
        return subject(path_) + " has lost a conversion. Keep all of them, in their order";
      for (std::size_t index = 0; index < earlier.size(); ++index)
        add(earlier[index], later[index], path_);
      return std::nullopt;
    }
    if (was.kind() == Type::UNKNOWN || is.kind() == Type::UNKNOWN)
      return std::nullopt;
    const auto fits = was.kind() == Type::ARRAY  ? was.size() == is.size()
                      : was.kind() == Type::ENUM ? was.size() <= is.size() || !is.values().empty()
                                                 : holds_all_numbers(is, was);
    if (was.kind() != is.kind() || was.detail() != is.detail() || was.parts_size() != is.parts_size() ||
        !fits)
      return subject(path_) + " was " + type_text(was) + ", and is now " + type_text(is) + ". " +
             keep_or_convert();
    for (auto index = 0; index < was.parts_size(); ++index)
      add(was.parts(index), is.parts(index), path_);
    switch (was.kind()) {
    case Type::ENUM:
      return compare_values(was, is);
    case Type::VARIANT:
      return compare_alternatives(was, is);
    case Type::STRUCT:
      return compare_fields(was, is);
    case Type::PROTOBUF:
      return compare_numbered_fields(was, is);
    default:
      return std::nullopt;
    }
  }

  [[nodiscard]] change_fault compare_values(const Type& was, const Type& is) const {
    for (const auto& value : was.values()) {
      const auto* now = find_item(is.values(), value.name(), &schema_wire::Value::name);
      const auto lead = subject(path_) + " had the enum value " + quorate::quoted(value.name()) +
                        " with the number " + std::to_string(value.number());
      if (now != nullptr && now->number() != value.number())
        return lead + ", which is now " + std::to_string(now->number()) +
               ". Keep the numbers, and add new values at the end";
      // Protobuf's own rule is that only numbers count.
      if (now == nullptr && was.detail().empty())
        return lead + ". Keep it, or keep its name: QUORATE_ENUM(Enum, {Enum(" +
               std::to_string(value.number()) + "), " + quorate::quoted(value.name()) + "})";
    }
    return std::nullopt;
  }

  change_fault compare_alternatives(const Type& was, const Type& is) {
    for (auto index = 0; index < was.fields_size(); ++index) {
      const auto& alternative = was.fields(index);
      if (index >= is.fields_size() || is.fields(index).name() != alternative.name())
        return subject(path_) + " had " + quorate::quoted(alternative.name()) + " as alternative " +
               std::to_string(index + 1) +
               " of its variant. Keep the order, and add new ones at the end; a renamed struct keeps its "
               "`message_name`";
      add(alternative.type(), is.fields(index).type(), path_to(alternative));
    }
    return std::nullopt;
  }

  change_fault compare_fields(const Type& was, const Type& is) {
    for (const auto& field : was.fields()) {
      const auto* now = find_item(is.fields(), field.name(), &Field::name);
      const auto name = quorate::quoted(field.name());
      if (now == nullptr && !std::ranges::contains(is.retired(), field.name()))
        return subject(path_to(field)) + " is gone. If it has a new name, write QUORATE_RENAMED(member, " +
               name + "); to drop its data, write QUORATE_RETIRED(" + name + ")";
      if (auto fault = now != nullptr ? compare_field(field, *now) : std::nullopt)
        return fault;
    }
    for (const auto& name : was.retired())
      if (!std::ranges::contains(is.retired(), name))
        return subject(path_) + " has retired the field " + quorate::quoted(name) +
               ", which old data may still have. Keep it in QUORATE_RETIRED, and give a new field another "
               "name";
    for (const auto& field : is.fields()) {
      if (field.is_optional() || find_item(was.fields(), field.name(), &Field::name) != nullptr)
        continue;
      if (!field.is_listed())
        return subject(path_to(field)) + " is new, so old data lacks it. Give it a fallback in `inspect`";
      if (is_request_ && !field.is_defaulted())
        return subject(path_to(field)) +
               " is new, so existing clients do not send it. Add it to the struct's " +
               "QUORATE_DEFAULTS, or make it a std::optional";
    }
    return std::nullopt;
  }

  change_fault compare_field(const Field& was, const Field& is) {
    add(was.type(), is.type(), path_to(was));
    const auto earlier = presence(recorded_, was);
    const auto later = presence(next_, is);
    if (earlier.size() > later.size())
      return std::nullopt;
    // A handwritten `inspect` may add a fallback, because the old one fails without the field.
    if (const auto mark = std::ranges::mismatch(earlier, later).in1;
        mark != earlier.end() && (*mark == '?' || was.is_listed()))
      return subject(path_to(was)) + (*mark == '?' ? " is no longer optional" : " has become optional") +
             ". Keep the type, or convert the old one with QUORATE_CONVERTED";
    if (earlier.size() != later.size())
      return std::nullopt;
    if (was.has_absent() && is.has_absent() && was.absent() != is.absent())
      late_fault_ = late_fault_.value_or(
          subject(path_to(was)) +
          " has another default, which data without it would get. Keep the default, or " +
          "name the old one with QUORATE_OLD_DEFAULT");
    return std::nullopt;
  }

  change_fault compare_numbered_fields(const Type& was, const Type& is) {
    for (const auto& field : was.fields()) {
      const auto* now = find_item(is.fields(), field.number(), &Field::number);
      const auto* named = find_item(is.fields(), field.name(), &Field::name);
      const auto number = std::to_string(field.number());
      if (now == nullptr ? !is_reserved_number(is, field.number()) : named != nullptr && named != now)
        return subject(path_to(field)) + " had the number " + number +
               ". Keep it, or to drop the field, write `reserved " + number + ";`";
      if (now != nullptr &&
          (now->oneof().empty() != field.oneof().empty() || now->absent() != field.absent()))
        return subject(path_to(field)) +
               " has another default, or has entered or left a oneof. Use a new number";
      if (now != nullptr)
        add(field.type(), now->type(), path_to(field));
    }
    for (const auto number : was.reserved())
      if (!is_reserved_number(is, number))
        return subject(path_) + " had reserved the number " + std::to_string(number) + ". Keep it reserved";
    for (const auto& field : is.fields())
      if (!field.is_optional() && find_item(was.fields(), field.number(), &Field::number) == nullptr)
        return subject(path_to(field)) + " is new and required, so old data cannot be read. Make it optional";
    return std::nullopt;
  }

  const Shape& recorded_;
  const Shape& next_;
  bool is_request_;
  std::deque<std::tuple<std::uint32_t, std::uint32_t, std::string>> waiting_;
  std::set<std::pair<std::uint32_t, std::uint32_t>> seen_;
  std::string path_;  ///< of the current pair
  change_fault
      late_fault_;  ///< a changed default may only follow from a changed type, which is the better message
};

bool has_parts_of_its_kind(const Type& type) {
  switch (type.kind()) {
  case Type::LIST:
  case Type::ARRAY:
    return type.parts_size() == 1;
  case Type::MAP:
    return type.parts_size() == 2;
  case Type::CONVERTED:
    return type.parts_size() >= 2;
  default:
    return true;
  }
}

}  // namespace

std::uint64_t schema_hash(const google::protobuf::Message& message) {
  return hash_bytes(0, message.SerializeAsString());
}

std::string schema_name(std::string_view name) {
  return encoding::is_well_formed_utf8(name) ? std::string{name} : encoding::to_hex(name);
}

bool is_well_formed(const Shape& shape) {
  const auto is_in_range = [&](std::uint32_t index) { return std::cmp_less(index, shape.types_size()); };
  return !shape.types().empty() && std::ranges::all_of(shape.types(), [&](const Type& type) {
    return has_parts_of_its_kind(type) && std::ranges::all_of(type.parts(), is_in_range) &&
           std::ranges::all_of(type.fields(), is_in_range, &Field::type);
  });
}

bool is_well_formed(const schema_wire::Schema& schema) {
  return std::ranges::all_of(schema.parts(), [](const schema_wire::Part& part) {
    return std::ranges::all_of(part.entries(),
                               [](const schema_wire::Entry& entry) { return is_well_formed(entry.shape()); });
  });
}

std::optional<std::string> unsafe_change(const Shape& recorded, const Shape& next, bool is_request) {
  return shape_comparison{recorded, next, is_request}.run();
}

bool has_shape(const schema_wire::Entry& entry, std::uint64_t hash) {
  return std::ranges::contains(entry.earlier(), hash) ||
         (entry.has_shape() && schema_hash(entry.shape()) == hash);
}

void add_shape(schema_wire::Entry& entry, const Shape& next) {
  if (has_shape(entry, schema_hash(next)))
    return;
  if (entry.has_shape())
    entry.add_earlier(schema_hash(entry.shape()));
  *entry.mutable_shape() = next;
}

}  // namespace quorate
