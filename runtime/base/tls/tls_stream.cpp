// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/base/tls/tls_stream.hpp"

#include "actors/access.hpp"
#include "runtime/base/sockets/refusals.hpp"
#include "runtime/base/tls/certificate_serial.hpp"
#include "runtime/base/tls/etcd_certificates.hpp"

#include <openssl/bio.h>
#include <openssl/crypto.h>
#include <openssl/err.h>
#include <openssl/ssl.h>

#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <climits>
#include <tuple>
#include <utility>

namespace quorate {

namespace {

/// Written before hands are shaken: a first request, or a node's introduction.
constexpr std::size_t waiting_max = 64 * 1024;

/// Each costs more to read than to send, and one that is needed comes after gigabytes.
constexpr std::size_t key_updates_max = 1'000;

/// To who has forgotten the s in https.
void say_in_the_clear(int socket) {
  constexpr std::string_view body =
      R"({"status":"error","error":"tls_required","message":"This port speaks HTTPS only."})";
  const auto answer =
      "HTTP/1.1 400 Bad Request\r\nContent-Type: application/json\r\nConnection: close\r\nContent-Length: " +
      std::to_string(body.size()) + "\r\n\r\n" + std::string{body};
  // Closing with unread input would reset the connection, and might discard the response.
  std::array<char, std::size_t{16} * 1024> request{};
  static_cast<void>(::recv(socket, request.data(), request.size(), MSG_DONTWAIT));
  static_cast<void>(::send(socket, answer.data(), answer.size(), MSG_DONTWAIT | MSG_NOSIGNAL));
}

int descriptor_of(BIO* bio) {
  return *static_cast<const int*>(BIO_get_data(bio));
}

/// Both return what recv and send do, and say whether it is worth another try.
int finish_transfer(BIO* bio, ssize_t moved, int again) {
  BIO_clear_retry_flags(bio);
  if (moved < 0 && (errno == EAGAIN || errno == EINTR))
    BIO_set_flags(bio, again | BIO_FLAGS_SHOULD_RETRY);
  return static_cast<int>(moved);
}
int write_socket(BIO* bio, const char* from, int size) {
  // OpenSSL's own would have the system send a signal.
  return finish_transfer(
      bio, ::send(descriptor_of(bio), from, static_cast<std::size_t>(size), MSG_DONTWAIT | MSG_NOSIGNAL),
      BIO_FLAGS_WRITE);
}
int read_socket(BIO* bio, char* to, int size) {
  return finish_transfer(bio, ::recv(descriptor_of(bio), to, static_cast<std::size_t>(size), MSG_DONTWAIT),
                         BIO_FLAGS_READ);
}
long control(BIO*, int what, long, void*) {
  return what == BIO_CTRL_FLUSH ? 1 : 0;
}

BIO* over_socket(int* descriptor) {
  static BIO_METHOD* const method = [] {
    auto* m = BIO_meth_new(BIO_get_new_index() | BIO_TYPE_SOURCE_SINK, "socket");
    BIO_meth_set_write(m, write_socket);
    BIO_meth_set_read(m, read_socket);
    BIO_meth_set_ctrl(m, control);
    return m;
  }();
  auto* bio = BIO_new(method);
  BIO_set_data(bio, descriptor);
  BIO_set_init(bio, 1);
  return bio;
}

}  // namespace

tls_stream::tls_stream(std::shared_ptr<tls_context> context, int descriptor, stream_side side,
                       tls_context::told refused, bool anybody, tls_context::token_judge judge)
    : context_(std::move(context)), descriptor_(descriptor), source_(descriptor), side_(side),
      refused_(std::move(refused)), judge_(std::move(judge)) {
  std::tie(material_, version_) = context_->now();
  ssl_ = SSL_new(material_->context());
  auto* bio = over_socket(&source_);
  SSL_set_bio(ssl_, bio, bio);
  SSL_set_verify(ssl_, SSL_VERIFY_PEER | (anybody || judge_ ? 0 : SSL_VERIFY_FAIL_IF_NO_PEER_CERT), nullptr);
  if (const auto* etcd = material_->etcd())
    etcd->prepare(ssl_, side);
  // CAF reads on for as long as the stream holds more. So that this has an end, it never holds more than the rest of one record.
  if (!anybody)
    SSL_set_read_ahead(ssl_, 0);
  SSL_set_msg_callback(ssl_, look_at);
  SSL_set_msg_callback_arg(ssl_, this);
  if (side == stream_side::accepted) {
    if (judge_)
      demand_certificate_if_required();
    check_peer_ = [this](X509* certificate, STACK_OF(X509) * between) {
      return identify(certificate, between);
    };
    check_peer_with(ssl_, &check_peer_);
    SSL_set_accept_state(ssl_);
    return;
  }
  SSL_set_connect_state(ssl_);
  if (!material_->token().empty())
    waiting_ = material_->token() + "\n";
  // The other end waits for the first word.
  shake_hands();
}

tls_stream::~tls_stream() {
  SSL_free(ssl_);
}

void tls_stream::accept_etcd_clients() {
  accepts_common_name_ = true;
  allow_http2(ssl_);
  // etcd's Go library stops at TLS 1.2 up to 3.5.7.
  if (material_->etcd() == nullptr)
    SSL_set_min_proto_version(ssl_, TLS1_2_VERSION);
  demand_certificate_if_required();
}

void tls_stream::demand_certificate_if_required() {
  if (context_->certificates_required_since_.load() != std::chrono::steady_clock::time_point::max())
    SSL_set_verify(ssl_, SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT, nullptr);
}

bool tls_stream::is_overdue_for_certificate() const {
  const auto since = context_->certificates_required_since_.load();
  return since != std::chrono::steady_clock::time_point::max() && opened_ <= since &&
         SSL_get0_peer_certificate(ssl_) == nullptr &&
         std::chrono::steady_clock::now() - since >= tls_context::certificate_grace;
}

std::string tls_stream::refusal() {
  if (!rejection_.empty())
    return rejection_;
  if (const auto wrong = SSL_get_verify_result(ssl_); wrong != X509_V_OK)
    return std::string{"its certificate is not accepted: "} + X509_verify_cert_error_string(wrong);
  const auto code = ERR_peek_last_error();
  switch (code == 0 ? 0 : ERR_GET_REASON(code)) {
  case SSL_R_PEER_DID_NOT_RETURN_A_CERTIFICATE:
    return "the peer presented no certificate";
  case SSL_R_UNSUPPORTED_PROTOCOL:
  case SSL_R_VERSION_TOO_LOW:
  case SSL_R_WRONG_SSL_VERSION:
    if (material_->etcd() != nullptr)
      return "the peer speaks no TLS version that --tls-min-version and --tls-max-version allow";
    return accepts_common_name_ ? "the peer speaks neither TLS 1.2 nor 1.3"
                                : "the peer does not speak TLS 1.3";
  case SSL_R_WRONG_VERSION_NUMBER:
  case SSL_R_BAD_PROTOCOL_VERSION_NUMBER:
  case SSL_R_PACKET_LENGTH_TOO_LONG:
    return "the peer does not speak TLS";
  case 0:
  case SSL_R_UNEXPECTED_EOF_WHILE_READING:
    return {};  // it has just gone
  case SSL_R_TLSV1_ALERT_UNKNOWN_CA:
  case SSL_R_SSLV3_ALERT_BAD_CERTIFICATE:
  case SSL_R_SSLV3_ALERT_CERTIFICATE_EXPIRED:
  case SSL_R_SSLV3_ALERT_CERTIFICATE_UNKNOWN:
  case SSL_R_SSLV3_ALERT_CERTIFICATE_REVOKED:
  case SSL_R_SSLV3_ALERT_UNSUPPORTED_CERTIFICATE:
  case SSL_R_TLSV13_ALERT_CERTIFICATE_REQUIRED:
    return std::string{"the peer does not accept this node's certificate: "} + ERR_reason_error_string(code);
  case SSL_R_TLSV1_ALERT_PROTOCOL_VERSION:
    return "the peer does not speak TLS 1.3";
  default: {
    const auto* words = ERR_reason_error_string(code);
    return std::string{"TLS handshake failed: "} + (words == nullptr ? "unknown reason" : words);
  }
  }
}

bool tls_stream::check_first_byte() {
  char first = 0;
  const auto got = ::recv(descriptor_, &first, 1, MSG_PEEK | MSG_DONTWAIT);
  if (got < 0 && (errno == EAGAIN || errno == EINTR))
    return false;
  first_byte_seen_ = true;
  // OpenSSL recognizes only some HTTP methods. All begin with a capital letter, and no TLS record does.
  if (got != 1 || first < 'A' || first > 'Z')
    return true;
  say_in_the_clear(descriptor_);
  refuse("the peer does not speak TLS");
  return false;
}

bool tls_stream::identify(x509_st* certificate, stack_st_X509* between) {
  auto who = material_->etcd() != nullptr ? material_->etcd_identity_in(certificate, side_)
             : accepts_common_name_       ? material_->identity_or_common_name_in(certificate)
                                          : material_->identity_in(certificate);
  if (const auto* none = std::get_if<failure>(&who)) {
    rejection_ = none->message;
    return false;
  }
  auto& identity = std::get<std::string>(who);
  // Nobody else than a node is ever dialled.
  if (side_ == stream_side::dialled && !identity.starts_with(node_prefix))
    rejection_ = "its certificate is for " + identity + ", which is not a node";
  else if (const auto why = material_->fault_of(certificate, between, identity, false); !why.empty())
    rejection_ = "its certificate is not accepted: " + why;
  else
    principal_ = std::move(identity);
  certificate_ = facts_of_certificate(certificate);
  return rejection_.empty();
}

void tls_stream::shake_hands() {
  if (side_ == stream_side::accepted && !first_byte_seen_ && !check_first_byte())
    return;
  ERR_clear_error();
  const auto done = SSL_do_handshake(ssl_);
  const auto why = SSL_get_error(ssl_, done);
  if (done != 1 && (why == SSL_ERROR_WANT_READ || why == SSL_ERROR_WANT_WRITE))
    return;
  std::string wrong;
  if (done != 1) {
    wrong = refusal();
    principal_.clear();
    state_ = state::lost;
  } else if (auto* certificate = SSL_get0_peer_certificate(ssl_); certificate != nullptr) {
    // The accepting side has identified its peer during the handshake.
    if (material_->etcd() != nullptr && !material_->etcd()->verifies())
      SSL_set_verify_result(ssl_, X509_V_OK);
    else if (side_ == stream_side::dialled && !identify(certificate, SSL_get_peer_cert_chain(ssl_)))
      wrong = rejection_;
  } else if (judge_ && side_ == stream_side::accepted) {
    state_ = state::asking;
    return;
  }
  if (!wrong.empty())
    refuse(wrong);
  if (state_ == state::lost)
    return;
  state_ = state::ready;
  flush();
}

void tls_stream::hear_token() {
  while (state_ == state::asking) {
    char next = 0;
    ERR_clear_error();
    const auto got = result_of(SSL_read(ssl_, &next, 1));
    if (got.what == transfer::outcome::would_block)
      return;
    if (got.what != transfer::outcome::moved) {
      state_ = state::lost;
      return;
    }
    if (next == '\n' && !token_.empty()) {
      principal_ = judge_(token_);
      OPENSSL_cleanse(token_.data(), token_.size());
      state_ = state::ready;
      if (principal_.empty())
        refuse("its token is unknown, revoked or expired");
      else
        flush();
      return;
    }
    token_ += next;
    if (token_.size() > token_bytes_max || !token_.starts_with(token_begin.substr(0, token_.size())))
      refuse("the peer presented no certificate");
  }
}

void tls_stream::look_again() {
  if (is_overdue_for_certificate())
    return refuse("the peer presented no certificate, and one is now required");
  if (version_ == context_->version_.load(std::memory_order_relaxed))
    return;
  const auto [now, version] = context_->now();
  version_ = version;
  auto* certificate = SSL_get0_peer_certificate(ssl_);
  if (certificate == nullptr || principal_.empty())
    return;
  if (const auto why = now->fault_of(certificate, SSL_get_peer_cert_chain(ssl_), principal_, true);
      !why.empty())
    refuse("its certificate is no longer accepted: " + why);
}

void tls_stream::refuse(const std::string& why) {
  state_ = state::lost;
  const auto* etcd = material_->etcd();
  refused_(address_behind(descriptor_),
           etcd != nullptr ? why + etcd->log_phrase(side_, !rejection_.empty()) : why);
}

void tls_stream::flush() {
  while (!waiting_.empty()) {
    ERR_clear_error();
    const auto n = result_of(SSL_write(ssl_, waiting_.data(), static_cast<int>(waiting_.size())));
    if (n.what == transfer::outcome::closed)
      state_ = state::lost;
    if (n.what != transfer::outcome::moved)
      return;
    waiting_.erase(0, n.bytes);
  }
  if (std::exchange(finishing_, false))
    static_cast<void>(finish());
}

void tls_stream::look_at(int written, int, int type, const void* bytes, std::size_t size, ssl_st*,
                         void* stream) {
  auto& self = *static_cast<tls_stream*>(stream);
  if (written != 0 || type != SSL3_RT_HANDSHAKE || size == 0 ||
      *static_cast<const unsigned char*>(bytes) != SSL3_MT_KEY_UPDATE ||
      ++self.key_updates_ <= key_updates_max)
    return;
  // From here on nothing more of it is read.
  self.source_ = -1;
}

transfer tls_stream::result_of(int returned) {
  using enum transfer::outcome;
  if (returned > 0)
    return {moved, static_cast<std::size_t>(returned), SSL_has_pending(ssl_) != 0};
  switch (SSL_get_error(ssl_, returned)) {
  case SSL_ERROR_WANT_READ:
  case SSL_ERROR_WANT_WRITE:
    return {would_block};
  case SSL_ERROR_ZERO_RETURN:
    return {closed};
  default:
    state_ = state::lost;
    return {failed};
  }
}

transfer tls_stream::read(char* to, std::size_t size) {
  if (state_ == state::shaking)
    shake_hands();
  if (state_ == state::asking)
    hear_token();
  if (state_ == state::ready)
    look_again();
  if (state_ != state::ready)
    return {state_ == state::lost ? transfer::outcome::failed : transfer::outcome::would_block};
  flush();
  if (state_ == state::lost)
    return {transfer::outcome::failed};
  // OpenSSL would take this end for an error, and then write nothing more.
  if (char next = 0; allows_abrupt_end_ && SSL_has_pending(ssl_) == 0 &&
                     ::recv(source_, &next, 1, MSG_PEEK | MSG_DONTWAIT) == 0)
    return {transfer::outcome::closed};
  ERR_clear_error();
  const auto got = result_of(SSL_read(ssl_, to, static_cast<int>(std::min<std::size_t>(size, INT_MAX))));
  // With TLS 1.3 the one that dials has shaken hands before the other has looked at its certificate.
  if ((got.what == transfer::outcome::failed || got.what == transfer::outcome::closed) && !heard_) {
    if (!material_->token().empty())
      refuse(ERR_GET_REASON(ERR_peek_last_error()) == SSL_R_TLSV13_ALERT_CERTIFICATE_REQUIRED
                 ? "the server requires a client certificate and does not accept a token in its place"
                 : "the server does not accept this token");
    else if (const auto why = refusal(); !why.empty() && got.what == transfer::outcome::failed)
      refuse(why);
  }
  heard_ = heard_ || got.what == transfer::outcome::moved;
  return got;
}

transfer tls_stream::write(std::span<const iovec> pieces) {
  if (state_ == state::ready)
    look_again();
  if (state_ == state::lost)
    return {transfer::outcome::failed};
  if (state_ == state::ready)
    flush();
  if (state_ == state::lost)
    return {transfer::outcome::failed};
  std::size_t moved = 0;
  for (const auto& piece : pieces) {
    const auto* from = static_cast<const char*>(piece.iov_base);
    for (std::size_t done = 0; done < piece.iov_len;) {
      const auto left = piece.iov_len - done;
      if (state_ != state::ready) {
        const auto some = std::min(left, waiting_max - std::min(waiting_max, waiting_.size()));
        waiting_.append(from + done, some);
        moved += some;
        if (some < left)
          return {moved > 0 ? transfer::outcome::moved : transfer::outcome::would_block, moved};
        done += some;
        continue;
      }
      if (!waiting_.empty())
        return {moved > 0 ? transfer::outcome::moved : transfer::outcome::would_block, moved};
      ERR_clear_error();
      auto one =
          result_of(SSL_write(ssl_, from + done, static_cast<int>(std::min<std::size_t>(left, INT_MAX))));
      // The other end says that it is gone: only reads may end so.
      if (one.what == transfer::outcome::closed) {
        state_ = state::lost;
        one.what = transfer::outcome::failed;
      }
      if (one.what != transfer::outcome::moved)
        return moved > 0 && one.what == transfer::outcome::would_block
                   ? transfer{transfer::outcome::moved, moved}
                   : transfer{one.what, moved};
      done += one.bytes;
      moved += one.bytes;
    }
  }
  return {transfer::outcome::moved, moved};
}

bool tls_stream::finish() {
  // Else what was written before hands were shaken would never get there.
  if (state_ == state::shaking || state_ == state::asking || (state_ == state::ready && !waiting_.empty())) {
    finishing_ = true;
    return true;
  }
  if (state_ == state::ready)
    static_cast<void>(SSL_shutdown(ssl_));
  return state_ != state::lost && ::shutdown(descriptor_, SHUT_WR) == 0;
}

void tls_stream::abort() {
  ::shutdown(descriptor_, SHUT_RDWR);
}

}  // namespace quorate
