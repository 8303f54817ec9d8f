record 17 StreamsGroupMetadataValue 0 flexible 0+
  struct LastAssignmentConfig 0+                              # one setting of the assignor
    Key string 0+                                             # the setting
    Value string 0+                                           # its value
  Epoch int32 0+                                              # the group epoch, which grows when members, the topology or topics change
  MetadataHash int64 0+  # a hash of the subscribed topics' metadata, 0 for none: a new assignment is due when it changes
  ValidatedTopologyEpoch int32 0+ tag 0 0+ = -1               # the epoch of the topology that was checked against the topics, -1 for none
  LastAssignmentConfigs []LastAssignmentConfig 0+ null 0+ tag 1 0+  # the assignor's settings at the last assignment, null where unknown
