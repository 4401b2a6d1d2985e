"""Step times of a DDP program on emulated hosts, with bf16 autocast on a GPU.

Each rank has one batch of random data.  A method first takes a fixed number of steps on the unlimited link, which give
its loss.  Then it is timed at each rate.
"""
import argparse
import gc
from collections.abc import Callable

import torch
import torch.distributed as dist
from torch.nn import Module
from torch.optim import Optimizer

from models import CUDA, DEVICE, build, report
from training import Training, parser


def build_job(name: str, is_small: bool) -> tuple[Module, Optimizer, Callable[[Module], torch.Tensor]]:
    """Returns a model, its optimizer, and the function for its loss."""
    torch.manual_seed(0)
    with DEVICE:
        model = build(name, is_small)
    torch.manual_seed(1 + dist.get_rank())
    if name == "gpt2":
        tokens = torch.randint(model.config.vocab_size, (2, 16) if is_small else (16, 1024), device=DEVICE)
        return model, torch.optim.AdamW(model.parameters(), 1e-4, fused=True), lambda m: m(tokens, labels=tokens).loss
    batch, side = (8, 32) if is_small else (128, 224)
    images = torch.randn(batch, 3, side, side, device=DEVICE).to(memory_format=torch.channels_last)
    labels = torch.randint(1000, (batch,), device=DEVICE)
    model.to(memory_format=torch.channels_last)
    return (model, torch.optim.SGD(model.parameters(), 0.01, momentum=0.9),
            lambda m: torch.nn.functional.cross_entropy(m(images), labels))


def measure(method: str, options: argparse.Namespace) -> None:
    training = Training(method, options, *build_job(options.model, options.size == "small"))
    start = training.start()
    training.take(options.first_steps - training.steps)
    loss = training.loss
    for result in training.time_rates():
        if dist.get_rank() == 0:
            report(**result, **start, loss=loss)
    training.finish()


def main() -> None:
    p = parser(__doc__)
    p.add_argument("--first-steps", type=int, required=True)
    options = p.parse_args()
    dist.init_process_group("nccl" if CUDA else "gloo")
    for method in options.methods:
        measure(method, options)
        gc.collect()
    dist.destroy_process_group()


if __name__ == "__main__":
    main()
