// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/observe/request_tracer.hpp"

#include <cstdio>
#include <utility>

namespace quorate {

request_tracer::request_tracer(setup given) : setup_(std::move(given)) {
  if (const auto place = read_collector(setup_.collector))
    collector_ = std::make_unique<span_export>(
        *place, [cluster = setup_.cluster, node = setup_.node](const std::vector<span>& spans) {
          return otlp_text(spans, cluster, node);
        });
}

bool request_tracer::report(const request_report& request) {
  const auto batch = stages_.find(request.node.batch);
  const auto parts = stages_of(request, batch);
  auto owns_votes = false;
  if (!request.trace.empty()) {
    owns_votes = traces_.claim_votes(request);
    keep(spans_of(request, parts, setup_.node, wall_clock_offset(), owns_votes));
  }
  if (request.slow && may_log_slow_request())
    log_slow_request(request, parts, batch);
  return owns_votes;
}

void request_tracer::add_votes(const std::vector<traced_batch>& batches) {
  const auto now = setup_.now();
  for (const auto& one : batches)
    awaited_votes_.emplace_back(one, now + vote_wait_max);
  std::vector<span> votes;
  std::erase_if(awaited_votes_, [&](const auto& awaited) {
    const auto& [one, deadline] = awaited;
    auto vote =
        vote_span(one, setup_.name_of(one.from), stages_.find(one.batch), setup_.node, wall_clock_offset());
    if (vote)
      votes.push_back(std::move(*vote));
    return vote || now >= deadline;
  });
  if (awaited_votes_.size() > awaited_votes_max)
    awaited_votes_.erase(awaited_votes_.begin(), awaited_votes_.end() - awaited_votes_max);
  if (!votes.empty())
    keep(std::move(votes));
}

std::optional<std::string> request_tracer::find(const std::string& trace) const {
  const auto spans = traces_.find(trace);
  return spans.empty() ? std::nullopt : std::optional{trace_text(trace, spans)};
}

void request_tracer::keep(std::vector<span> spans) {
  traces_.add(spans);
  if (collector_)
    collector_->add(std::move(spans));
}

void request_tracer::log_omitted() {
  if (omitted_ > 0 && setup_.now() - omitted_since_ >= std::chrono::seconds{1})
    setup_.warn("slow: " + std::to_string(std::exchange(omitted_, 0)) + " more requests in that second");
}

void request_tracer::log_export_state() {
  const auto fault = collector_ ? collector_->fault() : std::string{};
  const auto is_failing = !fault.empty();
  if (is_failing == is_export_logged_as_failing_ || (is_failing && setup_.now() < export_logged_until_))
    return;
  is_export_logged_as_failing_ = is_failing;
  if (is_failing)
    export_logged_until_ = setup_.now() + export_log_interval;
  setup_.warn(is_failing ? "cannot export spans to " + setup_.collector + ": " + fault +
                               "; check the collector and cluster.observe.traces"
                         : "spans are exported to " + setup_.collector + " again");
}

bool request_tracer::may_log_slow_request() {
  log_omitted();
  const auto now = setup_.now();
  const auto may_log = slow_lines_.try_take(now);
  if (!may_log && omitted_++ == 0)
    omitted_since_ = now;
  return may_log;
}

void request_tracer::log_slow_request(const request_report& request, const stage_times& parts,
                                      const std::optional<reached_stages>& batch) {
  const auto ms = [](duration time) {
    char digits[32];
    std::snprintf(digits, sizeof digits, "%.1f", std::chrono::duration<double, std::milli>(time).count());
    return std::string{digits};
  };
  auto line = "slow: " + ms(request.ended - request.began) + " ms " + request.page +
              (request.who.empty() ? "" : " by " + request.who) + ": read " + ms(request.read);
  for (const auto& [name, took] : parts)
    line += ", " + std::string{name} + " " + ms(took);
  if (batch) {
    const auto from = (*batch)[static_cast<std::size_t>(batch_stage::proposed)];
    const auto to = (*batch)[static_cast<std::size_t>(batch_stage::delivered)];
    if (const auto awaited = stages_.awaited(from, to))
      line += "; waited for " + setup_.name_of(*awaited);
  }
  if (!request.trace.empty())
    line += "; trace " + request.trace;
  setup_.warn(line);
}

std::chrono::nanoseconds request_tracer::wall_clock_offset() const {
  return std::chrono::system_clock::now().time_since_epoch() - setup_.now();
}

}  // namespace quorate
