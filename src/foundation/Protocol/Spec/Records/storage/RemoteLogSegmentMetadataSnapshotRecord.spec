record 3 RemoteLogSegmentMetadataSnapshotRecord 0 flexible 0+
  SegmentId uuid 0+                                           # the segment's own id
  StartOffset int64 0+                                        # the segment's first offset
  EndOffset int64 0+                                          # the segment's last offset, inclusive
  BrokerId int32 0+                                           # the broker
  MaxTimestampMs int64 0+                                     # the largest timestamp in the segment, UTC ms since 1970; -1 for none
  EventTimestampMs int64 0+                                   # when this was written, UTC ms since 1970
  SegmentLeaderEpochs []SegmentLeaderEpochEntry 0+            # the leader epochs in the segment
    LeaderEpoch int32 0+                                      # the leader epoch
    Offset int64 0+                                           # the offset
  SegmentSizeInBytes int32 0+                                 # the segment's bytes
  CustomMetadata bytes 0+ null 0+ = null                      # bytes that the remote store alone understands, null for none
  RemoteLogSegmentState int8 0+                               # 0 copy begun, 1 copied, 2 deletion begun, 3 deleted
  TxnIndexEmpty bool 0+ tag 0 0+                              # whether the segment has no aborted transactions
