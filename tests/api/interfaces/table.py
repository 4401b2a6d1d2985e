"""The same words give the same method, bytes and quality in the command, C, NumPy and PyTorch.

    table.py [WORD]...      all rows, or those that contain one of the words

The rows are the registry's strategies and compressors, and both forms of the vote.  Each trains a linear classifier of
200 classes on three ranks of one host, in every interface.

- The command and run.h get the whole job.  They must agree in all options, their bytes and their weights.
- A program with its own gradient knows neither the data nor the length of the run.  Its method must be that which the
  command plans for a long run, and it passes the command's learning rate.  If it keeps its own optimizer, it lacks the
  keys that need Tally's AdamW, as the command does with SGD.
- An interface must refuse a method if, and only if, it lacks what the method's trainer and mix declare.
"""

import json
import os
import re
import shlex
import subprocess
import sys
from pathlib import Path

import numpy as np

FEATURES, CLASSES, TRAIN, TEST, RANKS = 16, 200, 6000, 2000, 3
# Only bytes cost time, as in shared memory.  With equal speeds, the rounding of the clock would order simultaneous pushes.
COMM = f"sim:ranks={RANKS},node={RANKS},alpha_node=0,gap_node=0,beta_node=1e-12,speeds=1x1.001x1.003"
DATA = {"data": "csv:train=train.csv,test=test.csv,label=class", "threads": 1}
JOB = {**DATA, "model": "linear", "batch-size": 32, "steps": 100}
LAYERS = {**DATA, "model": "mlp:hidden=8x8", "steps": 3}  # for the strategies that divide the layers
LONG_RUN = {**LAYERS, "steps": 10 ** 6}
METHOD = "exchange", "codec", "aggregate", "mix", "outer", "consistency"
BYTES_TOLERANCE, ACCURACY_TOLERANCE = 0.01, 0.05
VARYING_BYTES_TOLERANCE = 0.25  # if the size of a message follows its values, or finished workers push zeros
CONTROL = {"exchange": "vote:feedback=0"}  # without Signum's momentum, the plain majority loses the classes
# Whether the interface takes the steps, or the program's own optimizer does.
C_LOOPS, PYTHON_LOOPS = {"dist_optimizer": True, "sync": False}, {"DistOptimizer": True, "Exchange": False, "PyTorch": False}


def output(*words):
    done = subprocess.run(words, capture_output=True, text=True, timeout=1200)
    if done.returncode:
        sys.exit(f"FAIL: {shlex.join(words)[:300]}: {done.stderr}")
    return done.stdout


def write_data():
    random = np.random.RandomState(0)
    classes = random.randint(CLASSES, size=TRAIN + TEST)
    x = random.randn(CLASSES, FEATURES)[classes] + 0.8 * random.randn(TRAIN + TEST, FEATURES)
    rows = np.column_stack([(x - x.mean(0)) / x.std(0), classes]).astype("f4")
    rows.tofile("rows.bin")
    for name, part in ("train.csv", rows[:TRAIN]), ("test.csv", rows[TRAIN:]):
        np.savetxt(name, part, "%.4f," * FEATURES + "c%d", header="".join(f"x{i}," for i in range(FEATURES)) + "class", comments="")


def members(family):
    return re.findall(r"(?m)^  (\w+) ", output(os.environ["TALLY"], "info", family))


def command(options, *flags):
    return output(os.environ["TALLY"], "train", "--comm", COMM, *(f"--{name}={value}" for name, value in options.items()), *flags)


def in_c(cells):
    words = [word for interface, options in cells for word in (interface, *(f"{name}={value}" for name, value in options.items()), ".")]
    return output(os.environ["C_TABLE"], COMM, *words).splitlines()


def in_python(cells):
    Path("cells.json").write_text(json.dumps(cells))
    output(*os.environ["MPIEXEC"].split(), "-n", str(RANKS), sys.executable, "-B", str(Path(__file__).with_name("table_loops.py")))
    return json.loads(Path("results.json").read_text())


def options_of(folder):
    return dict(json.loads(Path(folder, "manifest.json").read_text())["options"], comm=None, out=None)


def bytes_of(folder):
    metrics = {line["name"]: line["value"] for line in map(json.loads, Path(folder, "metrics.jsonl").read_text().splitlines())}
    return metrics.get("exchange/all_bytes_sent") or sum(metrics.get(f"exchange/bytes_sent/{rank}", 0) for rank in range(RANKS))


def weights_of(folder):
    data = (max(Path(folder).glob("checkpoints/step-*")) / "weights.safetensors").read_bytes()
    return data[8 + int.from_bytes(data[:8], "little"):]


def member(spec):
    return spec.partition(":")[0]


class Row:
    def __init__(self, name, value):
        self.words, self.name, self.results = {name: value}, f"{name}={value}", {}
        self.plan = self._plan(LONG_RUN)
        components = {**self.words, "trainer": self.plan["trainer"], "compression": self.plan.get("codec", "fp32")}
        provides = in_c([("provides", components)])[0].split()
        self.has_server = "server_ranks" in provides
        self.bytes_tolerance = VARYING_BYTES_TOLERANCE if self.has_server or "variable_size" in provides else BYTES_TOLERANCE
        self.takes_gradients = ("synchronous" in provides or self.has_server) and "automatic_strategy" not in provides
        self.has_rounds = self.plan.get("mix", "none") != "none"
        self.is_exchange = self.takes_gradients and not self.has_server and not self.has_rounds
        self.plan_for_any_optimizer = self._plan({**LONG_RUN, "optimizer": "sgd"}) if self.is_exchange else self.plan
        # The command would shorten the rounds of so few steps.
        rounds = {name: self.plan[name] for name in METHOD if self.has_rounds and name in self.plan}
        servers = {"trainer.servers": "all"} if self.has_server and self.takes_gradients else {}  # as in a program
        self.job = {**(JOB if self.takes_gradients else LAYERS), **self.words, **rounds, **servers}
        self.results["command"] = str(json.loads(command({**self.job, "output": self.folder("command")}, "--json"))["test_accuracy"])
        self.options = options_of(self.folder("command"))

    def _plan(self, job):
        names = {"optimizer": "rule", "compression": "codec"}
        lines = re.findall(r"(?m)^([\w-]+) = (.*)$", command({**job, **self.words}, "--dry-run"))
        return {names.get(name, name): value for name, value in lines}

    def folder(self, interface):
        return f"runs/{re.sub('[=:]', '-', self.name)}/{interface}"

    def cell(self, interface, takes_steps, base):
        """A server adapts the learning rate of all-reduce, and the program's own Adam has that too."""
        has_own_rate = not self.has_server and (takes_steps or member(self.options["rule"]) == member(base.options["rule"]))
        options = {**self.words, "rate": float((self if has_own_rate else base).options["rate"]), "output": self.folder(interface)}
        if interface == "dist_optimizer" and self.is_exchange and member(self.options["rule"]) == "adamw":
            options["optimizer"] = "adamw"  # tests/api/dist_optimizer checks that C's default for plain gradients is SGD
        if takes_steps and member(self.options["rule"]) == "vote_adamw":
            options["optimizer"] = "vote_adamw"  # a program's default is Signum, for which its learning rate is meant
        return interface, options

    def faults(self, interface, takes_steps):
        result = self.results[interface]
        can_run = self.takes_gradients if takes_steps or interface == "PyTorch" else self.is_exchange
        if result.startswith("refused") or not can_run:
            if can_run or not re.match(r"refused: .*(gradient|strategy|trainer)", result):
                yield result if can_run else f"expected a refusal with its reason, not {result}"
            return
        options, folder = options_of(self.folder(interface)), self.folder(interface)
        plan = self.plan if takes_steps else self.plan_for_any_optimizer
        for name in plan.keys() & METHOD:
            if options[name] != plan[name]:
                yield f"{name} is {options[name]}, and the command has {plan[name]}"
        for name in "trainer", "rule":
            if (takes_steps or name == "trainer") and member(options[name]) != member(self.plan[name]):
                yield f"{name} is {options[name]}, and the command has {self.plan[name]}"
        sent, expected = bytes_of(folder), bytes_of(self.folder("command"))
        if abs(sent - expected) > self.bytes_tolerance * expected:
            yield f"it sends {sent} bytes, and the command {expected}"
        is_worse = float(result) < float(self.results["command"]) - ACCURACY_TOLERANCE
        if is_worse != (self.words == CONTROL and not takes_steps):
            yield "its accuracy is lower than the command's" if is_worse else "the job does not need error feedback"

    def faults_of_run(self):
        if self.results["run"].startswith("refused"):
            yield self.results["run"]
            return
        for name, value in options_of(self.folder("run")).items():
            if value != self.options[name]:
                yield f"{name} is {value}, and the command has {self.options[name]}"
        if weights_of(self.folder("run")) != weights_of(self.folder("command")):
            yield "its weights are not the command's"
        if bytes_of(self.folder("run")) != bytes_of(self.folder("command")):
            yield "its bytes are not the command's"


def fill(rows, loops, execute):
    cells = [(row, row.cell(interface, takes_steps, rows[0])) for row in rows for interface, takes_steps in loops.items()]
    for (row, (interface, _)), result in zip(cells, execute([cell for _, cell in cells]), strict=True):
        row.results[interface] = result


def main():
    write_data()
    words = [(family, name) for family in ("strategy", "compression") for name in members(family)]
    words += ("exchange", "vote"), *CONTROL.items()
    assert words[0] == ("strategy", "allreduce") and {("strategy", "pdadmm"), ("compression", "topk")} < set(words)
    rows = [Row(*pair) for pair in words if pair == words[0] or any(word in "=".join(pair) for word in sys.argv[1:] or [""])]
    for row, result in zip(rows, in_c([("run", {**row.job, "output": row.folder("run")}) for row in rows]), strict=True):
        row.results["run"] = result
    fill(rows, C_LOOPS, in_c)
    fill(rows, PYTHON_LOOPS, in_python)
    failed = float(rows[0].results["command"]) < 0.6
    print(" " * 26, *(f"{interface:>14}" for interface in rows[0].results))
    for row in rows:
        print(f"{row.name:26}", *(f"{'refused' if result[0] == 'r' else f'{100 * float(result):.1f}':>14}" for result in row.results.values()))
        faults = [("run", fault) for fault in row.faults_of_run()]
        faults += [(name, fault) for name, takes_steps in {**C_LOOPS, **PYTHON_LOOPS}.items() for fault in row.faults(name, takes_steps)]
        for interface, fault in faults:
            print(f"FAIL: {interface}: {fault}")
        failed |= bool(faults)
    return int(failed)


if __name__ == "__main__":
    sys.exit(main())
