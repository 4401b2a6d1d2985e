"""peft_steps.py — the time and peak memory of LoRA steps in transformers + PEFT, as JSON; for bench/finetune.

    peft_steps.py MODEL DATA.jsonl --batch 8 --length 512 --threads 1 --batching packed

The arithmetic is float32, or with --bf16 autocast on bfloat16 weights.  `padded` is a batch as Trainer makes it.
`packed` has micro-batches without padding, and computes logits only for the counted tokens.
"""
import argparse
import json
import resource
import time

import peft
import torch
import transformers

Example = tuple[list[int], int]  # the tokens, and how many of them are the prompt
MICRO_BATCH = 512


def read_examples(model: str, path: str, length: int) -> list[Example]:
    """As TRL tokenizes them, cut to `length` tokens."""
    tokenizer = transformers.PreTrainedTokenizerFast(tokenizer_file=f"{model}/tokenizer.json")
    end = transformers.AutoConfig.from_pretrained(model).eos_token_id
    examples = []
    with open(path, encoding="utf-8") as lines:
        for row in map(json.loads, lines):
            prompt = row.get("prompt", "")
            tokens = tokenizer.encode(prompt + row.get("completion", row.get("text"))) + [end]
            examples.append((tokens[:length], max(len(tokenizer.encode(prompt)), 1)))
    return [(tokens, prompt) for tokens, prompt in examples if prompt < len(tokens)]


def add_lora(folder: str, dtype: torch.dtype) -> torch.nn.Module:
    base = transformers.AutoModelForCausalLM.from_pretrained(folder, dtype=dtype, use_cache=False)
    return peft.get_peft_model(base, peft.LoraConfig(r=8, lora_alpha=16, target_modules="all-linear")).train()


def padded_backward(model: torch.nn.Module, batch: list[Example]) -> None:
    def rows(values: list[list[int]], fill: int) -> torch.Tensor:
        return torch.nn.utils.rnn.pad_sequence([torch.tensor(row) for row in values], True, fill)

    model(input_ids=rows([tokens for tokens, _ in batch], 0),
          attention_mask=rows([[1] * len(tokens) for tokens, _ in batch], 0),
          labels=rows([[-100] * prompt + tokens[prompt:] for tokens, prompt in batch], -100)).loss.backward()


def packed_backward(model: torch.nn.Module, batch: list[Example]) -> None:
    counted = sum(len(tokens) - prompt for tokens, prompt in batch)
    while batch:
        ids: list[int] = []
        positions: list[int] = []
        kept: list[int] = []
        labels: list[int] = []
        while batch and (not ids or len(ids) + len(batch[0][0]) - 1 <= MICRO_BATCH):
            (tokens, prompt), *batch = batch
            kept += range(len(ids) + prompt - 1, len(ids) + len(tokens) - 1)
            ids += tokens[:-1]
            positions += range(len(tokens) - 1)
            labels += tokens[prompt:]
        logits = model(input_ids=torch.tensor([ids]), position_ids=torch.tensor([positions]),
                       logits_to_keep=torch.tensor(kept) if len(kept) < len(ids) else 0).logits[0]
        loss = torch.nn.functional.cross_entropy(logits.float(), torch.tensor(labels), reduction="sum")
        del logits
        (loss / counted).backward()


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("model")
    parser.add_argument("data")
    for name in ("--batch", "--length", "--threads"):
        parser.add_argument(name, type=int, required=True)
    parser.add_argument("--batching", choices=("padded", "packed"), required=True)
    parser.add_argument("--bf16", action="store_true")
    parser.add_argument("--compile", action="store_true", help="each block, with torch.compile")
    a = parser.parse_args()
    torch.set_num_threads(a.threads)
    examples = read_examples(a.model, a.data, a.length + 1)
    model = add_lora(a.model, torch.bfloat16 if a.bf16 else torch.float32)
    for block in model.get_decoder().layers if a.compile else []:
        block.compile()
    trained = [p for p in model.parameters() if p.requires_grad]
    optimizer = torch.optim.AdamW(trained, lr=1e-4, fused=True)

    def step(batch: list[Example]) -> float:
        begin = time.perf_counter()
        optimizer.zero_grad()
        with torch.autocast("cpu", torch.bfloat16, enabled=a.bf16):
            (packed_backward if a.batching == "packed" else padded_backward)(model, batch)
        optimizer.step()
        return time.perf_counter() - begin

    for i in range(0, len(examples), a.batch) if a.compile else [0]:  # the warm-up compiles every shape
        step(examples[i:i + (a.batch if a.compile else 1)])
    seconds = [step(examples[i:i + a.batch]) for i in range(0, len(examples), a.batch)]
    print(json.dumps({"seconds": sum(seconds), "tokens": sum(len(tokens) - 1 for tokens, _ in examples),
                      "peak_rss_mib": resource.getrusage(resource.RUSAGE_SELF).ru_maxrss / 1024}))


if __name__ == "__main__":
    main()
