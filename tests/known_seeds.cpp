// SPDX-License-Identifier: BSD-3-Clause
#include "tests/known_seeds.hpp"

#include "tests/source_dir.hpp"

#include <cstdlib>
#include <fstream>
#include <iostream>
#include <map>

namespace quorate::testing {

namespace {

std::string seeds_file() {
  return source_dir() + "/tests/known_seeds.txt";
}

std::map<std::string, std::uint64_t> read_seeds() {
  std::map<std::string, std::uint64_t> seeds;
  std::ifstream in{seeds_file()};
  std::uint64_t seed = 0;
  for (std::string name; in >> seed && std::getline(in >> std::ws, name);)
    seeds[name] = seed;
  return seeds;
}

}  // namespace

std::optional<std::uint64_t> known_seed(const std::string& name) {
  const auto seeds = read_seeds();
  const auto found = seeds.find(name);
  return found == seeds.end() ? std::nullopt : std::optional{found->second};
}

void record_seed(const std::string& name, std::uint64_t seed) {
  auto seeds = read_seeds();
  if (seeds[name] == seed)
    return;
  if (std::getenv("QUORATE_WRITE_SEEDS") == nullptr) {
    std::cout << "OUTDATED SEED: " << name << std::endl;
    return;
  }
  seeds[name] = seed;
  std::ofstream out{seeds_file()};
  for (const auto& [key, value] : seeds)
    out << value << ' ' << key << '\n';
}

bool any_seed(const std::string& name, std::uint64_t last,
              const std::function<bool(std::uint64_t)>& exposes) {
  if (const auto seed = known_seed(name); seed && *seed <= last && exposes(*seed))
    return true;
  for (std::uint64_t seed = 1; seed <= last; ++seed)
    if (exposes(seed)) {
      record_seed(name, seed);
      return true;
    }
  return false;
}

}  // namespace quorate::testing
