"""What the parts of bench/gpu share."""
from __future__ import annotations

import argparse
import json
import os
import pathlib
import re
import subprocess

import study

HERE = pathlib.Path(__file__).resolve().parent
MODELS = {"resnet50": "ResNet-50", "gpt2": "GPT-2"}
CORES = len(os.sched_getaffinity(0))


class Part:
    """Runs the jobs of one part, and collects its text and its failures."""

    def __init__(self, name: str, options: argparse.Namespace) -> None:
        self.name, self.options = name, options
        self.lines: list[str] = []
        self.failures: list[str] = []

    def run(self, job: str, *command: object) -> tuple[list[dict], str]:
        """Returns the results that the job has reported, even if it then fails, and its output."""
        log, results = (self.options.logs / f"{self.name}-{job}.{suffix}" for suffix in ("log", "jsonl"))
        results.write_text("")
        with open(log, "w", encoding="utf-8") as file:
            code = subprocess.call(["timeout", "-k", "5", str(self.options.timeout), *map(str, command)], stdout=file,
                                   stderr=file, stdin=subprocess.DEVNULL, env={**os.environ, "GPU_RESULTS": results})
        text = log.read_text(errors="replace")
        if code:
            errors = re.findall(r"^.*(?:Error\b|Segmentation|signal \d).*", text, re.M) or text.strip().splitlines()
            reason = "it has exceeded --timeout" if code == 124 else "".join(errors[-1:])[:300]
            self.failures.append(f"{log}: exit code {code}: {reason}")
        return [json.loads(line) for line in results.read_text().splitlines()], text

    def launch(self, job: str, ranks: int, *arguments: object, binds: bool = False,
               prefix: tuple[str, ...] = ()) -> tuple[list[dict], str]:
        """Runs Python on ranks of this host.  Jobs that run at the same time would be bound to the same cores."""
        return self.run(job, self.options.tally, "launch", "-n", ranks, *(() if binds else ("--bind-to", "none")),
                        *prefix, "sh", HERE / "rank.sh", self.options.python, *arguments)

    def row(self, *cells: object) -> None:
        self.lines.append("| " + " | ".join(map(str, cells)) + " |")

    def header(self, *cells: str) -> None:
        self.row(*cells)
        self.row(*["---"] * len(cells))

    def note(self, text: str) -> None:
        self.lines += ["", text] if self.lines and self.lines[-1].startswith("|") else [text]

    def target(self, what: str, value: float, limit: float, applies: bool = True) -> None:
        if applies and not study.SMALLEST:
            self.note(f"{what}: {value:.3f}; the target is at most {limit}: {'met' if value <= limit else 'MISSED'}")
            if not value <= limit:
                self.failures.append(f"missed target: {what}")

    def has_images(self) -> bool:
        if not (found := any(pathlib.Path(self.options.data).glob("train-images-*"))):
            self.failures.append(f"{self.options.data} does not contain the four files of Fashion-MNIST; save them there, "
                                 "or pass --data")
        return found
