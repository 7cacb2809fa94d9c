// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/cli/endpoints.hpp"

#include "runtime/sockets/ip_address.hpp"

#include <boost/asio/ssl.hpp>
#include <boost/beast/core.hpp>
#include <boost/beast/http.hpp>
#include <openssl/evp.h>

#include <algorithm>
#include <array>
#include <fstream>
#include <limits>
#include <optional>
#include <random>
#include <thread>

namespace quorate::cli {

namespace {

namespace asio = boost::asio;
namespace beast = boost::beast;
namespace http = beast::http;
using clock = std::chrono::steady_clock;
using error_code = boost::system::error_code;

constexpr std::size_t answer_bytes_max = std::size_t{256} << 20;

std::string random_key() {
  constexpr std::string_view digits = "0123456789abcdef";
  std::random_device random;
  std::string out;
  for (int i = 0; i < 32; ++i)
    out += digits[random() % digits.size()];
  return out;
}

}  // namespace

std::string percent_encoded(const std::string& text) {
  constexpr std::string_view digits = "0123456789ABCDEF";
  std::string out;
  for (const auto c : text) {
    const auto byte = static_cast<unsigned char>(c);
    if ((byte >= '0' && byte <= '9') || (byte >= 'A' && byte <= 'Z') || (byte >= 'a' && byte <= 'z') ||
        std::string_view{"-._~"}.find(c) != std::string_view::npos) {
      out += c;
    } else {
      out += '%';
      out += digits[byte >> 4];
      out += digits[byte & 15];
    }
  }
  return out;
}

void credentials::read(const std::string& file) {
  std::ifstream in{file};
  if (!in)
    throw std::invalid_argument{file + " cannot be read"};
  for (std::string line; std::getline(in, line);) {
    const auto trimmed = [](std::string text) {
      text.erase(0, text.find_first_not_of(" \t"));
      text.erase(text.find_last_not_of(" \t\r") + 1);
      if (text.size() >= 2 && text.front() == '"' && text.back() == '"')
        text = text.substr(1, text.size() - 2);
      return text;
    };
    const auto split = line.find_first_of("=:");
    const auto name = trimmed(line.substr(0, split));
    const auto value = split == std::string::npos ? std::string{} : trimmed(line.substr(split + 1));
    if (name == "cacert")
      ca = value;
    else if (name == "cert")
      certificate = value;
    else if (name == "key")
      key = value;
    else if (name == "user")
      use_password(value);
    else if (name == "oauth2-bearer")
      authorization = "Bearer " + value;
  }
}

void credentials::use_password(const std::string& user) {
  if (user.find(':') == std::string::npos)
    throw std::invalid_argument{"credentials must have the form user:password"};
  std::string encoded((user.size() + 2) / 3 * 4, '\0');
  EVP_EncodeBlock(reinterpret_cast<unsigned char*>(encoded.data()),
                  reinterpret_cast<const unsigned char*>(user.data()), static_cast<int>(user.size()));
  authorization = "Basic " + encoded;
}

struct endpoints::connection {
  connection(clock::time_point until, const credentials& who) : authorization(who.authorization) {
    stream.expires_at(until);
    if (who.ca.empty())
      return;
    tls.load_verify_file(who.ca);
    if (!who.certificate.empty()) {
      tls.use_certificate_chain_file(who.certificate);
      tls.use_private_key_file(who.key, asio::ssl::context::pem);
    }
    tls.set_verify_mode(asio::ssl::verify_peer);
    secure.emplace(stream, tls);
  }

  /// Runs what was begun, to its end or its deadline.
  template <class Begin>
  error_code run(Begin begin) {
    error_code result = asio::error::would_block;
    begin([&result](error_code e, auto&&...) { result = e; });
    io.restart();
    io.run();
    return result;
  }
  error_code connect(const std::string& node) {
    const auto colon = node.rfind(':');
    auto host = node.substr(0, colon);
    if (host.size() > 2 && host.front() == '[')
      host = host.substr(1, host.size() - 2);
    asio::ip::tcp::resolver resolver{io};
    error_code failed;
    const auto found = resolver.resolve(host, node.substr(colon + 1), failed);
    if (failed)
      return failed;
    failed = run([&](auto done) { stream.async_connect(found, done); });
    if (failed || !secure)
      return failed;
    secure->set_verify_callback(asio::ssl::host_name_verification{host});
    return run([&](auto done) { secure->async_handshake(asio::ssl::stream_base::client, done); });
  }
  /// Runs `begin(stream, done)` over what is spoken here.
  template <class Begin>
  error_code talk(Begin begin) {
    return secure ? run([&](auto done) { begin(*secure, done); })
                  : run([&](auto done) { begin(stream, done); });
  }
  error_code send(const request& what, const std::string& host) {
    http::request<http::string_body> out{http::string_to_verb(what.method), what.target, 11};
    out.set(http::field::host, host);
    for (const auto& [name, value] : what.fields)
      out.set(name, value);
    if (!authorization.empty())
      out.set(http::field::authorization, authorization);
    out.body() = what.body;
    if (what.method != "GET")
      out.prepare_payload();
    return talk([&](auto& to, auto done) { http::async_write(to, out, done); });
  }

  asio::io_context io;
  asio::ssl::context tls{asio::ssl::context::tls_client};
  beast::tcp_stream stream{io};
  std::optional<asio::ssl::stream<beast::tcp_stream&>> secure;
  std::string authorization;
  beast::flat_buffer buffer;
};

endpoints::endpoints(const std::string& list, std::chrono::milliseconds timeout, credentials who)
    : timeout_(timeout), who_(std::move(who)) {
  for (std::size_t at = 0; at <= list.size();) {
    const auto end = std::min(list.find(',', at), list.size());
    const auto node = list.substr(at, end - at);
    const auto colon = node.rfind(':');
    const auto port = colon == std::string::npos ? std::string{} : node.substr(colon + 1);
    if (colon == 0 || port.empty() || port.size() > 5 ||
        !std::ranges::all_of(port, [](char c) { return c >= '0' && c <= '9'; }))
      throw std::invalid_argument{"\"" + node + "\" is not a valid endpoint: it must be host:port"};
    const auto host = node.substr(0, colon);
    if (!who_.authorization.empty() && who_.ca.empty() && host != "localhost" && !is_loopback(host))
      throw std::invalid_argument{"refusing to send a password or token to " + node +
                                  " without TLS: specify the cluster's CA with -K (a file with cacert = …)"};
    nodes_.push_back(node);
    at = end + 1;
  }
  // Many who call this at once do not all ask the same node.
  current_ = std::random_device{}() % nodes_.size();
}

endpoints::~endpoints() = default;

std::chrono::milliseconds endpoints::for_one() const {
  return timeout_ / static_cast<int>(std::max<std::size_t>(2, nodes_.size()));
}

reply endpoints::ask(const request& what) {
  const auto until = clock::now() + timeout_;
  auto sent = what;
  if (sent.method != "GET")
    sent.fields.emplace("Idempotency-Key", random_key());
  std::map<std::string, std::string> why;
  std::optional<reply> refusal;
  auto may_be_done = false;  // by somebody who has not answered
  for (std::size_t tries = 0; clock::now() < until; ++tries, ++current_) {
    const auto& node = nodes_[current_ % nodes_.size()];
    if (tries > 0 && tries % nodes_.size() == 0)
      std::this_thread::sleep_for(std::chrono::milliseconds{100});
    const auto reused = open_ != nullptr;
    if (!reused) {
      // One that hangs leaves time for the others.
      open_ = std::make_unique<connection>(std::min(until, clock::now() + for_one()), who_);
      if (const auto failed = open_->connect(node)) {
        why[node] = failed.message();
        open_.reset();
        continue;
      }
    }
    // A node that is frozen still takes connections. Asked again, a write is not executed twice.
    open_->stream.expires_at(
        nodes_.size() == 1 || what.long_answer ? until : std::min(until, clock::now() + for_one()));
    http::response_parser<http::string_body> in;
    in.body_limit(answer_bytes_max);
    auto failed = open_->send(sent, node);
    if (!failed)
      failed = open_->talk([&](auto& from, auto done) { http::async_read(from, open_->buffer, in, done); });
    if (failed) {
      why[node] = failed.message();
      open_.reset();
      may_be_done = may_be_done || sent.method != "GET";
      // It may have closed a connection that was idle: the same node again.
      current_ -= reused ? 1 : 0;
      continue;
    }
    const auto& got = in.get();
    reply out{got.result_int(), got.body(), {}};
    for (const auto& f : got) {
      std::string name{f.name_string()};
      std::ranges::transform(name, name.begin(), [](unsigned char c) { return std::tolower(c); });
      out.fields[name] = std::string{f.value()};
    }
    if (!got.keep_alive())
      open_.reset();
    if (out.status != 503 && out.status != 429)
      return out;
    refusal = std::move(out);
    open_.reset();
  }
  if (refusal && !may_be_done)
    return *refusal;
  std::string message = "no node responded within " + std::to_string(timeout_.count()) + " ms";
  for (const auto& [node, reason] : why)
    message += "; " + node + ": " + reason;
  if (may_be_done)
    throw unanswered{message + "; the request may have been executed"};
  throw unreachable{message};
}

void endpoints::follow(const std::function<request()>& again,
                       const std::function<bool(const std::string&)>& line) {
  auto heard = clock::now();
  std::string why;
  for (;; ++current_) {
    if (clock::now() - heard > timeout_)
      throw unreachable{"no node responded within " + std::to_string(timeout_.count()) + " ms; " + why};
    const auto& node = nodes_[current_ % nodes_.size()];
    connection c{clock::now() + for_one(), who_};
    error_code failed = c.connect(node);
    if (!failed)
      failed = c.send(again(), node);
    http::response_parser<http::buffer_body> in;
    in.body_limit(std::numeric_limits<std::uint64_t>::max());
    if (!failed)
      failed = c.talk([&](auto& from, auto done) { http::async_read_header(from, c.buffer, in, done); });
    if (failed) {
      why = node + ": " + failed.message();
      std::this_thread::sleep_for(std::chrono::milliseconds{50});
      continue;
    }
    const auto fine = in.get().result_int() == 200;
    std::string rest;
    std::array<char, 16 * 1024> part{};
    while (!in.is_done()) {
      // A node says something every 15 seconds, if only that it is there.
      c.stream.expires_after(std::chrono::seconds{40});
      in.get().body().data = part.data();
      in.get().body().size = part.size();
      failed = c.talk([&](auto& from, auto done) { http::async_read_some(from, c.buffer, in, done); });
      if (failed == http::error::need_buffer)
        failed = {};
      rest.append(part.data(), part.size() - in.get().body().size);
      if (fine)
        heard = clock::now();
      if (failed)
        break;
      for (std::size_t end = 0; fine && (end = rest.find('\n')) != std::string::npos; rest.erase(0, end + 1))
        if (!line(rest.substr(0, end)))
          return;
    }
    if (fine)
      continue;
    if (in.get().result_int() != 503 && in.get().result_int() != 429)
      throw refused_stream{in.get().result_int(), rest};
    why = node + ": " + rest;
    std::this_thread::sleep_for(std::chrono::milliseconds{200});
  }
}

}  // namespace quorate::cli
