// SPDX-License-Identifier: BSD-3-Clause
// What the node and the program `blob` say to each other. A command's first line are its words, the rest its bytes:
//
//   hold UPLOAD            hashes, a line each: those that are there stay; answers with those that are missing
//   piece UPLOAD           bytes: kept under their hash, each once, whoever stores them
//   name UPLOAD BLOB       "type size tag,tag…", then "hash size" of each piece: all of them are there, or it is refused
//   end UPLOAD             it holds nothing any more: what no blob and no upload needs is forgotten
//   drop BLOB
#pragma once

#include <quorate/client.hpp>

#include <openssl/evp.h>

#include <string>
#include <string_view>

inline constexpr quorate::service_id blob_service = quorate::own_services_from;

/// SHA-256 in hexadecimal digits.
inline std::string hash_of(std::string_view bytes) {
  unsigned char sum[EVP_MAX_MD_SIZE];
  unsigned size = 0;
  EVP_Digest(bytes.data(), bytes.size(), sum, &size, EVP_sha256(), nullptr);
  return quorate::encoding::to_hex({reinterpret_cast<const char*>(sum), size});
}
