"""Creates certificate authorities, certificates and stores for tests at run time, with the openssl command.

    ca = authority(tmp_path / "keys")
    broker = ca.server()
    alice = ca.client("alice")  # the principal is User:CN=alice
    server_properties = {**broker.key_store("PKCS12"), **ca.trust_store("PEM"), "ssl.client.auth": "required"}
    client_properties = {"security.protocol": "SSL", **alice.key_store("JKS"), **ca.trust_store("JKS")}
    socket = ca.client_context(alice).wrap_socket(plain_socket, server_hostname="localhost")

A foreign certificate comes from a second authority(), an expired one from `days=-1`, and a longer chain from
ca.intermediate(). Apache Kafka reads all of these stores too. Only a PKCS12 trust store and keytool() start a JVM.
"""

import datetime
import hashlib
import secrets
import ssl
import struct
import subprocess
from dataclasses import dataclass
from pathlib import Path

LOOPBACK_NAMES = "DNS:localhost,IP:127.0.0.1,IP:::1"
KEY_OPTIONS = {
    "EC": ["-algorithm", "EC", "-pkeyopt", "ec_paramgen_curve:P-256"],
    "RSA": ["-algorithm", "RSA", "-pkeyopt", "rsa_keygen_bits:2048"],
    "ED25519": ["-algorithm", "ED25519"],
}
# `openssl ca` is the only command of OpenSSL 3.0 that takes a start date.
CA_CONFIG = """\
[ca]
default_ca = test
[test]
database = {folder}/index
new_certs_dir = {folder}
rand_serial = yes
default_md = sha256
policy = anything
[anything]
[extensions]
subjectKeyIdentifier = hash
authorityKeyIdentifier = keyid
"""


def password():
    return "p" + secrets.token_hex(12)


def run(*command):
    result = subprocess.run([str(word) for word in command], capture_output=True, timeout=120, check=False)
    assert result.returncode == 0, (result.stderr + result.stdout).decode(errors="replace")
    return result.stdout


def openssl(*arguments):
    return run("openssl", *arguments)


def keytool(*arguments):
    return run("keytool", "-J-XX:TieredStopAtLevel=1", "-J-XX:+UseSerialGC", *arguments)


def prefixed(listener, properties):
    """Returns the properties with keys that apply to one listener only."""
    return {f"listener.name.{listener.lower()}.{key}": value for key, value in properties.items()}


def properties_text(properties):
    """Returns the text of a properties file. Line ends in a value, as in inline PEM, become escapes."""
    escapes = str.maketrans({"\\": "\\\\", "\n": "\\n"})
    return "".join(f"{key}={str(value).translate(escapes)}\n" for key, value in properties.items())


@dataclass(frozen=True)
class Certificate:
    """A private key with its certificate. The three paths name PEM files."""

    key: Path  # unencrypted PKCS#8
    certificate: Path
    chain: Path  # the certificate and the intermediate certificates above it
    issuer: "Certificate | None"

    def issue(self, subject, *, names="", days=365, key_type="EC", is_authority=False, extensions=""):
        """`subject` is like "/O=Acme/CN=dave", and `names` like LOOPBACK_NAMES. Negative `days` lie in the past."""
        extensions += f"\nsubjectAltName = {names}" if names else ""
        return _create(self.key.parent.parent, self, subject, days, key_type, is_authority, extensions)

    def intermediate(self, name="Test intermediate CA", **options):
        return self.issue(f"/CN={name}", is_authority=True, **options)

    def server(self, name="broker", names=LOOPBACK_NAMES, **options):
        """A broker can also use the result as its client certificate."""
        return self.issue(f"/CN={name}", names=names, **options)

    def client(self, name, **options):
        return self.issue(f"/CN={name}", **options)

    def der(self):
        return ssl.PEM_cert_to_DER_cert(self.certificate.read_text())

    def path_to_root(self):
        return [self, *(self.issuer.path_to_root() if self.issuer else [])]

    def encrypted_key(self, key_password):
        """Returns PEM text with the one encryption that Kafka reads."""
        options = ["-topk8", "-v1", "PBE-SHA1-3DES", "-passout", f"pass:{key_password}"]
        return openssl("pkcs8", "-in", self.key, *options).decode()

    def key_store(self, kind="PEM", *, key_password=None):
        """Writes a new store and returns its ssl.* properties. `kind` is PEM, INLINE, JKS, PKCS12 or LEGACY_PKCS12.

        A PKCS12 store cannot have a `key_password`.
        """
        properties = {"ssl.key.password": key_password} if key_password else {}
        path = self.key.with_name(f"keystore-{secrets.token_hex(4)}.{kind.lower()}")
        if kind in ("PEM", "INLINE"):
            key = self.encrypted_key(key_password) if key_password else self.key.read_text()
            properties["ssl.keystore.type"] = "PEM"
            if kind == "INLINE":
                return {**properties, "ssl.keystore.key": key, "ssl.keystore.certificate.chain": self.chain.read_text()}
            path.write_text(key + self.chain.read_text())
            return {**properties, "ssl.keystore.location": str(path)}
        store_password = password()
        if kind == "JKS":
            path.write_bytes(jks_bytes(store_password, keys=[(self, key_password or store_password)]))
        else:
            assert key_password is None
            options = {"PKCS12": [], "LEGACY_PKCS12": ["-legacy"]}[kind]
            options += ["-inkey", self.key, "-in", self.chain, "-passout", f"pass:{store_password}"]
            path.write_bytes(openssl("pkcs12", "-export", *options))
        return {
            **properties,
            "ssl.keystore.type": kind.removeprefix("LEGACY_"),
            "ssl.keystore.location": str(path),
            "ssl.keystore.password": store_password,
        }

    def trust_store(self, kind="PEM", *, also=()):
        """Writes a new store that trusts this certificate and those in `also`, and returns its ssl.* properties.

        `kind` is PEM, INLINE, JKS or PKCS12.
        """
        trusted = [self, *also]
        path = self.key.with_name(f"truststore-{secrets.token_hex(4)}.{kind.lower()}")
        if kind in ("PEM", "INLINE"):
            text = "".join(each.certificate.read_text() for each in trusted)
            if kind == "INLINE":
                return {"ssl.truststore.type": "PEM", "ssl.truststore.certificates": text}
            path.write_text(text)
            return {"ssl.truststore.type": "PEM", "ssl.truststore.location": str(path)}
        store_password = password()
        if kind == "JKS":
            path.write_bytes(jks_bytes(store_password, trusted=trusted))
        else:
            for index, each in enumerate(trusted):
                store = ["-keystore", path, "-storetype", kind, "-storepass", store_password]
                keytool("-importcert", "-noprompt", "-alias", f"ca{index}", "-file", each.certificate, *store)
        return {
            "ssl.truststore.type": kind,
            "ssl.truststore.location": str(path),
            "ssl.truststore.password": store_password,
        }

    def client_context(self, client=None):
        """Returns Python's client context that trusts this authority and presents the certificate `client`."""
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.load_verify_locations(self.certificate)
        if client:
            context.load_cert_chain(client.chain, client.key)
        return context

    def server_context(self):
        """Returns Python's server context that presents this certificate."""
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(self.chain, self.key)
        return context


def authority(directory, name="Test CA", *, key_type="EC", days=365):
    """Returns a new root certificate. Its files, and those of all that it issues, lie below `directory`."""
    return _create(Path(directory), None, f"/CN={name}", days, key_type, True, "")


def _create(directory, issuer, subject, days, key_type, is_authority, extensions):
    folder = directory.absolute() / secrets.token_hex(4)
    folder.mkdir(parents=True)
    made = Certificate(folder / "key.pem", folder / "certificate.pem", folder / "chain.pem", issuer)
    if is_authority:
        extensions += "\nbasicConstraints = critical,CA:TRUE\nkeyUsage = critical,keyCertSign,cRLSign"
    (folder / "index").touch()
    (folder / "config").write_text(CA_CONFIG.format(folder=folder) + extensions + "\n")
    openssl("genpkey", *KEY_OPTIONS[key_type], "-out", made.key)
    request = folder / "request.pem"
    openssl("req", "-new", "-utf8", "-multivalue-rdn", "-key", made.key, "-subj", subject, "-out", request)

    def date(days_from_now):
        return (datetime.datetime.now(datetime.UTC) + datetime.timedelta(days_from_now)).strftime("%y%m%d%H%M%SZ")

    options = ["-cert", issuer.certificate, "-keyfile", issuer.key] if issuer else ["-selfsign", "-keyfile", made.key]
    options += ["-startdate", date(min(days, 0) - 2), "-enddate", date(days), "-extensions", "extensions"]
    options += ["-config", folder / "config", "-in", request, "-out", made.certificate]
    openssl("ca", "-batch", "-notext", "-preserveDN", *options)
    made.chain.write_text("".join(each.certificate.read_text() for each in made.path_to_root()[:-1] or [made]))
    return made


def jks_bytes(store_password, *, keys=(), trusted=()):
    """Returns a JKS file without starting keytool. `keys` holds pairs of a Certificate and the password of its key."""

    def text(value):
        return struct.pack(">H", len(value)) + value.encode()

    def block(value):
        return struct.pack(">I", len(value)) + value

    def der(tag, content):
        size = len(content)
        digits = size.to_bytes((size.bit_length() + 7) // 8, "big")
        return bytes([tag, size] if size < 128 else [tag, 128 + len(digits), *digits]) + content

    def protected(key, key_password):
        plain = openssl("pkcs8", "-topk8", "-nocrypt", "-in", key, "-outform", "DER")
        secret = key_password.encode("utf-16-be")
        stream = secrets.token_bytes(20)  # the salt
        while len(stream) < 20 + len(plain):
            stream += hashlib.sha1(secret + stream[-20:]).digest()
        hidden = bytes(a ^ b for a, b in zip(plain, stream[20:], strict=False))
        algorithm = der(0x30, der(0x06, bytes.fromhex("2b060104012a02110101")) + der(0x05, b""))
        return der(0x30, algorithm + der(0x04, stream[:20] + hidden + hashlib.sha1(secret + plain).digest()))

    body = struct.pack(">III", 0xFEEDFEED, 2, len(keys) + len(trusted))
    for index, (owner, key_password) in enumerate(keys):
        chain = owner.path_to_root()
        body += struct.pack(">I", 1) + text(f"key{index}") + bytes(8) + block(protected(owner.key, key_password))
        body += struct.pack(">I", len(chain)) + b"".join(text("X.509") + block(each.der()) for each in chain)
    for index, each in enumerate(trusted):
        body += struct.pack(">I", 2) + text(f"ca{index}") + bytes(8) + text("X.509") + block(each.der())
    return body + hashlib.sha1(store_password.encode("utf-16-be") + b"Mighty Aphrodite" + body).digest()
