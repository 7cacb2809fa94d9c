// SPDX-License-Identifier: BSD-3-Clause
// A word count: a singleton shares out the lines over a pool, and stores the sum in a replicated actor.
#pragma once
#include <quorate/quorate.hpp>

#include <sstream>

struct Count {
  std::string text;
  QUORATE_FIELDS(Count, text)
};
struct Counts {
  std::map<std::string, std::int64_t> words;
  QUORATE_FIELDS(Counts, words)
};
struct Job {
  std::string name;
  std::vector<std::string> lines;
  QUORATE_FIELDS(Job, name, lines)
};
struct Store {
  std::string job;
  Counts counts;
  std::uint64_t token = 0;
  QUORATE_FIELDS(Store, job, counts, token)
  QUORATE_DEFAULTS(counts)
};
struct Lookup {
  std::string job;
  QUORATE_FIELDS(Lookup, job)
};
QUORATE_MESSAGES(Count, Counts, Job, Store, Lookup)

inline Counts count_words(const std::string& text) {
  Counts counts;
  std::istringstream in{text};
  for (std::string word; in >> word;)
    ++counts.words[word];
  return counts;
}

struct counter {
  using handle = caf::typed_actor<caf::result<Counts>(Count)>;
  using idempotent = quorate::messages<Count>;  // another node may repeat it
};

inline counter::handle::behavior_type count() {
  return {[](const Count& line) { return count_words(line.text); }};
}

struct results {
  void on(const Store& store, quorate::state& state) const {
    state.fence("coordinator", store.token);  // rejects a token below the highest so far
    state.map<std::string, Counts>("jobs").put(store.job, store.counts);
  }
  Counts on(const Lookup& lookup, const quorate::state& state) const {
    return state.map<std::string, Counts>("jobs").get_or(lookup.job);
  }
};

struct coordinator {
  using handle = caf::typed_actor<caf::result<void>(Job)>;
};

/// A job at the coordinator. It is lost if the coordinator moves, and its sender gets unknown_outcome.
struct running_job {
  static constexpr int open_lines_max = 8;

  coordinator::handle::pointer self;
  quorate::instance_context context;
  Job job;
  caf::typed_response_promise<void> done;
  Counts sum = {};
  int open_lines = 0;
};

inline void advance(const std::shared_ptr<running_job>& run) {
  auto& cluster = run->context.cluster();
  const auto add = [run](const Counts& part) {
    for (const auto& [word, number] : part.words)
      run->sum.words[word] += number;
    --run->open_lines;
    advance(run);
  };
  const auto fail = [run](caf::error& error) {  // the line stays open, so nothing is stored
    run->job.lines.clear();
    if (run->done.pending())
      run->done.deliver(std::move(error));
  };
  for (auto& lines = run->job.lines; !lines.empty() && run->open_lines < running_job::open_lines_max;) {
    run->self->request(cluster.pool<counter>("counter"), caf::infinite, Count{lines.back()}).then(add, fail);
    lines.pop_back();
    ++run->open_lines;
  }
  if (run->open_lines == 0)
    run->done.delegate(cluster.actor<results>("results"),
                       Store{run->job.name, run->sum, run->context.token()});
}

inline coordinator::handle::behavior_type coordinate(coordinator::handle::pointer self,
                                                     const quorate::instance_context& context) {
  return {[=](const Job& job) -> caf::result<void> {
    if (job.name.empty())
      return quorate::reject_call("A job needs a name.");
    auto done = self->make_response_promise<void>();
    advance(std::make_shared<running_job>(running_job{self, context, job, done}));
    return done;
  }};
}
