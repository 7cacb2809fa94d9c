// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/cli/output.hpp"

#include "runtime/encoding/controls.hpp"
#include "runtime/encoding/hex.hpp"
#include "runtime/encoding/utf8.hpp"

#include <nlohmann/json.hpp>

#include <sys/ioctl.h>
#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <ctime>

namespace quorate::cli {

namespace {

std::string* active_capture = nullptr;

std::size_t columns_of(const std::string& text) {
  return static_cast<std::size_t>(
      std::ranges::count_if(text, [](char c) { return (static_cast<unsigned char>(c) & 0xC0U) != 0x80; }));
}

}  // namespace

bool is_valid_utf8(std::string_view bytes) {
  return encoding::is_well_formed_utf8(bytes);
}

std::string escaped(std::string_view bytes) {
  return encoding::escape_controls(bytes, "\t\n\r\\");
}

std::string compact_json(std::string_view text) {
  std::string out;
  out.reserve(text.size());
  for (auto in_string = false; !text.empty();) {
    const auto next = encoding::first_character(text);
    auto taken = std::max<std::size_t>(next.bytes, 1);
    if (next.code == '\\') {
      taken = std::min<std::size_t>(2, text.size());
      out.append(text.substr(0, taken));
    } else if (in_string && (next.bytes == 0 || encoding::is_control(next.code))) {
      out += encoding::json_escape(next.bytes == 0 ? U'\xFFFD' : next.code);
    } else if (in_string || (next.code > ' ' && next.code < 0x7F)) {
      in_string = in_string != (next.code == '"');
      out.append(text.substr(0, taken));
    }
    text.remove_prefix(taken);
  }
  return out;
}

captured_output::captured_output(std::string& text) {
  active_capture = &text;
}

captured_output::~captured_output() {
  active_capture = nullptr;
}

void print(const std::string& text) {
  if (active_capture != nullptr)
    *active_capture += text;
  else
    std::fwrite(text.data(), 1, text.size(), stdout);
}

bool on_terminal() {
  return isatty(STDOUT_FILENO) != 0;
}

void print_value(const std::string& bytes) {
  print(bytes);
  if (on_terminal() && !bytes.ends_with('\n'))
    print("\n");
}

void print_record(const std::vector<std::string>& fields) {
  std::string line;
  for (const auto& field : fields)
    line.append(&field == fields.data() ? "" : "\t").append(escaped(field));
  print(line + "\n");
}

void print_table(const std::vector<std::vector<std::string>>& rows) {
  if (!on_terminal()) {
    for (std::size_t n = 1; n < rows.size(); ++n)
      print_record(rows[n]);
    return;
  }
  // A longer cell shifts only its own row.
  constexpr std::size_t column_width_max = 60;
  std::vector<std::size_t> widths;
  for (const auto& row : rows) {
    widths.resize(std::max(widths.size(), row.size()));
    for (std::size_t i = 0; i < row.size(); ++i)
      widths[i] = std::max(widths[i], std::min(columns_of(escaped(row[i])), column_width_max));
  }
  for (const auto& row : rows) {
    std::string line;
    for (std::size_t i = 0; i < row.size(); ++i) {
      const auto cell = escaped(row[i]);
      line += cell;
      if (i + 1 < row.size())
        line.append(widths[i] - std::min(widths[i], columns_of(cell)) + 2, ' ');
    }
    print(line + "\n");
  }
}

void print_json(std::string_view text) {
  print(compact_json(text) + "\n");
}

void print_object(const nlohmann::json& object) {
  print_json(object.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace));
}

table field_rows(const nlohmann::json& object) {
  table rows{{"FIELD", "VALUE"}};
  for (auto field = object.begin(); field != object.end(); ++field)
    if (!field->is_structured())
      rows.push_back({field.key(), text_of(object, field.key())});
  return rows;
}

void print_fields(bool as_json, const nlohmann::json& object) {
  if (as_json)
    print_object(object);
  else
    print_table(field_rows(object));
}

void print_listing(bool as_json, std::string_view body, const table& rows) {
  if (as_json)
    print_json(body);
  else
    print_table(rows);
}

void print_result(bool as_json, const reply& response, const std::string& field) {
  const auto object = parse_object(response.body);
  if (as_json)
    print_json(response.body);
  else
    print_record({text_of(object, field)});
}

void print_note(std::string_view message) {
  std::fprintf(stderr, "quorate: %s\n", encoding::escape_controls(message, "\t\n\r").c_str());
}

void flush_output() {
  if (std::fflush(stdout) != 0 || std::ferror(stdout) != 0)
    throw std::runtime_error{"the output cannot be written"};
}

progress_line::progress_line() : enabled_(isatty(STDERR_FILENO) != 0) {}

void progress_line::show(std::string_view text) {
  const auto now = std::chrono::steady_clock::now();
  if (!enabled_ || now < next_update_)
    return;
  next_update_ = now + std::chrono::milliseconds{100};
  visible_ = true;
  // A wrapped line could not be overwritten.
  winsize size{};
  const auto width = ::ioctl(STDERR_FILENO, TIOCGWINSZ, &size) == 0 && size.ws_col > 0 ? size.ws_col : 80;
  std::fprintf(stderr, "\r%.*s\x1b[K", width - 1, escaped(text).c_str());
}

void progress_line::clear() {
  if (std::exchange(visible_, false))
    std::fputs("\r\x1b[K", stderr);
}

}  // namespace quorate::cli
