// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/replica/program_state.hpp"

#include "protocols/quorum.hpp"
#include "runtime/members/epoch_record.hpp"

#include <algorithm>
#include <utility>

namespace quorate {

namespace {

template <class List, class Predicate>
void erase_entries(List& list, Predicate predicate) {
  list.erase(std::remove_if(list.begin(), list.end(), predicate), list.end());
}

shared_programs unless_unchanged(const shared_programs& before, wire::ProgramState after) {
  if (before && before->SerializeAsString() == after.SerializeAsString())
    return before;
  return std::make_shared<const wire::ProgramState>(std::move(after));
}

void add_suspension(wire::ProgramState& programs, const wire::HandlerCall& call) {
  auto& list = *programs.mutable_suspensions();
  const auto is_example = [&](const wire::HandlerCall& one) {
    return one.scope() == wire::HandlerCall::NONE && is_same_type(one, call);
  };
  if (is_example(call) &&
      std::cmp_greater_equal(std::ranges::count_if(list, is_example), probed_suspensions_max))
    return;
  if (std::ranges::none_of(list, [&](const auto& one) { return is_same_call(one, call); }))
    *list.Add() = call;
  if (static_cast<std::size_t>(list.size()) > suspensions_max)
    list.DeleteSubrange(0, 1);
}

/// If the same program has executed a call elsewhere, a minority's machines may be at fault, which must not stop a key. Crashes
/// of a majority are the program's.
void review_crashes(wire::ProgramState& programs, const wire::Epoch& record) {
  erase_entries(*programs.mutable_crashes(), [&](const wire::MemberCrash& one) {
    const auto* announced = announcement_of(programs, node_id{one.node()});
    return one.program() != programs.program() || announced == nullptr ||
           announced->program() != one.program();
  });
  const majority members{static_cast<std::size_t>(record.members_size())};
  if (!members.reached(static_cast<std::size_t>(programs.crashes_size())))
    return;
  for (const auto& one : programs.crashes())
    add_suspension(programs, one.call());
  programs.clear_crashes();
}

void add_member_crash(wire::ProgramState& programs, const wire::MemberCrash& crash) {
  if (crash.program() != programs.program() || has_crashed_alone(programs, node_id{crash.node()}))
    return;
  // Then another program may have executed the call.
  if (programs_differ(programs))
    add_suspension(programs, crash.call());
  else
    *programs.add_crashes() = crash;
}

/// A program that a majority has announced becomes the group's. It may have fixed the faults of the last one.
void elect_program(wire::ProgramState& programs, const wire::Epoch& record) {
  erase_entries(*programs.mutable_announcements(),
                [&](const auto& one) { return !is_member(record, node_id{one.node()}); });
  const majority members{static_cast<std::size_t>(record.members_size())};
  for (const auto& one : programs.announcements()) {
    const auto votes =
        std::ranges::count(programs.announcements(), one.program(), &wire::ProgramAnnouncement::program);
    if (one.program() == programs.program() || !members.reached(static_cast<std::size_t>(votes)))
      continue;
    programs.set_program(one.program());
    programs.clear_suspensions();
    programs.clear_disputes();
  }
}

void add_announcement(wire::ProgramState& programs, const wire::ProgramAnnouncement& fresh) {
  auto& list = *programs.mutable_announcements();
  erase_entries(list, [&](const auto& one) { return one.node() == fresh.node(); });
  *list.Add() = fresh;
  std::sort(list.begin(), list.end(), [](const auto& a, const auto& b) { return a.node() < b.node(); });
  if (programs.program() == 0)
    programs.set_program(fresh.program());
}

void add_dispute(wire::ProgramState& programs, const wire::HandlerCall& call) {
  // A member that has lost its records reports a dispute without its call.
  if (!call.actor().empty())
    erase_entries(*programs.mutable_disputes(), [](const auto& one) { return one.actor().empty(); });
  const auto is_listed = std::ranges::any_of(programs.disputes(), [&](const auto& one) {
    return call.actor().empty() || (one.actor() == call.actor() && one.message() == call.message());
  });
  if (!is_listed && static_cast<std::size_t>(programs.disputes_size()) < disputes_max)
    *programs.add_disputes() = call;
}

}  // namespace

shared_programs after_program_command(const shared_programs& programs, std::string_view body,
                                      const wire::Epoch& record) {
  wire::ProgramCommand command;
  if (record.level() < programs_level || record.ended() ||
      !command.ParseFromArray(body.data(), static_cast<int>(body.size())))
    return programs;
  const auto& announced = command.announce();
  const auto announces = announced.program() != 0 && is_member(record, node_id{announced.node()});
  if (!programs && !announces)
    return programs;
  auto next = programs ? *programs : wire::ProgramState{};
  if (announces) {
    add_announcement(next, announced);
    elect_program(next, record);
  }
  if (command.has_dispute())
    add_dispute(next, command.dispute());
  if (command.has_crash())
    add_member_crash(next, command.crash());
  erase_entries(*next.mutable_crashes(),
                [&](const auto& one) { return one.call().index() < command.clear_below(); });
  review_crashes(next, record);
  for (auto* list : {next.mutable_suspensions(), next.mutable_disputes()})
    erase_entries(*list, [&](const auto& one) { return one.index() < command.clear_below(); });
  return unless_unchanged(programs, std::move(next));
}

shared_programs in_epoch(const shared_programs& programs, const wire::Epoch& record) {
  auto next = *programs;
  elect_program(next, record);
  review_crashes(next, record);
  return unless_unchanged(programs, std::move(next));
}

shared_programs with_suspensions(const shared_programs& programs, std::span<const wire::HandlerCall> crashed,
                                 std::uint32_t level) {
  if (crashed.empty())
    return programs;
  auto next = *programs;
  for (const auto& call : crashed)
    add_suspension(next, call);
  if (level >= confirmation_level)
    next.set_refused_below(crashed.front().index() + 1);
  return unless_unchanged(programs, std::move(next));
}

const wire::ProgramAnnouncement* announcement_of(const wire::ProgramState& programs, node_id node) {
  const auto found =
      std::ranges::find(programs.announcements(), node.value, &wire::ProgramAnnouncement::node);
  return found == programs.announcements().end() ? nullptr : &*found;
}

bool has_crashed_alone(const wire::ProgramState& programs, node_id node) {
  return std::ranges::count(programs.crashes(), node.value, &wire::MemberCrash::node) > 0;
}

bool is_same_type(const wire::HandlerCall& a, const wire::HandlerCall& b) {
  return a.actor() == b.actor() && a.message() == b.message();
}

bool is_same_call(const wire::HandlerCall& a, const wire::HandlerCall& b) {
  return a.hash() == b.hash() && a.scope() == b.scope() && is_same_type(a, b);
}

}  // namespace quorate
