// Adapts errors and warnings about settings to the place where the user wrote them, and keeps secrets out of them.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "base/log.h"
#include "broker/config.h"
#include "broker/configs/broker_configs.h"

namespace cordwood::broker::configs {

// Returns the known key that `name` is probably a misspelling of, or null. Its unit may differ from the one that
// `name` has, so take the hint for a user from hints/key_suggestion.h.
const BrokerKey* nearest_broker_key(std::string_view name);

// Whether `key` has the prefix of a listener or a plug-in, below which any name is allowed.
bool has_free_name(std::string_view key);

// Returns `message` with a placeholder wherever it quotes the text that replaced that placeholder, or a part of that
// text such as one item of a list. Only the settings whose key `message` names are considered.
std::string redact_substitutions(std::string_view message, const std::vector<Setting>& settings);

// Redacts `message`, and appends the origins of the settings whose keys it names: "...; change it in KAFKA_NODE_ID".
std::string explain_setting_error(std::string_view message, const std::vector<Setting>& settings);

// Redacts each line and passes it on. Both arguments must outlive this object.
class RedactingLogger final : public Logger {
 public:
  RedactingLogger(const std::vector<Setting>& settings, Logger& target) : settings_(settings), target_(target) {
    set_minimum(target.minimum());
  }
  void write(Severity severity, std::string_view line) override {
    target_.write(severity, redact_substitutions(line, settings_));
  }

 private:
  const std::vector<Setting>& settings_;
  Logger& target_;
};

}  // namespace cordwood::broker::configs
