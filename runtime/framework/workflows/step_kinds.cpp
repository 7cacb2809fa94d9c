// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/framework/workflows/step_kinds.hpp"

#include "actors/wording.hpp"
#include "runtime/framework/workflows/workflow_definition.hpp"

#include <array>
#include <utility>

namespace quorate {

namespace {

using workflow_wire::Step;

/// Steps count from 1 in texts.
std::string subjects_text(const Step& step) {
  std::string text;
  auto type = step.types().begin();
  for (std::size_t shown = 0; const auto subject : step.subjects()) {
    if (shown++ == shown_keys_max)
      return text + ", ...";
    text += shown == 1 ? " " : ", ";
    text += subject == signal_subject && type != step.types().end() ? *type++
                                                                    : "step " + std::to_string(subject + 1);
  }
  return text;
}

}  // namespace

bool is_wait(const Step& step) {
  return step.kind() == Step::WAIT_FIRST || step.kind() == Step::WAIT_ALL;
}

bool has_messages(const Step& step) {
  return step.kind() == Step::ASK || step.kind() == Step::PERFORM || step.kind() == Step::CALL;
}

bool can_wait(const Step& step) {
  return !step.is_started() &&
         (has_messages(step) || is_wait(step) || step.kind() == Step::RECEIVE || step.kind() == Step::SLEEP);
}

bool is_interruptible(const Step& step) {
  return can_wait(step) && step.kind() != Step::ASK && !step.is_for_questions();
}

std::optional<std::uint32_t> subject_of_signal(const Step& wait, std::string_view type) {
  auto next_type = wait.types().begin();
  for (std::uint32_t index = 0; const auto subject : wait.subjects()) {
    if (subject == signal_subject && *next_type++ == type)
      return index;
    ++index;
  }
  return std::nullopt;
}

std::string describe_step(const Step& step) {
  constexpr std::array<std::string_view, Step::Kind_ARRAYSIZE> names{
      "ask",      "receive", "perform",   "sleep", "send", "publish", "call", "wait for the first of",
      "wait for", "cancel",  "respond to"};
  const auto kind = static_cast<std::size_t>(step.kind());
  auto text =
      std::string{step.is_started() ? "start " : ""}.append(kind < names.size() ? names[kind] : "unknown");
  if (!step.subjects().empty())
    return text + subjects_text(step);
  if (!step.target().empty())
    text += ' ' + quorate::quoted(step.target().substr(0, limits::actor_name_bytes_max));
  for (const auto* separator = " "; const auto& type : step.types())
    text.append(std::exchange(separator, " or ")).append(type);
  if (step.count() != 1)
    text += " (" + std::to_string(step.count()) + " times)";
  for (const auto* separator = " for "; const auto& key : step.keys())
    text.append(std::exchange(separator, ", ")).append('"' + key + '"');
  return step.keys().empty() || step.count() <= shown_keys_max ? text : text + ", ...";
}

}  // namespace quorate
