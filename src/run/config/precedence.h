/* precedence.h — of all that was said about an option, what counts. */

#ifndef TALLY_RUN_CONFIG_PRECEDENCE_H
#define TALLY_RUN_CONFIG_PRECEDENCE_H

#include "run/config/config.h"

typedef struct setting {
    tally_origin origin;
    char *where, *name, *value; /* owned; name: "rate", "rule", "rule.beta2" */
} setting;

/* What run->config points to. */
typedef struct settings {
    tally_config *resolved; /* owned; NULL before the first resolve */
    setting *at;            /* owned */
    size_t count, room;
    tally_origin origin; /* of the settings to come */
    char *where;         /* owned */
    bool shares;         /* run/footprint.h allows it */
} settings;

/* The family of that name which a tally_config has a field for, or NULL. */
const tally_family *tally_settings_family(const char *name);

/* What a person types for a field: "precision" for compute, else its own name.  '_' stands
 * where the flag has '-'. */
const char *tally_settings_flag(const char *name);

/* The setting of that name which wins, or NULL. */
const setting *tally_settings_winner(const settings *s, const char *name);

/* Whether the trainer is game. */
bool tally_settings_play(const settings *s);

/* spec <- that of a family, before its keys; *from: the origin below which keys are
 * void. */
tally_status tally_settings_spec(const settings *s, const tally_option *o,
                                 char spec[TALLY_SPEC_MOST], tally_origin *from);

enum { TALLY_BROUGHT_MOST = 128 }; /* bytes of a value that a member brings */

/* The value of an option that is no family, maybe in room; NULL: it has none. */
const char *tally_settings_value(const settings *s, const tally_option *o,
                                 char room[TALLY_BROUGHT_MOST]);

/* The default that the trainer brings for a key of that model, in room, or NULL. */
const char *tally_settings_model_key(const settings *s, const char *model,
                                     const char *key, char room[TALLY_BROUGHT_MOST]);

#endif
