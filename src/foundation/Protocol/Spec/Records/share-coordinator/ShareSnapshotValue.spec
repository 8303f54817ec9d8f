record 0 ShareSnapshotValue 0 flexible 0+
  SnapshotEpoch int32 0+                                      # the snapshot that this belongs to, by number
  StateEpoch int32 0+                                         # the epoch of the share partition's state, which grows when it is initialised anew
  LeaderEpoch int32 0+                                        # the leader epoch
  StartOffset int64 0+                                        # the first offset in flight: everything below is done with
  DeliveryCompleteCount int32 0+ tag 0 0+ = -1                # how many records beyond the start offset are done with, -1 where unknown
  CreateTimestamp int64 0+                                    # when the state was made, UTC ms since 1970
  WriteTimestamp int64 0+                                     # when the snapshot was written, UTC ms since 1970
  StateBatches []StateBatch 0+                                # the state of the records in flight, in ranges
    FirstOffset int64 0+                                      # the first offset, inclusive
    LastOffset int64 0+                                       # the last offset, inclusive
    DeliveryState int8 0+                                     # 0 available, 2 acknowledged, 4 archived
    DeliveryCount int16 0+                                    # how often the records were delivered
  HasProgress bool 0+ tag 10000 0+ ignorable                  # Milena's own: whether a leader has written offsets since the last reset
