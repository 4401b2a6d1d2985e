#!/usr/bin/env bash
# The runner's --strategy on several hosts: groups that span hosts, a host that is replaced under --elastic, and hosts
# with unequal numbers of ranks.
. "$(dirname "$0")/../program/lib.sh"
. "$(dirname "$0")/../interop/python-lib.sh"
. "$(dirname "$0")/elastic-lib.sh"

use_pytorch_2
use_package
unset GLOO_SOCKET_IFNAME
make_cluster 4
cat >train.py <<'END'
import os, time, torch, torch.distributed as dist

dist.init_process_group("gloo")
torch.manual_seed(dist.get_rank())
model = torch.nn.Linear(2, 1)
parallel, optimizer = torch.nn.parallel.DistributedDataParallel(model), torch.optim.SGD(model.parameters(), 0.05, 0.5)
first, resumes = 0, os.path.exists("saved.pt")
if resumes:
    first, weights, state = torch.load("saved.pt")
    model.load_state_dict(weights)
    optimizer.load_state_dict(state)
for step in range(first, first + 200 if resumes else 10**6):
    x = torch.randn(16, 2)
    optimizer.zero_grad()
    (parallel(x) - x.sum(1, keepdim=True)).square().mean().backward()
    optimizer.step()
    if step == first:  # before the first round, only the ranks of a group have the same weights
        all_weights = [None] * dist.get_world_size()
        dist.all_gather_object(all_weights, model.weight.tolist())
    if dist.get_rank() == 0 and not resumes and step == 11:
        torch.save((step + 1, model.state_dict(), optimizer.state_dict()), "saved.new")
        os.replace("saved.new", "saved.pt")
    time.sleep(0 if resumes else 0.05)
learned = (model.weight - 1).abs().max().item() < 0.02
with open(f"result.{dist.get_rank()}", "w") as result:
    print(f"from step {first}, groups {[all_weights.index(w) for w in all_weights]}, learned {learned}", file=result)
dist.destroy_process_group()
END

west=$(cluster exec 1 hostname),$(cluster exec 2 hostname) east=$(cluster exec 3 hostname),$(cluster exec 4 hostname)
supervise 1 --min-hosts 4 --host-timeout 10 --interface eth0 -x PYTHONPATH -x TALLY_LIBRARY -x OMP_NUM_THREADS \
    -x TALLY_TEST_QUICK_PYTHON \
    "$python" -m tally.torch --strategy sparseloco --group "west=$west" --group "east=$east" train.py
await test -e saved.pt
cluster destroy 4
await_message "is lost"
cluster add 4 >/dev/null
await ended || kill -KILL "$job"
wait "$job" || fail "the job has failed: $(tail -n 8 "$work/err")"
said "start a new round from its weights" || fail "no message about the checkpoint: $(tail -n 8 "$work/err")"
for rank in 0 1 2 3; do
    [ "$(<"result.$rank")" = "from step 12, groups [0, 0, 2, 2], learned True" ] || fail "rank $rank: $(<"result.$rank")"
done

rm result.*
awk 'NR <= 2 { print $1, "slots=" 6 - 2 * NR }' "$hosts" >unequal
captured "$TALLY" cluster exec 1 "$TALLY" launch --hostfile unequal --remote-shell "$remote_shell" --interface eth0 \
    -x PYTHONPATH -x TALLY_LIBRARY -x OMP_NUM_THREADS -x TALLY_TEST_QUICK_PYTHON \
    "$python" -m tally.torch --strategy sparseloco train.py </dev/null || fail "unequal hosts: $(tail -n 8 "$work/out")"
grep -q "have 4, 2 ranks, so they are divided into 3 groups of 2" "$work/out" || fail "no message: $(tail -n 8 "$work/out")"
for rank in {0..5}; do
    [ "$(<"result.$rank")" = "from step 12, groups [0, 0, 2, 2, 4, 4], learned True" ] || fail "rank $rank: $(<"result.$rank")"
done
finish
