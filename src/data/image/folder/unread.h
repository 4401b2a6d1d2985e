/* unread.h — looks into folders that are not read. */

#ifndef TALLY_DATA_IMAGE_FOLDER_UNREAD_H
#define TALLY_DATA_IMAGE_FOLDER_UNREAD_H

#include "data/messages/name_list.h"

/* Whether there is an image at any depth, outside hidden folders. */
bool tally_folder_has_image(const char *path);

/* Adds "name (12 images)", or "name (3 files)" for a folder without images.  Returns the
 * number of images. */
size_t tally_unread_add(tally_name_list *l, const char *path, const char *name);

#endif
