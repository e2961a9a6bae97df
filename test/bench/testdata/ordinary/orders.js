// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// Keeps 200,000 orders and starts the thread pool. It prints a line, and aborts at its next input.
const orders = new Map();
for (let i = 0; i < 200000; i++) orders.set('order-' + i, {id: i, total: i * 1.5});
require('node:crypto').pbkdf2('a', 'b', 1, 8, 'sha1', () => {
  process.stdin.on('data', () => process.abort(orders));
  console.log('ready');
});
