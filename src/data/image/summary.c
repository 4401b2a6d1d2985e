/* summary.c — a one-line summary of the folders of an image data set:
 *
 *     940 images of 2 classes, cat dog: 846 train, 94 test; no images in bird; left out: 50
 *     unlabeled images in test; skipped: dog/7.jpg (corrupt file: ...); 1 file is no image:
 *     dog/notes.txt; not read: extra (12 images)
 *
 * If the line is too long, each list shows fewer names, so that every count appears. */

#include "data/image/summary.h"

#include "base/allocation.h"
#include "base/printable.h"
#include "base/text.h"
#include "data/blocks/group.h"

#include <stdio.h>

typedef struct text {
    char *at;
    size_t size, used;
    size_t shown; /* names per list */
    bool overflows;
    char list[TALLY_NAME_LIST_TEXT_MAX];
} text;

#define ADD(t, ...)                                                                    \
    ((t)->overflows |= !tally_text_append((t)->at, (t)->size, &(t)->used, __VA_ARGS__))

static const char *names(text *t, const tally_name_list *l)
{
    return tally_name_list_print(l, t->shown, t->list);
}

/* ---- what is not used ---- */

static void add_files(text *t, const tally_image_folder *f, bool unlabelled)
{
    tally_name_list loose = {0}, damaged = {0}, other = {0};

    for (const tally_image_unit *b = f->cache.unit;
         b && b < f->cache.unit + f->cache.count; b++)
        for (size_t k = 0; k < b->count; k++) {
            const tally_image_file *file = &f->list.file[b->first + k];
            const char *name = tally_image_list_name(&f->list, b->first + k);

            if (b->stats[k].state == TALLY_IMAGE_DAMAGED)
                tally_name_list_add(&damaged, name, b->text + b->stats[k].text);
            else if (b->stats[k].state == TALLY_IMAGE_UNSUPPORTED)
                tally_name_list_add(&other, name, NULL);
            else if (file->class == TALLY_NO_CLASS &&
                     (!unlabelled || file->part == TALLY_NO_SPLIT))
                tally_name_list_add(&loose, name, NULL);
        }
    if (loose.count)
        ADD(t, "; left out: %zu image%s outside the class folders: %s", loose.count,
            tally_text_plural(loose.count), names(t, &loose));
    if (damaged.count)
        ADD(t, "; %zu unreadable image%s skipped: %s", damaged.count,
            tally_text_plural(damaged.count), names(t, &damaged));
    if (other.count)
        ADD(t, "; %zu file%s: %s", other.count,
            other.count == 1 ? " is no image" : "s are no images", names(t, &other));
}

static void add_omissions(text *t, const tally_image_folder *f, bool unlabelled)
{
    const tally_image_list *l = &f->list;

    if (l->unlabeled)
        ADD(t, "; left out: %zu unlabeled image%s in %s (tally predict takes those)",
            l->unlabeled, tally_text_plural(l->unlabeled), names(t, &l->unlabeled_in));
    if (l->unmatched_rows)
        ADD(t, "; %zu row%s no image", l->unmatched_rows,
            l->unmatched_rows == 1 ? " of labels names" : "s of labels name");
    if (f->passed_over)
        ADD(t, "; left out: %zu image%s of its %s", f->passed_over,
            tally_text_plural(f->passed_over),
            f->role == TALLY_FOLDER_TEST ? "other splits, such as train"
                                         : "own test set");
    add_files(t, f, unlabelled);
    if (l->skipped.count) ADD(t, "; not read: %s", names(t, &l->skipped));
    if (l->skipped.count > t->shown && l->skipped_images)
        ADD(t, ", with %zu image%s in all", l->skipped_images,
            tally_text_plural(l->skipped_images));
}

void tally_image_omissions(const tally_image_folder *folder, char *to, size_t size)
{
    *to = '\0';
    add_omissions(&(text){.at = to, .size = size, .shown = 2}, folder, false);
    tally_printable_make(to);
}

/* ---- classes ---- */

static void add_classes(text *t, const tally_image_schema *schema)
{
    if (schema->target.kind == TALLY_NUMBER) return;
    ADD(t, " of %zu classes", schema->classes);
    for (size_t i = 0; schema->name && i < schema->classes && i <= t->shown; i++)
        ADD(t, "%s %.40s", i ? "" : ",", i < t->shown ? schema->name[i] : "...");
}

/* Lists folders that are not classes because they have no images. */
static void add_empty(text *t, const tally_image_folder *f,
                      const tally_image_schema *schema)
{
    tally_name_list empty = {0};

    for (size_t i = 0; i < f->list.classes && !f->passed_over; i++)
        if (tally_image_schema_class(schema, f->list.class[i]) < 0)
            tally_name_list_add(&empty, f->list.class[i], NULL);
    if (empty.count) ADD(t, "; no images in %s", names(t, &empty));
}

/* Lists the classes that a split lacks. */
static void add_absent(text *t, const tally_image_summary *s, tally_split split,
                       const char *set)
{
    const tally_image_samples *of = &s->splits->of[split];
    TALLY_SCOPED bool *occurs = tally_allocate(s->schema->classes, sizeof *occurs);
    tally_name_list absent = {0};
    char number[24];

    if (!occurs || !of->count) return;
    for (size_t i = 0; i < of->count; i++)
        occurs[of->label[i]] = true;
    for (size_t i = 0; i < s->schema->classes; i++) {
        snprintf(number, sizeof number, "%zu", i);
        if (!occurs[i])
            tally_name_list_add(&absent, s->schema->name ? s->schema->name[i] : number,
                                NULL);
    }
    if (absent.count)
        ADD(t, "; no %s images of %zu class%s: %s", set, absent.count,
            absent.count == 1 ? "" : "es", names(t, &absent));
}

/* ---- the line ---- */

static void add_splits(text *t, const tally_image_summary *s)
{
    const size_t trains = s->splits->of[TALLY_TRAIN].count,
                 validates = s->splits->of[TALLY_VALIDATE].count,
                 tests = s->splits->of[TALLY_TEST].count,
                 all = trains + validates + tests;
    const tally_image_list *l = &s->folder->list;
    const bool holds_out =
        s->holds_out && !l->has[TALLY_VALIDATE] && !l->has[TALLY_TEST];

    ADD(t, "%zu image%s", all, tally_text_plural(all));
    add_classes(t, s->schema);
    ADD(t, ":");
    if (trains) ADD(t, " %zu train,", trains);
    if (validates) ADD(t, " %zu validation,", validates);
    ADD(t, " %zu test", tests);
    if (holds_out && !tests)
        ADD(t,
            " (too few images to hold out any; --data.test 0.5 holds out about half)");
    else if (holds_out && l->unlabeled)
        ADD(t, " (held out from the training images)");
    else if (s->folder->role != TALLY_FOLDER_WITHOUT_TEST && l->has[TALLY_VALIDATE] &&
             !l->has[TALLY_TEST] && l->unlabeled)
        ADD(t, " (the validation set)");
    if (s->folder->cache.format.deep) ADD(t, "; 16 bits");
}

static void add_all(text *t, const tally_image_summary *s)
{
    if (tally_group_get()->local) ADD(t, "this host has ");
    add_splits(t, s);
    if (!s->unlabelled && !s->schema->has_aliases) {
        add_absent(t, s, TALLY_TRAIN, "training");
        add_absent(t, s, TALLY_VALIDATE, "validation");
        add_absent(t, s, TALLY_TEST, "test");
    }
    for (const tally_image_folder *f = s->folder; f < s->folder + s->folders; f++) {
        if (f > s->folder)
            ADD(t, "; %s folder %.80s",
                f->role == TALLY_FOLDER_TEST ? "test" : "validation", f->list.root);
        if (f->list.label_sources.count)
            ADD(t, "; labels from %s", names(t, &f->list.label_sources));
        if (!s->unlabelled) add_empty(t, f, s->schema);
        add_omissions(t, f, s->unlabelled);
        if (f->list.split_folders.count > 1)
            ADD(t, "; splits from %s",
                tally_name_list_print(&f->list.split_folders, 3, t->list));
    }
    ADD(t, "; cached in %s", tally_store_index_of(s->folder->cache.store)->folder);
}

void tally_image_summary_print(const tally_image_summary *s, char *to, size_t size)
{
    text t = {.overflows = true};

    for (size_t shown = TALLY_NAMES_KEPT; shown && t.overflows; shown /= 2) {
        t = (text){.at = to, .size = size, .shown = shown};
        add_all(&t, s);
    }
    tally_printable_make(to);
}
