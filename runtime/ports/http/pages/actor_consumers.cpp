// SPDX-License-Identifier: BSD-3-Clause
// The routes with which a worker holds a consumer's lease and moves its cursor.
#include "actors/hash.hpp"
#include "runtime/framework/effects/event_table.hpp"
#include "runtime/observe/hexadecimal.hpp"
#include "runtime/ports/http/pages/json_body.hpp"
#include "runtime/ports/http/pages/pages.hpp"
#include "runtime/shards/shard_count.hpp"

#include <nlohmann/json.hpp>

namespace quorate::pages {

namespace {

http_answer grant_answer(const std::string& keyspace, const effect_wire::Request::Consume& request,
                         std::string_view body) {
  effect_wire::Grant grant;
  if (!grant.ParseFromString(std::string{body}))
    return unreadable_answer();
  if (grant.other_shards())
    return detailed_error_answer(errc::precondition_failed,
                                 other_shard_count(keyspace, request.shards(), grant.shards()));
  if (request.remove())
    return {.body = "{}"};
  if (grant.has_unknown_type())
    return unknown_event_type(grant.unknown_type());
  const auto holds = grant.epoch() != 0 && !request.release();
  // Below feature level 7 there is no owner.
  const auto is_mine = grant.owner() == 0 ? holds : grant.owner() == request.holder();
  nlohmann::ordered_json page{{"epoch", holds ? grant.epoch() : 0},
                              {"cursor", grant.cursor()},
                              {"lease_ms", holds ? consumer_lease_ms : grant.wait_ms()},
                              {"shards", grant.shards()},
                              {"time_ms", grant.time_ms()},
                              {"types", grant.types().empty() ? request.types() : grant.types()},
                              {"owner", hexadecimal(grant.owner())},
                              {"mine", is_mine},
                              {"hand_over", holds && !is_mine}};
  if (grant.keeps_jobs())
    page["jobs"] = nlohmann::ordered_json::array();
  for (const auto& job : grant.jobs())
    page["jobs"].push_back(
        {{"position", job.position()}, {"attempts", job.attempts()}, {"finished", job.finished()}});
  return {.body = page.dump()};
}

bool read_job_state(const nlohmann::json& from, effect_wire::JobState& job) {
  if (!from.is_object())
    return false;
  for (const auto& [name, value] : from.items()) {
    if (name == "position" && value.is_number_unsigned())
      job.set_position(value.get<std::uint64_t>());
    else if (name == "attempts" && value.is_number_unsigned() && value.get<std::uint64_t>() <= UINT32_MAX)
      job.set_attempts(value.get<std::uint32_t>());
    else if (name == "finished" && value.is_boolean())
      job.set_finished(value.get<bool>());
    else
      return false;
  }
  return job.position() != 0;
}

/// Reads the body of a request for a lease. Returns whether it is valid.
bool read_job_report(std::string_view body, effect_wire::Request::Consume& consume) {
  // Programs for earlier releases may send anything else.
  if (!body.contains(R"("jobs")") && !body.contains(R"("set_aside")"))
    return true;
  const auto report = parse_json_body(body);
  const auto jobs = report.find("jobs");
  if (jobs == report.end() || !jobs->is_array() || jobs->size() > consumer_jobs_max)
    return false;
  consume.set_reports_jobs(true);
  if (const auto reason = report.find("set_aside"); reason != report.end() && reason->is_string())
    consume.set_set_aside(reason->get<std::string>().substr(0, set_aside_reason_bytes_max));
  return report.size() == (consume.has_set_aside() ? 2U : 1U) &&
         std::all_of(jobs->begin(), jobs->end(),
                     [&](const auto& job) { return read_job_state(job, *consume.add_jobs()); });
}

page_result consumer_command(const page_request& asked, effect_wire::Request::Consume consume) {
  const auto* name = asked.query.find("consumer");
  if (name == nullptr || name->empty() || name->size() > consumer_name_bytes_max)
    return bad_parameter(R"(The parameter "consumer" must be a name of 1 to 255 bytes.)");
  consume.set_actor(std::string{asked.name});
  consume.set_name(*name);
  if (std::uint64_t shards = 0; !asked.query.read("shards", 1, UINT32_MAX, shards) && shards != 0)
    consume.set_shards(static_cast<std::uint32_t>(shards));
  own_request command{{}, std::bind_front(grant_answer, std::string{asked.keyspace}, consume)};
  effect_wire::Request request;
  *request.mutable_consume() = std::move(consume);
  command.request.kind = request_kind::write;
  command.request.body = encode_effects_request(request);
  return command;
}

}  // namespace

page_result change_consumer_lease(const page_request& asked, const edge_backend& node) {
  if (auto refusal = refuse_event_reader(asked, node))
    return std::move(*refusal);
  const auto* worker = asked.query.find("worker");
  const auto* list = asked.query.find("types");
  if (worker == nullptr || worker->empty() || list == nullptr)
    return bad_parameter(R"(The parameters "consumer", "worker" and "types" are required.)");
  std::set<std::string> types;
  std::set<std::string> unknown;
  const auto may_be_recorded = !refuse_below_level(node, consumer_jobs_level, "A retired event type");
  if (auto wrong = read_event_types(*list, types, may_be_recorded ? &unknown : nullptr))
    return std::move(*wrong);
  std::uint64_t epoch = 0;
  std::uint64_t done = 0;
  auto take_over = false;
  for (const auto& wrong :
       {asked.query.read("epoch", 0, INT64_MAX, epoch), asked.query.read("done", 0, INT64_MAX, done),
        asked.query.read_flag("take_over", take_over)})
    if (wrong)
      return bad_parameter(*wrong);
  if (done != 0 && asked.query.find("epoch") == nullptr)
    return bad_parameter(R"(The parameter "done" needs the "epoch" of the worker's lease.)");
  effect_wire::Request::Consume consume;
  if (const auto* start = asked.query.find("start"); start != nullptr && *start != "oldest") {
    std::uint64_t first = UINT64_MAX;
    if (*start != "newest" && asked.query.read("start", 0, INT64_MAX, first))
      return bad_parameter(R"(The parameter "start" must be "oldest", "newest" or a position.)");
    if (auto refusal = refuse_below_level(node, shared_consumers_level, R"(The parameter "start")"))
      return std::move(*refusal);
    consume.set_start_after(std::max<std::uint64_t>(first, 1) - 1);
  }
  if (!read_job_report(asked.body, consume))
    return bad_parameter(R"(The body must have "jobs", a list of up to 1024 objects with "position", )"
                         R"("attempts" and "finished", and may have the text "set_aside".)");
  if (consume.has_set_aside() && done == 0)
    return bad_parameter(R"("set_aside" needs the event's position as the parameter "done".)");
  if (consume.has_set_aside())
    if (auto refusal = refuse_below_level(node, consumer_jobs_level, "Setting an event aside"))
      return std::move(*refusal);
  consume.set_knows_queues(worker->starts_with("queues:"));
  consume.set_holder(hash_bytes(0, *worker));
  consume.mutable_types()->Assign(types.begin(), types.end());
  consume.mutable_recorded_types()->Assign(unknown.begin(), unknown.end());
  consume.set_epoch(epoch);
  consume.set_done(done);
  consume.set_take_over(take_over);
  consume.set_release(asked.method != http_method::put);
  return consumer_command(asked, std::move(consume));
}

page_result remove_consumer(const page_request& asked, const edge_backend& node) {
  if (auto refusal = refuse_event_reader(asked, node))
    return std::move(*refusal);
  effect_wire::Request::Consume consume;
  consume.set_remove(true);
  return consumer_command(asked, std::move(consume));
}

}  // namespace quorate::pages
