// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/server/node_surveys.hpp"

#include "runtime/cli/doctor/cluster_figures.hpp"
#include "runtime/cli/doctor/examination.hpp"

#include <ranges>

namespace quorate {

namespace {

constexpr std::chrono::seconds findings_shared_for{2};
constexpr std::chrono::seconds figures_shared_for{1};

payload survey_body(const nlohmann::json& page) {
  return payload{page.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace)};
}

std::map<survey_topic, payload> collect_findings(const cli::common& settings) {
  const auto valid_until = std::chrono::system_clock::now() + cli::certificate_notice;
  const cli::diagnosis_limits limits{.lag_batches = UINT64_MAX,
                                     .certificates_valid_until =
                                         std::chrono::system_clock::to_time_t(valid_until),
                                     .is_run_by_node = true};
  return {{survey_topic::findings, survey_body(cli::examine_cluster(settings, {limits}).to_json())}};
}

std::map<survey_topic, payload> collect_figures(const cli::common& settings) {
  const auto reports = cli::survey_cluster(settings);
  return {{survey_topic::actors, survey_body(cli::joined_actor_status(reports))},
          {survey_topic::programs, survey_body(cli::joined_programs(reports))}};
}

/// Returns the nodes that have not executed the request.
std::vector<std::string> post_to_others(const cli::common& settings, const std::string& target) {
  const auto reports = cli::survey_cluster(settings);
  auto silent = cli::silent_nodes(reports);
  for (const auto& report :
       reports | std::views::drop(1) | std::views::filter(&cli::node_report::responded)) {
    try {
      cli::endpoints node{settings.connect(cli::endpoint_text(report.address))};
      cli::ask(node, {"POST", target});
    } catch (const std::runtime_error&) {
      silent.push_back(report.name());
    }
  }
  return silent;
}

}  // namespace

void node_surveys::stop() {
  is_stopped_ = true;
  if (members_)
    members_->cancel();
}

void node_surveys::survey(survey_topic topic, survey_client client, callback done) {
  const auto is_examination = topic == survey_topic::findings;
  auto& chosen = is_examination ? findings_ : figures_;
  const auto oldest = clock::now() - (is_examination ? findings_shared_for : figures_shared_for);
  auto work = [=, this, &results = chosen.by_audience, client = std::move(client)] {
    std::erase_if(results, [&](const auto& entry) { return entry.second.finished < oldest; });
    const auto audience = audience_of(client.who);
    if (!results.contains(audience)) {
      auto bodies = (is_examination ? collect_findings : collect_figures)(settings_for(client));
      results[audience] = {clock::now(), std::move(bodies)};
    }
    return results.at(audience).bodies.at(topic);
  };
  run(chosen.worker, std::move(work), std::move(done));
}

void node_surveys::relay(std::string target, survey_client client, callback done) {
  auto work = [this, target = std::move(target), client = std::move(client)] {
    return survey_body(
        {{"status", "success"}, {"silent_nodes", post_to_others(settings_for(client), target)}});
  };
  run(relays_, std::move(work), std::move(done));
}

void node_surveys::run(side_worker& worker, std::function<payload()> work, callback done) {
  auto job = [this, work = std::move(work), done = std::move(done)] {
    client_reply reply;
    try {
      reply.body = is_stopped_ ? payload{} : work();
      reply.code = errc::ok;
    } catch (const std::exception& e) {
      reply.body = payload{std::string{"The cluster cannot be surveyed: "} + e.what()};
      reply.code = errc::io_failed;
    }
    // A cancelled survey would report every node as unreachable.
    done(is_stopped_ ? client_reply{{}, errc::shutting_down, {}} : reply);
  };
  // The gateway limits its requests in flight.
  static_cast<void>(worker.add(std::move(job), SIZE_MAX));
}

cli::common node_surveys::settings_for(const survey_client& client) const {
  const auto rules = access_->rules();
  return members_->settings_for(client, rules && (!rules->judged() || rules->is_admin(client.who)));
}

std::string node_surveys::audience_of(const principal& who) const {
  const auto rules = access_->rules();
  if (!rules || !rules->judged())
    return {};
  auto audience = std::to_string(rules->version());
  const auto* user = rules->still(who) && who.name.starts_with(user_prefix)
                         ? rules->find_user(std::string_view{who.name}.substr(user_prefix.size()))
                         : nullptr;
  if (user == nullptr)
    return audience + " " + who.name;
  // No name contains a line break.
  for (const auto& role : user->roles())
    audience += "\n" + role;
  return audience;
}

}  // namespace quorate
