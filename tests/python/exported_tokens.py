"""exported_tokens.py TALLY WORK GOLDEN LLAMA_CPP: Tally's tokens against those of AutoTokenizer and llama-tokenize.

Each architecture has a small vocabulary, with the steps, the class and the kinds of added tokens of its publisher.
"""

import json
import os
import shutil
import subprocess
import sys
from pathlib import Path

import architectures
import finetune
import transformers
from judges import expect_refusal, tally
from tokenizers import AddedToken, Tokenizer

GOLDEN, LLAMA_CPP = Path(sys.argv[3]), sys.argv[4]
TEXTS = ["Once upon a time, Zoë had  123 cakes!", "if x:\n    pass\n\n", "<|user|>\nTom was sad<|end|>\n<|user|> ok</s>"]

# model_type, steps, tokenizer_class
PUBLISHED = [("llama", "llama2", "LlamaTokenizer"), ("llama", "llama3", "PreTrainedTokenizerFast"),
             ("llama", "digits", "GPT2Tokenizer"), ("mistral", "llama2", "LlamaTokenizer"), ("gpt2", "gpt2", None),
             ("qwen2", "qwen", "Qwen2Tokenizer"), ("qwen3", "qwen", "Qwen2Tokenizer"), ("gemma2", "gemma", "GemmaTokenizer"),
             ("gemma3_text", "gemma", "GemmaTokenizer"), ("phi3", "llama2", "LlamaTokenizer"), ("phi3", "o200k", "GPT2Tokenizer"),
             ("smollm3", "llama3", "PreTrainedTokenizerFast"), ("olmo2", "cl100k", "GPT2Tokenizer"),
             ("granite", "digits", "GPT2Tokenizer"), ("gpt_neox", "neox", "GPTNeoXTokenizer")]


def update(path, keys):
    merged = (json.loads(path.read_text()) if path.exists() else {}) | keys
    path.write_text(json.dumps({key: value for key, value in merged.items() if value is not None}))


def in_tally(folder):
    return json.loads(subprocess.check_output([os.environ["PRINT_TOKENS"], "texts", folder, "texts.json"]))


def expect_in_transformers(folder, wanted):
    found = transformers.AutoTokenizer.from_pretrained(folder)(TEXTS).input_ids
    assert found == wanted, (folder, found, wanted)


def write_model(folder, model_type, steps, class_name):
    size = architectures.write_tokenizer(steps, folder) + 4
    file = json.loads((folder / "tokenizer.json").read_text())
    if steps == "gpt2":
        file["pre_tokenizer"] = file["pre_tokenizer"]["pretokenizers"][0]
    if steps == "gemma":
        file["model"]["vocab"].setdefault("▁▁", len(file["model"]["vocab"]))
        file["model"]["merges"].append(["▁", "▁"])
    file["added_tokens"] = [token for token in file["added_tokens"] if token["content"] != "\n\n"]
    t = Tokenizer.from_str(json.dumps(file))
    t.add_tokens([AddedToken("▁▁", normalized=False)] if steps == "gemma" else [])
    t.add_special_tokens(["<|endoftext|>"] + [AddedToken(word, rstrip=model_type == "phi3" and steps == "llama2", normalized=False)
                                              for word in ("</s>", "<|user|>", "<|end|>")])
    t.save(str(folder / "tokenizer.json"))
    update(folder / "tokenizer_config.json", {"tokenizer_class": class_name, "legacy": False})
    transformers.AutoModelForCausalLM.from_config(transformers.AutoConfig.for_model(
        model_type, **architectures.SIZES | {"num_hidden_layers": 4}, num_key_value_heads=4, vocab_size=size,
        bos_token_id=1, eos_token_id=2, pad_token_id=None)).save_pretrained(folder)


def check_exports(folder, texts_in_gguf):
    wanted, run = in_tally(folder), f"{folder}-run"
    tally("train", "--model", folder, "--adapter", "lora", "--data", finetune.ROWS, "--steps", 1, "--threads", 1, "--output", run)
    for form in "hf", "peft":
        tally("export", run, "--format", form, "-o", f"{run}-{form}")
        expect_in_transformers(f"{run}-{form}", wanted)
    if not LLAMA_CPP or not texts_in_gguf:
        return
    tally("export", run, "-o", f"{run}.gguf")
    for text, ids in zip(TEXTS[:texts_in_gguf], wanted):
        found = json.loads(subprocess.check_output([Path(LLAMA_CPP, "llama-tokenize"), "-m", f"{run}.gguf", "--ids",
                                                    "--log-disable", "--no-escape", "-p", text]))
        assert found == ids, (folder, text, found, ids)


def vary(base, name, has_definition=True, **files):
    folder = Path(shutil.copytree(base, name))
    if not has_definition:
        Tokenizer.from_file(str(folder / "tokenizer.json")).model.save(name)
        (folder / "tokenizer.json").unlink()
    for file, keys in files.items():
        update(folder / f"{file}.json", keys)
    expect_in_transformers(folder, in_tally(folder))
    return folder


def check_settings():
    bert, gpt2 = GOLDEN.parent / "classifiers/bert", Path("gpt2-gpt2")
    size = Tokenizer.from_file(str(bert / "tokenizer.json")).get_vocab_size()
    cased = {"type": "BertNormalizer", "clean_text": True, "handle_chinese_chars": True, "strip_accents": False, "lowercase": False}
    vary(bert, "added", False, added_tokens={"cakes": size + 1, "zoë": size})
    vary(bert, "defaults", tokenizer={"normalizer": cased}, tokenizer_config={"do_lower_case": None})
    vary(bert, "generic", tokenizer={"normalizer": cased}, tokenizer_config={"tokenizer_class": "PreTrainedTokenizerFast"})
    vary(gpt2, "map", special_tokens_map={"pad_token": "a", "additional_special_tokens": ["cakes"]})
    added = json.loads((gpt2 / "tokenizer.json").read_text())["added_tokens"]
    vary(gpt2, "flags", tokenizer_config={"added_tokens_decoder": {token.pop("id"): token | {"rstrip": True} for token in added}})
    for has_definition in True, False:
        check_exports(vary(gpt2, f"ends-{has_definition}", has_definition,
                           tokenizer_config={"add_prefix_space": True, "add_bos_token": True, "add_eos_token": True}), 0)
    expect_refusal(("export", "ends-False-run", "-o", "ends.gguf"), "add_prefix_space")


transformers.logging.set_verbosity_error()
transformers.logging.disable_progress_bar()
finetune.write_story()
Path("texts.json").write_text(json.dumps(TEXTS))
for case in PUBLISHED:
    model = Path("-".join(case[:2]))
    write_model(model, *case)
    # llama.cpp puts a space after each special token, which Llama 2 does not: templates.py has its chats.
    check_exports(model, 2 if case[:2] == ("llama", "llama2") else 3)
check_settings()
