/* libsvm.c — any bytes as a training and a test file in the format of LIBSVM, and as rows
 * to be answered, which may have labels or not.
 *
 * Byte 0 chooses the options.  What opens must keep the promises of a source. */

#include "data/source.h"
#include "fuzz.h"
#include "table.h"

#include <string.h>

enum { FEATURES = 9 };

static void check_answers(tally_libsvm *o, const uint8_t *bytes, size_t count)
{
    tally_source s = {.ops = &tally_source_libsvm,
                      .options = o,
                      .schema = strdup("{\"features\": 9, \"classes\": [1, 2]}"),
                      .unlabelled = true};
    tally_status status =
        tally_table_read(&s, (tally_passage){(const char *)bytes, count});

    assert(status == TALLY_OK || status == TALLY_FORMAT);
    if (!status) {
        assert(s.features == FEATURES && s.classes == 2);
        check_rows_of(&s, TALLY_TRAIN, s.train_count);
    }
    forget(&s);
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t count)
{
    if (count == 0) return 0;
    char piped[] = "-";
    tally_libsvm o = {piped,
                      piped,
                      .features = bytes[0] & 8 ? FEATURES : 0,
                      .classes_most = 5,
                      .zero_based = bytes[0] & 4,
                      .scale = bytes[0] % 4 % 3};
    tally_source s = {.ops = &tally_source_libsvm, .options = &o};

    check_table(&s, bytes + 1, count - 1);
    check_answers(&(tally_libsvm){piped, .zero_based = o.zero_based}, bytes + 1,
                  count - 1);
    return 0;
}
