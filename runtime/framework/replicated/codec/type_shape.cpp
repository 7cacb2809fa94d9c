// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/framework/replicated/codec/type_shape.hpp"

#include "runtime/framework/replicated/codec/struct_json.hpp"

#include <google/protobuf/message.h>
#include <nlohmann/json.hpp>

#include <algorithm>
#include <array>
#include <deque>
#include <ranges>

namespace quorate::detail {

namespace {

using shape_form = value_shape::form;

/// Of the lists within one field, because a list can contain itself.
constexpr std::size_t nested_lists_max = 16;
constexpr std::size_t compared_objects_max = 32;

/// The values that a probe offers in turn, after an invariant has refused the initial one.
constexpr std::array<std::int8_t, 3> sample_numbers{1, 100, -1};
constexpr std::array<std::string_view, sample_numbers.size()> sample_texts{"a", "1", "a@example.com"};

bool is_within(std::string_view pointer, std::string_view outer) {
  return pointer.starts_with(outer) && (pointer.size() == outer.size() || pointer[outer.size()] == '/');
}

std::string name_of_part(type_shape& shape, const std::string& pointer) {
  const auto& value = shape.value_at(pointer);
  const auto with_parts = [&](std::string name, const std::string& outer) {
    name += '<';
    for (const auto& part : shape.parts_of(outer))
      name.append(name.back() == '<' ? "" : ", ").append(name_of_part(shape, part));
    return name + '>';
  };
  switch (value.kind) {
  case shape_form::boolean:
    return "bool";
  case shape_form::signed_integer:
    return "int" + std::to_string(value.size * 8);
  case shape_form::unsigned_integer:
    return "uint" + std::to_string(value.size * 8);
  case shape_form::real:
    return value.size == sizeof(float) ? "float" : "double";
  case shape_form::text:
    return "string";
  case shape_form::bytes:
    return "bytes";
  case shape_form::enumeration:
    return "enum";
  case shape_form::list:
    return with_parts("list", pointer);
  case shape_form::tuple:
    return with_parts(value.size > tuple_parts_max ? "list" : "tuple", pointer);
  case shape_form::map:
    return with_parts("map", pointer + "/0");
  case shape_form::protobuf:
    return std::string{value.descriptor->full_name()};
  default:
    return value.types.empty() ? "struct" : alternative_name(value.types.front());
  }
}

}  // namespace

/// Loads one sample value, and records the shapes that it passes. Only the target object and those around it get
/// elements in their lists and values in their optional fields, so the sample is finite.
class type_shape::probe final : public struct_source {
public:
  using type_list = caf::span<const caf::type_id_t>;

  probe(type_shape& shape, const std::string& target, object_shape& found)
      : shape_(shape), target_(target), found_(found) {}

  /// Returns the sample, or null if `inspect` has refused it.
  std::shared_ptr<void> load() try {
    auto sample = make_inspected(shape_.type_);
    return shape_.type_.load(*this, sample.get()) ? sample : nullptr;
  } catch (...) {
    return nullptr;
  }

  /// Makes the next probe offer another value in the place of the last one. Returns false if none is left.
  bool change_last_value() { return last_value_ && shape_.refusals_[*last_value_]++ < sample_numbers.size(); }

  bool read_struct(const struct_description& type, struct_description::member_addresses members) override {
    open_object(type.id, &type);
    for (const auto& [member, address] : std::views::zip(type.members, members))
      if (!omits(member) && !member.load(*this, member.name, address))
        return false;
    return end_object();
  }
  bool read_enum(const enum_description& type, std::int64_t& number) override {
    if (const auto sample = offer({.kind = shape_form::enumeration, .size = type.bytes, .names = &type}))
      number = *sample < type.values.size() ? type.values[*sample].number : 1;
    return true;
  }
  bool read_message(google::protobuf::Message& message) override {
    record({shape_form::protobuf, 0, {}, message.GetDescriptor()});
    return true;
  }

  bool fetch_next_object_type(caf::type_id_t&) override { return false; }
  bool begin_object(caf::type_id_t id, caf::string_view) override { return open_object(id, nullptr); }
  bool end_object() override {
    found_.is_complete |= open_.back().pointer == target_;
    return close();
  }

  bool begin_field(caf::string_view name) override {
    auto& object = open_.back();
    object.field = field_pointer(object.pointer, to_string(name));
    if (object.pointer == target_)
      target_field(name);
    return true;
  }
  bool begin_field(caf::string_view name, bool& is_present) override {
    if (open_.back().pointer == target_)
      target_field(name).is_optional = true;
    is_present = open_.back().lists_left > 0;
    return begin_field(name);
  }
  bool begin_field(caf::string_view name, type_list types, std::size_t& index) override {
    return begin_field(name) && choose(types, index);
  }
  bool begin_field(caf::string_view name, bool& is_present, type_list types, std::size_t& index) override {
    return begin_field(name, is_present) && choose(types, index);
  }
  bool end_field() override { return true; }

  bool begin_tuple(std::size_t size) override {
    const auto lists_left = open_.back().lists_left;
    open_.push_back({record({shape_form::tuple, size}), false, lists_left, size <= tuple_parts_max});
    return true;
  }
  bool end_tuple() override { return close(); }
  bool begin_sequence(std::size_t& size) override { return begin_list(shape_form::list, size); }
  bool end_sequence() override { return close(); }
  bool begin_associative_array(std::size_t& size) override { return begin_list(shape_form::map, size); }

  bool value(caf::byte& x) override { return number(reinterpret_cast<std::uint8_t&>(x)); }
  bool value(bool& x) override {
    x = x != offer({shape_form::boolean}).has_value();
    return true;
  }
  bool value(std::int8_t& x) override { return number(x); }
  bool value(std::uint8_t& x) override { return number(x); }
  bool value(std::int16_t& x) override { return number(x); }
  bool value(std::uint16_t& x) override { return number(x); }
  bool value(std::int32_t& x) override { return number(x); }
  bool value(std::uint32_t& x) override { return number(x); }
  bool value(std::int64_t& x) override { return number(x); }
  bool value(std::uint64_t& x) override { return number(x); }
  bool value(float& x) override { return number(x); }
  bool value(double& x) override { return number(x); }
  bool value(long double&) override { return false; }
  bool value(std::string& x) override {
    if (const auto sample = offer({shape_form::text}))
      x = sample_texts[*sample];
    return true;
  }
  bool value(std::u16string&) override { return code_units(sizeof(char16_t)); }
  bool value(std::u32string&) override { return code_units(sizeof(char32_t)); }
  bool value(caf::span<caf::byte> x) override {
    record({shape_form::bytes, x.size()});
    return true;
  }

private:
  /// An object, a tuple or a list that is being loaded.
  struct open_value {
    std::string pointer;
    bool is_object = true;
    std::size_t lists_left = 0;  ///< how many more levels of lists get an element
    bool counts_elements = false;
    std::size_t next_element = 0;
    std::string field = {};  ///< the pointer of an object's current field
  };

  bool open_object(caf::type_id_t id, const struct_description* listed) {
    value_shape object{.kind = shape_form::object, .listed = listed};
    if (id != caf::invalid_type_id && describe_caf_type(id))
      object.types.push_back(id);
    auto pointer = record(object);
    const auto is_filled = is_within(target_, pointer);
    open_.push_back({std::move(pointer), true, is_filled ? nested_lists_max : 0});
    return true;
  }
  bool omits(const member_description& member) {
    if (open_.back().pointer != target_)
      return !is_within(target_, field_pointer(open_.back().pointer, member.name));
    auto& field = target_field({member.name.data(), member.name.size()});
    field.is_defaulted = member.is_defaulted;
    // A field is loaded only once, so that one which fails does not hide the others.
    return std::exchange(field.is_listed, true);
  }
  field_shape& target_field(caf::string_view name) {
    const auto known = std::ranges::find(found_.fields, to_string(name), &field_shape::name);
    return known != found_.fields.end() ? *known : found_.fields.emplace_back(field_shape{to_string(name)});
  }

  /// Records the next value, and returns its pointer. A variant keeps its shape when its alternative follows.
  std::string record(const value_shape& value) {
    auto& outer = open_.back();
    auto pointer = outer.is_object ? outer.field : outer.pointer + '/' + std::to_string(outer.next_element);
    outer.next_element += outer.counts_elements ? 1 : 0;
    shape_.values_.try_emplace(pointer, value);
    return pointer;
  }
  bool close() {
    open_.pop_back();
    return true;
  }
  bool begin_list(shape_form kind, std::size_t& size) {
    const auto lists_left = open_.back().lists_left;
    size = lists_left > 0 ? 1 : 0;
    open_.push_back({record({kind}), false, lists_left - size});
    return true;
  }
  bool choose(type_list types, std::size_t& index) {
    index = 0;
    record({shape_form::variant, 0, {types.begin(), types.end()}});
    return true;
  }

  /// Records a basic value. Returns the index of its sample, or nothing if it keeps its initial value.
  std::optional<std::size_t> offer(const value_shape& value) {
    last_value_ = record(value);
    const auto refused = shape_.refusals_.find(*last_value_);
    if (refused == shape_.refusals_.end() || refused->second > sample_numbers.size())
      return std::nullopt;
    return refused->second - 1;
  }
  template <class Number>
  bool number(Number& x) {
    constexpr auto integer =
        std::is_signed_v<Number> ? shape_form::signed_integer : shape_form::unsigned_integer;
    if (const auto sample = offer({std::is_integral_v<Number> ? integer : shape_form::real, sizeof x}))
      x = static_cast<Number>(sample_numbers[*sample]);  // NOLINT(bugprone-signed-char-misuse)
    return true;
  }
  bool code_units(std::size_t size) {
    shape_.values_.try_emplace(record({shape_form::list}) + "/0",
                               value_shape{shape_form::unsigned_integer, size});
    return true;
  }

  type_shape& shape_;
  const std::string& target_;
  object_shape& found_;
  /// The first entry stands for an object whose only field is the whole value. No pointer begins with its "-".
  std::vector<open_value> open_ = std::vector<open_value>(1, {"-", true, nested_lists_max});
  std::optional<std::string> last_value_;
};

type_shape::type_shape(const inspected_type& type) : type_(type) {
  object_at("");
}

std::string type_shape::field_pointer(const std::string& object, std::string_view field) {
  auto pointer = object + '/';
  for (const auto c : field)
    pointer += c == '~' ? "~0" : c == '/' ? "~1" : std::string{c};
  return pointer;
}

const value_shape& type_shape::value_at(const std::string& pointer) const {
  static const value_shape unknown;
  const auto found = values_.find(pointer);
  return found == values_.end() ? unknown : found->second;
}

const object_shape& type_shape::object_at(const std::string& pointer) {
  const auto [entry, is_new] = objects_.try_emplace(pointer);
  auto& object = entry->second;
  for (auto tries_again = is_new; tries_again;) {
    const auto known = object.fields.size();
    probe run{*this, pointer, object};
    tries_again = !run.load() && (object.fields.size() > known || run.change_last_value());
  }
  if (!is_new || !std::ranges::any_of(object.fields, &field_shape::is_listed))
    return object;
  // All fields are known now, so this probe omits them.
  if (const auto sample = probe{*this, pointer, object}.load()) {
    const auto printed = inspected_to_json(type_, sample.get());
    const auto whole = nlohmann::json::parse(printed ? printed->text : "null");
    if (const nlohmann::json::json_pointer place{pointer}; printed && whole.contains(place))
      object.defaults = whole[place].dump();
  }
  return object;
}

std::vector<std::string> type_shape::parts_of(const std::string& pointer) {
  const auto& value = value_at(pointer);
  std::vector<std::string> parts;
  if (value.kind == shape_form::object)
    for (const auto& field : object_at(pointer).fields)
      parts.push_back(field_pointer(pointer, field.name));
  else if (value.kind == shape_form::tuple && value.size <= tuple_parts_max)
    for (std::size_t index = 0; index < value.size; ++index)
      parts.push_back(pointer + '/' + std::to_string(index));
  else if (value.kind == shape_form::tuple || value.kind == shape_form::list || value.kind == shape_form::map)
    parts.push_back(pointer + "/0");
  return parts;
}

bool type_shape::is_same_object(const std::string& first, const std::string& second) {
  std::deque<std::string> suffixes{""};
  for (std::size_t compared = 0; !suffixes.empty() && compared < compared_objects_max; suffixes.pop_front()) {
    const auto left = first + suffixes.front();
    const auto right = second + suffixes.front();
    const auto& value = value_at(left);
    if (value != value_at(right))
      return false;
    if (!value.types.empty())
      continue;
    if (value.kind == shape_form::object) {
      const auto& one = object_at(left);
      const auto& other = object_at(right);
      if (one.fields != other.fields ||
          (one.defaults != other.defaults && !one.defaults.empty() && !other.defaults.empty()))
        return false;
      ++compared;
    }
    for (const auto& part : parts_of(left))
      suffixes.push_back(part.substr(first.size()));
  }
  return true;
}

std::string readable_type_name(const inspected_type& type) {
  if (auto name = registered_name(&type))
    return std::move(*name);
  type_shape shape{type};
  return name_of_part(shape, "");
}

}  // namespace quorate::detail
