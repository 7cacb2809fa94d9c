// SPDX-License-Identifier: BSD-3-Clause
// Reads a struct from a client's JSON.
#include "actors/wording.hpp"
#include "runtime/encoding/base64.hpp"
#include "runtime/encoding/number.hpp"
#include "runtime/framework/replicated/codec/json_codec.hpp"
#include "runtime/framework/replicated/codec/json_deserializer.hpp"
#include "runtime/framework/replicated/codec/struct_json.hpp"

#include <nlohmann/json.hpp>

#include <algorithm>
#include <cmath>
#include <deque>
#include <limits>
#include <map>
#include <stdexcept>
#include <vector>

namespace quorate::detail {

namespace {

/// CAF's own JSON reader ignores unknown fields. CAF calls some of these functions from `noexcept` ones, so they
/// report wrong input by returning false.
class struct_json_reader final : public json_deserializer {
public:
  using json = nlohmann::json;
  using type_list = caf::span<const caf::type_id_t>;
  enum class fit : std::uint8_t { none, converted, exact };
  /// Without these results, nested variants would take exponential time.
  using trials = std::map<std::pair<const json*, caf::type_id_t>, fit>;

  struct_json_reader(const json& document, trials& tried) : tried_(tried) {
    expect(document, {});
    at_ = pending_.back();
  }

  /// Says why reading has failed.
  [[nodiscard]] std::string fault() const {
    std::string path;
    for (const auto* step = at_; step != nullptr; step = step->parent)
      path.insert(0, step->label);
    return (path.empty() ? "it" : "the field \"" + path.substr(path.starts_with('.') ? 1 : 0) + '"') + " " +
           why_;
  }

  bool omits(caf::string_view name) override {
    if (objects_.back().place->value->contains(to_string(name)))
      return false;
    objects_.back().fields.push_back(to_string(name));
    return true;
  }
  bool read(google::protobuf::Message& message) override try {
    return decode_protobuf(message_from_json(message, take().dump()), message);
  } catch (const std::invalid_argument& e) {
    return fail(std::string{"is wrong: "} + e.what());
  }

  bool fetch_next_object_type(caf::type_id_t&) override { return false; }
  bool begin_object(caf::type_id_t, caf::string_view) override {
    if (!take().is_object())
      return fail("must be an object");
    objects_.push_back({at_, pending_.size()});
    return true;
  }
  bool end_object() override {
    const auto& known = objects_.back().fields;
    at_ = objects_.back().place;
    for (const auto& field : at_->value->items())
      if (std::ranges::find(known, field.key()) == known.end()) {
        at_ = expect(field.value(), "." + shortened(field.key()));
        return fail("is unknown; the fields are: " + listed(known));
      }
    objects_.pop_back();
    return true;
  }

  bool begin_field(caf::string_view name) override {
    return !enter(to_string(name)).is_discarded() || fail("is missing");
  }
  bool begin_field(caf::string_view name, bool& is_present) override {
    const auto& given = enter(to_string(name));
    is_present = !given.is_discarded() && !given.is_null();
    return true;
  }
  bool begin_field(caf::string_view name, type_list types, std::size_t& index) override {
    return begin_field(name) && choose(variant_tag(name), types, index);
  }
  bool begin_field(caf::string_view name, bool& is_present, type_list types, std::size_t& index) override {
    return begin_field(name, is_present) && (!is_present || choose(variant_tag(name), types, index));
  }
  bool end_field() override {
    pending_.resize(objects_.back().pending);
    return true;
  }

  bool begin_tuple(std::size_t size) override {
    std::size_t given = 0;
    return (begin_sequence(given) && given == size) ||
           fail("must be an array of " + std::to_string(size) + " elements");
  }
  bool end_tuple() override { return true; }
  bool begin_sequence(std::size_t& size) override {
    const auto& given = take();
    // Go writes an empty slice or map as null.
    if (!given.is_array() && !given.is_null())
      return fail("must be an array");
    size = given.size();
    for (auto i = size; i-- > 0;)
      expect(given[i], "[" + std::to_string(i) + "]");
    return true;
  }
  bool end_sequence() override { return true; }
  bool begin_associative_array(std::size_t& size) override {
    if (pending_.empty() || !pending_.back()->value->is_object())
      return begin_sequence(size) || fail("must be an object, or an array of [key, value] pairs");
    size = take().size();
    for (const auto& entry : at_->value->items()) {
      const auto& label = expect(entry.value(), "." + shortened(entry.key()))->label;
      expect(keys_.emplace_back(entry.key()), label)->is_key = true;
    }
    return true;
  }
  bool begin_key_value_pair() override {
    return (!pending_.empty() && pending_.back()->is_key) || begin_tuple(2);
  }

  bool value(caf::byte& x) override { return read_integer(reinterpret_cast<std::uint8_t&>(x)); }
  bool value(bool& x) override {
    const auto& given = take();
    x = given == true;
    return given.is_boolean() || fail("must be true or false");
  }
  bool value(std::int8_t& x) override { return read_integer(x); }
  bool value(std::uint8_t& x) override { return read_integer(x); }
  bool value(std::int16_t& x) override { return read_integer(x); }
  bool value(std::uint16_t& x) override { return read_integer(x); }
  bool value(std::int32_t& x) override { return read_integer(x); }
  bool value(std::uint32_t& x) override { return read_integer(x); }
  bool value(std::int64_t& x) override { return read_integer(x); }
  bool value(std::uint64_t& x) override { return read_integer(x); }
  bool value(float& x) override { return read_float(x); }
  bool value(double& x) override { return read_float(x); }
  bool value(long double&) override { return fail("is a long double, which cannot be stored"); }
  bool value(std::string& x) override {
    const auto& given = take();
    if (given.size() == 1 && given.contains("base64"))
      return read_base64(given.front(), x);
    if (!given.is_string())
      return fail("must be a string");
    given.get_to(x);
    return true;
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
  struct location {
    const json* value;
    const location* parent;
    std::string label;    ///< its part of the path
    bool is_key = false;  ///< of a map that is written as an object
  };
  struct open_object {
    const location* place;
    std::size_t pending;                   ///< the size of `pending_` between its fields
    std::vector<std::string> fields = {};  ///< those that `inspect` has asked for
  };

  bool fail(std::string why) {
    why_ = std::move(why);
    return false;
  }

  /// Makes `value`, a part of the current value, the next one to be read.
  location* expect(const json& value, std::string label) {
    locations_.push_back({&value, at_, std::move(label)});
    return pending_.emplace_back(&locations_.back());
  }
  const json& take() {
    if (pending_.size() == (objects_.empty() ? 0 : objects_.back().pending))
      return missing_;
    at_ = pending_.back();
    pending_.pop_back();
    return *at_->value;
  }
  const json& enter(const std::string& field) {
    at_ = objects_.back().place;
    objects_.back().fields.push_back(field);
    at_ = expect(at_->value->contains(field) ? at_->value->at(field) : missing_, "." + field);
    return *at_->value;
  }

  /// Selects the alternative that the tag names, or else the one that fits best. Structs with the same fields
  /// can mean opposite things, so an object must fit only one.
  bool choose(const std::string& tag, type_list types, std::size_t& index) {
    const auto& object = *objects_.back().place->value;
    const auto named = object.find(tag);
    objects_.back().fields.push_back(tag);
    std::vector<std::string> names;
    std::vector<fit> fits;
    for (const auto type : types) {
      names.push_back(alternative_name(type));
      if (named == object.end())
        fits.push_back(try_as(type));
      else
        fits.push_back(named->is_string() && names_type(named->get<std::string>(), names.back()) ? fit::exact
                                                                                                 : fit::none);
    }
    index = static_cast<std::size_t>(std::ranges::max_element(fits) - fits.begin());
    const auto fitting = std::ssize(fits) - std::ranges::count(fits, fit::none);
    return fitting == 1 || (fitting > 1 && !at_->value->is_object()) ||
           fail("must be exactly one of " + listed(names) + "; name it in " + quoted(tag));
  }
  fit try_as(caf::type_id_t id) {
    const auto [result, is_new] = tried_.try_emplace({at_->value, id}, fit::none);
    if (const auto type = describe_caf_type(id); type && is_new)
      if (struct_json_reader trial{*at_->value, tried_}; type->load(trial, make_inspected(*type).get()))
        result->second = trial.has_converted_ ? fit::converted : fit::exact;
    return result->second;
  }

  /// As in Protobuf's mapping, a number may be written as a string.
  template <class Number>
  static bool parse_number(const json& given, Number& x) {
    return (given.is_string() || given.is_number()) &&
           encoding::parse_number(given.is_string() ? given.get<std::string>() : given.dump(), x);
  }
  template <class Integer>
  bool read_integer(Integer& x) {
    using range = std::numeric_limits<Integer>;
    const auto& given = take();
    has_converted_ |= !given.is_number_integer();
    // From 2^53 on, the parser may have rounded the number.
    const auto is_whole = given.is_number_float() && std::abs(given.get<double>()) < 0x1p53 &&
                          given == std::trunc(given.get<double>());
    return (is_whole ? parse_number(given.get<std::int64_t>(), x) : parse_number(given, x)) ||
           fail("must be an integer from " + std::to_string(range::min()) + " to " +
                std::to_string(range::max()));
  }
  template <class Float>
  bool read_float(Float& x) {
    const auto& given = take();
    has_converted_ |= !given.is_number_float();
    return parse_number(given, x) || fail("must be a number that fits a " +
                                          std::string{sizeof x == sizeof(float) ? "float" : "double"});
  }
  bool read_base64(const json& given, std::string& bytes) {
    const auto decoded = given.is_string() ? encoding::from_base64(given.get<std::string>()) : std::nullopt;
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

  trials& tried_;
  const json missing_ = json::value_t::discarded;
  std::deque<json> keys_;
  std::deque<location> locations_;
  std::vector<location*> pending_;  ///< the values that `inspect` has yet to read, with the next one last
  std::vector<open_object> objects_;
  const location* at_ = nullptr;
  bool has_converted_ = false;  ///< a number had another JSON type than its own
  std::string why_ = "repeats a key, or has a value that its type does not allow";
};

}  // namespace

std::string struct_from_json(const inspected_type& type, const nlohmann::json& document) {
  struct_json_reader::trials tried;
  struct_json_reader in{document, tried};
  const auto object = make_inspected(type);
  if (!type.load(in, object.get()))
    throw std::invalid_argument{in.fault() + "."};
  return encode_inspected(type.save, object.get());
}

}  // namespace quorate::detail
