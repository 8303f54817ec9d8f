record 1011 RecoveryForkRecord 0 flexible 0+
  ForkId int64 0+                                             # the fork that a forced recovery has given to topics
  OffsetsLeaderEpoch int32 0+                                 # the leader epoch in which __consumer_offsets continued
