"""An ordinary DDP program on NCCL: ddp.py METHOD [flags | hook | control]

It runs under the runner's --strategy, or with "flags" under its --exchange.  With "hook" it registers tally.torch.Hook
itself.  With "control" it does not use Tally, and tests the criteria and the machine.
"""

import functools
import gc
import itertools
import sys
from functools import partial

import torch
import torch.distributed as dist
from torch.distributed.algorithms.ddp_comm_hooks import default_hooks

import harness
from harness import BACKEND, CPU, CUDA, DEVICE, FOLDER, RANK, SIZE, Verdict
from workload import (CASES, PLAIN, STEPS, Case, Run, like_cpu, like_plain, like_reference, merges_on_eval, resumes,
                      trained)


def ddp(module, make_optimizer, hook=None, sync_bn=False, compiles=False, **options):
    is_cuda = next(module.parameters()).is_cuda
    if sync_bn and is_cuda:  # DDP refuses it on the CPU
        module = torch.nn.SyncBatchNorm.convert_sync_batchnorm(module)
    model = torch.nn.parallel.DistributedDataParallel(module, [DEVICE] if is_cuda else None,
                                                      bucket_cap_mb=25 if compiles else 0.03, **options)
    if hook:
        model.register_comm_hook(None, hook())
    if compiles:
        model = torch.compile(model, backend="inductor" if CUDA else "aot_eager")
    return model, make_optimizer(model)


def with_default_device(wrap):
    """As after torch.set_default_device("cuda"), under which Tally's own tensors must stay on the CPU."""
    trained(PLAIN, DEVICE, wrap)
    with DEVICE:
        return like_plain(PLAIN, partial(wrap), wrap)  # a new function, whose outcome is not cached


def steady_memory(wrap):
    run, used = Run(PLAIN, DEVICE, wrap), []
    for first, last in (0, 3), (3, STEPS):
        run.fit(first, last)
        gc.collect()
        used.append(torch.cuda.memory_allocated() if CUDA else 0)
    return Verdict(used[1] - used[0] < 100_000, f"{used[1] - used[0]} bytes more after {STEPS - 3} steps")


def checks_of(wrap, is_exact):
    """Returns the checks that suit any way of exchanging DDP's gradients."""
    checks = {name: partial(like_reference, case, wrap, is_exact) for name, case in CASES.items()}
    return {
        "plain": checks.pop("plain"),
        "late_side_stream": partial(like_plain, Case(late=True), wrap, wrap),
        "bucket_view": partial(like_plain, Case(late=True), partial(wrap, gradient_as_bucket_view=True), wrap),
        **checks,
        "sync_batch_norm": partial(like_reference, Case("sync_bn"), partial(wrap, sync_bn=True), is_exact),
        "find_unused": partial(like_reference, PLAIN, partial(wrap, find_unused_parameters=True), is_exact),
        "static_graph": partial(like_reference, PLAIN, partial(wrap, static_graph=True), is_exact),
        "default_device": partial(with_default_device, wrap),
        "steady_memory": partial(steady_memory, wrap),
    }


def own_fp16_hook(wrap):
    return like_reference(PLAIN, partial(wrap, hook=lambda: default_hooks.fp16_compress_hook), True, tolerance=0.01)


def main(method, mode="runner"):
    hook, generations = None, itertools.count()
    if mode == "hook":
        from tally.torch import Hook
        hook = partial(Hook, strategy=method)

    @functools.lru_cache(maxsize=1)
    def connect(is_twin):
        """Replaces the process group when the CPU's turn comes."""
        if dist.is_initialized():
            dist.destroy_process_group()
        options = {"device_id": DEVICE} if CUDA and not is_twin and method in ("vote", "sparseloco") else {}
        if (generation := next(generations)) or mode == "control":
            options.update(init_method=f"file://{FOLDER}/store-{harness.PLAN['start']}-{generation}", rank=RANK,
                           world_size=SIZE)
        dist.init_process_group("gloo" if is_twin else BACKEND, **options)

    def wrap(module, make_optimizer, is_twin=False, **options):
        connect(is_twin)
        return ddp(module, make_optimizer, **{"hook": hook, **options})

    def on_both_devices(case):
        return like_cpu(case, trained(case, DEVICE, wrap), trained(case, CPU, partial(wrap, is_twin=True)), method)

    checks = checks_of(wrap, method == "allreduce")
    if mode == "runner":
        checks.update(resume_to_device=partial(resumes, wrap, DEVICE), resume_to_cpu=partial(resumes, wrap, CPU),
                      merge_on_eval=partial(merges_on_eval, wrap))
    if mode == "runner" and method == "allreduce":
        checks.update(own_fp16_hook=partial(own_fp16_hook, wrap),
                      compile=partial(like_reference, PLAIN, partial(wrap, compiles=True), True))
    if method not in ("allreduce", "auto"):
        for name in "plain", "channels_last", "embedding":
            checks[f"{name}_like_cpu"] = partial(on_both_devices, CASES[name])
    harness.run(checks)


if __name__ == "__main__":
    main(*sys.argv[1:])
