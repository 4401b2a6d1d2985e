"""switch_strategies.py FOLDER [STRATEGY LOOP]...: train.py under several strategies, since a launch costs as much as ten loops."""

import gc
import sys

import torch.distributed as dist

from tally.torch._runner._strategy import Strategy
from tally.torch._runner._two_levels import TwoLevels
from train import train

runner = next(o for o in gc.get_objects() if type(o) is TwoLevels)
for strategy, name in zip(sys.argv[2::2], sys.argv[3::2]):
    runner._use(Strategy.of_flags(f"--strategy {strategy}"))
    train(name)
dist.destroy_process_group()
