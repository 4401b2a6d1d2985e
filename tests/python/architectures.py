"""architectures.py TALLY WORK GOLDEN LLAMA_CPP: random models that transformers writes, each with a tokenizer of the
published kind, in loss, gradients, greedy tokens, LoRA and every export.

The examples have about 20 to 60 tokens, so they exceed the windows and lie on both sides of LongRoPE's limit.
Cases can be chosen by name in $CASES.
"""

import json
import os
import re
import warnings
from pathlib import Path

import finetune
import numpy as np
import torch
import transformers
from judges import expect_close, expect_refusal, onnx_output, tally
from tokenizers import AddedToken, Regex, Tokenizer, decoders, models, normalizers, processors, trainers
from tokenizers import pre_tokenizers as pre

CONTEXT, WINDOW, ORIGINAL = 192, 11, 44
SIZES = {"hidden_size": 32, "intermediate_size": 40, "num_hidden_layers": 2, "num_attention_heads": 4,
         "max_position_embeddings": CONTEXT}
GQA = {"num_key_value_heads": 2}
GEMMA = {**GQA, "head_dim": 12, "sliding_window": WINDOW, "query_pre_attn_scalar": 5, "final_logit_softcapping": 4.0}
YARN = {"rope_type": "yarn", "factor": 4.0, "original_max_position_embeddings": 48, "rope_theta": 90.0}
EMBEDDINGS = {"modules_to_save": ["embed_tokens", "lm_head"]}


def longrope(pairs, **keys):
    return {"rope_type": "longrope", "rope_theta": 200.0, "original_max_position_embeddings": ORIGINAL,
            "short_factor": [1 + i / 7 for i in range(pairs)], "long_factor": [1.5 + i for i in range(pairs)], **keys}


# name: model_type, tokenizer, keys of the config, keys of transformers 4 that replace rope_parameters, LoRA's keys
CASES = {
    "gemma2": ("gemma2", "gemma", {**GEMMA, "attn_logit_softcapping": 1.5}, None,
               {**EMBEDDINGS, "ensure_weight_tying": True}),
    "gemma3": ("gemma3_text", "gemma", {**GEMMA, "layer_types": ["sliding_attention", "full_attention"], "rope_parameters": {
        "full_attention": {"rope_type": "linear", "factor": 8.0, "rope_theta": 900.0},
        "sliding_attention": {"rope_type": "default", "rope_theta": 30.0}}}, None, EMBEDDINGS),
    "gemma3-old": ("gemma3_text", "gemma", {**GEMMA, "num_hidden_layers": 3, "final_logit_softcapping": None},
                   {"rope_theta": 700, "rope_local_base_freq": 20, "layer_types": None, "sliding_window_pattern": 3,
                    "rope_scaling": {"rope_type": "linear", "factor": 2.0}}, {}),
    "phi3": ("phi3", "llama2", {"sliding_window": 40}, None, {"modules_to_save": ["lm_head", "input_layernorm"]}),
    "phi4-mini": ("phi3", "o200k", {**GQA, "tie_word_embeddings": True, "original_max_position_embeddings": ORIGINAL},
                  {"partial_rotary_factor": 0.75, "rope_scaling": {"type": "longrope", **longrope(3)},
                   "auto_map": {"AutoModelForCausalLM": "modeling_phi3.Phi3ForCausalLM"}}, {}),
    "smollm3": ("smollm3", "llama3", {**GQA, "num_hidden_layers": 4, "rope_parameters": YARN}, None,
                {"modules_to_save": ["lm_head"]}),
    "olmo2": ("olmo2", "cl100k", {**GQA, "tie_word_embeddings": True}, None, {}),
    "granite": ("granite", "digits", {**GQA, "embedding_multiplier": 3.0, "attention_multiplier": 0.2, "logits_scaling": 2.5,
                                      "residual_multiplier": 0.4, "attention_bias": True, "mlp_bias": True,
                                      "rope_parameters": {**YARN, "beta_fast": 3.0, "beta_slow": 0.5, "truncate": False,
                                                          "mscale": 2.0, "mscale_all_dim": 0.5}}, None, {}),
    "neox": ("gpt_neox", "neox", {"num_attention_heads": 2}, None, {"modules_to_save": ["embed_in", "lm_head"]}),
    "neox-sequential": ("gpt_neox", "neox", {"use_parallel_residual": False, "hidden_act": "gelu_fast"},
                        {"rotary_pct": 0.5, "rotary_emb_base": 50}, {}),
    "llama-longrope": ("llama", "llama3", {**GQA, "rope_parameters": longrope(4, attention_factor=1.3)}, None, {}),
}
WITH_ONNX = "gemma2", "phi4-mini", "neox"

CONTRACTION = "(?i:'s|'t|'re|'ve|'m|'ll|'d)"
BEFORE, UPPER, LOWER = r"[^\r\n\p{L}\p{N}]?", r"[\p{Lu}\p{Lt}\p{Lm}\p{Lo}\p{M}]", r"[\p{Ll}\p{Lm}\p{Lo}\p{M}]"
REST = r"|\p{N}{1,3}| ?[^\s\p{L}\p{N}]+[\r\n%s]*|\s*[\r\n]+|\s+(?!\S)|\s+"
CL100K = CONTRACTION + "|" + BEFORE + r"\p{L}+" + REST % ""
O200K = f"{BEFORE}{UPPER}*{LOWER}+{CONTRACTION}?|{BEFORE}{UPPER}+{LOWER}*{CONTRACTION}?" + REST % "/"


def write_tokenizer(kind, folder):
    """Returns the size of its vocabulary.  BOS is 1 and EOS 2."""
    only_bytes, gpt2 = pre.ByteLevel(add_prefix_space=False, use_regex=False), pre.ByteLevel(add_prefix_space=False)
    spaces = normalizers.Replace(" ", "▁")
    normalizer, steps = {
        "gemma": (spaces, [pre.Split(" ", "merged_with_previous")]),
        "llama2": (normalizers.Sequence([normalizers.Prepend("▁"), spaces]), []),
        "llama3": (None, [pre.Split(Regex(CL100K), "isolated"), only_bytes]),
        "cl100k": (None, [pre.Split(Regex(CL100K), "removed", invert=True), only_bytes]),
        "o200k": (None, [pre.Split(Regex(O200K), "removed", invert=True), only_bytes]),
        "gpt2": (None, [gpt2]),
        "qwen": (normalizers.NFC(), [pre.Split(Regex(CL100K.replace("{1,3}", "")), "isolated"), only_bytes]),
        "digits": (None, [pre.Digits(individual_digits=True), gpt2]),
        "neox": (normalizers.NFC(), [gpt2])}[kind]
    pieces = kind in ("gemma", "llama2")
    t = Tokenizer(models.BPE(ignore_merges=kind == "llama3", byte_fallback=pieces, unk_token="<unk>" if pieces else None))
    t.normalizer, t.pre_tokenizer = normalizer, pre.Sequence(steps)
    t.decoder = decoders.ByteFallback() if pieces else decoders.ByteLevel()
    t.train_from_iterator([Path(finetune.STORY).read_text()[:-15]], trainers.BpeTrainer(
        vocab_size=150 if pieces else 360, special_tokens=["<unk>", "<s>", "</s>"], show_progress=False, max_token_length=4,
        initial_alphabet=[] if pieces else pre.ByteLevel.alphabet()))
    file = json.loads(t.to_str())
    for byte in range(256 * pieces):
        file["model"]["vocab"][f"<0x{byte:02X}>"] = len(file["model"]["vocab"])
    t = Tokenizer.from_str(json.dumps(file))
    t.add_tokens([AddedToken("  ", normalized=kind == "neox")] if kind in ("neox", "cl100k") else ["\n\n"])
    if pieces:
        t.post_processor = processors.TemplateProcessing(single="<s> $A", special_tokens=[("<s>", 1)])
    folder.mkdir()
    t.save(str(folder / "tokenizer.json"))
    (folder / "tokenizer_config.json").write_text(json.dumps({
        "tokenizer_class": {"gemma": "GemmaTokenizer", "neox": "GPTNeoXTokenizer"}.get(kind, "PreTrainedTokenizerFast"),
        "bos_token": "<s>", "eos_token": "</s>", "unk_token": "<unk>", "pad_token": "<unk>", "mask_token": "<unk>"}))
    return t.get_vocab_size() + 5


def write_model(name, folder):
    kind, tokenizer, keys, old_keys, _ = CASES[name]
    size = write_tokenizer(tokenizer, folder)
    frequent = Tokenizer.from_file(str(folder / "tokenizer.json")).token_to_id(",")
    torch.manual_seed(len(name))
    model = transformers.AutoModelForCausalLM.from_config(transformers.AutoConfig.for_model(
        kind, **{**SIZES, "vocab_size": size, "bos_token_id": 1, "eos_token_id": 2,
                 "pad_token_id": None if kind == "llama" else frequent, **keys}))
    for tensor in model.parameters():
        tensor.add_(0.15 * torch.randn_like(tensor))
    model.save_pretrained(folder)
    if old_keys:
        config = json.loads((folder / "config.json").read_text())
        del config["rope_parameters"]
        (folder / "config.json").write_text(json.dumps(config | old_keys))


def check_gradients(name, folder, model):
    """One step of SGD changes each tensor by its gradient."""
    rate, rows = 0.25, finetune.examples(str(folder))
    assert min(map(len, rows)) < ORIGINAL < 50 < max(map(len, rows)) < CONTEXT, list(map(len, rows))
    with torch.enable_grad():
        loss = finetune.mean_loss(model, rows)
        loss.backward()
    ours = json.loads(tally("eval", folder, "--data", finetune.ROWS, "--threads", 1, "--json").stdout)["loss"]
    finetune.close(f"{name}: loss", ours, loss.item(), 1e-5)
    finetune.train(f"{name}-all", str(folder), *finetune.SGD, "--steps", "1", "--lr", str(rate))
    after = dict(finetune.load(finetune.export(f"{name}-all", "-hf", "--format", "hf")).named_parameters())
    worst = 0
    for key, before in model.named_parameters():
        error = ((before - after[key]) / rate - before.grad).norm()
        rounding = torch.finfo(torch.float32).eps * before.norm() / rate
        assert error <= 1e-4 * before.grad.norm() + rounding, (name, key, error, before.grad.norm())
        worst = max(worst, error / (before.grad.norm() + 1e4 * rounding))
    print(f"{name}: gradients within {worst:.1e}")


def printable(text):
    return re.sub("[^ -~]", "", text)


def check_generation(name, folder, model):
    """The prompt is shorter than LongRoPE's limit, and the text longer."""
    tokenizer = finetune.tokenizer_of(str(folder))
    prompt = Path(finetune.STORY).read_text()[:300]
    while len(tokenizer.encode(prompt)) > ORIGINAL - 4:
        prompt = prompt[:-1]
    ids = torch.tensor([tokenizer.encode(prompt)])
    new = model.generate(ids, attention_mask=torch.ones_like(ids), max_new_tokens=12, do_sample=False,
                         use_cache=name != "llama-longrope")[0, ids.shape[1]:].tolist()  # only Phi-3 renews its cache
    assert len(new) > 6, (name, new)
    hidden = (1, 2) if "<0x00>" in tokenizer.vocab else (0, 1, 2)  # Tally shows the unknown token of a BPE model
    theirs = "".join(tokenizer.decode([i]) for i in new if i not in hidden and i < len(tokenizer)).replace("▁", " ")
    ours = tally("generate", folder, "--prompt", prompt, "--temperature", 0, "--tokens", 12, "--threads", 1).stdout
    assert printable(ours) == printable(prompt + theirs), (name, ours, theirs)


def check_onnx(folder, model):
    tokens = np.random.default_rng(0).integers(0, model.config.vocab_size, (1, CONTEXT))
    expect_close("ONNX Runtime", onnx_output(folder, tokens=tokens), model(input_ids=torch.tensor(tokens)).logits.softmax(-1), folder)


def check(name):
    folder = Path(finetune.WORK, f"{name}-base")
    write_model(name, folder)
    model = finetune.load(folder)
    check_gradients(name, folder, model)
    check_generation(name, folder, model)
    if name in WITH_ONNX:
        check_onnx(folder, model)
    if "longrope" in name:
        expect_refusal(("generate", folder, "--kv-cache", "off"), "only with the KV cache")
    with torch.enable_grad():
        finetune.check_lora(name, str(folder), context=32 if name == "phi3" else 48, target_modules="all-linear",
                            **CASES[name][4])


if __name__ == "__main__":
    transformers.logging.set_verbosity_error()
    warnings.filterwarnings("ignore", "Model has `tie_word_embeddings=True`")
    finetune.write_story()
    for case in os.environ.get("CASES", " ".join(CASES)).split():
        check(case)
