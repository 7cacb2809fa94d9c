// SPDX-License-Identifier: BSD-3-Clause
// A node that runs the release which the variable RELEASE names, for releases_test.py.
#include <quorate/process.hpp>
#include <quorate/quorate.hpp>

#include <cstdlib>

enum class tier : std::uint8_t { basic, gold };
QUORATE_ENUM(tier)

struct Pay {
  std::string card;
  std::int64_t cents = 0;
  tier level = tier::basic;
  QUORATE_FIELDS(Pay, card, cents, level)
  QUORATE_DEFAULTS(level)
};
struct Show {
  std::string card;
  QUORATE_FIELDS(Show, card)
};
QUORATE_MESSAGES(Pay, Show)

namespace {

template <class Number>
struct account {
  Number balance = 0;
  tier level = tier::basic;
  std::optional<double> limit = HUGE_VAL;
  QUORATE_FIELDS(account, balance, level, limit)
};
struct converted_account : account<double> {
  QUORATE_FIELDS(converted_account, balance, level, limit)
  QUORATE_CONVERTED(balance, [](std::int64_t cents) { return static_cast<double>(cents); })
};

template <class Account>
struct cards {
  using stored = quorate::stored_types<quorate::stored_value<"account", Account>>;
  static std::string key(const auto& message) { return message.card; }

  void on(const Pay& pay, quorate::state& state) const {
    auto kept = stored::template get<"account">(state);
    auto now = kept.get_or();
    now.balance += static_cast<decltype(now.balance)>(pay.cents);
    now.level = pay.level;
    kept.put(now);
  }
  [[nodiscard]] std::int64_t on(const Show&, const quorate::state& state) const {
    return static_cast<std::int64_t>(stored::template get<"account">(state).get_or().balance);
  }
};

struct sharded_cards : cards<account<std::int64_t>> {
  static constexpr std::string_view keyspace = "k";
};

/// Passes each payment on, and keeps the last one.
template <class Cards, class Number>
struct till {
  static constexpr std::string_view keyspace = "k";
  using stored = quorate::stored_types<quorate::stored_value<"last", Number>>;
  static std::string key(const Pay& pay) { return pay.card; }

  void on(const Pay& pay, quorate::state& state) const {
    stored::template get<"last">(state).put(static_cast<Number>(pay.cents));
    state.send<Cards>("cards", pay);
  }
};

template <class Cards, class Number = std::int64_t>
std::vector<quorate::replicated_actor> release() {
  return {quorate::replicate<Cards>("cards"), quorate::replicate<till<Cards, Number>>("till")};
}

}  // namespace

int main(int argc, char** argv) {
  quorate::begin_process();
  const std::map<std::string, std::vector<quorate::replicated_actor>> releases{
      {"first", release<cards<account<std::int64_t>>>()},
      {"retyped", release<cards<account<double>>>()},
      {"converted", release<cards<converted_account>>()},
      {"sharded", release<sharded_cards>()},
      {"other_till", release<cards<account<std::int64_t>>, double>()}};
  quorate::program_parts parts;
  parts.actors =
      releases.at(std::getenv("RELEASE"));  // NOLINT(concurrency-mt-unsafe): there is no other thread yet
  return quorate::run_process(argc, argv, std::move(parts));
}
