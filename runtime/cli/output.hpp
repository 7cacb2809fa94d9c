// SPDX-License-Identifier: BSD-3-Clause
// Output that is safe to read on a terminal and to pipe: one record per line, without control characters.
#pragma once

#include "runtime/cli/asking.hpp"
#include "runtime/cli/requests/value_texts.hpp"

#include <chrono>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace quorate::cli {

using table = std::vector<std::vector<std::string>>;

[[nodiscard]] bool is_valid_utf8(std::string_view bytes);

/// Writes a backslash, tab, newline and carriage return as \\, \t, \n and \r, and each byte of another
/// control character or of invalid UTF-8 as \xHH. The shell's `printf %b` reverses this.
[[nodiscard]] std::string escaped(std::string_view bytes);

/// Removes the white space between the tokens of valid JSON and escapes the control characters that JSON
/// allows in strings. Numbers and the order of fields stay as they are.
[[nodiscard]] std::string compact_json(std::string_view text);

/// Prints the escaped fields as one tab-separated line.
void print_record(const std::vector<std::string>& fields);
/// Prints JSON text as one line.
void print_json(std::string_view text);
void print_object(const nlohmann::json& object);
/// Returns the scalar fields of `object`, under a header.
[[nodiscard]] table field_rows(const nlohmann::json& object);
/// Prints `object` as JSON, or its scalar fields as a table.
void print_fields(bool as_json, const nlohmann::json& object);
/// Prints `body` as JSON, or `rows` as a table.
void print_listing(bool as_json, std::string_view body, const table& rows);
/// Prints the response as JSON, or one of its fields.
void print_result(bool as_json, const reply& response, const std::string& field);
/// Prints a message for people on standard error.
void print_note(std::string_view message);
/// Throws std::runtime_error if standard output cannot be written.
void flush_output();

/// Appends to `text` what `print` is given, instead of printing it, for as long as this object lives.
class captured_output {
public:
  explicit captured_output(std::string& text);
  ~captured_output();
  captured_output(const captured_output&) = delete;
  captured_output& operator=(const captured_output&) = delete;
};

/// A status line on standard error, if that is a terminal. The destructor erases it.
class progress_line {
public:
  progress_line();
  ~progress_line() { clear(); }
  progress_line(const progress_line&) = delete;
  progress_line& operator=(const progress_line&) = delete;

  /// Shows at most ten updates a second.
  void show(std::string_view text);
  void clear();

private:
  bool enabled_;
  bool visible_ = false;
  std::chrono::steady_clock::time_point next_update_;
};

}  // namespace quorate::cli
