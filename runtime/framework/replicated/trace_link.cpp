// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/framework/replicated/trace_link.hpp"

#include "actors/bytes.hpp"
#include "runtime/encoding/hex.hpp"

namespace quorate::trace_link {

namespace {

constexpr std::size_t trace_bytes = 16;
constexpr std::size_t span_bytes = 8;

std::uint16_t depth_of(std::string_view link) {
  return byte_reader{link.substr(trace_bytes + span_bytes)}.little<std::uint16_t>();
}

}  // namespace

std::string of(const trace_context& context) {
  auto link = encoding::from_hex(context.trace + context.parent + "0000").value_or("");
  return context.sampled && link.size() == bytes ? link : std::string{};
}

bool continues(std::string_view link) {
  return link.size() == bytes && depth_of(link) < depth_max;
}

std::string below(std::string_view cause, std::uint64_t span) {
  if (!continues(cause))
    return {};
  std::string link{cause.substr(0, trace_bytes)};
  put_little(link, span, static_cast<std::uint16_t>(depth_of(cause) + 1));
  return link;
}

std::string trace_id(std::string_view link) {
  return link.size() == bytes ? encoding::to_hex(link.substr(0, trace_bytes)) : std::string{};
}

std::string span_id(std::string_view link) {
  return link.size() == bytes ? encoding::to_hex(link.substr(trace_bytes, span_bytes)) : std::string{};
}

std::string traceparent(std::string_view link) {
  return link.size() == bytes ? "00-" + trace_id(link) + '-' + span_id(link) + "-01" : std::string{};
}

}  // namespace quorate::trace_link
