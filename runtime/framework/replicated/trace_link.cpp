// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/framework/replicated/trace_link.hpp"

#include "actors/bytes.hpp"
#include "runtime/encoding/hex.hpp"

namespace quorate::trace_link {

namespace {

constexpr std::size_t trace_bytes = 16;
constexpr std::size_t span_bytes = 8;
constexpr std::uint8_t sampled_flag = 1;
constexpr std::uint8_t random_flag = 2;

std::uint16_t depth_of(std::string_view link) {
  return byte_reader{link.substr(trace_bytes + span_bytes)}.little<std::uint16_t>();
}

std::uint8_t flags_of(std::string_view link) {
  return link.size() > basic_bytes ? static_cast<std::uint8_t>(link[basic_bytes]) : sampled_flag;
}

}  // namespace

std::string of(const trace_context& context) {
  auto link = encoding::from_hex(context.trace + context.parent + "0000").value_or("");
  if (link.size() != basic_bytes)
    return {};
  const auto flags = (context.sampled ? sampled_flag : 0) | (context.is_random ? random_flag : 0);
  if (flags != sampled_flag || !context.state.empty())
    link.append(1, static_cast<char>(flags)).append(context.state);
  return link;
}

std::string_view basic_part(std::string_view link) {
  return is_sampled(link) ? link.substr(0, basic_bytes) : std::string_view{};
}

bool continues(std::string_view link) {
  return link.size() >= basic_bytes && depth_of(link) < depth_max;
}

bool is_sampled(std::string_view link) {
  return link.size() >= basic_bytes && (flags_of(link) & sampled_flag) != 0;
}

std::string below(std::string_view cause, std::uint64_t span) {
  if (!continues(cause))
    return {};
  std::string link{cause.substr(0, trace_bytes)};
  if (is_sampled(cause))
    put_little(link, span);
  else
    link += cause.substr(trace_bytes, span_bytes);
  put_little(link, static_cast<std::uint16_t>(depth_of(cause) + 1));
  return link.append(cause.substr(basic_bytes));
}

std::string trace_id(std::string_view link) {
  return link.size() >= basic_bytes ? encoding::to_hex(link.substr(0, trace_bytes)) : std::string{};
}

std::string span_id(std::string_view link) {
  return link.size() >= basic_bytes ? encoding::to_hex(link.substr(trace_bytes, span_bytes)) : std::string{};
}

std::string traceparent(std::string_view link) {
  if (link.size() < basic_bytes)
    return {};
  return "00-" + trace_id(link) + '-' + span_id(link) + "-0" +
         std::to_string(flags_of(link) & (sampled_flag | random_flag));
}

std::string tracestate(std::string_view link) {
  // A native client can send any bytes.
  return link.size() > basic_bytes ? limited_tracestate(link.substr(basic_bytes + 1)) : std::string{};
}

}  // namespace quorate::trace_link
