/* folder.h — finds the images of a folder, with their classes and splits. */

#ifndef TALLY_DATA_IMAGE_FOLDER_FOLDER_H
#define TALLY_DATA_IMAGE_FOLDER_FOLDER_H

#include "data/image/folder/list.h"

/* l <- the files to decode, each with a sorted class or TALLY_NO_CLASS, and an account of
 * all others.  Close l also after a failure.  Returns TALLY_FILE, TALLY_FORMAT,
 * TALLY_OPTION or TALLY_MEMORY.  Collective: one rank of each host reads the folder. */
tally_status tally_image_folder_read(tally_image_list *l, const char *root,
                                     const tally_folder_rules *rules);

#endif
