"""Training loops in plain PyTorch.  Each returns the trained model."""

import contextlib
import copy
import math

import torch
import torch.distributed as dist
from torch import nn
from torch.distributed.algorithms.ddp_comm_hooks import default_hooks
from torch.distributed.optim import ZeroRedundancyOptimizer
from torch.nn.parallel import DistributedDataParallel as DDP
from torch.optim import SGD, AdamW, swa_utils

from task import HELD_OUT, RANK, STEPS, Net, X, error, loss_of, rate

POINTS = "forward", "backward", "step", "end"  # a step calls its actions before each


class Loop:
    def __init__(self, folder, net=None, ddp=None, optimizers=lambda net: [SGD(net.parameters(), rate())], accumulate=1,
                 no_sync=True, closure=False, autocast=False, scale=False, set_to_none=True, **actions):
        self.folder, self.accumulate, self.no_sync, self.closure = folder, accumulate, no_sync, closure
        self.autocast, self.set_to_none, self.actions, self.create_optimizers = autocast, set_to_none, actions, optimizers
        self.scaler = torch.amp.GradScaler("cpu", enabled=scale)
        self.create(Net(**net or {}), **ddp or {})

    def create(self, net, **options):
        self.net, self.model, self.optimizers = net, DDP(net, **options), self.create_optimizers(net)

    def at(self, point):
        if point in self.actions:
            self.actions[point](self)

    def batch(self, number):
        is_last = number == self.accumulate - 1
        with self.model.no_sync() if self.no_sync and not is_last else contextlib.nullcontext():
            self.at("forward")
            with torch.autocast("cpu", enabled=self.autocast):
                self.loss = loss_of(self.model, X[self.step * self.accumulate + number, RANK]) / self.accumulate
            self.at("backward")
            self.scaler.scale(self.loss).backward()
        self.at("step" if is_last else "between")

    def train(self, steps=STEPS):
        self.at("start")
        for self.step in range(steps):
            for number in range(self.accumulate - self.closure):
                self.batch(number)
            for optimizer in self.optimizers:
                self.scaler.step(optimizer, *[lambda: self.batch(self.accumulate - 1)] * self.closure)
            self.scaler.update()
            self.net.zero_grad(self.set_to_none)
            self.at("end")
        return self.net


def loop(folder, **settings):
    return Loop(folder, **settings).train()


# ---- actions ----

def every(steps, action):
    return lambda run: run.step % steps == steps - 1 and action(run)


def validate(run):
    run.model.eval()
    with torch.no_grad():
        dist.all_reduce(loss_of(run.net, HELD_OUT))
    run.model.train()


def save(run):
    if RANK == 0:
        torch.save((run.net.state_dict(), run.optimizers[0].state_dict()), f"{run.folder}/saved.pt")
    dist.barrier()


def resume(run):
    save(run)
    run.create(Net())
    for owner, state in zip((run.net, *run.optimizers), torch.load(f"{run.folder}/saved.pt")):
        owner.load_state_dict(state)


def freeze_for_a_while(run):
    run.net.middle.requires_grad_(not 8 <= run.step < 22)


def trainable(value):
    return lambda run: run.net.first.requires_grad_(value)


def keep_average(run):
    run.average = swa_utils.AveragedModel(run.net, multi_avg_fn=swa_utils.get_ema_multi_avg_fn(0.5))


def validate_average(run):
    run.average.update_parameters(run.net)
    if run.step % 13 == 12:
        own = copy.deepcopy(run.net.state_dict())
        run.net.load_state_dict(run.average.module.state_dict())
        validate(run)
        run.net.load_state_dict(own)


def overflow(run):
    run.loss = run.loss * (math.inf if RANK == 0 else 1)


def adam(net):
    return [AdamW(net.parameters(), 0.02)]


class Wrapper(torch.optim.Optimizer):
    def __init__(self, parameters):
        super().__init__(parameters, {})
        self.inner = SGD(self.param_groups, rate())

    def step(self):
        self.inner.step()


# ---- other loops ----

def gan(_, shared=False):
    net = Net()
    generator, critic = DDP(net), DDP(nn.Sequential(nn.Linear(2, 8), nn.Tanh(), nn.Linear(8, 1)))
    of_generator, of_critic = ([SGD([*net.parameters(), *critic.parameters()], rate())] * 2 if shared
                               else [SGD(model.parameters(), rate()) for model in (generator, critic)])
    for step, x in enumerate(X[:STEPS, RANK]):
        fake = generator(x)
        on_real, on_fake = critic(torch.cat([x[:, :2], fake.detach()])).chunk(2)
        ((on_real - 1).square() + on_fake.square()).mean().mul(0.1).backward()
        of_critic.step()
        critic.train(step % 7 != 6)
        (error(fake, x) + 0.01 * (critic(fake) - 1).square().mean()).backward()
        critic.zero_grad()
        of_generator.step()
        generator.zero_grad()
    critic.eval()  # the runner warns of a model that is freed without a merge
    return net


def uneven(folder, **options):
    run = Loop(folder)
    for _ in range(2):
        with run.model.join(**options):
            run.train(STEPS // 2 - 3 * RANK)
    return run.net


def subgroups(folder):
    return loop(folder, ddp={"process_group": dist.new_subgroups(1)[0]})


FIND_UNUSED = {"find_unused_parameters": True}
CASES = {
    "wrapped optimizer": (loop, dict(optimizers=lambda net: [Wrapper(net.parameters())])),  # first: the runner checks step 2
    "default": (loop, {}),
    "accumulation": (loop, dict(accumulate=3)),
    "accumulation without no_sync": (loop, dict(accumulate=2, no_sync=False)),
    "closure": (loop, dict(closure=True)),
    "closure and accumulation": (loop, dict(closure=True, accumulate=2)),
    "clipped norm": (loop, dict(step=lambda run: nn.utils.clip_grad_norm_(run.net.parameters(), 0.5))),
    "clipped weights": (loop, dict(forward=lambda run: run.net.middle.weight.data.clamp_(-0.05, 0.05))),
    "autocast": (loop, dict(autocast=True)),
    "loss scaling": (loop, dict(scale=True, backward=every(17, overflow))),
    "checkpointing": (loop, dict(net={"reentrant": False})),
    "reentrant checkpointing": (loop, dict(net={"reentrant": True}, ddp={"static_graph": True})),
    "bucket views": (loop, dict(ddp={"gradient_as_bucket_view": True}, set_to_none=False)),
    "several optimizers": (loop, dict(optimizers=lambda net: [*adam(net.first), SGD(net.last.parameters(), rate())])),
    "tied": (loop, dict(net={"tied": True})),
    "unused": (loop, dict(net={"unused": True}, ddp=FIND_UNUSED)),
    "batch norm": (loop, dict(net={"batch_norm": True}, end=every(13, validate))),
    "max_norm of F.embedding": (loop, dict(net={"max_norm": 1.0}, end=every(13, validate))),
    "max_norm": (loop, dict(net={"embedding": {"max_norm": 1.0}}, end=every(13, validate))),
    "sparse embedding": (loop, dict(net={"embedding": {"sparse": True}})),
    # Plain DDP fails if a parameter is frozen between the forward and the backward pass.
    **{f"freezing before {point}{' in a closure' * closure}": (
        loop, {point: freeze_for_a_while, "ddp": FIND_UNUSED, "closure": closure})
       for point in ("forward", "step", "end") for closure in (False, True)},
    **{f"frozen in every step{' in a closure' * closure}{' with unused' * bool(ddp)}": (
        loop, dict(forward=trainable(True), step=trainable(False), closure=closure, ddp=ddp))
       for closure in (False, True) for ddp in (None, FIND_UNUSED)},
    "unfreezing before backward": (loop, dict(forward=every(3, trainable(False)), backward=trainable(True), ddp=FIND_UNUSED)),
    "moving average": (loop, dict(start=keep_average, end=validate_average)),
    "target network": (loop, dict(start=keep_average, end=lambda run: run.average.module.load_state_dict(run.net.state_dict()))),
    **{f"{action.__name__} at {point}": (loop, {point: every(13, action), "accumulate": 2})
       for point in (*POINTS, "between") for action in (validate, save)},
    "resuming": (loop, dict(optimizers=adam, end=every(23, resume))),
    "gan": (gan, {}),
    "gan with one optimizer": (gan, dict(shared=True)),
}
# The other strategies refuse some of these.
ALLREDUCE_CASES = {
    "zero": (loop, dict(optimizers=lambda net: [ZeroRedundancyOptimizer(net.parameters(), SGD, lr=rate())])),
    "join": (uneven, {}),
    "join with the effective size": (uneven, dict(divide_by_initial_world_size=False)),
    "own hook": (loop, dict(start=lambda run: run.model.register_comm_hook(run.model.process_group, default_hooks.allreduce_hook))),
    "skipped all-reduce": (loop, dict(net={"unused": True}, ddp={"skip_all_reduce_unused_params": True, **FIND_UNUSED})),
    "subgroups": (subgroups, {}),
    "steps of one rank": (loop, dict(end=lambda run: RANK == 0 and run.optimizers[0].step())),
}
