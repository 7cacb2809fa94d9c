// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/framework/effects/singleton_leases.hpp"

#include "runtime/framework/effects/effect_rows.hpp"
#include "runtime/state/store_keys.hpp"

#include <algorithm>

namespace quorate {

namespace {

std::uint64_t take_lease_tokens(machine_state& rows, std::uint64_t floor, std::uint64_t count) {
  const auto next = effect_rows::number_in(rows.get(effect_rows::next_token).value_or(""));
  const auto first = std::max(next, (floor / limits::lease_tokens + 1) * limits::lease_tokens);
  rows.put(std::string{effect_rows::next_token}, ordered_key(first + std::max(count, limits::lease_tokens)));
  return first;
}

/// Returns the row after the request, or nothing if the request does not apply to `row`.
std::optional<lease_wire::Lease> changed_lease(const lease_wire::Request& request,
                                               const lease_wire::Lease& wanted, lease_wire::Lease row,
                                               machine_state& rows) {
  const auto version = row.version();
  if (request.action() == lease_wire::Request::ACQUIRE) {
    if (version != wanted.version())
      return std::nullopt;
    const auto earlier_token = row.token();
    row = wanted;
    row.DiscardUnknownFields();
    row.set_token(take_lease_tokens(rows, request.token_floor(), wanted.tokens()));
    ENSURE(row.token() > earlier_token, "a lease's token is not above its predecessor's");
  } else if (row.node() == 0 || row.token() != wanted.token()) {
    return std::nullopt;
  } else if (request.action() == lease_wire::Request::WANT) {
    // With a new version, the lease of a dead holder would last longer.
    row.set_wanted_by(row.wanted_by() != 0 ? row.wanted_by() : wanted.wanted_by());
    return row;
  } else if (request.action() == lease_wire::Request::RELEASE) {
    row.clear_node();
    row.clear_boot();
  }
  row.set_version(version + 1);
  return row;
}

std::string fences_of(std::string_view singleton) {
  return std::string{effect_rows::fence}.append(singleton).append("/");
}

}  // namespace

payload encode_lease_request(const lease_wire::Request& request) {
  return to_service(actor_service, std::string{lease_request_tag} + request.SerializeAsString());
}

payload lease_query() {
  return to_service(actor_service, lease_request_tag);
}

bool is_lease_request(std::string_view body) {
  return body.starts_with(static_cast<char>(actor_service)) && body.substr(1).starts_with(lease_request_tag);
}

machine_answer execute_lease_request(std::string_view body, machine_state& rows) {
  lease_wire::Request request;
  if (!request.ParseFromString(std::string{body.substr(lease_request_tag.size())}))
    return {errc::invalid_command, "The request for a singleton's lease is malformed."};
  lease_wire::Leases changed;
  for (const auto& wanted : request.leases()) {
    auto key = std::string{effect_rows::lease} + wanted.name();
    const auto stored = rows.get(key);
    if (!stored && static_cast<std::size_t>(read_leases(rows).leases_size()) >= limits::singleton_leases_max)
      return {errc::precondition_failed,
              "This cluster has had 1,024 singletons, which is the limit; reuse an earlier name."};
    if (auto row = changed_lease(request, wanted, effect_rows::parse<lease_wire::Lease>(stored.value_or("")),
                                 rows)) {
      rows.put(std::move(key), row->SerializeAsString());
      *changed.add_leases() = std::move(*row);
    }
  }
  return {errc::ok, changed.SerializeAsString()};
}

lease_wire::Leases read_leases(const store_view& rows) {
  lease_wire::Leases all;
  rows.scan(effect_rows::lease, store_keys::end_of(effect_rows::lease),
            [&](std::string_view, std::string_view row) {
              *all.add_leases() = effect_rows::parse<lease_wire::Lease>(row);
              return true;
            });
  return all;
}

std::optional<std::uint64_t> raise_fence(machine_state& rows, std::string_view singleton,
                                         std::string_view actor, std::optional<std::string_view> key,
                                         std::uint64_t token, std::optional<std::string_view> instance_key) {
  auto row = fences_of(singleton);
  // No actor's name begins with this sign.
  if (instance_key)
    row.append("#").append(std::to_string(instance_key->size())).append(":").append(*instance_key);
  row.append(actor);
  if (key)
    row.append("/").append(*key);
  const auto fence = effect_rows::number_in(rows.get(row).value_or(""));
  if (token < fence)
    return fence;
  if (token > fence)
    rows.put(std::move(row), ordered_key(token));
  return std::nullopt;
}

bool reset_fences(machine_state& rows, std::string_view singleton) {
  const auto prefix = fences_of(singleton);
  auto found = false;
  rows.scan(prefix, store_keys::end_of(prefix), [&](std::string_view, std::string_view) {
    found = true;
    return false;
  });
  if (found)
    rows.erase_range(prefix, store_keys::end_of(prefix));
  return found;
}

}  // namespace quorate
