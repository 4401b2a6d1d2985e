/* names.h — from what a user types to the names that settings are stored under. */

#ifndef TALLY_PLAN_REQUEST_NAMES_H
#define TALLY_PLAN_REQUEST_NAMES_H

#include "base/aliases.h"
#include "plan/request/settings.h"

/* field <- the stored name of an option: "batch" for "batch-size", "rule.beta2" for
 * "optimizer.beta2".  An unknown name stays, with '_' for '-'.  Returns field. */
const char *tally_config_field(const char *typed, char field[TALLY_LABEL_MOST]);

/* Rewrites a setting with stored names: "loss", "mse" becomes "loss", "squared".  A
 * compression method that is an exchange, such as powersgd, becomes that exchange.
 * Returns the value: `value` itself, or `buffer`. */
const char *tally_config_canonical(char field[TALLY_LABEL_MOST], const char *value,
                                   char buffer[TALLY_SPEC_MOST]);

/* If *model is a path rather than a spec, points it to the spec of the pretrained model in
 * that folder.  Returns the errors of reading its config. */
tally_status tally_config_detect_model(const char **model, char spec[TALLY_SPEC_MOST]);

/* If *adapter is a PEFT folder or its name on the Hub, points it to the spec that loads it. */
tally_status tally_config_detect_adapter(const char **adapter,
                                         char spec[TALLY_SPEC_MOST]);

/* Whether this value of --data names a file or folder, not a member. */
bool tally_config_is_path(const char *data);

/* Returns TALLY_OPTION if this value of --data, as it was typed, may mean both a source and a file or
 * folder.  Either argument may be NULL.  Local. */
tally_status tally_config_check_data_name(const settings *s, const char *word);

/* That check for the --data that a resolved run was given.  Local. */
tally_status tally_config_check_data(const settings *s);

/* Replaces a path given to --data by the source that reads it.  Local. */
tally_status tally_config_detect_data(settings *s);

/* ---- players.c ---- */

/* "mlp:hidden=8" of "generator=mlp:hidden=8", and of itself. */
const char *tally_players_model(const char *value);

/* Settings of models that are meant for players become keys of their game.  Returns
 * TALLY_OPTION where it has no such players.  May be called again. */
tally_status tally_players_assign(settings *s);

#endif
