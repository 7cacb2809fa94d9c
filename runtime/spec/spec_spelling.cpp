// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/spec/spec_spelling.hpp"

#include "actors/spelling.hpp"
#include "runtime/spec/spec_keys.hpp"

namespace quorate {

void convert_value(caf::config_value& value, value_kind kind) {
  const auto text = option_text(value);
  if (!text || is_of(value, kind))
    return;
  if (kind == value_kind::flag) {
    if (const auto flag = spelling::parse_flag(*text))
      value = *flag;
  } else if (kind == value_kind::duration) {
    if (const auto time = spelling::parse_duration(*text))
      value = caf::timespan{*time};
  } else if (kind == value_kind::size) {
    if (const auto bytes = spelling::parse_size(*text))
      value = *bytes;
  }
}

namespace {

class respeller {
public:
  explicit respeller(const known_names& known) {
    for (const auto& key : all_keys())
      names_[std::string{parent_of(key)}].emplace_back(leaf_of(key));
    auto& sections = names_["cluster"];
    for (const auto* plugins : {&known.protocols, &known.balancers, &known.syncs})
      sections.insert(sections.end(), plugins->begin(), plugins->end());
  }

  /// `written` and `path` are the dictionary's path before and after respelling.
  void visit(caf::settings& values, const std::string& written, const std::string& path) {
    const auto& known = names_[pattern_of(path)];
    const std::string dot = path.empty() ? "" : ".";
    caf::settings out;
    for (auto& [name, value] : values) {
      const std::string resolved{spelling::resolve(name, known)};
      visit(value, std::string{written}.append(dot).append(name),
            std::string{path}.append(dot).append(resolved));
      out.emplace(resolved, std::move(value));
    }
    values = std::move(out);
  }

  [[nodiscard]] const std::string& path_of(const std::string& written) const { return paths_.at(written); }

private:
  void visit(caf::config_value& value, const std::string& written, const std::string& path) {
    paths_[written] = path;
    if (caf::holds_alternative<caf::settings>(value)) {
      visit(value.as_dictionary(), written, path);
    } else if (caf::holds_alternative<caf::config_value::list>(value)) {
      std::size_t count = 0;
      for (auto& element : value.as_list()) {
        const auto index = "[" + std::to_string(count++) + "]";
        visit(element, written + index, path + index);
      }
    } else if (const auto kind = kind_of_key(pattern_of(path))) {
      convert_value(value, *kind);
    }
  }

  std::map<std::string, std::vector<std::string>> names_;  ///< the keys of each dictionary, by its pattern
  std::map<std::string, std::string> paths_;               ///< by the path as written
};

}  // namespace

void respell(spec_text& text, const known_names& known) {
  respeller walk{known};
  walk.visit(text.values, {}, {});
  for (auto& key : text.keys)
    key.path = walk.path_of(key.path);
}

}  // namespace quorate
