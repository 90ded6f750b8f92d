// The file in a log directory to which a secured broker writes its generated inspector token.
#pragma once

#include <string_view>

namespace cordwood::offline {

// The token is valid while that broker runs, so tools must not copy the file.
inline constexpr std::string_view kInspectorTokenFile = "inspector.token";

}  // namespace cordwood::offline
