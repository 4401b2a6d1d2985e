"""A tiny GPT-2 in accelerate, Hugging Face Trainer and Lightning, for the runner.

These take LOCAL_RANK as the index of the GPU, so each rank poses as a host with one GPU.
"""

import functools
import os
from functools import partial

import torch
import transformers

import harness
from harness import CUDA, DEVICE, FOLDER, RANK, SIZE, Verdict
from workload import MIN_PROGRESS, digest, weights_of

os.environ.update(LOCAL_RANK="0", LOCAL_WORLD_SIZE="1", GROUP_RANK=str(RANK), GROUP_WORLD_SIZE=str(SIZE))
if not CUDA:  # Trainer loads its checkpoints to "cpu:0", which PyTorch does not know
    torch.serialization.register_package(1, lambda _: None, lambda storage, at: storage if at == "cpu:0" else None)
STEPS, WORDS, LENGTH, BATCH, RATE = 20, 64, 16, 8, 0.003


def sentences(count, seed):
    """Each word follows from the one before."""
    first = torch.randint(WORDS, (count, 1), generator=torch.Generator().manual_seed(seed))
    return (first + 5 * torch.arange(LENGTH)) % WORDS


TRAINING = sentences(STEPS * SIZE * BATCH, 0)


def build(has_lora=False):
    torch.manual_seed(1)
    model = transformers.GPT2LMHeadModel(transformers.GPT2Config(
        vocab_size=WORDS, n_positions=LENGTH, n_embd=64, n_layer=1, n_head=2, resid_pdrop=0.0, embd_pdrop=0.0,
        attn_pdrop=0.0, bos_token_id=0, eos_token_id=0, use_cache=False))
    if has_lora:
        import peft
        model = peft.get_peft_model(model, peft.LoraConfig(
            task_type="CAUSAL_LM", r=16, lora_alpha=32, target_modules=["c_attn", "c_fc", "c_proj"],
            fan_in_fan_out=True))
    return model


def adamw(model):
    return torch.optim.AdamW([p for p in model.parameters() if p.requires_grad], lr=RATE, weight_decay=0.0)


def loss_of(model, words):
    return model(input_ids=words, labels=words).loss


@torch.no_grad()
def evaluate(model):
    return loss_of(model.to(DEVICE).eval(), sentences(64, 1).to(DEVICE)).item()


@functools.cache
def reference(has_lora):
    """Returns the losses of one process before and after training."""
    model = build(has_lora)
    before, optimizer = evaluate(model), adamw(model)
    for words in TRAINING.split(SIZE * BATCH):
        optimizer.zero_grad()
        loss_of(model, words.to(DEVICE)).backward()
        torch.nn.utils.clip_grad_norm_(model.parameters(), 1.0)
        optimizer.step()
    return before, evaluate(model)


def verdict_of(model, device, has_lora=False):
    weights, loss, (before, after) = weights_of(model), evaluate(model), reference(has_lora)
    progress = (before - loss) / (before - after)
    return Verdict(progress > MIN_PROGRESS and device.type == DEVICE.type,
                   f"loss {loss:.2f} on {device}, progress {progress:.2f}", digest(weights))


def with_accelerate():
    from accelerate import Accelerator
    accelerator, module = Accelerator(mixed_precision="bf16"), build()
    model, optimizer, loader = accelerator.prepare(module, adamw(module), torch.utils.data.DataLoader(TRAINING, BATCH))
    for words in loader:
        optimizer.zero_grad()
        accelerator.backward(loss_of(model, words))
        accelerator.clip_grad_norm_(model.parameters(), 1.0)
        optimizer.step()
    accelerator.wait_for_everyone()
    return verdict_of(module, accelerator.gather_for_metrics(words).device)


def with_trainer(name, has_lora=False, resumes=False, **options):
    def train(checkpoint=None):
        arguments = transformers.TrainingArguments(**{
            "output_dir": str(FOLDER / name), "max_steps": STEPS, "per_device_train_batch_size": BATCH,
            "learning_rate": RATE, "lr_scheduler_type": "constant", "logging_steps": 10, "report_to": [],
            "save_strategy": "steps" if resumes else "no", "save_steps": STEPS // 2, "disable_tqdm": True,
            "use_cpu": not CUDA, **options})
        trainer = transformers.Trainer(build(has_lora), arguments,
                                       train_dataset=[{"input_ids": words, "labels": words} for words in TRAINING])
        trainer.train(checkpoint)
        trainer.accelerator.wait_for_everyone()
        return trainer.model

    model = train()
    if resumes:
        model = train(str(FOLDER / name / f"checkpoint-{STEPS // 2}"))
    return verdict_of(model, next(model.parameters()).device, has_lora)


def with_lightning(precision):
    import lightning

    class Module(lightning.LightningModule):
        def __init__(self):
            super().__init__()
            self.model = build().train()

        def training_step(self, words, _):
            self.log("loss", loss := loss_of(self.model, words), sync_dist=True)
            return loss

        def configure_optimizers(self):
            return adamw(self.model)

    trainer = lightning.Trainer(
        accelerator=DEVICE.type, devices=1, num_nodes=SIZE, strategy="ddp", precision=precision, max_steps=STEPS,
        gradient_clip_val=1.0, logger=False, enable_checkpointing=False, enable_progress_bar=False,
        enable_model_summary=False, default_root_dir=FOLDER)
    trainer.fit(module := Module(), torch.utils.data.DataLoader(TRAINING, BATCH))
    return verdict_of(module.model, trainer.strategy.root_device)


if __name__ == "__main__":
    harness.run({
        "accelerate_bf16": with_accelerate,
        "trainer": partial(with_trainer, "plain"),
        "trainer_lora_bf16": partial(with_trainer, "lora", has_lora=True, bf16=True, gradient_accumulation_steps=2,
                                     per_device_train_batch_size=BATCH // 2),
        "trainer_fp16_resume": partial(with_trainer, "resume", resumes=True, fp16=CUDA),
        "lightning_fp16": partial(with_lightning, "16-mixed" if CUDA else "32-true"),
    })
