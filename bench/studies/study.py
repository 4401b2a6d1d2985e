"""study — the harness of the scripts in bench/: processes, emulated hosts, rounds, tables, recorded runs and searches."""
import argparse
import contextlib
import datetime
import gzip
import json
import os
import pathlib
import shlex
import shutil
import statistics
import subprocess
import sys
import tempfile
import threading

TOP = str(pathlib.Path(__file__).resolve().parents[2])
CLUSTER = os.path.join(TOP, "launch/cluster")
DIVERGED = 7  # exit code of tally

# With --smallest these options of a script, and of its training commands, have upper limits.
SMALLEST = "--smallest" in sys.argv
SCRIPT_LIMITS = {"seeds": 1, "rounds": 1, "trials": 1}
TRAINING_LIMITS = {"--steps": 2, "--epochs": 1, "--rounds": 1, "--warmup": 1, "--validate": 100, "--batch": 16,
                   "--batch-size": 16, "--checkpoint-every": 2, "--look-every": 2, "--probe.every": 1}


def fail(message):
    sys.exit(f"{os.path.basename(sys.argv[0])}: {message}")


def size(full, smallest):
    """For a size that the limits do not cover."""
    return smallest if SMALLEST else full


class Parser(argparse.ArgumentParser):
    def parse_args(self, args=None, namespace=None):
        options = super().parse_args(args, namespace)
        for name, limit in SCRIPT_LIMITS.items():
            if SMALLEST and name in options:
                value = getattr(options, name)
                setattr(options, name, value[:limit] if isinstance(value, list) else 0 if value == 0 else limit)
        return options


def parser(description, mnist=False, preset="release"):
    """An argument parser with --tally and --smallest, and with --data for MNIST."""
    p = Parser(description=description, formatter_class=argparse.RawDescriptionHelpFormatter, allow_abbrev=False)
    p.add_argument("--tally", default=os.path.join(TOP, "build", preset, "tally"))
    p.add_argument("--smallest", action="store_true", help="a short run that tests the script; its figures mean nothing")
    if mnist:
        p.add_argument("--data", default=os.path.join(TOP, "data/mnist"), help="the folder with MNIST's four files")
    return p


# ---- processes ----


def shortened(words):
    """A command of `tally train` or `tally bench train` within TRAINING_LIMITS.  An --option=value is exempt."""
    if "train" not in words or "--resume" in words:
        return words
    words = list(words)
    if not any(word.startswith("--steps") for word in words):
        words += ["--steps", str(TRAINING_LIMITS["--steps"])]
    for i, option in enumerate(words):
        if option in TRAINING_LIMITS and float(words[i + 1]) > TRAINING_LIMITS[option]:
            words[i + 1] = str(TRAINING_LIMITS[option])
    return words


def finished(command, may_diverge=False, **settings):
    """A finished process with its output.  A failure ends the script, except a divergence if that may happen."""
    command = [str(word) for word in command]
    if SMALLEST:
        command = shortened(command)
    try:
        done = subprocess.run(command, capture_output=True, text=True, check=False, **settings)
    except OSError as why:
        fail(f"cannot run {command[0]}: {why.strerror}")
    if done.returncode and not (may_diverge and done.returncode == DIVERGED):
        fail(f"{shlex.join(command)}: {done.stderr.strip()[-2000:]}")
    return done


def output(command, may_diverge=False, **settings):
    """The standard output of a command, or None if it diverged."""
    done = finished(command, may_diverge, **settings)
    return None if done.returncode else done.stdout


def result(command, may_diverge=False, **settings):
    """The JSON in the last line of output()."""
    text = output(command, may_diverge, **settings)
    return None if text is None else json.loads(text.strip().splitlines()[-1])


def train(tally, *options, may_diverge=False):
    """The result of `tally train` on one thread per rank."""
    return result([tally, "train", *options, "--threads", "1", "--quiet", "--json"], may_diverge)


def plan(command):
    """The options that a command of `tally train` resolves."""
    lines = output([*command, "--dry-run"]).splitlines()
    return dict(line.split(" = ", 1) for line in lines if not line.startswith("#") and " = " in line)


def evaluate(tally, checkpoint, *options):
    return result([tally, "eval", "--checkpoint", checkpoint, *options, "--threads", "1", "--json"])


def python_of_tests():
    """The interpreter that has PyTorch, transformers and PEFT."""
    return output([os.path.join(TOP, "tests/python/environment"), "python"]).strip()


def cpu_has_bf16():
    return bool({"avx512_bf16", "amx_bf16", "bf16"} & set(pathlib.Path("/proc/cpuinfo").read_text().split()))


def print_machine(tally):
    print(f"{datetime.date.today():%d %B %Y}, load {os.getloadavg()[0]:.1f}", output([tally, "info", "machine"]),
          sep="\n", flush=True)


def cluster(*words):
    return output([CLUSTER, *words])


def at_niceness(nice):
    """The words before a command that set its niceness.  Linux weighs sessions against each other first (autogroup),
    so the command gets a session of its own with that niceness."""
    script = f'[ ! -e /proc/self/autogroup ] || echo {nice} >/proc/self/autogroup; exec nice -n {nice} "$@"'
    return ["setsid", "--wait", "sh", "-c", script, "sh"] if nice else []


def mpirun(ranks, nice=0):
    """The words before a command that start it on the emulated hosts, all in one session."""
    return [*at_niceness(nice), CLUSTER, "mpirun", "--leave-session-attached", "-n", str(ranks)]


@contextlib.contextmanager
def hosts(name, count, rate="none", slots=1):
    """Emulated hosts for the commands of launch/cluster, with one BLAS thread per rank.  Needs root."""
    os.environ.update(CLUSTER_OWNER=str(os.getpid()), CLUSTER_SLOTS=str(slots), OPENBLAS_NUM_THREADS="1")
    os.environ.setdefault("CLUSTER", name)
    cluster("up", count, rate)
    try:
        yield
    finally:
        subprocess.run([CLUSTER, "down"], check=False)


@contextlib.contextmanager
def unpacked_mnist(folder):
    """A temporary folder with MNIST's files uncompressed, which shortens the start of each run."""
    with tempfile.TemporaryDirectory() as work:
        for file in pathlib.Path(folder).glob("*-ubyte*"):
            unpack = gzip.decompress if file.suffix == ".gz" else bytes
            pathlib.Path(work, file.stem).write_bytes(unpack(file.read_bytes()))
        if not os.listdir(work):
            fail(f"{folder} does not contain MNIST; run tally get-data mnist, or pass --data DIR")
        yield work


# ---- rounds and tables ----


def interleave(measure, contenders, rounds):
    """For each contender the list of measure(contender), one per round.  Each round starts with another one."""
    if rounds < 1:
        fail(f"--rounds {rounds} is less than 1")
    order = list(contenders)
    found = {contender: [] for contender in order}
    for _ in range(rounds):
        for contender in order:
            found[contender].append(measure(contender))
        order.append(order.pop(0))
    return found


def ratios(numerators, denominators):
    """Round by round."""
    return [a / b for a, b in zip(numerators, denominators)]


def spread(values, digits, center=statistics.median):
    """The text "median [minimum to maximum]"."""
    return f"{center(values):.{digits}f} [{min(values):.{digits}f} to {max(values):.{digits}f}]"


def row(*cells):
    print("| " + " | ".join(map(str, cells)) + " |", flush=True)


def header(*cells):
    row(*cells)
    row(*["---"] * len(cells))


def gnuplot(script):
    output(["gnuplot"], input="\n".join(script) + "\n")


# ---- recorded runs and searches ----


class Runs:
    """Runs of `tally train --json`, each a line of JSON in a file: one that is there is not repeated.

    keep turns what Tally said (None: it diverged) into what the line holds beside its key; where it
    answers None the study cannot go on."""

    def __init__(self, path, keep=None):
        self.path = path = size(path, os.devnull)  # a shortened run must not pass for a full one
        self.keep = keep
        self.lock = threading.Lock()
        self.results = {}
        try:
            with open(path, "a+", encoding="utf-8") as lines:
                lines.seek(0)
                for number, line in enumerate(lines, 1):
                    self.add(number, line)
        except OSError as why:
            fail(f"cannot record runs in {path}: {why.strerror}")

    def add(self, number, line):
        try:
            entry = json.loads(line)
            self.results[tuple(entry["key"])] = entry
        except (ValueError, KeyError, TypeError):
            fail(f"{self.path}:{number}: incomplete record; remove this line")

    def run(self, key, command):
        def measure():
            kept = self.keep(result(command, may_diverge=True))
            if kept is None:
                fail(f"{shlex.join(command)}: the run diverged")
            return kept
        return self.take(key, measure)

    def take(self, key, measure):
        """What measure() says, unless the file has it."""
        with self.lock:
            if key in self.results:
                return self.results[key]
        entry = {"key": key, **measure()}
        with self.lock:
            self.results[key] = entry
            with open(self.path, "a", encoding="utf-8") as file:
                file.write(json.dumps(entry) + "\n")
            print(*entry["key"], *list(entry.values())[1:], file=sys.stderr, flush=True)
        return entry


def has_gnuplot():
    return shutil.which("gnuplot") is not None


def choose_rate(score, start, ratio, extensions=5):
    """The rate with the greatest score, of three around start, each ratio times the one before, and
    of more while the best is at an end."""
    tried = {power: score(start * ratio ** power) for power in size((-1, 0, 1), (0,))}
    for _ in range(size(extensions, 0)):
        best = max(tried, key=tried.get)
        if best == min(tried):
            power = best - 1
        elif best == max(tried):
            power = best + 1
        else:
            break
        tried[power] = score(start * ratio ** power)
    return start * ratio ** max(tried, key=tried.get)


def probe(tally, run, *probes):
    """What `tally probe` finds at the newest weights of a run: {"sharpness/lower_bound": 1.5}."""
    words = [word for name in probes for word in ("--probe", name)]
    figures = result([tally, "probe", run, *words, "--threads", "1", "--json"])["figures"]
    return {f"{f['probe']}/{f['figure']}": f["value"] for f in figures}


def metric(run, name):
    """What a run folder has of a metric, as (step, value)."""
    with open(os.path.join(run, "metrics.jsonl"), encoding="utf-8") as lines:
        return [(line["step"], float(line["value"])) for line in map(json.loads, lines) if line["name"] == name]


def draw(path, panels):
    """An SVG by gnuplot of panels side by side: (title, x, y, "xy" for logarithms, {name: points})."""
    script = [f"set terminal svg size {400 * len(panels)},320 noenhanced background rgb 'white'", f"set output '{path}'",
              f"set multiplot layout 1,{len(panels)}", "set grid; set key below"]
    for title, x, y, logarithms, curves in panels:
        script += [f"set title '{title}'; set xlabel '{x}'; set ylabel '{y}'; unset logscale"]
        script += [f"set logscale {axis}" for axis in logarithms]
        for i, points in enumerate(curves.values()):
            script += [f"$c{i} << END", *(f"{a:.6g} {b:.6g}" for a, b in points), "END"]
        script.append("plot " + ", ".join(f"$c{i} with linespoints linewidth 2 pointsize 0.5 title '{name}'"
                                          for i, name in enumerate(curves)))
    gnuplot(script)
