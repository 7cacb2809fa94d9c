// SPDX-License-Identifier: BSD-3-Clause
// A backup's key, and the authenticated encryption of its files.
#pragma once

#include "runtime/backup/target.hpp"

#include <optional>

struct evp_cipher_ctx_st;

namespace quorate::backups {

/// 256 random bits, from which all other keys are derived by HKDF-Expand (RFC 5869) with SHA-256.
class backup_key {
public:
  /// Returns nothing for an empty name. Throws std::invalid_argument.
  [[nodiscard]] static std::optional<backup_key> read(const std::string& file);
  [[nodiscard]] static backup_key generate();

  /// The content of a key file.
  [[nodiscard]] std::string text() const;
  /// Identifies the key without revealing it.
  [[nodiscard]] std::string id() const;
  [[nodiscard]] std::string derive(const std::string& purpose) const;

private:
  explicit backup_key(std::string secret) : secret_(std::move(secret)) {}

  std::string secret_;
};

/// Encrypts or decrypts a stream with AES-256-GCM, in chunks of 64 KiB that are each followed by their tag. The last chunk is
/// shorter, and may be empty. A nonce is the chunk's number (8 bytes, big-endian) and whether it is the last (4 bytes).
/// Invariant: the sink receives only authenticated plaintext.
class chunk_cipher {
public:
  enum class direction : std::uint8_t { decrypt, encrypt };

  /// \pre no other stream is ever encrypted with `file_key`
  chunk_cipher(direction way, const std::string& file_key, byte_sink sink);

  void add(std::string_view bytes);
  /// Returns false if the ciphertext was changed, reordered, cut or extended, or has another key.
  bool finish();

private:
  void process_chunk(bool is_last);

  bool encrypts_;
  byte_sink sink_;
  std::unique_ptr<evp_cipher_ctx_st, void (*)(evp_cipher_ctx_st*)> context_;
  std::string chunk_;
  std::uint64_t number_ = 0;
  bool is_authentic_ = true;
};

}  // namespace quorate::backups
