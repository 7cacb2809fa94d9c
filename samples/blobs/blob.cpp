// SPDX-License-Identifier: BSD-3-Clause
// Stores files of any kind in a cluster of blob_nodes, and gets them back.
#include "blobs.hpp"

#include <quorate/client.hpp>

#include <CLI/CLI.hpp>
#include <unistd.h>

#include <fstream>
#include <iostream>
#include <random>
#include <sstream>

constexpr std::size_t piece_min = 64 * 1024, piece_max = 1024 * 1024;

void show(const char* what, std::uint64_t done, std::uint64_t all) {
  if (::isatty(2))
    std::cerr << "\r" << what << " " << done / 1'000'000 << " of " << all / 1'000'000 << " MB"
              << (done >= all ? "\n" : "") << std::flush;
}

std::string tell(quorate::client& cluster, const std::string& words, std::string_view bytes) {
  const auto told = cluster.settle("", quorate::to_service(blob_service, (words + "\n").append(bytes)));
  if (told.code != quorate::errc::ok)
    throw std::runtime_error{std::string{told.body.view()}};
  return std::string{told.body.view()};
}

std::string ask(quorate::client& cluster, const std::string& question) {
  const auto answer = cluster.ask(blob_service, question);
  if (answer.code != quorate::errc::ok)
    throw std::runtime_error{std::string{answer.body.view()}};
  return std::string{answer.body.view()};
}

/// The end of a piece that begins the text: where the bytes before it say so, so that a change in a file changes the pieces
/// around it only. Source: W. Xia et al., "FastCDC" (2016): a gear hash.
std::size_t cut(std::string_view text) {
  std::uint64_t hash = 0;
  for (std::size_t i = piece_min; i < std::min(text.size(), piece_max); ++i) {
    hash = (hash << 1) + (static_cast<unsigned char>(text[i]) + 1) * 0x9e3779b97f4a7c15u;
    if ((hash >> 46) == 0)
      return i + 1;
  }
  return std::min(text.size(), piece_max);
}

void put(quorate::client& cluster, const std::string& file, const std::string& name, const std::string& type,
         const std::string& tags) {
  std::ifstream in{file, std::ios::binary};
  if (!in)
    throw std::runtime_error{file + " cannot be read"};
  const auto size = std::filesystem::file_size(file);
  const auto upload = std::to_string(::getpid()) + "-" + std::to_string(std::random_device{}());
  // Who collects leaves alone what an upload holds for as long as this key is there.
  const quorate::kv_lease alive{cluster};
  quorate::kv{cluster}.commit(quorate::kv_txn{}.put("blobs/uploads/" + upload, {}, alive.id()));
  auto manifest = type + " " + std::to_string(size) + " " + (tags.empty() ? "-" : tags) + "\n";
  std::string text;
  for (std::uint64_t done = 0; done < size;) {
    std::string more(piece_max - std::min(text.size(), piece_max), '\0');
    text.append(
        more, 0,
        static_cast<std::size_t>(in.read(more.data(), static_cast<std::streamsize>(more.size())).gcount()));
    if (text.empty())
      throw std::runtime_error{file + " was truncated during the upload"};
    const auto piece = std::string_view{text}.substr(0, cut(text));
    const auto hash = hash_of(piece);
    // What is there already, of another blob or of an upload that was broken off, is not sent again.
    if (!tell(cluster, "hold " + upload, hash + "\n").empty())
      tell(cluster, "piece " + upload, piece);
    manifest += hash + " " + std::to_string(piece.size()) + "\n";
    done += piece.size();
    text.erase(0, piece.size());
    show("sent", done, size);
  }
  tell(cluster, "name " + upload + " " + name, manifest);
  tell(cluster, "end " + upload, {});
}

/// Goes on where the file ends.
void get(quorate::client& cluster, const std::string& name, const std::string& file) {
  std::istringstream manifest{ask(cluster, "blob " + name)};
  std::string type, tags, hash;
  std::uint64_t size = 0, at = 0, length = 0;
  if (!(manifest >> type >> size >> tags))
    throw std::runtime_error{"there is no blob \"" + name + "\""};
  // What is there of it already stays; from the first piece that is another on it is written anew.
  std::ifstream old{file, std::ios::binary};
  std::ofstream out;
  while (manifest >> hash >> length) {
    std::string piece(length, '\0');
    if (!out.is_open() && old.read(piece.data(), static_cast<std::streamsize>(length)) &&
        hash_of(piece) == hash) {
      at += length;
      continue;
    }
    if (!out.is_open()) {
      std::ofstream{file, std::ios::app}.close();
      std::filesystem::resize_file(file, at);
      out.open(file, std::ios::binary | std::ios::app);
    }
    piece = ask(cluster, "piece " + hash);
    if (hash_of(piece) != hash)
      throw std::runtime_error{"piece " + hash + " is damaged"};
    out << piece;
    show("got", at += length, size);
  }
  if (!out.is_open()) {
    std::ofstream{file, std::ios::app}.close();
    std::filesystem::resize_file(file, at);
  }
  if (out.is_open() && !out.flush())
    throw std::runtime_error{file + " cannot be written"};
}

/// Lets go of what uploads have held that were broken off.
void collect(quorate::client& cluster) {
  std::istringstream all{ask(cluster, "uploads")};
  for (std::string upload; all >> upload;)
    if (!quorate::kv{cluster}.value("blobs/uploads/" + upload))
      tell(cluster, "end " + upload, {});
}

int main(int argc, char** argv) try {
  CLI::App app{"Store files in a blob_node cluster. GET /blobs/NAME serves them."};
  std::string name, file, type = "application/octet-stream", tags;
  quorate::connection_settings connection;
  quorate::add_connection_flags(app, connection);
  app.require_subcommand(1)->fallthrough();
  auto* store = app.add_subcommand("put", "Store a file under a name");
  auto* load = app.add_subcommand("get", "Download a blob to a file, resuming a partial download");
  auto* drop = app.add_subcommand("drop", "Delete a blob");
  auto* find = app.add_subcommand("find", "List all blobs, or those with a tag");
  auto* clean = app.add_subcommand("collect", "Delete unused pieces of interrupted uploads");
  for (auto* one : {store, load, drop})
    one->add_option("name", name)->required();
  for (auto* one : {store, load})
    one->add_option("file", file)->required();
  store->add_option("--type", type, "Set the content type")->capture_default_str();
  store->add_option("--tags", tags, "Set tags, separated by commas");
  find->add_option("tag", tags);
  CLI11_PARSE(app, argc, argv);
  for (const auto& word : {name, type, tags})
    if (word.find_first_of(" \t\n") != std::string::npos)
      throw std::invalid_argument{"whitespace in \"" + word + "\": not allowed in names, types or tags"};
  quorate::client through{quorate::client_options::from(connection)};
  if (store->parsed())
    put(through, file, name, type, tags);
  if (load->parsed())
    get(through, name, file);
  if (drop->parsed())
    tell(through, "drop " + name, {});
  if (clean->parsed())
    collect(through);
  if (find->parsed())
    std::cout << ask(through, "find " + tags);
} catch (const std::exception& e) {
  std::cerr << "blob: " << e.what() << "\n";
  return 1;
}
