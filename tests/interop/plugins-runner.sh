#!/usr/bin/env bash
# Plug-ins in Python programs and in the PyTorch runner.
# shellcheck source=tests/program/lib.sh
. "$(dirname "$0")/../program/lib.sh"
# shellcheck source=tests/interop/python-lib.sh
. "$(dirname "$0")/python-lib.sh"
use_pytorch_2
use_package
cd "$work" || exit 1
cp "$root/tests/parallel/plugin/restated.py" "$root/docs/example/ef21.py" .
"${CC:-cc}" -shared -fPIC -I"$root/include" "$root/docs/example/plugin.c" "$LIBRARY" -o plugin.so
sed 's/my_krum/krum/' restated.py >clash.py

TALLY_PYTHON=$python "$TALLY" train --data digits --model softmax --steps 1 --ranks 2 --quiet --plugin restated.py \
    --compression my_topk --output run
"$python" - <<'END' || fail "load_plugin"
import numpy as np, tally, unittest
assert len(tally.load("run").predict(np.zeros((2, 1, 8, 8)))) == 2
with unittest.TestCase().assertRaisesRegex(tally.TallyError, "krum is already there"):
    tally.load_plugin("clash.py")  # the names before the clash must stay free
for path in "restated.py", "plugin.so", "./restated.py":
    tally.load_plugin(path)
for name, expected in ("my_topk", [0, 257]), ("truncate", [1, 256]):
    gradient = np.array([1, 257], np.float32)
    tally.Exchange({"w": (2,)}, compression=name).mean([gradient])
    assert gradient.tolist() == expected, gradient
tally.load_plugin("ef21.py")
saved = None
for expected in [0, 2], [1, 2]:  # a restored exchange knows what has been sent
    exchange, gradient = tally.Exchange({"w": (2,)}, compression="ef21"), np.array([1, 2], np.float32)
    if saved:
        exchange.restore(saved)
    exchange.mean([gradient])
    saved = exchange.state()
    assert gradient.tolist() == expected, gradient
END

cat >program.py <<'END'
import torch
torch.distributed.init_process_group("gloo")
model = torch.nn.parallel.DistributedDataParallel(torch.nn.Linear(4, 1, bias=False))
optimizer = torch.optim.SGD(model.parameters(), lr=1)
x = torch.tensor([[6., 4, 0, 0], [0, 0, 8, 10]])[torch.distributed.get_rank()]
for expected in [3, 0, 0, 5], [0, 4, 8, 0]:  # the second step sends what the first has left out
    optimizer.zero_grad()
    model(x).sum().backward()
    optimizer.step()
    assert model.module.weight.grad[0].tolist() == expected, model.module.weight.grad
END
own=(--plugin restated.py --compression my_topk --aggregate my_median)
runner 2 "${own[@]}" program.py || fail "the runner: $(<out)"
runner 2 "${own[@]}" --strategy allreduce --group-size 1 program.py || fail "groups: $(<out)"
cat >veto.py <<'END'
class Veto:
    coordinatewise = True

    def combine(self, rows):
        return rows.min(axis=0)


aggregates = {"veto": Veto}
END
cat >vote.py <<'END'
import sys, numpy as np, tally, tally.torch, torch
torch.distributed.init_process_group("gloo")
x = torch.tensor([[1., 1, -1, -1], [1, -1, 1, 1], [1, 1, 1, -1]])[torch.distributed.get_rank()]
options, expected = {"strategy": "vote", "aggregate": "veto"}, [1, -1, -1, -1]
model = torch.nn.Linear(4, 1, bias=False)
torch.nn.init.zeros_(model.weight)
optimizer = torch.optim.SGD(model.parameters(), lr=1)
if sys.argv[1] == "runner":
    model = torch.nn.parallel.DistributedDataParallel(model)
else:
    tally.load_plugin("veto.py")
    gradient = x.numpy().copy()
    tally.Exchange({"w": (4,)}, **options).mean([gradient])
    assert np.sign(gradient).tolist() == expected, gradient
    own = tally.DistOptimizer({"w": np.zeros(4, np.float32)}, **options)
    own.step({"w": x.numpy()}, lr=0.1)
    assert np.sign(-own.finish()["w"]).tolist() == expected
    optimizer = tally.torch.DistributedOptimizer(optimizer, named_parameters=model.named_parameters(), **options)
model(x).sum().backward()
optimizer.step()
assert (-next(model.parameters())[0]).sign().tolist() == expected, list(model.parameters())
END
runner 3 --plugin veto.py --strategy vote --aggregate veto --group-size 1 vote.py runner || fail "the runner's vote: $(<out)"
runner 3 vote.py library || fail "the vote of a program: $(<out)"
echo 'TopK.encode = lambda self, values: 1 / 0' >>restated.py
! runner 2 "${own[@]}" program.py && grep -q "compressor my_topk: ZeroDivisionError" out || fail "an exception: $(<out)"
finish
