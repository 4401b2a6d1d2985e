/* kv_cache.c — a net of texts that reads token by token, and remembers those before.
 *
 *     at place t, in each attention:
 *     (q, k, v) = W x + b,   K[t] <- k,   V[t] <- v
 *     y = sum over j <= t of softmax(q K[j] / sqrt(width of a head)) V[j]
 *
 * Vaswani et al., Attention Is All You Need, 2017, equation 1, of one query.  All other
 * layers see a place by itself: they are the net's own, for rows of one place.  So a token
 * costs one place, not all of them; 2 × width values of each place and attention are kept.
 */

#include "model/kv_cache.h"

#include "graph/op/affine.h"
#include "model/layer/attention.h"
#include "model/net.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

enum { PLACE = NET_TARGETS + 1 }; /* the input that says where the token stands */

/* Of one attention. */
typedef struct memory {
    size_t heads, width, room; /* width: of all heads; room: places */
    bool rotary;
    tally_real *keys;   /* width × room; owned, with all below in one block */
    tally_real *values; /* room × width */
    tally_real *scores; /* room */
    tally_real *query;  /* width */
} memory;

struct tally_token_reader {
    size_t count, classes;
    tally_layer *layers; /* the net's, for one place; owned, as is all below */
    memory *memories;    /* of each layer; most are empty */
    size_t places;       /* where the vectors of the places are among the weights */
    size_t width;        /* of such a vector; 0: there are none */
    tally_graph *graph;
    tally_graph_plan *plan;
};

/* ---- attention ---- */

/* As graph/op/rotate.c: pairs turned by an angle that grows with the place. */
static void rotate(tally_real *x, size_t head, size_t place)
{
    size_t half = head / 2;

    for (size_t i = 0; i < half; i++) {
        double u = (double)place * pow(1e4, -2.0 * (double)i / (double)head);
        tally_real c = (tally_real)cos(u), s = (tally_real)sin(u);
        tally_real a = x[i], b = x[i + half];

        x[i] = a * c - b * s;
        x[i + half] = a * s + b * c;
    }
}

/* s[0..n) <- what they are of their sum, once exponentials. */
static void weigh(tally_real *s, size_t n)
{
    tally_real most = s[0], sum = 0;

    for (size_t j = 1; j < n; j++)
        if (s[j] > most) most = s[j];
    for (size_t j = 0; j < n; j++)
        sum += s[j] = (tally_real)exp((double)(s[j] - most));
    for (size_t j = 0; j < n; j++)
        s[j] /= sum;
}

/* y <- what one head, which begins at value `first`, takes in at `place`. */
static void attend(const memory *m, size_t first, size_t place, tally_real *y)
{
    size_t head = m->width / m->heads, n = place + 1;
    const tally_real scale = (tally_real)(1 / sqrt((double)head));
    tally_real *restrict s = m->scores;

    memset(s, 0, n * sizeof *s);
    memset(y, 0, head * sizeof *y);
    for (size_t k = first; k < first + head; k++) {
        const tally_real q = m->query[k] * scale, *restrict keys =
                                                      m->keys + k * m->room;

        for (size_t j = 0; j < n; j++)
            s[j] += q * keys[j];
    }
    weigh(s, n);
    for (size_t j = 0; j < n; j++) {
        const tally_real *restrict v = m->values + j * m->width + first;

        for (size_t k = 0; k < head; k++)
            y[k] += s[j] * v[k];
    }
}

/* x: queries, keys and values of one place. */
static tally_status run(const tally_call *c)
{
    const memory *m = *(memory *const *)c->options;
    const tally_real *x = c->x[0]->at;
    size_t place = (size_t)c->pass->step, head = m->width / m->heads;
    tally_real *value = m->values + place * m->width;

    memcpy(m->query, x, m->width * sizeof *x);
    memcpy(value, x + m->width, m->width * sizeof *x); /* the keys, for a moment */
    for (size_t k = 0; k < m->width && m->rotary; k += head) {
        rotate(m->query + k, head, place);
        rotate(value + k, head, place);
    }
    for (size_t k = 0; k < m->width; k++)
        m->keys[k * m->room + place] = value[k];
    memcpy(value, x + 2 * m->width, m->width * sizeof *x);
    for (size_t k = 0; k < m->width; k += head)
        attend(m, k, place, c->y[0]->at + k);
    return TALLY_OK;
}

static void shape(tally_graph *g, tally_node *y)
{
    (void)g;
    y->shape = y->x[0]->shape;
    y->shape.size[2] /= 3;
}

static const tally_operation recall = {
    .about = {.name = "recall",
              .brief = "a place takes in what it asks for of those before",
              .options_size = sizeof(memory *)},
    .shape = shape,
    .run = run,
};

/* The layer's `inner`, while these are its operations. */
static tally_node *define_attention(const tally_layer *l, tally_graph *g,
                                    tally_node *const *x, tally_node *const *w)
{
    const memory *m = l->options;
    tally_node *all =
        tally_affine(g, x[0], w[TALLY_ATTENTION_IN], w[TALLY_ATTENTION_IN_BIAS], false);
    tally_node *y = tally_apply(g, &recall, &m, 1, &all);

    return tally_affine(g, y, w[TALLY_ATTENTION_OUT], w[TALLY_ATTENTION_OUT_BIAS],
                        false);
}

static const tally_layer_ops attention = {.about = {.name = "attention"},
                                          .define = define_attention};

/* ---- embedding ---- */

static tally_node *define_embedding(const tally_layer *l, tally_graph *g,
                                    tally_node *const *x, tally_node *const *w)
{
    size_t width = l->to.size[2];
    tally_node *y =
        tally_apply(g, &tally_op_gather, NULL, 2, (tally_node *[]){x[0], w[0]});

    if (l->tensors == 1) return y;
    return tally_add(g, y, tally_input(g, PLACE, 0, tally_shape_of(1, &width)));
}

static const tally_layer_ops embedding = {.about = {.name = "embedding"},
                                          .define = define_embedding};

/* ---- the net ---- */

static bool is(const tally_layer *l, const char *name)
{
    return strcmp(l->ops->about.name, name) == 0;
}

/* Layers to which a place is a row. */
static bool sees_one_place(const tally_layer *l)
{
    static const char *const names[] = {"layer_norm", "linear",           "branch",
                                        "residual",   "stochastic_depth", "dropout"};

    for (size_t i = 0; i < sizeof names / sizeof *names; i++)
        if (is(l, names[i])) return true;
    return l->ops->in_place;
}

static tally_status open_memory(memory *m, const tally_layer *l)
{
    const tally_attention *o = l->options;
    size_t room = l->from.size[1], width = l->from.size[2];

    *m = (memory){.heads = (size_t)o->heads,
                  .width = width,
                  .room = room,
                  .rotary = o->rotary,
                  .keys =
                      tally_allocate(2 * room * width + room + width, sizeof *m->keys)};
    if (!m->keys) return TALLY_FAIL(MEMORY, "no memory for %zu places", room);
    m->values = m->keys + room * width;
    m->scores = m->values + room * width;
    m->query = m->scores + room;
    return TALLY_OK;
}

static void keep_one_place(tally_shape *s)
{
    if (s->count > 1) s->size[1] = 1;
}

/* One layer as it is for one place. */
static tally_status turn(tally_token_reader *r, size_t i)
{
    tally_layer *l = &r->layers[i];
    size_t places = l->from.size[1];

    if (is(l, "embedding") && i == 0) {
        if (l->tensors == 2) {
            r->places = l->layout->tensors[l->first_tensor + 1].span.first;
            r->width = l->to.size[2];
        }
        l->ops = &embedding;
    } else if (is(l, "attention")) {
        TALLY_TRY(open_memory(&r->memories[i], l));
        l->options = &r->memories[i];
        l->ops = &attention;
    } else if (i == 0 || l->from.count != 3 || !sees_one_place(l)) {
        return TALLY_FAIL(UNSUPPORTED, "layer %s sees all places at once", l->name);
    }
    keep_one_place(&l->from);
    keep_one_place(&l->also);
    keep_one_place(&l->to);
    l->in /= places;
    l->out /= places;
    return TALLY_OK;
}

static tally_status open(tally_token_reader *r, const tally_objective *f)
{
    const tally_layer *layers = tally_net_layers(f, &r->count);

    r->classes = f->source->classes;
    r->layers = calloc(r->count + 1, sizeof *r->layers);
    r->memories = calloc(r->count + 1, sizeof *r->memories);
    r->graph = tally_graph_open(TALLY_EVALUATES);
    if (!r->layers || !r->memories || !r->graph)
        return TALLY_FAIL(MEMORY, "no memory for %zu layers", r->count);
    memcpy(r->layers, layers, r->count * sizeof *layers);
    for (size_t i = 0; i < r->count; i++)
        TALLY_TRY(turn(r, i));
    tally_net net = *layers->net;
    net_weights w = {0};

    net.layers = r->layers;
    keep_one_place(&net.samples);
    tally_output(r->graph, tally_net_nodes(&net, r->graph, false, &w), 0, 0);
    tally_net_weights_close(&w);
    return tally_graph_plan_open(&r->plan, r->graph, 1);
}

tally_status tally_token_reader_open(tally_token_reader **r, const tally_objective *f)
{
    *r = calloc(1, sizeof **r);
    if (!*r) return TALLY_FAIL(MEMORY, "no memory for a net");
    tally_status status = open(*r, f);
    if (!status) return TALLY_OK;
    tally_token_reader_close(*r);
    *r = NULL;
    return status;
}

tally_status tally_token_reader_read(tally_token_reader *r, const tally_real *w,
                                     size_t place, uint32_t token, tally_real *z)
{
    const tally_real x = (tally_real)token;
    const tally_graph_pass pass = {
        .count = {1                                         },
        .input = {[NET_SAMPLES] = &x,
                  [NET_WEIGHTS] = w,
                  [PLACE] = w + r->places + place * r->width},
        .output = {z},
        .weight = 1,
        .step = place
    };

    return tally_graph_plan_run(r->plan, &pass);
}

void tally_token_reader_close(tally_token_reader *r)
{
    if (!r) return;
    tally_graph_plan_close(r->plan);
    tally_graph_close(r->graph);
    for (size_t i = 0; i < r->count && r->memories; i++)
        free(r->memories[i].keys);
    free(r->memories);
    free(r->layers);
    free(r);
}
