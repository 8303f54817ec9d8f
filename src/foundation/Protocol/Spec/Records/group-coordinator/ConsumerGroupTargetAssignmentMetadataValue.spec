record 6 ConsumerGroupTargetAssignmentMetadataValue 0 flexible 0+
  AssignmentEpoch int32 0+                                    # the group epoch that the assignment was computed for
  AssignmentTimestamp int64 0+ tag 0 0+ = 0 ignorable         # when the assignment was computed, UTC ms since 1970; 0 where unknown
