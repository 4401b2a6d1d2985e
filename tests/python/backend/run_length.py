"""Under local steps, Trainer and Lightning end with one model, before anything evaluates or saves.  On 2 ranks."""

import sys
from typing import Any

import lightning
import torch
import torch.distributed as dist
import transformers

STEPS = 7
torch.manual_seed(0)
SAMPLES = [{"x": x} for x in torch.randn(2 * 4 * STEPS, 8)]
are_equal: list[bool] = []


class Model(lightning.LightningModule):
    def __init__(self) -> None:
        super().__init__()
        self.layer = torch.nn.Linear(8, 8)

    def forward(self, x: torch.Tensor) -> Any:
        return {"loss": (self.layer(x) - x).square().mean()}

    def training_step(self, batch: Any) -> Any:
        return self(**batch)

    def configure_optimizers(self) -> Any:
        return torch.optim.AdamW(self.parameters())

    def on_train_batch_end(self, *_: Any) -> None:
        both = [torch.empty(8, 8) for _ in range(2)]
        dist.all_gather(both, self.layer.weight.detach())
        are_equal.append(torch.equal(*both))


class Compare(transformers.TrainerCallback):
    def on_step_end(self, *_: Any, model: Model, **__: Any) -> None:
        model.on_train_batch_end()


lightning.Trainer(accelerator="cpu", devices=2, strategy="ddp", max_epochs=1, logger=False, enable_progress_bar=False,
                  default_root_dir=sys.argv[1]).fit(Model(), torch.utils.data.DataLoader(SAMPLES, 4))
arguments = transformers.TrainingArguments(sys.argv[1], per_device_train_batch_size=4, num_train_epochs=1, save_steps=3,
                                           report_to=[], disable_tqdm=True)
transformers.Trainer(Model(), arguments, train_dataset=SAMPLES, callbacks=[Compare()]).train()
assert are_equal == 2 * ([False] * (STEPS - 1) + [True]), are_equal
