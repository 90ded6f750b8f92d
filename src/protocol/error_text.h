// The default message of each error code, as Kafka's Errors.message() has it. Some responses carry it.
#pragma once

#include <string_view>

#include "protocol/error_code.h"

namespace cordwood::protocol {

// Empty for NONE. An unknown code has the message of UNKNOWN_SERVER_ERROR.
std::string_view default_message(ErrorCode code);

}  // namespace cordwood::protocol
