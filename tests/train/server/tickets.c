#include "train/server/tickets.h"

#include "support/expect.h"

static tally_turn one(uint64_t ticket)
{
    return (tally_turn){ticket, 1};
}

Test(tickets, each_is_dealt_once_and_settled_once)
{
    tally_tickets t;
    tally_turn turn;

    expect_ok(tally_tickets_open(&t, 100, 300, 4));
    for (uint64_t i = 100; i < 300; i++) {
        cr_assert(tally_tickets_deal(&t, 1, &turn));
        cr_assert(eq(u64, turn.first, i));
    }
    cr_assert(eq(int, tally_tickets_deal(&t, 1, &turn), 0));
    for (uint64_t i = 100; i < 300; i++) {
        cr_assert(tally_tickets_settle(&t, one(399 - i)));
        cr_assert(eq(int, tally_tickets_settle(&t, one(399 - i)), 0));
    }
    cr_assert(eq(u64, t.settled, t.end));
    cr_assert(eq(int, tally_tickets_has(&t, one(99)), 0));
    cr_assert(eq(int, tally_tickets_has(&t, one(300)), 0));
    tally_tickets_close(&t);
}

Test(tickets, what_is_given_back_goes_first_unless_it_is_settled)
{
    tally_tickets t;
    tally_turn turn;

    expect_ok(tally_tickets_open(&t, 0, 10, 4));
    for (int i = 0; i < 5; i++)
        tally_tickets_deal(&t, 1, &turn);
    tally_tickets_give_back(&t, one(3));
    tally_tickets_give_back(&t, one(1));
    tally_tickets_give_back(&t, one(3));
    cr_assert(eq(sz, t.again_count, 2));
    tally_tickets_settle(&t, one(3)); /* its worker was not lost after all */
    cr_assert(tally_tickets_deal(&t, 1, &turn));
    cr_assert(eq(u64, turn.first, 1));
    cr_assert(eq(int, tally_tickets_deal_again(&t, &turn), 0));
    cr_assert(tally_tickets_deal(&t, 1, &turn));
    cr_assert(eq(u64, turn.first, 5));
    tally_tickets_settle(&t, one(2));
    tally_tickets_give_back(&t, one(2));
    cr_assert(eq(sz, t.again_count, 0));
    tally_tickets_close(&t);
}

Test(tickets, a_turn_that_is_given_back_keeps_its_length)
{
    tally_tickets t;
    tally_turn turn;

    expect_ok(tally_tickets_open(&t, 0, 10, 4));
    cr_assert(tally_tickets_deal(&t, 7, &turn));
    tally_tickets_give_back(&t, turn);
    cr_assert(tally_tickets_deal(&t, 2, &turn));
    cr_assert(eq(u64, turn.count, 7));
    cr_assert(tally_tickets_deal(&t, 5, &turn));
    cr_assert(eq(u64, turn.count, 3));
    turn.count++;
    cr_assert(eq(int, tally_tickets_has(&t, turn), 0));
    tally_tickets_close(&t);
}

/* Beyond the capacity of a set, some are dealt a second time. */
Test(tickets, a_restore_deals_all_that_remain)
{
    uint32_t random = 1;

    for (uint64_t end = 100; end < 4000; end += 333) {
        tally_tickets before, after;
        ticket_set remaining;
        tally_turn turn;

        cr_assert(eq(int, tally_tickets_open(&before, 7, end, 1), TALLY_OK));
        cr_assert(eq(int, tally_tickets_open(&after, 50, end, 1), TALLY_OK));
        for (uint64_t k = 7; k < end - 5; k++) {
            random = random * 1664525U + 1013904223U;
            if (k < 80 || random >> 30)
                tally_tickets_settle(&before, (tally_turn){k, 1});
        }
        tally_tickets_remaining(&before, &remaining);
        cr_assert(eq(int, tally_tickets_restore(&after, &remaining), TALLY_OK));
        while (tally_tickets_deal(&after, 3, &turn))
            for (uint64_t k = 0; k < turn.count; k++)
                cr_assert(
                    tally_tickets_settle(&before, (tally_turn){turn.first + k, 1}) ||
                    remaining.count == TICKET_RANGES_MAX);
        cr_assert(eq(u64, before.settled, end));
        tally_tickets_close(&before);
        tally_tickets_close(&after);
    }
}

/* Steps 1, 2 and 5 of three workers lack a ticket, and so do all from step 7 on. */
Test(tickets, other_workers_repeat_every_step_that_was_not_complete)
{
    static const uint64_t expected[] = {2, 3, 4, 5, 10, 11, 14, 15, 16, 17};
    ticket_set remaining, other;
    tally_tickets t;
    tally_turn turn;

    ticket_set_reset(&remaining, 25);
    ticket_set_add(&remaining, (tally_turn){5, 2});
    ticket_set_reset(&other, 22);
    ticket_set_add(&other, one(17));
    ticket_set_merge(&remaining, &other);
    ticket_set_repartition(&remaining, 3, 2);
    expect_ok(tally_tickets_open(&t, 12, 18, 1));
    expect_ok(tally_tickets_restore(&t, &remaining));
    for (size_t i = 0; i < sizeof expected / sizeof *expected; i++) {
        cr_assert(tally_tickets_deal(&t, 1, &turn));
        cr_assert(eq(u64, turn.first, expected[i]));
    }
    cr_assert(not(tally_tickets_deal(&t, 1, &turn)));
    tally_tickets_close(&t);
}
