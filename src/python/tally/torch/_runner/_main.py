"""Runs a program that was written for torchrun, unedited, on the ranks of an MPI job.

    tally launch -n 4 python3 -m tally.torch train.py --epochs 3
    tally launch --hostfile hosts python3 -m tally.torch --strategy sparseloco train.py

The runner sets torchrun's environment variables.  With --strategy or a group flag, DDP and FSDP2 work
inside each host on the backend that the program asks for, and Tally connects the hosts.  Otherwise the
backend "tally" replaces it everywhere, and an exchange, compression, aggregate, output or trace flag
applies to the gradients of every DistributedDataParallel model.
"""

from __future__ import annotations

import argparse
import functools
import os
import sys
import traceback
from typing import Any, NoReturn

import torch

from tally import _torchrun
from tally._comm import Comm, default, use
from tally._library import LIBRARY, TallyError
from tally._plugins import load_plugin
from tally.torch._method import RECORDS
from tally.torch._runner import _program
from tally.torch._runner._merge_reports import call_site
from tally.torch._runner._strategy import Strategy

_EXCHANGE_OPTIONS = ("exchange", "codec", "aggregate", "bucket", "seed")
_MIX_OPTIONS = ("mix.every", "mix.overlap", "mix.rate", "outer")
_UNEQUAL_CALLS = ("all groups must call the same collectives in the same order, and under local steps the same optimizers; a "
                  "decision such as early stopping must use a value that all ranks share")


def _seconds(text: str) -> float:
    if not float(text) >= 0:
        raise argparse.ArgumentTypeError(f"expected a number of seconds, got {text}")
    return float(text)


def _count(unit: str, least: int, text: str) -> int:
    if not text.isdecimal() or int(text) < least:
        raise argparse.ArgumentTypeError(f"expected a number of {unit}, got {text}")
    return int(text)


def _named_group(text: str) -> tuple[str, list[str]]:
    name, _, hosts = text.partition("=")
    if not name or not hosts:
        raise argparse.ArgumentTypeError(f"expected NAME=HOST,HOST,..., got {text}")
    return name, hosts.split(",")


def _parser() -> argparse.ArgumentParser:
    parser = argparse.ArgumentParser(prog="python3 -m tally.torch", description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter,
                                     allow_abbrev=False)
    add, steps, ranks = parser.add_argument, functools.partial(_count, "steps", 0), functools.partial(_count, "ranks", 1)
    add("--strategy", help="what goes between the groups: allreduce, vote, powersgd, diloco, sparseloco or auto")
    add("--mix.every", metavar="STEPS", help="local steps per round (diloco: 30, sparseloco: 5)")
    add("--mix.overlap", metavar="STEPS", help="sparseloco: steps that are computed while a round is sent (2)")
    add("--mix.rate", metavar="RATE", help="learning rate of the outer optimizer (diloco: 0.7, sparseloco: 1.5)")
    add("--outer", metavar="OPTIMIZER", help="outer optimizer (diloco: nesterov, sparseloco: sgd)")
    add("--steps", type=steps, default=0, help="optimizer steps of the run: adapts the rounds to it, and merges the "
        "groups after the last (default: those of Trainer, Lightning or a scheduler, or the rounds grow)")
    add("--merge", choices=("use", "end"), help="local steps: merge the groups whenever the program evaluates or "
        "saves, or only at the end (default: use)")
    add("--checks", choices=("on", "strict", "warn", "off"), default="on", help="checks that the ranks train one model; on: a "
        "finding is a warning, unless the groups would train alone; strict: each ends the job; warn: none does (default: on)")
    grouping = parser.add_mutually_exclusive_group().add_argument
    grouping("--group-size", type=ranks, metavar="RANKS", help="consecutive ranks that form a group (default: a host)")
    grouping("--group", type=_named_group, action="append", metavar="NAME=HOSTS", help="hosts that form one group, "
             "separated by commas; * and ? match; may be repeated")
    add("--exchange", help="how DDP's gradients are combined; see `tally info exchange`")
    add("--compression", "--codec", dest="codec", metavar="COMPRESSOR", help="gradient compressor; "
        "implies --exchange gather")
    add("--aggregate", help="robust aggregation rule; implies --exchange gather")
    add("--plugin", action="append", default=[], metavar="FILE", help="add the compressors and aggregation rules of "
        "a .py or .so file; may be repeated")
    add("--bucket", metavar="KIB", help="size of the pieces in which the exchange sends a gradient")
    add("--seed", help="seed of the exchange's random choices")
    add("--output", "--out", dest="out", metavar="DIR", help="run folder: manifest, metrics and "
        "the state of the exchange")
    add("--log-every", metavar="STEPS", help="steps between metrics in the run folder")
    add("--checkpoint-every", type=steps, default=0, metavar="STEPS", help="steps between saves of "
        "the exchange's state (default: only at the end)")
    add("--resume", metavar="DIR", help="restore the exchange's state from an earlier run folder")
    add("--trace", metavar="FILE", help="timeline of the exchange, for Perfetto")
    add("--trace-spans", metavar="N", help="events of each kind that a rank keeps for the trace")
    add("--stall-timeout", "--patience", type=_seconds, default=5.0, metavar="SECONDS",
        help="report the rank that holds up the others after this long (default: 5; 0: never)")
    add("--timeout", type=_seconds, metavar="SECONDS", help="fail a wait after this long "
        "(default: the timeout of the program's process group; 0: never)")
    add("--local-rank", "--local_rank", action="store_true", help="pass --local-rank=N to the "
        "program, as torch.distributed.launch does")
    add("-m", "--module", action="store_true", help="the program is a module, as with python3 -m")
    add("program", help="the training script")
    add("arguments", nargs=argparse.REMAINDER, help="its arguments")
    return parser


def _has_two_levels(flags: argparse.Namespace) -> bool:
    return bool(flags.strategy or flags.group_size or flags.group)


def _strategy_between_groups(flags: argparse.Namespace) -> Strategy | None:
    """Returns None for auto."""
    for name in "resume", "checkpoint_every":
        if getattr(flags, name):
            raise TallyError(f"--{name.replace('_', '-')} is not available with --strategy or groups, whose state is in the "
                             "state_dict() of the program's optimizer")
    options = {name: getattr(flags, name) for name in ("strategy", *_EXCHANGE_OPTIONS, *_MIX_OPTIONS)}
    if flags.strategy != "auto":
        return Strategy(options)
    for name, value in options.items():
        if name != "strategy" and value is not None:
            raise TallyError(f"--strategy auto chooses the options itself; remove --{name.replace('codec', 'compression')}")
    return None


def _monitoring(flags: argparse.Namespace) -> dict[str, Any]:
    records = {name: getattr(flags, name) for name in RECORDS if getattr(flags, name) is not None}
    return {"patience": flags.stall_timeout or None, "timeout": 1800 if flags.timeout is None else flags.timeout, **records}


def _check_flags(flags: argparse.Namespace) -> None:
    has_rounds = flags.strategy == "auto" or Strategy({"strategy": flags.strategy}).every
    for names, needed, is_met in ((("checkpoint_every", "log_every"), "--output", flags.out),
                                  (("trace_spans",), "--trace", flags.trace),
                                  (_MIX_OPTIONS, "--strategy", _has_two_levels(flags)),
                                  (("steps", "merge"), "--strategy diloco, sparseloco or auto", has_rounds)):
        for name in names:
            if getattr(flags, name) and not is_met:
                raise TallyError(f"--{name.replace('_', '-')} needs {needed}")


def _exchange_options(flags: argparse.Namespace) -> dict[str, Any]:
    """Returns the options of the hook, or none if DDP can use the backend's all-reduce."""
    strategy = Strategy({name: getattr(flags, name) for name in _EXCHANGE_OPTIONS})
    if not (strategy.options or flags.resume or any(getattr(flags, name) is not None for name in RECORDS)):
        return {}
    strategy.check(default())
    return {**strategy.options, "scale_signs": strategy.signs, **_monitoring(flags)}


def _set_environment(comm: Comm) -> None:
    """Sets the variables that torchrun sets, and that opening the communicator has not."""
    if comm.size == 1:
        _torchrun.set_variables(comm)
    os.environ.update(ROLE_NAME="default", ROLE_RANK=str(comm.rank), ROLE_WORLD_SIZE=str(comm.size),
                      TORCH_DIST_INIT_BARRIER="0")
    for name, value in (("RUN_ID", "tally"), ("RESTART_COUNT", "0"), ("MAX_RESTARTS", "0")):
        os.environ.setdefault(f"TORCHELASTIC_{name}", value)  # tally launch --elastic sets them
    if comm.local_size > 1 and "OMP_NUM_THREADS" not in os.environ:
        os.environ["OMP_NUM_THREADS"] = "1"
        torch.set_num_threads(1)


def _run_program(flags: argparse.Namespace) -> None:
    local_rank = [f"--local-rank={os.environ['LOCAL_RANK']}"] if flags.local_rank else []
    # argparse drops a "--" that belongs to the program.
    start = len(sys.argv) - len(flags.arguments)
    start -= sys.argv[start - 1] == "--"
    try:
        _program.run(flags.program, [*local_rank, *sys.argv[start:]], flags.module)
    except SystemExit as request:
        if request.code not in (None, 0):
            raise


def _describe(error: BaseException, has_groups: bool) -> tuple[int, str]:
    """Returns the exit code and the message.  Only an exception of the program's own needs a traceback."""
    if isinstance(error, SystemExit):
        return (error.code, f"the program exited with code {error.code}") if isinstance(error.code, int) else (1, str(error.code))
    if not isinstance(error, TallyError):
        return 1, "".join(traceback.format_exception(type(error), error, error.__traceback__))
    earlier = "" if error.__suppress_context__ or not error.__context__ else _describe(error.__context__, False)[1].rstrip() + "\n"
    cause = f"\ntally: {_UNEQUAL_CALLS}" if has_groups and error.status == TallyError.MISMATCH else ""
    return error.status, f"{earlier}TallyError: {error} (at {call_site(error)}){cause}"


def _end_job(comm: Comm, code: int, message: str) -> NoReturn:
    """Ends all ranks at once, as torchrun does when one of them fails."""
    sys.stdout.flush()
    prefix = f"[rank{comm.rank}]: " if comm.size > 1 else ""
    sys.stderr.write("".join(prefix + line + "\n" for line in message.splitlines()))
    sys.stderr.flush()
    if comm.size > 1:
        LIBRARY.tally_abort(comm.handle, code)
    sys.exit(code)


def _check_setup(flags: argparse.Namespace, comm: Comm) -> None:
    if not torch.distributed.is_available():
        raise TallyError(f"the runner needs torch.distributed, which this build of PyTorch {torch.__version__} lacks")
    comm.agree(None if flags.module or os.path.exists(flags.program)
               else f"cannot open {flags.program} on rank {comm.rank}: no such file")


def _load_plugins(paths: list[str], comm: Comm) -> None:
    for path in paths:
        try:
            load_plugin(path)
            failure = None
        except TallyError as error:
            failure = f"rank {comm.rank}: {error}"
        comm.agree(failure)


def main() -> None:
    """The entry point of ``python3 -m tally.torch``."""
    flags, pid = _parser().parse_args(), os.getpid()
    try:
        comm = use(Comm(stall_timeout=flags.stall_timeout))
        _check_setup(flags, comm)
        _check_flags(flags)
        _load_plugins(flags.plugin, comm)
        from tally.torch._runner._takeover import Takeover  # needs torch.distributed

        _set_environment(comm)
        takeover = Takeover(flags, {} if _has_two_levels(flags) else _exchange_options(flags))
        if _has_two_levels(flags):
            takeover.use_two_levels(_strategy_between_groups(flags), _monitoring(flags))
    except TallyError as error:
        if os.environ.get("RANK", "0") == "0" or not _torchrun.has_launcher():
            print(f"tally: {error}", file=sys.stderr, flush=True)
        sys.exit(error.status)

    try:
        _run_program(flags)
        if os.getpid() == pid:
            takeover.finish()
    except BaseException as error:
        if os.getpid() != pid:  # a forked child of the program
            raise
        _end_job(comm, *_describe(error, _has_two_levels(flags)))
