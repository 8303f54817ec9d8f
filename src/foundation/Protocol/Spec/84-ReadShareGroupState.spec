api 84 ReadShareGroupState 0-0 flexible 0+

request
  GroupId string 0+                                           # the share group
  Topics []ReadStateData 0+                                   # one entry a topic
    TopicId uuid 0+                                           # the topic's id
    Partitions []PartitionData 0+                             # one entry a partition
      Partition int32 0+                                      # the partition, from 0
      LeaderEpoch int32 0+                                    # the leader epoch
      EpochStarts []EpochStart 0+ tag 10000 0+ ignorable      # Milena's own: the latest epochs of the leader's log, oldest first
        LeaderEpoch int32 0+                                  # the leader epoch
        StartOffset int64 0+                                  # the first offset of the epoch

response
  Results []ReadStateResult 0+                                # one entry a thing asked for
    TopicId uuid 0+                                           # the topic's id
    Partitions []PartitionResult 0+                           # one entry a partition
      Partition int32 0+                                      # the partition, from 0
      ErrorCode error 0+                                      # what went wrong, 0 for nothing
      ErrorMessage string 0+ null 0+ = null                   # the same in words, null where the code says it all
      StateEpoch int32 0+                                     # the epoch of the share partition's state, which grows when it is initialised anew
      StartOffset int64 0+                                    # the first offset in flight: everything below is done with
      StateBatches []StateBatch 0+                            # the state of the records in flight, in ranges
        FirstOffset int64 0+                                  # the first offset, inclusive
        LastOffset int64 0+                                   # the last offset, inclusive
        DeliveryState int8 0+                                 # 0 available, 2 acknowledged, 4 archived
        DeliveryCount int16 0+                                # how often the records were delivered
