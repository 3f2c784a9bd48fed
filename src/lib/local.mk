# SPDX-License-Identifier: Apache-2.0
# The shared library libholdfast. It is declared as a program, because automake cannot
# build a shared library without libtool.
if !PORTABLE
include_HEADERS = src/lib/holdfast.h
sharedexecdir = $(libdir)
sharedexec_PROGRAMS = libholdfast.so.0
libholdfast_so_0_SOURCES = src/lib/holdfast.c src/lib/locks.c src/lib/no_local.c
# -z nodelete keeps dlclose(3) from unloading this library, because it never undoes its
# initialization of libcurl, which other threads of the program may be using.
libholdfast_so_0_LDFLAGS = $(filter-out -pie,$(AM_LDFLAGS)) -shared -pthread \
	-Wl,-soname,libholdfast.so.0 -Wl,-z,defs -Wl,-z,nodelete
libholdfast_so_0_LDADD = $(HF_HTTPS_LIBS) -ljansson -lyaml

PC_FILE = $(DESTDIR)$(libdir)/pkgconfig/holdfast.pc
install-exec-hook:
	ln -sf libholdfast.so.0 '$(DESTDIR)$(libdir)/libholdfast.so'
	$(MKDIR_P) '$(DESTDIR)$(libdir)/pkgconfig'
	printf '%s\n' 'libdir=$(libdir)' 'includedir=$(includedir)' '' \
	    'Name: holdfast' 'Description: Locks with leases and fencing tokens' \
	    'Version: $(VERSION)' 'Cflags: -I$${includedir}' \
	    'Libs: -L$${libdir} -lholdfast' >'$(PC_FILE)'
	chmod 644 '$(PC_FILE)'
uninstall-hook:
	rm -f '$(DESTDIR)$(libdir)/libholdfast.so' '$(PC_FILE)'
endif
