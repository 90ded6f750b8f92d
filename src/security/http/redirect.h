// Decides which request follows an HTTP redirect, by the rules of Java's HttpURLConnection.
//
// Unlike Java, it never repeats a form for another origin, because the form holds credentials.
#pragma once

#include "base/result.h"
#include "security/http/http_client.h"

namespace cordwood::security {

inline constexpr int kMaxHttpRequests = 20;  // for one URL, with its redirects

struct HttpRedirect {
  Url url;
  HttpQuery query;
};

// Whether both URLs have the same scheme, host and port.
bool has_same_origin(const Url& a, const Url& b);

// Whether `reply` names another URL, even one that follow_redirect() rejects.
bool is_redirect(const HttpReply& reply);

// `reply` is the response to `query` at `url`. Fails with Errc::invalid if the redirect must not be followed.
Result<HttpRedirect> follow_redirect(const Url& url, const HttpQuery& query, const HttpReply& reply);

}  // namespace cordwood::security
