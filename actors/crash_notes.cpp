// SPDX-License-Identifier: BSD-3-Clause
#include "actors/crash_notes.hpp"

#include "actors/hash.hpp"

#include <algorithm>
#include <cstring>

namespace quorate {

namespace {

// The memory is a row of notes: a header, the entries for earlier deaths, the threads' slots, and the suspect types.
constexpr std::size_t note_words = 64;
constexpr std::size_t note_entries = 63;
constexpr std::size_t first_slot_word = (1 + note_entries) * note_words;
constexpr std::size_t first_suspect_word = crash_notes::word_count - 64 * note_words;
constexpr std::uint64_t notes_format = 0x32'73'65'74'6f'6e'71'00;
constexpr std::size_t actor_bytes_max = 64;

/// The words of a note. Each text has a fixed place.
namespace note_word {
constexpr std::size_t state = 0;
constexpr std::size_t group = 1;
constexpr std::size_t index = 2;
constexpr std::size_t machine_id = 3;
constexpr std::size_t handler_id = 4;
constexpr std::size_t sizes = 5;     // of the three texts, 16 bits each
constexpr std::size_t deaths = 6;    // in an entry, with the faults in the upper half
constexpr std::size_t crashes = 6;   // of a suspect type
constexpr std::size_t doubts = 2;    // likewise; it is suspect from `crash_deaths` on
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
constexpr std::uint64_t in_probe = 32;
constexpr std::uint64_t aborted = 64;  // the probe
constexpr std::uint64_t untimed = 128;
constexpr std::uint64_t in_call = in_machine | in_handler;
}  // namespace note_state

constexpr auto relaxed = std::memory_order_relaxed;

std::atomic<bool> has_blamed_call = false;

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
  call.is_in_probe = (state & note_state::in_probe) != 0;
  return call;
}

void write_note_entry(crash_notes::word* note, const noted_call& call) {
  note[note_word::group].store(call.group.value, relaxed);
  note[note_word::index].store(call.index.value, relaxed);
  note[note_word::machine_id].store(call.id, relaxed);
  note[note_word::deaths].store(call.deaths | std::uint64_t{call.faults} << 32U, relaxed);
  write_note_call(note, {call.actor, call.message, call.key, call.id});
  note[note_word::key_hash].store(call.key_hash, relaxed);
  note[note_word::state].store((call.is_query ? note_state::query : 0) |
                                   (call.actor.empty() ? note_state::in_machine : note_state::in_handler),
                               std::memory_order_release);
}

duration query_age(const crash_notes::word* note) {
  return duration{static_cast<duration::rep>(note[note_word::age].load(relaxed))};
}

bool is_marked(const crash_notes::word* note) {
  return (note[note_word::state].load(relaxed) & note_state::crashed) != 0;
}

/// Returns whether the node has to end.
bool mark_or_abort(crash_notes::word* note) noexcept {
  const auto is_in_probe = (note[note_word::state].load(relaxed) & note_state::in_probe) != 0;
  note[note_word::state].fetch_or(is_in_probe ? note_state::aborted : note_state::crashed);
  if (!is_in_probe)
    has_blamed_call = true;
  return !is_in_probe;
}

std::vector<noted_call> read_entries(const crash_notes::word* memory) {
  std::vector<noted_call> calls;
  for (auto at = note_words; at < first_slot_word; at += note_words)
    if (auto call = read_note(memory + at)) {
      const auto counts = memory[at + note_word::deaths].load(relaxed);
      call->deaths = static_cast<std::uint32_t>(counts);
      call->faults = static_cast<std::uint32_t>(counts >> 32U);
      calls.push_back(std::move(*call));
    }
  return calls;
}

/// Returns the calls that may have ended the last process. If one is known to have, the others are innocent.
std::vector<noted_call> calls_at_death(const crash_notes::word* memory) {
  std::vector<noted_call> calls;
  for (auto at = first_slot_word; at < first_suspect_word; at += note_words) {
    auto call = read_note(memory + at);
    // A frequent query may well be running at two unrelated deaths, but one that fills the memory takes its time.
    if (!call || call->is_in_probe ||
        (call->is_query && !is_marked(memory + at) && query_age(memory + at) == duration{}))
      continue;
    (is_marked(memory + at) ? call->faults : call->deaths) = 1;
    calls.push_back(std::move(*call));
  }
  if (std::ranges::any_of(calls, &noted_call::faults))
    std::erase_if(calls, [](const noted_call& one) { return one.faults == 0; });
  return calls;
}

std::uint64_t hash_of_actor(std::string_view actor) {
  return hash_bytes(0, actor.substr(0, actor_bytes_max));
}

std::uint64_t hash_of_type(std::string_view actor, std::string_view message) {
  return hash_bytes(hash_of_actor(actor), message.substr(0, crash_notes::message_bytes_max)) | 1U;
}

bool is_type_note(const crash_notes::word* note, bool is_query) {
  const auto state = note[note_word::state].load(std::memory_order_acquire);
  return (state & note_state::in_call) != 0 && ((state & note_state::query) != 0) == is_query;
}

bool is_suspect_note(const crash_notes::word* note, bool is_query) {
  return is_type_note(note, is_query) && note[note_word::doubts].load(relaxed) >= crash_notes::crash_deaths;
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
  auto calls = is_own ? read_entries(words) : std::vector<noted_call>{};
  const auto last = is_own ? calls_at_death(words) : std::vector<noted_call>{};
  for (auto at = note_words; at < word_count; at += note_words)
    if (!is_own || at < first_suspect_word || (words[at].load(relaxed) & note_state::in_call) == 0)
      words[at + note_word::state].store(0, relaxed);
    else
      suspect_words_ = at + note_words - first_suspect_word;
  words[0] = notes_format;
  words[1] = program;

  std::vector<word*> counted;  // several threads may have crashed in calls of one type
  for (auto call : last) {
    if (const auto known = std::ranges::find_if(calls, [&](const noted_call& one) { return one.is(call); });
        known != calls.end()) {
      call.deaths += known->deaths;
      call.faults += known->faults;
      calls.erase(known);
    }
    // The same command comes again after a restart, but a query may come with another key each time.
    auto* type =
        call.has_crashed() || call.is_query ? suspect_note(call.actor, call.message, call.is_query) : nullptr;
    if (type != nullptr && !std::ranges::contains(counted, type)) {
      counted.push_back(type);
      type[note_word::doubts] += call.has_crashed() ? crash_deaths : 1;
      type[note_word::crashes] += call.has_crashed() ? 1 : 0;
    }
    calls.push_back(std::move(call));
  }
  // No trial needs a query's note.
  while (calls.size() > note_entries) {
    const auto query = std::ranges::find_if(calls, &noted_call::is_query);
    calls.erase(query != calls.end() ? query : calls.begin());
  }
  for (auto& call : calls) {
    auto* note = words + (1 + entries_.size()) * note_words;
    write_note_entry(note, call);
    entries_.push_back({std::move(call), note});
  }
}

bool noted_call::has_crashed() const {
  return faults > 0 || deaths >= crash_notes::crash_deaths;
}

bool crash_notes::entry::is_crash() const {
  return call.has_crashed() && words[note_word::state].load(relaxed) != 0;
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
  forget_suspects(true);
}

bool crash_notes::has_new_crash() noexcept {
  return has_blamed_call;
}

// --- suspect types -------------------------------------------------------------------------------

std::span<crash_notes::word> crash_notes::used_suspects() const {
  return {memory_.get() + first_suspect_word, suspect_words_.load(std::memory_order_acquire)};
}

crash_notes::word* crash_notes::suspect_note(std::string_view actor, std::string_view message,
                                             bool is_query) {
  const auto hash = hash_of_type(actor, message);
  for (auto used = used_suspects(); !used.empty(); used = used.subspan(note_words))
    if (is_type_note(used.data(), is_query) && used[note_word::key_hash].load(relaxed) == hash)
      return used.data();
  for (auto at = first_suspect_word; at < word_count; at += note_words) {
    auto* note = memory_.get() + at;
    if (std::uint64_t vacant = 0;
        !note[note_word::state].compare_exchange_strong(vacant, note_state::claimed))
      continue;
    write_note_entry(note, {.group = {},
                            .index = {},
                            .is_query = is_query,
                            .id = hash_of_actor(actor),
                            .actor = std::string{actor},
                            .message = std::string{message},
                            .key_hash = hash});
    const auto end = at + note_words - first_suspect_word;
    for (auto known = suspect_words_.load();
         known < end && !suspect_words_.compare_exchange_weak(known, end);) {
    }
    return note;
  }
  return nullptr;
}

void crash_notes::add_suspect(std::string_view actor, std::string_view message) {
  if (auto* note = suspect_note(actor, message, false))
    note[note_word::doubts] = crash_deaths;
}

void crash_notes::forget_suspects(bool is_query) {
  for (auto used = used_suspects(); !used.empty(); used = used.subspan(note_words))
    if (is_type_note(used.data(), is_query))
      used[note_word::state].store(0, relaxed);
}

std::optional<std::uint64_t> crash_notes::crashes_of_type(const guarded_call& call, bool is_query) const {
  std::optional<std::uint64_t> count;
  for (auto used = used_suspects(); !used.empty(); used = used.subspan(note_words)) {
    if (!is_suspect_note(used.data(), is_query) ||
        used[note_word::handler_id].load(relaxed) != hash_of_actor(call.actor))
      continue;
    if (used[note_word::key_hash].load(relaxed) == hash_of_type(call.actor, call.message))
      return used[note_word::crashes].load(relaxed);
    if (call.is_workflow)
      count = 0;
  }
  return count;
}

bool crash_notes::has_suspect_commands() const {
  for (auto used = used_suspects(); !used.empty(); used = used.subspan(note_words))
    if (is_suspect_note(used.data(), false))
      return true;
  return false;
}

std::vector<suspect_type> crash_notes::suspects() const {
  std::vector<suspect_type> types;
  for (auto used = used_suspects(); !used.empty(); used = used.subspan(note_words))
    if (auto type = read_note(used.data()); type && is_suspect_note(used.data(), type->is_query))
      types.push_back({std::move(type->actor), std::move(type->message), type->is_query,
                       used[note_word::crashes].load(relaxed)});
  return types;
}

// --- running calls -------------------------------------------------------------------------------

crash_notes::word* crash_notes::running_slot(group_id group) const {
  for (auto at = first_slot_word; at < first_suspect_word; at += note_words) {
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
  return note != nullptr && mark_or_abort(note);
}

std::vector<crash_notes::word*> crash_notes::query_slots(duration age_min) const {
  std::vector<word*> slots;
  for (auto at = first_slot_word; at < first_suspect_word; at += note_words) {
    auto* note = memory_.get() + at;
    const auto state = note[note_word::state].load(std::memory_order_acquire);
    if ((state & note_state::in_call) != 0 &&
        (state & (note_state::query | note_state::crashed | note_state::untimed)) == note_state::query &&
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
    if (auto call = read_note(note); call && mark_or_abort(note))
      queries.push_back({std::move(*call), query_age(note)});
  }
  return queries;
}

crash_notes::slot::slot(crash_notes* notes, group_id group, log_index index, slot_use use) noexcept {
  const auto claim = note_state::claimed | (use != slot_use::batch ? note_state::query : 0) |
                     (use == slot_use::untimed ? note_state::untimed : 0);
  for (auto at = first_slot_word; notes != nullptr && at < first_suspect_word; at += note_words) {
    auto* note = notes->memory_.get() + at;
    std::uint64_t vacant = 0;
    if (note[note_word::state].load(relaxed) != vacant ||
        !note[note_word::state].compare_exchange_strong(vacant, claim))
      continue;
    note[note_word::group].store(group.value, relaxed);
    note[note_word::index].store(index.value, relaxed);
    note[note_word::age].store(0, relaxed);
    words_ = note;
    return;
  }
}

crash_notes::slot::~slot() {
  if (!is_writable())
    return;
  set_place(0);
  // The file must not keep a key that is erased later.
  for (auto at = note_word::key; at < note_words; ++at)
    words_[at].store(0, relaxed);
  words_[note_word::state].store(0, std::memory_order_release);
}

bool crash_notes::slot::is_writable() const noexcept {
  return words_ != nullptr && (words_[note_word::state].load(relaxed) & note_state::crashed) == 0;
}

void crash_notes::slot::set_place(std::uint64_t place) noexcept {
  auto& state = words_[note_word::state];
  const auto before = state.load(relaxed);
  if ((before & note_state::in_probe) != 0)
    words_[note_word::age].store(0, relaxed);
  // This may undo a concurrent `mark_running`, whose call has then ended after all.
  state.store((before & ~(note_state::in_call | note_state::in_probe | note_state::aborted)) | place,
              std::memory_order_release);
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

void crash_notes::slot::enter_probe(const guarded_call& call) noexcept {
  if (!is_writable())
    return;
  write_note_call(words_, call);
  set_place(note_state::in_handler | note_state::in_probe);
}

bool crash_notes::slot::is_probe_aborted() const noexcept {
  return words_ != nullptr && (words_[note_word::state].load(relaxed) & note_state::aborted) != 0;
}

void crash_notes::slot::mark_crash() noexcept {
  if (words_ != nullptr && (words_[note_word::state].load(relaxed) & note_state::in_call) != 0)
    static_cast<void>(mark_or_abort(words_));
}

}  // namespace quorate
