"""The task in Lightning, Trainer and Accelerate.  Each function returns the trained model."""

import accelerate
import lightning
import torch
import torch.distributed as dist
import transformers
from lightning.pytorch import callbacks
from torch.optim import SGD, swa_utils
from torch.utils.data import DataLoader

from task import BATCH, HELD_OUT, RANK, SIZE, STEPS, Net, X, error, loss_of, rate


class Automatic(lightning.LightningModule):
    def __init__(self, net):
        super().__init__()
        self.net = net

    def training_step(self, x):
        return loss_of(self.net, x)

    def validation_step(self, x):
        self.log("error", loss_of(self.net, x), sync_dist=True)

    def configure_optimizers(self):
        return SGD(self.parameters(), rate())


class Freezing(Automatic):
    def training_step(self, x):
        self.net.middle.requires_grad_(8 <= self.global_step < 22)
        return loss_of(self.net, x)


class Manual(Automatic):
    automatic_optimization = False

    def training_step(self, x):
        for optimizer in self.optimizers():
            self.toggle_optimizer(optimizer)
            self.manual_backward(loss_of(self.net, x))
            optimizer.step()
            self.zero_grad()
            self.untoggle_optimizer(optimizer)

    def configure_optimizers(self):
        return [SGD(part.parameters(), rate()) for part in (self.net.first, self.net.last)]


def with_lightning(folder, net=None, kind=Automatic, resumes=False, averages=False, strategy="ddp", **settings):
    batches = X[:STEPS // 2 * settings.get("accumulate_grad_batches", 1), RANK]
    for path in [None, f"{folder}/epoch=0.ckpt"][:1 + resumes]:
        module, used = kind(Net(**net or {})), [callbacks.ModelCheckpoint(folder, "{epoch}", save_top_k=-1)]
        if averages:
            used.append(callbacks.WeightAveraging(multi_avg_fn=swa_utils.get_ema_multi_avg_fn(0.5)))
        trainer = lightning.Trainer(accelerator="cpu", devices=SIZE, strategy=strategy, max_epochs=2, logger=False, callbacks=used,
                                    enable_progress_bar=False, enable_model_summary=False, use_distributed_sampler=False, **settings)
        trainer.fit(module, DataLoader(batches, None), DataLoader(HELD_OUT, 128), ckpt_path=path)
    return module.net


class WithLoss(Net):
    _keys_to_ignore_on_save = None

    def forward(self, labels):
        return {"loss": error(super().forward(labels), labels)}

    def gradient_checkpointing_enable(self, **_):
        self.reentrant = False


def with_trainer(folder, net=None, resumes=False, **settings):
    samples = [{"labels": x} for x in X.flatten(0, 2)]
    for path in [None, f"{folder}/checkpoint-23"][:1 + resumes]:
        model = WithLoss(**net or {})
        arguments = transformers.TrainingArguments(folder, **dict(
            use_cpu=True, per_device_train_batch_size=BATCH, max_steps=STEPS, learning_rate=0.04, save_steps=23,
            train_sampling_strategy="sequential", report_to=[], disable_tqdm=True), **settings)
        trainer = transformers.Trainer(model, arguments, train_dataset=samples, eval_dataset=samples[:32])
        trainer.remove_callback(transformers.PrinterCallback)
        trainer.train(path)
        dist.barrier()
    return model


def with_accelerate(folder, net=None, clips=False, validates=False, resumes=False, several=False, **settings):
    accelerate.state.AcceleratorState._reset_state(True)
    accelerator, module = accelerate.Accelerator(cpu=True, **{"mixed_precision": "no", **settings}), Net(**net or {})
    loader = DataLoader(X[:STEPS * accelerator.gradient_accumulation_steps].flatten(0, 2), BATCH)
    model, loader, *optimizers = accelerator.prepare(
        module, loader, *(SGD(part.parameters(), rate()) for part in ((module.first, module.last) if several else (module,))))
    for number, x in enumerate(loader):
        with accelerator.accumulate(model):
            accelerator.backward(loss_of(model, x))
            if clips and accelerator.sync_gradients:
                accelerator.clip_grad_norm_(model.parameters(), 0.5)
            for optimizer in optimizers:
                optimizer.step()
                optimizer.zero_grad()
        if validates and number % 25 == 24:
            with torch.no_grad():
                accelerator.gather(loss_of(model.eval(), HELD_OUT))
            model.train()
        if resumes and number == 22:
            accelerator.save_state(folder)
            accelerator.wait_for_everyone()
            accelerator.load_state(folder)
    return module


FIND_UNUSED, TIED_AND_UNUSED = "ddp_find_unused_parameters_true", {"tied": True, "unused": True}
CASES = {f"{function.__name__[5:]}: {name}": (function, settings) for function, cases in {
    with_lightning: {
        "accumulation and clipping": dict(accumulate_grad_batches=2, gradient_clip_val=0.5),
        "validation in mid-epoch": dict(accumulate_grad_batches=2, val_check_interval=13),
        "autocast and checkpointing": dict(precision="bf16-mixed", net={"reentrant": False}),
        "several optimizers": dict(kind=Manual, strategy=FIND_UNUSED),
        "freezing": dict(kind=Freezing, strategy=FIND_UNUSED),
        "tied and unused": dict(net=TIED_AND_UNUSED, strategy=FIND_UNUSED),
        "moving average": dict(averages=True),
        "resuming": dict(resumes=True)},
    with_trainer: {
        "accumulation and clipping": dict(gradient_accumulation_steps=2, max_grad_norm=0.5),
        "validation in mid-epoch": dict(eval_strategy="steps", eval_steps=13),
        "autocast and checkpointing": dict(bf16=True, gradient_checkpointing=True),
        "tied and unused": dict(net=TIED_AND_UNUSED, save_strategy="no"),
        "best model": dict(eval_strategy="steps", eval_steps=23, load_best_model_at_end=True),
        "resuming": dict(resumes=True)},
    with_accelerate: {
        "accumulation and clipping": dict(gradient_accumulation_steps=2, clips=True),
        "validation in mid-epoch": dict(gradient_accumulation_steps=2, validates=True),
        "autocast and checkpointing": dict(mixed_precision="bf16", net={"reentrant": False}),
        "several optimizers": dict(several=True),
        "tied and unused": dict(net=TIED_AND_UNUSED,
                                kwargs_handlers=[accelerate.DistributedDataParallelKwargs(find_unused_parameters=True)]),
        "resuming": dict(resumes=True)},
}.items() for name, settings in cases.items()}
