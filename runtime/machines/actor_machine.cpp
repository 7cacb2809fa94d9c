// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/machines/actor_machine.hpp"

#include "actors/command_headers.hpp"
#include "actors/ensure.hpp"
#include "runtime/framework/effects/effect_rows.hpp"
#include "runtime/framework/effects/singleton_leases.hpp"
#include "runtime/framework/host/actor_host.hpp"
#include "runtime/framework/host/program_schema.hpp"
#include "runtime/framework/replicated/actor_request.hpp"
#include "runtime/framework/replicated/trace_link.hpp"
#include "runtime/machines/append_log.hpp"
#include "runtime/machines/kv/key_value.hpp"
#include "runtime/machines/sequenced_services.hpp"

namespace quorate {

namespace {

/// Services of which one is an actor_host, whose program features this forwards.
class services_with_actors final : public sequenced_services, public program_features {
public:
  services_with_actors(list machines, const actor_host& host)
      : sequenced_services(std::move(machines)), host_(host) {}

  [[nodiscard]] const actor_host& host() const { return host_; }

  [[nodiscard]] bool runs_actors() const override { return !host_.actors().empty(); }
  [[nodiscard]] bool needs_time(const command_view& command) const override {
    // Leases must not wait for the members' clocks, which those without actors do not report.
    return unwrapped(command).body.starts_with(static_cast<char>(actor_service)) &&
           (command.kind != command_kind::node ||
            !(is_lease_request(command.body) || is_schema_request(command.body.substr(1))));
  }

  [[nodiscard]] std::optional<std::string> without_trace(const command_view& command,
                                                         std::uint32_t level) const override {
    const auto link = command.kind == command_kind::machine ? trace_in(command.body) : std::string_view{};
    const auto kept = level >= envelope_options_level ? trace_link::basic_part(link) : std::string_view{};
    const auto parts = split_headers(command.body);
    if (kept == link && parts.fence.empty())
      return std::nullopt;
    const payload unfenced{std::string{parts.sequence}.append(parts.command)};
    return std::string{(kept == link ? unfenced : with_trace(unfenced, kept)).view()};
  }

  [[nodiscard]] feature_set features() const override { return host_.features(); }
  void enable(const feature_set& common, machine_state& state) const override {
    host_.enable(common, *state_of_service(state, actor_service));
  }
  [[nodiscard]] status check_enabled(const store_view& state) const override {
    return host_.check_enabled(*rows_of_host(state));
  }
  [[nodiscard]] status check_schema(const store_view& state, bool is_group_0) const override {
    return host_.check_schema(*rows_of_host(state), is_group_0);
  }
  [[nodiscard]] std::optional<payload> unrecorded_schema(const store_view& state) const override {
    return host_.unrecorded_schema(*rows_of_host(state));
  }
  [[nodiscard]] bool uses_features(const command_view& command) const override {
    return command.body.starts_with(static_cast<char>(actor_service)) ||
           command.body.starts_with(static_cast<char>(sequence_service));
  }

private:
  static std::shared_ptr<const store_view> rows_of_host(const store_view& state) {
    return view_of_service({std::shared_ptr<void>{}, &state}, actor_service);
  }

  const actor_host& host_;
};

}  // namespace

machine_factory actor_machine(std::vector<replicated_actor> actors) {
  return actor_machine(std::move(actors), {});
}

machine_factory actor_machine(std::vector<replicated_actor> actors, std::vector<service_row> custom) {
  auto meters = std::make_shared<actor_meters>(actors);
  return actor_machine(std::move(actors), std::move(custom), std::move(meters));
}

machine_factory actor_machine(std::vector<replicated_actor> actors, std::vector<service_row> custom,
                              std::shared_ptr<actor_meters> meters) {
  ENSURE(meters && meters->of.size() == actors.size(), "each actor needs a meter");
  const auto wrong = check_actors(actors);
  ENSURE(!wrong, wrong->message);
  const auto shared = std::make_shared<const std::vector<replicated_actor>>(std::move(actors));
  return [shared, schema = std::make_shared<const program_schema>(*shared), custom = std::move(custom),
          meters = std::move(meters)] {
    services::list machines;
    machines.emplace(append_log_service, std::make_unique<divisible_log>());
    machines.emplace(key_value_service, std::make_unique<key_value>());
    for (const auto& row : custom)
      machines.emplace(row.id, row.make());
    auto host = std::make_unique<actor_host>(shared, meters, schema);
    const auto& hosted = *host;
    machines[actor_service] = std::move(host);
    return std::make_unique<services_with_actors>(std::move(machines), hosted);
  };
}

std::span<const replicated_actor> actors_of(const state_machine& machine) {
  const auto* hosting = dynamic_cast<const services_with_actors*>(&machine);
  return hosting == nullptr ? std::span<const replicated_actor>{} : hosting->host().actors();
}

const program_schema* schema_of(const state_machine& machine) {
  const auto* hosting = dynamic_cast<const services_with_actors*>(&machine);
  return hosting == nullptr ? nullptr : &hosting->host().schema();
}

actor_meters* meters_of(const state_machine& machine) {
  const auto* hosting = dynamic_cast<const services_with_actors*>(&machine);
  return hosting == nullptr ? nullptr : &hosting->host().meters();
}

}  // namespace quorate
