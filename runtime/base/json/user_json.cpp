// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/base/json/user_json.hpp"

#include <algorithm>
#include <iterator>
#include <optional>
#include <vector>

namespace quorate::encoding {

namespace {

using nlohmann::json;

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

/// Builds a document from the parser's events, in time linear in its size, and stops at the first fault.
class limited_parser {
public:
  limited_parser(std::string_view body, std::size_t values_max) : body_(body), values_max_(values_max) {
    const counting_iterator begin{body.data(), &read_};
    const counting_iterator end{body.data() + body.size(), &read_};
    // The parser takes a zero byte for the end of the text.
    if (json::sax_parse(begin, end, this) && body[read_ - 1] == '\0')
      fail("malformed_json", "is not valid JSON", read_);
  }

  [[nodiscard]] const std::optional<json_fault>& fault() const { return fault_; }
  [[nodiscard]] json take() { return std::move(root_); }

  // The interface of nlohmann::json_sax.
  bool null() { return add(nullptr); }
  bool boolean(bool value) { return add(value); }
  bool number_integer(json::number_integer_t value) { return add(value); }
  bool number_unsigned(json::number_unsigned_t value) { return add(value); }
  bool number_float(json::number_float_t value, const json::string_t&) { return add(value); }
  bool string(json::string_t& value) { return add(std::move(value)); }
  static bool binary(json::binary_t&) { return false; }
  bool start_object(std::size_t) { return open(json::object()); }
  bool start_array(std::size_t) { return open(json::array()); }
  bool end_object() { return close(); }
  bool end_array() { return close(); }
  bool key(json::string_t& name) {
    if (open_.back()->contains(name))
      return fail("malformed_json",
                  "has a duplicate field " +
                      json(name.substr(0, 64)).dump(-1, ' ', false, json::error_handler_t::replace),
                  read_);
    last_ = &(*open_.back())[name];
    return true;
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
  bool add(json value) {
    if (++values_ > values_max_)
      return fail("too_large", "exceeds json_values_max (" + std::to_string(values_max_) + " values)", read_);
    if (!open_.empty() && open_.back()->is_array())
      last_ = &open_.back()->emplace_back();
    *last_ = std::move(value);
    return true;
  }
  bool open(json container) {
    if (open_.size() == limits::json_depth_max)
      return fail("too_deep",
                  "exceeds json_depth_max (" + std::to_string(limits::json_depth_max) + " levels)", read_);
    if (!add(std::move(container)))
      return false;
    open_.push_back(last_);
    return true;
  }
  bool close() {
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

  std::string_view body_;
  std::size_t values_max_;
  std::size_t read_ = 0;
  std::size_t values_ = 0;
  json root_;
  json* last_ = &root_;      ///< receives the next value, except in an array
  std::vector<json*> open_;  ///< the containers that are not closed yet
  std::optional<json_fault> fault_;
};

}  // namespace

std::expected<nlohmann::json, json_fault> parse_user_json(std::string_view text, std::size_t values_max) {
  limited_parser parser{text, values_max};
  if (parser.fault())
    return std::unexpected{*parser.fault()};
  return parser.take();
}

}  // namespace quorate::encoding
