// SPDX-License-Identifier: BSD-3-Clause
// A workflow that splits a picture into bands, and has workers in other languages draw them.
#include <quorate/process.hpp>
#include <quorate/quorate.hpp>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

struct Picture {
  std::string name, tenant;
  std::int32_t width = 72, height = 24;
  bool urgent = false;
  QUORATE_FIELDS(Picture, name, tenant, width, height, urgent)
  QUORATE_DEFAULTS(width, height, urgent)
};
/// A task. Its result is the text of the rows from `first_row` up to `end_row`.
struct Render {
  std::int32_t width = 0, height = 0, first_row = 0, end_row = 0;
  QUORATE_FIELDS(Render, width, height, first_row, end_row)
};
QUORATE_MESSAGES(Picture, Render)

struct job {
  static constexpr std::string_view keyspace = "jobs";
  static constexpr std::int32_t side_max = 200;
  static constexpr std::int32_t band_rows = 4;
  static std::string key(const Picture& picture) { return picture.name; }

  std::string run(const Picture& picture, quorate::flow& flow) const {
    if (std::min(picture.width, picture.height) < 1 || std::max(picture.width, picture.height) > side_max)
      throw quorate::rejection{"the width and the height must be from 1 to " + std::to_string(side_max)};
    std::vector<Render> bands;
    for (std::int32_t row = 0; row < picture.height; row += band_rows)
      bands.push_back({picture.width, picture.height, row, std::min(row + band_rows, picture.height)});
    // The tenants take turns, and `quorate queue set` limits each of them.
    const quorate::task_options options{.heartbeat_timeout = std::chrono::seconds{30},
                                        .priority = picture.urgent ? 1 : 0,
                                        .group = picture.tenant};
    std::string text;
    for (const auto& band : flow.perform_all<std::string>(bands, options))
      text += band.value();
    return text;
  }
};

int main(int argc, char** argv) {
  quorate::begin_process();
  return quorate::run_process(argc, argv, {.actors = {quorate::make_workflow<job>("job")}});
}
