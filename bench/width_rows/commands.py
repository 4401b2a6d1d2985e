"""Steps of `tally train`, two threads, generation, export and the fixed costs of commands."""

import json
import os
import shutil
from collections.abc import Iterator

import numpy as np

from width_rows import inputs, timing
from width_rows.timing import SIZES, Pair, Row, Timer, command, run, timer

SYNTHETIC = "--data synthetic:features=64,train=512,test=2"
MODELS = {"small": f"{SYNTHETIC} --model mlp:hidden=64x64", "large": f"{SYNTHETIC} --model mlp:hidden=1000x1000"}
NETWORKS = {"mlp/small": f"{MODELS['small']} --batch-size 32", "mlp/large": f"{MODELS['large']} --batch-size 256",
            "resnet/large": "--data digits --model resnet:depth=8 --batch-size 64",
            "gpt/large": "--data {text} --data.length 128 --batch-size 4 "
                         "--model transformer:width=128,heads=4,layers=2"}
METHODS = {"vote": "--strategy vote", "powersgd": "--strategy powersgd", "diloco": "--strategy diloco",
           "server-push": "--strategy async", "qsgd": "--compression qsgd:norm=inf",
           "topk": "--compression topk:k=0.01"}
STEPS = {"small": 1000, "large": 12}  # the server reports a mean, which includes its start
# A simulated rank with this clock reports its CPU time.
ONE_RANK = "--threads 1 --comm sim:ranks=1,clock=cpu"
FREE_LINK = "--threads 1 --comm sim:ranks=2,clock=cpu,alpha=1e-6,gap=0,beta=0,tcp_message=0,tcp_byte=0"


def step(options: str, count: int) -> Timer:
    line = f"train {options.format(text=inputs.text(200))} --steps {count} --quiet --json"

    def seconds() -> float:
        result = json.loads(run(line).splitlines()[-1])
        return result["step_ms_median"] / 1e3 if result["step_ms_median"] else result["seconds"] / result["steps"]

    return seconds


def steps(ours: str, theirs: str, count: int) -> Pair:
    return step(ours, count), step(theirs, count)


def threads(options: str, count: int) -> Pair:
    timing.require_wall_clock()
    one = step(f"{options} --threads 1", count)
    return step(f"{options} --threads 2", count), lambda: one() / 2


def pdadmm(width: int, samples: int, count: int) -> Pair:
    """An iteration multiplies about five times in each of the three layers."""
    line = (f"train {ONE_RANK} --strategy pdadmm --trainer.grow none --trainer.iterations {count} --quiet --json "
            f"--data synthetic:features={width},train={samples},test=2 --model mlp:hidden={width}x{width}x{width}")
    x, w = np.ones((samples, width), np.float32), np.ones((width, width), np.float32)
    return (lambda: json.loads(run(line).splitlines()[-1])["seconds"] / count,
            timer(lambda: [x @ w for _ in range(15)]))


def generate(quantize: str, size: str) -> Pair:
    line = f"generate {inputs.llama(size)} --prompt Once --temperature 0 --threads 1 --tokens 100"
    return command(f"{line} --quantize {quantize}"), command(line)


def export(suffix: str, size: str) -> Pair:
    folder = inputs.llama(size) if suffix == "gguf" else inputs.trained(MODELS[size])
    write, start = command(f"export {folder} -o exported.{suffix}"), command("--version")

    def ours() -> float:
        seconds = write()
        os.replace(f"exported.{suffix}", "written")
        return seconds

    ours()
    copy = timer(lambda: shutil.copyfile("written", "copied"))
    return ours, lambda: start() + copy()


def fixed_cost(line: str, size: str) -> Pair:
    data = f"--data {inputs.table(size, 'csv')} --label y"
    ours = command(line.format(run=inputs.trained(data), data=data, table=inputs.table(size, "csv")))
    return ours, command(f"train --threads 1 --steps 1 {data}")


def rows() -> Iterator[Row]:
    for name, options in NETWORKS.items():
        alone, count = f"{options} {ONE_RANK}", STEPS[name.partition("/")[2]]
        yield Row(f"command/precision/{name}", "float", steps, alone, f"{alone} --precision float", count)
        yield Row(f"command/two-threads/{name}", "half of one thread", threads, options, count)
    yield Row("command/pdadmm/small", "15 products in NumPy", pdadmm, 64, 500, 40)
    yield Row("command/pdadmm/large", "15 products in NumPy", pdadmm, 256, 2000, 4)
    for size in SIZES:
        plain = f"{MODELS[size]} {FREE_LINK} --batch-size 1"
        for name, options in METHODS.items():
            yield Row(f"command/step/{name}/{size}", "all-reduce", steps, f"{plain} {options}", plain, STEPS[size])
        for quantize in "q8", "q4":
            yield Row(f"command/generate/{quantize}/{size}", "unquantized", generate, quantize, size)
        for suffix in "gguf", "onnx":
            yield Row(f"command/export/{suffix}/{size}", "start and copy", export, suffix, size)
        for name, line in {"predict": "predict {run} {table}", "eval": "eval {run} --test-data {table} --threads 1",
                           "dry-run": "train --threads 1 --dry-run {data}"}.items():
            yield Row(f"command/{name}/{size}", "a run of one step", fixed_cost, line, size)
