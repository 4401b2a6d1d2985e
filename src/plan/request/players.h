/* players.h — --model, given once for each player of a game. */

#ifndef TALLY_PLAN_REQUEST_PLAYERS_H
#define TALLY_PLAN_REQUEST_PLAYERS_H

#include "plan/request/settings.h"

/* "mlp:hidden=8" of "generator=mlp:hidden=8", and of itself. */
const char *tally_players_model(const char *value);

/* Settings of models that are meant for players become keys of their game.  Returns
 * TALLY_OPTION where it has no such players.  May be called again. */
tally_status tally_players_assign(settings *s);

#endif
