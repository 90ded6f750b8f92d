// The HTTP response parser, under the names that the commands use.
#pragma once

#include "security/http/http_reply.h"

namespace cordwood::client {

using security::HttpReply;
using security::parse_http_reply;

}  // namespace cordwood::client
