"""torchrun_gpt.py TEXT [options]: a character GPT for torchrun, with no Tally code, for bench/pytorch-sites.

It trains once for each learning rate, and rank 0 prints a line of JSON for each: the loss on the last tenth of the text
at regular steps, the seconds of training until then, and the bytes that its host has sent in them.
"""

from __future__ import annotations

import argparse
import datetime
import json
import math
import os
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

import torch
import torch.distributed as dist
from torch import Tensor, nn
from torch.distributed.algorithms.ddp_comm_hooks import default_hooks, post_localSGD_hook, powerSGD_hook
from torch.distributed.algorithms.model_averaging.averagers import PeriodicModelAverager
from torch.distributed.fsdp import fully_shard

LAYERS, WIDTH, HEADS, CONTEXT, BATCH, EVALUATIONS = 2, 128, 4, 64, 6, 10


class Block(nn.Module):
    def __init__(self) -> None:
        super().__init__()
        self.attention = nn.Sequential(nn.LayerNorm(WIDTH), nn.Linear(WIDTH, 3 * WIDTH))
        self.output = nn.Linear(WIDTH, WIDTH)
        self.mlp = nn.Sequential(nn.LayerNorm(WIDTH), nn.Linear(WIDTH, 4 * WIDTH), nn.GELU(), nn.Linear(4 * WIDTH, WIDTH))

    def forward(self, x: Tensor) -> Tensor:
        query, key, value = self.attention(x).unflatten(2, (3, HEADS, -1)).permute(2, 0, 3, 1, 4)
        mixed = nn.functional.scaled_dot_product_attention(query, key, value, is_causal=True)
        x = x + self.output(mixed.transpose(1, 2).flatten(2))
        return x + self.mlp(x)  # type: ignore[no-any-return]


class GPT(nn.Module):
    def __init__(self, vocabulary: int) -> None:
        super().__init__()
        self.tokens, self.positions = nn.Embedding(vocabulary, WIDTH), nn.Embedding(CONTEXT, WIDTH)
        self.blocks = nn.Sequential(*(Block() for _ in range(LAYERS)))
        self.head = nn.Sequential(nn.LayerNorm(WIDTH), nn.Linear(WIDTH, vocabulary))
        for parameter in self.parameters():
            if parameter.dim() > 1:
                nn.init.normal_(parameter, std=0.02)

    def forward(self, ids: Tensor) -> Tensor:
        logits = self.head(self.blocks(self.tokens(ids[:, :-1]) + self.positions.weight))
        return nn.functional.cross_entropy(logits.flatten(0, 1), ids[:, 1:].flatten())


def with_torchft(model: GPT, optimizer: torch.optim.Optimizer, every: int) -> Any:
    """A replica is a host.  Its ranks have the same model, and torchft connects each with its counterpart."""
    import torchft
    from torchft.local_sgd import DiLoCo

    hosts, ranks = int(os.environ["GROUP_WORLD_SIZE"]), int(os.environ["LOCAL_WORLD_SIZE"])
    inside, address, patience = dist.new_subgroups(ranks)[0], os.environ["HOST_ADDRESS"], datetime.timedelta(minutes=2)
    store = dist.TCPStore(address, 0, is_master=True, wait_for_workers=False) if inside.rank() == 0 else None
    port = [store and store.port]
    dist.broadcast_object_list(port, group=inside, group_src=0)
    manager = torchft.Manager(
        pg=torchft.ProcessGroupGloo(timeout=patience), load_state_dict=model.load_state_dict, state_dict=model.state_dict,
        min_replica_size=hosts, use_async_quorum=False, timeout=patience, rank=inside.rank(), world_size=ranks,
        store_addr=address, store_port=port[0], hostname=address, replica_id=address, init_sync=False)
    outer = torch.optim.SGD(model.parameters(), 0.7, momentum=0.9, nesterov=True)
    DiLoCo(manager, [model], optimizer, outer, every, pin_memory=False, use_bucketization=True).__enter__()
    optimizer.torchft = store, manager  # type: ignore[attr-defined]
    return nn.parallel.DistributedDataParallel(model, process_group=inside)


def distribute(model: GPT, rate: float, a: argparse.Namespace) -> tuple[Any, torch.optim.Optimizer, Callable[[], Any]]:
    """Returns the parallel model, its optimizer, and what follows each step."""
    if a.method == "fsdp":
        for module in *model.blocks, model:
            fully_shard(module)
    optimizer = torch.optim.AdamW(model.parameters(), rate, (0.9, 0.99), weight_decay=0.1, foreach=True)
    if a.method in ("fsdp", "torchft"):
        return model if a.method == "fsdp" else with_torchft(model, optimizer, a.every), optimizer, lambda: None
    # With two buckets the PowerSGD hook deadlocks on gloo.  A stated size also applies to the first one.
    parallel = nn.parallel.DistributedDataParallel(model, gradient_as_bucket_view=True,
                                                   bucket_cap_mb=25 if a.method == "powersgd" else None)
    if a.method == "fp16":
        parallel.register_comm_hook(None, default_hooks.fp16_compress_hook)
    if a.method == "powersgd":
        parallel.register_comm_hook(powerSGD_hook.PowerSGDState(None, a.rank, start_powerSGD_iter=2), powerSGD_hook.powerSGD_hook)
    if a.method != "post-local":
        return parallel, optimizer, lambda: None
    inside = dist.new_subgroups(int(os.environ["LOCAL_WORLD_SIZE"]))[0]
    parallel.register_comm_hook(post_localSGD_hook.PostLocalSGDState(None, inside, 0), post_localSGD_hook.post_localSGD_hook)
    averager = PeriodicModelAverager(a.every)
    return parallel, optimizer, lambda: averager.average_parameters(model.parameters())


def sent_bytes() -> int:
    lines = (line.split() for line in Path("/proc/net/dev").read_text().replace(":", " ").splitlines()[2:])
    return sum(int(words[9]) for words in lines if words[0] != "lo")


def train(ids: Tensor, rate: float, a: argparse.Namespace) -> dict[str, Any]:
    training, test = ids[:len(ids) * 9 // 10].unfold(0, CONTEXT + 1, 1), ids[len(ids) * 9 // 10:].unfold(0, CONTEXT + 1, 256)
    torch.manual_seed(a.seed)
    model = GPT(int(ids.max()) + 1)
    parallel, optimizer, after_step = distribute(model, rate, a)
    schedule = torch.optim.lr_scheduler.LambdaLR(
        optimizer, lambda step: min((step + 1) / 50, 0.55 + 0.45 * math.cos(math.pi * step / a.steps)))
    torch.manual_seed(1000 * a.seed + dist.get_rank())
    curve, seconds, sent = [], 0.0, 0
    for step in range(1, a.stop + 1):
        begin, before = time.perf_counter(), sent_bytes()
        optimizer.zero_grad()
        parallel(training[torch.randint(len(training), (BATCH,))]).backward()
        nn.utils.clip_grad_norm_(model.parameters(), 1.0)
        optimizer.step()
        after_step()
        schedule.step()
        seconds, sent = seconds + time.perf_counter() - begin, sent + sent_bytes() - before
        if step % (a.steps // EVALUATIONS) == 0 or step == a.stop:
            with torch.no_grad():
                loss = model(test.chunk(dist.get_world_size())[dist.get_rank()]) / dist.get_world_size()
            if a.method == "fsdp":
                parallel.reshard()
            dist.all_reduce(loss)
            curve.append({"step": step, "loss": float(loss), "seconds": seconds, "bytes": sent})
    return {"rate": rate, "curve": curve, "weights": sum(p.numel() for p in model.parameters()), "torch": torch.__version__}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("text", type=Path)
    parser.add_argument("--method", choices=["ddp", "fsdp", "fp16", "powersgd", "post-local", "torchft"], default="ddp")
    parser.add_argument("--every", type=int, default=30, help="steps of a round, for post-local and torchft")
    parser.add_argument("--rank", type=int, default=4, help="of powersgd")
    parser.add_argument("--rates", type=float, nargs="+", default=[4e-3])
    parser.add_argument("--steps", type=int, default=600, help="of the schedule")
    parser.add_argument("--stop", type=int, help="ends earlier")
    parser.add_argument("--seed", type=int, default=1)
    a = parser.parse_args()
    a.stop = a.stop or a.steps
    dist.init_process_group("gloo")
    ids = torch.tensor(list(a.text.read_bytes())).unique(return_inverse=True)[1]
    for rate in a.rates:
        result = train(ids, rate, a)
        if dist.get_rank() == 0:
            print("result", json.dumps(result), flush=True)
    dist.destroy_process_group()


if __name__ == "__main__":
    main()
