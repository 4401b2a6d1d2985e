"""advice.py SEED COUNT — the advice of an error message works when it is typed as shown.

Refusals come from a list, and from COUNT random pairs of the components that `tally info` lists.
The flags to add and to remove are taken from the message by its grammar alone:

    ...; use --a x --b y and remove --c, or remove --d or --e

Every alternative must give a command that trains.  The program is $TALLY.
"""

import os
import random
import re
import shlex
import shutil
import sys
import tempfile
from collections import Counter
from pathlib import Path

from combinations import read_family, tally

RANKS = 4
COMMON = ["--steps", "2", "--threads", "1", "--quiet"]
ACCEPTED = (0, 7)  # a run that diverges has started
METHODS = ["trainer", "task", "mix", "estimator", "consistency", "exchange"]
OTHERS = ["optimizer", "compression", "aggregate", "attack", "precision", "clip", "prox", "probe",
          "shards", "adversary", "augment", "penalty", "strategy"]
SWITCHES = ["--zero", "--pipeline 2", "--recompute", "--groups 2", "--freeze bias", "--outer adam",
            "--class-weights balanced", "--batch-schedule step", "--pipeline-compression bf16"]

# Options that a member cannot do without, or that keep it cheap.
KEYS = {"attack": "ranks=2", "probe": "every=1000,rows=64", "meta": "shots=1,queries=1,tasks=8,test_tasks=2",
        "policy": "episodes=8", "weighted_mean": "weights=" + "x".join("1" * RANKS)}

TEXT = "--data text.txt --model transformer:layers=1,heads=1,width=8,block=4"
SERVER = "--trainer server"
LISTED = f"""
--strategy async --consistency async --aggregate median
--strategy vote --mix gossip
--strategy vote --zero --pipeline 2 --precision fp16
--zero --optimizer lars --optimizer.beta 0.5
--zero --optimizer lars --weight-decay 0.1 --compression topk
--pipeline 3
--consistency ssp --ranks 1
--optimizer momentum:form=ema,damp=0.5
--exchange gather:form=sum,warmup=2 --compression randk
--exchange gather:form=sum --compression sign
--exchange gather:form=all,back=coded --compression sign
--mix gossip:method=diffusion,graph=exponential
--mix gossip:method=choco,graph=one_peer
--mix gossip:method=clipped,graph=one_peer
--mix gossip:method=clipped,graph=complete,f=1,tau=1
--mix gossip --compression topk
--mix outer --outer lbfgs
--mix outer --groups 3
--mix federated:clients=12
--estimator zeroth --loss cross_entropy:smoothing=0.1
--trainer meta --task multitask
--trainer admm --init-from stored --model mlp:hidden=8
--trainer hogwild --optimizer momentum:form=heavyball
--trainer hogwild --attack sign_flip:ranks=2
--trainer game --optimizer adam
--trainer game --probe largest
--trainer policy:solver=copg
--model mlp:hidden=8,activation=step
{SERVER} --trainer.servers 2 --ranks 1
{SERVER} --consistency bsp --trainer.damp inverse --trainer.compensate constant
{SERVER}:damp=inverse --consistency buffered
{SERVER} --consistency buffered:buffers=9
{SERVER} --consistency easgd --attack sign_flip:ranks=2
{SERVER} --estimator directional:direction=learned
{SERVER}:servers=2 --optimizer lamb
{SERVER}:servers=2 --prox group
{SERVER}:servers=all --consistency easgd --clip norm --compression bf16
{SERVER}:servers=2,record=order.txt
--probe noise:rows=8,every=1
{TEXT} --adversary fgsm
{TEXT} --mix federated:clients=12
{TEXT} --class-weights balanced
{TEXT} --augment flip
{TEXT} --estimator local --freeze bias
--adapter lora
--data table.csv --target y --loss cross_entropy:smoothing=0.1
--resume stored --batch-size 3
--resume stored --ranks 2 --batch-size 5
--resume stored --validate 7
--resume stored --zero --optimizer lars
"""

FLAGS = r"--[a-z][\w.-]*(?: (?!--|and\b|or\b|on\b)[^ ,;]+(?:,[^ ,;]+)*)?"
ADDS = re.compile(rf"\b(?:use|add|set|with|or|raise)((?: {FLAGS})+)")
REMOVES = re.compile(r"\bremove((?: (?:(?:and|or) )?--[\w.-]+)+)")


def alternatives(message):
    """[(flags to remove, words to add)]"""
    found = []
    for part in re.split(r"; |: (?=resume with)", message)[-1].split(", or "):
        part = re.sub(r"^.*such as ", "", part)
        removal = REMOVES.search(part)
        removed = removal[1].split(" or ") if removal else [""]
        part = REMOVES.sub("", part)
        added = [shlex.split(words) for words in ADDS.findall(" or " + part)] or [[]]
        if "on several ranks" in part:
            added = [[*words, "--ranks", "2"] for words in added]
        if launched := re.search(r"tally launch -n (\d+)$", part):
            added = [["--comm", f"sim:ranks={launched[1]}"]]
        found += [(re.findall(r"--[\w.-]+", flags), words) for flags in removed for words in added]
    return [pair for pair in found if any(pair)] if re.search("; |: resume with", message) else []


def apply(words, removed, added):
    kept, skipping = [], False
    for word in words:
        if word.startswith("--"):
            skipping = word in removed
        if not skipping:
            kept.append(word)
    assert set(removed) <= set(words), f"{' '.join(removed)} was not given"
    return kept + added


def train(words):
    """The exit code and the error message of the run.  The dry run repeats a refusal."""
    words = [*COMMON, *words]
    if "--resume" in words:
        at = words.index("--resume") + 1
        shutil.rmtree("copy", ignore_errors=True)
        words[at] = shutil.copytree(words[at], "copy")
    elif not {"--ranks", "--comm"} & set(words):
        words += ["--comm", f"sim:ranks={RANKS},node=0"]
    if not {"--model", "--resume", "game", "policy"} & {word.split(":")[0] for word in words}:
        words += ["--model", "mlp:hidden=8x8"]
    code, _, said = tally("train", *words)
    if code not in ACCEPTED and "cannot be used with" not in said:  # which precedes the dry run
        dry, _, dry_said = tally("train", *words, "--dry-run")
        assert dry == code, f"exit {code}, but {dry} in the dry run: {said} {dry_said}"
    assert 0 <= code < 100, f"exit {code}: {said}"
    return code, said.splitlines()[-1] if code else ""


def check(words, needs_advice):
    code, message = train(words)
    if code in ACCEPTED:
        assert not needs_advice, "it is accepted"
        return "accepted"
    advice = alternatives(message)
    assert advice or not (needs_advice or "cannot be used with" in message), f"no advice: {message}"
    for removed, added in advice:
        changed = apply(words, removed, added)
        code, again = train(changed)
        assert code in ACCEPTED, f"{message}\n    then {shlex.join(changed)}: {again}"
    return "advice followed" if advice else "refused without advice"


def settings_of(family):
    keys = {name: KEYS.get(name, KEYS.get(family)) for name in read_family(family)}
    return [f"--{family} {name}" + (f":{pairs}" if pairs else "") for name, pairs in keys.items()]


def draw_pairs(rng, count):
    methods = [*map(settings_of, METHODS), *([switch] for switch in SWITCHES)]
    others = [*methods, *map(settings_of, OTHERS)]
    for _ in range(count):
        first = rng.choice(methods)
        second = rng.choice([family for family in others if family is not first])
        yield f"{rng.choice(first)} {rng.choice(second)}"


def prepare():
    Path("text.txt").write_text("ab abc cab ba\n" * 100)
    Path("table.csv").write_text("x,y\n" + "".join(f"{i},{i / 7}\n" for i in range(60)))
    code, _, said = tally("train", *COMMON, "--model", "mlp:hidden=8", "--batch-size", 2, "--ranks", 2,
                          "--steps", 1, "--output", "stored", "--recipe", "fixed")
    assert code == 0, said


def main(seed, count):
    prepare()
    outcomes = Counter()
    cases = [(line, True) for line in LISTED.strip().splitlines()]
    for line, needs_advice in cases + [(line, False) for line in draw_pairs(random.Random(seed), count)]:
        try:
            outcomes[check(shlex.split(line), needs_advice)] += 1
        except AssertionError as error:
            outcomes["failed"] += 1
            print(f"FAIL: tally train {line}\n    {error}", flush=True)
    print(f"seed {seed}:", dict(outcomes))
    if outcomes["advice followed"] < len(cases) + count // 5:
        sys.exit("FAIL: too few refusals had advice")
    sys.exit(1 if outcomes["failed"] else 0)


if __name__ == "__main__":
    os.environ["TALLY"] = os.path.abspath(os.environ["TALLY"])
    with tempfile.TemporaryDirectory() as folder:
        os.chdir(folder)
        main(int(sys.argv[1]), int(sys.argv[2]))
