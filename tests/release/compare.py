"""compare.py [--record] [PROGRAM...]: compares this build with the recorded outputs of the last release.

The folder of a release, such as 2.0, has:

    outputs.json    what the programs of programs.py have observed; never edited
    plans.txt       its tests/run/plan/table.txt; never edited
    differences     how later releases differ from it on purpose

An entry of `differences` is one or more lines with the name of an observation, in which * matches any text, and then
an indented reason.  TALLY is the program, and `import tally` must find the package of the same build.  --record writes
the folder of that build's version.  Prints each failure; the exit code is 1 if there is one.
"""

import contextlib
import json
import os
import re
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

import programs

HERE = Path(__file__).resolve().parent
PLANS = HERE.parent / "run/plan/table.txt"
# Another CPU rounds differently, which changes a score no more than another seed does.
SCORE_TOLERANCE = 0.05


def observe(names):
    outputs = {}
    for name in names:
        function, *arguments = programs.PROGRAMS[name]
        with tempfile.TemporaryDirectory() as folder, contextlib.chdir(folder):
            os.environ["TALLY_CACHE"] = f"{folder}/cache"
            try:
                outputs[name] = json.loads(json.dumps(function(*arguments), default=sorted))
            except (subprocess.CalledProcessError, programs.tally.TallyError) as error:
                outputs[name] = {"error": getattr(error, "stderr", None) or str(error)}
    return outputs


def read_plans(path):
    """The options of each command.  The file lists those that differ from the first command's."""
    lines, plans, first = path.read_text(encoding="utf-8").splitlines(), {}, {}
    for command, options in zip(lines[::2], lines[1::2]):
        plans[command] = {**first, **dict(re.findall(r"(?<= )(\w+)=(\S*)", options))}
        first = first or plans[command]
    return plans


def differences(recorded, now, path=()):
    """Yields the name of each observation that a program of the recorded release could miss, and what has changed."""
    name = "/".join(path)
    if isinstance(recorded, dict) and isinstance(now, dict):
        if "error" in now:
            yield f"{name}/error", now["error"].strip()
            return
        for key, value in recorded.items():
            yield from differences(value, now.get(key), (*path, key))
    elif path[-1] == "keys" and now is not None:
        yield from ((f"{name}/{key}", "is missing") for key in recorded if key not in now)
    elif path[-2:-1] == ("scores",) and now is not None:
        if not now >= recorded - SCORE_TOLERANCE:
            yield name, f"has fallen from {recorded:.3f} to {now:.3f}"
    elif recorded != now:
        yield name, f"was {json.dumps(recorded)}, and is {json.dumps(now)}"


def read_intended(path):
    text = re.sub(r"(?m)^#.*\n", "", path.read_text(encoding="utf-8"))
    patterns = []
    for entry in filter(str.strip, text.split("\n\n")):
        lines = entry.strip("\n").splitlines()
        if not lines[-1].startswith(" "):
            sys.exit(f"{path}: {lines[-1]} has no reason")
        patterns += [line for line in lines if not line.startswith(" ")]
    return patterns


def matches(pattern, name):
    return re.fullmatch(".*".join(map(re.escape, pattern.split("*"))), name) is not None


def failures(outputs, plans, folder=HERE):
    """Yields the differences that are not listed, and the entries for which there is no difference."""
    releases = sorted((path.parent for path in folder.glob("*/outputs.json")),
                      key=lambda path: [int(number) for number in path.name.split(".")])
    release, is_complete = releases[-1], set(outputs) == set(programs.PROGRAMS)
    recorded = json.loads((release / "outputs.json").read_text(encoding="utf-8"))
    recorded = {name: value for name, value in recorded.items() if is_complete or name in outputs}
    found = dict(differences({**recorded, "plan": read_plans(release / "plans.txt")}, {**outputs, "plan": plans}))
    intended = read_intended(release / "differences")
    for name, change in found.items():
        if not any(matches(pattern, name) for pattern in intended):
            yield f"since {release.name}: {name} {change}"
    for pattern in intended if is_complete else ():
        if not any(matches(pattern, name) for name in found):
            yield f"{release.name}/differences lists {pattern}, which does not differ"


def record(outputs):
    version = re.search(r"\d+\.\d+", programs.run("--version")).group()
    if (folder := HERE / version).exists():
        sys.exit(f"{folder} exists, and a record is never replaced")
    if errors := [f"{name}: {output['error']}" for name, output in outputs.items() if "error" in output]:
        sys.exit("\n".join(errors))
    folder.mkdir()
    lines = (f"{json.dumps(name)}: {json.dumps(output)}" for name, output in outputs.items())
    (folder / "outputs.json").write_text("{\n" + ",\n".join(lines) + "\n}\n", encoding="utf-8")
    shutil.copyfile(PLANS, folder / "plans.txt")
    (folder / "differences").write_text(f"# How later releases differ from {version} on purpose; see ../compare.py.\n")


def main(words):
    os.environ["TALLY"] = os.path.abspath(os.environ["TALLY"])
    if words == ["--record"]:
        return record(observe(programs.PROGRAMS))
    if unknown := set(words) - set(programs.PROGRAMS):
        sys.exit(f"unknown: {' '.join(unknown)}; give --record, or some of: {' '.join(programs.PROGRAMS)}")
    found = list(failures(observe(words or programs.PROGRAMS), read_plans(PLANS)))
    if found:
        sys.exit("\n".join([*found, "Restore the earlier behavior.  If it was wrong, list the difference with its reason "
                            f"in {HERE}/RELEASE/differences."]))


if __name__ == "__main__":
    main(sys.argv[1:])
