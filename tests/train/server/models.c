/* models.c — every model learns by every strategy and consistency, and resumes.
 *
 * All three lists are those of the families: a new model fails here until it has a row in
 * `recipes`, and a new strategy or consistency is tested without a change. */

#include "base/declaration.h"
#include "data/io/archive.h"
#include "data/scratch.h"
#include "kernels/random/random.h"
#include "run/example.h"
#include "support/errand.h"
#include "support/expect.h"
#include "support/manual.h"
#include "train/server/session.h"

#include <math.h>
#include <stdio.h>
#include <string.h>

enum { STEPS = 20, WORKERS = 2, CLASSES = 3, SIDE = 12 };

typedef enum data_kind { VECTORS, GRAPH, IMAGES, TEXT } data_kind;

/* A tiny form of a model. */
typedef struct recipe {
    const char *model;
    double sgd_rate;
    data_kind data;
    bool dense; /* the trainers admm and layerwise must accept it */
} recipe;

static const recipe recipes[] = {
    {"softmax",                                                    0.05,  VECTORS, false},
    {"mlp:hidden=12x12",                                           0.05,  VECTORS, true },
    {"gamlp:hidden=12,layers=3,init=he",                           0.02,  GRAPH,   true },
    {"lenet:init=he",                                              0.005, IMAGES,  false},
    {"cnn:channels=4,size=3,hidden=12",                            0.04,  IMAGES,  false},
    {"resnet:depth=8",                                             0.02,  IMAGES,  false},
    {"localmixer:channels=12,groups=2",                            0.05,  VECTORS, false},
    {"transformer:layers=1,heads=2,width=8,block=8,deviation=0.2", 0.05,  TEXT,    false},
    {"file:lines=dense out=12;batch_renorm;relu;dense",            0.03,  VECTORS, false},
};

/* ---- data ---- */

static FILE *create(const char *folder, const char *split, const char *name)
{
    char file_name[64];

    snprintf(file_name, sizeof file_name, "%s%s", split, name);
    FILE *file = fopen(below(folder, file_name), "wb");
    cr_assert(file != NULL);
    return file;
}

/* Noise, with bright rows at a height that depends on the class. */
static void write_images(const char *folder, const char *split, unsigned char count)
{
    const unsigned char image_header[] = {0, 0, 8, 3,    0, 0, 0, count,
                                          0, 0, 0, SIDE, 0, 0, 0, SIDE};
    const unsigned char label_header[] = {0, 0, 8, 1, 0, 0, 0, count};
    FILE *images = create(folder, split, "-images-idx3-ubyte");
    FILE *labels = create(folder, split, "-labels-idx1-ubyte");

    fwrite(image_header, 1, sizeof image_header, images);
    fwrite(label_header, 1, sizeof label_header, labels);
    for (int i = 0; i < count; i++) {
        fputc(i % CLASSES, labels);
        for (int k = 0; k < SIDE * SIDE; k++) {
            int noise = (int)(tally_random(count, TALLY_FOR_TESTS, i, k) % 60);

            fputc(noise + (k / SIDE <= 4 * (i % CLASSES) ? 180 : 0), images);
        }
    }
    cr_assert(eq(int, fclose(images) | fclose(labels), 0));
}

static void write_text(const char *folder)
{
    FILE *text = create(folder, "", "text.txt");

    for (int i = 0; i < 100; i++)
        fputs("a cat sat at a mat ", text);
    cr_assert(eq(int, fclose(text), 0));
}

/* A ring whose thirds are the classes.  Each node has a feature of its class, and noise. */
static void write_graph(void)
{
    enum { NODES = 300, ENTRIES = 2 * NODES, NOISY = 5 };

    double ones[ENTRIES], neighbors[ENTRIES], features[ENTRIES], values[ENTRIES];
    double starts[NODES + 1] = {0}, labels[NODES];

    for (size_t i = 0; i < NODES; i++) {
        size_t label = i * CLASSES / NODES, before = (i + NODES - 1) % NODES;
        size_t after = (i + 1) % NODES;

        ones[2 * i] = ones[2 * i + 1] = values[2 * i + 1] = 1;
        values[2 * i] = 2;
        neighbors[2 * i] = (double)(before < after ? before : after);
        neighbors[2 * i + 1] = (double)(before < after ? after : before);
        features[2 * i] = labels[i] = (double)label;
        features[2 * i + 1] =
            (double)(CLASSES + tally_random(1, TALLY_FOR_TESTS, i, 0) % NOISY);
        starts[i + 1] = (double)(2 * i + 2);
    }
    const array arrays[] = {
        {"adj_data",     "<f4", ENTRIES,   ones                                    },
        {"adj_indices",  "<i4", ENTRIES,   neighbors                               },
        {"adj_indptr",   "<i4", NODES + 1, starts                                  },
        {"adj_shape",    "<i8", 2,         (const double[]){NODES, NODES}          },
        {"attr_data",    "<f4", ENTRIES,   values                                  },
        {"attr_indices", "<i4", ENTRIES,   features                                },
        {"attr_indptr",  "<i4", NODES + 1, starts                                  },
        {"attr_shape",   "<i8", 2,         (const double[]){NODES, CLASSES + NOISY}},
        {"labels",       "<i8", NODES,     labels                                  },
    };
    archive_write("graph.npz", arrays, sizeof arrays / sizeof *arrays, 0);
}

static void describe_data(char *to, size_t size, data_kind kind, const char *folder)
{
    if (kind == IMAGES)
        snprintf(to, size, "data=idx:dir=%s batch=2", folder);
    else if (kind == GRAPH)
        snprintf(to, size, "data=graph:file=%s,hops=2,per_class=70,validate=30,test=60",
                 scratch_path("graph.npz"));
    else if (kind == TEXT)
        snprintf(to, size, "data=text:file=%s/text.txt batch=2", folder);
    else
        snprintf(to, size, "data=synthetic:features=8,train=240,test=60,noise=0.5");
}

/* ---- one model by one method ---- */

typedef struct trial {
    const recipe *recipe;
    const char *folder;
    char data[400];
    double first_loss; /* of the initial weights */
} trial;

static tally_status score_initial_weights(tally_comm *c, void *context)
{
    trial *t = context;
    tally_run r = {0};
    tally_score score = {0};
    tally_status status = tally_run_set(&r, "model", t->recipe->model);

    if (!status) status = errand_set(&r, t->data);
    if (!status) status = open_manual(&r, c);
    if (!status) status = tally_run_score(&r, TALLY_TEST, &score);
    t->first_loss = score.loss_sum / (double)score.count;
    tally_run_close(&r);
    return status;
}

/* An exact method resumes bit for bit.  The others lose what was under way, and what the
 * workers had of their own: they must keep three quarters of their progress. */
static void expect_resumed(const trial *t, const session *whole, bool exact)
{
    session resumed = *whole;

    session_rewind(whole->out);
    resumed.resumes = true;
    expect_ok(session_run(&resumed));
    cr_expect(eq(u64, resumed.steps, whole->steps));
    if (exact)
        cr_expect(resumed.weights == whole->weights &&
                      resumed.buffers == whole->buffers,
                  "%s, %s: resumed with other bits", whole->model, whole->more);
    cr_expect(le(dbl, fabs(resumed.loss - whole->loss),
                 exact ? 0 : (t->first_loss - whole->loss) / 4),
              "%s, %s: loss %g, resumed %g", whole->model, whole->more, whole->loss,
              resumed.loss);
}

static void expect_learns(const trial *t, const char *method, bool needs_dense,
                          bool exact)
{
    char out[300], settings[512];
    session s = {.model = t->recipe->model,
                 .settings = settings,
                 .more = method,
                 .ranks = WORKERS + (strstr(method, "trainer=server") != NULL),
                 .out = out};

    snprintf(out, sizeof out, "%s/run", t->folder);
    snprintf(settings, sizeof settings, "%s steps=%d checkpoint_every=%d", t->data,
             STEPS, STEPS * 4 / 5);
    tally_status status = session_run(&s);
    bool refused = !s.opened && (status == TALLY_OPTION || status == TALLY_UNSUPPORTED);

    if (!(needs_dense && refused && !t->recipe->dense)) {
        cr_assert(eq(int, status, TALLY_OK), "%s, %s: %s", s.model, method,
                  tally_error_sentence());
        cr_expect(lt(dbl, s.loss, 0.9 * t->first_loss), "%s, %s: loss %g, at first %g",
                  s.model, method, s.loss, t->first_loss);
        expect_resumed(t, &s, exact);
    }
    example_remove(out);
}

/* ---- one model by all ---- */

static void try_strategy(const trial *t, const tally_strategy_ops *strategy)
{
    if (!strategy->trainer) return; /* it chooses one of the others */
    bool admm = strncmp(strategy->trainer, "admm", 4) == 0;
    bool layerwise = strcmp(strategy->trainer, "layerwise") == 0;
    char method[128];

    if (strcmp(strategy->trainer, "server") == 0) return; /* a consistency, below */
    if (admm)
        snprintf(method, sizeof method, "strategy=%s trainer.deviation=0",
                 strategy->about.name);
    else if (layerwise)
        snprintf(method, sizeof method, "strategy=layerwise");
    else if (strategy->rate) /* it takes steps of a fixed length, and has few here */
        snprintf(method, sizeof method, "strategy=%s rate=0.003", strategy->about.name);
    else
        snprintf(method, sizeof method, "strategy=%s rule=sgd rate=%g",
                 strategy->about.name, t->recipe->sgd_rate);
    expect_learns(t, method, admm || layerwise, true);
}

/* Short turns, so that workers with local steps push often in so short a run. */
static void try_consistency(const trial *t, const tally_about *consistency)
{
    const bool needs_momentum = strcmp(consistency->name, "lookahead") == 0;
    const char *turns = "";
    char method[200];

    for (const tally_option *o = consistency->options; o && o->name; o++) {
        if (strcmp(o->name, "every") == 0) turns = "consistency.every=2";
        if (strcmp(o->name, "push") == 0)
            turns = "consistency.push=2 consistency.pull=2";
    }
    snprintf(method, sizeof method, "trainer=server consistency=%s %s rule=%s rate=%g",
             consistency->name, turns, needs_momentum ? "momentum" : "sgd",
             t->recipe->sgd_rate / (needs_momentum ? 10 : 1));
    expect_learns(t, method, false, strcmp(consistency->name, "bsp") == 0);
}

static const recipe *find_recipe(const char *model)
{
    for (size_t i = 0; i < sizeof recipes / sizeof *recipes; i++) {
        size_t length = strcspn(recipes[i].model, ":");

        if (strlen(model) == length && strncmp(recipes[i].model, model, length) == 0)
            return &recipes[i];
    }
    return NULL;
}

static void try_model(const char *model, const char *folder)
{
    trial t = {.recipe = find_recipe(model), .folder = folder};
    const tally_about *about;

    if (!t.recipe) {
        cr_fail("model %s has no recipe", model);
        return;
    }
    describe_data(t.data, sizeof t.data, t.recipe->data, folder);
    expect_ok(tally_launch("self", score_initial_weights, &t));
    for (size_t i = 0; (about = tally_family_at(&tally_strategy_family, i)); i++)
        try_strategy(&t, (const void *)about);
    for (size_t i = 0; (about = tally_family_at(&tally_consistency_family, i)); i++)
        try_consistency(&t, about);
}

Test(models, learn_and_resume_by_every_strategy_and_consistency, .init = scratch_open,
     .fini = scratch_close)
{
    const char *folder = example_directory();
    const tally_about *model;

    write_images(folder, "train", 240);
    write_images(folder, "t10k", 15);
    write_text(folder);
    write_graph();
    for (size_t i = 0; (model = tally_family_at(&tally_model_family, i)); i++)
        if (!tally_provides(model, NULL,
                            "pretrained")) /* it needs a folder of weights */
            try_model(model->name, folder);
    example_remove(folder);
}
