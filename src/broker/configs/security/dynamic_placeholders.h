// Finds placeholders, such as ${file:PATH:KEY}, in dynamic TLS and SASL settings.
//
// Cordwood does not resolve them there, because a client could then make the broker read any file or variable. Nor may
// it use their text, which would be a password that is easy to guess.
#pragma once

#include <string_view>

#include "base/result.h"

namespace cordwood::broker::configs {

// Fails with Errc::invalid if `name` is a TLS or SASL key and `value` has a placeholder of any provider. The message
// names the key and does not quote the value.
Result<void> reject_dynamic_placeholder(std::string_view name, std::string_view value);

}  // namespace cordwood::broker::configs
