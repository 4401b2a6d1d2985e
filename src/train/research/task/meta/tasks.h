/* tasks.h — few-shot tasks, each with a support set and a query set.
 *
 * A source with its own tasks has the option per_task: that many consecutive samples
 * are one task.  From other labeled data, each task is built as a classification among
 * a few of the classes. */

#ifndef TALLY_TRAIN_RESEARCH_TASK_META_TASKS_H
#define TALLY_TRAIN_RESEARCH_TASK_META_TASKS_H

#include "tally/source.h"

typedef struct meta_tasks {
    /* Set before open. */
    uint64_t shots, queries;    /* support and query samples, per class */
    uint64_t ways, held;        /* classes of a task; and those of test tasks alone */
    uint64_t count, test_count; /* tasks that are made */
    uint64_t seed;

    const tally_source *of; /* borrowed */
    /* What the network reads, and what the sampler draws from: sample i of the
     * latter is task i, with the support samples [i each, i each + support) and
     * `query` more. */
    tally_source samples, tasks;
    size_t each, support, query;

    /* The samples of each class, in a split. */
    struct meta_classes {
        uint64_t *rows;  /* owned */
        uint64_t *first; /* owned: class c is [first[c], first[c + 1]) of those */
    } classes[2];
} meta_tasks;

/* t must stay where it is, and `of` open.  Local. */
tally_status meta_tasks_open(meta_tasks *t, const tally_source *of);
void meta_tasks_close(meta_tasks *t);

/* rows[0..each) <- the samples of a task. */
void meta_tasks_rows(const meta_tasks *t, uint64_t task, uint64_t *rows);

#endif
