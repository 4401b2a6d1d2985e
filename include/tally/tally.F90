! tally.F90 — the exchanges of Tally for programs in Fortran 2008 that own their loop.
!
!     use tally
!     type(tally_comm) :: ranks
!     type(tally_sync) :: sync
!     real(tally_real), pointer :: g(:), agreed(:)
!
!     call ranks%open()                        ! or ranks%open(MPI_COMM_WORLD)
!     call sync%set("exchange", "vote")
!     call sync%add("weight", [784, 10])
!     call sync%open(ranks)
!     call sync%begin(g)                       ! in each step: where the gradient goes
!     ...                                      ! g = this rank's share of it
!     call sync%finish(agreed)                 ! what the ranks agree on
!
! Compile this file with your own: compilers do not read each other's modules.  Every procedure
! takes an optional stat, as allocate does; without it a failure prints its sentence and ends the
! program.  What each does is written in sync.h, comm.h and collective.h.

module tally
    use, intrinsic :: iso_c_binding
    use, intrinsic :: iso_fortran_env, only: error_unit, int32, int64, real32, real64
    implicit none
    private

    integer, parameter, public :: tally_version_major = 2, tally_version_minor = 0, tally_version_patch = 0
#ifdef TALLY_DOUBLE
    integer, parameter, public :: tally_real = c_double
#else
    integer, parameter, public :: tally_real = c_float
#endif
    integer, parameter, public :: tally_add = 0, tally_multiply = 1, tally_least = 2, tally_largest = 3

    type, public :: tally_comm
        type(c_ptr) :: handle = c_null_ptr
        integer :: rank = 0, size = 1
    contains
        procedure :: open => comm_open
        procedure :: barrier => comm_barrier
        procedure :: close => comm_close
        procedure, private :: reduce_real32, reduce_real64, reduce_int32, reduce_int64
        procedure, private :: scalar_real32, scalar_real64, scalar_int32, scalar_int64
        generic :: all_reduce => reduce_real32, reduce_real64, reduce_int32, reduce_int64, &
                                 scalar_real32, scalar_real64, scalar_int32, scalar_int64
    end type

    type, public :: tally_sync
        type(c_ptr) :: handle = c_null_ptr
        integer(c_size_t) :: length = 0
        integer :: tensors = 0
    contains
        procedure :: set => sync_set
        procedure :: add => sync_add
        procedure :: open => sync_open
        procedure :: begin => sync_begin
        procedure :: ready => sync_ready
        procedure :: finish => sync_finish
        procedure :: end => sync_end
        procedure :: close => sync_close
    end type

    public :: tally_error

    interface
        integer(c_int) function c_comm_open(c, spec) bind(c, name="tally_comm_open")
            import
            type(c_ptr), intent(out) :: c
            character(kind=c_char), intent(in) :: spec(*)
        end function
        integer(c_int) function c_comm_open_fortran(c, comm) bind(c, name="tally_comm_open_fortran")
            import
            type(c_ptr), intent(out) :: c
            integer(c_int), value :: comm
        end function
        integer(c_int) function c_comm_rank(c) bind(c, name="tally_comm_rank")
            import
            type(c_ptr), value :: c
        end function
        integer(c_int) function c_comm_size(c) bind(c, name="tally_comm_size")
            import
            type(c_ptr), value :: c
        end function
        subroutine c_comm_close(c) bind(c, name="tally_comm_close")
            import
            type(c_ptr), value :: c
        end subroutine
        integer(c_int) function c_barrier(c) bind(c, name="tally_barrier")
            import
            type(c_ptr), value :: c
        end function
        integer(c_int) function c_all_reduce(c, v, n, kind, how) bind(c, name="tally_all_reduce")
            import
            type(c_ptr), value :: c, v
            integer(c_size_t), value :: n
            integer(c_int), value :: kind, how
        end function
        integer(c_int) function c_sync_new(s) bind(c, name="tally_sync_new")
            import
            type(c_ptr), intent(out) :: s
        end function
        integer(c_int) function c_sync_set(s, name, value) bind(c, name="tally_sync_set")
            import
            type(c_ptr), value :: s
            character(kind=c_char), intent(in) :: name(*), value(*)
        end function
        integer(c_int) function c_sync_add(s, name, kind, dimensions, shape) bind(c, name="tally_sync_add")
            import
            type(c_ptr), value :: s
            character(kind=c_char), intent(in) :: name(*)
            integer(c_int), value :: kind
            integer(c_size_t), value :: dimensions
            integer(c_size_t), intent(in) :: shape(*)
        end function
        integer(c_int) function c_sync_open(s, c) bind(c, name="tally_sync_open")
            import
            type(c_ptr), value :: s, c
        end function
        integer(c_int) function c_sync_begin(s, rate, g) bind(c, name="tally_sync_begin")
            import
            type(c_ptr), value :: s
            real(c_double), value :: rate
            type(c_ptr), intent(out) :: g
        end function
        integer(c_int) function c_sync_ready(s, i) bind(c, name="tally_sync_ready")
            import
            type(c_ptr), value :: s
            integer(c_size_t), value :: i
        end function
        integer(c_int) function c_sync_finish(s, agreed) bind(c, name="tally_sync_finish")
            import
            type(c_ptr), value :: s
            type(c_ptr), intent(out) :: agreed
        end function
        integer(c_int) function c_sync_end(s) bind(c, name="tally_sync_end")
            import
            type(c_ptr), value :: s
        end function
        subroutine c_sync_close(s) bind(c, name="tally_sync_close")
            import
            type(c_ptr), value :: s
        end subroutine
        type(c_ptr) function c_error_sentence() bind(c, name="tally_error_sentence")
            import
        end function
        integer(c_size_t) function c_strlen(text) bind(c, name="strlen")
            import
            type(c_ptr), value :: text
        end function
    end interface

contains

    !> The sentence of the last failure.
    function tally_error() result(sentence)
        character(:), allocatable :: sentence
        character(kind=c_char), pointer :: text(:)
        type(c_ptr) :: from
        integer :: i

        from = c_error_sentence()
        call c_f_pointer(from, text, [c_strlen(from)])
        allocate (character(size(text)) :: sentence)
        do i = 1, size(text)
            sentence(i:i) = text(i)
        end do
    end function

    subroutine answer(code, stat)
        integer(c_int), intent(in) :: code
        integer, intent(out), optional :: stat

        if (present(stat)) then
            stat = code
        else if (code /= 0) then
            write (error_unit, "(2a)") "tally: ", tally_error()
            error stop 1
        end if
    end subroutine

    ! ---- ranks ----

    !> Those of this job, or of an MPI communicator (mpi_f08: comm%MPI_VAL).
    subroutine comm_open(self, comm, stat)
        class(tally_comm), intent(inout) :: self
        integer, intent(in), optional :: comm
        integer, intent(out), optional :: stat
        integer(c_int) :: code

        if (present(comm)) then
            code = c_comm_open_fortran(self%handle, int(comm, c_int))
        else
            code = c_comm_open(self%handle, "auto"//c_null_char)
        end if
        if (code == 0) then
            self%rank = c_comm_rank(self%handle)
            self%size = c_comm_size(self%handle)
        end if
        call answer(code, stat)
    end subroutine

    subroutine comm_barrier(self, stat)
        class(tally_comm), intent(in) :: self
        integer, intent(out), optional :: stat

        call answer(c_barrier(self%handle), stat)
    end subroutine

    subroutine comm_close(self)
        class(tally_comm), intent(inout) :: self

        if (c_associated(self%handle)) call c_comm_close(self%handle)
        self%handle = c_null_ptr
    end subroutine

    !> v becomes that of all ranks combined: by tally_add unless said.
    subroutine reduce_real32(self, v, how, stat)
        class(tally_comm), intent(in) :: self
        real(real32), intent(inout), target, contiguous :: v(:)
        integer, intent(in), optional :: how
        integer, intent(out), optional :: stat

        call reduce(self, c_loc(v), size(v, kind=c_size_t), 0, how, stat)
    end subroutine

    subroutine reduce_real64(self, v, how, stat)
        class(tally_comm), intent(in) :: self
        real(real64), intent(inout), target, contiguous :: v(:)
        integer, intent(in), optional :: how
        integer, intent(out), optional :: stat

        call reduce(self, c_loc(v), size(v, kind=c_size_t), 1, how, stat)
    end subroutine

    subroutine reduce_int32(self, v, how, stat)
        class(tally_comm), intent(in) :: self
        integer(int32), intent(inout), target, contiguous :: v(:)
        integer, intent(in), optional :: how
        integer, intent(out), optional :: stat

        call reduce(self, c_loc(v), size(v, kind=c_size_t), 2, how, stat)
    end subroutine

    subroutine reduce_int64(self, v, how, stat)
        class(tally_comm), intent(in) :: self
        integer(int64), intent(inout), target, contiguous :: v(:)
        integer, intent(in), optional :: how
        integer, intent(out), optional :: stat

        call reduce(self, c_loc(v), size(v, kind=c_size_t), 3, how, stat)
    end subroutine

    subroutine scalar_real32(self, v, how, stat)
        class(tally_comm), intent(in) :: self
        real(real32), intent(inout), target :: v
        integer, intent(in), optional :: how
        integer, intent(out), optional :: stat

        call reduce(self, c_loc(v), 1_c_size_t, 0, how, stat)
    end subroutine

    subroutine scalar_real64(self, v, how, stat)
        class(tally_comm), intent(in) :: self
        real(real64), intent(inout), target :: v
        integer, intent(in), optional :: how
        integer, intent(out), optional :: stat

        call reduce(self, c_loc(v), 1_c_size_t, 1, how, stat)
    end subroutine

    subroutine scalar_int32(self, v, how, stat)
        class(tally_comm), intent(in) :: self
        integer(int32), intent(inout), target :: v
        integer, intent(in), optional :: how
        integer, intent(out), optional :: stat

        call reduce(self, c_loc(v), 1_c_size_t, 2, how, stat)
    end subroutine

    subroutine scalar_int64(self, v, how, stat)
        class(tally_comm), intent(in) :: self
        integer(int64), intent(inout), target :: v
        integer, intent(in), optional :: how
        integer, intent(out), optional :: stat

        call reduce(self, c_loc(v), 1_c_size_t, 3, how, stat)
    end subroutine

    subroutine reduce(self, v, n, kind, how, stat)
        class(tally_comm), intent(in) :: self
        type(c_ptr), intent(in) :: v
        integer(c_size_t), intent(in) :: n
        integer, intent(in) :: kind
        integer, intent(in), optional :: how
        integer, intent(out), optional :: stat
        integer(c_int) :: chosen

        chosen = tally_add
        if (present(how)) chosen = int(how, c_int)
        call answer(c_all_reduce(self%handle, v, n, int(kind, c_int), chosen), stat)
    end subroutine

    ! ---- gradients ----

    subroutine make(self, code)
        class(tally_sync), intent(inout) :: self
        integer(c_int), intent(out) :: code

        code = 0
        if (.not. c_associated(self%handle)) code = c_sync_new(self%handle)
    end subroutine

    !> One option of `tally train` that is about the exchange.
    subroutine sync_set(self, name, value, stat)
        class(tally_sync), intent(inout) :: self
        character(*), intent(in) :: name, value
        integer, intent(out), optional :: stat
        integer(c_int) :: code

        call make(self, code)
        if (code == 0) code = c_sync_set(self%handle, trim(name)//c_null_char, trim(value)//c_null_char)
        call answer(code, stat)
    end subroutine

    !> The next tensor; its values lie in Fortran's order.
    subroutine sync_add(self, name, shape, stat)
        class(tally_sync), intent(inout) :: self
        character(*), intent(in) :: name
        integer, intent(in) :: shape(:)
        integer, intent(out), optional :: stat
        integer(c_int) :: code, kind

        call make(self, code)
        kind = merge(0, 1, size(shape) > 1)
        if (code == 0) then
            code = c_sync_add(self%handle, trim(name)//c_null_char, kind, size(shape, kind=c_size_t), &
                              int(shape(size(shape):1:-1), c_size_t))
        end if
        if (code == 0) self%length = self%length + product(int(shape, c_size_t))
        self%tensors = self%tensors + 1
        call answer(code, stat)
    end subroutine

    subroutine sync_open(self, comm, stat)
        class(tally_sync), intent(inout) :: self
        class(tally_comm), intent(in) :: comm
        integer, intent(out), optional :: stat
        integer(c_int) :: code

        call make(self, code)
        if (code == 0) code = c_sync_open(self%handle, comm%handle)
        call answer(code, stat)
    end subroutine

    subroutine sync_begin(self, g, rate, stat)
        class(tally_sync), intent(inout) :: self
        real(tally_real), pointer, intent(out) :: g(:)
        real(c_double), intent(in), optional :: rate
        integer, intent(out), optional :: stat
        real(c_double) :: step_rate
        type(c_ptr) :: place
        integer(c_int) :: code

        step_rate = 0
        if (present(rate)) step_rate = rate
        nullify (g)
        code = c_sync_begin(self%handle, step_rate, place)
        if (code == 0) call c_f_pointer(place, g, [self%length])
        call answer(code, stat)
    end subroutine

    !> Tensor i, from 1, is written and may leave; not needed.
    subroutine sync_ready(self, i, stat)
        class(tally_sync), intent(inout) :: self
        integer, intent(in) :: i
        integer, intent(out), optional :: stat

        call answer(c_sync_ready(self%handle, int(i - 1, c_size_t)), stat)
    end subroutine

    subroutine sync_finish(self, agreed, stat)
        class(tally_sync), intent(inout) :: self
        real(tally_real), pointer, intent(out) :: agreed(:)
        integer, intent(out), optional :: stat
        type(c_ptr) :: place
        integer(c_int) :: code

        nullify (agreed)
        code = c_sync_finish(self%handle, place)
        if (code == 0) call c_f_pointer(place, agreed, [self%length])
        call answer(code, stat)
    end subroutine

    subroutine sync_end(self, stat)
        class(tally_sync), intent(inout) :: self
        integer, intent(out), optional :: stat

        call answer(c_sync_end(self%handle), stat)
    end subroutine

    subroutine sync_close(self)
        class(tally_sync), intent(inout) :: self

        call c_sync_close(self%handle)
        self%handle = c_null_ptr
        self%length = 0
        self%tensors = 0
    end subroutine
end module
