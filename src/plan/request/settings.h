/* settings.h — a request or a plan: what was asked for, and the options that follow from it.
 *
 * Settings are kept as they come, and resolved to one tally_config.
 * A higher origin wins over a lower one, and within one origin
 * the later setting wins over the earlier.  In short:
 *
 *     family spec   --rule adam:beta2=0.99   the whole family: keys and specs of lower
 *                                            origins no longer count
 *     family key    --rule.beta2 0.999       into the spec, replacing that key; before
 *                                            or after it
 *     strategy      --strategy vote          fills trainer, exchange and rule where no
 *                                            spec of the same or a higher origin does;
 *                                            one of the same member adds its pairs */

#ifndef TALLY_PLAN_REQUEST_SETTINGS_H
#define TALLY_PLAN_REQUEST_SETTINGS_H

#include "tally/run.h"

#include "base/allocation.h"
#include "plan/method/selection.h"

#include <jansson.h>

enum {
    TALLY_SPEC_MOST = 32 << 10, /* bytes of a member with its options: 1000 layers */
    TALLY_OPTIONS_MOST = 2 * TALLY_SPEC_MOST /* of all options of a run together */
};

/* Where a setting comes from, lowest first. */
typedef enum tally_origin {
    TALLY_FROM_MANIFEST, /* the folder of a run that goes on */
    TALLY_FROM_FILE,     /* a run file */
    TALLY_FROM_COMMAND   /* the command line, or a program that links the library */
} tally_origin;

typedef struct setting {
    tally_origin origin;
    const char *where, *name, *value; /* name: "rate", "rule", "rule.beta2" */
    char flag[32];                    /* the option as it was spelled, without a key */
    const char *typed;                /* the value before any translation, or NULL */
} setting;

/* A value of the rules: below every setting, and above presets and defaults. */
typedef struct derived_value {
    const char *name;  /* "rate", "rule", "rule.beta2" */
    const char *value; /* NULL: the implied default, even if the strategy has another */
    const char *reason;
} derived_value;

enum { DERIVED_VALUES_MAX = 64, DERIVED_REASON_MAX = 320 };

/* What is known about the job before any file is read. */
typedef struct job_kind {
    bool own_objective; /* a program's, in place of a model */
    bool only_evaluates;
    bool keeps_ranks;        /* their numbers must not change */
    bool allows_fewer_hosts; /* some ranks may stay idle */
    bool may_move_rank_0;    /* the run's rank 0 need not be that of the job */
} job_kind;

/* What plan/resume has found out about a request. */
typedef struct resume_state {
    bool is_resumed;       /* its settings include the stored options */
    bool changes_method;   /* except those that followed from another method */
    bool is_repeated;      /* the run has seen this command */
    bool is_outdated;      /* and a later one has changed one of its flags */
    bool is_auto_resumed;  /* it has --auto-resume instead of --resume */
    uint64_t command_hash; /* that names a return to an earlier checkpoint */
    uint64_t workers;      /* of the stored run; 0 if its flags are unknown */
} resume_state;

/* The values of --recipe. */
enum { RECIPE_MANUAL, RECIPE_AUTO, RECIPE_DERIVED };

/* Where the options that no setting gives come from. */
typedef enum plan_mode {
    PLAN_FIXED,   /* the components' defaults, within limits for small jobs */
    PLAN_DERIVED, /* the rules of plan/recipe */
    PLAN_STORED   /* a checkpoint of a derived run; the rules add only what it lacks */
} plan_mode;

/* What a run warns of; 0: nothing. */
typedef struct plan_warnings {
    uint64_t useful_workers; /* the job is too small for more */
    /* A --global-batch-size, and the number of batches that does not divide it. */
    uint64_t wanted_batch, batches;
    uint64_t divided_batch; /* of a rank, if it runs as micro-batches to save memory */
    double higher_rate;     /* the derived one, if a far lower one is given */
} plan_warnings;

/* A zeroed one is empty. */
typedef struct settings {
    tally_config *resolved;    /* owned; NULL before the first resolve */
    tally_selection selection; /* the same, with members and their declarations */
    setting *at;               /* owned */
    size_t count, room;
    job_kind job;
    tally_arena texts;           /* owns the texts of all settings */
    bool shares;                 /* run/footprint.h allows it */
    bool inherits_micro_batches; /* from defaults: see micro_batches.h */
    /* is_provisional: keys may be meant for members that the plan has yet to choose. */
    bool is_provisional;
    bool is_recorded[TALLY_CHOICES_MOST]; /* of each option: by tally_settings_record */
    /* For each option, a message if its implied default was dropped in a conflict, or NULL. */
    const char *dropped[TALLY_CHOICES_MOST];
    resume_state resume;
    const char *complete_specs; /* options whose given spec gets no derived keys */
    const char *flags;    /* that its run stores, as JSON; NULL until it is prepared */
    const char *commands; /* the hashes of those commands; or NULL */
    plan_mode mode;
    const char *why_fixed; /* if --recipe auto keeps the fixed defaults; else NULL */
    bool
        depends_on_rate; /* --lr may be meant for SGD, which only the derived rate can tell */
    bool
        has_epoch_limit; /* validation chooses the length, and the epochs are only its limit */
    plan_warnings warnings;
    derived_value derived[DERIVED_VALUES_MAX];
    size_t derived_count;
} settings;

#define SCOPED_SETTINGS __attribute__((cleanup(tally_settings_close))) settings

/* ---- settings.c ---- */

/* Checks and adds a setting.  where: begins its error messages, such as "run.ini:3"; may be NULL. */
tally_status tally_settings_set_from(settings *s, tally_origin origin,
                                     const char *where, const char *name,
                                     const char *value);

/* The same from the command line or a program. */
tally_status tally_settings_set(settings *s, const char *name, const char *value);

/* Adds the settings that `wants` approves of (NULL: all), with their origins. */
tally_status tally_settings_copy(settings *to, const settings *from,
                                 bool (*wants)(const char *name));

void tally_settings_close(settings *s);

/* Begins the message of a failure with the place of its setting. */
tally_status tally_setting_locate(const char *where, tally_status status);

/* ---- store/options_json.c ---- */

/* Writes the resolved options as lines "name = value", which a run file may hold, into
 * text; options without a value are left out.  Returns TALLY_MEMORY when they do not
 * fit.  Local. */
tally_status tally_config_print(const tally_config *c, char *text, size_t most);

/* The same as an object of strings, {"batch": "32", ...}, owned by the caller; NULL
 * after a failure (a value that is not UTF-8, no memory).  Local. */
json_t *tally_config_json(const tally_config *c);

/* Sets what such an object says, for the names that `wants` approves of (NULL: all). */
tally_status tally_settings_take(settings *s, tally_origin origin,
                                 const json_t *options,
                                 bool (*wants)(const char *name));

/* The same from the description of the run in `path`.  Invalid options return TALLY_FORMAT. */
tally_status tally_settings_read(settings *s, const char *path,
                                 const json_t *description,
                                 bool (*wants)(const char *name));

/* The value of an option in a description; 0 if it is missing or no count. */
uint64_t tally_description_count(const json_t *description, const char *option);

/* ---- precedence.c ---- */

/* A copy of text, which may be NULL, that lives as long as s.  Without memory, s->texts has failed. */
const char *tally_settings_keep(settings *s, const char *text);

/* Adds a checked setting whose texts s already owns. */
tally_status tally_settings_add(settings *s, setting x);

/* Gives one of its settings copies of this name and value. */
tally_status tally_settings_replace(settings *s, const setting *x, const char *name,
                                    const char *value);

/* The option of a tally_config with exactly that name, or NULL. */
const tally_option *tally_settings_option(const char *name);

/* Sets a resolved option to what was found when the run was opened. */
tally_status tally_settings_record(settings *s, const char *name, const char *value);

/* Whether a stored name is one of these options, separated by spaces, or a key of one. */
bool tally_config_field_is_of(const char *field, const char *options);

/* The family of that name which a tally_config has a field for, or NULL. */
const tally_family *tally_settings_family(const char *name);

/* The setting of that name which wins, or NULL. */
const setting *tally_settings_winner(const settings *s, const char *name);

/* "beta2" if x is a key of that option, such as rule.beta2; else NULL. */
const char *tally_setting_key(const setting *x, const char *option);

/* Whether a setting of this name may void a setting of the other name that has a lower origin. */
bool tally_setting_hides(const char *name, const char *other);

/* The last setting of the option or of one of its keys, or NULL. */
const setting *tally_settings_given(const settings *s, const char *name);

/* The value that a stored run has for the option, or NULL. */
const char *tally_settings_stored(const settings *s, const char *name);

/* What the settings give to a key of a resolved choice, alone or in a spec; .at is NULL if nothing. */
tally_substring tally_settings_key(const settings *s, const tally_choice *c,
                                   const char *key);

/* The last derived value of exactly that name, or NULL. */
const derived_value *tally_derived_find(const settings *s, const char *name);

/* The name of the strategy that decides the option, or NULL. */
const char *tally_settings_strategy(const settings *s, const char *name);

/* spec <- that of a family, before its keys, or `otherwise` when nothing sets it; *from:
 * the origin below which keys are void. */
tally_status tally_settings_spec(const settings *s, const tally_option *o,
                                 const char *otherwise, char spec[TALLY_SPEC_MOST],
                                 tally_origin *from);

/* The value that a setting or the strategy gives to an option, or NULL. */
const char *tally_settings_value(const settings *s, const tally_option *o);

/* ---- method/resolve.c ---- */

/* s->resolved <- all options, with every key spelled out ("momentum:beta=0.9,form=buffer").  It applies no
 * recipe, and may be called again after further settings. */
tally_status tally_settings_resolve(settings *s);

/* Shortens a warm-up to a tenth of the steps (0: unknown), if it is only implied or the
 * run is only evaluated; that of a resumed run to its steps. */
void tally_settings_fit_warmup(settings *s, uint64_t steps);

/* Whether value is what an option of this name has when nobody sets it, as resolved.
 * Local. */
bool tally_config_is_default(const char *name, const char *value);

/* What a number of a resolved run would be if neither a setting nor the strategy gave it. */
double tally_settings_implied_number(const settings *s, const char *name);

/* ---- strategy.c ---- */

/* The options that a strategy may set, by their names in tally_config; ends with NULL. */
extern const char *const tally_strategy_options[];

/* The value that a strategy gives to an option, or NULL. */
const char *tally_strategy_value(const tally_about *strategy, const char *option);

/* ---- setting_check.c ---- */

/* Whether tally_settings_set knows an option of this name, in either spelling; if not,
 * *nearest may become the nearest known one, as in tally_text_nearer. */
bool tally_config_knows(const char *name, const char **nearest);

/* field: the option's name in tally_config; typed: as the user wrote it. */
tally_status tally_setting_check(const char *field, const char *typed,
                                 const char *value);

/* ---- members.c ---- */

/* Whether several members of the family may be given at once, joined by +. */
bool tally_spec_may_join(const tally_family *family);

/* Whether a spec names no member, such as "none" or the communicator "auto". */
bool tally_spec_is_word(const tally_family *family, const char *spec);

/* one <- the first member of *spec, which then begins with the next one, or is NULL. */
void tally_spec_take_member(const tally_family *family, const char **spec,
                            char one[TALLY_SPEC_MOST]);

typedef struct key_filter {
    const char *only, *except; /* names, separated by spaces; NULL: no restriction */
    bool omits_defaults;
} key_filter;

/* Gives x the keys of another spec that it lacks, if both name the same member.  Either may be NULL. */
tally_status tally_settings_add_keys(settings *s, const setting *x, const char *other,
                                     key_filter filter);

/* ---- method/derived.c ---- */

/* Adds a value for the next tally_settings_resolve.  Texts are copied. */
tally_status tally_derived_add(settings *s, derived_value value);

/* Adds one on which no other option depends, and resolves only its own option again. */
tally_status tally_derived_apply(settings *s, derived_value value);

/* text <- the reasons for an option and its keys.  Returns text, or NULL if nothing is derived. */
const char *tally_derived_reason(const settings *s, const char *option,
                                 char text[DERIVED_REASON_MAX]);

#endif
