// SPDX-License-Identifier: BSD-3-Clause
// Converts users and roles between etcd's records and a replica's rows.
#pragma once

#include "actors/service.hpp"
#include "actors/store.hpp"
#include "runtime/etcd/files/bolt_reader.hpp"
#include "runtime/etcd/files/bolt_writer.hpp"
#include "runtime/etcd/files/records.pb.h"

namespace quorate::etcd_files {

[[nodiscard]] records::Auth read_auth(const bolt_reader& database);
void write_auth(const records::Auth& auth, bolt_writer& out);
[[nodiscard]] std::string digest_of(const records::Auth& auth);

/// The rows of an empty state with these users. Throws `bad_file` for a user or role beyond a limit.
[[nodiscard]] store_batch rows_of(const records::Auth& auth, service_id store, bool has_etcd_users = false);
/// What etcd can represent of the state's users. It never allows more than they do: disabled users are omitted, and so are
/// passwords that are not hashed with bcrypt.
[[nodiscard]] records::Auth auth_in(const store_view& state, service_id store);

}  // namespace quorate::etcd_files
