"""Small models, learnable data, one training loop, and the criteria for its result."""

import contextlib
import dataclasses
import functools
import hashlib
from typing import NamedTuple

import torch
from torch import nn

from harness import CPU, CUDA, DEVICE, FOLDER, RANK, SIZE, Verdict, side_stream, stall

STEPS, PAUSE, OVERFLOW_STEP, BATCH, CLASSES, WORDS = 12, 7, 5, 32, 10, 2000
LATE_STEPS = 0, 1, 2, 4, 6, 11  # the first ones, and those that end a round
MIN_PROGRESS = 0.6  # of the reference's decrease in loss


@dataclasses.dataclass(frozen=True)
class Case:
    """What a training program may do."""

    model: str = "mlp"
    dtype: torch.dtype = torch.float32  # of the parameters
    autocast: torch.dtype | None = None  # float16 brings a GradScaler, and an overflow on the last rank
    adam: bool = False  # fused AdamW in place of SGD with momentum
    clip: float = 0.0
    passes: int = 1
    no_sync: bool = True
    channels_last: bool = False
    late: bool = False  # on a side stream, whose kernels run long after their launch

    @property
    def tolerance(self):
        """For an exact method."""
        return 0.1 if self.dtype != torch.float32 else 0.03 if self.autocast else 1e-3


PLAIN = Case()
CASES = {
    "plain": PLAIN,
    "bf16_autocast": Case(autocast=torch.bfloat16),
    "fp16_scaler": Case(autocast=torch.float16, clip=1.0),
    "fp16_scaler_fused": Case(autocast=torch.float16, adam=True),
    "bf16_parameters": Case(dtype=torch.bfloat16),
    "channels_last": Case("conv", channels_last=True),
    "fused_adamw_clip": Case(adam=True, clip=0.2),
    "accumulate": Case(passes=2),
    "accumulate_synced": Case(passes=2, no_sync=False),
    "embedding": Case("table", adam=True),
    "wide_late": Case("wide", late=True),
}


def build(case, device):
    torch.manual_seed(1)
    with CPU:
        if case.model in ("conv", "sync_bn"):
            layers = [nn.Unflatten(1, (2, 4, 4)), nn.Conv2d(2, 16, 3, padding=1, bias=False), nn.BatchNorm2d(16),
                      nn.Tanh(), nn.Conv2d(16, 16, 3, padding=1), nn.Flatten(), nn.Linear(256, CLASSES)]
        elif case.model == "table":
            layers = [nn.Embedding(WORDS, 16), nn.Flatten(), nn.Linear(32, 64), nn.Tanh(), nn.Linear(64, CLASSES)]
        else:
            width = 768 if case.model == "wide" else 128
            layers = [nn.Linear(32, width), nn.Tanh(), nn.Linear(width, width), nn.Tanh(), nn.Linear(width, CLASSES)]
    model = nn.Sequential(*layers).to(device, case.dtype)
    return model.to(memory_format=torch.channels_last) if case.channels_last else model


@functools.cache
def data(has_words, device):
    """Returns inputs and labels, indexed by step, pass, rank and sample.  The last step is for the evaluation."""
    shape, generator = (STEPS + 1, 2, SIZE, BATCH), torch.Generator().manual_seed(2)
    with CPU:
        if has_words:
            x = (torch.rand(*shape, 2, generator=generator) ** 8 * WORDS).long()
            y = x[..., 0] % CLASSES
        else:
            x = torch.randn(*shape, 32, generator=generator)
            y = x[..., :CLASSES].argmax(-1)
    return x.to(device), y.to(device)


class Outcome(NamedTuple):
    weights: list  # on the CPU
    loss: float


class Run:
    """A model in training.  ``wrap(module, make_optimizer)`` returns the distributed model and optimizer; without it
    this process is the reference, and computes the batches of all ranks."""

    def __init__(self, case, device=DEVICE, wrap=None):
        self.case, self.device, self.module = case, device, build(case, device)
        self.ranks: list = [RANK] if wrap else [slice(None)] if case.model == "sync_bn" and CUDA else [*range(SIZE)]
        self.model, self.optimizer = (wrap or (lambda module, make: (module, make(module))))(self.module, self._make)
        self.scaler, self.is_late = None, False
        for layer in list(self.module)[::2] if case.late else ():
            layer.register_forward_hook(self._stall_backward)
        if case.autocast == torch.float16:
            self.scaler = torch.amp.GradScaler(device.type, init_scale=256.0, growth_interval=4)

    def _stall_backward(self, _layer, _inputs, output):
        if self.is_late and output.requires_grad:
            output.register_hook(stall)

    def _make(self, module):
        if self.case.adam:
            return torch.optim.AdamW(module.parameters(), lr=0.005, fused=True)
        return torch.optim.SGD(module.parameters(), lr=0.05, momentum=0.9)

    def _loss(self, model, index):
        x, y = (tensor[index] for tensor in data(self.case.model == "table", self.device))
        x = x.flatten(0, -2).to(self.case.dtype if x.is_floating_point() else x.dtype)
        with torch.autocast(self.device.type, self.case.autocast, enabled=bool(self.case.autocast)):
            return nn.functional.cross_entropy(model(x).float(), y.flatten())

    def _backward(self, step):
        pieces = [(number, rank) for number in range(self.case.passes) for rank in self.ranks]
        for number, rank in pieces:
            holds = number < self.case.passes - 1 and self.case.no_sync and hasattr(self.model, "no_sync")
            with self.model.no_sync() if holds else contextlib.nullcontext():
                loss = self._loss(self.model, (step, number, rank)) / len(pieces)
                if self.scaler:
                    loss = self.scaler.scale(loss * (1e30 if (step, rank) == (OVERFLOW_STEP, SIZE - 1) else 1))
                loss.backward()

    def fit(self, first=0, last=STEPS):
        self.module.train()
        for step in range(first, last):
            self.is_late = self.case.late and step in LATE_STEPS
            self.optimizer.zero_grad()
            self._backward(step)
            if self.case.clip:
                if self.scaler:
                    self.scaler.unscale_(self.optimizer)
                getattr(self.optimizer, "synchronize", lambda: None)()
                nn.utils.clip_grad_norm_(self.module.parameters(), self.case.clip)
            if self.is_late:
                stall()
            if self.scaler:
                self.scaler.step(self.optimizer)
                self.scaler.update()
            else:
                self.optimizer.step()
        return self

    def outcome(self):
        getattr(self.optimizer, "close", lambda: None)()
        weights = weights_of(self.module)
        with torch.no_grad():
            return Outcome(weights, self._loss(self.module.eval(), STEPS).item())


def weights_of(module):
    """Of a DTensor, this rank's shard."""
    local = (p.to_local() if hasattr(p, "to_local") else p for p in module.parameters())
    return [p.detach().to(CPU, torch.float32, copy=True) for p in local]


@functools.cache
def trained(case, device, wrap):
    with side_stream(case.late):
        return Run(case, device, wrap).fit().outcome()


@functools.cache
def reference(case):
    """Returns the outcomes of one process before and after training."""
    case = dataclasses.replace(case, late=False)
    return Run(case).outcome(), Run(case).fit().outcome()


# ---- criteria ----

def _flat(weights, shard=0, shards=1):
    return torch.cat([tensor.chunk(shards)[shard].flatten() for tensor in weights])


def digest(weights):
    return hashlib.sha256(_flat(weights).numpy().tobytes()).hexdigest()[:12]


def _gap(got, wanted, start):
    """The distance of two results, relative to the distance that training has covered."""
    return float((got - wanted).norm() / (wanted - start).norm())


def like_reference(case, wrap, is_exact, shard=0, shards=1, tolerance=0.0):
    """An exact method must give the weights of one process, and any other most of its decrease in loss."""
    got, (start, wanted) = trained(case, DEVICE, wrap), reference(case)
    gap = _gap(_flat(got.weights), _flat(wanted.weights, shard, shards), _flat(start.weights, shard, shards))
    progress = (start.loss - got.loss) / (start.loss - wanted.loss)
    ok = gap < (tolerance or case.tolerance) if is_exact else progress > MIN_PROGRESS
    return Verdict(ok, f"gap {gap:.1e}, progress {progress:.2f}", digest(got.weights), shard)


def like_plain(case, wrap, plain_wrap, shard=0, shards=1):
    """For a variant that changes only streams, timing or memory, and thus nothing in any method's result."""
    plain, got = trained(PLAIN, DEVICE, plain_wrap), trained(case, DEVICE, wrap)
    gap = _gap(_flat(got.weights), _flat(plain.weights), _flat(weights_of(build(PLAIN, CPU)), shard, shards))
    return Verdict(gap < 1e-4, f"gap to plain {gap:.1e}", digest(got.weights), shard)


def like_cpu(case, got, on_cpu, method):
    """Signs and top-k amplify the differences in rounding between the devices."""
    gap = _gap(_flat(got.weights), _flat(on_cpu.weights), _flat(weights_of(build(case, CPU))))
    tolerance = 0.15 if method in ("vote", "sparseloco", "signum") else 0.01
    return Verdict(gap < tolerance, f"gap to the CPU {gap:.1e}", digest(got.weights))


def same_after_resume(whole, resumed, shard=0, shards=1, tolerance=0.0):
    wanted, got = whole.outcome().weights, resumed.outcome().weights
    gap = _gap(_flat(got), _flat(wanted), _flat(weights_of(build(whole.case, CPU)), shard, shards))
    return Verdict(gap <= tolerance, f"gap to the whole run {gap:.1e}", digest(got), shard)


def resumes(wrap, map_location):
    """A run that loads each rank's own checkpoint must end with the bits of the one that has saved it."""
    case, path = CASES["embedding"], FOLDER / f"checkpoint-{RANK}.pt"
    whole = Run(case, DEVICE, wrap).fit(last=PAUSE)
    torch.save((whole.module.state_dict(), whole.optimizer.state_dict()), path)
    whole.fit(PAUSE)
    resumed, states = Run(case, DEVICE, wrap), torch.load(path, map_location=map_location)
    resumed.module.load_state_dict(states[0])
    resumed.optimizer.load_state_dict(states[1])
    return same_after_resume(whole, resumed.fit(PAUSE))


def merges_on_eval(wrap, shard=0):
    """In the middle of a round, eval() must give all groups the same weights."""
    run = Run(PLAIN, DEVICE, wrap).fit(last=PAUSE)
    weights = weights_of(run.module.eval())
    run.fit(PAUSE)
    return Verdict(True, f"weights after step {PAUSE}", digest(weights), shard)
