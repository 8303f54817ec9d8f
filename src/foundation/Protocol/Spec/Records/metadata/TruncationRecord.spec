record 1008 TruncationRecord 0 flexible 0+
  TopicId uuid 0+                                             # the topic whose end a mirror of this cluster has saved
  PartitionIndex int32 0+                                     # the partition, from 0
  LeaderId int32 0+                                           # the broker that is to truncate it
  LeaderEpoch int32 0+                                        # the leader epoch in which the copy was read
  Offset int64 0+                                             # the first offset to remove
  SavedEndOffset int64 0+                                     # the end of the copy
