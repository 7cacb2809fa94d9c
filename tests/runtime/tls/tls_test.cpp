// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/base/tls/tls_context.hpp"

#include "runtime/base/tls/certificates.hpp"
#include "tests/harness/core/temporary_directory.hpp"
#include "tests/harness/process/child_process.hpp"

#include <doctest/doctest.h>

#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include <array>
#include <fstream>

using namespace quorate;

namespace tls_test {

namespace {

/// An authority of the cluster "demo", and whatever a test needs of it.
struct authority {
  authority() { REQUIRE(!make_authority(place.path() / "ca", "demo")); }

  tls_files issue(const std::string& name, const certificate_request& wanted,
                  const std::string& ca = "ca") const {
    REQUIRE(!issue_certificate(place.path() / ca, place.path() / name, wanted));
    return {place.path() / "ca.pem", place.path() / (name + ".pem"), place.path() / (name + ".key")};
  }
  std::shared_ptr<tls_context> context(const std::string& name, const std::string& identity) const {
    auto made = tls_context::load(issue(name, {identity, {}}), "demo");
    const auto* failed = std::get_if<failure>(&made);
    REQUIRE_MESSAGE(failed == nullptr, (failed == nullptr ? "" : failed->message));
    return std::get<std::shared_ptr<tls_context>>(made);
  }

  testing::temporary_directory place;
};

struct sockets {
  sockets() { REQUIRE(::socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, ends.data()) == 0); }
  ~sockets() {
    for (const auto end : ends)
      ::close(end);
  }
  std::array<int, 2> ends{};
};

void nobody_listens(const std::string&, const std::string&) {}

/// Moves what each says to the other, in turns. \returns what both have got
std::pair<std::string, std::string> talk(byte_stream& a, byte_stream& b, std::string from_a,
                                         std::string from_b) {
  std::string at_a;
  std::string at_b;
  const auto wanted_a = from_b.size();
  const auto wanted_b = from_a.size();
  const auto turn = [](byte_stream& own, std::string& says, std::string& hears) {
    if (!says.empty()) {
      iovec piece{says.data(), says.size()};
      says.erase(0, own.write({&piece, 1}).bytes);
    }
    std::array<char, 5'000> part{};
    for (auto more = true; more;) {
      const auto got = own.read(part.data(), part.size());
      hears.append(part.data(), got.bytes);
      more = got.what == transfer::outcome::moved;
    }
  };
  for (int i = 0; i < 20'000 && (at_a.size() < wanted_a || at_b.size() < wanted_b); ++i) {
    turn(a, from_a, at_a);
    turn(b, from_b, at_b);
  }
  return {at_a, at_b};
}

}  // namespace

TEST_CASE("two nodes hear one another to the byte, and know who the other is") {
  const authority all;
  const auto refused = [](const std::string&, const std::string& why) { FAIL(why); };
  const auto n1 = all.context("n1", "spiffe://demo/node/n1");
  const auto n2 = all.context("n2", "spiffe://demo/node/n2");
  CHECK(n1->identity() == "node/n1");
  const sockets pair;
  const auto a = n1->streams(refused)(pair.ends[0], stream_side::dialled);
  const auto b = n2->streams(refused)(pair.ends[1], stream_side::accepted);
  std::string long_one(3'000'000, 'x');
  for (std::size_t i = 0; i < long_one.size(); i += 7)
    long_one[i] = static_cast<char>(i >> 3);
  const auto [at_a, at_b] = talk(*a, *b, long_one, "short");
  CHECK(at_a == "short");
  CHECK(at_b == long_one);
  CHECK(a->principal() == "node/n2");
  CHECK(b->principal() == "node/n1");
}

TEST_CASE("whoever cannot prove who he is is refused with his own sentence, and nothing of him is read") {
  const authority all;
  const authority others;
  using std::chrono::hours;
  const auto n1 = all.context("n1", "spiffe://demo/node/n1");
  struct stranger {
    std::string name;
    certificate_request wanted;
    std::string words;
  };
  const stranger strangers[] = {
      {"nobody", {"", {"host"}}, "its certificate has no spiffe:// identity"},
      {"two", {"spiffe://demo/node/n2,URI:spiffe://demo/node/n3", {}}, "more than one identity"},
      {"elsewhere", {"spiffe://prod/node/n2", {}}, "but this cluster is spiffe://demo"},
      {"thing", {"spiffe://demo/thing/n2", {}}, "neither a node nor a user"},
      {"old", {"spiffe://demo/node/n2", {}, hours{1}, hours{-48}}, ".pem expired on "},
      {"early", {"spiffe://demo/node/n2", {}, hours{48}, hours{24}}, "certificate is not yet valid"},
  };
  const auto judge = [&](const tls_files& files, const std::string& cluster, const std::string& words) {
    // What it thinks of itself would not let it begin: so it is made as if by another program.
    auto made = tls_context::load(files, cluster);
    if (std::get_if<failure>(&made) != nullptr)
      return std::get<failure>(made).message.find(words) != std::string::npos;
    std::string why;
    const sockets pair;
    const auto a = std::get<std::shared_ptr<tls_context>>(made)->streams(nobody_listens)(
        pair.ends[0], stream_side::dialled);
    const auto b = n1->streams([&](const std::string&, const std::string& said) { why = said; })(
        pair.ends[1], stream_side::accepted);
    const auto heard = talk(*a, *b, "let me in", "");
    CHECK(heard.second.empty());
    CHECK(b->read(nullptr, 0).what == transfer::outcome::failed);
    return why.find(words) != std::string::npos;
  };
  for (const auto& s : strangers)
    CHECK_MESSAGE(judge(all.issue(s.name, s.wanted), "demo", s.words), s.name);
  CHECK(judge(all.issue("prod", {"spiffe://prod/node/n2", {}}), "prod", "but this cluster is spiffe://demo"));
  // Signed by somebody else: who has his own authority's file believes in himself.
  auto foreign = others.issue("n2", {"spiffe://demo/node/n2", {}});
  CHECK(judge(foreign, "demo", "the peer does not accept this node's certificate"));
  foreign.ca = all.place.path() / "ca.pem";
  CHECK(judge(foreign, "demo", "is not signed by"));

  // No TLS at all.
  std::string why;
  const sockets pair;
  const auto b = n1->streams([&](const std::string&, const std::string& said) { why = said; })(
      pair.ends[1], stream_side::accepted);
  REQUIRE(::send(pair.ends[0], "GET / HTTP/1.1\r\n\r\n", 18, 0) == 18);
  std::array<char, 100> part{};
  CHECK(b->read(part.data(), part.size()).what == transfer::outcome::failed);
  CHECK(why == "the peer does not speak TLS");
}

TEST_CASE("a client shows its certificate, and nobody takes it for a node") {
  const authority all;
  const auto n1 = all.context("n1", "spiffe://demo/node/n1");
  const auto alice = all.context("alice", "spiffe://demo/user/alice");
  const sockets pair;
  const auto a = alice->streams(nobody_listens)(pair.ends[0], stream_side::dialled);
  const auto b = n1->streams(nobody_listens)(pair.ends[1], stream_side::accepted);
  CHECK(talk(*a, *b, "hello", "you").second == "hello");
  CHECK(b->principal() == "user/alice");

  // Dialled, it stands for no node: neither by its purpose nor by its name.
  const sockets other;
  std::string why;
  const auto c = n1->streams([&](const std::string&, const std::string& said) { why = said; })(
      other.ends[0], stream_side::dialled);
  const auto d = alice->streams(nobody_listens)(other.ends[1], stream_side::accepted);
  CHECK(talk(*c, *d, "secret", "").second.empty());
  CHECK_MESSAGE(why.find("unsuitable certificate purpose") != std::string::npos, why);
}

TEST_CASE("a client may show a token instead, and nothing of it is read before that is judged") {
  const authority all;
  const auto n1 = all.context("n1", "spiffe://demo/node/n1");
  const auto file = (all.place.path() / "alice.token").string();
  const auto try_with = [&](const std::string& token) {
    std::ofstream{file} << token << '\n';
    REQUIRE(::chmod(file.c_str(), 0600) == 0);
    auto made = tls_context::load(
        {.ca = all.place.path() / "ca.pem", .certificate = {}, .key = {}, .token = file}, "demo");
    REQUIRE(std::holds_alternative<std::shared_ptr<tls_context>>(made));
    std::string client_heard;
    std::string node_heard;
    const sockets pair;
    const auto a = std::get<std::shared_ptr<tls_context>>(made)->streams(
        [&](const auto&, const std::string& why) { client_heard = why; })(pair.ends[0], stream_side::dialled);
    const auto b = n1->streams([&](const auto&, const std::string& why) { node_heard = why; },
                               [](std::string_view text) {
                                 return std::string{text == "qt_7_good" ? "user/alice#7" : ""};
                               })(pair.ends[1], stream_side::accepted);
    if (token != "qt_7_good") {
      for (int i = 0; i < 100 && node_heard.empty(); ++i) {
        std::array<char, 100> part{};
        CHECK(b->read(part.data(), part.size()).what != transfer::outcome::moved);
        static_cast<void>(a->read(part.data(), part.size()));
      }
      b->abort();
      std::array<char, 100> part{};
      for (int i = 0; i < 100 && client_heard.empty(); ++i)
        static_cast<void>(a->read(part.data(), part.size()));
      CHECK(client_heard == "the server does not accept this token");
      return node_heard;
    }
    const auto [at_a, at_b] = talk(*a, *b, std::string(100'000, 'q'), "short");
    CHECK(at_a == "short");
    CHECK(at_b == std::string(100'000, 'q'));
    return std::string{b->principal()};
  };
  CHECK(try_with("qt_7_good") == "user/alice#7");
  CHECK(try_with("qt_7_evil") == "its token is unknown, revoked or expired");
  CHECK(try_with("qt_") == "its token is unknown, revoked or expired");
  std::ofstream{file} << "a password\n";
  const auto none = tls_context::load(
      {.ca = all.place.path() / "ca.pem", .certificate = {}, .key = {}, .token = file}, "demo");
  REQUIRE(std::holds_alternative<failure>(none));
  CHECK(std::get<failure>(none).message.find("holds no token") != std::string::npos);
}

TEST_CASE("a stream whose other end has gone fails, and never has anybody wait") {
  const authority all;
  const auto n1 = all.context("n1", "spiffe://demo/node/n1");
  const auto n2 = all.context("n2", "spiffe://demo/node/n2");
  for (const auto polite : {true, false}) {
    const sockets pair;
    const auto a = n1->streams(nobody_listens)(pair.ends[0], stream_side::dialled);
    const auto b = n2->streams(nobody_listens)(pair.ends[1], stream_side::accepted);
    REQUIRE(talk(*a, *b, "ask", "").second == "ask");
    if (polite)
      REQUIRE(a->finish());
    a->abort();
    std::array<char, 100> part{};
    static_cast<void>(b->read(part.data(), part.size()));
    std::string answer(100'000, 'x');
    const iovec piece{answer.data(), answer.size()};
    auto last = b->write({&piece, 1});
    for (int i = 0; i < 100 && last.what == transfer::outcome::moved; ++i)
      last = b->write({&piece, 1});
    CHECK(last.what == transfer::outcome::failed);
    CHECK(b->write({&piece, 1}).what == transfer::outcome::failed);
  }
}

TEST_CASE("what is written before hands are shaken gets there, also when its writer has finished") {
  const authority all;
  const auto n1 = all.context("n1", "spiffe://demo/node/n1");
  const auto n2 = all.context("n2", "spiffe://demo/node/n2");
  const sockets pair;
  const auto b = n2->streams(nobody_listens)(pair.ends[1], stream_side::accepted);
  std::string word = "full";
  const iovec piece{word.data(), word.size()};
  REQUIRE(b->write({&piece, 1}).bytes == 4);
  REQUIRE(b->finish());
  const auto a = n1->streams(nobody_listens)(pair.ends[0], stream_side::dialled);
  std::array<char, 100> part{};
  std::string heard;
  for (int i = 0; i < 100 && heard.empty(); ++i) {
    heard.append(part.data(), a->read(part.data(), part.size()).bytes);
    static_cast<void>(b->read(part.data() + 50, 50));
  }
  CHECK(heard == "full");
  CHECK(a->read(part.data(), part.size()).what == transfer::outcome::closed);
}

TEST_CASE("of two authorities each revokes what it has signed, and half a change of them signs nothing") {
  const authority all;
  const auto ca = (all.place.path() / "ca").string();
  const auto before = all.issue("before", {"spiffe://demo/node/n1", {}});
  REQUIRE_FALSE(begin_revocations(ca));
  // Interrupted: the key is the new one, the certificate the old one.
  const auto good = testing::file_text(ca + ".key");
  REQUIRE_FALSE(make_authority(all.place.path() / "other", "demo"));
  std::ofstream{ca + ".key"} << testing::file_text(all.place.path() / "other.key");
  const auto refused = issue_certificate(ca, all.place.path() / "none", {"spiffe://demo/node/n2", {}});
  REQUIRE(refused);
  CHECK(refused->message.find("does not belong to") != std::string::npos);
  CHECK(revoke_certificate(ca, before.certificate));
  std::ofstream{ca + ".key"} << good;

  REQUIRE_FALSE(replace_authority(ca));
  CHECK(replace_authority(ca)->message.find("run quorate cert authority --forget-old first") !=
        std::string::npos);
  const auto after = all.issue("after", {"spiffe://demo/node/n1", {}});
  const auto accepted = [&](tls_files files) {
    files.crl = all.place.path() / "crl.pem";
    return std::holds_alternative<std::shared_ptr<tls_context>>(tls_context::load(files, "demo"));
  };
  CHECK(accepted(before));
  CHECK(accepted(after));
  REQUIRE_FALSE(revoke_certificate(ca, before.certificate));
  CHECK_FALSE(accepted(before));
  CHECK(accepted(after));
  REQUIRE_FALSE(revoke_certificate(ca, after.certificate));
  CHECK_FALSE(accepted(after));
  // Whoever may read a key may read the next one.
  REQUIRE(::chmod(after.key.c_str(), 0640) == 0);
  REQUIRE_FALSE(renew_certificate(ca, all.place.path() / "after"));
  struct stat about = {};
  REQUIRE(::stat(after.key.c_str(), &about) == 0);
  CHECK((about.st_mode & 0777) == 0640);
  CHECK(accepted(after));
}

TEST_CASE("files that do not fit are named in one sentence") {
  const authority all;
  const auto message = [](const tls_files& files) {
    auto made = tls_context::load(files, "demo");
    const auto* failed = std::get_if<failure>(&made);
    return failed == nullptr ? std::string{} : failed->message;
  };
  auto files = all.issue("n1", {"spiffe://demo/node/n1", {}});
  const auto other = all.issue("n2", {"spiffe://demo/node/n2", {}});
  CHECK(message(files).empty());
  CHECK(message({files.ca, files.certificate, other.key}).find("does not belong to") != std::string::npos);
  CHECK(message({files.ca, files.certificate, "/none"}).find("/none cannot be read") != std::string::npos);
  CHECK(message({files.key, files.certificate, files.key}).find("holds no certificates") !=
        std::string::npos);
  REQUIRE(::chmod(files.key.c_str(), 0644) == 0);
  CHECK(message(files).find("can be read by others") != std::string::npos);
  // Nothing is ever overwritten.
  CHECK(make_authority(all.place.path() / "ca", "demo")->code == errc::in_use);
}

}  // namespace tls_test
