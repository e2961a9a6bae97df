// Imports a module with a query in its URL, and throws.
import fs from 'fs'; fs.writeFileSync('/tmp/MKnodefile.mjs','export function run(p){const e=new Error("MKnodemsg\\nMKnodeline2");e.token="MKnodeprop";throw e}');
const m=await import('file:///tmp/MKnodefile.mjs?token=MKnodequery'); const h={}; h['MKnodekey']=function(){m.run('MKnodearg')}; setTimeout(()=>h['MKnodekey'](),2000);
