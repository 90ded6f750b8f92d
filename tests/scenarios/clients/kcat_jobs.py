"""The jobs of ../job_driver.py for kcat, except `copy`."""

import subprocess
from pathlib import Path


def kcat(job, *arguments):
    settings = {"client.id": job.client_id, "security.protocol": job.protocol, "ssl.ca.location": job.ca}
    if job.pause_ms:
        settings["batch.num.messages"] = 1
    if job.key:
        settings |= {"ssl.key.location": job.key, "ssl.certificate.location": job.key}
    if job.mechanism:
        settings |= {"sasl.mechanism": job.mechanism, "sasl.username": job.user, "sasl.password": job.password}
    options = [f"-X{key}={value}" for key, value in settings.items()]
    command = ["setpriv", "--pdeathsig", "KILL", "kcat", "-b", job.address, *options, *arguments]
    done = subprocess.run(command, capture_output=True, check=False)
    if done.returncode != 0:
        raise RuntimeError(done.stderr.decode())
    return done.stdout


def produce(job):
    kcat(job, "-Xmessage.max.bytes=16777216", "-P", "-t", job.topic, "-l", job.file)


def consume(job):
    options = ["-Xauto.offset.reset=earliest", "-Xfetch.wait.max.ms=20", "-c", str(job.count)]
    Path(job.file).write_bytes(kcat(job, *options, "-G", job.group, job.topic))
