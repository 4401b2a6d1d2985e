"""switch_strategies.py FOLDER [STRATEGY LOOP]...: train.py under several strategies, since a launch costs as much as ten loops."""

import functools
import gc
import sys

import torch.distributed as dist

from tally.torch._runner._strategy import Strategy
from tally.torch._runner._two_levels import TwoLevels
from train import Loop, train
from wrapped import WrappedLoop

runner = next(o for o in gc.get_objects() if type(o) is TwoLevels)
for strategy, name in zip(sys.argv[2::2], sys.argv[3::2]):
    plain = strategy.removeprefix("wrapper-")
    runner._use(Strategy.of_flags(f"--strategy {plain}"))
    train(name, Loop if plain == strategy else functools.partial(WrappedLoop, plain))
dist.destroy_process_group()
