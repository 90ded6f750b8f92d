#include "remote_log/s3/aws_sources.h"

#include <fmt/format.h>

#include <algorithm>
#include <cerrno>
#include <cstddef>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "base/text/log_escape.h"
#include "base/text/strings.h"
#include "base/text/text_encoding.h"
#include "remote_log/s3/s3_keys.h"
#include "security/java_options.h"
#include "security/oauth/provider_endpoint.h"

namespace cordwood::remote_log::s3 {
namespace {

struct ProfileEntry {
  std::string key;
  std::string value;
  std::string origin;
};
using ProfileSections = std::map<std::string, std::vector<ProfileEntry>>;  // by a name such as "profile prod"

// After the start of a line, a comment needs a blank before it, so that a secret may contain '#' or ';'.
std::string_view without_profile_comment(std::string_view line) {
  for (std::size_t at = 0; at < line.size(); ++at) {
    const bool follows_blank = at == 0 || line[at - 1] == ' ' || line[at - 1] == '\t';
    if (follows_blank && (line[at] == '#' || line[at] == ';')) return line.substr(0, at);
  }
  return line;
}

std::string profile_section_name(std::string_view text) {
  text = trim_blanks(text);
  const std::size_t blank = text.find_first_of(" \t");
  if (blank == std::string_view::npos) return std::string(text);
  return fmt::format("{} {}", text.substr(0, blank), trim_characters(text.substr(blank), " \t\""));
}

// A key without a value opens a block of keys that are indented further. No message quotes a line, which may be secret.
Result<ProfileSections> parse_profile_file(std::string_view text, const std::string& path) {
  ProfileSections sections;
  std::vector<ProfileEntry>* section = nullptr;
  std::string parent;
  std::size_t parent_indent = 0;
  std::size_t number = 0;
  for (const std::string_view whole : split_at(text, '\n')) {
    const std::string origin = fmt::format("{} line {}", escape_for_log(path), ++number);
    const std::string_view line = trim_blanks(without_profile_comment(whole));
    if (line.empty()) continue;
    if (const std::size_t end = line.find(']'); line.starts_with('[') && end != std::string_view::npos) {
      section = &sections[profile_section_name(line.substr(1, end - 1))];
      parent.clear();
      continue;
    }
    const std::size_t equals = line.find('=');
    if (equals == std::string_view::npos) return Error{Errc::invalid, origin + ": expected [section] or key = value"};
    if (section == nullptr) return Error{Errc::invalid, origin + ": a key must follow a section such as [default]"};
    std::string key = to_ascii_lower(trim_blanks(line.substr(0, equals)));
    const std::string_view value = trim_blanks(line.substr(equals + 1));
    const std::size_t indent = whole.find_first_not_of(" \t");
    if (!parent.empty() && indent > parent_indent) {
      key = fmt::format("{}.{}", parent, key);
    } else {
      parent = value.empty() ? key : "";
      parent_indent = indent;
    }
    section->push_back({std::move(key), std::string(value), origin});
  }
  return sections;
}

Result<ProfileSections> read_profile_file(const security::Settings& sources, std::string_view variable,
                                          std::string_view default_path, io::FileSystem& fs) {
  const bool is_chosen = !sources.text(variable).empty();
  std::string path = is_chosen ? sources.text(variable) : std::string(default_path);
  if (path.starts_with("~/")) {
    if (sources.text("HOME").empty()) return ProfileSections();
    path.replace(0, 1, sources.text("HOME"));
  }
  const Result<std::string> text = security::oauth::read_text_file(fs, path);
  if (text) return parse_profile_file(*text, path);
  // A service often inherits the HOME of another user, or has /dev/null as its home.
  const Error& error = text.error();
  const bool is_foreign = !is_chosen && (error.sys_errno == EACCES || error.sys_errno == ENOTDIR);
  if (error.code == Errc::not_found || is_foreign) return ProfileSections();
  return Error{Errc::invalid, "cannot read AWS's shared settings: " + escape_for_log(error.message())};
}

// Returns whether the section exists. Its keys replace those that are set already.
bool add_profile_section(security::Settings& sources, const ProfileSections& sections, const std::string& name) {
  const auto section = sections.find(name);
  if (section == sections.end()) return false;
  for (const ProfileEntry& entry : section->second) {
    if (!entry.key.starts_with(kStoragePrefix)) sources.set(entry.key, entry.value, entry.origin);
  }
  return true;
}

Result<void> add_profile(security::Settings& sources, io::FileSystem& fs) {
  const ProfileSections config = TRY(read_profile_file(sources, "AWS_CONFIG_FILE", "~/.aws/config", fs));
  const ProfileSections credentials =
      TRY(read_profile_file(sources, "AWS_SHARED_CREDENTIALS_FILE", "~/.aws/credentials", fs));
  const auto chosen = first_given(sources, {"AWS_PROFILE", "AWS_DEFAULT_PROFILE"});
  const std::string name = chosen ? sources.text(*chosen) : "default";

  const bool is_default = name == "default";
  if (is_default) add_profile_section(sources, config, name);
  const bool is_in_config = add_profile_section(sources, config, "profile " + name);
  const bool is_in_credentials = add_profile_section(sources, credentials, name);
  if (!is_default && !is_in_config && !is_in_credentials) {
    return sources.error(*chosen, fmt::format("neither AWS's config file nor its credentials file has the profile {}",
                                              quote_for_message(name)));
  }
  const std::string services = sources.text("services");
  if (!services.empty() && !add_profile_section(sources, config, "services " + services)) {
    return sources.error("services", "AWS's config file has no services section with this name");
  }
  return {};
}

}  // namespace

Result<security::Settings> gather_sources(const S3Settings& settings, io::FileSystem& fs) {
  security::Settings sources = settings.properties;
  for (const std::string& key : settings.properties.keys()) {
    if (!key.starts_with(kStoragePrefix) && !key.starts_with(security::kJavaOptionPrefix)) sources.erase(key);
  }
  for (const auto& [name, value] : settings.variables) sources.set(name, value);
  TRY(add_profile(sources, fs));
  return sources;
}

std::optional<std::string_view> first_given(const security::Settings& sources,
                                            std::initializer_list<std::string_view> keys) {
  const auto* const found =
      std::ranges::find_if(keys, [&](std::string_view key) { return !sources.text(key).empty(); });
  return found == keys.end() ? std::nullopt : std::optional(*found);
}

}  // namespace cordwood::remote_log::s3
