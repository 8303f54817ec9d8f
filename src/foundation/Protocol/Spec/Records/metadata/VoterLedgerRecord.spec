record 1013 VoterLedgerRecord 0 flexible 0+
  VoterCount int32 0+                                         # the number of voters to return to; -1 while none is being replaced
  Released []Replica 0+                                       # the replicas whose vote the cluster has taken, the oldest first
    NodeId int32 0+                                           # the node
    DirectoryId uuid 0+                                       # the directory of its metadata log
