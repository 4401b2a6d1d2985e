"""Programs for torchrun, with no Tally code.  After 10 SGD steps each has the weights of one
process that sees the whole batch."""

import copy
import os
import sys
from collections.abc import Callable, Iterator
from typing import Any

import accelerate
import datasets
import lightning
import peft
import torch
import torch.distributed as dist
import torch.distributed.checkpoint as dcp
import transformers
import trl
from torch import Tensor, nn
from torch.distributed.device_mesh import init_device_mesh
from torch.distributed.fsdp import fully_shard
from torch.distributed.optim import ZeroRedundancyOptimizer
from torch.nn.parallel import DistributedDataParallel
from torch.utils.data import DataLoader, DistributedSampler, TensorDataset

FOLDER, MODEL, *WITHOUT = sys.argv[1:]
STEPS, BATCH, RATE = 10, 12, 0.1
SIZE = int(os.environ["WORLD_SIZE"])
torch.manual_seed(0)
SAMPLES = TensorDataset(torch.randn(STEPS * BATCH, 8), torch.randint(3, (STEPS * BATCH,)))
TOKENS = [{"input_ids": ids, "labels": ids} for ids in torch.randint(20, (STEPS * BATCH, 6))]


def mlp() -> nn.Sequential:
    torch.manual_seed(1)
    return nn.Sequential(nn.Linear(8, 16), nn.Tanh(), nn.Linear(16, 3))


def classify(model: nn.Module, batch: Any) -> Tensor:
    return nn.functional.cross_entropy(model(batch[0]), batch[1])


def train(model: nn.Module, loader: DataLoader[Any], optimizer: Any = None,
          loss: Callable[[nn.Module, Any], Tensor] = classify) -> nn.Module:
    optimizer = optimizer or torch.optim.SGD(model.parameters(), RATE)
    for batch in loader:
        optimizer.zero_grad()
        loss(model, batch).backward()
        optimizer.step()
    return model


def my_batches(**options: Any) -> DataLoader[Any]:
    return DataLoader(SAMPLES, BATCH // SIZE, sampler=DistributedSampler(SAMPLES, shuffle=False),
                      **options)


def expect(name: str, weights: Iterator[Tensor], reference: nn.Module | None = None) -> None:
    reference = reference or train(mlp(), DataLoader(SAMPLES, BATCH))
    torch.testing.assert_close(list(weights), list(reference.parameters()), rtol=0, atol=1e-6)
    if dist.get_rank() == 0:
        print(f"{name} passed", flush=True)


def with_ddp() -> None:
    expect("DDP", train(DistributedDataParallel(mlp()), my_batches(num_workers=1)).parameters())


def with_zero() -> None:
    model = DistributedDataParallel(mlp(), process_group=dist.new_group(backend="gloo"))
    optimizer = ZeroRedundancyOptimizer(model.parameters(), torch.optim.SGD, lr=RATE)
    expect("ZeRO", train(model, my_batches(), optimizer).parameters())
    optimizer.consolidate_state_dict()
    dist.monitored_barrier()


def sharded() -> nn.Module:
    model, mesh = mlp(), init_device_mesh("cpu", (SIZE,))
    for module in (model[0], model[2], model):
        fully_shard(module, mesh=mesh)
    return model


def gathered(model: Any) -> Iterator[Tensor]:
    return (parameter.full_tensor() for parameter in model.parameters())


def with_fsdp() -> None:
    model = train(sharded(), my_batches())
    expect("FSDP2", gathered(model))
    dcp.save(model.state_dict(), checkpoint_id=f"{FOLDER}/blocking")
    saving: Any = dcp.async_save(model.state_dict(), checkpoint_id=f"{FOLDER}/asynchronous")
    saving.result()
    for kind in ("blocking", "asynchronous"):
        restored = sharded()
        dcp.load(restored.state_dict(), checkpoint_id=f"{FOLDER}/{kind}")
        expect(f"{kind} checkpoint", gathered(restored))


def with_accelerate() -> None:
    accelerator, module = accelerate.Accelerator(), mlp()
    model, optimizer, loader = accelerator.prepare(
        module, torch.optim.SGD(module.parameters(), RATE), DataLoader(SAMPLES, BATCH // SIZE))
    for batch in loader:
        optimizer.zero_grad()
        accelerator.backward(classify(model, batch))
        optimizer.step()
    assert accelerator.gather(torch.ones(1)).tolist() == [1] * SIZE
    expect("accelerate", module.parameters())


def with_trainer() -> None:
    torch.manual_seed(2)
    config = transformers.LlamaConfig(vocab_size=20, hidden_size=8, intermediate_size=8,
                                      num_hidden_layers=1, num_attention_heads=1,
                                      initializer_range=0.3)
    model = peft.get_peft_model(transformers.LlamaForCausalLM(config),
                                peft.LoraConfig(r=2, task_type="CAUSAL_LM"))
    reference = train(copy.deepcopy(model), DataLoader(TOKENS, BATCH),
                      loss=lambda module, batch: module(**batch).loss)
    arguments = transformers.TrainingArguments(
        f"{FOLDER}/trainer", per_device_train_batch_size=BATCH // SIZE, max_steps=STEPS,
        optim="sgd", learning_rate=RATE, lr_scheduler_type="constant", max_grad_norm=0,
        train_sampling_strategy="sequential", save_steps=STEPS, report_to=[], disable_tqdm=True)
    transformers.Trainer(model, arguments, train_dataset=TOKENS).train()
    expect("Trainer", model.parameters(), reference)


def with_trl() -> None:
    """The ranks have different numbers of tokens."""
    texts = [f"Tom has {'a ball and ' * (i % 5)}{i} kites." for i in range(STEPS * BATCH)]
    tokenizer = transformers.AutoTokenizer.from_pretrained(MODEL)
    torch.manual_seed(3)
    model = peft.get_peft_model(transformers.AutoModelForCausalLM.from_pretrained(MODEL, dtype=torch.float32),
                                peft.LoraConfig(r=2, task_type="CAUSAL_LM"))
    examples = [torch.tensor(tokenizer.encode(text + tokenizer.eos_token)) for text in texts]
    batches = DataLoader(examples, BATCH, collate_fn=lambda rows: nn.utils.rnn.pad_sequence(rows, True, -100))
    reference = train(copy.deepcopy(model), batches,
                      loss=lambda module, labels: module(input_ids=labels.clamp(0), labels=labels).loss)
    arguments = trl.SFTConfig(
        f"{FOLDER}/trl", per_device_train_batch_size=BATCH // SIZE, max_steps=STEPS, bf16=False,
        optim="sgd", learning_rate=RATE, lr_scheduler_type="constant", max_grad_norm=0,
        train_sampling_strategy="sequential", save_steps=STEPS, report_to=[], disable_tqdm=True)
    trl.SFTTrainer(model, arguments, train_dataset=datasets.Dataset.from_dict({"text": texts}),
                   processing_class=tokenizer).train()
    expect("TRL", model.parameters(), reference)


class Classifier(lightning.LightningModule):
    def __init__(self) -> None:
        super().__init__()
        self.model = mlp()

    def training_step(self, batch: Any) -> Tensor:
        loss = classify(self.model, batch)
        self.log("loss", loss, sync_dist=True)
        return loss

    def configure_optimizers(self) -> Any:
        return torch.optim.SGD(self.parameters(), RATE)


def with_lightning() -> None:
    module = Classifier()
    trainer = lightning.Trainer(accelerator="cpu", devices=SIZE, strategy="ddp", max_epochs=1,
                                logger=False, enable_progress_bar=False,
                                default_root_dir=f"{FOLDER}/lightning")
    sampler: DistributedSampler[Any] = DistributedSampler(SAMPLES, SIZE, int(os.environ["RANK"]), False)
    trainer.fit(module, DataLoader(SAMPLES, BATCH // SIZE, sampler=sampler))
    expect("Lightning", module.parameters())


dist.init_process_group("gloo", init_method="env://")
with_ddp()
if "zero" not in WITHOUT:
    with_zero()
with_fsdp()
for program in (with_lightning, with_accelerate, with_trainer, with_trl):
    dist.destroy_process_group()  # each framework initializes the group itself
    program()
dist.destroy_process_group()
