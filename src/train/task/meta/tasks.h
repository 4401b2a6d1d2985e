/* tasks.h — samples in tasks: some to learn each from, others to judge what was learnt.
 *
 * Data whose samples come in tasks has an option per_task: so many rows of the source,
 * next to each other, are one.  Of other labelled data tasks are made: each tells some of
 * the classes from each other, which it numbers anew. */

#ifndef TALLY_TRAIN_TASK_META_TASKS_H
#define TALLY_TRAIN_TASK_META_TASKS_H

#include "tally/source.h"

typedef struct meta_tasks {
    /* Set before open. */
    uint64_t shots, queries; /* samples to learn from and to judge by; of each class */
    uint64_t ways, held;     /* classes of a task; and those of test tasks alone */
    uint64_t count, test_count; /* tasks that are made */
    uint64_t seed;

    const tally_source *of; /* borrowed */
    /* What a net reads, and what is dealt to ranks: row i of the latter is task i, which
     * has rows [i each, i each + support) to learn from, and `query` more. */
    tally_source samples, tasks;
    size_t each, support, query;

    /* Where the rows of each class are, in a split. */
    struct meta_classes {
        uint64_t *rows;  /* owned */
        uint64_t *first; /* owned: class c has rows [first[c], first[c + 1]) */
    } classes[2];
} meta_tasks;

/* t must stay where it is, and `of` open.  Local. */
tally_status meta_tasks_open(meta_tasks *t, const tally_source *of);
void meta_tasks_close(meta_tasks *t);

/* rows[0..each) <- those of a task. */
void meta_tasks_rows(const meta_tasks *t, uint64_t task, uint64_t *rows);

#endif
