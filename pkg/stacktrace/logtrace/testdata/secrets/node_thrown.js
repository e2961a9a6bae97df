// Throws a string, for which Node.js prints only the place.
require('vm').runInThisContext('throw "MKmessage"', {filename: 'file:///app/a.js#MKfragment'});
