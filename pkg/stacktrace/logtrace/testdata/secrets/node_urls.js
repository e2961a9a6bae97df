// Runs scripts that are named after the URLs from which a loader could have got them.
const vm = require('vm');
let next = () => { throw Object.assign(new Error('MKmessage\nMKline'), {token: 'MKproperty'}) };
for (const filename of [
  'https://MKuser:MKpassword@example.com/a.js?signature=MKquery', 'file:///app/b.js#MKfragment',
  '/app/c.js?token=MKquery', 'data:text/javascript,key="MKsource"', 'data:,' + 'MKlong'.repeat(500),
]) next = vm.runInThisContext('next => function run() { next("MKargument") }', {filename})(next);
setTimeout(next);
