// SPDX-License-Identifier: BSD-3-Clause
// The samples as people run them: whole programs beside real nodes, of which one is killed in the middle.
#include "actors/hash.hpp"
#include "actors/prng.hpp"
#include "actors/sanitized.hpp"
#include "tests/built_files.hpp"
#include "tests/harness/core/temporary_directory.hpp"
#include "tests/harness/process/certificates.hpp"
#include "tests/harness/process/process_cluster.hpp"
#include "tests/process/waiting.hpp"
#include "tests/source_dir.hpp"
#include "tests/tier.hpp"

#include <doctest/doctest.h>

#include <csignal>
#include <cstdio>
#include <fstream>
#include <map>
#include <sstream>
#include <thread>

namespace samples_test {

namespace {

using namespace quorate::testing;
using namespace std::chrono_literals;
using words = std::vector<std::string>;

constexpr process_end well{0, 0};
constexpr process_end badly{1, 0};

/// With certificates, which the programs find as people have them find theirs. Over HTTP anybody may look.
cluster_plan encrypted(cluster_plan plan, const certificates& all) {
  plan.more_spec += all.spec(false, "  access = \"open\"\n");
  ::setenv("QUORATE_IDENTITY", all.file("admin").c_str(), 1);
  return plan;
}

/// A cluster, and programs beside it.
struct stage {
  explicit stage(cluster_plan plan = {}) : cluster(encrypted(std::move(plan), all)) {
    REQUIRE(cluster.start());
  }

  [[nodiscard]] std::string peers() const { return addresses(&process_cluster::peer_port); }
  [[nodiscard]] std::string addresses(std::uint16_t (process_cluster::*port)(std::size_t) const) const {
    std::string out;
    for (std::size_t n = 1; n <= cluster.size(); ++n)
      out += (n > 1 ? "," : "") + std::string{"127.0.0.1:"} + std::to_string((cluster.*port)(n));
    return out;
  }
  /// With the options that every sample has.
  [[nodiscard]] words call(const std::string& program, const words& more) const {
    words all{program, "--cluster=processes", "--nodes=" + peers()};
    all.insert(all.end(), more.begin(), more.end());
    return all;
  }
  finished_program run(const std::string& program, const words& more,
                       std::chrono::milliseconds within = 90s) const {
    return run_program(call(program, more), files.path(), within);
  }
  std::string output_of(const std::string& program, const words& more) const {
    const auto ended = run(program, more);
    CHECK_MESSAGE(ended.end == well, ended.errors);
    return ended.output;
  }
  child_process begin(const std::string& program, const words& more) const {
    child_process out;
    REQUIRE(out.start(call(program, more), files.path() / "out", files.path() / "errors"));
    return out;
  }

  certificates all{cli_program()};
  process_cluster cluster;
  temporary_directory files;
};

/// Text that follows from a number; some words are much more frequent than others.
std::string text_of(std::uint64_t seed, std::size_t count) {
  quorate::prng random{seed};
  std::string out;
  for (std::size_t i = 0; i < count; ++i)
    out += "w" + std::to_string(random.below(1 + random.below(3'000))) + (i % 12 == 11 ? "\n" : " ");
  return out;
}

words write_texts(const stage& s) {
  words files;
  for (std::uint64_t i = 0; i < 8; ++i) {
    files.push_back(s.files.path() / ("text" + std::to_string(i)));
    std::ofstream{files.back()} << text_of(i + 1, full_run() ? 60'000 : 6'000);
  }
  return files;
}

double seconds_in(const std::string& json) {
  return std::strtod(json.c_str() + json.find("\"seconds\":") + 10, nullptr);
}

}  // namespace

TEST_CASE("map_reduce is faster with four workers than with one" * doctest::test_suite("timed")) {
  stage s;
  const std::string program = built_file("samples/map_reduce/map_reduce");
  const auto seconds_of = [&](const std::string& job) {
    auto arguments = write_texts(s);
    arguments.insert(arguments.begin(), {"run", job, "--json", "--wait-ms=250"});
    return seconds_in(s.output_of(program, arguments));
  };
  const auto first = s.begin(program, {"work"});
  const auto one = seconds_of("slow");
  const auto second = s.begin(program, {"work"});
  const auto third = s.begin(program, {"work"});
  const auto fourth = s.begin(program, {"work"});
  CHECK(seconds_of("fast") < one);
}

TEST_CASE("map_reduce finds what one process finds, though a worker and a node are killed") {
  stage s;
  const auto files = write_texts(s);
  const std::string program = built_file("samples/map_reduce/map_reduce");
  const auto with = [&](words first, const words& list) {
    first.insert(first.end(), list.begin(), list.end());
    return first;
  };
  auto doomed = s.begin(program, {"work"});
  auto second = s.begin(program, {"work"});
  auto third = s.begin(program, {"work"});
  auto fourth = s.begin(program, {"work"});
  // The workers connect meanwhile, so that the first kill finds them busy.
  CHECK(!s.output_of(program, with({"run", "first", "--wait-ms=250"}, files)).empty());
  for (const std::string function : {"word_count", "inverted_index"}) {
    std::thread trouble{[&] {
      std::this_thread::sleep_for(500ms);
      if (doomed.running())
        doomed.end();
      s.cluster.kill9(function == "word_count" ? 1 : 2);
    }};
    const auto found =
        s.output_of(program, with({"run", "job", "--wait-ms=300", "--function=" + function}, files));
    trouble.join();
    CHECK(!found.empty());
    CHECK(found == s.output_of(program, with({"alone", "--function=" + function}, files)));
    s.cluster.launch(function == "word_count" ? 1 : 2);
    REQUIRE(s.cluster.wait_all_healthy(20s));
  }
  auto failed = s.run(program, with({"run", "bad", "--function=fails"}, {files[3]}));
  CHECK(failed.end == badly);
  CHECK(failed.errors.find("text3: deliberate failure") != std::string::npos);
  failed = s.run(program, {"run", "gone", s.files.path() / "nowhere"});
  CHECK(failed.errors.find("nowhere: the file cannot be read") != std::string::npos);
  auto waits = s.begin(program, with({"run", "taken", "--wait-ms=3000"}, {files[3]}));
  const auto is_submitted = [&] {
    const auto reply = s.cluster.client(3).get("/kv/mr-jobs%2Ftaken");
    return reply && reply->status == 200;
  };
  for (int i = 0; i < 1'000 && !is_submitted(); ++i)
    std::this_thread::sleep_for(20ms);
  failed = s.run(program, with({"run", "taken"}, {files[3]}));
  CHECK(failed.errors.find("job \"taken\" already exists") != std::string::npos);
  CHECK(waits.wait(30s) == well);
  // An empty file has no words.
  std::ofstream{s.files.path() / "empty"}.close();
  CHECK(s.output_of(program, {"run", "nothing", s.files.path() / "empty"}) == "");
  const auto lost =
      run_program({program, "--cluster=processes", "--nodes=127.0.0.1:1", "work"}, s.files.path(), 20s);
  CHECK(lost.end == badly);
  CHECK_MESSAGE(lost.errors.find("no response from 127.0.0.1:1") != std::string::npos, lost.errors);
}

TEST_CASE("stream counts every event once, though a producer, a consumer and a node are killed") {
  stage s;
  const std::string program = built_file("samples/stream/stream");
  auto first = s.begin(program, {"consume", "--late-ms=100000000"});
  auto second = s.begin(program, {"consume", "--late-ms=100000000"});
  auto broken = s.begin(program, {"produce", "anna", "--count=1500"});
  auto whole = s.begin(program, {"produce", "bert", "--count=1500"});
  std::this_thread::sleep_for(300ms);
  broken.end();
  first.end();
  s.cluster.kill9(3);
  CHECK(s.run(program, {"produce", "anna", "--count=1500"}).end == well);
  CHECK(whole.wait(60s) == well);
  s.cluster.launch(3);
  const auto expected =
      run_program({program, "alone", "anna", "bert", "--count=1500"}, s.files.path()).output;
  std::string found;
  for (int i = 0; i < 300 && found != expected; ++i) {
    std::this_thread::sleep_for(300ms);
    found = s.output_of(program, {"result"});
  }
  CHECK(found == expected);
}

TEST_CASE("blobs come out to the bit, each piece is stored once, and what nobody needs goes") {
  stage s{{.program = built_file("samples/blobs/blob_node")}};
  const std::string program = built_file("samples/blobs/blob");
  std::string bytes(std::size_t{full_run() ? 64U : 8U} << 20, '\0');
  quorate::prng random{7};
  for (std::size_t i = 0; i + 8 <= bytes.size(); i += 8)
    for (auto [k, word] = std::pair{std::size_t{0}, random.next()}; k < 8; ++k, word >>= 8)
      bytes[i + k] = static_cast<char>(word);
  const auto film = s.files.path() / "film";
  std::ofstream{film, std::ios::binary} << bytes;
  std::thread trouble{[&] {
    std::this_thread::sleep_for(full_run() ? 1000ms : 200ms);
    s.cluster.kill9(2);
  }};
  s.output_of(program, {"put", "film", film, "--type=video/mp4", "--tags=cat,night"});
  trouble.join();
  s.cluster.launch(2);
  REQUIRE(s.cluster.wait_all_healthy(60s));
  const auto back = s.files.path() / "back";
  // A download that was broken off goes on, and what was there of something else is written anew.
  std::ofstream{back, std::ios::binary} << bytes.substr(0, 5'000'000) << "something else";
  s.output_of(program, {"get", "film", back});
  CHECK(file_text(back) == bytes);
  CHECK(s.output_of(program, {"find", "cat"}) ==
        "film video/mp4 " + std::to_string(bytes.size()) + " cat,night\n");
  CHECK(s.output_of(program, {"find", "dog"}) == "");
  auto http = s.cluster.client(1);
  const auto whole = http.get("/blobs/film");
  REQUIRE(whole);
  CHECK(whole->body == bytes);
  CHECK(whole->header.find("video/mp4") != std::string::npos);
  const auto part =
      http.raw("GET /blobs/film HTTP/1.1\r\nHost: localhost\r\nRange: bytes=1000000-2999999\r\n\r\n");
  REQUIRE(part);
  CHECK(part->status == 206);
  CHECK(part->body == bytes.substr(1'000'000, 2'000'000));
  CHECK(http.raw("GET /blobs/film HTTP/1.1\r\nHost: localhost\r\nRange: bytes=99999999-\r\n\r\n")->status ==
        416);
  CHECK(http.get("/blobs/none")->status == 404);
  // The same with a byte in front: nearly all of it is there already.
  std::ofstream{film, std::ios::binary} << "x" << bytes;
  const auto begun = std::chrono::steady_clock::now();
  s.output_of(program, {"put", "copy", film});
  std::printf("blobs: %zu MiB that are there already, but for a byte: %.2f s\n", bytes.size() >> 20,
              std::chrono::duration<double>(std::chrono::steady_clock::now() - begun).count());
  s.output_of(program, {"drop", "film"});
  // One that is killed in the middle holds pieces until its lease has ended and somebody collects.
  auto broken = s.begin(program, {"put", "never", s.files.path() / "back"});
  std::this_thread::sleep_for(300ms);
  broken.end();
  std::this_thread::sleep_for(6s);
  s.output_of(program, {"collect"});
  s.output_of(program, {"get", "copy", s.files.path() / "copy"});
  CHECK(file_text(s.files.path() / "copy") == "x" + bytes);
}

TEST_CASE(
    "scheduler learns which workers are good at what, in simulated time and beside a node that is killed") {
  stage s;
  const std::string program = built_file("samples/scheduler/scheduler");
  // Of each block a row: policy, makespan, p99. Seeds that nobody has tuned with.
  const auto simulated = run_program({program, "simulate", "--seeds=40", "--first=500000"}, s.files.path(),
                                     quorate::sanitized ? 240s : 60s);
  REQUIRE_MESSAGE(simulated.end.has_value(), "the simulation timed out");
  REQUIRE_MESSAGE(simulated.end == well, simulated.errors);
  std::istringstream in{simulated.output};
  std::vector<std::map<std::string, std::pair<double, double>>> blocks;
  for (std::string line; std::getline(in, line);) {
    std::istringstream row{line};
    std::string policy, word;
    double makespan = 0;
    double p99 = 0;
    if (line.starts_with("workers"))
      blocks.emplace_back();
    else if (row >> policy >> word >> makespan >> word >> word >> p99)
      blocks.back()[policy] = {makespan, p99};
  }
  REQUIRE(blocks.size() == 2);
  for (std::size_t i = 0; i < 2; ++i) {
    auto& b = blocks[i];
    const auto best = [&](auto figure) {
      return std::min(b["round_robin"].*figure, b["least_connections"].*figure);
    };
    const auto share = i == 0 ? 0.8 : 1.03;
    CHECK(b["learner"].first <= share * best(&std::pair<double, double>::first));
    CHECK(b["learner"].second <= share * best(&std::pair<double, double>::second));
    CHECK(b["learner"].first <= 1.03 * b["adaptive"].first);
    CHECK(b["learner"].second <= 1.03 * b["adaptive"].second);
  }
  auto quick = s.begin(program, {"work", "quick"});
  auto other = s.begin(program, {"work", "other"});
  auto slow = s.begin(program, {"work", "slow", "--slow=5"});
  for (const std::string worker : {"quick", "other", "slow"})
    REQUIRE(soon([&] {
      const auto reply = s.cluster.client(1).get("/kv/scheduler%2Fworkers%2F" + worker);
      return reply && reply->status == 200;
    }));
  std::thread trouble{[&] {
    std::this_thread::sleep_for(1s);
    s.cluster.kill9(3);
  }};
  const auto table = s.output_of(program, {"run", "--jobs=80"});
  trouble.join();
  std::printf("%s", table.c_str());
  CHECK(table.find("learner") != std::string::npos);
}

TEST_CASE("lease list prints one row per lease") {
  stage s;
  const auto lease = [&](words arguments) {
    arguments.insert(arguments.begin(),
                     {cli_program(), "--endpoints=" + s.addresses(&process_cluster::http_port), "lease"});
    const auto result = run_program(arguments, s.files.path());
    REQUIRE_MESSAGE(result.end == well, result.errors);
    return result.output;
  };
  CHECK(lease({"list"}) == "");
  std::map<std::string, std::uint64_t> granted;
  for (const auto ttl_ms : {600'000U, 700'000U, 800'000U})
    granted[std::to_string(std::stoull(lease({"grant", std::to_string(ttl_ms) + "ms"})))] = ttl_ms;
  REQUIRE(granted.size() == 3);

  std::istringstream table{lease({"list"})};
  for (std::string line; std::getline(table, line);) {
    CAPTURE(line);
    std::string id;
    std::uint64_t remaining_ms = 0;
    std::istringstream{line} >> id >> remaining_ms;
    CHECK(remaining_ms > 0);
    CHECK(line.ends_with("\t" + std::to_string(granted.at(id))));
    granted.erase(id);
  }
  CHECK(granted.empty());
}

TEST_CASE("the Python client loses nothing while a node is killed") {
  stage s;
  const auto script = s.files.path() / "test.py";
  std::ofstream{script} << R"(
import itertools, sys, threading, time
sys.path.insert(0, sys.argv[1])
import quorate
cluster = quorate.Cluster(*sys.argv[2].split(","))
other = quorate.Cluster(*sys.argv[2].split(","))
first = cluster.put("conf/colour", b"red")
seen = []
def follow():
    for revision, events in other.watch("conf/", first):
        seen.append(revision)
        if len(seen) == 301:
            return
watcher = threading.Thread(target=follow, daemon=True)
watcher.start()
assert [cluster.append("k", {"n": i}) for i in range(100)] == list(range(100))
print("ready", flush=True)
for i in range(300):
    cluster.put(f"conf/{i % 7}", str(i).encode())
    time.sleep(0.005)
assert [(i, v["n"]) for i, k, v in cluster.log()] == [(i, i) for i in range(100)]
assert cluster.get("conf/colour") == b"red" and cluster.get("none") is None
assert dict(cluster.keys("conf/"))["conf/6"] == "293"
try:
    cluster.put("conf/colour", b"blue", revision=0)
    assert False
except quorate.Refused as e:
    assert e.status == 412
watcher.join(20)
assert seen == list(range(first, first + 301)), (len(seen), seen[:5])
print("done", flush=True)
)";
  child_process program;
  const auto out = s.files.path() / "python";
  // It speaks to the port that is not encrypted here.
  REQUIRE(program.start({"/usr/bin/env", "--unset=QUORATE_IDENTITY", "python3", script,
                         source_dir() + "/samples/python", s.addresses(&process_cluster::http_port)},
                        out, out));
  for (int i = 0; i < 2'000 && file_text(out).find("ready") == std::string::npos; ++i)
    std::this_thread::sleep_for(10ms);
  std::this_thread::sleep_for(500ms);
  s.cluster.kill9(1);
  CHECK(program.wait(60s) == well);
  CHECK_MESSAGE(file_text(out) == "ready\ndone\n", file_text(out));
}

}  // namespace samples_test
