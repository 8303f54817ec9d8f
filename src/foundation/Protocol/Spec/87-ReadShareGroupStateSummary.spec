api 87 ReadShareGroupStateSummary 0-1 flexible 0+

request
  GroupId string 0+                                           # the share group
  Topics []ReadStateSummaryData 0+                            # one entry a topic
    TopicId uuid 0+                                           # the topic's id
    Partitions []PartitionData 0+                             # one entry a partition
      Partition int32 0+                                      # the partition, from 0
      LeaderEpoch int32 0+                                    # the leader epoch

response
  Results []ReadStateSummaryResult 0+                         # one entry a thing asked for
    TopicId uuid 0+                                           # the topic's id
    Partitions []PartitionResult 0+                           # one entry a partition
      Partition int32 0+                                      # the partition, from 0
      ErrorCode error 0+                                      # what went wrong, 0 for nothing
      ErrorMessage string 0+ null 0+ = null                   # the same in words, null where the code says it all
      StateEpoch int32 0+                                     # the epoch of the share partition's state, which grows when it is initialised anew
      LeaderEpoch int32 0+                                    # the leader epoch
      StartOffset int64 0+                                    # the first offset in flight: everything below is done with
      DeliveryCompleteCount int32 1+ = -1 ignorable           # how many records beyond the start offset are done with, -1 where unknown
