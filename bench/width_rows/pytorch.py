"""Steps of the PyTorch wrappers and the hook with given gradients, on one rank, so that nothing waits."""

from collections.abc import Callable, Iterator
from typing import Any

from width_rows import inputs, timing
from width_rows.timing import Pair, Row, Timer, timer

# The class in tally.torch, and its options.
WRAPPERS: dict[str, tuple[str, dict[str, Any]]] = {
    "allreduce": ("DistributedOptimizer", {}), "vote": ("DistributedOptimizer", {"exchange": "vote"}),
    "vote-idle-expert": ("DistributedOptimizer", {"exchange": "vote"}),
    "topk": ("DistributedOptimizer", {"compression": "topk:k=0.01"}), "diloco": ("DiLoCo", {"local_steps": 50}),
    "local-sgd": ("LocalSGD", {"local_steps": 50}), "server": ("ParameterServer", {"lookahead": True})}
HOOKS = {"vote": "vote", "powersgd": "powersgd:rank=4"}


def network(size: str, idle: bool = False) -> Any:
    """With `idle`, one tensor in turn gets no gradient."""
    import torch

    gradients = [torch.from_numpy(tensor) for tensor in inputs.tensors(size).values()]

    class Given(torch.autograd.Function):
        @staticmethod
        def forward(context: Any, used: list[int], *_weights: Any) -> Any:
            context.used = used
            return torch.zeros(())

        @staticmethod
        def backward(context: Any, _gradient: Any) -> Any:
            return (None, *(gradients[i].clone() for i in context.used))

    class Network(torch.nn.Module):
        def __init__(self) -> None:
            super().__init__()
            self.weights = torch.nn.ParameterList(map(torch.from_numpy, inputs.tensors(size, 1).values()))
            self.listed, self.steps = list(self.weights), 0

        def forward(self, _batch: int) -> Any:
            self.steps += 1
            used = [i for i in range(len(gradients)) if not idle or i != self.steps % len(gradients)]
            return Given.apply(used, *(self.listed[i] for i in used))

    return Network()


def steps(model: Any, wrap: Callable[[Any], Any] = lambda optimizer: optimizer, warm_up: int = 3) -> Timer:
    import torch

    optimizer = wrap(torch.optim.AdamW(model.parameters(), fused=True))

    def step() -> None:
        optimizer.zero_grad()
        model(0).backward()
        optimizer.step()

    return timer(step, warm_up)


def wrapper(name: str, size: str) -> Pair:
    import tally.torch

    (kind, options), idle = WRAPPERS[name], name.endswith("idle-expert")
    model = network(size, idle)

    def wrap(optimizer: Any) -> Any:
        wrapped = getattr(tally.torch, kind)(optimizer, model, **options)
        timing.cleanup.callback(wrapped.close)
        return wrapped

    return steps(model, wrap, 6 if idle else 3), steps(network(size, idle))


def hook(name: str, size: str) -> Pair:
    import torch
    from torch.distributed.algorithms.ddp_comm_hooks import powerSGD_hook

    import tally.torch

    if not torch.distributed.is_initialized():
        torch.distributed.init_process_group("gloo", store=torch.distributed.HashStore(), rank=0, world_size=1)
    ours, theirs = (torch.nn.parallel.DistributedDataParallel(network(size)) for _ in range(2))
    ours.register_comm_hook(None, tally.torch.Hook(exchange=HOOKS[name]))
    if name == "powersgd":
        state = powerSGD_hook.PowerSGDState(None, 4, start_powerSGD_iter=2)
        theirs.register_comm_hook(state, powerSGD_hook.powerSGD_hook)
    return steps(ours, warm_up=4), steps(theirs, warm_up=4)


def rows() -> Iterator[Row]:
    for size in inputs.SHAPES:
        for name in WRAPPERS:
            yield Row(f"wrapper/{name}/{size}", "no wrapper", wrapper, name, size)
        for name in HOOKS:
            yield Row(f"hook/{name}/{size}", "DDP's PowerSGD" if name == "powersgd" else "DDP", hook, name, size)
