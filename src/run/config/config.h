/* config.h — the settings (plan/request/settings.h) of a tally_run.  run->config points to them, and
 * run->options to their resolved options. */

#ifndef TALLY_RUN_CONFIG_H
#define TALLY_RUN_CONFIG_H

#include "tally/run.h"

#include "plan/request/settings.h"

/* Creates run->config if it is NULL, and gives it what the program has set in the run's fields. */
tally_status run_open_settings(tally_run *run);

static inline settings *run_settings(const tally_run *run)
{
    return run->config;
}

/* Points run->options to the options that a function has resolved, and returns that function's status. */
tally_status run_show_options(tally_run *run, tally_status status);

/* plan_resolve and tally_settings_check for runs. */
tally_status run_plan_resolve(tally_run *run);
tally_status tally_config_check(const tally_run *run, int ranks);

/* Adds the settings that `wants` approves of (NULL: all), with their origins.  Local. */
tally_status tally_config_copy(tally_run *to, const settings *from,
                               bool (*wants)(const char *name));

/* run->options <- all options, checked, every member's options spelled out
 * ("momentum:beta=0.9,form=buffer").  May be called again after further settings.
 * It applies no recipe: see plan_resolve.
 * Returns TALLY_OPTION or TALLY_MEMORY.  Local. */
tally_status tally_config_resolve(tally_run *run);

/* Whether anybody has said this, or a key of it, such as model.hidden.  Local. */
bool tally_config_says(const tally_run *run, const char *name);

/* run->options->model <- the same model with what its files say in their place: what is
 * written of the run is then read where they are not.  It stays as it is where that does
 * not *fit.  Fails as those files do.  Local. */
tally_status tally_config_hold(tally_run *run, bool *fits);

/* The data, of a text whose rows have no length yet, <- with the one that the
 * model reads.  Local. */
tally_status tally_config_fit(settings *s);

/* Records what --validate came to on the open data: its size (data/holdout.h), and the
 * number of samples.  Local. */
tally_status tally_config_hold_out(tally_run *run, double size, uint64_t count);

/* Frees the settings and the options; safe on a zeroed run. */
void tally_config_close(tally_run *run);

/* tally_settings_take, as from the command line, and tally_settings_read. */
tally_status tally_config_take(tally_run *run, const json_t *options,
                               bool (*wants)(const char *name));

tally_status tally_config_read(tally_run *run, const char *path,
                               const json_t *description,
                               bool (*wants)(const char *name));

/* ---- precision.c ---- */

/* If the precision is still automatic, replaces it by the fastest that all ranks have, and
 * says which.  Returns the first failure, `earlier` included.  Collective. */
tally_status tally_precision_agree(tally_run *run, tally_status earlier);

/* ---- preflight.c ---- */

/* Returns TALLY_OPTION when a member would refuse its own options once the data is read.
 * Local. */
tally_status tally_preflight_check_options(const tally_config *o);

/* Returns TALLY_OPTION when the comm is not what the options ask for, or when a member
 * would refuse its number of ranks.  Local. */
tally_status tally_preflight_check_ranks(const tally_config *o, const tally_comm *c);

/* ---- unused.c ---- */

/* Whether no selected member reads the option, or one declares that it ignores it. */
bool tally_option_is_ignored(const tally_selection *s, const tally_choice *x);

/* Warns run->observer, on rank 0, of each option that differs from its default and that
 * nothing in the opened run reads.  Local. */
void tally_unused_warn(const tally_run *run);

#endif
