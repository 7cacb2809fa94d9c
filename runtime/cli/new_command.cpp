// SPDX-License-Identifier: BSD-3-Clause
// quorate new: writes a project, which is samples/starter under another name.
#include "runtime/cli/command.hpp"
#include "runtime/cli/descriptors.hpp"
#include "runtime/cli/output.hpp"
#include "runtime/cli/starter_files.hpp"
#include "runtime/cli/verbs.hpp"

#include <nlohmann/json.hpp>

#include <fcntl.h>

#include <algorithm>
#include <filesystem>

namespace quorate::cli {

namespace {

constexpr std::string_view starter_name = "starter";
constexpr std::size_t project_name_bytes_max = 64;
/// The name becomes a CMake target and a file in the build folder. CMake, Quorate and the libraries that it links by their
/// plain names use these.
constexpr std::string_view taken_target_names =
    "all clean depend help install package package_source preinstall test edit_cache rebuild_cache "
    "list_install_components cmake_check_build_system cmake_force default_target Makefile CMakeFiles Testing "
    "_deps "
    "ALL_BUILD ZERO_CHECK RUN_TESTS INSTALL PACKAGE node_runtime quorate dl m pthread rt";

void check_project_name(const std::string& name) {
  const auto is_word_character = [](char c) {
    return std::isalnum(static_cast<unsigned char>(c)) != 0 || c == '_';
  };
  if (name.empty() || name.size() > project_name_bytes_max || (name.front() >= '0' && name.front() <= '9') ||
      !std::ranges::all_of(name, is_word_character))
    throw std::invalid_argument{"the name \"" + name + "\" is not an identifier: use up to " +
                                std::to_string(project_name_bytes_max) +
                                " ASCII letters, digits and underscores, and no digit first, as in my_shop; "
                                "--dir chooses the folder"};
  if (name.starts_with("quorate_") || std::ranges::count(split_words(taken_target_names), name) > 0)
    throw std::invalid_argument{"CMake or Quorate uses the name " + name + "; choose another"};
}

std::string with_project_name(std::string_view original, const std::string& name) {
  std::string text{original};
  for (auto at = text.find(starter_name); at != std::string::npos;
       at = text.find(starter_name, at + name.size()))
    text.replace(at, starter_name.size(), name);
  return text;
}

/// The project is the user's, so it does not get our licence.
std::string_view without_licence(std::string_view text) {
  const auto end = text.find('\n');
  return text.substr(0, end).find("SPDX-License-Identifier") == std::string_view::npos ? text
                                                                                       : text.substr(end + 1);
}

/// Writes all files or none, and returns their paths.
std::vector<std::string> write_project(const std::filesystem::path& folder, const std::string& name) {
  std::error_code error;
  const auto is_new = std::filesystem::create_directories(folder, error);
  if (error)
    throw std::runtime_error{folder.string() + " cannot be created: " + error.message()};
  std::vector<std::string> written;
  try {
    for (const auto& [file, text] : starter_files()) {
      const auto path = (folder / with_project_name(file, name)).string();
      const owned_descriptor out{::open(path.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0666)};
      if (out.get() < 0 && errno == EEXIST)
        throw std::runtime_error{path + " exists, so nothing was written; choose another name or --dir"};
      if (out.get() < 0)
        throw_system_error(path + " cannot be created");
      written.push_back(path);
      write_fully(out.get(), with_project_name(without_licence(text), name), path);
    }
  } catch (const std::runtime_error&) {
    for (const auto& path : written)
      std::filesystem::remove(path, error);
    if (is_new)
      std::filesystem::remove(folder, error);
    throw;
  }
  return written;
}

int run_new(const invocation& args) {
  const auto name = args.text("name");
  check_project_name(name);
  const auto folder = args.has("--dir") ? args.path("--dir") : name;
  if (folder.empty() || folder.starts_with('-'))
    throw std::invalid_argument{"--dir needs the name of a directory"};
  const auto files = write_project(folder, name);
  if (args.as_json()) {
    print_object({{"name", name}, {"directory", folder}, {"files", files}});
    return done;
  }
  print("Created the project " + name + ". To build it and run it on three nodes:\n\n  cd " +
        (folder == name ? name : escaped(shell_word(folder))) +
        "\n  cmake -B build && cmake --build build\n  quorate dev --program=build/" + name + "\n");
  return done;
}

}  // namespace

void add_new_command(command& root) {
  root.add(
      "new", "Write a C++ project with an actor, a workflow and a test", "quorate new shop",
      {text_value("name", "Name of the project and its program: letters, digits and underscores").required(),
       text_value("--dir", "Write it into this directory, which may exist (default: the name)")},
      run_new);
}

}  // namespace quorate::cli
