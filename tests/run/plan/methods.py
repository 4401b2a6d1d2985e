"""An optimizer that has rules keeps them under every method, and the methods learn at their defaults."""

import itertools
import json
import os
import re
import shlex
import subprocess
import unittest
from pathlib import Path

from dry_runs import dry_run, inputs, options_of, plan

MLP = "--data digits --model mlp:hidden=16x16"
GPT = "--data book.txt --model transformer:layers=1,heads=1,width=8,block=8"
SERVER = "--trainer server --trainer.computes false"
OPTIMIZERS = ["adamw", "adam", "signum", "muon"]

# Each of these has four workers.
LARGE_BATCHES = ["--compression bf16 --comm sim:ranks=4", "--aggregate median --comm sim:ranks=4",
                 "--trainer server --comm sim:ranks=4",
                 *(f"{flags} --comm sim:ranks=4" for flags in ("--strategy powersgd", "--compression sign", "--mix gossip")),
                 *(f"{SERVER} {flags} --comm sim:ranks=5"
                   for flags in ("--compression qsgd:norm=inf", "--consistency bsp", "--aggregate median"))]
MANY_STEPS = [f"{flags} --comm sim:ranks=4" for flags in (
    "--strategy diloco", "--strategy sparseloco", "--compression topk", "--mix federated", "--trainer hogwild --comm.node 4",
    *(f"{SERVER} --consistency {name}" for name in ("ssp", "local_sgd", "local_sgd:form=predicted", "downpour")))]


def train(flags):
    done = subprocess.run([os.environ["TALLY"], "train", *shlex.split(flags), "--threads", "1", "--json"],
                          capture_output=True, text=True, check=True)
    return dict(json.loads(done.stdout), said=done.stderr)


def write_sparse_rows():
    Path("rows.svm").write_text("".join(f"{i % 2} {1 + i % 20}:1 {21 + 31 * i}:1\n" for i in range(600)), encoding="utf-8")


class Methods(unittest.TestCase):
    def derived(self, flags):
        done = dry_run(flags)
        self.assertEqual(done.returncode, 0, (flags, done.stderr))
        self.assertNotIn("fixed defaults", done.stderr, flags)
        self.assertRegex(done.stdout, "# derived: lr = ", flags)
        options = options_of(done)
        self.assertRegex(options["schedule"], "^cosine", flags)
        self.assertGreater(int(options["warmup"]), 0, flags)
        return options

    def test_each_optimizer_keeps_its_rules(self):
        for optimizer, job in zip(OPTIMIZERS, itertools.cycle([GPT, MLP])):
            command = f"{job} --optimizer {optimizer}"
            exact = self.derived(f"{command} --comm sim:ranks=4")
            for method in LARGE_BATCHES:
                options = self.derived(f"{command} {method}")
                for name in "batch", "epochs", "warmup", "schedule", "clip":
                    self.assertEqual(options.get(name), exact.get(name), (command, method, name))
            for method in MANY_STEPS:
                self.derived(f"{command} {method}")

    def test_methods_of_plain_sgd_learn_at_their_defaults(self):
        for method, accuracy in [("--mix federated", 0.9), ("--mix federated:clients=40,share=0.2 --shards dirichlet", 0.88),
                                 ("--trainer server --consistency eamsgd", 0.9), ("--trainer server --trainer.damp inverse", 0.9),
                                 ("--trainer server --trainer.compensate constant", 0.9)]:
            job = f"--data digits --model.hidden 64 --comm sim:ranks=4 {method}"
            self.derived(job)
            self.assertGreater(train(job)["test_accuracy"], accuracy, method)

    def test_federated_learning_has_adamw_only_on_a_table_without_a_rate(self):
        table = "--data table.csv --label kind"
        for flags, optimizer in (MLP, "sgd"), (table, "adamw"), (f"{table} --lr 0.05", "sgd"), (f"{table} --recipe manual", "sgd"):
            self.assertRegex(plan(f"{flags} --mix federated --comm sim:ranks=4")["rule"], f"^{optimizer}:", flags)

    def test_dedicated_servers_keep_the_clipping_of_a_long_run(self):
        done = dry_run(f"{GPT} --steps 300000 --trainer server:servers=3 --comm sim:ranks=8")
        self.assertRegex(options_of(done)["clip"], "^norm:.*max=1,")
        self.assertIn("servers=3", options_of(done)["trainer"])
        self.assertIn("each worker clips", done.stderr)

    def test_local_steps_keep_the_second_moment_of_a_classifier(self):
        for form in "delayed", "predicted":
            flags = f"--trainer server --consistency local_sgd:form={form} --comm sim:ranks=4"
            self.assertIn("beta2=0.999,", plan(f"{MLP} {flags}")["rule"])
            self.assertIn("beta2=0.95,", plan(f"{GPT} {flags}")["rule"])

    def test_the_workers_keep_the_momentum_that_the_server_lacks(self):
        job = f"{MLP} --trainer server --comm sim:ranks=4 --consistency local_sgd:form=predicted,every=8"
        for steps, server, workers in (160, 0, 0.8), (320, 0.5, 0.6), (800, 0.8, 0):
            options = plan(f"{job} --steps {steps}")
            self.assertIn(f"momentum={server},", options["consistency"])
            self.assertIn(f"beta1={workers},", options["rule"])
        self.assertIn("beta1=0.6,", plan(f"{MLP} {SERVER} --consistency ssp --trainer.in_flight 1 --comm sim:ranks=3")["rule"])

    def test_async_trains_a_deep_network_in_a_short_run(self):
        job = "--data mnist1k --model mlp:hidden=64x64x64x64x64x64"
        exact = train(job)["test_accuracy"]
        self.assertGreater(train(f"{job} --hosts 4 --strategy async")["test_accuracy"], exact - 0.04)

    def test_async_leaves_enough_rounds(self):
        for job, rounds in (f"{MLP} --trainer.flops 1e8", 30), (f"{GPT} --trainer.flops 1e8 --epochs 4", 100):
            run = train(f"{job} --strategy async --hosts 4 --link 1mbit,5ms")
            self.assertGreaterEqual(run["steps"], rounds * int(re.search(r"every=(\d+)", run["options"]["consistency"])[1]), job)
            self.assertNotIn("worse model", run["said"], job)

    def test_auto_gives_the_vote_enough_steps(self):
        said = dry_run("--data mnist1k --model cnn --hosts 4 --link 1gbit,50us --strategy auto").stderr
        self.assertGreaterEqual(int(re.search(r"chose: .*vote.*--steps (\d+)", said)[1]), 200)

    def test_a_run_trains_with_the_derived_keys_of_its_consistency_model(self):
        job = f"{MLP} --trainer server --comm sim:ranks=2 --epochs 10 --consistency"
        derived = train(f"{job} local_sgd:form=predicted,every=2")
        self.assertIn("momentum=0.8", derived["options"]["consistency"])
        restated = train(f"{job} {derived['options']['consistency']}")
        self.assertEqual(derived["final_weights_xxh3"], restated["final_weights_xxh3"])

    def test_robust_rules_have_worker_momentum(self):
        for rule in "median", "trimmed_mean", "multi_krum", "bulyan", "geometric_median", "centered_clip", "krum":
            job = f"--comm sim:ranks=7 --aggregate {rule}"
            self.assertRegex(plan(f"{MLP} {job}")["rule"], "^local_momentum" if rule == "krum" else "^signum")
        self.assertRegex(plan(f"{GPT} {job}")["rule"], "^signum")
        for flags in "--optimizer adamw", "--strategy diloco", "--trainer server":
            self.assertRegex(plan(f"{MLP} {job} {flags}")["rule"], "^adamw", flags)

    def test_robust_rules_withstand_an_attack_within_the_variance(self):
        job = "--data mnist1k --model mlp:hidden=32 --comm sim:ranks=9 --seed 31 --attack ipm:epsilon=0.5,ranks=6x7x8"
        for rule, accuracy in ("median", 0.7), ("krum:f=3", 0.55):
            self.assertGreater(train(f"{job} --aggregate {rule}")["test_accuracy"], accuracy, rule)

    def test_sgd_learns_under_krum_in_a_short_run(self):
        job = "--data digits --model mlp:hidden=32 --batch-size 8 --epochs 3 --aggregate krum:f=1"
        server = "--strategy async --comm sim:ranks=8"
        for optimizer, method in itertools.product(("sgd", "momentum"),
                                                   ("--comm sim:ranks=7", server, f"{server} --attack nan:ranks=5")):
            flags = f"{job} --optimizer {optimizer} {method}"
            self.assertGreater(train(flags)["test_accuracy"], 0.75, flags)

    def test_the_vote_follows_the_samples_of_private_files(self):
        Path("own.csv").write_text("x,y\n" + "".join(f"{i},{'ab'[i % 2]}\n" for i in range(100)), encoding="utf-8")
        job = "--data own.csv --label y --shards local --comm sim:ranks=2"
        options, signs = plan(f"{job} --strategy vote"), plan(f"{job} --compression sign")
        for name in "exchange", "codec", "rule", "rate":
            self.assertEqual(options[name], signs[name], name)
        self.assertIn("scaled signs", train(f"{job} --strategy vote --steps 1")["said"])
        for flags in "--optimizer signum", "--exchange.weights 2x1":
            self.assertRegex(plan(f"{job} --strategy vote {flags}")["exchange"], "^vote", flags)

    def test_gossip_runs_between_hosts(self):
        def bytes_per_step(flags):
            return train(f"{MLP} --steps 20 {flags}")["traffic"]["between_hosts"]["gradients"] / 20

        for mix in "gossip", "gossip:method=tracking", "gossip:method=choco --compression sign":
            self.assertAlmostEqual(bytes_per_step(f"--mix {mix} --hosts 4 --ranks-per-host 3") /
                                   bytes_per_step(f"--mix {mix} --hosts 4"), 1, delta=0.05, msg=mix)
        job = f"{MLP} --mix gossip:method=choco --compression qsgd --hosts 3 --ranks-per-host 2 --schedule constant --warmup 0"
        train(f"{job} --steps 3 --output gossip")
        self.assertEqual(train("--resume gossip --steps 6 --hosts 3 --ranks-per-host 2")["final_weights_xxh3"],
                         train(f"{job} --steps 6")["final_weights_xxh3"])
        self.assertEqual(train("--resume gossip --steps 7 --hosts 2 --ranks-per-host 2")["options"]["groups"], "2")

    def test_lossy_methods_learn_a_language_as_all_reduce_does(self):
        job = "--data book.txt --model transformer:layers=1,heads=1,width=16,block=8 --epochs 5 --hosts 4"
        exact = train(job)["test_loss"]
        for method in (*(f"--compression {name}" for name in ("sign", "topk:k=0.02", "grid", "ternary")),
                       "--strategy powersgd", "--mix gossip", "--trainer server"):
            run = train(f"{job} {method}")
            self.assertLess(run["test_loss"], 1.08 * exact, method)
            self.assertNotIn("worse model", run["said"], method)

    def test_the_recipe_line_names_the_differences_from_all_reduce(self):
        def differences(flags):
            line = re.search("(?m)^recipe: .*", train(f"{MLP} --epochs 1 --hosts 4 {flags}")["said"])[0]
            return line.partition("; unlike all-reduce, ")[2]

        self.assertEqual(differences("--compression sign"), "--optimizer.beta1 0.95 (0.9), --optimizer.nu 0.85 (unset)")
        self.assertRegex(differences("--strategy vote"), r"^--optimizer vote_adamw \(adamw\)$")
        for flags in "", "--compression topk:k=1", "--attack straggler:ranks=1", "--compression sign --optimizer.beta1 0.5":
            self.assertEqual(differences(flags), "", flags)

    def test_the_recipe_line_compares_chosen_steps_with_epochs(self):
        said = train("--data mnist1k --model cnn --hosts 4 --link 1gbit,50us --strategy auto")["said"]
        self.assertRegex(said, r"unlike all-reduce, .*--steps \d+ \(--epochs \d+\)")

    def test_a_straggler_changes_only_the_time(self):
        write_sparse_rows()
        for job in (f"{MLP} --strategy vote", f"{MLP} --compression topk", f"{MLP} --strategy sparseloco",
                    f"{MLP} --optimizer muon --compression bf16", "--data rows.svm", "--data rows.svm --strategy vote",
                    "--data rows.svm --strategy vote --optimizer signum"):
            job += " --steps 20 --hosts 2 --ranks-per-host 2 --trainer.flops 1e6"
            steady, late = train(job), train(f"{job} --attack straggler:ranks=1,factor=10")
            self.assertEqual(steady["final_weights_xxh3"], late["final_weights_xxh3"], job)
            self.assertGreater(late["seconds"], 2 * steady["seconds"], job)

    def test_only_an_attack_on_gradients_needs_the_dense_step(self):
        write_sparse_rows()
        for attack, is_dense in ("straggler", False), ("label_flip", False), ("sign_flip", True):
            said = train(f"--data rows.svm --hosts 2 --steps 2 --attack {attack}:ranks=1")["said"]
            self.assertEqual("each step processes the weights of all" in said, is_dense, attack)

    def test_an_attack_reaches_the_sum_of_a_host_and_the_last_round(self):
        for method in "vote", "diloco", "sparseloco":
            job = f"{MLP} --strategy {method} --steps 1 --hosts 2 --ranks-per-host 2"
            honest, attacked = train(job), train(f"{job} --attack sign_flip:ranks=1,factor=10")
            self.assertNotEqual(honest["final_weights_xxh3"], attacked["final_weights_xxh3"], method)
            self.assertEqual("falsifies the sum of its host" in attacked["said"], method != "diloco", method)

    def test_settings_that_learn_badly_warn(self):
        for flags in ("--compression threshold:threshold=1", "--compression sign:block=4096", "--compression qsgd:levels=1",
                      "--compression sign --exchange.memory none", "--trainer server --consistency downpour --epochs 500"):
            self.assertIn("worse model", dry_run(f"{MLP} --hosts 4 {flags}").stderr, flags)
        for flags in "--compression threshold", "--compression topk", "--mix gossip:method=choco --compression sign":
            self.assertNotIn("worse model", dry_run(f"{MLP} --hosts 4 {flags}").stderr, flags)

    def test_dgc_applies_momentum_once(self):
        job = f"{MLP} --hosts 4 --compression topk:k=0.05 --exchange.memory dgc"
        self.assertGreater(train(job)["test_accuracy"], 0.85)
        self.assertIn("use --optimizer sgd", dry_run(f"{job} --lr 0.1").stderr)

    def test_adamw_learns_with_a_coarse_compressor(self):
        run = train("--data digits --model mlp:hidden=64x64 --comm sim:ranks=4 --compression two_bit --optimizer adamw")
        self.assertGreater(run["test_accuracy"], 0.88)


with inputs():
    unittest.main()
