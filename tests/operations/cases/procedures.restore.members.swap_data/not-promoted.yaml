host: node2
facts:
  RestoreProgress: {plan: ours, mark: reached with x, patroni: inactive, has: {data: shut down, restored: shut down in recovery}}
refuses:
- the restored database on node2 is not promoted yet
