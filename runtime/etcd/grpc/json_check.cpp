// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/etcd/grpc/json_check.hpp"

#include "runtime/ports/http/json_text.hpp"

#include <google/protobuf/descriptor.h>
#include <nlohmann/json.hpp>

#include <charconv>
#include <vector>

namespace quorate {

namespace {

/// Follows nlohmann's SAX events through the descriptors. Each function returns false to stop at a problem.
class json_checker {
public:
  using field_type = google::protobuf::FieldDescriptor;

  explicit json_checker(const google::protobuf::Descriptor& type) : root_(type) {}

  bool null() {
    if (in_known_list())
      return fail("has null in its list");
    return count();
  }
  bool boolean(bool) { return begin_value(); }
  bool number_integer(std::int64_t) { return begin_value(); }
  bool number_unsigned(std::uint64_t) { return begin_value(); }
  bool number_float(double, const std::string&) { return begin_value(); }
  bool binary(const nlohmann::json::binary_t&) { return begin_value(); }

  bool string(const std::string& text) {
    const auto* const names = field() != nullptr ? field()->enum_type() : nullptr;
    if (names == nullptr || names->FindValueByName(text) != nullptr)
      return begin_value();
    int number = 0;
    const auto* const end = text.data() + text.size();
    const auto parsed = std::from_chars(text.data(), end, number);
    if (parsed.ec == std::errc{} && parsed.ptr == end && names->FindValueByNumber(number) != nullptr)
      return begin_value();
    std::string known;
    for (int i = 0; i < names->value_count(); ++i)
      known.append(i == 0 ? "" : ", ").append(names->value(i)->name());
    return fail("has the unknown value " + in_quotes(text.substr(0, quoted_bytes_max)) + "; use one of " +
                known);
  }

  bool start_object(std::size_t) {
    const auto* const type = levels_.empty()      ? &root_
                             : field() != nullptr ? field()->message_type()
                                                  : nullptr;
    return begin_value() && enter({.type = type});
  }

  bool key(const std::string& name) {
    auto& object = levels_.back();
    object.field = nullptr;
    for (int i = 0; object.type != nullptr && i < object.type->field_count(); ++i)
      if (const auto* const one = object.type->field(i); one->name() == name || one->json_name() == name)
        object.field = one;
    return true;
  }

  bool start_array(std::size_t) {
    if (field() != nullptr && (!field()->is_repeated() || in_known_list()))
      return fail("has a list in place of a value");
    return count() && enter({.field = field(), .is_list = true});
  }

  bool end_object() { return end_array(); }
  bool end_array() {
    levels_.pop_back();
    return true;
  }

  bool parse_error(std::size_t position, const std::string&, const nlohmann::json::exception&) {
    problem = "it is not valid JSON at byte " + std::to_string(position);
    return false;
  }

  std::string problem;

private:
  /// libprotobuf's limit.
  static constexpr std::size_t depth_max = 100;
  static constexpr std::size_t quoted_bytes_max = 40;

  /// An open object or list. The pointers are null inside an unknown field.
  struct level {
    const google::protobuf::Descriptor* type = nullptr;
    const field_type* field = nullptr;  ///< to which the next value belongs
    bool is_list = false;
  };

  [[nodiscard]] const field_type* field() const { return levels_.empty() ? nullptr : levels_.back().field; }
  [[nodiscard]] bool in_known_list() const { return field() != nullptr && levels_.back().is_list; }

  bool begin_value() {
    if (field() != nullptr && field()->is_repeated() && !in_known_list())
      return fail("must be a list");
    return count();
  }

  bool count() {
    if (++values_ > json_values_max)
      problem = "it has more than " + std::to_string(json_values_max) + " values; split the request";
    return problem.empty();
  }

  bool enter(const level& inner) {
    levels_.push_back(inner);
    if (levels_.size() > depth_max)
      problem = "it is nested more than " + std::to_string(depth_max) + " levels deep";
    return problem.empty();
  }

  bool fail(const std::string& what) {
    problem = "the field " + in_quotes(field()->name()) + " " + what;
    return false;
  }

  const google::protobuf::Descriptor& root_;
  std::vector<level> levels_;
  std::size_t values_ = 0;
};

}  // namespace

std::string json_problem_of(const google::protobuf::Descriptor& type, std::string_view json) {
  json_checker checker{type};
  nlohmann::json::sax_parse(json.begin(), json.end(), &checker);
  return checker.problem;
}

}  // namespace quorate
