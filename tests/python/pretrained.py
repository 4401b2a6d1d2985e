"""pretrained.py TALLY FOLDER GOLDEN: Hugging Face folders compute in Tally what they do in transformers.

Random models with each switch of the config are saved by transformers, and compared in five SGD steps, in greedy
generation and in ONNX Runtime.
"""

import json
import shutil
import sys
from pathlib import Path
from typing import Any

import numpy as np
import torch
import transformers
from judges import expect_close, onnx_output, tally
from safetensors.torch import load_file, save_file

import tally as library

GOLDEN = Path(sys.argv[3])
BASE = GOLDEN / "llama-config4"
EXPECTED = json.loads((GOLDEN / "expected.json").read_text())
DATA = f"jsonl:train={GOLDEN}/rows.jsonl,test={GOLDEN}/rows.jsonl"
SGD = "--validate 0 --rule sgd --rate 0.05 --schedule constant --warmup 0 --clip none --precision float --steps 5"
TOKENIZER = transformers.PreTrainedTokenizerFast.from_pretrained(BASE)

LLAMA = {"hidden_size": 24, "intermediate_size": 37, "num_hidden_layers": 2, "num_attention_heads": 6,
         "num_key_value_heads": 2, "max_position_embeddings": 128}
GPT2 = {"n_embd": 18, "n_head": 3, "n_layer": 2, "n_positions": 120}
LLAMA3 = {"rope_type": "llama3", "rope_theta": 300.0, "factor": 32.0, "low_freq_factor": 0.5, "high_freq_factor": 3.0,
          "original_max_position_embeddings": 48}
CASES: list[tuple[str, torch.dtype, dict[str, Any]]] = [
    ("llama", torch.float16, {**LLAMA, "attention_bias": True, "mlp_bias": True, "num_key_value_heads": 1,
                              "rope_parameters": {"rope_type": "linear", "factor": 3.0, "rope_theta": 700.0}}),
    ("llama", torch.bfloat16, {**LLAMA, "head_dim": 34, "num_key_value_heads": 6, "tie_word_embeddings": True,
                               "rope_parameters": LLAMA3, "vocab_size": 531}),
    ("mistral", torch.float32, {**LLAMA, "sliding_window": 19, "head_dim": 10, "rms_norm_eps": 0.01}),
    ("qwen2", torch.bfloat16, {**LLAMA, "use_sliding_window": True, "sliding_window": 1, "max_window_layers": 1}),
    ("qwen3", torch.float32, {**LLAMA, "head_dim": 64, "attention_bias": True, "use_sliding_window": True,
                              "sliding_window": 33, "layer_types": ["sliding_attention", "full_attention"]}),
    ("gpt2", torch.float16, {**GPT2, "n_inner": 29, "activation_function": "gelu", "tie_word_embeddings": False,
                             "scale_attn_by_inverse_layer_idx": True}),
    ("gpt2", torch.float32, {**GPT2, "activation_function": "relu", "scale_attn_weights": False,
                             "layer_norm_epsilon": 0.01}),
]


def save_as_of_old(folder: Path) -> None:
    """As early releases did: no prefix, a copy of the tied tensor, constants, and the keys of version 4."""
    config = json.loads((folder / "config.json").read_text())
    tensors = load_file(folder / "model.safetensors")
    if config["model_type"] == "gpt2":
        tensors = {name.removeprefix("transformer."): t for name, t in tensors.items()}
        tensors["h.0.attn.bias"] = torch.ones(1, 1, 4, 4, dtype=torch.bool)
    else:
        tensors["model.layers.0.self_attn.rotary_emb.inv_freq"] = torch.ones(2)
        tensors.setdefault("lm_head.weight", tensors["model.embed_tokens.weight"].clone())
        config["rope_scaling"] = config.pop("rope_parameters")
        config["rope_theta"] = config["rope_scaling"].pop("rope_theta")
        if config["model_type"] == "qwen2":
            del config["layer_types"]
    save_file(tensors, folder / "model.safetensors")
    (folder / "config.json").write_text(json.dumps(config))


def make(index: int, folder: Path) -> Any:
    kind, dtype, keys = CASES[index]
    torch.manual_seed(index)
    config = transformers.AutoConfig.for_model(kind, **{"vocab_size": 512, "bos_token_id": 1, "eos_token_id": 2, **keys})
    model = transformers.AutoModelForCausalLM.from_config(config, attn_implementation="eager")
    for tensor in model.parameters():
        tensor.add_(0.2 * torch.randn_like(tensor))
    model.to(dtype).save_pretrained(folder, max_shard_size="1GB" if index % 2 else "30KB")
    for name in "tokenizer.json", "tokenizer_config.json":
        shutil.copyfile(BASE / name, folder / name)
    model = transformers.AutoModelForCausalLM.from_pretrained(folder, dtype=torch.float32, attn_implementation="eager")
    if index % 2:
        save_as_of_old(folder)
    return model


def mean_loss(model: Any) -> torch.Tensor:
    """Padding follows each example, so no counted token sees it."""
    labels = torch.nn.utils.rnn.pad_sequence([torch.tensor(ids) for ids in EXPECTED["token_ids"]], True, -100)
    loss: torch.Tensor = model(input_ids=labels.clamp(0), labels=labels).loss
    return loss


def train_in_torch(model: Any) -> float:
    optimizer = torch.optim.SGD(model.parameters(), lr=0.05)
    for _ in range(5):
        optimizer.zero_grad()
        with torch.enable_grad():
            mean_loss(model).backward()
        optimizer.step()
    return mean_loss(model).item()


def expect_loss(ours: float, theirs: float, what: object) -> None:
    assert abs(ours / theirs - 1) < 1e-5, f"{what}: the loss is {ours}, and {theirs} in transformers"


def check_training(folder: Path, wanted: float) -> None:
    for ranks in 1, 3:
        done = tally("train", "--model", f"pretrained:dir={folder},dropout=0", "--data", DATA, *SGD.split(), "--batch", 8,
                     "--comm", f"sim:ranks={ranks}", "--threads", 1, "--json")
        expect_loss(json.loads(done.stdout)["test_loss"], wanted, (folder, ranks))


def check_inference(folder: Path, model: Any) -> None:
    done = tally("eval", "--checkpoint", folder, "--data", GOLDEN / "rows.jsonl", "--threads", 1, "--json")
    expect_loss(json.loads(done.stdout)["loss"], mean_loss(model).item(), folder)
    with library.load(folder) as ours:
        tokens = np.random.default_rng(0).integers(0, 512, (1, *ours.input_shape))
        theirs = model(input_ids=torch.tensor(tokens)).logits.softmax(-1)
        expect_close("transformers", theirs, ours.predict(tokens), folder)
        expect_close("ONNX Runtime", onnx_output(folder, tokens=tokens), theirs, folder)
        prompt = "Once upon a time, a long prompt crossed several blocks of queries and the window."
        ids = torch.tensor([TOKENIZER.encode(prompt)])
        new = model.generate(ids, max_new_tokens=12, do_sample=False, use_cache=False)[0, ids.shape[1]:].tolist()
        wanted = "".join(ours.classes[i] for i in new if i > 2).encode("ascii", "ignore")
        assert ours.generate(prompt, tokens=12, temperature=0).encode("ascii", "ignore") == wanted, folder


def check_chat() -> None:
    with library.load(BASE) as model:
        answer = model.chat("Tell a story.", template="mistral", temperature=0, tokens=20)
    assert answer + "\n" == tally("generate", BASE, "--chat", "Tell a story.", "--template", "mistral",
                                  "--temperature", 0, "--tokens", 20).stdout


def check_lora_run() -> None:
    """Generation, prediction and ONNX have the adapter, as the merged model does."""
    tally("train", "--model", BASE, "--adapter", "lora", "--data", f"{DATA},length=64", "--lr", 0.02,
          "--steps", 3, "--threads", 1, "--output", "lora")
    tally("export", "lora", "--format", "hf", "-o", "merged")
    texts = [tally("generate", run, "--temperature", 0, "--tokens", 30).stdout for run in ("lora", "merged", BASE)]
    assert texts[0] == texts[1] != texts[2], texts
    tokens = np.array([EXPECTED["token_ids"][0] * 3])[:, :64]
    with library.load("lora") as model:
        expect_close("ONNX Runtime", onnx_output("lora", tokens=tokens), model.predict(tokens), "LoRA")


transformers.logging.set_verbosity_error()
transformers.logging.disable_progress_bar()
for name, values in EXPECTED["models"].items():
    check_training(GOLDEN / name, values["loss_after_sgd_steps"][-1])
for case in range(len(CASES)):
    path = Path(f"case{case}")
    reference = make(case, path)
    check_inference(path, reference)
    check_training(path, train_in_torch(reference))
check_chat()
check_lora_run()
