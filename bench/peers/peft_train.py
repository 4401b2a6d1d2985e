"""peft_train.py MODEL TRAIN TEST LR EPOCHS DIR SEED... — PEFT's test loss for each seed, as JSON.

The recipe is Tally's default: AdamW, batches of 8, a warm-up, cosine decay, and clipping at norm 1.  Each
seed's initial adapter is saved in DIR/SEED, for bench/studies/lora-strategies.
"""
import json
import math
import random
import sys

import peft_steps
import torch
import transformers

BATCH, LENGTH, WEIGHT_DECAY = 8, 512, 0.01


@torch.no_grad()
def mean_loss(model: torch.nn.Module, examples: list[peft_steps.Example]) -> float:
    losses = [torch.nn.functional.cross_entropy(model(input_ids=torch.tensor([tokens[:-1]])).logits[0, prompt - 1:],
                                                torch.tensor(tokens[prompt:]), reduction="none")
              for tokens, prompt in examples]
    return float(torch.cat(losses).mean())


def train(model: torch.nn.Module, examples: list[peft_steps.Example], rate: float, epochs: int) -> None:
    trained = [p for p in model.parameters() if p.requires_grad]
    optimizer = torch.optim.AdamW(trained, lr=rate, weight_decay=WEIGHT_DECAY)
    steps = epochs * math.ceil(len(examples) / BATCH)
    warmup = min(100, steps // 10)
    schedule = torch.optim.lr_scheduler.LambdaLR(optimizer, lambda step: (step + 1) / warmup if step < warmup else
                                                 (1 + math.cos(math.pi * (step - warmup) / (steps - warmup))) / 2)
    for _ in range(epochs):
        random.shuffle(examples)
        for first in range(0, len(examples), BATCH):
            optimizer.zero_grad()
            peft_steps.packed_backward(model, examples[first:first + BATCH])
            torch.nn.utils.clip_grad_norm_(trained, 1)
            optimizer.step()
            schedule.step()


def main() -> None:
    folder, train_path, test_path, rate, epochs, adapters, *seeds = sys.argv[1:]
    torch.set_num_threads(1)
    test = peft_steps.read_examples(folder, test_path, LENGTH)
    losses = []
    for seed in seeds:
        transformers.set_seed(int(seed))
        model = peft_steps.add_lora(folder, torch.float32)
        model.save_pretrained(f"{adapters}/{seed}")
        train(model, peft_steps.read_examples(folder, train_path, LENGTH), float(rate), int(epochs))
        losses.append(mean_loss(model, test))
    print(json.dumps({"base": mean_loss(peft_steps.add_lora(folder, torch.float32), test), "losses": losses}))


main()
