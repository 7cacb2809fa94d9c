// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/cli/import_window.hpp"

#include "runtime/machines/kv/limits.hpp"

#include <algorithm>
#include <bit>

namespace quorate::cli {

namespace {

/// A narrowed window is at least 2^3 times as wide as the last page.
constexpr std::size_t window_margin_bits = 3;
/// Gaps are crossed by a byte at a time, so that the window takes in few keys beyond them, and faster only
/// after so many empty windows.
constexpr std::size_t careful_windows_max = 32;

std::size_t common_bits_of(std::string_view a, std::string_view b) {
  const auto [in_a, in_b] = std::ranges::mismatch(a, b);
  const auto bits = 8 * static_cast<std::size_t>(in_a - a.begin());
  if (in_a == a.end() || in_b == b.end())
    return bits;
  return bits + static_cast<std::size_t>(std::countl_zero(static_cast<unsigned char>(*in_a ^ *in_b)));
}

}  // namespace

std::string import_window::end() const {
  auto out = from_;
  out.resize((bits_ + 7) / 8);
  const auto unit = 1U << (8 * out.size() - bits_);
  auto carry = 2 * unit;
  auto mask = ~(unit - 1);
  for (auto at = out.rbegin(); at != out.rend() && carry != 0; ++at, mask = ~0U) {
    const auto sum = (static_cast<unsigned char>(*at) & mask) + carry;
    *at = static_cast<char>(sum);
    carry = sum >> 8;
  }
  return carry != 0 ? std::string{} : out;
}

void import_window::pass_page(std::string_view first, std::string_view last, std::int64_t count) {
  from_.assign(last).push_back('\0');
  empty_windows_ = 0;
  if (count <= keys_max)
    return;
  // A single key says nothing about the density.
  const auto common = first == last ? 0 : common_bits_of(first, last);
  bits_ =
      std::min(std::max(bits_ + 1, common - std::min(common, window_margin_bits)), 8 * kvs::key_bytes_max);
}

void import_window::pass_window(std::string_view last) {
  from_ = std::max(end(), std::string{last} + '\0');
  empty_windows_ = last.empty() ? empty_windows_ + 1 : 0;
  const std::size_t step = empty_windows_ == 0                     ? 2
                           : empty_windows_ <= careful_windows_max ? 8
                                                                   : 8 * empty_windows_;
  bits_ -= std::min(bits_, step);
}

}  // namespace quorate::cli
