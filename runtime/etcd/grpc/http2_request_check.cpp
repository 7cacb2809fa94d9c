// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/etcd/grpc/http2_request_check.hpp"

#include "runtime/etcd/grpc/grpc_framing.hpp"
#include "runtime/etcd/grpc/http2_library.hpp"
#include "runtime/ports/http/http_target.hpp"

#include <algorithm>
#include <array>
#include <utility>

namespace quorate {

namespace {

constexpr unsigned seen_method = 1;
constexpr unsigned seen_scheme = 2;
constexpr unsigned seen_path = 4;
constexpr unsigned seen_authority = 8;
constexpr unsigned seen_length = 16;
constexpr unsigned seen_regular_field = 32;

constexpr std::array<std::string_view, 5> connection_specific_fields = {
    "connection", "keep-alive", "proxy-connection", "transfer-encoding", "upgrade"};

bool is_http2_value(std::string_view value) {
  return nghttp2_check_header_value(http2_bytes(value), value.size()) != 0;
}

}  // namespace

bool http2_request_check::is_valid() const {
  constexpr auto required = seen_method | seen_scheme | seen_path;
  return valid_ && (kind_ == block::trailers || (seen_ & required) == required);
}

bool http2_request_check::mark(unsigned field) {
  return (std::exchange(seen_, seen_ | field) & field) == 0;
}

bool http2_request_check::accept(std::string_view name, std::string_view value) {
  if (name.starts_with(':'))
    return kind_ == block::headers && (seen_ & seen_regular_field) == 0 && accept_pseudo_header(name, value);
  seen_ |= seen_regular_field;
  if (name == "te")
    return equals_ignoring_case(value, "trailers");
  if (name == "content-type")
    return value == "application/grpc" || is_http2_value(value);
  if (name == "content-length")
    return mark(seen_length) && is_http2_value(value) && parse_content_length(value).has_value();
  return nghttp2_check_header_name(http2_bytes(name), name.size()) != 0 && is_http2_value(value) &&
         std::ranges::find(connection_specific_fields, name) == connection_specific_fields.end();
}

bool http2_request_check::accept_pseudo_header(std::string_view name, std::string_view value) {
  if (name == ":method")
    return mark(seen_method) && nghttp2_check_method(http2_bytes(value), value.size()) != 0;
  if (name == ":path")
    return mark(seen_path) && (value.starts_with('/') || value == "*") &&
           nghttp2_check_path(http2_bytes(value), value.size()) != 0;
  if (name == ":scheme")
    return mark(seen_scheme) && !value.empty() && is_http2_value(value);
  return name == ":authority" && mark(seen_authority) && is_http2_value(value);
}

}  // namespace quorate
