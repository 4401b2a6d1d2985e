/* labels.c — the classes of images that are not in class folders.
 *
 *     train/1.jpg, train.csv                          a table (label_table.c)
 *     val/images/1.jpg, val/val_annotations.txt       the same
 *     train/cat.0.jpg                                 the file names
 *     test/1.jpg, test/unknown/1.jpg                  no labels
 *
 * A split is flat if its images are in at most one subfolder, and that is no class.  Only
 * names of the form CLASS.NUMBER are taken for labels unasked, since IMG_1 and DSC_1 would
 * pass for two classes.  Labels of a flat test set of which training has none, such as -1,
 * are placeholders. */

#include "data/image/folder/labels.h"

#include "base/allocation.h"
#include "data/image/folder/label_table.h"
#include "data/messages/advice.h"

#include <stdio.h>
#include <string.h>
#include <strings.h>

enum { FEW_CLASSES = 16 }; /* more, with under two images each, are identifiers */

typedef struct labeler {
    tally_image_list *l;
    const tally_image_layout *layout;
    const tally_folder_rules *rules;
    bool is_forced; /* an option names the labels, so subfolders are no classes */
    bool flat[3];   /* by part */
    bool *known;    /* owned; by class: the model has it */
} labeler;

static bool wants(const labeler *d, const char *labels)
{
    return strcmp(d->rules->labels, labels) == 0;
}

static bool is_new(const labeler *d)
{
    return d->rules->schema->classes == 0;
}

/* Call it again after classes were added. */
static tally_status find_known(labeler *d)
{
    const tally_image_list *l = d->l;

    tally_free_at(&d->known);
    d->known = tally_allocate(l->classes + 1, sizeof *d->known);
    if (!d->known) return TALLY_FAIL(MEMORY, "no memory for classes");
    for (size_t i = 0; i < l->classes; i++)
        d->known[i] = tally_image_schema_class(d->rules->schema, l->class[i]) >= 0;
    for (size_t i = 0; is_new(d) && i < l->count; i++)
        if (l->file[i].set == TALLY_TRAIN && l->file[i].class >= 0)
            d->known[l->file[i].class] = true;
    return TALLY_OK;
}

/* ---- flat splits ---- */

static bool is_flat(const labeler *d, int part)
{
    const bool defines_classes = part == TALLY_TRAIN && is_new(d);
    int32_t only = TALLY_NO_CLASS;
    bool has_images = false;

    for (const tally_image_file *f = d->l->file; f < d->l->file + d->l->count; f++) {
        if (f->part != part || !f->looks_like_image) continue;
        has_images = true;
        if (f->class < 0 || d->is_forced) continue;
        if ((only >= 0 && f->class != only) || (!defines_classes && d->known[f->class]))
            return false;
        only = f->class;
    }
    if (d->rules->is_part && only >= 0)
        return tally_name_is_placeholder(d->l->class[only]);
    return has_images;
}

/* Clears the classes of flat splits, and of folders like test/unknown beside test/cat. */
static tally_status clear_classes(labeler *d)
{
    tally_image_list *l = d->l;

    TALLY_TRY(find_known(d));
    for (int part = 0; part < 3; part++)
        d->flat[part] = is_flat(d, part);
    for (tally_image_file *f = l->file; f < l->file + l->count; f++) {
        if (f->part == TALLY_NO_SPLIT) continue;
        if (d->flat[f->part] || (f->class >= 0 && !d->known[f->class] &&
                                 tally_name_is_placeholder(l->class[f->class])))
            f->class = f->looks_like_image ? TALLY_UNLABELED : TALLY_NO_CLASS;
    }
    return TALLY_OK;
}

/* ---- file names ---- */

/* The length of the class in "cat.12.jpg", or with `any` also in "cat_12.jpg", "cat12.jpg"
 * and "cat (12).jpg"; 0: the name has another form. */
static size_t class_length(const char *name, bool any)
{
    const size_t stem = tally_image_stem_length(name);
    const size_t end = stem - (any && stem && name[stem - 1] == ')');
    size_t n = end;

    while (n && strchr("0123456789", name[n - 1]))
        n--;
    if (n == end) return 0;
    if (!any)
        return n && name[n - 1] == '.' && strcspn(name, ".0123456789") == n - 1 ? n - 1
                                                                                : 0;
    while (n && strchr("._- (", name[n - 1]))
        n--;
    return n;
}

static tally_status read_names(labeler *d)
{
    tally_image_list *l = d->l;
    bool found = false;

    for (size_t i = 0; i < l->count; i++) {
        const char *name = basename(tally_image_list_name(l, i));
        char class[256];

        if (l->file[i].class != TALLY_UNLABELED) continue;
        snprintf(class, sizeof class, "%.*s", (int)class_length(name, d->is_forced),
                 name);
        if (!*class) continue;
        TALLY_TRY(tally_image_list_class(l, class, &l->file[i].class));
        found = true;
    }
    if (found) tally_name_list_add(&l->label_sources, "file names", NULL);
    return TALLY_OK;
}

/* ---- the result ---- */

static void drop_placeholders(const labeler *d, tally_split set)
{
    tally_image_file *const first = d->l->file, *const end = first + d->l->count;

    for (const tally_image_file *f = first; f < end; f++)
        if (f->set == set && f->class >= 0 && (!d->flat[f->part] || d->known[f->class]))
            return;
    for (tally_image_file *f = first; f < end; f++)
        if (f->set == set && f->class >= 0) f->class = TALLY_UNLABELED;
}

static tally_status refuse_flat(const labeler *d, const char *doubt)
{
    const tally_image_layout *layout = d->layout;
    const char *root = d->l->root;
    const char *folder =
        layout->has_folders ? layout->folder[TALLY_TRAIN] : layout->base;
    char path[TALLY_PATH_MOST];

    TALLY_TRY(tally_path(path, "%s%s%s", root, *folder ? "/" : "", folder));
    if (*doubt)
        return TALLY_FAIL(FORMAT, "%s has no class folders, and %s", path, doubt);
    if (d->is_forced && wants(d, "names"))
        return TALLY_FAIL(
            FORMAT, "%s has no file names such as cat_1.jpg for two or more classes",
            path);
    return TALLY_FAIL(
        FORMAT,
        "%s has no class folders for two or more classes, such as cat and dog; for labels "
        "in a table add --data.labels FILE, for file names such as cat_1.jpg add "
        "--data.labels names%s",
        path,
        layout->has_folders ? "; if the splits are classes, add --data.nested true"
                            : "");
}

static tally_status check_training_labels(const labeler *d, const char *doubt)
{
    const tally_image_list *l = d->l;
    char text[TALLY_NAME_LIST_TEXT_MAX];
    size_t classes = 0, images = 0;

    for (size_t i = 0; i < l->classes; i++)
        classes += d->known[i];
    for (const tally_image_file *f = l->file; f < l->file + l->count; f++)
        images += f->set == TALLY_TRAIN && f->class >= 0;
    if (classes < (d->rules->has_targets || d->rules->is_part ? 1 : 2))
        return refuse_flat(d, doubt);
    if (d->is_forced || classes <= FEW_CLASSES || 2 * classes <= images)
        return TALLY_OK;
    return TALLY_FAIL(
        FORMAT,
        "%s: the labels from %s make %zu classes of %zu images; if that is "
        "intended, name their source with --data.labels",
        l->root, tally_name_list_print(&l->label_sources, 2, text), classes, images);
}

/* Beside masks or annotations, a folder "images" holds all images. */
static tally_status check_class_folders(const labeler *d)
{
    const tally_image_list *l = d->l;
    char path[TALLY_PATH_MOST];

    for (const tally_image_file *f = l->file; f < l->file + l->count; f++) {
        if (f->part != TALLY_TRAIN || f->class < 0 || !f->looks_like_image ||
            strcasecmp(l->class[f->class], "images") != 0)
            continue;
        const tally_image_layout *layout = d->layout;
        const char *folder =
            layout->has_folders ? layout->folder[TALLY_TRAIN] : layout->base;

        TALLY_TRY(tally_path(path, "%s/%s%s%s", l->root, folder, *folder ? "/" : "",
                             l->class[f->class]));
        return TALLY_FAIL(
            FORMAT,
            "%s looks like the folder of all images, not like a class; use "
            "--data %s, or add --data.nested true if it is a class",
            path, TALLY_QUOTED(path));
    }
    return TALLY_OK;
}

static tally_status assign(labeler *d)
{
    const tally_folder_rules *rules = d->rules;
    char doubt[TALLY_LABEL_DOUBT_MAX] = "";

    TALLY_TRY(clear_classes(d));
    const bool is_flat = d->flat[TALLY_TRAIN];

    if (is_new(d) && !is_flat && !rules->nested) TALLY_TRY(check_class_folders(d));
    if (!wants(d, "names") && !wants(d, "folders"))
        TALLY_TRY(tally_label_tables_read(d->l, d->layout, rules, doubt));
    if (rules->has_targets && !rules->unlabelled && !d->l->label_sources.count)
        return TALLY_FAIL(
            FORMAT,
            "a regression target needs a table of the images in %s; name it with --data.labels FILE%s%s",
            d->l->root, *doubt ? "; " : "", doubt);
    if (wants(d, "names") || (wants(d, "auto") && !d->l->label_sources.count))
        TALLY_TRY(read_names(d));
    TALLY_TRY(find_known(d));
    if (is_new(d) && is_flat) TALLY_TRY(check_training_labels(d, doubt));
    if (is_new(d) && rules->column && !d->l->label_sources.count)
        return TALLY_FAIL(
            OPTION,
            "the classes of %s are its folders; remove --label, or name a "
            "table with --data.labels FILE",
            d->l->root);
    drop_placeholders(d, TALLY_VALIDATE);
    drop_placeholders(d, TALLY_TEST);
    return TALLY_OK;
}

tally_status tally_image_labels_assign(tally_image_list *l,
                                       const tally_image_layout *layout,
                                       const tally_folder_rules *rules)
{
    labeler d = {.l = l, .layout = layout, .rules = rules};

    d.is_forced = rules->has_targets || (!wants(&d, "auto") && !wants(&d, "folders"));
    const tally_status status = assign(&d);

    tally_free_at(&d.known);
    return status;
}
