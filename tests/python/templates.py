"""templates.py PRINT_TOKENS WORK [FOLDER...]: chat templates in Tally against transformers' apply_chat_template.

Those of TRL's package, or the .jinja files of the folders.  Each conversation gives the same token IDs, as an example
and as a prompt, or is refused.  The loss mask is that of transformers where the template marks its answers, and
otherwise covers the answers, nothing else that was said, and starts where the prompt ends.
"""

import collections
import importlib.metadata
import json
import re
import subprocess
import sys
from pathlib import Path

from tokenizers import Tokenizer, decoders, models, pre_tokenizers, trainers
from transformers import PreTrainedTokenizerFast

TOOLS = [{"type": "function", "function": {"name": "weather", "description": "Tells the <b>weather</b> in Zürich.",
                                           "parameters": {"type": "object", "required": ["city"], "properties": {
                                               "city": {"type": "string", "description": "Where."},
                                               "days": {"type": "integer", "description": "How long."}}}}}]
CALL = {"id": "abcdefghi", "type": "function", "function": {"name": "weather", "arguments": {"city": "Bern", "days": 3}}}


def chat(*turns, **keys):
    roles = {"s": "system", "u": "user", "a": "assistant"}
    return {"messages": [{"role": roles[t[0]], "content": t[1:]} if isinstance(t, str) else t for t in turns], **keys}


def thought(content, reasoning):
    return {"role": "assistant", "content": content, "reasoning_content": reasoning}


def parts(role, *texts):
    return {"role": role, "content": [{"type": "text", "text": text} for text in texts]}


# Every answer has a word ANSWER and a digit, and any other message one with GIVEN.
EXAMPLES = {
    "question": chat("uIs GIVEN1 so?", "aIt is ANSWER1."),
    "turns": chat("u GIVEN1 é\n", "a\nANSWER1 ", "uGIVEN2 日本", "a<b>ANSWER2</b>"),
    "system": chat("s Be GIVEN0. ", "uGIVEN1", "aANSWER1", "uGIVEN2", "aANSWER2"),
    "reasoning": chat("uGIVEN1", thought("ANSWER1", "Hm."), "uGIVEN2", thought("ANSWER2", "Well.")),
    "think tags": chat("uGIVEN1", "a<think>\nHm.\n</think>\n\nANSWER1", "uGIVEN2", "a<think>\nSo.\n</think>\n\nANSWER2"),
    "no thinking": chat("uGIVEN1", "aANSWER1", chat_template_kwargs={"enable_thinking": False}),
    "tools": chat("uGIVEN1", {"role": "assistant", "content": "", "tool_calls": [CALL]},
                  {"role": "tool", "name": "weather", "tool_call_id": "abcdefghi", "content": "GIVEN2"}, "aANSWER1",
                  "uGIVEN3", "aANSWER2", tools=TOOLS),
    "text parts": chat(parts("user", "GIVEN1", " more"), parts("assistant", "ANSWER1")),
}
REQUIRED = ("question", "turns")  # of an accepted template


def build_tokenizer(folder, texts):
    """The tags of all templates are tokens, as they are in their models."""
    t = Tokenizer(models.BPE())
    t.pre_tokenizer, t.decoder = pre_tokenizers.ByteLevel(add_prefix_space=False), decoders.ByteLevel()
    t.train_from_iterator([json.dumps(EXAMPLES), *texts[:20]], trainers.BpeTrainer(
        vocab_size=500, show_progress=False, initial_alphabet=pre_tokenizers.ByteLevel.alphabet()))
    t.add_special_tokens(["<s>", "</s>", "<pad>", *sorted({tag for text in texts for tag in re.findall(
        r"<[|｜][\w▁|｜]+>|<\w+_of_\w+>|\[/?[A-Z_]{4,}\]", text)})])
    wrapped = PreTrainedTokenizerFast(tokenizer_object=t, bos_token="<s>", eos_token="</s>", pad_token="<pad>")
    wrapped.save_pretrained(folder)
    return wrapped


def apply(t, template, example, joined, prompt=False):
    """None if transformers fails."""
    messages = [{**m, "content": "".join(p["text"] for p in m["content"])} if joined else m for m in example["messages"]]
    try:
        text = t.apply_chat_template(messages[:-1] if prompt else messages, example.get("tools"), chat_template=template,
                                     add_generation_prompt=prompt, return_assistant_tokens_mask=marks(template),
                                     **example.get("chat_template_kwargs", {}))
    except Exception:
        return None
    return text


def marks(template):
    return bool(re.search(r"\{%-?\s*generation\s*-?%\}", template))


def find_difference(t, template, example, found):
    ids = [i if i >= 0 else -1 - i for i in found["ids"]]
    counted = [i < 0 for i in found["ids"]]
    whole, prompt = (apply(t, template, example, found["joined"], is_prompt) for is_prompt in (False, True))
    if not whole or ids != whole["input_ids"][:len(ids)] or t.decode(whole["input_ids"][len(ids):]).strip():
        return "the IDs"
    if "prompt" in found and (not prompt or found["prompt"] != prompt["input_ids"]):
        return "the prompt"
    if marks(template) and counted == list(map(bool, whole["assistant_masks"])):
        return None
    text = t.decode([i for i, counts in zip(ids, counted) if counts])
    said = json.dumps(example["messages"])
    if re.findall(r"(?:ANSWER|GIVEN)\d", text) != re.findall(r"ANSWER\d", said) or ("Bern" in said) != ("Bern" in text):
        return f"the mask {text!r}"
    start = len(prompt["input_ids"]) if prompt else 0
    if not marks(template) and prompt and ids[:start] == prompt["input_ids"] and counted[start - 1:start + 1] != [False, True]:
        return f"the start of the mask {text!r}"
    return None


def compare(program, work, paths):
    """Returns the differences, and for each conversation the refusals that transformers does not make."""
    texts = [path.read_text(encoding="utf-8") for path in paths]
    t = build_tokenizer(work, texts)
    (work / "chats.json").write_text(json.dumps({"templates": list(map(str, paths)), "examples": list(EXAMPLES.values())}))
    lines = subprocess.check_output([program, "chats", work, work / "chats.json"]).split(b"\n")
    differences, refusals, equal = [], collections.defaultdict(dict), collections.defaultdict(set)
    for path, template, line in zip(paths, texts, lines):
        for (name, example), found in zip(EXAMPLES.items(), json.loads(line), strict=True):
            if "ids" not in found:
                assert re.search("template|tools|tool_calls", found["error"]), (path, found)
                if apply(t, template, example, False):
                    refusals[name][path.stem] = found["error"]
            elif difference := find_difference(t, template, example, found):
                differences.append(f"{path.stem}, {name}: {difference}")
            else:
                equal[name].add(path)
    return differences, refusals, equal


def check(program, work, paths, verbose=False):
    differences, refusals, equal = compare(program, work, paths)
    print("| conversation | equal | refused by both | refused by Tally |\n| --- | --- | --- | --- |")
    for name in EXAMPLES:
        print(f"| {name} | {len(equal[name])} | {len(paths) - len(equal[name]) - len(refusals[name])} "
              f"| {len(refusals[name])} |")
    for name in EXAMPLES if verbose else REQUIRED:
        for reason, count in collections.Counter(refusals[name].values()).most_common():
            print(f"{name}: {count} times, as {next(k for k, v in refusals[name].items() if v == reason)}: {reason}")
    accepted = set.intersection(*(equal[name] for name in REQUIRED))
    print(f"{len(accepted)} of {len(paths)} templates are accepted; {len(differences)} conversations differ",
          *differences, sep="\n")
    assert not differences and len(accepted) >= 0.9 * len(paths)


def templates_of_trl():
    return sorted(Path(str(importlib.metadata.distribution("trl").locate_file("trl/chat_templates"))).glob("*.jinja"))


if __name__ == "__main__":
    given = sorted(path for folder in sys.argv[3:] for path in Path(folder).glob("*.jinja"))
    check(sys.argv[1], Path(sys.argv[2]), given or templates_of_trl(), bool(given))
