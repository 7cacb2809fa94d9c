// SPDX-License-Identifier: BSD-3-Clause
// Finds the keyspace and the shard that a request names.
#pragma once

#include "runtime/ports/gateway/edge_backend.hpp"
#include "runtime/ports/http/http_page.hpp"

#include <nlohmann/json_fwd.hpp>

namespace quorate::pages {

struct found_keyspace {
  shared_view view;
  const keyspace_entry* entry = nullptr;  ///< points into `view`; not null
};

/// The response of a node that is not in the cluster. `view` may be null.
[[nodiscard]] http_answer moved_answer(const shard_view* view);

/// Returns `asked.keyspace` as this node knows it. If the node does not know it, or it is being dropped, another node may have
/// just created it: the result is then `look_up_keyspaces` at first, and an error only afterwards.
[[nodiscard]] std::variant<found_keyspace, page_result> find_keyspace(const page_request& asked,
                                                                      const edge_backend& node);

/// Stores the parameter "shard" in `shard` if it is present. Returns the response if it names no shard of the keyspace, or if
/// the parameter "shards" is wrong or must not be left out.
[[nodiscard]] std::optional<http_answer> read_shard(const page_request& asked, const keyspace_entry& keyspace,
                                                    std::optional<std::uint32_t>& shard);

/// Returns "shard=N with N from 0 to 11" for a remedy, with the count if the keyspace requires it.
[[nodiscard]] std::string shard_parameters_text(const shards::Keyspace& keyspace);

/// Adds what backups and restores need to the description of a keyspace: its identity, and each listed shard's group.
void add_identities(const keyspace_entry& keyspace, nlohmann::ordered_json& description);

}  // namespace quorate::pages
