"""A given value replaces only itself: the exceptions, what a run says, and the commands that share its plan."""

import itertools
import json
import math
import os
import re
import shlex
import shutil
import subprocess
import unittest
from pathlib import Path

from dry_runs import dry_run, inputs, options_of, plan

MLP = "--data digits --model mlp:hidden=16"  # its derived rate is 0.02
TABLE = "--data table.csv --label kind"
LORA = "--data chats.jsonl --model llama --adapter lora"


def tally(words):
    done = subprocess.run([os.environ["TALLY"], *shlex.split(words), "--threads", "1", "--json"],
                          capture_output=True, text=True, check=False)
    assert done.returncode == 0, (words, done.stderr)
    return dict(json.loads(done.stdout), said=done.stderr)


class Rule(unittest.TestCase):
    def test_a_rate_replaces_only_itself(self):
        for job, rate in (MLP, "0.04"), (f"{MLP} --optimizer.beta1 0.8", "0.02"), (TABLE, "0.001"), \
                (f"{MLP} --strategy async --comm sim:ranks=4", "0.01"), (LORA, "0.009"):
            done = dry_run(f"{job} --lr {rate}")
            self.assertEqual(options_of(done), dict(plan(job), rate=rate))
            self.assertNotIn("fixed defaults", done.stderr)

    def test_adam_has_the_recipe(self):
        self.assertEqual(dict(plan(f"{TABLE} --optimizer adam"), rule=""), dict(plan(TABLE), rule=""))

    def test_adam_is_regularized_and_adapted_to_the_vote(self):
        self.assertIn("l2=0.007", plan(f"{TABLE} --optimizer adam")["rule"])
        self.assertEqual(plan(f"{MLP} --strategy vote --optimizer adam")["rate"], "0.006")

    def test_the_vote_knows_what_the_optimizer_sends(self):
        for optimizer, keys in ("vote_adamw", "coin,.*input=update"), ("muon", "coin,.*=1.4,levels"), ("adamw", "auto,.*input=gradient"):
            self.assertRegex(plan(f"{MLP} --strategy vote --optimizer {optimizer}")["exchange"], f"tie={keys}")

    def test_the_vote_has_the_recipe_of_all_reduce(self):
        def recipe(flags):
            options = plan(flags)
            keys = re.sub(r"(beta2|step)=[\d.]+,", "", options["rule"].partition(":")[2])
            return keys, *(options[name] for name in ("rate", "batch", "epochs", "warmup", "schedule"))

        for job in MLP, TABLE, f"{TABLE} --steps 2000", LORA:
            self.assertRegex(plan(f"{job} --strategy vote")["rule"], "^vote_adamw:")
            self.assertEqual(recipe(f"{job} --strategy vote"), recipe(job), job)

    def test_a_low_rate_is_named(self):
        self.assertIn("far below the derived rate 0.02", dry_run(f"{MLP} --lr 1e-3").stderr)

    def test_a_flag_changes_only_itself_under_each_strategy(self):
        gpt = "--data book.txt --model transformer:layers=1,heads=1,width=8,block=8"
        for job, method in zip(itertools.cycle([MLP, gpt, TABLE]), (
                "--strategy allreduce", "--strategy allreduce", "--strategy powersgd", "--strategy vote", "--strategy diloco",
                "--trainer server", "--strategy sparseloco", "--trainer server", "--strategy vote")):
            job += f" {method} --comm sim:ranks=8"
            derived = plan(job)
            keeps_optimizer = "vote" in method or job.startswith((gpt, TABLE)) and "server" not in method
            for rate in ("1e-05", "0.5") if keeps_optimizer else ("1e-05",):
                self.assertEqual(plan(f"{job} --lr {rate}"), dict(derived, rate=rate), job)
            self.assertEqual(dict(plan(f"{job} --clip 2"), clip=""), dict(derived, clip=""), job)

    def test_a_key_of_pdadmm_changes_only_itself(self):
        job = f"{MLP}x16 --strategy pdadmm --comm sim:ranks=3"
        derived = set(plan(job)["trainer"].split(","))
        for key in "nu=0.1", "rho=1", "mu=1", "first=2", "deviation=0.2", "grow=2":
            self.assertEqual(set(plan(f"{job} --trainer.{key}")["trainer"].split(",")) - derived, {key})

    def test_a_long_run_has_the_published_optimizer_under_each_strategy(self):
        job = "--data book.txt --model transformer:layers=2,heads=1,width=8,block=64 --steps 100000 --comm sim:ranks=4"
        for flags in "", "--lr 3e-4", "--optimizer muon", "--zero", "--pipeline 2 --batch-size 64", "--strategy diloco", \
                "--strategy sparseloco", "--strategy powersgd", "--strategy async --consistency lookahead", \
                "--strategy async --consistency lookahead --trainer.servers all":
            done = dry_run(f"{job} {flags}")
            options = options_of(done)
            self.assertRegex(options["rule"], r"(?=.*decay=0\.1\b).*beta2=0\.95", flags)
            self.assertEqual((options["warmup"], options["schedule"][:6], options["clip"][:4]), ("1000", "cosine", "norm"))
            Path("long.ini").write_text(done.stdout, encoding="utf-8")
            self.assertEqual(plan("long.ini"), options, flags)
        self.assertRegex(plan(f"{job} --strategy vote --optimizer signum")["rule"], r"signum:.*decay=1\b")
        self.assertRegex(plan(f"{job} --strategy vote")["rule"], r"vote_adamw:.*decay=0\.1\b")

    def test_random_weights_add_no_epochs_on_few_images(self):
        job = "--data photos --model vit"
        self.assertEqual(plan(f"{job} --model.init random")["epochs"], plan(job)["epochs"])

    def test_a_default_model_that_is_too_small_is_named(self):
        job = "--data tokenized:train=zeros.bin,vocabulary=2 --batch-size 1"
        with open("zeros.bin", "wb") as sparse:
            sparse.truncate(2 * 60_000_000)
        done = dry_run(job)
        self.assertEqual(options_of(done)["epochs"], "3")
        larger = dry_run(f"{job} {re.search('far too small .* use (--model .*)', done.stderr)[1]}")
        self.assertEqual(larger.returncode, 0)
        for other in larger, dry_run("--data book.txt"), dry_run("--data photos"):
            self.assertNotIn("far too small", other.stderr)

    def test_exceptions_say_so(self):
        for flags in "--optimizer adamw --lr 0.02", "--lr 0.041", "--optimizer lbfgs", "--optimizer.beta 0.8 --lr 0.001", \
                "--mix federated --lr 0.05", "--trainer admm":
            done = dry_run(f"{MLP} {flags}")
            self.assertEqual(done.stderr.count("--recipe derived"), 1, flags)
            self.assertEqual(dict(options_of(done), recipe="manual"), plan(f"{MLP} {flags} --recipe manual"))
            self.assertEqual(options_of(done).get("schedule"), None if "admm" in flags else "constant")
        self.assertRegex(tally(f"train {MLP} --lr 0.1 --weight-decay 0.002 --steps 2")["said"],
                         r"(?s)weight decay 0.002 \(L2\)\n.*meant for SGD; --recipe derived")

    def test_spellings(self):
        """The ranks share a host, since --strategy async may compress between hosts."""
        for a, b in ("", "--model mlp:hidden=128x128"), ("--model.hidden 8", "--model mlp:hidden=8"), \
                ("--model softmax", "--model.hidden none"), ("--strategy async", "--trainer server"), \
                ("--strategy diloco", "--mix outer:every=30,lr=0.7 --outer nesterov"):
            first, second = (dict(plan(f"{TABLE} --comm sim:ranks=2,node=0 {flags}"), model="") for flags in (a, b))
            self.assertIn("rate", first)
            self.assertEqual(first, second)

    def test_keys_of_derived_members(self):
        options = plan(f"{MLP} --strategy async --comm sim:ranks=2 --schedule.least 0.1 --consistency.horizon 4")
        self.assertEqual(options["schedule"], "cosine:least=0.1,hold=0.6")
        self.assertRegex(options["consistency"], "lookahead:.*horizon=4")

    def test_printed_rate_of_async(self):
        job = "--data digits --model mlp:hidden=128x128 --batch-size 16 --comm sim:ranks=4"
        chosen = plan(f"{job} --strategy async")
        rate = f"--lr {chosen['rate']}"
        self.assertGreater(float(chosen["rate"]), max(0.01, 2 * float(plan(f"{job} --trainer server")["rate"])))
        self.assertEqual(plan(f"{job} --strategy async {rate}"), chosen)
        for flags in "--strategy async --lr 0.03", f"--strategy async --comm.node 0 {rate}", f"--trainer server {rate}":
            self.assertRegex(plan(f"{job} {flags}")["rule"], "^(sgd|momentum)", flags)

    def test_printed_sizes(self):
        job = f"{MLP} --comm sim:ranks=4"
        self.assertEqual(plan(f"{job} --global-batch-size 96"), dict(plan(job), global_batch="96"))

    def test_printed_epochs_and_accumulation(self):
        job = f"{MLP} --comm sim:ranks=64"
        derived = plan(job)
        self.assertGreater(int(derived["epochs"]), 10)
        self.assertEqual(plan(f"{job} --epochs {derived['epochs']}"), derived)
        job = f"{MLP} --comm sim:ranks=2 --pipeline 2"
        for flags in "--accumulate 8", "--accumulate 8 --epochs 10":
            self.assertEqual(plan(f"{job} {flags}"), plan(job))

    def test_given_steps_have_the_base_batch(self):
        for steps in 149, 150, 151:  # the derived length is 150
            self.assertEqual(plan(f"{MLP} --comm sim:ranks=16 --steps {steps}")["batch"], "32")

    def test_a_key_of_the_clipping_changes_only_itself(self):
        job = "--data digits --model mlp:hidden=16 --optimizer sgd"
        self.assertEqual(plan(f"{job} --clip.scope agreed"), plan(job))
        self.assertEqual(plan(f"{job} --clip.max 2")["clip"], "norm:scope=agreed,max=2,order=2")

    def test_several_servers_clip_on_the_workers(self):
        for job in LORA, f"{MLP} --clip 1":
            done = dry_run(f"{job} --strategy async --trainer.servers all --comm sim:ranks=2")
            self.assertIn("max=1", options_of(done)["clip"])
            self.assertIn("each worker clips", done.stderr)

    def test_resuming_with_the_same_command(self):
        for flags in "--optimizer adamw", "--lr 0.015", "--mix outer --outer nesterov", "--exchange gather --compression bf16":
            job = f"train {TABLE} {flags} --comm sim:ranks=3 --steps 20 --checkpoint-every 16"
            whole = tally(f"{job} --output run")
            shutil.rmtree("run/checkpoints/step-000000000020")
            os.remove("run/metrics.jsonl")
            self.assertEqual(tally(f"{job} --resume run")["final_weights_xxh3"], whole["final_weights_xxh3"], flags)
            shutil.rmtree("run")

    def test_dpo_inherits_no_dropout(self):
        tally(f"train {LORA}:dropout=0.2 --lr 0.009 --steps 10 --output first")
        dpo = "train --init-from first --data pairs.jsonl --loss dpo --lr 1e-12 --steps 1 --precision float"
        for flags in "", "--adapter lora":
            self.assertAlmostEqual(tally(f"{dpo} {flags}")["train_loss"], math.log(2), 3)
        self.assertRegex(tally(f"{dpo} --adapter.dropout 0.1")["said"], "warning: .*dropout")

    def test_tune_has_one_optimizer(self):
        for rates, optimizer in ("0.1|1e-6", "adamw"), ("0.1|0.2", "momentum"):
            best = tally(f"tune {MLP} --epochs 1 --vary lr={rates} --search random --trials 6 --output {optimizer}")
            again = tally(best["command"].removeprefix("tally "))
            self.assertGreaterEqual(float(again["options"]["rate"]), 0.1)
            self.assertEqual(again["options"]["rule"].split(":")[0], optimizer)
            self.assertEqual(again["validate_loss"], best["validate_loss"])

    def test_predict_has_the_batch_of_train(self):
        for flags, more in ("", "--ranks 2,8"), ("--lr 0.1", "--ranks 8 --compute 1"), ("--pipeline 2", "--ranks 2,8 --compute 1"):
            rows = tally(f"bench predict {MLP} {flags} {more} --net sim --matmul 1 --memory 1 --bare")["rows"]
            for ranks in {row["ranks"] for row in rows}:
                options = plan(f"{MLP} {flags} --comm sim:ranks={ranks}")
                row = next(r for r in rows if r["exchange"] in ("allreduce", "none") and r["ranks"] == ranks)
                self.assertEqual(row["batch"], int(options["batch"]) * int(options["accumulate"]))

    def test_info_names_what_train_uses(self):
        for strategy, line in ("async", "optimizer +adamw"), ("vote", "lr +derived"), ("pdadmm", "rho=0.042"):
            self.assertRegex(subprocess.check_output([os.environ["TALLY"], "info", "strategy", strategy], text=True), line)


with inputs():
    unittest.main()
