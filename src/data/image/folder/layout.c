/* layout.c — which folders of a set of images are its training, validation and test sets.
 *
 *     photos/cat                    no splits
 *     photos/Training_set/cat       a folder per split; others beside them are skipped
 *     photos/seg_train/seg_train/cat    the same, as some archives unpack
 *     photos/cat/train              a folder per split in each class
 *     photos/train/1.jpg            a flat split; labels.c looks for its labels
 *     photos/archive/...            any of these in the only folder that has images
 *
 * "train" among "bus" and "car" is a class.  Classes that look like splits are refused,
 * because the model would learn to tell the splits apart: all hold the same folders and no
 * image, "train" holds what seem to be the classes, or one is named like a test set. */

#include "data/image/folder/layout.h"

#include "data/image/folder/names.h"
#include "data/image/folder/subfolders.h"
#include "data/image/folder/unread.h"

#include <string.h>
#include <strings.h>
#include <unistd.h>

enum { WRAPPERS_MAX = 4 }; /* folders that hold nothing but the next one */

/* ---- a folder per split ---- */

typedef struct search {
    const tally_folder_rules *rules;
    char root[TALLY_PATH_MOST];         /* with the layout's base */
    tally_subfolders top, first, other; /* the root, and two folders in it */
    const char *name[3];                /* in `top`; of each split, or NULL */
    bool flat[3];                       /* it has no subfolders */
    bool eval_is_test;
} search;

static bool is_class(const search *s, const char *name)
{
    return tally_image_schema_class(s->rules->schema, name) >= 0;
}

static bool has_class(const search *s)
{
    for (size_t i = 0; i < s->top.count; i++)
        if (is_class(s, s->top.name[i])) return true;
    return false;
}

static bool has_image(const search *s, const char *name)
{
    char path[TALLY_PATH_MOST];

    return tally_path(path, "%s/%s", s->root, name) == TALLY_OK &&
           tally_folder_has_image(path);
}

/* path <- path/name, or name if path is empty. */
static tally_status descend(char path[TALLY_PATH_MOST], const char *name)
{
    char parent[TALLY_PATH_MOST];

    memcpy(parent, path, sizeof parent);
    return tally_path(path, "%s%s%s", parent, *parent ? "/" : "", name);
}

static bool is_eval(const char *name)
{
    return strncasecmp(name, "eval", 4) == 0 &&
           tally_split_of_name(name) == TALLY_VALIDATE;
}

static int split_of(const search *s, const char *name)
{
    return s->eval_is_test && is_eval(name) ? TALLY_TEST : tally_split_of_name(name);
}

/* Among folders named train, dev and eval, the last is the test set. */
static void settle_eval(search *s)
{
    bool has[3] = {false};

    for (size_t i = 0; i < s->top.count; i++) {
        const int split = tally_split_of_name(s->top.name[i]);

        if (split != TALLY_NO_SPLIT && !is_eval(s->top.name[i])) has[split] = true;
    }
    s->eval_is_test = has[TALLY_VALIDATE] && !has[TALLY_TEST];
}

static void find_exact(search *s)
{
    static const char *const names[] = {"train", "test", "val", "valid", "validation"};

    memset(s->name, 0, sizeof s->name);
    for (size_t k = 0; k < sizeof names / sizeof *names; k++) {
        const char **found = &s->name[tally_split_of_name(names[k])];

        for (size_t i = 0; i < s->top.count && !*found; i++)
            if (strcmp(s->top.name[i], names[k]) == 0) *found = s->top.name[i];
    }
}

/* *found <- the only folder of that split that has folders, or NULL; of several, the one
 * with the usual name. */
static tally_status find_split(search *s, int split, const char **found)
{
    const char *exact = s->name[split], *rival = NULL;

    *found = NULL;
    for (size_t i = 0; i < s->top.count; i++) {
        const char *name = s->top.name[i];

        if (split_of(s, name) != split) continue;
        TALLY_TRY(tally_subfolders_read(&s->other, s->root, name));
        if (!s->other.count) continue;
        if (*found) rival = *found;
        *found = name;
        if (name == exact) return TALLY_OK;
    }
    if (!rival) return TALLY_OK;
    return TALLY_FAIL(
        FORMAT, "%s has two folders for one split, %s and %s; name the right one %s",
        s->root, rival, *found,
        split == TALLY_TRAIN  ? "train"
        : split == TALLY_TEST ? "test"
                              : "val");
}

/* The first folder with images that is named after that split and is no class, or NULL. */
static const char *find_named(const search *s, int split, bool only_split)
{
    for (size_t i = 0; i < s->top.count; i++) {
        const char *name = s->top.name[i];

        if (split_of(s, name) == split &&
            (!only_split || tally_name_is_only_split(name)) && !is_class(s, name) &&
            has_image(s, name))
            return name;
    }
    return NULL;
}

/* The only folder that has images, or NULL. */
static const char *find_only(const search *s)
{
    const char *only = NULL;

    for (size_t i = 0; i < s->top.count; i++) {
        if (!has_image(s, s->top.name[i])) continue;
        if (only) return NULL;
        only = s->top.name[i];
    }
    return only;
}

/* *found: the folders are splits. */
static tally_status find_splits(search *s, bool *found)
{
    const char **train = &s->name[TALLY_TRAIN];
    bool others = false;

    settle_eval(s);
    TALLY_TRY(find_split(s, TALLY_TRAIN, train));
    for (size_t i = 0; i < s->top.count; i++)
        others |= tally_split_of_name(s->top.name[i]) > TALLY_TRAIN;
    if (!others && s->top.count > 1) *train = NULL;
    *found = *train != NULL;
    if (!*found && !s->rules->nested) {
        const bool has_test =
            find_named(s, TALLY_TEST, true) || find_named(s, TALLY_VALIDATE, true);

        *train = find_named(s, TALLY_TRAIN, true);
        *found = *train ? has_test || find_only(s)
                        : has_test && s->rules->is_test && !has_class(s);
    }
    for (int split = TALLY_VALIDATE; *found && split <= TALLY_TEST; split++) {
        TALLY_TRY(find_split(s, split, &s->name[split]));
        s->flat[split] = !s->name[split];
        if (s->flat[split]) s->name[split] = find_named(s, split, false);
    }
    return TALLY_OK;
}

/* Whether the only subfolder of a split's folder, s->other, stands for that folder. */
static bool is_wrapped(const search *s, int split, int depth)
{
    if (s->other.count != 1 || depth == WRAPPERS_MAX) return false;
    const char *name = s->other.name[0];

    if (depth == 0 && split_of(s, name) == split) return true;
    return !s->other.has_image && !is_class(s, name) &&
           (split_of(s, name) == split || tally_name_is_placeholder(name));
}

static tally_status take_splits(tally_image_layout *l, search *s)
{
    l->has_folders = true;
    for (int split = 0; split < 3; split++) {
        char folder[TALLY_PATH_MOST] = "";

        if (!s->name[split]) continue;
        TALLY_TRY(descend(folder, s->name[split]));
        for (int depth = 0;; depth++) {
            TALLY_TRY(tally_subfolders_read(&s->other, s->root, folder));
            if (!is_wrapped(s, split, depth)) break;
            TALLY_TRY(descend(folder, s->other.name[0]));
        }
        memcpy(l->folder[split], l->base, sizeof l->base);
        TALLY_TRY(descend(l->folder[split], folder));
    }
    return TALLY_OK;
}

/* ---- a folder per class ---- */

static bool are_same(const tally_subfolders *a, const tally_subfolders *b)
{
    bool same = a->count == b->count;

    for (size_t i = 0; same && i < a->count; i++)
        same = strcmp(a->name[i], b->name[i]) == 0;
    return same;
}

/* Sets l->inside if the classes hold only splits, a training set in each. */
static tally_status find_inside(tally_image_layout *l, search *s)
{
    bool has[3] = {false};

    for (size_t i = 0; i < s->top.count; i++) {
        bool here[3] = {false};

        TALLY_TRY(tally_subfolders_read(&s->other, s->root, s->top.name[i]));
        for (size_t k = 0; k < s->other.count; k++) {
            const int split = tally_split_of_name(s->other.name[k]);

            if (split == TALLY_NO_SPLIT || here[split]) return TALLY_OK;
            has[split] = here[split] = true;
        }
        if (s->other.has_image || (s->other.count && !here[TALLY_TRAIN]))
            return TALLY_OK;
    }
    l->inside = has[TALLY_VALIDATE] || has[TALLY_TEST];
    return TALLY_OK;
}

static tally_status check_same_folders(search *s)
{
    TALLY_TRY(tally_subfolders_read(&s->first, s->root, s->top.name[0]));
    if (s->first.count < 2 || s->first.has_image) return TALLY_OK;
    for (size_t i = 1; i < s->top.count; i++) {
        TALLY_TRY(tally_subfolders_read(&s->other, s->root, s->top.name[i]));
        if (s->other.has_image || !are_same(&s->first, &s->other)) return TALLY_OK;
    }
    return TALLY_FAIL(
        FORMAT,
        "the folders %s and %s of %s hold the same folders, such as %s and %s; "
        "if they are splits, name them train and test; if they are classes, "
        "add --data.nested true",
        s->top.name[0], s->top.name[1], s->root, s->first.name[0], s->first.name[1]);
}

/* `name` is that of a training set, but it was not taken for one. */
static tally_status check_class_named_train(search *s, const char *name)
{
    bool only_splits = true, has_test = false, shares = false;

    TALLY_TRY(tally_subfolders_read(&s->first, s->root, name));
    const bool holds_classes = s->first.count >= 2 && !s->first.has_image;
    for (size_t i = 0; i < s->top.count; i++) {
        char path[TALLY_PATH_MOST];

        only_splits &= tally_split_of_name(s->top.name[i]) != TALLY_NO_SPLIT;
        has_test |= strcasecmp(s->top.name[i], "test") == 0;
        if (!holds_classes || s->top.name[i] == name) continue;
        TALLY_TRY(
            tally_path(path, "%s/%s/%s", s->root, s->top.name[i], *s->first.name));
        shares |= access(path, F_OK) == 0;
    }
    if (holds_classes && (shares || s->first.count >= s->top.count))
        return TALLY_FAIL(
            FORMAT,
            "%s/%s looks like a training set with the classes %s and %s; give "
            "that folder, or name its test set test; if %s is a class, add "
            "--data.nested true",
            s->root, name, s->first.name[0], s->first.name[1], name);
    if (!only_splits && !has_test) return TALLY_OK;
    return TALLY_FAIL(
        FORMAT,
        "%s/%s has no class folders, expected one per class, such as %s/cat "
        "and %s/dog; if %s is a class, add --data.nested true",
        s->root, name, name, name, name);
}

/* A folder "valid" without subfolders may well stand beside "invalid". */
static tally_status check_class_named_test(search *s, const char *name)
{
    if (!tally_name_is_only_split(name) || !has_image(s, name)) return TALLY_OK;
    TALLY_TRY(tally_subfolders_read(&s->first, s->root, name));
    if (!s->first.count && tally_split_of_name(name) != TALLY_TEST &&
        strcasecmp(name, "val") != 0 && strncasecmp(name, "validation", 10) != 0)
        return TALLY_OK;
    return TALLY_FAIL(
        FORMAT,
        "%s/%s is named like a split, but there is no training set beside "
        "it; move the classes into %s/train, or add --data.nested true if "
        "%s is a class",
        s->root, name, s->root, name);
}

static tally_status check_classes(search *s)
{
    TALLY_TRY(check_same_folders(s));
    for (size_t i = 0; i < s->top.count; i++)
        if (tally_split_of_name(s->top.name[i]) == TALLY_TRAIN)
            TALLY_TRY(check_class_named_train(s, s->top.name[i]));
    for (size_t i = 0; i < s->top.count; i++)
        if (tally_split_of_name(s->top.name[i]) > TALLY_TRAIN)
            TALLY_TRY(check_class_named_test(s, s->top.name[i]));
    return TALLY_OK;
}

/* ---- the layout ---- */

/* *wrapper <- the only folder with images, if it has subfolders and is no class. */
static tally_status find_wrapper(search *s, const char **wrapper)
{
    const char *only = find_only(s);

    *wrapper = NULL;
    if (!only || is_class(s, only)) return TALLY_OK;
    TALLY_TRY(tally_subfolders_read(&s->other, s->root, only));
    if (s->other.count > (size_t)s->top.has_image) *wrapper = only;
    return TALLY_OK;
}

static tally_status find(tally_image_layout *l, search *s)
{
    const tally_folder_rules *rules = s->rules;

    for (int depth = 0;; depth++) {
        const char *wrapper = NULL;
        bool found = false;

        TALLY_TRY(tally_subfolders_read(&s->top, s->root, ""));
        find_exact(s);
        TALLY_TRY(find_splits(s, &found));
        if (found) return take_splits(l, s);
        TALLY_TRY(find_wrapper(s, &wrapper));
        if (!wrapper || depth == WRAPPERS_MAX) break;
        TALLY_TRY(descend(l->base, wrapper));
        TALLY_TRY(descend(s->root, wrapper));
    }
    if (s->top.count < 2) return TALLY_OK;
    TALLY_TRY(find_inside(l, s));
    return l->inside || rules->nested || rules->schema->classes ? TALLY_OK
                                                                : check_classes(s);
}

tally_status tally_image_layout_find(tally_image_layout *l, const char *root,
                                     const tally_folder_rules *rules)
{
    search s = {.rules = rules};
    size_t n = strlen(root);

    *l = (tally_image_layout){0};
    while (n > 1 && root[n - 1] == '/')
        n--;
    TALLY_TRY(tally_path(s.root, "%.*s", (int)n, root));
    tally_status status = find(l, &s);

    tally_subfolders_close(&s.top);
    tally_subfolders_close(&s.first);
    tally_subfolders_close(&s.other);
    return status;
}
