// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/joining.hpp"

#include "actors/wording.hpp"
#include "runtime/observe/hexadecimal.hpp"
#include "runtime/sockets/ip_address.hpp"
#include "runtime/transport/connect.hpp"

#include <nlohmann/json.hpp>

#include <poll.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <utility>

namespace quorate {

namespace {

using nlohmann::json;
using namespace std::chrono_literals;

constexpr std::size_t answer_bytes_max = std::size_t{4} << 20;

struct answer {
  unsigned status = 0;  ///< 0: there is none
  json body;

  [[nodiscard]] std::string text(const char* field) const {
    const auto found = body.is_object() ? body.find(field) : body.end();
    return found != body.end() && found->is_string() ? found->get<std::string>() : std::string{};
  }
};

/// Whatever comes until the other end has said all, or the time is over.
std::string talk(byte_stream& stream, int socket, std::string_view words) {
  const auto until = std::chrono::steady_clock::now() + 2s;
  std::string heard;
  std::array<char, 16 * 1024> part{};
  for (;;) {
    iovec piece{const_cast<char*>(words.data()), words.size()};
    const auto sent = words.empty() ? transfer{transfer::outcome::would_block} : stream.write({&piece, 1});
    words.remove_prefix(sent.bytes);
    const auto got = stream.read(part.data(), part.size());
    // Whatever sits there may send without end.
    heard.append(part.data(), got.bytes);
    if (sent.what == transfer::outcome::failed || heard.size() > answer_bytes_max ||
        got.what == transfer::outcome::closed || got.what == transfer::outcome::failed)
      return heard;
    const auto left = std::chrono::ceil<std::chrono::milliseconds>(until - std::chrono::steady_clock::now());
    if (left <= 0ms)
      return heard;
    pollfd ready{socket, static_cast<short>(POLLIN | (words.empty() ? 0 : POLLOUT)), 0};
    if (got.what == transfer::outcome::would_block)
      ::poll(&ready, 1, static_cast<int>(std::min(left, 50ms).count()));
  }
}

answer ask(const member_to_ask& member, const std::string& line, const std::string& body) {
  const auto place = split_endpoint(member.at);
  const auto socket = place ? connect_to(place->first, place->second, 1s) : -1;
  if (socket < 0)
    return {};
  const auto text =
      talk(*member.streams(socket, stream_side::dialled), socket,
           line + " HTTP/1.1\r\nHost: " + member.at +
               "\r\nConnection: close\r\nContent-Length: " + std::to_string(body.size()) + "\r\n\r\n" + body);
  ::close(socket);
  answer out;
  constexpr std::string_view version = "HTTP/1.1 ";
  if (text.starts_with(version))
    std::from_chars(text.data() + version.size(), text.data() + text.size(), out.status);
  const auto head = text.find("\r\n\r\n");
  out.body = json::parse(head == std::string::npos ? std::string{} : text.substr(head + 4), nullptr, false);
  return out;
}

std::optional<wire::Hello> read_welcome(const std::string& digits) {
  std::string bytes;
  for (std::size_t i = 0; i + 1 < digits.size(); i += 2) {
    unsigned value = 0;
    if (std::from_chars(digits.data() + i, digits.data() + i + 2, value, 16).ptr != digits.data() + i + 2)
      return std::nullopt;
    bytes += static_cast<char>(value);
  }
  wire::Hello out;
  if (!out.ParseFromString(bytes) || out.admitted() == 0)
    return std::nullopt;
  return out;
}

std::string wish_of(const member& self) {
  json wish{{"name", self.name}, {"disk", hexadecimal(self.disk.value)}};
  if (const auto colon = self.address.rfind(':'); colon != std::string::npos) {
    wish["host"] = self.address.substr(0, colon);
    wish["port"] = std::stoul(self.address.substr(colon + 1));
  }
  if (!self.http.empty())
    wish["http"] = self.http;
  if (self.purpose == observer_purpose::standby)
    wish["standby"] = true;
  else if (self.purpose == observer_purpose::permanent)
    wish["votes"] = false;
  return wish.dump();
}

}  // namespace

std::optional<wire::Hello> fetch_welcome(const member_to_ask& member, disk_id disk) {
  const auto found = ask(member, "GET /cluster/welcome?disk=" + hexadecimal(disk.value), {});
  return found.status == 200 ? read_welcome(found.text("welcome")) : std::nullopt;
}

void ask_again(const member_to_ask& member, const quorate::member& self) {
  static_cast<void>(ask(member, "POST /cluster/nodes?timeout_ms=1", wish_of(self)));
}

std::variant<wire::Hello, failure> join_cluster(const member_to_ask& member, const std::string& cluster,
                                                const quorate::member& self,
                                                const std::function<bool(duration)>& wait,
                                                const std::function<void(const std::string&)>& tell) {
  const auto wish = wish_of(self);
  const auto& at = member.at;
  std::string told;
  do {
    // Before it is asked for anything: a wish would stay there.
    if (const auto name = ask(member, "GET /cluster", {}).text("name"); !name.empty() && name != cluster)
      return failure{errc::bad_config, "--join: " + at + " belongs to the cluster " + quorate::quoted(name) +
                                           ", but the config file describes " + quorate::quoted(cluster)};
    const auto asked = ask(member, "POST /cluster/nodes?timeout_ms=300", wish);
    // Nobody can mend these by waiting.
    if (asked.status == 400 || asked.status == 404 || asked.text("error") == "address_in_use")
      return failure{errc::bad_config, "--join: " + at + " rejected the request: " + asked.text("message")};
    if (auto found = fetch_welcome(member, self.disk))
      return *std::move(found);
    const auto why = asked.status == 0     ? "no response from " + at
                     : asked.status >= 300 ? at + " responded: " + asked.text("message")
                                           : std::string{};
    if (!why.empty() && std::exchange(told, why) != why)
      tell("waiting to join: " + why);
  } while (wait(300ms));
  return failure{errc::shutting_down, "stopped before this node joined the cluster"};
}

}  // namespace quorate
