/* names.h — what the name of a file or folder in a set of images stands for. */

#ifndef TALLY_DATA_IMAGE_FOLDER_NAMES_H
#define TALLY_DATA_IMAGE_FOLDER_NAMES_H

#include "tally/source.h"

enum { TALLY_NO_SPLIT = -1 };

/* The split that one of the words in a name stands for, or TALLY_NO_SPLIT. */
int tally_split_of_name(const char *name);

/* Whether a name says nothing but a split: test1 and Test_images, but not test_tube. */
bool tally_name_is_only_split(const char *name);

/* Whether a folder of this name holds images of any class, as images and unknown do. */
bool tally_name_is_placeholder(const char *name);

/* Whether programs keep their own files under this name. */
bool tally_name_is_hidden(const char *name);

/* The length of a name without the extension of an image format. */
size_t tally_image_stem_length(const char *name);

/* By its extension, or by its signature if it has no extension. */
bool tally_path_looks_like_image(const char *path);

#endif
