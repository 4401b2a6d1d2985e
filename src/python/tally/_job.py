"""Runs the program `tally`: relays its progress, stops it on an interrupt, and raises its errors."""

from __future__ import annotations

import json
import os
import re
import shutil
import signal
import subprocess
import sys
import tempfile
from collections import deque
from collections.abc import Callable
from pathlib import Path
from typing import Any

from tally._library import LIBRARY, TallyError

# The job has its own session, so that it gets each interrupt once, from here.  PR_SET_PDEATHSIG stops it if this
# process is killed, as in a restart of Jupyter's kernel.  A preexec_fn would not be safe beside threads.
# It starts on a byte from standard input, since an interrupt inside Popen would lose the process.
_EXEC = """import ctypes, os, signal, sys
ctypes.CDLL(None).prctl(1, ctypes.c_ulong(signal.SIGTERM))
if os.read(0, 1) and os.getppid() == int(sys.argv[1]): os.execv(sys.argv[2], sys.argv[2:])"""

_ERROR = re.compile(r"tally: (?!warning: )(?:rank 0: )?")
_MPIRUN_COMMAND = re.compile(r"tally launch: .* --json$")
_NOTICE_BORDER = "-" * 60  # of Open MPI


def _program() -> str:
    """The one that belongs to the loaded library, or else that on PATH."""
    folders = [Path(__file__).resolve().parent / "native"]
    if os.sep in LIBRARY._name:
        library = Path(LIBRARY._name).resolve().parent
        folders += [library, library.parent / "bin", library.parent.parent / "bin"]
    for name in [*(str(folder / "tally") for folder in folders), "tally"]:
        if program := shutil.which(name):
            return program
    raise TallyError(f"the program tally is neither beside {LIBRARY._name} nor on PATH")


class _Log:
    """Prints the job's output, and keeps its result and its last error message."""

    def __init__(self) -> None:
        self.is_muted = False
        self.result = ""
        self._error: deque[str] = deque(maxlen=100)
        self._tail: deque[str] = deque(maxlen=30)
        self._is_in_notice = False

    def add(self, line: str) -> None:
        if line.startswith("{") and '"final_weights_xxh3"' in line:
            self.result = line
            return
        if _MPIRUN_COMMAND.match(line):
            return
        if prefix := _ERROR.match(line):
            self._error.clear()
            self._error.append(line[prefix.end():])
        elif self._error:
            is_border = line.startswith(_NOTICE_BORDER)
            self._is_in_notice ^= is_border
            if is_border or self._is_in_notice:
                return
            self._error.append(line)
        self._tail.append(line)
        if not self.is_muted:  # Jupyter shows standard error as a failure
            print(line, end="", file=sys.stdout if "ipykernel" in sys.modules else sys.stderr, flush=True)

    def error(self, code: int) -> TallyError:
        code = code if code >= 0 else 128 - code
        if self._error and code < 128:
            return TallyError("".join(self._error).strip(), code)
        return TallyError(f"the job ended with exit code {code} and no result:\n{''.join(self._tail)}".strip(), code)


def run(arguments: list[str], explain: Callable[[str], str] = str, is_muted: bool = False) -> Any:
    """Returns the result of --json.  `explain` rewrites errors and warnings.  However this ends, the job has ended
    before."""
    log = _Log()
    log.is_muted = is_muted
    command = [sys.executable, "-I", "-S", "-c", _EXEC, str(os.getpid()), _program(), *arguments]
    with tempfile.TemporaryFile() as output, subprocess.Popen(
            command, stdin=subprocess.PIPE, stdout=output, stderr=subprocess.PIPE, start_new_session=True,
            env={"PYTHON": sys.executable, **os.environ}) as process:

        def wait() -> None:
            for line in process.stderr or ():
                text = line.decode(errors="replace")
                log.add(explain(text) if text.startswith("tally: ") else text)
            process.wait()

        try:
            assert process.stdin
            with process.stdin:
                process.stdin.write(b"1")
            wait()
        except BaseException:
            process.terminate()
            while process.returncode is None:
                try:
                    wait()
                except KeyboardInterrupt:
                    process.send_signal(signal.SIGINT)
                except (OSError, ValueError):  # the terminal is gone
                    log.is_muted = True
            raise
        output.seek(0)
        for line in output:
            log.add(line.decode(errors="replace"))
    if process.returncode or not log.result:
        if process.returncode == -signal.SIGKILL:
            log.add("the job was killed; pass its run folder as resume to continue from the last checkpoint\n")
        raise log.error(process.returncode)
    return json.loads(log.result)
