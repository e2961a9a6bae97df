# GNU Make as the first process. A function calls itself.
printf '%s\n' 'walk = $(call walk,$1)' 'all: ; $(call walk,a)' >Makefile
exec make
