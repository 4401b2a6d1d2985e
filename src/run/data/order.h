/* order.h — --shards blocks and --shards local in a run. */

#ifndef TALLY_RUN_DATA_ORDER_H
#define TALLY_RUN_DATA_ORDER_H

#include "tally/run.h"

#include "plan/facts.h"
#include "run/checkpoint/saved_schema.h"

bool run_follows_blocks(const tally_run *run);
bool run_has_private_files(const tally_run *run);

/* Whether every rank can read every row of the open data. */
bool run_reads_any_row(const tally_run *run);

/* Before the data is opened: an evaluation takes the order of its run, which decides the
 * held-out samples.  Local. */
tally_status run_inherit_order(tally_run *run, const tally_saved_schema *earlier);

/* The most bytes of samples that this rank would shuffle fully.  Local. */
uint64_t run_max_shuffled_bytes(const tally_run *run);

/* Once the data is open: what the plan decides the order by, given the smallest of those.  Local. */
order_facts run_order_facts(const tally_run *run, const tally_saved_schema *earlier,
                            uint64_t max_shuffled_bytes);

/* Reports an order that the plan has chosen, and refuses one that changes the held-out samples of
 * the earlier run. */
tally_status run_check_order(tally_run *run, const tally_saved_schema *earlier);

/* Sets up the block order of the samples, after the sampler is opened.  Local. */
tally_status run_open_order(tally_run *run, const tally_saved_schema *earlier);
void run_close_order(tally_run *run);

/* Ends the validation on held-out rows, which stay out of training, and says so.  Local. */
void run_stop_validating(tally_run *run);

/* Keeps a run that only measures speed to one block, if possible one that this host has. */
void run_confine_order(tally_run *trial, const tally_run *real);

/* Says how many samples --shards local leaves out and repeats, if all workers take every step. */
void run_report_unequal_hosts(const tally_run *run);

/* ---- blocks.c ---- */

/* Gets the blocks that this rank reads in block order, after the batch shares are opened and before
 * anything reads samples.  Collective. */
tally_status run_prepare_blocks(tally_run *run);

#endif
