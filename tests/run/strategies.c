/* strategies.c — tiny runs of the four strategies, with validation and own shards.
 *
 *     strategies FOLDER    prints the table of tests/program/numerics/strategy-hashes.txt, on simulated hosts
 *     strategies           under mpirun: shared memory gives the bits of messages
 *
 * --reproducible refuses pdADMM and the server, so this turns the kernels' mode on itself.  The simulator fixes
 * the order of arrival, and what comes from LAPACK or the C library is rounded from double to float. */

#include "base/allocation.h"
#include "base/file.h"
#include "kernels/machine/reproducible.h"
#include "run/checkpoint/checkpoint.h"
#include "run/usage.h"
#include "support/errand.h"
#include "support/manual.h"

#include <inttypes.h>
#include <math.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include <xxhash.h>

#define COMMON                                                                         \
    "data=synthetic:features=12,classes=4,train=232,test=40,noise=1.5 validate=32 "    \
    "model=mlp:hidden=24x24x24 bucket=1 threads=1 seed=3 keep=9 "
#define MIDDLE "checkpoints/step-000000000011"
#define SGD    "global_batch=24 steps=24 checkpoint_every=11 schedule=cosine warmup=2 "
#define OWN    SGD "shards=dirichlet:alpha=2 "
#define VOTE   OWN "strategy=vote rule=signum rate=0.01 "
#define PDADMM "strategy=pdadmm checkpoint_every=11 trainer.iterations=16 "
#define RECIPE PDADMM "recipe=derived trainer.refresh=3 trainer.quantize=none "
#define SERVER "trainer=server:nap=0.01,in_flight=1 rule=sgd rate=0.05 "
#define ASYNC  OWN SERVER
/* Sizes that no number of ranks and no word divides. */
#define ODD                                                                            \
    "data.features=13 data.classes=5 data.train=251 validate=29 model.hidden=23x17x29 "
#define STEPS                                                                          \
    "global_batch=35 steps=15 checkpoint_every=11 schedule=cosine warmup=3 rate=0.03 "
#define SHORT ODD STEPS
#define WIDE  SHORT "model.hidden=271x263 bucket=1024 steps=12 "
#define SPARSE                                                                         \
    STEPS                                                                              \
    "data=libsvm:train=sparse.libsvm,test=sparse.libsvm model=mlp:hidden=7,sparse=true "
#define NORMED STEPS "model=file:path=normed.txt steps=12 "
#define SIGNS  "strategy=vote rule=signum rate=0.01 "
#define LAYERS                                                                         \
    ODD "strategy=pdadmm checkpoint_every=11 trainer.iterations=14 trainer.grow=none "

enum { MIDDLE_STEP = 11 };

/* The ranks of a run, and those on which it resumes too. */
typedef enum layout { FOUR, FIVE, SITES, ONE_HOST, SIX, TWO, ONE } layout;

#define SEVEN_SPEEDS "1x0.61x1.37x0.29x0.83x1.13x0.47"

// clang-format off
static const char *const layouts[][2] = {
    [FOUR] = {"sim:ranks=4,node=2,speeds=1x1.37x0.41x0.83", "sim:ranks=3,node=2,speeds=1x1.37x0.41"},
    [FIVE] = {"sim:ranks=5,node=3,speeds=1x0.61x1.37x0.29x0.83", "sim:ranks=7,node=3,speeds=" SEVEN_SPEEDS},
    [SITES] = {"sim:ranks=7,node=2,site=2,speeds=" SEVEN_SPEEDS, "sim:ranks=5,speeds=1x0.61x1.37x0.29x0.83"},
    [ONE_HOST] = {"sim:ranks=3,node=0,speeds=1x0.41x1.37", "sim:ranks=6,node=0,speeds=1x0.41x1.37"},
    [SIX] = {"sim:ranks=6,node=4", "sim:ranks=4,node=3"},
    [TWO] = {"sim:ranks=2,speeds=1x0.41", "sim:ranks=1"},
    [ONE] = {"sim:ranks=1", "sim:ranks=3,speeds=1x0.41x1.37"},
};

// clang-format on

typedef struct job {
    const char *name, *settings;
    bool is_exact; /* a resume gives the bits of the whole run */
    layout ranks;
    const char *resized; /* further settings for the other ranks */
} job;

// clang-format off
static const job jobs[] = {
    {"allreduce", OWN "rule=adamw rate=0.01 clip=norm:max=1", true},
    {"allreduce-ring", SGD "exchange=allreduce:algorithm=ring rate=0.05 accumulate=2", true},
    {"allreduce-hier", SGD "exchange=allreduce:algorithm=hier rate=0.05 shards=labels:k=2 sampling=uniform", true},
    {"allreduce-zero", SGD "zero=true rule=adam rate=0.01 shards=sizes", true},
    {"allreduce-tree", OWN "exchange=allreduce:algorithm=tree rule=nesterov rate=0.05 prox=box:least=-0.2,most=0.2 model.dropout=0.1", true},
    {"allreduce-halving", SGD "exchange=allreduce:algorithm=halving rate=0.05 clip=norm:max=0.5,scope=local penalty=l1", true},
    {"allreduce-bf16", OWN "codec=bf16 rate=0.05 clip=value:max=0.05", true},
    {"topk", OWN "exchange=gather codec=topk:k=0.1 rate=0.05", true},
    {"centered_clip", OWN "exchange=gather aggregate=centered_clip codec=qsgd rate=0.05", true},
    {"powersgd", OWN "strategy=powersgd rate=0.05", true},
    {"vote", VOTE, true},
    {"vote-feedback", OWN "strategy=vote rate=0.01", true},
    {"vote-hier", VOTE "exchange=vote:form=hier,zero=skip,tie=previous", true},
    {"vote-all", VOTE "exchange=vote:form=all,zero=minus,tie=zero", true},
    {"vote-server", VOTE "exchange=vote:form=server,zero=plus,tie=plus rule=signsgd accumulate=2", true},
    {"vote-lion", VOTE "rule=signum:beta=0.8,beta2=0.95", true},
    {"pdadmm", RECIPE, true},
    {"pdadmm-teams", RECIPE "trainer.groups=2", true},
    {"pdadmm-changes", RECIPE "trainer.quantize=change trainer.bits=4 trainer.groups=2", true},
    {"pdadmm-stages", RECIPE "trainer.quantize=change trainer.grow=2x3 trainer.iterations=5", true},
    {"pdadmm-grid", PDADMM "trainer.quantize=pq trainer.grow=2x3 trainer.iterations=5 trainer.groups=2", true},
    {"pdadmm-released", PDADMM "trainer.variant=released trainer.grow=none trainer.nu=1e-6 trainer.rho=1e-6 trainer.groups=3", true},
    {"pdadmm-doubling", PDADMM "trainer.step=double trainer.quantize=p trainer.grow=none trainer.groups=3", true},
    {"pdadmm-few-rows", PDADMM "data.features=48 data.train=72 trainer.mu=1 trainer.grow=none trainer.groups=4", true},
    {"pdadmm-squared", PDADMM "loss=squared trainer.grow=none", true},
    {"bsp", ASYNC "trainer.servers=all consistency=bsp rule=adam rate=0.01 codec=sign", true},
    {"async", ASYNC "trainer.damp=inverse trainer.compensate=adaptive trainer.servers=2 rule=adam rate=0.01"},
    {"async-prox", ASYNC "prox=box:least=-0.2,most=0.2 clip=norm:max=0.5 trainer.damp=polynomial"},
    {"async-delayed", ASYNC "trainer.compensate=constant trainer.in_flight=3 trainer.lambda=2 rule=momentum"},
    {"ssp", ASYNC "consistency=ssp:bound=1 trainer.in_flight=2 trainer.damp=hinge trainer.after=1 codec=topk:k=0.2"},
    {"lookahead", ASYNC "consistency=lookahead:pushes=7,horizon=100 rule=momentum codec=qsgd:norm=inf"},
    {"local_sgd", SGD SERVER "consistency=local_sgd:every=2 rule=adam rate=0.01"},
    {"local_sgd-sharded", SGD SERVER "consistency=local_sgd:every=2 trainer.servers=2"},
    {"downpour", ASYNC "consistency=downpour:push=2,pull=4"},
    {"easgd", ASYNC "consistency=easgd:every=2"},
    {"backup", SGD SERVER "consistency=backup:need=2"},
    {"buffered", ASYNC "consistency=buffered aggregate=median"},
    /* More than one block of rows, of weights, or of a checkpoint's file. */
    {"allreduce-wide", SGD "model.hidden=520x520 bucket=256 steps=12 rule=sgd rate=0.05", true},
    {"vote-wide", VOTE "model.hidden=100x100 bucket=1024 steps=12", true},
    {"pdadmm-wide", PDADMM "model.hidden=212x212 data.train=72 trainer.grow=none trainer.iterations=12", true},
    {"pdadmm-long", RECIPE "data.train=832 trainer.quantize=change trainer.iterations=12", true},
    {"async-wide", ASYNC "model.hidden=100x100 steps=14"},
    /* Odd sizes on other hosts, with the remaining options. */
    {"odd-butterfly", SHORT "rule=lamb clip=norm:max=0.02,order=inf shards=sizes penalty=l2", true, SITES},
    {"odd-hier", SHORT "exchange=allreduce:algorithm=hier batch_shares=1x2x1x3x1 class_weights=balanced", true, FIVE, "batch_shares=1x1x2x1x1x3x1"},
    {"odd-direct", SHORT "exchange=allreduce:algorithm=direct batch_schedule=step:every=11,factor=0.5 steps=20 rate_scaling=sqrt", false, FIVE},
    {"odd-one_hop", SHORT "exchange=allreduce:algorithm=one_hop shards=blocks accumulate=3 clip=value:max=0.02,scope=local", true, ONE_HOST},
    {"odd-zero", SHORT "zero=true rule=madam clip=norm:max=0.1 prox=soft freeze=dense2", true, FIVE},
    {"odd-pipeline", SHORT "pipeline=2 zero=true rule=adam clip=norm:max=0.1 global_batch=36 accumulate=3", true, SIX},
    {"odd-replies", SHORT "exchange=gather:form=sharded,back=coded,decay=0.9,warmup=2 codec=sign:block=100", true, FIVE},
    {"odd-dgc", SHORT "exchange=gather:form=all,memory=dgc,beta=0.8 codec=topk:k=0.1 rule=sgd", true, TWO},
    {"odd-sum", SHORT "exchange=gather:form=sum codec=randk:k=0.3", true, ONE, "steps=21"},
    {"odd-buckets", SHORT "exchange=gather:bucket=2 aggregate=geometric_median attack=sign_flip:ranks=3", true, FIVE},
    {"odd-owner", SHORT "exchange=gather:form=owner,back=coded rule=muon codec=qsgd:norm=inf rate=0.01", true, FIVE},
    {"odd-norm", NORMED "batch_norm=local shards=sizes:alpha=20", true, TWO},
    {"odd-norm-sync", NORMED "accumulate=2", true, TWO},
    {"odd-ring-threads", WIDE "exchange=allreduce:algorithm=ring threads=3 rule=adamw rate=0.003 clip=norm:max=0.1", true, ONE_HOST},
    {"odd-topk-threads", WIDE "exchange=gather codec=topk threads=3", true, TWO},
    {"odd-rows", SPARSE "rule=adam clip=norm:max=0.05", true, FIVE},
    {"odd-rows-coded", SPARSE "exchange=gather:form=sharded,back=coded codec=qsgd clip=norm:max=0.05,scope=local", true, ONE_HOST},
    {"odd-vote", SHORT SIGNS "rule.decay=0.3 rule.output_ratio=0.25 exchange=vote:zero=skip,tie=zero", true, SITES},
    {"odd-vote-hier", SHORT SIGNS "exchange=vote:form=hier,weights=3x1x2x0x2,tie=previous attack=sign_flip:ranks=2", true, FIVE, "exchange.weights=1x2x1x1x0x1x4"},
    {"odd-vote-sharded", SHORT SIGNS "exchange=vote:form=sharded,weights=2x1x1,zero=skip rule.beta2=0.7 rule.decay=0.3 prox=box:least=-0.2,most=0.2", true, ONE_HOST, "exchange.weights=1x2x1x1x0x3"},
    {"odd-vote-threads", WIDE SIGNS "exchange=vote:form=server threads=3 rule.decay=0.3 rule.beta2=0.7", true, TWO},
    {"odd-vote-previous", WIDE SIGNS "exchange=vote:form=all,zero=minus,tie=previous threads=3", true, TWO},
    {"odd-vote-rows", SPARSE SIGNS "rule.decay=0.3", true, FIVE},
    {"odd-vote-hosts", SPARSE "strategy=vote rate=0.01 rule.decay=0.3", true, FIVE},
    {"odd-vote-derived", ODD "strategy=vote recipe=derived global_batch=35 steps=15 checkpoint_every=11", true, ONE},
    {"odd-pdadmm", LAYERS "recipe=derived trainer.refresh=4 trainer.every=3 trainer.quantize=change trainer.bits=2", true, SITES},
    {"odd-pdadmm-host", LAYERS "trainer.groups=1 trainer.precondition=true trainer.input_norm=2 trainer.refresh=5 model.activation=leaky_relu model.slope=0.2", true, ONE_HOST},
    {"odd-pdadmm-levels", LAYERS "trainer.check=true trainer.quantize=q trainer.levels=22 trainer.low=-1 trainer.high=2 trainer.deviation=0.4 trainer.first=0.3 trainer.groups=2", true, FIVE},
    {"odd-pdadmm-growth", LAYERS "model.hidden=19x19x19x19x19 trainer.grow=2x4 trainer.iterations=4x3x7 trainer.step=double trainer.check=true trainer.deviation=0.3", true, TWO},
    {"odd-pdadmm-shares", LAYERS "pipeline_shares=1x3x1 loss=squared trainer.init=mirrored model.hidden=22x18x26 trainer.quantize=p trainer.bits=5", true, ONE_HOST, "pipeline_shares=none"},
    {"odd-pdadmm-threads", LAYERS "recipe=derived model.hidden=70x66 data.train=631 trainer.iterations=12 trainer.quantize=change threads=3", true, TWO},
    {"odd-dladmm", LAYERS "strategy=dladmm", true, ONE_HOST},
    {"odd-altmin", LAYERS "strategy=altmin", true, TWO},
    {"odd-bsp", SHORT SERVER "consistency=bsp trainer.servers=3 rule=adamw:decay=0.1 codec=topk:k=0.2 global_batch=36", true, FIVE},
    {"odd-async", SHORT SERVER "trainer.servers=all trainer.in_flight=0 shards=blocks trainer.damp=polynomial trainer.power=0.8 steps=24", false, FIVE},
    {"odd-async-host", SHORT SERVER "trainer.computes=true trainer.compensate=adaptive trainer.keep=0.7 trainer.lambda=1 rule=lamb accumulate=2 clip=norm:max=0.1,scope=local", false, ONE_HOST},
    {"odd-async-wide", WIDE SERVER "model.hidden=143x139 trainer.servers=2 codec=qsgd trainer.compensate=constant trainer.lambda=2 rule=momentum prox=box:least=-0.1,most=0.1", false, FIVE},
    {"odd-async-norm", NORMED SERVER "trainer.computes=true", false, TWO},
    {"odd-async-derived", ODD "strategy=async recipe=derived consistency=async trainer.nap=0.01 global_batch=35 steps=15 checkpoint_every=11", false, ONE_HOST},
    {"odd-ssp", SHORT SERVER "consistency=ssp:bound=2 trainer.servers=2 trainer.in_flight=3 codec=bf16 rule=nesterov", false, FIVE},
    {"odd-lookahead", WIDE SERVER "model.hidden=143x139 consistency=lookahead:pushes=2,lead=0.5,horizon=2 trainer.servers=2 rule=adamw rate=0.003", false, FIVE},
    {"odd-predicted", SHORT SERVER "consistency=local_sgd:every=3,form=predicted,momentum=0.6,rate=0.8 trainer.servers=2 codec=grid:low=-0.1,high=0.1 steps=24", false, FIVE},
    {"odd-downpour", SHORT SERVER "consistency=downpour:push=3,pull=3 trainer.servers=2 rule=adagrad codec=sign steps=23", false, FIVE},
    {"odd-eamsgd", SHORT SERVER "consistency=eamsgd:every=3,momentum=0.7,moving=0.6 trainer.servers=2 steps=23", false, FIVE},
    {"odd-backup", SHORT SERVER "consistency=backup trainer.servers=all rule=adam attack=straggler:ranks=2", false, FIVE},
    {"odd-buffered", SHORT SERVER "consistency=buffered:buffers=3,interval=3 aggregate=centered_clip attack=sign_flip:ranks=3", false, SITES},
};

/* Settings with shared memory, and with messages. */
static const char *const pairs[][2] = {
    {OWN "rule=adam rate=0.01", OWN "rule=adam rate=0.01 exchange=ordered"},
    {OWN "clip=norm:max=1 rate=0.05", OWN "clip=norm:max=1 rate=0.05 exchange=ordered"},
    {OWN "trainer=server consistency=bsp", OWN "trainer=server:near=messages consistency=bsp"},
    {OWN "trainer=server:servers=all consistency=bsp", OWN "trainer=server:servers=all,near=messages consistency=bsp"},
    {OWN "trainer=server:servers=2", OWN "trainer=server:servers=2,near=messages"},
    {WIDE "threads=3 rule=adamw rate=0.003 bucket=100", WIDE "rule=adamw rate=0.003 exchange=ordered resync=broadcast"},
    {WIDE SIGNS "rule.decay=0.3 exchange=vote:tie=zero bucket=100", WIDE SIGNS "rule.decay=0.3 exchange=vote:tie=zero,form=all resync=broadcast"},
    {WIDE "trainer=server:servers=2 rule=adam rate=0.003", WIDE "trainer=server:servers=2,near=messages rule=adam rate=0.003"},
};

// clang-format on

typedef struct trial {
    const char *settings, *out, *resume, *further;
    /* The results of rank 0. */
    uint64_t hash;
    char figures[256];
    uint64_t details; /* a hash of what else the run reports */
    tally_status (*metric)(tally_run *run, const char *name,
                           double value); /* the run's own */
} trial;

__attribute__((format(printf, 2, 3))) static void add_detail(trial *t,
                                                             const char *format, ...)
{
    char text[256];
    va_list values;

    va_start(values, format);
    vsnprintf(text, sizeof text, format, values);
    va_end(values);
    t->details = XXH3_64bits_withSeed(text, strlen(text), t->details);
}

static void add_step(void *context, const tally_run *r, uint64_t step, double loss,
                     double rate)
{
    (void)r;
    add_detail(context, "%" PRIu64 " %.4g %.4g", step, loss, isnan(rate) ? 0 : rate);
}

static tally_status add_metric(tally_run *r, const char *name, double value)
{
    trial *t = r->observer.context;

    if (strncmp(name, "admm/", 5) == 0) add_detail(t, "%s %.4g", name, value);
    return t->metric(r, name, value);
}

static void add_results(trial *t, const tally_run *r)
{
    const tally_result *result = &r->result;
    const tally_tale *server = result->tale;

    add_detail(t, "%.5f %.5f %.5f %" PRIu64 " %" PRIu64, result->test_loss,
               result->test_accuracy, result->validate_accuracy, result->steps,
               r->best_step);
    for (size_t i = 0; i < r->f->kept.length; i++)
        add_detail(t, "%a", (double)r->f->buffers[i]);
    if (!server) return;
    add_detail(t, "%" PRIu64 " %" PRIu64, server->staleness_most, server->lead_most);
    for (const tally_worker_tale *w = server->worker;
         w < server->worker + server->count; w++)
        add_detail(t, "%" PRIu64 " %" PRIu64 " %" PRIu64 " %.0f", w->pushes, w->dropped,
                   w->refused, w->staleness);
}

static void describe(trial *t, const tally_run *r)
{
    const comm_bytes *bytes = &run_usage_of(r)->bytes;
    const tally_result *result = &r->result;
    const tally_tale *server = result->tale;

    t->hash = XXH3_64bits(r->w, r->f->layout.length * sizeof *r->w);
    snprintf(t->figures, sizeof t->figures,
             "%7" PRIu64 " %8.5f %8.5f %8" PRIu64 " %8" PRIu64 " %6" PRIu64 " %9.0f",
             result->samples, result->train_loss, result->validate_loss,
             bytes->sent[COMM_GRADIENTS], bytes->away[COMM_GRADIENTS],
             server ? server->pushes : 0, server ? server->staleness_sum : 0);
    add_results(t, r);
}

static tally_status train(tally_comm *c, void *context)
{
    trial *t = context;
    tally_run r = {
        .resume = t->resume, .observer = {.stepped = add_step, .context = t}
    };
    tally_status status = errand_set(&r, COMMON);

    if (!status) status = errand_set(&r, t->settings);
    if (!status && t->further) status = errand_set(&r, t->further);
    if (!status && t->out) status = tally_run_set(&r, "out", t->out);
    if (!status) status = open_manual(&r, c);
    if (!status && c->rank == 0) {
        t->metric = r.metric;
        r.metric = add_metric;
    }
    if (!status) status = tally_run_train(&r);
    if (!status && c->rank == 0) describe(t, &r);
    tally_run_close(&r);
    return status;
}

/* Appends a hash of the results after a resume from the middle of `whole`. */
static tally_status print_resumed(const trial *whole, const char *comm,
                                  const char *further, const char *suffix,
                                  uint64_t *weights)
{
    char out[TALLY_PATH_MOST], middle[TALLY_PATH_MOST];
    trial t = {whole->settings, out, middle, further};

    TALLY_TRY(tally_path(out, "%s%s", whole->out, suffix));
    TALLY_TRY(tally_path(middle, "%s/" MIDDLE, whole->out));
    TALLY_TRY(tally_launch(comm, train, &t));
    add_detail(&t, "%s %" PRIx64, t.figures, t.hash);
    printf(" %08" PRIx32, (uint32_t)t.details);
    *weights = t.hash;
    return TALLY_OK;
}

/* The run goes back to its middle, which sets aside the later checkpoints and no others. */
static tally_status print_rewound(const trial *whole, const char *comm,
                                  uint64_t *weights)
{
    char abandoned[TALLY_PATH_MOST];
    TALLY_SCOPED uint64_t *before = NULL;
    TALLY_SCOPED uint64_t *aside = NULL;
    size_t count, aside_count, later = 0;

    TALLY_TRY(tally_path(abandoned, "%s/abandoned-1", whole->out));
    TALLY_TRY(tally_checkpoint_list(whole->out, &before, &count));
    TALLY_TRY(print_resumed(whole, comm, NULL, "", weights));
    TALLY_TRY(tally_checkpoint_list(abandoned, &aside, &aside_count));
    while (later < count && before[later] > MIDDLE_STEP)
        later++;
    if (later == 0 || aside_count != later ||
        memcmp(before, aside, later * sizeof *aside) != 0)
        return TALLY_FAIL(MISMATCH, "%zu checkpoints were set aside, of %zu later ones",
                          aside_count, later);
    return TALLY_OK;
}

static tally_status print_row(const job *j)
{
    const char *same = layouts[j->ranks][0], *other = layouts[j->ranks][1];
    char lost[TALLY_PATH_MOST];
    trial whole = {j->settings, j->name};
    uint64_t weights = 0;

    TALLY_TRY(tally_path(lost, "%s/" MIDDLE "/rank-00001.safetensors", j->name));
    TALLY_TRY(tally_launch(same, train, &whole));
    printf("%-18s %016" PRIx64 " %s %08" PRIx32, j->name, whole.hash, whole.figures,
           (uint32_t)whole.details);
    TALLY_TRY(print_rewound(&whole, same, &weights));
    if (j->is_exact && weights != whole.hash)
        return TALLY_FAIL(MISMATCH, "a resume changes the weights");
    TALLY_TRY(print_resumed(&whole, other, j->resized, "-other", &weights));
    if (remove(lost) == 0)
        TALLY_TRY(print_resumed(&whole, same, NULL, "-lost", &weights));
    putchar('\n');
    return TALLY_OK;
}

/* Makes the folder the working directory, and writes the files of SPARSE and NORMED there. */
static tally_status enter_folder(const char *folder)
{
    static const char model[] = "dense out=2063\nbatch_norm\nrelu\ndense\n";

    TALLY_TRY(tally_directory_make(folder));
    FILE *file = chdir(folder) == 0 ? fopen("sparse.libsvm", "w") : NULL;

    if (!file) return TALLY_FAIL(FILE, "cannot write in %s", folder);
    for (int row = 0; row < 251; row++)
        fprintf(file, "%d %d:1 %d:0.5 %d:-1.5\n", row % 3, 1 + row % 6,
                7 + row * 7 % 41, 48 + row * row % 953);
    if (fclose(file) != 0) return TALLY_FAIL(FILE, "cannot write in %s", folder);
    return tally_file_replace("./normed.txt", model, strlen(model));
}

static int print_table(const char *folder)
{
    int failures = 0;

    if (!tally_reproducible_is_supported()) {
        fputs("SKIPPED: needs AVX2 or NEON, and float weights\n", stderr);
        return 77;
    }
    if (enter_folder(folder)) {
        fprintf(stderr, "FAIL: %s\n", tally_error_sentence());
        return 1;
    }
    puts(
        "job                weights          samples    train validate    bytes   remote pushes "
        "staleness details  resumed  resized  file-lost");
    tally_reproducible_begin();
    for (const job *j = jobs; j < jobs + sizeof jobs / sizeof *jobs; j++) {
        if (print_row(j) == TALLY_OK) continue;
        fprintf(stderr, "FAIL: %s: %s\n", j->name, tally_error_sentence());
        failures++;
    }
    tally_reproducible_end();
    return failures > 0;
}

static tally_status compare_pairs(tally_comm *c, void *context)
{
    (void)context;
    for (size_t i = 0; i < sizeof pairs / sizeof *pairs; i++) {
        trial shared = {pairs[i][0]}, sent = {pairs[i][1]};

        TALLY_TRY(train(c, &shared));
        TALLY_TRY(train(c, &sent));
        if (shared.hash != sent.hash)
            return TALLY_FAIL(MISMATCH, "other weights than with %s", sent.settings);
    }
    return TALLY_OK;
}

int main(int count, char **words)
{
    if (count > 1) return print_table(words[1]);
    const tally_status status = tally_launch("mpi", compare_pairs, NULL);

    if (status) fprintf(stderr, "FAIL: %s\n", tally_error_sentence());
    return (int)status;
}
