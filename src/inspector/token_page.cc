#include "inspector/token_page.h"

#include <string>

#include "node/monitoring_service.h"

namespace cordwood::inspector {
namespace {

constexpr std::string_view kTokenPage = R"html(<!doctype html>
<html lang="en">
<head>
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<meta name="color-scheme" content="light dark">
<title>Token required · Cordwood</title>
<link rel="icon" href="data:,">
<style>
body { font: 15px/1.5 system-ui, sans-serif; max-width: 34em; margin: 15vh auto 0; padding: 0 16px; }
h1 { font-size: 20px; }
form { display: flex; align-items: center; gap: 8px; }
input, button { font: inherit; padding: 4px 10px; }
input { flex: 1; min-width: 0; }
</style>
<script src="/token.js" defer></script>
</head>
<body>
<main>
<h1>This inspector requires a token</h1>
<p>The token is the value of <code>cordwood.inspector.token</code>. If that is not set, the line that is printed at startup
shows the token after <code>?token=</code>, or names the file <code>inspector.token</code> that holds it. For a container, look
in its log.</p>
<form>
<label for="token">Token</label>
<input id="token" type="password" autocomplete="off" required autofocus>
<button>Continue</button>
</form>
<p id="wrong" role="alert" hidden><b>That token is not correct.</b> A generated token changes at every start.</p>
<noscript><p>The inspector needs JavaScript. Programs send the header <code>Authorization: Bearer TOKEN</code>.</p></noscript>
</main>
</body>
</html>
)html";

// The Content-Security-Policy forbids inline scripts and form submissions, so a separate script adds the token to the
// address. The response to that address sets the cookie.
constexpr std::string_view kTokenScript = R"js(const address = new URL(location.href);
document.getElementById('wrong').hidden = !address.searchParams.has('token');
document.querySelector('form').addEventListener('submit', (event) => {
  event.preventDefault();
  address.searchParams.set('token', document.getElementById('token').value.trim());
  location.replace(address);
});
)js";

}  // namespace

std::optional<net::HttpAnswer> token_page_answer(std::string_view method, std::string_view path) {
  // The path decides, because browsers send Sec-Fetch-Mode only to localhost and over HTTPS.
  if (method == "POST" || path == "/api" || path.starts_with("/api/") || path == "/metrics") return std::nullopt;
  if (path == "/token.js") return node::text_answer(200, std::string(kTokenScript), "text/javascript; charset=utf-8");
  return node::text_answer(401, std::string(kTokenPage), "text/html; charset=utf-8");
}

}  // namespace cordwood::inspector
