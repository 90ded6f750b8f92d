"""A mock OAuth identity provider on loopback. It signs with the openssl command, independently of Cordwood's libraries.

    key = SigningKey(tmp_path, "ES256")
    with IdentityProvider([key]) as provider:
        settings = provider.broker_properties("external")  # for the listener EXTERNAL
        client = provider.client_properties("alice")  # client_credentials, for Kafka's clients and commands
        token = key.token(sub="bob", exp=None)  # None leaves a claim out

Kafka needs the provider's URLs in a system property; see `java_option`.
"""

import base64
import dataclasses
import http.server
import json
import secrets
import subprocess
import threading
import time
import urllib.parse

PACKAGE = "org.apache.kafka.common.security.oauthbearer"
LOGIN_MODULE = f"{PACKAGE}.OAuthBearerLoginModule required"
ISSUER = "https://issuer.test"
AUDIENCE = "kafka"
CURVES = {"ES256": ("P-256", 32), "ES384": ("P-384", 48), "ES512": ("P-521", 66)}


def encode(data):
    return base64.urlsafe_b64encode(data).rstrip(b"=").decode()


def decode(text):
    return base64.urlsafe_b64decode(text + "==")


def part(members):
    return encode(json.dumps({key: value for key, value in members.items() if value is not None}).encode())


def claims(**changes):
    """Returns the claims of a valid token for alice, with changes."""
    now = int(time.time())
    return {"sub": "alice", "iss": ISSUER, "aud": AUDIENCE, "iat": now - 600, "exp": now + 3600, **changes}


def unsecured_token(**changes):
    return f"{part({'alg': 'none'})}.{part(claims(**changes))}."


def _openssl(*arguments, stdin=b""):
    return subprocess.run(["openssl", *map(str, arguments)], input=stdin, capture_output=True, check=True).stdout


def _der_items(data):
    """Returns the contents of consecutive DER values."""
    items = []
    while data:
        size, start = data[1], 2
        if size & 0x80:
            start += size & 0x7F
            size = int.from_bytes(data[2:start])
        items.append(data[start : start + size])
        data = data[start + size :]
    return items


def _der(tag, content):
    return bytes([tag, *([0x81] if len(content) > 0x7F else []), len(content)]) + content


class SigningKey:
    """A new private key in the PEM file `path`. An RSA key can sign with every RS and PS algorithm."""

    def __init__(self, directory, algorithm="ES256", *, bits=2048):
        self.algorithm = algorithm
        self.id = secrets.token_hex(4)
        self.path = directory / f"signing-{self.id}.pem"
        self.curve, self.size = CURVES.get(algorithm, (None, 0))
        kind, option = ("EC", f"ec_paramgen_curve:{self.curve}") if self.curve else ("RSA", f"rsa_keygen_bits:{bits}")
        _openssl("genpkey", "-algorithm", kind, "-pkeyopt", option, "-out", self.path)
        (info,) = _der_items(_openssl("pkey", "-in", self.path, "-pubout", "-outform", "DER"))
        public = _der_items(info)[1][1:]
        if self.curve:
            x, y = public[1 : 1 + self.size], public[1 + self.size :]
            self.jwk = {"kty": "EC", "crv": self.curve, "x": encode(x), "y": encode(y)}
        else:
            modulus, exponent = _der_items(_der_items(public)[0])
            self.jwk = {"kty": "RSA", "n": encode(modulus.lstrip(b"\0")), "e": encode(exponent)}
        self.jwk |= {"kid": self.id, "use": "sig"}

    def sign(self, text, algorithm):
        options = ["-sigopt", "rsa_padding_mode:pss", "-sigopt", "rsa_pss_saltlen:digest"] * algorithm.startswith("PS")
        signature = _openssl("dgst", f"-sha{algorithm[2:]}", "-sign", self.path, *options, stdin=text.encode())
        if self.curve:
            numbers = _der_items(_der_items(signature)[0])
            signature = b"".join(int.from_bytes(number).to_bytes(self.size) for number in numbers)
        return f"{text}.{encode(signature)}"

    def token(self, header=None, **changes):
        header = {"alg": self.algorithm, "kid": self.id, **(header or {})}
        return self.sign(f"{part(header)}.{part(claims(**changes))}", header["alg"])

    def verified(self, token):
        """Returns the header and the claims of a token. Raises unless this key signed it, with RS256 or ES256."""
        text, _, signature = token.rpartition(".")
        signature = decode(signature)
        if self.curve:
            numbers = [int.from_bytes(half) for half in (signature[: self.size], signature[self.size :])]
            signature = _der(0x30, b"".join(_der(2, n.to_bytes(n.bit_length() // 8 + 1)) for n in numbers))
        file = self.path.with_suffix(".signature")
        file.write_bytes(signature)
        _openssl("dgst", "-sha256", "-prverify", self.path, "-signature", file, stdin=text.encode())
        return [json.loads(decode(piece)) for piece in text.split(".")]


def key_set(*keys):
    """Returns the JWKS text for SigningKeys or JWK dictionaries."""
    return json.dumps({"keys": [getattr(key, "jwk", key) for key in keys]})


def validator_properties(listener, url, jaas_options=""):
    """Returns the broker settings with which a listener verifies tokens against the key set at `url`."""
    prefix = f"listener.name.{listener.lower()}."
    return {
        f"{prefix}sasl.enabled.mechanisms": "OAUTHBEARER",
        f"{prefix}oauthbearer.sasl.jaas.config": f"{LOGIN_MODULE} {jaas_options};",
        f"{prefix}oauthbearer.sasl.server.callback.handler.class": f"{PACKAGE}.OAuthBearerValidatorCallbackHandler",
        f"{prefix}sasl.oauthbearer.jwks.endpoint.url": url,
        f"{prefix}sasl.oauthbearer.expected.audience": f"another,{AUDIENCE}",
        f"{prefix}sasl.oauthbearer.expected.issuer": ISSUER,
    }


def java_option(*urls):
    return f"-Dorg.apache.kafka.sasl.oauthbearer.allowed.urls={','.join(urls)}"


@dataclasses.dataclass
class Request:
    path: str
    credentials: str | None  # decoded from the Authorization header
    form: dict


class _Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def do_POST(self):
        body = self.rfile.read(int(self.headers.get("Content-Length", 0))).decode()
        basic = self.headers.get("Authorization")
        credentials = basic and base64.b64decode(basic.removeprefix("Basic ")).decode()
        status, text = self.server.provider.respond(Request(self.path, credentials, dict(urllib.parse.parse_qsl(body))))
        self.send_response(status)
        if status // 100 == 3:
            self.send_header("Location", text)
        self.send_header("Content-Type", "application/json")
        self.send_header("Transfer-Encoding", "chunked")
        self.end_headers()
        for piece in (text[:10].encode(), text[10:].encode()):
            if piece:
                self.wfile.write(b"%x\r\n%s\r\n" % (len(piece), piece))
        self.wfile.write(b"0\r\n\r\n")

    do_GET = do_POST  # noqa: N815

    def log_message(self, *_):
        pass


class IdentityProvider:
    """Serves `keys` at `jwks_url`, and tokens that the first key signs at `token_url`.

    `tls` is a server's ssl.SSLContext. A test may change `keys` and `lifetime`, read `requests`, and set `interfere`
    to a function that returns a (status, body) in place of the normal response, or None. The body of a redirect is its
    location.
    """

    def __init__(self, keys, tls=None):
        self.keys = keys
        self.secret = secrets.token_hex(12)  # of every client
        self.lifetime = 3600
        self.requests = []
        self.interfere = lambda _request: None
        self.server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), _Handler)
        self.server.provider = self
        self.server.handle_error = lambda *_: None  # clients close early in some tests
        if tls:
            self.server.socket = tls.wrap_socket(self.server.socket, server_side=True, do_handshake_on_connect=False)
        base = f"{'https' if tls else 'http'}://127.0.0.1:{self.server.server_port}"
        self.jwks_url, self.token_url = f"{base}/jwks", f"{base}/token"
        threading.Thread(target=self.server.serve_forever, args=(0.05,), daemon=True).start()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.server.shutdown()
        self.server.server_close()

    def respond(self, request):
        response = self.interfere(request) or self._normal_response(request)
        self.requests.append(request)
        return response

    def _normal_response(self, request):
        if request.path.endswith("/jwks"):
            return 200, key_set(*self.keys)
        if assertion := request.form.get("assertion") or request.form.get("client_assertion"):
            # A test that cares about the signature calls SigningKey.verified().
            user = json.loads(decode(assertion.split(".")[1]))["sub"]
        else:
            user, _, secret = (request.credentials or "").partition(":")
            if secret != self.secret:
                return 401, json.dumps({"error": "invalid_client", "error_description": f"{secret} is wrong"})
        now = int(time.time())
        token = self.keys[0].token(sub=user, iat=now, exp=now + self.lifetime)
        return 200, json.dumps({"access_token": token, "token_type": "Bearer", "expires_in": self.lifetime})

    def broker_properties(self, listener, jaas_options=""):
        return validator_properties(listener, self.jwks_url, jaas_options)

    def client_properties(self, user, jaas_options=""):
        return {
            "security.protocol": "SASL_PLAINTEXT",
            "sasl.mechanism": "OAUTHBEARER",
            "sasl.jaas.config": f"{LOGIN_MODULE} {jaas_options};",
            "sasl.login.callback.handler.class": f"{PACKAGE}.OAuthBearerLoginCallbackHandler",
            "sasl.oauthbearer.token.endpoint.url": self.token_url,
            "sasl.oauthbearer.client.credentials.client.id": user,
            "sasl.oauthbearer.client.credentials.client.secret": self.secret,
        }
