"""hub.py — downloads files of a model into Hugging Face's cache, with the Hub's own client."""

import contextlib
import os
import select
import sys
import threading

os.environ.setdefault("TQDM_POSITION", "-1")  # progress bars also under mpirun, where standard error is a pipe

import huggingface_hub.constants  # noqa: E402
import huggingface_hub.utils  # noqa: E402

ADVICE = {
    "GatedRepoError": "it is gated; accept its license on the Hub, and run hf auth login",
    "RepositoryNotFoundError": "the Hub has no such model; if it is private, run hf auth login",
    "RevisionNotFoundError": "the model has no such revision",
}


def exit_with_parent() -> None:
    poll = select.poll()
    poll.register(0, select.POLLRDHUP)
    poll.poll()
    os._exit(0)


def check_connection(request: dict) -> None:
    """snapshot_download has no timeout for the listing, so behind a firewall it waits for minutes."""
    with contextlib.suppress(huggingface_hub.utils.HfHubHTTPError):
        huggingface_hub.repo_info(request["name"], revision=request["revision"],
                                  timeout=huggingface_hub.constants.HF_HUB_ETAG_TIMEOUT)


def handle(request: dict) -> dict:
    try:
        if request["optional"]:
            check_connection(request)
        folder = huggingface_hub.snapshot_download(request["name"], revision=request["revision"],
                                                   cache_dir=request["cache"], allow_patterns=request["files"])
    except Exception as error:
        with contextlib.suppress(KeyError):
            return {"refused": ADVICE[type(error).__name__]}
        raise RuntimeError(str(error.__cause__ or error).strip().split("\n")[0][:200]) from None
    if not huggingface_hub.utils.are_progress_bars_disabled():
        print("\n", file=sys.stderr, flush=True)  # the cursor is on the line above the last progress bar
    return {"commit": os.path.basename(folder)}


threading.Thread(target=exit_with_parent, daemon=True).start()
