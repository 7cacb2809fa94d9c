// SPDX-License-Identifier: BSD-3-Clause
// Replicated actors whose handlers use the whole of `state`, in an order that the message's seed decides.
#pragma once

#include "actors/messages.pb.h"
#include "quorate/replicate.hpp"
#include "tests/compatibility/draws.hpp"

#include <array>
#include <map>
#include <vector>

namespace quorate::testing::actors_program {

struct Script {
  static constexpr std::string_view message_name = "Script";
  std::uint64_t seed = 0;
  std::uint32_t depth = 0;  ///< the generations of timers and messages that may follow

  friend bool inspect(auto& f, Script& x) {
    return f.object(x).fields(f.field("seed", x.seed), f.field("depth", x.depth));
  }
};

struct Named {
  static constexpr std::string_view message_name = "Named";
  std::string name;
  Script script;

  friend bool inspect(auto& f, Named& x) {
    return f.object(x).fields(f.field("name", x.name), f.field("script", x.script));
  }
};

struct Numbered {
  static constexpr std::string_view message_name = "Numbered";
  std::int32_t number = 0;
  Script script;

  friend bool inspect(auto& f, Numbered& x) {
    return f.object(x).fields(f.field("number", x.number), f.field("script", x.script));
  }
};

struct Wake {
  static constexpr std::string_view message_name = "Wake";
  Script script;

  friend bool inspect(auto& f, Wake& x) { return f.object(x).fields(f.field("script", x.script)); }
};

struct Read {
  static constexpr std::string_view message_name = "Read";
  std::string name;

  friend bool inspect(auto& f, Read& x) { return f.object(x).fields(f.field("name", x.name)); }
};

enum class colour : std::uint8_t { red, green, blue };

/// A stored value with fields of most kinds.
struct Record {
  static constexpr std::string_view message_name = "Record";
  std::string text;
  std::optional<std::int64_t> amount;
  std::vector<std::uint16_t> list;
  std::map<std::string, double> weights;
  bool flag = false;

  friend bool inspect(auto& f, Record& x) {
    return f.object(x).fields(f.field("text", x.text), f.field("amount", x.amount), f.field("list", x.list),
                              f.field("weights", x.weights), f.field("flag", x.flag));
  }
};

inline constexpr std::array actor_names{"rover", "teller", "office"};
inline constexpr std::array entity_names{"a", "b", "c", "{a}d"};
inline constexpr std::array timer_names{"", "retry", "expiry"};

/// Runs a script, and returns a summary of what it has read.
inline std::string perform(const Script& script, bool has_key, state& rows);

struct scripted {
  using internal = messages<Wake>;

  static std::string key(const Named& message) { return message.name; }
  static std::int32_t key(const Numbered& message) { return message.number; }
  static std::string key(const Read& message) { return message.name; }

  std::string on(const Script& script, state& rows) const { return perform(script, false, rows); }
  std::string on(const Named& message, state& rows) const { return perform(message.script, true, rows); }
  void on(const Numbered& message, state& rows) const { perform(message.script, true, rows); }
  void on(const Wake& message, state& rows) const {
    perform(message.script, message.script.seed % 2 == 0, rows);
  }
  Record on(const Read&, const state& rows) const { return rows.entity().value<Record>("record").get_or(); }
};

/// Runs in every group, and takes back the messages with a name.
struct rover : scripted {
  static constexpr std::uint32_t version = 2;

  using scripted::on;
  void on(const undelivered<Named>& back, state& rows) const {
    rows.map<std::string, bool>("returned").put(back.reason, back.rejected());
    perform({back.message.script.seed + 1, 0}, false, rows);
  }
};

/// Takes nothing back, so its failed messages become dead letters.
struct teller : scripted {
  static constexpr std::string_view keyspace = "bank";

  using scripted::key;
  static std::string key(const Script&) { return "a"; }
};

struct office : scripted {
  static constexpr std::string_view keyspace{""};

  using scripted::on;
  void on(const undelivered<Numbered>& back, state& rows) const {
    rows.value<std::string>("returned").put(back.reason);
  }
};

inline std::vector<replicated_actor> all_actors() {
  return {replicate<rover, Script, Named, Numbered, Read, undelivered<Named>>("rover"),
          replicate<teller, Script, Named, Numbered, Read>("teller"),
          replicate<office, Script, Named, Numbered, Read, undelivered<Numbered>>("office")};
}

class script_run {
public:
  script_run(const Script& script, bool has_key, state& rows)
      : random_(script.seed), depth_(script.depth), has_key_(has_key), rows_(rows) {}

  std::string run() {
    for (auto left = random_.between(1, 4); left > 0; --left)
      step();
    return std::move(seen_);
  }

private:
  void step() {
    const auto draw = random_.below(100);
    if (draw < 15 || (draw < 30 && !has_key_)) {
      use_collections(rows_);
    } else if (draw < 28) {
      auto entity = rows_.entity();
      use_collections(entity);
    } else if (draw < 30) {
      rows_.entity().clear();
    } else if (draw < 35) {
      seen_ +=
          std::to_string(rows_.now().time_since_epoch().count()) + " v" + std::to_string(rows_.version());
      rows_.value<std::uint64_t>("random").put(rows_.random().next());
    } else if (draw < 52) {
      use_timers();
    } else if (draw < 78) {
      send();
    } else if (draw < 95) {
      publish();
    } else {
      fail();
    }
  }

  Record new_record() {
    Record record;
    record.text.assign(random_.below(150), 't');
    if (random_.chance(50))
      record.amount = static_cast<std::int64_t>(random_.next());
    record.list.assign(random_.below(3), 300);
    record.weights.emplace(pick(random_, entity_names), -0.25);
    record.flag = random_.chance(50);
    return record;
  }

  template <class Owner>
  void use_collections(Owner& owner) {
    const auto draw = random_.below(4);
    if (draw == 0) {
      use_map(owner.template map<std::string, std::uint64_t>("names"), [&] {
        const std::string zeros(random_.below(3), '\0');
        return zeros + pick(random_, entity_names);
      });
    } else if (draw == 1) {
      use_map(owner.template map<std::pair<std::int16_t, colour>, std::uint64_t>("pairs"), [&] {
        const auto number = static_cast<std::int16_t>(static_cast<int>(random_.below(5)) - 2);
        return std::pair{number, static_cast<colour>(random_.below(3))};
      });
    } else if (auto value = owner.template value<Record>("record"); random_.chance(80)) {
      seen_ += std::to_string(value.get_or().text.size());
      value.put(new_record());
    } else {
      value.erase();
    }
  }

  template <class Key, class NewKey>
  void use_map(state_map<Key, std::uint64_t> map, const NewKey& new_key) {
    for (auto left = random_.between(1, 4); left > 0; --left) {
      const auto draw = random_.below(100);
      const auto key = new_key();
      if (draw < 60) {
        map.put(key, map.get_or(key) + draw);
      } else if (draw < 68) {
        map.erase(key);
      } else if (draw < 76) {
        map.erase_range(key, new_key());
      } else if (draw < 79) {
        map.clear();
      } else {
        scan_options<Key> options{.limit = 3, .reverse = draw % 2 == 0};
        (random_.chance(50) ? options.from : options.to) = key;
        for (const auto& entry : map.scan(options))
          seen_ += ' ' + std::to_string(entry.second);
      }
    }
  }

  /// The seed is even if the handler has a key, which a timer's message cannot tell otherwise.
  Script next_script() { return {random_.next() << 1 | (has_key_ ? 0 : 1), depth_ - 1}; }

  void use_timers() {
    const auto* name = pick(random_, timer_names);
    const auto delay = std::chrono::milliseconds{random_.chance(20) ? 0 : random_.below(5'000)};
    if (depth_ == 0 || random_.chance(25))
      seen_ += rows_.cancel(name) ? " cancelled" : " no timer";
    else if (random_.chance(85))
      rows_.schedule(name, delay, Wake{next_script()});
    else
      rows_.schedule(name, rows_.now() - delay, next_script());
  }

  template <class Class>
  void send_to(std::string_view actor) {
    const auto draw = random_.below(100);
    const auto script = next_script();
    if (draw < 60)
      rows_.send<Class>(actor, Named{pick(random_, entity_names), script});
    else if (draw < 95)
      rows_.send<Class>(actor, Numbered{static_cast<std::int32_t>(draw % 3) - 1, script});
    else
      rows_.send<Class>(actor, script);
  }

  void send() {
    if (depth_ == 0)
      return;
    // More than one Tick runs.
    const auto is_burst = depth_ == 1 && random_.chance(0.1);
    const auto draw = random_.below(100);
    for (auto left = is_burst ? 300 : 1; left > 0; --left)
      if (is_burst)
        rows_.send<rover>("rover", Named{"a", next_script()});
      else if (draw < 35)
        send_to<rover>(draw == 0 ? "nobody" : "rover");
      else if (draw < 70)
        send_to<teller>("teller");
      else
        send_to<office>("office");
  }

  void publish() {
    if (random_.chance(50))
      return rows_.publish(new_record());
    wire::Option event;
    event.set_name(pick(random_, entity_names));
    rows_.publish(event);
  }

  void fail() {
    const auto draw = random_.below(100);
    if (draw < 50)
      throw rejection{std::string(draw == 0 ? 2'000 : 5, 'r')};
    if (draw < 80)
      throw std::runtime_error{"a bug"};
    if (draw < 85)
      rows_.schedule("late", std::chrono::years{11}, Wake{});
    else if (draw < 90)
      rows_.schedule(std::string(256, 'n'), std::chrono::seconds{1}, Wake{});
    else if (draw < 95)
      rows_.map<std::string, bool>("long").put(std::string(4'001, 'k'), true);
    else if (draw < 99)
      static_cast<void>(rows_.value<Script>("record").get());
    else
      seen_.assign(70'000, 's');
  }

  prng random_;
  std::uint32_t depth_;
  bool has_key_;
  state& rows_;
  std::string seen_;
};

inline std::string perform(const Script& script, bool has_key, state& rows) {
  return script_run{script, has_key, rows}.run();
}

}  // namespace quorate::testing::actors_program
