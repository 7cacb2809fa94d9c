// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/framework/handles/request_pipeline.hpp"

#include "actors/limits.hpp"
#include "actors/prng.hpp"
#include "runtime/machines/sequenced_services.hpp"

#include <algorithm>
#include <utility>

namespace quorate {

namespace {

constexpr std::size_t pipelining_senders_max = 4'096;
constexpr duration sequencing_retry = std::chrono::minutes{1};

bool cannot_sequence(const backend::response& response) {
  return response.code == errc::invalid_command && response.body.view() == sequencing_unsupported;
}

bool fits_sequence_header(const request_pipeline::request& r) {
  // The header differs in a retry, which would then not match its idempotency key.
  return r.idempotency.empty() &&
         r.routing_key.size() + r.body.size() + sequence_header_bytes <= limits::command_bytes_max;
}

}  // namespace

void request_pipeline::mark_due(sender_id sender, queue& q) {
  if (!std::exchange(q.due, true))
    due_.push_back(sender);
}

void request_pipeline::add(sender_id sender, request next) {
  auto& q = queues_[sender];
  q.entries.push_back({std::move(next)});
  mark_due(sender, q);
}

void request_pipeline::on_response(ticket id, backend::response response, time_point now) {
  auto& q = queues_.at(id.sender);
  auto& e = q.entries.at(id.position - q.front);
  --q.in_flight;
  mark_due(id.sender, q);
  if (must_repeat(q, e, response, now)) {
    q.repeat = true;
    return;
  }
  ++q.window;
  e.response = std::move(response);
  pop_finished(q);
}

bool request_pipeline::must_repeat(queue& q, const entry& e, const backend::response& response,
                                   time_point now) {
  if (e.what.is_query) {
    if (never_ordered(response.code))
      return false;
    // Otherwise it may have seen an older state than its predecessor.
    if (&e != &q.entries.front() || q.responder.value_or(response.responder) != response.responder)
      return true;
    q.responder = response.responder;
    return false;
  }
  if (e.sent_as != mode::plain && cannot_sequence(response)) {
    sequence_again_at_ = now + sequencing_retry;
    return true;
  }
  return e.sent_as == mode::follower && response.code == errc::precondition_failed &&
         response.body.view() == out_of_sequence;
}

void request_pipeline::pop_finished(queue& q) {
  for (; !q.entries.empty(); q.entries.pop_front()) {
    auto& e = q.entries.front();
    if (!e.response)
      return;
    effects_.results.push_back({e.what.id, std::move(*e.response)});
    ++q.front;
    --q.sent;
  }
}

request_pipeline::effects request_pipeline::take(time_point now) {
  for (const auto sender : due_) {
    auto& q = queues_.at(sender);
    q.due = false;
    send_ready(sender, q, now);
    pop_finished(q);
    if (q.entries.empty())
      queues_.erase(sender);
  }
  due_.clear();
  return std::exchange(effects_, {});
}

void request_pipeline::send_ready(sender_id sender, queue& q, time_point now) {
  if (q.repeat) {
    if (q.in_flight > 0)
      return;
    // Without a shrinking window, a run of commands that throw would be sent a quadratic number of times.
    q.window = std::max<std::size_t>(std::min(q.window, q.sent) / 2, 1);
    q.sent = 0;
    q.repeat = false;
  }
  for (; q.sent < q.entries.size(); ++q.sent) {
    auto& e = q.entries[q.sent];
    if (!e.response && now >= e.what.deadline)
      e.response = {errc::no_quorum,
                    payload{"the request timed out behind earlier requests of its sender; check "
                            "that a majority of the members is up"}};
    if (e.response)
      continue;
    const auto may_follow = e.what.is_query ? q.reading : q.sequenced && fits_sequence_header(e.what);
    if (q.in_flight > 0 && (!may_follow || q.in_flight >= q.window))
      return;
    send(sender, q, e, now);
  }
}

bool request_pipeline::should_sequence(sender_id sender, const queue& q, time_point now) {
  if (now < sequence_again_at_)
    return false;
  // A sender that waits for each response is spared the header and the cluster's extra write.
  if (q.entries.size() == 1)
    return pipelining_.contains(sender);
  if (pipelining_.size() >= pipelining_senders_max)
    pipelining_.clear();
  pipelining_.insert(sender);
  return true;
}

void request_pipeline::send(sender_id sender, queue& q, entry& e, time_point now) {
  const auto first = q.in_flight++ == 0;
  if (first) {
    q.reading = e.what.is_query;
    q.sequenced = !q.reading && fits_sequence_header(e.what) && should_sequence(sender, q, now);
    // Higher than any earlier number, so that a follower never matches a position left by an earlier round.
    q.next_number = numbers_used_;
    q.responder.reset();
  }
  auto body = e.what.body;
  e.sent_as = mode::plain;
  if (q.sequenced) {
    e.sent_as = first ? mode::first : mode::follower;
    body = sequenced({prng{seed_ + sender}.next(), q.next_number++, first}, body.view());
    ++numbers_used_;
  }
  effects_.transmissions.push_back({{sender, q.front + q.sent},
                                    e.what.is_query,
                                    e.what.routing_key,
                                    std::move(body),
                                    e.what.idempotency,
                                    e.what.linearizable});
}

}  // namespace quorate
