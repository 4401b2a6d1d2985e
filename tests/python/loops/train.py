"""train.py FOLDER LOOP...: a program for torchrun, without Tally code, that trains one small model for each loop of habits.py.

The problem is a regression with three tasks, whose targets have a variance of 1, of which NOISE cannot be predicted.
After each loop, each rank appends its loss and the hashes of its state to FOLDER/RANK.jsonl.
"""

import concurrent.futures
import contextlib
import copy
import faulthandler
import gc
import hashlib
import json
import math
import sys
import warnings

import torch
import torch.distributed as dist
from torch import nn
from torch.nn.functional import mse_loss
from torch.nn.parallel import DistributedDataParallel as DDP

from habits import habits_of, seed_of

INPUTS, WIDTH, TASKS, OUTPUTS, TOKENS, NOISE = 16, 32, 3, 12, 200, 0.1
STEPS, BATCH, SAMPLES, VALIDATE_EVERY, SAVE_STEP, LOAD_STEP, EDIT_STEP = 80, 48, 4096, 8, 20, 26, 29
HANG_SECONDS = 60  # a loop takes less than one


class Net(nn.Module):
    def __init__(self, habits):
        super().__init__()
        self.first, self.last = nn.Linear(INPUTS, WIDTH), nn.Linear(WIDTH, OUTPUTS)
        nn.init.orthogonal_(self.first.weight, 0.7)
        self.first.requires_grad_(habits.get("frozen") != "always")
        self.norm = self.table = self.branch = None
        if "batch_norm" in habits.get("buffers", ""):
            self.norm = nn.BatchNorm1d(WIDTH)
            nn.init.constant_(self.norm.weight, 0.5)
        self.register_buffer("offset", torch.randn(WIDTH) / 10 if habits.get("buffers") in ("constant", "ignored") else None)
        if habits.get("buffers") == "ignored":
            self._ddp_params_and_buffers_to_ignore = {"offset"}
        if "embedding" in habits:
            self.table = nn.Embedding(TOKENS, WIDTH)
            nn.init.normal_(self.table.weight, std=0.02)
        if "unused" in habits:
            self.branch = nn.Linear(WIDTH, OUTPUTS)
            nn.init.zeros_(self.branch.weight)
        if "changes_frozen" in habits:
            self.fixed = nn.Parameter(torch.zeros(OUTPUTS, WIDTH), requires_grad=False)
        self.adds_fixed = habits.get("changes_frozen") == "relora"

    def forward(self, x, tokens, uses_branch=False):
        x = self.first(x)
        if self.norm is not None:
            x = self.norm(x)
        if self.offset is not None:
            x = x + self.offset
        x = x.tanh()
        if self.table is not None:
            x = x + 2 * self.table(tokens)
        y = self.last(x) + x @ self.fixed.T if self.adds_fixed else self.last(x)
        return y + 0.1 * self.branch(x) if uses_branch else y


def samples(has_tokens):
    """Inputs, tokens that follow a power law, and targets.  A third of the signal is in the tokens, if they are used."""
    x, tokens = torch.randn(2 * SAMPLES, INPUTS), torch.multinomial(torch.arange(1., TOKENS + 1) ** -1.8, 2 * SAMPLES, True)
    parts = x @ torch.randn(INPUTS, OUTPUTS), torch.randn(TOKENS, OUTPUTS)[tokens], torch.randn(2 * SAMPLES, OUTPUTS)
    shares = (1 - NOISE) * (1 - has_tokens / 3), (1 - NOISE) * has_tokens / 3, NOISE
    return x, tokens, sum(share ** 0.5 * (part - part.mean(0)) / part.std(0) for share, part in zip(shares, parts))


def digest(tensors):
    return hashlib.sha256(b"".join((tensor.detach() + 0).numpy().tobytes() for tensor in tensors)).hexdigest()  # -0 + 0 is 0


def restore_masters(optimizer, *_):
    for p, state in optimizer.state.items():
        p.data.copy_(state.get("master", p.data))


def keep_masters(optimizer, *_):
    for p, state in optimizer.state.items():
        if state:
            state["master"] = p.detach().clone()


class Loop:
    def __init__(self, name):
        self.habits = habits_of(name)
        self.has = self.habits.get
        torch.manual_seed(seed_of(name))
        data = samples("embedding" in self.habits)
        self.training, self.held_out = [part[:SAMPLES] for part in data], [part[SAMPLES:] for part in data]
        self.spikes = torch.randint(2, STEPS * 3 // 4, (2,)).tolist() if self.has("spike") else []
        self.overflows = [0, *torch.randint(STEPS, (4,)).tolist()] if self.has("scaler") == "overflows" else []
        torch.manual_seed(SIZE * seed_of(name) + RANK)
        self.logged, self.validations = [], []
        self.build()

    def parallel(self, model, **options):
        return DDP(model, **options)

    def distributed(self, optimizer, model):
        return optimizer

    def synchronize(self):
        """Precedes a change of the gradients in place.  DDP has combined them already."""

    def build(self):
        self.model = Net(self.habits)
        self.net = self.parallel(
            self.model, find_unused_parameters="unused" in self.habits, broadcast_buffers=self.has("buffers") != "local_batch_norm",
            gradient_as_bucket_view=self.has("buckets") == "views", bucket_cap_mb=0.001 if self.has("buckets") == "small" else None)
        first = list(self.model.first.parameters())
        groups = [{"params": [p for name, p in self.model.named_parameters() if not name.startswith("first")]}]
        if self.has("frozen") != "not_optimized":
            groups.insert(0, {"params": first, "lr": 0.0} if self.has("frozen") == "zero_rate" else {"params": first})
        self.optimizer = torch.optim.AdamW(groups, 0.02) if self.has("adamw") else torch.optim.SGD(groups, 0.4, 0.8)
        if self.has("masters"):
            self.optimizer.register_step_pre_hook(restore_masters)
            self.optimizer.register_step_post_hook(keep_masters)
        self.optimizer = self.distributed(self.optimizer, self.model)
        self.scaler = torch.amp.GradScaler("cpu", enabled="scaler" in self.habits, growth_interval=6)
        self.parameters = [p for group in self.optimizer.param_groups for p in group["params"] if p.requires_grad]

        schedules = torch.optim.lr_scheduler
        self.schedule = None
        if self.has("schedule") == "warmup":
            self.schedule = schedules.LambdaLR(self.optimizer, lambda n: min(n / 6, 1) * (1 + math.cos(math.pi * n / STEPS)) / 2)
        elif self.has("schedule") == "steps":
            self.schedule = schedules.StepLR(self.optimizer, STEPS * 2 // 3, 0.2)
        elif self.has("schedule") == "plateau":
            self.schedule = schedules.ReduceLROnPlateau(self.optimizer, factor=0.5, patience=1)

        self.ema = None
        if self.has("ema") == "averaged_model":
            self.ema = torch.optim.swa_utils.AveragedModel(self.model)
        elif self.has("ema"):
            self.ema = copy.deepcopy(self.net if self.has("ema") == "wrapper" else self.model)
        if self.has("discard") == "critic":
            self.generator = self.parallel(nn.Linear(INPUTS, INPUTS))
            self.generator_optimizer = self.distributed(torch.optim.SGD(self.generator.parameters(), 0.01), self.generator)

    # ---- gradients ----

    def zero_grad(self):
        self.optimizer.zero_grad(set_to_none=not self.has("zero_in_place"))

    def batch(self):
        start = int(torch.randint(SAMPLES - BATCH, ()))
        return [part[start:start + BATCH] for part in self.training]

    def forward(self, x, tokens):
        turn = {"some_steps": self.step, "some_ranks": self.step + RANK}.get(self.has("unused"), 1)
        with torch.autocast("cpu", torch.float16) if self.has("scaler") == "float16" else contextlib.nullcontext():
            return self.net(x, tokens, turn % 3 == 0).float()

    def differentiate(self, loss):
        """On a GPU, the backward pass has its own thread."""
        if self.has("thread"):
            BACKWARD_THREAD.submit(loss.backward).result()
        else:
            loss.backward()

    def weight_of_loss(self):
        if self.step in self.overflows and RANK == self.step % SIZE:
            return math.inf
        if self.step in self.spikes and (self.has("spike") != "one_rank" or RANK == SIZE - 1):
            return 1000
        if self.step == 0:
            return {"huge": 1e4, "tiny": 1e-8, "zero": 0}.get(self.has("first"), 1)
        return 1

    def backward(self, task=None):
        """Adds the gradient of one task or all, and returns the loss."""
        how = self.has("accumulate")
        passes = 1 + self.step % 3 if how == "uneven" else 2 if how else 1
        for number in range(passes):
            with self.net.no_sync() if how in ("no_sync", "divide_after") and number < passes - 1 else contextlib.nullcontext():
                x, tokens, y = self.batch()
                if self.has("load") in ("rollback", "weights") and LOAD_STEP - 2 <= self.step < LOAD_STEP:
                    y = y + 100  # the bad batches that the load undoes
                errors = (self.forward(x, tokens) - y).square()
                loss = self.weight_of_loss() * (errors.mean() if task is None else errors[:, task::TASKS].mean() / TASKS)
                self.differentiate(self.scaler.scale(loss if how == "divide_after" else loss / passes))
        if how == "divide_after":
            self.synchronize()
            for p in self.parameters:
                if p.grad is not None:
                    p.grad /= passes
        return loss.detach()

    def flat_gradient(self):
        return torch.cat([(torch.zeros_like(p) if p.grad is None else p.grad).flatten() for p in self.parameters])

    def pieces(self, flat):
        return [(p, piece.view_as(p)) for p, piece in zip(self.parameters, flat.split([p.numel() for p in self.parameters]))]

    def combine_tasks(self):
        """Copies each task's gradient, and sets their sum.  PCGrad (Yu et al. 2020) first projects their conflicts out."""
        gradients = []
        for task in range(TASKS):
            self.zero_grad()
            loss = self.backward(task)
            gradients.append(self.flat_gradient().double())
        total = 0
        for gradient in gradients:
            for other in gradients if self.has("copy") == "pcgrad" else []:
                if gradient @ other < 0:
                    gradient = gradient - gradient @ other / (other @ other) * other
            total = total + gradient
        for p, piece in self.pieces(total.float()):
            if p.grad is not None:
                p.grad = piece.clone()
        return loss

    def gradient(self):
        self.zero_grad()
        return self.combine_tasks() if self.has("copy") else self.backward()

    def sharpness_aware_gradient(self):
        """SAM (Foret et al. 2021): the first gradient only says where to take the second."""
        self.zero_grad()
        self.backward()
        before, ascent = [p.detach().clone() for p in self.parameters], self.flat_gradient()
        for p, piece in self.pieces((0.05 * ascent / ascent.norm()).nan_to_num(0, 0, 0)):
            p.data.add_(piece)
        loss = self.gradient()
        for p, values in zip(self.parameters, before):
            p.data.copy_(values)
        return loss

    def probe(self):
        """The norm of the outputs' gradient, for the log."""
        self.zero_grad()
        self.differentiate(self.forward(*self.batch()[:2]).sum())
        self.logged.append(self.flat_gradient().norm())

    def train_generator(self):
        """As in a GAN, this also gives the model a gradient, which its next zero_grad() discards."""
        x, tokens, _ = self.batch()
        self.generator_optimizer.zero_grad()
        self.differentiate(-self.forward(x + 0.1 * self.generator(x).tanh(), tokens).mean(0).sum())
        self.generator_optimizer.step()

    # ---- the parts of a step ----

    def update(self):
        loss = self.sharpness_aware_gradient() if self.has("discard") == "sam" else self.gradient()
        if self.has("spike") == "skipped":
            dist.all_reduce(highest := loss.nan_to_num(0, 0), dist.ReduceOp.MAX)
            if highest > 20:
                return loss
        if self.has("frozen") == "at_first" and self.step < STEPS // 4:
            self.model.first.zero_grad()
        if self.has("clip"):
            self.scaler.unscale_(self.optimizer)
            self.synchronize()
        if self.has("clip") == "norm":
            nn.utils.clip_grad_norm_(self.parameters, 1.0)
        elif self.has("clip") == "value":
            nn.utils.clip_grad_value_(self.parameters, 0.05)
        self.scaler.step(self.optimizer)
        self.scaler.update()
        return loss

    @torch.no_grad()
    def edit(self):
        """All ranks draw the same values.  The smallest weights differ between groups."""
        weight, shared = self.model.last.weight, torch.Generator().manual_seed(0)
        if self.has("edit") == "reset":
            weight.normal_(0, 0.1, generator=shared)
        elif self.has("edit") in ("prune", "prune_smallest"):
            scores = torch.rand(weight.shape, generator=shared) if self.has("edit") == "prune" else weight.abs()
            kept = scores > scores.flatten().kthvalue(scores.numel() // 10).values
            weight.data.mul_(kept)
            weight.register_hook(lambda gradient: gradient * kept)
        else:
            for p in self.parameters:
                p.mul_(0.8)
        self.optimizer.state.clear()

    @torch.no_grad()
    def constrain(self):
        if self.has("constraint") == "clamp":
            self.model.last.weight.clamp_(-0.4, 0.4)
        else:
            self.model.last.weight.renorm_(2, 0, 1.5)

    @torch.no_grad()
    def change_frozen(self):
        if self.has("changes_frozen") == "teacher":
            self.model.fixed.lerp_(self.model.last.weight, 0.1)
        elif self.step in (EDIT_STEP + 4, EDIT_STEP + 18):
            self.model.fixed += self.model.last.weight
            self.model.last.weight.zero_()
            self.optimizer.state.clear()

    def log(self, loss):
        if self.has("log") == "gather":
            dist.all_gather_object(losses := [None] * SIZE, float(loss))
            loss = torch.tensor(losses)
        elif self.has("log") == "async":
            dist.all_reduce(loss, async_op=True).wait()
        else:
            dist.all_reduce(loss)
        self.logged.append(loss)

    def update_ema(self):
        if self.has("ema") == "averaged_model":
            self.ema.update_parameters(self.model)
            return
        for average, value in zip(self.ema.state_dict().values(), self.net.state_dict().values()):
            average.copy_(0.9 * average + 0.1 * value)

    def validate(self):
        who, loss = self.has("validate"), torch.zeros(())
        if who == "all_ranks" or RANK == (SIZE - 1 if who == "last_rank" else 0):
            net = self.model if who == "rank_0_unwrapped" else self.net
            if not self.has("stay_in_train_mode"):
                net.eval()
            with torch.no_grad():
                for x, tokens, y in zip(*(part[:256].chunk(2) for part in self.held_out)):
                    loss += mse_loss(net(x, tokens), y)
            net.train()
        if self.has("barrier"):
            dist.barrier()
        self.validations.append(loss)

    def should_stop(self):
        """Tells all ranks the last validation loss."""
        dist.broadcast(self.validations[-1], SIZE - 1 if self.has("validate") == "last_rank" else 0)
        if self.has("schedule") == "plateau":
            self.schedule.step(float(self.validations[-1]))
        return self.has("stop_early") and self.step > STEPS // 2 and min(self.validations[-2:]) > 0.97 * min(self.validations[:-2])

    def stateful(self):
        parts = {"model": self.model, "ema": self.ema, "optimizer": self.optimizer, "schedule": self.schedule, "scaler": self.scaler}
        return {name: part for name, part in parts.items() if part is not None}

    def checkpoint(self):
        return f"{FOLDER}/{RANK if self.has('save') == 'all_ranks' else 0}.pt"

    def save(self):
        if RANK == 0 or self.has("save") == "all_ranks":
            torch.save({name: part.state_dict() for name, part in self.stateful().items()}, self.checkpoint())

    def load(self):
        dist.barrier()
        if self.has("load") == "restart":
            self.build()
        saved = torch.load(self.checkpoint())
        for name, part in self.stateful().items():
            if name == "optimizer" and self.has("load") == "weights":
                part.state.clear()
            else:
                part.load_state_dict(saved[name])

    def run(self):
        for self.step in range(STEPS):
            if self.has("save") and self.step == SAVE_STEP:
                self.save()
            if self.has("load") and self.step == LOAD_STEP:
                self.load()
            if self.has("edit") and self.step == EDIT_STEP:
                self.edit()
            validates = self.has("validate") and self.step % VALIDATE_EVERY == 0
            if validates:
                self.validate()
            if self.has("discard") == "probe" or self.has("discard") == "rare_probe" and self.step % 7 == 5:
                self.probe()
            loss = self.update()
            if self.has("constraint"):
                self.constrain()
            if self.has("changes_frozen"):
                self.change_frozen()
            if self.has("discard") == "critic":
                self.train_generator()
            if self.has("schedule") in ("warmup", "steps"):
                self.schedule.step()
            if self.has("ema") and self.step % 2 == 0:
                self.update_ema()
            if self.has("log") and self.step % 5 == 0:
                self.log(loss)
            if validates and (self.has("stop_early") or self.has("schedule") == "plateau") and self.should_stop():
                break

    def result(self):
        x, tokens, y = self.held_out
        with torch.no_grad():
            loss = float(mse_loss(self.model.eval()(x, tokens), y))
        return {"loss": math.inf if math.isnan(loss) else loss, "weights": digest(self.model.parameters()),
                "buffers": digest(self.model.buffers()), "validations": digest(self.validations),
                "zeros": int((self.model.last.weight == 0).sum()),
                "averages": digest(self.ema.parameters() if self.ema else []),
                "logs": digest(value.nan_to_num() for value in self.logged)}


def train(name, create=Loop):
    faulthandler.dump_traceback_later(HANG_SECONDS, exit=True)
    loop = create(name)
    loop.run()
    dist.barrier()
    with open(f"{FOLDER}/{RANK}.jsonl", "a") as results:
        print(json.dumps(loop.result()), file=results)
    dist.barrier()
    del loop
    gc.collect()
    gc.freeze()  # PyTorch's modules make each collection slow


warnings.filterwarnings("ignore", ".*(lr_scheduler.step|broadcast_buffers)")
dist.init_process_group("gloo")
BACKWARD_THREAD = concurrent.futures.ThreadPoolExecutor(1)
FOLDER, RANK, SIZE = sys.argv[1], dist.get_rank(), dist.get_world_size()
if __name__ == "__main__":
    for name in sys.argv[2:]:
        train(name)
    dist.destroy_process_group()
