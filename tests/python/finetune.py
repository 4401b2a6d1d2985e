"""finetune.py TALLY WORK GOLDEN LLAMA_CPP: LoRA and the exports of language models against PEFT, transformers and
llama.cpp."""
import json
import math
import struct
import subprocess
import sys

import peft
import torch
import transformers

TALLY, WORK, GOLDEN, LLAMA_CPP = sys.argv[1:]
ROWS = f"{GOLDEN}/rows.jsonl"
STORY = f"{WORK}/story.txt"
SGD = "--optimizer sgd --lr 0.05 --schedule constant --warmup 0 --clip none --batch-size 8 --steps 3".split()
PLAIN = "--validate 0 --precision float --threads 1 --json".split()
LLAMA = "transformer:layers=2,width=32,heads=4,norm=rms,ffn=swiglu,positions=rotary,deviation=0.2"


def run(*command):
    done = subprocess.run(command, capture_output=True, text=True, errors="replace", timeout=120)
    assert done.returncode == 0, (command, done.stderr[-2000:])
    return done


def train(name, model, *options, data=f"jsonl:train={ROWS},test={ROWS}"):
    command = TALLY, "train", "--model", model, "--data", data, *PLAIN, *options, "--output", f"{WORK}/{name}"
    return json.loads(run(*command).stdout)["test_loss"]


def export(name, suffix, *options):
    run(TALLY, "export", f"{WORK}/{name}", "-o", f"{WORK}/{name}{suffix}", *options)
    return f"{WORK}/{name}{suffix}"


def load(folder):
    model, report = transformers.AutoModelForCausalLM.from_pretrained(folder, dtype=torch.float32, output_loading_info=True)
    assert not any(report.values()), report
    return model.eval()


def tokenizer_of(folder):
    """AutoTokenizer would replace the test models' tokenizer by Qwen's where the model is a Qwen."""
    return (transformers.PreTrainedTokenizerFast if "qwen" in folder else transformers.AutoTokenizer).from_pretrained(folder)


def mean_loss(model, rows, skipped=1):
    """Over the tokens from index `skipped` on."""
    losses = [torch.nn.functional.cross_entropy(model(input_ids=torch.tensor([ids[:-1]])).logits[0, skipped - 1:],
                                                torch.tensor(ids[skipped:]), reduction="none") for ids in rows]
    return torch.cat(losses).mean()


def examples(folder):
    tokenizer = tokenizer_of(folder)
    with open(ROWS, encoding="utf-8") as lines:
        return [tokenizer.encode(json.loads(line)["text"]) + [tokenizer.eos_token_id] for line in lines]


def close(what, found, expected, tolerance=1e-4):
    print(f"{what}: {float(found):.6f}, expected {float(expected):.6f}")
    assert abs(found - expected) <= tolerance * expected, what


def saved_perplexity(path):
    """From llama.cpp's file of log-probabilities: its log is written by a thread and may lose the last lines.

    After a header and the tokens, each scored position has a scale, an offset and 16 bits for each token."""
    with open(path, "rb") as file:
        _, context, vocabulary, chunks = struct.unpack("<8s3i", file.read(20))
        tokens = struct.unpack(f"<{context * chunks}i", file.read(4 * context * chunks))
        row = struct.Struct(f"<2f{vocabulary + vocabulary % 2}H")
        losses = []
        for i in range(context * chunks):
            if i % context > context // 2:
                scale, offset, *levels = row.unpack(file.read(row.size))
                losses.append(-(scale * levels[tokens[i]] + offset))
    return math.exp(sum(losses) / len(losses))


def check_gguf(name, folder, context=32):
    """llama-perplexity scores the second half of each chunk, whose first token it replaces by BOS."""
    if not LLAMA_CPP:
        return
    saved = f"{WORK}/{name}.logits"
    run(f"{LLAMA_CPP}/llama-perplexity", "-m", export(name, ".gguf"), "-f", STORY, "-c", str(context), "-b",
        str(context), "-t", "1", "--no-warmup", "-ctk", "f32", "-ctv", "f32", "-fa", "off", "--chunks", "4",
        "--save-all-logits", saved)
    tokenizer = tokenizer_of(folder)
    with open(STORY, encoding="utf-8") as file:
        ids = tokenizer.encode(file.read())
    bos = tokenizer.encode("")
    chunks = [bos + ids[i + len(bos):i + context] for i in range(0, 4 * context, context)]
    close(f"{name}: llama.cpp's perplexity", saved_perplexity(saved),
          math.exp(mean_loss(load(folder), chunks, context // 2 + 1)), 1e-3)


def check_lora(name, base, ranks=1, context=32, **config):
    """From the same random adapter, three steps of SGD end where PEFT's do, and so do the exports."""
    torch.manual_seed(1)
    model = peft.get_peft_model(load(base), peft.LoraConfig(task_type="CAUSAL_LM", r=4, lora_alpha=6, **config)).eval()
    trained = [p for p in model.parameters() if p.requires_grad]
    for p in trained:
        torch.nn.init.normal_(p, std=0.05)
    model.save_pretrained(f"{WORK}/{name}-init")
    loss = train(name, base, "--adapter", f"lora:init={WORK}/{name}-init", "--ranks", str(ranks), *SGD)
    rows, optimizer = examples(base), torch.optim.SGD(trained, lr=0.05)
    for _ in range(3):
        optimizer.zero_grad()
        mean_loss(model, rows).backward()
        optimizer.step()
    with torch.no_grad():
        close(f"{name}: Tally's loss", loss, mean_loss(model, rows))
        adapter, merged = export(name, "-peft", "--format", "peft"), export(name, "-hf", "--format", "hf")
        close(f"{name}: the exported adapter", mean_loss(peft.PeftModel.from_pretrained(load(base), adapter), rows), loss)
        close(f"{name}: the merged model", mean_loss(load(merged), examples(merged)), loss)
        check_gguf(name, merged, context)


@torch.no_grad()
def check_whole(name, model, *options, gguf=True):
    loss = train(name, model, *options, *SGD)
    folder = export(name, "-hf", "--format", "hf")
    close(f"{name}: the exported model", mean_loss(load(folder), examples(folder)), loss)
    if gguf:
        check_gguf(name, folder)


@torch.no_grad()
def check_text(tokens):
    """A model that was trained on a text file, with a tokenizer of Tally's own."""
    loss = train(tokens, f"{LLAMA},bias=false,block=16", "--steps", "2", data=f"text:file={STORY},test={STORY},tokens={tokens}")
    folder = export(tokens, "-hf", "--format", "hf")
    with open(STORY, encoding="utf-8") as file:
        ids = tokenizer_of(folder).encode(file.read())
    close(f"{tokens}: the exported model", mean_loss(load(folder), [ids[i:i + 17] for i in range(0, len(ids) - 16, 16)]), loss)


def write_story():
    with open(ROWS, encoding="utf-8") as lines, open(STORY, "w", encoding="utf-8") as file:
        file.write(" ".join(json.loads(line)["text"] for line in lines) + " Zoë paid 20 €.")


def main():
    write_story()
    check_lora("llama", f"{GOLDEN}/llama-config4", ranks=3, target_modules="all-linear")
    check_lora("llama3-rope", f"{GOLDEN}/llama3-rope", use_rslora=True)
    check_lora("qwen2", f"{GOLDEN}/qwen2", target_modules=["k_proj", "down_proj"], layers_to_transform=[1])
    check_lora("qwen3", f"{GOLDEN}/qwen3-sharded", target_modules="all-linear")
    check_lora("mistral-window", f"{GOLDEN}/mistral-window", context=8, target_modules="all-linear")
    check_lora("gpt2", f"{GOLDEN}/gpt2", target_modules=["c_attn", "mlp.c_proj"], fan_in_fan_out=True)
    check_whole("frozen", f"{GOLDEN}/llama-config4", "--freeze", "embed_tokens+layers.0")
    check_whole("scratch", f"{LLAMA},kv_heads=2,tied=false,rope_scaling=linear,rope_factor=2", "--data.vocabulary", "300")
    check_whole("scratch-gpt2", "transformer:layers=1,width=16,deviation=0.2", "--data.vocabulary", "300", gguf=False)
    check_text("chars")
    check_text("bytes")


transformers.logging.disable_progress_bar()
if __name__ == "__main__":
    main()
