/* options.c — the options of a run: the flags of `tally train`.
 *
 * Names have '_' here and '-' where a person types them; both are read.  A family's
 * default is a member's name, whose own defaults then apply. */

#include "tally/run.h"

#include "base/family.h"

static const tally_option options[] = {
    TALLY_OPTION(TEXT, tally_config, comm, "auto", NULL,
                 "communicator; auto: mpi under a launcher, otherwise self"),
    TALLY_OPTION(COUNT, tally_config, ranks, "0", "[0, 4096]",
                 "virtual ranks, spread over the processes; the result does not "
                 "depend on the number of processes; 0: one per process"),
    TALLY_OPTION(TEXT, tally_config, data, "digits", NULL,
                 "a file, a folder or a data source, such as digits"),
    TALLY_OPTION(TEXT, tally_config, augment, "none", NULL,
                 "data augmentation; join several with +, as in crop+flip"),
    TALLY_OPTION(TEXT, tally_config, adversary, "none", NULL,
                 "adversarial training: the attack on the inputs"),
    TALLY_OPTION(TEXT, tally_config, task, "supervised", NULL, "the learning problem"),
    TALLY_OPTION(TEXT, tally_config, model, "mlp", NULL,
                 "model architecture, or a Hugging Face model folder"),
    TALLY_OPTION(TEXT, tally_config, adapter, "none", NULL,
                 "freeze a pretrained model and train an adapter, as in lora:rank=8"),
    TALLY_OPTION(
        TEXT, tally_config, freeze, NULL, NULL,
        "layers or tensors that are not trained, with wildcards and joined by +, "
        "as in conv*+dense1"),
    TALLY_OPTION(TEXT, tally_config, base_hash, NULL, NULL,
                 "the hash that a pretrained model must have; a run records it"),
    TALLY_OPTION(TEXT, tally_config, compute, "float", NULL,
                 "mixed precision: input type of matrix multiplications and "
                 "convolutions; the recipe's default is auto for mini-batch gradients"),
    TALLY_OPTION(
        CHOICE, tally_config, batch_norm, "sync", "sync|local|auto",
        "statistics of batch normalization in synchronous training: of all ranks or of each; auto, the recipe's default: of each if it has 4 samples and over 8 values per channel, and there are no shards"),
    TALLY_OPTION(FLAG, tally_config, recompute, "false", NULL,
                 "activation checkpointing: less memory, by recomputing activations "
                 "in the backward pass"),
    TALLY_OPTION(TEXT, tally_config, loss, "cross_entropy", NULL, "loss function"),
    TALLY_OPTION(TEXT, tally_config, class_weights, NULL, NULL,
                 "weight of each class in the training loss: balanced, or a list such "
                 "as 1,5"),
    TALLY_OPTION(
        CHOICE, tally_config, recipe, "auto", "manual|auto|derived",
        "whether defaults are derived from the data, model, strategy and ranks; "
        "auto: unless both --lr and --optimizer are given, or the command is meant for SGD; manual, or fixed: what auto does then"),
    TALLY_OPTION(TEXT, tally_config, rule, "momentum", NULL,
                 "optimizer; some models and strategies have another default"),
    TALLY_OPTION(TEXT, tally_config, schedule, "constant", NULL,
                 "learning-rate schedule"),
    TALLY_OPTION(TEXT, tally_config, penalty, "none", NULL,
                 "regularization term added to the loss"),
    TALLY_OPTION(TEXT, tally_config, prox, "none", NULL,
                 "proximal operator or projection after each step"),
    TALLY_OPTION(TEXT, tally_config, estimator, "exact", NULL, "gradient estimator"),
    TALLY_OPTION(TEXT, tally_config, clip, "none", NULL,
                 "gradient clipping: a maximum norm such as 1.0, or a method"),
    TALLY_OPTION(TEXT, tally_config, exchange, "allreduce", NULL,
                 "gradient synchronization method"),
    TALLY_OPTION(TEXT, tally_config, codec, "fp32", NULL,
                 "gradient compression, as in topk:k=0.01"),
    TALLY_OPTION(TEXT, tally_config, aggregate, "mean", NULL,
                 "aggregation rule for gradients, such as the Byzantine-robust "
                 "median"),
    TALLY_OPTION(FLAG, tally_config, zero, "false", NULL,
                 "shard the optimizer state over the data-parallel ranks (ZeRO stage "
                 "1)"),
    TALLY_OPTION(TEXT, tally_config, mix, "none", NULL,
                 "model averaging: local SGD (outer), gossip or federated"),
    TALLY_OPTION(TEXT, tally_config, outer, "sgd", NULL,
                 "outer optimizer of --mix outer"),
    TALLY_OPTION(
        COUNT, tally_config, groups, "0", "[0, 1e6]",
        "equal groups of ranks that are synchronous inside, for local SGD and gossip; 0: one rank per group"),
    TALLY_OPTION(COUNT, tally_config, pipeline, "1", "[1, 4096]",
                 "pipeline parallelism: stages that the model is split into; further "
                 "ranks are replicas"),
    TALLY_OPTION(TEXT, tally_config, pipeline_compression, "fp32", NULL,
                 "compression of the activations and gradients between stages, as in "
                 "bf16"),
    TALLY_OPTION(
        FLAG, tally_config, balance, "false", NULL,
        "load balancing: divide the global batch and the pipeline stages by measured speed"),
    TALLY_OPTION(
        TEXT, tally_config, batch_shares, "none", NULL,
        "each rank's part of the global batch, as in 1x1x2x4, or a run folder whose shares are repeated"),
    TALLY_OPTION(
        TEXT, tally_config, pipeline_shares, "none", NULL,
        "each stage's part of the model's work, as in 1x3; for pdADMM, each rank's speed"),
    TALLY_OPTION(TEXT, tally_config, shards, "dealt", NULL,
                 "partition of the training data over the ranks"),
    TALLY_OPTION(TEXT, tally_config, attack, "none", NULL,
                 "simulated Byzantine attack by some ranks"),
    TALLY_OPTION(TEXT, tally_config, trainer, "lockstep", NULL,
                 "training loop; lockstep is synchronous data parallelism"),
    TALLY_OPTION(TEXT, tally_config, environment, "pole", NULL,
                 "reinforcement-learning environment of --trainer policy"),
    TALLY_OPTION(TEXT, tally_config, game, "bilinear", NULL,
                 "game of --trainer game, such as gan"),
    TALLY_OPTION(TEXT, tally_config, consistency, "async", NULL,
                 "consistency model of the parameter server"),
    TALLY_OPTION(REAL, tally_config, rate, "0.1", "(0, inf)",
                 "learning rate; many optimizers have another default"),
    TALLY_OPTION(CHOICE, tally_config, rate_scaling, "none", "none|linear|sqrt",
                 "scaling of the learning rate with the global batch size; warm-up "
                 "starts unscaled"),
    TALLY_OPTION(COUNT, tally_config, rate_reference, "256", "[1, 1e12]",
                 "global batch size at which the learning rate is unscaled"),
    TALLY_OPTION(COUNT, tally_config, batch, "32", "[1, 1e9]", "batch size per rank"),
    TALLY_OPTION(COUNT, tally_config, accumulate, "1", "[0, 1e9]",
                 "gradient accumulation steps; 0: the whole data set"),
    TALLY_OPTION(COUNT, tally_config, global_batch, "0", "[0, 1e9]",
                 "batch size of all ranks together; with --batch-size it sets "
                 "--accumulate; 0: not set"),
    TALLY_OPTION(TEXT, tally_config, batch_schedule, "constant", NULL,
                 "a schedule that grows the batch size instead of lowering the "
                 "learning rate"),
    TALLY_OPTION(CHOICE, tally_config, sampling, "epochs", "epochs|uniform",
                 "batches from a shuffled epoch, or drawn uniformly without "
                 "replacement"),
    TALLY_OPTION(COUNT, tally_config, epochs, "10", "[1, 1e9]", "number of epochs"),
    TALLY_OPTION(COUNT, tally_config, steps, "0", NULL,
                 "number of steps, instead of --epochs; 0: no limit"),
    TALLY_OPTION(COUNT, tally_config, warmup, "0", NULL,
                 "steps of linear learning-rate warm-up"),
    {.name = "validate",
       .kind = TALLY_TEXT,
       .offset = offsetof(tally_config, holdout),
       .initial = "0",
       .help = "training samples to hold out for validation: a count, a fraction, or "
             "auto (a tenth), the default for tables without test data"},
    TALLY_OPTION(COUNT, tally_config, early_stop, "0", "[0, 1e9]",
                 "early stopping: epochs without a lower validation loss; 0: off"),
    TALLY_OPTION(COUNT, tally_config, seed, "1", NULL, "random seed"),
    TALLY_OPTION(
        FLAG, tally_config, reproducible, "false", NULL,
        "bit-identical results on every CPU and number of threads; the default of new elastic runs"),
    TALLY_OPTION(COUNT, tally_config, threads, "0", "[0, 4096]",
                 "compute threads per rank; 0: automatic"),
    TALLY_OPTION(COUNT, tally_config, bucket, "1024", "[1, 1e9]",
                 "gradient bucket size in KiB"),
    TALLY_OPTION(COUNT, tally_config, guard, "0", NULL,
                 "steps between checkpoints, from which tally launch restarts the run "
                 "when a process or a host is lost; 0: off"),
    TALLY_OPTION(
        COUNT, tally_config, checkpoint_every, "0", NULL,
        "steps between checkpoints; 0: every 10 minutes, and after epochs that are not too short"),
    TALLY_OPTION(COUNT, tally_config, keep, "2", "[1, 1e6]",
                 "number of checkpoints to keep"),
    TALLY_OPTION(COUNT, tally_config, log_every, "0", NULL,
                 "steps between logged metrics; 0: every minute and after each epoch"),
    TALLY_OPTION(COUNT, tally_config, validate_every, "0", NULL,
                 "steps between validations of a fixed subset; 0: every 5 minutes, or "
                 "less often if they are slow"),
    TALLY_OPTION(COUNT, tally_config, census, "1", NULL,
                 "steps between checks of the gradients for NaN and infinity; 0: off"),
    TALLY_OPTION(TEXT, tally_config, probe, "none", NULL,
                 "Hessian and loss-landscape diagnostics; join several with +"),
    TALLY_OPTION(COUNT, tally_config, replica_every, "100", NULL,
                 "steps between checks that all ranks hold the same weights; 0: only "
                 "at checkpoints"),
    TALLY_OPTION(CHOICE, tally_config, resync, "abort", "abort|broadcast",
                 "when ranks' weights differ: abort, or broadcast those of the "
                 "majority"),
    TALLY_OPTION(TEXT, tally_config, start, NULL, NULL,
                 "initial weights for fine-tuning: a run folder, a checkpoint or a "
                 ".safetensors file"),
    TALLY_OPTION(
        REAL, tally_config, patience, "5", "(0, inf)",
        "seconds before a stalled rank is reported; the parameter server drops "
        "a worker that sends no heartbeat for so long (for early stopping see --early-stop)"),
    TALLY_OPTION(
        REAL, tally_config, timeout, "600", "[0, inf)",
        "seconds in one wait before the run aborts and lists each "
        "rank's state; if not given, only once no rank makes progress; 0: off"),
    TALLY_OPTION(TEXT, tally_config, out, NULL, NULL,
                 "run folder for checkpoints and metrics; without it, a run of 15 "
                 "minutes or with --checkpoint-every makes tally-run-DATE-TIME here, "
                 "or else in HOME or TMPDIR"),
    TALLY_OPTION(TEXT, tally_config, trace, NULL, NULL,
                 "file for a timeline of all ranks, for Perfetto or chrome://tracing"),
    TALLY_OPTION(COUNT, tally_config, trace_spans, "8000", "[100, 1e8]",
                 "trace events of each kind that a rank keeps, the latest ones"),
    TALLY_END,
};

const tally_about tally_config_about = {
    .name = "train",
    .brief = "the options of a run",
    .paper = "",
    .options = options,
    .options_size = sizeof(tally_config),
};
