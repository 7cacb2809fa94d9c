// SPDX-License-Identifier: BSD-3-Clause
// Runs the scrub of a node's journal.
#pragma once

#include "runtime/base/log/node_logger.hpp"
#include "runtime/observe/damage_board.hpp"
#include "runtime/storage/job_thread.hpp"
#include "runtime/storage/journal_scrub.hpp"

namespace quorate {

/// Scrubs on a thread of its own for as long as it lives, and shows the findings on the board. The arguments outlive it.
class node_scrub {
public:
  node_scrub(segment_journal& journal, damage_board& board, node_logger& log)
      : scrub_(journal,
               [&log](severity level, const std::string& line) { log.write(level, "journal", line); }),
        job_(std::make_shared<job_thread>(), journal_scrub::round_every,
             [this, &board](const std::stop_token&) {
               const auto pause = scrub_.round();
               const auto& found = scrub_.latest();
               board.set_journal(found.damage, found.obstacle, found.repairs);
               return pause;
             }) {}

private:
  journal_scrub scrub_;
  job_thread::job job_;
};

}  // namespace quorate
