"""The loops of train.py with DistributedOptimizer in the place of DDP."""

import contextlib

import tally.torch as tally
from train import Loop


class WrappedLoop(Loop):
    def __init__(self, strategy, name):
        self.strategy, self.optimizers = strategy, []
        super().__init__(name)

    def parallel(self, model, **_):
        model.no_sync = contextlib.nullcontext
        return model

    def distributed(self, optimizer, model):
        self.optimizers.append(tally.DistributedOptimizer(optimizer, model, strategy=self.strategy))
        return self.optimizers[-1]

    def synchronize(self):
        self.optimizer.synchronize()

    def close(self):
        while self.optimizers:
            self.optimizers.pop().close()

    def build(self):
        self.close()
        super().build()

    def run(self):
        super().run()
        self.close()
