// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/framework/replicated/codec/type_description.hpp"

#include "actors/ensure.hpp"
#include "actors/wording.hpp"
#include "runtime/encoding/varint.hpp"

#include <algorithm>
#include <atomic>
#include <bit>
#include <cctype>
#include <map>
#include <mutex>
#include <numeric>
#include <ranges>
#include <set>

namespace quorate::detail {

namespace {

bool is_in_identifier(char c) {
  return c == '_' || c == '$' || (c & 0x80) != 0 || std::isalnum(static_cast<unsigned char>(c)) != 0;
}

/// Splits a function's signature at the commas of its template argument `Values`. GCC and Clang print a named value as
/// "colour::red", and any other as "(colour)7".
std::vector<std::string_view> spelled_values(std::string_view signature) {
  constexpr std::string_view lead = "Values = ";
  signature.remove_prefix(signature.find(lead) + lead.size() + 1);
  std::vector<std::string_view> values;
  std::size_t begin = 0;
  for (std::size_t at = 0, depth = 1; depth > 0 && at < signature.size(); ++at) {
    const auto c = signature[at];
    if (c == '\'')
      at = signature.find('\'', at + (signature[at + 1] == '\\' ? 3 : 2));
    else if (std::string_view{"({<"}.contains(c))
      ++depth;
    else if (std::string_view{")}>"}.contains(c))
      --depth;
    if (depth == 0 || (depth == 1 && c == ',')) {
      values.push_back(signature.substr(begin, at - begin));
      begin = at + 1;
    }
  }
  return values;
}

/// Returns an empty text for a value without a name.
std::string_view enumerator_in(std::string_view spelled) {
  auto begin = spelled.size();
  while (begin > 0 && is_in_identifier(spelled[begin - 1]))
    --begin;
  const auto name = spelled.substr(begin);
  const auto is_cast = begin > 0 && spelled[begin - 1] == ')';
  return name.empty() || is_cast || std::isdigit(static_cast<unsigned char>(name.front())) != 0 ? "" : name;
}

bool is_zero_or_empty(std::string_view encoded) {
  return encoded.find_first_not_of('\0') == std::string_view::npos;
}

}  // namespace

enum_description::enum_description(std::string_view spelled, std::span<const std::int64_t> candidates,
                                   const std::vector<named>& given, bool has_sign, std::size_t size,
                                   bool has_or_operator)
    : is_signed(has_sign), bytes(size) {
  const auto texts = spelled_values(spelled);
  ENSURE(texts.size() == candidates.size(), "this compiler prints the values of an enum in an unknown form");
  std::map<std::int64_t, std::string_view> names;
  for (const auto& [number, name] : given)
    names.emplace(number, name);
  for (const auto& [number, text] : std::views::zip(candidates, texts))
    if (const auto name = enumerator_in(text); !name.empty())
      names.emplace(number, name);
  for (const auto& [number, name] : names)
    values.push_back({number, std::string{name}});
  const auto is_one_bit = [](const named& one) {
    return std::popcount(static_cast<std::uint64_t>(one.number)) <= 1;
  };
  is_open = has_or_operator || values.empty() ||
            (values.back().number >= 4 && std::ranges::all_of(values, is_one_bit));
}

const enum_description::named* enum_description::find(std::int64_t number) const {
  const auto found = std::ranges::lower_bound(values, number, {}, &named::number);
  return found != values.end() && found->number == number ? &*found : nullptr;
}

const enum_description::named* enum_description::find(std::string_view name) const {
  const auto found = std::ranges::find(values, name, &named::name);
  return found != values.end() ? &*found : nullptr;
}

bool enum_description::fits(bool is_negative, std::uint64_t bits) const {
  const auto most = UINT64_MAX >> (64 - 8 * bytes + (is_signed ? 1 : 0));
  return is_negative ? is_signed && ~bits <= most : bits <= most;
}

bool enum_description::is_later(std::int64_t number) const {
  return !is_open && number > std::max<std::int64_t>(values.back().number, 0) &&
         number <= enum_candidate_last;
}

struct struct_description::defaults {
  std::once_flag computed;
  std::atomic<bool> is_ready = false;  ///< cheaper to test than `computed`
  std::vector<std::optional<std::string>> absent;
  std::vector<bool> has_value;
};

struct_description::struct_description() {
  for (auto form = 0; form <= static_cast<int>(omission::all_defaults); ++form)
    defaults_.push_back(std::make_unique<defaults>());
}
struct_description::struct_description(struct_description&&) noexcept = default;
struct_description::~struct_description() = default;

void struct_description::finish(std::string_view defaulted) {
  std::set<std::string_view> marked;
  for (const auto word : std::views::split(defaulted, ',')) {
    const std::string_view padded{word};
    const auto begin = std::min(padded.find_first_not_of(' '), padded.size());
    marked.insert(padded.substr(begin, padded.find(' ', begin) - begin));
  }
  std::set<std::string_view> names{retired.begin(), retired.end()};
  std::vector<std::string> encoded_names;
  for (auto& member : members) {
    if (!names.insert(member.name).second)
      throw std::invalid_argument{"a struct names the field " + quorate::quoted(member.name) + " twice"};
    member.is_defaulted = marked.contains(member.member_name);
    encoding::append_varint(encoded_names.emplace_back(), member.name.size());
    encoded_names.back() += member.name;
  }
  stored_order.resize(members.size());
  std::ranges::iota(stored_order, 0U);
  std::ranges::sort(stored_order, {},
                    [&](std::uint32_t index) { return std::string_view{encoded_names[index]}; });
}

const struct_description::defaults& struct_description::defaults_for(omission form) const {
  auto& found = *defaults_[static_cast<std::size_t>(form)];
  if (found.is_ready.load(std::memory_order_acquire))
    return found;
  std::call_once(found.computed, [&] {
    found.absent.assign(members.size(), std::nullopt);
    found.has_value.assign(members.size(), false);
    if (with_new == nullptr)
      return;
    with_new([&](member_addresses addresses) {
      for (const auto& [member, address, absent, has_value] :
           std::views::zip(members, addresses, found.absent, found.has_value)) {
        if (member.set_old_default != nullptr)
          member.set_old_default(address);
        auto encoded = encode_member(member, address, form);
        has_value = encoded.has_value();
        // Any other default may come from a clock, say.
        if (encoded && !member.is_optional &&
            (is_constant || member.set_old_default != nullptr || is_zero_or_empty(*encoded)))
          absent = std::move(encoded);
      }
    });
  });
  found.is_ready.store(true, std::memory_order_release);
  return found;
}

const std::optional<std::string>& struct_description::absent_value(std::size_t member, omission form) const {
  return defaults_for(form).absent[member];
}

bool struct_description::starts_with_value(std::size_t member) const {
  return defaults_for(omission::none).has_value[member];
}

}  // namespace quorate::detail
