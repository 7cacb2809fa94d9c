// SPDX-License-Identifier: BSD-3-Clause
#include "tests/harness/suites/protocol_rules.hpp"

#include <algorithm>
#include <array>

namespace quorate::testing {

namespace {

constexpr std::string_view progress_rule = "every request is served while a majority is up";
constexpr std::string_view failure_rule = "no message, fault or restart makes a role fail";

constexpr auto contract_rules = std::to_array<protocol_rule>({
    {"", "the-contract", "all members deliver one log, and keep serving it through faults"},
    {"roles", "roles", "a member has one proposer, acceptor and learner, which serve its own replica"},
    {"routing", "roles", "a role handles every message of its kind"},
    {"determinism", "roles", "a role depends only on its context, journal, messages and outbox"},
    {"ensure", "roles", failure_rule},
    {"invariant", "roles", failure_rule},
    {"exception", "roles", failure_rule},
    {"note", "roles", failure_rule},
    {"members", "members-and-epochs", "the members are those of context.members, whatever their IDs"},
    {"delivery", "delivery", "all members deliver the same batches in order, also after a restart"},
    {"batches", "batches", "a batch holds proposed commands, unchanged and within the size limits"},
    {"batch ids", "batch-ids", "a batch ID is never used for other bytes, in any boot or epoch"},
    {"durability", "durability", "a batch is delivered only when it would survive the loss of any minority"},
    {"proposal", "progress", "a proposed command is ordered while a majority is up, unless it is withdrawn"},
    {"progress", "progress", progress_rule},
    {"termination", "progress", progress_rule},
    {"moves", "progress", progress_rule},
    {"refusal", "duplicates-and-withdrawal", "a command is withdrawn only if it can never be ordered"},
    {"deadline", "duplicates-and-withdrawal", "every withdrawal gets a response with its token"},
    {"barrier", "read-barriers", "reached follows every batch that was delivered before the request"},
    {"fast-forward", "fast-forward-generations",
     "delivery resumes after the cursor, with the new generation"},
    {"truncation", "log-truncation", "forgotten batches are erased from the journal"},
    {"stopping", "stopping", "step_aside gets a response with its token"},
    {"serialization", "messages", "every message is registered, and its inspect covers every field"},
    {"sleep", "keyspaces", "an idle group sends nothing once its timers have stopped"},
});

}  // namespace

std::span<const protocol_rule> protocol_rules() {
  return contract_rules;
}

const protocol_rule& rule_behind(std::string_view failure) {
  const auto check =
      failure.starts_with("epochs: two batches") ? "batch ids" : failure.substr(0, failure.find(':'));
  const auto* found = std::ranges::find(contract_rules, check, &protocol_rule::check);
  return found == contract_rules.end() ? contract_rules.front() : *found;
}

}  // namespace quorate::testing
