record 1 RemoteLogSegmentMetadataUpdateRecord 0 flexible 0+
  RemoteLogSegmentId RemoteLogSegmentIdEntry 0+               # the segment
    TopicIdPartition TopicIdPartitionEntry 0+                 # the partition
      Name string 0+                                          # the topic
      Id uuid 0+                                              # the topic's id
      Partition int32 0+                                      # the partition, from 0
    Id uuid 0+                                                # the segment's own id
  BrokerId int32 0+                                           # the broker
  EventTimestampMs int64 0+                                   # when this was written, UTC ms since 1970
  CustomMetadata bytes 0+ null 0+ = null                      # bytes that the remote store alone understands, null for none
  RemoteLogSegmentState int8 0+                               # 0 copy begun, 1 copied, 2 deletion begun, 3 deleted
