// SPDX-License-Identifier: BSD-3-Clause
#include "tests/compatibility/transcript.hpp"

#include "actors/hash.hpp"
#include "tests/source_dir.hpp"

#include <doctest/doctest.h>

#include <cstdlib>
#include <fstream>
#include <iomanip>
#include <iostream>
#include <map>

namespace quorate::testing {

namespace {

void print_entry(std::string_view label, std::string_view bytes) {
  std::cout << label << ": " << std::hex << std::setfill('0');
  for (const auto c : bytes)
    if (c >= ' ' && c <= '~' && c != '\\')
      std::cout << c;
    else
      std::cout << '\\' << std::setw(2) << static_cast<unsigned>(static_cast<unsigned char>(c));
  std::cout << std::dec << '\n';
}

}  // namespace

void transcript::add(std::string_view label, std::string_view bytes) {
  static const auto prints = std::getenv("QUORATE_TRACE") != nullptr;
  digest_ = hash_bytes(hash_bytes(digest_, label), bytes);
  if (prints)
    print_entry(label, bytes);
}

void transcript::add(const store_batch& writes) {
  for (const auto& op : writes.ops()) {
    add(op.what == store_batch::op::kind::put ? "  put" : "  erase", op.key);
    add("    value", op.value);
  }
}

void check_against_release(const std::string& name, std::uint64_t seeds,
                           const std::function<void(prng&, transcript&)>& workload) {
  const auto digest_of = [&](std::uint64_t seed) {
    prng random{seed};
    transcript run;
    run.add(name + " seed", seed);
    workload(random, run);
    return run.digest();
  };
  const auto path = source_dir() + "/tests/compatibility/results/" + name + ".txt";
#ifdef QUORATE_RECORD_RESULTS
  std::ofstream out{path};
  for (std::uint64_t seed = 1; seed <= seeds; ++seed)
    out << seed << ' ' << digest_of(seed) << '\n';
  CHECK(out.flush().good());
#else
  std::map<std::uint64_t, std::uint64_t> recorded;
  std::ifstream in{path};
  for (std::uint64_t seed = 0, digest = 0; in >> seed >> digest;)
    recorded[seed] = digest;
  REQUIRE_MESSAGE(recorded.size() == seeds, "run tests/compatibility/record.sh");
  std::string differing;
  for (const auto& [seed, digest] : recorded)
    if (digest_of(seed) != digest)
      differing += " " + std::to_string(seed);
  CHECK_MESSAGE(differing.empty(),
                "these seeds differ from the release (docs/internals/testing.md):" << differing);
#endif
}

}  // namespace quorate::testing
