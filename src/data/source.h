/* source.h — the tables of every built-in source, declared from the list. */

#ifndef TALLY_DATA_SOURCE_H
#define TALLY_DATA_SOURCE_H

#include "tally/source.h"

#include "base/family.h"

#define SOURCE(name) extern const tally_source_ops tally_source_##name;
#include "data/list.def"
#undef SOURCE

/* The source's fetch; a built-in one runs on all threads that it is worth. */
tally_status tally_source_fetch(const tally_source *s, tally_split split,
                                const uint64_t *rows, size_t n, tally_real *x,
                                int32_t *label);

/* For a member's fetch: returns TALLY_OPTION unless rows[0..n) are all below count. */
tally_status tally_source_check_rows(const tally_source *s, const uint64_t *rows,
                                     size_t n, size_t count);

/* As tally_source_open_as, of samples to be answered: what they are is not known, and
 * labels in the data count for nothing.  The options, of `about`, become those of the
 * source, also after a failure. */
tally_status tally_source_answer(tally_source *s, const tally_about *about,
                                 void *options, const char *schema);

/* Whether ranks of a machine can hold the rows of such data once. */
bool tally_source_lends(const char *spec);

/* As tally_source_open_as.  *loan <- how other processes of the machine open the same
 * while s is open; owned by the caller; NULL: they read for themselves. */
tally_status tally_source_open_lending(tally_source *s, const char *spec,
                                       const char *schema, char **loan);

/* s <- what another process has lent.  TALLY_FILE where its memory cannot be reached,
 * TALLY_OPTION where it has opened other data. */
tally_status tally_source_borrow(tally_source *s, const char *spec, const char *loan);

/* rows <- the samples at some positions of a step's global batch.  The ranks must not own
 * their samples. */
void tally_sampler_span(const tally_sampler *p, uint64_t step, tally_span positions,
                        uint64_t *rows);

/* In block order: a training row to mix with `row` of this step, from blocks that are in memory.
 * u in [0, 1) selects it. */
uint64_t tally_sampler_partner(const tally_sampler *p, uint64_t step, uint64_t row,
                               double u);

/* The same of data that must mean what it meant to another source, by its schema:
 * names, classes and units are those of that one.  schema NULL: as tally_source_open;
 * "": the run has none, so a table has only plain numbers. */
tally_status tally_source_open_as(tally_source *s, const char *spec,
                                  const char *schema);

/* Holds out `validate` rows; batch 0: a step takes all others.  Returns TALLY_OPTION
 * when none would be left, or when the source brings validation rows of its own. */
tally_status tally_sampler_open(tally_sampler *p, const tally_source *s, uint64_t seed,
                                uint64_t validate, uint64_t batch, int size);

/* For evaluation: the samples of `split` that are this rank's share, and rows [first,
 * first + n) of that share. */
uint64_t tally_sampler_share(const tally_sampler *p, tally_split split, int rank);
void tally_sampler_rows(const tally_sampler *p, tally_split split, int rank,
                        uint64_t first, size_t n, uint64_t *rows);

#endif
