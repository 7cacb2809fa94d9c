// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/cli/man_page.hpp"

#include "runtime/base/version/version.hpp"

#include <algorithm>
#include <cctype>

namespace quorate::cli {

namespace {

// Justification and hyphenation would break up options and file names.
constexpr std::string_view man_introduction = R"man(.ds AD l
.ad l
.nr HY 0
.nh
.SH NAME
quorate \- command-line client for a Quorate cluster
.SH SYNOPSIS
.B quorate
.RI [ OPTION ...]\&
.I SUBCOMMAND
.RI [ ARGUMENT ...]
.SH DESCRIPTION
Any node can serve a request. If a node does not respond, the next endpoint is tried.
A retried write is executed only once.
Durations (MS) are milliseconds, or have a unit: 30s, 5m, 12h, 7d.
.PP
Lists are printed as tables on a terminal, and otherwise as one tab-separated record per line.
Backslashes, control characters and invalid UTF-8 are escaped as for
.BR "printf %b" ;
only
.B get
prints bytes unchanged.
.B quorate SUBCOMMAND \-\-help
prints the part of this page about one subcommand.
.PP
A keyspace spreads its keys over shards, each on a few nodes. With
.BR \-\-keyspace ,
the subcommands for keys, leases, locks, the log and actors (except
.BR "actor list" )
and
.B bench
use that keyspace.
.B \-\-shard
addresses one whole shard. It is needed by
.BR compact ", " history " and " trim ,
and by
.B log
unless that names a key.
.SH OPTIONS
These may also follow the subcommand.
)man";

constexpr std::string_view man_conclusion = R"man(.SH EXIT STATUS
.TP
.B 0
Success.
.TP
.B 1
The request was rejected or has failed.
.TP
.B 2
Usage error.
.TP
.B 3
Not found.
.TP
.B 4
The outcome is unknown: the request may have been executed, or may still be.
.SH ENVIRONMENT
.TP
.BR QUORATE_ENDPOINTS ", " QUORATE_CURL_CONF ", " QUORATE_IDENTITY ", " QUORATE_TOKEN_FILE
Defaults for
.BR \-\-endpoints ", " \-K ", " \-\-identity " and " \-\-token\-file .
.TP
.B TRACEPARENT, TRACESTATE
The trace that
.B \-\-trace
continues.
.TP
.BR AWS_ACCESS_KEY_ID ", " AWS_SECRET_ACCESS_KEY ", " AWS_SESSION_TOKEN
Credentials for backups in S3. Without them, AWS_SHARED_CREDENTIALS_FILE and AWS_PROFILE apply.
.TP
.BR AWS_REGION ", " AWS_ENDPOINT_URL ", " AWS_CA_BUNDLE
The region, URL and CAs of the store.
.TP
.BR QUORATE_FENCING_TOKEN ", " QUORATE_LOCK_KEY ", " QUORATE_LOCK_LEASE
Set for the program that
.BR lock " or " elect
runs.
.SH FILES
.TP
.I certs/curl.conf
Config file for the
.B \-K
option of quorate and
.BR curl (1).
It names the CA, client certificate and key. Written by
.BR "quorate cert init" .
.SH EXAMPLES
.EX
quorate put greeting hello
quorate watch config/ |
  while read \-r what key value; do echo "$key is now $value"; done
quorate lock backup \-\- ./backup.sh
quorate keyspace create users
quorate \-\-keyspace=users put \(aq{alice}/cart\(aq 3
.EE
.SH SEE ALSO
.BR node_runtime (1)
)man";

/// Returns `text` such that roff neither interprets it nor replaces its characters with typographic ones.
std::string roff_text(std::string_view text) {
  static const std::map<char, std::string_view> escapes{{'\\', R"(\e)"},  {'-', R"(\-)"},   {'\'', R"(\(aq)"},
                                                        {'"', R"(\(dq)"}, {'`', R"(\(ga)"}, {'~', R"(\(ti)"},
                                                        {'^', R"(\(ha)"}};
  std::string out;
  for (const auto c : text) {
    if (c == '.' && (out.empty() || out.back() == '\n'))
      out += R"(\&)";
    if (const auto escape = escapes.find(c); escape != escapes.end())
      out += escape->second;
    else
      out += c;
  }
  return out;
}

std::string roff_bold(std::string_view text) {
  return R"(\fB)" + roff_text(text) + R"(\fR)";
}

std::string roff_italic(std::string_view text) {
  return R"(\fI)" + roff_text(text) + R"(\fR)";
}

std::string in_capitals(std::string_view text) {
  std::string out{text};
  std::ranges::transform(out, out.begin(),
                         [](unsigned char c) { return static_cast<char>(std::toupper(c)); });
  return out;
}

/// Returns how a parameter is written, such as "KEY", "-f, --follow" or "--ttl=MS".
std::string man_term(const parameter& p) {
  if (!p.is_option())
    return p.is_closed ? roff_bold(p.label()) : roff_italic(in_capitals(p.name));
  std::string names;
  for (const auto& name : split_words(p.name, ","))
    names.append(names.empty() ? "" : ", ").append(roff_bold(name));
  if (p.type == value_type::flag)
    return names;
  const auto value = "=" + roff_italic(p.label());
  return names + (p.implied.empty() ? value : "[" + value + "]");
}

std::string man_parameters(const command& described) {
  std::string out;
  for (const auto& p : described.accepts) {
    out += ".TP\n" + man_term(p) + "\n" + roff_text(p.help);
    if (!p.fallback.empty())
      out += " (default: " + roff_text(p.fallback) + ")";
    out += "\n";
  }
  return out;
}

/// Returns a line such as "put [OPTION...] KEY VALUE".
std::string man_usage(const command& described, const std::string& path) {
  auto out = roff_bold(path);
  if (std::ranges::any_of(described.accepts, [](const auto& p) { return p.is_option() && !p.is_required; }))
    out += " [" + roff_italic("OPTION") + "...]";
  for (const auto& p : described.accepts) {
    const auto term = man_term(p) + (p.is_repeated ? "..." : "");
    if (p.is_required)
      out += " " + term;
    else if (!p.is_option())
      out += " [" + term + "]";
  }
  if (described.run == nullptr)
    out += " " + roff_italic("SUBCOMMAND");
  return out;
}

/// Appends the entries of `described` and of all commands below it. `path` is its full name.
void append_man_entries(const command& described, const std::string& path, std::string& page) {
  page += ".TP\n" + man_usage(described, path) + "\n" + roff_text(described.summary);
  page += described.summary.ends_with('.') ? "\n" : ".\n";
  if (!described.details.empty())
    page += roff_text(described.details) + "\n";
  if (!described.alias.empty())
    page += "It is also called " + roff_bold(described.alias) + ".\n";
  page += ".RS\n" + man_parameters(described) + ".PP\n.EX\n";
  // The help indents an example's lines, and the later ones bring that indentation with them.
  for (auto& line : split_words(described.example, "\n"))
    page += roff_text(line.erase(0, line.starts_with("  ") ? 2 : 0)) + "\n";
  page += ".EE\n.RE\n";
  for (const auto& child : described.subcommands)
    append_man_entries(child, path + " " + std::string{child.name}, page);
}

}  // namespace

std::string man_page(const command& root) {
  auto page = R"(.TH QUORATE 1 "" "Quorate )" + std::string{version} + "\" \"User commands\"\n";
  page.append(man_introduction).append(man_parameters(root));
  page += ".TP\n" + roff_bold("-h") + ", " + roff_bold("--help") + "\nPrint help\n";
  page += ".TP\n" + roff_bold("--version") + "\nPrint the version and commit\n";
  std::string_view heading;
  for (const auto& child : root.subcommands) {
    if (child.heading != heading)
      page += ".SH " + in_capitals(child.heading) + "\n";
    heading = child.heading;
    append_man_entries(child, std::string{child.name}, page);
  }
  return page.append(man_conclusion);
}

}  // namespace quorate::cli
