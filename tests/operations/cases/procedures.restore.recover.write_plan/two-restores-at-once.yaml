facts:
  RestoreProgress: {plan: {target: latest, stamp: x, host: node1, source: y, backups: [], timeline: 1, highest: 1}}
refuses:
- node1 has the plan of another restore
