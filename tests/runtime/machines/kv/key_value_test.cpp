// SPDX-License-Identifier: BSD-3-Clause
// The key-value store against one that is as simple as it can be, and faults in its rows that must be seen.
#include "runtime/machines/kv/key_value.hpp"

#include "actors/bytes.hpp"
#include "actors/limits.hpp"
#include "actors/memory/memory_store.hpp"
#include "actors/prng.hpp"
#include "runtime/machines/kv/requests.hpp"
#include "runtime/machines/kv/rows.hpp"
#include "runtime/state/machine_view.hpp"
#include "tests/runtime/machines/kv/command_generator.hpp"
#include "tests/runtime/machines/kv/dumb_store.hpp"
#include "tests/tier.hpp"

#include <doctest/doctest.h>

#include <functional>

namespace quorate::testing::key_value_test {

namespace {

using namespace kvs;

/// Changes a row on its way into the store, or what is erased; false: it does not get there.
struct row_fault {
  std::function<bool(std::string& key, std::string& value)> put = {};
  std::function<bool(std::string& key)> erase = {};
};

class faulty_state : public machine_state {
public:
  faulty_state(machine_state& whole, const row_fault& wrong) : whole_(whole), wrong_(wrong) {}
  [[nodiscard]] std::optional<std::string> get(std::string_view key) const override {
    return whole_.get(key);
  }
  void scan(std::string_view from, std::string_view to,
            const std::function<bool(std::string_view, std::string_view)>& pair) const override {
    whole_.scan(from, to, pair);
  }
  [[nodiscard]] std::optional<std::pair<std::string, std::string>>
  last(std::string_view from, std::string_view upto) const override {
    return whole_.last(from, upto);
  }
  void put(std::string key, std::string value) override {
    if (!wrong_.put || wrong_.put(key, value))
      whole_.put(std::move(key), std::move(value));
  }
  void erase(std::string key) override {
    if (!wrong_.erase || wrong_.erase(key))
      whole_.erase(std::move(key));
  }
  void erase_range(std::string from, std::string to) override {
    whole_.erase_range(std::move(from), std::move(to));
  }
  void prefetch(std::vector<std::string> keys) override { whole_.prefetch(std::move(keys)); }
  [[nodiscard]] std::uint32_t level() const override { return whole_.level(); }

private:
  machine_state& whole_;
  const row_fault& wrong_;
};

struct store_on_disk {
  explicit store_on_disk(const history_limits& history = {}) : machine(history) {}

  std::vector<machine_answer> execute(const std::vector<msg::Command>& commands) {
    std::vector<std::string> bytes;
    std::vector<command_view> views;
    bytes.reserve(commands.size());
    for (const auto& c : commands)
      bytes.push_back(c.SerializeAsString());
    for (std::size_t i = 0; i < bytes.size(); ++i) {
      command_view v;
      v.kind = commands[i].has_advance() ? command_kind::node : command_kind::machine;
      v.body = bytes[i];
      v.who = who;
      views.push_back(v);
    }
    batch_state state{&rows, level};
    faulty_state own{state, wrong};
    std::vector<machine_answer> answers;
    machine.apply(log_index{batches}, views, own, answers);
    store_batch changes;
    state.keep(changes);
    REQUIRE(!rows.write(changes, log_index{++batches}));
    REQUIRE(answers.size() == commands.size());
    return answers;
  }
  machine_answer execute(const msg::Command& c) { return execute(std::vector{c}).front(); }
  template <class Answer>
  std::pair<errc, Answer> ask(const msg::Query& q) const {
    const auto answer = machine.query(q.SerializeAsString(), rows);
    Answer out;
    if (answer.code == errc::ok)
      REQUIRE(out.ParseFromString(answer.body));
    return {answer.code, out};
  }

  key_value machine;
  memory_store rows;
  row_fault wrong;
  std::uint64_t batches = 0;
  std::uint32_t level = 5;
  principal_view who = {};  ///< who sends what is executed; nobody: users are not judged
};

msg::Answer answer_in(const machine_answer& a) {
  msg::Answer out;
  REQUIRE(out.ParseFromString(a.shown.empty() ? a.body : a.shown));
  return out;
}

// --- what has to hold ----------------------------------------------------------------------------

dumb_item item_of(const entry& e) {
  return {std::string{e.value},
          std::string{e.content_type},
          static_cast<std::int64_t>(e.create),
          static_cast<std::int64_t>(e.mod.main),
          static_cast<std::int64_t>(e.version),
          static_cast<std::int64_t>(e.lease),
          static_cast<std::int64_t>(e.expires_at)};
}

std::optional<dumb_item> live_in(std::string_view bytes) {
  const auto e = bytes.empty() ? std::nullopt : decode_entry(bytes);
  return e && !e->deleted ? std::optional{item_of(*e)} : std::nullopt;
}

/// Looks at the rows themselves. \returns what is wrong, or nothing
std::string fault_of(const store_on_disk& s, const dumb_store& model, bool quiet) {
  const auto first = s.rows.get(head_key);
  const auto h = first ? decode_head(*first) : std::nullopt;
  if (!h)
    return "no head";
  std::map<std::string, entry> current;
  std::vector<std::string> held;
  s.rows.scan("c", "d", [&](std::string_view key, std::string_view value) {
    held.emplace_back(value);
    current[std::string{key.substr(1)}] = *decode_entry(held.back());
    return true;
  });
  std::uint64_t live = 0;
  std::set<std::pair<std::uint64_t, std::string>> attached;
  std::set<std::string> due;
  std::set<std::string> values;
  std::uint64_t live_bytes = 0;
  for (const auto& [key, e] : current) {
    live_bytes += e.deleted ? 0 : key.size() + e.value_bytes();
    if (e.referenced_bytes != 0)
      values.insert(value_key(e.mod));
    if (h->layout == row_layout::value_rows && e.value.size() > inline_value_bytes_max)
      return "the current row of " + key + " contains a long value";
    live += e.deleted ? 0 : 1;
    if (e.lease != 0)
      attached.insert({e.lease, key});
    if (e.expires_at != 0)
      due.insert(due_key(e.expires_at, due_kind::key, key));
  }
  if (h->layout == row_layout::value_rows && h->live_bytes != live_bytes)
    return "the head counts other live bytes";
  if (h->keys != live)
    return "K2: the head counts " + std::to_string(h->keys) + " keys, and there are " + std::to_string(live);
  s.rows.scan("k", "l", [&](std::string_view key, auto) {
    const auto id = byte_reader{key.substr(1)}.big<std::uint64_t>();
    if (attached.erase({id, std::string{key.substr(9)}}) == 0)
      attached.insert({0, "a row too many"});
    return true;
  });
  if (!attached.empty())
    return "K7: the keys of leases are not those that have them: " + attached.begin()->second;
  std::uint64_t leases = 0;
  s.rows.scan("l", "m", [&](std::string_view key, std::string_view value) {
    ++leases;
    due.insert(due_key(decode_lease(value)->due_at, due_kind::lease, key.substr(1)));
    return true;
  });
  if (leases != h->leases)
    return "the head counts other leases";
  std::set<std::string> there;
  s.rows.scan("d", "e", [&](std::string_view key, auto) { return there.insert(std::string{key}).second; });
  if (there != due || there.size() != h->due)
    return "the rows of what ends are not those of what has an end";
  std::vector<dumb_event> events;
  std::set<std::pair<std::string, place>> changed;
  std::uint64_t bytes = 0;
  std::string wrong;
  s.rows.scan("e", "f", [&](std::string_view, std::string_view value) {
    bytes += value.size();
    const change_row stored{value};
    for (std::size_t i = 0; i < stored.size(); ++i)
      if (const auto replaced = decode_entry(stored.at(i)->before);
          replaced && replaced->referenced_bytes != 0) {
        values.insert(value_key(replaced->mod));
        bytes += replaced->referenced_bytes;
      }
    const auto delivered =
        s.machine.events().at(0).expand(change_prefix, value, s.rows, {}).value_or(std::string{value});
    const change_row row{delivered};
    for (std::size_t i = 0; i < row.size(); ++i) {
      const auto c = *row.at(i);
      changed.insert({std::string{c.key}, c.at});
      events.push_back(
          {static_cast<std::int64_t>(c.at.main), std::string{c.key}, live_in(c.now), live_in(c.before)});
    }
    if (quiet && row.at(row.size() - 1)->at.main < h->compacted)
      wrong = "K9: a row of changes that nobody can ask for";
    return true;
  });
  there.clear();
  s.rows.scan("v", "w", [&](std::string_view key, auto) { return there.insert(std::string{key}).second; });
  if (there != values || (s.level < value_rows_level && !values.empty()))
    wrong = "the rows of values are not those that current rows and replaced entries refer to";
  if (bytes != h->history_bytes)
    wrong = "the head counts other bytes of history";
  for (const auto& [key, e] : current)
    if (e.deleted && !changed.contains({key, e.mod}))
      wrong = "K9: the deletion of " + key + " is kept, and its change is not";
  // K3 and K5: the events that are kept are the last ones of the model.
  if (events.size() > model.events.size() ||
      !std::equal(events.rbegin(), events.rend(), model.events.rbegin()))
    wrong = "K5: the events are not the model's";
  if (events.size() < model.events.size() &&
      (model.events.rbegin() + static_cast<std::ptrdiff_t>(events.size()))->revision >= model.compacted)
    wrong = "K5: an event is missing that is not compacted";
  return wrong;
}

/// Whether it reads, on any way through it, what was before this revision.
bool reads_below(const msg::Txn& t, std::int64_t revision) {
  for (const auto* branch : {&t.success(), &t.failure()})
    for (const auto& op : *branch)
      if ((op.range().revision() > 0 && op.range().revision() < revision) || reads_below(op.txn(), revision))
        return true;
  return false;
}

bool same(const google::protobuf::MessageLite& a, const google::protobuf::MessageLite& b) {
  return a.SerializeAsString() == b.SerializeAsString();
}

/// Whether measuring a range, and reading it one entry at a time, agree with its `whole` answer.
bool pages_agree(const store_on_disk& store, msg::Query q, const msg::RangeAnswer& whole) {
  auto& range = *q.mutable_range();
  range.set_measure(true);
  const auto measured = store.ask<msg::RangeAnswer>(q).second;
  msg::RangeAnswer plain;
  for (auto entry : whole.entries()) {
    entry.clear_ttl_ms();
    entry.clear_content_type();
    *plain.add_entries() = entry;
  }
  if (measured.selected() != whole.entries_size() || measured.selected_bytes() != plain.ByteSizeLong() ||
      measured.more() != whole.more() || measured.count() != whole.count() || !measured.entries().empty())
    return false;
  range.set_measure(false);
  range.set_bytes_max(1);
  range.clear_limit();
  for (int i = 0; i < whole.entries_size(); ++i) {
    const auto page = store.ask<msg::RangeAnswer>(q).second;
    const auto more = i + 1 < whole.entries_size() || whole.more();
    if (page.entries_size() != 1 || !same(page.entries(0), whole.entries(i)) ||
        page.count() != whole.count() || page.more() != more || page.truncated() != more)
      return false;
    range.set_after_key(page.entries(0).key());
  }
  return true;
}

/// Plays a seed's commands on both: at level 4, at level 5 or 6, or with an upgrade in between.
/// \returns the first difference, or nothing
std::string play(std::uint64_t seed, const row_fault& wrong = {}) {
  store_on_disk store;
  store.wrong = wrong;
  dumb_store model;
  command_generator draw{seed, model};
  prng random{seed + 1'000'000};
  std::vector<std::pair<msg::Command, machine_answer>> shown;
  const auto upgrade_round = seed % 3 == 0 ? 40 : seed % 3 == 1 ? 0 : static_cast<int>(random.between(1, 39));
  for (int round = 0; round < 40; ++round) {
    store.level = round < upgrade_round ? 4 : seed % 2 == 0 ? 5 : 6;
    std::vector<msg::Command> commands;
    std::vector<std::pair<errc, msg::Answer>> expected;
    for (auto n = random.between(1, 6); n > 0; --n) {
      commands.push_back(draw.command());
      msg::Answer answer;
      const auto code = model.execute(commands.back(), answer);
      expected.emplace_back(code, answer);
    }
    const auto answers = store.execute(commands);
    for (std::size_t i = 0; i < commands.size(); ++i) {
      const auto what = "round " + std::to_string(round) + ", " + commands[i].ShortDebugString() + ": ";
      if (answers[i].code != expected[i].first)
        return what + std::string{to_string(answers[i].code)} + " and not " +
               std::string{to_string(expected[i].first)} + ": " + answers[i].body;
      if (answers[i].code != errc::ok)
        continue;
      if (const auto own = answer_in(answers[i]); !same(own, expected[i].second))
        return what + own.ShortDebugString() + " and not " + expected[i].second.ShortDebugString();
      if (!answers[i].shown.empty())
        shown.emplace_back(commands[i], answers[i]);
    }
    if (auto fault = fault_of(store, model, false); !fault.empty())
      return "round " + std::to_string(round) + ": " + fault;
    for (int reads = 0; reads < 6; ++reads) {
      msg::Query q;
      draw.range(*q.mutable_range());
      const auto revision = q.range().revision();
      const auto code = q.range().key().empty()                      ? errc::invalid_command
                        : revision > model.revision                  ? errc::future_revision
                        : revision > 0 && revision < model.compacted ? errc::compacted
                                                                     : errc::ok;
      const auto [own, found] = store.ask<msg::RangeAnswer>(q);
      if (own != code || (code == errc::ok && !same(found, model.range(q.range()))))
        return "K4, round " + std::to_string(round) + ", " + q.ShortDebugString() + ": " +
               std::string{to_string(own)} + " " + found.ShortDebugString() + " and not " +
               std::string{to_string(code)} + " " + model.range(q.range()).ShortDebugString();
      if (reads == 0 && code == errc::ok && !pages_agree(store, q, found))
        return "pages, round " + std::to_string(round) + ", " + q.ShortDebugString();
    }
    // What was shown once can be made again until it is forgotten. What is left of a time to live is that of now.
    if (!shown.empty()) {
      const auto& [command, answer] = shown[random.below(shown.size())];
      msg::Query q;
      q.mutable_again()->set_command(command.SerializeAsString());
      q.mutable_again()->set_answer(answer.body);
      auto [code, found] = store.ask<msg::Answer>(q);
      auto first = answer_in(answer);
      const auto forgotten =
          first.revision() < model.compacted || reads_below(command.txn(), model.compacted);
      // The other branch may be the one that does.
      if (code != errc::ok && !(forgotten && code == errc::unknown_outcome))
        return "again, round " + std::to_string(round) + ": " + std::string{to_string(code)};
      const std::function<void(google::protobuf::Message&)> timeless = [&](google::protobuf::Message& m) {
        const auto* type = m.GetDescriptor();
        const auto* fields = m.GetReflection();
        for (int i = 0; i < type->field_count(); ++i) {
          const auto* f = type->field(i);
          if (f->name() == "ttl_ms" && type->name() == "KeyValue")
            fields->ClearField(&m, f);
          if (f->cpp_type() != google::protobuf::FieldDescriptor::CPPTYPE_MESSAGE)
            continue;
          if (f->is_repeated())
            for (int n = 0; n < fields->FieldSize(m, f); ++n)
              timeless(*fields->MutableRepeatedMessage(&m, f, n));
          else if (fields->HasField(m, f))
            timeless(*fields->MutableMessage(&m, f));
        }
      };
      timeless(first);
      timeless(found);
      if (code == errc::ok && !same(first, found))
        return "again, round " + std::to_string(round) + ", " + command.ShortDebugString() + ": " +
               found.ShortDebugString() + " and not " + first.ShortDebugString();
    }
  }
  // Until all is swept.
  for (int i = 0; i < 200; ++i) {
    msg::Command still;
    still.mutable_advance()->set_from_ms(static_cast<std::uint64_t>(model.clock));
    still.mutable_advance()->set_to_ms(static_cast<std::uint64_t>(model.clock));
    store.execute(still);
  }
  return fault_of(store, model, true);
}

}  // namespace

TEST_CASE(
    "the key-value store answers, and remembers, what a store that keeps every revision as a map does") {
  for (std::uint64_t seed = 1; seed <= quorate::testing::seeds_for_tier(1'500); ++seed) {
    const auto difference = play(seed);
    CAPTURE(seed);
    REQUIRE(difference == "");
  }
}

TEST_CASE("faults in the rows of the key-value store are seen") {
  struct row {
    std::string_view name;
    row_fault wrong;
  };
  const auto entries = [](auto f) {
    return row_fault{[f](std::string& key, std::string& value) {
                       if (!key.starts_with("c"))
                         return true;
                       const auto bytes = value;
                       auto e = *decode_entry(bytes);
                       f(e);
                       value = encode(e);
                       return true;
                     },
                     {}};
  };
  const auto changes = [](auto f) {
    return row_fault{[f](std::string& key, std::string& value) {
                       if (!key.starts_with("e"))
                         return true;
                       const auto bytes = value;
                       const change_row all{bytes};
                       change_writer out;
                       for (std::size_t i = 0; i < all.size(); ++i) {
                         auto c = *all.at(i);
                         f(c);
                         out.add(c);
                       }
                       value = out.finish();
                       return true;
                     },
                     {}};
  };
  const row rows[] = {
      {"a put keeps the creation of what was deleted",
       entries([](entry& e) { e.create = e.create > 2 && e.version == 1 ? e.create - 1 : e.create; })},
      {"a version is not begun anew", entries([](entry& e) { e.version += e.version == 1 ? 1 : 0; })},
      {"an old lease is not detached", {{}, [](std::string& key) { return !key.starts_with("k"); }}},
      {"what was before is taken after the write", changes([](change& c) { c.before = c.now; })},
      {"nothing was before", changes([](change& c) { c.before = {}; })},
      {"a deletion is kept when its change is swept",
       {{}, [](std::string& key) { return !key.starts_with("c"); }}},
      {"a row of changes is swept with the one before it",
       {{}, [](std::string& key) { return !key.starts_with("e"); }}},
      {"a replaced value is kept when its change is swept",
       {{}, [](std::string& key) { return !key.starts_with("v"); }}},
      {"a long value is not written",
       {[](std::string& key, std::string&) { return !key.starts_with("v"); }, {}}},
      {"a key ends a step too early",
       entries([](entry& e) { e.expires_at -= e.expires_at > 250 ? 250 : 0; })},
      {"the end of a key is forgotten when it is put again",
       {{}, [](std::string& key) { return !key.starts_with("d"); }}},
  };
  for (const auto& r : rows) {
    std::string first;
    std::uint64_t seed = 0;
    while (first.empty() && ++seed <= 50) {
      try {
        first = play(seed, r.wrong);
      } catch (const std::exception& e) {
        first = e.what();
      }
    }
    CHECK_MESSAGE(!first.empty(), r.name);
    MESSAGE(std::string{r.name} << ": seed " << seed << ": " << first.substr(0, 120));
  }
}

TEST_CASE("an old revision can be read until it is more than what is kept") {
  store_on_disk s{{20, std::uint64_t{1} << 30}};
  for (int i = 0; i < 100; ++i) {
    msg::Command c;
    c.mutable_put()->set_key("k");
    c.mutable_put()->set_value(std::to_string(i));
    REQUIRE(s.execute(c).code == errc::ok);
  }
  const auto at = [&](std::int64_t revision) {
    msg::Query q;
    q.mutable_range()->set_key("k");
    q.mutable_range()->set_revision(revision);
    return s.ask<msg::RangeAnswer>(q);
  };
  CHECK(at(81).second.entries(0).value() == "79");
  CHECK(at(80).first == errc::compacted);
  msg::Query status;
  status.set_status(true);
  CHECK(s.ask<msg::Status>(status).second.compacted() == 81);
}

TEST_CASE("history has no more bytes than it may, but for the newest revisions") {
  store_on_disk s{{1'000'000, 100'000}};
  SUBCASE("level 4") {
    s.level = 4;
  }
  SUBCASE("level 5") {
    s.level = 5;
  }
  for (int i = 0; i < 300; ++i) {
    msg::Command c;
    c.mutable_put()->set_key("k" + std::to_string(i % 7));
    c.mutable_put()->set_value(std::string(5'000, 'x'));
    REQUIRE(s.execute(c).code == errc::ok);
    REQUIRE(decode_head(*s.rows.get(head_key))->history_bytes < 130'000);
  }
}

TEST_CASE("how much of the past is kept is changed by a command") {
  store_on_disk s;
  msg::Command c;
  for (int i = 0; i < 100; ++i) {
    c.mutable_put()->set_key("k");
    REQUIRE(s.execute(c).code == errc::ok);
  }
  msg::Query status;
  status.set_status(true);
  CHECK(s.ask<msg::Status>(status).second.history_revisions_max() == 1'000'000);
  CHECK(s.ask<msg::Status>(status).second.compacted() == 0);
  c.mutable_keep_history()->set_revisions(10);
  REQUIRE(s.execute(c).code == errc::ok);
  auto after = s.ask<msg::Status>(status).second;
  CHECK(after.history_revisions_max() == 10);
  CHECK(after.history_bytes_max() == std::int64_t{1} << 30);
  CHECK(after.compacted() == after.revision() - 10);
  c.mutable_keep_history()->set_revisions(-1);
  CHECK(s.execute(c).code == errc::invalid_command);
  c.mutable_keep_history()->set_revisions(0);
  c.mutable_keep_history()->set_bytes(5);
  CHECK(s.execute(c).code == errc::invalid_command);
  CHECK(s.ask<msg::Status>(status).second.history_revisions_max() == 10);
}

TEST_CASE("what a command may not be is said in one sentence, and changes nothing") {
  store_on_disk s;
  const auto refused = [&](const std::function<void(msg::Command&)>& make, errc code) {
    msg::Command c;
    make(c);
    const auto before = s.rows.get(head_key);
    const auto answer = s.execute(c);
    CHECK(answer.code == code);
    CHECK(answer.body.ends_with("."));
    CHECK((!before || s.rows.get(head_key) == before));
  };
  s.execute(msg::Command{});
  using c = msg::Command;
  refused([](c&) {}, errc::invalid_command);
  refused([](c& m) { m.mutable_put()->set_key(std::string(4'097, 'k')); }, errc::invalid_command);
  refused(
      [](c& m) {
        m.mutable_put()->set_key("k");
        m.mutable_put()->set_value(std::string(pair_bytes_max, 'v'));
      },
      errc::too_large);
  refused(
      [](c& m) {
        for (int i = 0; i < 129; ++i)
          m.mutable_txn()->add_success()->mutable_put()->set_key(std::to_string(i));
      },
      errc::too_large);
  refused(
      [](c& m) {
        auto* t = m.mutable_txn();
        for (int i = 0; i < 8; ++i)
          t = t->add_success()->mutable_txn();
      },
      errc::too_large);
  refused([](c& m) { m.mutable_grant()->set_ttl(5); }, errc::invalid_command);
  refused(
      [](c& m) {
        m.mutable_grant()->set_id(1);
        m.mutable_grant()->set_ttl(9'000'000'001);
      },
      errc::invalid_command);
  refused(
      [](c& m) {
        m.mutable_grant()->set_id(1);
        m.mutable_grant()->set_ttl(-1);
      },
      errc::invalid_command);
  refused([](c& m) { m.mutable_compact()->set_revision(7); }, errc::future_revision);
  refused([](c& m) { m.mutable_increment(); }, errc::invalid_command);
  msg::Command advance;
  advance.mutable_advance()->set_to_ms(10);
  auto bytes = advance.SerializeAsString();
  command_view from_client;
  from_client.body = bytes;
  batch_state state{&s.rows};
  std::vector<machine_answer> answers;
  s.machine.apply(log_index{9}, {&from_client, 1}, state, answers);
  CHECK(answers.at(0).code == errc::invalid_command);
}

TEST_CASE("a command that would touch more than 100,000 keys is refused before it touches one") {
  store_on_disk s;
  for (int from = 0; from < 100'100;) {
    std::vector<msg::Command> many;
    for (int i = 0; i < 8'000 && from < 100'100; ++i, ++from) {
      many.emplace_back();
      many.back().mutable_put()->set_key("k" + std::to_string(from));
    }
    s.execute(many);
  }
  msg::Command all;
  all.mutable_delete_range()->set_key("k");
  all.mutable_delete_range()->set_range_end("l");
  CHECK(s.execute(all).code == errc::too_large);
  msg::Command txn;
  *txn.mutable_txn()->add_success()->mutable_delete_range() = all.delete_range();
  CHECK(s.execute(txn).code == errc::too_large);
  CHECK(decode_head(*s.rows.get(head_key))->keys == 100'100);
  all.mutable_delete_range()->set_range_end("k5");
  CHECK(s.execute(all).code == errc::ok);
}

TEST_CASE("keys that were there once count in a command that reads them as they were") {
  store_on_disk s;
  for (int from = 0; from < 50'100;) {
    std::vector<msg::Command> many;
    for (int i = 0; i < 8'000 && from < 50'100; ++i, ++from) {
      many.emplace_back();
      many.back().mutable_put()->set_key("k" + std::to_string(from));
    }
    s.execute(many);
  }
  const auto full = decode_head(*s.rows.get(head_key))->revision;
  msg::Command all;
  all.mutable_delete_range()->set_key("k");
  all.mutable_delete_range()->set_range_end("l");
  REQUIRE(s.execute(all).code == errc::ok);
  msg::Command read;
  for (int i = 0; i < 2; ++i) {
    CHECK(s.execute(read).code == (i == 0 ? errc::invalid_command : errc::ok));
    auto& range = *read.mutable_txn()->add_success()->mutable_range();
    range.set_key("k");
    range.set_range_end("l");
    range.set_count_only(true);
    range.set_revision(static_cast<std::int64_t>(full));
  }
  CHECK(s.execute(read).code == errc::too_large);
  // A query may read more, and not without end.
  msg::Query many;
  for (int i = 0; i < 45; ++i)
    *many.mutable_txn()->add_success() = read.txn().success(0);
  CHECK(s.ask<msg::TxnAnswer>(many).first == errc::too_large);
  many.mutable_txn()->mutable_success()->DeleteSubrange(3, 42);
  CHECK(s.ask<msg::TxnAnswer>(many).first == errc::ok);
  msg::Query forged;
  *read.mutable_txn()->mutable_success() = many.txn().success();
  while (read.txn().success_size() < 200)
    *read.mutable_txn()->add_success() = read.txn().success(0);
  forged.mutable_again()->set_command(read.SerializeAsString());
  msg::Answer answer;
  answer.set_revision(static_cast<std::int64_t>(full));
  answer.mutable_txn()->set_succeeded(true);
  forged.mutable_again()->set_answer(answer.SerializeAsString());
  CHECK(s.ask<msg::Answer>(forged).first == errc::too_large);
}

TEST_CASE("a transaction has so many parts in all, however they are nested") {
  store_on_disk s;
  msg::Command c;
  for (int i = 0; i < 20; ++i)
    for (int k = 0; k < 60; ++k)
      (i < c.txn().success_size() ? c.mutable_txn()->mutable_success(i) : c.mutable_txn()->add_success())
          ->mutable_txn()
          ->add_success()
          ->mutable_put()
          ->set_key(std::to_string(i * 100 + k));
  CHECK(s.execute(c).code == errc::too_large);
  c.mutable_txn()->mutable_success()->DeleteSubrange(10, 10);
  CHECK(s.execute(c).code == errc::ok);
}

TEST_CASE(
    "the keys of a lease go in one revision, and where they are too much in parts, when nobody can use it") {
  store_on_disk s;
  s.level = full_run() ? 5 : 4;
  const auto too_many = s.level == 5 ? 100 : 30;
  msg::Command grant;
  grant.mutable_grant()->set_id(5);
  grant.mutable_grant()->set_ttl(10);
  REQUIRE(s.execute(grant).code == errc::ok);
  std::vector<msg::Command> many(3'000);
  const auto fill = [&] {
    for (std::size_t i = 0; i < many.size(); ++i) {
      many[i].mutable_put()->set_key("k" + std::to_string(i));
      many[i].mutable_put()->set_lease(5);
    }
    for (std::size_t i = 0; i < many.size(); i += 30)
      s.execute({many.begin() + static_cast<std::ptrdiff_t>(i),
                 many.begin() + static_cast<std::ptrdiff_t>(std::min(i + 30, many.size()))});
  };
  fill();
  msg::Command revoke;
  revoke.mutable_revoke()->set_id(5);
  const auto before = decode_head(*s.rows.get(head_key))->revision;
  CHECK(answer_in(s.execute(revoke)).delete_range().deleted() == 3'000);
  CHECK(decode_head(*s.rows.get(head_key))->revision == before + 1);
  REQUIRE(s.execute(grant).code == errc::ok);
  // More bytes than one command may write.
  many.resize(static_cast<std::size_t>(too_many));
  for (auto& one : many)
    one.mutable_put()->set_value(std::string(1'400'000, 'v'));
  fill();
  const auto gone = answer_in(s.execute(revoke)).delete_range().deleted();
  CHECK(gone > 0);
  CHECK(gone < too_many);
  CHECK(s.execute(revoke).code == errc::no_such_lease);
  CHECK(s.execute(many[7]).code == errc::no_such_lease);
  CHECK(s.execute(grant).code == errc::lease_exists);
  // A node's clock goes on with the rest.
  REQUIRE(s.machine.clocks(s.rows).at(0).unfinished);
  for (auto clock = s.machine.clocks(s.rows).at(0); clock.unfinished;
       clock = s.machine.clocks(s.rows).at(0)) {
    msg::Command c;
    REQUIRE(c.ParseFromString(s.machine.move_clock(clock, 0, node_id{1})));
    REQUIRE(s.execute(c).code == errc::ok);
  }
  const auto h = *decode_head(*s.rows.get(head_key));
  CHECK(h.keys == 0);
  CHECK(h.leases == 0);
  CHECK(h.due == 0);
  CHECK(!s.machine.clocks(s.rows).at(0).awaited);
  CHECK(s.execute(grant).code == errc::ok);
}

TEST_CASE("a lease is its owner's and the administrators', and one user has no more than he may") {
  store_on_disk s;
  const auto by = [&](std::string_view name, bool is_admin) {
    s.who = {};
    s.who.name = name;
    s.who.is_admin = is_admin;
  };
  const auto grant = [](std::int64_t id) {
    msg::Command c;
    c.mutable_grant()->set_id(id);
    c.mutable_grant()->set_ttl(60);
    return c;
  };
  const auto revoke = [](std::int64_t id) {
    msg::Command c;
    c.mutable_revoke()->set_id(id);
    return c;
  };
  by("user/alice", false);
  REQUIRE(s.execute(grant(1)).code == errc::ok);
  REQUIRE(s.execute(grant(2)).code == errc::ok);
  by("user/bob", false);
  CHECK(s.execute(revoke(1)).code == errc::no_such_lease);
  by("user/admin", true);
  CHECK(s.execute(revoke(1)).code == errc::ok);

  by("user/alice", false);
  constexpr std::int64_t most = leases_of_user_max;
  for (std::int64_t next = 3; next <= most + 1;) {
    std::vector<msg::Command> some;
    for (; some.size() < 5'000 && next <= most + 1; ++next)
      some.push_back(grant(next));
    for (const auto& a : s.execute(some))
      REQUIRE(a.code == errc::ok);
  }
  CHECK(s.execute(grant(most + 2)).code == errc::too_large);
  by("user/bob", false);
  CHECK(s.execute(grant(most + 2)).code == errc::ok);
  by("user/alice", false);
  CHECK(s.execute(revoke(2)).code == errc::ok);
  CHECK(s.execute(grant(most + 3)).code == errc::ok);
  CHECK(s.execute(grant(most + 4)).code == errc::too_large);
}

TEST_CASE("a store that goes on from an earlier moment gives out no revision again, and leases live their "
          "time anew") {
  store_on_disk s;
  msg::Command grant;
  grant.mutable_grant()->set_id(5);
  grant.mutable_grant()->set_ttl(10);
  s.execute(grant);
  msg::Command put;
  put.mutable_put()->set_key("k");
  put.mutable_put()->set_lease(5);
  s.execute(put);
  for (int i = 0; i < 30; ++i) {
    msg::Command c;
    REQUIRE(c.ParseFromString(s.machine.move_clock(s.machine.clocks(s.rows).at(0), 250, node_id{1})));
    s.execute(c);
  }
  batch_state state{&s.rows};
  s.machine.go_on_from_earlier(state);
  store_batch changes;
  state.keep(changes);
  REQUIRE(!s.rows.write(changes, log_index{99}));
  CHECK(answer_in(s.execute(put)).revision() > 1'000'000'000);
  msg::Query lease;
  lease.mutable_lease()->set_id(5);
  CHECK(s.ask<msg::LeaseAnswers>(lease).second.list(0).ttl_ms() == 10'000);
  msg::Query old;
  old.mutable_range()->set_key("k");
  old.mutable_range()->set_revision(2);
  CHECK(s.ask<msg::RangeAnswer>(old).first == errc::compacted);
}

}  // namespace quorate::testing::key_value_test
