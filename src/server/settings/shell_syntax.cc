#include "server/settings/shell_syntax.h"

#include <algorithm>
#include <optional>
#include <set>
#include <string_view>

#include "broker/configs/broker_configs.h"

namespace cordwood::server {
namespace {

struct ShellReference {
  std::string_view text;
  std::string_view variable;
};

std::optional<ShellReference> find_shell_reference(const broker::Setting& setting) {
  constexpr std::string_view kNameCharacters = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_";
  const std::string_view value = setting.value;
  const bool is_directory = setting.key == "log.dirs" || setting.key == "log.dir" || setting.key == "metadata.log.dir";
  if (is_directory && (value.starts_with("~/") || value.contains(",~/"))) return ShellReference{"~", "HOME"};
  for (std::size_t at = value.find('$'); at != std::string_view::npos; at = value.find('$', at + 1)) {
    const std::string_view rest = value.substr(at);
    const bool has_braces = rest.starts_with("${");
    std::string_view name = rest.substr(has_braces ? 2 : 1);
    name = name.substr(0, name.find_first_not_of(kNameCharacters));
    if (name.empty()) continue;
    if (!has_braces && is_directory) return ShellReference{rest.substr(0, 1 + name.size()), name};
    const std::size_t close = rest.find('}');
    if (!has_braces || close == std::string_view::npos) continue;
    const std::string_view after = rest.substr(2 + name.size());
    if (after.starts_with('}') || after.starts_with(":-")) return ShellReference{rest.substr(0, close + 1), name};
  }
  return std::nullopt;
}

}  // namespace

void warn_about_shell_syntax(const SettingList& settings, Logger& logger) {
  std::set<std::string_view> seen;
  for (auto setting = settings.rbegin(); setting != settings.rend(); ++setting) {
    if (!seen.insert(setting->key).second) continue;
    const broker::configs::BrokerKey* key = broker::configs::find_broker_key(setting->key);
    if (key == nullptr || key->effect == broker::configs::Effect::ignored) continue;
    // The warning quotes a part of the value.
    if (key->type == broker::configs::ConfigType::password) continue;
    const std::optional<ShellReference> reference = find_shell_reference(*setting);
    if (!reference) continue;
    const auto is_its_source = [&](const auto& each) { return each.text.contains(reference->text.front()); };
    if (std::ranges::any_of(setting->substitutions, is_its_source)) continue;
    logger.warn("{} in {} ({}) is used literally; write ${{env:{}}} to insert the environment variable",
                reference->text, setting->key, setting->origin, reference->variable);
  }
}

}  // namespace cordwood::server
