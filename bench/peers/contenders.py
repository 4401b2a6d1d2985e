"""contenders.py — the programs that bench/nets times.  Each stays alive between rounds, and uses no CPU meanwhile."""
from __future__ import annotations

import dataclasses
import json
import os
import random
import signal
import socket
import statistics
import subprocess
import sys
import tempfile
import time

from nets import Net

HERE = os.path.dirname(os.path.abspath(__file__))
ENVIRONMENT = {name: value for name, value in os.environ.items()
               if name not in ("OPENBLAS_CORETYPE", "OPENBLAS_L2_SIZE")}
ENVIRONMENT.update(OPENBLAS_NUM_THREADS="1", OMP_NUM_THREADS="1")


@dataclasses.dataclass(frozen=True)
class Setup:
    ranks: int
    threads: int  # of each rank
    cpus: tuple[int, ...]

    def pinned(self, rank: int = 0) -> list[str]:
        return ["taskset", "-c", ",".join(map(str, self.cpus[rank * self.threads:(rank + 1) * self.threads]))]


class Peer:
    """One process for each rank that runs a script of this folder; steps.py has the protocol."""

    def __init__(self, python: str, script: str, setup: Setup, cache: str | None) -> None:
        with socket.socket() as s:
            s.bind(("127.0.0.1", 0))
            port = s.getsockname()[1]
        shared = dict(ENVIRONMENT, PEER_THREADS=str(setup.threads), WORLD_SIZE=str(setup.ranks),
                      MASTER_ADDR="127.0.0.1", MASTER_PORT=str(port), TORCHINDUCTOR_COMPILE_THREADS="1")
        if cache:  # one for each interpreter, because compiled code is linked to its libraries
            folder = os.path.join(os.path.abspath(cache), os.path.abspath(python).strip("/").replace("/", "-"))
            shared.update(TORCHINDUCTOR_CACHE_DIR=f"{folder}/torch", JAX_COMPILATION_CACHE_DIR=f"{folder}/jax")
        self.command, self.setup = [python, os.path.join(HERE, script)], setup
        self.ranks = [subprocess.Popen(setup.pinned(r) + self.command, env=dict(shared, RANK=str(r)), text=True,
                                       stdin=subprocess.PIPE, stdout=subprocess.PIPE) for r in range(setup.ranks)]
        self.description = self.read()

    def read(self) -> str:
        lines = [rank.stdout.readline() if rank.stdout else "" for rank in self.ranks]
        if not all(lines):
            sys.exit(f"nets: {' '.join(self.command)} exited")
        return lines[0].strip()

    def ask(self, name: str, mode: str, steps: int) -> float:
        for rank in self.ranks:
            print(name, mode, steps, file=rank.stdin, flush=True)
        answer = float(self.read())
        if self.setup.threads > 1:
            time.sleep(0.25)  # OpenMP's threads spin for up to 200 ms after their work
        return answer

    def close(self) -> None:
        for rank in self.ranks:
            rank.communicate()


@dataclasses.dataclass
class PeerModel:
    peer: Peer
    name: str
    mode: str
    steps: int

    def step_ms(self) -> float:
        return self.peer.ask(self.name, self.mode, self.steps)

    def close(self) -> None:
        self.peer.ask(self.name, self.mode, 0)


def data_option(net: Net, folder: str) -> str:
    """A language model gets a random text with as many different characters as its vocabulary has tokens."""
    if net.family != "gpt":
        return "mnist1k"
    text = [chr(0x10000 + i % net.classes) for i in range(200_000)]
    random.Random(1).shuffle(text)
    for name, characters in ("train", text), ("test", text[:net.sample[0] + 1]):
        with open(f"{folder}/{name}.txt", "w", encoding="utf-8") as file:
            file.write("".join(characters))
    return f"text:file={folder}/train.txt,test={folder}/test.txt"


class TallyModel:
    """`tally train`, which is suspended between rounds and logs the time of each step.

    On several ranks it starts anew for each round, because they would take each other for stalled."""

    def __init__(self, program: str, net: Net, precision: str, setup: Setup) -> None:
        self.net, self.setup, self.folder = net, setup, tempfile.TemporaryDirectory()
        optimizer = ["adamw", "--rate", "1e-4"] if net.adamw else ["momentum", "--rate", "1e-3"]
        named = [] if precision == "default" else ["--precision", precision]
        self.command = [program, "train", "--data", data_option(net, self.folder.name), "--model", net.model,
                        "--batch", str(net.batch), "--rule", *optimizer, *named,
                        "--threads", str(setup.threads), "--sampling", "uniform", "--quiet"]  # no short last batch
        self.process: subprocess.Popen[bytes] | None = None
        self.position, self.seconds, self.suspended_at = 0, 0.0, 0.0

    def new_steps(self) -> list[float]:
        """Seconds of the steps that were logged since the last call."""
        path, steps = f"{self.folder.name}/run/metrics.jsonl", []
        if not os.path.exists(path):
            return []
        with open(path, "rb") as file:
            file.seek(self.position)
            lines = [line for line in file if line.endswith(b"\n")]
        self.position += sum(map(len, lines))
        for total in (json.loads(line)["value"] for line in lines if b'"train/seconds"' in line):
            steps.append(total - self.seconds)
            self.seconds = total
        return steps

    def run_steps(self, process: subprocess.Popen[bytes], count: int) -> list[float]:
        steps: list[float] = []
        process.send_signal(signal.SIGCONT)
        pause = time.monotonic() - self.suspended_at
        while len(steps) < count:
            if process.poll() is not None:
                sys.exit(f"nets: command failed: {' '.join(self.command)}")
            time.sleep(0.02)
            steps += self.new_steps()
        self.suspended_at = time.monotonic()
        process.send_signal(signal.SIGSTOP)
        os.waitid(os.P_PID, process.pid, os.WSTOPPED | os.WEXITED | os.WNOWAIT)
        self.new_steps()
        if steps[0] > pause:  # else it was suspended between two steps
            steps[0] -= pause
        return steps[:count]

    def launch(self) -> float:
        command = [os.path.join(HERE, "../../launch/run"), "-n", str(self.setup.ranks), *self.command,
                   "--steps", str(self.net.steps + 4), "--json"]
        done = subprocess.run(command, capture_output=True, text=True, env=ENVIRONMENT, check=False)
        if done.returncode:
            sys.exit(f"nets: command failed: {' '.join(command)}\n{done.stderr}")
        return float(json.loads(done.stdout.splitlines()[-1])["step_ms_median"])

    def step_ms(self) -> float:
        if self.setup.ranks > 1:
            return self.launch()
        if not self.process:
            endless = ["--steps", "1000000", "--checkpoint-every", "1000000", "--log-every", "1"]
            self.process = subprocess.Popen([*self.setup.pinned(), *self.command, *endless, "--out",
                                             f"{self.folder.name}/run"], env=ENVIRONMENT)
            self.run_steps(self.process, self.net.steps)  # the warm-up
        return 1e3 * statistics.median(self.run_steps(self.process, self.net.steps))

    def close(self) -> None:
        if self.process:
            self.process.kill()
            self.process.wait()
        self.folder.cleanup()
