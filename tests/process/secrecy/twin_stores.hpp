// SPDX-License-Identifier: BSD-3-Clause
// Two stores that differ only in what the user alice may not read.
#pragma once

#include "tests/process/secrecy/field_coverage.hpp"
#include "tests/process/secrecy/raw_requests.hpp"

#include <functional>
#include <map>
#include <stdexcept>
#include <vector>

namespace quorate::testing::secrecy {

/// A violation of the property: alice has learned or changed something that is not hers.
struct influence : std::runtime_error {
  using std::runtime_error::runtime_error;
};

struct alice_grant {
  std::uint8_t service = 0;
  std::string_view prefix;
  bool read = false;
  bool write = false;
};
/// They hold outside keyspaces and in the keyspace "open", but not in "closed".
inline constexpr std::array<alice_grant, 8> alice_grants{{{1, "shop/", true, true},
                                                          {1, "pub/", true, false},
                                                          {1, "drop/", false, true},
                                                          {0, "shop/{a}", true, true},
                                                          {2, "bank/shop/", true, true},
                                                          {2, "payout/shop/", true, true},
                                                          {2, "payout/pub/", true, false},
                                                          {2, "payout/drop/", false, true}}};
inline constexpr std::uint32_t keyspace_shards = 2;

/// One of the two stores. It starts without access control.
class tested_store {
public:
  virtual ~tested_store() = default;
  /// Creates alice, the writer bob and any keyspaces, and enables access control.
  virtual void add_users() = 0;
  /// `user` is empty before `add_users`.
  [[nodiscard]] virtual raw_response send(const std::string& user, const raw_request& request) = 0;
};

struct twin_options {
  bool real_nodes = false;                 ///< with real time, keyspaces and a workflow
  std::optional<bank_messages> bank = {};  ///< unset: the machine has no actors
};

/// Writes other users' data to both stores, and compares what alice gets from them.
///
/// Invariant: the stores differ in the names, number and values of other users' keys, in their log entries,
/// accounts and runs, and in the existence, owners, TTLs and keys of their leases. They agree in what alice may learn:
/// - revisions and log indices: each write of another user takes one, in the same shard of both stores;
/// - the position of a readable change within its revision;
/// - whether an ID that she asks for is in use, and which leases without an owner hold a foreign key;
/// - the existence, version and revisions of the keys under drop/, which she may write but not read;
/// - the status of the runs under drop/, which is the response to her cancellation.
class twin_stores {
public:
  using sender = std::function<raw_response(std::size_t twin, const raw_request&)>;

  twin_stores(std::uint64_t seed, tested_store& first, tested_store& second, twin_options options);

  [[nodiscard]] random_fields& random() { return random_; }

  /// Lets other users write, calls `request` so many times, and throws `influence` if their data has changed.
  void run_round(int requests, const std::function<void()>& request);
  /// Returns the result of `respond`, or throws `influence` if it differs between the stores. Within a round it
  /// also checks the leases that the request names, since alice's next write could hide an attached key.
  std::string compare(const std::string& request,
                      const std::function<std::string(std::size_t twin)>& respond);
  /// Compares the responses to a random command or query, and returns whether it has succeeded.
  bool compare_raw_request(const sender& send, field_coverage& coverage);
  /// Has the administrator send a request that must succeed, and returns the response's body.
  std::string send_as_admin(std::size_t twin, const raw_request& request);
  /// One that bob has used, or will use, in one of the stores.
  [[nodiscard]] std::string idempotency_key();

private:
  std::string require(std::size_t twin, const std::string& user, const raw_request& request);
  void grant_lease(std::size_t twin, const std::string& user, std::int64_t id);
  void write_for_others(const std::string& keyspace);
  void start_runs_for_others(const std::string& keyspace);
  [[nodiscard]] raw_request secret_transaction(std::size_t twin, const std::string& keyspace);
  [[nodiscard]] std::string lease_text(std::size_t twin, std::int64_t id);
  [[nodiscard]] std::string others_data(std::size_t twin);
  [[nodiscard]] std::string others_data_in(std::size_t twin, const std::string& keyspace,
                                           std::uint32_t shard);

  std::array<tested_store*, 2> stores_;
  twin_options options_;
  std::vector<std::string> keyspaces_{""};
  random_fields random_;                 ///< for what is the same in both stores
  std::array<random_fields, 2> secret_;  ///< for what differs
  std::uint64_t bobs_writes_ = 0;
  std::map<std::int64_t, std::string>
      leases_before_;  ///< of others in the first store; empty outside a round
};

/// Calls `round` at least `rounds_min` times, and a limited number of times more while its result, the list of
/// what no request has reached yet, is not empty. Returns the last result.
[[nodiscard]] std::string repeat_until_covered(int rounds_min, const std::function<std::string()>& round);

/// The seeds that QUORATE_SEED, QUORATE_SEEDS and QUORATE_FIRST select, or else the tier's share of `full_count`.
[[nodiscard]] std::vector<std::uint64_t> chosen_seeds(std::uint64_t full_count);

}  // namespace quorate::testing::secrecy
