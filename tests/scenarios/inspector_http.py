"""An HTTP and HTTPS client for an inspector that requires a token."""

import http.client
import json
from types import SimpleNamespace
from urllib.parse import urlsplit


class Inspector:
    """`authority` is the security_keys.Certificate to trust if the URL starts with https."""

    def __init__(self, url, token=None, authority=None):
        self.url, self.token, self.authority = url, token, authority

    def with_token(self, token):
        return Inspector(self.url, token, self.authority)

    def request(self, target, body=None, headers=None):
        """Sends a GET, or a POST if there is a body. Follows no redirect."""
        url = urlsplit(self.url)
        if url.scheme == "https":
            connection = http.client.HTTPSConnection(url.netloc, timeout=120, context=self.authority.client_context())
        else:
            connection = http.client.HTTPConnection(url.netloc, timeout=120)
        headers = {"Content-Type": "application/json", **(headers or {})}
        if self.token is not None:
            headers["Authorization"] = f"Bearer {self.token}"
        try:
            connection.request(
                *(("GET", target, None) if body is None else ("POST", target, json.dumps(body))), headers
            )
            response = connection.getresponse()
            is_binary = response.headers["Content-Type"] == "application/octet-stream"
            text = response.read().decode("latin-1" if is_binary else "utf-8")
            return SimpleNamespace(status=response.status, headers=response.headers, text=text)
        finally:
            connection.close()

    def status(self, target, body=None):
        return self.request(target, body).status

    def api(self, path, body=None):
        response = self.request(f"/api/v1/{path}", body)
        assert response.status == 200, response.text
        return json.loads(response.text)
