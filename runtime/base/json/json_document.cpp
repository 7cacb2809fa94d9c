// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/base/json/json_document.hpp"

#include <nlohmann/json.hpp>
#include <simdjson.h>

#include <algorithm>
#include <bit>
#include <iterator>
#include <optional>
#include <set>

namespace quorate::encoding {

namespace {

using nlohmann::json;

/// An object with more fields gets an index of their names.
constexpr std::uint32_t compared_fields_max = 16;
/// A thread keeps the parser's buffers for texts up to this size, since new pages cost as much as parsing.
constexpr std::size_t kept_parser_bytes_max = std::size_t{1} << 20;

/// Reads a text and records how far, since the parser reports positions only for its own errors.
struct counting_iterator {
  using iterator_category = std::input_iterator_tag;
  using value_type = char;
  using difference_type = std::ptrdiff_t;
  using pointer = const char*;
  using reference = const char&;

  const char* at;
  std::size_t* count;

  reference operator*() const { return *at; }
  counting_iterator& operator++() {
    ++at;
    ++*count;
    return *this;
  }
  bool operator==(const counting_iterator& other) const { return at == other.at; }
};

}  // namespace

/// Builds a document from a parser's events, and stops at the first fault.
class json_document::builder {
public:
  builder(json_document& document, std::string_view body, std::size_t values_max)
      : values_(document.values_), strings_(document.strings_), body_(body), values_max_(values_max) {
    // No string is longer than its JSON.
    strings_.resize(body.size());
    values_.reserve(std::min(values_max, body.size() / 8 + 1));
  }

  /// Returns false for a fault, but cannot say where that is, and for an integer of more than 64 bits.
  [[nodiscard]] bool read_quickly() {
    thread_local simdjson::dom::parser kept;
    simdjson::dom::parser temporary;
    auto& parser = body_.size() <= kept_parser_bytes_max ? kept : temporary;
    simdjson::dom::element root;
    return parser.parse(body_.data(), body_.size()).get(root) == simdjson::SUCCESS && add_element(root);
  }
  /// Sets `fault` if there is one.
  void read_with_positions() {
    const counting_iterator begin{body_.data(), &read_};
    const counting_iterator end{body_.data() + body_.size(), &read_};
    // The parser takes a zero byte for the end of the text.
    if (json::sax_parse(begin, end, this) && body_[read_ - 1] == '\0')
      fail("malformed_json", "is not valid JSON", read_);
  }

  [[nodiscard]] const std::optional<json_fault>& fault() const { return fault_; }

  // The interface of nlohmann::json_sax.
  bool null() { return add(form::null); }
  bool boolean(bool value) { return add(form::boolean, value ? 1 : 0); }
  bool number_integer(json::number_integer_t value) {
    return add(value < 0 ? form::negative : form::natural, static_cast<std::uint64_t>(value));
  }
  bool number_unsigned(json::number_unsigned_t value) { return add(form::natural, value); }
  bool number_float(json::number_float_t value, const json::string_t&) {
    return add(form::real, std::bit_cast<std::uint64_t>(value));
  }
  bool string(std::string_view value) { return add(form::string, 0, keep(value)); }
  static bool binary(json::binary_t&) { return false; }
  bool start_object(std::size_t) { return open(form::object); }
  bool start_array(std::size_t) { return open(form::array); }
  bool end_object() { return close(); }
  bool end_array() { return close(); }
  bool key(std::string_view name) {
    key_ = keep(name);
    return is_new_key() ||
           fail("malformed_json",
                "has a duplicate field " +
                    json(name.substr(0, 64)).dump(-1, ' ', false, json::error_handler_t::replace),
                read_);
  }
  bool parse_error(std::size_t position, const std::string&, const json::exception& error) {
    const std::string_view what{error.what()};
    if (what.find("UTF-8") != what.npos)
      return fail("malformed_json", "is not valid UTF-8", position);
    if (what.find("number overflow") != what.npos)
      return fail("malformed_json", "has a number that is too large", position);
    return fail("malformed_json",
                position > body_.size() ? "is not valid JSON: it ends unexpectedly" : "is not valid JSON",
                position);
  }

private:
  using form = json_value::form;
  struct container {
    std::size_t at = 0;
    std::set<std::string_view> names = {};
  };

  bool add_element(simdjson::dom::element value) {
    using type = simdjson::dom::element_type;
    switch (value.type()) {
    case type::OBJECT:
      if (!open(form::object))
        return false;
      for (const auto fields = value.get_object().value_unsafe(); const auto field : fields)
        if (!key(field.key) || !add_element(field.value))
          return false;
      return close();
    case type::ARRAY:
      if (!open(form::array))
        return false;
      for (const auto elements = value.get_array().value_unsafe(); const auto element : elements)
        if (!add_element(element))
          return false;
      return close();
    case type::STRING:
      return string(value.get_string().value_unsafe());
    case type::INT64:
      return number_integer(value.get_int64().value_unsafe());
    case type::UINT64:
      return number_unsigned(value.get_uint64().value_unsafe());
    case type::DOUBLE:
      return number_float(value.get_double().value_unsafe(), {});
    case type::BOOL:
      return boolean(value.get_bool().value_unsafe());
    default:
      return value.is_null() && null();
    }
  }

  std::string_view keep(std::string_view text) {
    auto* to = strings_.data() + kept_bytes_;
    kept_bytes_ += text.copy(to, text.size());
    return {to, text.size()};
  }
  bool is_new_key() {
    auto& [at, names] = open_.back();
    const auto& object = values_[at];
    if (object.parts < compared_fields_max)
      return object.find(key_) == nullptr;
    for (const auto* field = object.first(); names.size() < object.parts; field = field->next())
      names.insert(field->key);
    return names.insert(key_).second;
  }
  bool add(form kind, std::uint64_t number = 0, std::string_view text = {}) {
    if (values_.size() == values_max_)
      return fail("too_large", "exceeds json_values_max (" + std::to_string(values_max_) + " values)", read_);
    if (!open_.empty())
      ++values_[open_.back().at].parts;
    values_.push_back({kind, 0, 1, std::exchange(key_, {}), text, number});
    return true;
  }
  bool open(form kind) {
    if (open_.size() == limits::json_depth_max)
      return fail("too_deep",
                  "exceeds json_depth_max (" + std::to_string(limits::json_depth_max) + " levels)", read_);
    if (!add(kind))
      return false;
    open_.push_back({values_.size() - 1});
    return true;
  }
  bool close() {
    values_[open_.back().at].extent = values_.size() - open_.back().at;
    open_.pop_back();
    return true;
  }
  /// Bytes, lines and columns count from 1.
  bool fail(std::string_view code, const std::string& what, std::size_t byte) {
    const auto before = body_.substr(0, std::max<std::size_t>(byte, 1) - 1);
    const auto line = std::ranges::count(before, '\n') + 1;
    const auto column = before.size() - (line == 1 ? 0 : before.rfind('\n') + 1) + 1;
    fault_ = json_fault{code, what + " at byte " + std::to_string(byte) + " (line " + std::to_string(line) +
                                  ", column " + std::to_string(column) + ")"};
    return false;
  }

  std::vector<json_value>& values_;
  std::vector<char>& strings_;
  std::string_view body_;
  std::size_t values_max_;
  std::size_t read_ = 0;
  std::size_t kept_bytes_ = 0;   ///< in `strings_`
  std::string_view key_;         ///< of the next value
  std::vector<container> open_;  ///< those that are not closed yet
  std::optional<json_fault> fault_;
};

const json_value* json_value::find(std::string_view name) const {
  const auto* field = first();
  for (auto left = kind == form::object ? parts : 0; left > 0; --left, field = field->next())
    if (field->key == name)
      return field;
  return nullptr;
}

std::expected<json_document, json_fault> json_document::parse(std::string_view text, std::size_t values_max) {
  if (json_document document; builder{document, text, values_max}.read_quickly())
    return document;
  json_document document;
  builder built{document, text, values_max};
  built.read_with_positions();
  if (built.fault())
    return std::unexpected{*built.fault()};
  return document;
}

}  // namespace quorate::encoding
