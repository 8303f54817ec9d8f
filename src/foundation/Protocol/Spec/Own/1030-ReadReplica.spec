api 1030 ReadReplica 0-0 flexible 0+

request
  TopicId uuid 0+                                             # the topic
  PartitionIndex int32 0+                                     # the partition, from 0
  CurrentLeaderEpoch int32 0+ = -1                            # the leader epoch that the replica must be in, -1 for any
  Offset int64 0+ = -1                                        # where to read from, -1 to read no records
  MaxBytes int32 0+                                           # how much to read; the first batch is returned even if it is larger

response
  ErrorCode error 0+                                          # what went wrong, 0 for nothing
  LogStartOffset int64 0+                                     # the first offset that the replica holds
  LogEndOffset int64 0+                                       # the offset after its last record, committed or not
  PurgedOffset int64 0+                                       # tombstones and transaction markers may be missing below it
  Epochs []EpochStart 0+                                      # the leader epochs of its log, ascending
    Epoch int32 0+                                            # the leader epoch
    StartOffset int64 0+                                      # where it begins
  Batches bytes 0+                                            # record batches as they lie in the log; the last one may be cut
  CleanableEndOffset int64 0+ tag 0 0+ = -1                   # no record from here on has made the cleaner remove an earlier one; -1 for unknown
