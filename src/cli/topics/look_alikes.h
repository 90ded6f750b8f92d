// Protects the topics that a name matches only by accident. Kafka's --topic is a regular expression, so the dot in
// audit.events also matches audit-events.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "cli/support/java_error.h"
#include "command/session.h"

namespace cordwood::cli {

// Returns the topics of `matches` that the command may change. `action` is a verb for the question, such as "Delete".
//
// That is all of them without a terminal, as in Kafka, and if `filter` is more than a list of topic names. Otherwise
// the topics that `filter` does not name are listed, and are kept only if the user confirms. Fails on Ctrl-C.
Tried<std::vector<std::string>> confirm_look_alikes(Session& session, std::string_view filter,
                                                    std::vector<std::string> matches, std::string_view action);

}  // namespace cordwood::cli
