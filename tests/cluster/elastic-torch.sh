#!/usr/bin/env bash
# A DDP program on gloo under tally launch --elastic: a host is destroyed, and it goes on from its own checkpoint.
. "$(dirname "$0")/../program/lib.sh"
. "$(dirname "$0")/elastic-lib.sh"

python=$("$(dirname "$0")/../python/environment" python) || exit
make_cluster 2
cat >train.py <<'END'
import os, sys, time, torch, torch.distributed as dist

dist.init_process_group("gloo")
model, first = torch.nn.Linear(2, 1), 0
if os.path.exists("saved.pt"):
    first, weights = torch.load("saved.pt")
    model.load_state_dict(weights)
parallel, optimizer = torch.nn.parallel.DistributedDataParallel(model), torch.optim.SGD(model.parameters(), lr=0.1)
restarts = int(os.environ["TORCHELASTIC_RESTART_COUNT"])
for step in range(first, first + 100 if restarts else 10**6):
    x = torch.randn(16, 2)
    optimizer.zero_grad()
    loss = (parallel(x) - x.sum(1, keepdim=True)).square().mean()
    loss.backward()
    optimizer.step()
    if dist.get_rank() == 0:
        torch.save((step + 1, model.state_dict()), "saved.new")
        os.replace("saved.new", "saved.pt")
    time.sleep(0 if restarts else 0.1)
print(f"resumed {first > 0}, world {dist.get_world_size()}, learned {loss.item() < 1e-4}", file=sys.stderr)
dist.destroy_process_group()
END

supervise 1 "$python" train.py
await test -e saved.pt
cluster destroy 2
await_message "resumed True, world 1, learned True"
wait "$job" || fail "the job has failed: $(tail -n 8 "$work/err")"
finish
