// The principal of the inspector's actions on a single node.
#pragma once

#include <string_view>

namespace cordwood::broker {

// It is a super user there, because the inspector's token has already decided who may act. No client can obtain it:
// every login and every certificate gives a principal of the type "User".
inline constexpr std::string_view kInspectorPrincipal = "Cordwood:inspector";

}  // namespace cordwood::broker
