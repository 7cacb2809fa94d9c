// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/machines/kv/key_hash.hpp"

#include "actors/bytes.hpp"
#include "actors/crc32c.hpp"
#include "runtime/machines/kv/values.hpp"

namespace quorate::kvs {

msg::HashAnswer hash_keys(const msg::HashQuery& asked, const store_view& rows, const head& h) {
  msg::HashAnswer out;
  out.set_revision(static_cast<std::int64_t>(h.revision));
  out.set_moment(asked.revision() > 0 ? asked.revision() : out.revision());
  out.set_compacted(static_cast<std::int64_t>(h.compacted));
  auto hash = asked.hash();
  std::uint64_t bytes = 0;
  std::string metadata;
  std::string buffer;
  const auto add = [&](std::string_view key, std::string_view row) {
    if (asked.bytes_max() > 0 && bytes >= asked.bytes_max()) {
      out.set_next_key(std::string{key});
      return false;
    }
    const auto e = with_value(rows, stored_entry(row), buffer);
    metadata.clear();
    put_little(metadata, std::uint64_t{key.size()}, std::uint64_t{e.value.size()}, e.create, e.mod.main,
               e.version, e.lease);
    hash = crc32c(e.value, crc32c(key, crc32c(metadata, hash)));
    bytes += metadata.size() + key.size() + e.value.size();
    return true;
  };
  moment{rows, place_of(asked.revision())}.hide_foreign(h).scan_stored({asked.from_key(), {}}, add);
  out.set_hash(hash);
  return out;
}

}  // namespace quorate::kvs
