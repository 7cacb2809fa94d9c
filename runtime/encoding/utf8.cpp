// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/encoding/utf8.hpp"

#include <boost/locale/utf.hpp>

namespace quorate::encoding {

utf8_character first_character(std::string_view text) {
  namespace utf = boost::locale::utf;
  auto next = text.begin();
  const auto code = utf::utf_traits<char>::decode(next, text.end());
  if (code == utf::illegal || code == utf::incomplete)
    return {};
  return {code, static_cast<std::size_t>(next - text.begin())};
}

std::size_t well_formed_bytes(std::string_view text) {
  std::size_t size = 0;
  while (size < text.size()) {
    const auto bytes = first_character(text.substr(size)).bytes;
    if (bytes == 0)
      break;
    size += bytes;
  }
  return size;
}

}  // namespace quorate::encoding
