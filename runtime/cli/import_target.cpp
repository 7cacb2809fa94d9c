// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/cli/import_target.hpp"

#include "actors/service.hpp"
#include "runtime/cli/import_source.hpp"
#include "runtime/cli/output.hpp"
#include "runtime/machines/kv/limits.hpp"

#include <algorithm>
#include <random>
#include <thread>
#include <utility>

namespace quorate::cli {

namespace {

// These bound the time for which one step occupies the nodes.
constexpr std::size_t import_step_bytes = std::size_t{1} << 20;
constexpr std::size_t import_step_items = 4'096;
constexpr std::chrono::milliseconds target_retry_pause{250};

std::string draw_step_key() {
  std::random_device random;
  std::uniform_int_distribution<std::uint64_t> bits;
  return "import-" + std::to_string(bits(random)) + "-" + std::to_string(bits(random));
}

/// Moves the items of one request from the front of `items` to `out`.
template <class Message>
void take_step_items(std::span<const Message>& items, google::protobuf::RepeatedPtrField<Message>& out) {
  std::size_t count = 0;
  for (std::size_t bytes = 0; count < std::min(items.size(), import_step_items); ++count) {
    bytes += items[count].ByteSizeLong();
    if (count > 0 && bytes > import_step_bytes)
      break;
    *out.Add() = items[count];
  }
  items = items.subspan(count);
}

/// The node would refuse such a request as a whole, without naming the key.
void check_import_size(const kvs::msg::KeyValue& kv) {
  if (kv.key().size() + kv.value().size() > kvs::pair_bytes_max)
    throw std::runtime_error{"the key '" + kv.key().substr(0, 200) + "' has more than " +
                             std::to_string(kvs::pair_bytes_max) +
                             " bytes with its value; remove it from the source, then use --abandon and "
                             "start again"};
}

}  // namespace

import_target::import_target(const common& settings)
    : cluster_(settings.cluster()), timeout_(settings.timeout_ms) {
  refresh();
  has_responded_ = true;
}

reply import_target::post(const std::string& path, const std::string& body) {
  const auto service = has_services_ ? "?service=" + std::to_string(key_value_service) : "";
  request what{"POST", path + service, body, {{"Content-Type", "application/octet-stream"}}};
  const auto is_step = path == "/command";
  what.repeat = is_step ? repetition::with_key : repetition::harmless;
  const auto deadline = std::chrono::steady_clock::now() + std::max(timeout_, import_outage_min);
  const auto gives_up = [&] { return !has_responded_ || std::chrono::steady_clock::now() >= deadline; };
  for (auto has_warned = false, outcome_unknown = false;; std::this_thread::sleep_for(target_retry_pause)) {
    // With the same key, a step that was executed returns its result instead of looking like another process's.
    if (is_step && !outcome_unknown)
      what.fields["Idempotency-Key"] = draw_step_key();
    std::string cause;
    try {
      auto response = cluster_.ask(what);
      if ((response.status != 429 && response.status != 503) || gives_up())
        return response;
      cause = refused{response}.what();
    } catch (const unreachable& e) {
      if (gives_up())
        throw;
      outcome_unknown = true;
      cause = e.what();
    }
    if (!std::exchange(has_warned, true))
      print_note(cause + "; still trying");
  }
}

void import_target::refresh() {
  kvs::msg::Query query;
  query.mutable_import_query();
  auto response = post("/query", query.SerializeAsString());
  if (has_services_ && error_code_of(response) == "bad_parameter") {
    has_services_ = false;
    response = post("/query", query.SerializeAsString());
  }
  if (response.status != 200 && response.status != 400)
    throw refused{response};
  if (response.status != 200 || !state_.ParseFromString(response.body) || state_.revision() < 1)
    throw std::runtime_error{cluster_.current() + " cannot import: check that it is the HTTP port of a node "
                                                  "that runs the key-value store"};
}

void import_target::check(const reply& response) {
  if (response.status == 200)
    return;
  if (response.body.contains("does not know this command"))
    throw std::runtime_error{"an import needs feature level 5: upgrade all nodes, then raise the level"};
  const auto step = state_.step();
  if (error_code_of(response) == "precondition_failed")
    refresh();
  if (state_.step() != step)
    throw import_overtaken{};
  throw refused{response};
}

void import_target::execute(kvs::msg::Import step) {
  step.set_step(state_.step());
  kvs::msg::Command request;
  *request.mutable_import_step() = std::move(step);
  const auto response = post("/command", request.SerializeAsString());
  check(response);
  kvs::msg::Answer answer;
  if (!answer.ParseFromString(response.body) || !answer.has_import_state())
    throw std::runtime_error{"the cluster's response to a step of the import cannot be parsed"};
  state_ = answer.import_state();
}

void import_target::begin(std::uint64_t source, std::int64_t revision) {
  kvs::msg::Import step;
  step.mutable_begin()->set_source(source);
  step.mutable_begin()->set_revision(revision);
  execute(std::move(step));
}

void import_target::copy(std::span<const kvs::msg::KeyValue> entries, bool is_last) {
  std::ranges::for_each(entries, check_import_size);
  do {
    kvs::msg::Import step;
    take_step_items(entries, *step.mutable_copy()->mutable_entries());
    step.mutable_copy()->set_last(is_last && entries.empty());
    execute(std::move(step));
  } while (!entries.empty());
}

void import_target::replay(std::span<const kvs::msg::Event> events, bool has_more) {
  for (const auto& event : events)
    check_import_size(event.kv());
  while (!events.empty()) {
    kvs::msg::Import step;
    auto rest = events;
    auto& sent = *step.mutable_replay()->mutable_events();
    take_step_items(rest, sent);
    const auto last_revision = sent.rbegin()->kv().mod_revision();
    step.mutable_replay()->set_more(rest.empty() ? has_more
                                                 : rest.front().kv().mod_revision() == last_revision);
    execute(std::move(step));
    events = events.subspan(std::min<std::size_t>(state_.taken(), events.size()));
  }
}

void import_target::grant(std::span<const kvs::msg::LeaseGrant> leases) {
  while (!leases.empty()) {
    kvs::msg::Import step;
    take_step_items(leases, *step.mutable_leases()->mutable_list());
    execute(std::move(step));
  }
}

void import_target::compare(std::span<const kvs::msg::KeyValue> entries) {
  while (!entries.empty()) {
    kvs::msg::Query query;
    query.mutable_import_query()->set_step(state_.step());
    take_step_items(entries, *query.mutable_import_query()->mutable_entries());
    check(post("/query", query.SerializeAsString()));
  }
}

void import_target::finish() {
  kvs::msg::Import step;
  step.set_finish(true);
  execute(std::move(step));
}

void import_target::abandon() {
  kvs::msg::Import step;
  step.set_abandon(true);
  execute(std::move(step));
}

}  // namespace quorate::cli
