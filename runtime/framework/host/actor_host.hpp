// SPDX-License-Identifier: BSD-3-Clause
// The service that runs a program's replicated actors.
#pragma once

#include "actors/admission_hooks.hpp"
#include "actors/machine_extensions.hpp"
#include "actors/partial_access.hpp"
#include "actors/program_features.hpp"
#include "actors/shard_aware.hpp"
#include "runtime/framework/host/actor_meter.hpp"
#include "runtime/framework/replicated/actor_definition.hpp"
#include "runtime/framework/replicated/actor_request.hpp"

#include <algorithm>
#include <memory>
#include <span>
#include <vector>

namespace quorate {

class program_schema;

/// Dispatches requests by actor and message name.
///
/// Programs may differ in their actors, so each actor and each command type is a program feature: "ACTOR"
/// with the version of the class, and "ACTOR/MESSAGE" with version 2 if the message has a key and 1
/// otherwise. "ACTOR//MESSAGE" is an internal message or a query that actors may ask, and "ACTOR@KEYSPACE" binds the actor to a keyspace.
/// "ACTOR@METHOD:NAME" is a rule of quorate/split.hpp.
/// Invariant: permissions and the rejection of a command that is not enabled depend only on the command and
/// the state, never on this program's actors.
class actor_host final : public state_machine,
                         public program_features,
                         public machine_extensions,
                         public shard_aware,
                         public admission_hooks,
                         public partial_access {
public:
  using actor_list = std::shared_ptr<const std::vector<replicated_actor>>;

  explicit actor_host(actor_list actors);
  /// The hosts of one node share their meters and their schema. \pre those are of `actors`
  actor_host(actor_list actors, std::shared_ptr<actor_meters> meters,
             std::shared_ptr<const program_schema> schema)
      : actors_(std::move(actors)), meters_(std::move(meters)), schema_(std::move(schema)) {}

  [[nodiscard]] const program_schema& schema() const { return *schema_; }
  [[nodiscard]] std::span<const replicated_actor> actors() const { return *actors_; }
  [[nodiscard]] actor_meters& meters() const { return *meters_; }
  /// Whether the cluster executes this command type. `rows` is the state of this service.
  [[nodiscard]] static bool is_enabled(const store_view& rows, std::string_view actor,
                                       std::string_view message);
  /// Returns the value of state::version, or nothing if the actor is not enabled.
  [[nodiscard]] static std::optional<std::uint32_t> enabled_version(const store_view& rows,
                                                                    std::string_view actor);

  [[nodiscard]] std::string_view name() const override { return "actors"; }
  void apply(log_index index, std::span<const command_view> commands, machine_state& state,
             std::vector<machine_answer>& answers) override;
  [[nodiscard]] machine_answer query(std::string_view request, const store_view& view) const override;
  [[nodiscard]] bool frees_space(const command_view& command) const override;
  [[nodiscard]] status check_on_arrival(const command_view& command) const override;
  [[nodiscard]] std::vector<access_need> needs(const command_view& command) const override;
  [[nodiscard]] std::vector<access_need> needs_to_ask(std::string_view request) const override;

  [[nodiscard]] std::optional<std::vector<access_need>> revised_needs(const command_view& command,
                                                                      std::uint32_t level) const override;

  /// The rights of consumers, repairs and workflows are here and not in `needs`, whose result must stay that of earlier releases.
  [[nodiscard]] std::vector<access_need> needs_in_state(const command_view& command,
                                                        const store_view& state) const override;
  [[nodiscard]] std::optional<std::vector<access_need>>
  revised_needs_in_state(const command_view& command, const store_view& state,
                         std::uint32_t level) const override;
  [[nodiscard]] std::optional<std::vector<access_need>>
  alternative_needs_to_ask(std::string_view request, const principal_view&, const store_view&) const override;

  [[nodiscard]] std::vector<event_rows> events() const override;
  [[nodiscard]] event_redactor redactor_of(service_id service) const override;
  void skip_past(machine_state& state, std::uint64_t floor) const override;
  void set_shard(std::string_view keyspace, std::uint32_t shard) override;
  void run_in_shard(std::uint32_t shards) override { shards_ = shards; }
  /// Uses the rules of this program, also those that `state` has not enabled.
  [[nodiscard]] status check_split(const store_view& state) const override;
  [[nodiscard]] status check_clients_for_split(const store_view& state) const override;
  /// Uses only the enabled rules, and so does `inherit` afterwards, because the members' programs may differ.
  [[nodiscard]] status prepare_split(machine_state& state) const override;
  void cancel_split(machine_state& state) const override;
  void inherit(machine_state& state, std::uint32_t earlier_shards) const override;
  [[nodiscard]] bool needs_pruning(const store_view& state) const override;
  void prune(machine_state& state) const override;

  [[nodiscard]] bool is_built_in() const override { return actors_->empty(); }
  /// Also without actors, since other members may have some.
  [[nodiscard]] bool calls_user_code(const command_view& command) const override;
  [[nodiscard]] std::optional<std::string> user_query_type(std::string_view request) const override;

  [[nodiscard]] feature_set features() const override;
  void enable(const feature_set& common, machine_state& state) const override;
  [[nodiscard]] status check_enabled(const store_view& state) const override;
  [[nodiscard]] status check_schema(const store_view& state, bool is_group_0) const override;
  [[nodiscard]] std::optional<payload> unrecorded_schema(const store_view& state) const override;
  [[nodiscard]] bool uses_features(const command_view&) const override { return true; }

private:
  [[nodiscard]] machine_answer last_event(std::string_view of_actor, const store_view& view) const;
  /// Returns null if this program has no such handler.
  [[nodiscard]] const message_handler* find_handler(const actor_envelope& envelope) const;

  actor_list actors_;
  bool checks_arrivals_ =
      std::ranges::any_of(*actors_, [](const auto& actor) { return actor.scheduled.has_value(); });
  std::shared_ptr<actor_meters> meters_;
  std::shared_ptr<const program_schema> schema_;
  std::string keyspace_;
  std::uint32_t shard_ = 0;
  std::uint32_t shards_ = 1;
  duration client_time_{};  ///< see actor_batch
};

}  // namespace quorate
