// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// Has 600 waiting threads for each MiB of UNIT, and starts a short one again and again.
#include "program.h"

static void *idle(void *unused)
{
	for (;;)
		pause();
}

static void *finish(void *unused)
{
	return unused;
}

static void start_one(void)
{
	pthread_join(spawn(finish, NULL), NULL);
}

int main(void)
{
	for (size_t i = 0; i < 600 * UNIT / (1 << 20); i++)
		spawn(idle, NULL);
	return serve(map(UNIT, UNIT, MAP_PRIVATE), start_one);
}
