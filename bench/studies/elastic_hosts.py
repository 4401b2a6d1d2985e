"""elastic_hosts — emulated hosts with their own disks and an sshd each, and a job of `tally launch --elastic` on them."""
from __future__ import annotations

import contextlib
import hashlib
import os
import pathlib
import re
import shutil
import signal
import subprocess
import tempfile
import time
from collections.abc import Callable, Iterator, Sequence

import study

PATIENCE = 180  # seconds without the expected event that count as a hang


class Hosts:
    """A cluster.  `work` is seen by all hosts, and `disk` is private to each unless it is shared."""

    def __init__(self, tally: str, count: int, latency: str, shared: bool = False) -> None:
        self.tally = os.path.realpath(tally)
        self.name = os.environ.get("CLUSTER", f"e{os.getpid()}")
        self.environment = dict(os.environ, CLUSTER=self.name, CLUSTER_OWNER=str(os.getpid()), CLUSTER_SSH="yes",
                                CLUSTER_SLOTS="1", OMPI_MCA_mpi_yield_when_idle="1")
        self.state = pathlib.Path(f"/tmp/cluster-{self.name}")
        self.work = pathlib.Path(tempfile.mkdtemp())
        self.disk = self.work / "disk"
        self.disk.mkdir()
        self.command("up", count, "none", "--latency", latency)
        if not shared:
            self.command("private", self.disk)
        self.ssh = self.command("ssh")
        self.alive = list(range(1, count + 1))

    def __enter__(self) -> Hosts:
        return self

    def __exit__(self, *_: object) -> None:
        self.command("down")
        shutil.rmtree(self.work)

    def command(self, *words: object) -> str:
        return str(study.output([self.tally, "cluster", *words], env=self.environment)).strip()

    def destroy(self, host: int) -> None:
        self.command("destroy", host)
        self.alive.remove(host)

    def add(self) -> int:
        self.alive.append(int(self.command("add").rpartition(".")[2]))
        return self.alive[-1]

    def start(self, host: int, words: Sequence[object], log: str) -> subprocess.Popen[bytes]:
        """Starts a command on a host; its messages are appended to work/log, and its output to work/out."""
        with open(self.work / log, "ab") as messages, open(self.work / "out", "ab") as output:
            return subprocess.Popen([self.tally, "cluster", "exec", str(host), *map(str, words)], cwd=self.work,
                                    env=self.environment, stdin=subprocess.DEVNULL, stdout=output,
                                    stderr=messages)

    def keeper(self, host: int) -> pathlib.Path:
        return pathlib.Path("/proc", (self.state / f"keeper.{host}").read_text().strip())

    def path(self, host: int, path: pathlib.Path) -> pathlib.Path:
        """The file that a host has under this path."""
        return self.keeper(host) / "root" / path.relative_to("/")

    def processes(self, host: int, pattern: str = "") -> Iterator[int]:
        """The processes of a host whose command line matches."""
        network = os.readlink(self.keeper(host) / "ns/net")
        for pid in filter(str.isdigit, os.listdir("/proc")):
            with contextlib.suppress(OSError):
                if os.readlink(f"/proc/{pid}/ns/net") == network and re.search(
                        pattern, pathlib.Path(f"/proc/{pid}/cmdline").read_text().replace("\0", " ")):
                    yield int(pid)


def send(pids: Sequence[int], number: int) -> None:
    for pid in pids:
        with contextlib.suppress(ProcessLookupError):
            os.kill(pid, number)


class Job:
    """`tally launch --elastic OPTIONS train TRAINING`, whose supervisor may be started again on another host."""

    def __init__(self, hosts: Hosts, options: Sequence[object], training: Sequence[object]) -> None:
        self.hosts, self.run = hosts, hosts.disk / "run"
        self.words = [hosts.tally, "launch", "--elastic", "--hostfile", hosts.state / "hosts", "--remote-shell",
                      hosts.ssh, *options, "train", *training, "--output", self.run]
        self.start(hosts.alive[0])

    def start(self, host: int) -> None:
        self.host = host
        self.process = self.hosts.start(host, self.words, "log")

    def log(self) -> str:
        return (self.hosts.work / "log").read_text(errors="replace")

    def launches(self) -> list[tuple[int, int]]:
        """The number of hosts and the first step of each launch that began to train."""
        return [(int(hosts), int(step or 0))
                for hosts, step in re.findall(r"launch \d+ runs on (\d+) host.*?(?: from step (\d+))?, after", self.log())]

    def fail(self, message: str) -> None:
        study.fail(f"{message}\n{self.log()[-6000:]}")

    def wait(self, what: str, done: Callable[[], object]) -> float:
        """Returns the seconds until done() is true."""
        begin = time.monotonic()
        while True:
            ended = self.process.poll() is not None
            if done():
                return time.monotonic() - begin
            if ended or time.monotonic() - begin > PATIENCE:
                self.fail(f"no {what}; the supervisor's exit code is {self.process.poll()}")
            time.sleep(0.05)

    def wait_for_launch(self, earlier: int) -> float:
        return self.wait("new launch", lambda: self.launches()[earlier:])

    def steps(self, host: int) -> list[int]:
        """The steps that have a training loss in the metrics on that host."""
        try:
            text = self.hosts.path(host, self.run / "metrics.jsonl").read_text()
        except FileNotFoundError:
            return []
        return [int(step) for step in re.findall(r'^\{"step":(\d+),"name":"train/loss"', text, re.M)]

    def end(self, code: int) -> None:
        self.wait("end", lambda: self.process.poll() is not None)
        if self.process.returncode != code:
            self.fail(f"exit code {self.process.returncode}, not {code}")

    def stop(self) -> None:
        self.process.send_signal(signal.SIGTERM)
        self.end(75)


def weights_hash(run: pathlib.Path, step: int) -> str:
    return hashlib.sha256((run / f"checkpoints/step-{step:012}/weights.safetensors").read_bytes()).hexdigest()[:16]
