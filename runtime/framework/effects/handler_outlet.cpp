// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/framework/effects/handler_outlet.hpp"

#include "actors/wording.hpp"
#include "runtime/framework/replicated/trace_link.hpp"

#include <utility>

namespace quorate {

namespace {

// NOLINTNEXTLINE(cppcoreguidelines-avoid-non-const-global-variables): a state machine's interface has no place for it
thread_local batch_notes* reported_batch = nullptr;

}  // namespace

std::string describe_entity(std::string_view actor, std::optional<std::string_view> key,
                            std::string_view link) {
  constexpr std::size_t key_bytes_max = 256;
  std::string text{actor};
  if (key) {
    text += " \"";
    for (const auto c : printable(key->substr(0, key_bytes_max)))
      text.append(c == '"' || c == '\\' ? "\\" : "") += c;
    text += key->size() > key_bytes_max ? "...\"" : "\"";
  }
  return link.empty() ? text : text + " trace=" + trace_link::trace_id(link);
}

void handler_outlet::connect(sink given) {
  sink_.store(std::make_shared<const sink>(std::move(given)));
}

void handler_outlet::write(const handler_notes& notes) const {
  if (const auto current = sink_.load())
    (*current)(notes);
}

std::optional<std::string> log_line_budget::admit(const std::string& line, time_point now) {
  if (!lines_.try_take(now)) {
    ++omitted_;
    return std::nullopt;
  }
  const auto omitted = std::exchange(omitted_, 0);
  return omitted == 0 ? line : line + " (after " + std::to_string(omitted) + " omitted lines of handlers)";
}

batch_notes::batch_notes(bool is_reported)
    : outer_(std::exchange(reported_batch, is_reported ? this : nullptr)) {}

batch_notes::~batch_notes() {
  reported_batch = outer_;
}

bool batch_notes::are_wanted() {
  return reported_batch != nullptr;
}

void batch_notes::add(handler_outlet& outlet, handler_notes notes) {
  auto& batch = *reported_batch;
  batch.outlet_ = &outlet;
  const auto [place, is_new] = batch.places_.try_emplace(notes.identity, batch.calls_.size());
  (is_new ? batch.calls_.emplace_back() : batch.calls_[place->second]) = std::move(notes);
}

void batch_notes::write() {
  for (const auto& notes : calls_)
    outlet_->write(notes);
}

}  // namespace quorate
