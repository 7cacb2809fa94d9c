// SPDX-License-Identifier: BSD-3-Clause
#include "tests/harness/suites/replay.hpp"

#include "protocols/registry.hpp"
#include "tests/harness/sim/script.hpp"
#include "tests/harness/sim/shrink.hpp"

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <filesystem>
#include <fstream>

namespace quorate::testing {

namespace {

using options_of = std::function<options(std::size_t members)>;

/// \returns whether it is there now
bool write_file(const std::filesystem::path& file, const std::string& text) {
  std::error_code ignored;
  std::filesystem::create_directories(std::filesystem::absolute(file).parent_path(), ignored);
  std::ofstream out{file, std::ios::binary};
  out << text;
  out.close();
  if (!out.good())
    std::fprintf(stderr, "%s cannot be written\n", file.c_str());
  return out.good();
}

std::string script_line(const std::filesystem::path& file) {
  const auto* command = std::getenv("QUORATE_REPLAY");
  return command != nullptr ? std::string{command} + " --script " + file.string()
                            : "QUORATE_SCRIPT=" + file.string() + " " + program_invocation_name;
}

void make_small(const protocol& p, const scenario& s, const options_of& how, const std::string& scripts) {
  const auto small = shrink(s, p, how);
  auto check = check_of(small.failure);
  std::ranges::replace(check, ' ', '-');
  const auto file =
      std::filesystem::path{scripts} / (p.name + "-" + check + "-" + std::to_string(s.seed) + ".txt");
  if (write_file(file, "# " + small.failure + "\n" + to_text({p.name, small.smallest})))
    std::printf("made small in %llu runs: %s\nreplay: %s\n", static_cast<unsigned long long>(small.runs),
                small.failure.c_str(), script_line(file).c_str());
}

report replay(const protocol& p, const scenario& s, const run_options& wanted, const options_of& make,
              const std::string& scripts) {
  auto how = make(s.members);
  how.verify_every = 1;  // the very step is of interest now
  diagram picture;
  if (wanted.trace || !wanted.svg.empty())
    how.draw = &picture;
  if (wanted.steps)
    how.trace = stdout;
  if (wanted.steps || wanted.trace)
    std::printf("%s", text(s).c_str());
  auto result = run(s, p, how);
  if (wanted.trace)
    std::printf("%s", draw_text(picture, s, result.failure).c_str());
  if (!wanted.svg.empty())
    write_file(wanted.svg, draw_svg(picture, s, result.failure));
  std::printf("%s, seed %llu, %zu members: %s\n", p.name.c_str(), static_cast<unsigned long long>(s.seed),
              s.members, result.ok ? "ok" : result.failure.c_str());
  if (!result.ok && wanted.shrink)
    make_small(p, s, make, scripts);
  return result;
}

report refused(std::string why) {
  report r;
  r.failure = std::move(why);
  std::printf("%s\n", r.failure.c_str());
  return r;
}

}  // namespace

std::optional<report>
replay_if_asked(const std::function<std::unique_ptr<workload>()>& work, const protocol& ordering,
                const std::function<options(std::string_view protocol, std::size_t members)>& how,
                const std::string& scripts, const std::function<void(scenario&)>& shape) {
  const auto wanted = run_options_of_environment();
  // `conformance` replays its stages itself.
  if (!wanted.one_run() || std::getenv("QUORATE_STAGE") != nullptr)
    return std::nullopt;
  const auto of = [&](const protocol& p) -> options_of {
    return [&how, &work, name = p.name](std::size_t members) {
      auto result = how ? how(name, members) : options{};
      if (work)
        result.work = work;
      return result;
    };
  };
  const auto named = [&](const std::string& name) {
    return name == ordering.name ? &ordering : find_protocol(name);
  };
  if (!wanted.script.empty()) {
    const auto read = read_script(wanted.script);
    if (const auto* wrong = std::get_if<std::string>(&read))
      return refused(*wrong);
    const auto& found = std::get<script>(read);
    const auto* p = named(found.protocol);
    if (p == nullptr)
      return refused("there is no protocol " + found.protocol);
    return replay(*p, found.plan, wanted, of(*p), scripts);
  }
  const auto* p = wanted.protocol.empty() ? &ordering : named(wanted.protocol);
  if (p == nullptr)
    return refused("there is no protocol " + wanted.protocol);
  auto plan = wanted.scenario_of(p->name);
  if (shape)
    shape(plan);
  if (work)
    plan.machine = work()->machine();
  return replay(*p, plan, wanted, of(*p), scripts);
}

}  // namespace quorate::testing
