// SPDX-License-Identifier: BSD-3-Clause
#include "actors/crash_notes.hpp"

#include "actors/hash.hpp"

#include <algorithm>
#include <cstring>

namespace quorate {

namespace {

// The memory is a row of notes: a header, the entries for earlier deaths, and the threads' slots.
constexpr std::size_t note_words = 64;
constexpr std::size_t note_entries = 63;
constexpr std::size_t first_slot_word = (1 + note_entries) * note_words;
constexpr std::uint64_t notes_format = 0x31'73'65'74'6f'6e'71'00;
constexpr std::size_t actor_bytes_max = 64;

/// The words of a note. Each text has a fixed place.
namespace note_word {
constexpr std::size_t state = 0;
constexpr std::size_t group = 1;
constexpr std::size_t index = 2;
constexpr std::size_t machine_id = 3;
constexpr std::size_t handler_id = 4;
constexpr std::size_t sizes = 5;     // of the three texts, 16 bits each
constexpr std::size_t deaths = 6;    // in an entry
constexpr std::size_t age = 6;       // in a query's slot, in units of `duration`
constexpr std::size_t key_hash = 7;  // only if the key is cut, or in an entry
constexpr std::size_t actor = 8;
constexpr std::size_t message = actor + actor_bytes_max / 8;
constexpr std::size_t key = message + crash_notes::message_bytes_max / 8;
static_assert(key + crash_notes::key_bytes_max / 8 == note_words);
}  // namespace note_word

namespace note_state {
constexpr std::uint64_t claimed = 1;
constexpr std::uint64_t query = 2;
constexpr std::uint64_t in_machine = 4;
constexpr std::uint64_t in_handler = 8;
constexpr std::uint64_t crashed = 16;
constexpr std::uint64_t in_call = in_machine | in_handler;
}  // namespace note_state

constexpr auto relaxed = std::memory_order_relaxed;

std::uint64_t write_note_text(crash_notes::word* to, std::string_view text, std::size_t bytes_max) noexcept {
  text = text.substr(0, bytes_max);
  for (std::size_t at = 0; at < text.size(); at += 8) {
    std::uint64_t bytes = 0;
    std::memcpy(&bytes, text.data() + at, std::min<std::size_t>(8, text.size() - at));
    to[at / 8].store(bytes, relaxed);
  }
  return text.size();
}

std::string read_note_text(const crash_notes::word* from, std::uint64_t size, std::size_t bytes_max) {
  std::string text(bytes_max, '\0');
  for (std::size_t at = 0; at < bytes_max; at += 8) {
    const auto bytes = from[at / 8].load(relaxed);
    std::memcpy(text.data() + at, &bytes, 8);
  }
  return text.substr(0, size & 0xffffU);
}

void write_note_call(crash_notes::word* note, const guarded_call& call) noexcept {
  note[note_word::handler_id].store(call.id, relaxed);
  note[note_word::key_hash].store(call.key.size() > crash_notes::key_bytes_max ? hash_bytes(0, call.key) : 0,
                                  relaxed);
  note[note_word::sizes].store(
      write_note_text(note + note_word::actor, call.actor, actor_bytes_max) |
          write_note_text(note + note_word::message, call.message, crash_notes::message_bytes_max) << 16U |
          write_note_text(note + note_word::key, call.key, crash_notes::key_bytes_max) << 32U,
      relaxed);
}

std::optional<noted_call> read_note(const crash_notes::word* note) {
  const auto state = note[note_word::state].load(std::memory_order_acquire);
  if ((state & note_state::in_call) == 0)
    return std::nullopt;
  noted_call call{group_id{static_cast<std::uint32_t>(note[note_word::group].load(relaxed))},
                  log_index{note[note_word::index].load(relaxed)}, (state & note_state::query) != 0,
                  note[note_word::machine_id].load(relaxed)};
  if ((state & note_state::in_handler) != 0) {
    const auto sizes = note[note_word::sizes].load(relaxed);
    call.id = note[note_word::handler_id].load(relaxed);
    call.actor = read_note_text(note + note_word::actor, sizes, actor_bytes_max);
    call.message = read_note_text(note + note_word::message, sizes >> 16U, crash_notes::message_bytes_max);
    call.key = read_note_text(note + note_word::key, sizes >> 32U, crash_notes::key_bytes_max);
    const auto key_hash = note[note_word::key_hash].load(relaxed);
    call.key_hash = key_hash != 0 ? key_hash : hash_bytes(0, call.key);
  }
  return call;
}

void write_note_entry(crash_notes::word* note, const noted_call& call) {
  note[note_word::group].store(call.group.value, relaxed);
  note[note_word::index].store(call.index.value, relaxed);
  note[note_word::machine_id].store(call.id, relaxed);
  note[note_word::deaths].store(call.deaths, relaxed);
  write_note_call(note, {call.actor, call.message, call.key, call.id});
  note[note_word::key_hash].store(call.key_hash, relaxed);
  note[note_word::state].store((call.is_query ? note_state::query : 0) |
                                   (call.actor.empty() ? note_state::in_machine : note_state::in_handler),
                               std::memory_order_release);
}

duration query_age(const crash_notes::word* note) {
  return duration{static_cast<duration::rep>(note[note_word::age].load(relaxed))};
}

/// Returns the earlier deaths and those of the last process, the oldest first.
std::vector<noted_call> collect_deaths(const crash_notes::word* memory) {
  std::vector<noted_call> calls;
  for (auto at = note_words; at < crash_notes::word_count; at += note_words) {
    auto call = read_note(memory + at);
    if (!call)
      continue;
    const auto has_crashed = (memory[at + note_word::state].load(relaxed) & note_state::crashed) != 0;
    // A frequent query may well be running at two unrelated deaths.
    call->deaths = at < first_slot_word ? memory[at + note_word::deaths].load(relaxed)
                   : has_crashed        ? crash_notes::crash_deaths
                   : call->is_query     ? 0
                                        : 1;
    const auto known = std::ranges::find_if(calls, [&](const noted_call& one) { return one.is(*call); });
    if (known != calls.end())
      known->deaths += call->deaths;
    else if (call->deaths > 0)
      calls.push_back(std::move(*call));
  }
  if (calls.size() > note_entries)
    calls.erase(calls.begin(), calls.end() - static_cast<std::ptrdiff_t>(note_entries));
  return calls;
}

}  // namespace

bool noted_call::is(const guarded_call& call) const {
  return id == call.id && actor == call.actor &&
         message == call.message.substr(0, crash_notes::message_bytes_max) &&
         key == call.key.substr(0, crash_notes::key_bytes_max);
}

bool noted_call::is(const noted_call& other) const {
  return group == other.group && index == other.index && is_query == other.is_query &&
         is(guarded_call{other.actor, other.message, other.key, other.id});
}

crash_notes::crash_notes(std::shared_ptr<word[]> memory, std::uint64_t program) : memory_(std::move(memory)) {
  auto* const words = memory_.get();
  const auto is_own = words[0].load() == notes_format && words[1].load() == program;
  auto calls = is_own ? collect_deaths(words) : std::vector<noted_call>{};
  for (auto at = note_words; at < word_count; at += note_words)
    words[at + note_word::state].store(0, relaxed);
  words[0] = notes_format;
  words[1] = program;
  for (auto& call : calls) {
    auto* note = words + (1 + entries_.size()) * note_words;
    write_note_entry(note, call);
    entries_.push_back({std::move(call), note});
  }
}

bool crash_notes::entry::is_crash() const {
  return call.deaths >= crash_deaths && words[note_word::state].load(relaxed) != 0;
}

std::vector<noted_call> crash_notes::crashes() const {
  std::vector<noted_call> calls;
  for (const auto& one : entries_)
    if (one.is_crash())
      calls.push_back(one.call);
  return calls;
}

bool crash_notes::has_crash(group_id group, log_index index) const {
  return std::ranges::any_of(entries_, [&](const entry& one) {
    return !one.call.is_query && one.call.group == group && one.call.index == index && one.is_crash();
  });
}

void crash_notes::forget(group_id group, log_index next) {
  for (const auto& one : entries_)
    if (!one.call.is_query && one.call.group == group && one.call.index < next &&
        one.words[note_word::state].load(relaxed) != 0)
      one.words[note_word::state].store(0, relaxed);
}

void crash_notes::forget_queries() {
  for (const auto& one : entries_)
    if (one.call.is_query)
      one.words[note_word::state].store(0, relaxed);
}

crash_notes::word* crash_notes::running_slot(group_id group) const {
  for (auto at = first_slot_word; at < word_count; at += note_words) {
    auto* note = memory_.get() + at;
    const auto state = note[note_word::state].load(std::memory_order_acquire);
    if ((state & note_state::in_call) != 0 && (state & (note_state::query | note_state::crashed)) == 0 &&
        note[note_word::group].load(relaxed) == group.value)
      return note;
  }
  return nullptr;
}

std::optional<noted_call> crash_notes::running(group_id group) const {
  const auto* note = running_slot(group);
  return note != nullptr ? read_note(note) : std::nullopt;
}

bool crash_notes::mark_running(group_id group) {
  auto* note = running_slot(group);
  if (note != nullptr)
    note[note_word::state].fetch_or(note_state::crashed);
  return note != nullptr;
}

std::vector<crash_notes::word*> crash_notes::query_slots(duration age_min) const {
  std::vector<word*> slots;
  for (auto at = first_slot_word; at < word_count; at += note_words) {
    auto* note = memory_.get() + at;
    const auto state = note[note_word::state].load(std::memory_order_acquire);
    if ((state & note_state::in_call) != 0 &&
        (state & (note_state::query | note_state::crashed)) == note_state::query &&
        query_age(note) >= age_min)
      slots.push_back(note);
  }
  return slots;
}

void crash_notes::age_queries(duration passed) {
  for (auto* note : query_slots({}))
    note[note_word::age].fetch_add(static_cast<std::uint64_t>(passed.count()), relaxed);
}

std::vector<slow_query> crash_notes::queries_older_than(duration age) const {
  std::vector<slow_query> queries;
  for (const auto* note : query_slots(age))
    if (auto call = read_note(note))
      queries.push_back({std::move(*call), query_age(note)});
  return queries;
}

std::vector<slow_query> crash_notes::mark_queries_older_than(duration age) {
  std::vector<slow_query> queries;
  for (auto* note : query_slots(age)) {
    auto call = read_note(note);
    if (!call)
      continue;
    note[note_word::state].fetch_or(note_state::crashed);
    queries.push_back({std::move(*call), query_age(note)});
  }
  return queries;
}

crash_notes::slot::slot(crash_notes* notes, group_id group, log_index index, bool is_query) noexcept {
  for (auto at = first_slot_word; notes != nullptr && at < word_count; at += note_words) {
    auto* note = notes->memory_.get() + at;
    std::uint64_t vacant = 0;
    if (note[note_word::state].load(relaxed) != vacant ||
        !note[note_word::state].compare_exchange_strong(vacant, note_state::claimed |
                                                                    (is_query ? note_state::query : 0)))
      continue;
    note[note_word::group].store(group.value, relaxed);
    note[note_word::index].store(index.value, relaxed);
    note[note_word::age].store(0, relaxed);
    words_ = note;
    return;
  }
}

crash_notes::slot::~slot() {
  if (is_writable())
    words_[note_word::state].store(0, std::memory_order_release);
}

bool crash_notes::slot::is_writable() const noexcept {
  return words_ != nullptr && (words_[note_word::state].load(relaxed) & note_state::crashed) == 0;
}

void crash_notes::slot::set_place(std::uint64_t place) noexcept {
  auto& state = words_[note_word::state];
  // This may undo a concurrent `mark_running`, whose call has then ended after all.
  state.store((state.load(relaxed) & ~note_state::in_call) | place, std::memory_order_release);
  std::atomic_signal_fence(std::memory_order_seq_cst);
}

void crash_notes::slot::enter_machine(std::uint64_t id) noexcept {
  if (!is_writable())
    return;
  words_[note_word::machine_id].store(id, relaxed);
  set_place(note_state::in_machine);
}

void crash_notes::slot::leave_machine() noexcept {
  if (is_writable())
    set_place(0);
}

void crash_notes::slot::enter_handler(const guarded_call& call) noexcept {
  if (!is_writable())
    return;
  write_note_call(words_, call);
  set_place(note_state::in_handler);
}

void crash_notes::slot::leave_handler() noexcept {
  if (is_writable())
    set_place(note_state::in_machine);
}

void crash_notes::slot::mark_crash() noexcept {
  if (words_ != nullptr && (words_[note_word::state].load(relaxed) & note_state::in_call) != 0)
    words_[note_word::state].fetch_or(note_state::crashed);
}

}  // namespace quorate
