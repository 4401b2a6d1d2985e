"""An ordinary FSDP2 program on NCCL, for the runner: fsdp.py METHOD GROUP_SIZE"""

import contextlib
import sys
from functools import partial

import torch
import torch.distributed as dist
import torch.distributed.checkpoint as dcp
from torch.distributed.checkpoint.state_dict import get_state_dict, set_state_dict
from torch.distributed.device_mesh import init_device_mesh
from torch.distributed.fsdp import CPUOffloadPolicy, MixedPrecisionPolicy, fully_shard
from torch.utils.checkpoint import checkpoint

import harness
from harness import BACKEND, CUDA, DEVICE, FOLDER, RANK, SIZE
from workload import CASES, PAUSE, PLAIN, Case, Run, like_plain, like_reference, merges_on_eval, same_after_resume


@contextlib.contextmanager
def no_sync(module):
    module.set_requires_gradient_sync(False)
    yield
    module.set_requires_gradient_sync(True)


def fsdp(module, make_optimizer, mesh_shape=None, recomputes=False, **options):
    if mesh_shape:
        options["mesh"] = init_device_mesh(DEVICE.type, mesh_shape, mesh_dim_names=("replicate", "shard"))
    elif not CUDA:
        options["mesh"] = init_device_mesh("cpu", (SIZE,))
    fully_shard(module[2], **options)
    fully_shard(module, **options)
    module.no_sync = partial(no_sync, module)
    if recomputes:
        first, tanh, middle, _, last = module
        module.forward = lambda x: last(tanh(checkpoint(middle, tanh(first(x)), use_reentrant=True)))
    return module, make_optimizer(module)


def resumes(shard, shards, has_local_steps):
    """From a distributed checkpoint, which has the moments of only one group."""
    def state_of(run):
        return dict(zip(("model", "optimizer"), get_state_dict(run.model, run.optimizer)))

    whole = Run(CASES["embedding"], DEVICE, fsdp).fit(last=PAUSE)
    dcp.save(state_of(whole), checkpoint_id=FOLDER / "checkpoint")
    whole.fit(PAUSE)
    resumed = Run(CASES["embedding"], DEVICE, fsdp)
    dcp.load(state := state_of(resumed), checkpoint_id=FOLDER / "checkpoint")
    set_state_dict(resumed.model, resumed.optimizer, model_state_dict=state["model"],
                   optim_state_dict=state["optimizer"])
    return same_after_resume(whole, resumed.fit(PAUSE), shard, shards, 0.25 if has_local_steps else 0.0)


def checks_of(method, shards):
    shard = RANK % shards
    compare = partial(like_reference, is_exact=method == "allreduce", shard=shard, shards=shards)
    mixed = MixedPrecisionPolicy(torch.bfloat16, torch.float32)

    def offloaded():
        harness.need_gpu()
        return compare(Case(late=True), partial(fsdp, offload_policy=CPUOffloadPolicy()))

    return {
        "plain": partial(compare, PLAIN, fsdp),
        "late_side_stream": partial(like_plain, Case(late=True), fsdp, fsdp, shard, shards),
        "bf16_policy": partial(compare, CASES["bf16_autocast"], partial(fsdp, mp_policy=mixed)),
        **{name: partial(compare, CASES[name], fsdp)
           for name in ("fused_adamw_clip", "accumulate", "accumulate_synced", "embedding", "wide_late")},
        "merge_on_eval": partial(merges_on_eval, fsdp, shard),
        "merge_on_eval_recomputed": partial(merges_on_eval, partial(fsdp, recomputes=True), shard),
        "resume": partial(resumes, shard, shards, method == "diloco"),
        "cpu_offload": offloaded,
        "two_dimensional_mesh": partial(compare, PLAIN, partial(fsdp, mesh_shape=(SIZE // shards, shards))),
    }


if __name__ == "__main__":
    dist.init_process_group(BACKEND, device_id=DEVICE if CUDA and sys.argv[1] == "vote" else None)
    harness.run(checks_of(sys.argv[1], int(sys.argv[2])))
