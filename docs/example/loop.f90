! loop.f90 — loop.c in Fortran 2008.
!
!     tally launch -n 4 ./loop-fortran vote

program loop
    use tally
    implicit none

    type(tally_comm) :: ranks
    type(tally_sync) :: sync
    real(tally_real), pointer :: g(:), agreed(:)
    real(tally_real) :: w(1000)
    character(64) :: exchange
    integer :: i, step

    call get_command_argument(1, exchange)
    if (exchange == "") exchange = "allreduce"
    call ranks%open()
    call sync%set("exchange", exchange)
    call sync%add("w", [1000])
    call sync%open(ranks)

    w = 0
    do step = 1, 300
        call sync%begin(g)
        g = (w - ranks%rank - [(mod(i, 10), i=0, 999)])/ranks%size
        call sync%finish(agreed)
        w = w - agreed/10
    end do

    call sync%end()
    call ranks%all_reduce(w(501))
    if (ranks%rank == 0) print "(i0, a, f0.2)", ranks%size, " ranks: w[500] = ", w(501)/ranks%size
    call sync%close()
    call ranks%close()
end program
