"""torchrun_frameworks.py MODEL STEPS SECONDS — Trainer, TRL and Lightning, as they are and with the settings of
docs/pytorch.md, under the runner's --strategy.

Each forward pass sleeps for SECONDS, in place of a large model on a GPU.  Rank 0 prints the time of a step and the
program's own collectives in it, over STEPS steps after the first five.
"""

from __future__ import annotations

import json
import os
import sys
import tempfile
import time
from typing import Any

import datasets
import lightning
import torch
import transformers
import trl

from tally.torch._backend._pending import pending

MODEL, STEPS, SECONDS = sys.argv[1], int(sys.argv[2]), float(sys.argv[3])
WARMUP, BATCH = 5, 2
TOTAL = WARMUP + STEPS + 5  # the last round is not timed
torch.manual_seed(0)
TOKENS = torch.randint(100, (TOTAL * BATCH * int(os.environ["WORLD_SIZE"]), 16))
marks: list[tuple[float, int]] = []  # the time and the collectives so far, at each forward pass


def compute(*_: Any) -> None:
    marks.append((time.perf_counter(), pending().collectives.calls))
    time.sleep(SECONDS)


def new_model() -> Any:
    model = transformers.AutoModelForCausalLM.from_pretrained(MODEL, dtype=torch.float32)
    model.get_input_embeddings().register_forward_pre_hook(compute)
    return model.train()


def arguments(recommended: bool) -> dict[str, Any]:
    settings = dict(average_tokens_across_devices=False, logging_steps=500, ddp_find_unused_parameters=False,
                    ddp_broadcast_buffers=False)
    return dict(per_device_train_batch_size=BATCH, max_steps=TOTAL, bf16=False, save_strategy="no", report_to=[],
                disable_tqdm=True, **(settings if recommended else {}))


def with_trainer(folder: str, recommended: bool) -> None:
    transformers.Trainer(new_model(), transformers.TrainingArguments(folder, **arguments(recommended)),
                         train_dataset=[{"input_ids": ids, "labels": ids} for ids in TOKENS]).train()


def with_trl(folder: str, recommended: bool) -> None:
    trainer = trl.SFTTrainer(new_model(), trl.SFTConfig(folder, **arguments(recommended)),
                             train_dataset=datasets.Dataset.from_dict({"input_ids": TOKENS.tolist()}),
                             processing_class=transformers.AutoTokenizer.from_pretrained(MODEL))
    if recommended:
        gather = trainer.accelerator.gather_for_metrics
        trainer.accelerator.gather_for_metrics = lambda x, **kw: x if trainer.model.training else gather(x, **kw)
    trainer.train()


class LanguageModel(lightning.LightningModule):  # type: ignore[misc]
    def __init__(self, sync_dist: bool) -> None:
        super().__init__()
        self.model, self.sync_dist = new_model(), sync_dist

    def training_step(self, batch: Any) -> Any:
        loss = self.model(input_ids=batch[0], labels=batch[0]).loss
        self.log("loss", loss, sync_dist=self.sync_dist)
        return loss

    def configure_optimizers(self) -> Any:
        return torch.optim.AdamW(self.parameters())


def with_lightning(folder: str, recommended: bool) -> None:
    trainer = lightning.Trainer(accelerator="cpu", devices=int(os.environ["LOCAL_WORLD_SIZE"]), strategy="ddp",
                                num_nodes=int(os.environ["GROUP_WORLD_SIZE"]), max_steps=TOTAL, logger=False,
                                enable_checkpointing=False, enable_progress_bar=False, default_root_dir=folder)
    if recommended:
        trainer.fit_loop.epoch_loop._broadcast_sigterm_tensor = lambda: None
    trainer.fit(LanguageModel(sync_dist=not recommended), torch.utils.data.DataLoader(torch.utils.data.TensorDataset(TOKENS), BATCH))


for name, train in ("Trainer", with_trainer), ("TRL", with_trl), ("Lightning", with_lightning):
    for is_recommended in False, True:
        marks.clear()
        with tempfile.TemporaryDirectory() as output:
            train(output, is_recommended)
        assert len(marks) == TOTAL
        seconds, calls = ((last - first) / STEPS for first, last in zip(marks[WARMUP], marks[WARMUP + STEPS]))
        if os.environ["RANK"] == "0":
            result = {"program": name, "recommended": is_recommended, "collectives": calls, "seconds": seconds}
            print(f"\nresult {json.dumps(result)}", flush=True)
torch.distributed.destroy_process_group()
