// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/framework/effects/group_secret.hpp"

#include <sodium.h>

#include <bit>

namespace quorate {

namespace {

static_assert(std::endian::native == std::endian::little, "all replicas must draw the same numbers");
static_assert(sizeof(prng::key) == crypto_stream_chacha20_KEYBYTES &&
              sizeof(std::uint64_t) == crypto_stream_chacha20_NONCEBYTES);

std::uint64_t draw_from_chacha(const prng::key& key, std::uint64_t position) {
  std::uint64_t number = 0;
  crypto_stream_chacha20(reinterpret_cast<unsigned char*>(&number), sizeof number,
                         reinterpret_cast<const unsigned char*>(&position),
                         reinterpret_cast<const unsigned char*>(key.data()));
  return number;
}

}  // namespace

void keep_group_secret(machine_state& rows, const std::string& secret) {
  effect_tables tables{rows};
  if (tables.head().has_secret() || secret.size() != group_secret_bytes)
    return;
  rows.put(std::string{effect_rows::secret}, secret);
  tables.head().set_has_secret(true);
  tables.save();
}

prng secret_generator(const store_view& rows, std::string_view purpose) {
  const auto secret = rows.get(effect_rows::secret);
  ENSURE(secret, "the group's secret is missing");
  prng::key key{};
  crypto_generichash(reinterpret_cast<unsigned char*>(key.data()), sizeof key,
                     reinterpret_cast<const unsigned char*>(purpose.data()), purpose.size(),
                     reinterpret_cast<const unsigned char*>(secret->data()), secret->size());
  return {key, &draw_from_chacha};
}

}  // namespace quorate
