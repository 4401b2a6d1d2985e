/* libsvm.c — sparse rows from files in the format of LIBSVM, plain or gzip.
 *
 *     libsvm:train=a9a.gz,test=a9a.t.gz
 *
 * The sorted distinct labels of the training file are the classes 0, 1, ...  Without a
 * test file a tenth of the rows is held out for validation. */

#include "data/holdout.h"
#include "data/source.h"
#include "data/tabular/table.h"

static const tally_option options[] = {
    TALLY_OPTION(
        TEXT, tally_libsvm, train, NULL, NULL,
        "the training file, a pattern with *, or a folder of splits; required"),
    TALLY_OPTION(TEXT, tally_libsvm, test, NULL, NULL,
                 "the test file; without it there are no test metrics"),
    TALLY_OPTION(COUNT, tally_libsvm, features, "0", "[0, 2147483647]",
                 "number of features; 0: the largest index of the training file"),
    TALLY_OPTION(FLAG, tally_libsvm, zero_based, "false", NULL,
                 "indices count from 0 even if no row has index 0"),
    TALLY_OPTION(COUNT, tally_libsvm, classes_most, "1000", "[2, 65536]",
                 "maximum number of distinct labels; more are an error"),
    TALLY_OPTION(
        CHOICE, tally_libsvm, scale, "auto", TALLY_TABLE_SCALES "|auto|sparse",
        TALLY_TABLE_SCALE_HELP
        "; sparse: unit up to 65,536 features, else none; auto: sparse for a sparse model, else as for csv"),
    TALLY_OPTION(
        CHOICE, tally_libsvm, regression, "auto", "auto|true|false",
        "labels are numbers to predict instead of classes; auto: if one is no integer"),
    TALLY_ENCODING_OPTION(tally_libsvm, encoding, "train"),
    TALLY_ENCODING_OPTION(tally_libsvm, test_encoding, "test"),
    TALLY_END,
};

static tally_status open(tally_source *s)
{
    const tally_libsvm *o = s->options;

    if (!o->train || !*o->train)
        return TALLY_FAIL(OPTION,
                          "data libsvm: train is required, such as libsvm:train=FILE");
    return tally_table_read(s, (tally_passage){0});
}

const tally_source_ops tally_source_libsvm = {
    .about = {.name = "libsvm",
              .brief = "sparse features in the LIBSVM text format",
              .paper = "Chang and Lin, LIBSVM, 2011",
              .options = options,
              .options_size = sizeof(tally_libsvm),
              .brings = TALLY_TABLE_DEFAULTS "provides sparse_features\n"
                                             "defines start features scale regression"},
    .open = open,
    .fetch = tally_table_fetch,
    .close = tally_table_close,
};
