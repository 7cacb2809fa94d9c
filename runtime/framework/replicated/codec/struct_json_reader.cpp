// SPDX-License-Identifier: BSD-3-Clause
// Reads a struct from a client's JSON.
#include "actors/wording.hpp"
#include "runtime/base/json/user_json.hpp"
#include "runtime/encoding/base64.hpp"
#include "runtime/encoding/number.hpp"
#include "runtime/framework/replicated/codec/json_codec.hpp"
#include "runtime/framework/replicated/codec/struct_json.hpp"

#include <algorithm>
#include <bit>
#include <cmath>
#include <limits>
#include <map>
#include <stdexcept>
#include <vector>

namespace quorate::detail {

namespace {

using encoding::json_value;
using json_form = json_value::form;

/// Returns a path such as "lines[2].price". \pre `inner` is within `outer`
std::string json_path(const json_value* outer, const json_value* inner) {
  std::string path;
  while (outer != inner) {
    const auto* part = outer->first();
    std::size_t index = 0;
    for (; part->next() <= inner; part = part->next())
      ++index;
    if (outer->kind == json_form::array)
      path += "[" + std::to_string(index) + "]";
    else
      path += (path.empty() ? "" : ".") + shortened(part->key);
    outer = part;
  }
  return path;
}

/// CAF's own JSON reader ignores unknown fields. CAF calls some of these functions from `noexcept` ones, so they
/// report wrong input by returning false.
class struct_json_reader final : public struct_source {
public:
  using type_list = caf::span<const caf::type_id_t>;
  enum class fit : std::uint8_t { none, converted, exact };
  /// Without these results, nested variants would take exponential time.
  using trials = std::map<std::pair<const json_value*, caf::type_id_t>, fit>;

  struct_json_reader(const json_value& root, json_origin origin, trials& tried)
      : root_(root), origin_(origin), tried_(tried), at_(&root), top_{nullptr, &root, 1} {}

  /// Says why reading has failed.
  [[nodiscard]] std::string fault() const {
    auto path = json_path(&root_, at_);
    if (!missing_.empty())
      path += (path.empty() ? "" : ".") + missing_;
    return (path.empty() ? "it" : "the field \"" + path + '"') + " " +
           (why_.empty() ? "repeats a key, or has a value that its type does not allow" : why_);
  }

  bool read_struct(const struct_description& type, struct_description::member_addresses members) override {
    if (!open_object())
      return false;
    const auto& object = *top_.owner;
    std::size_t given = 0;
    std::size_t expected = 0;
    for (const auto* field = object.first(); field != object.next(); field = field->next()) {
      const auto index = find_member(type, *field, expected);
      if (index == members.size()) {
        if (!is_tag(type, field->key) && !std::ranges::contains(type.retired, field->key))
          return refuse_field(*field, names_of(type));
        continue;
      }
      const auto& member = type.members[index];
      located_ = field;
      if (!member.load(*this, member.name, members[index]))
        return false;
      expected = index + 1;
      ++given;
    }
    at_ = &object;
    return (given == members.size() || check_omitted(type, object)) && close();
  }
  bool read_enum(const enum_description& type, std::int64_t& number) override {
    const auto& given = take();
    if (const auto* named = given.kind == json_form::string ? type.find(given.text) : nullptr) {
      number = named->number;
      has_converted_ = true;
      return true;
    }
    const auto whole = integer_in(given);
    if (whole && type.fits(whole->kind == json_form::negative, whole->number)) {
      number = static_cast<std::int64_t>(whole->number);
      // A member without an initializer has the number 0.
      if (type.is_open || number == 0 || origin_ == json_origin::node || type.find(number) != nullptr)
        return true;
    }
    std::vector<std::string> names;
    names.reserve(type.values.size());
    for (const auto& named : type.values)
      names.push_back(named.name);
    return fail(names.empty() ? "must be an integer that fits its enum" : "must be one of: " + listed(names));
  }
  bool read_message(google::protobuf::Message& message) override try {
    return decode_protobuf(message_from_json(message, encoding::tree_of(take()).dump()), message);
  } catch (const std::invalid_argument& e) {
    return fail(std::string{"is wrong: "} + e.what());
  }
  bool read_extended(double& number) override { return read_real(number, true); }

  bool fetch_next_object_type(caf::type_id_t&) override { return false; }
  bool begin_object(caf::type_id_t, caf::string_view) override { return open_object(); }
  bool end_object() override {
    const auto& object = *top_.owner;
    const std::vector known(known_.begin() + static_cast<std::ptrdiff_t>(top_.first_known), known_.end());
    for (const auto* field = object.first(); field != object.next(); field = field->next())
      if (!std::ranges::contains(known, field->key))
        return refuse_field(*field, known);
    at_ = &object;
    return close();
  }

  bool begin_field(caf::string_view name) override { return enter(name) || refuse_missing(to_string(name)); }
  bool begin_field(caf::string_view name, bool& is_present) override {
    is_present = enter(name) && at_->kind != json_form::null;
    return true;
  }
  bool begin_field(caf::string_view name, type_list types, std::size_t& index) override {
    return begin_field(name) && choose(types, index);
  }
  bool begin_field(caf::string_view name, bool& is_present, type_list types, std::size_t& index) override {
    return begin_field(name, is_present) && (!is_present || choose(types, index));
  }
  bool end_field() override { return true; }

  bool begin_tuple(std::size_t size) override {
    std::size_t given = 0;
    return (begin_sequence(given) && given == size) ||
           fail("must be an array of " + std::to_string(size) + " elements");
  }
  bool end_tuple() override { return close(); }
  bool begin_sequence(std::size_t& size) override {
    const auto& given = take();
    // Go writes an empty slice or map as null.
    if (given.kind != json_form::array && given.kind != json_form::null)
      return fail("must be an array");
    size = given.parts;
    return open(given, given.parts);
  }
  bool end_sequence() override { return close(); }
  bool begin_associative_array(std::size_t& size) override {
    if (top_.left == 0 || top_.gives_key || top_.next->kind != json_form::object)
      return begin_sequence(size) || fail("must be an object, or an array of [key, value] pairs");
    const auto& given = take();
    size = given.parts;
    return open(given, given.parts);
  }
  bool begin_key_value_pair() override {
    top_.gives_key = top_.owner->kind == json_form::object;
    return top_.gives_key || begin_tuple(2);
  }
  bool end_key_value_pair() override { return top_.owner->kind == json_form::object || close(); }

  bool value(caf::byte& x) override { return read_integer(reinterpret_cast<std::uint8_t&>(x)); }
  bool value(bool& x) override {
    const auto& given = take();
    x = given.number != 0;
    return given.kind == json_form::boolean || fail("must be true or false");
  }
  bool value(std::int8_t& x) override { return read_integer(x); }
  bool value(std::uint8_t& x) override { return read_integer(x); }
  bool value(std::int16_t& x) override { return read_integer(x); }
  bool value(std::uint16_t& x) override { return read_integer(x); }
  bool value(std::int32_t& x) override { return read_integer(x); }
  bool value(std::uint32_t& x) override { return read_integer(x); }
  bool value(std::int64_t& x) override { return read_integer(x); }
  bool value(std::uint64_t& x) override { return read_integer(x); }
  bool value(float& x) override {
    auto wide = 0.0;
    if (!value(wide))
      return false;
    x = static_cast<float>(wide);
    return (std::isfinite(x) == std::isfinite(wide) && (x == 0) == (wide == 0)) ||
           fail("must be a number that fits a float");
  }
  bool value(double& x) override { return read_real(x, origin_ == json_origin::node); }
  bool value(long double&) override { return fail("is a long double, which cannot be stored"); }
  bool value(std::string& x) override {
    const auto& given = take();
    if (given.kind == json_form::object && given.parts == 1 && given.first()->key == "base64")
      return read_base64(*given.first(), x);
    x = given.text;
    return given.kind == json_form::string || fail("must be a string");
  }
  bool value(std::u16string& x) override { return read_code_units<std::uint16_t>(x); }
  bool value(std::u32string& x) override { return read_code_units<std::uint32_t>(x); }
  bool value(caf::span<caf::byte> x) override {
    std::string bytes;
    if (!read_base64(take(), bytes) || bytes.size() != x.size())
      return fail("must be " + std::to_string(x.size()) + " bytes in base64");
    std::ranges::copy(bytes, reinterpret_cast<char*>(x.data()));
    return true;
  }

private:
  /// An array or an object that is being read.
  struct cursor {
    const json_value* owner;
    const json_value* next;  ///< the element or field that `take` returns
    std::size_t left;        ///< how often it does so
    bool gives_key = false;  ///< it returns the name of `next` first, for a map that is written as an object
    std::size_t first_known = 0;  ///< in `known_`
  };

  bool fail(std::string why) {
    why_ = std::move(why);
    return false;
  }
  bool refuse_missing(std::string name) {
    missing_ = std::move(name);
    return fail("is missing");
  }
  bool refuse_field(const json_value& field, const std::vector<std::string>& known) {
    at_ = &field;
    return fail("is unknown; the fields are: " + listed(known));
  }

  const json_value& take() {
    // An `inspect` that applies several values in a row fails.
    if (top_.left == 0)
      return key_ = {.kind = json_form::absent};
    at_ = top_.next;
    if (std::exchange(top_.gives_key, false))
      return key_ = {.kind = json_form::string, .text = at_->key};
    top_.next = at_->next();
    --top_.left;
    return *at_;
  }
  bool open(const json_value& container, std::size_t values) {
    outer_.push_back(std::exchange(top_, {&container, container.first(), values, false, known_.size()}));
    return true;
  }
  bool open_object() {
    const auto& given = take();
    return given.kind == json_form::object ? open(given, 0) : fail("must be an object");
  }
  bool close() {
    known_.resize(top_.first_known);
    top_ = outer_.back();
    outer_.pop_back();
    return true;
  }
  /// Makes the field of this name the next value. Returns false if the object lacks it.
  bool enter(caf::string_view name) {
    const auto* field = std::exchange(located_, nullptr);
    if (field == nullptr && top_.owner != nullptr)
      field = top_.owner->find(known_.emplace_back(to_string(name)));
    at_ = field != nullptr ? field : top_.owner != nullptr ? top_.owner : at_;
    top_.next = field;
    top_.left = field != nullptr ? 1 : 0;
    return field != nullptr;
  }

  /// Returns the number of members if there is none. Clients mostly keep the order, so `expected` is tried first.
  [[nodiscard]] std::size_t find_member(const struct_description& type, const json_value& field,
                                        std::size_t expected) const {
    const auto& all = type.members;
    if (expected < all.size() && all[expected].name == field.key)
      return expected;
    auto found = std::ranges::find(all, field.key, &member_description::name);
    if (found == all.end())
      found = std::ranges::find_if(all, [&](const member_description& renamed) {
        return renamed.member_name == field.key && top_.owner->find(renamed.name) == nullptr;
      });
    return static_cast<std::size_t>(found - all.begin());
  }
  static bool is_tag(const struct_description& type, std::string_view key) {
    return std::ranges::any_of(type.members, [&](const member_description& member) {
      return member.is_variant && (key == variant_tag(std::string{member.name}) ||
                                   key == variant_tag(std::string{member.member_name}));
    });
  }
  static std::vector<std::string> names_of(const struct_description& type) {
    std::vector<std::string> names;
    names.reserve(type.members.size());
    for (const auto& member : type.members)
      names.emplace_back(member.name);
    return names;
  }
  bool check_omitted(const struct_description& type, const json_value& object) {
    for (const auto& member : type.members)
      if (!member.is_optional && !(member.is_defaulted && origin_ == json_origin::client) &&
          object.find(member.name) == nullptr && object.find(member.member_name) == nullptr)
        return refuse_missing(std::string{member.name});
    return true;
  }

  /// Selects the alternative that the tag names, or else the one that fits best. Structs with the same fields
  /// can mean opposite things, so an object must fit only one.
  bool choose(type_list types, std::size_t& index) {
    const auto& tag = known_.emplace_back(variant_tag(std::string{at_->key}));
    const auto* named = top_.owner->find(tag);
    std::vector<std::string> names;
    for (const auto type : types)
      names.push_back(alternative_name(type));
    // A full name may also be the short name of another alternative.
    const auto is_full = named != nullptr && std::ranges::contains(names, named->text);
    std::vector<fit> fits;
    for (const auto& name : names)
      if (named == nullptr)
        fits.push_back(try_as(types[fits.size()]));
      else
        fits.push_back((is_full ? name == named->text : names_type(named->text, name)) ? fit::exact
                                                                                       : fit::none);
    index = static_cast<std::size_t>(std::ranges::max_element(fits) - fits.begin());
    const auto fitting = std::ssize(fits) - std::ranges::count(fits, fit::none);
    return fitting == 1 || (fitting > 1 && at_->kind != json_form::object) ||
           fail("must be exactly one of " + listed(names) + "; name it in " + quorate::quoted(tag));
  }
  fit try_as(caf::type_id_t id) {
    const auto [result, is_new] = tried_.try_emplace({at_, id}, fit::none);
    if (const auto type = describe_caf_type(id); type && is_new)
      if (struct_json_reader trial{*at_, origin_, tried_}; type->load(trial, make_inspected(*type).get()))
        result->second = trial.has_converted_ ? fit::converted : fit::exact;
    return result->second;
  }

  /// As in Protobuf's mapping, a number may be written as a string.
  std::optional<json_value> integer_in(const json_value& given) {
    if (given.kind == json_form::natural || given.kind == json_form::negative) [[likely]]
      return given;
    has_converted_ = true;
    std::int64_t number = 0;
    if (std::uint64_t large = 0; given.kind == json_form::string && encoding::parse_number(given.text, large))
      return json_value{.kind = json_form::natural, .number = large};
    // From 2^53 on, the parser may have rounded the number.
    if (const auto real = std::bit_cast<double>(given.number);
        given.kind == json_form::real && std::abs(real) < 0x1p53 && real == std::trunc(real))
      number = static_cast<std::int64_t>(real);
    else if (given.kind != json_form::string || !encoding::parse_number(given.text, number))
      return std::nullopt;
    return json_value{.kind = number < 0 ? json_form::negative : json_form::natural,
                      .number = static_cast<std::uint64_t>(number)};
  }
  template <class Integer>
  bool read_integer(Integer& x) {
    using range = std::numeric_limits<Integer>;
    const auto whole = integer_in(take());
    if (whole && (whole->kind == json_form::negative
                      ? std::cmp_greater_equal(static_cast<std::int64_t>(whole->number), range::min())
                      : std::cmp_less_equal(whole->number, range::max()))) {
      x = static_cast<Integer>(whole->number);
      return true;
    }
    return fail("must be an integer from " + std::to_string(range::min()) + " to " +
                std::to_string(range::max()));
  }
  bool read_real(double& x, bool may_be_infinite) {
    const auto& given = take();
    has_converted_ |= given.kind != json_form::real;
    if (given.kind == json_form::real)
      x = std::bit_cast<double>(given.number);
    else if (given.kind == json_form::natural)
      x = static_cast<double>(given.number);
    else if (given.kind == json_form::negative)
      x = static_cast<double>(static_cast<std::int64_t>(given.number));
    else if (given.kind != json_form::string || !encoding::parse_number(given.text, x))
      return fail("must be a number");
    return may_be_infinite || std::isfinite(x) || fail("must be a finite number");
  }
  bool read_base64(const json_value& given, std::string& bytes) {
    const auto decoded = given.kind == json_form::string ? encoding::from_base64(given.text) : std::nullopt;
    bytes = decoded.value_or("");
    return decoded || fail("is not valid base64");
  }
  template <class Unit, class String>
  bool read_code_units(String& text) {
    std::vector<Unit> units;
    const auto ok = list(units);
    text.assign(units.begin(), units.end());
    return ok;
  }

  const json_value& root_;
  json_origin origin_;
  trials& tried_;
  const json_value* at_;  ///< the last value that was taken or entered
  cursor top_;
  std::vector<cursor> outer_;
  const json_value* located_ = nullptr;  ///< the next field, if `read_struct` has found it already
  std::vector<std::string> known_;       ///< the fields that handwritten `inspect` functions have asked for
  json_value key_;                       ///< a value that is not in the document
  bool has_converted_ = false;           ///< a value had another JSON type than its own
  std::string why_;
  std::string missing_;  ///< a field of `at_`
};

}  // namespace

std::shared_ptr<void> inspected_from_json(const inspected_type& type, const json_value& given,
                                          json_origin origin) {
  struct_json_reader::trials tried;
  struct_json_reader in{given, origin, tried};
  auto object = make_inspected(type);
  if (!type.load(in, object.get()))
    throw std::invalid_argument{in.fault() + "."};
  return object;
}

std::string struct_from_json(const inspected_type& type, std::string_view text, json_origin origin) {
  const auto document = encoding::json_document::parse(text);
  if (!document)
    throw std::invalid_argument{"it " + document.error().message + "."};
  return encode_inspected(type.save, inspected_from_json(type, document->root(), origin).get());
}

}  // namespace quorate::detail
