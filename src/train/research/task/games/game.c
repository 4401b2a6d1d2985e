/* game.c — the family of games, and their players. */

#include "train/research/task/games/game.h"

#include "model/net.h"

#include <stdio.h>
#include <string.h>

static const tally_about *const members[] = {
#define GAME(name) &tally_game_##name.about,
#include "train/research/task/games/list.def"
#undef GAME
    NULL};

const tally_family tally_game_family = {
    .name = "game",
    .flag = "--game",
    .brief = "the differentiable game that --trainer game solves",
    .members = members,
};

tally_status tally_register_game(const tally_game_ops *ops)
{
    if (!ops->open || !ops->define)
        return TALLY_FAIL(OPTION, "game %s needs open and define", ops->about.name);
    return tally_family_register(&tally_game_family, &ops->about);
}

tally_status tally_game_find(const char *spec, const tally_game_ops **ops)
{
    char name[64];
    const tally_about *about;

    snprintf(name, sizeof name, "%.*s", (int)strcspn(spec, ":"), spec);
    TALLY_TRY(tally_family_find(&tally_game_family, name, &about));
    *ops = (const tally_game_ops *)(const void *)about;
    return TALLY_OK;
}

/* ---- players ---- */

tally_status tally_game_begin_player(tally_game *game, const char *name)
{
    const tally_layout *layout = game->layout;
    tally_player *p = &game->player[game->count];

    if (game->count == TALLY_GAME_MOST)
        return TALLY_FAIL(
            OPTION, "game %s: cannot add player %s, because the limit is %d players",
            game->ops->about.name, name, TALLY_GAME_MOST);
    *p = (tally_player){
        .first_tensor = layout->count, .span = {layout->length, 0}
    };
    snprintf(p->name, sizeof p->name, "%s", name);
    game->count++;
    return TALLY_OK;
}

void tally_game_end_player(tally_game *game)
{
    tally_player *p = &game->player[game->count - 1];

    p->tensors = game->layout->count - p->first_tensor;
    p->span.count = game->layout->length - p->span.first;
}

tally_status tally_game_add(tally_game *game, const char *name, size_t dimensions,
                            const size_t *shape)
{
    size_t length = strcspn(name, ".");
    char player[sizeof game->player->name];
    bool is_new;

    snprintf(player, sizeof player, "%.*s", (int)length, name);
    is_new =
        game->count == 0 || strcmp(game->player[game->count - 1].name, player) != 0;
    if (is_new) TALLY_TRY(tally_game_begin_player(game, player));
    TALLY_TRY(tally_layout_add(game->layout, name, TALLY_WEIGHT, dimensions, shape));
    tally_game_end_player(game);
    return TALLY_OK;
}

tally_status tally_game_init_net(const tally_net *net, uint64_t seed, tally_real *w)
{
    for (size_t i = 0; i < net->count; i++)
        if (net->layers[i].ops->init)
            TALLY_TRY(net->layers[i].ops->init(&net->layers[i], seed, w));
    return TALLY_OK;
}

/* ---- what define reads ---- */

tally_node *tally_game_tensor(tally_graph *g, size_t slot, const tally_tensor *t)
{
    return tally_input(g, slot, t->span.first, tally_shape_of(t->dimensions, t->shape));
}

tally_node *tally_game_samples(const tally_game *game, tally_graph *g)
{
    return tally_input(g, GAME_SAMPLES, 0, tally_rows_of(1, &game->source->features));
}

tally_node *tally_game_noise(const tally_game *game, tally_graph *g)
{
    return tally_input(g, GAME_NOISE, 0, tally_rows_of(1, &game->noise));
}

tally_node *tally_game_given(tally_graph *g, size_t offset, tally_shape s)
{
    return tally_input(g, GAME_GIVEN, offset, s);
}

void tally_game_prefix_tensors(tally_layout *layout, size_t first, const char *player)
{
    for (size_t i = first; i < layout->count; i++) {
        char *name = layout->tensors[i].name, whole[2 * TALLY_NAME_MOST];

        snprintf(whole, sizeof whole, "%s.%s", player, name);
        snprintf(name, TALLY_NAME_MOST, "%.*s", TALLY_NAME_MOST - 1, whole);
    }
}
