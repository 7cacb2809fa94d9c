// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/ports/http/pages/json_body.hpp"

#include "runtime/ports/http/json_text.hpp"

#include <algorithm>
#include <iterator>
#include <vector>

namespace quorate {

using nlohmann::json;

namespace {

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
  explicit limited_parser(std::string_view body) : body_(body) {
    const counting_iterator begin{body.data(), &read_};
    const counting_iterator end{body.data() + body.size(), &read_};
    // The parser takes a zero byte for the end of the text.
    if (json::sax_parse(begin, end, this) && body[read_ - 1] == '\0')
      fail("malformed_json", "The body is not valid JSON", read_);
  }

  [[nodiscard]] const std::optional<append_fault>& fault() const { return fault_; }
  [[nodiscard]] json take() { return fault_ ? json(json::value_t::discarded) : std::move(root_); }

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
      return fail("malformed_json", "The body has a duplicate field " + in_quotes(name), read_);
    last_ = &(*open_.back())[name];
    return true;
  }
  bool parse_error(std::size_t position, const std::string&, const json::exception& error) {
    const std::string_view what{error.what()};
    if (what.find("UTF-8") != what.npos)
      return fail("malformed_json", "The body is not valid UTF-8", position);
    if (what.find("number overflow") != what.npos)
      return fail("malformed_json", "The body has a number that is too large", position);
    return fail("malformed_json",
                position > body_.size() ? "The body is not valid JSON: it ends unexpectedly"
                                        : "The body is not valid JSON",
                position);
  }

private:
  bool add(json value) {
    if (++values_ > limits::json_values_max)
      return fail("too_large",
                  "The body exceeds json_values_max (" + std::to_string(limits::json_values_max) + " values)",
                  read_);
    if (!open_.empty() && open_.back()->is_array())
      last_ = &open_.back()->emplace_back();
    *last_ = std::move(value);
    return true;
  }
  bool open(json container) {
    if (open_.size() == limits::json_depth_max)
      return fail("too_deep",
                  "The body exceeds json_depth_max (" + std::to_string(limits::json_depth_max) + " levels)",
                  read_);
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
    fault_ = append_fault{code, what + " at byte " + std::to_string(byte) + " (line " + std::to_string(line) +
                                    ", column " + std::to_string(column) + ")."};
    return false;
  }

  std::string_view body_;
  std::size_t read_ = 0;
  std::size_t values_ = 0;
  json root_;
  json* last_ = &root_;      ///< receives the next value, except in an array
  std::vector<json*> open_;  ///< the containers that are not closed yet
  std::optional<append_fault> fault_;
};

}  // namespace

json parse_json_body(std::string_view body) {
  return limited_parser{body}.take();
}

append_fault json_fault_of(std::string_view body) {
  return limited_parser{body}.fault().value_or(
      append_fault{"malformed_json", "The body must be a JSON object."});
}

http_answer body_error_answer(const append_fault& fault) {
  return error_answer(fault.code == "too_large" ? http_error::too_large : bad_body_error(fault.code),
                      fault.message);
}

std::optional<append_fault> read_json_options(const json& given, std::map<std::string, std::string>& out) {
  if (!given.is_object())
    return append_fault{"wrong_field", "The field \"options\" must be an object."};
  for (const auto& [name, value] : given.items())
    if (value.is_string())
      out[name] = value.get<std::string>();
    else if (value.is_number_integer())
      out[name] = value.dump();
    else
      return append_fault{"wrong_field",
                          "The option " + in_quotes(name) + " must be an integer or a string."};
  return std::nullopt;
}

}  // namespace quorate
