"""preferences.py TALLY WORK: steps of DPO against the same steps in PyTorch, by the equation of the paper."""

import copy
import json
import subprocess
import sys
from pathlib import Path

import torch
import transformers

BASE = Path(__file__).parents[1] / "golden/lm/llama-config4"
BETA, RATE, STEPS = 0.3, 0.02, 2


def log_probability(model, tokenizer, prompt, answer):
    given = len(tokenizer(prompt).input_ids)
    ids = torch.tensor([tokenizer(prompt + answer).input_ids + [tokenizer.eos_token_id]])
    return -torch.nn.functional.cross_entropy(model(ids[:, :-1]).logits[0, given - 1:], ids[0, given:], reduction="sum")


def reference_loss(rows, frozen):
    tokenizer = transformers.AutoTokenizer.from_pretrained(BASE)
    model = transformers.AutoModelForCausalLM.from_pretrained(BASE, dtype=torch.float32)
    reference = copy.deepcopy(model).requires_grad_(False)
    optimizer = torch.optim.SGD([p for name, p in model.named_parameters() if not any(f in name for f in frozen)], RATE)

    def ratio(row, key):
        return (log_probability(model, tokenizer, row["prompt"], row[key]) -
                log_probability(reference, tokenizer, row["prompt"], row[key]))

    for step in range(STEPS + 1):
        optimizer.zero_grad()
        loss = torch.stack([-torch.nn.functional.logsigmoid(BETA * (ratio(row, "chosen") - ratio(row, "rejected")))
                            for row in rows]).mean()
        if step < STEPS:
            loss.backward()
            optimizer.step()
    return loss.item(), {key: BETA * sum(ratio(row, key).item() for row in rows) / len(rows) for key in ("chosen", "rejected")}


def check(program, work):
    """The answers have more tokens than a chunk of the output layer, and a micro-batch may hold all or one."""
    rows = [{"prompt": f"Tom has {i}", "chosen": " a red ball." * (3 + i % 9), "rejected": f" no {i} cat." * (11 - i % 7)}
            for i in range(12)]
    path = Path(work, "pairs.jsonl")
    path.write_text("".join(json.dumps(row) + "\n" for row in rows))
    for frozen in [], ["embed_tokens"]:  # tied to the output layer
        wanted, rewards = reference_loss(rows, frozen)
        for micro_batch in 1, 4096:
            freeze = ["--freeze", "embed_tokens"] if frozen else []
            run = Path(work, f"dpo-{len(frozen)}-{micro_batch}")
            found = json.loads(subprocess.check_output([
                program, "train", "--model", BASE, "--data", f"jsonl:train={path},test={path},micro_batch={micro_batch}",
                "--output", run,
                *freeze, *f"--loss dpo:beta={BETA} --optimizer sgd --lr {RATE} --schedule constant --warmup 0 --clip none "
                f"--batch-size {len(rows)} --steps {STEPS} --precision float --threads 1 --quiet --json".split()]))["test_loss"]
            print(f"DPO: loss {found:.6f}, and {wanted:.6f} in PyTorch")
            assert wanted < 0.65 and abs(found / wanted - 1) < 1e-3
            metrics = {line["name"]: line["value"] for line in map(json.loads, (run / "metrics.jsonl").read_text().splitlines())}
            for key, reward in rewards.items():
                assert abs(metrics[f"test/rewards/{key}"] - reward) < 1e-3, (key, reward, metrics)


if __name__ == "__main__":
    check(*sys.argv[1:3])
