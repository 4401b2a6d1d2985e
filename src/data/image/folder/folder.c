/* folder.c — finds the images of a folder, with their classes and splits.
 *
 *     layout.c    the folders of the splits
 *     list.c      their files, with a class per subfolder
 *     labels.c    the classes of images that are not in class folders
 *
 * Images that remain without a label are counted and leave the list, since the test set of
 * a contest can be larger than its training set and need not be decoded. */

#include "data/image/folder/folder.h"

#include "base/allocation.h"
#include "data/blocks/group.h"
#include "data/files/record.h"
#include "data/image/folder/labels.h"
#include "data/rows/files.h"

#include <stdio.h>
#include <string.h>

static void remove_unused_files(tally_image_list *l)
{
    char folder[TALLY_PATH_MOST], previous[TALLY_PATH_MOST] = "";
    size_t kept = 0;

    for (size_t i = 0; i < l->count; i++) {
        const char *name = tally_image_list_name(l, i);
        const int length = (int)(basename(name) - name);

        if (l->file[i].class >= TALLY_NO_CLASS) {
            l->file[kept++] = l->file[i];

        } else if (l->file[i].class == TALLY_UNLABELED) {
            l->unlabeled++;
            snprintf(folder, sizeof folder, "%.*s",
                     length ? length - 1 : (int)strlen(l->root),
                     length ? name : l->root);
            if (strcmp(folder, previous) == 0) continue;
            tally_name_list_add(&l->unlabeled_in, folder, NULL);
            memcpy(previous, folder, sizeof folder);
        }
    }
    l->count = kept;
}

static void mark_classes(const tally_image_list *l, bool *has_files)
{
    for (size_t i = 0; i < l->count; i++)
        if (l->file[i].class >= 0) has_files[l->file[i].class] = true;
}

/* Empty folders stay among the classes, for the summary; one such as "images" does not. */
static tally_status label(tally_image_list *l, const tally_image_layout *layout,
                          const tally_folder_rules *rules)
{
    const size_t folders = l->classes;
    TALLY_SCOPED bool *had_files = tally_allocate(folders + 1, sizeof *had_files);

    if (!had_files) return TALLY_FAIL(MEMORY, "no memory for classes");
    mark_classes(l, had_files);
    if (!rules->unlabelled) TALLY_TRY(tally_image_labels_assign(l, layout, rules));
    remove_unused_files(l);
    TALLY_SCOPED bool *keep = tally_allocate(l->classes + 1, sizeof *keep);

    if (!keep) return TALLY_FAIL(MEMORY, "no memory for classes");
    for (size_t i = 0; i < folders; i++)
        keep[i] = !had_files[i];
    mark_classes(l, keep);
    return tally_image_list_sort_classes(l, keep);
}

static void name_split_folders(tally_image_list *l, const tally_image_layout *layout)
{
    bool is_used[3] = {false};

    for (size_t i = 0; i < l->count; i++)
        if (l->file[i].class >= 0) is_used[l->file[i].part] = true;
    for (int split = 0; split < 3 && layout->has_folders; split++)
        if (is_used[split])
            tally_name_list_add(&l->split_folders, layout->folder[split], NULL);
}

/* Removes the images that a continued run has not recorded.  Its list is in the same order. */
static tally_status follow_record(tally_image_list *l)
{
    __attribute__((cleanup(tally_example_files_close)))
    tally_example_files images = {0};
    const char *slash = strcmp(l->root, "/") == 0 ? "" : "/";
    const size_t root = strlen(l->root) + strlen(slash);
    char path[TALLY_PATH_MOST];
    size_t next[3] = {0}, kept = 0;
    bool is_restored;

    if (!tally_file_record_get()) return TALLY_OK;
    for (size_t i = 0; i < l->count; i++) {
        if (!l->file[i].looks_like_image) continue;
        TALLY_TRY(
            tally_path(path, "%s%s%s", l->root, slash, tally_image_list_name(l, i)));
        TALLY_TRY(tally_file_list_add(&images.of[l->file[i].set], path));
    }
    TALLY_TRY(tally_file_record_restore(l->root, images.of, true, &is_restored));
    for (size_t i = 0; i < l->count; i++) {
        const tally_image_file *f = &l->file[i];
        const tally_file_list *wanted = &images.of[f->set];

        if (f->looks_like_image &&
            (next[f->set] == wanted->count || strcmp(wanted->path[next[f->set]] + root,
                                                     tally_image_list_name(l, i)) != 0))
            continue;
        next[f->set] += f->looks_like_image;
        l->file[kept++] = *f;
    }
    l->count = kept;
    return tally_file_record_add(l->root, images.of, TALLY_ALL_SPLITS);
}

static tally_status read_folder(tally_image_list *l, const char *root,
                                const tally_folder_rules *rules)
{
    tally_image_layout layout;

    TALLY_TRY(tally_image_layout_find(&layout, root, rules));
    layout.encoding = rules->encoding;
    layout.encoding.any_bytes = rules->unlabelled;
    TALLY_TRY(tally_image_list_read(l, root, &layout));
    TALLY_TRY(follow_record(l));
    TALLY_TRY(label(l, &layout, rules));
    name_split_folders(l, &layout);
    for (size_t i = 0; i < l->count; i++) {
        const tally_image_file *f = &l->file[i];
        const char *name = basename(tally_image_list_name(l, i));

        if (f->class >= 0 ? !tally_name_is_hidden(name)
                          : rules->unlabelled && f->looks_like_image)
            l->has[f->set] = true;
    }
    return TALLY_OK;
}

typedef struct request {
    const char *root;
    const tally_folder_rules *rules;
} request;

static tally_status read_and_pack(void *context, tally_strbuf *out)
{
    const request *q = context;
    __attribute__((cleanup(tally_image_list_close))) tally_image_list l = {0};

    TALLY_TRY(read_folder(&l, q->root, q->rules));
    tally_image_list_pack(&l, out);
    return TALLY_OK;
}

tally_status tally_image_folder_read(tally_image_list *l, const char *root,
                                     const tally_folder_rules *rules)
{
    TALLY_SCOPED_STRBUF packed = {0};

    *l = (tally_image_list){0};
    TALLY_TRY(tally_group_once("image files", TALLY_PER_HOST, 0, read_and_pack,
                               &(request){root, rules}, &packed));
    return tally_image_list_unpack(l, packed.at);
}
