// SPDX-License-Identifier: BSD-3-Clause
#include "tests/harness/process/dialled_socket.hpp"

#include <openssl/err.h>
#include <openssl/ssl.h>

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <stdexcept>
#include <utility>

namespace quorate::testing {

namespace {

socket_address address_to_dial(const std::string& host, std::uint16_t port) {
  if (const auto address = socket_address::of(host, port))
    return *address;
  throw std::runtime_error{host + " is not an IP address"};
}

std::shared_ptr<SSL_CTX> dialling_context(const dialled_socket::credentials& tls) {
  if (tls.ca.empty())
    return nullptr;
  std::shared_ptr<SSL_CTX> context{SSL_CTX_new(TLS_client_method()), SSL_CTX_free};
  if (SSL_CTX_load_verify_locations(context.get(), tls.ca.c_str(), nullptr) != 1)
    throw std::runtime_error{tls.ca + " holds no certificate"};
  if (!tls.certificate.empty() &&
      (SSL_CTX_use_certificate_chain_file(context.get(), tls.certificate.c_str()) != 1 ||
       SSL_CTX_use_PrivateKey_file(context.get(), tls.key.c_str(), SSL_FILETYPE_PEM) != 1))
    throw std::runtime_error{tls.certificate + " and " + tls.key + " are not a certificate and its key"};
  SSL_CTX_set_verify(context.get(), SSL_VERIFY_PEER, nullptr);
  SSL_CTX_set_mode(context.get(), SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER);
  constexpr std::array<unsigned char, 3> protocols = {2, 'h', '2'};
  SSL_CTX_set_alpn_protos(context.get(), protocols.data(), protocols.size());
  return context;
}

bool socket_would_block() {
  return errno == EAGAIN || errno == EINTR;
}

}  // namespace

dialled_socket::dialled_socket(const std::string& host, std::uint16_t port, const credentials& tls)
    : address_(address_to_dial(host, port)), context_(dialling_context(tls)) {}

dialled_socket::~dialled_socket() {
  close();
}

bool dialled_socket::open() {
  if (context_) {
    ssl_ = SSL_new(context_.get());
    SSL_set_bio(ssl_, BIO_new(BIO_s_mem()), BIO_new(BIO_s_mem()));
    SSL_set_connect_state(ssl_);
  }
  socket_ = ::socket(address_.family(), SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
  if (socket_ < 0)
    return false;
  const int on = 1;
  ::setsockopt(socket_, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
  return ::connect(socket_, address_.get(), address_.size()) == 0 || errno == EINPROGRESS;
}

void dialled_socket::close() {
  SSL_free(std::exchange(ssl_, nullptr));
  if (socket_ >= 0)
    ::close(std::exchange(socket_, -1));
  unencrypted_.clear();
  output_.clear();
}

bool dialled_socket::flush() {
  if (ssl_ != nullptr) {
    // Memory takes all of a write, once the handshake is complete.
    ERR_clear_error();
    if (!unencrypted_.empty() &&
        SSL_write(ssl_, unencrypted_.data(), static_cast<int>(unencrypted_.size())) > 0)
      unencrypted_.clear();
    char* encrypted = nullptr;
    if (const auto size = BIO_get_mem_data(SSL_get_wbio(ssl_), &encrypted); size > 0) {
      output_.append(encrypted, static_cast<std::size_t>(size));
      static_cast<void>(BIO_reset(SSL_get_wbio(ssl_)));
    }
  }
  if (output_.empty())
    return true;
  const auto sent = ::send(socket_, output_.data(), output_.size(), MSG_NOSIGNAL);
  if (sent < 0)
    return socket_would_block();
  output_.erase(0, static_cast<std::size_t>(sent));
  return true;
}

bool dialled_socket::read(std::string& bytes) {
  bytes.clear();
  std::array<char, 64 * 1024> buffer;
  const auto got = ::recv(socket_, buffer.data(), buffer.size(), 0);
  if (got <= 0)
    return got < 0 && socket_would_block();
  if (ssl_ == nullptr) {
    bytes.assign(buffer.data(), static_cast<std::size_t>(got));
    return true;
  }
  BIO_write(SSL_get_rbio(ssl_), buffer.data(), static_cast<int>(got));
  for (;;) {
    ERR_clear_error();
    const auto size = SSL_read(ssl_, buffer.data(), static_cast<int>(buffer.size()));
    if (size <= 0)
      return SSL_get_error(ssl_, size) == SSL_ERROR_WANT_READ;
    bytes.append(buffer.data(), static_cast<std::size_t>(size));
  }
}

}  // namespace quorate::testing
