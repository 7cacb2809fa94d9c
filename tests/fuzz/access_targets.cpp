// SPDX-License-Identifier: BSD-3-Clause
// Whatever says who somebody is, or what he may do.
#include "actors/memory/memory_store.hpp"
#include "runtime/access/rules.hpp"
#include "runtime/base/tls/tls_material.hpp"
#include "runtime/ports/http/http_access.hpp"
#include "tests/fuzz/target.hpp"

#include <openssl/x509.h>

namespace quorate::fuzz {

void users_bytes(std::string_view bytes) {
  memory_store store;
  access_rules rules{true};
  const auto admin = *rules.recognize("user/admin");
  std::uint64_t place = 1;
  // Each part is a change, as a command brings it.
  while (!bytes.empty()) {
    const auto size = std::min<std::size_t>(static_cast<unsigned char>(bytes.front()) + 1U, bytes.size());
    store_batch writes;
    const auto result = rules.change(admin, bytes.substr(1, size - 1), log_index{place}, place, writes);
    expect(result.code == errc::ok || (!result.body.empty() && writes.empty()),
           "a refusal is a sentence, and changes nothing");
    static_cast<void>(store.write(writes, log_index{place++}));
    bytes.remove_prefix(size);
  }
  const auto again = access_rules::load(store, true);
  expect(std::holds_alternative<access_rules>(again), "what was written can be read");
  const auto& loaded = std::get<access_rules>(again);
  expect(loaded.recognize("user/admin").has_value() == rules.recognize("user/admin").has_value(),
         "users are the same");
  static_cast<void>(rules.answer(admin, bytes, store));
}

void authorization_bytes(std::string_view bytes) {
  const access_rules rules{true};
  authenticator identities;
  request_fields fields;
  fields.authorization = bytes;
  const auto found = identities.authenticate(rules, credentials_of(fields, {}), "10.0.0.1", true,
                                             time_point{std::chrono::hours{1}});
  expect(found.who.name.empty(), "no bytes speak for anybody here");
  static_cast<void>(network_of(bytes));
}

void certificate_bytes(std::string_view bytes) {
  const auto* from = reinterpret_cast<const unsigned char*>(bytes.data());
  auto* read = d2i_X509(nullptr, &from, static_cast<long>(bytes.size()));
  if (read == nullptr)
    return;
  const auto who = identity_of(read, "demo");
  X509_free(read);
  if (const auto* name = std::get_if<std::string>(&who))
    expect(name->starts_with("node/") || name->starts_with("user/"), "it is a node or a user");
  else
    expect(!std::get<failure>(who).message.empty(), "a refusal is a sentence");
}

}  // namespace quorate::fuzz
