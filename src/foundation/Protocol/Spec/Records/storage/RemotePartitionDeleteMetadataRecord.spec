record 2 RemotePartitionDeleteMetadataRecord 0 flexible 0+
  TopicIdPartition TopicIdPartitionEntry 0+                   # the partition
    Name string 0+                                            # the topic
    Id uuid 0+                                                # the topic's id
    Partition int32 0+                                        # the partition, from 0
  BrokerId int32 0+                                           # the broker
  EventTimestampMs int64 0+                                   # when this was written, UTC ms since 1970
  RemotePartitionDeleteState int8 0+                          # 0 marked, 1 begun, 2 done
