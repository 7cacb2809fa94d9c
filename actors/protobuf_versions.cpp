// SPDX-License-Identifier: BSD-3-Clause
#include "actors/protobuf_versions.hpp"

#include <google/protobuf/text_format.h>

#if GOOGLE_PROTOBUF_VERSION >= 4022000
#include <absl/log/globals.h>
#else
#include <google/protobuf/stubs/logging.h>
#endif

namespace quorate {

std::string fields_text(const google::protobuf::Message& message) {
  google::protobuf::TextFormat::Printer printer;
  printer.SetSingleLineMode(true);
  printer.SetExpandAny(true);
  std::string line;
  if (printer.PrintToString(message, &line) && line.ends_with(' '))
    line.pop_back();
  return line;
}

void silence_protobuf_log() {
#if GOOGLE_PROTOBUF_VERSION >= 4022000
  absl::SetMinLogLevel(absl::LogSeverityAtLeast::kFatal);
#else
  google::protobuf::SetLogHandler(nullptr);
#endif
}

}  // namespace quorate
