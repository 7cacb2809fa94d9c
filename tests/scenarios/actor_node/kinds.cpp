// SPDX-License-Identifier: BSD-3-Clause
// A node whose messages have every kind of type, for openapi_types_test.py.
#include "tests/scenarios/actor_node/kinds.pb.h"
#include <quorate/process.hpp>
#include <quorate/quorate.hpp>

#include <array>
#include <map>
#include <set>
#include <variant>

namespace kinds {

enum class colour : std::uint8_t { red, green };
QUORATE_ENUM(colour)

struct Credit {
  std::int32_t amount = 7;
  QUORATE_FIELDS(Credit, amount)
  QUORATE_DEFAULTS(amount)
};
struct Debit {
  std::int32_t amount = 0;
  QUORATE_FIELDS(Debit, amount)
  QUORATE_DEFAULTS(amount)
};
/// It contains itself through a variant.
struct Tree {
  std::vector<std::variant<std::int32_t, Tree>> parts;
  QUORATE_FIELDS(Tree, parts)
};

// CAF knows none of the next structs by name.

struct folder {
  std::string name = "new";
  std::vector<folder> folders;
  std::vector<folder> links;
  QUORATE_FIELDS(folder, name, folders, links)
  QUORATE_DEFAULTS(name, folders, links)
};
/// Its levels look alike, but it is not recursive.
template <class Item>
struct box {
  std::vector<Item> items;
  QUORATE_FIELDS(box, items)
};
/// Its invariant refuses the initial value.
struct checked {
  int count = 0;
  int priority = 0;
  bool last = false;

  template <class Inspector>
  friend bool inspect(Inspector& f, checked& x) {
    return f.object(x).fields(f.field("count", x.count).invariant([](int n) { return n > 0; }),
                              f.field("priority", x.priority).fallback(5), f.field("a/b~", x.last));
  }
};
/// No sample value satisfies it.
struct picky {
  std::string code;
  int hidden = 0;

  template <class Inspector>
  friend bool inspect(Inspector& f, picky& x) {
    const auto is_valid = [](const std::string& text) { return text.size() == 3; };
    return f.object(x).fields(f.field("code", x.code).invariant(is_valid), f.field("hidden", x.hidden));
  }
};

struct Everything {
  bool flag = true;
  std::int8_t tiny = -1;
  std::uint32_t count = 0;
  std::int64_t large = 0;
  std::uint64_t larger = 0;
  float ratio = 0.5;
  double real = 0;
  std::string text = "none";
  std::u16string wide;
  colour paint = colour::green;
  std::chrono::seconds delay{900};
  std::set<int> numbers{1, 2};
  std::vector<bool> marks;
  std::array<std::uint8_t, 40> digest{};
  std::pair<int, std::string> pair;
  std::map<std::string, Credit> by_name;
  std::map<std::pair<int, int>, bool> by_point;
  std::optional<int> limit = 10;
  std::optional<Credit> credit;
  std::vector<std::optional<int>> gaps;
  std::variant<std::int32_t, std::string, Credit, Debit> choice;
  std::optional<picky> code;
  std::optional<checked> check;
  Tree tree;
  folder root;
  box<box<box<bool>>> boxes;
  Record record;
  QUORATE_FIELDS(Everything, flag, tiny, count, large, larger, ratio, real, text, wide, paint, delay, numbers,
                 marks, digest, pair, by_name, by_point, limit, credit, gaps, choice, code, check, tree, root,
                 boxes, record)
  QUORATE_DEFAULTS(flag, tiny, count, large, larger, ratio, real, text, wide, paint, delay, numbers, marks,
                   digest, pair, by_name, by_point, gaps, choice, tree, root, boxes, record)
};

struct oddly_named {
  static constexpr std::string_view message_name = R"(<b>{name}?#% "*\)";
  QUORATE_FIELDS(oddly_named)
};
/// A built-in schema has the same name.
struct run {
  static constexpr std::string_view message_name = "Run";
  std::string id;
  QUORATE_FIELDS(run, id)
};
struct Offer {
  std::string id;
  std::int32_t price = 0;
  QUORATE_FIELDS(Offer, id, price)
};
struct Tick {
  QUORATE_FIELDS(Tick)
};

}  // namespace kinds

QUORATE_MESSAGES(kinds::Credit, kinds::Debit, kinds::Tree, kinds::Everything, kinds::Offer, kinds::Tick)

namespace kinds {
namespace {

struct mirror {
  static constexpr bool in_every_keyspace = true;
  using internal = quorate::messages<Tick>;

  [[nodiscard]] Everything on(const Everything& all, const quorate::state&) const { return all; }
  [[nodiscard]] Record on(const Record& record, const quorate::state&) const { return record; }
  [[nodiscard]] std::vector<Credit> on(const Credit& credit, const quorate::state&) const { return {credit}; }
  [[nodiscard]] std::string on(const oddly_named&, const quorate::state&) const { return "odd"; }
  void on(const Debit& debit, quorate::state& state) const { state.publish(debit); }
  void on(const Tick&, quorate::state&) const {}
};

/// Responds to one offer with its price, and ends with it.
struct sale {
  using offer = quorate::awaited_signal<Offer, Credit>;
  using signals = quorate::messages<offer>;
  static constexpr std::string_view keyspace = "sales";
  static std::string key(const kinds::run& start) { return start.id; }
  static std::string key(const Offer& made) { return made.id; }

  [[nodiscard]] Debit run(const kinds::run&, quorate::flow& flow) const {
    const auto made = flow.receive<offer>();
    flow.respond(made, Credit{made->price});
    return {made->price};
  }
};

struct converter {
  using handle = caf::typed_actor<caf::result<Debit>(Credit)>;
};

converter::handle::behavior_type convert(converter::handle::pointer, const quorate::instance_context&) {
  return {[](const Credit& credit) { return Debit{-credit.amount}; }};
}

}  // namespace
}  // namespace kinds

int main(int argc, char** argv) {
  using namespace kinds;
  quorate::begin_process();
  quorate::program_parts parts;
  parts.actors = {quorate::replicate<mirror, Everything, Record, Credit, oddly_named, Debit>("mirror"),
                  quorate::make_workflow<sale>("sale")};
  parts.pools = {quorate::make_pool<converter>("converter", convert)};
  return quorate::run_process(argc, argv, std::move(parts));
}
