/* gan.c — a generative adversarial network.
 *
 *     max over D, min over G:   E log s(D(x)) + E log(1 - s(D(G(z)))),   z ~ N(0, I)
 *
 * or, with loss=wasserstein, E D(x) - E D(G(z)) of Arjovsky, Chintala and Bottou,
 * Wasserstein GAN, 2017, arXiv:1701.07875, but without a Lipschitz bound on D.
 * Gradient descent-ascent then drops modes, and competitive solvers do not.
 *
 * s is the logistic function.  Goodfellow et al., Generative Adversarial Networks,
 * 2014, arXiv:1406.2661.  D is the first player; its loss is the one reported, and is 2
 * log 2 = 1.386 at chance.  The game is zero-sum: G has no non-saturating loss.  Any
 * model without running statistics can be a player. */

#include "model/net.h"
#include "train/research/task/games/game.h"

#include <stdlib.h>
#include <string.h>

typedef struct gan {
    uint64_t latent;
    char *discriminator, *generator;
    int loss;
} gan;

enum { MINIMAX, WASSERSTEIN };

static const tally_option options[] = {
    TALLY_OPTION(COUNT, gan, latent, "16", "[1, 1e6]",
                 "dimension of the latent noise vector"),
    TALLY_OPTION(TEXT, gan, discriminator, "mlp:hidden=128x128", GAME_MODEL,
                 "model of the discriminator; or the first --model"),
    TALLY_OPTION(TEXT, gan, generator, "mlp:hidden=128x128", GAME_MODEL,
                 "model of the generator; or the second --model"),
    TALLY_OPTION(CHOICE, gan, loss, "minimax", "minimax|wasserstein",
                 "adversarial loss: log probabilities, or the difference of two "
                 "means"),
    TALLY_END,
};

/* game->inner */
typedef struct nets {
    tally_layout kept;
    tally_net discriminator, generator;
} nets;

/* ---- the players ---- */

/* Its tensors begin with the player's name: "generator.dense1.weight". */
static tally_status add_player(tally_game *game, const char *name, const char *model,
                               const tally_source *reads, tally_net *net)
{
    nets *n = game->inner;
    size_t first = game->layout->count;

    net->layout = game->layout;
    net->kept = &n->kept;
    TALLY_TRY(tally_game_begin_player(game, name));
    TALLY_TRY(tally_net_build(net, model, reads));
    tally_game_prefix_tensors(game->layout, first, name);
    tally_game_end_player(game);
    if (n->kept.length == 0) return TALLY_OK;
    return TALLY_FAIL(OPTION,
                      "game gan: %s %s keeps running statistics, which players do not "
                      "support; use layer_norm or group_norm",
                      name, model);
}

static tally_status open(tally_game *game)
{
    const gan *o = game->options;
    tally_source real_samples = *game->source,
                 noise = {.features = (size_t)o->latent,
                          .classes = game->source->features};

    game->inner = calloc(1, sizeof(nets));
    if (!game->inner) return TALLY_FAIL(MEMORY, "no memory for game gan");
    if (real_samples.labels > 1)
        return TALLY_FAIL(
            OPTION, "game gan generates real-valued samples, but the data is text");
    nets *n = game->inner;
    real_samples.classes = 1;
    game->noise = (size_t)o->latent;
    TALLY_TRY(add_player(game, "discriminator", o->discriminator, &real_samples,
                         &n->discriminator));
    return add_player(game, "generator", o->generator, &noise, &n->generator);
}

static void close(tally_game *game)
{
    nets *n = game->inner;

    if (!n) return;
    tally_net_close(&n->discriminator);
    tally_net_close(&n->generator);
    tally_layout_close(&n->kept);
    free(n);
}

static tally_status init(const tally_game *game, uint64_t seed, tally_real *w)
{
    const nets *n = game->inner;

    memset(w, 0, game->layout->length * sizeof *w);
    TALLY_TRY(tally_game_init_net(&n->discriminator, seed, w));
    return tally_game_init_net(&n->generator, seed, w);
}

/* ---- the loss ---- */

static tally_node *apply(const tally_net *net, tally_graph *g, tally_node *x)
{
    net_weights weights = {.reads = x};
    tally_node *y = tally_net_nodes(net, g, true, &weights);

    tally_net_weights_close(&weights);
    return y;
}

/* log(1 + e^x) = max(x, 0) + log(1 + e^-|x|), summed over the samples. */
static tally_node *softplus(tally_graph *g, tally_node *x)
{
    tally_node *above = tally_relu(g, x);
    tally_node *size = tally_sub(g, tally_times(g, above, 2), x);
    tally_node *rest = tally_exp(g, tally_times(g, size, -1));
    tally_node *each = tally_add(g, above, tally_log(g, tally_plus(g, rest, 1)));

    return tally_sum_over(g, each, TALLY_ALL);
}

static tally_node *draw(const tally_game *game, tally_graph *g, tally_node *const *w)
{
    const nets *n = game->inner;

    (void)w; /* layers find theirs in the layout */
    return apply(&n->generator, g, tally_game_noise(game, g));
}

static void define(const tally_game *game, tally_graph *g, tally_node *const *w,
                   tally_node **loss)
{
    const nets *n = game->inner;
    tally_node *real = apply(&n->discriminator, g, tally_game_samples(game, g)),
               *made = apply(&n->discriminator, g, draw(game, g, w));

    if (((const gan *)game->options)->loss == WASSERSTEIN)
        loss[0] = tally_sum_over(g, tally_sub(g, made, real), TALLY_ALL);
    else
        loss[0] =
            tally_add(g, softplus(g, tally_times(g, real, -1)), softplus(g, made));
}

const tally_game_ops tally_game_gan = {
    .about = {.name = "gan",
              .brief = "generative adversarial network: a generator against a "
                       "discriminator", //
              .paper = "Goodfellow et al. 2014, arXiv:1406.2661",
              .options = options,
              .options_size = sizeof(gan),
              .brings = "rate=0.001"},
    .opposed = true,
    .reads = true,
    .solver = "acgd",
    .open = open,
    .define = define,
    .init = init,
    .draw = draw,
    .close = close,
};
