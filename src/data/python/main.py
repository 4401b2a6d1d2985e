"""main.py — the child process of python.c: loads one script, and answers requests with its function `handle`.

Requests and replies are lines of JSON on the socket that is standard input.  The first request holds the script.
A reply's "payload" is a list of buffers: the line has their size, and an empty request fetches them.
"""

import sys

sys.path[:] = [folder for folder in sys.path if folder] + sys.argv[1:]  # a downloaded folder must not supply modules

import contextlib  # noqa: E402
import json  # noqa: E402
import os  # noqa: E402
import signal  # noqa: E402


def reply(message: object) -> None:
    replies.write(json.dumps(message, ensure_ascii=False, allow_nan=False).encode() + b"\n")
    replies.flush()


signal.signal(signal.SIGINT, signal.SIG_DFL)
signal.signal(signal.SIGPIPE, signal.SIG_DFL)
# mpirun sends these to the rank's process group, which this process joins so that it is killed with the rank.
signal.signal(signal.SIGUSR1, signal.SIG_IGN)
signal.signal(signal.SIGUSR2, signal.SIG_IGN)
with contextlib.suppress(OSError):
    os.setpgid(0, os.getpgid(os.getppid()))
requests, replies = open(0, "rb", closefd=False), open(0, "wb", closefd=False)
script: dict = {"__name__": "script"}
try:
    exec(json.loads(requests.readline())["script"], script)
except ImportError as error:
    reply({"error": str(error)})
    sys.exit()
reply({})
payload: list = []
for line in requests:
    if line == b"\n":
        replies.writelines(payload)
        replies.flush()
        payload.clear()
        continue
    try:
        result = script["handle"](json.loads(line))
        if "payload" in result:
            payload = result["payload"]
            result["payload"] = sum(map(len, payload))
        reply(result)
    except Exception as error:
        text = " ".join(str(error).split()) or type(error).__name__
        reply({"error": text.encode(errors="replace").decode()})
