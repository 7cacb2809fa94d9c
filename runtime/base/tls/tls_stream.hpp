// SPDX-License-Identifier: BSD-3-Clause
// One encrypted connection.
#pragma once

#include "runtime/base/tls/tls_material.hpp"

struct ssl_st;

namespace quorate {

/// TLS over a descriptor. Shakes hands by itself while it is read; what is written meanwhile waits here, so that whoever waits for the
/// descriptor is never told that it may write when it may not.
/// Invariant: `read` gives nothing before the other end is known, and nothing more once its certificate is revoked.
class tls_stream final : public byte_stream {
public:
  /// One that accepts waits for the other's first word.
  /// `anybody`: see tls_context::streams_for_anybody; `judge`: see tls_context::streams.
  tls_stream(std::shared_ptr<tls_context> context, int descriptor, stream_side side,
             tls_context::told refused, bool anybody = false, tls_context::token_judge judge = {});
  ~tls_stream() override;
  tls_stream(const tls_stream&) = delete;
  tls_stream& operator=(const tls_stream&) = delete;

  /// See tls_context::streams_for_etcd_clients. \pre nothing has been read
  void accept_etcd_clients();

  [[nodiscard]] transfer read(char* to, std::size_t size) override;
  [[nodiscard]] transfer write(std::span<const iovec> pieces) override;
  [[nodiscard]] bool finish() override;
  void abort() override;
  void allow_abrupt_end() override { allows_abrupt_end_ = true; }
  [[nodiscard]] bool ready() const override { return state_ == state::ready; }
  [[nodiscard]] bool holds() override {
    if (state_ == state::ready)
      look_again();
    return state_ != state::lost;
  }
  [[nodiscard]] std::string_view principal() const override {
    // During the handshake, the peer has shown its certificate before it proves that it has the key.
    return state_ == state::shaking ? std::string_view{} : principal_;
  }
  [[nodiscard]] const certificate_facts& certificate() const override { return certificate_; }

private:
  enum class state : std::uint8_t {
    shaking,
    asking,  ///< hands are shaken, and a token must come
    ready,
    lost,
  };

  /// Returns whether the handshake may proceed. Answers plain HTTP with an error.
  [[nodiscard]] bool check_first_byte();
  void shake_hands();
  /// Sets `principal_`, or `rejection_` if the certificate is not accepted. Returns whether it is.
  bool identify(x509_st* certificate, stack_st_X509* between);
  void hear_token();
  /// Whether the other end is still who it was, with the certificates that count now.
  void look_again();
  /// See tls_context::require_client_certificates.
  void demand_certificate_if_required();
  [[nodiscard]] bool is_overdue_for_certificate() const;
  /// Why the other end is not let in, or does not let us in; empty where it has just gone.
  [[nodiscard]] std::string refusal();
  void refuse(const std::string& why);
  void flush();
  /// Whatever can never succeed again is a failure: who is told to wait would do so for ever.
  [[nodiscard]] transfer result_of(int returned);
  static void look_at(int written, int version, int type, const void* bytes, std::size_t size, ssl_st* ssl,
                      void* stream);

  std::shared_ptr<tls_context> context_;
  std::shared_ptr<const tls_material> material_;  ///< it has shaken hands with
  std::uint64_t version_ = 0;                     ///< by which the other end was last looked at
  int descriptor_;
  int source_;  ///< the same, or -1: nothing more is read or written
  bool allows_abrupt_end_ = false;
  stream_side side_;
  tls_context::told refused_;
  tls_context::token_judge judge_;
  ssl_st* ssl_;
  state state_ = state::shaking;
  std::string waiting_;     ///< written before hands were shaken
  bool finishing_ = false;  ///< behind that
  bool heard_ = false;      ///< the other end has said something, so it has let us in
  bool first_byte_seen_ = false;
  bool accepts_common_name_ = false;
  std::size_t key_updates_ = 0;
  std::string principal_;
  certificate_facts certificate_;
  std::string rejection_;
  peer_check check_peer_;
  std::string token_;  ///< as far as it has come
  const std::chrono::steady_clock::time_point opened_ = std::chrono::steady_clock::now();
};

}  // namespace quorate
