"""Has botocore sign generated S3 requests. Run it to rewrite tests/golden/s3/signatures.txt, which a unit test reads.

Each line holds these values in Base64, with commas between them: the signature, the method, the host, the path, the
body, the header x-amz-meta-note, the region, the time in milliseconds, the access key, its secret, the session token,
and then the names and values of the query. The keys are random text that opens nothing.
"""

import base64
import hashlib
import random
from datetime import UTC, datetime
from pathlib import Path
from unittest import mock

from botocore.auth import S3SigV4Auth
from botocore.awsrequest import AWSRequest
from botocore.credentials import Credentials
from botocore.utils import percent_encode, percent_encode_sequence

GOLDEN = Path(__file__).parents[1] / "golden/s3/signatures.txt"
VISIBLE = [chr(code) for code in range(33, 127)]
ODD = [*VISIBLE, *" +%&=?#~*é€😀\n\t\0", "/", "//", "/./", "/../", "%2F", "a", "-"]


def authorization(method, url, headers, body, credentials, region, time):
    request = AWSRequest(method, url, headers, body)
    with mock.patch("botocore.auth.get_current_datetime", return_value=time):
        S3SigV4Auth(credentials, "s3", region).add_auth(request)
    return request.headers["Authorization"]


def generate_line(rng):
    def text(alphabet, max_size, min_size=0):
        return "".join(rng.choice(alphabet) for _ in range(rng.randint(min_size, max_size)))

    method = rng.choice(["GET", "PUT", "POST", "DELETE"])
    host = rng.choice(["127.0.0.1:9000", "[::1]:81", "bucket.store.invalid"])
    path, note = "/" + text(ODD, 16), text([*VISIBLE, *[" "] * 60], 12)
    body = text(ODD, 8).encode() if method in ("PUT", "POST") else b""
    # Similar names show whether the query is sorted after it is encoded, and by name before value.
    query = [(text(["a", "a-", "A", "é", " ", "~"], 2, 1), text(ODD, 5)) for _ in range(rng.randint(0, 4))]
    region, time_ms = rng.choice(["us-east-1", "eu-central-2", "auto"]), rng.randrange(4 * 10**12)
    key = [text("ABC123", 8, 1), text(VISIBLE, 70, 1), rng.choice(["", text(VISIBLE, 12, 1)])]

    url = f"http://{host}{percent_encode(path, safe='/~')}?{percent_encode_sequence(query)}"
    headers = {"x-amz-meta-note": note}
    if body:
        headers["Content-MD5"] = base64.b64encode(hashlib.md5(body).digest()).decode()
    time = datetime.fromtimestamp(time_ms // 1000, UTC)
    signature = authorization(method, url, headers, body, Credentials(*key), region, time).rpartition("=")[2]
    cells = [signature, method, host, path, body, note, region, str(time_ms), *key, *sum(query, ())]
    return ",".join(base64.b64encode(cell if cell is body else cell.encode()).decode() for cell in cells) + "\n"


def generate():
    rng = random.Random(405)
    return "".join(generate_line(rng) for _ in range(200))


if __name__ == "__main__":
    GOLDEN.write_text(generate())
