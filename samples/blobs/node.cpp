// SPDX-License-Identifier: BSD-3-Clause
// node_runtime with a service that keeps blobs, and a page that shows them.
//
//   p HASH      a piece's bytes        r HASH WHO   who needs it: a blob, or an upload that is under way
//   b BLOB      see blobs.hpp, name
#include "blobs.hpp"

#include <quorate/process.hpp>

#include <regex>
#include <set>
#include <sstream>

using namespace quorate;

struct blobs : state_machine {
  std::string_view name() const override { return "blobs"; }

  void apply(log_index, std::span<const command_view> commands, machine_state& rows,
             std::vector<machine_answer>& answers) override {
    for (const auto& c : commands) {
      const auto line = c.body.substr(0, c.body.find('\n'));
      const auto rest = c.body.substr(std::min(line.size() + 1, c.body.size()));
      std::istringstream words{std::string{line}};
      std::string verb, who, blob;
      words >> verb >> who >> blob;
      answers.push_back({errc::ok, execute(rows, verb, "upload " + who, verb == "drop" ? who : blob, rest)});
    }
  }

  static std::string execute(machine_state& rows, const std::string& verb, const std::string& upload,
                             const std::string& blob, std::string_view rest) {
    std::string hash, out;
    std::istringstream lines{verb == "piece" ? std::string{} : std::string{rest}};
    if (verb == "piece") {
      hash = hash_of(rest);
      rows.put("p" + hash, std::string{rest});
      rows.put("r" + hash + upload, "");
      return hash;
    }
    if (verb == "hold") {
      while (std::getline(lines, hash))
        if (rows.get("p" + hash))
          rows.put("r" + hash + upload, "");
        else
          out += hash + "\n";
      return out;
    }
    if (verb == "name") {
      std::string type, size, tags, more;
      std::getline(lines, out);
      if (std::istringstream head{out}; blob.empty() || !(head >> type >> size >> tags) || head >> more)
        throw std::invalid_argument{"a blob has a name, and says: type size tags"};
      while (lines >> hash >> size) {
        if (const auto piece = rows.get("p" + hash); !piece || std::to_string(piece->size()) != size)
          throw std::invalid_argument{"piece " + hash + " is not there, or has another size"};
        // Also where only the blob that had this name needs it.
        rows.put("r" + hash + upload, "");
      }
      release(rows, "blob " + blob);
      lines = std::istringstream{std::string{rest}};
      std::getline(lines, out);
      while (lines >> hash >> size)
        rows.put("r" + hash + "blob " + blob, "");
      rows.put("b" + blob, std::string{rest});
      return {};
    }
    if (verb != "end" && verb != "drop")
      throw std::invalid_argument{"there is no " + verb};
    if (verb == "drop")
      rows.erase("b" + blob);
    release(rows, verb == "drop" ? "blob " + blob : upload);
    return {};
  }

  /// A blob or an upload needs nothing any more; what nobody else needs goes.
  static void release(machine_state& rows, const std::string& who) {
    std::vector<std::string> gone;
    rows.scan("r", "s", [&](std::string_view key, auto) {
      if (key.substr(65) == who)
        gone.emplace_back(key);
      return true;
    });
    for (const auto& key : gone) {
      rows.erase(key);
      const auto hash = key.substr(1, 64);
      if (const auto other = rows.last("r" + hash, "r" + hash + "\x7f"); !other)
        rows.erase("p" + hash);
    }
  }

  machine_answer query(std::string_view request, const store_view& rows) const override {
    std::string out;
    if (request.starts_with("piece "))
      return {errc::ok, rows.get("p" + std::string{request.substr(6)}).value_or("")};
    if (request.starts_with("blob "))
      return {errc::ok, rows.get("b" + std::string{request.substr(5)}).value_or("")};
    if (request == "uploads") {
      std::set<std::string> all;
      rows.scan("r", "s", [&](std::string_view key, auto) {
        if (key.substr(65).starts_with("upload "))
          all.emplace(key.substr(72));
        return true;
      });
      for (const auto& id : all)
        out += id + "\n";
      return {errc::ok, out};
    }
    // "find TAG": all that have it; without one, all.
    const auto tag = request.substr(std::min<std::size_t>(5, request.size()));
    rows.scan("b", "c", [&](std::string_view key, std::string_view text) {
      const auto head = text.substr(0, text.find('\n'));
      if (tag.empty() ||
          ("," + std::string{head.substr(head.rfind(' ') + 1)} + ",").find("," + std::string{tag} + ",") !=
              std::string::npos)
        out.append(key.substr(1)).append(" ").append(head).append("\n");
      return true;
    });
    return {errc::ok, out};
  }
};

/// GET /blobs/{name}: the blob as this node has it, with its type; of "Range: bytes=A-B" that part.
page_result get_blob(const page_request& asked, const edge_backend& node) {
  const auto rows = node.state(blob_service);
  const auto text = rows ? rows->get("b" + std::string{asked.name}) : std::nullopt;
  if (!text)
    return error_answer(rows ? http_error::not_found : http_error::not_founded,
                        "There is no such blob here.");
  std::istringstream in{*text};
  http_answer answer;
  std::string tags, range{asked.fields.range};
  std::uint64_t size = 0;
  in >> answer.own_type >> size >> tags;
  std::uint64_t from = 0, to = size;
  // "A-B", "A-" or "-N"; of anything else the whole blob is the answer.
  if (std::smatch parts; std::regex_match(range, parts, std::regex{"bytes=(\\d{0,18})-(\\d{0,18})"}) &&
                         parts[1].length() + parts[2].length() > 0) {
    const auto number = [&](int i) { return std::uint64_t{std::stoull(parts[i])}; };
    const auto tail = parts[1].length() == 0;
    from = tail ? size - std::min(size, number(2)) : number(1);
    to = tail || parts[2].length() == 0 ? size : std::min(size, number(2) + 1);
    const auto whole = "/" + std::to_string(size);
    if (from >= to) {
      http_answer none{.status = 416, .body = R"({"status":"error","error":"bad_range"})"};
      none.fields.add("Content-Range", "bytes *" + whole);
      return none;
    }
    answer.status = 206;
    answer.fields.add("Content-Range",
                      "bytes " + std::to_string(from) + "-" + std::to_string(to - 1) + whole);
  }
  answer.fields.add("Accept-Ranges", "bytes");
  // Piece by piece, as the client takes them, from the state as it is now.
  answer.pieces = [rows, from, to, at = std::uint64_t{0},
                   list = std::make_shared<std::istringstream>(std::move(in))](std::string& out) mutable {
    std::string hash;
    std::uint64_t length = 0;
    while (at < to && *list >> hash >> length) {
      const auto begin = std::exchange(at, at + length);
      if (at <= from)
        continue;
      const auto skip = from > begin ? from - begin : 0;
      out += rows->get("p" + hash).value().substr(skip, std::min(at, to) - begin - skip);
      break;
    }
    return at < to;
  };
  return answer;
}

int main(int argc, char** argv) {
  begin_process();
  return run_process(argc, argv,
                     {.services = {{blob_service, "blobs", [] { return std::make_unique<blobs>(); }}},
                      .pages = {{{http_method::get}, "/blobs/{name}", page_class::at_once, {}, get_blob}}});
}
