"""Tally's token IDs against those of tokenizers and transformers: tokenization.py PRINT_TOKENS WORK [MODEL...]

The tokenizers are trained here, one of each kind.  Those of the published MODEL folders are checked too, and
those of $TALLY_TEST_DATA/lm on its instruction data.
"""

import importlib.metadata
import json
import os
import random
import shutil
import subprocess
import sys
from pathlib import Path
from typing import Any

from tokenizers import AddedToken, Regex, Tokenizer, decoders, models, normalizers, pre_tokenizers, processors, trainers
from transformers import AutoTokenizer

PROGRAM, WORK = sys.argv[1], Path(sys.argv[2])
PUBLISHED = Path(os.environ.get("TALLY_TEST_DATA", os.devnull), "lm")
# A fixed text with prose, tables, numbers and symbols.  It is no documentation, and its links lead nowhere.
CORPUS = (Path(__file__).parents[1] / "golden/tokenizer-corpus.txt").read_text().splitlines() + ["é ü 12345 日本語"] * 9
SPECIAL = ["<unk>", "<s>", "</s>", "<|im_start|>", "<|im_end|>", "<|start_header_id|>", "<|end_header_id|>",
           "<|eot_id|>"]
LLAMA3 = (r"(?i:'s|'t|'re|'ve|'m|'ll|'d)|[^\r\n\p{L}\p{N}]?\p{L}+|\p{N}{1,3}| ?[^\s\p{L}\p{N}]+[\r\n]*|\s*[\r\n]+"
          r"|\s+(?!\S)|\s+")
Chat = list[dict[str, str]]


def tally(*arguments: object) -> Any:
    done = subprocess.run([PROGRAM, *map(str, arguments)], capture_output=True, text=True, check=False)
    assert done.returncode == 0, (arguments, done.stderr)
    return json.loads(done.stdout)


def examples(folder: Path, rows: list[Any], options: str = "") -> list[tuple[list[int], list[int]]]:
    """The IDs of each example, and those of them that are counted."""
    (WORK / "rows.jsonl").write_text("".join(json.dumps(row) + "\n" for row in rows))
    found = tally("examples", f"jsonl:train={WORK / 'rows.jsonl'},tokenizer={folder},length=9999{options}")
    assert len(found) == len(rows)
    return [([i if i >= 0 else -1 - i for i in ids], [-1 - i for i in ids if i < 0]) for ids in found]


def hard_texts() -> list[str]:
    parts = [" ", " ", "  ", "\n", "\r\n", "\t", "\0", "\u00a0", "\u3000", "▁", "a", "the", "The", "data", "'s", "'LL",
             "1", "23", "45678", "²", "٣", ".", "?!", "-", "--", "é", "e\u0301", "\u0301", "\u212b", "ﬁ", "한",
             "\u1112\u1161\u11ab", "日本語", "。", "🦙", "<", "<s>", "</s>", "<|im_end|>", "<|endoftext|>", "<think>", "<0x41>",
             "[left]", "[right]", "[norm]", "[normal]", "unmerged"]
    draw = random.Random(1)
    return ["", " ", "a" * 500] + ["".join(draw.choices(parts, k=draw.randint(1, 12))) for _ in range(1500)]


def check_texts(path: Path, texts: list[str], expected: list[list[int]]) -> None:
    (WORK / "texts.json").write_text(json.dumps(texts))
    for text, found, wanted in zip(texts, tally("texts", path, WORK / "texts.json"), expected, strict=True):
        assert found == wanted, (path, text, found, wanted)


def check_file(path: Path, texts: list[str]) -> None:
    check_texts(path, texts, [e.ids for e in Tokenizer.from_file(str(path)).encode_batch(texts)])


def build(name: str, normalizer: Any, steps: list[Any], **model: Any) -> Path:
    t = Tokenizer(models.BPE(**model))
    t.normalizer = normalizer
    t.pre_tokenizer = pre_tokenizers.Sequence(steps)
    byte_level = any(isinstance(step, pre_tokenizers.ByteLevel) for step in steps)
    t.decoder = decoders.ByteLevel() if byte_level else decoders.Sequence(
        [decoders.Replace("▁", " "), decoders.ByteFallback(), decoders.Fuse()])
    t.train_from_iterator(CORPUS, trainers.BpeTrainer(
        vocab_size=700, special_tokens=SPECIAL, show_progress=False,
        initial_alphabet=pre_tokenizers.ByteLevel.alphabet() if byte_level else []))
    bos = processors.TemplateProcessing(single="<s> $A", special_tokens=[("<s>", 1)])
    t.post_processor = processors.Sequence([processors.ByteLevel(), bos]) if byte_level else bos
    file = json.loads(t.to_str())
    vocabulary = file["model"]["vocab"]
    for word in ["unmerged"] + [f"<0x{b:02X}>" for b in range(256) if model.get("byte_fallback")]:
        vocabulary.setdefault(word, len(vocabulary))
    t = Tokenizer.from_str(json.dumps(file))
    t.add_tokens([AddedToken("[left]", lstrip=True, normalized=False),
                  AddedToken("[right]", rstrip=True, normalized=False), AddedToken("[norm]", normalized=True)])
    file = json.loads(t.to_str())
    file["model"]["merges"].append(file["model"]["merges"][5])
    (WORK / name).mkdir()
    (WORK / name / "tokenizer.json").write_text(json.dumps(file))
    configure(WORK / name)
    return WORK / name


def configure(folder: Path, **keys: Any) -> None:
    config = {"tokenizer_class": "PreTrainedTokenizerFast", "bos_token": "<s>", "eos_token": "</s>",
              "model_max_length": 10**30}
    (folder / "tokenizer_config.json").write_text(json.dumps(config | keys))


def build_all() -> dict[str, Path]:
    p, n = pre_tokenizers, normalizers
    only_bytes = p.ByteLevel(add_prefix_space=False, use_regex=False)
    fallback: dict[str, Any] = {"byte_fallback": True, "unk_token": "<unk>", "fuse_unk": True}
    built = [
        build("llama3", None, [p.Split(Regex(LLAMA3), "isolated"), only_bytes], ignore_merges=True),
        build("prefix", n.NFKC(), [p.Digits(), p.ByteLevel(add_prefix_space=True)]),
        build("llama2", n.Sequence([n.Prepend("▁"), n.Replace(" ", "▁")]), [], **fallback),
        build("first", n.NFD(), [p.Metaspace(prepend_scheme="first", split=False)], **fallback),
        build("unknown", None, [p.Metaspace()], unk_token="<unk>", fuse_unk=True),
        build("inverted", n.NFC(), [p.Split(Regex(r"\p{L}+"), "removed", invert=True)], unk_token="<unk>")]
    for behavior in ["removed", "merged_with_previous", "merged_with_next", "contiguous"]:
        built.append(build(behavior, None, [p.Split(" ", behavior), only_bytes]))
        built.append(build(f"empty-{behavior}", None, [p.Split(Regex(r"e*|\d+"), behavior), only_bytes]))
    # Syntax that other engines read differently or reject, and empty matches.
    for i, pattern in enumerate([r"\p{N}{1,3}+|\h+|e{,2}s", r" ?[^(\s|[.,!?])]+", r"[\p{Han}]+|[\p{L}&&[^aeiou]]+",
                                 r"(?=(\d{3})+(?!\d))|(?<=t)", r"(?m:^ .)|\b\w"]):
        built.append(build(f"pattern{i}", None, [p.Split(Regex(pattern), "isolated"), only_bytes]))
    return {folder.name: folder for folder in built}


def chats() -> list[Chat]:
    def chat(*turns: str) -> Chat:
        return [{"role": {"s": "system", "u": "user", "a": "assistant"}[t[0]], "content": t[1:]} for t in turns]

    return [chat("uHi", "aHello."), chat("s Be brief. ", "u One?\n", "a\nTwo. ", "uThree", "a4"),
            chat("uWhy?", "a<think>\nHm.\n</think>\n\nSo.", "uAnd?", "a<think>\nWell.\n</think>\n\nThat."),
            chat("u", "a")]


def check_chats(folder: Path, template: str, rows: list[Chat], end: str) -> None:
    (folder / "chat_template.jinja").write_text(template)
    t = AutoTokenizer.from_pretrained(folder)
    for row, (ids, counted) in zip(rows, examples(folder, [{"messages": row} for row in rows])):
        wanted = t.apply_chat_template(row, return_dict=False)
        assert ids == wanted[:len(ids)] and not t.decode(wanted[len(ids):]).strip(), (template, row, t.decode(ids))
        answers = t.decode(counted).split(end)
        assert len(answers) - 1 == sum(m["role"] == "assistant" for m in row) and not answers[-1], (row, answers)
        if "think" not in str(row):
            for answer, m in zip(answers, (m for m in row if m["role"] == "assistant")):
                content = t.decode(t.encode(m["content"], add_special_tokens=False))
                rest = answer.removeprefix("<think>\n\n</think>").removeprefix("]")  # a token may span "[/INST]+"
                assert rest.strip() == content.strip(), (row, answer)
    check_prompt(folder, t, "model")


def check_prompt(folder: Path, t: Any, name: str) -> None:
    """The template that an export would carry gives the prompt of `generate --chat`."""
    template, *found = tally("prompt", folder, name)
    row = [{"role": "system", "content": "Be brief."}, {"role": "user", "content": "One?"},
           {"role": "assistant", "content": "Two."}, {"role": "user", "content": "Three?"}]
    for first in (0, 1):
        wanted = t.apply_chat_template(row[first:], chat_template=template, add_generation_prompt=True,
                                       return_dict=False)
        assert found[first] == wanted, (name, template, found[first], wanted)


def check_templates(folder: Path) -> None:
    loop = "{%% for m in %s %%}%s{%% endfor %%}"
    ask = "{%% if add_generation_prompt %%}{{ '%s' }}{%% endif %%}"
    chatml = loop % ("messages", "{{ '<|im_start|>' + m['role'] + '\n' + m['content'] + '<|im_end|>' + '\\n' }}")
    chatml += ask % "<|im_start|>assistant\\n"
    default = "{% if messages[0].role != 'system' %}{{ '<|im_start|>system\\nIt\\'s me.<|im_end|>\\n' }}{% endif %}"
    header = "<|start_header_id|>%s<|end_header_id|>\\n\\n"
    turn = "{{ '" + header % "' + m.role + '" + "' + m.content | trim + '<|eot_id|>' }}"
    split = ("{% set has = messages[0].role == 'system' %}{% set rest = messages[1:] if has else messages %}"
             "{% if has %}{% set system_message = messages[0].content %}{% endif %}{{ bos_token }}")
    dated = ("{{ '" + header % "system" + "' }}{% if tools %}Use {{ tools }}{% endif %}"
             "{{ 'Cutting Knowledge Date: December 2023\\nToday Date: ' + '26 Jul 2024' + '\\n\\n' }}"
             "{{ system_message | trim }}<|eot_id|>")
    mistral = ("{%% if message.role == 'assistant' %%}{{ %s }}{%% elif loop.%s and system_message is defined %%}"
               "{{ '%s' + system_message + '\\n\\n' + message.content + '%s' }}"
               "{%% else %%}{{ '%s' + message.content + '%s' }}{%% endif %%}")
    for template in (chatml, default + chatml, "{{ bos_token }}" + chatml):
        check_chats(folder, template, chats(), "<|im_end|>")
    for template in ("{{ bos_token }}" + loop % ("messages", turn), split + dated + loop % ("rest", turn)):
        check_chats(folder, template + ask % (header % "assistant"), chats(), "<|eot_id|>")
    for answer, place, tags in [("' ' + message.content + eos_token", "first", (" [INST] ", " [/INST]")),
                                ("message.content + eos_token", "first", ("[INST] ", " [/INST]")),
                                ("' ' + message.content | trim + eos_token", "last", ("[INST] ", "[/INST]"))]:
        body = mistral % (answer, place, *tags, *tags)
        check_chats(folder, split + "{% for message in rest %}" + body + "{% endfor %}", chats(), "</s>")
    llama2 = ("{% for m in rest %}{% set content = m.content %}{% if loop.first and has %}"
              "{% set content = '<<SYS>>\\n' + system_message + '\\n<</SYS>>\\n\\n' + content %}{% endif %}"
              "{% if m.role == 'user' %}{{ bos_token + '[INST] ' + content.strip() + ' [/INST]' }}"
              "{% else %}{{ ' ' + content.strip() + ' ' + eos_token }}{% endif %}{% endfor %}")
    for body in (llama2, llama2.replace(".strip()", "")):
        check_chats(folder, split.removesuffix("{{ bos_token }}") + body, chats(), "</s>")
    zephyr = "".join(f"{{% if m.role == '{role}' %}}\n{{{{ '<|{role}|>\n' + m.content + eos_token }}}}\n{{% endif %}}\n"
                     for role in ("system", "user", "assistant"))
    check_chats(folder, loop % ("messages", zephyr) + ask % "<|assistant|>\\n", chats(), "</s>")


def check_built() -> None:
    built, texts = build_all(), hard_texts() + CORPUS
    for folder in built.values():
        check_file(folder / "tokenizer.json", texts)
    for keys in ({"legacy": True}, {"legacy": False}, {"add_prefix_space": False}):
        configure(built["llama2"], tokenizer_class="LlamaTokenizer", **keys)
        check_texts(built["llama2"], texts, AutoTokenizer.from_pretrained(built["llama2"])(texts).input_ids)
    check_templates(built["llama3"])
    check_templates(built["first"])
    t = AutoTokenizer.from_pretrained(built["llama3"])
    for name in "chatml qwen3 llama2 llama3 llama3.1 mistral mistral-nemo zephyr alpaca roles plain".split():
        check_prompt(built["llama3"], t, name)
    with_bos, without = examples(built["llama3"], [{"prompt": bos + "One?", "completion": "2"} for bos in ("<s>", "")])
    assert with_bos == without, (with_bos, without)


def check_model(source: Path) -> None:
    """A tokenizer that has ChatML's tokens also gets the templates of Qwen, which TRL ships."""
    folder = Path(shutil.copytree(source, WORK / source.name,
                                  ignore=shutil.ignore_patterns("*.safetensors", "config.json")))
    # The class GPT2Tokenizer would drop the Digits step of SmolLM2's tokenizer.json.
    config = json.loads((folder / "tokenizer_config.json").read_text())
    (folder / "tokenizer_config.json").write_text(json.dumps(config | {"tokenizer_class": "PreTrainedTokenizerFast"}))
    check_file(folder / "tokenizer.json", hard_texts() + CORPUS)
    t = AutoTokenizer.from_pretrained(folder)
    if t.chat_template:
        shipped = Path(str(importlib.metadata.distribution("trl").locate_file("trl/chat_templates")))
        for template in t.chat_template, (shipped / "qwen2_5.jinja").read_text(), (shipped / "qwen3.jinja").read_text():
            check_chats(folder, template, chats(), "<|im_end|>")


def read_rows(name: str) -> list[Any]:
    return [json.loads(line) for line in (PUBLISHED / "data" / name).read_text().split("\n") if line]


def check_published() -> None:
    pairs, tasks = read_rows("gsm8k_train.completion.jsonl"), read_rows("seed_tasks.alpaca.jsonl")
    talks = [row["messages"] for row in read_rows("user_oriented.messages.jsonl")]
    texts = hard_texts() + [text for row in pairs + tasks for text in row.values()]
    texts += [m["content"] for talk in talks for m in talk]
    for path in PUBLISHED.glob("tokenizers/*/tokenizer.json"):
        check_file(path, texts)
    for name, templates in [("mistral", {"mistral_nemo": "</s>"}),
                            ("qwen3", {"qwen2_5": "<|im_end|>", "qwen3": "<|im_end|>"})]:
        folder = Path(shutil.copytree(PUBLISHED / "tokenizers" / name, WORK / name, copy_function=shutil.copyfile))
        folder.chmod(0o700)
        t = AutoTokenizer.from_pretrained(folder)
        check_texts(folder, texts, t(texts).input_ids)
        for row, (ids, counted) in zip(pairs, examples(folder, pairs)):
            assert ids == t(row["prompt"] + row["completion"]).input_ids + [t.eos_token_id], row
            assert 0 <= len(counted) - (len(ids) - len(t(row["prompt"]).input_ids)) <= 2, row
        for template, end in templates.items():
            check_chats(folder, (PUBLISHED / f"templates/{template}.jinja").read_text(), chats() + talks, end)


check_built()
for model in sys.argv[3:]:
    check_model(Path(model))
if PUBLISHED.is_dir():
    check_published()
else:
    print("SKIPPED: the tokenizers of Qwen3 and Mistral on instruction data need lm in the folder TALLY_TEST_DATA")
