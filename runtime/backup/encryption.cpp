// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/backup/encryption.hpp"

#include "actors/bytes.hpp"
#include "runtime/backup/digests.hpp"
#include "runtime/base/http_client/settings.hpp"
#include "runtime/encoding/hex.hpp"

#include <openssl/evp.h>

namespace quorate::backups {

namespace {

constexpr std::size_t secret_bytes = 32;
constexpr std::size_t chunk_bytes = std::size_t{64} << 10;
constexpr std::size_t tag_bytes = 16;

}  // namespace

std::optional<backup_key> backup_key::read(const std::string& file) {
  if (file.empty())
    return std::nullopt;
  std::string digits;
  for (const auto& line : http_client::read_settings_lines(file))
    digits += line.substr(0, line.find('#'));
  std::erase_if(digits, [](char c) { return c == ' ' || c == '\t' || c == '"' || c == '\''; });
  auto secret = encoding::from_hex(digits);
  if (!secret || secret->size() != secret_bytes)
    throw std::invalid_argument{file +
                                " is not a backup key: it must hold 64 hexadecimal digits, as quorate backup "
                                "key writes them"};
  return backup_key{std::move(*secret)};
}

backup_key backup_key::generate() {
  return backup_key{random_bytes(secret_bytes)};
}

std::string backup_key::text() const {
  return encoding::to_hex(secret_) + "\n";
}

std::string backup_key::id() const {
  return encoding::to_hex(derive("id").substr(0, 8));
}

std::string backup_key::derive(const std::string& purpose) const {
  return hmac_sha256(secret_, "quorate backup " + purpose + '\x01');
}

chunk_cipher::chunk_cipher(direction way, const std::string& file_key, byte_sink sink)
    : encrypts_(way == direction::encrypt), sink_(std::move(sink)),
      context_(EVP_CIPHER_CTX_new(), EVP_CIPHER_CTX_free) {
  require_openssl(context_ ? 1 : 0);
  require_openssl(EVP_CipherInit_ex(context_.get(), EVP_aes_256_gcm(), nullptr, bytes_in(file_key), nullptr,
                                    encrypts_ ? 1 : 0));
}

void chunk_cipher::add(std::string_view bytes) {
  const auto full = chunk_bytes + (encrypts_ ? 0 : tag_bytes);
  while (!bytes.empty() && is_authentic_) {
    const auto piece = bytes.substr(0, full - chunk_.size());
    chunk_ += piece;
    bytes.remove_prefix(piece.size());
    if (chunk_.size() == full)
      process_chunk(false);
  }
}

bool chunk_cipher::finish() {
  if (!is_authentic_ || (!encrypts_ && chunk_.size() < tag_bytes))
    return false;
  process_chunk(true);
  return is_authentic_;
}

void chunk_cipher::process_chunk(bool is_last) {
  std::string nonce;
  put_big(nonce, number_++);
  put_big(nonce, std::uint32_t{is_last ? 1U : 0U});
  if (encrypts_)
    chunk_.append(tag_bytes, '\0');
  const auto size = chunk_.size() - tag_bytes;
  auto* context = context_.get();
  auto* data = writable_bytes_in(chunk_);
  auto* tag = data + size;
  auto written = 0;
  require_openssl(EVP_CipherInit_ex(context, nullptr, nullptr, nullptr, bytes_in(nonce), -1));
  require_openssl(EVP_CipherUpdate(context, data, &written, data, static_cast<int>(size)));
  if (encrypts_) {
    require_openssl(EVP_CipherFinal_ex(context, tag, &written));
    require_openssl(EVP_CIPHER_CTX_ctrl(context, EVP_CTRL_AEAD_GET_TAG, tag_bytes, tag));
  } else {
    require_openssl(EVP_CIPHER_CTX_ctrl(context, EVP_CTRL_AEAD_SET_TAG, tag_bytes, tag));
    is_authentic_ = EVP_CipherFinal_ex(context, tag, &written) == 1;
    chunk_.resize(size);
  }
  if (is_authentic_)
    sink_(chunk_);
  chunk_.clear();
}

}  // namespace quorate::backups
