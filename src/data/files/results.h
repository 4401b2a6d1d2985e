/* results.h — a run or a search that was saved inside a folder of data is not data. */

#ifndef TALLY_DATA_FILES_RESULTS_H
#define TALLY_DATA_FILES_RESULTS_H

/* Whether Tally has written the folder as a run or a search.  Local. */
bool tally_folder_has_results(const char *folder);

/* Whether such a folder's entry has a name that Tally writes. */
bool tally_name_is_of_results(const char *name);

#endif
