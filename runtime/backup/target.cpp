// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/backup/target.hpp"

#include "runtime/backup/directory_target.hpp"
#include "runtime/backup/s3_target.hpp"

#include <poll.h>

namespace quorate::backups {

void target::put(const std::string& path, std::string_view content) const {
  const auto file = create(path);
  file->write(content);
  file->commit();
}

void target_options::pause(int ms) const {
  if (pollfd cancel{cancel_descriptor, POLLIN, 0}; ::poll(&cancel, 1, ms) > 0)
    throw std::runtime_error{"interrupted"};
}

bool is_s3_url(std::string_view text) {
  return text.starts_with("s3://") || text.starts_with("S3://");
}

std::unique_ptr<target> open_target(const std::string& text, target_options options) {
  if (is_s3_url(text))
    return open_s3_target(read_s3_settings(text), options);
  if (text.empty())
    throw std::invalid_argument{"the target must not be empty: name a directory or s3://BUCKET/PREFIX"};
  // A mistyped URL must not become a local directory that nobody looks at.
  if (text.contains("://") || text.starts_with("s3:") || text == "-")
    throw std::invalid_argument{"the target must be a directory or s3://BUCKET/PREFIX; the address of an "
                                "S3-compatible store belongs in AWS_ENDPOINT_URL"};
  return open_directory_target(text, options);
}

}  // namespace quorate::backups
