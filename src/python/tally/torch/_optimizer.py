"""DistributedOptimizer, DistributedDataParallel, shard and the calls around them."""

from __future__ import annotations

import contextlib
import math
import warnings
from collections.abc import Callable, Iterable, Iterator
from typing import Any

import numpy as np
import torch
from torch.utils.data import DataLoader, IterableDataset

from tally import Comm, TallyError, rank, size
from tally._comm import default
from tally._exchange import Exchange
from tally._library import REAL

_DTYPE = getattr(torch, REAL)


# ---- tensors between ranks ----

def _memory(tensor: torch.Tensor, what: str) -> torch.Tensor:
    """The tensor's values one after another, in its own memory where that is possible."""
    if tensor.device.type != "cpu":
        raise TallyError(f"{what} is on {tensor.device}: Tally exchanges what is in the memory of "
                         "the processor")
    return tensor.detach().contiguous()


def all_reduce(tensor: torch.Tensor, operator: str = "sum") -> torch.Tensor:
    """Makes `tensor` the sum, mean, product, min or max of all ranks, in place."""
    values = _memory(tensor, "the tensor")
    default().all_reduce(values.numpy(), operator)
    if values.data_ptr() != tensor.data_ptr():
        tensor.detach().copy_(values)
    return tensor


def broadcast_parameters(parameters: torch.nn.Module | dict[str, Any], root: int = 0,
                         comm: Comm | None = None) -> None:
    """Makes all tensors of a model, or of a state_dict, those of rank `root`."""
    comm = comm or default()
    state = parameters.state_dict() if isinstance(parameters, torch.nn.Module) else parameters
    mine = [(name, tuple(t.shape), str(t.dtype)) for name, t in state.items()
            if isinstance(t, torch.Tensor)]
    told = comm.broadcast_object(mine, root)
    other = next((pair for pair in zip(told, mine) if pair[0] != pair[1]), (len(told), len(mine)))
    comm.agree(None if told == mine else f"rank {comm.rank} has another model than rank {root}: "
               f"{other[1]} instead of {other[0]}")
    for name, tensor in state.items():
        if isinstance(tensor, torch.Tensor) and tensor.numel():
            values = _memory(tensor, name)
            comm.broadcast_memory(values.data_ptr(), values.numel() * values.element_size(), root)
            if values.data_ptr() != tensor.data_ptr():
                tensor.detach().copy_(values)


# ---- samples ----

class _Shard:
    """The batches of one rank, as many as every other has."""

    def __init__(self, loader: Iterable[Any], comm: Comm) -> None:
        self.loader, self.comm = loader, comm

    def __len__(self) -> int:
        return math.ceil(len(self.loader) / self.comm.size)  # type: ignore[arg-type]

    def _order(self) -> list[Any]:
        """The batches of this epoch by their samples' numbers, the same on all ranks."""
        seed = self.comm.broadcast_object(int(torch.empty((), dtype=torch.int64).random_()))
        with torch.random.fork_rng(devices=[]):
            torch.manual_seed(seed)
            return list(self.loader.batch_sampler)  # type: ignore[attr-defined]

    def _loader_of(self, batches: list[Any]) -> DataLoader[Any]:
        whole: Any = self.loader
        more: dict[str, Any] = {}
        if whole.num_workers:
            more = {"prefetch_factor": whole.prefetch_factor}
        return DataLoader(whole.dataset, batch_sampler=batches, num_workers=whole.num_workers,
                          collate_fn=whole.collate_fn, timeout=whole.timeout,
                          worker_init_fn=whole.worker_init_fn,
                          multiprocessing_context=whole.multiprocessing_context, **more)

    def __iter__(self) -> Iterator[Any]:
        # What streams has an order that never ends.
        streams = isinstance(getattr(self.loader, "dataset", None), IterableDataset)
        ordered = getattr(self.loader, "batch_sampler", None) is not None and not streams
        try:
            yield from self._draw() if ordered else self._deal()
        finally:
            self.comm.share = 1.0 / self.comm.size

    def _draw(self) -> Iterator[Any]:
        rank, ranks = self.comm.rank, self.comm.size
        order = self._order()
        counts = [len(batch) for batch in order]
        mine = order[rank::ranks]
        if order and len(mine) < math.ceil(len(order) / ranks):
            mine.append((mine or order)[-1])  # once more, but it counts nothing
        for round_, batch in enumerate(self._loader_of(mine)):
            there = counts[round_ * ranks:(round_ + 1) * ranks]
            self.comm.share = (there[rank] if rank < len(there) else 0) / sum(there)
            yield batch

    def _deal(self) -> Iterator[Any]:
        """Of what has no order that could be drawn first: all ranks read it, in rounds."""
        rank, ranks = self.comm.rank, self.comm.size
        round_: list[Any] = []
        for batch in self.loader:
            round_.append(batch)
            if len(round_) == ranks:
                yield round_[rank]
                round_ = []
        if round_:
            self.comm.share = 1.0 / len(round_) if rank < len(round_) else 0.0
            yield round_[min(rank, len(round_) - 1)]


def shard(loader: Iterable[Any], comm: Comm | None = None) -> _Shard:
    """Of each epoch, the batches r, r + n, ... of one order for rank r of n.

    All ranks get as many; where the batches do not come out even, or the last one is shorter, each
    counts by its samples, and a rank that has none left sees one again that counts nothing.
    """
    return _Shard(loader, comm or default())


# ---- gradients ----

def _place(values: torch.Tensor, like: torch.Tensor) -> torch.Tensor:
    """The values, shaped and ordered as a tensor is."""
    strides = like.stride()
    dense = sorted((stride, length) for stride, length in zip(strides, like.shape) if length > 1)
    expected = 1
    for stride, length in dense:
        if stride != expected:
            return values.view(like.shape)
        expected *= length
    return torch.as_strided(values, like.shape, strides)


class _Gradients:
    """The gradients of some parameters, from PyTorch to the other ranks and back."""

    def __init__(self, named: list[tuple[str, torch.nn.Parameter]], comm: Comm,
                 options: dict[str, Any], passes: int, overlap: bool | None) -> None:
        self.names = [name for name, _ in named]
        self.parameters = [parameter for _, parameter in named]
        for name, parameter in named:
            if parameter.device.type != "cpu":
                raise TallyError(f"{name} is on {parameter.device}: Tally exchanges what is in the "
                                 "memory of the processor")
        self.exchange = Exchange({f"{i}.{name}"[:63]: tuple(parameter.shape)
                                  for i, (name, parameter) in enumerate(named)}, comm, **options)
        self.comm, self.passes = comm, passes
        self.count = [0] * len(named)   # backward passes since the last step, of each
        self.versions = [0] * len(named)  # of each gradient, as the last of them left it
        self.overlap = overlap          # None: not known yet whether they may leave early
        self.steps = 0
        self.ready_in_step = 0
        self.under_way = False
        self.every_pass = False         # every backward pass ends with an agreement
        self.pauses = False             # gradients add up here alone
        self.some_are_unused = False
        self.written: list[torch.Tensor] = []
        self.agreed: list[torch.Tensor] = []
        self.from_address = self.to_address = 0
        self.rate: Callable[[], float] = lambda: 0.0
        self._handles = [self._listen(i) for i in range(len(named))]

    def _listen(self, i: int) -> Any:
        # Of the node that adds up the gradient of a parameter: called once it has done so.
        node = self.parameters[i].expand_as(self.parameters[i]).grad_fn.next_functions[0][0]
        node.register_hook(lambda *_: self._arrived(i))
        return node

    def _views(self, vector: np.ndarray) -> list[torch.Tensor]:
        first, views = 0, []
        for parameter in self.parameters:
            # Each is a tensor of its own, so that PyTorch counts its changes apart.
            part = torch.from_numpy(vector[first:first + parameter.numel()])
            views.append(_place(part, parameter))
            first += parameter.numel()
        return views

    def _begin(self) -> None:
        vector = self.exchange.begin(self.rate())
        if vector.ctypes.data != self.from_address:
            self.from_address, self.written = vector.ctypes.data, self._views(vector)
        self.under_way = True

    def _write(self, i: int) -> None:
        gradient = self.parameters[i].grad
        if gradient is None:
            self.written[i].zero_()
            return
        gradient = gradient.detach()
        if gradient.is_sparse:
            raise TallyError(f"{self.names[i]} has a sparse gradient: make its layer with "
                             "sparse=False")
        if gradient.dtype == _DTYPE:
            torch.mul(gradient, self.comm.share, out=self.written[i])
        else:
            self.written[i].copy_(gradient).mul_(self.comm.share)

    def _arrived(self, i: int) -> None:
        if self.pauses:
            return
        if self.every_pass and not any(self.count):
            torch.autograd.Variable._execution_engine.queue_callback(self.agree)
        self.count[i] += 1
        self.versions[i] = self.parameters[i].grad._version  # type: ignore[union-attr]
        if not self.overlap or self.count[i] < self.passes:
            return
        if self.count[i] > self.passes:
            raise TallyError(
                f"{self.names[i]} got a gradient from more than {self.passes} backward "
                f"pass{'es' if self.passes > 1 else ''} before step(): say passes=N to add up "
                "several, or overlap=False if their number varies")
        if not self.under_way:
            self._begin()
        self._write(i)
        self.exchange.ready(i)

    def forget(self) -> None:
        """At zero_grad: gradients that no step has used are nobody's, as those which one player of
        a game leaves with the other.  Then they may not leave before step()."""
        if any(self.count):
            self.overlap = False
            if self.under_way:
                raise TallyError("zero_grad() came after a backward pass whose gradients had left "
                                 "for the other ranks: call step() first, or say overlap=False")
        self.count = [0] * len(self.count)

    def _tell_unused(self) -> list[bool]:
        """Which parameters had no gradient on any rank: the optimizer skips them."""
        unused = [parameter.grad is None for parameter in self.parameters]
        if self.steps == 0:
            some = self.comm.all_reduce(np.array([any(unused)], np.int32), "max")
            self.some_are_unused = bool(some[0])
        if not self.some_are_unused:
            return [False] * len(unused)
        return [bool(n) for n in self.comm.all_reduce(np.array(unused, np.int32), "min")]

    def _expect_unchanged(self) -> None:
        """It may have left for the others already."""
        for name, parameter, count, version in zip(self.names, self.parameters, self.count,
                                                   self.versions):
            if count and parameter.grad is not None and parameter.grad._version != version:
                raise TallyError(f"the gradient of {name} was changed between backward() and "
                                 "step(), before the ranks had agreed on it: to clip or scale "
                                 "gradients, call optimizer.synchronize() first")

    def agree(self) -> None:
        """Every `.grad` becomes what the ranks agree on."""
        self._expect_unchanged()
        early = self.overlap and self.under_way
        if not self.under_way:
            self._begin()
        for i, count in enumerate(self.count):
            if not early or count < self.passes:
                self._write(i)
        unused = self._tell_unused()
        vector = self.exchange.finish()
        if vector.ctypes.data != self.to_address:
            self.to_address, self.agreed = vector.ctypes.data, self._views(vector)
        for parameter, agreed, skipped in zip(self.parameters, self.agreed, unused):
            if not skipped:
                parameter.grad = agreed if parameter.dtype == _DTYPE else agreed.to(parameter.dtype)
        self.under_way = False
        self.count = [0] * len(self.count)
        self.steps += 1
        if self.overlap is None and self.steps == 2:
            self.overlap = True


class _Distributed(torch.optim.Optimizer):
    """What DistributedOptimizer adds to the class of an optimizer."""

    _gradients: _Gradients
    _synchronized = False

    def synchronize(self) -> None:
        """Makes every `.grad` what the ranks agree on now, so that it can be clipped or looked at;
        the next step takes it as it is then."""
        self._gradients.agree()
        self._synchronized = True

    def step(self, closure: Callable[[], Any] | None = None) -> Any:
        """As before, with gradients that all ranks agree on."""
        if closure is None:
            if not self._synchronized or any(self._gradients.count):
                self._gradients.agree()
            self._synchronized = False
            return super().step()
        given = closure

        def agreed_closure() -> Any:
            with torch.enable_grad():
                loss = given()
            self._gradients.agree()
            mean = np.array([float(loss.detach()) * self._gradients.comm.share])
            return loss.detach().new_tensor(self._gradients.comm.all_reduce(mean)[0])

        return super().step(agreed_closure)  # type: ignore[arg-type]

    def zero_grad(self, set_to_none: bool = True) -> None:
        """Forgets all gradients."""
        self._synchronized = False
        self._gradients.forget()
        super().zero_grad(set_to_none=set_to_none)

    def add_param_group(self, param_group: dict[str, Any]) -> None:
        """Not once it is distributed."""
        if hasattr(self, "_gradients"):
            raise TallyError("this optimizer exchanges the gradients of the parameters that it had "
                             "at first: add others before DistributedOptimizer")
        super().add_param_group(param_group)

    def state_dict(self) -> dict[str, Any]:
        """Of the optimizer, with what the exchange remembers of this rank."""
        state = dict(super().state_dict())
        content = np.frombuffer(self._gradients.exchange.state(), np.uint8).copy()
        state["tally"] = {"rank": self._gradients.comm.rank, "state": torch.from_numpy(content)}
        return state

    def load_state_dict(self, state_dict: dict[str, Any]) -> None:
        """Also from an optimizer that was not distributed, or from another rank; then the exchange
        begins without memory."""
        ours = state_dict.get("tally")
        super().load_state_dict({key: value for key, value in state_dict.items()
                                 if key != "tally"})
        if ours is None:
            return
        if ours["rank"] == self._gradients.comm.rank:
            self._gradients.exchange.restore(ours["state"].numpy().tobytes())
        else:
            warnings.warn(f"this state is that of rank {ours['rank']}: what the exchange had left "
                          f"out on rank {self._gradients.comm.rank} is not in it", stacklevel=2)

    def metric(self, name: str, value: float) -> None:
        """A number of the last step, such as "train/loss", for the run folder of `out`."""
        self._gradients.exchange.metric(name, value)

    def close(self) -> None:
        """No step follows; completes the run folder.  At the latest when the program exits."""
        self._gradients.exchange.close()


def _gradients_of(named: list[tuple[str, torch.nn.Parameter]], model: torch.nn.Module,
                  comm: Comm | None, options: dict[str, Any], passes: int = 1,
                  overlap: bool | None = None) -> _Gradients:
    """Of parameters that begin alike on all ranks."""
    comm = comm or default()
    if not named:
        raise TallyError("the model has no parameter that learns")
    broadcast_parameters(model, comm=comm)
    return _Gradients(named, comm, options, passes, overlap)


def DistributedOptimizer(optimizer: torch.optim.Optimizer, model: torch.nn.Module,
                         comm: Comm | None = None, passes: int = 1, overlap: bool | None = None,
                         **options: Any) -> Any:
    """The same optimizer, whose step uses what all ranks agree on.

    All ranks begin with the model of rank 0.  options: exchange, codec, aggregate and others as of
    `tally train`, and out for a run folder.  passes: backward passes that are added up before a
    step.  overlap: gradients leave while the backward pass goes on; unless said, from the third
    step on if every gradient was used by a step.
    """
    learned = {id(parameter) for group in optimizer.param_groups for parameter in group["params"]
               if parameter.requires_grad}
    named = [(name, parameter) for name, parameter in model.named_parameters()
             if id(parameter) in learned]
    if len(named) < len(learned):
        raise TallyError(f"{len(learned) - len(named)} of the optimizer's {len(learned)} parameters "
                         "are not the model's: give the model that holds all of them, such as a "
                         "torch.nn.ModuleList")
    gradients = _gradients_of(named, model, comm, options, passes, overlap)
    gradients.rate = lambda: float(optimizer.param_groups[0].get("lr", 0.0))
    kind = type(optimizer)
    optimizer.__class__ = type(f"Distributed{kind.__name__}", (_Distributed, kind), {})
    optimizer._gradients = gradients  # type: ignore[attr-defined]
    _keep_scheduler(optimizer)
    return optimizer


def _keep_scheduler(optimizer: Any) -> None:
    """A learning-rate scheduler that was created earlier has wrapped the optimizer's step, to see
    that it is called: PyTorch 1 counts the calls, PyTorch 2 sets a flag."""
    if "step" not in vars(optimizer):
        return

    def step(*arguments: Any, **more: Any) -> Any:
        optimizer._step_count = getattr(optimizer, "_step_count", 0) + 1
        optimizer._opt_called = True
        return type(optimizer).step(optimizer, *arguments, **more)

    step._with_counter = step._wrapped_by_lr_sched = True  # type: ignore[attr-defined]
    optimizer.step = step


# ---- the habits of torch.distributed: `import tally.torch as dist` ----

get_rank, get_world_size = rank, size


def init_process_group(*_: Any, **__: Any) -> None:
    """Meets the ranks that the launcher has started; what PyTorch is told of its backend has no
    meaning here."""
    default()


def destroy_process_group() -> None:
    """Ends what ranks have in common, as the program's end does."""
    default().close()


class DistributedDataParallel(torch.nn.Module):
    """In the place of PyTorch's class of that name: after each backward pass every `.grad` is what
    the ranks agree on.  options: as of DistributedOptimizer."""

    def __init__(self, module: torch.nn.Module, comm: Comm | None = None, **options: Any) -> None:
        super().__init__()
        self.module = module
        named = [(name, parameter) for name, parameter in module.named_parameters()
                 if parameter.requires_grad]
        self._gradients = _gradients_of(named, module, comm, options, overlap=True)
        self._gradients.every_pass = True

    def forward(self, *inputs: Any, **more: Any) -> Any:
        """That of the module."""
        return self.module(*inputs, **more)

    @contextlib.contextmanager
    def no_sync(self) -> Iterator[None]:
        """Backward passes inside add up on this rank, and travel with the next one outside."""
        self._gradients.pauses = True
        try:
            yield
        finally:
            self._gradients.pauses = False


class Hook:
    """A communication hook: model.register_comm_hook(None, tally.torch.Hook(exchange="vote"))."""

    def __init__(self, comm: Comm | None = None, **options: Any) -> None:
        self.comm, self.options = comm or default(), options
        self._exchanges: dict[tuple[int, ...], Exchange] = {}
        self.__name__ = self.__qualname__ = "tally.torch.Hook"  # PyTorch logs them

    def __call__(self, state, bucket):  # type: ignore[no-untyped-def]  # PyTorch reads these types
        """Makes the gradients of a bucket what the ranks agree on."""
        shapes = [tuple(gradient.shape) for gradient in bucket.gradients()]
        key = (bucket.index(), *(length for shape in shapes for length in shape))
        if key not in self._exchanges:
            self._exchanges[key] = Exchange({str(i): shape for i, shape in enumerate(shapes)},
                                            self.comm, **self.options)
        whole = bucket.buffer()
        values = whole.to(_DTYPE).numpy()
        self._exchanges[key].mean([values])
        if whole.dtype != _DTYPE:
            whole.copy_(torch.from_numpy(values))
        future: torch.futures.Future[torch.Tensor] = torch.futures.Future()
        future.set_result(whole)
        return future
