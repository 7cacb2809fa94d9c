// SPDX-License-Identifier: BSD-3-Clause
// The framing that the etcd port adds to HTTP, and its checks of requests.

#include "runtime/base/sockets/url.hpp"
#include "runtime/etcd/api/etcd.pb.h"
#include "runtime/etcd/api/request_check.hpp"
#include "runtime/etcd/grpc/grpc_framing.hpp"
#include "runtime/etcd/grpc/grpc_json.hpp"
#include "runtime/etcd/grpc/http2_request_check.hpp"
#include "runtime/ports/http/http_target.hpp"
#include "tests/fuzz/target.hpp"

#include <algorithm>

namespace quorate::fuzz {

namespace {

constexpr std::size_t fuzzed_message_bytes_max = 200;

struct split_body {
  std::vector<std::string> messages;
  message_splitter::outcome end = message_splitter::outcome::incomplete;
  friend bool operator==(const split_body&, const split_body&) = default;
};

split_body split_in_pieces(std::string_view bytes, message_splitter::format format, std::size_t piece) {
  message_splitter splitter{format, fuzzed_message_bytes_max};
  split_body out;
  std::string held;
  for (std::size_t at = 0; at < bytes.size(); at += piece) {
    std::string_view rest = held.append(bytes.substr(at, piece));
    auto found = splitter.next(rest);
    for (; found.what == message_splitter::outcome::message; found = splitter.next(rest)) {
      expect(found.message.size() <= fuzzed_message_bytes_max, "a message is within the limit");
      out.messages.emplace_back(found.message);
    }
    out.end = found.what;
    if (found.what != message_splitter::outcome::incomplete)
      break;
    expect(rest.size() < fuzzed_message_bytes_max + grpc_prefix_bytes, "at most one message is held");
    held.erase(0, held.size() - rest.size());
  }
  return out;
}

void check_splitting(std::string_view bytes) {
  using enum message_splitter::format;
  for (const auto format : {prefixed, json}) {
    const auto whole = split_in_pieces(bytes, format, bytes.size() + 1);
    for (const std::size_t piece : {1U, 7U})
      expect(whole == split_in_pieces(bytes, format, piece), "the size of the pieces makes no difference");
    std::string again;
    for (const auto& message : whole.messages) {
      if (format == prefixed)
        append_grpc_prefix(again, static_cast<std::uint32_t>(message.size()));
      else
        expect(message.starts_with('{') && message.ends_with('}'), "a JSON message is an object");
      again += message;
    }
    expect(format == json || bytes.starts_with(again), "the messages are those that were sent");
  }
}

void check_detection(std::string_view bytes) {
  auto decided = http_version::undecided;
  for (std::size_t size = 0; size <= std::min(bytes.size(), 2 * http2_preface.size()); ++size) {
    const auto version = detect_http_version(bytes.substr(0, size));
    expect(decided == http_version::undecided || version == decided, "a decision is final");
    expect(size < http2_preface.size() || version != http_version::undecided, "the preface's length decides");
    decided = version;
  }
  expect((decided == http_version::http2) == bytes.starts_with(http2_preface), "only the preface is HTTP/2");
}

void check_header_values(std::string_view bytes) {
  const auto timeout = parse_grpc_timeout(bytes);
  const auto unit_at = bytes.find_first_not_of("0123456789");
  const auto well_formed = bytes.size() >= 2 && unit_at == bytes.size() - 1 &&
                           std::string_view{"HMSmun"}.find(bytes.back()) != std::string_view::npos;
  expect(timeout.has_value() == well_formed, "a timeout is digits and a unit");
  expect(!timeout || (timeout->count() >= 0 && *timeout <= grpc_timeout_max), "a timeout saturates");
  expect(!grpc_codec_of(bytes) || bytes.starts_with("application/grpc"),
         "only gRPC's content type has a codec");
  const auto encoded = encode_grpc_message(bytes);
  expect(std::ranges::all_of(encoded, [](char c) { return c >= ' ' && c <= '~'; }) &&
             !encoded.starts_with(' ') && !encoded.ends_with(' '),
         "an error text is a valid header value");
  expect(percent_decoded(encoded, false) == bytes, "an error text arrives unchanged");
}

void check_header_field(std::string_view bytes) {
  const auto name = bytes.substr(0, bytes.find('='));
  const auto value = bytes.substr(std::min(name.size() + 1, bytes.size()));
  http2_request_check check;
  check.add(":method", "POST");
  check.add(":scheme", "http");
  check.add(":path", "/");
  check.add(name, value);
  const auto is_harmless = bytes.find_first_of(std::string_view{"\r\n\0", 3}) == std::string_view::npos &&
                           std::ranges::none_of(name, [](char c) { return c >= 'A' && c <= 'Z'; }) &&
                           (!name.starts_with(':') || name == ":authority");
  expect(!check.is_valid() || is_harmless, "a malformed field makes its request malformed");
  expect(!parse_content_length(bytes) || bytes.find_first_not_of("0123456789") == std::string_view::npos,
         "a length has only digits");
}

void check_request_messages(std::string_view bytes) {
  const auto& type = *etcd::pb::TxnRequest::descriptor();
  if (std::string converted; !json_to_protobuf(type, bytes, converted))
    expect(!etcd::check_request(type, converted), "converted JSON is a well-formed request");
  etcd::pb::PutRequest put;
  if (etcd::check_request(*put.GetDescriptor(), bytes) ||
      !put.ParseFromArray(bytes.data(), static_cast<int>(bytes.size())))
    return;
  const auto& unknown = put.GetReflection()->GetUnknownFields(put);
  for (int i = 0; i < unknown.field_count(); ++i)
    expect(put.GetDescriptor()->FindFieldByNumber(unknown.field(i).number()) == nullptr,
           "no known field of an accepted request is dropped");
}

}  // namespace

void grpc_framing_bytes(std::string_view bytes) {
  check_splitting(bytes);
  check_detection(bytes);
  check_header_values(bytes);
  check_header_field(bytes);
  check_request_messages(bytes);
}

}  // namespace quorate::fuzz
