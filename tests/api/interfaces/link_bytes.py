"""The bytes over the busiest link are those of the formula, and do not grow with the hosts.

table.py compares the interfaces on one host; here they must also find the two levels.

    link_bytes.py                 the command and the C interfaces, on simulated hosts
    link_bytes.py CLUSTER PYTHON  what needs real ranks, on the four hosts of a launch/cluster

All figures are the bytes that a host sends per weight and step.  The last rows count the messages of every purpose,
such as batch statistics, norms and the agreement on a step.
"""

import collections
import json
import os
import subprocess
import sys
import tempfile
from pathlib import Path
from typing import NamedTuple


class Method(NamedTuple):
    options: dict
    message: float
    reply: float
    saving: int = 1  # the least factor against fp32 on 64 hosts

    def formula(self, hosts):
        """A host sends each shard to its owner and replies for its own, or sends its message to all if that is less."""
        if self.options == {"exchange": "vote"} and hosts == 64:  # signs in groups of 8, then counts of 4 bits
            return self.message * (7 / 8 + 4 * 7 / 64) + self.reply * 63 / 64
        return (hosts - 1) * min((self.message + self.reply) / hosts, self.message)

    def flags(self):
        return [word for name, value in self.options.items() for word in (f"--{name}", value)]


FOUR_BITS, SIGNS = 4 / 8 + 4 / 512, 1 / 8 + 4 / 4096  # with a scale for each block
METHODS = {
    "fp32": Method({}, 4, 4),
    "bf16": Method({"compression": "bf16"}, 2, 2),
    "4 bits": Method({"compression": "qsgd:norm=inf"}, FOUR_BITS, FOUR_BITS, 7),
    "signs": Method({"compression": "sign:block=4096"}, SIGNS, SIGNS, 25),  # the derived recipe has shorter blocks
    "top-k": Method({"compression": "topk:k=0.01"}, 0.01 * (4 + 17 / 8), FOUR_BITS, 10),  # an index has about 17 bits
    "vote": Method({"exchange": "vote"}, 1 / 8, 1 / 8, 25),
}
GET_GRADIENTS = "Exchange", "Hook", "runner", "sync.h"  # under the vote; the others pass weights or updates
TOLERANCE = 1.1  # against the formula, and between the interfaces


class Layout(NamedTuple):
    name: str
    sizes: list
    placement: str = "block"
    width: int = 192

    @property
    def job(self):
        return (f"--data synthetic:features=64,classes=10,train=64,test=2 --model mlp:hidden={self.width}x{self.width} "
                "--batch-size 1 --steps 1 --threads 1").split()

    def weights(self, has_biases=True):
        return self.width * (64 + self.width + 10) + has_biases * (2 * self.width + 10)

    @property
    def comm(self):
        """Bandwidth decides on these links."""
        return f"sim:ranks={sum(self.sizes)},node={self.sizes[0]},alpha=2e-6,beta=8e-8"

    @property
    def host_of_rank(self):
        slots = [(slot, host) for host, size in enumerate(self.sizes) for slot in range(size)]
        return [host for _, host in (slots if self.placement == "block" else sorted(slots))]


UNEQUAL = Layout("4+4+2", [4, 4, 2], "round-robin")
PAIRS = Layout("4 x 2", [2] * 4, "round-robin", 512)  # wider, for indices as long as those of python_ranks.py
SIMULATED = [*(Layout(f"{hosts} hosts", [1] * hosts) for hosts in (2, 16, 64)), Layout("4 x 8", [8] * 4), UNEQUAL]


def output(*words):
    done = subprocess.run(words, capture_output=True, text=True, timeout=600)
    if done.returncode:
        sys.exit(f"FAIL: {' '.join(words)}: {done.stderr}")
    return done.stdout


def busiest(pairs):
    sent = collections.Counter()
    for host, count in pairs:
        sent[host] += int(count)
    return max(sent.values())


def of_command(layout, method, launcher=()):
    with tempfile.TemporaryDirectory(dir=".") as folder:
        output(*launcher, os.environ["TALLY"], "train", *layout.job, *method.flags(), "--output", folder,
               "--comm", "mpi" if launcher else layout.comm)
        metrics = {line["name"]: line["value"] for line in map(json.loads, Path(folder, "metrics.jsonl").read_text().splitlines())}
    return busiest((host, metrics[f"exchange/bytes_away/{rank}"]) for rank, host in enumerate(layout.host_of_rank)) / layout.weights()


def of_headers(layout, method):
    def sent(header, *flags):
        lines = output(os.environ["C_PROGRAM"], header, layout.comm, layout.placement, str(layout.width), *flags).splitlines()
        return busiest(map(str.split, lines))

    return {"run.h": sent("run", *layout.job, *method.flags()) / layout.weights(),
            "sync.h": sent("sync", *method.flags()) / layout.weights(has_biases=False),
            "dist_optimizer.h": sent("dist_optimizer", *method.flags()) / layout.weights(has_biases=False)}


def simulated_rows():
    """The command needs real ranks for round robin."""
    for layout in SIMULATED:
        for name, method in METHODS.items():
            yield layout, name, {"command": of_command(layout._replace(placement="block"), method)}


def real_rows(cluster, python):
    addresses = [line.split()[0] for line in output(cluster, "hosts").splitlines()]

    def launcher(layout):
        hosts = ",".join(f"{address}:{size}" for address, size in zip(addresses, layout.sizes))
        return cluster, "mpirun", "--host", hosts, "--map-by", "node", "-n", str(sum(layout.sizes))

    for name in "fp32", "4 bits", "vote":  # one of each exchange
        yield UNEQUAL, name, {"command": of_command(UNEQUAL, METHODS[name], launcher(UNEQUAL))}
    # These rows include TCP's headers, of which the longer messages for a faster link have fewer.
    rows = json.loads(output(*launcher(PAIRS), "env", "TALLY_LINK=2gbit,50us", python, str(Path(__file__).with_name("python_ranks.py"))))
    for name in METHODS:
        yield PAIRS, name, rows[name]


class Job(NamedTuple):
    flags: str
    method: str = "fp32"
    limits: tuple = (TOLERANCE, TOLERANCE)  # against the formula, with one rank per host and with several


MLP = "--data synthetic:features=64,classes=10,train=512,test=2 --model mlp:hidden=192x192"
TRANSFORMER = "--data text:file=text.txt --model transformer:layers=1,width=32,heads=2,block=4 --clip 0.1"
JOBS = {
    "ResNet": Job("--data digits --model resnet:depth=8", limits=(1.3, TOLERANCE)),
    "transformer": Job(TRANSFORMER),
    "sharded transformer": Job(f"{TRANSFORMER} --zero"),
    "vote": Job(f"{MLP} --strategy vote", "vote"),
    "Muon": Job(f"{MLP} --optimizer muon --compression bf16", "bf16"),
    "L-BFGS": Job(f"{MLP} --optimizer lbfgs", limits=(4, 4)),  # each step of its line search sums a gradient
    "balanced": Job(f"{MLP} --balance"),
    "Krum": Job(f"{MLP} --aggregate krum:f=0", limits=(1.3, None)),  # None: it needs the vector of each rank, and warns
    "ordered": Job(f"{MLP} --exchange ordered", limits=(TOLERANCE, None)),
}


def of_all_purposes(job, layout):
    """The mean over the hosts.  The difference of two runs leaves out their start and their end."""
    def run(steps):
        return json.loads(output(os.environ["TALLY"], "train", *job.flags.split(), "--batch-size", "2", "--steps", str(steps),
                                 "--threads", "1", "--comm", layout.comm, "--json"))

    short, long = run(1), run(3)
    weights = long["parameters"]
    return (long["traffic"]["between_hosts"]["total"] - short["traffic"]["between_hosts"]["total"]) / (2 * len(layout.sizes) * weights)


def warns(job, layout):
    command = [os.environ["TALLY"], "train", *job.flags.split(), "--steps", "1", "--threads", "1", "--comm", layout.comm]
    return "needs the vector of each rank" in subprocess.run(command, capture_output=True, text=True, check=True).stderr


def check_all_purposes():
    Path("text.txt").write_text("".join(f"line {number * number}\n" for number in range(300)))
    passed = True
    for layout in Layout("64 hosts", [1] * 64), Layout("4 x 8", [8] * 4), Layout("3 x 7", [7] * 3):
        for name, job in JOBS.items():
            limit, formula = job.limits[layout.sizes[0] > 1], METHODS[job.method].formula(len(layout.sizes))
            if limit is None:
                if not warns(job, layout):
                    print(f"FAIL: {name} does not warn on {layout.name}")
                    passed = False
                continue
            sent = of_all_purposes(job, layout)
            print(f"{layout.name:9}{name:20}formula {formula:.3f}  all purposes {sent:.3f}")
            if sent > limit * formula:
                print(f"FAIL: more than {limit} times the formula")
                passed = False
    return passed


def expected(layout, name, interface):
    """A program's vote on gradients gives zero for a tie of 2 to 8 voters, which takes a second bit in the reply."""
    method = METHODS[name]
    if name == "vote" and interface in GET_GRADIENTS and sum(layout.sizes) in (2, 4, 6, 8):
        method = method._replace(reply=2 / 8)
    return method.formula(len(layout.sizes))


def faults(layout, name, row):
    hosts, method = len(layout.sizes), METHODS[name]
    ratios = [sent / expected(layout, name, interface) for interface, sent in row.items()]
    low, high = min(ratios), max(ratios)
    if not 1 / TOLERANCE <= low <= high <= TOLERANCE:
        yield "the bytes are not those of the formula"
    if high > TOLERANCE * low:
        yield "the interfaces disagree"
    if hosts == 64 and method.saving > 1 and max(row.values()) * method.saving > METHODS["fp32"].formula(hosts):
        yield f"more than 1/{method.saving} of fp32"


def main():
    failed = not sys.argv[1:] and not check_all_purposes()
    for layout, name, row in real_rows(*sys.argv[1:]) if sys.argv[1:] else simulated_rows():
        row.update(of_headers(layout, METHODS[name]) if layout.sizes[0] > 1 else {})
        print(f"{layout.name:9}{name:7}formula {METHODS[name].formula(len(layout.sizes)):.3f}",
              *(f"{interface} {sent:.3f}" for interface, sent in row.items()), sep="  ")
        for fault in faults(layout, name, row):
            print(f"FAIL: {fault}")
            failed = True
    return int(failed)


if __name__ == "__main__":
    sys.exit(main())
