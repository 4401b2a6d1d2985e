/* players.c — --model, given once for each player of a game.
 *
 *     --model cnn --model mlp        all players, in the game's order
 *     --model generator=mlp          one, by its name
 *
 * Both become game.generator=mlp, so that a run folder has them with the game.  Players with
 * models are those options of a game whose range is GAME_MODEL. */

#include "base/aliases.h"
#include "base/text.h"
#include "plan/request/names.h"
#include "train/research/task/games/game.h"

#include <stdio.h>
#include <string.h>

typedef struct cast {
    const char *game, *player[TALLY_GAME_MOST];
    size_t count;
    char names[256];
} cast;

const char *tally_players_model(const char *value)
{
    size_t name = strcspn(value, ":=");

    return value[name] == '=' ? value + name + 1 : value;
}

static bool is_model(const setting *x, bool named)
{
    return strcmp(x->name, "model") == 0 &&
           named == (tally_players_model(x->value) != x->value);
}

static bool trainer_plays(const settings *s)
{
    const setting *chosen = tally_settings_winner(s, "trainer");
    const tally_about *trainer =
        chosen ? tally_spec_member(&tally_trainer_family, chosen->value) : NULL;
    const tally_substring game = {"game", strlen("game")};

    return trainer &&
           tally_declaration_has(trainer->brings, TALLY_READS, game, trainer, NULL);
}

static tally_status find_cast(const settings *s, cast *c)
{
    const setting *chosen = tally_settings_winner(s, "game");
    const tally_game_ops *game;
    size_t used = 0;

    if (!chosen || !trainer_plays(s)) return TALLY_OK;
    TALLY_TRY(tally_game_find(chosen->value, &game));
    c->game = game->about.name;
    for (const tally_option *o = game->about.options; o && o->name; o++) {
        if (!o->range || strcmp(o->range, GAME_MODEL) != 0 ||
            c->count == TALLY_GAME_MOST)
            continue;
        tally_text_append(c->names, sizeof c->names, &used, "%s%s", used ? ", " : "",
                          o->name);
        c->player[c->count++] = o->name;
    }
    return TALLY_OK;
}

static tally_status give(settings *s, setting *x, const char *player)
{
    char key[TALLY_LABEL_MOST];

    snprintf(key, sizeof key, "game.%s", player);
    return tally_settings_replace(s, x, key, tally_players_model(x->value));
}

static tally_status give_by_name(const cast *c, settings *s, setting *x)
{
    size_t n = strcspn(x->value, "=");

    if (c->count == 0)
        return TALLY_FAIL(
            OPTION,
            "--model %s names the player %.*s, but this run has no players with models; "
            "use --trainer game --game gan",
            x->value, (int)n, x->value);
    for (size_t i = 0; i < c->count; i++)
        if (tally_substring_is((tally_substring){x->value, n}, c->player[i]))
            return give(s, x, c->player[i]);
    return TALLY_FAIL(OPTION, "game %s has no player %.*s; it has %s", c->game, (int)n,
                      x->value, c->names);
}

/* One alone is the model that all options of a run have, which plan/method/validation.c judges. */
static tally_status give_in_order(const cast *c, settings *s, tally_origin origin)
{
    size_t given = 0;

    for (size_t i = 0; i < s->count; i++)
        given += s->at[i].origin == origin && is_model(&s->at[i], false);
    if (given < 2 || c->count == 0) return TALLY_OK;
    if (given != c->count)
        return TALLY_FAIL(OPTION,
                          "%zu models are given, but game %s has %zu players: %s",
                          given, c->game, c->count, c->names);
    for (size_t i = 0, next = 0; i < s->count && next < c->count; i++)
        if (s->at[i].origin == origin && is_model(&s->at[i], false))
            TALLY_TRY(give(s, &s->at[i], c->player[next++]));
    return TALLY_OK;
}

tally_status tally_players_assign(settings *s)
{
    cast c = {0};

    TALLY_TRY(find_cast(s, &c));
    for (size_t i = 0; i < s->count; i++)
        if (is_model(&s->at[i], true)) TALLY_TRY(give_by_name(&c, s, &s->at[i]));
    TALLY_TRY(give_in_order(&c, s, TALLY_FROM_FILE));
    return give_in_order(&c, s, TALLY_FROM_COMMAND);
}
