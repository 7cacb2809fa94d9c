// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/base/secrets/passwords.hpp"

#include "runtime/base/secrets/bcrypt.hpp"

#include <sodium.h>

#include <charconv>

namespace quorate {

namespace {

constexpr unsigned long long passes = 2;
constexpr std::size_t memory_bytes = 19u << 20;
constexpr std::size_t secret_bytes = 32;
constexpr std::string_view prefix = "qt_";
constexpr int base64_kind = sodium_base64_VARIANT_URLSAFE_NO_PADDING;

const unsigned char* bytes_of(std::string_view text) {
  return reinterpret_cast<const unsigned char*>(text.data());
}

/// It draws its first randomness, which everything here needs.
void begin() {
  static const auto ready = sodium_init();
  static_cast<void>(ready);
}

std::string hash_of(std::string_view secret) {
  std::string out(crypto_hash_sha256_BYTES, '\0');
  crypto_hash_sha256(reinterpret_cast<unsigned char*>(out.data()), bytes_of(secret), secret.size());
  return out;
}

std::string base64_of(std::string_view bytes, int variant) {
  std::string text(sodium_base64_encoded_len(bytes.size(), variant), '\0');
  sodium_bin2base64(text.data(), text.size(), bytes_of(bytes), bytes.size(), variant);
  text.pop_back();  // its zero byte
  return text;
}

}  // namespace

std::string hash_password(const secret_text& password) {
  begin();
  std::array<char, crypto_pwhash_STRBYTES> out{};
  const auto text = password.reveal();
  if (crypto_pwhash_str_alg(out.data(), text.data(), text.size(), passes, memory_bytes,
                            crypto_pwhash_ALG_ARGON2ID13) != 0)
    return {};
  return out.data();
}

std::string hash_password(const secret_text& password, std::string_view salt_seed) {
  begin();
  const auto salt = hash_of(salt_seed).substr(0, crypto_pwhash_SALTBYTES);
  const auto text = password.reveal();
  std::string tag(secret_bytes, '\0');
  if (crypto_pwhash(reinterpret_cast<unsigned char*>(tag.data()), tag.size(), text.data(), text.size(),
                    bytes_of(salt), passes, memory_bytes, crypto_pwhash_ALG_ARGON2ID13) != 0)
    return {};
  // The format of crypto_pwhash_str, which takes no salt.
  constexpr int variant = sodium_base64_VARIANT_ORIGINAL_NO_PADDING;
  return "$argon2id$v=19$m=" + std::to_string(memory_bytes / 1'024) + ",t=" + std::to_string(passes) +
         ",p=1$" + base64_of(salt, variant) + "$" + base64_of(tag, variant);
}

bool password_matches(const std::string& hash, const secret_text& password) {
  begin();
  static const auto nobodys = hash_password(secret_text{"nobody has this password"});
  if (is_bcrypt_hash(hash))
    return bcrypt_matches(hash, password);
  const auto text = password.reveal();
  const auto& compared = hash.empty() ? nobodys : hash;
  const auto same = crypto_pwhash_str_verify(compared.c_str(), text.data(), text.size()) == 0;
  return same && !hash.empty();
}

access_token make_token() {
  begin();
  std::array<char, secret_bytes> secret{};
  randombytes_buf(secret.data(), secret.size());
  const auto text = base64_of({secret.data(), secret.size()}, base64_kind);
  access_token out;
  randombytes_buf(&out.number, sizeof out.number);
  out.number = (out.number >> 11) | 1;
  out.text = secret_text{std::string{prefix} + std::to_string(out.number) + "_" + text};
  out.hash = hash_of(out.text.reveal());
  return out;
}

std::optional<access_token> read_token(std::string_view text) {
  if (!text.starts_with(prefix) || text.size() > 128)
    return std::nullopt;
  access_token out;
  const auto* const end = text.data() + text.size();
  const auto [stopped, failed] = std::from_chars(text.data() + prefix.size(), end, out.number);
  if (failed != std::errc{} || stopped == end || *stopped != '_' || out.number == 0)
    return std::nullopt;
  out.text = secret_text{std::string{text}};
  out.hash = hash_of(text);
  return out;
}

std::optional<secret_text> decode_secret(std::string_view base64) {
  begin();
  std::string out(base64.size(), '\0');
  std::size_t size = 0;
  if (sodium_base642bin(reinterpret_cast<unsigned char*>(out.data()), out.size(), base64.data(),
                        base64.size(), nullptr, &size, nullptr, sodium_base64_VARIANT_ORIGINAL) != 0)
    return std::nullopt;
  out.resize(size);
  return secret_text{std::move(out)};
}

bool equal_secrets(std::string_view a, std::string_view b) {
  return a.size() == b.size() && sodium_memcmp(a.data(), b.data(), a.size()) == 0;
}

secret_hasher::secret_hasher() {
  begin();
  randombytes_buf(key_.data(), key_.size());
}

std::string secret_hasher::operator()(std::string_view secret) const {
  std::string out(crypto_generichash_BYTES, '\0');
  crypto_generichash(reinterpret_cast<unsigned char*>(out.data()), out.size(), bytes_of(secret),
                     secret.size(), key_.data(), key_.size());
  return out;
}

}  // namespace quorate
