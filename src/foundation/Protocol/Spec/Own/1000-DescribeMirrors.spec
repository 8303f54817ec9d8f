api 1000 DescribeMirrors 0-1 flexible 0+

request
  Mirror string 0+ null 0+ = null                             # the mirror, null for all

response
  ErrorCode error 0+                                          # what went wrong, 0 for nothing
  MetadataOffset int64 0+                                     # how far this broker has applied the metadata log
  Mirrors []DescribedMirror 0+                                # one entry a mirror
    Name string 0+                                            # the mirror
    SourceClusterId string 0+                                 # the cluster that it follows
    IsPaused bool 0+                                          # whether all of it is paused
    Owner string 1+ null 1+ = null ignorable                  # who last started or changed it; null without an authorizer
    Settings []Setting 0+                                     # one entry a setting
      Name string 0+                                          # the setting
      Value string 0+ null 0+                                 # its value, null for a secret
    Topics []DescribedTopic 0+                                # one entry a mirrored topic
      Name string 0+                                          # the topic
      TopicId uuid 0+                                         # its id here
      SourceTopicId uuid 0+                                   # its id at the source, zero where that has no ids
      PartitionCount int32 0+                                 # how many partitions it has here
      State int8 0+                                           # a MirrorState
      Epoch int32 0+                                          # grows by one with each change of the state
      SinceMs int64 0+                                        # when the state began, in ms since 1970
      IsForced bool 0+                                        # whether its switch does not ask the source
      IsPaused bool 0+                                        # whether it or its mirror is paused
      Note string 0+ null 0+                                  # what people should know about the state, null for nothing
      SwitchOffsets []int64 0+                                # the end offsets at the switch, by partition
      Marks []Mark 0 ignorable                                # its progress as text, one entry a field
        Name string 0+                                        # the field
        Value string 0+                                       # its value
      Progress bytes 1+ ignorable                             # a MirrorTopicProgress
      Partitions []DescribedPartition 0+                      # one entry a partition that this broker leads
        Index int32 0+                                        # the partition
        SourceEndOffset int64 0+                              # the source's high watermark, -1 if unknown
        EndOffset int64 0+                                    # the high watermark here
        HasOpenTransaction bool 0+                            # whether a transaction in the log has no marker yet
        HeardAgoMs int64 0+                                   # since the source responded, -1 for never
        CaughtUpAgoMs int64 0+                                # since the partition had all records, -1 for never
        Error string 0+ null 0+                               # why it does not follow, null if it does
        SealedEpoch int32 0+                                  # the topic's epoch in which the end became final, -1 for none
        Notice string 0+ null 0+ tag 0 0+ = null              # what people should know although it follows, null for nothing
    Rounds []Round 0+                                         # one entry a copier; empty if the supervisor runs elsewhere
      Kind string 0+                                          # what it copies
      AgeMs int64 0+                                          # since its last round that succeeded, -1 for never
      Error string 0+ null 0+                                 # why its last round failed, null if it did not
      Notes []Remark 0+                                       # one entry a thing that does not come along
        Subject string 0+                                     # the thing
        Text string 0+                                        # why
        IsWarning bool 0+                                     # whether an operator must act
  IdentitySlot int32 0+ tag 0 0+ = -1                         # the cluster's range of ids, -1 if it never had a mirror
