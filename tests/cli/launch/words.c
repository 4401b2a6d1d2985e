#include "cli/launch/words.h"

#include "support/expect.h"

Test(words, quoted_words_are_read_back)
{
    SCOPED_COMMAND first = {0};
    SCOPED_COMMAND second = {0};
    TALLY_SCOPED_STRBUF text = {0};
    const char *const expected[] = {"ssh", "-oA=b c:22", "", "it's", "a b", "$x\\"};

    command_add_parsed(&first, " ssh  -oA='b c:22' '' \"it's\" a\\ b '$x\\'");
    command_add_parsed(&second, command_quote(&first, &text));
    cr_assert(eq(sz, second.count, 6));
    for (size_t i = 0; i < second.count; i++)
        cr_assert_str_eq(second.words[i], expected[i]);
}

Test(words, a_command_that_hangs_is_ended)
{
    SCOPED_COMMAND c = {0};
    TALLY_SCOPED_STRBUF output = {0};

    command_add_split(&c, "sleep 600");
    expect_fail(command_capture(&c, 0.01, &output), OPTION, "has not ended within");
}
