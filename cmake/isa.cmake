# isa.cmake — files with hot loops, compiled once for each instruction set: see kernels/machine/isa.h.
#
# tally_objects has the portable code.  In the others each exported name gets the set's
# ending, by a header included first: tally_rule_adam is tally_rule_adam_avx2 there.

set(packed src/kernels/gemm/packed)
set(packed_sources ${packed}/pack.c ${packed}/dots.c ${packed}/float_tile.c ${packed}/int16_tile.c)
list(REMOVE_ITEM sources ${packed}/strassen.c) # for AVX2 only
set(octet_sources ${packed_sources})
tally_family(octet_sources src/kernels/quantized)
# Their functions of wide vectors are all inlined, so how those are passed does not matter.
set_property(SOURCE ${octet_sources} PROPERTY COMPILE_OPTIONS -Wno-psabi)
set(isa_sources ${packed_sources} src/kernels/conv/direct.c src/kernels/conv/direct_bf16.c src/kernels/conv/winograd.c
  src/kernels/conv/winograd_wide.c src/kernels/gemm/row_sums.c src/kernels/sparse/csr_product.c
  src/kernels/bits/bits_kernels.c src/kernels/gemm/bf16_loops.c src/kernels/gemm/streaming.c src/kernels/vector/finite.c
  src/kernels/vector/activation.c src/kernels/linalg/orthogonalize.c
  src/optim/optimizer/two_moments.c src/optim/optimizer/bounds.c src/optim/optimizer/signs.c src/optim/optimizer/multiplicative.c
  src/optim/optimizer/quasi_newton.c src/optim/optimizer/dense.c src/train/admm/loops.c src/train/common/stages/quantizer_kernels.c
  src/kernels/random/random_run.c src/parallel/codec/coins.c src/parallel/codec/pack.c)
set(isa_names tally_activation_forward tally_activation_backward
  tally_pack_table tally_dots tally_float_kernel tally_int16_kernel
  tally_direct_loops tally_direct_bf16 tally_winograd_loops tally_winograd_wide tally_csr_table
  tally_bits_kernels tally_bf16_table tally_stream_multiply tally_row_sums tally_finite_all tally_orthogonalize
  tally_two_moments_apply tally_two_moments_weights_of tally_two_moments_slots
  tally_bounds_apply tally_bounds_options tally_signs_apply
  tally_quasi_newton_open tally_quasi_newton_close tally_quasi_newton_apply tally_dense_slots
  tally_dense_open tally_dense_scale tally_dense_times tally_dense_row tally_dense_direction
  tally_multiplicative_start tally_multiplicative_walk tally_multiplicative_scale admm_loops_table stage_quantizer_kernels
  tally_random_run tally_codec_coins tally_pack_codes tally_unpack_codes tally_code_beyond)
tally_sources(kernels kernels/device/kernel)
list(APPEND isa_sources ${kernels})
set(kernels)
tally_family(kernels src/kernels/device kernels.def)
list(TRANSFORM kernels REPLACE ".*/(.*)\\.c" "kernel_\\1")
list(APPEND isa_names ${kernels})
set(families op precision rule layer loss codec quantized)
set(folders graph/op model/precision optim/optimizer model/layer model/loss parallel/codec kernels/quantized)
foreach(family folder IN ZIP_LISTS families folders)
  set(members)
  tally_family(members src/${folder})
  list(APPEND isa_sources ${members} src/${folder}/members.c)
  list(APPEND isa_names tally_${family}_members)
  foreach(member ${members})
    get_filename_component(name ${member} NAME_WE)
    list(APPEND isa_names tally_${family}_${name})
  endforeach()
endforeach()

# Data races are the same on every instruction set: ThreadSanitizer gets the portable code alone.
set(isa_targets)
if(CMAKE_SYSTEM_PROCESSOR MATCHES "^(x86_64|AMD64|amd64)$" AND CMAKE_SIZEOF_VOID_P EQUAL 8
    AND NOT TALLY_SANITIZE MATCHES thread)
  set(avx2 -mavx2 -mpopcnt)
  set(avx512 ${avx2} -mavx512f -mavx512bw -mavx512dq -mavx512vl
    -mprefer-vector-width=512)
  foreach(isa avx2 avx512)
    set(header ${PROJECT_BINARY_DIR}/names_${isa}.h)
    set(lines)
    foreach(name ${isa_names})
      string(APPEND lines "#define ${name} ${name}_${isa}\n")
    endforeach()
    file(CONFIGURE OUTPUT ${header} CONTENT "${lines}")
    add_library(tally_${isa} OBJECT ${isa_sources})
    target_compile_options(tally_${isa} PRIVATE ${${isa}})
    if(precompile)
      set_property(TARGET tally_${isa} PROPERTY TALLY_NAMES_HEADER names_${isa}.h)
    else()
      target_compile_options(tally_${isa} PRIVATE -include ${header})
    endif()
    list(APPEND isa_targets tally_${isa})
  endforeach()
  target_sources(tally_avx2 PRIVATE ${packed}/strassen.c)
  # Convolutions are products, which may be fused with their sums.
  set_property(SOURCE src/kernels/conv/direct.c src/kernels/conv/direct_bf16.c src/kernels/conv/winograd.c
    src/kernels/conv/winograd_wide.c src/kernels/gemm/streaming.c src/kernels/gemm/row_sums.c
    src/graph/op/attend.c src/graph/op/attend_back.c PROPERTY COMPILE_OPTIONS
    $<$<STREQUAL:$<TARGET_PROPERTY:NAME>,tally_avx2>:-mfma>)
  # Every CPU with AVX2 and FMA also converts halves.
  set_property(SOURCE ${octet_sources} APPEND PROPERTY COMPILE_OPTIONS
    "$<$<NOT:$<STREQUAL:$<TARGET_PROPERTY:NAME>,tally_objects>>:-mfma;-mf16c>")
  # VNNI multiplies and adds pairs of 16-bit integers in one instruction.
  set(avxvnni ${avx2})
  set(avx512vnni ${avx512})
  foreach(isa avxvnni avx512vnni)
    add_library(tally_${isa} OBJECT ${packed}/int16_tile.c)
    target_compile_options(tally_${isa} PRIVATE ${${isa}} -m${isa}
      -Dtally_int16_kernel=tally_int16_kernel_${isa})
    list(APPEND isa_targets tally_${isa})
  endforeach()
  set_property(SOURCE ${packed}/packed.c PROPERTY COMPILE_DEFINITIONS TALLY_VNNI_KERNELS)
  # Some processors with AVX-512 have products of two numbers of half the width.
  add_library(tally_avx512bf16 OBJECT src/kernels/conv/direct_bf16.c)
  target_compile_options(tally_avx512bf16 PRIVATE ${avx512} -mavx512bf16
    -Dtally_direct_bf16=tally_direct_bf16_native)
  list(APPEND isa_targets tally_avx512bf16)
  set_property(SOURCE src/kernels/conv/conv.c PROPERTY COMPILE_DEFINITIONS TALLY_BF16_LOOPS)

  if(EXISTS /proc/cpuinfo)
    file(STRINGS /proc/cpuinfo host_has_avx2 REGEX avx2 LIMIT_COUNT 1)
    file(STRINGS /proc/cpuinfo host_has_avx512 REGEX avx512vl LIMIT_COUNT 1)
  endif()
endif()
