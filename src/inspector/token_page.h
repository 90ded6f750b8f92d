// The page that asks a browser for the token. It is served without a token, so it is constant and holds no data.
#pragma once

#include <optional>
#include <string_view>

#include "net/http/http_server.h"

namespace cordwood::inspector {

// Returns the page with status 401, or its script, for a GET or HEAD of the decoded `path`. Returns nothing for the
// paths that programs use: the API and /metrics.
std::optional<net::HttpAnswer> token_page_answer(std::string_view method, std::string_view path);

}  // namespace cordwood::inspector
